//! A wrapper that modifies a target's description, calls, clock and S3 objects.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures::future::{BoxFuture, ready};
use lookback_client::s3::{Buckets, FetchedObject, ListedObject, S3Error};
use lookback_client::wrapper::{S3Action, S3Reply, S3Request};
use lookback_client::{Description, RawAnswer, Request, Target, Unreachable};
use lookback_mutants::objects::{EditObjects, EditUpload, Object, Objects};

/// Modifies an HTTP response.
pub type EditResponse = fn(&Request, &mut RawAnswer);
/// Modifies one object, given its key, as it is downloaded.
pub type EditDownload = fn(&str, &mut FetchedObject);

/// Stands in for the target `inner`. A hook that is not overridden forwards.
#[async_trait]
pub trait Hooks: Send + Sync {
    async fn call(&self, inner: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        inner.call(request).await
    }

    async fn wait(&self, inner: &dyn Target, time: Duration) -> Result<(), Unreachable> {
        inner.wait(time).await
    }

    async fn now(&self, inner: &dyn Target) -> Result<f64, Unreachable> {
        inner.now().await
    }

    /// What becomes of the next request to S3.
    fn delivery(&self) -> Delivery {
        Delivery::Intact
    }
}

impl Hooks for () {}

#[async_trait]
impl Hooks for EditResponse {
    async fn call(&self, inner: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        let mut answer = inner.call(request).await?;
        self(request, &mut answer);
        Ok(answer)
    }
}

/// What the network does with a request.
pub enum Delivery {
    Intact,
    RequestLost,
    ResponseLost,
}

impl Delivery {
    pub fn send<'a, T: Send + 'a, E: From<Unreachable> + Send + 'a>(
        self,
        request: BoxFuture<'a, Result<T, E>>,
    ) -> BoxFuture<'a, Result<T, E>> {
        match self {
            Self::Intact => request,
            Self::RequestLost => Box::pin(ready(Err(Unreachable::Refused("down".to_owned()).into()))),
            Self::ResponseLost => Box::pin(async {
                request.await?;
                Err(Unreachable::Broken("reset".to_owned()).into())
            }),
        }
    }
}

/// A service under test whose calls and S3 objects pass through these hooks.
pub struct ModifiedTarget {
    pub inner: Arc<dyn Target>,
    pub description: Description,
    pub hooks: Arc<dyn Hooks>,
    /// With this hook, every read fetches the whole bucket.
    pub edit_objects: Option<EditObjects>,
    pub edit_download: EditDownload,
    pub edit_upload: EditUpload,
}

impl ModifiedTarget {
    /// Wraps a target without modifying anything yet.
    pub fn new(inner: Arc<dyn Target>) -> Self {
        Self {
            description: inner.describe().clone(),
            inner,
            hooks: Arc::new(()),
            edit_objects: None,
            edit_download: |_, _| {},
            edit_upload: |text| text,
        }
    }

    pub fn with_hooks(inner: Arc<dyn Target>, hooks: Arc<dyn Hooks>) -> Self {
        Self { hooks, ..Self::new(inner) }
    }

    async fn modified_objects(&self, bucket: &str, edit: &EditObjects) -> Result<Objects, S3Error> {
        let mut objects = objects_under(self.inner.buckets().unwrap(), bucket, "").await?;
        edit(&mut objects);
        Ok(objects)
    }
}

/// Downloads the objects whose keys begin with `prefix`.
pub async fn objects_under(s3: &dyn Buckets, bucket: &str, prefix: &str) -> Result<Objects, S3Error> {
    let mut objects = Objects::new();
    for listed in s3.list(bucket, prefix).await? {
        let FetchedObject { bytes, etag } = s3.get(bucket, &listed.key).await?;
        objects.insert(listed.key, Object { bytes, etag });
    }
    Ok(objects)
}

impl lookback_client::wrapper::Wrapper for ModifiedTarget {
    fn inner(&self) -> &dyn Target {
        self.inner.as_ref()
    }

    fn describe(&self) -> &Description {
        &self.description
    }

    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        self.hooks.call(&*self.inner, request)
    }

    fn wait(&self, time: Duration) -> BoxFuture<'_, Result<(), Unreachable>> {
        self.hooks.wait(&*self.inner, time)
    }

    fn now(&self) -> BoxFuture<'_, Result<f64, Unreachable>> {
        self.hooks.now(&*self.inner)
    }

    fn s3<'a>(&'a self, mut request: S3Request<'a>) -> BoxFuture<'a, Result<S3Reply, S3Error>> {
        let (bucket, key) = (request.bucket, request.key);
        if let S3Action::Put(bytes) = &mut request.action
            && let Ok(text) = str::from_utf8(bytes)
        {
            *bytes = (self.edit_upload)(text.to_owned()).into_bytes();
        }
        self.hooks.delivery().send(Box::pin(async move {
            match (&request.action, &self.edit_objects) {
                (S3Action::Get, Some(edit)) => {
                    let object = self.modified_objects(bucket, edit).await?.remove(key);
                    let missing = || S3Error::Missing(format!("object {key}"));
                    let Object { bytes, etag } = object.ok_or_else(missing)?;
                    Ok(S3Reply::Object(FetchedObject { bytes, etag }))
                }
                (S3Action::List, Some(edit)) => {
                    let objects = self.modified_objects(bucket, edit).await?.into_iter();
                    let listed = objects.filter(|it| it.0.starts_with(key));
                    let listed = listed.map(|(key, object)| ListedObject {
                        key,
                        size: object.bytes.len() as u64,
                        etag: object.etag,
                    });
                    Ok(S3Reply::Listed(listed.collect()))
                }
                _ => {
                    let mut reply = request.send(self.inner.as_ref()).await?;
                    if let S3Reply::Object(object) = &mut reply {
                        (self.edit_download)(key, object);
                    }
                    Ok(reply)
                }
            }
        }))
    }
}

lookback_client::target_from_wrapper!(ModifiedTarget);

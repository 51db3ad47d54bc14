//! A wrapper that modifies a target's description, calls, clock and S3 objects.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use flate2::Compression;
use flate2::read::MultiGzDecoder;
use flate2::write::GzEncoder;
use futures::future::{BoxFuture, ready};
use lookback_conformance::target::buckets::{Buckets, FetchedObject, ListedObject, S3Error};
use lookback_conformance::target::{Description, RawAnswer, Request, Target, Unreachable};

/// Objects by key.
pub type Objects = BTreeMap<String, FetchedObject>;
/// Modifies the objects of a bucket as they are read.
pub type EditObjects = Arc<dyn Fn(&mut Objects) + Send + Sync>;
/// Modifies an HTTP response.
pub type EditResponse = fn(&Request, &mut RawAnswer);
/// Modifies the text of an object as it is uploaded.
pub type EditUpload = fn(String) -> String;
/// Modifies one object, given its key, as it is downloaded.
pub type EditDownload = fn(&str, &mut FetchedObject);
type Pending<'a, T> = BoxFuture<'a, Result<T, S3Error>>;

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
            Self::RequestLost => {
                Box::pin(ready(Err(Unreachable::Refused("down".to_owned()).into())))
            }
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
        Self {
            hooks,
            ..Self::new(inner)
        }
    }

    fn send<'a, T: Send + 'a>(&self, request: Pending<'a, T>) -> Pending<'a, T> {
        self.hooks.delivery().send(request)
    }

    fn s3(&self) -> &dyn Buckets {
        self.inner.buckets().unwrap()
    }

    async fn modified_objects(&self, bucket: &str, edit: &EditObjects) -> Result<Objects, S3Error> {
        let mut objects = Objects::new();
        for listed in self.s3().list(bucket, "").await? {
            let object = self.s3().get(bucket, &listed.key).await?;
            objects.insert(listed.key, object);
        }
        edit(&mut objects);
        Ok(objects)
    }
}

impl Target for ModifiedTarget {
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

    fn buckets(&self) -> Option<&dyn Buckets> {
        self.inner.buckets().and(Some(self))
    }
}

impl Buckets for ModifiedTarget {
    fn are_prefixes(&self) -> bool {
        self.s3().are_prefixes()
    }

    fn create<'a>(&'a self, bucket: &'a str) -> Pending<'a, ()> {
        self.send(self.s3().create(bucket))
    }

    fn names(&self) -> Pending<'_, Vec<String>> {
        self.send(self.s3().names())
    }

    fn remove<'a>(&'a self, bucket: &'a str) -> Pending<'a, ()> {
        self.send(self.s3().remove(bucket))
    }

    fn put<'a>(&'a self, bucket: &'a str, key: &'a str, bytes: Vec<u8>) -> Pending<'a, ()> {
        let bytes = match String::from_utf8(bytes) {
            Ok(text) => (self.edit_upload)(text).into_bytes(),
            Err(compressed) => compressed.into_bytes(),
        };
        self.send(self.s3().put(bucket, key, bytes))
    }

    fn put_encrypted<'a>(
        &'a self,
        bucket: &'a str,
        key: &'a str,
        bytes: Vec<u8>,
        kms_key: Option<&'a str>,
    ) -> Pending<'a, ()> {
        self.send(self.s3().put_encrypted(bucket, key, bytes, kms_key))
    }

    fn encryption<'a>(&'a self, bucket: &'a str, key: &'a str) -> Pending<'a, Option<String>> {
        self.send(self.s3().encryption(bucket, key))
    }

    fn put_policy<'a>(&'a self, bucket: &'a str, policy: Vec<u8>) -> Pending<'a, ()> {
        self.send(self.s3().put_policy(bucket, policy))
    }

    fn get<'a>(&'a self, bucket: &'a str, key: &'a str) -> Pending<'a, FetchedObject> {
        self.send(Box::pin(async move {
            let Some(edit) = &self.edit_objects else {
                let mut object = self.s3().get(bucket, key).await?;
                (self.edit_download)(key, &mut object);
                return Ok(object);
            };
            let missing = || S3Error::Missing(format!("object {key}"));
            self.modified_objects(bucket, edit)
                .await?
                .remove(key)
                .ok_or_else(missing)
        }))
    }

    fn delete<'a>(&'a self, bucket: &'a str, key: &'a str) -> Pending<'a, ()> {
        self.send(self.s3().delete(bucket, key))
    }

    fn delete_versioned<'a>(&'a self, bucket: &'a str, key: &'a str) -> Pending<'a, bool> {
        self.send(self.s3().delete_versioned(bucket, key))
    }

    fn list<'a>(&'a self, bucket: &'a str, prefix: &'a str) -> Pending<'a, Vec<ListedObject>> {
        let Some(edit) = &self.edit_objects else {
            return self.send(self.s3().list(bucket, prefix));
        };
        self.send(Box::pin(async move {
            let objects = self.modified_objects(bucket, edit).await?.into_iter();
            let listed = objects.filter(|(key, _)| key.starts_with(prefix));
            let listed = listed.map(|(key, object)| ListedObject {
                key,
                size: object.bytes.len() as u64,
                etag: object.etag,
            });
            Ok(listed.collect())
        }))
    }
}

/// Modifies the text of every object whose key has this suffix.
pub fn edit_texts(suffix: &'static str, change: impl Fn(&str) -> String) -> impl Fn(&mut Objects) {
    move |objects| {
        for (_, object) in objects.iter_mut().filter(|(key, _)| key.ends_with(suffix)) {
            let text = std::str::from_utf8(&object.bytes).unwrap();
            object.bytes = change(text).into_bytes();
        }
    }
}

/// Replaces each line of each data file by any number of lines. The manifests are not updated.
pub fn edit_data_lines(change: impl Fn(&str) -> Vec<String>) -> impl Fn(&mut Objects) {
    move |objects| {
        for (_, object) in objects.iter_mut().filter(|(key, _)| key.ends_with(".gz")) {
            let text = gunzip(&object.bytes);
            let lines: String = text
                .lines()
                .flat_map(&change)
                .map(|line| line + "\n")
                .collect();
            object.bytes = gzip(lines.as_bytes());
        }
    }
}

pub fn gunzip(bytes: &[u8]) -> String {
    let mut text = String::new();
    MultiGzDecoder::new(bytes)
        .read_to_string(&mut text)
        .unwrap();
    text
}

pub fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

//! Middleware for a [`Target`], such as a rate limiter or a cost meter.
//!
//! A wrapper implements [`Wrapper`], overrides the methods that it changes, and passes its type to
//! [`target_from_wrapper!`]. All other methods are forwarded. Every S3 request goes through the single method
//! [`Wrapper::s3`], so a wrapper cannot overlook one kind of request.
//!
//! [`target_from_wrapper!`]: crate::target_from_wrapper

use std::time::Duration;

use futures::future::BoxFuture;

use crate::fault::Shutdown;
use crate::s3::{Buckets, FetchedObject, ListedObject, S3Error};
use crate::{Description, RawAnswer, Request, Target, Unreachable};

/// A result that is still to come.
pub type Pending<'a, T, E = Unreachable> = BoxFuture<'a, Result<T, E>>;

/// A target in front of another. The methods are those of [`Target`].
pub trait Wrapper: Send + Sync {
    /// The target behind it.
    fn inner(&self) -> &dyn Target;

    fn describe(&self) -> &Description {
        self.inner().describe()
    }

    fn call<'a>(&'a self, request: &'a Request) -> Pending<'a, RawAnswer> {
        self.inner().call(request)
    }

    fn wait(&self, time: Duration) -> Pending<'_, ()> {
        self.inner().wait(time)
    }

    fn wait_on_all_clocks(&self, time: Duration) -> Option<Pending<'_, ()>> {
        let wait = self.inner().wait_on_all_clocks(time);
        wait.filter(|_| self.describe().movable_clock)
    }

    fn now(&self) -> Pending<'_, f64> {
        self.inner().now()
    }

    fn stop_and_start(&self, shutdown: Shutdown) -> Option<Pending<'_, (), String>> {
        self.inner().stop_and_start(shutdown)
    }

    /// [`Buckets::are_prefixes`]; `None` if no S3 is known.
    fn buckets_are_prefixes(&self) -> Option<bool> {
        self.inner().buckets().map(Buckets::are_prefixes)
    }

    /// Serves all methods of [`Buckets`].
    fn s3<'a>(&'a self, request: S3Request<'a>) -> Pending<'a, S3Reply, S3Error> {
        Box::pin(request.send(self.inner()))
    }
}

/// A call of a method of [`Buckets`].
#[derive(Clone)]
pub struct S3Request<'a> {
    /// The method, with its further arguments.
    pub action: S3Action<'a>,
    /// Empty for [`S3Action::Names`].
    pub bucket: &'a str,
    /// An object's key or a listing's prefix. Empty for a request about a whole bucket.
    pub key: &'a str,
}

/// The methods of [`Buckets`].
#[derive(Clone)]
pub enum S3Action<'a> {
    Names,
    List,
    Get,
    Encryption,
    Create,
    Remove,
    PutPolicy(Vec<u8>),
    Put(Vec<u8>),
    /// With the KMS key, if any.
    PutEncrypted(Vec<u8>, Option<&'a str>),
    Delete,
}

/// What the methods of [`Buckets`] return.
pub enum S3Reply {
    Done(()),
    Names(Vec<String>),
    Listed(Vec<ListedObject>),
    Object(FetchedObject),
    Encryption(Option<String>),
    /// Whether the bucket keeps the object as an old version.
    Deleted(bool),
}

impl S3Request<'_> {
    /// Whether the request changes nothing.
    pub fn is_read(&self) -> bool {
        use S3Action::{Encryption, Get, List, Names};
        matches!(self.action, Names | List | Get | Encryption)
    }

    /// Sends the request to a target's S3.
    ///
    /// # Errors
    /// The target has no S3, or that returns an error.
    pub async fn send(self, target: &dyn Target) -> Result<S3Reply, S3Error> {
        let no_s3 = || S3Error::NoS3(target.describe().name.clone());
        let (s3, bucket, key) = (target.buckets().ok_or_else(no_s3)?, self.bucket, self.key);
        Ok(match self.action {
            S3Action::Names => S3Reply::Names(s3.names().await?),
            S3Action::List => S3Reply::Listed(s3.list(bucket, key).await?),
            S3Action::Get => S3Reply::Object(s3.get(bucket, key).await?),
            S3Action::Encryption => S3Reply::Encryption(s3.encryption(bucket, key).await?),
            S3Action::Delete => S3Reply::Deleted(s3.delete_versioned(bucket, key).await?),
            S3Action::Create => s3.create(bucket).await.map(S3Reply::Done)?,
            S3Action::Remove => s3.remove(bucket).await.map(S3Reply::Done)?,
            S3Action::PutPolicy(text) => s3.put_policy(bucket, text).await.map(S3Reply::Done)?,
            S3Action::Put(bytes) => s3.put(bucket, key, bytes).await.map(S3Reply::Done)?,
            S3Action::PutEncrypted(bytes, kms_key) => {
                let written = s3.put_encrypted(bucket, key, bytes, kms_key);
                written.await.map(S3Reply::Done)?
            }
        })
    }
}

/// Implements [`Target`] and [`Buckets`] for a [`Wrapper`]. A blanket implementation would hide them from the type's
/// public API.
#[macro_export]
macro_rules! target_from_wrapper {
    (@s3 $method:ident($($name:ident: $type:ty),*) -> $reply:ident($result:ty) = $action:expr, $bucket:expr, $key:expr) => {
        fn $method<'a>(&'a self, $($name: $type),*) -> Pending<'a, $result, S3Error> {
            let request = S3Request { action: $action, bucket: $bucket, key: $key };
            Box::pin(async move {
                match Wrapper::s3(self, request).await? {
                    S3Reply::$reply(result) => Ok(result),
                    _ => Err(S3Error::Refused("the reply is to another request".to_owned())),
                }
            })
        }
    };
    ($wrapper:ty) => {
        const _: () = {
            use $crate::s3::{Buckets, FetchedObject, ListedObject, S3Error};
            use $crate::target_from_wrapper as method;
            use $crate::wrapper::{Pending, S3Action, S3Reply, S3Request, Wrapper};

            #[deny(clippy::missing_trait_methods)]
            impl $crate::Target for $wrapper {
                fn describe(&self) -> &$crate::Description {
                    Wrapper::describe(self)
                }

                fn call<'a>(&'a self, request: &'a $crate::Request) -> Pending<'a, $crate::RawAnswer> {
                    Wrapper::call(self, request)
                }

                fn wait(&self, time: std::time::Duration) -> Pending<'_, ()> {
                    Wrapper::wait(self, time)
                }

                fn wait_on_all_clocks(&self, time: std::time::Duration) -> Option<Pending<'_, ()>> {
                    Wrapper::wait_on_all_clocks(self, time)
                }

                fn now(&self) -> Pending<'_, f64> {
                    Wrapper::now(self)
                }

                fn stop_and_start(&self, shutdown: $crate::fault::Shutdown) -> Option<Pending<'_, (), String>> {
                    Wrapper::stop_and_start(self, shutdown)
                }

                fn buckets(&self) -> Option<&dyn Buckets> {
                    self.buckets_are_prefixes().map(|_| self as &dyn Buckets)
                }
            }

            #[deny(clippy::missing_trait_methods)]
            impl Buckets for $wrapper {
                fn are_prefixes(&self) -> bool {
                    self.buckets_are_prefixes() == Some(true)
                }

                fn delete<'a>(&'a self, bucket: &'a str, key: &'a str) -> Pending<'a, (), S3Error> {
                    Box::pin(async move { self.delete_versioned(bucket, key).await.map(drop) })
                }

                method!(@s3 names() -> Names(Vec<String>) = S3Action::Names, "", "");
                method!(@s3 list(bucket: &'a str, key: &'a str) -> Listed(Vec<ListedObject>) = S3Action::List, bucket, key);
                method!(@s3 get(bucket: &'a str, key: &'a str) -> Object(FetchedObject) = S3Action::Get, bucket, key);
                method!(@s3 encryption(bucket: &'a str, key: &'a str) -> Encryption(Option<String>) = S3Action::Encryption, bucket, key);
                method!(@s3 delete_versioned(bucket: &'a str, key: &'a str) -> Deleted(bool) = S3Action::Delete, bucket, key);
                method!(@s3 create(bucket: &'a str) -> Done(()) = S3Action::Create, bucket, "");
                method!(@s3 remove(bucket: &'a str) -> Done(()) = S3Action::Remove, bucket, "");
                method!(@s3 put_policy(bucket: &'a str, text: Vec<u8>) -> Done(()) = S3Action::PutPolicy(text), bucket, "");
                method!(@s3 put(bucket: &'a str, key: &'a str, bytes: Vec<u8>) -> Done(()) = S3Action::Put(bytes), bucket, key);
                method!(@s3 put_encrypted(bucket: &'a str, key: &'a str, bytes: Vec<u8>, kms_key: Option<&'a str>) -> Done(())
                    = S3Action::PutEncrypted(bytes, kms_key), bucket, key);
            }
        };
    };
}

//! A target whose S3 returns the data files of exports with one byte changed.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use lookback_conformance::target::buckets::{Buckets, FetchedObject, ListedObject, S3Error};
use lookback_conformance::target::{Description, RawAnswer, Request, Target, Unreachable};

pub struct CorruptingTarget(pub Arc<dyn Target>);

impl CorruptingTarget {
    fn inner_buckets(&self) -> &dyn Buckets {
        self.0.buckets().unwrap()
    }
}

impl Target for CorruptingTarget {
    fn describe(&self) -> &Description {
        self.0.describe()
    }

    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        self.0.call(request)
    }

    fn wait(&self, time: Duration) -> BoxFuture<'_, Result<(), Unreachable>> {
        self.0.wait(time)
    }

    fn now(&self) -> BoxFuture<'_, Result<f64, Unreachable>> {
        self.0.now()
    }

    fn buckets(&self) -> Option<&dyn Buckets> {
        Some(self)
    }
}

impl Buckets for CorruptingTarget {
    fn create<'a>(&'a self, bucket: &'a str) -> BoxFuture<'a, Result<(), S3Error>> {
        self.inner_buckets().create(bucket)
    }

    fn names(&self) -> BoxFuture<'_, Result<Vec<String>, S3Error>> {
        self.inner_buckets().names()
    }

    fn remove<'a>(&'a self, bucket: &'a str) -> BoxFuture<'a, Result<(), S3Error>> {
        self.inner_buckets().remove(bucket)
    }

    fn put<'a>(
        &'a self,
        bucket: &'a str,
        key: &'a str,
        bytes: Vec<u8>,
    ) -> BoxFuture<'a, Result<(), S3Error>> {
        self.inner_buckets().put(bucket, key, bytes)
    }

    fn get<'a>(
        &'a self,
        bucket: &'a str,
        key: &'a str,
    ) -> BoxFuture<'a, Result<FetchedObject, S3Error>> {
        Box::pin(async move {
            let mut fetched = self.inner_buckets().get(bucket, key).await?;
            if key.ends_with(".gz")
                && let Some(byte) = fetched.bytes.get_mut(9)
            {
                // The OS field of the gzip header: the checksum changes, the records do not.
                *byte ^= 1;
            }
            Ok(fetched)
        })
    }

    fn delete<'a>(&'a self, bucket: &'a str, key: &'a str) -> BoxFuture<'a, Result<(), S3Error>> {
        self.inner_buckets().delete(bucket, key)
    }

    fn list<'a>(
        &'a self,
        bucket: &'a str,
        prefix: &'a str,
    ) -> BoxFuture<'a, Result<Vec<ListedObject>, S3Error>> {
        self.inner_buckets().list(bucket, prefix)
    }
}

//! A target whose exchanges go through a [`Tape`], which records or replays them.

use std::time::Duration;

use futures::future::BoxFuture;
use serde::de::DeserializeOwned;
use serde_json::json;

use super::tape::{Received, Sent, Tape};
use crate::target::buckets::{Buckets, FetchedObject, ListedObject, S3Error};
use crate::target::{Caller, Description, RawAnswer, Request, Target, Unreachable};

/// A target whose requests and responses are recorded, or replayed from a recording.
pub(crate) struct TapedTarget<'a> {
    pub(super) tape: &'a Tape,
    pub(super) description: &'a Description,
    /// Whether buckets are folders of one real bucket ([`Buckets::are_prefixes`]); `None` if the target has no S3.
    pub(super) shared_bucket: Option<bool>,
    /// The real service. `None` in a replay, which therefore cannot send anything.
    pub(super) live: Option<&'a dyn Target>,
}

impl Tape {
    /// Wraps `live` so that its requests and responses are recorded here.
    pub fn wrap_target<'a>(&'a self, live: &'a dyn Target) -> TapedTarget<'a> {
        TapedTarget {
            tape: self,
            description: live.describe(),
            shared_bucket: live.buckets().map(Buckets::are_prefixes),
            live: Some(live),
        }
    }
}

fn success(body: impl Into<Vec<u8>>) -> Received {
    Received {
        status: 200,
        headers: Vec::new(),
        body: body.into().into(),
        latency_ms: 0,
    }
}

fn parse_listing<T: DeserializeOwned>(answer: &Received) -> Result<T, S3Error> {
    serde_json::from_slice(answer.body.bytes())
        .map_err(|error| S3Error::Refused(format!("a recorded listing is damaged: {error}")))
}

fn no_live_service_error() -> Unreachable {
    Unreachable::Broken("a replay has no service".to_owned())
}

fn s3_request(operation: &str, bucket: &str, key: &str) -> Sent {
    Sent {
        operation: format!("s3:{operation}"),
        caller: Caller::Own,
        address: format!("{bucket}/{key}"),
        body: Vec::new().into(),
    }
}

impl TapedTarget<'_> {
    fn s3(&self) -> Result<&dyn Buckets, Unreachable> {
        self.live
            .and_then(Target::buckets)
            .ok_or_else(no_live_service_error)
    }

    /// Records or replays an S3 request whose response has no content.
    fn send_s3_write<'a>(
        &'a self,
        request: Sent,
        send: impl FnOnce(&'a dyn Buckets) -> BoxFuture<'a, Result<(), S3Error>> + Send + 'a,
    ) -> BoxFuture<'a, Result<(), S3Error>> {
        let live = async move { send(self.s3()?).await.map(|()| success("")) };
        Box::pin(async move { self.tape.exchange(request, live).await.map(drop) })
    }
}

impl Target for TapedTarget<'_> {
    fn describe(&self) -> &Description {
        self.description
    }

    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        let Request {
            operation,
            target,
            body,
            headers,
            method,
            path,
            caller,
        } = request;
        let has_no_http_overrides = *target == Some(format!("DynamoDB_20120810.{operation}"))
            && headers.is_empty()
            && method.is_none()
            && path.is_none();
        let address = if has_no_http_overrides {
            String::new()
        } else {
            json!({ "method": method, "path": path, "target": target, "headers": headers })
                .to_string()
        };
        let sent = Sent {
            operation: operation.clone(),
            caller: *caller,
            address,
            body: body.clone().into(),
        };
        let live = async move {
            let raw = self
                .live
                .ok_or_else(no_live_service_error)?
                .call(request)
                .await?;
            Ok(Received {
                status: raw.status,
                headers: raw.headers,
                body: raw.body.into(),
                latency_ms: raw.latency.as_millis() as u64,
            })
        };
        Box::pin(async move {
            match self.tape.exchange(sent, live).await {
                Ok(it) => Ok(RawAnswer {
                    status: it.status,
                    headers: it.headers,
                    body: it.body.bytes().to_vec(),
                    latency: Duration::from_millis(it.latency_ms),
                }),
                Err(S3Error::Unreachable(error)) => Err(error),
                Err(other) => Err(Unreachable::Broken(other.to_string())),
            }
        })
    }

    fn wait(&self, time: Duration) -> BoxFuture<'_, Result<(), Unreachable>> {
        match self.live {
            Some(live) => live.wait(time),
            None => Box::pin(async { Ok(()) }),
        }
    }

    fn now(&self) -> BoxFuture<'_, Result<f64, Unreachable>> {
        Box::pin(async move {
            let now_s = match self.live {
                Some(live) => live.now().await?,
                None => 0.0,
            };
            Ok(self.tape.input_seconds("now_s", now_s))
        })
    }

    fn buckets(&self) -> Option<&dyn Buckets> {
        self.shared_bucket.map(|_| self as &dyn Buckets)
    }
}

impl Buckets for TapedTarget<'_> {
    fn are_prefixes(&self) -> bool {
        self.shared_bucket == Some(true)
    }

    fn create<'a>(&'a self, bucket: &'a str) -> BoxFuture<'a, Result<(), S3Error>> {
        self.send_s3_write(s3_request("CreateBucket", bucket, ""), |s3| {
            s3.create(bucket)
        })
    }

    /// Not recorded: only the clean-up of leftover resources lists buckets, and no case does.
    fn names(&self) -> BoxFuture<'_, Result<Vec<String>, S3Error>> {
        Box::pin(async move { self.s3()?.names().await })
    }

    fn remove<'a>(&'a self, bucket: &'a str) -> BoxFuture<'a, Result<(), S3Error>> {
        self.send_s3_write(s3_request("DeleteBucket", bucket, ""), |s3| {
            s3.remove(bucket)
        })
    }

    fn put<'a>(
        &'a self,
        bucket: &'a str,
        key: &'a str,
        bytes: Vec<u8>,
    ) -> BoxFuture<'a, Result<(), S3Error>> {
        let request = Sent {
            body: bytes.clone().into(),
            ..s3_request("PutObject", bucket, key)
        };
        self.send_s3_write(request, |s3| s3.put(bucket, key, bytes))
    }

    fn encryption<'a>(
        &'a self,
        bucket: &'a str,
        key: &'a str,
    ) -> BoxFuture<'a, Result<Option<String>, S3Error>> {
        let live = async move {
            let algorithm = self.s3()?.encryption(bucket, key).await?;
            Ok(success(json!(algorithm).to_string()))
        };
        let request = s3_request("HeadObject", bucket, key);
        Box::pin(async move { parse_listing(&self.tape.exchange(request, live).await?) })
    }

    fn put_encrypted<'a>(
        &'a self,
        bucket: &'a str,
        key: &'a str,
        bytes: Vec<u8>,
        kms_key: Option<&'a str>,
    ) -> BoxFuture<'a, Result<(), S3Error>> {
        self.send_s3_write(s3_request("PutObject", bucket, key), move |s3| {
            s3.put_encrypted(bucket, key, bytes, kms_key)
        })
    }

    fn put_policy<'a>(
        &'a self,
        bucket: &'a str,
        policy: Vec<u8>,
    ) -> BoxFuture<'a, Result<(), S3Error>> {
        self.send_s3_write(s3_request("PutBucketPolicy", bucket, ""), |s3| {
            s3.put_policy(bucket, policy)
        })
    }

    fn get<'a>(
        &'a self,
        bucket: &'a str,
        key: &'a str,
    ) -> BoxFuture<'a, Result<FetchedObject, S3Error>> {
        let live = async move {
            let object = self.s3()?.get(bucket, key).await?;
            Ok(Received {
                headers: vec![("etag".to_owned(), object.etag)],
                ..success(object.bytes)
            })
        };
        Box::pin(async move {
            let mut answer = self
                .tape
                .exchange(s3_request("GetObject", bucket, key), live)
                .await?;
            Ok(FetchedObject {
                bytes: answer.body.bytes().to_vec(),
                etag: answer.headers.pop().unwrap_or_default().1,
            })
        })
    }

    fn delete<'a>(&'a self, bucket: &'a str, key: &'a str) -> BoxFuture<'a, Result<(), S3Error>> {
        self.send_s3_write(s3_request("DeleteObject", bucket, key), |s3| {
            s3.delete(bucket, key)
        })
    }

    /// Omits the ETags. No step reads them, and a manifest's ETag would reveal the redacted account number to a brute-force
    /// search.
    fn list<'a>(
        &'a self,
        bucket: &'a str,
        prefix: &'a str,
    ) -> BoxFuture<'a, Result<Vec<ListedObject>, S3Error>> {
        let live = async move {
            let listed = self.s3()?.list(bucket, prefix).await?;
            Ok(success(
                json!(Vec::from_iter(listed.iter().map(|it| (&it.key, it.size)))).to_string(),
            ))
        };
        Box::pin(async move {
            let listed: Vec<(String, u64)> = parse_listing(
                &self
                    .tape
                    .exchange(s3_request("ListObjectsV2", bucket, prefix), live)
                    .await?,
            )?;
            Ok(listed
                .into_iter()
                .map(|(key, size)| ListedObject {
                    key,
                    size,
                    etag: String::new(),
                })
                .collect())
        })
    }
}

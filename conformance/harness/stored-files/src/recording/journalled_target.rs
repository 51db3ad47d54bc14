//! Wraps a *target* (the service under test), so that its DynamoDB and S3 calls go through a [`JournalWriter`]. A
//! recorded run logs each request with its response, and a replay returns the logged response without sending anything.

use std::time::Duration;

use futures::future::BoxFuture;
use lookback_client::s3::{Buckets, FetchedObject, ListedObject, S3Error};
use lookback_client::wrapper::{S3Action, S3Reply, S3Request};
use lookback_client::{Caller, Description, Operation, RawAnswer, Request, Target, Unreachable};
use lookback_judge::journal::wire::{Received, RecordedRequest};
use lookback_judge::journal::{Fact, Sender, SentCall};
use serde::de::DeserializeOwned;
use serde_json::json;

use crate::recording::JournalWriter;

/// A target whose requests and responses are recorded, or replayed from a recording.
pub struct JournalledTarget<'a> {
    pub journal: &'a JournalWriter,
    /// Whether buckets are folders of one real bucket ([`Buckets::are_prefixes`]); `None` if the target has no S3.
    pub shared_bucket: Option<bool>,
    pub inner: &'a dyn Target,
}

impl JournalWriter {
    /// Wraps `live` so that its requests and responses are recorded here.
    pub fn wrap_target<'a>(&'a self, live: &'a dyn Target) -> JournalledTarget<'a> {
        JournalledTarget { journal: self, shared_bucket: live.buckets().map(Buckets::are_prefixes), inner: live }
    }
}

impl JournalledTarget<'_> {
    /// Awaits `live`, which sends `request`, and notes both. A replay instead returns the recorded response.
    async fn exchange(
        &self,
        request: RecordedRequest,
        live: impl Future<Output = Result<Received, S3Error>>,
    ) -> Result<Received, S3Error> {
        if let Some(mut playback) = self.journal.playback() {
            return playback.answer(&request);
        }
        let answer = live.await;
        self.journal.note(Fact::Call(SentCall {
            sender: Sender::Other,
            operation: request.operation,
            is_ok: answer.as_ref().is_ok_and(|it| it.status == 200),
            wire: Some(Box::new((request, answer.clone()))),
        }));
        answer
    }
}

fn success(body: impl Into<Vec<u8>>) -> Received {
    Received { status: 200, headers: Vec::new(), body: body.into().into(), latency_ms: 0 }
}

/// A reply of S3 as it is recorded. A listing loses its ETags: no step reads them, and a manifest's ETag would reveal
/// the redacted account number to a brute-force search.
fn recorded(reply: S3Reply) -> Received {
    match reply {
        S3Reply::Done(()) | S3Reply::Deleted(_) | S3Reply::Names(_) => success(""),
        S3Reply::Encryption(algorithm) => success(json!(algorithm).to_string()),
        S3Reply::Listed(listed) => {
            success(json!(Vec::from_iter(listed.iter().map(|it| (&it.key, it.size)))).to_string())
        }
        S3Reply::Object(object) => {
            Received { headers: vec![("etag".to_owned(), object.etag)], ..success(object.bytes) }
        }
    }
}

fn parse<T: DeserializeOwned>(answer: &Received) -> Result<T, S3Error> {
    serde_json::from_slice(answer.body.bytes())
        .map_err(|error| S3Error::Refused(format!("a recorded listing is damaged: {error}")))
}

/// The inner target of a replay. It fails every call, so that a replay cannot send anything.
pub struct Offline<'a>(pub &'a Description);

impl Target for Offline<'_> {
    fn describe(&self) -> &Description {
        self.0
    }

    fn call<'a>(&'a self, _: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        Box::pin(async { Err(Unreachable::Broken("a replay has no service".to_owned())) })
    }

    fn wait(&self, _: Duration) -> BoxFuture<'_, Result<(), Unreachable>> {
        Box::pin(async { Ok(()) })
    }

    fn now(&self) -> BoxFuture<'_, Result<f64, Unreachable>> {
        Box::pin(async { Ok(0.0) })
    }
}

impl lookback_client::wrapper::Wrapper for JournalledTarget<'_> {
    fn inner(&self) -> &dyn Target {
        self.inner
    }

    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        let live = async move { Ok(Received::of(self.inner.call(request).await?)) };
        Box::pin(async move {
            match self.exchange(RecordedRequest::of(request), live).await {
                Ok(it) => Ok(it.into_raw()),
                Err(S3Error::Unreachable(error)) => Err(error),
                Err(other) => Err(Unreachable::Broken(other.to_string())),
            }
        })
    }

    fn now(&self) -> BoxFuture<'_, Result<f64, Unreachable>> {
        Box::pin(async move {
            let now_s = self.inner.now().await?;
            Ok(self.journal.input_seconds("now_s", now_s))
        })
    }

    fn buckets_are_prefixes(&self) -> Option<bool> {
        self.shared_bucket
    }

    fn s3<'a>(&'a self, request: S3Request<'a>) -> BoxFuture<'a, Result<S3Reply, S3Error>> {
        type Replay = fn(Received) -> Result<S3Reply, S3Error>;
        let done: Replay = |_| Ok(S3Reply::Done(()));
        let (operation, replay): (&str, Replay) = match request.action {
            // Not recorded: only the clean-up of leftover resources lists buckets, and no case does.
            S3Action::Names => return Box::pin(request.send(self.inner)),
            S3Action::Create => ("CreateBucket", done),
            S3Action::Remove => ("DeleteBucket", done),
            S3Action::PutPolicy(_) => ("PutBucketPolicy", done),
            S3Action::Put(_) | S3Action::PutEncrypted(..) => ("PutObject", done),
            S3Action::Delete => ("DeleteObject", |_| Ok(S3Reply::Deleted(false))),
            S3Action::Encryption => ("HeadObject", |it| parse(&it).map(S3Reply::Encryption)),
            S3Action::Get => ("GetObject", |mut it| {
                Ok(S3Reply::Object(FetchedObject {
                    bytes: it.body.bytes().to_vec(),
                    etag: it.headers.pop().unwrap_or_default().1,
                }))
            }),
            S3Action::List => ("ListObjectsV2", |it| {
                let listed = parse::<Vec<(String, u64)>>(&it)?.into_iter();
                let listed = listed.map(|(key, size)| ListedObject { key, size, etag: String::new() });
                Ok(S3Reply::Listed(listed.collect()))
            }),
        };
        let sent = RecordedRequest {
            operation: Operation::from(&format!("s3:{operation}")),
            caller: Caller::Own,
            address: format!("{}/{}", request.bucket, request.key),
            body: match &request.action {
                S3Action::Put(bytes) => bytes.clone().into(),
                _ => Vec::new().into(),
            },
        };
        let live = async move { request.send(self.inner).await.map(recorded) };
        Box::pin(async move { replay(self.exchange(sent, live).await?) })
    }
}

lookback_client::target_from_wrapper!(JournalledTarget<'_>);

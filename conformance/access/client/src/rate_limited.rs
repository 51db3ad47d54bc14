//! Wraps a target for use on AWS: paces its calls, retries throttled ones, optionally waits out an outage, and tracks
//! the calls in flight.
//!
//! Each call runs in its own task, so it completes even if its caller is cancelled. Cleanup waits for these calls,
//! because a table that one of them creates could otherwise appear after cleanup has listed the tables to delete.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use futures::future::BoxFuture;
use tokio::sync::SetOnce;
use tokio::time::Instant;

use crate::Answer;
use crate::in_flight::InFlight;
use crate::pace::Pacer;
use crate::retry::Backoff;
use crate::s3::S3Error;
use crate::target::{Caller, RawAnswer, Request, Target, Unreachable};
use crate::wrapper::{Pending, S3Reply, S3Request};

/// The maximum number of retries of a throttled call.
const RETRIES_MAX: u32 = 12;
/// The first pause after a throttle, in milliseconds; it doubles.
const FIRST_PAUSE_MS: u64 = 400;
/// The longest pause after a throttle, in milliseconds.
const PAUSE_MS_MAX: u64 = 10_000;
/// How long a request waits for a service that does not respond.
const OUTAGE_MAX: Duration = Duration::from_secs(300);

/// A target whose calls stay within DynamoDB's account-level rate limits.
pub struct RateLimitedTarget {
    inner: Arc<dyn Target>,
    pacer: Pacer,
    in_flight: InFlight,
    throttles: AtomicUsize,
    /// Whether requests wait for the end of an outage. That ends when one outage has lasted too long.
    is_patient: AtomicBool,
    /// The error message, once the credentials have stopped working. No call is sent after that.
    expired: SetOnce<String>,
}

impl RateLimitedTarget {
    /// Wraps a target.
    pub fn new(inner: Arc<dyn Target>) -> Self {
        Self {
            inner,
            pacer: Pacer::default(),
            in_flight: InFlight::default(),
            throttles: AtomicUsize::new(0),
            is_patient: AtomicBool::new(false),
            expired: SetOnce::new(),
        }
    }

    /// Sets whether requests wait out an outage of some minutes, which suits a run that is expensive to repeat.
    pub fn set_patient(&self, is_patient: bool) {
        self.is_patient.store(is_patient, Ordering::Relaxed);
    }

    /// The number of throttled calls that were repeated.
    pub fn throttles(&self) -> usize {
        self.throttles.load(Ordering::Relaxed)
    }

    /// The error message if the credentials have stopped working and could not be renewed, otherwise `None`.
    pub fn expiry(&self) -> Option<&str> {
        self.expired.get().map(String::as_str)
    }

    /// Waits until the credentials stop working, and returns the [error message](Self::expiry). The run should then
    /// end.
    pub async fn until_expired(&self) -> &str {
        self.expired.wait().await
    }

    /// Sends a call unless the credentials have expired. Missing or rejected credentials become an error, and in the
    /// run's own account and region they also stop all later calls.
    async fn call_authenticated(&self, request: &Request) -> Result<RawAnswer, Unreachable> {
        let (code, why) = match self.expiry() {
            Some(why) => (None, why.to_owned()),
            None => match self.call_detached(request).await {
                Err(Unreachable::NoCredentials(why)) => (None, format!("no credentials: {why}")),
                Ok(raw) if rejects_credentials(request, &raw) => {
                    let answer = Answer::new(raw);
                    (answer.error().map(str::to_owned), answer.outline())
                }
                other => return other,
            },
        };
        // Only a rejection in the run's own account and region proves expiry: a region that the account has not enabled
        // rejects valid credentials too.
        if request.caller == Caller::Own {
            drop(self.expired.set(why.clone()));
            // Lets the task that awaits `until_expired` end the run before the caller treats this error as a test
            // result.
            tokio::task::yield_now().await;
        }
        Err(Unreachable::Denied { code, why })
    }

    /// Waits until no call is in flight, for at most `limit`.
    pub async fn wait_until_idle(&self, limit: Duration) {
        self.in_flight.wait_until_idle(limit).await;
    }

    /// Sends a call in its own task, so that it completes even if the caller is cancelled.
    async fn call_detached(&self, request: &Request) -> Result<RawAnswer, Unreachable> {
        let (inner, request) = (self.inner.clone(), request.clone());
        let guard = self.in_flight.enter();
        let call = tokio::spawn(async move {
            let _guard = guard;
            inner.call(&request).await
        });
        crate::in_flight::response_of(call).await
    }

    /// Pauses, and returns whether to send a request again that got no response. A write is repeated only if it was
    /// never sent.
    async fn outlasts(&self, error: &Unreachable, is_read: bool, outage: &mut Backoff) -> bool {
        let is_repeatable = is_read || matches!(error, Unreachable::Refused(_));
        if !is_repeatable || !error.is_transient() || !self.is_patient.load(Ordering::Relaxed) {
            return false;
        }
        let has_patience = outage.retries_unanswered(error).await;
        self.is_patient.fetch_and(has_patience, Ordering::Relaxed);
        has_patience
    }

    async fn send_to_s3(&self, request: S3Request<'_>) -> Result<S3Reply, S3Error> {
        let mut outage = outage_backoff();
        loop {
            match request.clone().send(self.inner.as_ref()).await {
                Err(S3Error::Unreachable(error)) if self.outlasts(&error, request.is_read(), &mut outage).await => {}
                reply => return reply,
            }
        }
    }

    async fn call_with_retries(&self, request: &Request) -> Result<RawAnswer, Unreachable> {
        let (mut retries, mut outage) = (0, outage_backoff());
        loop {
            if !request.keeps_own_pace {
                let now = Instant::now().into_std();
                let wait = self.pacer.reserve(request.caller, request.operation.name(), now);
                tokio::time::sleep(wait).await;
            }
            let raw = match self.call_authenticated(request).await {
                Err(error) if self.outlasts(&error, request.operation.is_read(), &mut outage).await => {
                    continue;
                }
                response => response?,
            };
            if let Some(why) = authorization_problem(&raw).or_else(|| bucket_access_denial(request, &raw)) {
                let code = Answer::new(raw).error().map(str::to_owned);
                return Err(Unreachable::Denied { code, why });
            }
            if request.keeps_own_pace || retries >= RETRIES_MAX || !is_rate_exceeded(&raw) {
                return Ok(raw);
            }
            let pause = Duration::from_millis((FIRST_PAUSE_MS << retries).min(PAUSE_MS_MAX));
            retries += 1;
            self.throttles.fetch_add(1, Ordering::Relaxed);
            let until = Instant::now().into_std() + pause;
            self.pacer.delay_until(request.caller, request.operation.name(), until);
            tokio::time::sleep(pause).await;
        }
    }
}

fn outage_backoff() -> Backoff {
    Backoff::default().with_patience(OUTAGE_MAX)
}

/// Describes a rejection by an IAM policy or for an expired token. These are problems of the user's setup and must not
/// fail a test case. Other access errors may be the behaviour under test.
fn authorization_problem(raw: &RawAnswer) -> Option<String> {
    if raw.status == 200 {
        return None;
    }
    let answer = Answer::new(raw.clone());
    let message = answer.message().unwrap_or_default();

    let is_denied = answer.error() == Some("AccessDeniedException") && is_policy_denial(message);
    (answer.is_expired_token() || is_denied).then(|| answer.outline())
}

/// Describes an export or import that has failed because the caller's policy denies access to the bucket.
fn bucket_access_denial(request: &Request, raw: &RawAnswer) -> Option<String> {
    let pointer = match request.operation.name() {
        "DescribeExport" => "/ExportDescription/FailureMessage",
        "DescribeImport" => "/ImportTableDescription/FailureMessage",
        _ => return None,
    };
    let answer = Answer::new(raw.clone());
    // A drill reports the failure itself, and its clean-up has to see that the export has ended.
    let folder = answer.at("/ExportDescription/S3Prefix");
    if folder.is_some_and(|it| it.as_str().is_some_and(|it| it.contains("-drill-"))) {
        return None;
    }
    answer.at(pointer)?.as_str().filter(|message| is_policy_denial(message)).map(str::to_owned)
}

fn is_policy_denial(message: &str) -> bool {
    [
        "no identity-based policy allows",
        "with an explicit deny",
        "no permissions boundary allows",
        "no session policy allows",
        "no service control policy allows",
        "no resource control policy allows",
        "no VPC endpoint policy allows",
    ]
    .iter()
    .any(|phrase| message.contains(phrase))
}

/// Whether the response says that the credentials have expired or were revoked. False for a request that sets its own
/// authentication headers, because it may provoke that response on purpose.
fn rejects_credentials(request: &Request, raw: &RawAnswer) -> bool {
    let is_credential =
        |name: &str| ["authorization", "x-amz-security-token"].iter().any(|it| name.eq_ignore_ascii_case(it));
    if raw.status == 200 || request.headers.iter().any(|(name, _)| is_credential(name)) {
        return false;
    }
    let answer = Answer::new(raw.clone());
    answer.is_expired_token() || answer.error() == Some("UnrecognizedClientException")
}

/// The message prefixes of account-level throttles.
const RATE_EXCEEDED: [&str; 3] = [
    "Rate exceeded",
    "Rate of requests exceeds the allowed throughput",
    "The rate of control plane requests made by this account is too high",
];

/// Whether an account-level rate limit was exceeded. Other throttles (table throughput, a recently changed setting) may
/// be the behaviour under test.
fn is_rate_exceeded(raw: &RawAnswer) -> bool {
    // Skip parsing successful responses, which are common and may be large.
    if raw.status == 200 {
        return false;
    }
    let answer = Answer::new(raw.clone());
    let message = answer.message().unwrap_or_default();
    let has_rate_message = RATE_EXCEEDED.iter().any(|phrase| message.starts_with(phrase));
    answer.error() == Some("RequestLimitExceeded") || (answer.is_throttle() && has_rate_message)
}

impl crate::wrapper::Wrapper for RateLimitedTarget {
    fn inner(&self) -> &dyn Target {
        self.inner.as_ref()
    }

    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        Box::pin(self.call_with_retries(request))
    }

    fn s3<'a>(&'a self, request: S3Request<'a>) -> Pending<'a, S3Reply, S3Error> {
        Box::pin(self.send_to_s3(request))
    }
}

crate::target_from_wrapper!(RateLimitedTarget);

#[cfg(test)]
mod tests;

//! The interface to a service under test.
//!
//! A [`Target`] sends a request exactly as given, even a malformed one, and returns the raw response.

use std::collections::BTreeSet;
use std::time::Duration;

use aws_credential_types::Credentials;
use futures::future::BoxFuture;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::fault::{Cut, Shutdown};
use crate::s3::Buckets;
use crate::{Body, Input, Operation};

/// A DynamoDB-compatible service.
pub trait Target: Send + Sync {
    /// The target's name and capabilities.
    fn describe(&self) -> &Description;

    /// Sends one request and returns the response, whatever its status.
    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>>;

    /// Lets time pass for the target: advances its clock if it is a virtual one, and sleeps otherwise.
    fn wait(&self, time: Duration) -> BoxFuture<'_, Result<(), Unreachable>>;

    /// Like [`Self::wait`] on a movable clock, but the service's monotonic clocks advance too; `None` if they cannot. A
    /// service that offers the clock protocol is trusted to move all its clocks. Nothing happens until the result is
    /// awaited.
    fn wait_on_all_clocks(&self, time: Duration) -> Option<BoxFuture<'_, Result<(), Unreachable>>> {
        let wait = async move { self.wait(time).await };
        self.describe().movable_clock.then(|| Box::pin(wait) as _)
    }

    /// The target's time in seconds since the Unix epoch; the local time if the target exposes no clock.
    fn now(&self) -> BoxFuture<'_, Result<f64, Unreachable>>;

    /// The S3 that the target exports to and imports from, if known.
    fn buckets(&self) -> Option<&dyn Buckets> {
        None
    }

    /// Stops the service and starts it again; `None` if it may not be stopped in this way. Nothing happens until that
    /// is awaited.
    fn stop_and_start(&self, _shutdown: Shutdown) -> Option<BoxFuture<'_, Result<(), String>>> {
        None
    }
}

/// A target's name and capabilities.
#[derive(Clone, Debug)]
pub struct Description {
    /// The name in reports.
    pub name: String,
    /// The endpoint URL. `None` for an in-process target and for AWS's regional endpoints.
    pub url: Option<String>,
    /// Whether the client can advance the service's clock. If so, waits take no real time, and all test cases share
    /// that clock.
    pub movable_clock: bool,
    /// Whether requests go over HTTP: if not, a request's method, path and headers are ignored.
    pub http: bool,
    /// The optional capabilities that the service does not support.
    pub lacks: BTreeSet<Need>,
    /// The accounts and regions that requests are sent as.
    pub identities: Identities,
}

/// What a case may ask of a target beyond responding to calls.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema, strum::IntoStaticStr,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum Need {
    /// A clock that can be moved.
    MovableClock,
    /// Access keys that separate accounts.
    TwoAccounts,
    /// Regions that are separate.
    TwoRegions,
}

impl Need {
    /// The name in a case file.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// The accounts and regions of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identities {
    /// Access key of the run's own account; emulators read a 12-digit key as the account.
    pub access_key: String,
    /// Secret key of the run's own account.
    pub secret_key: String,
    /// The session token of temporary credentials.
    pub session_token: Option<String>,
    /// The run's region.
    pub region: String,
    /// The id of a second account, which also serves as its access key.
    pub other_account: String,
    /// Another region.
    pub other_region: String,
}

impl Default for Identities {
    fn default() -> Self {
        Self::new("111122223333", "lookback", "us-east-1")
    }
}

impl Identities {
    /// The identities of a run with these credentials and this region. The second account and region are chosen to
    /// differ.
    pub fn new(access_key: &str, secret_key: &str, region: &str) -> Self {
        Self {
            access_key: access_key.to_owned(),
            secret_key: secret_key.to_owned(),
            session_token: None,
            region: region.to_owned(),
            other_account: if access_key == "444455556666" { "111122223333" } else { "444455556666" }.to_owned(),
            other_region: crate::partition::other_region(region).unwrap_or("us-west-2").to_owned(),
        }
    }

    /// The credentials that a caller signs with.
    pub fn credentials(&self, caller: Caller) -> Credentials {
        let (access_key, secret_key, _) = self.of(caller);
        let token = self.session_token.clone();
        let token = token.filter(|_| caller != Caller::OtherAccount);
        Credentials::new(access_key, secret_key, token, None, "lookback")
    }

    /// Access key, secret key and region of a caller.
    pub fn of(&self, caller: Caller) -> (&str, &str, &str) {
        match caller {
            Caller::Own => (&self.access_key, &self.secret_key, &self.region),
            Caller::OtherAccount => (&self.other_account, "lookback", &self.region),
            Caller::OtherRegion => (&self.access_key, &self.secret_key, &self.other_region),
        }
    }
}

/// The account and region that a request is sent as.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Caller {
    /// The run's own account and region.
    #[default]
    Own,
    /// A second account in the run's region.
    OtherAccount,
    /// The run's account in another region.
    OtherRegion,
}

/// A request exactly as it is to be sent.
#[derive(Clone, Debug, Default)]
pub struct Request {
    /// The operation, even if the X-Amz-Target header (`target`) is absent or names another.
    pub operation: Operation,
    /// The X-Amz-Target header; `None` sends none.
    pub target: Option<String>,
    pub body: Body,
    /// Headers to set; `None` removes one.
    pub headers: Vec<(String, Option<String>)>,
    /// Overrides the method POST.
    pub method: Option<String>,
    /// Overrides the path `/`.
    pub path: Option<String>,
    /// The account and region that the request is signed for.
    pub caller: Caller,
    /// Closes the connection early, so that there is no response.
    pub cut: Option<Cut>,
    /// Set by a test of a rate limit. No wrapper then delays the request, or repeats it after a throttle.
    pub keeps_own_pace: bool,
}

impl Request {
    /// The same request from this caller.
    #[must_use]
    pub fn by(self, caller: Caller) -> Self {
        Self { caller, ..self }
    }

    /// A well-formed request of an operation.
    pub fn of(operation: impl Into<Operation>, body: &serde_json::Value) -> Self {
        let operation = operation.into();
        let target = Some(format!("DynamoDB_20120810.{operation}"));
        Self { operation, target, body: body.to_string().into(), ..Self::default() }
    }

    pub fn input(&self) -> &Input {
        self.body.input()
    }

    /// The name of the table that it creates, restores or imports.
    pub fn created_table(&self) -> Option<&str> {
        self.operation.creates_table().then(|| self.input().created_table(self.operation))?
    }
}

/// An unparsed response.
#[derive(Clone, Debug, Default)]
pub struct RawAnswer {
    /// HTTP status.
    pub status: u16,
    /// The headers, with lower-case names.
    pub headers: Vec<(String, String)>,
    /// The body's bytes.
    pub body: Vec<u8>,
    /// The time from sending the request to the end of the response body.
    pub latency: Duration,
    /// Whether the times of all calls to this service prove that this one was within the documented rate of its
    /// operation.
    pub is_within_rate: bool,
    /// The id of the documented rule by which the reference model has rejected the request. Only an in-process model
    /// sets it.
    pub clause: Option<&'static str>,
}

/// Why a request got no usable response. A test case never counts this as behaviour of the service.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Unreachable {
    /// No response arrived within this many seconds.
    #[error("no answer within {0} s")]
    Timeout(u64),
    /// No connection was established, so the request was not sent.
    #[error("cannot connect: {0}")]
    Refused(String),
    /// The connection broke, or the response is not HTTP.
    #[error("the request failed: {0}")]
    Broken(String),
    /// The response is longer than the limit.
    #[error("the request failed: {0}")]
    TooLarge(String),
    /// The guard has stopped the request, because it could change what the run has not created.
    #[error("the request failed: {0}")]
    NotSent(String),
    /// The request cannot be signed.
    #[error("the request failed: no credentials: {0}")]
    NoCredentials(String),
    /// The credentials have expired or are rejected, or a policy denies the request.
    #[error("the request failed: {why}")]
    Denied {
        /// The service's error code, if it has returned one to this request.
        code: Option<String>,
        /// What the service says.
        why: String,
    },
    /// The target's virtual clock misbehaves: it goes backwards, does not move, or is ignored by the service in some or
    /// all accounts and regions. The text says which.
    #[error("{0}")]
    Clock(String),
}

//! A proxy that imitates AWS's front end for a reference server: it accepts the regions of one AWS partition (such as
//! `aws-cn`), expires session tokens, and records the IAM permissions that requests need.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use axum::body::Body;
use axum::response::{IntoResponse, Response};
use futures::{StreamExt, stream};
use lookback_account::clean::dry_run;
use lookback_account::names::ResourceFilter;
use lookback_client::credentials::{Credentials, SharedCredentialsProvider};
use lookback_client::endpoint::Endpoint;
use lookback_client::http::HttpResponse;
use lookback_client::partition;
use lookback_reference::Settings;
use lookback_reference_server::server::clock::ClockKind;
use lookback_reference_server::server::{Config, Running};
use serde_json::{Value, json};
use tokio::sync::oneshot;

use crate::all::stand_in::command::{Lookback, isolated_lookback};
use crate::all::stand_in::policy::{self, Access};
use crate::hooks::proxy::{self, Incoming, relay};

/// The AWS account id, which is also the access key.
pub const ACCOUNT: &str = "210987654321";
/// The session token of the test's credentials.
pub const TOKEN: &str = "session-token-of-the-test";

/// A handle to a request that the gateway holds back. Dropping it lets the request continue.
pub type PausedRequest = oneshot::Sender<()>;

/// What the gateway does in place of the server.
#[derive(Clone)]
pub enum Reply {
    /// Returns this status and body.
    Answer(u16, String),
    /// Breaks the connection.
    Reset,
}

impl Reply {
    pub fn error(status: u16, name: &str, message: &str) -> Self {
        Self::Answer(status, json!({ "__type": name, "message": message }).to_string())
    }
}

/// A body that sends a byte every ten seconds, and then breaks off.
fn broken_body(bytes: Vec<u8>) -> Body {
    let slow = stream::iter(bytes).then(|byte| async move {
        tokio::time::sleep(Duration::from_secs(10)).await;
        Ok(vec![byte])
    });
    Body::from_stream(slow.chain(stream::iter([Err("reset")])))
}

type Before = Box<dyn FnMut(&str, &Value) -> Option<Reply> + Send>;
type After = Box<dyn FnMut(&str, &Value, &mut HttpResponse) + Send>;

/// What the gateway has recorded, and the faults that a test has configured.
#[derive(Default)]
pub struct Log {
    /// The IAM actions and resources that the requests have needed.
    pub accesses: BTreeSet<Access>,
    /// After how many requests a session token expires.
    pub requests_per_token_max: Option<usize>,
    /// Whether requests for another region are rejected, as at a FIPS or PrivateLink address.
    pub serves_one_region: bool,
    /// The number of requests for each session token.
    pub requests_by_token: BTreeMap<String, usize>,
    /// The operation and the body of each request. For S3: the method with the path, and the headers.
    pub calls: Vec<(String, Value)>,
    before: Option<Before>,
    after: Option<After>,
    /// The operation whose next request is held back, and where to send the handle that releases it.
    pause: Option<(&'static str, oneshot::Sender<PausedRequest>)>,
}

struct Shared {
    region: &'static str,
    log: Mutex<Log>,
}

/// The proxy, at `url`, and the reference server behind it.
pub struct Gateway {
    pub url: String,
    pub server: Running,
    shared: Arc<Shared>,
}

impl Gateway {
    pub async fn start(region: &'static str, settings: Settings) -> Self {
        Self::with_clock(region, settings, ClockKind::Real).await
    }

    pub async fn with_clock(region: &'static str, settings: Settings, clock: ClockKind) -> Self {
        let config = Config { clock, settings, ..Config::default() };
        let log = Mutex::default();
        let shared = Arc::new(Shared { region, log });
        let (server, url) = proxy::start(config, shared.clone(), forward).await;
        Self { url, server, shared }
    }

    /// Locks the recorded requests and the fault settings, for reading or changing.
    pub fn log(&self) -> MutexGuard<'_, Log> {
        self.shared.log.lock().unwrap()
    }

    /// Lets `hook` reply in place of the server. It gets each request as [`Log::calls`] does.
    pub fn before(&self, hook: impl FnMut(&str, &Value) -> Option<Reply> + Send + 'static) {
        self.log().before = Some(Box::new(hook));
    }

    /// Lets `hook` change the server's responses. A body that it makes shorter than its Content-Length is sent slowly.
    pub fn after(&self, hook: impl FnMut(&str, &Value, &mut HttpResponse) + Send + 'static) {
        self.log().after = Some(Box::new(hook));
    }

    /// Holds back the next request of an operation. The result resolves when that request has arrived.
    pub fn pause(&self, operation: &'static str) -> oneshot::Receiver<PausedRequest> {
        let (arrival, arrived) = oneshot::channel();
        self.log().pause = Some((operation, arrival));
        arrived
    }

    /// `lookback` with these space-separated arguments, directed at this gateway, with `--i-accept-costs`.
    pub fn lookback(&self, command_line: &str) -> Lookback {
        let mut command = isolated_lookback(&Vec::from_iter(command_line.split_whitespace()));
        command.args(&["--aws", "--i-accept-costs", "--region", self.shared.region, "--endpoint", &self.url]);
        command.env("AWS_ACCESS_KEY_ID", ACCOUNT).env("AWS_SESSION_TOKEN", TOKEN);
        command
    }

    /// A client for `url` that signs as the test account.
    pub fn client(&self, url: &str) -> Endpoint {
        Endpoint::aws(
            SharedCredentialsProvider::new(Credentials::new(ACCOUNT, "x", None, None, "test")),
            self.shared.region,
            Some(url),
        )
    }

    /// The tables, backups and buckets that Lookback created and has not deleted.
    pub async fn leftovers(&self) -> Vec<String> {
        dry_run(&self.client(&self.server.url()), &ResourceFilter::of_run("lb")).await.unwrap().0
    }

    /// Asserts that no resources are left, and that the IAM policy in docs/policies/aws-policy.json allows every
    /// request made so far. `has_shared_bucket` selects the variant of the policy for runs with `--bucket`.
    pub async fn assert_clean(&self, has_shared_bucket: bool) {
        assert_eq!(self.leftovers().await, [""; 0]);
        assert_eq!(policy::denied(&self.log().accesses, partition::of(self.shared.region).name, has_shared_bucket), []);
    }
}

fn rejection(service: &str, code: &str) -> Response {
    let body = match service {
        "s3" => format!("<Error><Code>{code}</Code></Error>"),
        _ => json!({ "__type": format!("com.amazon.coral.service#{code}Exception"), "message": "The security token is not valid" }).to_string(),
    };
    (axum::http::StatusCode::BAD_REQUEST, body).into_response()
}

async fn forward(shared: Arc<Shared>, request: Incoming) -> Response {
    let (head, body, operation) = (&request.head, &request.body, request.operation());
    // A SigV4 credential scope is `key/date/region/service/aws4_request`.
    let mut scope = request.header("authorization").split('/').skip(2);
    let (region, service) = (scope.next().unwrap_or(shared.region), scope.next().unwrap_or_default());
    let partition = partition::of(shared.region).name;
    if partition::of(region).name != partition {
        return rejection(service, "UnrecognizedClient");
    }
    {
        let log = &mut *shared.log.lock().unwrap();
        if log.serves_one_region && region != shared.region {
            return rejection(service, "InvalidSignature");
        }
        let count = log.requests_by_token.entry(request.header("x-amz-security-token").to_owned()).or_default();
        *count += 1;
        if log.requests_per_token_max.is_some_and(|limit| *count > limit) {
            return rejection(service, "ExpiredToken");
        }
    }
    let pause = (shared.log.lock().unwrap().pause).take_if(|(name, _)| Some(*name) == operation);
    if let Some((_, arrival)) = pause {
        let (release, released) = oneshot::channel();
        drop(arrival.send(release));
        let _ = released.await;
    }
    let mut headers = request.headers();
    let call: (String, Value) = match operation {
        Some(operation) => (operation.to_owned(), serde_json::from_slice(body).unwrap_or_default()),
        None => (format!("{} {}", head.method, head.uri.path()), headers.iter().cloned().collect()),
    };
    let reply = {
        let log = &mut *shared.log.lock().unwrap();
        log.calls.push(call.clone());
        log.before.as_mut().and_then(|hook| hook(&call.0, &call.1))
    };
    match reply {
        Some(Reply::Answer(status, body)) => {
            return Response::builder().status(status).body(body.into()).unwrap();
        }
        Some(Reply::Reset) => return Response::new(broken_body(Vec::new())),
        None => {}
    }
    // Like AWS, the server must answer status polls immediately instead of long-polling.
    headers.push((lookback_client::clock::AT_ONCE.to_owned(), "true".to_owned()));
    let Ok(mut answer) = request.forward(headers).await else {
        return axum::http::StatusCode::BAD_GATEWAY.into_response();
    };
    let accesses = match (service, operation) {
        ("s3", _) => vec![policy::s3_access(head.method.as_str(), head.uri.path(), partition)],
        (_, Some(operation)) if answer.status == 200 => {
            policy::dynamodb_accesses(operation, &serde_json::from_slice(body).unwrap_or_default(), partition, region)
        }
        _ => Vec::new(),
    };
    shared.log.lock().unwrap().accesses.extend(accesses);
    if let Some(hook) = &mut shared.log.lock().unwrap().after {
        hook(&call.0, &call.1, &mut answer);
    }
    let length = answer.header("content-length").and_then(|it| it.parse().ok());
    if head.method == "GET" && length > Some(answer.body.len()) {
        let bytes = std::mem::take(&mut answer.body);
        return relay(answer).map(|_| broken_body(bytes));
    }
    relay(answer)
}

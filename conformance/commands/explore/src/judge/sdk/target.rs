//! The target of `explore --sdk`, created by `SdkCheck::wrap`. A *target* is what the case runner sends its requests
//! to. This one wraps another, and handles a request as follows:
//!
//! 1. [`SdkTarget`] turns its JSON into a typed call of the AWS SDK.
//! 2. The SDK serialises the call, and hands each attempt to [`Connector`] instead of the network.
//! 3. The connector passes the attempt to the wrapped target, which has the address and the credentials, and records
//!    the raw response.
//! 4. The SDK parses that response. If it cannot, [`SdkTarget`] notes the error. Either way, the caller gets the raw
//!    response.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use aws_sdk_dynamodb::config::retry::RetryConfig;
use aws_sdk_dynamodb::config::{BehaviorVersion, Credentials, Region};
use aws_sdk_dynamodb::{Client, Config};
use aws_smithy_runtime_api::box_error::BoxError;
use aws_smithy_runtime_api::client::http::{HttpConnector, HttpConnectorFuture, SharedHttpConnector, http_client_fn};
use aws_smithy_runtime_api::client::orchestrator::{HttpRequest, HttpResponse};
use aws_smithy_runtime_api::client::result::ConnectorError;
use futures::future::BoxFuture;
use lookback_client::{RawAnswer, Request, Target, Unreachable};

use super::{SdkCheck, typed};
use crate::run::TargetFactory;

/// The delay before the SDK's first retry. The SDK sleeps in real time even if the service has a virtual clock, so its
/// default of one second would slow the run.
const INITIAL_BACKOFF: Duration = Duration::from_millis(25);
const HTTP_OK: u16 = 200;
const FIRST_SERVER_ERROR: u16 = 500;
/// The headers that the wrapped target sets itself when it signs a request. The SDK's values for them are dropped.
const SIGNING_HEADERS: [&str; 5] = ["authorization", "content-length", "host", "x-amz-date", "x-amz-target"];

/// One request of a case, and the attempts that the SDK has made to send it.
struct SdkRequest {
    target: Arc<dyn Target>,
    request: Request,
    attempts: Mutex<Vec<Result<RawAnswer, Unreachable>>>,
}

tokio::task_local! {
    // The request in progress. All requests share one SDK client, so this is how `Connector` finds the target to send
    // to.
    static CALL: Arc<SdkRequest>;
}

/// Wraps each target that `inner` creates in an [`SdkTarget`], which records parse errors in `check`.
pub(super) fn wrap(inner: TargetFactory, check: SdkCheck) -> TargetFactory {
    // The connector opens no connection, so the address and the keys are never used.
    let config = Config::builder()
        .behavior_version(BehaviorVersion::latest())
        .endpoint_url("http://127.0.0.1")
        .region(Region::new("us-east-1"))
        .credentials_provider(Credentials::new("dummy", "dummy", None, None, "lookback"))
        .retry_config(RetryConfig::standard().with_initial_backoff(INITIAL_BACKOFF))
        .http_client(http_client_fn(|_, _| SharedHttpConnector::new(Connector)));
    let client = Client::from_conf(config.build());
    Arc::new(move || Arc::new(SdkTarget { inner: inner(), client: client.clone(), check: check.clone() }))
}

/// Sends an attempt of the current `CALL` to its target.
#[derive(Debug)]
struct Connector;

impl HttpConnector for Connector {
    fn call(&self, http: HttpRequest) -> HttpConnectorFuture {
        HttpConnectorFuture::new(async move { attempt(&http).await.map_err(ConnectorError::io) })
    }
}

/// Sends the body and the headers that the SDK has built, records the raw response, and converts it for the SDK.
async fn attempt(http: &HttpRequest) -> Result<HttpResponse, BoxError> {
    let call = CALL.try_get()?;
    let headers = http.headers().iter().filter(|(name, _)| !SIGNING_HEADERS.contains(name));
    let request = Request {
        body: http.body().bytes().unwrap_or_default().to_vec().into(),
        headers: headers.map(|(name, value)| (name.to_owned(), Some(value.to_owned()))).collect(),
        ..call.request.clone()
    };
    let answer = call.target.call(&request).await;
    call.attempts.lock().unwrap_or_else(PoisonError::into_inner).push(answer.clone());
    let answer = answer?;
    let mut response = HttpResponse::new(answer.status.try_into()?, answer.body.into());
    for (name, value) in answer.headers {
        response.headers_mut().try_append(name, value)?;
    }
    Ok(response)
}

/// Sends requests to `inner` through the SDK's `client`. A request that the SDK cannot express goes to `inner`
/// directly.
struct SdkTarget {
    inner: Arc<dyn Target>,
    client: Client,
    check: SdkCheck,
}

impl SdkTarget {
    /// The result of the SDK's call; `None` if the SDK cannot send this request, such as a malformed one of a saved
    /// case.
    async fn send(&self, request: &Request) -> Option<Result<RawAnswer, Unreachable>> {
        // The SDK cannot send the special headers of a case.
        if !request.headers.is_empty() {
            return None;
        }
        let json = serde_json::from_slice(&request.body).ok()?;
        let sending = typed::call(&self.client, request.operation, &json)?;
        let call = Arc::new(SdkRequest {
            target: Arc::clone(&self.inner),
            request: request.clone(),
            attempts: Mutex::default(),
        });
        let parse_error = CALL.scope(Arc::clone(&call), sending).await;
        let mut attempts = call.attempts.lock().unwrap_or_else(PoisonError::into_inner);
        // Without an attempt, the SDK has rejected the request itself.
        let last = attempts.pop()?;
        // A server error may have any body, so it does not count if the SDK cannot parse that.
        if let Some(error) = parse_error
            && let Ok(answer) = &last
            && !is_uncertain(&last)
        {
            let mut errors = self.check.errors();
            let body = String::from_utf8_lossy(&answer.body);
            errors.entry(request.operation.to_string()).or_insert_with(|| format!("{error}: {body}"));
        }
        if last.as_ref().is_ok_and(|answer| answer.status == HTTP_OK) {
            return Some(last);
        }
        // A retry may be rejected because an earlier attempt took effect. Return that earlier attempt, so that the case
        // runner treats the outcome as unknown instead of as a rejection.
        let uncertain = attempts.drain(..).find(is_uncertain);
        Some(uncertain.unwrap_or(last))
    }
}

/// Whether the outcome of an attempt is unknown: it got no response, or a server error.
fn is_uncertain(attempt: &Result<RawAnswer, Unreachable>) -> bool {
    !attempt.as_ref().is_ok_and(|answer| answer.status < FIRST_SERVER_ERROR)
}

impl lookback_client::wrapper::Wrapper for SdkTarget {
    fn inner(&self) -> &dyn Target {
        self.inner.as_ref()
    }

    fn call<'a>(&'a self, request: &'a Request) -> BoxFuture<'a, Result<RawAnswer, Unreachable>> {
        Box::pin(async move {
            match self.send(request).await {
                Some(result) => result,
                None => self.inner.call(request).await,
            }
        })
    }
}

lookback_client::target_from_wrapper!(SdkTarget);

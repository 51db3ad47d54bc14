//! Routing, size limits and common response headers (WIRE-001, WIRE-002, WIRE-009, WIRE-010, WIRE-015).

use std::borrow::Cow;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, MutexGuard, PoisonError};
use std::time::{SystemTime, UNIX_EPOCH};

use axum::Router;
use axum::body::{Body, Bytes};
use axum::extract::Request;
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use axum::response::Response;
use lookback_faults::{Fault, Plan};
use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_reference::{Answer, CONTENT_TYPE, Caller, answer_headers, request_id};

use super::accounts::Accounts;
use super::backend::Backend;
use super::body::{ReadError, read};
use super::clock::{Clock, ClockKind, machine_us};
use super::compressed::{self, DecompressError};
use super::connections::ConnectionDropped;
use super::operation::{self, OperationRequest};
use super::s3_api::S3Api;
use super::s3_api::request::{Signer, credential, is_s3};
use super::scheduler::Scheduler;
use super::{control, endpoints, faults, health, origin, other_services, s3_faults, sts};
use crate::scenario::Session;
use crate::storage::Store;

/// The largest body of an operation, in bytes: 16 MB (WIRE-015).
pub const BODY_BYTES_MAX: usize = lookback_reference::BODY_BYTES_MAX;

/// The largest header block and the longest request line, in bytes: 16 KB each (WIRE-015).
pub const HEAD_BYTES_MAX: usize = 16 * 1024;

const TARGET_HEADER: HeaderName = HeaderName::from_static("x-amz-target");

/// Sent by clients that move the clock themselves: `Describe*` returns the current status without waiting.
const NO_WAIT_HEADER: HeaderName = HeaderName::from_static("x-lookback-at-once");

/// The clock offset from which an SDK may start to correct for clock skew.
const CLOCK_SKEW_US: u64 = 60_000_000;

/// State shared by all request handlers.
pub struct State {
    pub(super) scheduler: Arc<Scheduler>,
    /// The faults to inject.
    plan: std::sync::Mutex<Plan>,
    /// The `lookback rehearse` scenario being run, whose faults apply in addition to `plan`.
    session: Option<Arc<Session>>,
    /// The seed of request ids, chosen to differ between servers.
    request_id_seed: u64,
    request_count: AtomicU64,
    accounts: Accounts,
    /// The S3 API, unless the buckets are at an external endpoint.
    s3: Option<S3Api>,
    clock_kind: ClockKind,
}

impl State {
    /// The state of one server.
    pub fn new(clock: Clock, backend: Box<dyn Backend>, store: Arc<Store>) -> Self {
        let started_ns = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .map_or(0, |time| time.as_nanos() as u64);
        Self {
            request_id_seed: started_ns ^ u64::from(std::process::id()).rotate_left(32),
            request_count: AtomicU64::new(0),
            accounts: Accounts::default(),
            s3: store.is_local().then(|| S3Api::new(Arc::clone(&store))),
            clock_kind: clock.kind(),
            scheduler: Scheduler::new(clock, backend, store),
            plan: std::sync::Mutex::default(),
            session: None,
        }
    }

    pub(super) fn with_session(self, session: Option<Arc<Session>>) -> Self {
        Self { session, ..self }
    }
}

/// A response without the common headers.
struct Reply {
    status: StatusCode,
    content_type: &'static str,
    /// The Allow header of an HTTP 405 response.
    allow: Option<&'static str>,
    body: Vec<u8>,
    /// The service time of the response, in microseconds.
    now_us: i64,
    /// The fault to inject when sending the response.
    fault: Option<Fault>,
}

/// A router for embedding in another axum server. One handler takes every path and method (WIRE-001).
/// An injected connection loss appears as an error in the response body.
pub fn router(state: Arc<State>) -> Router {
    Router::new().fallback(move |request: Request| {
        let state = Arc::clone(&state);
        async move {
            let failing_response = |lost: ConnectionDropped| {
                Response::new(Body::from_stream(futures::stream::iter([Err::<Bytes, _>(
                    lost,
                )])))
            };
            respond(&state, request)
                .await
                .unwrap_or_else(failing_response)
        }
    })
}

/// Answers one request.
///
/// # Errors
/// An injected fault requires closing the connection.
pub(super) async fn respond(
    state: &State,
    request: Request,
) -> Result<Response, ConnectionDropped> {
    if request.uri().path() == health::PATH && request.method() == Method::GET {
        return Ok(health::answer());
    }
    if let Err(text) = origin::check(request.headers()) {
        let body = control::error_body(text);
        return Ok(state.to_response(json_reply(
            StatusCode::FORBIDDEN,
            body,
            state.now_us().await,
        )));
    }
    let (mut parts, body) = request.into_parts();
    state.accounts.assign(&mut parts);
    if let Some(s3) = state.s3.as_ref().filter(|_| is_s3(&parts)) {
        let fault = state.next_s3_fault(&parts).await;
        if state.clock_kind != ClockKind::Real {
            let bucket = parts.uri.path().split('/').nth(1).unwrap_or_default();
            state.scheduler.wait_for_bucket(bucket).await;
        }
        // Boxed, so that the future of every DynamoDB request does not have to be as large as this one.
        return Box::pin(s3_faults::answer(
            s3,
            Request::from_parts(parts, body),
            fault,
        ))
        .await;
    }
    if let Some(service) = other_services::service(&parts) {
        return Ok(Box::pin(other_services::reject(&service, &parts, body)).await);
    }
    let reply = handle(state, parts, body).await;
    if let Some(fault) = &reply.fault {
        if fault.breaks_connection() {
            return Err(ConnectionDropped);
        }
        tokio::time::sleep(fault.delay()).await;
    }
    Ok(state.to_response(reply))
}

async fn handle(state: &State, parts: Parts, body: Body) -> Reply {
    if let Err(text) = check_head(&parts) {
        return state
            .error_reply(StatusCode::BAD_REQUEST, &ServiceError::validation(text))
            .await;
    }
    match (&parts.method, parts.uri.path()) {
        (&Method::POST, "/") => handle_operation(state, &parts, body).await,
        (&Method::GET, "/") => state.health_reply(&parts).await,
        (_, "/") => state.wrong_method_reply("GET, POST").await,
        (&Method::GET, control::PATH) => {
            state.before_clock_request(&[]).await;
            state.clock_reply(|clock| Ok(control::show(clock))).await
        }
        (&Method::POST, control::PATH) => match read(body, control::BODY_BYTES_MAX).await {
            Ok(body) => {
                state.before_clock_request(&body).await;
                let reply = state
                    .clock_reply(|clock| control::apply(clock, &body))
                    .await;
                // A client that moves the clock expects the files of all exports that became due.
                state.scheduler.wait_for_all_transfers().await;
                reply
            }
            Err(error) => state.clock_reply(|_| Err(error.to_string())).await,
        },
        (_, control::PATH) => state.wrong_method_reply("GET, POST").await,
        (&Method::GET, faults::PATH) => state.faults_reply(|plan| Ok(faults::show(plan))).await,
        (&Method::POST, faults::PATH) => match read(body, faults::BODY_BYTES_MAX).await {
            Ok(body) => state.faults_reply(|plan| faults::add(plan, &body)).await,
            Err(error) => state.faults_reply(|_| Err(error.to_string())).await,
        },
        (&Method::DELETE, faults::PATH) => {
            let clear = |plan: &mut Plan| {
                *plan = Plan::default();
                Ok(faults::show(plan))
            };
            state.faults_reply(clear).await
        }
        (_, faults::PATH) => state.wrong_method_reply("GET, POST, DELETE").await,
        (_, health::PATH) => state.wrong_method_reply("GET").await,
        (_, path) => {
            let text = format!("no such path {path:?}: operations are sent as POST to \"/\"");
            state
                .error_reply(
                    StatusCode::NOT_FOUND,
                    &ServiceError::new(ErrorCode::UnknownOperationException, text),
                )
                .await
        }
    }
}

/// Request line and header block are at most 16 KB each (WIRE-015).
fn check_head(parts: &Parts) -> Result<(), &'static str> {
    // Only the path and query are counted, not the method and the HTTP version.
    let request_line_bytes = parts
        .uri
        .path_and_query()
        .map_or(0, |target| target.as_str().len());
    if request_line_bytes > HEAD_BYTES_MAX {
        return Err("The request line is longer than 16384 bytes");
    }
    // Each header is sent as "name: value\r\n".
    let header_bytes: usize = parts
        .headers
        .iter()
        .map(|(name, value)| name.as_str().len() + value.len() + 4)
        .sum();
    if header_bytes > HEAD_BYTES_MAX {
        return Err("The headers are longer than 16384 bytes");
    }
    Ok(())
}

/// Answers `POST /`: a DynamoDB or STS operation.
async fn handle_operation(state: &State, parts: &Parts, body: Body) -> Reply {
    let body = match read(body, BODY_BYTES_MAX).await {
        Ok(body) => body,
        Err(ReadError::TooLarge(_)) => return state.too_large_reply().await,
        Err(error @ ReadError::Broken(_)) => {
            return state
                .error_reply(
                    StatusCode::BAD_REQUEST,
                    &ServiceError::serialization(error.to_string()),
                )
                .await;
        }
    };
    let target = header_text(&parts.headers, &TARGET_HEADER);
    // DynamoDB names the operation in a header, STS in the body.
    if let Some(account) = target.is_none().then(|| sts::account(parts)).flatten() {
        let assumed = sts::role::assume(&body, &state.accounts, state.now_us().await);
        let (status, body) = assumed.unwrap_or_else(|| sts::answer(&account, &body));
        return Reply {
            status,
            content_type: sts::CONTENT_TYPE,
            allow: None,
            body: body.into_bytes(),
            now_us: state.now_us().await,
            fault: None,
        };
    }
    let encoding = header_text(&parts.headers, &header::CONTENT_ENCODING);
    let body = match compressed::decompress(encoding.as_deref(), body, BODY_BYTES_MAX) {
        Ok(body) => body,
        Err(DecompressError::TooLarge) => return state.too_large_reply().await,
        Err(DecompressError::InvalidEncoding) => {
            let encoding = encoding.unwrap_or_default();
            tracing::info!(%encoding, "a body is neither valid gzip nor valid deflate: the live service answers HTTP 500, too");
            let error = ServiceError::new(ErrorCode::InternalServerError, "Internal server error");
            return state
                .error_reply(StatusCode::INTERNAL_SERVER_ERROR, &error)
                .await;
        }
    };
    let caller = match caller(parts) {
        Ok(caller) => caller,
        Err(error) => return state.error_reply(StatusCode::BAD_REQUEST, &error).await,
    };
    let name = operation::name(target.as_deref());
    let fault = state.next_fault(name, &caller, &body);
    let fault = state.session_fault(name, &body).await.or(fault);
    let request = OperationRequest {
        caller,
        target: target.map(Cow::into_owned),
        body,
        fault,
        skips_waiting: parts.headers.contains_key(NO_WAIT_HEADER),
    };
    let Some(attempt) = request.execute(&state.scheduler, state.clock_kind).await else {
        tracing::error!("an operation failed inside the server; this is a defect of Lookback");
        let error = ServiceError::new(ErrorCode::InternalServerError, "Internal server error");
        return state
            .error_reply(StatusCode::INTERNAL_SERVER_ERROR, &error)
            .await;
    };
    // There is no answer only if an injected fault kept the request from the model.
    let answer = attempt.answer.unwrap_or(Answer {
        status: 200,
        body: Vec::new(),
    });
    let host = header_text(&parts.headers, &header::HOST);
    let body = match (endpoints::OPERATION == request.name(), host) {
        (true, Some(host)) => endpoints::with_host(&host, answer.body),
        _ => answer.body,
    };
    Reply {
        status: StatusCode::from_u16(answer.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR),
        content_type: CONTENT_TYPE,
        allow: None,
        body,
        now_us: attempt.now_us,
        fault: request.fault.clone(),
    }
}

/// Identifies the caller from the Authorization header or, without one, from a presigned URL.
fn caller(parts: &Parts) -> Result<Caller, ServiceError> {
    let header = header_text(&parts.headers, &header::AUTHORIZATION);
    let presigned = || {
        let credential = credential(parts)?;
        Some(format!("AWS4-HMAC-SHA256 Credential={credential}").into())
    };
    let mut caller = Caller::of_authorization(header.or_else(presigned).as_deref())?;
    if let Some(Signer(account)) = parts.extensions.get() {
        caller.account.clone_from(account);
    }
    Ok(caller)
}

/// A header's text. Invalid UTF-8 is replaced, and later validation rejects it.
fn header_text<'h>(headers: &'h HeaderMap, name: &HeaderName) -> Option<Cow<'h, str>> {
    let value = headers.get(name)?;
    // Strict validation is faster than the lossy conversion.
    let bytes = value.as_bytes();
    Some(std::str::from_utf8(bytes).map_or_else(|_| String::from_utf8_lossy(bytes), Cow::Borrowed))
}

fn error_reply_at(status: StatusCode, error: &ServiceError, now_us: i64) -> Reply {
    Reply {
        status,
        content_type: CONTENT_TYPE,
        allow: None,
        body: Answer::of_error(error).body,
        now_us,
        fault: None,
    }
}

/// A response of a control route.
fn json_reply(status: StatusCode, body: String, now_us: i64) -> Reply {
    Reply {
        status,
        content_type: "application/json",
        allow: None,
        body: body.into_bytes(),
        now_us,
        fault: None,
    }
}

impl State {
    pub(super) fn with_accounts(self, accounts: Accounts) -> Self {
        Self { accounts, ..self }
    }

    async fn now_us(&self) -> i64 {
        self.scheduler.lock().await.clock.now_us()
    }

    async fn error_reply(&self, status: StatusCode, error: &ServiceError) -> Reply {
        error_reply_at(status, error, self.now_us().await)
    }

    /// The answer to a body that is too long (WIRE-015).
    async fn too_large_reply(&self) -> Reply {
        let error = ServiceError::new(
            ErrorCode::RequestEntityTooLargeException,
            format!("The request body is longer than {BODY_BYTES_MAX} bytes"),
        );
        self.error_reply(StatusCode::PAYLOAD_TOO_LARGE, &error)
            .await
    }

    async fn wrong_method_reply(&self, allow: &'static str) -> Reply {
        let error = ServiceError::new(
            ErrorCode::UnknownOperationException,
            format!("use one of the methods {allow}"),
        );
        Reply {
            allow: Some(allow),
            ..self
                .error_reply(StatusCode::METHOD_NOT_ALLOWED, &error)
                .await
        }
    }

    /// Answers `GET /`, DynamoDB's health check.
    async fn health_reply(&self, parts: &Parts) -> Reply {
        let region = caller(parts).map_or_else(|_| "us-east-1".to_owned(), |caller| caller.region);
        let body = format!("healthy: dynamodb.{region}.amazonaws.com ").into_bytes();
        Reply {
            status: StatusCode::OK,
            content_type: "text/plain",
            allow: None,
            body,
            now_us: self.now_us().await,
            fault: None,
        }
    }

    /// Runs a handler of the clock route. Its error message becomes HTTP 400.
    async fn clock_reply(
        &self,
        handler: impl FnOnce(&mut Clock) -> Result<String, String>,
    ) -> Reply {
        let mut model = self.scheduler.lock().await;
        let (status, body) = match handler(&mut model.clock) {
            Ok(body) => (StatusCode::OK, body),
            Err(text) => (StatusCode::BAD_REQUEST, control::error_body(&text)),
        };
        json_reply(status, body, model.clock.now_us())
    }

    fn plan(&self) -> MutexGuard<'_, Plan> {
        self.plan.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Runs a handler of the fault injection route. Its error message becomes HTTP 400.
    async fn faults_reply(
        &self,
        handler: impl FnOnce(&mut Plan) -> Result<String, String>,
    ) -> Reply {
        let result = handler(&mut self.plan());
        let (status, body) = match result {
            Ok(body) => (StatusCode::OK, body),
            Err(text) => (StatusCode::BAD_REQUEST, control::error_body(&text)),
        };
        json_reply(status, body, self.now_us().await)
    }

    /// The fault to inject into this call, if any.
    fn next_fault(&self, operation: &str, caller: &Caller, body: &[u8]) -> Option<Fault> {
        let mut plan = self.plan();
        if plan.is_empty() {
            return None;
        }
        plan.next_fault(operation, caller, SystemTime::now(), body)
    }

    async fn next_s3_fault(&self, parts: &Parts) -> Option<Fault> {
        let operation = s3_faults::operation(parts)?;
        let fault = self.plan().next_named_fault(operation);
        self.session_fault(operation, parts.uri.to_string().as_bytes())
            .await
            .or(fault)
    }

    /// The fault that the `lookback rehearse` scenario, if there is one, injects into this call.
    async fn session_fault(&self, operation: &str, content: &[u8]) -> Option<Fault> {
        self.session
            .as_ref()?
            .before_call(&self.scheduler, operation, content)
            .await
    }

    async fn before_clock_request(&self, body: &[u8]) {
        if let Some(session) = &self.session {
            session.before_clock_request(&self.scheduler, body).await;
        }
    }

    /// Adds the common headers to a reply.
    fn to_response(&self, reply: Reply) -> Response {
        let count = self.request_count.fetch_add(1, Ordering::Relaxed);
        let id = request_id(self.request_id_seed, count);
        let mut headers = HeaderMap::with_capacity(6);
        for (name, value) in answer_headers(id, reply.now_us, reply.content_type, &reply.body) {
            if let Ok(value) = HeaderValue::from_str(&value) {
                headers.insert(name, value);
            }
        }
        if reply.now_us.abs_diff(machine_us()) >= CLOCK_SKEW_US {
            // Without an Age header, the AWS SDK for JavaScript adjusts its clock to Date and retries every rejected call.
            headers.insert(header::AGE, HeaderValue::from_static("0"));
        }
        if reply.status == StatusCode::PAYLOAD_TOO_LARGE {
            headers.insert(header::CONNECTION, HeaderValue::from_static("close"));
        }
        if let Some(allow) = reply.allow {
            headers.insert(header::ALLOW, HeaderValue::from_static(allow));
        }
        let mut response = Response::new(Body::from(reply.body));
        *response.status_mut() = reply.status;
        *response.headers_mut() = headers;
        response
    }
}

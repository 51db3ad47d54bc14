//! Routes HTTP requests and limits their size (WIRE-001, WIRE-015).

mod aws_backup;
mod call;
mod job_faults;
mod rehearsal;
mod reply;

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::{SystemTime, UNIX_EPOCH};

use axum::Router;
use axum::body::{Body, Bytes};
use axum::extract::Request;
use axum::http::request::Parts;
use axum::http::{Method, StatusCode};
use axum::response::Response;
use lookback_faults::{Fault, Plan};
use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_reference::Caller;

use super::accounts::Accounts;
use super::backend::Backend;
use super::body::read;
use super::clock::{Clock, ClockKind};
use super::connections::ConnectionDropped;
use super::patience::{JUMP_US_MAX, Patience};
use super::s3_api::S3Api;
use super::s3_api::request::{is_s3, signing_caller};
use super::scheduler::{Model, Scheduler};
use super::scopes::{self, Scopes};
use super::{control, faults, health, operation, origin, other_services, s3_faults, tagging};
use crate::scenario::{Session, skip_to_awaited_event};
use crate::storage::Store;
use call::{caller, handle_operation};
use job_faults::FaultSources;
use reply::{Reply, control_reply, json_reply};

/// The largest body of an operation, in bytes: 16 MB (WIRE-015).
pub const BODY_BYTES_MAX: usize = lookback_reference::BODY_BYTES_MAX;

/// The largest header block and the longest request line, in bytes: 16 KB each (WIRE-015).
pub(crate) const HEAD_BYTES_MAX: usize = 16 * 1024;

/// A move of the clock by this much stands for a sleep. The fixtures round a second to milliseconds.
const SLEEP_US_MIN: i64 = 990_000;

/// State shared by all request handlers.
pub struct State {
    pub(super) scheduler: Arc<Scheduler>,
    /// The faults to inject.
    faults: Arc<FaultSources>,
    /// The `lookback rehearse` scenario being run, whose faults apply in addition to the posted ones.
    session: Option<Arc<Session>>,
    /// Present if the client has to sleep through long waits.
    patience: Option<Arc<Patience>>,
    /// The seed of request ids, chosen to differ between servers.
    request_id_seed: u64,
    request_count: AtomicU64,
    accounts: Accounts,
    scopes: Scopes,
    /// The S3 API, unless the buckets are at an external endpoint.
    s3: Option<S3Api>,
    clock_kind: ClockKind,
}

impl State {
    /// The state of one server.
    pub fn new(clock: Clock, mut backend: Box<dyn Backend>, store: Arc<Store>) -> Self {
        let faults = Arc::new(FaultSources::default());
        if let Some(service) = backend.files() {
            service.set_job_faults(faults.clone());
        }
        let started_ns = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_nanos() as u64);
        Self {
            request_id_seed: started_ns ^ u64::from(std::process::id()).rotate_left(32),
            request_count: AtomicU64::new(0),
            accounts: Accounts::default(),
            scopes: Scopes::default(),
            s3: store.is_local().then(|| S3Api::new(Arc::clone(&store))),
            clock_kind: clock.kind(),
            scheduler: Scheduler::new(clock, backend, store),
            faults,
            session: None,
            patience: None,
        }
    }

    pub(super) fn with_session(self, session: Option<Arc<Session>>, patience: Option<Arc<Patience>>) -> Self {
        if let Some(session) = &session {
            self.faults.session.get_or_init(|| Arc::clone(session));
        }
        Self { session, patience, ..self }
    }
}

/// A router for embedding in another axum server. One handler takes every path and method (WIRE-001).
/// An injected connection loss appears as an error in the response body.
pub fn router(state: Arc<State>) -> Router {
    Router::new().fallback(move |request: Request| {
        let state = Arc::clone(&state);
        async move {
            let failing_response = |lost: ConnectionDropped| {
                Response::new(Body::from_stream(futures::stream::iter([Err::<Bytes, _>(lost)])))
            };
            respond(&state, request).await.unwrap_or_else(failing_response)
        }
    })
}

/// Responds to one request.
///
/// # Errors
/// An injected fault requires closing the connection.
pub(super) async fn respond(state: &State, request: Request) -> Result<Response, ConnectionDropped> {
    if request.uri().path() == health::PATH && request.method() == Method::GET {
        return Ok(health::answer());
    }
    let response = route(state, request).await;
    if let Some(session) = &state.session {
        let mut model = state.scheduler.lock().await;
        session.lead_client(&mut model);
        session.record_remarks(&mut model);
    }
    response
}

async fn route(state: &State, request: Request) -> Result<Response, ConnectionDropped> {
    if let Err(text) = origin::check(request.headers()) {
        let body = control::error_body(text);
        return Ok(state.to_response(json_reply(StatusCode::FORBIDDEN, body, state.now_us().await)));
    }
    let (mut parts, body) = request.into_parts();
    state.accounts.assign(&mut parts);
    if let Some(s3) = state.s3.as_ref().filter(|_| is_s3(&parts)) {
        let fault = state.next_s3_fault(&parts).await;
        if state.clock_kind != ClockKind::Real {
            let bucket = parts.uri.path().split('/').nth(1).unwrap_or_default();
            state.scheduler.wait_for_bucket(bucket).await;
        }
        state.scheduler.store.set_time(state.now_us().await);
        // Boxed, so that the future of every DynamoDB request does not have to be as large as this one.
        return Box::pin(s3_faults::answer(s3, Request::from_parts(parts, body), fault)).await;
    }
    if let Some(caller) = tagging::caller(&parts) {
        return Ok(state.to_response(Box::pin(state.tagging_reply(&caller, body)).await));
    }
    if let Some(service) = other_services::service(&parts) {
        return match signing_caller(&parts) {
            Some(caller) if service == lookback_client::aws_backup::SERVICE => {
                Box::pin(aws_backup::respond(state, caller, &parts, body)).await
            }
            _ => Ok(Box::pin(other_services::reject(&service, &parts, body)).await),
        };
    }
    let reply = handle(state, &parts, body).await;
    if (state.session.is_some() || reply.fault.is_some()) && !parts.uri.path().starts_with(control::PREFIX) {
        let target = parts.headers.get(operation::TARGET_HEADER);
        let name = operation::name(target.and_then(|it| it.to_str().ok()));
        state.deliver(name, &reply).await?;
    }
    Ok(state.to_response(reply))
}

async fn handle(state: &State, parts: &Parts, body: Body) -> Reply {
    if let Err(text) = check_head(parts) {
        return state.error_reply(StatusCode::BAD_REQUEST, &ServiceError::validation(text)).await;
    }
    if parts.uri.path().starts_with(faults::PATH) {
        state.settle_jobs().await;
    }
    match (&parts.method, parts.uri.path()) {
        (&Method::POST, "/") => handle_operation(state, parts, body).await,
        (&Method::GET, "/") => state.health_reply(parts).await,
        (_, "/") => state.page_not_found_reply().await,
        (&Method::GET, control::PATH) => {
            state.before_clock_request(&[]).await;
            state.clock_reply(|model| Ok(control::show(&mut model.clock))).await
        }
        (&Method::POST, control::PATH) => match read(body, control::BODY_BYTES_MAX).await {
            Ok(body) => {
                state.before_clock_request(&body).await;
                let reply = state.clock_reply(|model| state.move_clock(model, &body)).await;
                // A client that moves the clock expects the files of all exports that became due.
                state.scheduler.wait_for_all_transfers().await;
                reply
            }
            Err(error) => state.clock_reply(|_| Err(error.to_string())).await,
        },
        (_, control::PATH) => state.wrong_method_reply("GET, POST").await,
        (&Method::GET, faults::PATH) => {
            let unreached = state.session.as_ref().map(|session| session.unreached_faults());
            state.faults_reply(|plan| Ok(faults::show_with_replay(plan, unreached))).await
        }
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
        (&Method::GET, scopes::PATH) => control_reply(Ok(state.scopes.show()), state.now_us().await),
        (_, health::PATH | scopes::PATH) => state.wrong_method_reply("GET").await,
        (method, path) => {
            if let Some(reply) = Box::pin(rehearsal::handle(state, method, path, body)).await {
                return reply;
            }
            let text = format!("no such path {path:?}: operations are sent as POST to \"/\"");
            state
                .error_reply(StatusCode::NOT_FOUND, &ServiceError::new(ErrorCode::UnknownOperationException, text))
                .await
        }
    }
}

/// Request line and header block are at most 16 KB each (WIRE-015).
fn check_head(parts: &Parts) -> Result<(), &'static str> {
    // Only the path and query are counted, not the method and the HTTP version.
    let request_line_bytes = parts.uri.path_and_query().map_or(0, |target| target.as_str().len());
    if request_line_bytes > HEAD_BYTES_MAX {
        return Err("The request line is longer than 16384 bytes");
    }
    // Each header is sent as "name: value\r\n".
    let header_bytes: usize = parts.headers.iter().map(|(name, value)| name.as_str().len() + value.len() + 4).sum();
    if header_bytes > HEAD_BYTES_MAX {
        return Err("The headers are longer than 16384 bytes");
    }
    Ok(())
}

impl State {
    pub(super) fn with_accounts(self, accounts: Accounts) -> Self {
        Self { accounts, ..self }
    }

    /// Tells the session of the response to an operation, and lets its fault lose or delay it.
    async fn deliver(&self, operation: &str, reply: &Reply) -> Result<(), ConnectionDropped> {
        if let Some(session) = &self.session {
            let is_rejected = reply.status.is_client_error() && reply.fault.is_none();
            session.record_response(operation, is_rejected.then_some(&reply.body[..]));
            if operation == "DescribeContinuousBackups" {
                session.record_window(&reply.body);
            }
        }
        if let Some(fault) = &reply.fault {
            if fault.breaks_connection() {
                return Err(ConnectionDropped);
            }
            tokio::time::sleep(fault.delay()).await;
        }
        Ok(())
    }

    async fn now_us(&self) -> i64 {
        self.scheduler.lock().await.clock.now_us()
    }

    /// Responds to `GET /`, DynamoDB's health check.
    async fn health_reply(&self, parts: &Parts) -> Reply {
        let region = caller(parts).map_or_else(|_| "us-east-1".to_owned(), |caller| caller.region);
        let body = format!("healthy: dynamodb.{region}.amazonaws.com ").into_bytes();
        Reply::new(StatusCode::OK, "text/plain", body, self.now_us().await)
    }

    /// Runs a handler of the clock route. Its error message becomes HTTP 400.
    async fn clock_reply(&self, handler: impl FnOnce(&mut Model) -> Result<String, String>) -> Reply {
        let mut model = self.scheduler.lock().await;
        control_reply(handler(&mut model), model.clock.now_us())
    }

    /// Runs a handler of the fault injection route. Its error message becomes HTTP 400.
    async fn faults_reply(&self, handler: impl FnOnce(&mut Plan) -> Result<String, String>) -> Reply {
        let result = handler(&mut self.faults.plan());
        control_reply(result, self.now_us().await)
    }

    /// The fault to inject into this call, if any.
    fn next_fault(&self, operation: &str, caller: &Caller, body: &[u8]) -> Option<Fault> {
        let mut plan = self.faults.plan();
        if plan.is_empty() {
            return None;
        }
        plan.next_fault(operation, caller, SystemTime::now(), body)
    }

    async fn next_s3_fault(&self, parts: &Parts) -> Option<Fault> {
        let operation = s3_faults::operation(parts)?;
        let fault = self.faults.plan().next_named_fault(operation);
        let uri = parts.uri.to_string();
        self.before_call(operation, uri.as_bytes(), fault, None).await.0
    }

    /// Returns the fault to inject, which is the scenario's or else the `planned` one, and how far the call may move
    /// the automatic clock. `content` (the body, or the URI of an S3 call) identifies repetitions of a request, and
    /// `signed` is its X-Amz-Date.
    async fn before_call(
        &self,
        operation: &str,
        content: &[u8],
        planned: Option<Fault>,
        signed: Option<&str>,
    ) -> (Option<Fault>, i64) {
        if (self.session.is_none() && self.patience.is_none()) || !faults::is_operation(operation) {
            return (planned, JUMP_US_MAX);
        }
        let mut model = self.scheduler.lock().await;
        let session = self.session.as_deref();
        let (drawn, is_poll) = session.map_or((None, false), |session| {
            session.add_elapsed_time(&mut model);
            session.record(operation, content)
        });
        let fault = drawn.or(planned);
        let jump_us_max = self
            .patience
            .as_ref()
            .map_or(JUMP_US_MAX, |patience| patience.jump_us_max(&mut model, operation, content, fault.is_some()));
        if let Some(session) = session {
            if is_poll {
                skip_to_awaited_event(&mut model, operation, jump_us_max);
            }
            session.record_times(&mut model, operation, content, signed);
        }
        (fault, jump_us_max)
    }

    async fn before_clock_request(&self, body: &[u8]) {
        if let Some(session) = &self.session {
            session.before_clock_request(&mut *self.scheduler.lock().await, body);
        }
    }

    /// Moves the clock as the body of a request says.
    fn move_clock(&self, model: &mut Model, body: &[u8]) -> Result<String, String> {
        let clock = &mut model.clock;
        let before_us = clock.now_us();
        if let Some((service, to_us)) = model.backend.files().zip(control::destination_us(before_us, body)) {
            service.check_step(before_us, to_us)?;
        }
        let moved = control::apply(clock, body);
        if let Some(patience) = &self.patience
            && clock.now_us() - before_us >= SLEEP_US_MIN
        {
            patience.note_sleep();
        }
        model.run_due_jobs();
        moved
    }

    /// Responds to GetResources of the tagging service.
    async fn tagging_reply(&self, caller: &Caller, body: Body) -> Reply {
        let body = read(body, BODY_BYTES_MAX).await.unwrap_or_default();
        let mut model = self.scheduler.lock().await;
        let now_us = model.clock.now_us();
        let service = model.backend.files();
        let tables = service.map(|service| service.tagged_tables(now_us, caller));
        drop(model);
        let buckets = self.s3.as_ref().map(|s3| s3.tagged_buckets(caller));
        let resources = tables.into_iter().chain(buckets).flatten().collect();
        let (status, body) = match tagging::get_resources(&body, &resources) {
            Ok(body) => (StatusCode::OK, body),
            Err(text) => {
                (StatusCode::BAD_REQUEST, serde_json::json!({"__type": "InvalidParameterException", "Message": text}))
            }
        };
        Reply { content_type: tagging::CONTENT_TYPE, ..json_reply(status, body.to_string(), now_us) }
    }
}

//! A client: sends requests over an unreliable network, records them, and retries.
//!
//! Methods return `None` to abandon the current step. If the reason is a violation, they have already reported it.

use std::cell::Cell;
use std::rc::Rc;

use futures::channel::oneshot;
use lookback_checker::history::{Entry, Fault};
use lookback_checker::relations::at;
use lookback_protocol::error::ErrorCode;
use lookback_protocol::time::{HOUR_US, MILLISECOND_US, MINUTE_US, SECOND_US};
use lookback_protocol::wire::{Operation, Request, Response};
use lookback_traffic::recovery::JOB_OPERATIONS;
use serde_json::{Value, json};

use super::coverage::CoveragePoint;
use super::driver::Driver;
use crate::Guarantee;
use crate::rng::{SeededRng, Stream};
use crate::runtime::{self, now_us, sleep_us};
use crate::system::CallResult;

const TIMEOUT_US: i64 = 8 * SECOND_US;
/// The longest delay of a write. It exceeds the minute by which a backup's content may differ from the backup's time.
const WRITE_DELAY_US_MAX: i64 = 90 * SECOND_US;
/// The share of delayed writes that arrive only after their client has given up.
const AFTER_TIMEOUT_PER_MILLE: u32 = 500;
/// How long a client retries or polls before it reports the operation as unfinished: four times the 30 minutes
/// that an export on DynamoDB must be given (EXPORT-FULL-018).
const DEADLINE_US: i64 = 2 * HOUR_US;

/// Errors that a later retry can resolve.
const TRANSIENT_ERRORS: [ErrorCode; 3] = [
    ErrorCode::ThrottlingException,
    ErrorCode::BackupInUseException,
    ErrorCode::ContinuousBackupsUnavailableException,
];

/// The operations that take from a running job what it reads.
const INTERRUPTIONS: [Operation; 2] = [Operation::DeleteTable, Operation::UpdateContinuousBackups];

/// A client with its own number in the history and its own random stream.
pub(super) struct Client {
    pub driver: Rc<Driver>,
    pub rng: SeededRng,
    pub number: u32,
    pub role: Role,
    /// The guarantee that its current step tests, and that a failure of the step therefore breaks.
    pub tested: Cell<Option<Guarantee>>,
}

/// What is special about the calls of a client.
pub(super) enum Role {
    Ordinary,
    /// Its requests take effect at the instant at which they are sent.
    Direct,
    /// Each request that starts a job arrives twice.
    Repeating,
    /// It runs the first step of a `Step::Together`, and reports when its job has started.
    Leading(Cell<Option<oneshot::Sender<()>>>),
    /// It runs the second step. Before its first job, write or interruption, it lets the first step begin, and waits for that report.
    Following(Cell<Option<(oneshot::Sender<()>, oneshot::Receiver<()>)>>),
}

/// The final response to a call.
pub(super) struct Reply {
    /// The id of the last attempt, if it was recorded.
    pub id: Option<u64>,
    pub result: Result<Response, ErrorCode>,
}

impl Reply {
    /// The JSON body, if the call succeeded.
    pub fn body(&self) -> Option<Value> {
        body_of(self.result.as_ref().ok()?)
    }
}

pub(super) fn body_of(response: &Response) -> Option<Value> {
    let mut body = Vec::new();
    response.to_json(&mut body);
    serde_json::from_slice(&body).ok()
}

#[derive(Clone, Copy, PartialEq)]
enum NetworkFault {
    RequestLost,
    ResponseLost,
    Delayed,
    Duplicated,
}

/// Whether each attempt of this operation gets its own entry in the history.
///
/// The history omits status polls. It shows the creation, import or deletion of a table as one entry, retries included:
/// after an unanswered attempt, the checker could not tell which table a name refers to.
fn records_each_attempt(operation: Operation) -> bool {
    use Operation::{
        CreateTable, DeleteTable, DescribeExport, DescribeImport, DescribeTable, ImportTable,
    };
    !matches!(
        operation,
        CreateTable | DeleteTable | ImportTable | DescribeTable | DescribeExport | DescribeImport
    )
}

impl Client {
    pub fn new(driver: &Rc<Driver>) -> Self {
        Self::with_role(driver, Role::Ordinary)
    }

    pub fn with_role(driver: &Rc<Driver>, role: Role) -> Self {
        let number = driver
            .next_client_number
            .replace(driver.next_client_number.get() + 1);
        let rng = SeededRng::numbered(driver.scenario.seed, Stream::Clients, number);
        Self {
            driver: Rc::clone(driver),
            rng,
            number,
            role,
            tested: Cell::new(None),
        }
    }

    /// A new client whose failures break this guarantee.
    pub fn testing(driver: &Rc<Driver>, guarantee: Guarantee) -> Self {
        let client = Self::new(driver);
        client.tested.set(Some(guarantee));
        client
    }

    /// Parses a JSON input as a request, and reports it if it is invalid. Like an SDK, it gives an export a token if that has none.
    pub fn request(&self, operation: Operation, input: &Value) -> Option<Request> {
        match Request::parse(operation, &serde_json::to_vec(input).ok()?) {
            Ok(Request::ExportTableToPointInTime(mut export)) if export.client_token.is_none() => {
                let number = self.driver.next_token_number.get();
                self.driver.next_token_number.set(number + 1);
                export.client_token = Some(format!("filled-in-{number}"));
                Some(Request::ExportTableToPointInTime(export))
            }
            Ok(request) => Some(request),
            Err(error) => self.fail("a generated request is invalid", format!("{error:?}")),
        }
    }

    /// Makes one attempt. Returns its id in the history, if it was recorded, and its result.
    ///
    /// `table` is given for item operations, the only requests that may be delivered after their timeout.
    pub async fn send(&self, request: Request, table: Option<&str>) -> (Option<u64>, CallResult) {
        let (driver, operation) = (&self.driver, request.operation());
        let starts_job = JOB_OPERATIONS.contains(&operation.name());
        if let Role::Following(channels) = &self.role
            && (starts_job || table.is_some() || INTERRUPTIONS.contains(&operation))
            && let Some((begin, started)) = channels.take()
        {
            drop(begin);
            started.await.ok();
        }
        let recorder = &driver.context.recorder;
        let id = records_each_attempt(operation).then(|| recorder.call(self.number, &request));
        let fault = self.pick_network_fault(id, starts_job);
        // The request may still arrive later, so no new table may reuse this name.
        if let Some(table) = table.filter(|_| fault.is_some()) {
            self.state().retired_names.insert(table.to_owned());
        }
        let result = runtime::within_us(TIMEOUT_US, self.transmit(request, fault, table.is_some()))
            .await
            .flatten();
        if let Some(id) = id {
            recorder.returned(id, result.as_ref());
        }
        if let (Role::Leading(started), true, Some(Ok(_))) = (&self.role, starts_job, &result) {
            drop(started.take());
        }
        let outcome = match &result {
            Some(Ok(_)) => "ok",
            Some(Err(error)) => error.code.name(),
            None => "no answer",
        };
        let (log, name) = (&driver.context.log, format!("c{}", self.number));
        log.event(&name, operation.name(), format_args!("{outcome}"));
        log.trace(&name, "response", format_args!("{result:?}"));
        if matches!(&result, Some(Err(error)) if error.code == ErrorCode::ThrottlingException) {
            self.count(CoveragePoint::Throttled);
            self.count_if(
                operation == Operation::CreateBackup,
                CoveragePoint::BackupThrottled,
            );
        }
        (id, result)
    }

    /// Randomly picks a network fault for a call, or none, and records it.
    fn pick_network_fault(&self, call: Option<u64>, starts_job: bool) -> Option<NetworkFault> {
        let scenario = &self.driver.scenario;
        let faults = [
            (
                NetworkFault::RequestLost,
                "request-dropped",
                scenario.lost_per_mille / 2,
            ),
            (
                NetworkFault::ResponseLost,
                "answer-dropped",
                scenario.lost_per_mille.div_ceil(2),
            ),
            (NetworkFault::Delayed, "delayed", scenario.late_per_mille),
            (
                NetworkFault::Duplicated,
                "duplicated",
                scenario.duplicated_per_mille,
            ),
        ];
        let (fault, kind, _) =
            faults
                .into_iter()
                .find(|(fault, _, per_mille)| match self.role {
                    Role::Direct => false,
                    Role::Repeating if starts_job => *fault == NetworkFault::Duplicated,
                    _ => self.rng.chance(*per_mille),
                })?;
        let context = &self.driver.context;
        context
            .log
            .event("fault", kind, format_args!("c{}", self.number));
        context.recorder.push(Entry::Fault(Fault {
            at_us: now_us(),
            kind: kind.to_owned(),
            call,
            note: None,
        }));
        Some(fault)
    }

    /// Carries a request to the store and its response back. Never resolves if the request or the response is lost.
    async fn transmit(
        &self,
        request: Request,
        fault: Option<NetworkFault>,
        may_arrive_late: bool,
    ) -> CallResult {
        let latency = || sleep_us(self.rng.between(200, 3_000));
        let deliver = |request| Rc::clone(&self.driver.store).call(self.number, request);
        let never_respond = |point| {
            self.count(point);
            std::future::pending()
        };
        if let Role::Direct = self.role {
            return deliver(request).await;
        }
        latency().await;
        let result = match fault {
            None => deliver(request).await,
            Some(NetworkFault::RequestLost) => never_respond(CoveragePoint::RequestLost).await,
            Some(NetworkFault::ResponseLost) => {
                deliver(request).await;
                never_respond(CoveragePoint::ResponseLost).await
            }
            Some(NetworkFault::Delayed)
                if may_arrive_late && self.rng.chance(AFTER_TIMEOUT_PER_MILLE) =>
            {
                self.deliver_later(request, TIMEOUT_US);
                never_respond(CoveragePoint::ArrivesAfterTimeout).await
            }
            Some(NetworkFault::Delayed) => {
                sleep_us(self.rng.between(0, TIMEOUT_US - SECOND_US)).await;
                deliver(request).await
            }
            Some(NetworkFault::Duplicated) => {
                self.count(CoveragePoint::Duplicated);
                let first = deliver(request.clone()).await;
                if may_arrive_late {
                    self.deliver_later(request, 0);
                } else {
                    latency().await;
                    deliver(request).await;
                }
                first
            }
        };
        latency().await;
        result
    }

    fn deliver_later(&self, request: Request, delay_us_min: i64) {
        let delay = sleep_us(self.rng.between(delay_us_min, WRITE_DELAY_US_MAX));
        let (store, number) = (Rc::clone(&self.driver.store), self.number);
        self.driver.spawn(async move {
            delay.await;
            store.call(number, request).await;
        });
    }

    /// Retries after timeouts and transient errors. Any other error is a violation unless it is in `allowed_errors`.
    pub async fn call(
        &self,
        operation: Operation,
        input: &Value,
        allowed_errors: &[ErrorCode],
    ) -> Option<Reply> {
        let request = self.request(operation, input)?;
        self.call_parsed(&request, allowed_errors).await
    }

    /// Like [`Self::call`], with a new input for each attempt.
    pub async fn call_with(
        &self,
        operation: Operation,
        mut input: impl FnMut() -> Value,
        allowed_errors: &[ErrorCode],
    ) -> Option<Reply> {
        self.retry(|| self.request(operation, &input()), allowed_errors)
            .await
    }

    /// Like [`Self::call`], for a request that is parsed already.
    async fn call_parsed(&self, request: &Request, allowed_errors: &[ErrorCode]) -> Option<Reply> {
        self.retry(|| Some(request.clone()), allowed_errors).await
    }

    async fn retry(
        &self,
        mut next_request: impl FnMut() -> Option<Request>,
        allowed_errors: &[ErrorCode],
    ) -> Option<Reply> {
        let started_us = now_us();
        loop {
            let request = next_request()?;
            let operation = request.operation();
            let (id, result) = self.send(request, None).await;
            let reply = |result| Some(Reply { id, result });
            match result {
                Some(Ok(response)) => return reply(Ok(response)),
                Some(Err(error)) if allowed_errors.contains(&error.code) => {
                    return reply(Err(error.code));
                }
                Some(Err(error)) if !TRANSIENT_ERRORS.contains(&error.code) => {
                    return self.fail(
                        "a valid request is rejected",
                        format!("{} ({error})", operation.name()),
                    );
                }
                _ => self.back_off(operation, started_us).await?,
            }
        }
    }

    /// Repeats a call until `extract` accepts its body, which is `null` after one of `allowed_errors`.
    pub async fn poll<T>(
        &self,
        operation: Operation,
        input: &Value,
        allowed_errors: &[ErrorCode],
        extract: impl Fn(&Value) -> Option<T>,
    ) -> Option<T> {
        let extract = |reply: Reply| extract(&reply.body().unwrap_or_default());
        self.poll_replies(operation, input, allowed_errors, extract)
            .await
    }

    /// Like [`Self::poll`], without turning each response into JSON.
    pub async fn poll_replies<T>(
        &self,
        operation: Operation,
        input: &Value,
        allowed_errors: &[ErrorCode],
        extract: impl Fn(Reply) -> Option<T>,
    ) -> Option<T> {
        let (started_us, request) = (now_us(), self.request(operation, input)?);
        loop {
            if let Some(value) = extract(self.call_parsed(&request, allowed_errors).await?) {
                return Some(value);
            }
            self.back_off(operation, started_us).await?;
        }
    }

    /// Fetches all pages. `cursor` names the pagination token in the response and in the next request.
    pub async fn fetch_all_pages(
        &self,
        operation: Operation,
        mut input: Value,
        cursor: (&str, &str),
    ) -> Option<Vec<Response>> {
        let mut pages = Vec::new();
        if let (Some(size), false) = (
            self.driver.scenario.page_size,
            operation == Operation::ListExports,
        ) {
            input = merged(input, json!({ "Limit": size.get().min(100) }));
        }
        loop {
            let reply = self.call(operation, &input, &[]).await?;
            let next = match &reply.result {
                // The items are most of the response, and are not needed as JSON.
                Ok(Response::Scan(page)) => page.last_evaluated_key.as_ref().map(|it| json!(it)),
                _ => reply.body()?.get_mut(cursor.0).map(Value::take),
            };
            pages.extend(reply.result);
            let Some(next) = next else { return Some(pages) };
            if pages.len() > 10_000 {
                return self.fail("the pages do not end", operation.name());
            }
            input.as_object_mut()?.insert(cursor.1.to_owned(), next);
        }
    }

    /// Pauses before a retry. After [`DEADLINE_US`], reports the operation as unfinished and returns `None`.
    async fn back_off(&self, operation: Operation, started_us: i64) -> Option<()> {
        let elapsed_us = now_us() - started_us;
        if elapsed_us > DEADLINE_US {
            self.report_unfinished(operation);
            return None;
        }
        sleep_us((3 * elapsed_us).clamp(300 * MILLISECOND_US, 5 * MINUTE_US)).await;
        Some(())
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        self.driver.store.leave(self.number);
    }
}

/// The string at a JSON pointer.
pub(super) fn string_at<'a>(body: &'a Value, pointer: &str) -> Option<&'a str> {
    at(body, pointer)?.as_str()
}

/// The timestamp at a JSON pointer, in microseconds.
pub(super) fn timestamp_us_at(body: &Value, pointer: &str) -> Option<i64> {
    Some((at(body, pointer)?.as_f64()? * 1e6).round() as i64)
}

pub(super) fn epoch_seconds(at_us: i64) -> f64 {
    at_us as f64 / 1e6
}

/// Merges two JSON objects.
pub(super) fn merged(mut object: Value, extra_members: impl Into<Value>) -> Value {
    if let (Value::Object(members), Value::Object(extra_members)) =
        (&mut object, extra_members.into())
    {
        members.extend(extra_members);
    }
    object
}

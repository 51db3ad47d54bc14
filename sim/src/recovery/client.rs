//! A client: records its calls, retries them as the SDKs do, and polls.
//!
//! Methods return `None` to abandon the current step. If the reason is a violation, they have already reported it.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use futures::channel::oneshot;
use lookback_checker::format_duration;
use lookback_checker::relations::at;
use lookback_protocol::error::ErrorCode;
use lookback_protocol::time::{HOUR_US, MILLISECOND_US, MINUTE_US, SECOND_US};
use lookback_protocol::wire::{Operation, Request, Response};
use lookback_traffic::recovery::JOB_OPERATIONS;
use serde_json::{Value, json};

use super::coverage::CoveragePoint;
use super::driver::Driver;
use super::network::Attempt;
use crate::Guarantee;
use crate::rng::{SeededRng, Stream};
use crate::runtime::{now_us, sleep_us};

/// The attempts of an SDK in its standard mode. After them, the application pauses and begins again.
const SDK_ATTEMPTS: u32 = 3;
/// How long a client retries or polls before it reports the operation as unfinished: four times the 30 minutes
/// that an export on DynamoDB must be given (EXPORT-FULL-018). Crashes and stalls do not count.
const DEADLINE_US: i64 = 2 * HOUR_US;

/// Errors that a later retry can resolve.
const TRANSIENT_ERRORS: [ErrorCode; 4] = [
    ErrorCode::InternalServerError,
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
    /// The last request of its current step that starts a job, and when it was sent.
    pub last_job: RefCell<Option<(i64, Request)>>,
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
    /// It runs the second step. Before its first job, write or interruption, it lets the first step begin, and waits
    /// for that report.
    Following(Cell<Option<(oneshot::Sender<()>, oneshot::Receiver<()>)>>),
}

/// The final response to a call.
pub(super) struct Reply {
    /// The id of the last attempt, if it was recorded.
    pub id: Option<u64>,
    pub result: Result<Response, ErrorCode>,
    /// When the first attempt was made.
    pub began_us: i64,
    /// Whether the service may have got the request more than once.
    pub is_repeated: bool,
}

/// What a client polls for, in the words of a finding.
#[derive(Clone, Copy)]
pub(super) struct Goal {
    /// What is wrong if it never comes.
    pub promise: &'static str,
    pub expected: &'static str,
    /// What the responses show until then.
    pub pending: &'static str,
}

/// A wait of a client for a response or a status.
#[derive(Clone, Copy)]
struct Patience {
    started_us: i64,
    /// The sum of the outages before it.
    earlier_outages_us: i64,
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

/// Whether each attempt of this operation gets its own entry in the history.
///
/// The history omits status polls. It shows the creation, import or deletion of a table as one entry, retries included:
/// after an unanswered attempt, the checker could not tell which table a name refers to.
fn records_each_attempt(operation: Operation) -> bool {
    use Operation::{CreateTable, DeleteTable, DescribeExport, DescribeImport, DescribeTable, ImportTable};
    !matches!(operation, CreateTable | DeleteTable | ImportTable | DescribeTable | DescribeExport | DescribeImport)
}

impl Client {
    pub fn new(driver: &Rc<Driver>) -> Self {
        Self::with_role(driver, Role::Ordinary)
    }

    pub fn with_role(driver: &Rc<Driver>, role: Role) -> Self {
        let number = driver.next_client_number.replace(driver.next_client_number.get() + 1);
        let rng = SeededRng::numbered(driver.scenario.seed, Stream::Clients, number);
        Self { driver: Rc::clone(driver), rng, number, role, tested: Cell::new(None), last_job: RefCell::default() }
    }

    /// A new client whose failures break this guarantee.
    pub fn testing(driver: &Rc<Driver>, guarantee: Guarantee) -> Self {
        let client = Self::new(driver);
        client.tested.set(Some(guarantee));
        client
    }

    /// What this client's clock shows. The times in its requests come from it.
    pub fn now_us(&self) -> i64 {
        self.driver.context.client_now_us(self.number)
    }

    /// Parses a JSON input as a request, and reports it if it is invalid.
    pub fn request(&self, operation: Operation, input: &Value) -> Option<Request> {
        self.request_with_token(operation, input, self.new_token_number())
    }

    fn new_token_number(&self) -> u32 {
        let numbers = &self.driver.next_token_number;
        numbers.replace(numbers.get() + 1)
    }

    /// Like an SDK, it fills in the idempotency token of an export or a transaction that has none.
    fn request_with_token(&self, operation: Operation, input: &Value, number: u32) -> Option<Request> {
        let mut request = match Request::parse(operation, &serde_json::to_vec(input).ok()?) {
            Ok(request) => request,
            Err(error) => {
                let sides = ["a request that the API model admits", &error.to_string()];
                return self.fail("a generated request is invalid", operation.name(), sides);
            }
        };
        let token = match &mut request {
            Request::ExportTableToPointInTime(export) => Some(&mut export.client_token),
            Request::TransactWriteItems(transaction) => Some(&mut transaction.client_request_token),
            _ => None,
        };
        if let Some(token @ None) = token {
            *token = Some(format!("token-{number}"));
        }
        Some(request)
    }

    /// Makes one attempt. `table` is given for item operations, the only requests that may be delivered after their
    /// timeout.
    pub async fn send(&self, request: Request, table: Option<&str>) -> Attempt {
        let operation = request.operation();
        let starts_job = JOB_OPERATIONS.contains(&operation.name());
        if let Role::Following(channels) = &self.role
            && (starts_job || table.is_some() || INTERRUPTIONS.contains(&operation))
            && let Some((begin, started)) = channels.take()
        {
            drop(begin);
            started.await.ok();
        }
        if starts_job {
            self.last_job.replace(Some((now_us(), request.clone())));
        }
        let restored_table = match &request {
            Request::RestoreTableFromBackup(it) => Some(it.target_table_name.clone()),
            Request::RestoreTableToPointInTime(it) => Some(it.target_table_name.clone()),
            _ => None,
        };
        // Noted before the request, because an overlapping step may list the export at once.
        let new_export_token = match &request {
            Request::ExportTableToPointInTime(it) => it.client_token.clone().filter(|token| {
                let tokens = &mut self.state().export_tokens;
                tokens.insert(token.clone(), it.table_arn.clone()).is_none()
            }),
            _ => None,
        };
        let is_duplicated = starts_job && matches!(self.role, Role::Repeating);
        let is_recorded = records_each_attempt(operation);
        let attempt = self.attempt(request, is_recorded, table.is_some(), is_duplicated).await;
        if attempt.is_in_doubt {
            let mut state = self.state();
            // The request may still arrive later, so no new table may reuse this name.
            state.retired_names.extend(table.map(str::to_owned));
            state.doubtful_tables.extend(restored_table.filter(|_| attempt.result.is_none()));
        } else if let (Some(token), None | Some(Err(_))) = (new_export_token, &attempt.result) {
            self.state().export_tokens.remove(&token);
        }
        match &attempt.result {
            Some(Ok(_)) if starts_job => {
                if let Role::Leading(started) = &self.role {
                    drop(started.take());
                }
            }
            Some(Err(error)) if error.code == ErrorCode::ThrottlingException => {
                self.count(CoveragePoint::Throttled);
                let is_backup = operation == Operation::CreateBackup;
                self.count_if(is_backup, CoveragePoint::BackupThrottled);
            }
            _ => {}
        }
        attempt
    }

    /// Sends a request on items as an SDK does: the same one again if no response arrives, a few times.
    pub async fn send_as_sdk(&self, request: Request, table: &str) -> Attempt {
        self.state().tables_in_use.push(table.to_owned());
        let mut attempt = self.send(request.clone(), Some(table)).await;
        for retry in 1..SDK_ATTEMPTS {
            if attempt.result.is_some() {
                break;
            }
            self.pause_as_sdk(retry).await;
            attempt = self.send(request.clone(), Some(table)).await;
        }
        let in_use = &mut self.state().tables_in_use;
        if let Some(position) = in_use.iter().position(|it| it == table) {
            in_use.swap_remove(position);
        }
        attempt
    }

    /// The exponential backoff of the SDKs, with full jitter.
    async fn pause_as_sdk(&self, retry: u32) {
        sleep_us(self.rng.between(0, SECOND_US << (retry - 1))).await;
    }

    /// Retries after timeouts and transient errors. Any other error is a violation unless it is in `allowed_errors`.
    pub async fn call(&self, operation: Operation, input: &Value, allowed_errors: &[ErrorCode]) -> Option<Reply> {
        let request = self.request(operation, input)?;
        self.retry(|| Some(request.clone()), allowed_errors).await
    }

    /// Like [`Self::call`], with a new input for each attempt. The token stays the same.
    pub async fn call_with(
        &self,
        operation: Operation,
        mut input: impl FnMut() -> Value,
        allowed_errors: &[ErrorCode],
    ) -> Option<Reply> {
        let number = self.new_token_number();
        let request = || self.request_with_token(operation, &input(), number);
        self.retry(request, allowed_errors).await
    }

    async fn retry(
        &self,
        mut next_request: impl FnMut() -> Option<Request>,
        allowed_errors: &[ErrorCode],
    ) -> Option<Reply> {
        let (patience, mut is_repeated, mut attempts) = (self.patience(), false, 0);
        loop {
            let request = next_request()?;
            let operation = request.operation();
            let attempt = self.send(request, None).await;
            is_repeated |= attempt.is_in_doubt;
            let reply = |result| Reply { id: attempt.id, result, began_us: patience.started_us, is_repeated };
            let outcome = match attempt.result {
                Some(Ok(response)) => return Some(reply(Ok(response))),
                Some(Err(error)) if allowed_errors.contains(&error.code) => {
                    return Some(reply(Err(error.code)));
                }
                Some(Err(error)) if !TRANSIENT_ERRORS.contains(&error.code) => {
                    return self.reject(operation, &error);
                }
                Some(Err(error)) => error.code.name(),
                None => "no response",
            };
            attempts += 1;
            if attempts % SDK_ATTEMPTS > 0 {
                self.pause_as_sdk(attempts % SDK_ATTEMPTS).await;
            } else if !self.back_off(patience).await {
                let expected = format!("a response to {} within {}", operation.name(), format_duration(DEADLINE_US));
                let got = format!("{outcome}, in the last of {attempts} attempts");
                return self.fail("a call never succeeds", operation.name(), [&expected, &got]);
            }
        }
    }

    /// Reports that a valid request has got this error.
    pub fn reject<T>(&self, operation: Operation, error: &impl std::fmt::Display) -> Option<T> {
        let expected = format!("a success of {}", operation.name());
        self.fail("a valid request is rejected", operation.name(), [&expected, &error.to_string()])
    }

    /// Repeats a call until `extract` accepts its body, which is `null` after one of `allowed_errors`.
    pub async fn poll<T>(
        &self,
        operation: Operation,
        input: &Value,
        allowed_errors: &[ErrorCode],
        goal: Goal,
        extract: impl Fn(&Value) -> Option<T>,
    ) -> Option<T> {
        let extract = |reply: Reply| extract(&reply.body().unwrap_or_default());
        self.poll_replies(operation, input, allowed_errors, goal, extract).await
    }

    /// Like [`Self::poll`], without turning each response into JSON.
    pub async fn poll_replies<T>(
        &self,
        operation: Operation,
        input: &Value,
        allowed_errors: &[ErrorCode],
        goal: Goal,
        extract: impl Fn(Reply) -> Option<T>,
    ) -> Option<T> {
        let (patience, request) = (self.patience(), self.request(operation, input)?);
        loop {
            let reply = self.retry(|| Some(request.clone()), allowed_errors).await?;
            let error = reply.result.as_ref().err().map(|code| code.name());
            if let Some(value) = extract(reply) {
                return Some(value);
            }
            if !self.back_off(patience).await {
                let subject = input.as_object()?.values().filter_map(Value::as_str);
                let subject = subject.max_by_key(|it| it.len()).unwrap_or_default();
                let expected = format!("{} within {}", goal.expected, format_duration(DEADLINE_US));
                let mut got = format!(
                    "{} from {} of {subject}, still after {}",
                    error.unwrap_or(goal.pending),
                    operation.name(),
                    format_duration(now_us() - patience.started_us)
                );
                if matches!(operation, Operation::DescribeExport | Operation::DescribeImport) {
                    got += &self.driver.context.injector.describe_s3_calls_since(patience.started_us);
                }
                return self.fail(goal.promise, subject, [&expected, &got]);
            }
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
        if let (Some(size), false) =
            (self.driver.scenario.page_size, matches!(operation, Operation::ListExports | Operation::ListImports))
        {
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
                let sides = ["a last page", "10,000 pages that each name a further one"];
                return self.fail("the pages do not end", operation.name(), sides);
            }
            input.as_object_mut()?.insert(cursor.1.to_owned(), next);
        }
    }

    fn patience(&self) -> Patience {
        Patience { started_us: now_us(), earlier_outages_us: self.driver.context.injector.outages_us.get() }
    }

    /// Pauses, and returns whether to try again: not after [`DEADLINE_US`].
    async fn back_off(&self, patience: Patience) -> bool {
        let elapsed_us = now_us() - patience.started_us;
        let outages_us = self.patience().earlier_outages_us - patience.earlier_outages_us;
        if elapsed_us - outages_us > DEADLINE_US {
            return false;
        }
        sleep_us((3 * elapsed_us).clamp(300 * MILLISECOND_US, 5 * MINUTE_US)).await;
        true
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
    if let (Value::Object(members), Value::Object(extra_members)) = (&mut object, extra_members.into()) {
        members.extend(extra_members);
    }
    object
}

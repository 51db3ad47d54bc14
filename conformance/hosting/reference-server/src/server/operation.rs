//! Executes one operation of DynamoDB or AWS Backup.
//!
//! An SDK waiter polls immediately and then sleeps for 20 seconds. To spare it that sleep, a `Describe*` call that
//! finds a transitional status is repeated: after a short wait on the real clock, or after the automatic clock
//! ([`ClockKind::Auto`]) has jumped to the time at which the status changes.
//!
//! The automatic clock also jumps after a rejected call, so that a retry succeeds. With the header
//! `X-Lookback-At-Once`, which `lookback check` sends, a request gets the current status on every clock.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::http::HeaderName;
use lookback_faults::{Extent, Fault};
use lookback_protocol::time::{MILLISECOND_US, SECOND_US};
use lookback_reference::{Answer, Caller};
use tokio::sync::OwnedMutexGuard;

use super::clock::ClockKind;
use super::dependencies::Dependencies;
use super::scheduler::{Model, Scheduler};

/// The header that names the operation.
pub(super) const TARGET_HEADER: HeaderName = HeaderName::from_static("x-amz-target");
/// The longest wait of a `Describe*` call on the real clock. It covers the model's default delays.
const DESCRIBE_WAIT_US_MAX: i64 = 2 * SECOND_US;
/// How far the automatic clock advances after a throttled call.
const THROTTLE_ADVANCE_US: i64 = SECOND_US;
/// Requests with larger bodies run on the blocking thread pool.
const INLINE_BODY_BYTES_MAX: usize = 64 * 1024;

/// A DynamoDB request.
#[derive(Clone)]
pub struct OperationRequest {
    pub caller: Caller,
    /// The X-Amz-Target header, which names the operation.
    pub target: Option<String>,
    pub body: Bytes,
    /// The fault to inject.
    pub fault: Option<Fault>,
    /// Whether the client sent `X-Lookback-At-Once`, which disables the repetition of `Describe*` calls and clock
    /// jumps.
    pub skips_waiting: bool,
    /// How far the automatic clock may jump.
    pub jump_us_max: i64,
    /// Whether it stays where DescribeTable finds a table ready, instead of jumping to the next event.
    pub stops_at_active: bool,
    /// Whether the clock does not jump to the end of a new index, as a rehearsal needs.
    pub shows_unready_index: bool,
}

/// The result of passing a request to the model once.
pub struct Attempt {
    /// The service time of the attempt, in microseconds.
    pub now_us: i64,
    /// `None`: the request never reached the model.
    pub answer: Option<Answer>,
    /// The delay after which to try again. Set if a `Describe*` response shows a transitional status and a change is
    /// due soon.
    pub retry_after: Option<Duration>,
}

/// The operation's name in an X-Amz-Target.
pub fn name(target: Option<&str>) -> &str {
    let name = target.and_then(|target| target.rsplit('.').next());
    name.unwrap_or_default()
}

impl OperationRequest {
    pub fn name(&self) -> &str {
        name(self.target.as_deref())
    }

    /// Whether clients use this operation to poll.
    fn is_poll(&self) -> bool {
        let verbs = ["Describe", "List", "Get"];
        verbs.iter().any(|verb| self.name().starts_with(verb))
    }

    /// Whether the operation is known to take less time than a hand-over to another thread.
    fn is_quick(&self) -> bool {
        const ITEM_OPERATIONS: [&str; 10] = [
            "GetItem",
            "PutItem",
            "UpdateItem",
            "DeleteItem",
            "Query",
            "Scan",
            "BatchGetItem",
            "BatchWriteItem",
            "TransactGetItems",
            "TransactWriteItems",
        ];
        let name = self.name();
        let describes = name.starts_with("Describe") || name.starts_with("List");
        self.body.len() <= INLINE_BODY_BYTES_MAX && (describes || ITEM_OPERATIONS.contains(&name))
    }

    /// Executes the request. A `Describe*` call is repeated while it shows a transitional status, for at most
    /// [`DESCRIBE_WAIT_US_MAX`] of real or `jump_us_max` of automatic time. Returns `None` if the model panicked.
    pub async fn execute(&self, scheduler: &Arc<Scheduler>, clock: ClockKind) -> Option<Attempt> {
        let dependencies = Dependencies::new(&self.caller, self.name(), &self.body);
        let is_virtual = clock != ClockKind::Real;
        let mut since_us = None;
        loop {
            // On the real clock, a first attempt may find an export or import still in progress. On a simulated clock,
            // one whose completion time has passed must appear complete.
            let waits_for_transfers = is_virtual || since_us.is_some();
            let (model, now_us) = scheduler.lock_for_request(&dependencies, waits_for_transfers).await;
            let first_attempt_us = *since_us.get_or_insert(now_us);
            // Tokio's lock is not poisoned by a panic.
            let run = move |mut model: OwnedMutexGuard<Model>, request: &Self, scheduler: &Arc<Scheduler>| {
                let attempt =
                    catch_unwind(AssertUnwindSafe(|| model.answer(request, now_us, first_attempt_us))).ok()?;
                let after_us = if is_virtual { model.clock.now_us() } else { now_us };
                Some((attempt, scheduler.start_worker(&mut model, after_us)))
            };
            let (attempt, started_worker) = if self.is_quick() {
                run(model, self, scheduler)?
            } else {
                let (request, scheduler) = (self.clone(), Arc::clone(scheduler));
                tokio::task::spawn_blocking(move || run(model, &request, &scheduler)).await.ok()??
            };
            if is_virtual && started_worker && self.name() == "ExportTableToPointInTime" {
                // Programs that read the bucket's folder directly expect the export's `_started` object when the call
                // returns.
                scheduler.wait_for_all_transfers().await;
            }
            match attempt.retry_after {
                Some(delay) => tokio::time::sleep(delay).await,
                None => return Some(attempt),
            }
        }
    }
}

impl Model {
    /// Responds at `now_us` and advances the automatic clock. `since_us` is the time of the first attempt.
    fn answer(&mut self, request: &OperationRequest, now_us: i64, since_us: i64) -> Attempt {
        self.clock.record_call(now_us);
        let (backend, target) = (&mut self.backend, request.target.as_deref());
        let (caller, body) = (&request.caller, &*request.body);
        // A fault may ask for only part of a batch to be executed, which needs the underlying model (`files()`).
        let mut execute = |extent| match backend.files() {
            Some(model) if extent == Extent::Part => model.answer_in_part(now_us, caller, target, body),
            Some(model) if request.fault == Some(Fault::StaleRead) => model.answer_stale(now_us, caller, target, body),
            _ => backend.answer(now_us, caller, target, body),
        };
        let answer = match &request.fault {
            Some(fault) => fault.apply(request.name(), execute),
            None => Some(execute(Extent::Whole)),
        };
        // A manual clock never waits or jumps, which is what `skips_waiting` asks for.
        let kind = if request.skips_waiting { ClockKind::Manual } else { self.clock.kind() };
        let should_repeat = kind != ClockKind::Manual
            && request.name().starts_with("Describe")
            && answer.as_ref().is_some_and(|answer| match request.name().ends_with("Job") {
                true => is_unfinished_job(&answer.body),
                false => has_transitional_status(&answer.body),
            });
        // A waiter ends at the table's status, and an SDK retries a second index a few times. A jump at either would
        // hide that a script does not wait for its index.
        let is_shown = request.shows_unready_index
            && answer.as_ref().is_some_and(|it| match request.name() {
                "DescribeTable" => should_repeat && has_active_table(&it.body),
                "UpdateTable" => it.status == 400 && is_throttled(&it.body),
                _ => false,
            });
        let limit_us = since_us.saturating_add(if kind == ClockKind::Auto && !is_shown {
            request.jump_us_max
        } else {
            DESCRIBE_WAIT_US_MAX
        });
        let mut retry_after = None;
        if should_repeat || kind == ClockKind::Auto {
            let due_us = self.backend.next_due(now_us);
            let due_us = due_us.filter(|due_us| (now_us + 1..=limit_us).contains(due_us));
            if kind == ClockKind::Auto {
                // A client that polls or is rejected will try again, which helps only if time has passed.
                let rejected = answer.as_ref().filter(|answer| answer.status == 400);
                let throttled = rejected.is_some_and(|answer| is_throttled(&answer.body));
                let to_us = due_us.or(throttled.then_some(now_us.saturating_add(THROTTLE_ADVANCE_US)));
                let is_answered = request.stops_at_active && request.name() == "DescribeTable" && !should_repeat;
                let will_retry = rejected.is_some() || (request.is_poll() && !is_answered);
                if let Some(to_us) = to_us.filter(|_| will_retry) {
                    let _ = self.clock.set(to_us);
                }
                // The latest restorable time starts at the instant when recovery is enabled, so later writes need a
                // later time.
                if rejected.is_none() && request.name() == "UpdateContinuousBackups" {
                    let _ = self.clock.set(now_us.saturating_add(MILLISECOND_US));
                }
                retry_after = due_us.filter(|_| should_repeat).map(|_| Duration::ZERO);
            } else {
                let wait = |due_us: i64| Duration::from_micros((due_us - now_us).unsigned_abs());
                retry_after = due_us.map(wait);
            }
        }
        Attempt { now_us, answer, retry_after }
    }
}

/// Whether a description shows a status that will change by itself.
fn has_transitional_status(body: &[u8]) -> bool {
    const STATUSES: [&str; 6] = ["CREATING", "UPDATING", "DELETING", "IN_PROGRESS", "ENABLING", "DISABLING"];
    let text = std::str::from_utf8(body).unwrap_or_default();
    text.match_indices("Status\":\"").any(|(at, found)| {
        let status = text.get(at + found.len()..).unwrap_or_default();
        STATUSES.iter().any(|transitional| status.strip_prefix(transitional).is_some_and(|rest| rest.starts_with('"')))
    })
}

fn is_unfinished_job(body: &[u8]) -> bool {
    std::str::from_utf8(body).is_ok_and(|it| it.contains(r#""CompletionDate":null"#))
}

fn has_active_table(body: &[u8]) -> bool {
    std::str::from_utf8(body).is_ok_and(|it| it.contains(r#""TableStatus":"ACTIVE""#))
}

/// Whether the response is a throttling or limit error.
fn is_throttled(body: &[u8]) -> bool {
    let text = std::str::from_utf8(body).unwrap_or_default();
    ["ThrottlingException", "ThroughputExceeded", "LimitExceeded"].iter().any(|code| text.contains(code))
}

//! Runs one *item program*, a random list of item and table requests, on the *target* (the service under test) and on
//! the reference service, and compares their responses. Each service, with the program's tables on it, is a
//! [`Side`](crate::side::Side). Throughout, `expected` comes from the reference service and `found` from the
//! target.
//!
//! Each updated item is read back, and every table and index is scanned at the end. Scans and limited index reads are
//! compared after their last page. If such a read repeats a cursor, or exceeds 200 pages in a segment, the report gives
//! `/(no last page)` as the place of the difference. The program lets time pass between steps only if the clocks of
//! both services can be moved.
//!
//! A program ends at the first difference after which the two services may hold different items, because later
//! differences could be mere consequences of it. It also ends at the first difference after a write that may have been
//! applied twice. That difference is not recorded: the attempt is *spoilt*, and [`Pair`](super::ServicePair) starts
//! another.

use std::collections::BTreeSet;

use lookback_client::Operation::CreateTable;
use lookback_client::Unreachable;
use lookback_client::retry::is_limited_per_minute;
use lookback_judge::baseline::{CheckId, CheckResults};
use lookback_reporting::incidents::{Incident, IncidentKind, IncidentLog};
use lookback_traffic::program::ProgramStep;

use super::coverage::CallCoverage;
use super::difference::{DifferenceKind, ItemCause, READ_BACK_PREFIX, Rejection, between_bodies};
use super::intervals::{Clocks, RequestInterval, Starts};
use super::lag::{Lockstep, Responses};
use super::parts::{AnsweredRequest, ResponsePiece, wrong_parts};
use super::steps::{creation, is_write, read_backs};
use crate::side::{CallOutcome, operation_of};

/// The responses of one step are numbered. This is the number of the step's own call.
const OWN_CALL: usize = 0;
/// The number of the first *read-back*: a GetItem after the step that checks an item which it has updated.
const FIRST_READ_BACK: usize = 1;

/// What the log of incidents says about a step that `intervals` leaves out.
const EXPIRED_ON_ONE_SIDE: &str = "a request whose token or limit had expired on only one of the two services, because their work takes different times";
/// What it says about a step that depends on a timer which may stand still.
const NEEDS_TIMER: &str =
    "a request whose token or limit was to expire, which the service may time by a clock that Lookback does not move";
/// What it says about a call whose throttle no retry can outlast.
const LIMITED_PER_MINUTE: &str = "a throttled call of DescribeLimits, which allows one call a minute";
/// The address of the wrong part that stands for a server error which a retry has got past.
const RETRIED_ERROR: &str = "(retried error)";

/// One step whose responses differed.
#[derive(Clone, Debug)]
pub struct DifferingStep {
    /// The index of the step, counting the CreateTable requests first.
    pub step: usize,
    /// The request, with placeholders for table names.
    pub request: String,
    /// The class of differences that it belongs to. Despite its name, a cause describes only the symptom.
    pub cause: ItemCause,
    /// The response of the reference service.
    pub expected: String,
    /// The response of the target.
    pub found: String,
    /// The clause by which the reference model has rejected the request.
    pub clause: Option<&'static str>,
}

/// One wrong part of a response, such as a single attribute. When a changed build of the target is compared with its
/// baseline, that is done part by part, so that a defect of both builds cannot hide a new one in the same response.
#[derive(Clone, Debug)]
pub struct DifferingPart {
    pub difference: DifferingStep,
    /// Set if the target has rejected the request.
    pub rejection: Option<Rejection>,
}

/// The result of one program.
#[derive(Clone, Debug, Default)]
pub struct ProgramResult {
    /// How many calls were compared.
    pub steps: u64,
    /// The operations and parameters that were used.
    pub coverage: CallCoverage,
    /// How many calls got different responses.
    pub different: u64,
    /// The differences in those calls. One response may differ in several places.
    pub differences: Vec<DifferingStep>,
    /// Operations that the target does not have.
    pub missing: BTreeSet<String>,
    /// Calls that were not compared, because retries did not get past throttles, server errors or lost connections.
    pub indeterminate: u64,
    /// Set if the target has refused a connection, which ends the program. It has the reason.
    pub lost: Option<String>,
    /// Why the rest of the program was not judged, if a wait ran out.
    pub timed_out: Option<String>,
    /// Set if that wait was for a table or an index of the target that is not merely slow, but never becomes ACTIVE.
    pub unfinished: Option<Incident>,
    /// One for each step that was not sent, because both services could rightly have answered it differently.
    pub left_out: Vec<Incident>,
    /// The judged responses, for comparing two builds. Each id is `STEP/READ`: the index of the step, and then 0 for
    /// the step's own call or the number of a read-back after it.
    pub results: CheckResults<DifferingPart>,
    /// The index of the write that may have been applied twice, if a difference has followed it.
    pub(super) spoilt_by: Option<usize>,
}

impl ProgramResult {
    /// Moves the work that has never ended, and the steps that were left out, to the run's `log`.
    pub fn log_incidents(&mut self, log: &IncidentLog) {
        let unfinished = self.unfinished.take();
        for incident in unfinished.into_iter().chain(self.left_out.drain(..)) {
            log.add(incident);
        }
    }

    /// Adds the differences of an earlier attempt that this one has not found again.
    pub(super) fn add_unrepeated(&mut self, earlier: Vec<DifferingStep>) {
        for difference in earlier {
            let is_same = |it: &DifferingStep| it.step == difference.step && it.cause == difference.cause;
            if !self.differences.iter().any(is_same) {
                self.different += 1;
                self.differences.push(difference);
            }
        }
        self.differences.sort_by_key(|it| it.step);
    }
}

/// Runs a program on both services, up to the first difference after which their states may differ. At
/// `steady_failure`, the index of a step, a server error or a lost connection counts as the response, even if a retry
/// gets past it. With `tolerates_wording`, the other members of two errors, such as `CancellationReasons`, are compared
/// even if their messages differ, which would otherwise hide them.
pub(super) async fn execute(
    services: Lockstep<'_>,
    tolerates_wording: bool,
    steady_failure: Option<usize>,
) -> ProgramResult {
    let mut comparison = Comparison {
        services,
        tolerates_wording,
        steady_failure,
        resent_write: None,
        result: ProgramResult::default(),
    };
    if comparison.create_tables().await == Next::Continue {
        comparison.run_steps().await;
    }
    comparison.result
}

/// Whether a program can go on after a call.
#[derive(Clone, Copy, PartialEq)]
enum Next {
    Continue,
    Stop,
}

/// A step with its index in the program. The CreateTable requests come first.
#[derive(Clone, Copy)]
struct IndexedStep<'s> {
    index: usize,
    step: &'s ProgramStep,
}

/// One program that is running on both services.
struct Comparison<'a> {
    services: Lockstep<'a>,
    tolerates_wording: bool,
    steady_failure: Option<usize>,
    /// The index of the first write that may have been applied twice.
    resent_write: Option<usize>,
    result: ProgramResult,
}

impl Comparison<'_> {
    /// Compares the responses to all CreateTable requests, even after one that stops the program.
    async fn create_tables(&mut self) -> Next {
        let mut next = Next::Continue;
        for (index, table) in self.services.program.tables.iter().enumerate() {
            let step = &creation(table);
            if self.run_step(IndexedStep { index, step }).await == Next::Stop {
                next = Next::Stop;
                // The next table might spoil the attempt that has just shown this failure.
                if self.steady_failure == Some(index) {
                    break;
                }
            }
        }
        next
    }

    async fn run_steps(&mut self) {
        let program = self.services.program;
        let mut starts = Starts::default();
        for (position, step) in program.steps.iter().enumerate() {
            if let Some(interval) = RequestInterval::of(step)
                && let Some(now) = self.clocks_at(step).await
            {
                let needs_timer = self.services.has_unmoved_timers && starts.has_expired_on_target(interval, now);
                if needs_timer || starts.has_expired_on_one_side(interval, now) {
                    let why = if needs_timer { NEEDS_TIMER } else { EXPIRED_ON_ONE_SIDE };
                    self.result.left_out.push(Incident::new(IncidentKind::NotJudged, why));
                    continue;
                }
                starts.add(interval, now);
            }
            let index = program.tables.len() + position;
            if self.run_step(IndexedStep { index, step }).await == Next::Stop {
                return;
            }
        }
    }

    /// The time at which each service would get this step, after the pause before it. `None` if a clock cannot be read.
    async fn clocks_at(&self, step: &ProgramStep) -> Option<Clocks> {
        let gap_s = f64::from(step.gap_s);
        Some(Clocks {
            reference_s: self.services.reference.now_s().await? + gap_s,
            target_s: self.services.target.now_s().await? + gap_s,
        })
    }

    /// Sends a step to both services, and reads back the items that it has updated.
    async fn run_step(&mut self, current: IndexedStep<'_>) -> Next {
        let step = current.step;
        let Responses { expected, found } = self.call(current).await;
        let count_before_call = self.result.differences.len();
        // Neither a read whose wait has been too short is judged, nor a table that a full account has no room for.
        let is_refused_table = operation_of(step) == CreateTable && !found.is_ok();
        if (!is_write(step) || is_refused_table) && self.stop_if_timed_out() == Next::Stop {
            return Next::Stop;
        }
        let next = self.compare_call(current, self.services.exchange(step, &expected, &found));
        if next == Next::Stop || self.stop_if_timed_out() == Next::Stop {
            return Next::Stop;
        }
        let response_differs = self.result.differences.len() > count_before_call;
        let both_have_accepted = expected.is_ok() && found.is_ok();
        if !both_have_accepted {
            return Next::Continue;
        }

        let count_before_read_back = self.result.differences.len();
        let next = self.read_back(current).await;
        let read_back_differs = self.result.differences.len() > count_before_read_back;
        // A step counts as different only once, and `compare_responses` has counted it if its response differs.
        if read_back_differs && !response_differs {
            self.result.different += 1;
        }
        next
    }

    /// Sends a step to both services, and takes note of a server error or a lost connection that a retry has got past.
    async fn call(&mut self, current: IndexedStep<'_>) -> Responses {
        let IndexedStep { index, step } = current;
        let Responses { expected, found } = Box::pin(self.services.call_within_tolerances(step)).await;
        let of_reference = self.services.reference.take_setback(step);
        let of_target = self.services.target.take_setback(step);
        if self.steady_failure == Some(index) {
            return Responses { expected: of_reference.unwrap_or(expected), found: of_target.unwrap_or(found) };
        }
        // A write that has to be rejected has no effect, however often it is sent.
        let is_resent = of_reference.is_some() || (of_target.is_some() && expected.is_ok());
        if is_resent && is_write(step) {
            self.resent_write.get_or_insert(index);
        }
        if let Some(setback) = &of_target {
            self.note_retried_error(current, self.services.exchange(step, &expected, setback));
        }
        Responses { expected, found }
    }

    /// An HTTP 500 that a retry gets past fails no run. But a change may have it where its baseline never does.
    fn note_retried_error(&mut self, current: IndexedStep<'_>, exchange: AnsweredRequest<'_>) {
        if !matches!(exchange.found, CallOutcome::Answer(answer) if answer.is_server_error()) {
            return;
        }
        let mut parts = wrong_parts(self.services.program, &self.causes(exchange), exchange);
        for part in &mut parts {
            part.address = vec![RETRIED_ERROR.to_owned()];
        }
        self.note_for_comparing_builds(current, OWN_CALL, parts);
    }

    fn causes(&self, exchange: AnsweredRequest<'_>) -> Vec<ItemCause> {
        self.services.causes(exchange.request, exchange.expected, exchange.found)
    }

    /// Spoils the attempt if these differences may come from a write that was applied twice. Returns whether it has.
    fn is_spoilt_by(&mut self, causes: &[ItemCause]) -> bool {
        if !causes.is_empty() {
            self.result.spoilt_by = self.resent_write;
        }
        self.result.spoilt_by.is_some()
    }

    /// Reads the items that `write` has updated from both services, and compares them. The program stops if they
    /// differ.
    async fn read_back(&mut self, write: IndexedStep<'_>) -> Next {
        let mut next = Next::Continue;
        for (position, read) in read_backs(write.step).iter().enumerate() {
            let Responses { expected, found } = self.services.call(read).await;
            // A setback of this read must not be taken for one of the next step.
            self.services.target.take_setback(read);
            let exchange = self.services.exchange(read, &expected, &found);
            if self.is_throttled(exchange) {
                return Next::Stop;
            }
            let mut causes = self.causes(exchange);
            // That says nothing about the write, and the program's own reads show it.
            causes.retain(|cause| !cause.is_of_unknown_member());
            if self.is_spoilt_by(&causes) {
                return Next::Stop;
            }
            let parts = wrong_parts(self.services.program, &causes, exchange);
            self.note_for_comparing_builds(write, FIRST_READ_BACK + position, parts);
            for cause in causes {
                if is_in_stored_items(&cause) {
                    next = Next::Stop;
                }
                self.note_difference(write, as_read_back(write.step, cause), exchange);
            }
        }
        next
    }

    /// Counts and compares one call. The program stops if the services may now hold different items, or if the target
    /// has throttled the call or cannot be connected to.
    fn compare_call(&mut self, current: IndexedStep<'_>, exchange: AnsweredRequest<'_>) -> Next {
        self.result.steps += 1;
        self.result.coverage.add(current.step, exchange.expected);
        if self.is_throttled(exchange) {
            return Next::Stop;
        }
        match exchange.found {
            CallOutcome::Answer(answer) if answer.not_implemented().is_some() => {
                self.note_missing_operation(current, exchange);
                let only_reference_has_written = is_write(current.step) && exchange.expected.is_ok();
                if only_reference_has_written { Next::Stop } else { Next::Continue }
            }
            // Only a call that is limited per minute gets here with a throttle.
            CallOutcome::Answer(answer) if answer.is_throttle() => {
                let incident = Incident::new(IncidentKind::NotJudged, LIMITED_PER_MINUTE);
                self.result.left_out.push(incident);
                Next::Continue
            }
            CallOutcome::Nothing(why @ Unreachable::Refused(_)) => {
                self.result.lost = Some(why.to_string());
                Next::Stop
            }
            _ => self.compare_responses(current, exchange),
        }
    }

    /// Whether retries have ended with a throttle. The call is then counted as not compared.
    fn is_throttled(&mut self, exchange: AnsweredRequest<'_>) -> bool {
        let is_throttled = matches!(exchange.found, CallOutcome::Answer(answer) if answer.is_throttle())
            && !is_limited_per_minute(operation_of(exchange.request));
        self.result.indeterminate += u64::from(is_throttled);
        is_throttled
    }

    /// Records each way in which the two responses differ. The program stops if a write may have had different effects.
    fn compare_responses(&mut self, current: IndexedStep<'_>, exchange: AnsweredRequest<'_>) -> Next {
        let mut causes = self.causes(exchange);
        if self.is_spoilt_by(&causes) {
            return Next::Stop;
        }
        let parts = wrong_parts(self.services.program, &causes, exchange);
        self.note_for_comparing_builds(current, OWN_CALL, parts);
        // Add these causes only after `wrong_parts`, which takes the kind of the first cause for that of all.
        let is_reworded = causes.iter().any(|it| it.kind == DifferenceKind::Message);
        if is_reworded && self.tolerates_wording {
            causes.extend(between_bodies(self.services.program, current.step, exchange.expected, exchange.found));
        }
        if !causes.is_empty() {
            self.result.different += 1;
        }
        let mut next = Next::Continue;
        for cause in causes {
            if is_write(current.step) && may_have_written_differently(&cause) {
                next = Next::Stop;
            }
            self.note_difference(current, cause, exchange);
        }
        next
    }

    /// Stops the program if either service has given up waiting for a table. Its later responses would then mean
    /// nothing.
    fn stop_if_timed_out(&mut self) -> Next {
        let Lockstep { target, reference, .. } = self.services;
        let Some(why) = target.timed_out().or(reference.timed_out()) else {
            return Next::Continue;
        };
        self.result.timed_out = Some(format!("{why}; raise --max-wait"));
        self.result.unfinished = target.unfinished().cloned();
        Next::Stop
    }

    /// Records a difference from the reference service, which is what a run without a baseline is judged by.
    fn note_difference(&mut self, current: IndexedStep<'_>, cause: ItemCause, exchange: AnsweredRequest<'_>) {
        self.result.differences.push(DifferingStep {
            step: current.index,
            request: current.step.text(),
            cause,
            expected: exchange.target.unnamed(&exchange.expected.shown()),
            found: exchange.target.unnamed(&exchange.found.shown()),
            clause: exchange.expected.clause(),
        });
    }

    /// Records that the target lacks an operation. That does not count as a difference from the reference service. It
    /// is still recorded as a wrong response for the comparison of two builds, where it is a regression if the baseline
    /// has the operation.
    fn note_missing_operation(&mut self, current: IndexedStep<'_>, exchange: AnsweredRequest<'_>) {
        let operation = operation_of(current.step);
        self.result.missing.insert(operation.to_string());
        let cause = ItemCause {
            operation,
            kind: DifferenceKind::Refused,
            at: String::new(),
            expected: "a response".to_owned(),
            found: "no such operation".to_owned(),
        };
        let parts = wrong_parts(self.services.program, &[cause], exchange);
        self.note_for_comparing_builds(current, OWN_CALL, parts);
    }

    /// Records a judged response with its wrong parts, for the comparison of two builds. A right response is recorded
    /// too, with no parts, so that it can be told from one that the program never reached.
    fn note_for_comparing_builds(&mut self, current: IndexedStep<'_>, read_number: usize, parts: Vec<ResponsePiece>) {
        let IndexedStep { index, step } = current;
        let is_read_back = read_number != OWN_CALL;
        let id = CheckId::of_step(format!("{index}/{read_number}"));
        let checked = self.result.results.checks.entry(id).or_default();
        for part in parts {
            let row = part.row(step, is_read_back);
            let cause = if is_read_back { as_read_back(step, part.cause) } else { part.cause };
            let tier = cause.tier();
            let difference = DifferingStep {
                step: index,
                request: step.text(),
                cause,
                expected: part.expected,
                found: part.found,
                clause: None,
            };
            let wrong_part = DifferingPart { difference, rejection: part.rejection };
            checked.add(part.address, row, tier, wrong_part);
        }
    }
}

/// Attributes a difference that was found by reading an item back to the step that wrote the item.
fn as_read_back(step: &ProgramStep, cause: ItemCause) -> ItemCause {
    ItemCause { operation: operation_of(step), at: format!("{READ_BACK_PREFIX}{}", cause.at), ..cause }
}

/// Whether this difference in the responses to a write means that the two services may now hold different items.
fn may_have_written_differently(cause: &ItemCause) -> bool {
    match cause.kind {
        // Both have rejected the write.
        DifferenceKind::Message | DifferenceKind::Error => false,
        DifferenceKind::Accepted | DifferenceKind::Refused | DifferenceKind::Unanswered => true,
        DifferenceKind::Body => is_in_stored_items(cause),
    }
}

/// Whether the difference is in a member of the body that shows what a service has stored, or has left unprocessed.
fn is_in_stored_items(cause: &ItemCause) -> bool {
    ["Item", "Items", "Attributes", "UnprocessedItems"].contains(&cause.outermost_member())
}

//! Runs one *item program*, a random list of item and table requests, on the *target* (the service under test) and on the reference
//! service, and compares their responses. Each service, with the program's tables on it, is a [`Side`]. Throughout, `expected` comes from
//! the reference service and `found` from the target.
//!
//! Each updated item is read back, and every table and index is scanned at the end. Scans and limited index reads are compared after their
//! last page. If such a read repeats a cursor, or exceeds 200 pages in a segment, the report gives `/(no last page)` as the place of the
//! difference. The program lets time pass between steps only if the clocks of both services can be moved.
//!
//! A program ends at the first difference after which the two services may hold different items, because later differences could be mere
//! consequences of it.

use std::collections::BTreeSet;

use lookback_cases::baseline::{CheckId, Results};
use lookback_client::Unreachable;
use lookback_reporting::incidents::{Incident, IncidentKind};
use lookback_traffic::program::{Program, ProgramStep};

use super::coverage::Coverage;
use super::difference::{Cause, Kind, READ_BACK_PREFIX, Rejection, between, between_bodies};
use super::intervals::{Clocks, Interval, Starts};
use super::message::EquivalentMessages;
use super::parts::{Exchange, Part, wrong_parts};
use super::steps::{creation, is_write, read_backs};
use crate::run::side::{Outcome, Side};

/// The responses of one step are numbered. This is the number of the step's own call.
const OWN_CALL: usize = 0;
/// The number of the first *read-back*: a GetItem after the step that checks an item which it has updated.
const FIRST_READ_BACK: usize = 1;

/// What the log of incidents says about a step that `intervals` leaves out.
const EXPIRED_ON_ONE_SIDE: &str = "a request whose token or limit had expired on only one of the two services, because their work takes different times";

/// One step whose responses differed.
#[derive(Clone, Debug)]
pub struct Difference {
    /// The index of the step, counting the CreateTable requests first.
    pub step: usize,
    /// The request, with placeholders for table names.
    pub request: String,
    /// The class of differences that it belongs to. Despite its name, a cause describes only the symptom.
    pub cause: Cause,
    /// The response of the reference service.
    pub expected: String,
    /// The response of the target.
    pub found: String,
}

/// One wrong part of a response, such as a single attribute. When a changed build of the target is compared with its baseline, that is done
/// part by part, so that a defect of both builds cannot hide a new one in the same response.
#[derive(Clone, Debug)]
pub struct WrongPart {
    pub(crate) difference: Difference,
    /// Set if the target has rejected the request.
    pub(crate) rejection: Option<Rejection>,
}

/// The result of one program.
#[derive(Clone, Debug, Default)]
pub struct ProgramResult {
    /// How many calls were compared.
    pub steps: u64,
    /// The operations and parameters that were used.
    pub coverage: Coverage,
    /// How many calls got different responses.
    pub different: u64,
    /// The differences in those calls. One response may differ in several places.
    pub differences: Vec<Difference>,
    /// Operations that the target does not have.
    pub missing: BTreeSet<String>,
    /// Calls that were throttled or got HTTP 502, 503 or 504. They are not compared.
    pub indeterminate: u64,
    /// Set if the target has refused a connection, which ends the program. It has the reason.
    pub lost: Option<String>,
    /// Why the rest of the program was not judged, if a wait ran out.
    pub timed_out: Option<String>,
    /// Set if that wait was for a table or an index of the target that is not merely slow, but never becomes ACTIVE.
    pub unfinished: Option<Incident>,
    /// One for each step that was not sent, because both services could rightly have answered it differently.
    pub left_out: Vec<Incident>,
    /// The judged responses, for comparing two builds. Each id is `STEP/READ`: the index of the step, and then 0 for the step's own
    /// call or the number of a read-back after it.
    pub results: Results<WrongPart>,
}

/// Runs a program on both services, up to the first difference after which their states may differ.
pub async fn execute(
    program: &Program,
    equivalent: &EquivalentMessages,
    reference: &mut Side,
    target: &mut Side,
) -> ProgramResult {
    execute_with(
        program,
        equivalent,
        ErrorBodies::IfWordedAlike,
        reference,
        target,
    )
    .await
}

/// Says when to compare the rest of two errors of the same type: their members other than the type and the message, such as the reasons of
/// a cancelled transaction.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum ErrorBodies {
    /// Only if their messages are equivalent. Otherwise the message is the only difference that is reported.
    IfWordedAlike,
    /// Even if their messages differ. A run that tolerates different wording needs this, or the wording would hide a wrong member.
    Always,
}

/// Like [`execute`], with a choice of how errors are compared.
pub(super) async fn execute_with(
    program: &Program,
    equivalent: &EquivalentMessages,
    error_bodies: ErrorBodies,
    reference: &mut Side,
    target: &mut Side,
) -> ProgramResult {
    let (expected, found) = futures::join!(reference.prepare(program), target.prepare(program));
    let mut comparison = Comparison {
        program,
        equivalent,
        error_bodies,
        reference,
        target,
        result: ProgramResult::default(),
    };
    if comparison.compare_creations(&expected, &found) == Next::Continue {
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
    program: &'a Program,
    equivalent: &'a EquivalentMessages,
    error_bodies: ErrorBodies,
    reference: &'a Side,
    target: &'a Side,
    result: ProgramResult,
}

impl<'a> Comparison<'a> {
    /// Bundles a request and its two responses with the services that gave them.
    fn exchange<'e>(
        &self,
        request: &'e ProgramStep,
        expected: &'e Outcome,
        found: &'e Outcome,
    ) -> Exchange<'e>
    where
        'a: 'e,
    {
        Exchange {
            request,
            reference: self.reference,
            expected,
            target: self.target,
            found,
        }
    }

    /// Compares the responses to all CreateTable requests, even after one that stops the program.
    fn compare_creations(&mut self, expected: &[Outcome], found: &[Outcome]) -> Next {
        let mut next = Next::Continue;
        let outcomes = expected.iter().zip(found);
        for (index, (table, (expected, found))) in
            self.program.tables.iter().zip(outcomes).enumerate()
        {
            let request = creation(table);
            let exchange = self.exchange(&request, expected, found);
            if self.compare_call(index, exchange) == Next::Stop {
                next = Next::Stop;
            }
        }
        if next == Next::Stop {
            return Next::Stop;
        }
        self.stop_if_timed_out()
    }

    async fn run_steps(&mut self) {
        let program = self.program;
        let mut starts = Starts::default();
        for (position, step) in program.steps.iter().enumerate() {
            if let Some(interval) = Interval::of(step)
                && let Some(now) = self.clocks_at(step).await
            {
                if starts.has_expired_on_one_side(interval, now) {
                    let incident = Incident::new(IncidentKind::NotJudged, EXPIRED_ON_ONE_SIDE);
                    self.result.left_out.push(incident);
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
            reference_s: self.reference.now_s().await? + gap_s,
            target_s: self.target.now_s().await? + gap_s,
        })
    }

    /// Sends a step to both services, and reads back the items that it has updated.
    async fn run_step(&mut self, current: IndexedStep<'_>) -> Next {
        let IndexedStep { index, step } = current;
        let (expected, found) = futures::join!(self.reference.call(step), self.target.call(step));
        let count_before_call = self.result.differences.len();
        let next = self.compare_call(index, self.exchange(step, &expected, &found));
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

    /// Reads the items that `write` has updated from both services, and compares them. The program stops if they differ.
    async fn read_back(&mut self, write: IndexedStep<'_>) -> Next {
        let mut next = Next::Continue;
        for (position, read) in read_backs(write.step).iter().enumerate() {
            let (expected, found) =
                futures::join!(self.reference.call(read), self.target.call(read));
            let exchange = self.exchange(read, &expected, &found);
            let causes = between(self.program, read, self.equivalent, &expected, &found);
            let parts = wrong_parts(self.program, &causes, exchange);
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

    /// Counts and compares one call. The program stops if the services may now hold different items, or if the target has
    /// throttled the call or cannot be connected to.
    fn compare_call(&mut self, index: usize, exchange: Exchange<'_>) -> Next {
        let current = IndexedStep {
            index,
            step: exchange.request,
        };
        self.result.steps += 1;
        self.result.coverage.add(current.step, exchange.expected);
        match exchange.found {
            Outcome::Answer(answer) if answer.not_implemented().is_some() => {
                self.note_missing_operation(current, exchange);
                let only_reference_has_written =
                    is_write(current.step) && exchange.expected.is_ok();
                if only_reference_has_written {
                    Next::Stop
                } else {
                    Next::Continue
                }
            }
            Outcome::Answer(answer) if answer.is_throttle() => {
                self.result.indeterminate += 1;
                Next::Stop
            }
            Outcome::Nothing(why @ Unreachable::Refused(_)) => {
                self.result.lost = Some(why.to_string());
                Next::Stop
            }
            _ => self.compare_responses(current, exchange),
        }
    }

    /// Records each way in which the two responses differ. The program stops if a write may have had different effects.
    fn compare_responses(&mut self, current: IndexedStep<'_>, exchange: Exchange<'_>) -> Next {
        let mut causes = between(
            self.program,
            current.step,
            self.equivalent,
            exchange.expected,
            exchange.found,
        );
        let parts = wrong_parts(self.program, &causes, exchange);
        self.note_for_comparing_builds(current, OWN_CALL, parts);
        // Add these causes only after `wrong_parts`, which takes the kind of the first cause for that of all.
        let is_reworded = causes.iter().any(|it| it.kind == Kind::Message);
        if is_reworded && self.error_bodies == ErrorBodies::Always {
            causes.extend(between_bodies(
                self.program,
                current.step,
                exchange.expected,
                exchange.found,
            ));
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

    /// Stops the program if either service has given up waiting for a table. Its later responses would then mean nothing.
    fn stop_if_timed_out(&mut self) -> Next {
        let Some(why) = self.target.timed_out().or(self.reference.timed_out()) else {
            return Next::Continue;
        };
        self.result.timed_out = Some(format!("{why}; raise --max-wait"));
        self.result.unfinished = self.target.unfinished().cloned();
        Next::Stop
    }

    /// Records a difference from the reference service, which is what a run without a baseline is judged by.
    fn note_difference(&mut self, current: IndexedStep<'_>, cause: Cause, exchange: Exchange<'_>) {
        self.result.differences.push(Difference {
            step: current.index,
            request: current.step.text(),
            cause,
            expected: self.target.unnamed(&exchange.expected.shown()),
            found: self.target.unnamed(&exchange.found.shown()),
        });
    }

    /// Records that the target lacks an operation. That does not count as a difference from the reference service. It is still recorded as
    /// a wrong response for the comparison of two builds, where it is a regression if the baseline has the operation.
    fn note_missing_operation(&mut self, current: IndexedStep<'_>, exchange: Exchange<'_>) {
        let operation = &current.step.operation;
        self.result.missing.insert(operation.clone());
        let cause = Cause {
            operation: operation.clone(),
            kind: Kind::Refused,
            at: String::new(),
            expected: "a response".to_owned(),
            found: "no such operation".to_owned(),
        };
        let parts = wrong_parts(self.program, &[cause], exchange);
        self.note_for_comparing_builds(current, OWN_CALL, parts);
    }

    /// Records a judged response with its wrong parts, for the comparison of two builds. A right response is recorded too, with no
    /// parts, so that it can be told from one that the program never reached.
    fn note_for_comparing_builds(
        &mut self,
        current: IndexedStep<'_>,
        read_number: usize,
        parts: Vec<Part>,
    ) {
        let IndexedStep { index, step } = current;
        let is_read_back = read_number != OWN_CALL;
        let id = CheckId::of_step(format!("{index}/{read_number}"));
        let checked = self.result.results.checks.entry(id).or_default();
        for part in parts {
            let row = part.row(step, is_read_back);
            let cause = if is_read_back {
                as_read_back(step, part.cause)
            } else {
                part.cause
            };
            let tier = cause.tier();
            let difference = Difference {
                step: index,
                request: step.text(),
                cause,
                expected: part.expected,
                found: part.found,
            };
            let wrong_part = WrongPart {
                difference,
                rejection: part.rejection,
            };
            checked.add(part.address, row, tier, wrong_part);
        }
    }
}

/// Attributes a difference that was found by reading an item back to the step that wrote the item.
fn as_read_back(step: &ProgramStep, cause: Cause) -> Cause {
    Cause {
        operation: step.operation.clone(),
        at: format!("{READ_BACK_PREFIX}{}", cause.at),
        ..cause
    }
}

/// Whether this difference in the responses to a write means that the two services may now hold different items.
fn may_have_written_differently(cause: &Cause) -> bool {
    match cause.kind {
        // Both have rejected the write.
        Kind::Message | Kind::Error => false,
        Kind::Accepted | Kind::Refused | Kind::Unanswered => true,
        Kind::Body => is_in_stored_items(cause),
    }
}

/// Whether the difference is in a member of the body that shows what a service has stored, or has left unprocessed.
fn is_in_stored_items(cause: &Cause) -> bool {
    let member = cause.at.split('/').nth(1);
    matches!(
        member,
        Some("Item" | "Items" | "Attributes" | "UnprocessedItems")
    )
}

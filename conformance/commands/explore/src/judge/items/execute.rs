//! Runs one item program on the target and on the reference service, and compares their responses. Each service, with the
//! program's tables on it, is a [`Side`].
//!
//! Each updated item is read back, and every table and index is scanned at the end. Scans and limited index reads are compared
//! after their last page. One that repeats a cursor, or exceeds 200 pages in a segment, is reported at `/(no last page)`. Time
//! passes only if both clocks can be moved. A program ends at the first difference after which the two services may hold
//! different items.

use std::collections::BTreeSet;

use lookback_cases::baseline::{CheckId, Results};
use lookback_cases::target::Unreachable;
use lookback_traffic::program::{Program, ProgramStep};

use super::coverage::Coverage;
use super::difference::{Cause, Kind, READ_BACK_PREFIX, Rejection, between};
use super::message::EquivalentMessages;
use super::parts::{Exchange, Part, wrong_parts};
use super::steps::{creation, is_write, read_backs};
use crate::run::side::{Outcome, Side};

// Former names, kept for compatibility.
#[allow(deprecated)]
pub use crate::compat::Executed;

/// The read number of a step's own call. The read-backs after it are numbered from 1.
const OWN_CALL: usize = 0;

/// One step whose responses differed.
#[derive(Clone, Debug)]
pub struct Difference {
    /// The index of the step, counting the CreateTable requests first.
    pub step: usize,
    /// The request, with placeholders for table names.
    pub request: String,
    /// The class of differences that it belongs to.
    pub cause: Cause,
    /// The response of the reference service.
    pub expected: String,
    /// The response of the target.
    pub found: String,
}

/// One wrong part of a response, such as a single attribute. Two builds are compared part by part.
#[doc(hidden)]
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
    /// Why the target cannot be reached any more.
    pub lost: Option<String>,
    /// Why the rest of the program was not judged, if a wait ran out.
    #[doc(hidden)]
    pub timed_out: Option<String>,
    /// The judged responses, for comparing two builds. Each id is `STEP/READ`: the index of the step, and then 0 for the step's own
    /// call or the number of a read-back after it.
    #[doc(hidden)]
    pub results: Results<WrongPart>,
}

/// Runs a program on both services, up to the first difference after which their states may differ.
pub async fn execute(
    program: &Program,
    equivalent: &EquivalentMessages,
    reference: &mut Side,
    target: &mut Side,
) -> ProgramResult {
    let (expected, found) = futures::join!(reference.prepare(program), target.prepare(program));
    let mut comparison = Comparison {
        program,
        equivalent,
        reference,
        target,
        result: ProgramResult::default(),
    };
    if comparison.compare_creations(&expected, &found) && comparison.are_ready() {
        for (index, step) in (program.tables.len()..).zip(&program.steps) {
            if !comparison.run_step(index, step).await {
                break;
            }
        }
    }
    comparison.result
}

/// One program that is running on both services. Each method that returns a `bool` says whether the program can go on.
struct Comparison<'a> {
    program: &'a Program,
    equivalent: &'a EquivalentMessages,
    reference: &'a Side,
    target: &'a Side,
    result: ProgramResult,
}

impl<'a> Comparison<'a> {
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

    fn compare_creations(&mut self, expected: &[Outcome], found: &[Outcome]) -> bool {
        let mut is_in_sync = true;
        let outcomes = expected.iter().zip(found);
        for (index, (table, (expected, found))) in
            self.program.tables.iter().zip(outcomes).enumerate()
        {
            is_in_sync &= self.compare(index, self.exchange(&creation(table), expected, found));
        }
        is_in_sync
    }

    /// Sends a step to both services, and reads back the items that it has updated.
    async fn run_step(&mut self, index: usize, step: &ProgramStep) -> bool {
        let (expected, found) = futures::join!(self.reference.call(step), self.target.call(step));
        let count_before_call = self.result.differences.len();
        if !self.compare(index, self.exchange(step, &expected, &found)) || !self.are_ready() {
            return false;
        }
        if !expected.is_ok() || !found.is_ok() {
            return true;
        }
        let count_after_call = self.result.differences.len();
        let is_in_sync = self.read_back(index, step).await;
        // A step counts as different once, whether in its response, in its stored items, or in both.
        if count_after_call == count_before_call && self.result.differences.len() > count_after_call
        {
            self.result.different += 1;
        }
        is_in_sync
    }

    /// Compares the items that an accepted step has stored.
    async fn read_back(&mut self, index: usize, step: &ProgramStep) -> bool {
        let mut is_in_sync = true;
        for (read_number, read) in (1..).zip(&read_backs(step)) {
            let (expected, found) =
                futures::join!(self.reference.call(read), self.target.call(read));
            let exchange = self.exchange(read, &expected, &found);
            let causes = between(self.program, read, self.equivalent, &expected, &found);
            self.note_judged(
                index,
                step,
                read_number,
                wrong_parts(self.program, &causes, exchange),
            );
            for cause in causes {
                is_in_sync &= !implies_diverged_state(&cause);
                self.note_difference(index, step, as_read_back(step, cause), exchange);
            }
        }
        is_in_sync
    }

    /// Counts and compares one call. The program ends if the services may now hold different items, or if the target has
    /// throttled the call or cannot be connected to.
    fn compare(&mut self, index: usize, exchange: Exchange<'_>) -> bool {
        let Exchange {
            request: step,
            expected,
            found,
            ..
        } = exchange;
        self.result.steps += 1;
        self.result.coverage.add(step, expected);
        match found {
            Outcome::Answer(answer) if answer.not_implemented().is_some() => {
                self.note_missing_operation(index, exchange);
                return !is_write(step) || !expected.is_ok();
            }
            Outcome::Answer(answer) if answer.is_throttle() => {
                self.result.indeterminate += 1;
                return false;
            }
            Outcome::Nothing(why @ Unreachable::Refused(_)) => {
                self.result.lost = Some(why.to_string());
                return false;
            }
            _ => {}
        }
        let causes = between(self.program, step, self.equivalent, expected, found);
        self.note_judged(
            index,
            step,
            OWN_CALL,
            wrong_parts(self.program, &causes, exchange),
        );
        if !causes.is_empty() {
            self.result.different += 1;
        }
        let mut is_in_sync = true;
        for cause in causes {
            is_in_sync &= match cause.kind {
                Kind::Message | Kind::Error => true,
                Kind::Body => !(is_write(step) && implies_diverged_state(&cause)),
                Kind::Accepted | Kind::Refused | Kind::Unanswered => !is_write(step),
            };
            self.note_difference(index, step, cause, exchange);
        }
        is_in_sync
    }

    /// Whether the tables of both services are ready for the next step. If not, the rest of the program is not judged.
    fn are_ready(&mut self) -> bool {
        let timed_out = self.target.timed_out().or(self.reference.timed_out());
        self.result.timed_out = timed_out.map(|why| format!("{why}; raise --max-wait"));
        timed_out.is_none()
    }

    fn note_difference(
        &mut self,
        index: usize,
        step: &ProgramStep,
        cause: Cause,
        exchange: Exchange<'_>,
    ) {
        self.result.differences.push(Difference {
            step: index,
            request: step.text(),
            cause,
            expected: self.target.unnamed(&exchange.expected.shown()),
            found: self.target.unnamed(&exchange.found.shown()),
        });
    }

    /// Records that the target lacks an operation. That does not count as a difference from the reference service, but it is a
    /// regression if the baseline has the operation.
    fn note_missing_operation(&mut self, index: usize, exchange: Exchange<'_>) {
        let step = exchange.request;
        self.result.missing.insert(step.operation.clone());
        let cause = Cause {
            operation: step.operation.clone(),
            kind: Kind::Refused,
            at: String::new(),
            expected: "a response".to_owned(),
            found: "no such operation".to_owned(),
        };
        self.note_judged(
            index,
            step,
            OWN_CALL,
            wrong_parts(self.program, &[cause], exchange),
        );
    }

    /// Notes a judged response with its wrong parts, for the comparison of two builds. `read_number` is 0 for the call of the
    /// step itself, and counts the reads after it from 1.
    fn note_judged(
        &mut self,
        index: usize,
        step: &ProgramStep,
        read_number: usize,
        parts: Vec<Part>,
    ) {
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
            checked.add(
                part.address,
                row,
                tier,
                WrongPart {
                    difference,
                    rejection: part.rejection,
                },
            );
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

/// Whether this difference, in an accepted write or in reading its item back, means that the two services now hold different
/// items.
fn implies_diverged_state(cause: &Cause) -> bool {
    ["/Item", "/Attributes", "/Unprocessed"]
        .iter()
        .any(|prefix| cause.at.starts_with(prefix))
}

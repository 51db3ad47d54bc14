//! Runs one item program on the target and on the reference service, and compares their responses. Each service, with the
//! program's tables on it, is a [`Side`].
//!
//! Each updated item is read back, and every table and index is scanned at the end. Scans and limited index reads are compared
//! after their last page. One that repeats a cursor, or exceeds 200 pages in a segment, is reported at `/(no last page)`. Time
//! passes only if both clocks can be moved. A program ends at the first difference after which the two services may hold
//! different items.

use std::collections::BTreeSet;

use lookback_traffic::program::{Body, Program, ProgramStep, Reading};
use serde_json::{Value, json};

use super::coverage::Coverage;
use super::difference::{Cause, Kind, between};
use super::message::EquivalentMessages;
use super::parts::{Part, wrong_parts};
use crate::run::side::{Outcome, Side};
use lookback_cases::baseline::{CheckId, Results};
use lookback_cases::json::Json;
use lookback_cases::target::Unreachable;

// Former names, kept for compatibility.
#[allow(deprecated)]
pub use crate::compat::Executed;

/// The path prefix of a difference that was found by reading an updated item back.
pub(crate) const READ_BACK_PREFIX: &str = "(stored)";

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

/// One of the smallest wrong parts of a response, in which two builds are compared.
#[doc(hidden)]
#[derive(Clone, Debug)]
pub struct WrongPart {
    pub(crate) difference: Difference,
    /// The error and the message with which the target has rejected the request.
    pub(crate) rejection: Option<(String, String)>,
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
    /// The responses that were judged. A position is the index of a step, and 0 for its call or the number of a read after it.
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
    let mut result = ProgramResult::default();
    let (expected, found) = futures::join!(reference.prepare(program), target.prepare(program));
    let creations = program.tables.iter().map(creation);
    let mut in_sync = true;
    for (index, (step, (expected, found))) in creations.zip(expected.iter().zip(&found)).enumerate()
    {
        let outcomes = [(&*reference, expected), (&*target, found)];
        in_sync &= result.compare(program, index, &step, equivalent, outcomes);
    }
    if in_sync && result.are_ready(reference, target) {
        for (step_index, step) in program.steps.iter().enumerate() {
            let (expected, found) = futures::join!(reference.call(step), target.call(step));
            let step_index = step_index + program.tables.len();
            let outcomes = [(&*reference, &expected), (&*target, &found)];
            let differences_before = result.differences.len();
            if !result.compare(program, step_index, step, equivalent, outcomes)
                || !result.are_ready(reference, target)
            {
                break;
            }
            if !(expected.is_ok() && found.is_ok()) {
                continue;
            }
            let mut in_sync = true;
            let has_differed = result.differences.len() > differences_before;
            for (position, read) in read_backs(step).iter().enumerate() {
                let (expected, found) = futures::join!(reference.call(read), target.call(read));
                let causes = between(program, read, equivalent, &expected, &found);
                let outcomes = [(&*reference, &expected), (&*target, &found)];
                let parts = wrong_parts(program, read, &causes, outcomes);
                result.note_judged((step_index, step), position + 1, parts);
                for cause in causes {
                    in_sync &= !implies_diverged_state(&cause);
                    result.differences.push(Difference {
                        step: step_index,
                        request: step.text(),
                        cause: as_read_back(step, cause),
                        expected: describe_outcome(target, &expected),
                        found: describe_outcome(target, &found),
                    });
                }
            }
            if !has_differed && result.differences.len() > differences_before {
                result.different += 1;
            }
            if !in_sync {
                break;
            }
        }
    }
    result
}

/// A step that no wait precedes, and whose whole response is compared.
fn plain_step(operation: &str, body: Value) -> ProgramStep {
    ProgramStep {
        gap_s: 0,
        operation: operation.to_owned(),
        body: Body::Json(body),
        reading: Reading::Whole,
    }
}

pub(crate) fn creation(table: &Value) -> ProgramStep {
    plain_step("CreateTable", table.clone())
}

/// The cause of a difference in reading an item back, as that of the step which wrote it.
fn as_read_back(step: &ProgramStep, cause: Cause) -> Cause {
    Cause {
        operation: step.operation.clone(),
        at: format!("{READ_BACK_PREFIX}{}", cause.at),
        ..cause
    }
}

/// An outcome as one line of text, with placeholders for the table names and ARNs of `service`.
fn describe_outcome(service: &Side, outcome: &Outcome) -> String {
    service.unnamed(&outcome.shown())
}

/// GetItem requests for the items that a step updates. They attribute a wrongly stored item to the step that wrote it.
pub(crate) fn read_backs(step: &ProgramStep) -> Vec<ProgramStep> {
    let Body::Json(body) = &step.body else {
        return Vec::new();
    };
    let updates: Vec<&Value> = match step.operation.as_str() {
        "UpdateItem" => vec![body],
        "TransactWriteItems" => {
            let actions = body.list("TransactItems").iter();
            actions.filter_map(|action| action.get("Update")).collect()
        }
        _ => Vec::new(),
    };
    let reads = updates.into_iter().filter_map(|update| {
        let read = json!({
            "TableName": update.get("TableName")?,
            "Key": update.get("Key")?,
            "ConsistentRead": true,
        });
        Some(plain_step("GetItem", read))
    });
    reads.collect()
}

/// Whether this difference, in an accepted write or in reading its item back, means that the two services now hold different
/// items.
fn implies_diverged_state(cause: &Cause) -> bool {
    ["/Item", "/Attributes", "/Unprocessed"]
        .iter()
        .any(|prefix| cause.at.starts_with(prefix))
}

impl ProgramResult {
    /// Notes a response to a step's call, if `read` is 0, or else to that read after it.
    fn note_judged(&mut self, (index, step): (usize, &ProgramStep), read: usize, parts: Vec<Part>) {
        let id = CheckId::of_step(format!("{index}/{read}"));
        let checked = self.results.checks.entry(id).or_default();
        for part in parts {
            let row = part.row(step, read > 0);
            let difference = Difference {
                step: index,
                request: step.text(),
                cause: match read {
                    0 => part.cause,
                    _ => as_read_back(step, part.cause),
                },
                expected: part.expected,
                found: part.found,
            };
            let (tier, rejection) = (difference.cause.tier(), part.rejection);
            let wrong = WrongPart {
                difference,
                rejection,
            };
            checked.add(part.address, row, tier, wrong);
        }
    }

    /// Whether the tables of both services are ready for the next step. If not, the rest of the program is not judged.
    fn are_ready(&mut self, reference: &Side, target: &Side) -> bool {
        let timed_out = target.timed_out().or(reference.timed_out());
        self.timed_out = timed_out.map(|it| format!("{it}; raise --max-wait"));
        timed_out.is_none()
    }

    /// Counts and compares one step. Returns whether the program can continue: not if the services may now hold different
    /// items, or the target throttled the call or cannot be connected to.
    fn compare(
        &mut self,
        program: &Program,
        step_index: usize,
        step: &ProgramStep,
        equivalent: &EquivalentMessages,
        outcomes: [(&Side, &Outcome); 2],
    ) -> bool {
        let [(_, expected), (target, found)] = outcomes;
        self.steps += 1;
        self.coverage.add(step, expected);
        match found {
            Outcome::Answer(answer) if answer.not_implemented().is_some() => {
                self.missing.insert(step.operation.clone());
                let cause = Cause {
                    operation: step.operation.clone(),
                    kind: Kind::Refused,
                    at: String::new(),
                    expected: "a response".to_owned(),
                    found: "no such operation".to_owned(),
                };
                let parts = wrong_parts(program, step, &[cause], outcomes);
                self.note_judged((step_index, step), 0, parts);
                return !is_write(&step.operation) || !expected.is_ok();
            }
            Outcome::Answer(answer) if answer.is_throttle() => {
                self.indeterminate += 1;
                return false;
            }
            Outcome::Nothing(why @ Unreachable::Refused(_)) => {
                self.lost = Some(why.to_string());
                return false;
            }
            _ => {}
        }
        let causes = between(program, step, equivalent, expected, found);
        let parts = wrong_parts(program, step, &causes, outcomes);
        self.note_judged((step_index, step), 0, parts);
        self.different += u64::from(!causes.is_empty());
        let mut in_sync = true;
        for cause in causes {
            in_sync &= match cause.kind {
                Kind::Message | Kind::Error => true,
                Kind::Body => !(is_write(&step.operation) && implies_diverged_state(&cause)),
                Kind::Accepted | Kind::Refused | Kind::Unanswered => !is_write(&step.operation),
            };
            self.differences.push(Difference {
                step: step_index,
                request: step.text(),
                cause,
                expected: describe_outcome(target, expected),
                found: describe_outcome(target, found),
            });
        }
        in_sync
    }
}

pub(crate) fn is_write(operation: &str) -> bool {
    let reads = [
        "GetItem",
        "Query",
        "Scan",
        "BatchGetItem",
        "TransactGetItems",
    ];
    !(reads.contains(&operation)
        || operation.starts_with("Describe")
        || operation.starts_with("List"))
}

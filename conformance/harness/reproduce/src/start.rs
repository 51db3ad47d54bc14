//! Builds the sequence from which shrinking starts, for `shrink::first`. It ends with the one check that failed, and the assertions of
//! the earlier steps are removed. An *ending* is a choice of that check and of its position.
//!
//! - A *sequence* is a case as a flat list of literal steps.
//! - The *check* is the step that fails, which is the last step of a shrunk case.
//! - The *oracle* computes a sequence's expected results by running it on the reference model.

mod narrow;

use lookback_cases::finding::{Finding, Got, Kind, Mismatch, Place, ReadBy, StepKind, Wanted};
use lookback_cases::program::build;
use lookback_protocol::wire::Operation::{BatchGetItem, DescribeExport, DescribeTable, GetItem};
use serde_json::{Value, json};

use crate::json::{Json, has_string, segments};
use crate::oracle::FROM_MODEL;
use crate::sequence::Sequence;
use crate::step::{self, Action, IMPORT_STATUS, Step};
use crate::symptom::Failure;
use crate::tidy::tidied;

pub use narrow::unchecked;

/// The most positions to try for a finding that could come from several steps.
const PLACES_MAX: usize = 6;

/// A check, and how many steps precede it.
pub struct Ending {
    pub position: usize,
    pub check: Step,
    /// Whether the failure was found by this very check, and so has to look the same.
    pub is_original: bool,
}

/// The positions of the steps that a finding may come from.
pub fn positions(whole: &Sequence, finding: &Finding) -> Vec<usize> {
    let added_read = match &finding.place {
        Place::Read(read) if !finding.is_of_scan() => Some(read),
        _ => None,
    };
    let operation = finding.operation();
    let steps = whole.select(|step| match finding.step.index {
        Some(index) => {
            step.marks.origin == Some(index)
                && step.marks.read.as_ref() == added_read
                && !step.is_wait()
        }
        None if finding.step.kind == StepKind::Preparation => step.marks.origin.is_none(),
        None => step.operation() == Some(operation) || poll_of(step, operation).is_some(),
    });
    steps.map(|(position, _)| position).collect()
}

/// The call with which a `table` or an `export` step waits, if it is of this operation.
pub fn poll_of(step: &Step, operation: &str) -> Option<Step> {
    let poll = match &step.action {
        Action::Export(it) => step::call(DescribeExport, json!({ "ExportArn": it.export })),
        Action::Table(it) => step::call(DescribeTable, json!({ "TableName": it.table })),
        _ => return None,
    };
    (poll.operation() == Some(operation)).then_some(poll)
}

/// The checks that may show a failure, the most direct first. `positions` are those of the steps that it may come from.
pub fn endings(whole: &Sequence, positions: &[usize], failure: &Failure) -> Vec<Ending> {
    let finding = failure.finding();
    // A job has changed a table that it should only read, and any table may be that one.
    if failure.is_changed_source() {
        let after_job = whole.after_polls(positions.first().copied().unwrap_or(0));
        let tables = whole.tables();
        return Vec::from_iter(
            tables
                .iter()
                .map(|table| Ending::with_scan(after_job, table)),
        );
    }
    let mut endings = Vec::new();
    // If the live table is already wrong, a scan after its last write may show that without any backup or restore.
    if finding.blamed.is_live_table() && finding.is_of_scan() && failure.mismatch().is_some() {
        for table in whole.tables() {
            let writes_it =
                |step: &Step| step.writes_items() && step::tables(step).contains(&table);
            if let Some(last_write) = whole.iter().rposition(writes_it) {
                endings.push(Ending::with_scan(last_write + 1, &table));
            }
        }
    }
    let is_unreadable = matches!(
        finding.kind,
        Kind::Generated {
            mismatch: Mismatch::Unreadable,
            ..
        }
    );
    for &position in positions.iter().take(PLACES_MAX) {
        let Some(step) = whole.steps.get(position) else {
            continue;
        };
        for check in lookups_of_wrong_key(step, failure) {
            endings.push(Ending::with_new_check(position, check));
        }
        endings.extend(field_check(step, position, finding));
        endings.push(Ending {
            position,
            check: narrow::narrowed(step.clone(), finding),
            is_original: finding.step.index.is_some()
                && step.marks.read.is_none()
                && !is_unreadable,
        });
    }
    endings
}

/// Single-key reads that may reproduce a failed lookup of generated items. One GetItem expects the item and one expects none, because it
/// is not yet known which is right. The oracle rejects the wrong one, and fills in the item.
fn lookups_of_wrong_key(step: &Step, failure: &Failure) -> Vec<Step> {
    let is_of_lookup = match &failure.finding().place {
        Place::Read(read) => matches!(read.by, ReadBy::GetItem | ReadBy::BatchGetItem),
        _ => false,
    };
    if !is_of_lookup {
        return Vec::new();
    }
    let Some((key, table)) = failure.key().zip(step::tables(step).pop_first()) else {
        return Vec::new();
    };
    let get = step::call(
        GetItem,
        json!({ "TableName": table, "Key": key, "ConsistentRead": true }),
    );
    let batch = json!({ "RequestItems": { &table: { "Keys": [key], "ConsistentRead": true } } });
    vec![
        get.clone().expecting(json!({ "Item": { "$item": {} } })),
        get.with(|it| it.expect_only(build::absent("/Item"))),
        step::call(BatchGetItem, batch)
            .expecting(json!({ "Responses": { &table: { "$unordered": [] } } })),
    ]
}

/// An explicit check of a field that the runner verified implicitly: because a later step uses it, or because it must be consistent with
/// another call.
fn field_check(step: &Step, position: usize, finding: &Finding) -> Option<Ending> {
    let wanted = match (&finding.wanted, &finding.got) {
        (Wanted::Binding(_), _) => json!({ "$any": true }),
        _ if finding.clause.is_none() => return None,
        (_, Got::Nothing) => json!({ "$any": true }),
        (Wanted::Absent, _) => json!({ "$not": { "$any": true } }),
        _ => json!(FROM_MODEL),
    };
    let body = pattern_at(finding.pointer()?, wanted);
    let poll = poll_of(step, finding.operation());
    let mut check = poll.unwrap_or_else(|| step.clone().with(Step::remove_lists));
    // Some kinds of step have no response to check.
    check.expectation_mut()?;
    // The description of a table or a job is checked once the wait for it has ended.
    let position = if step.awaits_work() {
        position + 1
    } else {
        position
    };
    Some(Ending::with_new_check(position, check.expecting(body)))
}

/// The pattern for a whole body that demands `pattern` at a pointer.
fn pattern_at(pointer: &str, mut pattern: Value) -> Value {
    for segment in segments(pointer).into_iter().rev() {
        pattern = if segment.parse::<usize>().is_err() {
            json!({ segment: pattern })
        } else if has_string(&pattern, FROM_MODEL) {
            // The oracle can fill in a value only in an element whose place is known.
            json!([{ "$all": [pattern] }])
        } else {
            json!({ "$contains": [pattern] })
        };
    }
    pattern
}

fn import_status(status: Value) -> Value {
    json!({ "ImportTableDescription": { "ImportStatus": status } })
}

impl Ending {
    /// An ending whose check is not the one that has found the failure.
    pub fn with_new_check(position: usize, check: Step) -> Self {
        Self {
            position,
            check,
            is_original: false,
        }
    }

    fn with_scan(position: usize, table: &str) -> Self {
        Self::with_new_check(position, step::items(table, None, Vec::new()))
    }

    /// The steps of `whole` before this ending, without their own checks, and then its check.
    pub fn of(&self, whole: &Sequence, finding: &Finding) -> Sequence {
        let mut steps = Vec::from_iter(whole.iter().take(self.position).filter_map(unchecked));
        let mut check = self.check.clone();
        // An import that has failed will never complete. So one step waits for its end, and the check looks only once.
        let awaits_completion =
            check.polls() && check.expected_body().is(IMPORT_STATUS, "COMPLETED");
        if awaits_completion && finding.got.string().is_some_and(|got| got == "FAILED") {
            let has_ended = import_status(json!({ "$one_of": ["COMPLETED", "FAILED"] }));
            check.change_call(|call| {
                call.always = None;
                call.until = Some(build::body(has_ended));
            });
            steps.push(check.clone());
            check = check.expecting(import_status(json!("COMPLETED")));
        }
        let previous = whole.steps.get(self.position.saturating_sub(1));
        check.marks.at_s = previous.and_then(|step| step.marks.at_s);
        // If the check replaces the read after a race, nothing binds the winner's variable any more. Clear the marks, or `tidied` would
        // remove the racing writes.
        for racing in steps
            .iter_mut()
            .rev()
            .take_while(|it| it.marks.winner.is_some())
        {
            racing.marks.winner = None;
        }
        steps.push(check);
        tidied(whole.with_steps(steps), &[])
    }
}

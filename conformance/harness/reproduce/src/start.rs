//! Builds the [`Sequence`] from which shrinking starts, for `shrink::first`. It ends with one failing step, the *final
//! check*, and the earlier steps lose their assertions.
//!
//! A failure can often be shown by more than one check, and each choice is a [`FinalCheck`]. For example, a restored
//! table lacks an item that the source table had already lost. One ending scans the source table after its last write,
//! and another is the original Scan of the restored table. A new check leaves its expected items open, for the
//! [oracle](crate::oracle) to fill in from the reference model.
//!
//! Throughout this file, `whole` is the unshrunk case, with its tables, loops and generated data expanded into explicit
//! steps. A *position* is an index into those steps.

mod narrow;

use lookback_case_format::program::build;
use lookback_client::Operation::{self, BatchGetItem, DescribeExport, DescribeTable, GetItem};
use lookback_findings::finding::{Finding, Got, Kind, Mismatch, Place, ReadBy, StepKind, Wanted};
use lookback_sequence::json::{Json, has_string, segments};
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::{self, Action, IMPORT_STATUS, Step};
use lookback_sequence::symptom::TrackedFailure;
use serde_json::{Value, json};

use crate::oracle::FROM_MODEL;
use crate::tidy::tidied;

pub use narrow::without_assertions;

/// The most positions to try for a finding that could come from several steps.
const POSITIONS_MAX: usize = 6;

/// A check, and how many steps precede it.
pub struct FinalCheck {
    pub position: usize,
    pub check: Step,
    /// Whether the failure was found by this very check, and so has to look the same.
    pub is_original: bool,
}

/// The positions of the steps that a finding may come from. One step of a case, such as a loop, may have become many in
/// `whole`.
pub fn suspect_positions(whole: &Sequence, finding: &Finding) -> Vec<usize> {
    let suspects = whole.select(|step| may_come_from(finding, step));
    suspects.map(|(position, _)| position).collect()
}

fn may_come_from(finding: &Finding, step: &Step) -> bool {
    if let Some(index_in_case) = finding.step.index {
        // The runner follows a Scan with other reads of the same items, such as GetItem. In `whole`, each is a step of
        // its own, and `marks.read` says which read it is. If one of them has failed, only that step is a suspect.
        let added_read = match &finding.place {
            Place::Read(read) if !finding.is_of_scan() => Some(read),
            _ => None,
        };
        let is_expanded_from_failed_step = step.marks.origin == Some(index_in_case);
        return is_expanded_from_failed_step && !step.is_wait() && step.marks.read.as_ref() == added_read;
    }
    // The steps that prepare a case, such as the creation of its tables, derive from none of its own steps.
    if finding.step.kind == StepKind::Preparation {
        return step.marks.origin.is_none();
    }
    let operation = finding.operation();
    step.operation() == Some(operation) || poll_of(step, operation).is_some()
}

/// A `table` step waits by polling DescribeTable, and an `export` step by polling DescribeExport. Returns that call as
/// a step, if its operation is `operation`.
pub fn poll_of(step: &Step, operation: Operation) -> Option<Step> {
    let poll = match &step.action {
        Action::Export(it) => step::call(DescribeExport, json!({ "ExportArn": it.export })),
        Action::Table(it) => step::call(DescribeTable, json!({ "TableName": it.table })),
        _ => return None,
    };
    (poll.operation() == Some(operation)).then_some(poll)
}

/// The checks that may show a failure, the most direct first. `positions` are those of the steps that it may come from.
pub fn endings(whole: &Sequence, positions: &[usize], failure: &TrackedFailure) -> Vec<FinalCheck> {
    let finding = failure.finding();
    // A job, such as a restore or an export, has changed a table that it should only read. It may be any table, so each
    // gets an ending that scans it after the steps that wait for the job.
    if failure.is_changed_source() {
        let position = whole.after_polls(positions.first().copied().unwrap_or(0));
        let scan = |table: &String| FinalCheck::with_scan(position, table);
        return whole.tables().iter().map(scan).collect();
    }
    let mut endings = Vec::new();
    // If the table that was written is already wrong, a scan of it may show that without any backup or restore.
    let scan_found_wrong_item = finding.is_of_scan() && failure.mismatch().is_some();
    if scan_found_wrong_item && finding.blamed.is_live_table() {
        endings.extend(scans_after_last_writes(whole));
    }
    for &position in positions.iter().take(POSITIONS_MAX) {
        let Some(step) = whole.steps.get(position) else {
            continue;
        };
        for check in lookups_of_wrong_key(step, failure) {
            endings.push(FinalCheck::with_new_check(position, check));
        }
        endings.extend(field_check(step, position, finding));
        endings.push(FinalCheck {
            position,
            check: narrow::asserting_only(step.clone(), finding),
            is_original: fails_as_in_case(step, finding),
        });
    }
    endings
}

/// For each table that is written, a scan right after its last write.
fn scans_after_last_writes(whole: &Sequence) -> Vec<FinalCheck> {
    let mut endings = Vec::new();
    for table in whole.tables() {
        let writes_table = |step: &Step| step.writes_items() && step::tables(step).contains(&table);
        if let Some(last_write) = whole.iter().rposition(writes_table) {
            endings.push(FinalCheck::with_scan(last_write + 1, &table));
        }
    }
    endings
}

/// Whether `step` has to report the finding in the same form as the original case did. It need not if the runner made
/// the finding by a call of its own, or could not read the generated items at all.
fn fails_as_in_case(step: &Step, finding: &Finding) -> bool {
    let is_step_of_case = finding.step.index.is_some() && step.marks.read.is_none();
    let is_unreadable = matches!(finding.kind, Kind::Generated { mismatch: Mismatch::Unreadable, .. });
    is_step_of_case && !is_unreadable
}

/// Single-key reads that may reproduce a failed lookup of generated items. One GetItem expects the item and one expects
/// none, because it is not yet known which is right. The oracle rejects the wrong one, and fills in the item.
fn lookups_of_wrong_key(step: &Step, failure: &TrackedFailure) -> Vec<Step> {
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
    let get = step::call(GetItem, json!({ "TableName": table, "Key": key, "ConsistentRead": true }));
    let batch = json!({ "RequestItems": { &table: { "Keys": [key], "ConsistentRead": true } } });
    let get_present = get.clone().expecting(json!({ "Item": { "$item": {} } }));
    let get_absent = get.with(|it| it.expect_only(build::absent("/Item")));
    let batch_get = step::call(BatchGetItem, batch).expecting(json!({ "Responses": { &table: { "$unordered": [] } } }));
    vec![get_present, get_absent, batch_get]
}

/// An explicit check of a field that the runner verified implicitly: because a later step uses it, or because it must
/// be consistent with another call.
fn field_check(step: &Step, position: usize, finding: &Finding) -> Option<FinalCheck> {
    let is_used_later = matches!(finding.wanted, Wanted::Binding(_));
    // The field may be demanded only if a later step uses it, or if the finding cites a *clause*, a rule of DynamoDB.
    if !is_used_later && finding.clause.is_none() {
        return None;
    }
    let is_present = json!({ "$any": true });
    let wanted = if is_used_later || matches!(finding.got, Got::Nothing) {
        is_present
    } else if matches!(finding.wanted, Wanted::Absent) {
        json!({ "$not": is_present })
    } else {
        json!(FROM_MODEL)
    };
    let body = pattern_at(finding.pointer()?, wanted);
    let poll = poll_of(step, finding.operation());
    let mut check = poll.unwrap_or_else(|| step.clone().with(Step::remove_lists));
    // Return `None` for a kind of step that has no response to check.
    check.expectation_mut()?;
    // The description of a table or a job is checked once the wait for it has ended.
    let position = if step.awaits_work() { position + 1 } else { position };
    Some(FinalCheck::with_new_check(position, check.expecting(body)))
}

/// The pattern for a whole body that demands `pattern` at a pointer. For `/Tags/0/Key`, that is
/// `{"Tags": {"$contains": [{"Key": pattern}]}}`.
fn pattern_at(pointer: &str, mut pattern: Value) -> Value {
    for segment in segments(pointer).into_iter().rev() {
        let is_field_name = segment.parse::<usize>().is_err();
        pattern = if is_field_name {
            json!({ segment: pattern })
        } else if has_string(&pattern, FROM_MODEL) {
            // The oracle does not fill in values under `$contains`, so this demands a list of one element. `$all` of a
            // single pattern changes nothing, but keeps the oracle from taking the list for one of sort keys, which it
            // would replace.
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

/// Whether the final check polls for the completion of an import which, according to the finding, has failed.
fn awaits_failed_import(check: &Step, finding: &Finding) -> bool {
    let awaits_completion = check.polls() && check.expected_body().is(IMPORT_STATUS, "COMPLETED");
    awaits_completion && finding.got.string().is_some_and(|got| got == "FAILED")
}

fn poll_until_import_ends(poll: &mut Step) {
    let has_ended = import_status(json!({ "$one_of": ["COMPLETED", "FAILED"] }));
    poll.change_call(|call| {
        call.always = None;
        call.until = Some(build::body(has_ended));
    });
}

/// Concurrent writes to one item are followed by a read that stores the surviving value in a variable, and
/// `marks.winner` on each write names that variable. `tidied` removes writes whose variable no step sets. If the final
/// check takes the place of that read, the writes must stay, so this clears the mark on those at the end of `steps`.
fn unmark_final_race(steps: &mut [Step]) {
    for step in steps.iter_mut().rev() {
        if step.marks.winner.is_none() {
            return;
        }
        step.marks.winner = None;
    }
}

impl FinalCheck {
    /// An ending whose check is not the one that has found the failure.
    pub(crate) fn with_new_check(position: usize, check: Step) -> Self {
        Self { position, check, is_original: false }
    }

    fn with_scan(position: usize, table: &str) -> Self {
        Self::with_new_check(position, step::items_from_oracle(table))
    }

    /// The steps of `whole` before this ending, without their assertions, and then its final check.
    pub(crate) fn applied_to(&self, whole: &Sequence, finding: &Finding) -> Sequence {
        let setup = whole.iter().take(self.position);
        let mut steps = Vec::from_iter(setup.filter_map(without_assertions));
        let mut check = self.check.clone();
        // An import that has failed will never complete. So one step waits for its end, and the final check looks only
        // once.
        if awaits_failed_import(&check, finding) {
            poll_until_import_ends(&mut check);
            steps.push(check.clone());
            check = check.expecting(import_status(json!("COMPLETED")));
        }
        // `at_s` is how long the original case had waited before a step. The shrinker needs it to decide how far waits
        // may be shortened.
        let previous = whole.steps.get(self.position.saturating_sub(1));
        check.marks.at_s = previous.and_then(|step| step.marks.at_s);
        unmark_final_race(&mut steps);
        steps.push(check);
        // No table was removed, so `tidied` needs no list of the former ones.
        tidied(whole.with_steps(steps), &[])
    }
}

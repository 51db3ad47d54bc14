//! The time that has to remain between a change and a step that captures a table's state.
//!
//! The model is exact where DynamoDB is not, so it would accept a sequence whose result nobody promises. No gap therefore
//! becomes shorter than its documented margin, unless it was so in the original case.

use crate::json::{Json, any_string};
use crate::sequence::Sequence;
use crate::step::{self, Action, Step};

/// A point in time has the resolution of a second, and clocks differ.
pub const INSTANT_S: f64 = 5.0;
/// Backups and exports are accurate to a minute (CONSISTENCY-001).
pub const BAND_S: f64 = 61.0;
/// The longest lag of the latest restorable time.
pub const LAG_S: f64 = 660.0;

/// Whether a restore or an export names the time that it reads.
pub fn names_time(step: &Step) -> bool {
    let end = "/IncrementalExportSpecification/ExportToTime";
    step.input().has("RestoreDateTime") || step.input().has("ExportTime") || step.input().has(end)
}

/// Whether a step keeps an instant in a variable.
pub fn notes_time(step: &Step) -> bool {
    let mut variables = step.computed().flat_map(|it| step::variables(it.1));
    variables.any(|it| it == "now") || step.bound().any(|it| it.1.ends_with("Time"))
}

/// The seconds that a step needs after a write, and before the next one.
fn margins(sequence: &Sequence, step: &Step) -> Option<[f64; 2]> {
    let notes_time = notes_time(step);
    match step.operation() {
        Some("CreateBackup") => Some([BAND_S; 2]),
        Some("DeleteTable") if sequence.calls("ListBackups") => Some([BAND_S, 0.0]),
        Some("ExportTableToPointInTime") if !names_time(step) => Some([BAND_S; 2]),
        Some("RestoreTableToPointInTime") if !names_time(step) => Some([LAG_S, BAND_S]),
        _ if notes_time && sequence.calls("ExportTableToPointInTime") => Some([BAND_S; 2]),
        _ => notes_time.then_some([INSTANT_S; 2]),
    }
}

/// The seconds that the check needs after any change.
fn margin_of_check(sequence: &Sequence) -> f64 {
    let check = sequence.check();
    match check {
        // A description may be stale for some time before the restart.
        _ if matches!(&check.action, Action::Restart(it) if it.input.keeps.is_some()) => BAND_S,
        _ if check.wants_only_success()
            || check.writes_items()
            || check.input().at("ConsistentRead") == true =>
        {
            0.0
        }
        // No lag takes a field out of the response to a change.
        _ if !check.is_read()
            && !check.polls()
            && any_string(check.expected_body(), |it| it == "$any") =>
        {
            0.0
        }
        // Only the author of the case knows how long a description may be stale.
        _ if sequence.is_scenario && check.is_read() => f64::INFINITY,
        _ => BAND_S,
    }
}

/// Whether every margin is kept.
pub fn are_kept(sequence: &Sequence) -> bool {
    let mut now_s = 0.0;
    let timed = Vec::from_iter(sequence.iter().map(|step| {
        now_s += step.length_s();
        (step, now_s, step.marks.at_s.unwrap_or(now_s))
    }));
    let has_items = sequence.any(|it| it.writes_items() || it.is_put());
    // For days after its time, an item may or may not be there (TTL-006).
    let has_expiry = has_items && sequence.calls("UpdateTimeToLive");
    // An instant that is computed from another one is at no step, so nothing near it may move.
    let has_offset =
        sequence.any(|it| it.computed().any(|it| it.1.has("$add"))) && sequence.any(names_time);
    let changes = timed.iter().enumerate().filter(|(_, it)| it.0.is_change());
    let changes = Vec::from_iter(changes);
    timed
        .iter()
        .enumerate()
        .all(|(position, (step, at_s, was_at_s))| {
            let is_check = position + 1 == timed.len();
            let Some([before_s, after_s]) =
                margins(sequence, step).or(is_check.then_some([0.0; 2]))
            else {
                return true;
            };
            changes
                .iter()
                .all(|(other, (change, changed_s, was_changed_s))| {
                    let is_earlier = *other < position;
                    let fills_table = has_items && change.created_copy().is_some();
                    let is_write = change.writes_items() || (is_earlier && fills_table);
                    let margin_s = match (is_write, is_earlier) {
                        (true, _) if has_offset => f64::INFINITY,
                        (_, true)
                            if has_expiry && (is_write || change.calls("UpdateTimeToLive")) =>
                        {
                            f64::INFINITY
                        }
                        (true, true) => before_s,
                        (true, false) => after_s,
                        (false, _) if step.is_let() || step.is_read() => before_s.min(INSTANT_S),
                        (false, _) => 0.0,
                    };
                    let margin_s = margin_s.max(if is_check {
                        margin_of_check(sequence)
                    } else {
                        0.0
                    });
                    (at_s - changed_s).abs() + 1e-6
                        >= margin_s.min((was_at_s - was_changed_s).abs())
                })
        })
}

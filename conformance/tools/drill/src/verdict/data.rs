//! Turns the counts of differing items into the `data` check of the restored table (the copy).
//!
//! One wrong item fails the check. A difference that may be legitimate leaves it *unproved* (inconclusive), unless
//! `--tolerate` covers it. The comparison counts a difference as such if, for example:
//!
//! - the copy is compared with the live table, which may have been written since (*drift*);
//! - a table of `--copy` has time to live enabled, and lacks an expired item;
//! - a recovery point was copied, its original is gone, and the item may be too late for the original;
//! - the copy has taken the name of its deleted source table, and is of a backup (`--of-backup`).
//!
//! An export of another instant, or with a filter or a projection, neither passes nor fails a copy.

use lookback_command::counted;

use super::Limits;
use crate::record::{Check, Data, Report, Status};

/// The `data` check: passed, failed or unproved, with an explanation.
pub fn judge(record: &Report, data: &Data, limits: &Limits) -> Check {
    let (status, detail) = judge_differences(record, data, limits);
    let (status, detail) = match &data.doubt {
        Some(doubt) => (status.max(Status::Unproved), format!("{detail}, but {doubt}")),
        None => (status, detail),
    };
    Check::new("data", status, detail)
}

fn judge_differences(record: &Report, data: &Data, limits: &Limits) -> (Status, String) {
    let shard = record.shard.as_deref();
    let scope = shard.map_or(String::new(), |shard| format!(" in shard {shard}"));
    let (items, reference) = (counted(data.items, "item"), &data.compared_with);
    let copy = match data.items_in_shard {
        Some(compared) => format!("the copy ({compared} of {items} compared)"),
        None => format!("the copy ({items})"),
    };
    if data.items == 0 && data.difference_counts.is_empty() && !scope.is_empty() {
        let detail = format!("the copy is empty, and no key lies{scope}; run the drill without --shard");
        return (Status::Unproved, detail);
    }
    // A restore that ignores the requested time returns exactly the live table.
    let is_instant_named = record.is_instant_requested || record.backup.is_some();
    let is_instant_unproved = data.is_live_comparison() && is_instant_named;
    let advice = record.proof.advice();
    if let Some(shard) = shard.filter(|_| data.is_of_empty_shard()) {
        let (status, hint) = match limits.has_other_keys {
            _ if is_instant_unproved => (Status::Unproved, format!("; {advice}")),
            true => (Status::Passed, String::new()),
            false => (Status::Unproved, String::new()),
        };
        let detail = format!(
            "shard {shard} holds no key of the copy ({items}) or of {reference}, so nothing was compared{hint}"
        );
        return (status, detail);
    }
    if is_instant_unproved && data.difference_counts.is_empty() {
        let detail =
            format!("{copy} equals {reference}{scope}, which does not show its state at the instant; {advice}");
        return (Status::Unproved, detail);
    }
    if data.difference_counts.is_empty() {
        let detail = format!("{copy} equals {reference}{scope}");
        return (Status::Passed, detail);
    }
    let classes = [
        (
            data.violations,
            match data.band {
                Some(_) => "wrong, with no write in the band that could explain it",
                None => "wrong",
            },
        ),
        (data.within_band, "correct for another instant of the band"),
        (data.undecided.saturating_sub(data.expired), "not judged"),
        (data.expired, "not judged, but expired"),
        (data.drifted, "counted as drift"),
    ];
    let classes: Vec<String> =
        classes.iter().filter(|(count, _)| *count > 0).map(|(count, class)| format!("{count} {class}")).collect();
    let (status, tolerance) = match data.unproved() {
        _ if data.violations > 0 => (Status::Failed, String::new()),
        0 => (Status::Passed, String::new()),
        _ if data.right_in_a_backup > 0 => (
            Status::Unproved,
            format!(
                "; {} would be right only if the copy is of a backup. Say how it was made, by --point-in-time, or by --of-backup, which accepts a minute on either side",
                counted(data.right_in_a_backup, "key")
            ),
        ),
        _ if data.confirmed_items() == 0 => (Status::Unproved, ", and no item agrees".to_owned()),
        unproved if unproved <= limits.tolerated && unproved >= data.confirmed_items() => (
            Status::Unproved,
            format!(", and only {} right; --tolerate needs most keys to agree", data.confirmed_items()),
        ),
        _ if is_instant_unproved => (Status::Unproved, format!("; to prove its state at the instant, {advice}")),
        unproved if unproved <= limits.tolerated => {
            (Status::Passed, format!(", within --tolerate {}", limits.tolerated))
        }
        _ => (Status::Unproved, String::new()),
    };
    let (counts, classes) = (data.counts_text(), classes.join("; "));
    let detail = format!("{copy} differs from {reference}{scope} ({counts}): {classes}{tolerance}");
    (status, detail)
}

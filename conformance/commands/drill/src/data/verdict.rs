//! Says what a comparison of the copy's items proves, and what it does not.

use lookback_command::{Shard, counted};

use crate::drill::Drill;
use crate::options::{Options, Origin};
use crate::plan::ComparedWith;
use crate::report::{Check, Data, Status};

/// The result of the `data` check: passed, failed or unproved, with an explanation.
pub(super) fn verdict(data: &Data, options: &Options) -> Check {
    let scope = if options.shard == Shard::default() {
        String::new()
    } else {
        format!(" in shard {}", options.shard)
    };
    let (items, reference) = (counted(data.items, "item"), &data.compared_with);
    let copy = match data.items_in_shard {
        Some(compared) => format!("the copy ({compared} of {items} compared)"),
        None => format!("the copy ({items})"),
    };
    if data.items == 0 && data.difference_counts.is_empty() && !scope.is_empty() {
        return Check::new(
            "data",
            Status::Unproved,
            format!("the copy is empty, and no key lies{scope}; run the drill without --shard"),
        );
    }
    // A restore that ignores the requested time returns exactly the live table.
    let is_instant_unproved = data.is_live_comparison && matches!(options.origin, Origin::At(_));
    if data.is_of_empty_shard() {
        let (status, advice) = if is_instant_unproved {
            (
                Status::Unproved,
                "; give --bucket to prove the state at --at",
            )
        } else {
            (Status::Passed, "")
        };
        return Check::new(
            "data",
            status,
            format!(
                "shard {} holds no key of the copy ({items}) or of {reference}, so nothing was compared{advice}",
                options.shard
            ),
        );
    }
    if is_instant_unproved && data.difference_counts.is_empty() {
        return Check::new(
            "data",
            Status::Unproved,
            format!(
                "{copy} equals {reference}{scope}, which does not show its state at --at; give --bucket to prove that"
            ),
        );
    }
    if data.difference_counts.is_empty() {
        return Check::new(
            "data",
            Status::Passed,
            format!("{copy} equals {reference}{scope}"),
        );
    }
    let classes = [
        (
            data.violations,
            "wrong, with no write in the band that could explain it",
        ),
        (data.within_band, "correct for another instant of the band"),
        (data.undecided, "undecided"),
        (data.drifted, "counted as drift"),
    ];
    let classes: Vec<String> = classes
        .iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, class)| format!("{count} {class}"))
        .collect();
    let (status, tolerance) = match data.undecided + data.drifted {
        _ if data.violations > 0 => (Status::Failed, String::new()),
        0 => (Status::Passed, String::new()),
        _ if data.confirmed_items() == 0 => (Status::Unproved, ", and no item agrees".to_owned()),
        unproved if unproved <= options.tolerated && unproved >= data.confirmed_items() => (
            Status::Unproved,
            format!(
                ", and only {} right; --tolerate needs most keys to agree",
                data.confirmed_items()
            ),
        ),
        _ if is_instant_unproved => (
            Status::Unproved,
            "; give --bucket to prove its state at --at".to_owned(),
        ),
        unproved if unproved <= options.tolerated => (
            Status::Passed,
            format!(", within --tolerate {}", options.tolerated),
        ),
        _ => (Status::Unproved, String::new()),
    };
    Check::new(
        "data",
        status,
        format!(
            "{copy} differs from {reference}{scope} ({}): {}{tolerance}",
            data.counts_text(),
            classes.join("; ")
        ),
    )
}

/// What this comparison cannot prove, as sentences for the "not proved" section of the report.
pub(super) fn limitations(data: &Data, drill: &Drill) -> Vec<String> {
    let shard = drill.plan.options.shard;
    let general = match drill.plan.compared_with {
        ComparedWith::NewExport(_) => {
            "That the service kept every acknowledged write: one that both the restore and the export lack does not show."
        }
        ComparedWith::Live(_) => {
            "That the copy is the table as of the instant: later writes and a faulty restore look alike. --bucket tells them apart."
        }
        _ => {
            "That the given export is of the same instant: writes between the two and a faulty restore look alike."
        }
    };
    let undecided = (data.undecided > 0 && data.band.is_some()).then(|| {
        format!("The state of {}. The table was written within the band, and exports do not keep every version.", counted(data.undecided, "undecided key"))
    });
    let outside_shard = (shard != Shard::default())
        .then(|| format!("Anything about the keys outside shard {shard}."));
    undecided
        .into_iter()
        .chain(outside_shard)
        .chain([general.to_owned()])
        .collect()
}

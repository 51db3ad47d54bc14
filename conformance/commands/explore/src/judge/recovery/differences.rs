//! Lists how a service differed from what a recovery program expects, for `findings.rs`.
//!
//! A program spells out the items that it expects, so the runner describes a difference by the particular value that
//! was wrong. This file replaces that by a standard cause, such as "missing items in an index", so that one defect is
//! reported once.

use std::collections::BTreeSet;

use lookback_client::Operation;
use lookback_findings::finding::{Finding, Findings, Got, Kind, StepKind};
use lookback_judge::stored::outline::{StepDifference, by_step};

use crate::generate::GeneratedProgram;

/// One difference for each combination of step, cause, and what is blamed: a way of recovery, or the table that clients
/// write to. `failure` has all that the runner has observed in one run of `program`.
pub(crate) fn of_literal_items(failure: &Findings, program: &GeneratedProgram) -> Vec<StepDifference> {
    // This leaves out differences in the body of a response that already has the wrong status or error type.
    let findings = failure.counted();
    let steps_with_wrong_items: BTreeSet<usize> =
        findings.iter().filter(|it| it.shows_wrong_items()).filter_map(|it| it.step.index).collect();
    let mut differences = Vec::new();
    let mut seen = BTreeSet::new();
    for mut difference in by_step(failure) {
        if let Some(step) = difference.step
            && let Some(origin) = program.origin(step)
            && let Some(first_read) = origin.first_read
            && steps_with_wrong_items.contains(&first_read)
        {
            // This step reads items again that the earlier step `first_read` already found wrong, so it would report
            // the same defect twice.
            continue;
        }
        standardise_cause(&mut difference, &findings);
        let key = (difference.step, difference.blamed, difference.cause.clone());
        if seen.insert(key) {
            differences.push(difference);
        }
    }
    differences
}

/// Replaces the cause of a difference with a standard name, if it is about wrong items or a failed Scan. `findings` are
/// the runner's observations in the whole program.
fn standardise_cause(difference: &mut StepDifference, findings: &[&Finding]) {
    let mut of_step = findings.to_vec();
    of_step.retain(|it| it.step.index == difference.step);

    let wrong_items = of_step.iter().find(|it| it.shows_wrong_items() && it.blamed == difference.blamed);
    if let Some(finding) = wrong_items {
        difference.is_about_items = true;
        difference.cause = describe_wrong_items(finding);
    }
    if difference.is_about_items {
        return;
    }
    // A step of the kind `Items` reads all items by a Scan. If its finding has a response (`reply`) instead of a wrong
    // item, that Scan itself has failed.
    let Some(wrong_response) = of_step.iter().find(|it| it.got.reply().is_some()) else {
        return;
    };
    if let StepKind::Items { reads_index } = wrong_response.step.kind {
        let cause = if reads_index { "a Scan of an index fails" } else { "a Scan fails" };
        difference.cause = cause.to_owned();
    }
}

/// The standard cause for a finding of wrong items, such as "missing items in an index".
fn describe_wrong_items(finding: &Finding) -> String {
    let how = match &finding.kind {
        // `Listed` is a mismatch with items that the step spells out. `got` is what the service has for the first wrong
        // one.
        Kind::Listed { .. } if finding.got == Got::Nothing => "missing",
        Kind::Listed { counts: Some(counts), .. } if counts.changed == 0 && counts.extra > 0 => "extra",
        Kind::Listed { .. } => "changed",
        _ => "wrong",
    };
    match &finding.step.kind {
        StepKind::Items { reads_index: true } => format!("{how} items in an index"),
        StepKind::Call(read) | StepKind::Pages(read) if reads_by_key(*read) => {
            format!("{how} items in a {read}")
        }
        _ => format!("{how} items"),
    }
}

fn reads_by_key(operation: Operation) -> bool {
    matches!(operation, Operation::GetItem | Operation::Query)
}

//! Describes the differences of a recovery program whose steps list their expected items literally. It gives them the same cause names
//! as differences in generated data, such as "missing items", and removes duplicates.

use std::collections::BTreeSet;

use lookback_cases::finding::{Finding, Findings, Got, Kind, StepKind};
use lookback_cases::released::outline::{StepDifference, by_step};
use lookback_protocol::wire::Operation;

use crate::draw::Drawn;

/// One difference for each combination of step, blamed component and cause.
pub(crate) fn of_literal_items(failure: &Findings, program: &Drawn) -> Vec<StepDifference> {
    let findings = failure.counted();
    let steps_with_wrong_items: BTreeSet<usize> = findings
        .iter()
        .filter(|it| it.shows_wrong_items())
        .filter_map(|it| it.step.index)
        .collect();
    let mut differences = Vec::new();
    let mut seen = BTreeSet::new();
    for mut difference in by_step(failure) {
        // Skip a repeated read if the first read of the same items was already wrong.
        let first_read = difference
            .step
            .and_then(|it| program.origin(it)?.first_read);
        if first_read.is_some_and(|it| steps_with_wrong_items.contains(&it)) {
            continue;
        }
        rename(&mut difference, &findings);
        if seen.insert((difference.step, difference.blamed, difference.cause.clone())) {
            differences.push(difference);
        }
    }
    differences
}

/// Replaces the cause of a difference with a standard name, if it is about wrong items or a failed Scan.
fn rename(difference: &mut StepDifference, findings: &[&Finding]) {
    let step = difference.step;
    let of_step = || findings.iter().filter(|finding| finding.step.index == step);
    if let Some(finding) =
        of_step().find(|it| it.shows_wrong_items() && it.blamed == difference.blamed)
    {
        difference.is_about_items = true;
        difference.cause = describe_wrong_items(finding);
    }
    if !difference.is_about_items
        && let Some(finding) = of_step().find(|it| it.got.reply().is_some())
        && let StepKind::Items { reads_index } = finding.step.kind
    {
        let cause = if reads_index {
            "a Scan of an index fails"
        } else {
            "a Scan fails"
        };
        cause.clone_into(&mut difference.cause);
    }
}

/// Such as "missing items in an index".
fn describe_wrong_items(finding: &Finding) -> String {
    let how = match &finding.kind {
        // The report gives the first wrong item as its example.
        Kind::Listed { .. } if finding.got == Got::Nothing => "missing",
        Kind::Listed {
            counts: Some(counts),
            ..
        } if counts.changed == 0 && counts.extra > 0 => "extra",
        Kind::Listed { .. } => "changed",
        _ => "wrong",
    };
    match &finding.step.kind {
        StepKind::Items { reads_index: true } => format!("{how} items in an index"),
        StepKind::Call(read) | StepKind::Pages(read)
            if matches!(
                Operation::from_name(read),
                Some(Operation::GetItem | Operation::Query)
            ) =>
        {
            format!("{how} items in a {read}")
        }
        _ => format!("{how} items"),
    }
}

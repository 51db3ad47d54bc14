//! Summarises a failure without case-specific details, for callers that generate cases. Expectations of `explore` hold
//! these texts.

use lookback_client::Operation;
use lookback_findings::finding::{Blamed, Finding, Findings, Kind, Place, ReadBy, Tier, phrases};
use lookback_findings::words;

use super::wording;

/// One difference of a failure.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct StepDifference {
    /// The index of the top-level step in its case; `None` for the creation of the case's tables before the first step.
    pub step: Option<usize>,
    /// The severity: data, behaviour or wording.
    pub tier: Tier,
    /// Whether the difference comes from a comparison of items.
    pub is_about_items: bool,
    /// What differs, without names, times, values or messages.
    pub cause: String,
    /// What was expected, and what was found.
    pub detail: String,
    pub blamed: Blamed,
}

/// The differences in the order of their steps.
pub fn by_step(findings: &Findings) -> Vec<StepDifference> {
    let mut differences = Vec::new();
    for finding in findings.counted() {
        if finding.kind != Kind::NotReturned
            && let Some(tier) = finding.tier()
        {
            differences.push(StepDifference {
                step: finding.step.index,
                tier,
                is_about_items: wording::place(finding).starts_with("/Items/"),
                cause: cause(finding),
                detail: words::difference(finding),
                blamed: finding.blamed,
            });
        }
    }
    differences.sort_by_key(|it| it.step);
    differences
}

fn cause(finding: &Finding) -> String {
    if let Some(harm) = finding.harm() {
        return harm.words();
    }
    if let (Kind::Generated { mismatch, .. }, Place::Read(read)) = (&finding.kind, &finding.place) {
        let read = match (&read.index, read.by) {
            (Some(_), _) => " in an index".to_owned(),
            (_, ReadBy::Scan) => String::new(),
            (_, ReadBy::ParallelScan) => " in a parallel Scan".to_owned(),
            (_, by) => format!(" in a {by:?}"),
        };
        return format!("{mismatch:?}").to_lowercase() + " items" + &read;
    }
    let operation = finding.step.operation();
    if finding.tier() != Some(Tier::Data) {
        let field = wording::wildcard_place(finding);
        let (expected, got) = (wording::expected(finding), wording::outcome(finding));
        return phrases::cause(finding, operation, &field, [&expected, &got]);
    }
    let path = finding.blamed.culprit();
    if finding.blamed != Blamed::Step || operation == Operation::Other("items") {
        return format!("{path}: wrong items");
    }
    format!("{path}: wrong items from {operation}")
}

//! Summarises a failure without case-specific details, for callers that generate cases.

use super::Tier;
use super::finding::{self, NOT_RETURNED};
use crate::verdict::{Failure, Verdict};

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
}

impl Failure {
    /// The differences in the order of their steps.
    pub fn by_step(&self) -> Vec<StepDifference> {
        let findings = finding::all(self)
            .into_iter()
            .filter(|it| it.location != NOT_RETURNED);
        let differences = findings.filter_map(|it| {
            // Item comparisons report at `/Items/KIND` or `/Items/KIND/READ`. KIND is, for example, `missing` or `changed`.
            // READ is an operation, `segments` for a parallel Scan, or starts with the name of an index.
            let cause = match it
                .pointer()
                .strip_prefix("/Items/")
                .map(|rest| rest.split_once('/').unwrap_or((rest, "")))
            {
                Some((kind, "")) => format!("{kind} items"),
                Some((kind, "segments")) => format!("{kind} items in a parallel Scan"),
                Some((kind, read @ ("Query" | "GetItem" | "BatchGetItem"))) => {
                    format!("{kind} items in a {read}")
                }
                Some((kind, _)) => format!("{kind} items in an index"),
                // Expectations of `explore` hold this text, which names the kind of step.
                None => it.cause_by(it.operation()),
            };
            Some(StepDifference {
                step: it
                    .step
                    .split(['/', ' '])
                    .nth(1)
                    .and_then(|number| number.parse().ok()),
                tier: it.tier()?,
                is_about_items: it.pointer().starts_with("/Items/"),
                cause,
                detail: format!(
                    "at {}: expected {}, got {}",
                    it.location, it.expected, it.got
                ),
            })
        });
        let mut differences: Vec<_> = differences.collect();
        differences.sort_by_key(|it| it.step);
        differences
    }

    /// If the case continued after a difference and then ended early with neither pass nor fail: that verdict and its reason.
    pub fn ending(&self) -> Option<(Verdict, &str)> {
        finding::all(self)
            .into_iter()
            .find_map(|it| Some((it.early_end_verdict()?, it.got)))
    }
}

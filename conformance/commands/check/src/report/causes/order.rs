//! Orders the causes of wrong data and their example cases, so that the few that fit on a screen are the most useful.

use std::collections::{BTreeMap, BTreeSet};

use lookback_case_format::case::dimension::Dimension;
use lookback_findings::finding::{Finding, Insight, Kind, RecoveryPath};
use lookback_findings::words;

use super::most_important;
use crate::report::CaseReport;

/// A sort key for how hard a case is to understand. The best example has strong evidence, has a known reason, is a
/// simple fixed scenario or lists its few items, shows no other defect, and fails early.
pub(in crate::report) fn size(case: &CaseReport) -> impl Ord + '_ {
    let findings = case.new_findings();
    let judged = findings.iter().filter(|it| it.tier().is_some());
    let cause_count = BTreeSet::from_iter(judged.map(|it| words::cause(it))).len();
    (
        case.is_weak(),
        Lead::of(case, &findings),
        case.kind().is_data_case(),
        cause_count,
        most_important(&findings).and_then(|it| it.step.index),
        &case.id,
    )
}

/// A sort key for how well a case suits the top of a report. The lowest value is the best.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Lead {
    /// A user notices a job that fails, but not wrong items in one that succeeds.
    has_failed_job: bool,
    lacks_why: bool,
    is_no_simple_scenario: bool,
    dimension: Option<Dimension>,
    path: Option<RecoveryPath>,
}

impl Lead {
    /// Cases in which no path is blamed are all alike.
    pub fn of(case: &CaseReport, findings: &[&Finding]) -> Self {
        let Some(finding) = most_important(findings).filter(|it| it.recovery_path().is_some()) else {
            return Self::default();
        };
        let mut of_step = findings.iter().filter(|it| it.step == finding.step);
        let has_why = !words::has_no_known_cause(finding) || of_step.any(|it| words::names_cause(it));
        let dimension = case.dimension.filter(|_| has_why);
        Self {
            has_failed_job: finding.kind == Kind::NotReturned
                || matches!(finding.insight, Some(Insight::FailedImport { .. })),
            lacks_why: !has_why,
            is_no_simple_scenario: dimension.is_none(),
            dimension,
            path: finding.recovery_path(),
        }
    }
}

/// Counts the causes that each recovery path has had so far, so that the paths can take turns in the list.
#[derive(Default)]
pub(super) struct TurnsByRow(BTreeMap<Option<RecoveryPath>, usize>);

impl TurnsByRow {
    pub fn take(&mut self, lead: Lead) -> usize {
        let count = self.0.entry(lead.path).or_default();
        *count += 1;
        *count
    }
}

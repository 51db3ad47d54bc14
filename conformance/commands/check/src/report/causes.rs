//! Groups failing cases by root cause, in the order in which to fix them: wrong data first, then by the number of cases that a
//! fix would make pass.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use lookback_command::counted;
use schemars::JsonSchema;
use serde::Serialize;

use super::{CaseReport, Report};
use crate::expectations::known::mask_volatile;
use crate::run::Verdict;
use crate::tier::Tier;
use crate::tier::finding::{self, Finding};

/// The failing cases whose most important difference is the same.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct Cause {
    /// The tier of that difference.
    pub tier: Tier,
    /// The difference in words.
    pub title: String,
    /// The ids of the cases. Each failing case belongs to one cause.
    pub cases: Vec<String>,
    /// How many of them show no other difference.
    pub gained: usize,
}

impl Cause {
    /// Describes how many cases have this cause, as in `12 cases; this fix alone repairs 9`.
    pub fn count_summary(&self) -> String {
        let cases = counted(self.cases.len(), "case");
        match self.gained {
            gained if gained == self.cases.len() => cases,
            0 => format!("{cases}, with other differences too"),
            gained => format!("{cases}; this fix alone repairs {gained}"),
        }
    }
}

/// Groups the failing cases by their most severe difference. The groups are in the order in which to fix them.
pub fn group_failures<'a>(cases: impl IntoIterator<Item = &'a CaseReport>) -> Vec<Cause> {
    group_by(cases, |case| {
        case.failure.iter().flat_map(finding::all).collect()
    })
}

/// A lower rank is more important: first by severity, then items from a backup, export or import before those of a live table.
fn rank(finding: &Finding<'_>) -> Option<(Tier, bool)> {
    Some((finding.tier()?, finding.recovery_path().is_none()))
}

/// The finding that decides the cause.
pub(super) fn most_important<'f, 'a>(findings: &'f [Finding<'a>]) -> Option<&'f Finding<'a>> {
    let judged = findings.iter().filter(|it| it.tier().is_some());
    judged.min_by_key(|it| rank(it)).or(findings.first())
}

/// Like [`group_failures`], by the chosen findings of each case.
pub(super) fn group_by<'a>(
    cases: impl IntoIterator<Item = &'a CaseReport>,
    findings_of: impl Fn(&'a CaseReport) -> Vec<Finding<'a>>,
) -> Vec<Cause> {
    let mut groups = BTreeMap::new();
    for case in cases {
        let findings = findings_of(case).into_iter();
        let ranked_titles =
            findings.filter_map(|it| Some((rank(&it)?, mask_volatile(&it.cause()))));
        let ranked_titles: Vec<_> = ranked_titles.collect();
        let Some((rank, title)) = ranked_titles.iter().min_by_key(|(rank, _)| *rank) else {
            continue;
        };
        let cause = groups
            .entry((*rank, title.clone()))
            .or_insert_with(|| Cause {
                tier: rank.0,
                title: title.clone(),
                cases: Vec::new(),
                gained: 0,
            });
        cause.cases.push(case.id.clone());
        // `gained` counts the cases that fixing this cause alone would make pass. If items are missing because a request
        // failed, their title ends with the title of that error, so `ends_with` counts the two as one difference.
        cause.gained += usize::from(
            ranked_titles
                .iter()
                .all(|(_, other_title)| title.ends_with(other_title)),
        );
    }
    let mut groups: Vec<_> = groups.into_iter().collect();
    groups.sort_by_key(|((rank, _), it)| (*rank, Reverse((it.gained, it.cases.len()))));
    groups.into_iter().map(|(_, cause)| cause).collect()
}

/// All cases of a report: the failing ones in the order of their causes, where a known failure that has changed counts
/// by what is new, then the others by id.
pub(super) fn cases_in_fix_order(report: &Report) -> Vec<&CaseReport> {
    let ids = group_by(&report.cases, CaseReport::new_findings)
        .into_iter()
        .flat_map(|cause| cause.cases);
    let positions: BTreeMap<String, usize> = ids.zip(0..).collect();
    let mut cases: Vec<&CaseReport> = report.cases.iter().collect();
    cases.sort_by_key(|case| positions.get(&case.id).copied().unwrap_or(usize::MAX));
    cases
}

/// Counts the failing cases by their most severe difference, as in `3 data, 5 behaviour`. Excludes cases whose expected behaviour
/// is only weakly supported by documentation or observation.
pub(super) fn failure_counts_by_tier(report: &Report) -> String {
    let well_supported = report.cases.iter().filter(|case| !case.strength.is_weak());
    let tiers: Vec<Tier> = well_supported.filter_map(CaseReport::tier).collect();
    let counts = tiers.iter().collect::<BTreeSet<_>>().into_iter();
    let counts = counts.map(|tier| {
        format!(
            "{} {}",
            tiers.iter().filter(|it| *it == tier).count(),
            tier.word()
        )
    });
    counts.collect::<Vec<_>>().join(", ")
}

/// Groups cases for review with `lookback triage`: failures by cause, then the other cases by verdict and reason. Each group
/// comes with its title.
pub fn triage_groups<'a>(cases: &[&'a CaseReport]) -> VecDeque<(String, Vec<&'a CaseReport>)> {
    let mut ungrouped: BTreeMap<&String, &CaseReport> =
        cases.iter().map(|case| (&case.id, *case)).collect();
    let mut groups = VecDeque::new();
    let causes = group_by(cases.iter().copied(), CaseReport::new_findings);
    for cause in &causes {
        let members = cause.cases.iter().filter_map(|id| ungrouped.remove(id));
        groups.push_back((
            format!("{}: {}", cause.tier.word(), cause.title),
            members.collect(),
        ));
    }
    let mut groups_by_verdict: BTreeMap<String, Vec<&CaseReport>> = BTreeMap::new();
    for case in ungrouped.into_values() {
        let title = match (case.verdict, &case.reason) {
            (Verdict::Pass, _) => "passes now".to_owned(),
            (verdict, Some(reason)) => format!("{}: {reason}", verdict.word()),
            (verdict, None) => verdict.word().to_owned(),
        };
        groups_by_verdict.entry(title).or_default().push(case);
    }
    groups.extend(groups_by_verdict);
    groups
}

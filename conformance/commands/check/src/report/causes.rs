//! Groups failing cases by *cause*, the symptom that they share, in the order in which to fix them: wrong data first,
//! alternating between the recovery paths, then by the number of cases that a fix would repair. Weak evidence comes
//! last.

mod order;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use lookback_command::counted;
use lookback_findings::finding::{Finding, Tier, mask_volatile};
use lookback_findings::words;
use lookback_runner::run::Verdict;
use schemars::JsonSchema;
use serde::Serialize;

use super::{CaseReport, Report};
pub(super) use order::size;
use order::{Lead, TurnsByRow};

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
    /// Whether nothing but wrong items is known of it, which several defects may have in common.
    #[serde(skip)]
    is_symptom: bool,
    /// Whether all its cases rest on weak evidence.
    #[serde(skip)]
    pub(super) is_weak: bool,
    /// That of its best example.
    #[serde(skip)]
    lead: Lead,
}

impl Cause {
    /// Describes how many cases have this cause, as in `12 cases; this fix alone repairs at least 9`.
    pub(crate) fn count_summary(&self) -> String {
        let cases = counted(self.cases.len(), "case");
        match self.gained {
            _ if self.is_symptom && self.cases.len() > 1 => {
                format!("{cases}, perhaps for several reasons")
            }
            gained if gained == self.cases.len() => cases,
            0 => format!("{cases}, with other differences too"),
            gained => format!("{cases}; this fix alone repairs at least {gained}"),
        }
    }
}

/// Groups the failing cases by their most severe difference. The groups are in the order in which to fix them.
pub fn of(cases: &[CaseReport]) -> Vec<Cause> {
    group_by(cases, CaseReport::findings)
}

/// A lower rank is more important: first by severity, then items from a backup, export or import before those of a live
/// table.
type Rank = (Tier, bool);

fn rank(finding: &Finding) -> Option<Rank> {
    Some((finding.tier()?, finding.recovery_path().is_none()))
}

/// The finding that decides the cause.
pub(super) fn most_important<'a>(findings: &[&'a Finding]) -> Option<&'a Finding> {
    let judged = findings.iter().filter(|it| it.tier().is_some());
    judged.min_by_key(|it| rank(it)).or(findings.first()).copied()
}

/// Like [`of`], by the chosen findings of each case.
pub(super) fn group_by<'a>(
    cases: impl IntoIterator<Item = &'a CaseReport>,
    findings_of: impl Fn(&'a CaseReport) -> Vec<&'a Finding>,
) -> Vec<Cause> {
    let mut groups = BTreeMap::new();
    for case in cases {
        let mut findings = findings_of(case);
        // A finding with an insight (an explanation of many wrong items) stands for the other findings of its step.
        let explained = Vec::from_iter(findings.iter().copied().filter(|it| it.insight.is_some()));
        findings.retain(|it| {
            it.insight.is_some() || !explained.iter().any(|by| (&by.step, by.blamed) == (&it.step, it.blamed))
        });
        let is_symptom = most_important(&findings).is_some_and(words::has_no_known_cause);
        let lead = Lead::of(case, &findings);
        let findings = findings.into_iter();
        let ranked_titles = findings.filter_map(|it| Some((rank(it)?, mask_volatile(&words::cause(it)))));
        let ranked_titles: Vec<_> = ranked_titles.collect();
        let Some((rank, title)) = ranked_titles.iter().min_by_key(|(rank, _)| *rank) else {
            continue;
        };
        let cause = groups.entry((*rank, title.clone())).or_insert_with(|| Cause {
            tier: rank.0,
            title: title.clone(),
            cases: Vec::new(),
            gained: 0,
            is_symptom,
            is_weak: true,
            lead,
        });
        let position = match lead < cause.lead {
            true => 0,
            false => cause.cases.len(),
        };
        cause.lead = cause.lead.min(lead);
        cause.is_weak &= case.is_weak();
        cause.cases.insert(position, case.id.clone());
        // `gained` counts the cases that fixing this cause alone would make pass. If items are missing because a
        // request failed, their title ends with the title of that error, so `ends_with` counts the two as one
        // difference.
        cause.gained += usize::from(ranked_titles.iter().all(|(_, other_title)| title.ends_with(other_title)));
    }
    in_fix_order(groups.into_iter().collect())
}

/// Sorts causes, each of which comes with its [`rank`] and its title.
fn in_fix_order(mut groups: Vec<((Rank, String), Cause)>) -> Vec<Cause> {
    groups.sort_by_key(|((rank, _), it)| (it.is_weak, *rank, it.lead, Reverse((it.gained, it.cases.len()))));
    let mut turns = TurnsByRow::default();
    let mut causes = Vec::from_iter(groups.into_iter().map(|(_, it)| {
        let turn = (it.tier == Tier::Data).then(|| turns.take(it.lead));
        (turn, it)
    }));
    causes.sort_by_key(|(turn, it)| (it.is_weak, it.tier, *turn));
    causes.into_iter().map(|(_, cause)| cause).collect()
}

/// All cases of a report: the failing ones in the order of their causes, where a known failure that has changed counts
/// by what is new, then the others by id.
pub(crate) fn cases_in_fix_order(report: &Report) -> Vec<&CaseReport> {
    let ids = group_by(&report.cases, CaseReport::new_findings).into_iter().flat_map(|cause| cause.cases);
    let positions: BTreeMap<String, usize> = ids.zip(0..).collect();
    let mut cases: Vec<&CaseReport> = report.cases.iter().collect();
    cases.sort_by_key(|case| positions.get(&case.id).copied().unwrap_or(usize::MAX));
    cases
}

/// Counts the failing cases by their most severe difference, as in `3 data, 5 behaviour`. Excludes cases whose expected
/// behaviour is only weakly supported by documentation or observation.
pub(super) fn failure_counts_by_tier(report: &Report) -> String {
    let well_supported = report.cases.iter().filter(|case| !case.is_weak());
    let tiers: Vec<Tier> = well_supported.filter_map(CaseReport::tier).collect();
    let counts = tiers.iter().collect::<BTreeSet<_>>().into_iter();
    let counts = counts.map(|tier| format!("{} {}", tiers.iter().filter(|it| *it == tier).count(), tier.word()));
    counts.collect::<Vec<_>>().join(", ")
}

/// Groups cases for review with `lookback triage`: failures by cause, then the other cases by verdict and reason. Each
/// group comes with its title.
pub(crate) fn for_triage<'a>(cases: &[&'a CaseReport]) -> VecDeque<(String, Vec<&'a CaseReport>)> {
    let mut ungrouped: BTreeMap<&String, &CaseReport> = cases.iter().map(|case| (&case.id, *case)).collect();
    let mut groups = VecDeque::new();
    let causes = group_by(cases.iter().copied(), CaseReport::new_findings);
    for cause in &causes {
        let fields = cause.cases.iter().filter_map(|id| ungrouped.remove(id));
        groups.push_back((format!("{}: {}", cause.tier.word(), cause.title), fields.collect()));
    }
    let mut groups_by_verdict: BTreeMap<String, Vec<&CaseReport>> = BTreeMap::new();
    for case in ungrouped.into_values() {
        let title = match (case.verdict, case.why()) {
            (Verdict::Pass, _) => "passes now".to_owned(),
            (verdict, Some(reason)) => format!("{}: {reason}", verdict.label()),
            (verdict, None) => verdict.label().to_owned(),
        };
        groups_by_verdict.entry(title).or_default().push(case);
    }
    groups.extend(groups_by_verdict);
    groups
}

//! `lookback compare`: the changes between two runs of the same target.
//!
//! Both need the same `--tier`. A new difference in the data makes a case worse even if it did not pass before. Missing
//! a short-lived status such as CREATING is no change, because that depends on latency.

use std::collections::BTreeMap;

use lookback_command::counted;
use lookback_findings::finding::Tier;
use lookback_gate::evidence::Evidence;
use lookback_gate::outcome::{FAILED, NOT_JUDGED};
use lookback_runner::run::Verdict;
use lookback_stored_files::expectations::KnownDifferences;

use super::{CaseReport, Figures, Outcome, Report};

/// A case whose verdict changed, that still fails but has a new data difference, or that only one run has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CaseChange {
    pub id: String,
    pub title: String,
    /// The verdict in the earlier run; `None` if that run did not include the case.
    pub from: Option<Verdict>,
    /// The verdict in the later run; `None` if that run did not include the case.
    pub to: Option<Verdict>,
}

impl CaseChange {
    /// Whether this is a regression: a pass became a failure or unsupported, or a failing case has a new data
    /// difference. An indeterminate or omitted case is not one.
    pub fn is_loss(&self) -> bool {
        matches!(
            (self.from, self.to),
            (Some(Verdict::Pass), Some(Verdict::Fail | Verdict::Unsupported))
                | (Some(Verdict::Fail), Some(Verdict::Fail))
        )
    }

    /// Whether the case got worse in the run `now`: it is a regression, or has wrong data and was not judged before. A
    /// new feature may start with failures, but wrong items are worse than no feature.
    pub(super) fn is_worse(&self, now: &Report) -> bool {
        let has_wrong_data = |case: &CaseReport| case.id == self.id && case.tier() == Some(Tier::Data);
        self.is_loss()
            || (self.from.is_some_and(is_unjudged)
                && self.to == Some(Verdict::Fail)
                && now.cases.iter().any(has_wrong_data))
    }

    /// Whether the case passes now and did not before.
    pub(crate) fn is_gain(&self) -> bool {
        self.to == Some(Verdict::Pass) && self.from.is_some()
    }
}

/// The cases whose results changed between two runs, sorted by id.
pub fn between(before: &Report, now: &Report) -> Vec<CaseChange> {
    let mut cases: BTreeMap<&str, (Option<&CaseReport>, Option<&CaseReport>)> = BTreeMap::new();
    for case in &before.cases {
        cases.entry(&case.id).or_default().0 = Some(case);
    }
    for case in &now.cases {
        cases.entry(&case.id).or_default().1 = Some(case);
    }
    let changes = cases.into_iter().filter_map(|(id, (from, to))| {
        let title = to.or(from).map(|case| case.title.clone());
        // Latency decides whether a case misses a short-lived status such as CREATING, so that is no change in the
        // service.
        let mut reasons = from.into_iter().chain(to).filter_map(|case| case.reason.as_ref());
        // Wrong data is a change all the same.
        if from.and(to).is_some()
            && to.and_then(CaseReport::tier) != Some(Tier::Data)
            && reasons.any(|reason| reason.kind.depends_on_timing())
        {
            return None;
        }
        let is_worse = from.zip(to).is_some_and(|(from, to)| has_new_data_difference(from, to));
        let (from, to) = (from.map(|case| case.verdict), to.map(|case| case.verdict));
        (from != to || is_worse).then(|| CaseChange { id: id.to_owned(), title: title.unwrap_or_default(), from, to })
    });
    changes.collect()
}

/// Whether a failing case has a difference in its data that it did not have before.
fn has_new_data_difference(before: &CaseReport, now: &CaseReport) -> bool {
    let differences = |case: &CaseReport| case.failure.as_ref().map(KnownDifferences::of);
    differences(before)
        .zip(differences(now))
        .is_some_and(|(before, now)| now.not_covered_by(&before).any(|it| it.tier == Some(Tier::Data)))
}

/// The verdict counts of both runs over the cases that they have in common.
pub(super) fn common_figures(before: &Report, now: &Report) -> (Figures, Figures) {
    let earlier = BTreeMap::from_iter(before.cases.iter().map(|it| (&it.id, it)));
    let common = now.cases.iter().filter(|it| earlier.contains_key(&it.id));
    let as_before = common.clone().filter_map(|it| earlier.get(&it.id).copied());
    (Figures::of(as_before), Figures::of(common))
}

/// Whether a case has neither passed nor failed.
fn is_unjudged(verdict: Verdict) -> bool {
    !matches!(verdict, Verdict::Pass | Verdict::Fail)
}

/// The outcome of a comparison. It fails on a regression, or on wrong data in a case that was not judged before. It is
/// inconclusive if an earlier pass is now indeterminate, unspecified or pending, or if no case of both runs passed or
/// failed in the later one. Cases that only one run has are ignored.
pub fn outcome_between(before: &Report, now: &Report) -> Outcome {
    let changes = between(before, now);
    let regressions = changes.iter().filter(|change| change.is_loss()).count();
    let now_unjudged = changes
        .iter()
        .filter(|change| change.from == Some(Verdict::Pass) && change.to.is_some_and(is_unjudged) && !change.is_loss())
        .count();
    let newly_wrong = changes.iter().filter(|change| change.is_worse(now)).count() - regressions;
    let (_, common) = common_figures(before, now);
    let mut evidence = Evidence::default();
    evidence.add_judged("the two reports", true);
    let success = format!("nothing is worse in {}", counted(common.cases, "common case"));
    let mut outcome = Outcome::decided(evidence, &success);
    let cases = |count| counted(count, "case");
    if regressions > 0 {
        outcome = outcome.and(FAILED, &format!("{} got worse", cases(regressions)));
    }
    if newly_wrong > 0 {
        let text = format!("wrong data in {} without a verdict before", cases(newly_wrong));
        outcome = outcome.and(FAILED, &text);
    }
    if now_unjudged > 0 {
        let text = format!("not judged: {} that passed before", cases(now_unjudged));
        outcome = outcome.and(NOT_JUDGED, &text);
    }
    if common.attempted == 0 {
        let text = match regressions + now_unjudged {
            0 => "nothing was compared: no common case passed or failed in the later run",
            _ => "no common case passed or failed in the later run",
        };
        outcome = outcome.and(NOT_JUDGED, text);
    }
    outcome
}

/// The changes as text: regressions, new passes, other changes, and totals.
pub fn render(before: &Report, now: &Report) -> String {
    let changes = between(before, now);
    let mut lines = Vec::new();
    let mut section = |name: &str, entries: Vec<&CaseChange>| {
        if !entries.is_empty() {
            lines.push(format!("{name} ({})", entries.len()));
            lines.extend(entries.iter().map(|change| {
                let verdict_name = |verdict: Option<Verdict>| verdict.map_or("not run", Verdict::label);
                format!(
                    "  {}: {} -> {}  {}",
                    change.id,
                    verdict_name(change.from),
                    verdict_name(change.to),
                    change.title
                )
            }));
        }
    };
    let [worse, gained] = worse_and_gained(&changes, now);
    let (regressions, wrong_data) = worse.into_iter().partition(|change| change.from == Some(Verdict::Pass));
    section("new difference in the data", wrong_data);
    section("no longer passes", regressions);
    section("passes now", gained);
    let others = changes.iter().filter(|change| !change.is_worse(now) && !change.is_gain());
    let in_both = others.filter(|it| it.from.is_some() && it.to.is_some());
    section("another verdict", in_both.collect());
    if let count @ 1.. = changes.iter().filter(|it| it.from.is_none()).count() {
        lines.push(format!("new cases: {count}"));
    }
    if let count @ 1.. = changes.iter().filter(|it| it.to.is_none()).count() {
        lines.push(format!("cases that were not run this time: {count}"));
    }
    let (before, now) = common_figures(before, now);
    lines.push(format!(
        "{}: divergence {:.1} % -> {:.1} %, coverage {:.1} % -> {:.1} %",
        counted(now.cases, "common case"),
        before.divergence * 100.0,
        now.divergence * 100.0,
        before.coverage * 100.0,
        now.coverage * 100.0
    ));
    lines.push(String::new());
    lines.join("\n")
}

/// The cases that got worse, and those that pass now.
pub(super) fn worse_and_gained<'a>(changes: &'a [CaseChange], now: &Report) -> [Vec<&'a CaseChange>; 2] {
    let worse = changes.iter().filter(|change| change.is_worse(now));
    let gained = changes.iter().filter(|change| change.is_gain());
    [worse.collect(), gained.collect()]
}

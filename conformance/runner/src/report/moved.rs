//! The changes between two runs of the same target.

use std::collections::BTreeMap;

use super::outcome::{FAILED, NOT_JUDGED};
use super::terminal::counted;
use super::{CaseReport, Figures, Outcome, Report};
use crate::expectations::KnownDifferences;
use crate::run::Verdict;
use crate::run::verdict::MISSED;
use crate::tier::Tier;

#[allow(deprecated)]
pub use crate::compat::Move;

/// A case whose verdict changed, that still fails but has a new data difference, or that only one run has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CaseChange {
    /// The case.
    pub id: String,
    /// The title of the case.
    pub title: String,
    /// The verdict before.
    pub from: Option<Verdict>,
    /// The verdict now.
    pub to: Option<Verdict>,
}

impl CaseChange {
    /// Whether this is a regression. An indeterminate or omitted case is not one.
    pub fn is_loss(&self) -> bool {
        matches!(
            (self.from, self.to),
            (
                Some(Verdict::Pass),
                Some(Verdict::Fail | Verdict::Unsupported)
            ) | (Some(Verdict::Fail), Some(Verdict::Fail))
        )
    }

    /// Whether the case passes now and did not before.
    pub fn is_gain(&self) -> bool {
        self.to == Some(Verdict::Pass) && self.from.is_some()
    }
}

/// Every changed case, sorted by id.
pub fn moves(before: &Report, now: &Report) -> Vec<CaseChange> {
    let mut cases: BTreeMap<&str, (Option<&CaseReport>, Option<&CaseReport>)> = BTreeMap::new();
    for case in &before.cases {
        cases.entry(&case.id).or_default().0 = Some(case);
    }
    for case in &now.cases {
        cases.entry(&case.id).or_default().1 = Some(case);
    }
    let moved = cases.into_iter().filter_map(|(id, (from, to))| {
        let title = to.or(from).map(|case| case.title.clone());
        // Latency decides whether a transient status is missed, so that is no change of the service.
        let mut reasons = from
            .into_iter()
            .chain(to)
            .filter_map(|case| case.reason.as_ref());
        if from.and(to).is_some() && reasons.any(|reason| reason.starts_with(MISSED)) {
            return None;
        }
        let is_worse = from.zip(to).is_some_and(|(from, to)| loses_more(from, to));
        let (from, to) = (from.map(|case| case.verdict), to.map(|case| case.verdict));
        (from != to || is_worse).then(|| CaseChange {
            id: id.to_owned(),
            title: title.unwrap_or_default(),
            from,
            to,
        })
    });
    moved.collect()
}

/// Whether a failing case has a difference in its data that it did not have before.
fn loses_more(before: &CaseReport, now: &CaseReport) -> bool {
    let known = |case: &CaseReport| case.failure.as_ref().map(KnownDifferences::of);
    known(before)
        .zip(known(now))
        .is_some_and(|(before, now)| now.beyond(&before).any(|it| it.tier == Some(Tier::Data)))
}

/// The cases that both runs have, as they were and as they are.
fn common<'a>(before: &'a Report, now: &'a Report) -> Vec<(&'a CaseReport, &'a CaseReport)> {
    let earlier: BTreeMap<_, _> = before.cases.iter().map(|case| (&case.id, case)).collect();
    now.cases
        .iter()
        .filter_map(|case| Some((*earlier.get(&case.id)?, case)))
        .collect()
}

/// The figures of both runs over the cases that they have in common.
pub(super) fn figures(before: &Report, now: &Report) -> (Figures, Figures) {
    let (before, now): (Vec<_>, Vec<_>) = common(before, now).into_iter().unzip();
    (Figures::of(before), Figures::of(now))
}

/// The outcome of a comparison. It passes only if something was compared and every earlier pass was checked again.
pub fn outcome(before: &Report, now: &Report) -> Outcome {
    let moves = moves(before, now);
    let losses = moves.iter().filter(|one| one.is_loss()).count();
    let unjudged = moves
        .iter()
        .filter(|one| (one.from, one.to) == (Some(Verdict::Pass), Some(Verdict::Indeterminate)))
        .count();
    // A new feature may start with failures, but wrong items are worse than no feature.
    let newly_wrong = common(before, now)
        .into_iter()
        .filter(|(before, now)| {
            matches!(
                before.verdict,
                Verdict::Unsupported | Verdict::Indeterminate
            ) && now.verdict == Verdict::Fail
                && now.failure.as_ref().map(Tier::of_failure) == Some(Tier::Data)
        })
        .count();
    let (_, common) = figures(before, now);
    Outcome::good(&format!(
        "nothing is worse in {}",
        counted(common.cases, "common case")
    ))
    .and_if(
        losses > 0,
        FAILED,
        &format!("{} got worse", counted(losses, "case")),
    )
    .and_if(
        newly_wrong > 0,
        FAILED,
        &format!(
            "wrong data in {} without a verdict before",
            counted(newly_wrong, "case")
        ),
    )
    .and_if(
        unjudged > 0,
        NOT_JUDGED,
        &format!(
            "no verdict for {} that passed before",
            counted(unjudged, "case")
        ),
    )
    .and_if(
        common.attempted == 0,
        NOT_JUDGED,
        "nothing was compared: no common case passed or failed",
    )
}

/// The changes as text: regressions, new passes, other changes, and totals.
pub fn text(before: &Report, now: &Report) -> String {
    let moves = moves(before, now);
    let mut lines = Vec::new();
    let mut section = |name: &str, chosen: Vec<&CaseChange>| {
        if !chosen.is_empty() {
            lines.push(format!("{name} ({})", chosen.len()));
            lines.extend(chosen.iter().map(|one| {
                let word = |verdict: Option<Verdict>| verdict.map_or("not run", Verdict::word);
                format!(
                    "  {}: {} -> {}  {}",
                    one.id,
                    word(one.from),
                    word(one.to),
                    one.title
                )
            }));
        }
    };
    let (worse, losses) = moves
        .iter()
        .filter(|one| one.is_loss())
        .partition(|one| one.from == one.to);
    section("new difference in the data", worse);
    section("no longer passes", losses);
    section(
        "passes now",
        moves.iter().filter(|one| one.is_gain()).collect(),
    );
    let others: Vec<&CaseChange> = moves
        .iter()
        .filter(|one| !one.is_loss() && !one.is_gain())
        .collect();
    let both = |one: &&&CaseChange| one.from.is_some() && one.to.is_some();
    let changed: Vec<&CaseChange> = others.iter().filter(both).copied().collect();
    section("another verdict", changed);
    let only = |now: bool| {
        others
            .iter()
            .filter(|one| one.to.is_some() == now && one.from.is_some() != now)
            .count()
    };
    for (count, words) in [
        (only(true), "new cases"),
        (only(false), "cases that were not run this time"),
    ] {
        if count > 0 {
            lines.push(format!("{words}: {count}"));
        }
    }
    let (before, now) = figures(before, now);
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

//! The cases that need attention as stories: the plainest case of each cause, and the worst cause first.

use std::collections::{BTreeMap, BTreeSet};

use lookback_cases::story;
use lookback_command::counted;
use lookback_gate::story::{Severity, Story, plain};

use super::case::label;
use crate::case::paths::is_data_case_id;
use crate::finding::{Finding, Kind, Tier};
use crate::report::{JudgedCase, causes};

/// The most important new finding of a case. Where no items came back, the response that has prevented them says more.
fn lead(case: &JudgedCase) -> Option<Finding> {
    let findings = case.new_findings();
    let worst = causes::most_important(&findings)?;
    let main_step = &case.failure.as_ref()?.first()?.step;
    let is_blocking = |it: &&Finding| it.step == *main_step && it.tier() > Some(Tier::Data);
    let blocking = findings
        .iter()
        .copied()
        .find(is_blocking)
        .filter(|_| worst.kind == Kind::NotReturned);
    let finding = blocking.unwrap_or(worst);
    Some(Finding {
        printed: case.printed_at(finding).to_vec(),
        ..finding.clone()
    })
}

/// Whether the clause of a case is about this finding, and not about one that the case would have made later.
fn breaks_clause(case: &JudgedCase, finding: &Finding) -> bool {
    let statement = case.statement.to_lowercase();
    let mentions = |word: &str| !word.is_empty() && statement.contains(&word.to_lowercase());
    let is_about_it = match finding.pointer().and_then(|it| it.rsplit('/').next()) {
        _ if finding.blamed.is_live_table() || !case.changes.is_empty() => false,
        _ if let Some(own) = &finding.clause => *own == case.clause,
        _ if finding.shows_wrong_items() => {
            finding.recovery_path().is_some() || !is_data_case_id(&case.id)
        }
        _ if finding.is_wrong_rejection() => mentions(finding.operation()),
        Some(field) => mentions(field) || mentions(finding.operation()),
        None => finding.step.is_listed() && !is_data_case_id(&case.id),
    };
    is_about_it && !statement.is_empty()
}

/// `count` cases have its cause.
pub(in crate::report) fn of_case(case: &JudgedCase, count: usize) -> Story {
    let finding = lead(case);
    let mut story = finding
        .as_ref()
        .map_or_else(|| Story::new(Severity::Field, &case.title), story::of);
    if let Some(finding) = &finding {
        story.severity =
            causes::most_important(&case.new_findings()).map_or(story.severity, story::severity);
        let counts = case
            .counts_of(finding)
            .map(|it| format!("; differences here: {it}"));
        if !case.changes.is_empty() {
            story.fact(
                "changed",
                &format!(
                    "the case was known to fail, but not in this way{}",
                    counts.unwrap_or_default()
                ),
            );
        }
        let others = case.new_findings().into_iter().filter(|it| {
            it.tier().is_some() && it.kind != Kind::NotReturned && it.step != finding.step
        });
        let others = BTreeSet::from_iter(others.map(story::title).filter(|it| *it != story.title));
        story.fact(
            "also",
            &Vec::from_iter(others.into_iter().take(2)).join("; "),
        );
        story.fact("case", &case.title);
    }
    story.fact("because", &plain::names(&case.why().unwrap_or_default()));
    story.fact(
        "known as",
        case.expected
            .as_deref()
            .filter(|_| case.changes.is_empty())
            .unwrap_or_default(),
    );
    // Where the right response is not known, the actual one is all that a case shows.
    if let (None, Some(last)) = (&finding, case.observed.last()) {
        story.fact("observed", &plain::text(&last.answer));
    }
    if finding.as_ref().is_some_and(|it| breaks_clause(case, it)) {
        story.fact(
            "promise",
            &format!(
                "{} ({}, {})",
                case.statement,
                case.clause,
                case.strength.words()
            ),
        );
    }
    story.command("repeat", &case.repeat);
    let others = (count > 1).then(|| format!(" (and {})", counted(count - 1, "more case")));
    story.title = format!(
        "{}  {}: {}{}",
        label(case),
        case.id,
        story.title,
        others.unwrap_or_default()
    );
    story
}

/// The failures, and then the cases that have no finding. A cause that keeps a path from being judged, in one of `blocked_ids`,
/// is among the worst.
pub(in crate::report) fn of(cases: &[&JudgedCase], blocked_ids: &[String]) -> [Vec<Story>; 2] {
    let (mut failures, mut repetitions, are_few) =
        (Vec::new(), Vec::new(), cases.len() <= super::FEW_CASES);
    let mut others = BTreeMap::from_iter(cases.iter().map(|it| (&it.id, *it)));
    for cause in causes::group_by(cases.iter().copied(), JudgedCase::new_findings) {
        let mut own = Vec::from_iter(cause.cases.iter().filter_map(|id| others.remove(id)));
        own.sort_by_cached_key(|it| causes::size(it));
        let Some((first, rest)) = own.split_first() else {
            continue;
        };
        let story = of_case(first, if are_few { 1 } else { own.len() });
        let blocks = cause.cases.iter().any(|id| blocked_ids.contains(id));
        failures.push((
            (
                !first.needs_attention(),
                cause.is_weak,
                if blocks {
                    Severity::WrongItems
                } else {
                    story.severity
                },
            ),
            story,
        ));
        repetitions.extend(rest.iter().filter(|_| are_few).map(|it| of_case(it, 1)));
    }
    failures.sort_by_key(|it| it.0);
    repetitions
        .iter_mut()
        .for_each(|it| it.is_repetition = true);
    let mut others = Vec::from_iter(others.into_values());
    others.sort_by_key(|it| it.verdict);
    let unjudged = others.chunk_by(|one, next| one.verdict == next.verdict && !are_few);
    [
        failures
            .into_iter()
            .map(|it| it.1)
            .chain(repetitions)
            .collect(),
        unjudged
            .filter_map(|all| Some(of_case(all.first()?, all.len())))
            .collect(),
    ]
}

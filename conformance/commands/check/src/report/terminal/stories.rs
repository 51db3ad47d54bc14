//! The cases that need attention as stories: the plainest case of each cause, and the worst cause first.

use std::collections::BTreeSet;

use lookback_cases::case::OWN;
use lookback_cases::story;
use lookback_command::counted;
use lookback_gate::story::{Severity, Story, plain};

use super::case::label;
use crate::finding::{Finding, Kind, Tier};
use crate::report::{JudgedCase, causes};

/// The most important new finding of a case. Where no items came back, the response that has prevented them says more.
fn lead(case: &JudgedCase) -> Option<Finding> {
    let findings = case.new_findings();
    let worst = causes::most_important(&findings)?;
    let main_step = &case.failure.as_ref()?.first()?.step;
    let is_blocking = |it: &&Finding| it.step == *main_step && it.tier() > Some(Tier::Data);
    let blocking = findings.iter().copied().find(is_blocking);
    let blocking = blocking.filter(|_| worst.kind == Kind::NotReturned);
    let mut finding = blocking.unwrap_or(worst).clone();
    finding.printed = case.printed_at(&finding).to_vec();
    Some(finding)
}

/// Whether the clause of a case is about this finding, and not about one that the case would have made later.
fn breaks_clause(case: &JudgedCase, finding: &Finding) -> bool {
    let statement = case.statement.to_lowercase();
    let mentions = |word: &str| !word.is_empty() && statement.contains(&word.to_lowercase());
    let is_about_it = match finding.pointer().and_then(|it| it.rsplit('/').next()) {
        _ if finding.blamed.is_live_table() || !case.changes.is_empty() => false,
        _ if let Some(own) = &finding.clause => *own == case.clause,
        _ if finding.shows_wrong_items() => {
            finding.recovery_path().is_some() || !case.kind().is_data_case()
        }
        // A case that `explore` has saved may cite the clause of its operation as a whole.
        _ if case.id.starts_with(OWN) => false,
        _ if finding.is_wrong_rejection() => mentions(finding.operation()),
        Some(field) => mentions(field) || mentions(finding.operation()),
        None => finding.step.is_listed() && !case.kind().is_data_case(),
    };
    is_about_it && !statement.is_empty()
}

fn of_failure(case: &JudgedCase, finding: &Finding) -> Story {
    let (mut story, mut others) = (story::of(finding), case.new_findings());
    story.severity = causes::most_important(&others).map_or(story.severity, story::severity);
    if !case.changes.is_empty() {
        let counts = case.counts_of(finding);
        let counts = counts.map_or(String::new(), |it| format!("; differences here: {it}"));
        story.fact(
            "changed",
            &format!("it was known to fail otherwise{counts}"),
        );
    }
    others.retain(|it| it.tier().is_some() && it.kind != Kind::NotReturned);
    let others = others.into_iter().filter(|it| it.step != finding.step);
    let others = BTreeSet::from_iter(others.map(story::title));
    let others = others.into_iter().filter(|it| *it != story.title);
    story.fact("also", &Vec::from_iter(others.take(2)).join("; "));
    let (statement, id, strength) = (&case.statement, &case.clause, case.strength.words());
    match breaks_clause(case, finding) {
        true => story.fact("promise", &format!("{statement} ({id}, {strength})")),
        false => story.fact("case", &case.title),
    }
    story
}

/// `count` cases have its cause.
pub(in crate::report) fn of_case(case: &JudgedCase, count: usize) -> Story {
    let failure = lead(case).map(|it| of_failure(case, &it));
    let mut story = failure.unwrap_or_else(|| Story::new(Severity::Field, &case.title));
    story.fact("because", &plain::names(&case.why().unwrap_or_default()));
    let known = case.expected.as_deref().filter(|_| case.changes.is_empty());
    story.fact("known as", known.unwrap_or_default());
    // Where the right response is not known, the actual one is all that a case shows.
    if let (None, Some(last)) = (&case.failure, case.observed.last()) {
        story.fact("observed", &plain::text(&last.answer));
    }
    story.command("repeat", &case.repeat);
    story.title = format!("{}  {}: {}", label(case), case.id, story.title);
    if count > 1 {
        story.title += &format!(" (and {})", counted(count - 1, "more case"));
    }
    story
}

/// The failures, and then the cases that have no finding. A cause that keeps a path from being judged, in one of `blocked_ids`,
/// is among the worst.
pub(in crate::report) fn of(cases: &[&JudgedCase], blocked_ids: &[String]) -> [Vec<Story>; 2] {
    let (mut failures, are_few) = (Vec::new(), cases.len() <= super::FEW_CASES);
    let mut others = Vec::from(cases);
    for cause in causes::group_by(cases.iter().copied(), JudgedCase::new_findings) {
        let mut own = Vec::from_iter(others.extract_if(.., |it| cause.cases.contains(&it.id)));
        own.sort_by_cached_key(|it| causes::size(it));
        let blocks = cause.cases.iter().any(|id| blocked_ids.contains(id));
        let count = if are_few { 1 } else { own.len() };
        for (index, case) in own.iter().step_by(count.max(1)).enumerate() {
            let mut story = of_case(case, count);
            story.is_repetition = index > 0;
            let severity = (!blocks).then_some(story.severity);
            let rank = (index > 0, !case.needs_attention(), cause.is_weak);
            failures.push(((rank, severity.unwrap_or(Severity::WrongItems)), story));
        }
    }
    failures.sort_by_key(|it| it.0);
    others.sort_by_key(|it| it.verdict);
    let unjudged = others.chunk_by(|one, next| one.verdict == next.verdict && !are_few);
    let unjudged = unjudged.filter_map(|all| Some(of_case(all.first()?, all.len())));
    let failures = failures.into_iter().map(|it| it.1);
    [failures.collect(), unjudged.collect()]
}

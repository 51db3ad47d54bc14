//! `check --failed`: says what has become of the failures in an earlier report.

use lookback_command::counted;
use lookback_findings::words;
use lookback_reproduce::replay::{ReplayListing, ReplayOutcome, Replayed};
use lookback_runner::run::Verdict;
use lookback_stored_files::expectations::KnownDifferences;

use crate::report::{CaseReport, Report};

/// What has become of one case. `None` if it was not a failure before, and does not fail now.
fn replayed(before: Option<&CaseReport>, now: &CaseReport) -> Option<Replayed> {
    let before = before.filter(|it| it.verdict != Verdict::Pass);
    let cause = now.failure.as_ref().and_then(|it| it.first()).map(words::cause);
    let (outcome, cause) = match (before, now.verdict) {
        (None, Verdict::Fail) => (ReplayOutcome::New, cause),
        (None, _) => return None,
        (Some(_), Verdict::Pass) => (ReplayOutcome::Passes, None),
        (Some(before), Verdict::Fail) if before.verdict != Verdict::Fail => (ReplayOutcome::FailsDifferently, cause),
        (Some(before), Verdict::Fail) => match new_cause(before, now) {
            Some(cause) => (ReplayOutcome::FailsDifferently, Some(cause)),
            None => (ReplayOutcome::StillFails, None),
        },
        (Some(_), _) => (ReplayOutcome::NotJudged, None),
    };
    Some(Replayed { name: now.id.clone(), outcome, cause })
}

/// The cause of a difference that the case did not have before. The report of an old release may not list them.
fn new_cause(before: &CaseReport, now: &CaseReport) -> Option<String> {
    let (known, findings) = (KnownDifferences::of(before.failure.as_ref()?), now.failure.as_ref()?);
    let mut counted = findings.counted().into_iter();
    let new = counted.find(|it| {
        let alone = KnownDifferences::of(&lookback_findings::finding::Findings(vec![(*it).clone()]));
        alone.not_covered_by(&known).next().is_some()
    });
    new.map(words::cause)
}

pub fn text(before: &Report, now: &Report) -> String {
    let earlier = |case: &CaseReport| before.cases.iter().find(|it| it.id == case.id);
    let cases = &Vec::from_iter(now.cases.iter().filter_map(|it| replayed(earlier(it), it)));
    let count = cases.iter().filter(|it| it.outcome != ReplayOutcome::New).count();
    let heading = &format!("--failed: {} run again", counted(count, "case"));
    format!("{}\n", ReplayListing { heading, cases })
}

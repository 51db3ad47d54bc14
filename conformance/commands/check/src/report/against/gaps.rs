//! Words what two builds of a service could not be compared in: cases that the change has not finished, paths that the baseline has
//! not tried, and steps that neither has reached.

use std::collections::{BTreeMap, BTreeSet};

use lookback_cases::baseline::CheckedRun;
use lookback_cases::case::Case;
use lookback_cases::finding::{RecoveryPath, mask_volatile};
use lookback_cases::program::Action;
use lookback_command::counted;
use lookback_engine::baseline::{RunPair, Suspect};
use lookback_gate::baseline::{BaselineStanding, Entry};

use super::Sources;
use crate::report::paths::coverage::has_only_right_data;
use crate::report::{CaseReport, Report};

/// How many reasons the entry about unreached steps gives.
const REASONS_MAX: usize = 10;

/// The number of steps, with each round of a loop.
fn step_count(steps: &[Action]) -> usize {
    let count = |step: &Action| match step {
        Action::Each(each) => 1 + each.rounds() * step_count(&each.steps),
        _ => 1,
    };
    steps.iter().map(count).sum()
}

impl Sources<'_> {
    /// `furthest` has the repetition of each case that the change has finished only then.
    pub(super) fn gaps(&self, command: &str, furthest: &Report) -> Vec<Entry> {
        let by_id = BTreeMap::from_iter(self.corpus.cases.iter().map(|it| (&it.id, it)));
        let cases = self.suspects.samples().filter_map(|pairs| {
            let case = by_id.get(&pairs.first()?.sample)?;
            case.unspecified.is_none().then_some((*case, pairs))
        });
        let cases = Vec::from_iter(cases);
        let mut entries = self.unfinished(&cases, command);
        entries.extend(self.untried_paths());

        entries.extend(unreached(&cases));
        if !furthest.cases.iter().any(CaseReport::is_judged) {
            let entry = Entry::new(BaselineStanding::Undecided, "no case has passed or failed");
            entries.push(self.listed(entry, Vec::new()));
        }
        entries
    }

    fn unfinished(&self, cases: &[(&Case, &[RunPair<CheckedRun>])], command: &str) -> Vec<Entry> {
        let (trial, mut groups) = (self.suspects.trial(), BTreeMap::<_, Vec<_>>::new());
        for (case, pairs) in cases {
            if let Some((standing, first)) = self.suspects.early_end(&case.id).zip(pairs.first()) {
                let ids = groups.entry((standing, mask_volatile(&first.change.why_ended())));
                ids.or_default().push(case.id.clone());
            }
        }
        let entries = groups.into_iter().map(|((standing, why), ids)| {
            let title = format!("the change is not judged where the baseline is: {why}");
            let mut entry = Entry::new(standing, title);
            let suspect = ids.first().cloned().map(Suspect::EarlyEnd);
            if let Some(suspect) = suspect.filter(|it| trial.has(it)) {
                entry.repeat = trial.needs_whole_run(&suspect).then(|| command.to_owned());
                entry = entry.with("evidence", trial.evidence(&suspect));
            }
            if standing == BaselineStanding::Undecided {
                entry = entry.with("accept", format!("--accept {}", ids.join(",")));
            }
            self.listed(entry, ids)
        });
        entries.collect()
    }

    /// The paths on which the change has wrong items, where the baseline has no result to compare. The baseline may well get
    /// them right: it was never asked for that path, or all that has come back on it is right.
    fn untried_paths(&self) -> Vec<Entry> {
        let pairs = self.suspects.samples().flatten();
        let baseline = Vec::from_iter(pairs.map(|it| &it.baseline.run.trail.calls));
        let is_tried = |path: RecoveryPath| {
            let mut operations = path.subject().operations.iter();
            operations.any(|it| baseline.iter().any(|calls| calls.has_sent(it)))
        };
        let may_be_right =
            |path| !is_tried(path) || has_only_right_data(self.corpus, self.of_baseline, path);
        let mut untried = BTreeMap::<_, BTreeSet<_>>::new();
        for sighting in self.suspects.sightings() {
            let id = sighting.sample;
            if sighting.standing == BaselineStanding::NewlyVisible
                && !self.suspects.rules.accepted.contains(id)
            {
                let findings = sighting.difference.defects.iter().map(|it| &it.finding);
                let wrong = findings.filter(|it| it.shows_wrong_items());
                let paths = wrong.filter_map(|it| it.recovery_path());
                for path in paths.filter(|it| may_be_right(*it)) {
                    untried.entry(path).or_default().insert(id.to_owned());
                }
            }
        }
        let entries = untried.into_iter().map(|(path, ids)| {
            let (name, ids) = (path.display_name(), Vec::from_iter(ids));
            let title = match is_tried(path) {
                true => "the change has wrong items, and the baseline, which got other requests, has none",
                false => "the change has wrong items, and no case got that far on the baseline",
            };
            let next = format!("compare more cases, with --case {}/", path.group());
            let entry = Entry::new(BaselineStanding::Undecided, format!("{name}: {title}"));
            let accept = format!("--accept {}", ids.join(","));
            self.listed(entry.with("next", next).with("accept", accept), ids)
        });
        entries.collect()
    }
}

/// Counts the steps that neither build has reached.
fn unreached(cases: &[(&Case, &[RunPair<CheckedRun>])]) -> Option<Entry> {
    let (mut reasons, mut total) = (BTreeMap::<_, Vec<_>>::new(), 0);
    for (case, pairs) in cases {
        let runs = pairs.iter().flat_map(|it| [&it.baseline, &it.change]);
        let checks = runs.flat_map(|it| it.results.checks.keys());
        let steps = checks.filter(|it| !it.is_incidental() && !it.position.is_empty());
        let reached = BTreeSet::from_iter(steps.map(|it| &it.position));
        let count = step_count(&case.steps).saturating_sub(reached.len());
        if let Some(first) = pairs.first().filter(|_| count > 0) {
            total += count;
            reasons
                .entry(mask_volatile(&first.change.why_ended()))
                .or_default()
                .push(&case.id);
        }
    }
    let case_count: usize = reasons.values().map(Vec::len).sum();
    let title = format!(
        "{} of {} that neither build has reached",
        counted(total, "step"),
        counted(case_count, "case")
    );
    let mut reasons = Vec::from_iter(reasons);
    reasons.sort_by_key(|(_, ids)| std::cmp::Reverse(ids.len()));
    let facts = reasons.iter().take(REASONS_MAX).filter_map(|(why, ids)| {
        Some((
            counted(ids.len(), "case"),
            format!("{why}, as in {}", ids.first()?),
        ))
    });
    let entry = Entry {
        facts: facts.collect(),
        ..Entry::new(BaselineStanding::LeftOut, title)
    };
    (total > 0).then_some(entry)
}

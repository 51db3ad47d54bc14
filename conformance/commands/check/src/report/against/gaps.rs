//! Reports where two builds of a service could not be compared: cases that the changed build has not finished, and
//! steps that neither build has reached.

use std::collections::{BTreeMap, BTreeSet};

use lookback_case_format::case::Case;
use lookback_case_format::program::Action;
use lookback_command::counted;
use lookback_engine::baseline::{RunPair, Suspect};
use lookback_findings::finding::mask_volatile;
use lookback_gate::baseline::{BaselineStanding, Entry};
use lookback_judge::baseline::CheckedRun;

use super::Sources;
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
    /// The entries for all gaps. `furthest` is the change's report, with complete repetitions in place of cut-off runs.
    pub(super) fn gaps(&self, command: &str, furthest: &Report) -> Vec<Entry> {
        let by_id = BTreeMap::from_iter(self.corpus.cases.iter().map(|it| (&it.id, it)));
        let cases = self.suspects.samples().filter_map(|pairs| {
            let case = by_id.get(&pairs.first()?.sample)?;
            case.unspecified.is_none().then_some((*case, pairs))
        });
        let cases = Vec::from_iter(cases);
        let mut entries = self.unfinished(&cases, command);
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
            reasons.entry(mask_volatile(&first.change.why_ended())).or_default().push(&case.id);
        }
    }
    let case_count: usize = reasons.values().map(Vec::len).sum();
    let title = format!("{} of {} that neither build has reached", counted(total, "step"), counted(case_count, "case"));
    let mut reasons = Vec::from_iter(reasons);
    reasons.sort_by_key(|(_, ids)| std::cmp::Reverse(ids.len()));
    let facts = reasons
        .iter()
        .take(REASONS_MAX)
        .filter_map(|(why, ids)| Some((counted(ids.len(), "case"), format!("{why}, as in {}", ids.first()?))));
    let entry = Entry { facts: facts.collect(), ..Entry::new(BaselineStanding::LeftOut, title) };
    (total > 0).then_some(entry)
}

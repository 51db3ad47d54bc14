//! Distinguishes a known loss of data whose size varies by chance from a loss that has grown or is gone.
//!
//! The expectations (the file of a service's known failures) record one run, say with 10 lost items. If the case loses
//! 14 and then 16, that is chance. If it loses the same 11 every time, or 54, 60 and 63, the loss has grown.
//!
//! So a case that differs from the expectations only in how much it loses runs up to five more times. It passes as
//! flaky once its runs differ, and the smallest growth is at most twice the *spread* (the largest growth minus the
//! smallest).

use lookback_findings::finding::Tier;
use lookback_runner::run::{CaseResult, TargetLost, Verdict};
use lookback_stored_files::expectations::changes::Change;
use lookback_stored_files::expectations::{Criteria, Standing};

use crate::Engine;
use crate::run::Ended;

/// How often such a case runs again.
const RECOUNTS: usize = 5;
/// A loss that varies has really grown only if its growth exceeds this many times the spread.
const SPREADS_MIN: u64 = 2;

/// How the wrong items of a run differ from the known ones.
#[derive(Debug, Default, PartialEq, Eq)]
struct Deviation {
    /// How many more wrong items there are, at places that already had some.
    excess: u64,
    /// The checksums of the wrong items at those places, where they are known.
    items: Vec<u32>,
    /// How many of the known differences are gone.
    gone_count: usize,
}

/// `None` if the run differs from the expectations in any other way.
fn deviation(criteria: &Criteria, run: &CaseResult) -> Option<Deviation> {
    let known = criteria.rules.known_differences(&run.id)?;
    let data_count = known.entries().filter(|it| it.tier == Some(Tier::Data)).count();
    let mut deviation = Deviation::default();
    let Some((_, changes)) = criteria.rules.compare_failure(run, criteria.tier_for(run)) else {
        deviation.gone_count = data_count;
        return (run.verdict == Verdict::Pass && data_count > 0).then_some(deviation);
    };
    for change in changes {
        match change {
            Change::New { position, counts } => {
                let counts = counts.filter(|it| it.before > 0)?;
                let finding = run.failure.as_ref()?.0.get(position)?;
                deviation.excess += counts.now.saturating_sub(counts.before);
                deviation.items.extend(finding.items.iter().map(|it| it.checksum));
            }
            Change::Gone { .. } => deviation.gone_count += 1,
        }
    }
    Some(deviation)
}

impl Engine {
    /// Marks the results that differ from their expectations only by chance, unless the run has failed anyway.
    pub(crate) async fn recount(&self, all: &mut [Ended<'_>]) -> Result<(), TargetLost> {
        let Some(criteria) = self.policy.expectations.as_ref().filter(|_| self.policy.repeats_often) else {
            return Ok(());
        };
        let mut unexpected = Vec::from_iter(all);
        unexpected.retain(|it| criteria.standing_of(&it.run.result) == Standing::Unexpected);
        if unexpected.iter().any(|it| deviation(criteria, &it.run.result).is_none()) {
            return Ok(());
        }
        unexpected.sort_by(|one, other| one.run.result.took_s.total_cmp(&other.run.result.took_s));
        for ended in unexpected {
            let mut runs = vec![ended.run.result.clone()];
            while !varies_by_chance(criteria, &runs) {
                if runs.len() > RECOUNTS || self.options.is_interrupted() {
                    return Ok(());
                }
                self.options.shared.note_second_run(Some(&ended.program.id));
                runs.push(self.run_extra(ended.program).await?);
                self.options.shared.note_second_run(None);
            }
            ended.run.result.check_log.loss_varies = true;
        }
        Ok(())
    }
}

/// Whether the runs of one case differ from the expectations only by chance.
fn varies_by_chance(criteria: &Criteria, runs: &[CaseResult]) -> bool {
    let deviations = runs.iter().map(|it| deviation(criteria, it));
    deviations.collect::<Option<Vec<_>>>().is_some_and(|it| are_of_chance(&it))
}

fn are_of_chance(deviations: &[Deviation]) -> bool {
    let excesses = || deviations.iter().map(|it| it.excess);
    let [least, most] = [excesses().min(), excesses().max()].map(Option::unwrap_or_default);
    let is_steady = deviations.iter().all(|it| Some(it) == deviations.first());
    !is_steady && least <= SPREADS_MIN * (most - least)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loss_counts_if_it_is_steady_or_far_beyond_its_spread() {
        for (excesses, is_of_chance) in
            [([1, 1, 1], false), ([2, 0, 3], true), ([4, 6, 9], true), ([44, 50, 53], false)]
        {
            let deviations = excesses.map(|excess| Deviation { excess, ..Deviation::default() });
            assert_eq!(are_of_chance(&deviations), is_of_chance, "{excesses:?}");
        }
    }

    #[test]
    fn one_more_item_counts_even_if_it_is_another_each_time() {
        let deviations = |excess| [7, 8].map(|item| Deviation { excess, items: vec![item], gone_count: 0 });
        assert!(!are_of_chance(&deviations(1)));
        assert!(are_of_chance(&deviations(0)));
    }
}

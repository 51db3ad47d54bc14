//! Scores a repetition of the whole run on both builds. The [trial](super) asks for one if a *suspect* (a result that
//! was worse on the changed build) did not recur when its test ran alone.
//!
//! For example, a service that leaks resources fails in different tests each time. So the score counts every new defect
//! that is at least as severe as the suspect, wherever it occurs.
//!
//! Each build is scored against the first runs, and not against the other build. Otherwise, even between equal builds,
//! the changed build could be the only wrong one in every second repetition, and the trial assumes at most one in four.

use lookback_findings::finding::Tier;
use lookback_gate::baseline::{Badness, BaselineStanding, Scope, Turn};
use lookback_judge::baseline::CheckResults;

use super::{RunPair, SampleRun, Sighting, Suspect, Suspects};

/// What is new in a repetition of the whole run.
#[derive(Default)]
pub(super) struct WholeRun {
    baseline: Tally,
    change: Tally,
}

#[derive(Default)]
struct Tally {
    /// The tier (severity) of each newly wrong check.
    tiers: Vec<Tier>,
    early_end_count: usize,
}

impl Tally {
    /// The score for a suspect of this `tier`, which is `None` if the suspect is an early end.
    fn badness(&self, tier: Option<Tier>) -> Badness {
        Badness::of_count(match tier {
            // Tiers are ordered from the most severe.
            Some(tier) => self.tiers.iter().filter(|it| **it <= tier).count(),
            None => self.early_end_count,
        })
    }
}

impl<R: SampleRun> Suspects<'_, R> {
    pub(super) fn count_in(&mut self, whole: &mut WholeRun, pair: &RunPair<R>) {
        self.note_losses(pair);
        let (baseline, change) = (&pair.baseline, &pair.change);
        self.count(&mut whole.baseline, &pair.sample, baseline, change);
        self.count(&mut whole.change, &pair.sample, change, baseline);
    }

    /// Adds to `tally` what `run` gets wrong beyond the baseline's first run of this sample.
    fn count(&self, tally: &mut Tally, sample: &str, run: &R, of_other_build: &R) {
        let first = self.pairs_of(sample).first().map(|it| &it.baseline);
        let (results, no_results) = (run.results(), CheckResults::default());
        let differences = match first {
            Some(first) => results.worse_than(first.results(), self.rules.tier),
            // The sample's first runs were dropped to save memory. `is_unexplained` still knows their defects.
            None => results.differences(&no_results, self.rules.tier),
        };
        let other = first.unwrap_or(of_other_build);
        for difference in differences {
            let sighting =
                self.weighed(Sighting { sample, standing: BaselineStanding::Worse, wrong: run, other, difference });
            if sighting.standing == BaselineStanding::Worse
                && self.is_unexplained(&sighting.suspect())
                && !self.accepts(&sighting)
            {
                tally.tiers.push(sighting.difference.tier);
            }
        }
        if run.is_behind(other)
            && self.is_unexplained(&Suspect::EarlyEnd(sample.to_owned()))
            && !self.accepts_early_end(sample)
        {
            tally.early_end_count += 1;
        }
    }

    /// Whether a wrong result is new: no dropped first run had it, and the trial does not repeat it alone.
    fn is_unexplained(&self, result: &Suspect) -> bool {
        let is_tried_alone = self.queue.has(result) && !self.trial().needs_whole_run(result);
        !is_tried_alone && !self.forgotten_defects.contains(result)
    }

    /// Gives the trial the scores of one repetition. `whole` is `None` if the repetition could not be judged.
    pub(super) fn note_whole_run(&mut self, turn: &Turn<Suspect>, whole: Option<&WholeRun>) {
        for suspect in &turn.suspects {
            let tier = self.queue.tier(suspect);
            let both = whole.map(|it| [it.baseline.badness(tier), it.change.badness(tier)]);
            self.queue.trial.note(suspect, Scope::WholeRun, both);
        }
    }
}

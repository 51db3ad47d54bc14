//! What the comparison of two builds keeps in order to rerun a difference: the [`Suspect`] itself, the runs that have raised it, and a
//! [`Recipe`] for every sample of the search. It also words a difference as an [`Entry`] of the report.
//!
//! The builds are the *change* and its *baseline*. A *sample* is a program or a saved case that runs on both, and a [`Discrepancy`] is a
//! result that only one of them gets wrong. `compare` creates the suspects and the recipes, and `repeat` reruns them.

use std::sync::{Arc, OnceLock};

use lookback_cases::finding::Tier;
use lookback_cases::knowledge;
use lookback_gate::baseline::{Charge, Entry, Standing};

use super::build::{Run, Sample};
use super::findings::Discrepancy;

const MS_PER_S: f64 = 1000.0;

/// A sample of the search, with its first run on each build.
pub(super) struct FirstRuns {
    pub sample: Sample,
    pub on_baseline: Run,
    pub on_change: Run,
}

/// Regenerates a sample for a rerun of the whole search. Only this is kept of a sample that has no suspect, which saves memory.
#[derive(Clone)]
pub(super) struct Recipe {
    /// The longest that the sample may wait for the service, in seconds, if that is not `--max-wait`.
    pub wait_s_max: Option<u64>,
    draw: Arc<dyn Fn() -> Sample + Send + Sync>,
}

impl Recipe {
    /// Each call of `draw` must return the same sample.
    pub fn new(draw: impl Fn() -> Sample + Send + Sync + 'static) -> Self {
        Self {
            wait_s_max: None,
            draw: Arc::new(draw),
        }
    }

    pub fn with_wait_s_max(self, wait_s_max: u64) -> Self {
        Self {
            wait_s_max: Some(wait_s_max),
            ..self
        }
    }

    pub fn sample(&self) -> Sample {
        (self.draw)()
    }
}

/// A result that was worse on the change once. The [trial](lookback_gate::baseline::Trial) decides from [reruns](super::repeat)
/// whether it is a regression or chance.
#[derive(Clone)]
pub(super) struct Suspect {
    pub discrepancy: Discrepancy,
    /// The sample and the runs that have raised it.
    pub first_runs: Arc<FirstRuns>,
    /// The position of that sample in the search.
    pub sample_number: usize,
    /// Caches the result of `sample()`. It is built lazily, because one defect can raise hundreds of suspects and only a few are rerun.
    cut_sample: OnceLock<Sample>,
}

impl Suspect {
    pub fn new(discrepancy: Discrepancy, sample_number: usize, first_runs: Arc<FirstRuns>) -> Self {
        Self {
            discrepancy,
            first_runs,
            sample_number,
            cut_sample: OnceLock::new(),
        }
    }

    /// The sample to rerun. It is truncated after the suspect's step. It stays whole for an early end, and for an incidental check,
    /// which the runner makes along the way and not in one particular step.
    pub fn sample(&self) -> &Sample {
        let last_step = match &self.discrepancy.check {
            Some(check) if !check.is_incidental() => self.discrepancy.step,
            _ => None,
        };
        self.cut_sample
            .get_or_init(|| self.first_runs.sample.up_to(last_step))
    }

    /// Estimates how long one rerun takes, so that cheap suspects can be rerun first. An item program is so fast that it counts as 0.
    pub fn cost_ms(&self) -> u64 {
        let step_count = match &self.first_runs.sample {
            Sample::Saved(program) | Sample::Recovery { program, .. } => program.steps.len(),
            Sample::Items(_) => return 0,
        };
        let Run::Case(on_change) = &self.first_runs.on_change else {
            return 0;
        };
        // A rerun ends at the suspect's step.
        let share_of_steps = match self.discrepancy.step {
            Some(step) => step as f64 / step_count as f64,
            None => 1.0,
        };
        (MS_PER_S * share_of_steps * on_change.run.took_s) as u64
    }

    /// The kind of failure, which determines how much evidence the trial needs.
    pub fn charge(&self) -> Charge {
        match (&self.discrepancy.check, self.discrepancy.tier) {
            (None, _) => Charge::NoVerdict,
            (_, Tier::Data) => Charge::Grave,
            _ => Charge::Defect,
        }
    }

    /// The report's entry for a suspect whose trial has ended with `standing`. `evidence` says how often it has recurred.
    pub fn entry(&self, standing: Standing, evidence: &str) -> Entry {
        let entry = self
            .discrepancy
            .entry(standing, &self.first_runs.sample)
            .with("evidence", evidence);
        // Standings are ordered worst first, so this means `Worse` or `Undecided`. For those, tell the user how to let the run pass.
        let keeps_from_passing = standing <= Standing::Undecided;
        if keeps_from_passing {
            entry.with("accept", format!("--accept {}", self.discrepancy.name))
        } else {
            entry
        }
    }
}

impl Discrepancy {
    /// The entry of the comparison for a discrepancy in this sample.
    pub(super) fn entry(&self, standing: Standing, sample: &Sample) -> Entry {
        let mut sides = self.sides.clone();
        // An improvement is computed as a discrepancy of the baseline against the change, so its two sides are reversed.
        if standing == Standing::Better {
            std::mem::swap(&mut sides.baseline, &mut sides.change);
        }
        let mut entry = Entry::new(standing, &self.title);
        entry.headline = Some(self.headline.clone());
        entry.sides = Some(sides);
        entry.events.clone_from(&self.events);
        if let Sample::Saved(case) = sample {
            entry = entry.with("case", case.id.as_str());
        }
        if !self.place.is_empty() {
            entry = entry.with("step", self.place.as_str());
        }
        if let Some(clause) = self.clause.as_deref().and_then(knowledge::clause) {
            entry = entry.with("clause", clause.citation());
        }
        entry
    }
}

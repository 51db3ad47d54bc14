//! The data that the comparison of two builds keeps in order to rerun a difference.
//!
//! A *sample* is a program or saved case. A *loss* is a check that one build gets wrong and the other does not. A *suspect* is a loss
//! that the change has shown once. The *trial* decides from reruns whether it is a regression or chance.

use std::sync::{Arc, OnceLock};

use lookback_cases::tier::Tier;
use lookback_gate::baseline::{Charge, Entry, Standing};

use super::build::{Run, Sample};
use super::findings::Loss;

/// A sample of the search, with its first run on each build.
pub(super) struct Sent {
    pub sample: Sample,
    pub on_baseline: Run,
    pub on_change: Run,
}

/// Regenerates a sample for a rerun of the whole search. Only this is kept of a sample that has no suspect, which saves memory.
#[derive(Clone)]
pub(super) struct Recipe {
    /// The limit of the sample's waits, if that is not `--max-wait`.
    pub wait_s_max: Option<u64>,
    draw: Arc<dyn Fn() -> Sample + Send + Sync>,
}

impl Recipe {
    pub fn new(wait_s_max: Option<u64>, draw: impl Fn() -> Sample + Send + Sync + 'static) -> Self {
        Self {
            wait_s_max,
            draw: Arc::new(draw),
        }
    }

    pub fn sample(&self) -> Sample {
        (self.draw)()
    }
}

#[derive(Clone)]
pub(super) struct Suspect {
    pub loss: Loss,
    /// The sample and the runs that have raised it.
    pub first: Arc<Sent>,
    /// The position of that sample in the search.
    pub sample_number: usize,
    /// Caches the result of `sample()`. It is built lazily, because one defect can raise hundreds of suspects and only a few are rerun.
    cut_sample: OnceLock<Sample>,
}

impl Suspect {
    pub fn new(loss: Loss, sample_number: usize, first: Arc<Sent>) -> Self {
        Self {
            loss,
            first,
            sample_number,
            cut_sample: OnceLock::new(),
        }
    }

    /// The sample to rerun. It is truncated after the suspect's step, unless the loss is not tied to that step.
    pub fn sample(&self) -> &Sample {
        let last_step = match &self.loss.check {
            Some(check) if !check.is_incidental() => self.loss.step,
            _ => None,
        };
        self.cut_sample
            .get_or_init(|| self.first.sample.up_to(last_step))
    }

    /// About how long one repetition takes. That of an item program is negligible.
    pub fn cost_ms(&self) -> u64 {
        let (Sample::Case { case, .. }, Run::Case(on_change)) =
            (&self.first.sample, &self.first.on_change)
        else {
            return 0;
        };
        let share = self
            .loss
            .step
            .map_or(1.0, |step| step as f64 / case.steps.len() as f64);
        (1000.0 * share * on_change.run.took_s) as u64
    }

    /// The kind of failure, which determines how much evidence the trial needs.
    pub fn charge(&self) -> Charge {
        match (&self.loss.check, self.loss.tier) {
            (None, _) => Charge::NoVerdict,
            (_, Tier::Data) => Charge::Grave,
            _ => Charge::Defect,
        }
    }

    /// The entry of a decided suspect. `evidence` says how often it has recurred.
    pub fn entry(&self, standing: Standing, evidence: &str) -> Entry {
        let entry = self
            .loss
            .entry(standing, &self.first.sample)
            .with("evidence", evidence);
        // Standings are ordered worst first.
        let keeps_from_passing = standing <= Standing::Undecided;
        if keeps_from_passing {
            entry.with("accept", format!("--accept {}", self.loss.name))
        } else {
            entry
        }
    }
}

impl Loss {
    /// The entry of the comparison for a loss in this sample.
    pub(super) fn entry(&self, standing: Standing, sample: &Sample) -> Entry {
        let mut sides = self.sides.clone();
        // An improvement is computed as a loss of the baseline against the change, so its two sides are reversed.
        if standing == Standing::Better {
            std::mem::swap(&mut sides.baseline, &mut sides.change);
        }
        let mut entry = Entry::new(standing, &self.title);
        entry.sides = Some(sides);
        entry.events.clone_from(&self.events);
        let saved_case = match sample {
            Sample::Case {
                case,
                program: None,
            } => case.id.as_str(),
            _ => "",
        };
        let clause = self.clause.as_deref().unwrap_or_default();
        for (label, text) in [
            ("case", saved_case),
            ("step", &self.place),
            ("clause", clause),
        ] {
            if !text.is_empty() {
                entry = entry.with(label, text);
            }
        }
        entry
    }
}

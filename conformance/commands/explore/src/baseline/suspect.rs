//! A suspect is a result that was worse on the change once. Only its repetitions show whether that was chance.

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

/// Makes a sample again. The search keeps no more of a sample without a suspect, so that its memory does not grow with its steps.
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
    /// One defect raises hundreds of suspects, and only the few that are repeated need this copy.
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

    /// The sample that repeats the suspect. It ends at the suspect's step, unless the loss is not bound to that step.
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

    /// What the trial is to prove.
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
        // An improvement is a loss of the baseline.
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

//! Generates recovery programs, that is, generates them from a seed. Item programs come straight from
//! [`lookback_traffic::program`].
//!
//! They come from the [state machine](lookback_machine). A program is a list of *operations*,
//! such as "restore this backup". To run, it is converted to a *case*, in which each operation becomes several *steps*:
//! the request, a wait, and a read of the items. The [`Origin`] of a step names its operation, and says what the step
//! checks.

mod goals;
pub(crate) mod queue;
pub(crate) mod schedule;

use std::sync::Arc;

use lookback_case_format::program::{Action, Circumstances, Program};
use lookback_machine::{Feature, Origin, Script};
use serde_json::json;

/// The position of a program that runs alone. A *batch* is a list of programs that the runner gets at once.
pub(crate) const ONLY_POSITION: usize = 0;
/// The value of [`Planned::steps`] for a program that does not count towards `--steps`.
const NO_STEPS: u64 = 0;

/// A recovery program, as the state machine has generated it. Clones share its steps.
#[derive(Clone, Debug)]
pub(crate) struct GeneratedProgram {
    pub script: Arc<Script>,
}

impl From<Script> for GeneratedProgram {
    fn from(script: Script) -> Self {
        Self { script: Arc::new(script) }
    }
}

impl GeneratedProgram {
    /// The operation that a step of its case comes from, and what the step checks.
    pub fn origin(&self, step: usize) -> Option<&Origin> {
        self.script.origins.get(step)
    }

    /// One origin for each step of the case.
    pub fn origins(&self) -> std::slice::Iter<'_, Origin> {
        self.script.origins.iter()
    }

    /// The number of operations, which reports call steps. One operation makes several steps of the case.
    pub fn operation_count(&self) -> u64 {
        // Operations are numbered from 0, in the order of their steps.
        let last = self.script.origins.last();
        last.map_or(0, |last| last.operation as u64 + 1)
    }

    /// What identifies the program among those of all runs.
    pub fn checksum(&self) -> String {
        let text = self.script.file().to_string();
        format!("{:08x}", crc32fast::hash(text.as_bytes()))
    }

    /// The program without what follows this step of its case. It stays whole if it has no such step.
    pub fn ending_at(&self, step: Option<usize>) -> Self {
        match step.filter(|it| self.origin(*it).is_some()) {
            Some(step) => self.script.ending_at(step).into(),
            None => self.clone(),
        }
    }

    /// Converts the program to the runner's format. `position` is its index in its batch, and becomes part of its id.
    pub fn runnable(&self, position: usize) -> Program {
        // The runner sorts its results by id, so the padding keeps them in the order of the batch.
        let mut program = Script::clone(&self.script).named(format!("recovery/0{position:05}"));
        // Let the runner compare every field of the recoveries' responses with the model's, and not only what the steps
        // expect.
        program.compares_fields = true;
        program
    }

    /// Like [`Self::runnable`], for a program that was cut and so may no longer be valid.
    pub fn runnable_if_valid(&self) -> Option<Program> {
        let is_valid = self.script.program.problems().is_empty();
        is_valid.then(|| self.runnable(ONLY_POSITION))
    }
}

/// Gives a program a time of day that follows from its steps.
fn at_own_time_of_day(mut script: Script) -> Script {
    let steps = &script.program.steps;
    let sample = json!([steps.len(), steps.last().map(Action::file)]);
    script.program.circumstances.time_of_day_s = Some(Circumstances::time_of_day_of(&sample));
    script
}

/// Generates a program again, which takes less memory than keeping it.
pub(crate) type Regenerate = Arc<dyn Fn() -> GeneratedProgram + Send + Sync>;

/// A program that has not run yet, with what the schedule has to know about it.
#[derive(Clone)]
pub(crate) struct Planned {
    pub program: GeneratedProgram,
    /// Returns `program` again. A comparison of two builds keeps only this for its reruns.
    pub regenerate: Regenerate,
    /// Set if the program is a *probe*: a short program that tests whether the service offers this feature.
    pub probed: Option<Feature>,
    /// How much of `--steps` the program uses up.
    pub steps: u64,
    /// Whether the program runs even after the time is up. Set for the probe of each way to recover items, and for the
    /// first program with each kind of injected fault, because the verdict needs them.
    pub ignores_time_limit: bool,
}

/// A program with its number in the run.
pub(crate) struct Numbered {
    pub number: u64,
    pub planned: Planned,
}

impl Planned {
    /// A program that uses up `steps`. Each call of `generate` must return the same script.
    pub fn new(generate: impl Fn() -> Script + Send + Sync + 'static, steps: u64) -> Self {
        let regenerate: Regenerate = Arc::new(move || at_own_time_of_day(generate()).into());
        Self { program: regenerate(), regenerate, probed: None, steps, ignores_time_limit: false }
    }

    /// The program that shows whether the service offers a feature.
    pub fn probe(feature: Feature, generate: impl Fn() -> Script + Send + Sync + 'static) -> Self {
        Self { probed: Some(feature), ignores_time_limit: feature.is_path(), ..Self::new(generate, NO_STEPS) }
    }
}

//! Random recovery programs: writes, backups, restores, exports and imports over weeks of time.
//!
//! [`Programs`] is a proptest strategy. It draws each [`Step`] from a state machine, so that later steps can use the
//! backups, exports and restored tables of earlier ones. A [`Program`] can be interpreted step by step, as the
//! simulation does, or turned into a [`Script`]: a conformance test case that asserts only what the *contract*
//! specifies. The contract is the set of clauses on a service in `corpus/clauses`.
//!
//! proptest-state-machine is not used because it cannot remove a step together with the steps that depend on it, and tries
//! one candidate at a time. When waits take real time, several shrink candidates have to run at once, so that their
//! waits overlap.

mod definition;
mod generate;
mod probe;
pub mod races;
mod script;
mod shared_waits;
mod shrink;
pub mod situation;
mod state;
mod step;
mod timeline;

pub use generate::Programs;
pub use script::RECOVERY_CLAUSES;
pub use script::{Origin, Script};
pub use shrink::RecoveryValueTree;
pub use step::JOB_OPERATIONS;
pub use step::{Burst, Change, Feature, Format, Id, NewTable, Overrides, Place, Scope, Step};

use state::State;

/// Steps in sequence. Each one ends before the next begins, and uses only what earlier steps created.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Program {
    steps: Vec<Step>,
}

impl Program {
    /// Builds a program, dropping the steps whose preconditions do not hold.
    pub fn new(steps: impl IntoIterator<Item = Step>) -> Self {
        let mut state = State::default();
        let valid = steps.into_iter().filter(|step| state.apply(step).is_some());
        Self {
            steps: valid.collect(),
        }
    }

    /// The steps in order.
    pub fn steps(&self) -> &[Step] {
        &self.steps
    }

    /// The program without the steps that need a missing feature, and without those that depend on them.
    #[must_use]
    pub fn without(&self, is_missing: impl Fn(Feature) -> bool) -> Self {
        let mut kept_in_a_row = 0;
        let is_offered = |step: &&Step| {
            let is_kept = match step {
                Step::Crossed { steps, .. } => kept_in_a_row >= usize::from(*steps),
                _ => !step.features().into_iter().any(&is_missing),
            };
            kept_in_a_row = if is_kept { kept_in_a_row + 1 } else { 0 };
            is_kept
        };
        Self::new(self.steps.iter().filter(is_offered).cloned())
    }

    /// The program up to and including the step at `last`.
    #[must_use]
    pub fn ending_at(&self, last: usize) -> Self {
        Self::new(self.steps.iter().take(last + 1).cloned())
    }
}

#[cfg(test)]
mod tests;

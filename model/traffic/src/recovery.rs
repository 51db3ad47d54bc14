//! Recovery programs over whole [datasets](crate::dataset): writes, backups, restores, exports and imports over weeks
//! of time.
//!
//! [`Programs`] draws each [`Step`] from a state machine, so that later steps can use the backups, exports and restored
//! tables of earlier ones. The simulation interprets such a [`Program`] step by step, and shrinks it with
//! [`Program::simplifications`].
//!
//! [`Program::crossing`] takes one path through some [situations](situation).

mod definition;
mod generate;
pub mod races;
mod shrink;
pub mod situation;
mod state;
mod step;
mod timeline;

pub use generate::Programs;
pub use step::JOB_OPERATIONS;
pub use step::{Burst, Change, Format, Id, NewTable, Overrides, Place, Scope, Step};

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
        Self { steps: valid.collect() }
    }

    /// The steps in order.
    pub fn steps(&self) -> &[Step] {
        &self.steps
    }

    /// The program up to and including the step at `last`.
    #[must_use]
    pub fn ending_at(&self, last: usize) -> Self {
        Self::new(self.steps.iter().take(last + 1).cloned())
    }
}

#[cfg(test)]
mod tests;

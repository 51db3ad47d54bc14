//! The position of a running case: which step it is executing.

use std::fmt;

use lookback_case_format::program::Action;
use lookback_findings::finding::{StepId, StepKind};

use crate::run::steps::suspend::ResumePoint;

/// The current step. Displays as the name of that step, such as `steps/2 CreateBackup`.
#[derive(Default)]
pub struct Cursor {
    /// The parts of [`StepId::position`].
    pub location: Vec<String>,
    /// The same as indices into the nested steps. A loop (`each`) adds its iteration and the index in its body.
    pub path: Vec<usize>,
    pub label: String,
    pub kind: StepKind,
    /// Set in a resumed case until the suspended step is reached.
    pub resume_point: Option<ResumePoint>,
    /// The variable that the step needed and that has no value.
    pub missing_variable: Option<String>,
}

impl Cursor {
    pub fn id(&self) -> StepId {
        StepId {
            position: self.location.join("/"),
            index: self.index(),
            label: self.label.clone(),
            kind: self.kind.clone(),
        }
    }

    /// The index of the top-level step; `None` while the case is being prepared.
    pub fn index(&self) -> Option<usize> {
        self.path.first().copied()
    }

    pub fn enter(&mut self, name: String, index: usize) {
        self.location.push(name);
        self.path.push(index);
    }

    pub fn begin(&mut self, step: &Action) {
        (self.label, self.kind) = (step.label(), step.kind());
    }

    pub fn leave(&mut self) {
        self.location.pop();
        self.path.pop();
    }
}

impl fmt::Display for Cursor {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.id().name())
    }
}

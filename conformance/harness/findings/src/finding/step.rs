//! The step of a case that a finding belongs to.

use lookback_client::Operation;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StepId {
    /// Its place in the case file, such as `steps/2` or `steps/0/do[n=2]/1`. Empty while the case is prepared.
    pub position: String,
    /// The index of the top-level step, if it is one certain step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub index: Option<usize>,
    /// What it does, with the names of the case file, such as `items of ${case}-copy`.
    pub label: String,
    pub kind: StepKind,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum StepKind {
    #[default]
    Preparation,
    /// A call of this operation.
    Call(Operation),
    /// All pages of this operation.
    Pages(Operation),
    GeneratedWrites,
    Items {
        reads_index: bool,
    },
    Export,
    Table,
    /// A request of this operation has broken the service.
    Crash(String),
    /// Any other step, by its name in case files.
    Other(String),
}

impl StepId {
    /// The position of a finding that timing may move from one step to another.
    pub const AT_ANY_STEP: &str = "steps/*";
    /// The position of a finding about an operation that is throttled only beside others.
    pub const BESIDE_OTHER_OPERATIONS: &str = "steps/together";

    /// A call that is not tied to one step, because timing decides where it shows. `position` says so.
    pub fn of_any_call(position: &str, operation: Operation) -> Self {
        Self {
            position: position.to_owned(),
            index: None,
            label: operation.to_string(),
            kind: StepKind::Call(operation),
        }
    }

    /// The operation of the step, or else its name in case files.
    pub fn operation(&self) -> Operation {
        match &self.kind {
            StepKind::Call(operation) | StepKind::Pages(operation) => *operation,
            StepKind::Crash(name) | StepKind::Other(name) => name.into(),
            StepKind::Preparation => Operation::Other("preparation"),
            StepKind::GeneratedWrites => Operation::Other("$write"),
            StepKind::Items { .. } => Operation::Other("items"),
            StepKind::Export => Operation::Other("export"),
            StepKind::Table => Operation::Other("table"),
        }
    }

    /// Whether it is one of the steps that the case file lists.
    pub fn is_listed(&self) -> bool {
        !matches!(self.kind, StepKind::Preparation | StepKind::Crash(_))
    }

    /// The position and the label, as expectations and recordings name a step.
    pub fn name(&self) -> String {
        format!("{} {}", self.position, self.label)
    }
}

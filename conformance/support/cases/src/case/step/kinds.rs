//! What kind of thing a step does.

use super::Step;
use crate::case::generated::WRITE;
use crate::case::operations::Access;
use crate::finding::StepKind;

pub fn writes_items(operation: &str) -> bool {
    Access::of(operation).writes_items()
}

/// Whether a step writes items.
pub fn writes(step: &Step) -> bool {
    matches!(step, Step::Call(it) if it.call == WRITE || writes_items(&it.call))
}

pub fn operation(step: &Step) -> Option<&str> {
    match step {
        Step::Call(step) => Some(&step.call),
        Step::Pages(step) => Some(&step.pages),
        _ => None,
    }
}

pub fn kind_of(step: &Step) -> StepKind {
    let other = |name: &str| StepKind::Other(name.to_owned());
    match step {
        Step::Call(step) if step.call == WRITE => StepKind::GeneratedWrites,
        Step::Call(step) => StepKind::Call(step.call.clone()),
        Step::Pages(step) => StepKind::Pages(step.pages.clone()),
        Step::Items(step) => StepKind::Items {
            reads_index: step.index.is_some(),
        },
        Step::Export(_) => StepKind::Export,
        Step::Table(_) => StepKind::Table,
        Step::Wait(_) => other("wait"),
        step => other(step.verb()),
    }
}

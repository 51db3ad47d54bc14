//! What a case can find, as its steps show: its tier, and the recovery paths that it takes.
//!
//! A case declares neither, so both also apply to users' own cases.

#[doc(hidden)]
pub mod path;

use crate::case::{Case, Expectation, Step};
pub use crate::compat::StepDifference;
pub use crate::finding::Tier;
use crate::finding::{EXPORT_MEMBERS, ITEM_MEMBERS, json_mentions_any, reads_items};

impl Tier {
    /// The most severe kind of difference that a case can find.
    pub fn of_case(case: &Case) -> Self {
        match case.steps.iter().any(compares_data) {
            true => Self::Data,
            false => Self::Behaviour,
        }
    }
}

/// Whether a step checks which items a table or an export holds.
pub(crate) fn compares_data(step: &Step) -> bool {
    let mentions_any = |expectation: &Expectation, members: &[&str]| {
        let json = serde_json::to_string(expectation).unwrap_or_default();
        !expectation.wants_error() && json_mentions_any(&json, members)
    };
    match step {
        Step::Items(_) => true,
        Step::Export(step) => {
            step.lists().next().is_some()
                || step
                    .expect
                    .iter()
                    .any(|it| mentions_any(it, &EXPORT_MEMBERS))
        }
        Step::Call(step) => {
            let mut expectations = step.expect.iter().chain(&step.until);
            reads_items(&step.call) && expectations.any(|it| mentions_any(it, &ITEM_MEMBERS))
        }
        Step::Pages(step) => {
            reads_items(&step.pages) && step.expect.iter().any(|it| it.body.is_some())
        }
        Step::Each(step) => step.steps.iter().any(compares_data),
        _ => false,
    }
}

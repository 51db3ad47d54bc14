//! Identifies the failure that a case is saved for. A case that is not shrunk yet may have others too.

use lookback_cases::finding::Findings;
use lookback_cases::released::outline::by_step;
use lookback_reproduce::Failure;
use serde_json::json;

/// The text that tells a failure from the others of its case: its step, its cause, and how an item is wrong.
pub(super) fn failure_id(failure: &Failure) -> String {
    match json!(failure.mismatch()).as_str() {
        Some(mismatch) => format!("{} ({mismatch})", step_and_cause(failure)),
        None => step_and_cause(failure),
    }
}

/// Whether a saved `id` stands for this failure. The ids of release 0.6.0 do not say how an item is wrong.
pub(crate) fn has_failure_id(failure: &Failure, id: &str) -> bool {
    id == failure_id(failure) || id == step_and_cause(failure)
}

/// The step of a failure, and the name that expectations have for its cause.
fn step_and_cause(failure: &Failure) -> String {
    let finding = &failure.0;
    let mut parts = Vec::new();
    if let Some(index) = finding.step.index {
        parts.push(format!("steps/{index}"));
    }
    for difference in by_step(&Findings(vec![finding.clone()])) {
        parts.push(difference.cause);
    }
    parts.join(" ")
}

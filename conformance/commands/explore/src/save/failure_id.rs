//! Identifies the failure that a case was saved for. An unshrunk case may fail in several ways, so the id is stored in
//! its file, and a replay uses it to tell whether the original failure recurs.
//!
//! An id has the form `steps/7 CAUSE (MISMATCH)`, as in `steps/7 missing items (missing)`. The cause says what differs,
//! without names or values. The mismatch says how an item is wrong, and is left out if the failure is not about an
//! item. Users' files hold these ids, so their form must not change.

use lookback_findings::finding::Findings;
use lookback_judge::stored::outline::by_step;
use lookback_reproduce::TrackedFailure;
use serde_json::json;

/// The id that distinguishes a failure from others in its case: its step, its cause, and the kind of item mismatch, if
/// any.
pub(super) fn failure_id(failure: &TrackedFailure) -> String {
    // Serialising a mismatch gives its name, such as "missing" or "extra". If there is none, it gives null, which is
    // not a string.
    match json!(failure.mismatch()).as_str() {
        Some(mismatch) => format!("{} ({mismatch})", step_and_cause(failure)),
        None => step_and_cause(failure),
    }
}

/// Whether a saved `id` matches this failure. Also accepts the ids of release 0.6.0, which lack the kind of mismatch.
pub(crate) fn has_failure_id(failure: &TrackedFailure, id: &str) -> bool {
    id == failure_id(failure) || id == step_and_cause(failure)
}

/// The first two parts of an id, such as `steps/7 missing items`. A part that the failure does not have is left out.
fn step_and_cause(failure: &TrackedFailure) -> String {
    let finding = failure.finding();
    let mut parts = Vec::new();
    if let Some(index) = finding.step.index {
        parts.push(format!("steps/{index}"));
    }
    // `by_step` words a cause as users' files of expectations do, so this text is the same in every release. It takes a
    // list of findings, and returns at most one difference for the single one here.
    for difference in by_step(&Findings(vec![finding.clone()])) {
        parts.push(difference.cause);
    }
    parts.join(" ")
}

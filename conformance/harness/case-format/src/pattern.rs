//! Matches responses against patterns, and locates each difference.
//!
//! A pattern is JSON. Scalars must be equal, an object asks for at least its fields, an array for the same
//! length and order; an object with one field that starts with `$` is an operator (`docs/cases.md`).

pub mod check;
pub mod difference;
pub mod index;
pub mod item;
mod matching;
mod operators;
mod pairing;

pub use check::check;
pub(crate) use check::check_regex;
pub use difference::Difference;
use lookback_findings::finding::Finding;
use serde_json::Value;

/// How `actual` differs from `pattern`; empty if it matches. `None` is an absent value.
pub fn findings(pattern: &Value, actual: Option<&Value>) -> Vec<Finding> {
    let mut found = Vec::new();
    matching::compare(pattern, actual, "", &mut found);
    found
}

/// Whether `actual` matches `pattern`.
pub fn matches(pattern: &Value, actual: Option<&Value>) -> bool {
    findings(pattern, actual).is_empty()
}

#[cfg(test)]
mod report_tests;

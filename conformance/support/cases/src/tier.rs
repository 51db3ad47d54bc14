//! Severity tiers: whether a difference between the expected and the actual response concerns data, behaviour or wording.
//!
//! A case does not declare tiers. They are derived from what a step compares, so they also apply to users' own cases.
//!
//! - `finding`: the differences of a failure, each with its step and tier;
//! - `path`: the recovery path, that is, the kind of backup, export or import that the compared items went through;
//! - `strength`: how well the clause that a failure violates is supported by documentation and observation.

#[doc(hidden)]
pub mod finding;
mod outline;
#[doc(hidden)]
pub mod path;
#[doc(hidden)]
pub mod strength;

use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::case::{Case, Expectation, Step};
use crate::pattern::NO_SUCH_MEMBER;
use crate::verdict::Failure;
pub use outline::StepDifference;

/// The operations that return items.
const ITEM_READS: [&str; 5] = [
    "GetItem",
    "BatchGetItem",
    "TransactGetItems",
    "Query",
    "Scan",
];
/// The members of those operations' responses that hold or count the items.
const ITEM_MEMBERS: [&str; 4] = ["Item", "Items", "Responses", "Count"];
/// The members that hold the items in the JSON document that an `export` step builds from the exported files.
const EXPORT_MEMBERS: [&str; 3] = ["Items", "items", "records"];

/// What an expectation compares, the most important first.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Tier {
    /// Items and their survival.
    Data,
    /// Accepted or rejected, error type, statuses, settings.
    Behaviour,
    /// Message text and unknown members.
    #[default]
    Wording,
}

impl Tier {
    #[doc(hidden)]
    pub const ALL: [Self; 3] = [Self::Data, Self::Behaviour, Self::Wording];

    /// The tier's name in reports and on the command line.
    pub fn word(self) -> &'static str {
        match self {
            Self::Data => "data",
            Self::Behaviour => "behaviour",
            Self::Wording => "wording",
        }
    }

    /// The most severe kind of difference that a case can find.
    pub fn of_case(case: &Case) -> Self {
        match case.steps.iter().any(compares_data) {
            true => Self::Data,
            false => Self::Behaviour,
        }
    }

    /// The most severe tier among the differences of a failure.
    pub fn of_failure(failure: &Failure) -> Self {
        let findings = finding::all(failure);
        let tiers = findings.iter().filter_map(finding::Finding::tier);
        tiers.min().unwrap_or(Self::Behaviour)
    }

    /// The tier of a difference at the JSON pointer `at`, in a step with this label.
    #[doc(hidden)]
    pub fn of_difference(label: &str, at: &str, expected: &str) -> Self {
        let member = at.rsplit('/').next().unwrap_or_default();
        let is_message = member == "(message)" || member.to_lowercase().ends_with("message");
        // The members of UnprocessedItems and UnprocessedKeys are table names.
        let is_unknown_member = expected == NO_SUCH_MEMBER && !at.contains("/Unprocessed");
        if is_data(label, at, expected) {
            Self::Data
        } else if is_message || is_unknown_member {
            Self::Wording
        } else {
            Self::Behaviour
        }
    }
}

impl FromStr for Tier {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let text = text.replace("behavior", "behaviour");
        let tier = Self::ALL.into_iter().find(|tier| tier.word() == text);
        tier.ok_or_else(|| "give one of data, behaviour, wording".to_owned())
    }
}

/// Whether a difference at the JSON pointer `at`, in a step with this label, is about the items themselves.
fn is_data(label: &str, at: &str, expected: &str) -> bool {
    let top_level_member = at.split('/').nth(1).unwrap_or_default();
    let words: Vec<&str> = label.split(' ').collect();
    // A label starts with the kind of step (`items`, `export`, `all pages of OPERATION`) or with an operation. A location in
    // parentheses, such as `(status)`, is outside the response body.
    match words.as_slice() {
        // A Query or a parallel Scan is sent only after a plain Scan has returned the right items, so its rejection loses no
        // data.
        ["items", ..] => {
            let is_query_or_parallel_scan = at.ends_with("/Query") || at.ends_with("/segments");
            !(is_query_or_parallel_scan && expected.ends_with(" to succeed"))
        }
        ["export", ..] => {
            let is_time = at.ends_with("/at_s") || at.ends_with("/at_us");
            at.is_empty() || (EXPORT_MEMBERS.contains(&top_level_member) && !is_time)
        }
        ["all", "pages", "of", operation, ..] => reads_items(operation) && !at.starts_with('('),
        [operation, ..] if reads_items(operation) => {
            ITEM_MEMBERS.contains(&top_level_member)
                || (at.is_empty() && json_mentions_any(expected, &ITEM_MEMBERS))
        }
        _ => false,
    }
}

pub(crate) fn reads_items(operation: &str) -> bool {
    ITEM_READS.contains(&operation)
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

/// Whether a JSON text has one of these members as a name or at the start of a pointer.
fn json_mentions_any(json: &str, members: &[&str]) -> bool {
    json.split('"').any(|text| {
        let top_level_member = text.trim_start_matches('/').split('/').next();
        top_level_member.is_some_and(|name| members.contains(&name))
    })
}

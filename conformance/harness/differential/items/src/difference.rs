//! Compares the reference service's response with that of the *target*, the service under test, and groups the
//! differences into classes. Such a class is called an [`ItemCause`], although it only describes a symptom.
//!
//! Differences have the same cause if they agree in the operation, the kind, the place in the body, and the two
//! responses without their names and values. The kind is `accepted` or `refused` if only the target accepts or rejects
//! the request, and `unanswered` if one service does not respond. Otherwise it says what differs: the `error`, the
//! `message` or the `body`. A response that differs in several places has several causes, so that a known one cannot
//! hide another.

use std::collections::BTreeSet;

use lookback_case_format::knowledge;
use lookback_client::Operation;
use lookback_findings::finding::Tier;
use lookback_traffic::program::{Program, ProgramStep, Reading};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::message::{EquivalentMessages, template};
use super::normalise::{INDEX_ORDER, Numbers, normalised};
use super::places::differing_places;
use crate::side::{CallOutcome, operation_of};

const HTTP_OK: u16 = 200;
/// The status of an ordinary rejection, which summaries leave out.
const HTTP_BAD_REQUEST: u16 = 400;
/// Stands for the type of an error that has none.
const NO_TYPE: &str = "(no type)";
/// The start of [`ItemCause::at`] for a difference that was found by reading an updated item back.
pub const READ_BACK_PREFIX: &str = "(stored)";
/// [`ItemCause::at`] for numbers that are equal, but written differently.
pub(super) const NUMBER_SPELLING: &str = "(how a number is written)";

/// In what way two responses differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DifferenceKind {
    /// The target accepts what the reference service rejects.
    Accepted,
    /// The target rejects what the reference service accepts.
    Refused,
    /// Both reject, with different error types.
    Error,
    /// Both reject with the same error type and different messages.
    Message,
    /// Both accept, or both reject with the same error, but the bodies differ.
    Body,
    /// One of them does not respond at all.
    Unanswered,
}

/// A class of differences: the same operation, differing in the same way.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ItemCause {
    pub operation: Operation,
    /// The kind of difference.
    pub kind: DifferenceKind,
    /// The path in the response body at which they differ. Empty unless the kind is [`DifferenceKind::Body`].
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub at: String,
    /// The response of the reference service, without quoted names and values. For [`DifferenceKind::Body`], the shape
    /// of its value at `at`, such as "a list" or "nothing".
    pub expected: String,
    /// The response of the target, in the same form as `expected`.
    pub found: String,
}

impl ItemCause {
    pub fn is_of(&self, operation: Operation) -> bool {
        self.operation == operation
    }

    /// Whether the difference is in what a write has stored, and not in its response.
    pub fn is_of_stored_item(&self) -> bool {
        self.at.starts_with(READ_BACK_PREFIX)
    }

    /// The severity of the difference: wrong data, other behaviour, or only wording.
    pub fn tier(&self) -> Tier {
        match self.kind {
            DifferenceKind::Body if self.is_in_items() => Tier::Data,
            DifferenceKind::Body if self.at.ends_with("/Message") => Tier::Wording,
            DifferenceKind::Message => Tier::Wording,
            _ => Tier::Behaviour,
        }
    }

    /// The member of the response that `at` lies in, such as `Items` for `/Items/../S`, or `Item` for `(stored)/Item`.
    pub fn outermost_member(&self) -> &str {
        self.at.split('/').nth(1).unwrap_or_default()
    }

    /// Whether `at` lies in a member of the response that holds, counts or orders items. `INDEX_ORDER` is a member that
    /// Lookback adds to the response to a Query of an index, to compare the order of its items.
    fn is_in_items(&self) -> bool {
        match self.outermost_member() {
            "Item" | "Items" | "Responses" | "Count" | INDEX_ORDER => true,
            "Attributes" => {
                // A target that sends `"Attributes": {}` where the reference omits the member returns no wrong data.
                // The two texts are those of `describe_shape`.
                let is_only_an_empty_map = self.expected == "nothing" && self.found == "{}";
                !is_only_an_empty_map
            }
            _ => false,
        }
    }
}

/// The text that identifies a cause in a file of expectations.
impl std::fmt::Display for ItemCause {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let at = if self.at.is_empty() { "" } else { " at " };
        write!(out, "{}{at}{}: expected {}, got {}", self.operation, self.at, self.expected, self.found)
    }
}

/// Compares the reference service's response to a step (`expected`) with the target's (`found`). If they differ in more
/// than their bodies, as when only one is an error, returns one cause. Otherwise returns one for each path at which the
/// bodies differ. `equivalent` says which error messages count as equal despite different wording.
pub fn between(
    program: &Program,
    step: &ProgramStep,
    equivalent: &EquivalentMessages,
    expected: &CallOutcome,
    found: &CallOutcome,
) -> Vec<ItemCause> {
    if are_identical(expected, found) {
        return Vec::new();
    }
    // `Reading::Outcome` marks a step for which correct services may return different bodies, so only its acceptance is
    // compared.
    if step.reading == Reading::Outcome && expected.is_ok() && found.is_ok() {
        return Vec::new();
    }
    let kind = kind_of_difference(equivalent, expected, found);
    if kind != DifferenceKind::Body {
        return vec![ItemCause {
            operation: operation_of(step),
            kind,
            at: String::new(),
            expected: summarise_outcome(expected),
            found: summarise_outcome(found),
        }];
    }
    between_bodies(program, step, expected, found)
}

/// One cause for each path at which the bodies differ, apart from the type and the message of an error. Numbers are
/// compared by value. Only if nothing else differs, their spelling counts, such as `1.0` for `1`.
pub(super) fn between_bodies(
    program: &Program,
    step: &ProgramStep,
    expected: &CallOutcome,
    found: &CallOutcome,
) -> Vec<ItemCause> {
    let expected = without_error_members(expected, body(expected));
    let found = without_error_members(found, body(found));
    let compare = |numbers: Numbers| {
        let expected = normalised(program, step, expected.clone(), numbers);
        let found = normalised(program, step, found.clone(), numbers);
        differing_paths(operation_of(step), &expected, &found)
    };
    let mut causes = compare(Numbers::Canonical);
    if causes.is_empty() && !compare(Numbers::AsWritten).is_empty() {
        causes.insert(ItemCause {
            operation: operation_of(step),
            kind: DifferenceKind::Body,
            at: NUMBER_SPELLING.to_owned(),
            expected: "normalised".to_owned(),
            found: "otherwise".to_owned(),
        });
    }
    causes.into_iter().collect()
}

/// Whether both services have sent the same status and the same bytes.
fn are_identical(expected: &CallOutcome, found: &CallOutcome) -> bool {
    let (CallOutcome::Answer(expected), CallOutcome::Answer(found)) = (expected, found) else {
        return false;
    };
    expected.raw.status == found.raw.status && expected.raw.body == found.raw.body
}

/// The first respect in which two outcomes differ. [`DifferenceKind::Body`] means that at most their bodies do.
fn kind_of_difference(equivalent: &EquivalentMessages, expected: &CallOutcome, found: &CallOutcome) -> DifferenceKind {
    if matches!(expected, CallOutcome::Nothing(_)) || matches!(found, CallOutcome::Nothing(_)) {
        return DifferenceKind::Unanswered;
    }
    match (expected.is_ok(), found.is_ok()) {
        (true, true) => DifferenceKind::Body,
        (true, false) => DifferenceKind::Refused,
        (false, true) => DifferenceKind::Accepted,
        (false, false) if status_and_error(expected) != status_and_error(found) => DifferenceKind::Error,
        (false, false) if equivalent.equal(&message_template(expected), &message_template(found)) => {
            DifferenceKind::Body
        }
        (false, false) => DifferenceKind::Message,
    }
}

/// The body of a response, without the type and the message of its error. Those are compared separately.
pub(super) fn without_error_members(outcome: &CallOutcome, mut json: Value) -> Value {
    if !outcome.is_ok()
        && let Some(members) = json.as_object_mut()
    {
        members.retain(|name, _| !["__type", "message", "Message"].contains(&name.as_str()));
    }
    json
}

/// The JSON of a response; null if it has none.
pub fn body(outcome: &CallOutcome) -> Value {
    match outcome {
        CallOutcome::Answer(answer) => answer.json.clone().unwrap_or_default(),
        CallOutcome::Pages(value) => value.clone(),
        CallOutcome::Nothing(_) => Value::Null,
    }
}

/// The HTTP status and the error type. An outcome that is not a single response, such as the merged pages of a Scan,
/// counts as HTTP 200.
fn status_and_error(outcome: &CallOutcome) -> (u16, Option<&str>) {
    match outcome {
        CallOutcome::Answer(answer) => (answer.raw.status, answer.error()),
        _ => (HTTP_OK, None),
    }
}

/// The error message without its names and values, so that messages about different data compare equal. Empty if there
/// is none.
fn message_template(outcome: &CallOutcome) -> String {
    match outcome {
        CallOutcome::Answer(answer) => template(answer.message().unwrap_or_default()),
        _ => String::new(),
    }
}

/// The error with which a service has rejected a request.
#[derive(Clone, Debug)]
pub struct Rejection {
    /// The HTTP status with the type of the error.
    pub error: String,
    /// The [`template`] of the message.
    pub message: String,
}

/// The error of a rejected request. `None` if the request was accepted or got no response, or if the error only says
/// that the service does not implement the operation.
pub(super) fn rejection(outcome: &CallOutcome) -> Option<Rejection> {
    let CallOutcome::Answer(answer) = outcome else {
        return None;
    };
    if answer.is_ok() || answer.not_implemented().is_some() {
        return None;
    }
    Some(Rejection {
        error: format!("HTTP {} {}", answer.raw.status, answer.error().unwrap_or(NO_TYPE)),
        message: message_template(outcome),
    })
}

/// A summary of an outcome that omits names and values, for [`ItemCause::expected`] and [`ItemCause::found`].
fn summarise_outcome(outcome: &CallOutcome) -> String {
    match outcome {
        CallOutcome::Nothing(why) => template(&why.to_string()),
        CallOutcome::Answer(answer) if !answer.is_ok() => {
            let error = answer.error().unwrap_or(NO_TYPE);
            match answer.raw.status {
                HTTP_BAD_REQUEST => format!("{error}: {}", message_template(outcome)),
                status => format!("HTTP {status} {error}: {}", message_template(outcome)),
            }
        }
        _ => "accepted".to_owned(),
    }
}

/// Parses a text of [`summarise_outcome`] back into its outcome, because an [`ItemCause`] keeps only that text. For
/// example, `accepted` is an acceptance, `HTTP 500 InternalFailure: ...` a server error, and `ValidationException: ...`
/// a rejection with that error type.
pub(super) fn outcome_of_summary(summary: &str) -> knowledge::AnswerKind<'_> {
    match summary.split_once(": ") {
        None => knowledge::AnswerKind::Accepted,
        Some((error, _)) if error.starts_with("HTTP 5") => knowledge::AnswerKind::ServerError,
        Some((error, _)) => knowledge::AnswerKind::Rejected(error),
    }
}

/// The paths at which two bodies differ, with the JSON type on each side. The paths omit the names of tables and
/// attributes and the positions of items, so wrong strings in two items both become `/Items/../S`, and count once.
fn differing_paths(operation: Operation, expected: &Value, found: &Value) -> BTreeSet<ItemCause> {
    let places = differing_places(expected, found);
    places.iter().map(|it| it.cause(operation)).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn each_differing_path_is_reported_once() {
        let expected =
            json!({ "Count": 1, "Items": [{ "a": { "S": "x" } }, { "b": { "S": "x" } }], "Table": { "Id": "1" } });
        let found = json!({ "Count": 2, "Items": [{ "a": { "S": "y" } }, { "b": { "S": "y" } }], "Table": {} });
        let differences: Vec<String> = differing_paths(Operation::Scan, &expected, &found)
            .into_iter()
            .map(|it| format!("{}: {}, {}", it.at, it.expected, it.found))
            .collect();
        assert_eq!(
            differences,
            ["/Count: a number, a number", "/Items/../S: a text, a text", "/Table/Id: a text, nothing",]
        );
    }

    #[test]
    fn json_numbers_are_compared_by_value() {
        assert!(differing_paths(Operation::Scan, &json!({ "n": [1, 2.0] }), &json!({ "n": [1.0, 2] })).is_empty());
    }
}

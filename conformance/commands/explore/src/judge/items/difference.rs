//! Compares the reference service's response with the target's, and groups the differences into classes ([`Cause`]).
//!
//! Differences have the same cause if they agree in the operation, the kind, the place in the body, and the two responses
//! without their names and values. The kind is `accepted` or `refused` if only the target accepts or rejects the request, and
//! `unanswered` if one service does not respond. Otherwise it says what differs: the `error`, the `message` or the `body`. A
//! response that differs in several places has several causes, so that a known one cannot hide another.

use std::collections::BTreeSet;

use lookback_cases::tier::Tier;
use lookback_protocol::wire::Operation;
use lookback_traffic::program::{Program, ProgramStep, Reading};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::message::{EquivalentMessages, template};
use super::normalise::{self, INDEX_ORDER};
use crate::run::side::{Outcome, raw};

const NO_TYPE: &str = "(no type)";
/// The start of [`Cause::at`] for a difference that was found by reading an updated item back.
pub(crate) const READ_BACK_PREFIX: &str = "(stored)";
/// [`Cause::at`] for numbers that are equal, but written differently.
pub(super) const NUMBER_SPELLING: &str = "(how a number is written)";

/// In what way two responses differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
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
pub struct Cause {
    pub operation: String,
    /// The kind of difference.
    pub kind: Kind,
    /// The path in the response body at which they differ. Empty unless the kind is [`Kind::Body`].
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub at: String,
    /// The response of the reference service, without quoted names and values. For [`Kind::Body`], the shape of its value at
    /// `at`, such as "a list" or "nothing".
    pub expected: String,
    /// The response of the target, in the same form as `expected`.
    pub found: String,
}

impl Cause {
    pub(crate) fn is_of(&self, operation: Operation) -> bool {
        self.operation == operation.name()
    }

    /// Whether the difference is in what a write has stored, and not in its response.
    pub(crate) fn is_of_stored_item(&self) -> bool {
        self.at.starts_with(READ_BACK_PREFIX)
    }

    /// The severity of the difference: wrong data, other behaviour, or only wording.
    pub fn tier(&self) -> Tier {
        let member = self.at.split('/').nth(1).unwrap_or_default();
        match (self.kind, member) {
            (Kind::Body, "Item" | "Items" | "Responses" | "Count" | INDEX_ORDER) => Tier::Data,
            // Differing `Attributes` are wrong data, unless the target merely returns an empty map instead of omitting it.
            (Kind::Body, "Attributes") if (&*self.expected, &*self.found) != ("nothing", "{}") => {
                Tier::Data
            }
            (Kind::Message, _) => Tier::Wording,
            (Kind::Body, _) if self.at.ends_with("/Message") => Tier::Wording,
            _ => Tier::Behaviour,
        }
    }
}

/// The text that identifies a cause in a file of expectations.
impl std::fmt::Display for Cause {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let at = if self.at.is_empty() { "" } else { " at " };
        write!(
            out,
            "{}{at}{}: expected {}, got {}",
            self.operation, self.at, self.expected, self.found
        )
    }
}

/// Compares the reference service's response to a step (`expected`) with the target's (`found`). Returns one cause if the
/// outcomes differ, and otherwise one for each path at which the bodies differ.
pub fn between(
    program: &Program,
    step: &ProgramStep,
    equivalent: &EquivalentMessages,
    expected: &Outcome,
    found: &Outcome,
) -> Vec<Cause> {
    if let (Some(expected_raw), Some(found_raw)) = (raw(expected), raw(found))
        && expected_raw.status == found_raw.status
        && expected_raw.body == found_raw.body
    {
        return Vec::new();
    }
    let cause = |kind: Kind, at: String, expected: String, found: String| Cause {
        operation: step.operation.clone(),
        kind,
        at,
        expected,
        found,
    };
    let kind = match (expected, found) {
        (Outcome::Nothing(_), _) | (_, Outcome::Nothing(_)) => Kind::Unanswered,
        _ => match (expected.is_ok(), found.is_ok()) {
            (true, false) => Kind::Refused,
            (false, true) => Kind::Accepted,
            // For such a step, correct services may return different bodies, so only its acceptance is compared.
            (true, true) if step.reading == Reading::Outcome => return Vec::new(),
            (true, true) => Kind::Body,
            (false, false) => kind_of_rejections(equivalent, expected, found),
        },
    };
    if kind != Kind::Body {
        return vec![cause(
            kind,
            String::new(),
            summarise_outcome(expected),
            summarise_outcome(found),
        )];
    }
    let expected = without_error_members(expected, body(expected));
    let found = without_error_members(found, body(found));
    body_differences(program, step, expected, found)
        .into_iter()
        .map(|it| cause(kind, it.at, it.expected, it.found))
        .collect()
}

/// Classifies two rejections by the first thing that differs: the status or error type, then the message. If both match, returns
/// `Kind::Body`, so that the caller compares the rest of the bodies.
fn kind_of_rejections(
    equivalent: &EquivalentMessages,
    expected: &Outcome,
    found: &Outcome,
) -> Kind {
    if status_and_error(expected) != status_and_error(found) {
        return Kind::Error;
    }
    if !equivalent.equal(&message_template(expected), &message_template(found)) {
        return Kind::Message;
    }
    Kind::Body
}

/// The body of a response, without the type and the message of its error. Those are compared separately.
pub(super) fn without_error_members(outcome: &Outcome, mut json: Value) -> Value {
    if let Some(members) = json.as_object_mut().filter(|_| !outcome.is_ok()) {
        members.retain(|name, _| !["__type", "message", "Message"].contains(&name.as_str()));
    }
    json
}

/// A path in a response body, with the shape of the value that each service has there.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct BodyDifference {
    at: String,
    expected: String,
    found: String,
}

/// The paths at which two bodies differ, comparing numbers by value. If there is none, also reports numbers that are only
/// written differently, such as `1.0` and `1`.
fn body_differences(
    program: &Program,
    step: &ProgramStep,
    expected: Value,
    found: Value,
) -> BTreeSet<BodyDifference> {
    let normalised = |value: &Value, canonical_numbers| {
        normalise::answer(program, step, value.clone(), canonical_numbers)
    };
    let mut differences = differing_paths(&normalised(&expected, true), &normalised(&found, true));
    if differences.is_empty()
        && !differing_paths(&normalised(&expected, false), &normalised(&found, false)).is_empty()
    {
        differences.insert(BodyDifference {
            at: NUMBER_SPELLING.to_owned(),
            expected: "normalised".to_owned(),
            found: "otherwise".to_owned(),
        });
    }
    differences
}

pub(crate) fn body(outcome: &Outcome) -> Value {
    match outcome {
        Outcome::Answer(answer) => answer.json.clone().unwrap_or_default(),
        Outcome::Pages(value) => value.clone(),
        Outcome::Nothing(_) => Value::Null,
    }
}

/// The HTTP status and the error type.
fn status_and_error(outcome: &Outcome) -> (u16, Option<&str>) {
    match outcome {
        Outcome::Answer(answer) => (answer.raw.status, answer.error()),
        _ => (200, None),
    }
}

fn message_template(outcome: &Outcome) -> String {
    match outcome {
        Outcome::Answer(answer) => template(answer.message().unwrap_or_default()),
        _ => String::new(),
    }
}

/// The error with which a service has rejected a request.
#[derive(Clone, Debug)]
pub(crate) struct Rejection {
    /// The HTTP status with the type of the error.
    pub error: String,
    /// The [`template`] of the message.
    pub message: String,
}

/// `None` unless the service has the operation, and has rejected the request.
pub(super) fn rejection(outcome: &Outcome) -> Option<Rejection> {
    let Outcome::Answer(answer) = outcome else {
        return None;
    };
    if answer.is_ok() || answer.not_implemented().is_some() {
        return None;
    }
    Some(Rejection {
        error: format!(
            "HTTP {} {}",
            answer.raw.status,
            answer.error().unwrap_or(NO_TYPE)
        ),
        message: message_template(outcome),
    })
}

/// A summary of an outcome that omits names and values, for [`Cause::expected`] and [`Cause::found`].
fn summarise_outcome(outcome: &Outcome) -> String {
    match outcome {
        Outcome::Nothing(why) => template(&why.to_string()),
        Outcome::Answer(answer) if !answer.is_ok() => {
            let error = answer.error().unwrap_or(NO_TYPE);
            match answer.raw.status {
                400 => format!("{error}: {}", message_template(outcome)),
                status => format!("HTTP {status} {error}: {}", message_template(outcome)),
            }
        }
        _ => "accepted".to_owned(),
    }
}

/// The paths at which two bodies differ, with the JSON type on each side.
fn differing_paths(expected: &Value, found: &Value) -> BTreeSet<BodyDifference> {
    let mut differences = BTreeSet::new();
    visit_differences(
        expected,
        found,
        &mut Vec::new(),
        &mut |path, expected, found| {
            differences.insert(BodyDifference {
                at: generic_path(path),
                expected: describe_shape(expected),
                found: describe_shape(found),
            });
        },
    );
    differences
}

/// Receives a path and the value on each side.
pub(crate) type Visitor<'t> = dyn FnMut(&[String], Option<&Value>, Option<&Value>) + 't;

/// Visits every path at which two values differ.
pub(crate) fn visit_differences(
    expected: &Value,
    found: &Value,
    path: &mut Vec<String>,
    visit: &mut Visitor<'_>,
) {
    if expected == found {
        return;
    }
    match (expected, found) {
        // 1 and 1.0 are one JSON number.
        (Value::Number(expected), Value::Number(found)) if expected.as_f64() == found.as_f64() => {}
        (Value::Object(expected_children), Value::Object(found_children)) => {
            let names: BTreeSet<&String> = expected_children
                .keys()
                .chain(found_children.keys())
                .collect();
            for name in names {
                path.push(name.clone());
                match (expected_children.get(name), found_children.get(name)) {
                    (Some(expected), Some(found)) => {
                        visit_differences(expected, found, path, visit);
                    }
                    (expected, found) => visit(path, expected, found),
                }
                path.pop();
            }
        }
        (Value::Array(expected_children), Value::Array(found_children))
            if expected_children.len() == found_children.len() =>
        {
            path.push("*".to_owned());
            for (expected, found) in expected_children.iter().zip(found_children) {
                visit_differences(expected, found, path, visit);
            }
            path.pop();
        }
        _ => visit(path, Some(expected), Some(found)),
    }
}

/// A path without table and attribute names, so that differences in any attribute of an item fall into one class. Table
/// names are `${...}` placeholders or start with `lb-`.
pub(crate) fn generic_path(segments: &[String]) -> String {
    let mut path = String::new();
    for name in segments {
        path.push('/');
        path.push_str(if name.contains("${") || name.starts_with("lb-") {
            "*"
        } else {
            name
        });
        if matches!(
            name.as_str(),
            "Item"
                | "Attributes"
                | "Items"
                | "Responses"
                | "CancellationReasons"
                | "LastEvaluatedKey"
                | INDEX_ORDER
        ) {
            if let Some(last) = segments.last().filter(|last| is_reported_leaf(last)) {
                path.push_str("/../");
                path.push_str(last);
            }
            break;
        }
    }
    path
}

/// Whether [`generic_path`] keeps this last segment: an attribute type, or a member of a cancellation reason.
fn is_reported_leaf(name: &str) -> bool {
    [
        "S", "N", "B", "BOOL", "NULL", "SS", "NS", "BS", "L", "M", "Code", "Message",
    ]
    .contains(&name)
}

/// Describes a value by its JSON type, so that a cause does not depend on the data.
pub(crate) fn describe_shape(value: Option<&Value>) -> String {
    match value {
        None => "nothing".to_owned(),
        Some(Value::Object(members)) if members.is_empty() => "{}".to_owned(),
        Some(Value::Object(_)) => "an object".to_owned(),
        Some(Value::Array(elements)) if elements.is_empty() => "[]".to_owned(),
        Some(Value::Array(_)) => "a list".to_owned(),
        Some(Value::String(_)) => "a text".to_owned(),
        Some(Value::Number(_)) => "a number".to_owned(),
        Some(other) => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn each_differing_path_is_reported_once() {
        let expected = json!({ "Count": 1, "Items": [{ "a": { "S": "x" } }, { "b": { "S": "x" } }], "Table": { "Id": "1" } });
        let found = json!({ "Count": 2, "Items": [{ "a": { "S": "y" } }, { "b": { "S": "y" } }], "Table": {} });
        let differences: Vec<String> = differing_paths(&expected, &found)
            .into_iter()
            .map(|it| format!("{}: {}, {}", it.at, it.expected, it.found))
            .collect();
        assert_eq!(
            differences,
            [
                "/Count: a number, a number",
                "/Items/../S: a text, a text",
                "/Table/Id: a text, nothing",
            ]
        );
    }

    #[test]
    fn json_numbers_are_compared_by_value() {
        assert!(differing_paths(&json!({ "n": [1, 2.0] }), &json!({ "n": [1.0, 2] })).is_empty());
    }
}

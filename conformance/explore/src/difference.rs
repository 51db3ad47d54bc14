//! Compares two answers, and reduces their differences to causes.

use std::collections::BTreeSet;

use lookback_runner::tier::Tier;
use lookback_traffic::program::{Program, ProgramStep, Reading};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::message::{EquivalentMessages, template};
use super::normalise;
use super::side::{Outcome, raw};

/// In what way two answers differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// The target accepts what the reference side rejects.
    Accepted,
    /// The target rejects what the reference side accepts.
    Refused,
    /// Both reject, with different error types.
    Error,
    /// Both reject with the same error type and different messages.
    Message,
    /// The outcome is the same, and the bodies differ.
    Body,
    /// One of them does not answer at all.
    Unanswered,
}

/// A class of differences: the same operation, differing in the same way.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Cause {
    /// The operation.
    pub operation: String,
    /// The kind of difference.
    pub kind: Kind,
    /// Where in the body.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub at: String,
    /// The answer of the reference side, without quoted names and values.
    pub expected: String,
    /// The answer of the target, without quoted names and values.
    pub found: String,
}

impl Cause {
    /// How much the difference matters.
    pub fn tier(&self) -> Tier {
        let member = self.at.split('/').nth(1).unwrap_or_default();
        match (self.kind, member) {
            (Kind::Body, "Item" | "Items" | "Responses" | "Count" | "(order of the index)") => {
                Tier::Data
            }
            // Returning an empty map instead of omitting it loses no data.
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

/// The differences between two answers to a step: one for the outcome, or one for each path in the bodies.
pub fn between(
    program: &Program,
    step: &ProgramStep,
    permitted: &EquivalentMessages,
    expected: &Outcome,
    found: &Outcome,
) -> Vec<Cause> {
    if let (Some(one), Some(other)) = (raw(expected), raw(found))
        && one.status == other.status
        && one.body == other.body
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
    let in_bodies = |one: Value, other: Value| {
        bodies(program, step, one, other)
            .into_iter()
            .map(|(at, one, other)| cause(Kind::Body, at, one, other))
            .collect()
    };
    let kind = match (expected, found) {
        (Outcome::Nothing(_), _) | (_, Outcome::Nothing(_)) => Kind::Unanswered,
        _ => match (expected.is_ok(), found.is_ok()) {
            (true, true) => {
                if step.reading == Reading::Outcome {
                    return Vec::new();
                }
                return in_bodies(body(expected), body(found));
            }
            (true, false) => Kind::Refused,
            (false, true) => Kind::Accepted,
            (false, false) => {
                let (one, other) = (status_and_error(expected), status_and_error(found));
                if one != other {
                    Kind::Error
                } else if !permitted.equal(&text(expected), &text(found)) {
                    Kind::Message
                } else {
                    let rest = |outcome: &Outcome| {
                        let mut json = body(outcome);
                        if let Some(members) = json.as_object_mut() {
                            members.retain(|name, _| {
                                !matches!(name.as_str(), "__type" | "message" | "Message")
                            });
                        }
                        json
                    };
                    return in_bodies(rest(expected), rest(found));
                }
            }
        },
    };
    vec![cause(
        kind,
        String::new(),
        outline(expected),
        outline(found),
    )]
}

/// A path in a body, and the shape of the value on each side.
type BodyDifference = (String, String, String);

/// The paths at which two bodies differ by value. If there is none, the spelling of numbers is compared.
fn bodies(
    program: &Program,
    step: &ProgramStep,
    one: Value,
    other: Value,
) -> BTreeSet<BodyDifference> {
    let normal =
        |value: &Value, by_value| normalise::answer(program, step, value.clone(), by_value);
    let mut found = differing_paths(&normal(&one, true), &normal(&other, true));
    if found.is_empty() && !differing_paths(&normal(&one, false), &normal(&other, false)).is_empty()
    {
        found.insert((
            "(how a number is written)".to_owned(),
            "normalised".to_owned(),
            "otherwise".to_owned(),
        ));
    }
    found
}

fn body(outcome: &Outcome) -> Value {
    match outcome {
        Outcome::Answer(answer) => answer.json.clone().unwrap_or_default(),
        Outcome::Pages(value) => value.clone(),
        Outcome::Nothing(_) => Value::Null,
    }
}

/// Status and error.
fn status_and_error(outcome: &Outcome) -> (u16, Option<&str>) {
    match outcome {
        Outcome::Answer(answer) => (answer.raw.status, answer.error()),
        _ => (200, None),
    }
}

fn text(outcome: &Outcome) -> String {
    match outcome {
        Outcome::Answer(answer) => template(answer.message().unwrap_or_default()),
        _ => String::new(),
    }
}

/// The outcome of a call, as it appears in a cause.
fn outline(outcome: &Outcome) -> String {
    match outcome {
        Outcome::Nothing(why) => template(&why.to_string()),
        Outcome::Answer(answer) if !answer.is_ok() => {
            let status = answer.raw.status;
            let status = if status == 400 {
                String::new()
            } else {
                format!("HTTP {status} ")
            };
            format!(
                "{status}{}: {}",
                answer.error().unwrap_or("(no type)"),
                text(outcome)
            )
        }
        _ => "accepted".to_owned(),
    }
}

/// The paths at which two bodies differ, with the JSON type on each side.
fn differing_paths(one: &Value, other: &Value) -> BTreeSet<BodyDifference> {
    let mut found = BTreeSet::new();
    walk(one, other, &mut Vec::new(), &mut |at, one, other| {
        found.insert((generic_path(at), shape(one), shape(other)));
    });
    found
}

/// Receives a path and the value on each side.
type Visitor<'t> = dyn FnMut(&[String], Option<&Value>, Option<&Value>) + 't;

/// Visits every path at which two values differ.
fn walk(one: &Value, other: &Value, at: &mut Vec<String>, visit: &mut Visitor<'_>) {
    if one == other {
        return;
    }
    match (one, other) {
        // 1 and 1.0 are one JSON number.
        (Value::Number(one), Value::Number(other)) if one.as_f64() == other.as_f64() => {}
        (Value::Object(ones), Value::Object(others)) => {
            let names: BTreeSet<&String> = ones.keys().chain(others.keys()).collect();
            for name in names {
                at.push(name.clone());
                match (ones.get(name), others.get(name)) {
                    (Some(one), Some(other)) => walk(one, other, at, visit),
                    (one, other) => visit(at, one, other),
                }
                at.pop();
            }
        }
        (Value::Array(ones), Value::Array(others)) if ones.len() == others.len() => {
            at.push("*".to_owned());
            for (one, other) in ones.iter().zip(others) {
                walk(one, other, at, visit);
            }
            at.pop();
        }
        _ => visit(at, Some(one), Some(other)),
    }
}

/// A path without attribute names, so that all attributes of an item share a cause.
fn generic_path(at: &[String]) -> String {
    let mut path = String::new();
    for name in at {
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
                | "(order of the index)"
        ) {
            if let Some(last) = at.last().filter(|last| is_type(last)) {
                path.push_str("/../");
                path.push_str(last);
            }
            break;
        }
    }
    path
}

fn is_type(name: &str) -> bool {
    [
        "S", "N", "B", "BOOL", "NULL", "SS", "NS", "BS", "L", "M", "Code", "Message",
    ]
    .contains(&name)
}

/// The JSON type of a value.
fn shape(value: Option<&Value>) -> String {
    match value {
        None => "nothing".to_owned(),
        Some(Value::Object(members)) if members.is_empty() => "{}".to_owned(),
        Some(Value::Object(_)) => "an object".to_owned(),
        Some(Value::Array(elements)) => match elements.len() {
            0 => "[]".to_owned(),
            _ => "a list".to_owned(),
        },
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
        let one = json!({ "Count": 1, "Items": [{ "a": { "S": "x" } }, { "b": { "S": "x" } }], "Table": { "Id": "1" } });
        let other = json!({ "Count": 2, "Items": [{ "a": { "S": "y" } }, { "b": { "S": "y" } }], "Table": {} });
        let found: Vec<String> = differing_paths(&one, &other)
            .into_iter()
            .map(|(at, one, other)| format!("{at}: {one}, {other}"))
            .collect();
        assert_eq!(
            found,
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

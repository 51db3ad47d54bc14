//! Translates the expectations of a case into lists of Python conditions, all of which must hold. The `TestWriter`
//! asserts them.
//!
//! For example, `{"body": {"Count": 2}, "absent": ["/Items"]}` gives `response.get("Count") == 2` and
//! `"Items" not in response`.
//!
//! A *response* is what boto3 returns. A *reply* is the raw HTTP response that the helper `send` returns.

mod part;
mod patterns;

use lookback_case_format::case::{Crc, Expectation, OneOrMany};
use lookback_sequence::json::segments;
use serde_json::{Value, json};

use super::layout::code_of;
use super::values::Python;

pub use part::{IfAbsent, ResponsePart};

/// Each comparison operator with its negation. The first match wins, so ` is not ` must precede ` is `.
const OPPOSITES: [(&str, &str); 6] = [
    (" == ", " != "),
    (" != ", " == "),
    (" is not ", " is "),
    (" is ", " is not "),
    (" not in ", " in "),
    (" in ", " not in "),
];
/// The Python expression for the parsed body of a raw reply.
const REPLY_BODY: &str = "reply.body";
/// The HTTP status that an expectation implies if it names no error, and the one that it implies if it does.
const STATUS_OF_SUCCESS: u16 = 200;
const STATUS_OF_ERROR: u16 = 400;

/// The condition that all of these hold.
pub fn all_of(conditions: &[String]) -> String {
    if conditions.is_empty() { "True".to_owned() } else { conditions.join(" and ") }
}

/// The condition that all conditions of one alternative hold.
fn any_of(alternatives: impl Iterator<Item = Vec<String>>) -> String {
    let terms = alternatives.map(|conditions| match conditions.len() {
        0 | 1 => all_of(&conditions),
        _ => format!("({})", all_of(&conditions)),
    });
    format!("({})", Vec::from_iter(terms).join(" or "))
}

/// The condition that not all of these hold, as a person would write it: `a == b` becomes `a != b`, and `not a` becomes
/// `a`.
pub fn negation(conditions: &[String]) -> String {
    let [only] = conditions else {
        return format!("not ({})", all_of(conditions));
    };
    if let Some(positive) = only.strip_prefix("not ") {
        return positive.to_owned();
    }
    with_opposite_comparison(only).unwrap_or_else(|| format!("not {only}"))
}

/// Negates the first comparison operator that is outside all brackets and strings. `None` if there is none.
fn with_opposite_comparison(condition: &str) -> Option<String> {
    for character in code_of(condition) {
        if character.depth > 0 {
            continue;
        }
        let (left, rest) = condition.split_at(character.offset);
        for (comparison, opposite) in OPPOSITES {
            if let Some(right) = rest.strip_prefix(comparison) {
                return Some(format!("{left}{opposite}{right}"));
            }
        }
    }
    None
}

/// The one or more strings of an expectation's field, as JSON values.
fn as_values(texts: &OneOrMany) -> Vec<Value> {
    texts.texts().map(Value::from).collect()
}

/// Whether an enclosing expectation, of which the current one is an alternative, has already demanded an HTTP status.
#[derive(Clone, Copy, PartialEq)]
enum OuterStatus {
    Demanded,
    Open,
}

/// The HTTP status that an expectation states or implies. `None` if an enclosing expectation or its own alternatives
/// determine it.
fn demanded_status(expectation: &Expectation, outer: OuterStatus) -> Option<Value> {
    if let Some(stated) = &expectation.status {
        return Some(json!(stated));
    }
    if outer == OuterStatus::Demanded {
        return None;
    }
    if expectation.error.is_some() {
        return Some(json!(STATUS_OF_ERROR));
    }
    if expectation.any_of.is_empty() {
        return Some(json!(STATUS_OF_SUCCESS));
    }
    None
}

/// The conditions on whether a reply is empty, and on its checksum.
fn of_raw_content(expectation: &Expectation) -> Vec<String> {
    let mut conditions = Vec::new();
    match expectation.empty {
        Some(true) => conditions.push("not reply.content".to_owned()),
        Some(false) => conditions.push("reply.content".to_owned()),
        None => {}
    }
    // The allowed values of the checksum header. `Named` is `"crc": "required"`, and `IfPresent(true)` allows a missing
    // header too.
    let checksums = match expectation.crc {
        Some(Crc::Named(_)) => Some("[reply.crc32]"),
        Some(Crc::IfPresent(true)) => Some("[reply.crc32, None]"),
        Some(Crc::IfPresent(false)) | None => None,
    };
    if let Some(allowed) = checksums {
        conditions.push(format!("reply.headers.get(\"x-amz-crc32\") in {allowed}"));
    }
    conditions
}

impl Python<'_> {
    /// The conditions on the body of a response, including that it fits one of the expectation's alternatives.
    pub fn of_body(&self, body: &ResponsePart, expectation: &Expectation) -> Vec<String> {
        let mut conditions = self.of_body_without_alternatives(body, expectation);
        if !expectation.any_of.is_empty() {
            let alternatives = expectation.any_of.iter();
            conditions.push(any_of(alternatives.map(|it| self.of_body(&body.non_raising(), it))));
        }
        conditions
    }

    /// The conditions that a body matches the expectation's pattern, and lacks the parts that have to be absent.
    fn of_body_without_alternatives(&self, body: &ResponsePart, expectation: &Expectation) -> Vec<String> {
        let mut conditions = Vec::new();
        if let Some(pattern) = &expectation.body {
            conditions.extend(self.matches(body, pattern));
        }
        for pointer in &expectation.absent {
            conditions.extend(self.is_absent(body, pointer));
        }
        conditions
    }

    /// The condition that the body has nothing at `pointer`. `None` for the empty pointer.
    fn is_absent(&self, body: &ResponsePart, pointer: &str) -> Option<String> {
        let mut path = segments(pointer);
        let last = path.pop()?;
        let mut parent = body.non_raising();
        for segment in &path {
            parent = match segment.parse::<usize>() {
                Ok(index) => parent.element_at(index),
                Err(_) => parent.field(&self.text(segment)),
            };
        }
        Some(match last.parse::<usize>() {
            Ok(index) => format!("len({}) <= {index}", parent.container),
            Err(_) => format!("{} not in {}", self.text(&last), parent.container),
        })
    }

    /// The condition on the type of an error, for which `error` is the Python expression. `None` if no type is
    /// expected.
    fn has_error(&self, error: &str, expectation: &Expectation) -> Option<String> {
        Some(self.is_one_of(error, &as_values(expectation.error.as_ref()?)))
    }

    /// The condition that `message`, a Python expression, matches one of the expected regular expressions. `None` if
    /// there are none.
    fn has_message(&self, message: &str, expectation: &Expectation) -> Option<String> {
        match &as_values(expectation.message.as_ref()?)[..] {
            [] => None,
            [only] => Some(self.search(message, only)),
            several => Some(any_of(several.iter().map(|it| vec![self.search(message, it)]))),
        }
    }

    /// The conditions on the `response` that the helper `response_of` returns for a rejected request.
    pub fn of_client_error(&self, expectation: &Expectation) -> Vec<String> {
        let mut conditions = Vec::new();
        conditions.extend(self.has_error("response.get(\"Error\", {}).get(\"Code\")", expectation));
        conditions.push("response[\"ResponseMetadata\"][\"HTTPStatusCode\"] == 400".to_owned());
        conditions.extend(self.has_message("response[\"Error\"].get(\"Message\", \"\")", expectation));
        conditions
    }

    /// The conditions on the `reply` of the helper `send`. `absence` says whether they may raise an exception if a
    /// field is missing.
    pub fn of_reply(&self, expectation: &Expectation, absence: IfAbsent) -> Vec<String> {
        self.of_inner_reply(expectation, absence, OuterStatus::Open)
    }

    /// Like `of_reply`, for an expectation that may be one of the alternatives of another.
    fn of_inner_reply(&self, expectation: &Expectation, absence: IfAbsent, outer: OuterStatus) -> Vec<String> {
        let mut conditions = Vec::new();
        let mut status_for_alternatives = outer;
        if let Some(status) = demanded_status(expectation, outer) {
            conditions.push(format!("reply.status == {}", self.value(&status)));
            status_for_alternatives = OuterStatus::Demanded;
        }
        conditions.extend(self.has_error("reply.error", expectation));
        conditions.extend(self.has_message("reply.message", expectation));
        // The alternatives for a reply may differ in more than their bodies, so they are written as whole replies
        // below.
        let body = ResponsePart::named(REPLY_BODY, absence);
        conditions.extend(self.of_body_without_alternatives(&body, expectation));
        if !expectation.headers.is_empty() {
            let headers = ResponsePart::named("reply.headers", absence);
            conditions.extend(self.matches(&headers, &json!(expectation.headers)));
        }
        conditions.extend(of_raw_content(expectation));
        if !expectation.any_of.is_empty() {
            // An alternative that does not fit must be false and not raise, so that the next one is tried.
            let of_alternative = |it| self.of_inner_reply(it, IfAbsent::IsFalse, status_for_alternatives);
            conditions.push(any_of(expectation.any_of.iter().map(of_alternative)));
        }
        conditions
    }
}

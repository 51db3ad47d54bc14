//! Translates the expectations of a case into lists of Python conditions, all of which must hold. The `Writer` asserts them.
//!
//! A *response* is what boto3 returns. A *reply* is the raw HTTP response that the helper `send` returns.

mod patterns;
mod subject;

use lookback_cases::case::{Crc, Expectation, OneOrMany};
use serde_json::{Value, json};

use super::layout::code_of;
use super::values::Python;
use crate::json::segments;

pub use subject::{Absence, Subject};

/// Each comparison operator with its negation. The first match wins, so ` is not ` must precede ` is `.
const OPPOSITES: [(&str, &str); 6] = [
    (" == ", " != "),
    (" != ", " == "),
    (" is not ", " is "),
    (" is ", " is not "),
    (" not in ", " in "),
    (" in ", " not in "),
];
const REPLY_BODY: &str = "reply.body";

pub fn all(conditions: &[String]) -> String {
    if conditions.is_empty() {
        "True".to_owned()
    } else {
        conditions.join(" and ")
    }
}

/// The condition that all conditions of one alternative hold.
fn any(alternatives: impl Iterator<Item = Vec<String>>) -> String {
    let terms = alternatives.map(|conditions| match conditions.len() {
        0 | 1 => all(&conditions),
        _ => format!("({})", all(&conditions)),
    });
    format!("({})", Vec::from_iter(terms).join(" or "))
}

/// The condition that not all of these hold, as a person would write it.
pub fn negation(conditions: &[String]) -> String {
    let [only] = conditions else {
        return format!("not ({})", all(conditions));
    };
    if let Some(positive) = only.strip_prefix("not ") {
        return positive.to_owned();
    }
    for outside_brackets in code_of(only).iter().filter(|it| it.depth == 0) {
        let (left, rest) = only.split_at(outside_brackets.offset);
        for (comparison, opposite) in OPPOSITES {
            if let Some(right) = rest.strip_prefix(comparison) {
                return format!("{left}{opposite}{right}");
            }
        }
    }
    format!("not {only}")
}

fn texts(texts: &OneOrMany) -> Vec<Value> {
    texts.texts().map(Value::from).collect()
}

/// The HTTP status that an expectation implies if it states none. `None` if its `any_of` alternatives determine the status.
fn implied_status(expectation: &Expectation) -> Option<u16> {
    if expectation.error.is_some() {
        return Some(400);
    }
    expectation.any_of.is_empty().then_some(200)
}

impl Python<'_> {
    /// The conditions on the body of a response.
    pub fn of_body(&self, body: &Subject, expectation: &Expectation) -> Vec<String> {
        let mut conditions = Vec::new();
        if let Some(pattern) = &expectation.body {
            conditions.extend(self.matches(body, pattern));
        }
        for pointer in &expectation.absent {
            conditions.extend(self.is_absent(body, pointer));
        }
        // The alternatives for a reply may differ in more than their bodies, so `of_reply` writes those.
        if !expectation.any_of.is_empty() && body.value != REPLY_BODY {
            let alternatives = expectation.any_of.iter();
            conditions.push(any(alternatives.map(|it| self.of_body(&body.lenient(), it))));
        }
        conditions
    }

    /// The condition that the body has nothing at `pointer`. `None` for the empty pointer.
    fn is_absent(&self, body: &Subject, pointer: &str) -> Option<String> {
        let mut path = segments(pointer);
        let last = path.pop()?;
        let mut parent = body.lenient();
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

    /// `error` is the Python expression for the type of an error.
    fn has_error(&self, error: &str, expectation: &Expectation) -> Option<String> {
        Some(self.is_one_of(error, &texts(expectation.error.as_ref()?)))
    }

    /// `message` is the Python expression for the message of an error.
    fn has_message(&self, message: &str, expectation: &Expectation) -> Option<String> {
        match &texts(expectation.message.as_ref()?)[..] {
            [] => None,
            [only] => Some(self.search(message, only)),
            several => Some(any(several.iter().map(|it| vec![self.search(message, it)]))),
        }
    }

    /// The conditions on the `response` that the helper `response_of` returns for a rejected request.
    pub fn of_client_error(&self, expectation: &Expectation) -> Vec<String> {
        let mut conditions = Vec::new();
        conditions.extend(self.has_error("response.get(\"Error\", {}).get(\"Code\")", expectation));
        conditions.push("response[\"ResponseMetadata\"][\"HTTPStatusCode\"] == 400".to_owned());
        conditions
            .extend(self.has_message("response[\"Error\"].get(\"Message\", \"\")", expectation));
        conditions
    }

    /// The conditions on the `reply` of the helper `send`.
    pub fn of_reply(&self, expectation: &Expectation, absence: Absence) -> Vec<String> {
        self.of_inner_reply(expectation, absence, false)
    }

    /// `is_status_settled` says that an outer expectation, of which this is an alternative, has demanded a status.
    fn of_inner_reply(
        &self,
        expectation: &Expectation,
        absence: Absence,
        is_status_settled: bool,
    ) -> Vec<String> {
        let status = match &expectation.status {
            Some(stated) => Some(json!(stated)),
            None if is_status_settled => None,
            None => implied_status(expectation).map(Value::from),
        };
        let mut conditions = Vec::new();
        if let Some(status) = &status {
            conditions.push(format!("reply.status == {}", self.value(status)));
        }
        conditions.extend(self.has_error("reply.error", expectation));
        conditions.extend(self.has_message("reply.message", expectation));
        conditions.extend(self.of_body(&Subject::named(REPLY_BODY, absence), expectation));
        if !expectation.headers.is_empty() {
            let headers = Subject::named("reply.headers", absence);
            conditions.extend(self.matches(&headers, &json!(expectation.headers)));
        }
        match expectation.empty {
            Some(true) => conditions.push("not reply.content".to_owned()),
            Some(false) => conditions.push("reply.content".to_owned()),
            None => {}
        }
        let checksums = match expectation.crc {
            Some(Crc::Named(_)) => Some("[reply.crc32]"),
            Some(Crc::IfPresent(true)) => Some("[reply.crc32, None]"),
            Some(Crc::IfPresent(false)) | None => None,
        };
        if let Some(allowed) = checksums {
            conditions.push(format!("reply.headers.get(\"x-amz-crc32\") in {allowed}"));
        }
        if !expectation.any_of.is_empty() {
            let is_settled = is_status_settled || status.is_some();
            let alternatives = expectation.any_of.iter();
            conditions.push(any(
                alternatives.map(|it| self.of_inner_reply(it, Absence::IsFalse, is_settled))
            ));
        }
        conditions
    }
}

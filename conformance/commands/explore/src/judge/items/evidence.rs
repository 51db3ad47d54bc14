//! Whether anything but the reference model says that a response is wrong.
//!
//! Wrong items, the wrong outcome of a condition, a request without a response and the rejection of a plainly valid one always
//! have evidence. Any other difference needs an entry of `corpus/exploration/evidence.json` that cites a clause or a record. That
//! file has the format of [known differences](super::known); an entry that is `undecided` takes the evidence from a rejection.

use std::sync::LazyLock;

use lookback_cases::tier::Tier;
use lookback_protocol::shape::{self, Shape};
use serde_json::Value;

use super::difference::{Cause, Kind};
use super::known::{KnownCauses, Matchers};

/// The errors by which a service says that a request is valid, and that its condition does not hold.
const CONDITION_ERRORS: [&str; 2] = [
    "ConditionalCheckFailedException",
    "TransactionCanceledException",
];

static ENTRIES: LazyLock<(KnownCauses, Matchers)> = LazyLock::new(|| {
    let text = include_str!("../../../../../../corpus/exploration/evidence.json");
    let entries = serde_json::from_str(text).unwrap_or_default();
    let matchers = Matchers::new(&entries).unwrap_or_default();
    (entries, matchers)
});

impl Cause {
    /// The ids of the clauses and records against the service's response to `request`; `None` without evidence. What always has
    /// evidence may cite nothing.
    pub(crate) fn evidence(&self, request: &str) -> Option<&'static [String]> {
        let model_fails = CONDITION_ERRORS
            .iter()
            .any(|it| self.expected.starts_with(it));
        // A transaction is also cancelled for an invalid action.
        let service_fails = self.found.starts_with(CONDITION_ERRORS[0]);
        // A service that has evaluated the condition of a request has taken that for valid.
        let kind = match self.kind {
            Kind::Error if service_fails && !model_fails => Kind::Accepted,
            Kind::Error if self.expected.starts_with(CONDITION_ERRORS[0]) => Kind::Refused,
            kind => kind,
        };
        let is_outcome = matches!(self.kind, Kind::Accepted | Kind::Refused);
        let is_always = self.tier() == Tier::Data
            || self.kind == Kind::Unanswered
            || (is_outcome
                && [&self.expected, &self.found]
                    .iter()
                    .any(|it| it.starts_with(CONDITION_ERRORS[0])));
        let (entries, matchers) = &*ENTRIES;
        let position = matchers.find(
            &Self {
                kind,
                ..self.clone()
            },
            request,
        );
        match position.and_then(|it| entries.causes.get(it)) {
            _ if is_always => Some(&[]),
            Some(entry) => Some(&entry.cite[..]).filter(|it| !it.is_empty()),
            None => {
                let is_about_valid = kind == Kind::Refused || (is_outcome && model_fails);
                (is_about_valid && is_plain(&self.operation, request)).then_some(&[])
            }
        }
    }
}

/// Whether the API model allows a request without the leniency that the reference model may only guess at.
fn is_plain(operation: &str, request: &str) -> bool {
    let shapes = shape::api()
        .ok()
        .and_then(|it| it.operations.get(operation));
    let request = serde_json::from_str(request).ok();
    (shapes.zip(request)).is_some_and(|(shapes, request)| fits(&request, &shapes.input))
}

/// Nothing is unknown, null, of another type, or empty. Only the value of an attribute is documented to be allowed that.
fn fits(value: &Value, shape: &Shape) -> bool {
    use shape::Kind::*;
    match (&shape.kind, value) {
        (Structure(members), Value::Object(fields)) => fields.iter().all(|(name, value)| {
            let member = members.iter().find(|it| it.name == *name);
            member.is_some_and(|it| {
                fits(value, &it.shape) && value.as_object().is_none_or(|it| !it.is_empty())
            })
        }),
        (List { element, .. }, Value::Array(all)) => {
            !all.is_empty() && all.iter().all(|it| fits(it, element))
        }
        (Map { value: element, .. }, Value::Object(all)) => {
            all.values().all(|it| fits(it, element))
        }
        (String { .. }, Value::String(text)) => !text.is_empty(),
        (Integer(_) | Long(_), _) => value.is_i64(),
        (Double | Timestamp, _) => value.is_number(),
        (Boolean, _) => value.is_boolean(),
        (AttributeValue, _) => is_attribute_value(value),
        _ => false,
    }
}

fn is_attribute_value(value: &Value) -> bool {
    let Some(field) = lookback_cases::json::only_field(value) else {
        return false;
    };
    match field {
        ("S" | "N" | "B", Value::String(_)) | ("BOOL" | "NULL", Value::Bool(_)) => true,
        ("SS" | "NS" | "BS", Value::Array(all)) => all.iter().all(Value::is_string),
        ("L", Value::Array(all)) => all.iter().all(is_attribute_value),
        ("M", Value::Object(all)) => all.values().all(is_attribute_value),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_entry_compiles_and_cites_what_is_not_weak() {
        let corpus = lookback_cases::corpus::shared().unwrap();
        let (entries, _) = &*ENTRIES;
        assert!(entries.causes.len() > 20 && Matchers::new(entries).is_ok());
        for id in entries.causes.iter().flat_map(|it| &it.cite) {
            let is_strong = corpus.clauses.get(id).map(|it| !it.strength.is_weak());
            assert!(is_strong.unwrap_or(corpus.records.contains_key(id)), "{id}");
        }
    }

    #[test]
    fn a_guess_of_the_model_is_no_evidence() {
        use Kind::*;
        let (ok, invalid) = ("accepted", "ValidationException: no");
        let (untag, condition) = (
            r#"{"ResourceArn":"a","TagKeys":["k"]}"#,
            CONDITION_ERRORS[0],
        );
        let put = r#"{"TableName":"t","Item":{"a":{"L":[]},"b":{"S":""}}}"#;
        let syntax = "ValidationException: Invalid ConditionExpression: Syntax error";
        let consistent =
            "ValidationException: Consistent reads are not supported on global secondary indexes";
        for (operation, kind, at, [expected, found], request, has_evidence) in [
            ("UntagResource", Refused, "", [ok, invalid], untag, true),
            (
                "UntagResource",
                Refused,
                "",
                [ok, invalid],
                &untag.replace("\"k\"", ""),
                false,
            ),
            (
                "Scan",
                Refused,
                "",
                [ok, invalid],
                r#"{"TableName":"t","Limit":1.5}"#,
                false,
            ),
            (
                "Scan",
                Refused,
                "",
                [ok, invalid],
                r#"{"TableName":"t","Unknown":1}"#,
                false,
            ),
            ("PutItem", Refused, "", [ok, invalid], put, true),
            (
                "PutItem",
                Refused,
                "",
                [ok, "LimitExceededException: "],
                put,
                false,
            ),
            ("PutItem", Error, "", [condition, invalid], put, true),
            ("PutItem", Accepted, "", [condition, ok], put, true),
            ("PutItem", Accepted, "", [invalid, ok], put, false),
            ("PutItem", Accepted, "", [syntax, ok], put, true),
            ("Scan", Accepted, "", [consistent, ok], "{}", true),
            ("PutItem", Error, "", [syntax, condition], put, true),
            ("PutItem", Message, "", [syntax, invalid], put, false),
            (
                "PutItem",
                Message,
                "",
                ["SerializationException: a", "SerializationException: b"],
                "{",
                false,
            ),
            (
                "PutItem",
                Error,
                "",
                [invalid, "HTTP 500 InternalFailure: "],
                "{",
                true,
            ),
            (
                "GetItem",
                Body,
                "/Item",
                ["nothing", "an object"],
                "{}",
                true,
            ),
            (
                "CreateTable",
                Body,
                "/TableDescription/TableId",
                ["a text", "nothing"],
                "{}",
                true,
            ),
            (
                "CreateTable",
                Body,
                "/TableDescription/TableThroughputModeSummary",
                ["nothing", "an object"],
                "{}",
                false,
            ),
        ] {
            let [operation, at, expected, found] =
                [operation, at, expected, found].map(str::to_owned);
            let cause = Cause {
                operation,
                kind,
                at,
                expected,
                found,
            };
            assert_eq!(
                cause.evidence(request).is_some(),
                has_evidence,
                "{cause} {request}"
            );
        }
    }
}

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
const CONDITION_FAILED: &str = "ConditionalCheckFailedException";
const TRANSACTION_CANCELED: &str = "TransactionCanceledException";

/// The entries of `evidence.json`, and their compiled patterns.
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
        if self.always_has_evidence() {
            return Some(&[]);
        }
        let kind = self.kind_as_to_validity();
        let (entries, matchers) = &*ENTRIES;
        let index = matchers.find(
            &Self {
                kind,
                ..self.clone()
            },
            request,
        );
        if let Some(entry) = index.and_then(|it| entries.causes.get(it)) {
            // An undecided entry cites nothing.
            return Some(entry.cite.as_slice()).filter(|cited| !cited.is_empty());
        }
        let is_valid_for_model =
            kind == Kind::Refused || (self.differs_in_acceptance() && self.model_fails_condition());
        (is_valid_for_model && is_plain(&self.operation, request)).then_some(&[])
    }

    /// Wrong items, a missing response, and the wrong outcome of a condition.
    fn always_has_evidence(&self) -> bool {
        let has_failed_condition =
            self.expected.starts_with(CONDITION_FAILED) || self.found.starts_with(CONDITION_FAILED);
        self.tier() == Tier::Data
            || self.kind == Kind::Unanswered
            || (self.differs_in_acceptance() && has_failed_condition)
    }

    fn differs_in_acceptance(&self) -> bool {
        matches!(self.kind, Kind::Accepted | Kind::Refused)
    }

    fn model_fails_condition(&self) -> bool {
        self.expected.starts_with(CONDITION_FAILED)
            || self.expected.starts_with(TRANSACTION_CANCELED)
    }

    /// The kind of the difference if a failed condition counts as an acceptance: whoever evaluates the condition of a request has
    /// taken that request for valid. A cancelled transaction does not count, because an invalid action cancels it too.
    fn kind_as_to_validity(&self) -> Kind {
        match self.kind {
            Kind::Error
                if self.found.starts_with(CONDITION_FAILED) && !self.model_fails_condition() =>
            {
                Kind::Accepted
            }
            Kind::Error if self.expected.starts_with(CONDITION_FAILED) => Kind::Refused,
            kind => kind,
        }
    }
}

/// Whether the API model allows a request without the leniency that the reference model may only guess at.
fn is_plain(operation: &str, request: &str) -> bool {
    let Some(shapes) = shape::api()
        .ok()
        .and_then(|api| api.operations.get(operation))
    else {
        return false;
    };
    serde_json::from_str(request).is_ok_and(|request| fits(&request, &shapes.input))
}

/// Whether a value has its shape, with no part that is unknown, null or empty. Only the value of an attribute may be empty.
fn fits(value: &Value, shape: &Shape) -> bool {
    use shape::Kind::*;
    match (&shape.kind, value) {
        (Structure(members), Value::Object(fields)) => fields.iter().all(|(name, value)| {
            let member = members.iter().find(|member| member.name == *name);
            let is_empty_object = value.as_object().is_some_and(serde_json::Map::is_empty);
            !is_empty_object && member.is_some_and(|member| fits(value, &member.shape))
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
    use lookback_cases::json::Json;

    use super::super::known::Class;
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

    /// The field `operation` of each record, which the loader of the corpus does not keep.
    fn recorded_operations() -> std::collections::BTreeMap<String, String> {
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../corpus/records");
        let mut operations = std::collections::BTreeMap::new();
        for entry in std::fs::read_dir(folder).unwrap() {
            let text = std::fs::read_to_string(entry.unwrap().path()).unwrap();
            let file: Value = serde_json::from_str(&text).unwrap();
            for record in file.list("records") {
                let operation = record.text("operation").unwrap_or_default();
                operations.insert(record.text("id").unwrap().to_owned(), operation.to_owned());
            }
        }
        operations
    }

    /// A document states a rule, but a record shows only the calls that were made.
    #[test]
    fn an_entry_that_rests_on_records_covers_only_the_operations_that_they_name() {
        let corpus = lookback_cases::corpus::shared().unwrap();
        let operations = recorded_operations();
        let words_for_several = [
            ("reads", "GetItem Query Scan"),
            ("writes", "PutItem UpdateItem DeleteItem"),
            (
                "transactions and batches",
                "TransactWriteItems TransactGetItems BatchWriteItem BatchGetItem",
            ),
        ];
        let entries = ENTRIES.0.causes.iter();
        for entry in entries.filter(|it| it.class == Class::RecordSaysModel) {
            let records = entry.cite.iter().filter_map(|it| corpus.records.get(it));
            let text = String::from_iter(records.map(|record| {
                let (exact, source) = (&record.exact, &record.source);
                let operation = operations.get(&record.id);
                format!("{operation:?} {} {exact:?} {source:?}", record.fact)
            }));
            let text = text.to_lowercase();
            let is_named = |operation: &str| {
                text.contains(&operation.to_lowercase())
                    || words_for_several.iter().any(|(words, operations)| {
                        text.contains(words) && operations.split(' ').any(|it| it == operation)
                    })
            };
            let pattern = entry.operation.as_deref().unwrap_or(".*");
            let pattern = regex::Regex::new(&format!("^(?:{pattern})$")).unwrap();
            for operation in shape::api().unwrap().operations.keys() {
                let is_beyond = pattern.is_match(operation) && !is_named(operation);
                assert!(!is_beyond, "{operation}: {}", entry.about);
            }
        }
    }

    #[test]
    #[allow(clippy::too_many_lines, reason = "it is one table")]
    fn a_guess_of_the_model_is_no_evidence() {
        use Kind::*;
        let (ok, invalid) = ("accepted", "ValidationException: no");
        let (untag, condition) = (r#"{"ResourceArn":"a","TagKeys":["k"]}"#, CONDITION_FAILED);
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
                "/TableDescription/BillingModeSummary/LastUpdateToPayPerRequestDateTime",
                ["a text", "nothing"],
                "{}",
                false,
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

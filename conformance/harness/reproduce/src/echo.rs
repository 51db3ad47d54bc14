//! Makes a check that only wants its request accepted look at the response too.
//!
//! The quickest way to stop a rejection is to ignore what has caused it. The relations of a case notice that, and its test has
//! none. So the check names what the response has to say about the options and indexes that have survived shrinking.

use std::collections::BTreeSet;

use lookback_cases::case::OneOrMany;
use lookback_cases::program::build;
use serde_json::{Value, json};

use crate::json::Json;
use crate::oracle;
use crate::sequence::Sequence;

/// For each operation, its description and the fields of the request which that repeats.
const ECHOES: [(&str, &str, &[&str]); 2] = [
    (
        "ExportTableToPointInTime",
        "ExportDescription",
        &["ExportFormat", "ExportType", "S3Prefix"],
    ),
    (
        "ImportTable",
        "ImportTableDescription",
        &["InputFormat", "InputCompressionType", "InputFormatOptions"],
    ),
];

fn expecting(sequence: &Sequence, description: &str, pattern: &Value) -> Sequence {
    sequence.with_check(|it| it.set_expectation(Some(build::body(json!({ description: pattern })))))
}

/// The names of the indexes that a value defines under fields which begin with `kind`.
fn index_names<'v>(value: &'v Value, kind: &str, names: &mut BTreeSet<&'v str>) {
    for (name, inner) in value.fields("") {
        if name.starts_with(kind) {
            let indexes = inner
                .list("")
                .iter()
                .map(|it| it.get("Create").unwrap_or(it));
            names.extend(indexes.filter_map(|it| it.text("IndexName")));
        }
        index_names(inner, kind, names);
    }
}

/// Which of the sequence's indexes the restored table has on the model.
async fn indexes(sequence: &Sequence) -> Value {
    let mut pattern = json!({});
    for kind in ["GlobalSecondaryIndex", "LocalSecondaryIndex"] {
        let (field, mut names, mut present) = (format!("{kind}es"), BTreeSet::new(), Vec::new());
        sequence
            .iter()
            .for_each(|it| index_names(it.input(), kind, &mut names));
        for index in names.iter().map(|it| json!({ "IndexName": it })) {
            let has_it = json!({ &field: { "$contains": [index] } });
            if oracle::passes_without_lag(&expecting(sequence, "TableDescription", &has_it)).await {
                present.push(index);
            }
        }
        match (names.is_empty(), present.is_empty()) {
            (true, _) => {}
            (_, true) => pattern.set(
                &field,
                json!({ "$not": { "$contains": [{ "$any": true }] } }),
            ),
            _ => pattern.set(&field, json!({ "$unordered": present })),
        }
    }
    pattern
}

/// Names the error of a write that only has to be rejected.
pub async fn expect_error(sequence: &mut Sequence) {
    let check = sequence.check();
    if check.item().is_none() || check.expected_once() != Some(&build::status(400)) {
        return;
    }
    for error in ["ValidationException", "ConditionalCheckFailedException"] {
        let error = build::error(OneOrMany::One(error.to_owned()));
        let stricter = sequence.with_check(|it| it.set_expectation(Some(error)));
        if oracle::passes_without_lag(&stricter).await {
            *sequence = stricter;
            return;
        }
    }
}

/// Adds the expectation, if the model meets it.
pub async fn expect(sequence: &mut Sequence) {
    let check = sequence.check();
    if !check.wants_only_success() || check.polls() || check.observes() || check.fault().is_some() {
        return;
    }
    let (description, pattern) = match ECHOES.iter().find(|it| check.calls(it.0)) {
        Some((_, description, fields)) => {
            let echoed = check
                .input()
                .fields("")
                .filter(|it| fields.contains(&it.0.as_str()));
            (
                *description,
                echoed.map(|(name, it)| (name, it.clone())).collect(),
            )
        }
        None if check.calls_any(&["RestoreTableFromBackup", "RestoreTableToPointInTime"]) => {
            ("TableDescription", indexes(sequence).await)
        }
        None => return,
    };
    let stricter = expecting(sequence, description, &pattern);
    if pattern != json!({}) && oracle::passes_without_lag(&stricter).await {
        *sequence = stricter;
    }
}

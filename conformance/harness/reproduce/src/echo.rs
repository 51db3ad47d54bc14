//! Strengthens the failing last step of a shrunk sequence (its [check](Sequence::check)), if that only asserts success or rejection.
//! Called by `shrink` when it has finished.
//!
//! An emulator that wrongly rejects an option could be "fixed" by ignoring the option. Lookback's runner would notice, because it
//! compares responses with requests, but a generated pytest file would not. So the final check also asserts that the response *echoes* the
//! options and indexes that remain after shrinking. For example, a service rejects an export with `"ExportFormat": "ION"`. The test then
//! demands not only that the export is accepted, but also that its `ExportDescription` has that format.

use std::collections::BTreeSet;

use lookback_cases::case::OneOrMany;
use lookback_cases::program::build;
use lookback_protocol::wire::Operation::{
    self, ExportTableToPointInTime, ImportTable, RestoreTableFromBackup, RestoreTableToPointInTime,
};
use serde_json::{Value, json};

use crate::json::Json;
use crate::oracle;
use crate::sequence::Sequence;

/// The fields of a request that its response repeats.
struct Echo {
    operation: Operation,
    /// The field of the response that holds them.
    description: &'static str,
    fields: &'static [&'static str],
}

impl Echo {
    /// The pattern for the description: those fields of `request` that it has to repeat.
    fn pattern(&self, request: &Value) -> Value {
        let mut pattern = json!({});
        for (name, value) in request.fields("") {
            if self.fields.contains(&name.as_str()) {
                pattern.set(name, value.clone());
            }
        }
        pattern
    }
}

/// The field of a restore's response that describes the new table.
const TABLE_DESCRIPTION: &str = "TableDescription";

const ECHOES: [Echo; 2] = [
    Echo {
        operation: ExportTableToPointInTime,
        description: "ExportDescription",
        fields: &["ExportFormat", "ExportType", "S3Prefix"],
    },
    Echo {
        operation: ImportTable,
        description: "ImportTableDescription",
        fields: &["InputFormat", "InputCompressionType", "InputFormatOptions"],
    },
];

/// Makes the final check assert that the response repeats its options or indexes, provided that the reference model passes that assertion.
pub async fn expect_echo(sequence: &mut Sequence) {
    let check = sequence.check();
    let is_single_call = !check.polls() && check.fault().is_none();
    // A step that accepts any response, even an error, has no expectation either, and so has to be ruled out separately.
    let must_only_succeed = check.wants_only_success() && !check.accepts_any_response();
    if !is_single_call || !must_only_succeed {
        return;
    }
    if let Some(echo) = ECHOES.iter().find(|it| check.calls(it.operation)) {
        let pattern = echo.pattern(check.input());
        expect_if_model_agrees(sequence, echo.description, &pattern).await;
    } else if check.calls_any(&[RestoreTableFromBackup, RestoreTableToPointInTime]) {
        let pattern = pattern_of_restored_indexes(sequence).await;
        expect_if_model_agrees(sequence, TABLE_DESCRIPTION, &pattern).await;
    }
}

/// Makes the final check demand `pattern` of the field `description`, unless the pattern is empty or the reference model would fail.
async fn expect_if_model_agrees(sequence: &mut Sequence, description: &str, pattern: &Value) {
    if *pattern == json!({}) {
        return;
    }
    let stricter = expecting(sequence, description, pattern);
    if oracle::passes_without_lag(&stricter).await {
        *sequence = stricter;
    }
}

/// If the final check is a request for one item, such as a PutItem, that accepts any HTTP 400, makes it expect the specific error that the
/// reference model returns. Two errors are tried on the model, and the final check stays as it is if it returns neither.
pub async fn expect_error(sequence: &mut Sequence) {
    let check = sequence.check();
    if check.item().is_none() || check.expected_once() != Some(&build::status(400)) {
        return;
    }
    for error in ["ValidationException", "ConditionalCheckFailedException"] {
        let error = build::error(OneOrMany::One(error.to_owned()));
        let stricter = sequence.with_check(|check| check.set_expectation(Some(error)));
        if oracle::passes_without_lag(&stricter).await {
            *sequence = stricter;
            return;
        }
    }
}

/// The sequence with a check that demands a pattern of one field of its response.
fn expecting(sequence: &Sequence, description: &str, pattern: &Value) -> Sequence {
    let expectation = build::body(json!({ description: pattern }));
    sequence.with_check(|check| check.set_expectation(Some(expectation)))
}

/// The pattern that says which of the sequence's indexes the restored table has. A restore may leave indexes out, so the reference model
/// is asked about each one.
async fn pattern_of_restored_indexes(sequence: &Sequence) -> Value {
    let mut pattern = json!({});
    for kind in ["GlobalSecondaryIndex", "LocalSecondaryIndex"] {
        let mut names = BTreeSet::new();
        for step in &sequence.steps {
            collect_index_names(step.input(), kind, &mut names);
        }
        if names.is_empty() {
            continue;
        }
        let field = format!("{kind}es");
        let mut restored = Vec::new();
        for name in names {
            let index = json!({ "IndexName": name });
            if model_restores(sequence, &field, &index).await {
                restored.push(index);
            }
        }
        let absent_or_empty = json!({ "$not": { "$contains": [{ "$any": true }] } });
        if restored.is_empty() {
            pattern.set(&field, absent_or_empty);
        } else {
            pattern.set(&field, json!({ "$unordered": restored }));
        }
    }
    pattern
}

/// Whether the reference model lists `index` under this field of the restored table's description.
async fn model_restores(sequence: &Sequence, field: &str, index: &Value) -> bool {
    let lists_index = json!({ field: { "$contains": [index] } });
    oracle::passes_without_lag(&expecting(sequence, TABLE_DESCRIPTION, &lists_index)).await
}

/// Adds the names of the indexes that a request defines, creates or overrides. They are in fields that begin with `kind`, at any depth,
/// such as `GlobalSecondaryIndexes`, `GlobalSecondaryIndexUpdates` and `GlobalSecondaryIndexOverride`.
fn collect_index_names<'v>(value: &'v Value, kind: &str, names: &mut BTreeSet<&'v str>) {
    for (field, inner) in value.fields("") {
        if field.starts_with(kind) {
            for entry in inner.list("") {
                let index = entry.get("Create").unwrap_or(entry);
                names.extend(index.text("IndexName"));
            }
        }
        collect_index_names(inner, kind, names);
    }
}

//! Strengthens the final check of a shrunk sequence, if that only asserts success or rejection.
//!
//! An emulator that wrongly rejects an option could be "fixed" by ignoring the option. Lookback's runner would notice,
//! because it compares responses with requests, but a generated pytest file would not. So the final check also asserts
//! that the response *echoes* the options and indexes that remain after shrinking. For example, a service rejects an
//! export with `"ExportFormat": "ION"`. The test then demands not only that the export is accepted, but also that its
//! `ExportDescription` has that format.

use std::collections::BTreeSet;

use lookback_case_format::case::OneOrMany;
use lookback_case_format::program::build;
use lookback_client::Operation::{
    ExportTableToPointInTime, ImportTable, RestoreTableFromBackup, RestoreTableToPointInTime,
};
use lookback_sequence::json::Json;
use lookback_sequence::sequence::Sequence;
use serde_json::{Value, json};

use crate::oracle;

/// The field of a restore's response that describes the new table.
const TABLE_DESCRIPTION: &str = "TableDescription";
/// The fields of a request that the description in its response repeats.
const ECHOED_BY_EXPORT: [&str; 3] = ["ExportFormat", "ExportType", "S3Prefix"];
const ECHOED_BY_IMPORT: [&str; 3] = ["InputFormat", "InputCompressionType", "InputFormatOptions"];

/// Makes the final check assert that the response repeats its options or indexes, provided that the reference model
/// passes that assertion.
pub async fn expect_echo(sequence: &mut Sequence) {
    let check = sequence.check();
    if check.polls() || check.fault().is_some() || !check.has_only_to_succeed() {
        return;
    }
    let echo = |names: [&str; 3]| -> Value {
        let mut fields = check.input().as_object().cloned().unwrap_or_default();
        fields.retain(|name, _| names.contains(&name.as_str()));
        fields.into()
    };
    let (description, pattern) = match check.operation() {
        Some(ExportTableToPointInTime) => ("ExportDescription", echo(ECHOED_BY_EXPORT)),
        Some(ImportTable) => ("ImportTableDescription", echo(ECHOED_BY_IMPORT)),
        Some(RestoreTableFromBackup | RestoreTableToPointInTime) => {
            let indexes = pattern_of_restored_indexes(sequence).await;
            (TABLE_DESCRIPTION, indexes)
        }
        _ => return,
    };
    let stricter = expecting(sequence, description, &pattern);
    if pattern != json!({}) && oracle::passes_without_lag(&stricter).await {
        *sequence = stricter;
    }
}

/// If the final check is a request for one item, such as a PutItem, that accepts any HTTP 400, makes it expect the
/// specific error that the reference model returns. Two errors are tried on the model, and the final check stays as it
/// is if it returns neither.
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

/// The pattern that says which of the sequence's indexes the restored table has. A restore may leave indexes out, so
/// the reference model is asked about each one.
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
            let lists_index = json!({ &field: { "$contains": [&index] } });
            let stricter = expecting(sequence, TABLE_DESCRIPTION, &lists_index);
            if oracle::passes_without_lag(&stricter).await {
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

/// Adds the names of the indexes that a request defines, creates or overrides. They are in fields that begin with
/// `kind`, at any depth, such as `GlobalSecondaryIndexes`, `GlobalSecondaryIndexUpdates` and
/// `GlobalSecondaryIndexOverride`.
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

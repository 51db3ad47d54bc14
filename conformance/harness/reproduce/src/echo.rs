//! Strengthens the *check*, the failing last step of a shrunk sequence, if it only asserts success or rejection. Called by `shrink`.
//!
//! An emulator that wrongly rejects an option could be "fixed" by ignoring the option. Lookback's runner would notice, because it
//! compares responses with requests, but a generated pytest file would not. So the check also asserts that the response *echoes* the
//! options and indexes that remain after shrinking.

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

/// Makes the check assert that the response repeats its options or indexes, provided that the reference model passes that assertion.
pub async fn expect(sequence: &mut Sequence) {
    let check = sequence.check();
    if !check.wants_only_success() || check.polls() || check.observes() || check.fault().is_some() {
        return;
    }
    let (description, pattern) =
        if let Some(echo) = ECHOES.iter().find(|it| check.calls(it.operation)) {
            let fields = check.input().fields("");
            let echoed = fields.filter(|(name, _)| echo.fields.contains(&name.as_str()));
            let pattern = echoed.map(|(name, value)| (name, value.clone())).collect();
            (echo.description, pattern)
        } else if check.calls_any(&[RestoreTableFromBackup, RestoreTableToPointInTime]) {
            ("TableDescription", restored_indexes(sequence).await)
        } else {
            return;
        };
    let stricter = expecting(sequence, description, &pattern);
    if pattern != json!({}) && oracle::passes_without_lag(&stricter).await {
        *sequence = stricter;
    }
}

/// If the check is a write that accepts any HTTP 400, makes it expect the specific error that the reference model returns.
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

/// The pattern that says which of the sequence's indexes the restored table has. The model is asked about each.
async fn restored_indexes(sequence: &Sequence) -> Value {
    let mut pattern = json!({});
    for (kind, field) in [
        ("GlobalSecondaryIndex", "GlobalSecondaryIndexes"),
        ("LocalSecondaryIndex", "LocalSecondaryIndexes"),
    ] {
        let mut names = BTreeSet::new();
        for step in &sequence.steps {
            collect_index_names(step.input(), kind, &mut names);
        }
        if names.is_empty() {
            continue;
        }
        let mut restored = Vec::new();
        for index in names.iter().map(|name| json!({ "IndexName": name })) {
            let has_it = json!({ field: { "$contains": [index] } });
            if oracle::passes_without_lag(&expecting(sequence, "TableDescription", &has_it)).await {
                restored.push(index);
            }
        }
        if restored.is_empty() {
            pattern.set(
                field,
                json!({ "$not": { "$contains": [{ "$any": true }] } }),
            );
        } else {
            pattern.set(field, json!({ "$unordered": restored }));
        }
    }
    pattern
}

/// Adds the names of the indexes that a value defines, creates or overrides under fields which begin with `kind`.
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

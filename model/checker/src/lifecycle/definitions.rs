//! A restored table has the key and the indexes of its source, unless the request overrides them, no stream and the
//! standard class (RESTORE-007, -017, -018, -019, RESTORED-SETTINGS-009, -013).

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::{ControlCall, ControlCalls, string_member, violation};
use crate::verdict::Violation;

/// The members that list each kind of index in a description, and in a restore's overrides.
const INDEX_MEMBERS: [(&str, &str); 2] = [
    ("GlobalSecondaryIndexes", "GlobalSecondaryIndexOverride"),
    ("LocalSecondaryIndexes", "LocalSecondaryIndexOverride"),
];

#[derive(Clone)]
struct Definition<'a> {
    key: Option<String>,
    /// The indexes of each kind; `None` once an update may have changed them.
    indexes: [Option<BTreeSet<String>>; 2],
    /// The restore that created the table, as long as no update has followed.
    restore: Option<&'a ControlCall>,
}

fn key(table_or_index: &Value) -> Option<String> {
    let elements = table_or_index.get("KeySchema")?.as_array()?.iter();
    let elements = elements.map(|it| {
        Some((
            string_member(it, "KeyType")?,
            string_member(it, "AttributeName")?,
        ))
    });
    let elements: BTreeMap<_, _> = elements.collect::<Option<_>>()?;
    Some(Vec::from_iter(elements.into_values()).join(", "))
}

/// Each index as a text that has its name, key and projection. `None` if one is described incompletely.
fn indexes(list: Option<&Value>) -> Option<BTreeSet<String>> {
    let describe = |index: &Value| {
        let projection = index.get("Projection")?;
        let included = projection.get("NonKeyAttributes").and_then(Value::as_array);
        let included: BTreeSet<&str> = included
            .into_iter()
            .flatten()
            .filter_map(Value::as_str)
            .collect();
        let projected = [string_member(projection, "ProjectionType")?]
            .into_iter()
            .chain(included);
        let name = string_member(index, "IndexName")?;
        Some(format!(
            "{name} ({}; {})",
            key(index)?,
            Vec::from_iter(projected).join(" ")
        ))
    };
    list.and_then(Value::as_array)
        .into_iter()
        .flatten()
        .map(describe)
        .collect()
}

pub(super) fn judge(calls: &ControlCalls) -> Option<Violation> {
    // By table name or backup ARN.
    let mut definitions: BTreeMap<&str, Definition<'_>> = BTreeMap::new();
    // The names that an unanswered call may change at any later time.
    let mut unsure_names = BTreeSet::new();
    // A change counts from its request, and a copy or a description from its response.
    let is_change = |call: &ControlCall| {
        matches!(
            &*call.operation,
            "UpdateTable" | "DeleteTable" | "ImportTable"
        )
    };
    let mut calls: Vec<_> = calls
        .by_start()
        .filter(|call| call.effects_max() > 0)
        .collect();
    calls.sort_by_key(|call| match is_change(call) || call.output().is_none() {
        true => call.sent_us,
        false => call.returned_us,
    });
    for call in calls {
        let changed_name = call
            .created_table()
            .or(call.source_table().filter(|_| is_change(call)));
        if call.output().is_none() || call.duplicated {
            unsure_names.extend(changed_name);
        }
        let source_name = string_member(&call.input, "BackupArn").or(call.source_table());
        let source = source_name.and_then(|it| definitions.get(it)).cloned();
        let output = call.output().unwrap_or(&Value::Null);
        let (name, definition) = match call.operation.as_str() {
            "CreateTable" => {
                // A `table` line does not list the indexes.
                let list =
                    |member| indexes(call.input.get(member)).filter(|_| !call.is_declaration);
                let indexes = INDEX_MEMBERS.map(|(member, _)| list(member));
                (
                    changed_name,
                    Some(Definition {
                        key: key(&call.input),
                        indexes,
                        restore: None,
                    }),
                )
            }
            "UpdateTable" => {
                let changes_indexes = call.input.get("GlobalSecondaryIndexUpdates").is_some();
                let updated = |Definition {
                                   key,
                                   indexes: [global, local],
                                   ..
                               }| Definition {
                    key,
                    indexes: [global.filter(|_| !changes_indexes), local],
                    restore: None,
                };
                (changed_name, source.map(updated))
            }
            "CreateBackup" => (
                output
                    .pointer("/BackupDetails/BackupArn")
                    .and_then(Value::as_str),
                source,
            ),
            "RestoreTableFromBackup" | "RestoreTableToPointInTime" => {
                let restored = source.map(|mut it| {
                    for (kept, (_, member)) in it.indexes.iter_mut().zip(INDEX_MEMBERS) {
                        if let Some(list) = call.input.get(member).filter(|it| !it.is_null()) {
                            *kept = indexes(Some(list));
                        }
                    }
                    Definition {
                        restore: Some(call),
                        ..it
                    }
                });
                (changed_name, restored)
            }
            _ => (changed_name, None),
        };
        if let Some(name) = name {
            match definition.filter(|_| !unsure_names.contains(name)) {
                Some(definition) => definitions.insert(name, definition),
                None => definitions.remove(name),
            };
        }
        let described_name = changed_name.or(call.source_table());
        if let Some(table) = output.get("Table").or(output.get("TableDescription"))
            && let Some(definition) = described_name.and_then(|it| definitions.get(it))
            && let Some(restore) = definition
                .restore
                .filter(|it| it.id == call.id || it.returned_us <= call.sent_us)
            && let Some((clause, difference)) = definition.difference(table)
        {
            let name = described_name.unwrap_or_default();
            let summary =
                format!("A restored table has a wrong definition. {name} has {difference}.");
            let mut facts = vec![restore.fact("created the table")];
            facts.extend((restore.id != call.id).then(|| call.fact("described it")));
            return Some(violation(clause, summary, facts));
        }
    }
    None
}

impl Definition<'_> {
    /// The clause that a table's description breaks, and how.
    fn difference(&self, table: &Value) -> Option<(&'static str, String)> {
        if let Some((shown, expected)) =
            key(table).zip(self.key.as_ref()).filter(|it| it.0 != *it.1)
        {
            return Some((
                "RESTORE-007",
                format!("the key ({shown}) instead of ({expected})"),
            ));
        }
        string_member(table, "TableStatus").filter(|it| *it == "ACTIVE")?;
        if table.pointer("/StreamSpecification/StreamEnabled") == Some(&Value::Bool(true)) {
            return Some(("RESTORED-SETTINGS-009", "a stream".to_owned()));
        }
        let class = table.pointer("/TableClassSummary/TableClass");
        if let Some(class) = class.and_then(Value::as_str).filter(|it| *it != "STANDARD") {
            return Some(("RESTORED-SETTINGS-013", format!("the class {class}")));
        }
        self.indexes
            .iter()
            .zip(INDEX_MEMBERS)
            .find_map(|(expected, (member, _))| {
                let (shown, expected) = (indexes(table.get(member))?, expected.as_ref()?);
                let missing = expected
                    .difference(&shown)
                    .map(|it| format!("no index {it}"));
                let extra = shown
                    .difference(expected)
                    .map(|it| format!("an unexpected index {it}"));
                Some(("RESTORE-017", missing.chain(extra).next()?))
            })
    }
}

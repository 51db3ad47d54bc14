//! Follows where each table and export has come from, and applies a defect to those of one mechanism.

use std::collections::BTreeMap;

use super::Defect;
use crate::model::{Behaviour, with_state};
use crate::prelude::*;

/// The behaviour with one defect in one of the [mechanisms](super::MECHANISMS). With `source_origin`, it affects only
/// source tables that were created in that way.
pub fn damaging(mechanism: &'static str, source_origin: Option<&'static str>, defect: Defect) -> Behaviour {
    with_state(move |tables: &mut Tables, model, call| {
        if call.operation().starts_with("Batch") {
            return model.forward(&call);
        }
        if let Defect::Write(intercept) = defect {
            return write_wrongly(model, &call, intercept);
        }
        let mut reply = model.forward(&call);
        if reply.is_ok() {
            tables.note(&call, &reply.body, mechanism, source_origin);
            tables.damage_read(&call, &mut reply.body, defect);
            tables.damage_export(model, &reply.body["ExportDescription"], defect);
        }
        reply
    })
}

fn write_wrongly(model: &mut Model, call: &Call, intercept: fn(&str, &Value) -> Option<Option<Value>>) -> Reply {
    match intercept(call.operation(), &call.body) {
        None => model.forward(call),
        Some(None) => Reply::ok(json!({})),
        Some(Some(extra_write)) => {
            let reply = model.forward(call);
            model.call(call.operation(), extra_write);
            reply
        }
    }
}

#[derive(Default)]
struct Tables {
    /// For each table and export, how it was created.
    origins: BTreeMap<String, String>,
    /// The affected tables and exports, with the number of items that were read so far.
    affected: BTreeMap<String, usize>,
}

impl Tables {
    /// Records the table or export that a successful call has created, and whether the defect affects it.
    fn note(&mut self, call: &Call, body: &Value, mechanism: &str, source_origin: Option<&str>) {
        let Some((origin, name)) = self.created_by(call, body) else {
            return;
        };
        // A request has only one of these members. In an ARN, the table name follows the first slash.
        let source = ["BackupArn", "TableArn", "SourceTableName"].map(|member| call.text(member)).concat();
        let source_name = source.split('/').nth(1).unwrap_or(&source);
        let origin_of_source = self.origins.get(source_name).map(String::as_str);
        let has_right_source = source_origin.is_none() || source_origin == origin_of_source;
        if origin == mechanism && has_right_source {
            self.affected.insert(name.to_owned(), 0);
        }
        self.origins.insert(name.to_owned(), origin);
    }

    /// How a call creates a table or an export, and the name of that.
    fn created_by<'c>(&self, call: &'c Call, body: &'c Value) -> Option<(String, &'c str)> {
        let in_format = |kind: &str, member| {
            let format = call.text(member).trim_start_matches("DYNAMODB_");
            format!("{kind}-{}", format.to_lowercase())
        };
        let (table, target) = (call.table_name(), call.text("TargetTableName"));
        let export_arn = body.text("/ExportDescription/ExportArn");
        Some(match call.operation() {
            "CreateTable" if self.origins.contains_key(table) => ("re-creation".to_owned(), table),
            "CreateTable" => ("creation".to_owned(), table),
            RESTORE_FROM_BACKUP if call.names_system_backup() => ("system-backup".to_owned(), target),
            RESTORE_FROM_BACKUP => ("backup".to_owned(), target),
            RESTORE_TO_TIME => ("pitr".to_owned(), target),
            "ImportTable" => (in_format("import", "InputFormat"), call.body.text("/TableCreationParameters/TableName")),
            EXPORT if call.text("ExportType") == "INCREMENTAL_EXPORT" => {
                (in_format("incremental", "ExportFormat"), export_arn)
            }
            EXPORT => (in_format("export", "ExportFormat"), export_arn),
            _ => return None,
        })
    }

    fn damage_read(&mut self, call: &Call, body: &mut Value, defect: Defect) {
        let Some(items_read) = self.affected.get_mut(call.table_name()) else {
            return;
        };
        match defect {
            Defect::Items(change) if call.is("Scan") && !call.has("IndexName") => {
                let Some(Value::Array(items)) = body.get_mut("Items") else {
                    return;
                };
                let preceding_count = if call.has("ExclusiveStartKey") { *items_read } else { 0 };
                *items_read = preceding_count + items.len();
                change(items, preceding_count);
            }
            Defect::Read(change) => change(call.operation(), &call.body, body),
            Defect::Items(_) | Defect::Write(_) => {}
        }
    }

    fn damage_export(&mut self, model: &mut Model, export: &Value, defect: Defect) {
        if let Defect::Items(change) = defect
            && export["ExportStatus"] == "COMPLETED"
            && self.affected.remove(export.text("/ExportArn")).is_some()
        {
            model.edit_export(export, move |records| edit_items(records, change));
        }
    }
}

/// Changes the items in the records of an export. Records of deletions have none, and stay as they are.
fn edit_items(records: &mut Vec<Value>, change: fn(&mut Vec<Value>, usize)) {
    let member_of = |record: &Value| {
        let mut members = ["Item", "NewImage"].into_iter();
        members.find(|member| record.get(member).is_some())
    };
    let mut holders = Vec::new();
    let mut items = Vec::new();
    for mut record in std::mem::take(records) {
        let Some(member) = member_of(&record) else {
            records.push(record);
            continue;
        };
        // `change` may drop or reorder items, so each gets a temporary attribute with the position of its record.
        let mut item = record[member].take();
        item["position"] = json!({ "S": holders.len() });
        items.push(item);
        holders.push((record, member));
    }
    change(&mut items, 0);
    for mut item in items {
        let position = item["position"]["S"].as_u64().unwrap();
        item.remove_at("/position");
        let (record, member) = &mut holders[position as usize];
        record[*member] = item;
        records.push(record.take());
    }
}

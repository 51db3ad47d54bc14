//! Mutants for the contents of a backup (clauses `BACKUP-CREATE-*`, `CONSISTENCY-*` and those of `RESTORED-SETTINGS-*`
//! that concern items).
//!
//! A mutant cannot reach into the model's backups. Instead it edits the live table, takes the backup and reverts the
//! edit, all at one instant. Or it restores from a different backup than the requested one.

use std::collections::BTreeSet;

use crate::prelude::*;

pub fn mutants() -> Vec<Mutant> {
    vec![
        mutant("restore-copies-live-table", "BACKUP-CREATE-017")
            .does("A restore copies the source table's current state instead of the backup.")
            .on(RESTORE_FROM_BACKUP)
            .handles(restore_current_state),
        mutant("restore-includes-later-source-writes", "SURVIVAL-005")
            .does("A restore copies the source table's current items instead of the backup's.")
            .on(RESTORE_FROM_BACKUP)
            .handles(restore_current_state),
        mutant("backup-holds-only-changed-items", "BACKUP-CREATE-008")
            .does("A later backup holds only what changed since the one before.")
            .on("CreateBackup")
            .handles(|model, call| {
                let name = call.table_name();
                let before = model.recall(name).list("");
                let current_items = model.items(name);
                model.remember(name, current_items);
                backup_with_edited_items(model, &call, |items| items.retain("", |item| !before.contains(item)))
            }),
        mutant("backup-truncated-to-one-megabyte", "BACKUP-CREATE-008")
            .does("A backup holds only the first megabyte of its table.")
            .edits_backup_items(|items| {
                let mut bytes = 0;
                items.retain("", |item| {
                    bytes += item.to_string().len();
                    bytes < 1_000_000
                });
            }),
        mutant("backup-misses-last-two-minutes", "CONSISTENCY-001")
            .does("A backup lacks what was written in the two minutes before it.")
            .handles(|model, call| {
                let (now_s, write_times) = (model.now_s(), model.memory.clone());
                let is_old = |item: &Value| {
                    let written_s = write_times.get(&item["pk"].to_string()).and_then(Value::as_f64);
                    written_s.is_none_or(|written_s| now_s - written_s >= 120.0)
                };
                let reply = match call.is("CreateBackup") {
                    true => backup_with_edited_items(model, &call, |items| items.retain("", is_old)),
                    false => model.forward(&call),
                };
                for key in keys_written(&call) {
                    model.remember(key, now_s);
                }
                reply
            }),
        mutant("backup-includes-next-two-minutes", "CONSISTENCY-002")
            .does("A backup includes the writes of the following two minutes.")
            .handles(|model, call| {
                let reply = forward_with_substitute_backup(model, &call);
                let now_s = model.now_s();
                if call.is("CreateBackup") && reply.is_ok() {
                    let arn = reply.body.text("/BackupDetails/BackupArn");
                    model.remember(format!("until {arn}"), now_s + 120.0);
                }
                if reply.is_ok() && !keys_written(&call).is_empty() {
                    for (name, until_s) in model.memory.clone() {
                        if let Some(arn) = name.strip_prefix("until ")
                            && until_s.as_f64() > Some(now_s)
                            && let Some(substitute_arn) = fresh_backup(model, arn)
                        {
                            model.remember(arn, substitute_arn);
                        }
                    }
                }
                reply
            }),
        mutant("backup-captured-when-first-seen-available", "BACKUP-CREATE-020")
            .does("A backup captures the table when it is first seen AVAILABLE.")
            .handles(|model, call| {
                let arn = call.backup_arn();
                let reply = forward_with_substitute_backup(model, &call);
                let status = "/BackupDescription/BackupDetails/BackupStatus";
                if call.is("DescribeBackup")
                    && reply.body.text(status) == "AVAILABLE"
                    && !model.memory.contains_key(arn)
                    && let Some(substitute_arn) = fresh_backup(model, arn)
                {
                    model.remember(arn, substitute_arn);
                }
                reply
            }),
        mutant("torn-items", "CONSISTENCY-005")
            .does("A backup mixes an item's last two versions.")
            .on("PutItem UpdateItem CreateBackup")
            .handles(|model, call| {
                if !call.is("CreateBackup") {
                    for item in model.items(call.table_name()) {
                        model.remember(item["pk"].to_string(), item);
                    }
                    return model.forward(&call);
                }
                let previous_versions = model.memory.clone();
                backup_with_edited_items(model, &call, |items| {
                    for item in items.children_mut("") {
                        let before = previous_versions.get(&item["pk"].to_string());
                        let mut members = before.and_then(Value::as_object).into_iter().flatten();
                        if let Some((name, value)) = members.rfind(|(name, _)| *name != "pk") {
                            item[name] = value.clone();
                        }
                    }
                })
            }),
        mutant("backup-omits-expired-items", "CONSISTENCY-011")
            .does("A backup omits items whose TTL has passed.")
            .on("CreateBackup")
            .handles(|model, call| {
                let table = json!({ "TableName": call.table_name() });
                let settings = model.call("DescribeTimeToLive", table).body;
                let attribute = settings.text("/TimeToLiveDescription/AttributeName");
                let now_s = model.now_s();
                backup_with_edited_items(model, &call, |items| {
                    items.retain("", |item| !is_expired(item, attribute, now_s));
                })
            }),
        mutant("later-backups-repeat-the-first", "CONSISTENCY-013")
            .does("Every restore takes the table's first backup.")
            .handles(|model, call| {
                let reply = forward_with_substitute_backup(model, &call);
                if call.is("CreateBackup") && reply.is_ok() {
                    let arn = reply.body["BackupDetails"]["BackupArn"].clone();
                    let first = model.remember_first(call.table_name(), arn.clone());
                    model.remember(arn.as_str().unwrap(), first);
                }
                reply
            }),
        mutant("backup-rounds-numbers-to-doubles", "RESTORED-SETTINGS-019")
            .does("A backup keeps numbers as doubles.")
            .edits_backup_items(round_to_doubles),
        mutant("empty-strings-are-lost", "RESTORED-SETTINGS-019")
            .does("A backup drops attributes that are empty strings.")
            .edits_backup_items(|items| {
                for item in items.children_mut("") {
                    item.retain("", |value| *value != json!({ "S": "" }));
                }
            }),
        mutant("booleans-become-numbers", "ITEM-001").does("A backup stores booleans as 0 and 1.").edits_backup_items(
            |items| {
                items.for_each_object(|object| {
                    if let Some(boolean) = object["BOOL"].as_bool() {
                        *object = json!({ "N": u8::from(boolean).to_string() });
                    }
                });
            },
        ),
        mutant("backup-drops-non-string-keys", "ITEM-023")
            .does("A backup drops items whose keys are not strings.")
            .edits_backup_items(|items| items.retain("", |item| item["pk"]["S"].is_string())),
    ]
}

/// Edits the table's items (`edit` gets them as a JSON array), forwards the CreateBackup call and reverts the edit.
pub fn backup_with_edited_items(model: &mut Model, call: &Call, edit: impl FnOnce(&mut Value)) -> Reply {
    let table = call.table_name();
    let before = model.items(table);
    let mut after = json!(before);
    edit(&mut after);
    let after = after.list("");
    replace_items(model, table, &before, &after);
    let reply = model.forward(call);
    replace_items(model, table, &after, &before);
    reply
}

/// Changes the items of a table from `before` to `after`.
pub(crate) fn replace_items(model: &mut Model, table: &str, before: &[Value], after: &[Value]) {
    let key_schema = model.describe_table(table).list("/KeySchema");
    for item in absent_from(after, before) {
        let key = key_of(item, &key_schema);
        model.call("DeleteItem", json!({ "TableName": table, "Key": key }));
    }
    for item in absent_from(before, after) {
        model.call("PutItem", json!({ "TableName": table, "Item": item }));
    }
}

/// The `items` that are not among `others`.
fn absent_from<'i>(others: &[Value], items: &'i [Value]) -> Vec<&'i Value> {
    let others = BTreeSet::from_iter(others.iter().map(Value::to_string));
    let is_absent = |item: &&Value| !others.contains(&item.to_string());
    items.iter().filter(is_absent).collect()
}

/// The attributes of an item that a KeySchema names.
pub fn key_of(item: &Value, schema: &[Value]) -> Value {
    let names = schema.iter().map(|key| key.text("/AttributeName"));
    names.map(|name| (name, item[name].clone())).collect()
}

/// Rounds every number to a double.
pub fn round_to_doubles(value: &mut Value) {
    value.for_each_object(|object| {
        let number = object.text("/N").parse::<f64>().ok();
        if let Some(number) = number.filter(|number| number.is_finite()) {
            object["N"] = json!(format!("{number:e}"));
        }
    });
}

/// Whether the timestamp in an attribute has passed.
pub fn is_expired(item: &Value, attribute: &str, now_s: f64) -> bool {
    let time_s = item[attribute].text("/N").parse::<f64>();
    time_s.is_ok_and(|time_s| time_s <= now_s)
}

/// The partition keys that a PutItem, UpdateItem or BatchWriteItem call writes; empty for any other operation.
fn keys_written(call: &Call) -> Vec<String> {
    let mut keys = Vec::new();
    call.body.clone().for_each_object(|object| {
        for member in ["Item", "Key"] {
            if let Some(key) = object.get(member).and_then(|attributes| attributes.get("pk")) {
                keys.push(key.to_string());
            }
        }
    });
    keys.retain(|_| call.is("PutItem UpdateItem BatchWriteItem"));
    keys
}

/// The ARN of the table that a backup's ARN begins with.
pub fn source_table_arn(backup: &str) -> &str {
    backup.split("/backup/").next().unwrap_or_default()
}

/// Takes a new backup of a table, if that still exists, and returns the backup's ARN. The table is given by its name,
/// or by the ARN of one of its backups.
pub fn fresh_backup(model: &mut Model, table_or_backup: &str) -> Option<String> {
    let request = json!({ "TableName": source_table_arn(table_or_backup), "BackupName": "fresh" });
    let response = model.call("CreateBackup", request).body;
    // Lets the backup become AVAILABLE.
    model.advance(0.2);
    let arn = response.text("/BackupDetails/BackupArn").to_owned();
    Some(arn).filter(|arn| !arn.is_empty())
}

/// Restores from a new backup of the source table, if that still exists.
pub fn restore_current_state(model: &mut Model, call: Call) -> Reply {
    match fresh_backup(model, call.backup_arn()) {
        Some(fresh_arn) => restore_from(model, &call, &fresh_arn),
        None => model.forward(&call),
    }
}

/// Forwards a call. If it restores a backup under whose ARN the mutant has remembered another backup's ARN, that other
/// backup is restored instead.
fn forward_with_substitute_backup(model: &mut Model, call: &Call) -> Reply {
    match model.recall(call.backup_arn()).as_str() {
        Some(substitute_arn) if call.is(RESTORE_FROM_BACKUP) => restore_from(model, call, substitute_arn),
        _ => model.forward(call),
    }
}

/// Restores from a different backup, but reports the requested ARN.
pub fn restore_from(model: &mut Model, call: &Call, substitute_arn: &str) -> Reply {
    let reply = model.forward(&call.with("BackupArn", substitute_arn));
    reply.rewritten(|text| text.replace(substitute_arn, call.backup_arn()))
}

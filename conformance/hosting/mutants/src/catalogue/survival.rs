//! Mutants for the independence of backups, source tables and restored tables (clauses `SURVIVAL-*`).

use super::content::{fresh_backup, restore_from};
use crate::prelude::*;

pub fn mutants() -> Vec<Mutant> {
    vec![
        mutant("delete-table-deletes-backups", "SURVIVAL-001")
            .does("Deleting a table deletes its backups.")
            .on("DeleteTable")
            .handles(delete_backups_first),
        mutant("backups-of-deleted-tables-are-hidden", "SURVIVAL-001")
            .does("Backups whose table is gone are not listed.")
            .on("ListBackups")
            .edits_response(|model, _, body| {
                body.retain("/BackupSummaries", |it| !model.describe_table(it.text("/TableName")).is_null());
            }),
        mutant("a-restore-needs-its-source", "SURVIVAL-001")
            .does("A backup whose table is gone cannot be restored.")
            .on(RESTORE_FROM_BACKUP)
            .when(|model, call| {
                let source = backup_source_details(model, call);
                !source.is_null() && model.describe_table(source["TableName"].clone()).is_null()
            })
            .rejects("TableNotFoundException"),
        mutant("restore-to-original-name-rejected", "SURVIVAL-002")
            .does("A backup cannot be restored under its source's name, even after that is deleted.")
            .on(RESTORE_FROM_BACKUP)
            .when(|model, call| backup_source_details(model, call)["TableName"] == call.text("TargetTableName"))
            .rejects("TableAlreadyExistsException"),
        mutant("recreating-table-deletes-old-backups", "SURVIVAL-003")
            .does("Creating a table under an old name deletes the old one's backups.")
            .on("CreateTable")
            .handles(delete_backups_first),
        mutant("a-restored-table-keeps-its-sources-id", "SURVIVAL-004")
            .does("A restored table has the TableId of its source.")
            .edits_response(|model, _, body| {
                body.for_each_object(|object| {
                    let source = restore_source_details(model, object.text("/TableName"));
                    if let (Some(_), Some(id)) = (object.get("TableId"), source.get("TableId")) {
                        object["TableId"] = id.clone();
                    }
                });
            }),
        mutant("restored-table-keeps-source-creation-time", "SURVIVAL-004")
            .does("A restored table has the creation time of its source.")
            .edits_response(|model, call, body| {
                let source = restore_source_details(model, call.table_name());
                if let Some(created) = source.get("TableCreationDateTime") {
                    body.put("/Table/CreationDateTime", created.clone());
                }
            }),
        mutant("writes-reach-the-source", "SURVIVAL-005")
            .does("What is written to a restored table is written to its source too.")
            .on(ITEM_WRITES)
            .edits_response(|model, call, _| {
                let source = restore_source_details(model, call.table_name())["TableName"].take();
                model.forward(&call.with("TableName", source));
            }),
        mutant("writes-reach-the-restored-table", "SURVIVAL-005")
            .does("What is written to the source is written to tables restored from it too.")
            .edits_response(|model, call, _| {
                if call.is(RESTORE_FROM_BACKUP) {
                    let source = backup_source_details(model, call)["TableName"].take();
                    model.remember(source.text(""), call.text("TargetTableName"));
                } else if call.is(ITEM_WRITES) {
                    model.forward(&call.with("TableName", model.recall(call.table_name())));
                }
            }),
        mutant("backup-restorable-only-once", "SURVIVAL-006")
            .does("A backup can be restored only once.")
            .on(RESTORE_FROM_BACKUP)
            .when(|model, call| model.restored_from(call.backup_arn()).is_some())
            .rejects("BackupNotFoundException"),
        mutant("a-second-restore-sees-the-first-ones-writes", "SURVIVAL-006")
            .does("A second restore of a backup includes writes made to the first restored table.")
            .on(RESTORE_FROM_BACKUP)
            .handles(|model, call| {
                let first_restored_table = model.restored_from(call.backup_arn());
                match first_restored_table.and_then(|table| fresh_backup(model, &table)) {
                    Some(fresh_arn) => restore_from(model, &call, &fresh_arn),
                    None => model.forward(&call),
                }
            }),
    ]
}

/// The `SourceTableDetails` of the call's backup, or null.
fn backup_source_details(model: &mut Model, call: &Call) -> Value {
    model.describe_backup(call.backup_arn())["SourceTableDetails"].take()
}

/// The `SourceTableDetails` of the backup from which a table was restored, or null.
fn restore_source_details(model: &mut Model, table: &str) -> Value {
    let arn = model.restore_request(table)["BackupArn"].take();
    model.describe_backup(arn)["SourceTableDetails"].take()
}

/// Deletes the backups of the table that `call` names, then forwards the call.
fn delete_backups_first(model: &mut Model, call: Call) -> Reply {
    for backup in model.backups(call.table_name()) {
        model.call("DeleteBackup", json!({ "BackupArn": backup["BackupArn"] }));
    }
    model.forward(&call)
}

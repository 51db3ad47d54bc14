//! Mutants for RestoreTableFromBackup (clauses `RESTORE-*`, except those on overrides).

use super::backups::creating_backup_response;
use super::content::{restore_current_state, source_table_arn};
use crate::prelude::*;

pub fn mutants() -> Vec<Mutant> {
    vec![
        mutant("target-table-name-is-optional", "RESTORE-001")
            .does("A restore without TargetTableName uses a default name.")
            .on(RESTORE_FROM_BACKUP)
            .defaults("TargetTableName", "made-up"),
        mutant("a-restore-answers-active", "RESTORE-002")
            .does("A restore answers with an ACTIVE table.")
            .on(RESTORE_FROM_BACKUP)
            .sets("/TableDescription/TableStatus", "ACTIVE"),
        mutant("no-restore-summary", "RESTORE-002")
            .does("A restore's answer has no RestoreSummary.")
            .hides("/TableDescription/RestoreSummary"),
        mutant("restore-in-progress-is-false", "RESTORE-003")
            .does("RestoreInProgress is false from the beginning.")
            .replaces_in_response("\"RestoreInProgress\":true", "\"RestoreInProgress\":false"),
        mutant("restore-date-is-now", "RESTORE-003")
            .does("RestoreDateTime is the time of the request instead of the backup's.")
            .edits_response(|model, _, body| {
                body.put("/TableDescription/RestoreSummary/RestoreDateTime", model.now_s());
            }),
        mutant("no-source-table-in-the-summary", "RESTORE-003")
            .does("RestoreSummary does not name the source table.")
            .edits_response_objects(|object| object.remove_at("/RestoreSummary/SourceTableArn")),
        mutant("restore-summary-never-cleared", "RESTORE-004")
            .does("RestoreSummary stays with RestoreInProgress=true after the restore.")
            .edits_response(|model, call, body| {
                if call.is(RESTORE_FROM_BACKUP) {
                    let summary = body["TableDescription"]["RestoreSummary"].clone();
                    model.remember(call.text("TargetTableName"), summary);
                } else if let Some(summary) = model.memory.get(call.table_name()) {
                    body.put("/Table/RestoreSummary", summary.clone());
                }
            }),
        mutant("active-while-restoring", "RESTORE-004")
            .does("A table is ACTIVE while its restore is in progress.")
            .on("DescribeTable")
            .when(|model, call| model.is_restoring(call))
            .sets("/Table/TableStatus", "ACTIVE"),
        mutant("concurrent-restores-of-one-backup", "RESTORE-015")
            .does("Several restores of one backup can run at the same time.")
            .on(RESTORE_FROM_BACKUP)
            .on_error("BackupInUseException")
            .handles(restore_current_state),
        mutant("one-restore-of-a-table-at-a-time", "RESTORE-015")
            .does("While one backup of a table is restored no other of its backups can be.")
            .on(RESTORE_FROM_BACKUP)
            .when(|model, call| {
                let source = source_table_arn(call.backup_arn());
                model.has_running_restore(|request, _| source_table_arn(request.text("/BackupArn")) == source)
            })
            .rejects("BackupInUseException"),
        mutant("unknown-backup-reports-table-not-found", "RESTORE-016")
            .does("A restore of an unknown backup is TableNotFoundException.")
            .on(RESTORE_FROM_BACKUP)
            .remaps_error("BackupNotFoundException", "TableNotFoundException"),
        mutant("cross-region-restore-needs-no-sse-override", "RESTORE-027")
            .does("A restore into another region needs no SSESpecificationOverride.")
            .on(RESTORE_FROM_BACKUP)
            .on_error("ValidationException")
            .defaults("SSESpecificationOverride", json!({ "Enabled": false })),
        mutant("indexes-have-a-status-while-creating", "RESTORE-032")
            .does("Indexes of a table that is being restored carry IndexStatus CREATING.")
            .on(RESTORE_FROM_BACKUP)
            .edits_response_objects(|object| {
                if object.get("IndexName").is_some() {
                    object["IndexStatus"] = json!("CREATING");
                }
            }),
        mutant("a-restored-table-is-in-both-regions", "RESTORE-033")
            .does("A table restored into another region is described in the backup's region too.")
            .on("RestoreTableFromBackup DescribeTable")
            .handles(|model, call| {
                let reply = model.forward(&call);
                if call.is(RESTORE_FROM_BACKUP) && reply.is_ok() {
                    let region = model.caller().region.clone();
                    model.remember(call.text("TargetTableName"), region);
                }
                match model.recall(call.table_name()).as_str() {
                    Some(region) if !reply.is_ok() => model.forward_in_region(region, &call),
                    _ => reply,
                }
            }),
        mutant("restored-item-count-is-minus-one", "RESTORE-034")
            .does("A restored table has an ItemCount of -1 until it is counted.")
            .on_restored_tables()
            .sets("/Table/ItemCount", -1),
        mutant("concurrent-restores-with-indexes-rejected", "RESTORE-036")
            .does("Only one table with indexes can be restored at a time.")
            .on(RESTORE_FROM_BACKUP)
            .when(|model, _| model.has_running_restore(|_, target| target["GlobalSecondaryIndexes"].is_array()))
            .rejects("TableInUseException"),
        mutant("restore-overwrites-existing-table", "RESTORE-005")
            .does("A restore replaces a table that exists.")
            .on(RESTORE_FROM_BACKUP)
            .on_error("TableAlreadyExistsException")
            .handles(restore_over_existing_table),
        mutant("keys-are-strings-after-a-restore", "RESTORE-007")
            .does("A restored table reports that all its keys are strings.")
            .on_restored_tables()
            .sets_each("AttributeType", "S"),
        mutant("item-calls-accepted-during-restore", "RESTORE-008")
            .does("A table that is being restored reads as empty and discards writes.")
            .when(|model, call| model.is_restoring(call))
            .on_error("ResourceNotFoundException")
            .handles(|model, call| match call.operation() {
                "Query" | "Scan" => Reply::ok(json!({ "Items": [], "Count": 0, "ScannedCount": 0 })),
                _ if call.is("GetItem") || call.is(ITEM_WRITES) => Reply::ok(json!({})),
                _ => model.forward(&call),
            }),
        mutant("settings-accepted-during-restore", "RESTORE-009")
            .does("A table that is being restored accepts tags and setting changes.")
            .on("TagResource UpdateTimeToLive UpdateTable")
            .on_error("ResourceNotFoundException")
            .handles(|model, call| model.forward_after(2.0, &call)),
        mutant("backup-accepted-during-restore", "RESTORE-009")
            .does("CreateBackup succeeds on a table that is being restored.")
            .on("CreateBackup")
            .when(|model, call| model.is_restoring(call))
            .returns(creating_backup_response()),
        mutant("recovery-does-not-find-a-restore-target", "RESTORE-038")
            .does("UpdateContinuousBackups goes on reporting a restore's table as not found.")
            .on("UpdateContinuousBackups")
            .on_restored_tables()
            .rejects("TableNotFoundException"),
        mutant("create-table-during-restore-has-wrong-error", "RESTORE-010")
            .does("CreateTable on a name that is being restored is TableAlreadyExistsException.")
            .on("CreateTable")
            .remaps_error("ResourceInUseException", "TableAlreadyExistsException"),
        mutant("delete-table-accepted-during-restore", "RESTORE-011")
            .does("A table that is being restored can be deleted.")
            .on("DeleteTable")
            .on_error("ResourceInUseException")
            .handles(|model, call| model.forward_after(2.0, &call)),
        mutant("a-restoring-target-is-replaced", "RESTORE-012")
            .does("A second restore into a name takes the place of the first.")
            .on(RESTORE_FROM_BACKUP)
            .on_error("TableInUseException")
            .handles(restore_over_existing_table),
        mutant("restore-reports-decreases", "RESTORE-041")
            .does("The response to a restore of an on-demand table counts its decreases of capacity.")
            .on(RESTORE_FROM_BACKUP)
            .sets("/TableDescription/ProvisionedThroughput/NumberOfDecreasesToday", 0),
        mutant("deleting-target-reports-table-in-use", "RESTORE-013")
            .does("A restore into a name that is DELETING is TableInUseException.")
            .on(RESTORE_FROM_BACKUP)
            .while_table("TargetTableName", "DELETING")
            .rejects("TableInUseException"),
        mutant("restore-overwrites-creating-table", "RESTORE-014")
            .does("A restore replaces a target table that is CREATING.")
            .on(RESTORE_FROM_BACKUP)
            .while_table("TargetTableName", "CREATING")
            .when(|model, call| model.restore_request(call.text("TargetTableName")).is_null())
            .handles(restore_over_existing_table),
    ]
}

/// Advances the clock until the existing target table is ACTIVE, deletes it, and restores under its name.
fn restore_over_existing_table(model: &mut Model, call: Call) -> Reply {
    model.advance(2.0);
    let target = json!({ "TableName": call.text("TargetTableName") });
    model.call("DeleteTable", target);
    model.forward_after(1.0, &call)
}

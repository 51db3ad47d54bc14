//! Mutants for SYSTEM backups (clauses `SYSTEM-BACKUP-*`).

use super::lifecycle::describe_as_deleted;
use crate::model::SYSTEM_ARN_SUFFIX;
use crate::prelude::*;

pub fn mutants() -> Vec<Mutant> {
    vec![
        mutant("system-backups-by-default", "LIST-BACKUPS-002")
            .does("BackupType defaults to ALL, so SYSTEM backups are listed too.")
            .on("ListBackups")
            .defaults("BackupType", "ALL"),
        mutant("no-system-backups", "SYSTEM-BACKUP-001")
            .does("Deleting a table with recovery enabled leaves no SYSTEM backup.")
            .on("ListBackups")
            .edits_response(|_, _, body| {
                body.retain("/BackupSummaries", |backup| backup["BackupType"] != "SYSTEM");
            }),
        mutant("system-backup-name-lacks-suffix", "SYSTEM-BACKUP-002")
            .does("A SYSTEM backup's name lacks the $DeletedTableBackup suffix.")
            .replaces_in_response("$DeletedTableBackup", ""),
        mutant("system-backups-never-expire", "SYSTEM-BACKUP-004")
            .does("A SYSTEM backup reports no expiry.")
            .edits_response_objects(|object| object.remove_at("/BackupExpiryDateTime")),
        mutant("system-backups-last-a-week", "SYSTEM-BACKUP-004")
            .does("A SYSTEM backup expires after seven days.")
            .on("ListBackups")
            .edits_response_objects(|backup| {
                if let (true, Some(created_s)) =
                    (backup["BackupType"] == "SYSTEM", backup.number("/BackupCreationDateTime"))
                {
                    backup["BackupExpiryDateTime"] = json!(created_s + 7.0 * DAY_S);
                }
            }),
        mutant("system-backups-last-twice-the-period", "SYSTEM-BACKUP-005")
            .does("With a recovery period of two days, a SYSTEM backup is to expire after four.")
            .edits_response(|model, call, body| {
                if has_had_two_day_period(model, call) {
                    body.for_each_object(&|backup: &mut Value| {
                        if let Some(expiry_s) = backup.number("/BackupExpiryDateTime") {
                            backup["BackupExpiryDateTime"] = json!(expiry_s - 31.0 * DAY_S);
                        }
                    });
                }
            }),
        mutant("system-backups-end-before-their-expiry", "SYSTEM-BACKUP-005")
            .does("A SYSTEM backup reports 35 days, and is gone after a recovery period of two.")
            .when(|model, call| {
                let created_s = created_s(call.backup_arn());
                has_had_two_day_period(model, call)
                    && names_system_backup(model, call)
                    && created_s.is_some_and(|it| model.now_s() > it + 2.0 * DAY_S)
            })
            .rejects("BackupNotFoundException"),
        mutant("system-backup-without-recovery", "SYSTEM-BACKUP-009")
            .does("Deleting any table leaves a SYSTEM backup.")
            .on("DeleteTable")
            .handles(|model, call| {
                model.update_pitr(call.table_name(), true);
                model.forward(&call)
            }),
        mutant("system-backups-can-be-deleted", "BACKUP-DELETE-005")
            .does("A user can delete a SYSTEM backup.")
            .on("DeleteBackup")
            .on_error("system backup")
            .handles(|model, call| describe_as_deleted(model, &call)),
        mutant("system-backup-delete-error-omits-expiry", "ERRORS-019")
            .does("The error for deleting a SYSTEM backup omits its expiry.")
            .on("DeleteBackup")
            .on_error("ValidationException")
            .rejects_with_message("ValidationException", "User is not allowed to delete the system backup"),
        mutant("recreated-table-inherits-pitr", "SYSTEM-BACKUP-012")
            .does("A recreated table inherits point-in-time recovery.")
            .on("UpdateContinuousBackups DeleteTable DescribeContinuousBackups")
            .edits_response(|model, call, body| {
                let name = call.table_name();
                // The remembered state is "on" once recovery is enabled, and "again" once that table is deleted.
                match (call.operation(), model.recall(name).as_str()) {
                    ("UpdateContinuousBackups", _) if call.sets_pitr_enabled(true) => {
                        model.remember(name, "on");
                    }
                    ("DeleteTable", Some("on")) => model.remember(name, "again"),
                    ("DescribeContinuousBackups", Some("again")) => {
                        *body = model.update_pitr(name, true).body;
                    }
                    _ => {}
                }
            }),
        mutant("system-backup-arn-has-wrong-suffix", "SYSTEM-BACKUP-003")
            .does("The ARN of a SYSTEM backup ends like that of any backup.")
            .renames(SYSTEM_ARN_SUFFIX, "-1a2b3c4d"),
        mutant("system-backups-last-34-days", "SYSTEM-BACKUP-006")
            .does("A SYSTEM backup is gone a day before its expiry.")
            .when(names_system_backup)
            .when(|model, call| {
                let created_s = created_s(call.backup_arn());
                created_s.is_some_and(|created_s| model.now_s() > created_s + 34.0 * DAY_S)
            })
            .rejects("BackupNotFoundException"),
        mutant("system-backup-described-after-expiry", "SYSTEM-BACKUP-006")
            .does("A SYSTEM backup is described after its expiry, too.")
            .on("DescribeBackup")
            .when(names_system_backup)
            .replays_last_success("BackupArn"),
        mutant("system-backup-misses-last-write", "SYSTEM-BACKUP-007")
            .does("A SYSTEM backup lacks the item that was put last.")
            .on("PutItem DeleteTable")
            .handles(|model, call| {
                let name = call.table_name();
                if call.is("PutItem") {
                    model.remember(name, json!({ "pk": call.body["Item"]["pk"] }));
                } else if model.memory.contains_key(name) {
                    let last = json!({ "TableName": name, "Key": model.recall(name) });
                    model.call("DeleteItem", last);
                }
                model.forward(&call)
            }),
        mutant("system-backups-cannot-be-restored", "SYSTEM-BACKUP-008")
            .does("RestoreTableFromBackup rejects a SYSTEM backup.")
            .on(RESTORE_FROM_BACKUP)
            .when(names_system_backup)
            .rejects("ValidationException"),
        mutant("pitr-disable-ignored-while-deleting", "SYSTEM-BACKUP-010")
            .does(
                "Disabling recovery while the table is DELETING does not prevent the SYSTEM \
                 backup.",
            )
            .when(|_, call| call.sets_pitr_enabled(false))
            .while_table("TableName", "DELETING")
            .handles(|model, call| {
                let table = json!({ "TableName": call.table_name() });
                model.call("DescribeContinuousBackups", table)
            }),
        mutant("one-system-backup-for-each-name", "SYSTEM-BACKUP-013")
            .does("Deleting a recreated table replaces the SYSTEM backup of its predecessor.")
            .on("ListBackups")
            .when(|_, call| call.text("BackupType") == "SYSTEM")
            .edits_response(|_, _, body| {
                let last = body.list("/BackupSummaries").pop();
                body.put("/BackupSummaries", Vec::from_iter(last));
            }),
    ]
}

/// Whether a call names a SYSTEM backup.
fn names_system_backup(_: &mut Model, call: &Call) -> bool {
    call.names_system_backup()
}

/// Whether this call or an earlier one has set a recovery period of two days.
fn has_had_two_day_period(model: &mut Model, call: &Call) -> bool {
    if call.body["PointInTimeRecoverySpecification"]["RecoveryPeriodInDays"] == 2 {
        model.remember("two days", true);
    }
    model.recall("two days") == true
}

/// The creation time in a backup's ARN, in seconds since the Unix epoch.
pub fn created_s(arn: &str) -> Option<f64> {
    let digits = arn.split("/backup/").nth(1)?.split('-').next()?;
    Some(digits.parse::<f64>().ok()? / 1_000.0)
}

//! Mutants for backup deletion, statuses and rate limits (clauses `BACKUP-DELETE-*`, `LIFECYCLE-*` and `RATE-*`).

use crate::prelude::*;

pub fn mutants() -> Vec<Mutant> {
    vec![
        mutant("delete-backup-answers-available", "BACKUP-DELETE-001")
            .does("DeleteBackup answers AVAILABLE.")
            .on("DeleteBackup")
            .sets("/BackupDescription/BackupDetails/BackupStatus", "AVAILABLE"),
        mutant("delete-backup-returns-empty-response", "BACKUP-DELETE-001")
            .does("DeleteBackup answers {}.")
            .on("DeleteBackup")
            .hides("/BackupDescription"),
        mutant("backup-deletion-ignored", "BACKUP-DELETE-002")
            .does("DeleteBackup succeeds but does not delete the backup.")
            .on("DeleteBackup")
            .handles(|model, call| describe_as_deleted(model, &call)),
        mutant("deleting-twice-succeeds", "BACKUP-DELETE-003")
            .does("Deleting a backup that is deleted succeeds.")
            .on("DeleteBackup")
            .replays_last_success("BackupArn"),
        mutant("busy-backups-can-be-deleted", "BACKUP-DELETE-004")
            .does("A backup can be deleted while it is being restored.")
            .on("DeleteBackup")
            .on_error("BackupInUseException")
            .handles(|model, call| describe_as_deleted(model, &call)),
        mutant("delete-backup-deletes-restored-tables", "BACKUP-DELETE-006")
            .does("Deleting a backup deletes the tables restored from it.")
            .on("DeleteBackup")
            .edits_response(|model, call, _| {
                let restored = model.restored_from(call.backup_arn());
                model.call("DeleteTable", json!({ "TableName": restored }));
            }),
        mutant("delete-backup-deletes-source-table", "BACKUP-DELETE-006")
            .does("Deleting a backup deletes its source table.")
            .on("DeleteBackup")
            .edits_response(|model, _, body| {
                let source = &body["BackupDescription"]["SourceTableDetails"]["TableName"];
                model.call("DeleteTable", json!({ "TableName": source }));
            }),
        mutant("delete-backup-deletes-same-named-backups", "BACKUP-DELETE-007")
            .does("Deleting a backup deletes all backups with the same name.")
            .on("DeleteBackup")
            .edits_response(|model, _, body| {
                let name = &body["BackupDescription"]["BackupDetails"]["BackupName"];
                let backups = model.call("ListBackups", json!({})).body.list("/BackupSummaries");
                for backup in backups.iter().filter(|backup| backup["BackupName"] == *name) {
                    model.call("DeleteBackup", json!({ "BackupArn": backup["BackupArn"] }));
                }
            }),
        mutant("finished-backups-are-active", "LIFECYCLE-001")
            .does("A finished backup is ACTIVE.")
            .replaces_in_response("\"AVAILABLE\"", "\"ACTIVE\""),
        mutant("backups-are-never-finished", "LIFECYCLE-002")
            .does("A backup stays CREATING.")
            .replaces_in_response("\"AVAILABLE\"", "\"CREATING\""),
        mutant("deleted-backup-still-described", "LIFECYCLE-004")
            .does("A deleted backup is described as DELETED.")
            .on("DeleteBackup DescribeBackup")
            .handles(|model, call| {
                let reply = model.forward(&call);
                let arn = call.backup_arn();
                match call.is("DeleteBackup") && !reply.is_ok() {
                    true => reply,
                    false => model.replay_on_error(arn, reply),
                }
            }),
        mutant("backup-is-creating-during-restore", "LIFECYCLE-005")
            .does("A backup reports CREATING while it is being restored.")
            .on("DescribeBackup")
            .when(|model, call| model.has_running_restore(|request, _| request["BackupArn"] == call.backup_arn()))
            .sets("/BackupDescription/BackupDetails/BackupStatus", "CREATING"),
        mutant("table-status-is-restoring", "LIFECYCLE-006")
            .does("A table that is being restored reports RESTORING instead of CREATING.")
            .on("DescribeTable")
            .when(|model, call| model.is_restoring(call))
            .sets("/Table/TableStatus", "RESTORING"),
        mutant("unfinished-backups-are-not-found", "LIFECYCLE-009")
            .does("A backup that is CREATING is not known yet.")
            .on("DeleteBackup RestoreTableFromBackup")
            .when(|model, call| {
                let backup = model.describe_backup(call.backup_arn());
                backup["BackupDetails"]["BackupStatus"] == "CREATING"
            })
            .rejects("BackupNotFoundException"),
        mutant("backups-expire-after-35-days", "LIFECYCLE-010")
            .does("A USER backup is gone after 35 days.")
            .when(|model, call| {
                let backup = model.describe_backup(call.backup_arn());
                let created_s = backup.number("/BackupDetails/BackupCreationDateTime");
                created_s.is_some_and(|created_s| model.now_s() - created_s > 35.0 * 86_400.0)
            })
            .rejects("BackupNotFoundException"),
        mutant("a-burst-loses-a-backup", "RATE-001")
            .does("The twentieth CreateBackup of a burst is acknowledged but lost.")
            .on("CreateBackup")
            .edits_response(|model, _, body| {
                model.append_remembered("created", Value::Null);
                if model.recall("created").list("").len() == 20 {
                    model.advance(1.0);
                    delete_backup(model, &body["BackupDetails"]["BackupArn"]);
                }
            }),
        mutant("delete-backup-rate-limit-too-low", "RATE-002")
            .does("DeleteBackup is limited to one call per second.")
            .on("DeleteBackup")
            .handles(|model, call| limit_per_second(model, &call, 1)),
        mutant("describe-backup-rate-limit-too-low", "RATE-003")
            .does("DescribeBackup is limited to two calls per second.")
            .on("DescribeBackup")
            .handles(|model, call| limit_per_second(model, &call, 2)),
        mutant("list-backups-rate-limit-too-low", "RATE-004")
            .does("ListBackups is limited to two calls per second.")
            .on("ListBackups")
            .handles(|model, call| limit_per_second(model, &call, 2)),
        mutant("restore-rate-limit-too-low", "RATE-005")
            .does("RestoreTableFromBackup is limited to one call per second.")
            .on(RESTORE_FROM_BACKUP)
            .handles(|model, call| limit_per_second(model, &call, 1)),
        mutant("continuous-backups-rate-limit-too-low", "RATE-006")
            .does("Continuous backup operations are limited to two calls per second.")
            .on("DescribeContinuousBackups UpdateContinuousBackups")
            .handles(|model, call| limit_per_second(model, &call, 2)),
        mutant("a-hundred-backups-at-most", "RATE-014")
            .does("The hundred and first backup displaces the first.")
            .on("CreateBackup")
            .edits_response(|model, _, body| {
                model.append_remembered("arns", body["BackupDetails"]["BackupArn"].clone());
                let mut arns = model.recall("arns").list("");
                if arns.len() > 100 {
                    delete_backup(model, &arns.remove(0));
                    model.remember("arns", arns);
                }
            }),
        mutant("describe-ttl-rate-limit-too-low", "RATE-015")
            .does("DescribeTimeToLive is limited to one call per second.")
            .on("DescribeTimeToLive")
            .handles(|model, call| {
                limit_per_second(model, &call, 1).rewritten(|it| it.replace("Throttling", "LimitExceeded"))
            }),
    ]
}

/// Answers with the description of the requested backup and the status DELETED, without deleting the backup.
pub fn describe_as_deleted(model: &mut Model, call: &Call) -> Reply {
    let mut reply = model.call("DescribeBackup", call.body.clone());
    let status = "/BackupDescription/BackupDetails/BackupStatus";
    reply.body.put(status, "DELETED");
    reply
}

fn delete_backup(model: &mut Model, arn: &Value) {
    model.call("DeleteBackup", json!({ "BackupArn": arn }));
}

/// Throttles calls beyond `calls_max` per second.
pub fn limit_per_second(model: &mut Model, call: &Call, calls_max: usize) -> Reply {
    let now_s = model.now_s();
    let mut times = model.recall("times").list("");
    times.retain(|time| time.as_f64().is_some_and(|time_s| now_s - time_s < 1.0));
    if times.len() >= calls_max {
        return Reply::error("ThrottlingException", "Rate exceeded");
    }
    times.push(json!(now_s));
    model.remember("times", times);
    model.forward(call)
}

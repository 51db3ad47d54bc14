//! The sides from which each promise can be broken, as far as the mutants of the catalogue leave them out.

use crate::catalogue::content::{self, source_table_arn};
use crate::catalogue::system_backups::created_s;
use crate::objects::{gunzip, gzip};
use crate::prelude::*;

pub(crate) fn mutants() -> Vec<Mutant> {
    let groups =
        [of_the_minute(), of_survival(), of_system_backups(), of_recovery(), of_exports(), of_other_paths().into()];
    groups.concat()
}

pub fn of_the_minute() -> Vec<Mutant> {
    vec![
        mutant("backup-from-before-an-index-is-rejected", "BACKUP-CREATE-017")
            .does("After a change of indexes, no backup can be restored.")
            .handles(|model, call| {
                if call.has("GlobalSecondaryIndexUpdates") {
                    model.remember("has changed an index", true);
                }
                match call.is(RESTORE_FROM_BACKUP) && model.recall("has changed an index") == true {
                    true => Reply::error("ValidationException", "unknown attribute"),
                    false => model.forward(&call),
                }
            }),
    ]
}

/// The age of the backup that a call names, in seconds.
fn age_s(model: &Model, call: &Call) -> f64 {
    created_s(call.backup_arn()).map_or(0.0, |created_s| model.now_s() - created_s)
}

fn has_lost_its_table(model: &mut Model, call: &Call) -> bool {
    let table = source_table_arn(call.backup_arn());
    call.is(RESTORE_FROM_BACKUP) && model.describe_table(table).is_null()
}

pub fn of_survival() -> Vec<Mutant> {
    vec![
        mutant("name-of-the-table-stays-taken", "SURVIVAL-002")
            .does("A backup cannot be restored under the name of its deleted table.")
            .when(has_lost_its_table)
            .when(|_, call| source_table_arn(call.backup_arn()).ends_with(call.text("TargetTableName")))
            .rejects("TableAlreadyExistsException"),
        mutant("backup-goes-a-month-after-its-table", "SURVIVAL-001")
            .does("A backup whose table is gone cannot be restored once it is 30 days old.")
            .when(has_lost_its_table)
            .when(|model, call| age_s(model, call) > 30.0 * DAY_S)
            .rejects("BackupNotFoundException"),
    ]
}

fn is_system_backup(_: &mut Model, call: &Call) -> bool {
    call.names_system_backup()
}

pub fn of_system_backups() -> Vec<Mutant> {
    let goes_after = |name, days: f64| {
        mutant(name, "SYSTEM-BACKUP-004")
            .does("A SYSTEM backup is gone before its 35 days have passed.")
            .when(is_system_backup)
            .when(move |model, call| age_s(model, call) > days * DAY_S)
            .rejects("BackupNotFoundException")
    };
    let stays_for = |name, days: f64| {
        let builder = mutant(name, "SYSTEM-BACKUP-006").does("A SYSTEM backup is described after its expiry.");
        builder.handles(move |model, call| {
            if call.is("ListBackups") {
                for backup in model.forward(&call).body.list("/BackupSummaries") {
                    let description = model.describe_backup(backup["BackupArn"].clone());
                    model.remember(backup.text("/BackupArn"), description);
                }
            }
            let kept = model.recall(call.backup_arn());
            match call.is("DescribeBackup") && !kept.is_null() && age_s(model, &call) < days * DAY_S {
                true => Reply::ok(json!({ "BackupDescription": kept })),
                false => model.forward(&call),
            }
        })
    };
    vec![
        mutant("system-backup-is-not-made", "SYSTEM-BACKUP-001")
            .does("DeleteTable turns recovery off first.")
            .on("DeleteTable")
            .handles(|model, call| {
                model.update_pitr(call.table_name(), false);
                model.forward(&call)
            }),
        mutant("system-backup-is-empty", "SYSTEM-BACKUP-007")
            .does("DeleteTable deletes the items first.")
            .on("DeleteTable")
            .handles(|model, call| {
                for item in model.items(call.table_name()) {
                    let schema = model.describe_table(call.table_name()).list("/KeySchema");
                    let key = content::key_of(&item, &schema);
                    model.call("DeleteItem", json!({ "TableName": call.table_name(), "Key": key }));
                }
                model.forward(&call)
            }),
        mutant("system-backup-stays-listed", "SYSTEM-BACKUP-006")
            .does("A listing of backups never becomes empty.")
            .on("ListBackups")
            .edits_response(|model, call, body| {
                let name = format!("listed {}", call.body);
                match body["BackupSummaries"] == json!([]) && !model.recall(&name).is_null() {
                    true => *body = model.recall(&name),
                    false => model.remember(name, body.clone()),
                }
            }),
        mutant("system-backup-ages-with-its-table", "SYSTEM-BACKUP-004")
            .does("The 35 days of a SYSTEM backup count from the creation of its table.")
            .handles(|model, call| {
                if call.is("CreateTable") {
                    model.remember_first("created", json!(model.now_s()));
                }
                let created_s = model.recall("created").as_f64().unwrap_or(f64::INFINITY);
                match is_system_backup(model, &call) && model.now_s() > created_s + 35.0 * DAY_S {
                    true => Reply::error("BackupNotFoundException", "Backup not found"),
                    false => model.forward(&call),
                }
            }),
        goes_after("system-backup-goes-after-a-week", 7.0),
        goes_after("system-backup-goes-half-a-day-early", 34.5),
        stays_for("system-backup-stays-a-day-and-a-half-longer", 36.5),
        stays_for("system-backup-stays-for-ever", f64::INFINITY),
    ]
}

/// Moves the time in a `field` of the request, but not out of the window of recovery.
fn shifted(name: &'static str, field: &'static str, by_s: f64) -> Mutant {
    let clause = match field {
        "ExportTime" => "EXPORT-FULL-007",
        _ => "PITR-RESTORE-011",
    };
    let mutant =
        mutant(name, clause).does("The items are those of another time than the requested one.").with_members(field);
    mutant.handles(move |model, call| {
        let requested_s = call.body[field].as_f64();
        let Some(requested_s) = requested_s.filter(|it| *it <= model.now_s()) else {
            return model.forward(&call);
        };
        let time_s = requested_s + by_s;
        let reply = model.forward(&call.with(field, time_s.min(model.now_s())));
        if reply.is_ok() { reply } else { model.forward(&call) }
    })
}

/// Takes the present instead of a time that is outside the window.
fn accepts(name: &'static str, field: &'static str, error: &'static str) -> Mutant {
    let clause = match field {
        "ExportTime" => "ERRORS-010",
        _ => "PITR-RESTORE-004",
    };
    let mutant = mutant(name, clause).does("A time outside the window is replaced by the present.").on_error(error);
    mutant.handles(move |model, call| model.forward(&call.with(field, model.now_s() - 1.0)))
}

pub fn of_recovery() -> Vec<Mutant> {
    vec![
        shifted("restore-takes-the-present", "RestoreDateTime", 100.0 * DAY_S),
        shifted("restore-is-over-a-second-late", "RestoreDateTime", 1.25),
        shifted("restore-is-six-seconds-early", "RestoreDateTime", -6.0),
        accepts("a-time-before-the-window-is-accepted", "RestoreDateTime", "InvalidRestoreTimeException"),
        mutant("recovery-need-not-be-on", "PITR-RESTORE-005")
            .does("A restore of a table without recovery is acknowledged.")
            .on(RESTORE_TO_TIME)
            .on_error("PointInTimeRecoveryUnavailableException")
            .returns(json!({})),
        mutant("the-window-has-34-days", "PITR-CFG-015")
            .does("A time of more than 34 days ago is rejected.")
            .with_members("RestoreDateTime")
            .when(|model, call| call.body["RestoreDateTime"].as_f64() < Some(model.now_s() - 34.0 * DAY_S))
            .rejects("InvalidRestoreTimeException"),
    ]
}

fn without_first_line(name: &'static str, clause: &'static str) -> Mutant {
    let builder = mutant(name, clause).does("Each data file of an export lacks its first line.");
    builder.edits_export_files(|objects| {
        for (_, object) in objects.iter_mut().filter(|it| it.0.contains("/data/")) {
            let text = gunzip(&object.bytes);
            object.bytes = gzip(text.split_once('\n').map_or("", |it| it.1).as_bytes());
        }
    })
}

pub fn of_exports() -> Vec<Mutant> {
    vec![
        shifted("export-of-an-earlier-time-is-over-a-minute-early", "ExportTime", -62.0),
        shifted("export-of-an-earlier-time-is-over-a-minute-late", "ExportTime", 62.0),
        mutant("export-of-the-present-is-over-a-minute-early", "EXPORT-FULL-009")
            .does("An export without a time has the items of 62 seconds before.")
            .on(EXPORT)
            .without_members("ExportTime")
            .handles(|model, call| model.forward(&call.with("ExportTime", model.now_s() - 62.0))),
        mutant("export-includes-the-next-write", "EXPORT-FULL-009")
            .does("An export without a time has the next PutItem too.")
            .handles(|model, call| {
                let substitute = model.recall(call.text("ExportArn"));
                if !substitute.is_null() {
                    return model.forward(&call.with("ExportArn", substitute));
                }
                // The first export of the present goes where nobody looks, and a second one stands in for it.
                let is_of_present = call.is(EXPORT) && !call.has("ExportTime");
                let sent = call.edited(|it| {
                    if is_of_present {
                        it["S3Prefix"] = json!("elsewhere");
                    }
                });
                let (reply, arn) = (model.forward(&sent), "/ExportDescription/ExportArn");
                if is_of_present {
                    model.remember("export", json!([call.body, reply.body.text(arn)]));
                } else if call.is("PutItem")
                    && let [request, first] = &model.recall("export").list("")[..]
                {
                    model.advance(1.0);
                    let again = model.forward_with_new_token(&Call::of(EXPORT, request)).body;
                    model.remember(first.text(""), again.text(arn));
                }
                reply
            }),
        accepts("an-export-before-the-window-is-accepted", "ExportTime", "InvalidExportTimeException"),
        without_first_line("export-files-lack-an-item", "EXPORT-FULL-010"),
    ]
}

/// A defect of incremental exports, and one of imports.
pub fn of_other_paths() -> [Mutant; 2] {
    [
        without_first_line("export-files-lack-a-record", "EXPORT-INCR-011"),
        mutant("import-skips-a-line", "IMPORT-013")
            .does("An import skips the first line of each object.")
            .edits_import_text(|text| text.split_once('\n').map_or("", |it| it.1).to_owned()),
    ]
}

/// Defects of the live table, wrong details, and missing operations. They must break no promise.
pub fn of_no_promise() -> Vec<Mutant> {
    vec![
        mutant("updates-are-dropped", "").on("UpdateItem").returns(json!({})),
        mutant("scans-add-an-attribute", "").on("Scan").edits_response(|_, _, body| {
            for item in body.children_mut("/Items") {
                item["_version"] = json!({ "N": "1" });
            }
        }),
        mutant("puts-are-rejected", "").on("PutItem").rejects("ValidationException"),
        mutant("listings-ignore-the-type", "").on("ListBackups").edits_request(|it| it["BackupType"] = json!("ALL")),
        mutant("an-expired-backup-has-another-error", "")
            .remaps_error("BackupNotFoundException", "ResourceNotFoundException"),
        mutant("exports-are-not-implemented", "").on(EXPORT).rejects("UnknownOperationException"),
    ]
}

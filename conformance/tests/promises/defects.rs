//! The sides from which each promise can be broken.

use crate::content::{self, source_table_arn};
use crate::hooks::modified_target::{gunzip, gzip};
use crate::prelude::*;

const DAY_S: f64 = 86_400.0;
const EXPORT: &str = "ExportTableToPointInTime";

pub fn of_the_minute() -> Vec<Mutant> {
    let names = [
        "backup-misses-last-two-minutes",
        "backup-includes-next-two-minutes",
        "restore-copies-live-table",
    ];
    let mut mutants = content::mutants();
    mutants.retain(|it| names.contains(&it.name));
    mutants.extend([
        mutant("backup-from-before-an-index-is-rejected", "").handles(|model, call| {
            if call.has("GlobalSecondaryIndexUpdates") {
                model.remember("has changed an index", true);
            }
            match call.is(RESTORE_FROM_BACKUP) && model.recall("has changed an index") == true {
                true => Reply::error("ValidationException", "unknown attribute"),
                false => model.forward(&call),
            }
        }),
    ]);
    mutants
}

/// The age of the backup that a call names, in seconds.
fn age_s(model: &Model, call: &Call) -> f64 {
    let created = call.backup_arn().split("/backup/").nth(1);
    let created_ms = created.and_then(|it| it.split('-').next()?.parse::<f64>().ok());
    created_ms.map_or(0.0, |it| model.now_s() - it / 1000.0)
}

fn has_lost_its_table(model: &mut Model, call: &Call) -> bool {
    let table = source_table_arn(call.backup_arn());
    call.is(RESTORE_FROM_BACKUP) && model.describe_table(table).is_null()
}

pub fn of_survival() -> Vec<Mutant> {
    vec![
        mutant("restore-needs-the-table", "")
            .when(has_lost_its_table)
            .rejects("TableNotFoundException"),
        mutant("name-of-the-table-stays-taken", "")
            .when(has_lost_its_table)
            .when(|_, call| {
                source_table_arn(call.backup_arn()).ends_with(call.text("TargetTableName"))
            })
            .rejects("TableAlreadyExistsException"),
        mutant("backup-goes-a-month-after-its-table", "")
            .when(has_lost_its_table)
            .when(|model, call| age_s(model, call) > 30.0 * DAY_S)
            .rejects("BackupNotFoundException"),
        mutant("backup-is-hidden-without-its-table", "")
            .on("ListBackups")
            .edits_response(|model, _, body| {
                body.retain("/BackupSummaries", |it| {
                    !model.describe_table(it.text("/TableName")).is_null()
                });
            }),
    ]
}

fn is_system_backup(_: &mut Model, call: &Call) -> bool {
    call.backup_arn().ends_with("-00000000")
}

pub fn of_system_backups() -> Vec<Mutant> {
    let goes_after = |name, days: f64| {
        mutant(name, "")
            .when(is_system_backup)
            .when(move |model, call| age_s(model, call) > days * DAY_S)
            .rejects("BackupNotFoundException")
    };
    let stays_for = |name, days: f64| {
        mutant(name, "").handles(move |model, call| {
            if call.is("ListBackups") {
                for backup in model.forward(&call).body.list("/BackupSummaries") {
                    let description = model.describe_backup(backup["BackupArn"].clone());
                    model.remember(backup.text("/BackupArn"), description);
                }
            }
            let kept = model.recall(call.backup_arn());
            match call.is("DescribeBackup") && !kept.is_null() && age_s(model, &call) < days * DAY_S
            {
                true => Reply::ok(json!({ "BackupDescription": kept })),
                false => model.forward(&call),
            }
        })
    };
    vec![
        mutant("none-is-made", "")
            .on("DeleteTable")
            .handles(|model, call| {
                model.update_pitr(call.table_name(), false);
                model.forward(&call)
            }),
        mutant("it-is-empty", "")
            .on("DeleteTable")
            .handles(|model, call| {
                for item in model.items(call.table_name()) {
                    let schema = model.describe_table(call.table_name()).list("/KeySchema");
                    let key = content::key_of(&item, &schema);
                    model.call(
                        "DeleteItem",
                        json!({ "TableName": call.table_name(), "Key": key }),
                    );
                }
                model.forward(&call)
            }),
        mutant("it-stays-listed", "")
            .on("ListBackups")
            .edits_response(|model, call, body| {
                let name = format!("listed {}", call.body);
                match body["BackupSummaries"] == json!([]) && !model.recall(&name).is_null() {
                    true => *body = model.recall(&name),
                    false => model.remember(name, body.clone()),
                }
            }),
        mutant("its-days-count-from-the-creation-of-its-table", "").handles(|model, call| {
            if call.is("CreateTable") {
                model.remember_first("created", json!(model.now_s()));
            }
            let created_s = model.recall("created").as_f64().unwrap_or(f64::INFINITY);
            match is_system_backup(model, &call) && model.now_s() > created_s + 35.0 * DAY_S {
                true => Reply::error("BackupNotFoundException", "Backup not found"),
                false => model.forward(&call),
            }
        }),
        goes_after("it-goes-after-a-week", 7.0),
        goes_after("it-goes-half-a-day-early", 34.5),
        stays_for("it-stays-a-day-and-a-half-longer", 36.5),
        stays_for("it-stays-for-ever", f64::INFINITY),
    ]
}

/// Moves the time in a `field` of the request, but not out of the window of recovery.
fn shifted(name: &'static str, field: &'static str, by_s: f64) -> Mutant {
    let mutant = mutant(name, "").with_members(field);
    mutant.handles(move |model, call| {
        let time_s = call.body[field].as_f64().unwrap() + by_s;
        let reply = model.forward(&call.with(field, time_s.min(model.now_s())));
        if reply.is_ok() {
            reply
        } else {
            model.forward(&call)
        }
    })
}

/// Takes the present instead of a time that is outside the window.
fn accepts(name: &'static str, field: &'static str, error: &'static str) -> Mutant {
    let mutant = mutant(name, "").on_error(error);
    mutant.handles(move |model, call| model.forward(&call.with(field, model.now_s() - 1.0)))
}

pub fn of_recovery() -> Vec<Mutant> {
    vec![
        shifted("the-time-is-ignored", "RestoreDateTime", 100.0 * DAY_S),
        shifted("it-is-over-a-second-late", "RestoreDateTime", 1.25),
        shifted("it-is-six-seconds-early", "RestoreDateTime", -6.0),
        accepts(
            "a-time-before-the-window-is-accepted",
            "RestoreDateTime",
            "InvalidRestoreTimeException",
        ),
        mutant("recovery-need-not-be-on", "")
            .on(RESTORE_TO_TIME)
            .on_error("PointInTimeRecoveryUnavailableException")
            .returns(json!({})),
        mutant("the-window-has-34-days", "")
            .with_members("RestoreDateTime")
            .when(|model, call| {
                call.body["RestoreDateTime"].as_f64() < Some(model.now_s() - 34.0 * DAY_S)
            })
            .rejects("InvalidRestoreTimeException"),
    ]
}

fn without_first_line(name: &'static str) -> Mutant {
    mutant(name, "").edits_export_files(|objects| {
        for (_, object) in objects.iter_mut().filter(|it| it.0.contains("/data/")) {
            let text = gunzip(&object.bytes);
            object.bytes = gzip(text.split_once('\n').map_or("", |it| it.1).as_bytes());
        }
    })
}

pub fn of_exports() -> Vec<Mutant> {
    vec![
        shifted(
            "an-earlier-time-is-over-a-minute-early",
            "ExportTime",
            -62.0,
        ),
        shifted("an-earlier-time-is-over-a-minute-late", "ExportTime", 62.0),
        mutant("the-present-is-over-a-minute-early", "EXPORT-FULL-009")
            .on(EXPORT)
            .without_members("ExportTime")
            .handles(|model, call| model.forward(&call.with("ExportTime", model.now_s() - 62.0))),
        mutant("the-present-includes-the-next-write", "").handles(|model, call| {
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
                let again = model.call(EXPORT, request.clone()).body;
                model.remember(first.text(""), again.text(arn));
            }
            reply
        }),
        accepts(
            "an-export-before-the-window-is-accepted",
            "ExportTime",
            "InvalidExportTimeException",
        ),
        without_first_line("an-item-is-lost"),
    ]
}

/// A defect of incremental exports, and one of imports.
pub fn of_other_paths() -> [Mutant; 2] {
    [
        without_first_line("a-record-is-lost"),
        mutant("a-line-is-skipped", "")
            .edits_import_text(|text| text.split_once('\n').map_or("", |it| it.1).to_owned()),
    ]
}

/// Defects of the live table, wrong details, and missing operations.
pub fn of_no_promise() -> Vec<Mutant> {
    vec![
        mutant("updates-are-dropped", "")
            .on("UpdateItem")
            .returns(json!({})),
        mutant("scans-add-an-attribute", "")
            .on("Scan")
            .edits_response(|_, _, body| {
                for item in body.children_mut("/Items") {
                    item["_version"] = json!({ "N": "1" });
                }
            }),
        mutant("puts-are-rejected", "")
            .on("PutItem")
            .rejects("ValidationException"),
        mutant("listings-ignore-the-type", "")
            .on("ListBackups")
            .edits_request(|it| it["BackupType"] = json!("ALL")),
        mutant("an-expired-backup-has-another-error", "")
            .remaps_error("BackupNotFoundException", "ResourceNotFoundException"),
        mutant("exports-are-not-implemented", "")
            .on(EXPORT)
            .rejects("UnknownOperationException"),
    ]
}

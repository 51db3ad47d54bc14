//! Mutants for the checker and the simulation's workload. Most are wrong by only a little, or only after weeks.
//!
//! Saved plans name their mutant, so the names of [`planted`] have to stay.

mod backups;

use crate::catalogue::lifecycle::limit_per_second;
use crate::catalogue::recovery::{EARLIEST_TIME_POINTER, LATEST_TIME_POINTER};
use crate::prelude::*;

/// The mutants of the catalogue that the simulation has to catch too, each with the clause that it cites for them.
const OF_THE_CATALOGUE: [(&str, &str); 8] = [
    ("backup-deletion-ignored", "BACKUP-DELETE-002"),
    ("system-backup-without-recovery", "SYSTEM-BACKUP-009"),
    ("time-outside-the-window-accepted", "PITR-RESTORE-004"),
    ("indexes-not-restored", "RESTORE-017"),
    ("old-images-dropped", "EXPORT-INCR-024"),
    ("import-overlooks-bad-items", "IMPORT-016"),
    ("renewed-item-expires", "TTL-005"),
    ("expiry-outlasts-its-disabling", "TTL-001"),
];

/// The names of the mutants that `simulate --bugs` runs, each with the clause that a finding has to cite.
pub fn planted() -> Vec<(&'static str, &'static str)> {
    let own = mutants().into_iter().map(|it| (it.name, it.clause));
    own.chain(OF_THE_CATALOGUE).collect()
}

pub(crate) fn mutants() -> Vec<Mutant> {
    [backups::mutants(), of_limits(), of_recovery(), of_exports()].concat()
}

fn of_limits() -> Vec<Mutant> {
    vec![
        mutant("rate-limit-off-by-one", "RATE-004")
            .does("ListBackups allows four calls per second instead of five.")
            .on("ListBackups")
            .handles(|model, call| limit_per_second(model, &call, 4)),
        mutant("throttling-outlasts-the-burst", "RATE-006")
            .does("DescribeContinuousBackups is throttled for three seconds once its limit was exceeded.")
            .on("DescribeContinuousBackups")
            .handles(|model, call| {
                if model.recall("throttled until").as_f64() > Some(model.now_s()) {
                    return Reply::error("ThrottlingException", "Rate exceeded");
                }
                let reply = model.forward(&call);
                if reply.is_error("ThrottlingException") {
                    model.remember("throttled until", model.now_s() + 3.0);
                }
                reply
            }),
        mutant("throttled-backup-is-created", "ERRORS-015")
            .does("A CreateBackup above the limit is throttled, but creates the backup.")
            .on("CreateBackup ListBackups")
            .handles_with_state(|throttled: &mut Vec<Call>, model, call| {
                if call.is("ListBackups") {
                    throttled.retain(|creation| !model.forward(creation).is_ok());
                }
                let reply = model.forward(&call);
                if call.is("CreateBackup") && reply.is_error("ThrottlingException") {
                    throttled.push(call);
                }
                reply
            }),
        mutant("finished-restore-counts", "RESTORE-028")
            .does("A restore counts against the quota for an hour, even if it has finished.")
            .on(RESTORE_TO_TIME)
            .handles(|model, call| {
                let place = format!("{:?}", model.caller());
                let hour_ago_s = model.now_s() - 3_600.0;
                let mut starts_s = model.recall(&place).list("");
                starts_s.retain(|start_s| start_s.as_f64() > Some(hour_ago_s));
                if starts_s.len() >= 50 {
                    return Reply::error("LimitExceededException", "Subscriber limit exceeded");
                }
                let reply = model.forward(&call);
                if reply.is_ok() {
                    model.append_remembered(&place, json!(model.now_s()));
                }
                reply
            }),
    ]
}

fn of_recovery() -> Vec<Mutant> {
    vec![
        mutant("window-of-17-days", "PITR-CFG-015")
            .does("The recovery window reaches back 17.5 days at most.")
            .on("DescribeContinuousBackups")
            .edits_response(|model, _, body| {
                if let Some(earliest_s) = body.number(EARLIEST_TIME_POINTER) {
                    let limit_s = model.now_s() - 17.5 * DAY_S;
                    body.put(EARLIEST_TIME_POINTER, earliest_s.max(limit_s));
                }
            }),
        mutant("latest-time-stale", "PITR-CFG-014")
            .does("The latest restorable time is 15 minutes older than it should be.")
            .on("DescribeContinuousBackups")
            .edits_response(|_, _, body| {
                if let Some(earliest_s) = body.number(EARLIEST_TIME_POINTER)
                    && let Some(latest_s) = body.number(LATEST_TIME_POINTER)
                {
                    body.put(LATEST_TIME_POINTER, earliest_s.max(latest_s - 900.0));
                }
            }),
        mutant("recovery-stays-enabled", "PITR-CFG-005")
            .does("Disabling point-in-time recovery is acknowledged and has no effect.")
            .on("UpdateContinuousBackups")
            .when(|_, call| call.sets_pitr_enabled(false))
            .returns(json!({})),
        mutant("restore-20-ms-early", "PITR-RESTORE-011")
            .does("A restore holds the items of 20 milliseconds before the requested time.")
            .on(RESTORE_TO_TIME)
            .handles(|model, call| restore_early(model, &call, 0.02)),
        mutant("restore-a-minute-early", "PITR-RESTORE-011")
            .does("A restore holds the items of a minute before the requested time.")
            .on(RESTORE_TO_TIME)
            .handles(|model, call| restore_early(model, &call, 60.0)),
        mutant("restored-as-infrequent-access", "RESTORED-SETTINGS-013")
            .does("A restored table has the infrequent-access class.")
            .on("DescribeTable")
            .when(|model, call| model.restore_request(call.table_name()).is_object())
            .sets("/Table/TableClassSummary", json!({ "TableClass": "STANDARD_INFREQUENT_ACCESS" })),
        mutant("index-entry-lost", "CONSISTENCY-008")
            .does("An index lacks its last entry.")
            .on("Scan")
            .with_members("IndexName")
            .edits_response(|_, _, body| drop_last(body, "Items")),
        mutant("ancient-item-expires", "TTL-005")
            .does("An item expires although its time is more than five years past.")
            .on("PutItem")
            .handles(|model, call| {
                let (pointer, now_s) = ("/Item/expires_s/N", model.now_s() as i64);
                match call.body.text(pointer).parse::<i64>() {
                    Ok(expires_s) if expires_s < now_s => {
                        model.forward(&call.edited(|body| body.put(pointer, now_s.to_string())))
                    }
                    _ => model.forward(&call),
                }
            }),
    ]
}

/// Restores an earlier time, and reports the requested one.
fn restore_early(model: &mut Model, call: &Call, early_s: f64) -> Reply {
    let Some(requested_s) = call.body.number("/RestoreDateTime") else {
        return model.forward(call);
    };
    let mut reply = model.forward(&call.with("RestoreDateTime", requested_s - early_s));
    let reported = "/TableDescription/RestoreSummary/RestoreDateTime";
    reply.body.put(reported, requested_s);
    reply
}

fn drop_last(body: &mut Value, member: &str) {
    if let Some(Value::Array(entries)) = body.get_mut(member) {
        entries.pop();
    }
}

fn of_exports() -> Vec<Mutant> {
    vec![
        mutant("period-ends-late", "EXPORT-INCR-003")
            .does("An incremental export ends 20 milliseconds late.")
            .on(EXPORT)
            .edits_request(|body| {
                let pointer = "/IncrementalExportSpecification/ExportToTime";
                if let Some(end_s) = body.number(pointer) {
                    body.put(pointer, end_s + 0.02);
                }
            }),
        mutant("export-not-listed", "EXPORT-API-015")
            .does("ListExports omits the last export of each page.")
            .on("ListExports")
            .edits_response(|_, _, body| drop_last(body, "ExportSummaries")),
        mutant("export-fails-with-its-table", "EXPORT-FULL-019")
            .does("An export fails if its table is deleted before it has completed.")
            .on("DescribeExport")
            .edits_response(|model, _, body| {
                let table = body.text("/ExportDescription/TableArn");
                if model.describe_table(table).is_null() {
                    body.put("/ExportDescription/ExportStatus", "FAILED");
                }
            }),
        mutant("record-time-before-the-last-write", "EXPORT-INCR-017")
            .does("The record of an item that was overwritten has the time at which the export's period begins.")
            .edits_export_records(|export, records| {
                let from_s = export.number("/IncrementalExportSpecification/ExportFromTime");
                let from_us = (from_s.unwrap_or_default() * 1e6).round() as i64;
                for record in records.iter_mut().filter(|it| it.get("OldImage").is_some()) {
                    record.put("/Metadata/WriteTimestampMicros/N", from_us.to_string());
                }
            }),
        mutant("export-loses-an-item", "CONSISTENCY-001")
            .does("A full export lacks its first item, and its manifests count only the others.")
            .edits_export_records(|_, records| {
                if records.first().is_some_and(|it| it.get("Item").is_some()) {
                    records.remove(0);
                }
            }),
        mutant("export-turns-numbers-into-strings", "CONSISTENCY-001")
            .does("A full export holds the numbers inside maps and lists as strings.")
            .edits_export_records(|_, records| {
                let attributes = records.iter_mut().flat_map(|it| it.children_mut("/Item"));
                for attribute in attributes.filter(|it| it.get("N").is_none()) {
                    attribute.for_each_object(|value| {
                        if let Some(number) = value["N"].as_str() {
                            *value = json!({ "S": number });
                        }
                    });
                }
            }),
    ]
}

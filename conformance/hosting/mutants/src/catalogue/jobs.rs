//! Mutants for rates, for what jobs leave to their tables, and for where exports go.

use super::lifecycle::limit_per_second;
use crate::prelude::*;

const ITEM_CALLS: &str = "GetItem Scan PutItem UpdateItem DeleteItem";

pub fn mutants() -> Vec<Mutant> {
    let mut mutants = vec![
        mutant("backup-size-stays-zero", "BACKUP-DESCRIBE-013")
            .does("BackupSizeBytes is always 0.")
            .sets_each("BackupSizeBytes", 0),
        mutant("a-hundred-exports-at-most", "RATE-008")
            .does("Only 100 exports can run at once.")
            .on(EXPORT)
            .when(|model, _| limit_is_reached(model, 100))
            .rejects("LimitExceededException"),
        mutant("bucket-owner-is-ignored", "EXPORT-FULL-012")
            .does("Only a table's own account can receive its export.")
            .when(|model, call| {
                call.text("S3BucketOwner") == "111122223333" && model.caller().account != "111122223333"
            })
            .ignores("S3BucketOwner"),
        mutant("exports-stay-in-their-region", "EXPORT-FULL-012")
            .does("A bucket is looked for only in the region of the table.")
            .on(EXPORT)
            .when(|model, _| model.caller().region != "us-east-1")
            .edits_request(|body| body["S3Bucket"] = json!("nowhere")),
        mutant("export-encryption-is-only-echoed", "EXPORT-FULL-027")
            .does("An export reports KMS, but its files have the default encryption.")
            .on("ExportTableToPointInTime DescribeExport")
            .handles(|model, call| {
                let mut reply = model.forward(&call.without("S3SseAlgorithm"));
                if reply.body.text("/ExportDescription/S3Prefix") == "kms" {
                    reply.body.put("/ExportDescription/S3SseAlgorithm", "KMS");
                }
                reply
            }),
    ];
    for (name, clause, operation, calls_max) in [
        ("half-the-rate-of-create-backup", "RATE-001", "CreateBackup", 25),
        ("half-the-rate-of-delete-backup", "RATE-002", "DeleteBackup", 5),
        ("half-the-rate-of-describe-backup", "RATE-003", "DescribeBackup", 5),
        ("half-the-rate-of-list-backups", "RATE-004", "ListBackups", 3),
        ("half-the-rate-of-restores", "RATE-005", RESTORE_FROM_BACKUP, 5),
        ("half-the-rate-of-list-tags", "RATE-015", "ListTagsOfResource", 5),
    ] {
        let builder = mutant(name, clause).does("The operation has about half its documented rate.");
        mutants.push(builder.on(operation).handles(move |model, call| limit_per_second(model, &call, calls_max)));
    }
    for (name, clause, job) in [
        ("backup-uses-capacity", "BACKUP-CREATE-009", "CreateBackup"),
        ("restore-uses-capacity", "RESTORE-031", RESTORE_FROM_BACKUP),
        ("export-uses-capacity", "EXPORT-FULL-011", EXPORT),
    ] {
        let builder = mutant(name, clause).does("A job over megabytes uses up the capacity of a provisioned table.");
        mutants.push(builder.handles(move |model, call| {
            if call.is("PutItem") && call.raw.len() > 100_000 {
                model.remember("is large", true);
            }
            let table = model.describe_table(call.table_name());
            let is_exhausted =
                table["ProvisionedThroughput"]["ReadCapacityUnits"] == 1 && model.recall("is large") == true;
            let error = is_exhausted.then_some("ProvisionedThroughputExceededException");
            reject_after_job(model, &call, job, error)
        }));
    }
    for (name, clause, job) in [
        ("backup-blocks-its-table", "BACKUP-CREATE-009", "CreateBackup"),
        ("restore-blocks-its-source", "RESTORE-031", RESTORE_FROM_BACKUP),
        ("restore-to-a-time-blocks-its-source", "RESTORE-031", RESTORE_TO_TIME),
        ("export-blocks-its-table", "EXPORT-FULL-011", EXPORT),
    ] {
        let builder = mutant(name, clause).does("Writes are throttled while a job reads their table.");
        mutants.push(builder.handles(move |model, call| {
            let error = call.is("UpdateItem").then_some("ThrottlingException");
            reject_after_job(model, &call, job, error)
        }));
    }
    mutants
}

/// Counts a call, and returns whether it is beyond `calls_max`.
fn limit_is_reached(model: &mut Model, calls_max: usize) -> bool {
    model.append_remembered("calls", Value::Null);
    model.recall("calls").list("").len() > calls_max
}

/// Rejects item operations with `error` for five seconds after the operation `job`, which a retry would outlast.
fn reject_after_job(model: &mut Model, call: &Call, job: &str, error: Option<&str>) -> Reply {
    if call.is(job) {
        model.remember("busy until", model.now_s() + 5.0);
    }
    let is_busy = model.recall("busy until").as_f64() > Some(model.now_s());
    match error.filter(|_| is_busy && call.is(ITEM_CALLS)) {
        Some(error) => Reply::error(error, "The table is busy"),
        None => model.forward(call),
    }
}

//! Mutants for CreateBackup and DescribeBackup (clauses `BACKUP-CREATE-*` and `BACKUP-DESCRIBE-*`).

use crate::prelude::*;

pub fn mutants() -> Vec<Mutant> {
    vec![
        mutant("create-backup-rejects-table-arn", "BACKUP-CREATE-001")
            .does("CreateBackup does not take a table's ARN.")
            .on("CreateBackup")
            .when(|_, call| call.table_name().starts_with("arn:"))
            .rejects("TableNotFoundException"),
        mutant("backup-name-is-optional", "BACKUP-CREATE-001")
            .does("CreateBackup makes up a name where none is given.")
            .on("CreateBackup")
            .defaults("BackupName", "unnamed"),
        mutant("create-backup-returns-full-description", "BACKUP-CREATE-002")
            .does("CreateBackup returns the response of DescribeBackup.")
            .on("CreateBackup")
            .edits_response(|model, _, body| {
                let arn = body["BackupDetails"]["BackupArn"].take();
                *body = json!({ "BackupDescription": model.describe_backup(arn) });
            }),
        mutant("create-backup-returns-available", "BACKUP-CREATE-003")
            .does("CreateBackup answers AVAILABLE.")
            .sets("/BackupDetails/BackupStatus", "AVAILABLE"),
        mutant("created-backups-are-active", "BACKUP-CREATE-003")
            .does("CreateBackup answers ACTIVE.")
            .sets("/BackupDetails/BackupStatus", "ACTIVE"),
        mutant("backup-creation-time-is-completion-time", "BACKUP-CREATE-004")
            .does("BackupCreationDateTime is when the backup became AVAILABLE, two minutes later.")
            .edits_response_objects(|object| {
                if let Some(created_s) = object.number("/BackupCreationDateTime") {
                    object["BackupCreationDateTime"] = json!(created_s + 120.0);
                }
            }),
        mutant("creation-time-in-whole-seconds-when-described", "BACKUP-CREATE-004")
            .does("DescribeBackup rounds the creation time down to the second.")
            .edits_response(|_, _, body| {
                let created = "/BackupDescription/BackupDetails/BackupCreationDateTime";
                if let Some(created_s) = body.number(created) {
                    body.put(created, created_s.floor());
                }
            }),
        mutant("backup-ids-without-a-time", "BACKUP-CREATE-005")
            .does("A backup's id does not contain its creation time.")
            // An id starts with the creation time in milliseconds, padded to 14 digits, so with `01`.
            .renames("/backup/01", "/backup/99"),
        mutant("duplicate-backup-name-rejected", "BACKUP-CREATE-006")
            .does("A second backup with the same name is rejected.")
            .on("CreateBackup")
            .when(|model, call| backup_with_same_name(model, call).is_some())
            .rejects("BackupInUseException"),
        mutant("create-backup-is-idempotent", "BACKUP-CREATE-007")
            .does("CreateBackup returns the existing backup with that name.")
            .on("CreateBackup")
            .handles(|model, call| match backup_with_same_name(model, &call) {
                Some(arn) => {
                    let mut details = model.describe_backup(arn)["BackupDetails"].take();
                    details.put("/BackupStatus", "CREATING");
                    Reply::ok(json!({ "BackupDetails": details }))
                }
                None => model.forward(&call),
            }),
        mutant("backups-block-reads", "BACKUP-CREATE-009")
            .does("A table cannot be read while a backup is made.")
            .on("GetItem Query Scan")
            .when(has_backup_in_progress)
            .rejects("ResourceInUseException"),
        mutant("backup-of-missing-table-succeeds", "BACKUP-CREATE-010")
            .does("Backing up a table that does not exist succeeds.")
            .on("CreateBackup")
            .on_error("TableNotFoundException")
            .returns(creating_backup_response()),
        mutant("backup-of-creating-table-succeeds", "BACKUP-CREATE-011")
            .does("CreateBackup succeeds on a table that is CREATING.")
            .on("CreateBackup")
            .while_table("TableName", "CREATING")
            .returns(creating_backup_response()),
        mutant("backup-of-updating-table-rejected", "BACKUP-CREATE-012")
            .does("A table that is UPDATING cannot be backed up.")
            .on("CreateBackup")
            .while_table("TableName", "UPDATING")
            .rejects("TableInUseException"),
        mutant("backup-of-deleting-table-reports-in-use", "BACKUP-CREATE-013")
            .does("Backing up a table that is DELETING is TableInUseException.")
            .on("CreateBackup")
            .while_table("TableName", "DELETING")
            .rejects("TableInUseException"),
        mutant("one-backup-at-a-time", "BACKUP-CREATE-014")
            .does("A backup while another one is made is ResourceInUseException.")
            .on("CreateBackup")
            .when(has_backup_in_progress)
            .rejects("ResourceInUseException"),
        mutant("local-indexes-are-not-recorded", "BACKUP-CREATE-015")
            .does("A backup's description omits local indexes.")
            .hides("/BackupDescription/SourceTableFeatureDetails/LocalSecondaryIndexes"),
        mutant("the-table-class-is-recorded", "BACKUP-CREATE-016")
            .does("A backup reports the table's class.")
            .sets("/BackupDescription/SourceTableFeatureDetails/TableClass", "STANDARD_INFREQUENT_ACCESS"),
        mutant("describe-backup-omits-source-table", "BACKUP-DESCRIBE-001")
            .does("DescribeBackup omits SourceTableDetails.")
            .on("DescribeBackup")
            .hides("/BackupDescription/SourceTableDetails"),
        mutant("no-table-id-in-backups", "BACKUP-DESCRIBE-002")
            .does("A backup does not report its table's id.")
            .hides("/BackupDescription/SourceTableDetails/TableId"),
        mutant("backup-omits-on-demand-throughput", "BACKUP-DESCRIBE-002")
            .does("A backup does not report its table's OnDemandThroughput.")
            .hides("/BackupDescription/SourceTableDetails/OnDemandThroughput"),
        mutant("on-demand-tables-omit-throughput-in-backups", "BACKUP-DESCRIBE-003")
            .does("A backup of an on-demand table has no ProvisionedThroughput.")
            .edits_response_objects(|object| {
                if object["BillingMode"] == "PAY_PER_REQUEST" {
                    object.remove_at("/ProvisionedThroughput");
                }
            }),
        mutant("plain-tables-have-no-feature-details", "BACKUP-DESCRIBE-004")
            .does("A backup of a plain table has no SourceTableFeatureDetails.")
            .edits_response_objects(|object| {
                if object["SourceTableFeatureDetails"] == json!({}) {
                    object.remove_at("/SourceTableFeatureDetails");
                }
            }),
        mutant("backup-lists-disabled-features", "BACKUP-DESCRIBE-004")
            .does("Features that are off are listed too.")
            .sets_if_missing(
                "/BackupDescription/SourceTableFeatureDetails/StreamDescription",
                json!({ "StreamEnabled": false }),
            ),
        mutant("indexes-in-backups-are-active", "BACKUP-DESCRIBE-005")
            .does("Indexes in a backup carry an IndexStatus.")
            .on("DescribeBackup DeleteBackup")
            .edits_response_objects(|object| {
                if object.get("IndexName").is_some() {
                    object["IndexStatus"] = json!("ACTIVE");
                }
            }),
        mutant("time-to-live-is-not-recorded", "BACKUP-DESCRIBE-006")
            .does("A backup's description omits time to live.")
            .hides("/BackupDescription/SourceTableFeatureDetails/TimeToLiveDescription"),
        mutant("backup-reports-current-capacity", "BACKUP-DESCRIBE-007")
            .does("A backup reports its table's capacity as it is now.")
            .on("DescribeBackup")
            .edits_response(|model, _, body| {
                use_current_value(model, body, "ProvisionedThroughput");
                let decreases = "ProvisionedThroughput/NumberOfDecreasesToday";
                body.remove_at(&format!("/BackupDescription/SourceTableDetails/{decreases}"));
            }),
        mutant("unknown-sizes-are-minus-one", "BACKUP-DESCRIBE-008")
            .does("A size that was never measured is -1.")
            .sets_each("BackupSizeBytes", -1),
        mutant("backup-reports-current-table-id", "BACKUP-DESCRIBE-009")
            .does("A backup reports the id of the table that has the name now.")
            .on("DescribeBackup")
            .edits_response(|model, _, body| use_current_value(model, body, "TableId")),
        mutant("describe-backup-fails-after-table-deletion", "BACKUP-DESCRIBE-010")
            .does("A backup cannot be described once its table is gone.")
            .on("DescribeBackup")
            .when(|model, call| {
                let backup = model.describe_backup(call.backup_arn());
                !backup.is_null() && live_source_table(model, &backup).is_null()
            })
            .rejects("TableNotFoundException"),
        mutant("backups-visible-in-every-region", "BACKUP-DESCRIBE-011")
            .does("A backup is described in every region.")
            .on("DescribeBackup")
            .on_error("BackupNotFoundException")
            .handles(|model, call| {
                let arn = call.backup_arn();
                // The fourth field of an ARN is the region.
                model.forward_in_region(arn.split(':').nth(3).unwrap_or_default(), &call)
            }),
        mutant("every-backup-has-an-expiry", "BACKUP-DESCRIBE-012")
            .does("A USER backup reports when it expires.")
            .edits_response_objects(|object| {
                if let Some(created_s) = object.number("/BackupCreationDateTime") {
                    object["BackupExpiryDateTime"] = json!(created_s + 35.0 * 86_400.0);
                }
            }),
    ]
}

/// A minimal successful response to CreateBackup.
pub fn creating_backup_response() -> Value {
    json!({ "BackupDetails": { "BackupStatus": "CREATING", "BackupType": "USER" } })
}

/// The ARN of an existing backup with the requested name.
fn backup_with_same_name(model: &mut Model, call: &Call) -> Option<Value> {
    let mut backups = model.backups(call.table_name()).into_iter();
    let existing = backups.find(|backup| backup["BackupName"] == call.body["BackupName"]);
    Some(existing?["BackupArn"].clone())
}

/// Whether a backup of the call's table is CREATING.
fn has_backup_in_progress(model: &mut Model, call: &Call) -> bool {
    let mut backups = model.backups(call.table_name()).into_iter();
    backups.any(|backup| backup["BackupStatus"] == "CREATING")
}

/// The current description of the table that has the name of the backup's source table, or null.
fn live_source_table(model: &mut Model, backup: &Value) -> Value {
    model.describe_table(backup["SourceTableDetails"]["TableName"].clone())
}

/// In a DescribeBackup response, replaces a member of `SourceTableDetails` by the source table's current value, if a
/// table of that name exists.
fn use_current_value(model: &mut Model, body: &mut Value, member: &str) {
    let live_table = live_source_table(model, &body["BackupDescription"]);
    if let Some(reported) = live_table.get(member) {
        let pointer = format!("/BackupDescription/SourceTableDetails/{member}");
        body.put(&pointer, reported.clone());
    }
}

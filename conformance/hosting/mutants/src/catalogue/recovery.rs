//! Mutants for the configuration of point-in-time recovery and the validation of its restores (clauses `PITR-CFG-*` and
//! `PITR-RESTORE-*`).

use super::content::fresh_backup;
use crate::prelude::*;

/// The JSON pointer to the description of point-in-time recovery.
pub const PITR_POINTER: &str = "/ContinuousBackupsDescription/PointInTimeRecoveryDescription";
/// The JSON pointer to the start of the recovery window.
pub const EARLIEST_TIME_POINTER: &str =
    "/ContinuousBackupsDescription/PointInTimeRecoveryDescription/EarliestRestorableDateTime";
/// The JSON pointer to the end of the recovery window.
pub const LATEST_TIME_POINTER: &str =
    "/ContinuousBackupsDescription/PointInTimeRecoveryDescription/LatestRestorableDateTime";

pub fn mutants() -> Vec<Mutant> {
    vec![
        mutant("window-reported-while-pitr-disabled", "PITR-CFG-003")
            .does("The window and the period are reported although recovery is off.")
            .edits_response(|model, _, body| {
                let now_s = model.now_s();
                if let Some(recovery) = body.pointer_mut(PITR_POINTER)
                    && recovery["PointInTimeRecoveryStatus"] == "DISABLED"
                {
                    recovery["EarliestRestorableDateTime"] = json!(now_s);
                    recovery["LatestRestorableDateTime"] = json!(now_s);
                    recovery["RecoveryPeriodInDays"] = json!(35);
                }
            }),
        mutant("continuous-backups-status-mirrors-pitr", "PITR-CFG-002")
            .does("ContinuousBackupsStatus mirrors PointInTimeRecoveryStatus.")
            .edits_response_objects(|object| {
                let status = object.pointer("/PointInTimeRecoveryDescription/PointInTimeRecoveryStatus");
                if let Some(status) = status {
                    object["ContinuousBackupsStatus"] = status.clone();
                }
            }),
        mutant("window-kept-after-pitr-re-enabled", "PITR-CFG-008")
            .does("Switching recovery off and on again keeps the window.")
            .edits_response(|model, call, body| freeze_value(model, call, body, EARLIEST_TIME_POINTER)),
        mutant("recovery-period-defaults-to-seven-days", "PITR-CFG-009")
            .does("The recovery period defaults to seven days instead of 35.")
            .when(|_, call| call.sets_pitr_enabled(true))
            .defaults("PointInTimeRecoverySpecification/RecoveryPeriodInDays", 7),
        mutant("period-accepted-when-disabling-pitr", "PITR-CFG-011")
            .does("A period given while recovery is switched off is ignored.")
            .when(|_, call| call.sets_pitr_enabled(false))
            .edits_request(|body| body.remove_at("/PointInTimeRecoverySpecification/RecoveryPeriodInDays")),
        mutant("latest-restorable-time-never-advances", "PITR-CFG-014")
            .does("LatestRestorableDateTime keeps its first value.")
            .edits_response(|model, call, body| freeze_value(model, call, body, LATEST_TIME_POINTER)),
        mutant("earliest-restorable-time-never-advances", "PITR-CFG-015")
            .does("EarliestRestorableDateTime keeps its first value.")
            .edits_response(|model, call, body| freeze_value(model, call, body, EARLIEST_TIME_POINTER)),
        mutant("restore-time-defaults-to-latest", "PITR-RESTORE-002")
            .does("A restore without a time uses the latest restorable time.")
            .on(RESTORE_TO_TIME)
            .without_members("RestoreDateTime")
            .defaults("UseLatestRestorableTime", true),
        mutant("use-latest-overrides-restore-time", "PITR-RESTORE-002")
            .does("RestoreDateTime is ignored if UseLatestRestorableTime is also set.")
            .on(RESTORE_TO_TIME)
            .when(|_, call| call.body["UseLatestRestorableTime"] == true)
            .ignores("RestoreDateTime"),
        mutant("pitr-restore-copies-live-table", "PITR-RESTORE-011")
            .does("A point-in-time restore copies the table's current state.")
            .on(RESTORE_TO_TIME)
            .handles(restore_from_current_state),
        mutant("latest-time-restore-copies-live-table", "PITR-RESTORE-008")
            .does("A restore to the latest time copies the table as it is now.")
            .on(RESTORE_TO_TIME)
            .handles(restore_from_current_state),
        mutant("time-outside-the-window-accepted", "PITR-RESTORE-004")
            .does("A time outside the window is replaced by the latest restorable time.")
            .on(RESTORE_TO_TIME)
            .on_error("InvalidRestoreTimeException")
            .handles(|model, call| model.forward(&with_latest_time(&call))),
        mutant("pitr-restore-succeeds-while-disabled", "PITR-RESTORE-005")
            .does("A point-in-time restore succeeds although recovery is disabled.")
            .on(RESTORE_TO_TIME)
            .on_error("PointInTimeRecoveryUnavailableException")
            .handles(restore_from_current_state),
        mutant("pitr-summary-has-backup-arn", "PITR-RESTORE-012")
            .does("The RestoreSummary of a point-in-time restore has a SourceBackupArn.")
            .on(RESTORE_TO_TIME)
            .edits_response_objects(|object| {
                if let Some(source) = object["SourceTableArn"].as_str() {
                    let backup = format!("{source}/backup/01489602797149-73d8d5bc");
                    object["SourceBackupArn"] = json!(backup);
                }
            }),
        mutant("missing-source-reports-resource-not-found", "PITR-RESTORE-018")
            .does("A missing source is ResourceNotFoundException.")
            .on(RESTORE_TO_TIME)
            .remaps_error("TableNotFoundException", "ResourceNotFoundException"),
        mutant("recovery-off-is-a-validation-error", "ERRORS-008")
            .does("A source whose recovery is off is rejected with ValidationException.")
            .remaps_error("PointInTimeRecoveryUnavailableException", "ValidationException"),
        mutant("invalid-restore-time-omits-bounds", "ERRORS-009")
            .does("InvalidRestoreTimeException does not report the bounds.")
            .on_error("InvalidRestoreTimeException")
            .rejects("InvalidRestoreTimeException"),
        mutant("restores-never-end", "RESTORE-029")
            .does("A restored table is described as CREATING for ever.")
            .when(|model, call| !model.restore_request(call.table_name()).is_null())
            .sets("/Table/TableStatus", "CREATING"),
        mutant("source-name-overrides-source-arn", "PITR-RESTORE-001")
            .does("SourceTableArn is ignored if SourceTableName is also given.")
            .on(RESTORE_TO_TIME)
            .with_members("SourceTableName")
            .ignores("SourceTableArn"),
        mutant("use-latest-false-is-rejected", "PITR-RESTORE-003")
            .does("UseLatestRestorableTime=false beside a time is rejected.")
            .on(RESTORE_TO_TIME)
            .with_members("RestoreDateTime")
            .when(|_, call| call.body["UseLatestRestorableTime"] == false)
            .rejects("ValidationException"),
        mutant("the-target-is-checked-first", "PITR-RESTORE-006")
            .does("An existing target is reported before anything else.")
            .on(RESTORE_TO_TIME)
            .while_table("TargetTableName", "ACTIVE")
            .rejects("TableAlreadyExistsException"),
        mutant("restore-onto-source-accepted", "PITR-RESTORE-007")
            .does("A restore onto its own source is accepted.")
            .on(RESTORE_TO_TIME)
            .when(|_, call| call.text("SourceTableName") == call.text("TargetTableName"))
            .on_error(ANY_ERROR)
            .returns(accepted_restore()),
        mutant("latest-time-rejected-for-five-minutes", "PITR-RESTORE-009")
            .does("In the first five minutes there is no latest time to restore to.")
            .on(RESTORE_TO_TIME)
            .when(|_, call| call.body["UseLatestRestorableTime"] == true)
            .when(|model, call| {
                let recovery = model.recovery_description(call.text("SourceTableName"));
                let start_s = recovery.number("/EarliestRestorableDateTime");
                start_s.is_some_and(|start_s| model.now_s() - start_s < 300.0)
            })
            .rejects("InvalidRestoreTimeException"),
        mutant("pitr-restore-ignores-overrides", "PITR-RESTORE-014")
            .does("A point-in-time restore ignores its overrides.")
            .on(RESTORE_TO_TIME)
            .ignores(
                "BillingModeOverride GlobalSecondaryIndexOverride LocalSecondaryIndexOverride \
                 OnDemandThroughputOverride ProvisionedThroughputOverride SSESpecificationOverride",
            ),
        mutant("warm-throughput-is-ignored", "PITR-RESTORE-015")
            .does("WarmThroughput in an index override is ignored.")
            .edits_request(|body| {
                for index in body.children_mut("/GlobalSecondaryIndexOverride") {
                    index.remove_at("/WarmThroughput");
                }
            }),
        mutant("cross-region-pitr-needs-no-sse-override", "PITR-RESTORE-016")
            .does("A restore from another region needs no encryption override.")
            .on(RESTORE_TO_TIME)
            .on_error("sseSpecificationOverride")
            .defaults("SSESpecificationOverride", json!({ "Enabled": false })),
        mutant("deleting-source-reports-in-use", "PITR-RESTORE-017")
            .does("A source that is DELETING is rejected as in use.")
            .on(RESTORE_TO_TIME)
            .while_table("SourceTableName", "DELETING")
            .rejects("ResourceInUseException"),
        mutant("malformed-sources-are-not-found", "PITR-RESTORE-019")
            .does("A malformed SourceTableArn is reported as a missing table.")
            .on(RESTORE_TO_TIME)
            .with_members("SourceTableArn")
            .remaps_error("ValidationException", "TableNotFoundException"),
        mutant("one-restore-of-a-source-at-a-time", "PITR-RESTORE-020")
            .does("While a restore runs its source cannot be restored again.")
            .on(RESTORE_TO_TIME)
            .when(|model, call| {
                model.has_running_restore(|request, _| request["SourceTableName"] == call.text("SourceTableName"))
            })
            .rejects("LimitExceededException"),
        mutant("restore-time-truncated-to-seconds", "PITR-RESTORE-024")
            .does("RestoreDateTime is truncated to the second before validation.")
            .edits_request(|body| {
                if let Some(time_s) = body["RestoreDateTime"].as_f64() {
                    body["RestoreDateTime"] = json!(time_s.floor());
                }
            }),
        mutant("missing-source-reports-source-table-not-found", "ERRORS-024")
            .does("A missing source is SourceTableNotFoundException.")
            .on(RESTORE_TO_TIME)
            .remaps_error("TableNotFoundException", "SourceTableNotFoundException"),
        mutant("pitr-restore-of-deleted-table-accepted", "SURVIVAL-007")
            .does("A point-in-time restore of a deleted table is accepted.")
            .on(RESTORE_TO_TIME)
            .on_error("TableNotFoundException")
            .returns(accepted_restore()),
    ]
}

/// Replaces the response member at `pointer` by the first value that was reported there for the call's table.
pub fn freeze_value(model: &mut Model, call: &Call, body: &mut Value, pointer: &str) {
    if let Some(reported) = body.pointer(pointer).cloned() {
        body.put(pointer, model.remember_first(call.table_name(), reported));
    }
}

/// The restore request, changed to ask for the latest restorable time.
pub fn with_latest_time(call: &Call) -> Call {
    call.without("RestoreDateTime").with("UseLatestRestorableTime", true)
}

/// Implements a point-in-time restore with a backup of the current state.
fn restore_from_current_state(model: &mut Model, call: Call) -> Reply {
    let table = [call.text("SourceTableName"), call.text("SourceTableArn")].concat();
    let has_time = call.has("RestoreDateTime") || call.has("UseLatestRestorableTime");
    let Some(backup_arn) = has_time.then(|| fresh_backup(model, &table)).flatten() else {
        return model.forward(&call);
    };
    let backup_restore = call
        .without("SourceTableName SourceTableArn RestoreDateTime UseLatestRestorableTime")
        .with("BackupArn", backup_arn);
    let mut reply = model.call("RestoreTableFromBackup", backup_restore.body);
    reply.body.remove_at("/TableDescription/RestoreSummary/SourceBackupArn");
    reply
}

/// A minimal successful response to a restore.
fn accepted_restore() -> Value {
    json!({ "TableDescription": { "TableStatus": "CREATING" } })
}

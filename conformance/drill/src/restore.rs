//! Restores the table into a copy, and measures how long that takes.

use lookback_command::CommandError;
use serde_json::{Value, json};

use crate::drill::Drill;
use crate::json::{JsonPointerExt, seconds, with_member};
use crate::report::{Check, Report, Status, duration};
use crate::service::require_success;

/// DescribeTable may briefly fail to find a new table (TABLE-002). A copy that is missing this long after the restore request
/// counts as gone.
const VISIBILITY_DELAY_S_MAX: f64 = 120.0;

/// Requests the restore, and returns the time of the request, in seconds since the Unix epoch.
pub async fn start(drill: &Drill) -> Result<f64, CommandError> {
    let plan = &drill.plan;
    let (operation, mut request) = match plan.backup_arn() {
        Some(arn) => ("RestoreTableFromBackup", json!({ "BackupArn": arn })),
        None => (
            "RestoreTableToPointInTime",
            json!({ "SourceTableName": plan.table, "RestoreDateTime": seconds(plan.instant_us) }),
        ),
    };
    if plan.restores_as_on_demand() {
        request = with_member(request, "BillingModeOverride", "PAY_PER_REQUEST");
    }
    let started_s = plan.service.now().await?;
    // `plan.name()` is the name of the copy.
    let answer = drill
        .create_resource(
            operation,
            with_member(request, "TargetTableName", plan.name()),
        )
        .await?;
    if !answer.is_ok() {
        // The copy's name is unique. If the table exists despite the error, an earlier attempt succeeded and its response was
        // lost.
        plan.service.wait(crate::cleanup::VISIBILITY_DELAY).await?;
        if plan.service.table(plan.name()).await?.is_none() {
            require_success(operation, answer)?;
        }
    }
    Ok(started_s)
}

/// Whether a table or one of its indexes is still being built.
pub fn is_building(table: &Value) -> bool {
    let is_index_building = |index: &Value| {
        index.text("/IndexStatus") == "CREATING" || index.at("/Backfilling") == true
    };
    matches!(table.text("/TableStatus"), "CREATING" | "UPDATING")
        || table
            .list("/GlobalSecondaryIndexes")
            .iter()
            .any(is_index_building)
}

/// Waits until the copy and its indexes are ready, adds the timings to `report`, and returns the copy's description.
pub async fn wait(
    drill: &Drill,
    started_s: f64,
    report: &mut Report,
) -> Result<Value, CommandError> {
    let (service, times, mut elapsed_s) = (&drill.plan.service, &mut report.times, 0.0);
    let copy = service
        .poll("the restore", async || {
            let copy = service.table(&service.copy_name).await?;
            elapsed_s = service.now().await? - started_s;
            match &copy {
                None if elapsed_s > VISIBILITY_DELAY_S_MAX => {
                    return Err(CommandError(
                        "the copy has disappeared: the restore failed, or the copy was deleted"
                            .to_owned(),
                    ));
                }
                Some(copy) if copy.text("/TableStatus") == "ACTIVE" && times.active_s.is_none() => {
                    times.active_s = Some(elapsed_s);
                    drill.progress.set("waiting for the indexes");
                }
                _ => {}
            }
            Ok(copy.filter(|copy| times.active_s.is_some() && !is_building(copy)))
        })
        .await;
    times.indexes_ready_s = copy.is_ok().then_some(elapsed_s);
    let timing = match (times.active_s, &copy) {
        (Some(active_s), Ok(_)) => format!(
            "ACTIVE after {}, with all indexes after {}",
            duration(active_s),
            duration(elapsed_s)
        ),
        _ => format!("not ready after {}", duration(elapsed_s)),
    };
    let (status, detail) = match drill
        .plan
        .options
        .restore_time_max
        .map(|limit| limit.as_secs_f64())
    {
        Some(limit_s) if elapsed_s > limit_s => (
            Status::Failed,
            format!("{timing}: more than the limit of {}", duration(limit_s)),
        ),
        _ if copy.is_err() => (Status::Unproved, timing),
        Some(limit_s) => (
            Status::Passed,
            format!("{timing}: within the limit of {}", duration(limit_s)),
        ),
        None => (Status::Passed, timing),
    };
    report.checks.push(Check::new("time", status, detail));
    copy
}

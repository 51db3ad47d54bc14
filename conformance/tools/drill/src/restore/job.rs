//! Starts the job of AWS Backup that restores a recovery point into the copy.

use lookback_command::CommandError;
use serde_json::json;

use crate::json::{JsonPointerExt, with_member};
use crate::plan::{Plan, Point};

const START: &str = "StartRestoreJob";

/// Starts the job, or learns the id of the one that an earlier invocation has asked for.
pub async fn start(plan: &Plan, point: &Point) -> Result<(), CommandError> {
    let (service, role) = (&plan.copy_service, point.restore_role(&plan.options)?);
    let metadata = plan.copy_key().map_or(json!({}), |key| key.metadata());
    let request = json!({
        "RecoveryPointArn": plan.backup_arn(),
        "ResourceType": "DynamoDB",
        "IamRoleArn": role,
        "Metadata": with_member(metadata, "targetTableName", plan.name()),
    });
    let attempt = async || {
        if !plan.checkpoint.get().has_unknown_job() {
            if super::is_earlier_copy_deleting(plan).await? {
                return Ok(None);
            }
            let requested_s = service.now().await?;
            plan.checkpoint.save(|state| state.timing.requested_s = requested_s)?;
        }
        // The time is saved before the request, so that its repetition has the same token and starts no second job.
        let token = format!("{}-{}", plan.name(), (plan.checkpoint.get().timing.requested_s * 1e3).round());
        let request = with_member(request.clone(), "IdempotencyToken", token);
        super::restore_response(plan, START, service.send(START, &request).await)
    };
    let started = service.poll("the account's quota to allow the restore job", attempt).await?;
    let id = started.text("/RestoreJobId").to_owned();
    plan.checkpoint.save(|state| state.job = Some(id))
}

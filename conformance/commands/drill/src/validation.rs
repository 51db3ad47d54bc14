//! Reports the verdict on the table of a restore job to AWS Backup. The first result of a job is final.

use lookback_command::CommandError;
use serde_json::json;

use crate::jobs;
use crate::json::JsonPointerExt;
use crate::record::{Check, Report, Status};
use crate::service::{Service, require_success};

const PUT: &str = "PutRestoreValidationResult";

/// Sends the result, and says how that went. `None` for a verdict that is no result.
pub async fn send(service: &Service, job: &str, report: &Report) -> Option<Check> {
    let result = match report.verdict() {
        Status::Passed if report.shard.is_none() => "SUCCESSFUL",
        Status::Failed => "FAILED",
        _ => return None,
    };
    let (status, detail) = match put(service, job, result, &report.headline()).await {
        Ok(()) => (
            Status::Passed,
            format!("AWS Backup has the result {result} for the job {job}"),
        ),
        Err(error) => (
            Status::Error,
            format!("AWS Backup has not taken the result {result}: {error}"),
        ),
    };
    Some(Check::new("validation", status, detail))
}

async fn put(
    service: &Service,
    job: &str,
    result: &str,
    message: &str,
) -> Result<(), CommandError> {
    let request = json!({
        "RestoreJobId": job, "ValidationStatus": result, "ValidationStatusMessage": format!("lookback drill: {message}"),
    });
    let answer = service.send_unchecked(PUT, &request).await?;
    // A second result may be rejected or ignored, and may be this one's retry. Only the job shows which result counts.
    let described = jobs::describe(service, job).await?.unwrap_or_default();
    match described.text("/ValidationStatus") {
        recorded if recorded == result => Ok(()),
        "" | "VALIDATING" => require_success(PUT, answer).map(drop),
        recorded => Err(CommandError(format!(
            "the job {job} already has the result {recorded}, which is final"
        ))),
    }
}

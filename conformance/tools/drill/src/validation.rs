//! Implements `--send-validation`: reports the drill's verdict to AWS Backup as the validation result of a restore job.
//! The first result that a job gets is final.

use lookback_command::CommandError;
use serde_json::json;

use crate::jobs;
use crate::json::JsonPointerExt;
use crate::record::{Check, Report, Status};
use crate::service::{Service, require_success};

const PUT: &str = "PutRestoreValidationResult";

/// Sends the result, and returns the `validation` check. Sends nothing and returns `None` unless the drill has failed,
/// or has passed for all keys rather than one shard.
pub async fn send(service: &Service, job: &str, report: &Report) -> Option<Check> {
    let result = match report.verdict() {
        Status::Passed if report.shard.is_none() => "SUCCESSFUL",
        Status::Failed => "FAILED",
        _ => return None,
    };
    let sent = put(service, job, result, &report.headline()).await;
    let status = sent.as_ref().map_or(Status::Error, |_| Status::Passed);
    let detail = match sent {
        Ok(false) => format!("AWS Backup has accepted the result {result}, but the job {job} does not show it yet"),
        Ok(true) => format!("AWS Backup has the result {result} for the job {job}"),
        Err(error) => format!("AWS Backup has not confirmed the result {result}: {error}"),
    };
    Some(Check::new("validation", status, detail))
}

/// Returns whether the job shows the result.
async fn put(service: &Service, job: &str, result: &str, message: &str) -> Result<bool, CommandError> {
    let request = json!({
        "RestoreJobId": job, "ValidationStatus": result, "ValidationStatusMessage": format!("lookback drill: {message}"),
    });
    let answer = service.send_unchecked(PUT, &request).await;
    // A second result may be rejected or ignored, and may just be a retry of this request. So only the job's
    // description shows which result counts.
    let described = jobs::describe(service, job).await?.unwrap_or_default();
    match described.text("/ValidationStatus") {
        recorded if recorded == result => Ok(true),
        "" | "VALIDATING" => require_success(PUT, answer?).map(|_| false),
        recorded => Err(CommandError(format!("the job {job} already has the result {recorded}, which is final"))),
    }
}

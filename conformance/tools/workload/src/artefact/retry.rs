//! Sends and records admin requests, such as CreateBackup. Decides which failures are retried and which are violations.

use std::time::Duration;

use lookback_client::Answer;
use lookback_protocol::wire::Request;

use super::{AdminClient, AdminError, Cause, require_success};
use crate::lacks::{INCREMENTAL_EXPORTS, ION};

const ATTEMPTS_MAX: u32 = 10;
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Temporary errors: a new table cannot be backed up for a few seconds (BACKUP-CREATE-011), and restores have quotas.
const TRANSIENT_ERRORS: [&str; 3] =
    ["ContinuousBackupsUnavailableException", "LimitExceededException", "BackupInUseException"];
/// Errors that, on a retry, indicate that an earlier attempt took effect.
const ALREADY_APPLIED_ERRORS: [&str; 4] =
    ["TableAlreadyExistsException", "TableInUseException", "ResourceInUseException", "ResourceNotFoundException"];
/// Substrings of the names of errors that concern the caller's credentials.
const AUTH_ERROR_SUBSTRINGS: [&str; 4] = ["AccessDenied", "Token", "Signature", "UnrecognizedClient"];

impl AdminClient<'_> {
    /// Sends and records a request, and retries temporary failures for up to [`ATTEMPTS_MAX`] attempts. Returns the id
    /// and the response of the call that succeeded.
    pub(super) async fn with_retries(&self, request: &Request) -> Result<(u64, Answer), AdminError> {
        let operation = request.operation().name();
        // A request is not sent if it needs a capability that `--lacks` declares missing.
        if let Some(name) = self.options.lacks.needed_by(request) {
            return Err(AdminError::Unsupported(name.to_owned()));
        }
        // Only AVAILABLE backups are restored, so a permanent failure of such a restore is a violation.
        let classify_failure = |reason: AdminError| match request {
            Request::RestoreTableFromBackup(_) => AdminError::Violation(
                Cause::new("on-demand-backup", "cannot be restored"),
                format!("an AVAILABLE backup cannot be restored: {reason}"),
            ),
            _ => reason,
        };
        let (mut server_errors, mut may_have_taken_effect) = (0, false);
        let mut last_error = AdminError::Inconclusive(format!("{operation}: no response"));
        for attempt in 0..ATTEMPTS_MAX {
            if attempt > 0 {
                self.check_deadline(operation)?;
                self.pause(RETRY_PAUSE).await;
            }
            self.require_capability(operation)?;
            self.caller.wait_for_restart().await;
            let (id, answer) = self.send(request).await;
            let Some(answer) = answer else {
                may_have_taken_effect = true;
                continue;
            };
            let (status, throttled) = (answer.raw.status, answer.is_throttle());
            last_error = match require_success(operation, answer) {
                Ok(answer) => return Ok((id, answer)),
                Err(AdminError::Unsupported(_)) => {
                    return Err(AdminError::Unsupported(required_capability(request).to_owned()));
                }
                Err(error) => error,
            };
            let is_one_of = |names: &[&str]| names.iter().any(|name| last_error.is_rejection(name));
            if status >= 500 || throttled || is_one_of(&TRANSIENT_ERRORS) {
                may_have_taken_effect |= status >= 500;
                server_errors += u32::from(status == 500);
            } else if may_have_taken_effect && is_one_of(&ALREADY_APPLIED_ERRORS) {
                return Err(AdminError::Skipped(format!(
                    "{operation}: the response to the attempt that took effect was lost"
                )));
            } else if is_one_of(&AUTH_ERROR_SUBSTRINGS) {
                break;
            } else {
                return Err(classify_failure(last_error));
            }
        }
        // HTTP 500 on every attempt counts as a permanent failure.
        Err(if server_errors == ATTEMPTS_MAX { classify_failure(last_error) } else { last_error })
    }
}

/// The capability to report as missing if the target does not implement this request. Incremental and Ion exports have
/// their own names, so that the absence of one does not disable all exports.
fn required_capability(request: &Request) -> &'static str {
    match request {
        Request::ExportTableToPointInTime(input) if input.incremental_export_specification.is_some() => {
            INCREMENTAL_EXPORTS
        }
        Request::ExportTableToPointInTime(input) if input.export_format.is_some() => ION,
        _ => request.operation().name(),
    }
}

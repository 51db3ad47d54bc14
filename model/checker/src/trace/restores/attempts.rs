//! Decides whether the failed attempts to restore one backup are the service's fault.

use serde_json::Value;

use super::{CallSummary, string_at, summarise_call};
use crate::trace::builder::{CompletedCall, Outcome};

/// Substrings of the names of errors that go away if the caller waits or picks another target table name.
const TRANSIENT_ERRORS: [&str; 6] = ["InUse", "AlreadyExists", "Exceeded", "Throttl", "TooMany", "Unavailable"];

/// Substrings of the names of errors about the caller's credentials, permissions or encryption keys, or about an
/// operation that the service does not offer. They say nothing about the backup.
const ACCESS_ERRORS: [&str; 17] = [
    "access",
    "auth",
    "credential",
    "denied",
    "endpoint",
    "expired",
    "forbidden",
    "kms",
    "notimplemented",
    "optin",
    "signature",
    "skew",
    "subscription",
    "supported",
    "token",
    "unknownoperation",
    "unrecognizedclient",
];

/// An occasional internal error is documented and retryable; this many for one request are a failure.
const INTERNAL_ERROR_FAILURE_THRESHOLD: usize = 3;

/// The outcomes of all attempts to restore one backup.
#[derive(Debug, Default)]
pub(super) struct RestoreAttempts {
    pub was_accepted: bool,
    /// Whether an attempt was rejected with an error that is neither transient nor a not-found error.
    pub was_rejected: bool,
    /// Whether an attempt may have started a restore without reporting it.
    may_have_started: bool,
    /// The first rejection that neither the request nor the caller explains, and its error.
    rejection: Option<(CallSummary, String)>,
    /// The target table name of the latest internal errors, and how many there were in a row.
    internal_error_streak: (String, usize),
    /// The attempt at which the internal errors in a row reached the failure threshold, and its error.
    repeated_internal_error: Option<(CallSummary, String)>,
}

impl RestoreAttempts {
    /// Records an attempt that failed or went unanswered. `should_succeed`: the backup existed and the target did not.
    pub fn record_failure(&mut self, completed: &CompletedCall<'_>, input: &Value, should_succeed: bool) {
        let should_succeed = should_succeed && is_valid_without_overrides(input);
        match (completed.outcome, completed.error) {
            (Outcome::Rejected(error, body), _) => {
                // After an internal error, a transient one (such as a name conflict) may mean that the restore did
                // start.
                if TRANSIENT_ERRORS.iter().any(|substring| error.contains(substring)) {
                    self.may_have_started |= self.internal_error_streak.1 > 0;
                } else if !error.ends_with("NotFoundException") {
                    self.was_rejected = true;
                    if should_succeed && !is_unrelated_to_the_backup(error, body.unwrap_or_default()) {
                        self.rejection.get_or_insert((summarise_call(completed), error.to_owned()));
                    }
                }
            }
            (_, Some(error)) if error.starts_with("Internal") || error == "500" => {
                let target = string_at(input, "/TargetTableName").unwrap_or_default();
                if self.internal_error_streak.0 != target {
                    self.may_have_started |= self.internal_error_streak.1 > 0 || !should_succeed;
                    self.internal_error_streak = (target.to_owned(), 0);
                }
                self.internal_error_streak.1 += 1;
                if self.internal_error_streak.1 == INTERNAL_ERROR_FAILURE_THRESHOLD && is_valid_without_overrides(input)
                {
                    self.repeated_internal_error = Some((summarise_call(completed), error.to_owned()));
                }
            }
            _ => self.may_have_started = true,
        }
    }

    /// Stops internal errors from counting as the service's fault, because injected faults can cause any number of
    /// them.
    pub fn excuse_internal_errors(&mut self) {
        self.may_have_started |= self.internal_error_streak.1 > 0;
    }

    /// The attempt that shows that the service cannot restore the backup, and its error.
    pub fn failure(&self) -> Option<&(CallSummary, String)> {
        let failure = self.rejection.as_ref().or(self.repeated_internal_error.as_ref());
        failure.filter(|_| !self.was_accepted && !self.may_have_started)
    }
}

/// Whether the request has only a backup ARN and a valid target table name.
///
/// Overrides can be invalid for a backup in many ways, which the checker does not model.
fn is_valid_without_overrides(input: &Value) -> bool {
    let mut members = input.as_object().into_iter().flatten();
    members.all(|(name, value)| value.is_null() || name == "BackupArn" || name == "TargetTableName")
        && string_at(input, "/TargetTableName").is_some_and(is_valid_table_name)
}

fn is_valid_table_name(name: &str) -> bool {
    (3..=255).contains(&name.len()) && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_.-".contains(&byte))
}

fn is_unrelated_to_the_backup(error: &str, body: &str) -> bool {
    let (error, body) = (error.to_lowercase(), body.to_lowercase());
    let is_bare_status = error.parse::<u16>().is_ok();
    // A history does not record the caller's region, and a cross-region restore needs an override (RESTORE-027).
    is_bare_status
        || ACCESS_ERRORS.iter().any(|substring| error.contains(substring))
        || body.contains("cross-region")
        || body.contains("kms")
}

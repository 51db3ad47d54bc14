//! The errors after which a test repeats a request.

use super::steps::Writer;

use crate::step::Step;

/// The errors by which DynamoDB asks any caller to slow down.
pub const THROTTLES: [&str; 3] = [
    "ThrottlingException",
    "ProvisionedThroughputExceededException",
    "RequestLimitExceeded",
];
/// The errors by which a correct service asks for patience: each with how its operations end, and the call that causes it.
const DELAYS: [(&str, &str, &str); 11] = [
    (
        "ContinuousBackupsUnavailableException",
        "CreateBackup",
        "CreateTable",
    ),
    (
        "ContinuousBackupsUnavailableException",
        "UpdateContinuousBackups",
        "CreateTable",
    ),
    (
        "PointInTimeRecoveryUnavailableException",
        "ToPointInTime",
        "UpdateContinuousBackups",
    ),
    (
        "InvalidRestoreTimeException",
        "RestoreTableToPointInTime",
        "UpdateContinuousBackups",
    ),
    (
        "InvalidExportTimeException",
        "ExportTableToPointInTime",
        "UpdateContinuousBackups",
    ),
    ("LimitExceededException", "agResource", "CreateTable"),
    ("ResourceInUseException", "DeleteTable", "TagResource"),
    ("ResourceInUseException", "DeleteTable", "UntagResource"),
    ("ResourceInUseException", "UpdateTable", "UpdateTable"),
    (
        "TableAlreadyExistsException",
        "RestoreTableFromBackup",
        "DeleteTable",
    ),
    (
        "TableAlreadyExistsException",
        "RestoreTableToPointInTime",
        "DeleteTable",
    ),
];
/// The runner waits these out for so many seconds.
const DELAY_S: f64 = 90.0;
/// For how long `retry` in `helpers.py` repeats a request.
const RETRY_S: f64 = 800.0;

/// Whether a step polls only to get past some errors.
pub fn is_retry(step: &Step) -> bool {
    step.retried_errors().is_some() && step.wants_only_success()
}

impl Writer<'_> {
    /// Notes the errors after which the client repeats this step's request. If it must not, or not for long enough, returns the
    /// seconds for which the step has to poll.
    pub(super) fn note_delays(&mut self, step: &Step) -> Option<f64> {
        let (operation, mut polls_s) = (step.operation()?, None);
        let within_s = step.within_s().filter(|_| !step.marks.timing.is_stuck);
        let within_s = within_s.unwrap_or(DELAY_S);
        let own = step.retried_errors().filter(|_| is_retry(step));
        let usual = DELAYS.iter().filter(|(_, ending, cause)| {
            let calls = self.sequence.iter().filter(|it| it.calls(cause));
            operation.ends_with(ending) && calls.count() > usize::from(operation == *cause)
        });
        let own = own
            .into_iter()
            .flat_map(|it| it.texts())
            .map(|it| (it, true));
        for (error, is_own) in Vec::from_iter(own.chain(usual.map(|it| (it.0, false)))) {
            let is_expected = self.sequence.any(|it| {
                let status = it
                    .expected_once()
                    .and_then(|it| it.status.as_ref()?.number());
                let is_open = it.calls(operation) && (status == Some(400.0) || it.observes());
                it.expects_text(|it| it == error)
                    || (is_open && !error.starts_with("ContinuousBackups"))
            });
            if step.marks.timing.has_short_period && error == "InvalidExportTimeException" {
                continue;
            }
            // The client would repeat the failing call with all its patience.
            let is_barred = is_expected || self.is_under_test(error);
            if !is_barred {
                self.transient_errors.insert(error.to_owned());
            }
            if is_own && (is_barred || within_s > RETRY_S) {
                polls_s = Some(within_s);
            } else if self.is_under_test(error) && self.is_check {
                polls_s.get_or_insert(DELAY_S);
            }
        }
        polls_s
    }
}

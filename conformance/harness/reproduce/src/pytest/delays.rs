//! Decides which transient errors a generated pytest file retries. The `TestWriter`, which generates that file, calls
//! `register_retries` before it writes the request of a step.
//!
//! Normally the test's client retries such an error for every request. For example, CreateBackup may get
//! ContinuousBackupsUnavailableException just after CreateTable. But if the test looks for that very error, the client
//! must pass it on, and only the affected step gets a polling loop.
//!
//! Such errors, the *delays* of a step, have two sources. A *declared* delay is an error that the step itself lists as
//! one to poll past. A *usual* delay follows from the other calls of the sequence, by the table [`DELAYS`].

use lookback_client::Operation::{
    self, CreateBackup, CreateTable, DeleteTable, ExportTableToPointInTime, RestoreTableFromBackup,
    RestoreTableToPointInTime, TagResource, UntagResource, UpdateContinuousBackups, UpdateTable,
};
use lookback_sequence::step::Step;

use super::writer::TestWriter;

/// The errors by which DynamoDB asks any caller to slow down.
pub const THROTTLES: [&str; 3] =
    ["ThrottlingException", "ProvisionedThroughputExceededException", "RequestLimitExceeded"];

/// The error by which DynamoDB says that a new table is not ready for backups yet.
const TABLE_NOT_READY: &str = "ContinuousBackupsUnavailableException";

/// A transient error that a correct service may return while an earlier call is still taking effect.
struct Delay {
    error: &'static str,
    /// The operations that may get it.
    operations: &'static [Operation],
    /// The operations that start the delay. The error is expected only if another step calls one of them.
    started_by: &'static [Operation],
}

const DELAYS: [Delay; 8] = [
    Delay { error: TABLE_NOT_READY, operations: &[CreateBackup, UpdateContinuousBackups], started_by: &[CreateTable] },
    Delay {
        error: "PointInTimeRecoveryUnavailableException",
        operations: &[RestoreTableToPointInTime, ExportTableToPointInTime],
        started_by: &[UpdateContinuousBackups],
    },
    Delay {
        error: "InvalidRestoreTimeException",
        operations: &[RestoreTableToPointInTime],
        started_by: &[UpdateContinuousBackups],
    },
    Delay {
        error: "InvalidExportTimeException",
        operations: &[ExportTableToPointInTime],
        started_by: &[UpdateContinuousBackups],
    },
    Delay { error: "LimitExceededException", operations: &[TagResource, UntagResource], started_by: &[CreateTable] },
    Delay { error: "ResourceInUseException", operations: &[DeleteTable], started_by: &[TagResource, UntagResource] },
    Delay { error: "ResourceInUseException", operations: &[UpdateTable], started_by: &[UpdateTable] },
    Delay {
        error: "TableAlreadyExistsException",
        operations: &[RestoreTableFromBackup, RestoreTableToPointInTime],
        started_by: &[DeleteTable],
    },
];
/// For how long a test repeats a step that has no usable time limit of its own. Lookback's case runner allows the same
/// time for continuous backups and point-in-time recovery to become available.
const RUNNER_RETRY_S: f64 = 90.0;
/// For how long `retry` in `helpers.py` repeats a request.
const CLIENT_RETRY_S: f64 = 800.0;

/// Whether a step is repeated only to get past some errors, and accepts any successful response.
pub fn is_retry(step: &Step) -> bool {
    step.retried_errors().is_some() && step.wants_only_success()
}

impl TestWriter<'_> {
    /// Adds the errors that the test's client should retry for this step to `transient_errors`, which applies to every
    /// request of the test. Returns a timeout in seconds if the step needs its own polling loop, because the client
    /// must not retry an error or would give up too soon.
    pub(super) fn register_retries(&mut self, step: &Step) -> Option<f64> {
        let declared = without_permanent(step, declared_delays(step));
        let usual = without_permanent(step, self.usual_delays(step));
        for &error in declared.iter().chain(&usual) {
            if self.may_client_retry(step, error) {
                self.transient_errors.insert(error.to_owned());
            }
        }
        // If both kinds of delay need a loop, the step's own time limit wins.
        let limit_s = declared_limit_s(step);
        let needs_loop = |error: &&str| limit_s > CLIENT_RETRY_S || !self.may_client_retry(step, error);
        if declared.iter().any(needs_loop) {
            return Some(limit_s);
        }
        // A usual delay is a defect only if it persists. So a step that has failed with one polls, and fails once the
        // loop times out.
        let has_failed_with_delay = step.marks.is_check && usual.iter().any(|it| self.is_under_test(it));
        has_failed_with_delay.then_some(RUNNER_RETRY_S)
    }

    /// The errors of [`DELAYS`] that `step` may get because of the other calls of the sequence.
    fn usual_delays(&self, step: &Step) -> Vec<&'static str> {
        let is_started = |&operation: &Operation| {
            let call_count = self.sequence.select(|it| it.calls(operation)).count();
            // The step's own call does not count.
            call_count > usize::from(step.calls(operation))
        };
        let applies = |it: &&Delay| step.calls_any(it.operations) && it.started_by.iter().any(is_started);
        DELAYS.iter().filter(applies).map(|it| it.error).collect()
    }

    /// Whether `step` may leave the retries of `error` to the test's client, which then retries it on every request of
    /// the test. It must not if `error` is the wrong response that the test reproduces, or if some step may rightly end
    /// with `error`. The client would retry that step until its timeout.
    fn may_client_retry(&self, step: &Step, error: &str) -> bool {
        // The client retries an error whichever request gets it, so a step of any operation counts if it names this
        // error.
        let is_named_by_step = self.sequence.any(|other| other.expects(error));
        if self.is_under_test(error) || is_named_by_step {
            return false;
        }
        // After a DeleteTable, this error would persist. The client would retry it for minutes in each round of a
        // polling loop.
        if error == "TableNotFoundException" && self.sequence.any(|it| it.calls(DeleteTable)) {
            return false;
        }
        // Even a step that accepts any error is not looking for this one.
        if error == TABLE_NOT_READY {
            return true;
        }
        // A step that accepts any error does not say which ones it may get. It is assumed to get this one only if it
        // calls the same operation as `step`. So an invalid PutItem does not keep the client from retrying the errors
        // of a restore.
        let may_end_with_any_error =
            self.sequence.any(|other| other.operation() == step.operation() && allows_any_error(other));
        !may_end_with_any_error
    }
}

/// The errors that a step lists as those to poll past. Empty if it polls for more than success, such as a certain
/// status of a job.
fn declared_delays(step: &Step) -> Vec<&str> {
    match step.retried_errors() {
        Some(errors) if is_retry(step) => errors.texts().collect(),
        _ => Vec::new(),
    }
}

/// For how long a step is repeated while it gets one of its [`declared_delays`].
fn declared_limit_s(step: &Step) -> f64 {
    // A restore or an export has a long limit in order to poll until its time is restorable. If the service's
    // LatestRestorableDateTime is stuck, the test has already slept for the longest valid lag before this step, so the
    // short limit is enough.
    let has_waited_for_lag = step.marks.timing.is_stuck;
    match step.within_s() {
        Some(limit_s) if !has_waited_for_lag => limit_s,
        _ => RUNNER_RETRY_S,
    }
}

/// The `errors` without the one that no retry of `step` can get past.
///
/// A generated test shortens its waits by default. If `timing::mark` has set `has_short_period`, the step is an
/// incremental export whose period may then be less than DynamoDB's minimum of 15 minutes. A correct service always
/// rejects that with InvalidExportTimeException. The helper `export_period`, which sends such an export, has to see the
/// error in order to skip the test.
fn without_permanent<'e>(step: &Step, mut errors: Vec<&'e str>) -> Vec<&'e str> {
    if step.marks.timing.has_short_period {
        errors.retain(|error| *error != "InvalidExportTimeException");
    }
    errors
}

/// Whether a step accepts every response with HTTP 400, or every response at all.
fn allows_any_error(step: &Step) -> bool {
    let status = step.expected_once().and_then(|it| it.status.as_ref()?.number());
    status == Some(400.0) || step.accepts_any_response()
}

//! Decides which transient errors a generated test retries. The `Writer` asks before it writes a request.
//!
//! Normally the test's client retries such an error for every request. Where that would hide an error that the test looks for, only the
//! affected step gets a polling loop.
//!
//! The *check* is the step that fails, which is the last step of a shrunk case.

use lookback_protocol::wire::Operation::{
    self, CreateBackup, CreateTable, DeleteTable, ExportTableToPointInTime, RestoreTableFromBackup,
    RestoreTableToPointInTime, TagResource, UntagResource, UpdateContinuousBackups, UpdateTable,
};

use super::writer::Writer;
use crate::step::Step;

/// The errors by which DynamoDB asks any caller to slow down.
pub const THROTTLES: [&str; 3] = [
    "ThrottlingException",
    "ProvisionedThroughputExceededException",
    "RequestLimitExceeded",
];
/// A transient error that a correct service may return while an earlier call is still taking effect.
struct Delay {
    error: &'static str,
    /// The operations that may get it.
    operations: &'static [Operation],
    /// It is possible only after another call of one of these.
    causes: &'static [Operation],
}

const DELAYS: [Delay; 8] = [
    Delay {
        error: "ContinuousBackupsUnavailableException",
        operations: &[CreateBackup, UpdateContinuousBackups],
        causes: &[CreateTable],
    },
    Delay {
        error: "PointInTimeRecoveryUnavailableException",
        operations: &[RestoreTableToPointInTime, ExportTableToPointInTime],
        causes: &[UpdateContinuousBackups],
    },
    Delay {
        error: "InvalidRestoreTimeException",
        operations: &[RestoreTableToPointInTime],
        causes: &[UpdateContinuousBackups],
    },
    Delay {
        error: "InvalidExportTimeException",
        operations: &[ExportTableToPointInTime],
        causes: &[UpdateContinuousBackups],
    },
    Delay {
        error: "LimitExceededException",
        operations: &[TagResource, UntagResource],
        causes: &[CreateTable],
    },
    Delay {
        error: "ResourceInUseException",
        operations: &[DeleteTable],
        causes: &[TagResource, UntagResource],
    },
    Delay {
        error: "ResourceInUseException",
        operations: &[UpdateTable],
        causes: &[UpdateTable],
    },
    Delay {
        error: "TableAlreadyExistsException",
        operations: &[RestoreTableFromBackup, RestoreTableToPointInTime],
        causes: &[DeleteTable],
    },
];
/// How long the case runner retries such an error.
const DELAY_S: f64 = 90.0;
/// For how long `retry` in `helpers.py` repeats a request.
const RETRY_S: f64 = 800.0;

/// Whether a step polls only to get past some errors.
pub fn is_retry(step: &Step) -> bool {
    step.retried_errors().is_some() && step.wants_only_success()
}

impl Writer<'_> {
    /// Registers the errors that the client should retry for this step. Returns a timeout in seconds if the step needs its own polling
    /// loop, because the client must not retry an error or would give up too soon.
    pub(super) fn note_delays(&mut self, step: &Step) -> Option<f64> {
        let within_s = match step.within_s() {
            Some(limit_s) if !step.marks.timing.is_stuck => limit_s,
            _ => DELAY_S,
        };
        // Retrying does not help if the export period is too short. The helper `export_period` skips the test instead.
        let may_pass = |error: &&str| {
            !(step.marks.timing.has_short_period && *error == "InvalidExportTimeException")
        };
        let mut polls_s = None;
        for error in retried_errors(step).into_iter().filter(may_pass) {
            let is_left_to_client = self.leave_to_client(step, error);
            if !is_left_to_client || within_s > RETRY_S {
                polls_s = Some(within_s);
            }
        }
        for error in self.usual_delays(step).into_iter().filter(may_pass) {
            self.leave_to_client(step, error);
            if step.marks.is_check && self.is_under_test(error) {
                polls_s.get_or_insert(DELAY_S);
            }
        }
        polls_s
    }

    /// The errors that other calls of the sequence may cause in a step.
    fn usual_delays(&self, step: &Step) -> Vec<&'static str> {
        let is_called_by_other_step = |cause: &Operation| {
            let call_count = self.sequence.select(|it| it.calls(*cause)).count();
            call_count > usize::from(step.calls(*cause))
        };
        let possible = DELAYS.iter().filter(|delay| {
            step.calls_any(delay.operations) && delay.causes.iter().any(is_called_by_other_step)
        });
        possible.map(|delay| delay.error).collect()
    }

    /// Makes the client retry `error` on every request, and returns true. Returns false instead if the test expects that error or is
    /// about it, because the client would then retry that call until its timeout.
    fn leave_to_client(&mut self, step: &Step, error: &str) -> bool {
        let is_expected = self.sequence.any(|other| {
            let takes_any_error = other.operation() == step.operation() && allows_any_error(other);
            // A step that accepts any error never means "the new table is not ready for backups", so that can be retried.
            other.expects(error) || (takes_any_error && !error.starts_with("ContinuousBackups"))
        });
        if is_expected || self.is_under_test(error) {
            return false;
        }
        self.transient_errors.insert(error.to_owned());
        true
    }
}

/// The errors that a step polls to get past.
fn retried_errors(step: &Step) -> Vec<&str> {
    match step.retried_errors() {
        Some(errors) if is_retry(step) => errors.texts().collect(),
        _ => Vec::new(),
    }
}

fn allows_any_error(step: &Step) -> bool {
    let status = step
        .expected_once()
        .and_then(|it| it.status.as_ref()?.number());
    status == Some(400.0) || step.observes()
}

//! Detects a store in which a kind of operation always fails. The checker cannot: a failure leaves it nothing to judge.

use std::collections::{BTreeMap, BTreeSet};

use lookback_protocol::error::ErrorCode;

use super::Workload;
use super::admin::AdminError;
use crate::Guarantee;
use crate::system::CallResult;

/// The failures of a client operation that make a finding. A correct store may fail an occasional call, and a run may
/// make only one call of a rare operation.
const CLIENT_CALL_FAILURES_MIN: u32 = 3;

/// A kind of operation. The success of one kind says nothing about another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum OperationKind {
    Backup,
    SystemBackup,
    PointInTimeRestore,
    Export,
    IncrementalExport,
    EnableRecovery,
    DisableRecovery,
    EnableTtl,
    DeleteTable,
    DeleteRestoredTable,
    DeleteBackup,
    /// A read or write, by the name of its operation.
    ClientCall(&'static str),
}

impl OperationKind {
    /// The kind of operation whose success a history entry of this `kind` shows.
    pub(super) fn of_artefact(kind: &str) -> Option<Self> {
        match kind {
            "on-demand-backup" => Some(Self::Backup),
            "system-backup" => Some(Self::SystemBackup),
            "point-in-time-restore" => Some(Self::PointInTimeRestore),
            "export" | "export-at" => Some(Self::Export),
            _ => None,
        }
    }

    fn guarantee(self) -> Option<Guarantee> {
        match self {
            Self::Backup => Some(Guarantee::Backup),
            Self::SystemBackup => Some(Guarantee::SystemBackup),
            Self::PointInTimeRestore | Self::EnableRecovery => Some(Guarantee::PointInTime),
            Self::Export | Self::IncrementalExport => Some(Guarantee::Export),
            Self::ClientCall(_) => Some(Guarantee::Items),
            _ => None,
        }
    }

    fn failures_min(self) -> u32 {
        match self {
            Self::ClientCall(_) => CLIENT_CALL_FAILURES_MIN,
            _ => 1,
        }
    }

    fn violation_message(self) -> &'static str {
        match self {
            Self::Backup => "every attempt to create and restore a backup failed, without faults",
            Self::SystemBackup => "every attempt to restore a SYSTEM backup failed, without faults",
            Self::PointInTimeRestore => "every point-in-time restore failed, without faults",
            Self::Export => "every export failed, without faults",
            Self::IncrementalExport => "every incremental export failed, without faults",
            Self::EnableRecovery => "every attempt to enable point-in-time recovery failed, without faults",
            Self::DisableRecovery => "every attempt to disable point-in-time recovery failed, without faults",
            Self::EnableTtl => "every attempt to enable time to live failed, without faults",
            Self::DeleteTable => "every attempt to delete a table failed, without faults",
            Self::DeleteRestoredTable => "every attempt to delete a restored table failed, without faults",
            Self::DeleteBackup => "every attempt to delete a backup failed, without faults",
            Self::ClientCall(_) => "every call of this operation failed, without faults",
        }
    }
}

/// The outcomes of the attempts of one run.
#[derive(Debug, Default)]
pub(super) struct Attempts {
    succeeded: BTreeSet<OperationKind>,
    /// The subject of each kind's first failure, and the number of its failures.
    failed: BTreeMap<OperationKind, (String, u32)>,
}

/// Whether a correct store may respond like this without faults.
fn is_legitimate_refusal(error: &AdminError, table_may_be_missing: bool) -> bool {
    let AdminError::Rejected(operation, code) = error else {
        return false;
    };
    match code {
        // The operation is unsupported, is rate limited, or conflicts with another one.
        ErrorCode::UnknownOperationException
        | ErrorCode::LimitExceededException
        | ErrorCode::RequestLimitExceeded
        | ErrorCode::ThrottlingException
        | ErrorCode::BackupInUseException
        | ErrorCode::ResourceInUseException
        | ErrorCode::TableInUseException
        | ErrorCode::ExportConflictException => true,
        // A backup is restored without its source table, and only a table that exists is deleted.
        _ if matches!(*operation, "RestoreTableFromBackup" | "DeleteTable") => false,
        ErrorCode::ResourceNotFoundException | ErrorCode::TableNotFoundException => table_may_be_missing,
        // The table is too new for backups, or its recovery window does not contain the time.
        ErrorCode::ContinuousBackupsUnavailableException
        | ErrorCode::PointInTimeRecoveryUnavailableException
        | ErrorCode::InvalidRestoreTimeException
        | ErrorCode::InvalidExportTimeException => true,
        _ => false,
    }
}

impl Workload {
    pub(super) fn note_success(&self, operation_kind: OperationKind) {
        self.attempts.borrow_mut().succeeded.insert(operation_kind);
    }

    /// Notes an error of the store. `subject` is the affected table, backup or operation.
    pub(super) fn note_failure(&self, operation_kind: OperationKind, subject: &str, error: &AdminError) {
        if !is_legitimate_refusal(error, self.may_be_missing(subject)) {
            self.count_failure(operation_kind, subject);
        }
    }

    pub(super) fn note_result<T>(&self, operation_kind: OperationKind, subject: &str, result: &Result<T, AdminError>) {
        match result {
            Ok(_) => self.note_success(operation_kind),
            Err(error) => self.note_failure(operation_kind, subject, error),
        }
    }

    /// Notes the result of a read or write. A rejection, such as a failed condition, can be the correct response, so it
    /// is no failure.
    pub(super) fn note_client_call(&self, operation: &'static str, result: &CallResult) {
        let operation_kind = OperationKind::ClientCall(operation);
        match result {
            None => self.count_failure(operation_kind, operation),
            Some(Err(error)) if error.code == ErrorCode::InternalServerError => {
                self.count_failure(operation_kind, operation);
            }
            Some(_) => self.note_success(operation_kind),
        }
    }

    fn count_failure(&self, operation_kind: OperationKind, subject: &str) {
        let failed = &mut self.attempts.borrow_mut().failed;
        let (_, count) = failed.entry(operation_kind).or_insert_with(|| (subject.to_owned(), 0));
        *count += 1;
    }

    /// Reports a violation for each kind of operation that failed and never succeeded, unless faults or lost messages
    /// can explain it.
    pub fn report_operations_that_always_failed(&self) {
        let plan = &self.context.plan;
        if plan.faults.len() > self.context.recorder.unapplied_faults.get() || plan.profile.loss_per_mille > 0 {
            return;
        }
        let attempts = self.attempts.borrow();
        for (operation_kind, (subject, count)) in &attempts.failed {
            if *count >= operation_kind.failures_min() && !attempts.succeeded.contains(operation_kind) {
                self.report_violation(
                    operation_kind.guarantee(),
                    subject,
                    operation_kind.violation_message(),
                    ["a success, since the run has no faults", &format!("{count} failures and no success")],
                );
            }
        }
    }
}

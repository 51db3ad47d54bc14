//! Detects a store whose backups, restores or exports always fail. The checker cannot: it has no content to judge.

use std::collections::{BTreeMap, BTreeSet};

use lookback_protocol::error::ErrorCode;

use super::Workload;
use super::admin::AdminError;

/// A way to get a copy of a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Method {
    Backup,
    SystemBackup,
    PointInTime,
    Export,
}

impl Method {
    /// The method that yields this kind of history entry.
    fn of_artefact(kind: &str) -> Option<Self> {
        match kind {
            "on-demand-backup" => Some(Self::Backup),
            "system-backup" => Some(Self::SystemBackup),
            "point-in-time-restore" => Some(Self::PointInTime),
            "export" | "export-at" => Some(Self::Export),
            _ => None,
        }
    }

    fn violation_message(self) -> &'static str {
        match self {
            Self::Backup => "every attempt to create and restore a backup failed, without faults",
            Self::SystemBackup => "every attempt to restore a SYSTEM backup failed, without faults",
            Self::PointInTime => "every point-in-time restore failed, without faults",
            Self::Export => "every export failed, without faults",
        }
    }
}

/// The outcomes of the attempts of one run.
#[derive(Debug, Default)]
pub(super) struct Attempts {
    succeeded: BTreeSet<Method>,
    /// The table of each method's first failure.
    failed: BTreeMap<Method, String>,
}

/// Whether a correct store may answer like this without faults.
fn is_legitimate_refusal(error: &AdminError) -> bool {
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
        // The source table is gone, or its recovery window does not contain the time. A backup depends on neither.
        ErrorCode::ResourceNotFoundException
        | ErrorCode::TableNotFoundException
        | ErrorCode::ContinuousBackupsUnavailableException
        | ErrorCode::PointInTimeRecoveryUnavailableException
        | ErrorCode::InvalidRestoreTimeException
        | ErrorCode::InvalidExportTimeException => *operation != "RestoreTableFromBackup",
        _ => false,
    }
}

impl Workload {
    /// Notes that the content of a backup, restore or export was read.
    pub(super) fn note_success(&self, artefact_kind: &str) {
        let succeeded = &mut self.attempts.borrow_mut().succeeded;
        succeeded.extend(Method::of_artefact(artefact_kind));
    }

    /// Notes an error of the store.
    pub(super) fn note_failure(&self, method: Method, table: &str, error: &AdminError) {
        if !is_legitimate_refusal(error) {
            let failed = &mut self.attempts.borrow_mut().failed;
            failed.entry(method).or_insert_with(|| table.to_owned());
        }
    }

    /// Reports a violation for each method that failed and never succeeded, unless faults or lost messages can explain it.
    pub fn report_methods_that_always_failed(&self) {
        let plan = &self.context.plan;
        if !plan.faults.is_empty() || plan.profile.loss_per_mille > 0 {
            return;
        }
        let attempts = self.attempts.borrow();
        for (method, table) in &attempts.failed {
            if !attempts.succeeded.contains(method) {
                self.report_violation(table, method.violation_message());
            }
        }
    }
}

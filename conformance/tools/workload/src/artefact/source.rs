//! Tracks when the run deletes a table or disables its recovery, so that the service is not blamed for the
//! consequences.
//!
//! Both discard the recovery window.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use tokio::sync::{Mutex, RwLock};

use super::AdminError;

/// The errors of a restore or export whose table or recovery window has disappeared.
const RESET_ERRORS: [&str; 5] = [
    "TableNotFoundException",
    "TableInUseException",
    "PointInTimeRecoveryUnavailableException",
    "InvalidRestoreTimeException",
    "InvalidExportTimeException",
];

/// The state of one table under load, which is the source of backups, restores and exports.
#[derive(Debug, Default)]
pub(super) struct SourceTable {
    /// Held for writing while the table is deleted and re-created.
    pub lock: RwLock<()>,
    /// Whether the run has deleted the table and not yet re-created it.
    pub deleted: AtomicBool,
    /// The ARNs of the SYSTEM backups from earlier deletions. A deletion holds this lock until its own backup is
    /// listed, so that backup is the only one not in the set.
    pub system_backups: Mutex<BTreeSet<String>>,
    /// How many resets have begun. A reset discards the recovery window, by deleting the table or disabling recovery.
    resets_begun: AtomicU64,
    /// How many of those resets have finished.
    resets_ended: AtomicU64,
}

/// Held while the table is being deleted or its recovery is being disabled.
pub(super) struct RecoveryWindowResetGuard<'a>(&'a SourceTable);

impl Drop for RecoveryWindowResetGuard<'_> {
    fn drop(&mut self) {
        self.0.resets_ended.fetch_add(1, Ordering::SeqCst);
    }
}

impl SourceTable {
    /// Marks the table's recovery window as being discarded until the guard is dropped.
    pub fn begin_recovery_window_reset(&self) -> RecoveryWindowResetGuard<'_> {
        self.resets_begun.fetch_add(1, Ordering::SeqCst);
        RecoveryWindowResetGuard(self)
    }

    /// The number of finished resets, to pass to [`Self::require_no_reset_since`] later.
    pub fn resets_ended(&self) -> u64 {
        self.resets_ended.load(Ordering::SeqCst)
    }

    /// Fails with [`AdminError::Skipped`] if the run has reset the window since `resets_ended` was read.
    pub fn require_no_reset_since(&self, resets_ended: u64) -> Result<(), AdminError> {
        match self.resets_begun.load(Ordering::SeqCst) > resets_ended {
            true => {
                Err(AdminError::Skipped("the run reset a recovery window that a restore or export needed".to_owned()))
            }
            false => Ok(()),
        }
    }

    /// Runs `work`, which needs the recovery window. If the run discarded the window meanwhile, by deleting the table
    /// or disabling recovery, the errors that this can cause become [`AdminError::Skipped`].
    pub async fn skip_if_reset(&self, work: impl Future<Output = Result<(), AdminError>>) -> Result<(), AdminError> {
        let resets_ended_before = self.resets_ended();
        match work.await {
            Err(error)
                if matches!(error, AdminError::RecoveryDisabled | AdminError::ExportFailed(_))
                    || RESET_ERRORS.iter().any(|name| error.is_rejection(name)) =>
            {
                self.require_no_reset_since(resets_ended_before).and(Err(error))
            }
            result => result,
        }
    }
}

//! Kills a persistent service between a change and the request that relies on it, so that every case also tests what is stored.
//!
//! It does so before a restore or an export, and before a read of backups, tags, or the settings of recovery and time to live:
//! only if something has changed since the last start, and never while the service reports work in progress.

use std::sync::atomic::Ordering;
use std::time::Duration;

use lookback_client::{Request, Target as _, Unreachable};

use super::{Instance, lock};

/// The operations that return backups, history or settings.
const RECALLS: [&str; 8] = [
    "DescribeBackup",
    "DescribeContinuousBackups",
    "DescribeTimeToLive",
    "ExportTableToPointInTime",
    "ListBackups",
    "ListTagsOfResource",
    "RestoreTableFromBackup",
    "RestoreTableToPointInTime",
];
const READS: [&str; 5] = ["Describe", "Get", "List", "Query", "Scan"];

impl Instance {
    pub(in crate::started) fn expect_persistence(&self) {
        self.is_persistent.store(true, Ordering::Relaxed);
    }

    /// Whether it is restarted during a case, which therefore needs it for itself.
    pub fn is_persistent(&self) -> bool {
        self.is_persistent.load(Ordering::Relaxed)
    }

    /// The operation before which it was first restarted since the last call of this method.
    pub fn take_first_restart(&self) -> Option<String> {
        lock(&self.first_restart).take()
    }

    /// Restarts the service if this request relies on something that it may so far hold only in memory.
    pub(super) async fn restart_before(&self, request: &Request) -> Result<(), Unreachable> {
        let operation = request.operation.as_str();
        if RECALLS.contains(&operation)
            && self.has_changed.load(Ordering::Relaxed)
            && self.is_idle().await?
        {
            let before_s = self.now().await?;
            self.restart()
                .await
                .map_err(|error| Unreachable::Broken(error.0))?;
            self.has_changed.store(false, Ordering::Relaxed);
            lock(&self.first_restart).get_or_insert_with(|| operation.to_owned());
            // A clock of the service's own may begin again.
            if let Ok(lost) = Duration::try_from_secs_f64(before_s - self.now().await?) {
                self.endpoint.wait(lost).await?;
            }
        }
        let is_change = !READS.iter().any(|it| operation.contains(it));
        self.has_changed.fetch_or(is_change, Ordering::Relaxed);
        Ok(())
    }

    /// Nothing promises that work in progress survives a crash.
    async fn is_idle(&self) -> Result<bool, Unreachable> {
        let polls = || lock(&self.jumps).polls(Duration::MAX);
        for poll in polls() {
            let answer = self.endpoint.call(&poll).await?;
            lock(&self.jumps).note_call(&poll, &answer);
        }
        Ok(polls().is_empty())
    }
}

//! Lets the host fail the jobs of plans, which have no request that could carry a fault.

use std::fmt::Debug;
use std::panic::RefUnwindSafe;
use std::sync::Arc;

use super::job::Run;
use crate::service::Service;

/// What a fault names, in place of an operation, to select the backup jobs of plans.
pub const SCHEDULED_BACKUP: &str = "ScheduledBackupJob";
/// The same for their copy jobs.
pub const SCHEDULED_COPY: &str = "ScheduledCopyJob";

/// Is asked once about each job of a plan, in the order of their creation.
pub trait JobFaults: Debug + Send + Sync + RefUnwindSafe {
    /// `series` is the same for the jobs that bring one table into one vault.
    fn fails(&self, operation: &str, series: &str) -> bool;
}

impl Service {
    pub fn set_job_faults(&mut self, faults: Arc<dyn JobFaults>) {
        self.aws_backup.job_faults = Some(faults);
    }

    /// Does what has come due in AWS Backup, which otherwise waits for the next request.
    pub fn run_due_jobs(&mut self, now_us: i64) {
        if self.aws_backup.has_due_event(now_us) {
            self.advance_to(now_us);
        }
    }
}

impl Run {
    pub(super) fn expose_to_faults(&mut self, service: &Service, operation: &str, vault: &str) {
        if let Some(faults) = &service.aws_backup.job_faults
            && faults.fails(operation, &format!("{} {vault}", self.table_arn))
        {
            self.fail_by_fault();
        }
    }
}

//! Selects the jobs of backup plans that fail.
//!
//! Nobody can repeat last night's job, so a correct program falls back on an older point. A seed therefore fails at
//! most one job of a table and a vault, and never the first.

use super::Session;
use crate::server::patience::request_hash;

impl Session {
    pub(crate) fn has_plans(&self) -> bool {
        self.state().calls_by_operation.contains_key("CreateBackupPlan")
    }

    /// Counts a job, and returns whether it fails.
    pub(crate) fn fails_job(&self, operation: &str, series: &str) -> bool {
        let (state, series) = (&mut *self.state(), request_hash(operation, series.as_bytes()));
        let may_fail = state.job_series.get(&series) == Some(&false);
        let fault = self.next_fault(state, operation, |_| may_fail);
        let fails = fault.is_some();
        *state.job_series.entry(series).or_default() |= fails;
        state.activity.scenario.faults.extend(fault);
        fails
    }
}

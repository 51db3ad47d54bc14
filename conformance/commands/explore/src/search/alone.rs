//! Runs a single recovery program outside a search, and returns its findings in a [`RecoverySummary`] of its own.
//! `cli::one_by_one` calls this for tests that run one program on a service with a planted defect.

use lookback_command::CommandError;

use crate::generate::Planned;
use crate::judge::recovery::RecoverySummary;
use crate::run::Explorer;
use crate::run::recovery::Execution;

impl Explorer {
    /// Runs `program` once. Unlike a search, this does not rerun it to confirm its findings.
    pub(crate) async fn run_unconfirmed(&self, program: Planned) -> Result<RecoverySummary, CommandError> {
        let no_deadline = None;
        let executions = self
            .execute(vec![program], self.settings.wait_s_max, no_deadline, |_| {})
            .await
            .map_err(|error| CommandError(error.to_string()))?;
        Ok(self.summary_of_lone_run(&executions))
    }

    /// Runs `program` as a search does.
    pub(crate) async fn run_confirmed(&self, program: Planned) -> Result<RecoverySummary, CommandError> {
        let (no_deadline, no_baseline) = (None, None);
        let executions = self
            .run_batch(vec![program], self.settings.wait_s_max, no_deadline, no_baseline, |_| {})
            .await
            .map_err(|error| CommandError(error.to_string()))?;
        Ok(self.summary_of_lone_run(&executions))
    }

    fn summary_of_lone_run(&self, executions: &[Execution]) -> RecoverySummary {
        let mut summary = RecoverySummary::default();
        for execution in executions {
            self.record(&mut summary, execution);
        }
        summary
    }
}

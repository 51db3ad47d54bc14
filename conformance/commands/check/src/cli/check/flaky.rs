//! Repeats the cases that were saved for a flaky failure, since one pass does not show that it is fixed.

use lookback_cases::run::Verdict;
use lookback_command::{CommandError, print_diagnostic};
use lookback_service::setup::TargetSetup;

use super::{Check, Results};

impl Check<'_> {
    /// Runs each until it no longer passes, or has had the runs that its file asks for.
    pub(super) async fn repeat_flaky(
        &self,
        setup: &TargetSetup,
        results: &mut Results,
    ) -> Result<(), CommandError> {
        // More runs would cost money or days, or be missing from the recording.
        if self.args.aws.aws || self.args.resume.is_some() || self.args.record.is_some() {
            return Ok(());
        }
        for run in &mut results.runs {
            let Some(case) = self.cases.iter().find(|it| it.id == run.id) else {
                continue;
            };
            let count = case.found().and_then(|it| it.runs).unwrap_or(1);
            for number in 1..count {
                if run.verdict != Verdict::Pass || !results.completion.is_complete() {
                    break;
                }
                let line = format!("progress: {} has passed {number} of {count} runs", case.id);
                print_diagnostic(&line);
                for mut next in self.run_again(setup, case, &mut results.completion).await? {
                    results.took_s += next.took_s;
                    next.leftovers.append(&mut run.leftovers);
                    *run = next;
                }
            }
        }
        Ok(())
    }
}

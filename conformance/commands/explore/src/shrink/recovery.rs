//! Shrinks a finding on the explored service.

use std::time::Duration;

use lookback_cases::program::Program;
use lookback_cases::run::CaseResult;
use lookback_reproduce::Limits;
use tokio::time::Instant;

use crate::judge::recovery::Finding;
use crate::run::Explorer;
use crate::run::recovery::{Manner, model_failure};

/// No further program is tried after this time.
const DURATION_MAX: Duration = Duration::from_secs(45);

impl Explorer {
    /// Only the released `Reproduction::program` needs this, because literal calls cannot be turned into a program again.
    pub(crate) async fn with_smallest_program(
        &self,
        mut best: Finding,
        tries_max: u32,
    ) -> Option<(Finding, u32)> {
        let (started, mut tried) = (Instant::now(), Vec::new());
        while tried.len() < tries_max as usize
            && started.elapsed() < DURATION_MAX
            && !self.is_late()
            && !self.is_interrupted()
        {
            let program = best.program.as_ref()?;
            // The last step is the one that failed, so a candidate must end with the same kind of step and expected outcome.
            let Some(candidate) = program
                .simplifications()
                .into_iter()
                .find(|it| it.ends_like(program) && !tried.contains(it))
            else {
                break;
            };
            tried.push(candidate.clone());
            let executions = self
                .execute(
                    vec![candidate.into()],
                    self.settings.wait_s_max,
                    self.settings.ends_at.map(Into::into),
                    |_| {},
                )
                .await;
            let Some(execution) = executions
                .ok()
                .and_then(|mut it| it.pop())
                .filter(|it| !it.is_cut_off)
            else {
                break;
            };
            let same = execution
                .findings(&self.settings.gate)
                .into_iter()
                .find(|it| it.cause == best.cause);
            if let Some(same) = same
                && model_failure(&execution.case, self.instances.identities())
                    .await
                    .is_none()
            {
                best = same;
            }
        }
        Some((best, tried.len() as u32))
    }

    pub(crate) async fn run_case(&self, case: Program) -> Option<CaseResult> {
        let (cases, wait_s_max) = ([case], self.settings.wait_s_max);
        let runs = self.run_cases_as(&cases, wait_s_max, None, Manner::HASTY, |_| {});
        runs.await.ok()?.pop()
    }

    pub(crate) fn limits<'a>(
        &self,
        tries_max: u32,
        stops: &'a (dyn Fn() -> bool + Sync),
        progress: &'a (dyn Fn(u32, usize) + Sync),
    ) -> Limits<'a> {
        Limits {
            tries_max,
            has_movable_clock: self.has_movable_clock,
            has_forced_clock: self.instances.has_forced_clock(),
            stops,
            progress,
        }
    }

    /// The real time for which shrunk cases may wait when they run once more with their full waits.
    pub(crate) fn confirmation_time(&self) -> Duration {
        const ROUNDS: u64 = 3;
        Duration::from_secs(if self.has_movable_clock {
            0
        } else {
            ROUNDS * self.settings.wait_s_max
        })
    }

    /// How many findings can be shrunk at once.
    pub fn concurrent_shrinks(&self) -> usize {
        self.instances.count_max.unwrap_or(self.settings.jobs)
    }
}

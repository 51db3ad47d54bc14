//! Shrinks a failing recovery program to the smallest one that fails in the same way.
//!
//! No further attempt starts after 45 s.

use std::time::{Duration, Instant};

use futures::StreamExt as _;
use futures::stream::FuturesOrdered;
use lookback_cases::case::Case;
use lookback_cases::released::outline::by_step;
use lookback_traffic::recovery::Program;

use super::execute::{Execution, likeness, model_failure};
use super::{Explorer, Finding};

/// The batch size for a service without a movable clock, where waits take real time. Its candidates run concurrently, so that
/// their waits overlap.
const BATCH_CANDIDATES: usize = 6;
/// No further candidate starts after this time.
const DURATION_MAX: Duration = Duration::from_secs(45);

/// A finding as a case that fails on the service and passes on the reference model.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Reproduction {
    /// The smallest program found.
    pub program: Program,
    /// The text of the case file. Its title describes the difference.
    pub case_file: String,
    /// How many programs were tried.
    pub tries: u32,
}

impl Finding {
    /// The text of the case of a program that shows this finding. It cites the finding's clause.
    pub(crate) fn case_file(
        &self,
        script: &lookback_traffic::recovery::Script,
        detail: &str,
        command: &str,
    ) -> String {
        let (title, why) = (
            self.title.as_ref().unwrap_or(&self.cause),
            format!("Found by `{command}`: {detail}"),
        );
        script.case_file(title, &self.clause, &why)
    }
}

impl Explorer {
    /// Shrinks the program behind a finding; `None` if the finding has no program. `command` is the command line that found
    /// it, which the case file quotes.
    pub async fn shrink(
        &self,
        finding: &Finding,
        tries_max: u32,
        command: &str,
    ) -> Option<Reproduction> {
        let first = (finding.program.clone()?, finding.detail.clone());
        let ((program, detail), tries) = self
            .shrink_by(first, tries_max, |execution| async move {
                let mut findings = execution.findings(&self.settings.gate).into_iter();
                let same = findings.find(|it| it.cause == finding.cause)?;
                model_failure(&execution.case)
                    .await
                    .is_none()
                    .then_some(())?;
                Some((same.program?, same.detail))
            })
            .await;
        let case_file = finding.case_file(&program.script(), &detail, command);
        let fails_alike = |case: Case| async move {
            let (cases, wait_s_max) = ([case], self.settings.wait_s_max);
            let run = self
                .run_cases(&cases, wait_s_max, |_| {})
                .await
                .ok()?
                .pop()?;
            let mut differences = by_step(&run.failure?).into_iter();
            differences
                .any(|it| Some(likeness(&it)) == finding.likeness)
                .then_some(())
        };
        let (case_file, ()) = self.polish((case_file, ()), tries_max, fails_alike).await;
        Some(Reproduction {
            program,
            case_file,
            tries,
        })
    }

    /// The smallest program that `reproduce` returns for a simpler one, with what else it has returned, and the number of tries.
    pub(crate) async fn shrink_by<T, F: Future<Output = Option<(Program, T)>>>(
        &self,
        mut best: (Program, T),
        tries_max: u32,
        reproduce: impl Fn(Execution) -> F,
    ) -> ((Program, T), u32) {
        let batch_size = if self.has_movable_clock {
            1
        } else {
            BATCH_CANDIDATES
        };
        let (started, mut tried) = (Instant::now(), Vec::new());
        let mut candidates = best.0.simplifications().into_iter();
        while tried.len() < tries_max as usize
            && started.elapsed() < DURATION_MAX
            && !self.is_late()
            && !self.is_interrupted()
        {
            // The last step is the one that failed, so a candidate must end with the same kind of step and expected outcome.
            let untried = candidates
                .by_ref()
                .filter(|it| it.ends_like(&best.0) && !tried.contains(it));
            let batch: Vec<Program> = untried.take(batch_size).collect();
            if batch.is_empty() {
                break;
            }
            tried.extend_from_slice(&batch);
            let (wait_s_max, until) = (self.settings.wait_s_max, self.settings.ends_at);
            let Ok(executions) = self
                .execute(
                    batch.into_iter().map(Into::into).collect(),
                    wait_s_max,
                    until,
                    |_| {},
                )
                .await
            else {
                break;
            };
            let mut results = FuturesOrdered::from_iter(executions.into_iter().map(&reproduce));
            let mut simpler = None;
            // Each ends, so that it leaves nothing behind on a baseline.
            while let Some(result) = results.next().await {
                simpler = simpler.or(result);
            }
            if let Some(simpler) = simpler {
                candidates = simpler.0.simplifications().into_iter();
                best = simpler;
            }
            tokio::task::yield_now().await;
        }
        (best, tried.len() as u32)
    }

    /// How many findings can be shrunk at once.
    pub fn concurrent_shrinks(&self) -> usize {
        self.instances.count_max.unwrap_or(self.settings.jobs)
    }
}

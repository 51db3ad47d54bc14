//! Runs one batch of *recovery programs*: random programs of writes, backups, restores, exports and imports. The search
//! loop calls this, and so does the code that runs the *probes*, the short programs that test whether the service
//! offers a feature.
//!
//! What happens after the batch depends on the kind of run. If one service is tested, each new failure is examined to
//! confirm it. If a changed build (the *change*) is compared with its baseline, `builds` is given. The batch then runs
//! on the baseline too, and that comparison decides what fails the run.

use std::sync::atomic::Ordering;

use lookback_machine::Feature;
use tokio::time::Instant;

use crate::baseline::Builds;
use crate::generate::{Numbered, Planned};
use crate::run::Explorer;
use crate::run::recovery::{Abort, Execution};

/// The batch size where all programs share one process on a real clock. They run concurrently, so that their waits
/// overlap.
const SHARED_BATCH_SIZE: usize = 32;

pub(super) struct FinishedBatch {
    /// The number of its first program.
    pub first_number: u64,
    /// Empty if the search ended before the batch could start.
    pub programs: Vec<FinishedProgram>,
}

pub(super) struct FinishedProgram {
    /// Its number in the run.
    pub number: u64,
    pub execution: Execution,
}

impl Explorer {
    pub(super) fn batch_size(&self) -> usize {
        // `count_max` is set if Lookback starts a process of the service for each running program.
        let has_process_to_itself = self.pool.count_max.is_some();
        if has_process_to_itself { 1 } else { SHARED_BATCH_SIZE }
    }

    /// Runs a batch of scheduled programs, until the search's deadline at the latest.
    pub(super) async fn run_numbered(
        &self,
        first_number: u64,
        batch: Vec<Numbered>,
        builds: Option<&Builds<'_>>,
    ) -> Result<FinishedBatch, Abort> {
        // `may_search` waits while the search is paused to rerun a likely regression. It returns false if the search
        // has to stop.
        if let Some(builds) = builds
            && !builds.may_search().await
        {
            return Ok(FinishedBatch { first_number, programs: Vec::new() });
        }
        let settings = &self.settings;
        let (numbers, batch): (Vec<u64>, Vec<Planned>) = batch.into_iter().map(|it| (it.number, it.planned)).unzip();
        let until = settings.searches_until.map(Instant::from_std);
        let count_steps = |program: &Planned| {
            self.progress.fetch_add(program.steps, Ordering::Relaxed);
        };
        let executions = self.run_batch(batch, settings.wait_s_max, until, builds, count_steps).await?;
        let mut programs = Vec::new();
        for (number, mut execution) in numbers.into_iter().zip(executions) {
            // A run may be split into shards, each of which owns some of the program numbers. Every shard runs all
            // probes, so count a probe only in the shard that owns its number. The totals of the shards then add up.
            if !settings.shard.contains(number) {
                execution.is_uncounted = true;
            }
            programs.push(FinishedProgram { number, execution });
        }
        Ok(FinishedBatch { first_number, programs })
    }

    /// Runs programs, and cuts them off at `until`. With `builds` the baseline runs them too, and otherwise each new
    /// finding is confirmed. No single wait may take more than `wait_s_max` seconds of real time.
    pub(super) async fn run_batch(
        &self,
        batch: Vec<Planned>,
        wait_s_max: u64,
        until: Option<Instant>,
        builds: Option<&Builds<'_>>,
        on_finished: impl Fn(&Planned),
    ) -> Result<Vec<Execution>, Abort> {
        let mut executions = self.execute(batch, wait_s_max, until, on_finished).await?;
        if let Some(builds) = builds {
            repeat_on_baseline(builds, &executions, wait_s_max, until).await?;
            return Ok(executions);
        }
        // Rerun each failed program without its injected faults, to learn which failures depend on them. Then `rule_on`
        // decides for each unconfirmed failure whether it counts against the service, and stores that in the execution.
        for execution in &mut executions {
            self.run_without_faults(execution).await?;
        }
        let rulings = executions.iter_mut().map(|it| self.rule_on(it));
        futures::future::try_join_all(rulings).await?;
        Ok(executions)
    }
}

/// Runs on the baseline the programs that have run on the change. Those that [`needs_baseline`] selects run to their
/// end. The others are optional: they stop at `until`, and are skipped if the deadline has already cut them off on the
/// change.
async fn repeat_on_baseline(
    builds: &Builds<'_>,
    executions: &[Execution],
    wait_s_max: u64,
    until: Option<Instant>,
) -> Result<(), Abort> {
    let (needed, mut optional): (Vec<_>, Vec<_>) = executions.iter().partition(|it| needs_baseline(it));
    optional.retain(|it| !it.is_cut_off);
    let repeat_optional = async {
        let comparison = builds.compare_executions(&optional, wait_s_max);
        let Some(until) = until else {
            return comparison.await;
        };
        // It is no error if the deadline cuts them off.
        tokio::time::timeout_at(until, comparison).await.unwrap_or(Ok(()))
    };
    let repeat_needed = builds.compare_executions(&needed, wait_s_max);
    futures::try_join!(repeat_needed, repeat_optional).map_err(Abort::Baseline)?;
    Ok(())
}

/// Whether a program must run on the baseline even after the deadline. It must if it has failed on the change, or has
/// ended there without a verdict for another reason than the deadline, because either may be a regression. So must the
/// probe of a way to recover items (a *path*), such as backups, because each path has to be compared at least once.
fn needs_baseline(execution: &Execution) -> bool {
    let lacks_verdict = !execution.is_cut_off && execution.inconclusive_verdict().is_some();
    execution.run.failure.is_some() || lacks_verdict || execution.probed.is_some_and(Feature::is_path)
}

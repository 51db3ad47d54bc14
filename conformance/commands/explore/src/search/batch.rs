//! Runs one batch of recovery programs, and then confirms its findings or repeats it on the baseline.
//!
//! `search::recovery` and the probe modules call this.
//!
//! - A *probe* is a short program that tests whether the service offers one feature.
//! - A *path* is a way to recover items, such as a backup, a point-in-time restore or an export.
//! - The *baseline* is the build of the service with which a changed build, the *change*, is compared.

use std::sync::atomic::Ordering;

use lookback_machine::Feature;
use tokio::time::Instant;

use crate::baseline::Builds;
use crate::draw::schedule::FIRST_PROGRAMS;
use crate::draw::{Numbered, Planned};
use crate::run::Explorer;
use crate::run::recovery::{Abort, Execution};

/// The batch size where all programs share one process on a real clock. They run concurrently, so that their waits overlap.
const SHARED_BATCH_SIZE: usize = FIRST_PROGRAMS as usize;

pub(super) struct FinishedBatch {
    pub first_number: u64,
    /// Each result with the number of its program. Empty if the search ended before the batch could start.
    pub programs: Vec<(u64, Execution)>,
}

impl Explorer {
    pub(super) fn batch_size(&self) -> usize {
        let has_process_to_itself = self.instances.count_max.is_some();
        if has_process_to_itself {
            1
        } else {
            SHARED_BATCH_SIZE
        }
    }

    /// Runs a batch of scheduled programs, until the search's deadline at the latest.
    pub(super) async fn run_numbered(
        &self,
        first_number: u64,
        batch: Vec<Numbered>,
        builds: Option<&Builds<'_>>,
    ) -> Result<FinishedBatch, Abort> {
        if let Some(builds) = builds
            && !builds.may_search().await
        {
            return Ok(FinishedBatch {
                first_number,
                programs: Vec::new(),
            });
        }
        let settings = &self.settings;
        let (numbers, batch): (Vec<u64>, Vec<Planned>) =
            batch.into_iter().map(|it| (it.number, it.planned)).unzip();
        let until = settings.searches_until.map(Instant::from_std);
        let count_steps = |program: &Planned| {
            self.progress.fetch_add(program.steps, Ordering::Relaxed);
        };
        let executions = self
            .run_batch(batch, settings.wait_s_max, until, builds, count_steps)
            .await?;
        let mut programs: Vec<(u64, Execution)> = numbers.into_iter().zip(executions).collect();
        // Every shard runs all probes. Count each only in the shard that owns its number, so that the shards' totals add up.
        for (number, execution) in &mut programs {
            execution.is_uncounted |= !settings.shard.contains(*number);
        }
        Ok(FinishedBatch {
            first_number,
            programs,
        })
    }

    /// Runs programs. With `builds` the baseline runs them too, and otherwise each new finding is confirmed.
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
        for execution in &mut executions {
            self.run_without_faults(execution).await?;
        }
        let rulings = executions.iter_mut().map(|it| self.rule_on(it));
        futures::future::try_join_all(rulings).await?;
        Ok(executions)
    }
}

/// Runs on the baseline the programs that have run on the change. Those for which `needs_baseline` is false stop at `until`.
async fn repeat_on_baseline(
    builds: &Builds<'_>,
    executions: &[Execution],
    wait_s_max: u64,
    until: Option<Instant>,
) -> Result<(), Abort> {
    let (needed, mut optional): (Vec<_>, Vec<_>) =
        executions.iter().partition(|it| needs_baseline(it));
    optional.retain(|it| !it.is_cut_off);
    let repeat_optional = async {
        let repetition = builds.follow(&optional, wait_s_max);
        match until {
            Some(until) => tokio::time::timeout_at(until, repetition)
                .await
                .unwrap_or(Ok(())),
            None => repetition.await,
        }
    };
    futures::try_join!(builds.follow(&needed, wait_s_max), repeat_optional)
        .map_err(Abort::Baseline)?;
    Ok(())
}

/// Whether a program must run on the baseline even after the deadline. A program that passed on the change cannot show a regression,
/// so it need not, unless it is the probe of a path: each path must be compared at least once.
fn needs_baseline(execution: &Execution) -> bool {
    let lacks_verdict = !execution.is_cut_off && execution.inconclusive_verdict().is_some();
    execution.run.failure.is_some()
        || lacks_verdict
        || execution.probed.is_some_and(Feature::is_path)
}

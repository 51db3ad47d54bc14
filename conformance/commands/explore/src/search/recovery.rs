//! The search loop for recovery programs. It starts batches from the schedule and records their results in program order. The command
//! line calls it through `Explorer`, or through `Builds` when it compares two builds.
//!
//! - A *probe* is a short program that tests whether the service offers one feature.
//! - A *path* is a way to recover items, such as a backup, a point-in-time restore or an export.
//! - A *goal* is something that a run should try at least once, such as a kill during an export.
//! - A *draft* is a saved case that is not shrunk yet.
//! - The *baseline* is the build of the service with which a changed build, the *change*, is compared.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use lookback_command::CommandError;
use tokio::time::Instant;

use super::batch::FinishedBatch;
use crate::baseline::Builds;
use crate::draw::Numbered;
use crate::draw::queue::Queue;
use crate::draw::schedule::Schedule;
use crate::judge::recovery::{Endings, Summary, goals};
use crate::run::Explorer;
use crate::run::recovery::{Abort, Execution};
use crate::save::Drafts;

impl Explorer {
    /// Runs programs until the configured number of steps is reached. Unless `keeps_going` is set, stops after the first batch
    /// with a new finding.
    pub async fn explore(&self, summary: &mut Summary) {
        self.explore_saving(summary, None).await;
    }

    /// Like [`Self::explore`]. Each new cause is saved in `drafts` at once.
    #[doc(hidden)]
    pub async fn explore_saving(&self, summary: &mut Summary, drafts: Option<&Drafts>) {
        let search = Search {
            explorer: self,
            summary,
            endings: Endings::default(),
            builds: None,
            drafts,
        };
        search.run().await;
    }
}

impl Builds<'_> {
    /// Runs recovery programs on both builds and compares the results.
    ///
    /// # Errors
    /// A build cannot be reached.
    pub async fn explore_recovery(&self, summary: &mut Summary) -> Result<(), CommandError> {
        let search = Search {
            explorer: &self.change.explorer,
            summary,
            endings: Endings::default(),
            builds: Some(self),
            drafts: None,
        };
        search.run().await;
        match &summary.lost {
            Some(why) => Err(CommandError(why.clone())),
            None => Ok(()),
        }
    }
}

pub(super) struct Search<'a> {
    pub explorer: &'a Explorer,
    pub summary: &'a mut Summary,
    /// How the probes that did not pass ended, which explains why a path was not judged.
    pub endings: Endings,
    /// Set when comparing with a baseline. It then receives every result, and decides when the search stops.
    pub builds: Option<&'a Builds<'a>>,
    drafts: Option<&'a Drafts>,
}

/// The batches that have started and are not recorded yet, by the numbers of their first programs. They are recorded in that
/// order, so that the report does not depend on which ends first. The value is `None` while a batch is running.
#[derive(Default)]
struct Pending(BTreeMap<u64, Option<Vec<Execution>>>);

impl Pending {
    fn note_start(&mut self, number: u64) {
        self.0.insert(number, None);
    }

    fn note_end(&mut self, number: u64, results: Vec<Execution>) {
        self.0.insert(number, Some(results));
    }

    /// Takes the results of the first batch, if it has ended and precedes `first_waiting`, the first program that has yet to start.
    fn take_next(&mut self, first_waiting: u64) -> Option<Vec<Execution>> {
        let first = self.0.first_entry()?;
        if first.get().is_none() || *first.key() >= first_waiting {
            return None;
        }
        first.remove()
    }
}

impl<'a> Search<'a> {
    async fn run(mut self) {
        let started = std::time::Instant::now();
        self.summary.lost = self
            .run_batches()
            .await
            .err()
            .map(|error| error.to_string());
        self.settle_coverage();
        // When comparing with a baseline, only differences between the two builds count.
        if self.builds.is_none() {
            self.explorer.record_partial_refusals(self.summary);
        }
        self.summary.took_s = started.elapsed().as_secs_f64();
        self.summary.interrupted = self.explorer.is_interrupted();
    }

    /// Records which paths were judged. If an option prevented judging a path, or running random programs, records that option too.
    fn settle_coverage(&mut self) {
        let explorer = self.explorer;
        let settings = explorer.settings();
        // The option to blame for an unjudged path. A state machine run (`is_guided`) probes every path, unless `--max-wait` is too
        // short on a real clock. Other runs reach a path only if they have enough steps.
        let narrowed_by = match (settings.is_guided, explorer.has_movable_clock) {
            (true, true) => None,
            (true, false) => Some("--max-wait"),
            (false, _) => Some("--steps"),
        };
        self.summary.cover(&self.endings, narrowed_by);
        self.summary.accept_known_gaps(&settings.gate);

        // Probes add no steps to `progress`.
        let has_only_probed =
            self.summary.programs > 0 && explorer.progress.load(Ordering::Relaxed) == 0;
        let limit = if settings.searches_until.is_some() && settings.steps > 0 {
            "--minutes"
        } else {
            "--steps"
        };
        self.summary.only_probes_by = has_only_probed.then(|| limit.to_owned());
    }

    /// Runs the probes that have to precede all programs, if there are any. `None` if they show that the service has no recovery.
    async fn schedule(&mut self) -> Result<Option<Schedule<'a>>, Abort> {
        let explorer = self.explorer;
        if !explorer.settings.is_guided {
            return self.schedule_frozen().await;
        }
        if explorer.has_movable_clock {
            return Ok(Some(Schedule::on_movable_clock(
                &explorer.settings,
                explorer.batch_size() > 1,
            )));
        }
        self.schedule_on_real_clock().await.map(Some)
    }

    async fn run_batches(&mut self) -> Result<(), Abort> {
        let explorer = self.explorer;
        self.summary.faults = explorer
            .settings
            .faults
            .iter()
            .map(|fault| (*fault, 0))
            .collect();
        let schedule = self.schedule().await?;
        self.save_drafts(self.summary);
        let Some(mut schedule) = schedule else {
            return Ok(());
        };
        let running_max = explorer.instances.count_max.unwrap_or(1);
        let mut running = FuturesUnordered::new();
        let mut pending = Pending::default();
        loop {
            while running.len() < running_max
                && self.may_start_batch()
                && let Some((number, batch)) = self.next_batch(&mut schedule)
            {
                pending.note_start(number);
                running.push(explorer.run_numbered(number, batch, self.builds));
            }
            let untested_count = schedule.queue().map_or(0, Queue::untested_count);
            explorer
                .untested_count
                .store(untested_count, Ordering::Relaxed);

            let Some(finished) = running.next().await else {
                break;
            };
            let FinishedBatch {
                first_number,
                programs,
            } = finished?;
            let mut results = Vec::new();
            for (number, mut execution) in programs {
                self.note_end(number, &mut execution, &mut schedule);
                results.push(execution);
            }
            pending.note_end(first_number, results);
            self.record_in_order(&mut pending, schedule.first_waiting());
            // An in-process target never yields, which would starve the signal handling and progress display in this task.
            tokio::task::yield_now().await;
        }
        // No more programs will start, so record all remaining batches without waiting for earlier numbers.
        self.record_in_order(&mut pending, u64::MAX);
        self.summary.goals = goals::table(schedule.goals(), &self.summary.reached);
        Ok(())
    }

    /// Whether the findings so far end the search.
    fn has_enough(&self) -> bool {
        match self.builds {
            Some(builds) => builds.has_enough(),
            None => !self.explorer.settings.keeps_going && self.summary.ends_search(),
        }
    }

    fn may_start_batch(&self) -> bool {
        !self.explorer.is_interrupted()
            && !self.has_enough()
            && self.explorer.instances.failed_start().is_none()
    }

    /// The number of the next batch's first program, and the batch. After the deadline, only programs that ignore the time limit
    /// start.
    fn next_batch(&self, schedule: &mut Schedule<'_>) -> Option<(u64, Vec<Numbered>)> {
        let until = self.explorer.settings.searches_until.map(Instant::from_std);
        loop {
            let batch: Vec<Numbered> = std::iter::from_fn(|| schedule.next())
                .take(self.explorer.batch_size())
                .collect();
            let first = batch.first()?;
            let has_time = until.is_none_or(|it| Instant::now() < it);
            if has_time || first.planned.ignores_time_limit {
                return Some((first.number, batch));
            }
            schedule.drop_all_but_paths();
        }
    }

    /// Handles a program as soon as it ends: updates the progress and the schedule, and saves drafts. Its results are added to the
    /// summary later, in program order.
    fn note_end(&mut self, number: u64, execution: &mut Execution, schedule: &mut Schedule<'_>) {
        let explorer = self.explorer;
        explorer.record_progress(self.summary, execution);
        if let Some(queue) = schedule.queue_mut() {
            queue.note_end(number, &execution.reached_goals());
            self.learn_from_probe(execution, queue);
        }
        // Save now instead of in program order: an earlier program may wait for minutes, and the run may be killed meanwhile.
        if explorer.settings.keeps_going && execution.probed.is_none() {
            self.save_drafts(&explorer.summary_of(execution));
        }
    }

    /// If the execution is a probe, tells the queue whether the service offers its feature.
    fn learn_from_probe(&mut self, execution: &mut Execution, queue: &mut Queue) {
        let Some(feature) = execution.probed else {
            return;
        };
        if execution.is_cut_off {
            return;
        }
        self.endings.note(feature, execution);
        queue.note_probe(
            feature,
            execution.support(feature),
            self.endings.open_paths(),
        );
        if let Some(why) = execution.why_unsupported() {
            self.summary
                .left_out
                .insert(feature.name().to_owned(), why.to_owned());
            execution.is_uncounted = true;
        }
    }

    fn record_in_order(&mut self, pending: &mut Pending, first_waiting: u64) {
        while let Some(results) = pending.take_next(first_waiting) {
            // If the run stops at its first finding, drop the later batches that were running concurrently, so that the report is
            // repeatable.
            if self.builds.is_none() && self.has_enough() {
                continue;
            }
            for execution in results {
                self.explorer.record(self.summary, &execution);
                self.save_drafts(self.summary);
            }
        }
    }

    fn save_drafts(&self, summary: &Summary) {
        if let Some(drafts) = self.drafts {
            drafts.add_recovery(summary);
        }
    }
}

//! The search loop for recovery programs. The command line calls it through `Explorer`, or through [`Builds`] when it
//! compares a changed build with its baseline.
//!
//! The [`Schedule`] hands out numbered programs, beginning with *probes*, which test whether the service offers a
//! feature, and above all each *path*, or way to recover items. The loop runs them in batches, several at a time. When
//! a batch ends, the schedule learns from it at once, but its results enter the [`RecoverySummary`] in the order of
//! their numbers, so that a seed always gives the same report.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use lookback_command::CommandError;
use tokio::time::Instant;

use super::batch::FinishedBatch;
use crate::baseline::Builds;
use crate::generate::Numbered;
use crate::generate::queue::Queue;
use crate::generate::schedule::Schedule;
use crate::judge::recovery::{ProbeEndings, RecoverySummary, goals};
use crate::run::Explorer;
use crate::run::recovery::{Abort, Execution};
use crate::save::Drafts;

impl Explorer {
    /// Runs programs until the configured number of steps is reached. Unless `keeps_going` is set, stops after the
    /// first batch with a new finding.
    pub async fn explore(&self, summary: &mut RecoverySummary) {
        self.explore_saving(summary, None).await;
    }

    /// Like [`Self::explore`]. The unshrunk program of each new finding is saved in `drafts` at once, so that a killed
    /// run loses none.
    pub async fn explore_saving(&self, summary: &mut RecoverySummary, drafts: Option<&Drafts>) {
        let search = Search { explorer: self, summary, endings: ProbeEndings::default(), builds: None, drafts };
        search.run().await;
    }
}

impl Builds<'_> {
    /// Runs recovery programs on both builds and compares the results.
    ///
    /// # Errors
    /// A build cannot be reached.
    pub async fn explore_recovery(&self, summary: &mut RecoverySummary) -> Result<(), CommandError> {
        let search = Search {
            explorer: &self.change.explorer,
            summary,
            endings: ProbeEndings::default(),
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

/// The state of one search. `quick_probes` adds the methods that run probes before the loop starts.
pub(super) struct Search<'a> {
    pub explorer: &'a Explorer,
    pub summary: &'a mut RecoverySummary,
    /// How the probes that did not pass ended, which explains why a path was not judged.
    pub endings: ProbeEndings,
    /// Set when comparing with a baseline. It then receives every result, and decides when the search stops.
    pub builds: Option<&'a Builds<'a>>,
    /// Where the whole program of each new finding is saved at once.
    drafts: Option<&'a Drafts>,
}

/// The batches that have started and are not recorded yet, by the numbers of their first programs. They are recorded in
/// that order, so that the report does not depend on which ends first.
type Pending = BTreeMap<u64, BatchState>;

enum BatchState {
    Running,
    Ended(Vec<Execution>),
}

impl<'a> Search<'a> {
    async fn run(mut self) {
        let started = std::time::Instant::now();
        let outcome = self.run_batches().await;
        // `lost` says why the search had to be aborted, such as an unreachable service.
        self.summary.lost = outcome.err().map(|why| why.to_string());
        self.record_judged_paths();
        self.summary.settle_confirmed_causes();
        // When comparing with a baseline, only differences between the two builds count.
        if self.builds.is_none() {
            // A partial refusal is an operation that works for some tables, and is rejected as not implemented for
            // others.
            self.explorer.record_partial_refusals(self.summary);
            self.explorer.record_withdrawn_features(self.summary);
        }
        self.summary.took_s = started.elapsed().as_secs_f64();
        self.summary.interrupted = self.explorer.is_interrupted();
    }

    /// Records which paths were judged. If an option prevented judging a path, or running random programs, records that
    /// option too.
    fn record_judged_paths(&mut self) {
        let explorer = self.explorer;
        let settings = explorer.settings();
        // Every path has a probe, but on a real clock some need long waits.
        let narrowed_by = (!explorer.has_movable_clock).then_some("--max-wait");
        self.summary.set_path_coverage(&self.endings, narrowed_by);
        // A path that `--expectations` lists as not offered does not keep the run from passing.
        self.summary.accept_known_gaps(&settings.gate);

        // Probes add no steps to `progress`.
        let has_only_probed = self.summary.programs > 0 && explorer.progress.load(Ordering::Relaxed) == 0;
        let is_limited_by_time = settings.searches_until.is_some() && settings.steps > 0;
        let limiting_option = if is_limited_by_time { "--minutes" } else { "--steps" };
        self.summary.option_that_left_only_probes = has_only_probed.then(|| limiting_option.to_owned());
    }

    /// Runs the probes that have to precede all programs, if there are any.
    async fn schedule(&mut self) -> Result<Schedule<'a>, Abort> {
        let explorer = self.explorer;
        if explorer.has_movable_clock {
            return Ok(Schedule::on_movable_clock(&explorer.settings));
        }
        self.schedule_on_real_clock().await
    }

    /// The main loop: starts batches while there is room for them, and records each that ends, until none is left.
    async fn run_batches(&mut self) -> Result<(), Abort> {
        let explorer = self.explorer;
        // List every requested fault, so that the report shows those that were never injected.
        let faults = explorer.settings.faults.iter();
        self.summary.faults = faults.map(|fault| (*fault, 0)).collect();
        let mut schedule = self.schedule().await?;
        // The probes may already have found something.
        self.save_drafts(self.summary);
        // Each batch has a process of the service to itself. `count_max` is `None` if there is only one shared process.
        let running_max = explorer.pool.count_max.unwrap_or(1);
        let mut running = FuturesUnordered::new();
        let mut pending = Pending::default();
        loop {
            while running.len() < running_max
                && self.may_start_batch()
                && let Some((number, batch)) = self.next_batch(&mut schedule)
            {
                pending.insert(number, BatchState::Running);
                running.push(explorer.run_numbered(number, batch, self.builds));
            }
            // For the progress display.
            let untested_count = schedule.queue.untested_count();
            explorer.untested_count.store(untested_count, Ordering::Relaxed);

            let Some(finished) = running.next().await else {
                break;
            };
            let FinishedBatch { first_number, programs } = finished?;
            let mut results = Vec::new();
            for mut program in programs {
                self.note_end_of_program(program.number, &mut program.execution, &mut schedule);
                results.push(program.execution);
            }
            pending.insert(first_number, BatchState::Ended(results));
            self.record_in_order(&mut pending, schedule.first_waiting());
            // An in-process target never yields, which would starve the signal handling and progress display in this
            // task.
            tokio::task::yield_now().await;
        }
        // No more programs will start, so record all remaining batches without waiting for earlier numbers.
        self.record_in_order(&mut pending, u64::MAX);
        self.summary.avoided = schedule.queue.avoided();
        self.summary.needlessly_avoided = schedule.queue.needlessly_avoided();
        let all_goals = schedule.goals();
        let reached = &self.summary.reached;
        self.summary.most_important_open_goals = goals::most_important_open(&all_goals, reached);
        self.summary.goals = goals::table(all_goals, reached);
        Ok(())
    }

    /// Whether the findings so far end the search.
    fn has_found_enough(&self) -> bool {
        match self.builds {
            Some(builds) => builds.must_stop_search(),
            None => !self.explorer.settings.keeps_going && self.summary.ends_search(),
        }
    }

    fn may_start_batch(&self) -> bool {
        !self.explorer.is_interrupted() && !self.has_found_enough() && self.explorer.pool.failed_start().is_none()
    }

    /// The number of the next batch's first program, and the batch. After the deadline, only programs that ignore the
    /// time limit start.
    fn next_batch(&self, schedule: &mut Schedule<'_>) -> Option<(u64, Vec<Numbered>)> {
        let until = self.explorer.settings.searches_until.map(Instant::from_std);
        loop {
            let batch: Vec<Numbered> =
                std::iter::from_fn(|| schedule.next()).take(self.explorer.batch_size()).collect();
            let first = batch.first()?;
            let has_time = until.is_none_or(|deadline| Instant::now() < deadline);
            if has_time || first.planned.ignores_time_limit {
                return Some((first.number, batch));
            }
            // The time is up. Drop this batch and all other programs except the probes of paths, which still have to
            // run.
            schedule.drop_all_but_paths();
        }
    }

    /// Handles a program as soon as it ends: updates the progress and the schedule, and saves drafts. Its results are
    /// added to the summary later, in program order.
    fn note_end_of_program(&mut self, number: u64, execution: &mut Execution, schedule: &mut Schedule<'_>) {
        let explorer = self.explorer;
        explorer.record_progress(self.summary, execution);
        schedule.queue.note_end(number);
        self.learn_from_probe(execution, &mut schedule.queue);
        // Save now instead of in program order: an earlier program may wait for minutes, and the run may be killed
        // meanwhile.
        if explorer.settings.keeps_going && execution.probed.is_none() {
            self.save_drafts(&explorer.summary_of(execution));
        }
    }

    /// If the execution is a probe, tells the queue whether the service offers its feature.
    fn learn_from_probe(&mut self, execution: &mut Execution, queue: &mut Queue) {
        let Some(feature) = execution.probed else {
            return;
        };
        // A probe that the deadline has stopped says nothing about its feature.
        if execution.is_cut_off {
            return;
        }
        self.endings.note(feature, execution);
        queue.note_probe(feature, execution.support(feature), self.endings.open_paths());
        if let Some(why) = execution.why_unsupported() {
            self.summary.left_out.insert(feature.name().to_owned(), why);
            execution.is_uncounted = true;
        }
    }

    /// Adds ended batches to the summary in the order of their numbers. It stops at a batch that is still running, or
    /// at `first_waiting`, the number of the first program that has yet to start.
    fn record_in_order(&mut self, pending: &mut Pending, first_waiting: u64) {
        while let Some(mut first) = pending.first_entry()
            && *first.key() < first_waiting
            && let BatchState::Ended(results) = first.get_mut()
        {
            let results = std::mem::take(results);
            first.remove();
            // If the run stops at its first finding, drop the later batches that were running concurrently, so that the
            // report is repeatable.
            if self.builds.is_none() && self.has_found_enough() {
                continue;
            }
            for execution in results {
                self.explorer.record(self.summary, &execution);
                self.save_drafts(self.summary);
            }
        }
    }

    fn save_drafts(&self, summary: &RecoverySummary) {
        if let Some(drafts) = self.drafts {
            drafts.add_recovery(summary);
        }
    }
}

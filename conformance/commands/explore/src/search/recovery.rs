//! Probes which recovery features a service offers, then runs recovery programs in batches.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use lookback_cases::finding::RecoveryPath;
use lookback_cases::run::Verdict;
use lookback_cases::tier::Tier;
use lookback_command::CommandError;
use lookback_traffic::recovery::Feature;
use lookback_traffic::recovery::situation::Pair;

use tokio::time::Instant;

use crate::baseline::Builds;
use crate::draw::Planned;
use crate::draw::schedule::{FIRST_PROGRAMS, Schedule, Support};
use crate::judge::recovery::{Endings, Finding, Summary, goals};
use crate::run::Explorer;
use crate::run::recovery::{Abort, Execution};
use crate::save::Drafts;

/// Each batch that has started and is not recorded, by its first number, with its results once it has ended. Results count in the
/// order of their programs, so that the report does not depend on which ends first.
#[derive(Default)]
struct InOrder(BTreeMap<u64, Option<Vec<Execution>>>);

impl InOrder {
    /// The results of the first batch, if it has ended, and no program that is still `waiting` to start precedes it.
    fn release(&mut self, waiting: u64) -> Option<Vec<Execution>> {
        let first = self.0.first_entry();
        first
            .filter(|it| it.get().is_some() && *it.key() < waiting)?
            .remove()
    }
}

/// The batch size for a service without a movable clock. Its programs run concurrently, so that their waits overlap.
const BATCH_PROGRAMS: usize = FIRST_PROGRAMS as usize;
/// The longest that a feature probe may wait in real time. It is short, because a service reports a missing feature at once.
const PROBE_WAIT_S_MAX: u64 = 2;

/// Tells the schedule which feature the service offers, if the execution is its probe.
fn learn_from_probe(
    execution: &mut Execution,
    schedule: &mut Schedule<'_>,
    endings: &mut Endings,
    summary: &mut Summary,
) {
    let Some(feature) = execution.probed.filter(|_| !execution.is_cut_off) else {
        return;
    };
    let support = execution.support(feature);
    schedule.note(feature, support);
    endings.note(feature, execution);
    schedule.set_open_paths(endings.open_paths());
    if let (Support::Missing, Some((_, why))) = (support, execution.inconclusive_verdict()) {
        (summary.left_out).insert(feature.name().to_owned(), why.to_owned());
        execution.is_aside = true;
    }
}

impl Builds<'_> {
    /// Compares the builds in recovery programs.
    ///
    /// # Errors
    /// A build cannot be reached.
    pub async fn explore_recovery(&self, summary: &mut Summary) -> Result<(), CommandError> {
        self.change
            .explorer
            .explore_beside(summary, Some(self), None)
            .await;
        summary.lost.clone().map(CommandError).map_or(Ok(()), Err)
    }
}

impl Explorer {
    /// Runs programs until the configured number of steps is reached. Unless `keeps_going` is set, stops after the first batch
    /// with a new finding.
    pub async fn explore(&self, summary: &mut Summary) {
        self.explore_beside(summary, None, None).await;
    }

    /// Like [`Self::explore`]. Each new cause is saved in `drafts` at once.
    #[doc(hidden)]
    pub async fn explore_saving(&self, summary: &mut Summary, drafts: Option<&Drafts>) {
        self.explore_beside(summary, None, drafts).await;
    }

    /// Like [`Self::explore`]. With `builds`, those get every result, and say when to stop.
    async fn explore_beside(
        &self,
        summary: &mut Summary,
        builds: Option<&Builds<'_>>,
        drafts: Option<&Drafts>,
    ) {
        let (started, mut endings) = (std::time::Instant::now(), Endings::default());
        summary.lost = self
            .run_batches(summary, &mut endings, builds, drafts)
            .await
            .err()
            .map(|error| error.to_string());
        // The state machine begins with a probe of each path, as far as that has time to wait.
        let narrowed_by = match (self.settings.is_guided, self.has_movable_clock) {
            (true, true) => None,
            (true, false) => Some("--max-wait"),
            (false, _) => Some("--steps"),
        };
        summary.cover(&endings, narrowed_by);
        let has_only_probed = summary.programs > 0 && self.progress.load(Ordering::Relaxed) == 0;
        let limit = match self.settings.searches_until {
            Some(_) if self.settings.steps > 0 => "--minutes",
            _ => "--steps",
        };
        summary.only_probes_by = has_only_probed.then(|| limit.to_owned());
        summary.accept_known_gaps(&self.settings.gate);
        // Beside a baseline, only a difference between the builds counts.
        if builds.is_none() {
            self.record_partial_refusals(summary);
        }
        summary.took_s = started.elapsed().as_secs_f64();
        summary.interrupted = self.is_interrupted();
    }

    /// `None` if the service is known to have no recovery.
    async fn schedule(
        &self,
        summary: &mut Summary,
        endings: &mut Endings,
        builds: Option<&Builds<'_>>,
    ) -> Result<Option<Schedule<'_>>, Abort> {
        let settings = &self.settings;
        if settings.is_guided {
            return Ok(Some(match self.has_movable_clock {
                true => Schedule::of_machine(settings, self.batch_size() > 1),
                false => {
                    self.schedule_on_real_clock(summary, endings, builds)
                        .await?
                }
            }));
        }
        let missing = self.probe(summary, endings, builds).await?;
        if missing.is_superset(
            &[
                Feature::Backups,
                Feature::PointInTimeRecovery,
                Feature::Imports,
            ]
            .into(),
        ) {
            return Ok(None);
        }
        if settings.programs.has_situations {
            summary.situations = Pair::all().map(|it| (it.name().to_owned(), 0)).collect();
        }
        Ok(Some(Schedule::released(
            settings,
            self.has_movable_clock,
            missing,
        )))
    }

    async fn run_batches(
        &self,
        summary: &mut Summary,
        endings: &mut Endings,
        builds: Option<&Builds<'_>>,
        drafts: Option<&Drafts>,
    ) -> Result<(), Abort> {
        let settings = &self.settings;
        summary.faults = settings.faults.iter().map(|it| (*it, 0)).collect();
        let save = |summary: &Summary| drafts.iter().for_each(|it| it.add_recovery(summary));
        let schedule = self.schedule(summary, endings, builds).await?;
        save(summary);
        let Some(mut schedule) = schedule else {
            return Ok(());
        };
        let batches_max = self.instances.count_max.unwrap_or(1);
        let has_enough = |summary: &Summary| match builds {
            Some(builds) => builds.has_enough(),
            None => !settings.keeps_going && summary.ends_search(),
        };
        let (mut running, mut in_order) = (FuturesUnordered::new(), InOrder::default());
        loop {
            while running.len() < batches_max
                && !self.is_interrupted()
                && !has_enough(summary)
                && self.instances.failed_start().is_none()
                && let Some((number, batch)) = self.next_batch(&mut schedule)
            {
                in_order.0.insert(number, None);
                let numbers = Vec::from_iter(batch.iter().map(|it| it.0));
                running.push(
                    async move { (number, numbers, self.run_confirmed(batch, builds).await) },
                );
            }
            (self.untested_count).store(schedule.untested_count(), Ordering::Relaxed);
            let is_last = running.is_empty();
            if let Some((number, numbers, results)) = running.next().await {
                let mut results = results?;
                for (execution, own) in results.iter_mut().zip(numbers) {
                    schedule.note_end(own, &execution.reached_goals());
                    self.note_end(summary, execution);
                    learn_from_probe(execution, &mut schedule, endings, summary);
                    // An earlier program may wait for a real timer for minutes, and a run may be killed meanwhile.
                    if settings.keeps_going && execution.probed.is_none() {
                        save(&self.summary_of(execution));
                    }
                }
                in_order.0.insert(number, Some(results));
            }
            let waiting = if is_last {
                u64::MAX
            } else {
                schedule.first_waiting()
            };
            while let Some(results) = in_order.release(waiting) {
                let is_wanted = builds.is_some() || !has_enough(summary);
                for execution in results.into_iter().filter(|_| is_wanted) {
                    self.record(summary, &execution);
                    save(summary);
                }
            }
            if is_last {
                summary.goals = goals::table(schedule.goals(), &summary.reached);
                return Ok(());
            }
            // An in-process target never yields, which would starve the signal handling and progress display in this task.
            tokio::task::yield_now().await;
        }
    }

    /// The next programs with their numbers, and the first of those. However short its time, a run judges every path and every fault.
    fn next_batch(&self, schedule: &mut Schedule<'_>) -> Option<(u64, Vec<(u64, Planned)>)> {
        loop {
            let batch =
                Vec::from_iter(std::iter::from_fn(|| schedule.next()).take(self.batch_size()));
            let (number, first) = batch.first()?;
            let until = self.settings.searches_until.map(Instant::from_std);
            if until.is_none_or(|it| Instant::now() < it) || first.is_owed {
                return Some((*number, batch));
            }
            schedule.drop_all_but_paths();
        }
    }

    async fn run_confirmed(
        &self,
        batch: Vec<(u64, Planned)>,
        builds: Option<&Builds<'_>>,
    ) -> Result<Vec<Execution>, Abort> {
        if let Some(builds) = builds
            && !builds.may_search().await
        {
            return Ok(Vec::new());
        }
        let (settings, (numbers, batch)) = (&self.settings, <(Vec<_>, _)>::from_iter(batch));
        let until = settings.searches_until.map(Instant::from_std);
        let count = |it: &Planned| {
            self.progress.fetch_add(it.steps, Ordering::Relaxed);
        };
        let executions = self.run_batch(batch, settings.wait_s_max, until, builds, count);
        let mut executions = executions.await?;
        // Every shard runs all probes.
        for (execution, number) in executions.iter_mut().zip(numbers) {
            execution.is_aside |= !settings.shard.contains(number);
        }
        Ok(executions)
    }

    /// Takes note of what does not wait for the turn of its program.
    pub(super) fn note_end(&self, summary: &mut Summary, execution: &Execution) {
        summary
            .leftovers
            .extend_from_slice(&execution.run.leftovers);
        if let Ok(mut paths) = self.judged_paths.lock() {
            paths.extend(
                execution
                    .judged(&self.settings.gate)
                    .iter()
                    .filter_map(|it| it.path),
            );
        }
    }

    /// The findings of one program alone.
    fn summary_of(&self, execution: &Execution) -> Summary {
        let (mut alone, gate) = (Summary::default(), &self.settings.gate);
        let findings = execution.findings(gate).into_iter();
        findings.for_each(|it| alone.add(it, gate));
        alone
    }

    pub(super) fn batch_size(&self) -> usize {
        self.instances.count_max.map_or(BATCH_PROGRAMS, |_| 1)
    }

    pub(super) async fn run_batch(
        &self,
        batch: Vec<Planned>,
        wait_s_max: u64,
        until: Option<Instant>,
        builds: Option<&Builds<'_>>,
        on_finished: impl Fn(&Planned),
    ) -> Result<Vec<Execution>, Abort> {
        let mut executions = self.execute(batch, wait_s_max, until, on_finished).await?;
        let Some(builds) = builds else {
            for execution in &mut executions {
                self.run_without_faults(execution).await?;
            }
            let rulings = executions.iter_mut().map(|it| self.rule_on(it));
            futures::future::try_join_all(rulings).await?;
            return Ok(executions);
        };
        // Where the change has found nothing, a baseline that has no time left could show no regression.
        let (owed, optional): (Vec<_>, Vec<_>) = executions.iter().partition(|it| {
            it.run.failure.is_some()
                || it.probed.is_some_and(|it| it.is_path())
                || (!it.is_cut_off && it.inconclusive_verdict().is_some())
        });
        let optional = Vec::from_iter(optional.into_iter().filter(|it| !it.is_cut_off));
        let in_time = async {
            let following = builds.follow(&optional, wait_s_max);
            match until {
                Some(until) => (tokio::time::timeout_at(until, following).await).unwrap_or(Ok(())),
                None => following.await,
            }
        };
        futures::try_join!(builds.follow(&owed, wait_s_max), in_time).map_err(Abort::Baseline)?;
        Ok(executions)
    }

    /// Runs a small probe program for each feature. Returns the features that the service does not offer.
    async fn probe(
        &self,
        summary: &mut Summary,
        endings: &mut Endings,
        builds: Option<&Builds<'_>>,
    ) -> Result<BTreeSet<Feature>, Abort> {
        let features = Feature::ALL.iter().filter(|(feature, _)| {
            self.settings.programs.has_situations || !feature.is_for_situations()
        });
        let probes = Vec::from_iter(
            features
                .clone()
                .map(|(feature, _)| Planned::from(feature.probe())),
        );
        let batches = probes.chunks(self.batch_size());
        let batches =
            batches.map(|it| self.run_batch(it.to_vec(), PROBE_WAIT_S_MAX, None, builds, |_| {}));
        let probes = futures::future::try_join_all(batches)
            .await?
            .into_iter()
            .flatten();
        let (mut missing, probes) = (BTreeSet::new(), Vec::from_iter(probes));
        for (&(feature, name), probe) in features.zip(&probes) {
            summary.leftovers.extend_from_slice(&probe.run.leftovers);
            // A probe may wait only briefly. If it needs longer but `--max-wait` allows that for the real programs, its
            // "unsupported" verdict does not show that the feature is missing.
            let waits_s = probe.case.waits_s() as u64;
            let probe_lacked_time =
                !self.has_movable_clock && waits_s > 0 && waits_s <= self.settings.wait_s_max;
            let mut of_machine = RecoveryPath::ALL
                .map(lookback_machine::Feature::of_path)
                .into_iter();
            if let Some(feature) = of_machine.find(|it| it.name() == name)
                && !probe_lacked_time
                && let Some((Verdict::Unsupported, _)) = probe.inconclusive_verdict()
            {
                endings.note(feature, probe);
            }
            // A feature whose probe needs a missing feature counts as missing too.
            if feature.probe().without(|it| missing.contains(&it)) != feature.probe() {
                missing.insert(feature);
            } else if let (Some((Verdict::Unsupported, reason)), false) =
                (probe.inconclusive_verdict(), probe_lacked_time)
            {
                missing.insert(feature);
                summary.left_out.insert(name.to_owned(), reason.to_owned());
                // If the feature was offered when the expectations were recorded, its absence has the highest severity.
                if let Some(cause) = self.settings.gate.withdrawn_feature_cause(name) {
                    summary.add(
                        Finding::new(Tier::Data, cause, reason.to_owned()),
                        &self.settings.gate,
                    );
                }
            }
        }
        if !self.settings.gate.omits_probes {
            summary.has_probes = true;
            self.record_aside(summary, probes);
        }
        Ok(missing)
    }

    /// Adds what probes have seen, which are no programs of the run.
    pub(super) fn record_aside(&self, summary: &mut Summary, probes: Vec<Execution>) {
        for mut execution in probes {
            execution.is_aside = true;
            self.record(summary, &execution);
        }
    }

    fn record_partial_refusals(&self, summary: &mut Summary) {
        for refusal in self.settings.shared.lacks().partial_refusals() {
            let cause = format!("{}: not implemented for some tables", refusal.operation);
            let detail = "a request that differs from it only in names has succeeded";
            let finding = Finding::new(Tier::Data, cause, detail.to_owned());
            summary.add(finding, &self.settings.gate);
        }
    }

    /// Adds one program's results to `summary`.
    pub(super) fn record(&self, summary: &mut Summary, execution: &Execution) {
        if !execution.is_aside {
            summary.programs += 1;
            summary.steps += execution.program.operation_count();
        }
        summary
            .broken_features
            .extend(execution.broken_feature().map(str::to_owned));
        for why in &execution.run.trail.fields_not_compared {
            *summary.fields_not_compared.entry(*why).or_default() += 1;
        }
        summary.reached.extend(execution.reached_goals());
        for (fault, count) in execution.injected() {
            *summary.faults.entry(fault).or_default() += count;
        }
        for judged in execution.judged(&self.settings.gate) {
            summary.count(&judged);
        }
        for (pair, is_right) in execution.pairs() {
            summary.tried.insert(pair.name().to_owned());
            *summary
                .situations
                .entry(pair.name().to_owned())
                .or_default() += u64::from(is_right);
        }
        let findings = execution.findings(&self.settings.gate);
        summary.whole_programs = self.settings.gate.judges_whole_programs;
        // An inconclusive ending is reported as "not compared", unless the program had already returned wrong data and the
        // steps after that are ignored anyway.
        let has_no_loss = findings.iter().all(|finding| finding.tier != Tier::Data);
        if !execution.is_aside && (summary.whole_programs || has_no_loss) {
            summary.not_compared.extend(
                execution
                    .inconclusive_verdict()
                    .map(|(_, reason)| reason.to_owned()),
            );
        }
        // One step may differ in several places with the same cause.
        let mut seen = BTreeSet::new();
        findings
            .into_iter()
            .filter(|it| seen.insert((it.step, it.cause.clone(), it.former_cause.clone(), it.tier)))
            .for_each(|finding| summary.add(finding, &self.settings.gate));
    }
}

//! Probes which recovery features a service offers, then runs recovery programs in batches.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::Instant;

use lookback_cases::run::Verdict;
use lookback_cases::tier::Tier;
use lookback_traffic::recovery::situation::Pair;
use lookback_traffic::recovery::{Feature, Program};

use super::execute::{Abort, Execution, model_failure};
use super::{Explorer, Finding, Summary};

/// The batch size for a service without a movable clock. Its programs run concurrently, so that their waits overlap.
const BATCH_PROGRAMS: usize = 32;
/// The longest that a feature probe may wait in real time. It is short, because a service reports a missing feature at once.
const PROBE_WAIT_S_MAX: u64 = 2;

impl Explorer {
    /// Runs programs until the configured number of steps is reached. Unless `keeps_going` is set, stops after the first batch
    /// with a new finding.
    pub async fn explore(&self, summary: &mut Summary) {
        let started = Instant::now();
        summary.lost = self
            .run_batches(summary)
            .await
            .err()
            .map(|error| error.to_string());
        summary.took_s = started.elapsed().as_secs_f64();
        summary.interrupted = self.is_interrupted();
    }

    async fn run_batches(&self, summary: &mut Summary) -> Result<(), Abort> {
        let settings = &self.settings;
        let missing = self.missing_features(summary).await?;
        if [
            Feature::Backups,
            Feature::PointInTimeRecovery,
            Feature::Imports,
        ]
        .iter()
        .all(|it| missing.contains(it))
        {
            return Ok(());
        }
        if settings.programs.has_situations {
            summary.situations = Pair::all().map(|it| (it.name().to_owned(), 0)).collect();
        }
        let mut generated_steps = 0;
        let mut programs = (0..)
            .map_while(|number| {
                // The first batch uses only small tables: emulators are slow on large ones, and most defects show on small ones.
                let mut generator = settings.programs;
                generator.has_small_data |=
                    !self.has_movable_clock && number < BATCH_PROGRAMS as u64;
                let program = (generated_steps < settings.steps)
                    .then(|| generator.draw(settings.seed, number))?;
                generated_steps += program.steps().len() as u64;
                Some((number, program))
            })
            .filter(|(number, _)| settings.shard.contains(*number))
            .map(|(_, program)| program.without(|feature| missing.contains(&feature)))
            .peekable();
        let batch_size = if self.has_movable_clock {
            1
        } else {
            BATCH_PROGRAMS
        };
        while programs.peek().is_some()
            && !self.is_interrupted()
            && (settings.keeps_going || !summary.has_new_findings())
        {
            let batch = programs.by_ref().take(batch_size).collect();
            let count_progress = |program: &Program| {
                self.progress
                    .fetch_add(program.steps().len() as u64, Ordering::Relaxed);
            };
            for execution in self
                .execute(batch, settings.wait_s_max, count_progress)
                .await?
            {
                self.record(summary, execution).await;
            }
            // An in-process target never yields, which would starve the signal handling and progress display in this task.
            tokio::task::yield_now().await;
        }
        Ok(())
    }

    /// Runs a small probe program for each feature, and returns the features that the service does not offer.
    async fn missing_features(&self, summary: &mut Summary) -> Result<BTreeSet<Feature>, Abort> {
        let features = Feature::ALL.iter().filter(|(feature, _)| {
            self.settings.programs.has_situations || !feature.is_for_situations()
        });
        let probes = features
            .clone()
            .map(|(feature, _)| feature.probe())
            .collect();
        let mut missing = BTreeSet::new();
        for (&(feature, name), probe) in
            features.zip(self.execute(probes, PROBE_WAIT_S_MAX, |_| {}).await?)
        {
            summary.leftovers.extend_from_slice(&probe.run.leftovers);
            // A probe may wait only briefly. If it needs longer but `--max-wait` allows that for the real programs, its
            // "unsupported" verdict does not show that the feature is missing.
            let waits_s = probe.case.waits_s() as u64;
            let probe_lacked_time =
                !self.has_movable_clock && waits_s > 0 && waits_s <= self.settings.wait_s_max;
            // A feature whose probe needs a missing feature counts as missing too.
            if probe.program.without(|it| missing.contains(&it)) != probe.program {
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
        Ok(missing)
    }

    /// Adds one program's results to `summary`. Its findings count only if the reference model passes the same case.
    async fn record(&self, summary: &mut Summary, execution: Execution) {
        summary.programs += 1;
        summary.steps += execution.program.steps().len() as u64;
        summary
            .leftovers
            .extend_from_slice(&execution.run.leftovers);
        for description in execution.verified() {
            *summary.verified.entry(description.to_owned()).or_default() += 1;
        }
        for pair in execution.passed_steps().filter_map(|it| it.pair) {
            *summary
                .situations
                .entry(pair.name().to_owned())
                .or_default() += 1;
        }
        let findings = execution.findings(&self.settings.gate);
        summary.whole_programs = self.settings.gate.judges_whole_programs;
        // An inconclusive ending is reported as "not compared", unless the program had already returned wrong data and the
        // steps after that are ignored anyway.
        if summary.whole_programs || findings.iter().all(|finding| finding.tier != Tier::Data) {
            summary.not_compared.extend(
                execution
                    .inconclusive_verdict()
                    .map(|(_, reason)| reason.to_owned()),
            );
        }
        if findings.is_empty() {
            return;
        }
        if let Some(reason) = model_failure(&execution.case).await {
            summary.not_compared.push(format!("a program that the reference model fails too, which is a defect of Lookback: {reason}"));
        } else {
            findings
                .into_iter()
                .for_each(|finding| summary.add(finding, &self.settings.gate));
        }
    }
}

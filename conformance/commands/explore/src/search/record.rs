//! Adds the results of recovery programs to the summary of a run.
//!
//! The search loop and the probe modules call this.
//!
//! - A *probe* is a short program that tests whether the service offers one feature.
//! - A *path* is a way to recover items, such as a backup, a point-in-time restore or an export.
//! - A *goal* is something that a run should try at least once, such as a kill during an export.
//! - A *loss* is a finding of wrong or unrecoverable data.

use std::collections::BTreeSet;

use lookback_cases::run::Verdict;
use lookback_cases::tier::Tier;

use crate::judge::recovery::{Finding, Summary};
use crate::run::Explorer;
use crate::run::recovery::Execution;

impl Explorer {
    /// Records the resources that a program could not delete, and, for the progress display, the paths that it judged. This is called
    /// as soon as the program ends, even if its results are later dropped.
    pub(super) fn record_progress(&self, summary: &mut Summary, execution: &Execution) {
        summary
            .leftovers
            .extend_from_slice(&execution.run.leftovers);
        if let Ok(mut paths) = self.judged_paths.lock() {
            let judged = execution.judged(&self.settings.gate);
            paths.extend(judged.iter().filter_map(|it| it.path));
        }
    }

    /// A summary with nothing but the findings of one program.
    pub(super) fn summary_of(&self, execution: &Execution) -> Summary {
        let gate = &self.settings.gate;
        let mut summary = Summary::default();
        for finding in execution.findings(gate) {
            summary.add(finding, gate);
        }
        summary
    }

    /// Adds the findings and coverage of probes, without counting them as programs of the run.
    pub(super) fn record_uncounted(&self, summary: &mut Summary, probes: Vec<Execution>) {
        for mut probe in probes {
            probe.is_uncounted = true;
            self.record(summary, &probe);
        }
    }

    /// Adds one program's results to `summary`.
    pub(super) fn record(&self, summary: &mut Summary, execution: &Execution) {
        let gate = &self.settings.gate;
        if !execution.is_uncounted {
            summary.programs += 1;
            summary.steps += execution.program.operation_count();
        }
        summary.whole_programs = gate.judges_whole_programs;
        self.record_coverage(summary, execution);

        let findings = execution.findings(gate);
        // An inconclusive ending is reported as "not compared", unless the program had already returned wrong data and the
        // steps after that are ignored anyway.
        let ends_at_loss =
            !gate.judges_whole_programs && findings.iter().any(|it| it.tier == Tier::Data);
        // The frozen programs of `--expectations` may count on a SYSTEM backup that has lawfully expired. Nothing is promised about
        // their remaining steps, so leaving those out is no gap.
        let ends_lawfully =
            !self.settings.is_guided && execution.run.verdict == Verdict::Unspecified;
        if let Some((_, reason)) = execution.inconclusive_verdict()
            && !ends_lawfully
            && !execution.is_uncounted
            && !ends_at_loss
        {
            summary.not_compared.push(reason.to_owned());
        }
        // One step may differ in several places with the same cause.
        let mut seen = BTreeSet::new();
        for finding in findings {
            let key = (
                finding.step,
                finding.cause.clone(),
                finding.former_cause.clone(),
                finding.tier,
            );
            if seen.insert(key) {
                summary.add(finding, gate);
            }
        }
    }

    /// Adds what a program has tested: features, fields, goals, faults, paths and situations.
    fn record_coverage(&self, summary: &mut Summary, execution: &Execution) {
        if let Some(feature) = execution.broken_feature() {
            summary.broken_features.insert(feature.to_owned());
        }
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
        for tried in execution.tried_pairs() {
            let name = tried.pair.name();
            summary.tried.insert(name.to_owned());
            *summary.situations.entry(name.to_owned()).or_default() += u64::from(tried.is_right);
        }
    }

    /// Adds a finding for each operation that succeeded for some tables but was rejected as not implemented for others.
    pub(super) fn record_partial_refusals(&self, summary: &mut Summary) {
        for refusal in self.settings.shared.lacks().partial_refusals() {
            let cause = format!("{}: not implemented for some tables", refusal.operation);
            let detail = "a request that differs from it only in names has succeeded";
            let finding = Finding::new(Tier::Data, cause, detail.to_owned());
            summary.add(finding, &self.settings.gate);
        }
    }
}

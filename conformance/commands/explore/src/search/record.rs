//! Adds the result of each recovery program, an [`Execution`], to the [`RecoverySummary`] of a run: its findings, and
//! what it has covered. `settings.gate` has the options that decide which findings fail the run.

use std::collections::BTreeSet;

use lookback_findings::finding::Tier;

use crate::judge::recovery::{FailureGroup, RecoverySummary};
use crate::run::recovery::Execution;
use crate::run::{Explorer, lock};

impl Explorer {
    /// Records the resources that a program could not delete, and, for the progress display, the recovery paths that it
    /// judged. This is called as soon as the program ends, even if its results are later dropped.
    pub(super) fn record_progress(&self, summary: &mut RecoverySummary, execution: &Execution) {
        summary.leftovers.extend_from_slice(&execution.run.leftovers);
        let judged = execution.recovery_outcomes(&self.settings.gate);
        lock(&self.judged_paths).extend(judged.iter().filter_map(|it| it.path));
    }

    /// A summary with nothing but the findings of one program.
    pub(super) fn summary_of(&self, execution: &Execution) -> RecoverySummary {
        let gate = &self.settings.gate;
        let mut summary = RecoverySummary::default();
        for finding in execution.findings(gate) {
            summary.add(finding, gate);
        }
        summary
    }

    /// Adds one program's results to `summary`.
    pub(super) fn record(&self, summary: &mut RecoverySummary, execution: &Execution) {
        let gate = &self.settings.gate;
        if !execution.is_uncounted {
            summary.programs += 1;
            summary.steps += execution.program.operation_count();
        }
        summary.passed_steps.extend(execution.passed_steps());
        self.record_coverage(summary, execution);

        let findings = execution.findings(gate);
        self.record_early_end(summary, execution, &findings);
        summary.note_told_losses(&execution.run.losses, &findings, gate);
        // One step may differ in several places with the same cause, which counts as one occurrence.
        let mut seen = BTreeSet::new();
        for finding in findings {
            let key = (finding.step, finding.cause.clone(), finding.tier);
            if seen.insert(key) {
                summary.add(finding, gate);
            }
        }
    }

    /// If a program has neither passed nor failed, records that it has left its later steps untested. That keeps the
    /// run from passing.
    fn record_early_end(&self, summary: &mut RecoverySummary, execution: &Execution, findings: &[FailureGroup]) {
        let Some((_verdict, reason)) = execution.inconclusive_verdict() else {
            return;
        };
        // The steps after a loss that stands for its consequences are ignored anyway.
        let gate = &self.settings.gate;
        let mut losses = findings.iter().filter(|it| it.tier == Tier::Data);
        let ignores_later_steps = losses.any(|it| gate.lets_hide(it.tier, &it.cause));
        if execution.is_uncounted || ignores_later_steps {
            return;
        }
        summary.not_compared.push(reason.text.clone());
        if let Some(cause) = execution.only_unconfirmed_cause() {
            summary.unconfirmed.insert(reason.text, cause.clone());
        }
    }

    /// Adds what a program has tested: features, response fields, goals (things that a run should try at least once),
    /// injected faults and recovery paths.
    fn record_coverage(&self, summary: &mut RecoverySummary, execution: &Execution) {
        if let Some(feature) = execution.broken_feature() {
            summary.broken_features.insert(feature.to_owned());
        }
        for why in &execution.run.check_log.fields_not_compared {
            *summary.fields_not_compared.entry(*why).or_default() += 1;
        }
        summary.reached.extend(execution.reached_goals());
        for (fault, count) in execution.tested_fault_counts() {
            *summary.faults.entry(fault).or_default() += count;
        }
        for judged in execution.recovery_outcomes(&self.settings.gate) {
            summary.count(&judged);
        }
    }

    /// Adds a finding for each feature that the service no longer offers, although it did when the expectations were
    /// written.
    pub(super) fn record_withdrawn_features(&self, summary: &mut RecoverySummary) {
        let gate = &self.settings.gate;
        for (feature, why) in summary.left_out.clone() {
            if let Some(cause) = gate.withdrawn_feature_cause(&feature) {
                summary.add(FailureGroup::new(Tier::Data, cause, why), gate);
            }
        }
    }

    /// Adds a finding for each operation that succeeded for some tables but was rejected as not implemented for others.
    pub(super) fn record_partial_refusals(&self, summary: &mut RecoverySummary) {
        for refusal in self.settings.shared.lacks().partial_refusals() {
            let cause = format!("{}: not implemented for some tables", refusal.operation);
            let detail = "a request that differs from it only in names has succeeded";
            let finding = FailureGroup::new(Tier::Data, cause, detail.to_owned());
            summary.add(finding, &self.settings.gate);
        }
    }
}

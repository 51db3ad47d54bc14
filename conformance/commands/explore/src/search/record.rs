//! Adds the result of each recovery program, an [`Execution`], to the [`Summary`] of a run: its findings, and what it has covered. A
//! *recovery program* is a random program of writes, backups, restores, exports and imports. This file also records the *probes*, the short
//! programs that test whether the service offers a feature.
//!
//! A *recovery path* is a way of getting items back, such as a restore to a point in time. `settings.gate` has the options that decide
//! which findings fail the run.

use std::collections::BTreeSet;

use lookback_cases::finding::Tier;
use lookback_cases::run::Verdict;
use lookback_reporting::incidents::{Incident, IncidentKind};

use crate::judge::recovery::{Finding, Summary};
use crate::run::Explorer;
use crate::run::recovery::Execution;

impl Explorer {
    /// Records the resources that a program could not delete, and, for the progress display, the recovery paths that it judged. This is
    /// called as soon as the program ends, even if its results are later dropped.
    pub(super) fn record_progress(&self, summary: &mut Summary, execution: &Execution) {
        summary
            .leftovers
            .extend_from_slice(&execution.run.leftovers);
        if let Ok(mut paths) = self.judged_paths.lock() {
            let judged = execution.recovery_outcomes(&self.settings.gate);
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
        self.record_early_end(summary, execution, &findings);
        // One step may differ in several places with the same cause, which counts as one occurrence.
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

    /// If a program has neither passed nor failed, records that it has left its later steps untested. An entry in `not_compared` keeps the
    /// run from passing, while an incident of the kind `NotJudged` is only mentioned in the report.
    fn record_early_end(&self, summary: &mut Summary, execution: &Execution, findings: &[Finding]) {
        let Some((verdict, reason)) = execution.inconclusive_verdict() else {
            return;
        };
        // *Frozen* programs are the same in every release, and are used with `--expectations`. One may end at something that DynamoDB does
        // not promise, such as a SYSTEM backup that the service was allowed to expire. Every run on that service ends at the same step, so
        // such an end does not keep the run from passing.
        let is_frozen = !self.settings.is_guided;
        if is_frozen && verdict == Verdict::Unspecified {
            let title = format!("the later steps of a recovery program, because {reason}");
            let incident = Incident::new(IncidentKind::NotJudged, title);
            self.settings.shared.incidents.add(incident);
            return;
        }
        // Unless whole programs are judged, the steps after wrong data are ignored anyway.
        let has_wrong_data = findings.iter().any(|it| it.tier == Tier::Data);
        let ignores_later_steps = has_wrong_data && !self.settings.gate.judges_whole_programs;
        if execution.is_uncounted || ignores_later_steps {
            return;
        }
        summary.not_compared.push(reason.to_owned());
    }

    /// Adds what a program has tested: features, response fields, goals (things that a run should try at least once), injected faults and
    /// recovery paths.
    fn record_coverage(&self, summary: &mut Summary, execution: &Execution) {
        if let Some(feature) = execution.broken_feature() {
            summary.broken_features.insert(feature.to_owned());
        }
        for why in &execution.run.trail.fields_not_compared {
            *summary.fields_not_compared.entry(*why).or_default() += 1;
        }
        summary.reached.extend(execution.reached_goals());
        for (fault, count) in execution.tested_fault_counts() {
            *summary.faults.entry(fault).or_default() += count;
        }
        for judged in execution.recovery_outcomes(&self.settings.gate) {
            summary.count(&judged);
        }
        // A pair is a recovery path together with a *situation*, a prepared state of the table in which a frozen program tries that path.
        for tried in execution.tried_pairs() {
            let name = tried.pair.name();
            summary.tried.insert(name.to_owned());
            let right_count = summary.situations.entry(name.to_owned()).or_default();
            if tried.is_right {
                *right_count += 1;
            }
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

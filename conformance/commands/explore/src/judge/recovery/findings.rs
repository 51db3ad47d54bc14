//! Maps each failure of a recovery program back to the operation that caused it.

use std::sync::Arc;

use lookback_cases::blame::strength::clause_of_files;
use lookback_cases::finding::{Blamed, Harm, Kind, RecoveryPath};
use lookback_cases::released::outline::{StepDifference, by_step};
use lookback_cases::run::Verdict;
use lookback_cases::tier::Tier;
use lookback_cases::words;
use lookback_gate::confirmation::Ruling;
use lookback_machine::Feature;
use lookback_reproduce::Failure;

use super::Finding;
use crate::draw::schedule::Support;
use crate::run::recovery::Execution;
use crate::settings::Gate;

pub(crate) const LIVE_TABLE: &str = "live table";
/// How much of what a service has printed before an outage is shown.
const OUTPUT_LINES: usize = 3;

/// The failure that a difference stands for, which is the one that the report shows.
fn failure_of<'f>(difference: &StepDifference, failures: &'f [Failure]) -> Option<&'f Failure> {
    let own = failures
        .iter()
        .filter(|it| (it.0.step.index, it.0.blamed) == (difference.step, difference.blamed));
    own.min_by_key(|it| words::difference(&it.0) != difference.detail)
}

impl Execution {
    /// The findings up to the first step with wrong or unrecoverable data ([`Tier::Data`]). Later findings may only be
    /// consequences. They count if the gate judges whole programs, or if a path of the state machine is blamed for them.
    pub fn findings(&self, gate: &Gate) -> Vec<Finding> {
        let (mut findings, frozen) = (Vec::new(), self.program.frozen());
        let mut step_with_wrong_data = None;
        let failures = Vec::from_iter(self.run.failure.iter().flat_map(Failure::all_of));
        let differences = self.run.failure.iter().flat_map(|it| match frozen {
            Some(_) => by_step(it),
            None => super::differences::of_literal_items(it, &self.program),
        });
        for difference in differences {
            let has_own_cause =
                frozen.is_none() && difference.is_about_items && difference.blamed.path().is_some();
            if step_with_wrong_data.is_some_and(|step| step != difference.step) && !has_own_cause {
                continue;
            }
            // The wrong response of the write is the finding, and no shorter case could show this one without it.
            let is_sequel = frozen.is_none() && difference.blamed == Blamed::MisansweredWrite;
            let fails = |it: &Finding| gate.fails(it.tier, &it.cause);
            if is_sequel && !gate.judges_whole_programs && findings.iter().any(fails) {
                continue;
            }
            let origin = difference
                .step
                .and_then(|step| self.program.origin(step))
                .cloned()
                .unwrap_or_default();
            // A failure in a step that recovers items has the highest severity (`Tier::Data`). The exception is a read that
            // follows a Scan with the right items: it keeps the severity that the runner assigned.
            let is_follow_up_read = origin.compares_items && difference.is_about_items;
            let tier = if origin.is_needed_for_recovery && !is_follow_up_read {
                Tier::Data
            } else {
                difference.tier
            };
            // The paths are still judged after a defect of the live table.
            let is_live = difference.blamed.is_live_table();
            let is_live_read = difference.blamed == Blamed::Step
                && origin.path.is_none()
                && difference.is_about_items;
            let goes_on = is_live || (is_live_read && !gate.ends_at_live_read);
            if tier == Tier::Data && !goes_on && !gate.judges_whole_programs {
                step_with_wrong_data.get_or_insert(difference.step);
            }
            let step = difference
                .step
                .and_then(|it| Some((it, self.case.steps.get(it)?)));
            let own_path = step
                .and_then(|(index, step)| RecoveryPath::of_compared_items(&self.case, index, step));
            // Expectations have recorded the first of these words for a finding without a step.
            let without_step = if frozen.is_some() {
                "preparation"
            } else {
                "any step"
            };
            let own_subject = step.map_or(without_step, |_| &origin.subject);
            // A program calls a copy a live table once it writes to it, and knows nothing of what an earlier path has lost.
            let is_other = |path| own_path != Some(path) || own_subject == LIVE_TABLE;
            let (subject, clause) = match difference.blamed {
                Blamed::Path(path) if is_other(path) => {
                    (path.display_name(), path.guarantee_clause())
                }
                Blamed::Unjudged => (difference.blamed.culprit(), origin.clause),
                _ if is_live && origin.clause.starts_with("TTL-") => (own_subject, origin.clause),
                _ if is_live => (LIVE_TABLE, "ITEM-024"),
                _ if is_live_read && own_subject == LIVE_TABLE => (LIVE_TABLE, "ITEM-024"),
                _ => (own_subject, origin.clause),
            };
            let mut all = self.run.failure.iter().flat_map(|it| it.counted());
            let explained = all.find(|it| {
                it.step.index == difference.step
                    && it.insight.is_some()
                    && !words::has_no_known_cause(it)
            });
            let insight = explained
                .and_then(words::insight)
                .map(|it| format!("{it}; "));
            let failure = failure_of(&difference, &failures);
            findings.push(Finding {
                title: explained.map(words::cause),
                program: frozen.map(|it| it.program.ending_at(origin.operation)),
                whole: Some(self.program.clone()),
                clause: failure
                    .and_then(|it| clause_of_files(&it.0))
                    .unwrap_or(clause)
                    .to_owned(),
                failure: failure.cloned().map(Arc::new),
                step: difference.step,
                is_of_live_table: is_live || is_live_read,
                path: match difference.blamed {
                    Blamed::Step => origin.path.filter(|_| tier == Tier::Data),
                    blamed => blamed.path(),
                },
                has_wrong_items: difference.is_about_items,
                former_cause: (!is_live).then(|| format!("{own_subject}: {}", difference.cause)),
                ..Finding::new(
                    tier,
                    format!("{subject}: {}", difference.cause),
                    insight.unwrap_or_default() + &difference.detail,
                )
            });
        }
        findings.iter_mut().for_each(|it| self.name_fault(it));
        for mut finding in self.wrong_fields(&findings) {
            self.name_fault(&mut finding);
            findings.push(finding);
        }
        findings.retain(|it| self.rulings.get(&it.cause).is_none_or(|it| it.is_failure()));
        for finding in &mut findings {
            let own = finding.failure.as_ref().map(|it| &it.0);
            if let Some(own) = own.filter(|it| it.harm().is_some_and(Harm::is_outage)) {
                let last = own.printed.iter().rev().take(OUTPUT_LINES).rev();
                let last = Vec::from_iter(last.map(|it| it.trim())).join(" | ");
                finding.detail += &format!("; its last output: {last}");
            }
            if self.rulings.get(&finding.cause) == Some(&Ruling::FlakyFailure) {
                finding.is_flaky = true;
                finding.detail =
                    format!("flaky, since it did not happen again: {}", finding.detail);
            }
        }
        findings
    }

    /// What this probe shows of its feature. A defect of the live table does not count against a path.
    pub(crate) fn support(&self, feature: Feature) -> Support {
        let mut findings = self.run.failure.iter().flat_map(|it| &it.0);
        let is_broken = findings.any(|it| {
            matches!(it.kind, Kind::NotReturned | Kind::NotCompared)
                || it.blamed.path().is_some()
                || (matches!(it.kind, Kind::Listed { .. }) && !feature.is_path())
        });
        match self.inconclusive_verdict() {
            Some((Verdict::Unsupported, _)) => Support::Missing,
            None if !is_broken => Support::Works,
            _ => Support::Broken,
        }
    }

    /// The name for `--lacks` of the feature whose probe this is, if it has failed. Features with an operation of their own are
    /// left out: a service that accepts the operation offers it.
    pub(crate) fn broken_feature(&self) -> Option<&'static str> {
        let feature = self.probed.filter(|it| {
            self.inconclusive_verdict().is_none() && self.support(*it) == Support::Broken
        })?;
        Some(match feature {
            Feature::SystemBackups => "system-backups",
            Feature::IonImports => "ion",
            Feature::CsvImports => "csv",
            Feature::ZstdImports => "zstd",
            _ => return None,
        })
    }

    /// The verdict and the reason, if the program ended inconclusively: it neither passed nor failed.
    pub fn inconclusive_verdict(&self) -> Option<(Verdict, &str)> {
        match (&self.run.failure, self.run.verdict) {
            _ if let Some(why) = &self.not_judged => Some((Verdict::Indeterminate, why)),
            (Some(failure), _) => failure.ending(),
            (None, Verdict::Pass) => None,
            (None, verdict) => Some((verdict, self.run.reason.as_deref().unwrap_or_default())),
        }
    }
}

//! What a case has found wrong counts until the run is over, whatever ends or repeats the case.

use lookback_findings::finding::{Finding, Findings};
use lookback_findings::verdict::{CaseResult, Verdict};
use lookback_judge::stored::reason::restore_kinds;

use super::state::{CaseProgress, Stage};

/// The position of what has happened to a case while it was suspended.
pub const WHILE_WAITING: &str = "steps/any";
const NOT_FOUND_AGAIN: &str = "an earlier run of the case has found this";

fn has(findings: &[Finding], finding: &Finding) -> bool {
    let is_same = |it: &Finding| {
        it.step.position == finding.step.position && it.operation() == finding.operation() && it.has_place_of(finding)
    };
    findings.iter().any(is_same)
}

impl CaseProgress {
    pub(super) fn keep_findings(&mut self, failure: &Findings) {
        let mut new = failure.counted();
        // A check that was not made has no tier, and a later run may still make it.
        new.retain(|it| it.tier().is_some() && !has(&self.findings, it));
        self.findings.extend(new.into_iter().cloned());
    }

    pub fn keep_failed(&mut self, result: &CaseResult) {
        if let Some(failure) = &result.failure {
            self.keep_findings(failure);
        }
        if let Stage::Judged(saved) = &mut self.stage {
            *saved = result.into();
            // The next invocation deletes them.
            saved.leftovers.clear();
        }
    }

    /// Adds the findings that the latest result of the case lacks. A case that waits fails at once only for wrong
    /// items.
    pub fn with_kept_findings(&self, latest: CaseResult) -> CaseResult {
        let mut all = latest.failure.clone().unwrap_or_default();
        let mut forgotten = Findings(self.findings.clone());
        restore_kinds(&mut forgotten);
        forgotten.0.retain(|it| !has(&all.0, it));
        let can_wait = latest.verdict == Verdict::Pending && !forgotten.has_wrong_items();
        if forgotten.0.is_empty() || can_wait {
            return latest;
        }
        // A table is lost between two runs of its case, and not in one.
        let is_of_a_run = forgotten.0.iter().any(|it| it.step.position != WHILE_WAITING);
        let reason = match latest.verdict {
            Verdict::Fail => latest.reason.clone().map(|it| it.text),
            _ => is_of_a_run.then(|| NOT_FOUND_AGAIN.to_owned()),
        };
        all.0.append(&mut forgotten.0);
        latest.failed(all, reason)
    }
}

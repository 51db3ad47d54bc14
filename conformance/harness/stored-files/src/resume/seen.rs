//! Keeps the *findings* (wrong responses or items) of a case across the invocations of a resumed run. If a case sees a
//! lost item, is interrupted, and passes when it starts again, it must still fail.

use lookback_findings::finding::{Finding, Findings};
use lookback_findings::verdict::{CaseResult, Verdict};
use lookback_judge::stored::reason::restore_kinds;

use super::state::{CaseProgress, Stage};

/// The step position of a finding that arose while its case was suspended, such as a table that has disappeared.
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
        // A finding without a tier (severity) is a check that could not be made. A later run may still make it.
        new.retain(|it| it.tier().is_some() && !has(&self.findings, it));
        self.findings.extend(new.into_iter().cloned());
    }

    pub fn keep_failed(&mut self, result: &CaseResult) {
        if let Some(failure) = &result.failure {
            self.keep_findings(failure);
        }
        if let Stage::Judged(saved) = &mut self.stage {
            *saved = result.into();
            // The next invocation deletes the leftover resources.
            saved.leftovers.clear();
        }
    }

    /// Adds the saved findings that the `latest` result lacks, and fails it. A suspended case stays pending, unless
    /// those findings show wrong items.
    pub fn with_kept_findings(&self, latest: CaseResult) -> CaseResult {
        let mut all = latest.failure.clone().unwrap_or_default();
        let mut forgotten = Findings(self.findings.clone());
        restore_kinds(&mut forgotten);
        forgotten.0.retain(|it| !has(&all.0, it));
        let can_wait = latest.verdict == Verdict::Pending && !forgotten.has_wrong_items();
        if forgotten.0.is_empty() || can_wait {
            return latest;
        }
        // A table that disappeared during a suspension was not found by "an earlier run", so it gets no such reason.
        let is_from_earlier_run = forgotten.0.iter().any(|it| it.step.position != WHILE_WAITING);
        let reason = match latest.verdict {
            Verdict::Fail => latest.reason.clone().map(|it| it.text),
            _ => is_from_earlier_run.then(|| NOT_FOUND_AGAIN.to_owned()),
        };
        all.0.append(&mut forgotten.0);
        latest.failed(all, reason)
    }
}

//! Detects cases that pass for the wrong reason.
//!
//! For example, a case demands that CreateBackup rejects an invalid name, and is known to fail. Then the service begins
//! to reject every CreateBackup with the same error. The case passes, but must not count as fixed.

use std::borrow::Cow;

use lookback_case_format::case::Case;
use lookback_case_format::knowledge;
use lookback_findings::finding::Finding;
use lookback_findings::verdict::reason::{Reason, ReasonKind};
use lookback_findings::verdict::{CaseResult, Verdict};
use lookback_judge::stored::reason::kind_of;

use super::Expectations;

impl Expectations {
    /// The results, with each such pass of a listed case changed to `Unsupported`. A pass is doubtful if the case
    /// expects an error that the same operation has newly returned for a valid request of another case. That other case
    /// needs strong evidence, and the operation must never have succeeded in the passing case.
    pub fn without_doubtful_passes<'r>(&self, runs: &'r [CaseResult], cases: &[Case]) -> Cow<'r, [CaseResult]> {
        let mut checked = Cow::Borrowed(runs);
        for (index, run) in runs.iter().enumerate() {
            if run.verdict == Verdict::Pass
                && let Some(reason) = self.reason_to_doubt(run, runs, cases)
                && let Some(run) = checked.to_mut().get_mut(index)
            {
                run.verdict = Verdict::Unsupported;
                run.reason = Some(reason);
            }
        }
        checked
    }

    /// Why a `pass` proves nothing, if another of the `runs` shows that.
    fn reason_to_doubt(&self, pass: &CaseResult, runs: &[CaseResult], cases: &[Case]) -> Option<Reason> {
        let listed = self.expectations.get(&pass.id)?;
        // Once an update has recorded the wrong rejection, it is no longer new, but the pass stays doubtful.
        let was_doubted = kind_of(&listed.reason) == ReasonKind::RejectsValidToo;
        if listed.verdict != Verdict::Fail && !was_doubted {
            return None;
        }
        let case = cases.iter().find(|case| case.id == pass.id)?;
        let mut failed = runs.iter().filter(|it| it.failure.is_some() && !has_weak_evidence(it, cases));
        failed.find_map(|other| {
            let known = self.differences.get(&other.id);
            let is_new = |finding: &Finding| !known.is_some_and(|it| it.has(finding));
            let mut findings = other.failure.as_ref()?.counted().into_iter();
            let rejection = findings.find(|it| {
                it.is_wrong_rejection()
                    && expects_error_of(case, it)
                    && !pass.check_log.calls.has_succeeded(it.step.operation())
                    && (was_doubted || is_new(it))
            })?;
            Some(ReasonKind::RejectsValidToo.because(format!(
                "{} returns {} in {}",
                rejection.step.operation(),
                lookback_findings::words::outcome(rejection.got.reply()?),
                other.id
            )))
        })
    }
}

/// Whether a case expects the error of this finding from its operation.
fn expects_error_of(case: &Case, rejection: &Finding) -> bool {
    let error = rejection.got.reply().and_then(|it| it.error.as_deref());
    case.program().calls().any(|call| {
        let mut expectations = call.expect.iter().chain(&call.until);
        call.call == rejection.step.operation()
            && expectations.any(|it| error.is_some_and(|error| it.allows_error(error)))
    })
}

/// Whether it is uncertain that the requests of a case are valid.
fn has_weak_evidence(run: &CaseResult, cases: &[Case]) -> bool {
    let case = cases.iter().find(|it| it.id == run.id);
    let clause = case.and_then(|it| knowledge::clause(it.clause()));
    clause.is_some_and(|it| it.strength.is_weak())
}

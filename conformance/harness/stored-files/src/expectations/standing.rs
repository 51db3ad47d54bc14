//! Compares the verdict of one case with the verdict that the expectation file lists. The outcome is a [`Standing`].
//!
//! These are the basic rules. [`Criteria`](super::Criteria) adds those about lost data and outdated entries.

use lookback_case_format::knowledge::{Strictness, Weight};
use lookback_case_format::program::GENERATED;
use lookback_client::{Access, Operation};
use lookback_findings::finding::Tier;
use lookback_findings::verdict::reason::ReasonKind;
use lookback_findings::verdict::{CaseResult, Verdict};
use lookback_judge::stored::reason::kind_of;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Expectations;

/// How a verdict compares with the expected one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Standing {
    /// As expected.
    Expected,
    /// Not as expected: the run fails.
    Unexpected,
    /// A failure based on weak evidence, which is counted separately.
    Weak,
    /// Inconclusive: the case unexpectedly ended without a pass or a failure.
    Unsettled,
}

/// The rules for comparing verdicts with expectations.
#[derive(Clone, Debug, Default)]
pub struct Rules {
    /// The target's expectation file (its known failures), if it has one.
    pub expectations: Option<Expectations>,
    /// Whether a case that is unsupported, or never reaches the state that it tests, fails the run unless the
    /// expectation file lists it.
    pub wants_everything: bool,
    /// Whether failures on weak evidence, and those of cases that are newer than the expectation file, fail the run.
    pub strict: bool,
}

fn lacks_partiql(run: &CaseResult) -> bool {
    let kind = run.reason.as_ref().map(|it| it.kind);
    matches!(kind, Some(ReasonKind::Refused(operation)) if Operation::from(operation).access() == Access::Statement)
}

impl Rules {
    /// Compares a result with the expected one. `weight` is that of its failure.
    /// Differences that are less severe than `tier` are ignored.
    pub(crate) fn standing_up_to_tier(&self, tier: Tier, run: &CaseResult, weight: Weight) -> Standing {
        let file = self.expectations.as_ref();
        let recorded_verdict = file.and_then(|file| file.recorded_verdict(&run.id));
        let is_weak =
            !weight.fails(Strictness { is_strict: self.strict, has_earlier_result: recorded_verdict.is_some() });
        if let Some((standing, _)) = self.compare_failure(run, tier) {
            return match standing {
                Standing::Unexpected if is_weak => Standing::Weak,
                standing => standing,
            };
        }
        let known = file.and_then(|file| file.expectations.get(&run.id));
        let expected_verdict = known.map_or(Verdict::Pass, |expected| expected.verdict);
        let known_reason = known.map(|it| kind_of(&it.reason));
        let has_wrong_data = run.failure.iter().any(|it| it.tier() == Tier::Data);
        match (run.verdict, expected_verdict) {
            // The recorded run has missed a short-lived status, such as CREATING, and so cannot say how the service
            // behaves in it.
            (Verdict::Pass | Verdict::Fail, _)
                if known_reason.is_some_and(ReasonKind::depends_on_timing) && !has_wrong_data =>
            {
                Standing::Expected
            }
            // The case was listed only because another case made its pass doubtful (see `rejections`).
            (Verdict::Pass, _) if known_reason == Some(ReasonKind::RejectsValidToo) => Standing::Expected,
            // The case is suspended until a later `--resume` invocation.
            (Verdict::Pending, _) => Standing::Expected,
            _ if run.is_faulty_case() => Standing::Unsettled,
            (verdict, expected_verdict) if verdict == expected_verdict => Standing::Expected,
            // A short-lived status, such as CREATING, is missed because of latency, not because of the target.
            _ if run.missed_transient_status() => Standing::Expected,
            // The target never reached the state under test. A file may list such a case as unspecified.
            (_, Verdict::Unspecified) if run.is_not_shown() => Standing::Expected,
            // A case that used to get a pass or a failure must not silently stop reaching the state under test.
            (Verdict::Unspecified, _) if run.is_not_shown() && self.wants_everything => Standing::Unexpected,
            // The service has stopped doing what DynamoDB is seen to do, although no document promises it.
            (Verdict::Unspecified, Verdict::Pass) if recorded_verdict == Some(Verdict::Pass) => Standing::Unexpected,
            (Verdict::Unspecified, _) => Standing::Expected,
            // A run with a shorter time limit cannot reproduce this known failure.
            (Verdict::Indeterminate, Verdict::Fail) if file.is_none_or(|it| it.timed_out_at_known_failure(run)) => {
                Standing::Expected
            }
            (Verdict::Indeterminate, _) => Standing::Unsettled,
            (Verdict::Fail, _) if is_weak && known.is_none() => Standing::Weak,
            (Verdict::Unsupported, Verdict::Pass) if !self.wants_everything => Standing::Expected,
            // Without a file, only the reference server has to offer everything. It has no PartiQL.
            (Verdict::Unsupported, Verdict::Pass) if file.is_none() && lacks_partiql(run) => Standing::Expected,
            // A generated program may only have asked whether the service offers a feature.
            (Verdict::Unsupported, Verdict::Pass) if run.id.starts_with(GENERATED) => Standing::Expected,
            _ => Standing::Unexpected,
        }
    }

    /// Compares the failure of a run with the known one; `None` without either.
    pub fn compare_failure(&self, run: &CaseResult, tier: Tier) -> Option<(Standing, Vec<super::changes::Change>)> {
        let file = self.expectations.as_ref()?;
        file.compare(&run.id, run.failure.as_ref()?, tier)
    }

    /// The verdict that the expectation file lists for a case.
    pub(crate) fn expected_verdict(&self, id: &str) -> Option<Verdict> {
        Some(self.expectations.as_ref()?.expectations.get(id)?.verdict)
    }

    /// What is known to differ in a case that is listed as failing.
    pub fn known_differences(&self, id: &str) -> Option<&super::KnownDifferences> {
        let known = self.expectations.as_ref()?.differences.get(id);
        known.filter(|_| self.expected_verdict(id) == Some(Verdict::Fail))
    }

    /// Why a verdict other than a pass was expected.
    pub fn reason(&self, id: &str) -> Option<&str> {
        Some(&self.expectations.as_ref()?.expectations.get(id)?.reason)
    }
}

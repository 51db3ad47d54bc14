//! Decides whether results are expected, given the target's known failures, the severities (tiers) of difference that the run
//! counts, and how well each case's expected behaviour is supported.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::Standing;
use super::standing::Rules;
use crate::corpus::Corpus;
use crate::run::{CaseRun, RerunPolicy, Verdict};
use crate::tier::strength::CaseEvidence;
use crate::tier::{Tier, finding};

/// Once this many unexpected verdicts were confirmed by a rerun, the run has failed anyway and no further case is rerun.
const CONFIRMATIONS_MAX: usize = 10;

/// Decides whether the result of a case is expected.
#[derive(Clone, Debug)]
pub struct Policy {
    pub(crate) rules: Rules,
    /// The least severe kind of difference that counts.
    pub(crate) tier: Tier,
    /// How well each case's expectations are supported, by case id.
    pub(crate) case_evidence: BTreeMap<String, CaseEvidence>,
}

impl Policy {
    /// A policy that counts differences at least as severe as `tier`.
    pub fn new(corpus: &Corpus, rules: &Rules, tier: Tier) -> Self {
        let cases = corpus.cases.iter();
        Self {
            rules: rules.clone(),
            tier,
            case_evidence: cases
                .map(|case| (case.id.clone(), CaseEvidence::of(corpus, case)))
                .collect(),
        }
    }

    /// Decides which cases run a second time to confirm an unexpected verdict. `confirm_all` lifts the limit on such reruns,
    /// for a run whose verdicts will be written to the expectation file.
    pub fn into_rerun_policy(self, confirm_all: bool) -> RerunPolicy {
        // A run with an expectation file is typically a CI gate. The file cannot describe an intermittent failure, so such a run
        // repeats a case even if it returned wrong data.
        let has_expectation_file = self.rules.expectations.is_some();
        RerunPolicy {
            // Returns true for a result that needs no rerun.
            expects: Arc::new(move |run| match self.standing(run) {
                Standing::Expected => true,
                // No rerun: wrong data is a failure even if a second run would pass.
                _ if !has_expectation_file && has_returned_wrong_data(run) => true,
                // A failure on weak evidence is rerun only if it is a server error, which may be transient.
                Standing::Weak => !run.is_server_error(),
                Standing::Unexpected | Standing::Unsettled => false,
            }),
            proofs: if confirm_all {
                usize::MAX
            } else {
                CONFIRMATIONS_MAX
            },
        }
    }

    /// The result to report: the verdict is recomputed without the differences that are less severe than the policy's `tier`.
    pub(crate) fn restricted_to_tiers(&self, run: &CaseRun) -> CaseRun {
        let is_counted = |it: &finding::Finding<'_>| it.tier() <= Some(self.tier);
        match run
            .failure
            .as_ref()
            .map(|failure| finding::verdict_counting_only(failure, is_counted))
        {
            None | Some((Verdict::Fail, _)) => run.clone(),
            Some((verdict, reason)) => CaseRun {
                verdict,
                reason,
                failure: None,
                ..run.clone()
            },
        }
    }

    /// Whether a result is expected, unexpected, a failure on weak evidence, or inconclusive.
    pub fn standing(&self, run: &CaseRun) -> Standing {
        let case_evidence = self.case_evidence.get(&run.id);
        let is_weak = case_evidence.is_some_and(|it| it.strength(run.failure.as_ref()).is_weak());
        if self.rules.expected_verdict(&run.id) != Some(Verdict::Fail) {
            return self.rules.standing_up_to_tier(
                self.tier,
                &self.restricted_to_tiers(run),
                is_weak,
            );
        }
        let is_in_scope = |tier: Option<Tier>| tier.is_some_and(|tier| tier <= self.tier);
        let known = self.rules.known_differences(&run.id);
        let are_all_known_differences_ignored =
            known.is_some_and(|known| !known.entries().any(|it| is_in_scope(it.tier)));
        match run.verdict {
            Verdict::Pass if are_all_known_differences_ignored && self.tier < Tier::Wording => {
                Standing::Expected
            }
            _ => self.rules.standing_up_to_tier(self.tier, run, is_weak),
        }
    }
}

fn has_returned_wrong_data(run: &CaseRun) -> bool {
    run.failure.as_ref().is_some_and(|failure| {
        let request_succeeded = failure.answer.iter().all(|it| it.starts_with("HTTP 200"));
        request_succeeded && Tier::of_failure(failure) == Tier::Data
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::corpus::Source;

    #[test]
    fn server_errors_are_rerun_but_wrong_items_are_not() {
        let corpus = Corpus::load(&Source::BuiltIn).unwrap();
        let policy = Policy::new(&corpus, &Rules::default(), Tier::Wording);
        let needs_no_rerun = policy.into_rerun_policy(false).expects;
        for (answer, is_final) in [("HTTP 200 {}", true), ("HTTP 500", false)] {
            let difference = json!({ "at": "", "expected": "the item a", "got": "no items" });
            let failure = json!({ "step": "steps/4 items of t", "differences": [difference], "answer": answer });
            let run = json!({ "id": "restore/all-items", "verdict": "fail", "failure": failure, "took_s": 0 });
            assert_eq!(
                needs_no_rerun(&serde_json::from_value(run).unwrap()),
                is_final
            );
        }
    }
}

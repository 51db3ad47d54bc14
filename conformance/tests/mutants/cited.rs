//! The scenario of a mutant cites the clause that the mutant breaks, or none.

use lookback_case_format::case::Case;
use lookback_case_format::knowledge::{self, rule_of_finding};
use lookback_findings::finding::Place;
use lookback_runner::run::CaseResult;

use crate::mutant::Mutant;

/// Asserts that a rule about wording is cited only for a message, and that the cases about a mutant's clause cite it
/// for each request that is wrongly accepted, unless the step has a clause of its own. Wrong items and fields have the
/// rules of their path and their row.
pub fn assert_own_clause(mutant: &Mutant, cases: &[Case], runs: &[CaseResult]) {
    for run in runs {
        let case = cases.iter().find(|it| it.id == run.id).unwrap();
        for finding in run.failure.iter().flat_map(|it| it.counted()) {
            let Some(rule) = rule_of_finding(finding, &[case.clause()]) else {
                continue;
            };
            let is_wording = knowledge::clause(rule).is_some_and(|it| it.is_wording);
            let id = &case.id;
            assert!(!is_wording || finding.place == Place::Message, "{id} cites {rule}, which is about wording");
            let is_of_step = case.calls().any(|it| it.clause.as_deref() == Some(rule));
            if finding.is_wrong_acceptance() && case.clause() == mutant.clause && !is_of_step {
                assert_eq!(rule, mutant.clause, "{id}");
            }
        }
    }
}

//! Tests which verdict a case gets from the facts in its journal, the log of its run.
//!
//! A *finding* is something that the service got wrong, and its `FindingRole` says how it counts. `Fails` is an unmet
//! expectation of a step. `Relation` breaks a rule that all responses must satisfy, whatever their steps expect.
//! `BesideBaseline` matters only when two builds of a service are compared.

use lookback_findings::finding::{Finding, Got, Wanted};
use lookback_findings::verdict::CaseResult;
use lookback_findings::verdict::Verdict::{Fail, Indeterminate, Pass, Unsupported};

use super::FindingRole::{BesideBaseline, Fails, Relation};
use super::*;

/// Always the same finding, with this weight.
fn wrong(weight: FindingRole) -> Fact {
    Fact::Wrong(weight, Findings(vec![Finding::at("/A", Wanted::Absent, Got::Nothing)]))
}

/// A suspended case continues a minute after its deadline, so a guarantee with a time limit may have expired meanwhile.
fn resumed_late() -> Fact {
    Fact::Resumed { mismatches: Mismatches::default(), observed: Vec::new(), late_s: 60.0 }
}

fn completed() -> Fact {
    Fact::Ended(Ok(()))
}

/// The case stops early, because the service lacks a capability that it needs.
fn unsupported() -> Fact {
    Fact::Ended(Err(Stop::Unsupported(Default::default())))
}

/// The result of a journal with these facts.
fn result_of(facts: impl IntoIterator<Item = Fact>) -> CaseResult {
    let mut journal = Journal::default();
    for fact in facts {
        journal.note(StepId::default(), fact);
    }
    // `result` needs a program. Any will do that checks something and compares no items, and this one only creates a
    // table.
    journal.result(&crate::baseline::table_probe().unwrap())
}

fn finding_count(result: &CaseResult) -> usize {
    match &result.failure {
        Some(Findings(findings)) => findings.len(),
        None => 0,
    }
}

#[test]
fn a_finding_that_counts_only_beside_a_baseline_fails_no_case() {
    let result = result_of([wrong(BesideBaseline), completed()]);
    assert_eq!(result.verdict, Pass);
    assert_eq!(finding_count(&result), 0);
}

#[test]
fn a_broken_relation_is_reported_unless_a_step_reports_the_same() {
    let alone = result_of([wrong(Relation), completed()]);
    assert_eq!(alone.verdict, Fail);
    assert_eq!(finding_count(&alone), 1);

    let also_in_step = result_of([wrong(Relation), wrong(Fails), completed()]);
    assert_eq!(also_in_step.verdict, Fail);
    assert_eq!(finding_count(&also_in_step), 1);
}

#[test]
fn only_the_failure_of_a_step_outweighs_a_missing_capability() {
    let after_relation = result_of([wrong(Relation), unsupported()]);
    assert_eq!(after_relation.verdict, Unsupported);
    assert_eq!(finding_count(&after_relation), 0);

    let after_failed_step = result_of([wrong(Fails), unsupported()]);
    assert_eq!(after_failed_step.verdict, Fail);
    // The second finding says that the case has ended early.
    assert_eq!(finding_count(&after_failed_step), 2);
}

#[test]
fn a_case_that_is_resumed_late_can_pass_but_not_fail() {
    let right = result_of([resumed_late(), completed()]);
    assert_eq!(right.verdict, Pass);
    assert_eq!(finding_count(&right), 0);

    let with_failure = result_of([resumed_late(), wrong(Fails), completed()]);
    assert_eq!(with_failure.verdict, Indeterminate);
    assert_eq!(finding_count(&with_failure), 0);
}

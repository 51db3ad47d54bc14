//! Which verdict follows from which facts.

use super::Weight::{BesideBaseline, Fails, Relation};
use super::*;
use crate::finding::{Finding, Got, Wanted};
use crate::verdict::Verdict::{self, Fail, Indeterminate, Pass, Unsupported};

fn wrong(weight: Weight) -> Fact {
    Fact::Wrong(
        weight,
        Findings(vec![Finding::at("/A", Wanted::Absent, Got::Nothing)]),
    )
}

fn resumed_late() -> Fact {
    Fact::Resumed {
        mismatches: Mismatches::default(),
        observed: Vec::new(),
        late_s: 60.0,
    }
}

fn completed() -> Fact {
    Fact::Ended(Ok(()))
}

fn unsupported() -> Fact {
    Fact::Ended(Err(Stop::Unsupported(String::new())))
}

/// The verdict of a journal with these facts, and the number of its findings.
fn judged<const N: usize>(facts: [Fact; N]) -> (Verdict, usize) {
    let journal = Journal(facts.map(|fact| (StepId::default(), fact)).into());
    let result = journal.result(&crate::baseline::table_probe().unwrap().program());
    (result.verdict, result.failure.map_or(0, |it| it.0.len()))
}

#[test]
fn a_finding_that_counts_only_beside_a_baseline_fails_no_case() {
    assert_eq!(judged([wrong(BesideBaseline), completed()]), (Pass, 0));
}

#[test]
fn a_broken_relation_is_reported_unless_a_step_reports_the_same() {
    assert_eq!(judged([wrong(Relation), completed()]), (Fail, 1));
    assert_eq!(
        judged([wrong(Relation), wrong(Fails), completed()]),
        (Fail, 1)
    );
}

#[test]
fn only_the_failure_of_a_step_outweighs_a_missing_capability() {
    assert_eq!(judged([wrong(Relation), unsupported()]), (Unsupported, 0));
    // The early end is the second finding.
    assert_eq!(judged([wrong(Fails), unsupported()]), (Fail, 2));
}

#[test]
fn a_case_that_is_resumed_late_can_pass_but_not_fail() {
    assert_eq!(judged([resumed_late(), completed()]), (Pass, 0));
    assert_eq!(
        judged([resumed_late(), wrong(Fails), completed()]),
        (Indeterminate, 0)
    );
}

//! Tests of how results are compared with an expectation file, and of how that file is updated.

use std::collections::BTreeMap;

use lookback_case_format::case::Case;
use lookback_case_format::case::load;
use lookback_case_format::knowledge::Weight;
use lookback_case_format::pattern::Difference;
use lookback_findings::finding::Tier;
use lookback_findings::verdict::reason::ReasonKind;
use lookback_findings::verdict::{CaseResult, Verdict};
use lookback_judge::stored::Failure;

use super::standing::Rules;
use super::{Expectations, Expected, Standing};

fn run(id: &str, verdict: Verdict) -> CaseResult {
    let differences = vec![Difference::words("/Name", "\"a\"", "\"lb-r1-17-music\"")];
    let failure = Failure { step: "steps/0 DescribeTable".to_owned(), differences, request: None, answer: None };
    CaseResult {
        reason: (verdict == Verdict::Unsupported).then(|| "UnknownOperationException".into()),
        failure: (verdict == Verdict::Fail).then(|| (&failure).into()),
        ..CaseResult::new(id, verdict, None)
    }
}

/// Rules for a target whose expectation file lists this verdict for the case `a/b`.
fn rules_expecting(verdict: Verdict) -> Rules {
    let expected = Expected { verdict, reason: "known".to_owned() };
    let expectations =
        Expectations { expectations: BTreeMap::from([("a/b".to_owned(), expected)]), ..Expectations::default() };
    Rules { expectations: Some(expectations), wants_everything: true, strict: false }
}

fn standing(rules: &Rules, run: &CaseResult, weight: Weight) -> Standing {
    rules.standing_up_to_tier(Tier::Wording, run, weight)
}

#[test]
fn only_the_listed_verdict_is_expected() {
    use Verdict::{Fail, Indeterminate, Pass};
    for (listed, found, weight, expected) in [
        (Fail, Fail, Weight::Firm, Standing::Expected),
        (Fail, Pass, Weight::Firm, Standing::Unexpected),
        (Fail, Pass, Weight::Weak, Standing::Unexpected),
        (Fail, Indeterminate, Weight::Firm, Standing::Unsettled),
        (Indeterminate, Indeterminate, Weight::Firm, Standing::Expected),
    ] {
        let result = standing(&rules_expecting(listed), &run("a/b", found), weight);
        assert_eq!(result, expected, "{listed:?} {found:?} {weight:?}");
    }
}

#[test]
fn an_unlisted_unsupported_case_is_unexpected_only_with_an_expectation_file() {
    let unsupported = run("a/c", Verdict::Unsupported);
    let under = |rules| standing(&rules, &unsupported, Weight::Firm);
    assert_eq!(under(rules_expecting(Verdict::Fail)), Standing::Unexpected);
    assert_eq!(under(Rules::default()), Standing::Expected);
}

#[test]
fn a_failure_on_weak_evidence_counts_only_when_strict() {
    for (strict, weight, expected) in [
        (false, Weight::Weak, Standing::Weak),
        (true, Weight::Weak, Standing::Unexpected),
        (false, Weight::Firm, Standing::Unexpected),
    ] {
        let rules = Rules { strict, ..Rules::default() };
        let result = standing(&rules, &run("a/c", Verdict::Fail), weight);
        assert_eq!(result, expected, "{strict} {weight:?}");
    }
}

const TODAY: &str = "2026-01-01";

/// Records one run, of a catalogue that has only its case.
fn update(file: &mut Expectations, run: CaseResult) {
    let cases = [case(&run.id)];
    file.record(&[run], &cases, &Case::ids(&cases), "lb-r1", TODAY);
}

fn case(id: &str) -> Case {
    let text = r#"{"title": "t", "clauses": ["WIRE-001"], "steps": [{"call": "ListTables"}]}"#;
    load::parse(id, id, text).unwrap()
}

#[test]
fn an_update_drops_passes_and_cases_that_no_longer_exist() {
    let mut file = rules_expecting(Verdict::Fail).expectations.unwrap();
    file.expectations.insert("gone/x".to_owned(), Expected { verdict: Verdict::Fail, reason: String::new() });
    update(&mut file, run("a/b", Verdict::Pass));
    assert!(file.expectations.is_empty());
    assert_eq!(file.measured_on, TODAY);
}

#[test]
fn an_update_keeps_hand_written_reasons() {
    let mut file = rules_expecting(Verdict::Fail).expectations.unwrap();
    file.measured_on = "2025-01-01".to_owned();
    update(&mut file, run("a/b", Verdict::Fail));
    assert_eq!(file.expectations["a/b"].reason, "known");
    assert_eq!(file.measured_on, "2025-01-01");
}

#[test]
fn a_generated_reason_masks_the_run_specific_name_prefix() {
    let mut file = Expectations::default();
    update(&mut file, run("a/b", Verdict::Fail));
    assert_eq!(file.expectations["a/b"].reason, "steps/0 DescribeTable: at /Name: expected \"a\", got \"music\"");
}

#[test]
fn a_known_failure_survives_a_run_that_is_too_short_to_reproduce_it() {
    let rules = rules_expecting(Verdict::Fail);
    let mut timed_out = run("a/b", Verdict::Indeterminate);
    timed_out.reason = Some(ReasonKind::RunTimeLimit.because(", the case allows 60 s"));
    let result = standing(&rules, &timed_out, Weight::Firm);
    assert_eq!(result, Standing::Expected);
    let mut file = rules.expectations.unwrap();
    update(&mut file, timed_out);
    assert_eq!(file.expectations["a/b"].verdict, Verdict::Fail);
}

#[test]
fn listed_ids_without_a_case_are_reported_as_unknown() {
    let rules = rules_expecting(Verdict::Fail);
    let known = rules.expectations.unwrap();
    assert_eq!(known.unknown_among(&["a/c"].into()), ["a/b"]);
    assert!(known.unknown_among(&["a/b"].into()).is_empty());
}

#[test]
fn entries_for_user_case_files_survive_runs_without_those_files() {
    let mut file = Expectations::default();
    update(&mut file, run("file/nightly", Verdict::Fail));
    let before = file.clone();
    assert!(file.unknown_among(&["a/b"].into()).is_empty());
    update(&mut file, run("a/b", Verdict::Pass));
    assert_eq!(file.expectations, before.expectations);
    assert_eq!(file.differences, before.differences);
    assert_eq!(file.ran["file/nightly"], before.ran["file/nightly"]);
}

#[test]
fn a_missing_clock_is_not_kept_as_the_reason_of_a_case_that_has_run() {
    let mut file = Expectations::default();
    let expected = Expected { verdict: Verdict::Unsupported, reason: "needs a movable clock".to_owned() };
    file.expect("file/b", expected, None);
    update(&mut file, run("file/b", Verdict::Unsupported));
    let reason = &file.expectations["file/b"].reason;
    assert_eq!(reason, "UnknownOperationException");
}

#[test]
fn a_run_without_a_verdict_keeps_the_entry_of_a_changed_case() {
    let mut file = Expectations::default();
    update(&mut file, run("a/b", Verdict::Pass));
    let before = file.clone();
    let changed = case("a/b").source().to_string().replace("ListTables", "ListBackups");
    let cases = [load::parse("a/b", "a/b", &changed).unwrap()];
    let runs = [run("a/b", Verdict::Pending)];
    file.record(&runs, &cases, &Case::ids(&cases), "lb-r1", "2026-01-02");
    assert_eq!(file, before);
}

use std::collections::BTreeMap;

use lookback_case_format::case::load;
use lookback_case_format::corpus::Corpus;
use lookback_case_format::pattern::Difference;
use lookback_findings::finding::{Findings, Tier};
use lookback_judge::stored::Failure;
use lookback_runner::run::{CaseResult, Verdict};
use lookback_stored_files::expectations::standing::Rules;
use lookback_stored_files::expectations::{Criteria, Expectations, Expected};

use super::changes::outcome_between;
use super::{Figures, Outcome, Report, RunInfo, TargetReport, json, junit, table, terminal};

/// A small corpus: seven cases, and two clauses, one with strong evidence and one with weak evidence.
pub(super) fn corpus() -> Corpus {
    let clause = |id: &str, strength: &str| {
        let text = format!(
            r#"{{"id": "{id}", "statement": "What {id} states.", "strength": "{strength}", "sources": ["MODEL"],
                 "observe": {{"how": "instant", "text": ""}}}}"#
        );
        (id.to_owned(), serde_json::from_str(&text).unwrap())
    };
    let record = r#"{"id": "1.4", "class": "L", "fact": "CREATING appears once"}"#;
    let case = |id: &str, clause: &str, extra_fields: &str| {
        let text = format!(
            r#"{{"title": "Title of {id}", "clauses": ["{clause}"]{extra_fields}, "steps": [{{"call": "ListTables"}}]}}"#
        );
        load::parse(id, id, &text).unwrap()
    };
    Corpus {
        cases: vec![
            case("backup/creating", "B-001", r#", "records": ["1.4"]"#),
            case("backup/hidden", "B-001", r#", "unspecified": "sources disagree""#),
            case("backup/weak", "B-002", ""),
            case("restore/away", "B-001", ""),
            case("restore/passes", "B-001", ""),
            case("restore/slow", "B-001", ""),
            case("wire/fine", "B-001", ""),
        ],
        clauses: BTreeMap::from([clause("B-001", "documented-and-observed"), clause("B-002", "observed-by-one")]),
        records: BTreeMap::from([("1.4".to_owned(), serde_json::from_str(record).unwrap())]),
        ..Corpus::default()
    }
}

/// The findings that a stored report would have with this wording.
pub(super) fn findings(step: &str, differences: Vec<Difference>) -> Findings {
    Findings::from(&Failure { step: step.to_owned(), differences, request: None, answer: None })
}

pub(super) fn run(id: &str, verdict: Verdict) -> CaseResult {
    let failure = Findings::from(&Failure {
        step: "steps/0 CreateBackup".to_owned(),
        differences: vec![Difference::words("/BackupDetails/BackupStatus", "\"CREATING\"", "\"AVAILABLE\"")],
        request: Some("CreateBackup {}".to_owned()),
        answer: Some("HTTP 200 {\"BackupDetails\":{\"BackupStatus\":\"AVAILABLE\"}}".to_owned()),
    });
    let reason = match verdict {
        Verdict::Pass | Verdict::Fail => None,
        Verdict::Unsupported => Some("UnknownOperationException".to_owned()),
        _ => Some("no answer within 30 s".to_owned()),
    };
    CaseResult {
        failure: (verdict == Verdict::Fail).then_some(failure),
        took_s: 0.5,
        ..CaseResult::new(id, verdict, reason)
    }
}

/// A report on [`corpus`] with every verdict except pending.
pub(super) fn report(rules: &Rules) -> Report {
    let runs = vec![
        run("backup/creating", Verdict::Fail),
        run("backup/hidden", Verdict::Unspecified),
        run("backup/weak", Verdict::Fail),
        run("restore/away", Verdict::Unsupported),
        run("restore/passes", Verdict::Pass),
        run("restore/slow", Verdict::Indeterminate),
        run("wire/fine", Verdict::Pass),
    ];
    let info = RunInfo {
        target: TargetReport {
            name: "emulator".to_owned(),
            url: Some("http://127.0.0.1:9".to_owned()),
            versions: vec!["emulator 1.0".to_owned()],
            movable_clock: false,
        },
        profile: "full".to_owned(),
        took_s: 3.25,
        repeat: "lookback check --endpoint http://127.0.0.1:9".to_owned(),
    };
    let criteria = Criteria::new(&corpus(), rules, Tier::Wording);
    let report = Report::of_results(&corpus(), &runs, &criteria, info);
    Report { tool: "lookback".to_owned(), ..report }
}

/// The report as it is read back from a file without the member `found`.
fn read_back(report: &Report) -> Report {
    serde_json::from_str(&serde_json::to_string(report).unwrap()).unwrap()
}

fn printed(report: &Report, verbose: bool) -> String {
    let layout = terminal::Layout { verbose, ..Default::default() };
    let is_gate = report.cases.iter().any(|case| case.expected.is_some());
    terminal::render(report, layout, &Outcome::of(report), is_gate, false, None)
}

fn rules_with_known_failures() -> Rules {
    let expected = |verdict| Expected { verdict, reason: "known defect".to_owned() };
    let expectations = Expectations {
        expectations: BTreeMap::from([
            ("backup/creating".to_owned(), expected(Verdict::Fail)),
            ("restore/away".to_owned(), expected(Verdict::Unsupported)),
            ("restore/passes".to_owned(), expected(Verdict::Fail)),
        ]),
        ..Expectations::default()
    };
    Rules { expectations: Some(expectations), wants_everything: true, strict: false }
}

#[test]
fn the_terminal_report_of_an_unknown_target() {
    insta::assert_snapshot!(printed(&report(&Rules::default()), false));
}

#[test]
fn the_terminal_report_of_a_known_target() {
    insta::assert_snapshot!(printed(&report(&rules_with_known_failures()), false));
}

#[test]
fn the_json_report() {
    let report = report(&rules_with_known_failures());
    insta::assert_snapshot!(json::render(&report, &Outcome::of(&report), None, None, None));
}

#[test]
fn the_junit_report() {
    let report = report(&rules_with_known_failures());
    insta::assert_snapshot!(junit::render(&report, &Outcome::of(&report)).unwrap());
}

#[test]
fn targets_side_by_side() {
    let first = report(&Rules::default());
    let second = Report { target: TargetReport { versions: Vec::new(), ..first.target.clone() }, ..first.clone() };
    insta::assert_snapshot!(table::markdown(&[(&first).into(), (&second).into()]));
}

#[test]
fn divergence_and_coverage_share_a_denominator() {
    let figures = report(&Rules::default()).figures;
    assert_eq!((figures.cases, figures.specified, figures.attempted), (7, 6, 4));
    assert_eq!((figures.divergence, figures.coverage), (0.1667, 0.6667));
    assert_eq!(Figures::of([]).divergence, 0.0);
}

#[test]
fn exit_status_is_1_for_an_unexpected_verdict_3_for_a_missing_one_and_else_0() {
    assert_eq!(report(&rules_with_known_failures()).exit_status(), 1);
    let mut filtered = report(&rules_with_known_failures());
    filtered.cases.retain(|case| case.id != "restore/passes");
    assert_eq!(filtered.exit_status(), 3);
    filtered.cases.retain(|case| case.id != "restore/slow");
    assert_eq!(filtered.exit_status(), 0);
}

#[test]
fn a_comparison_that_finds_a_change_does_not_say_that_nothing_was_compared() {
    let all = |verdict| {
        let mut report = report(&Rules::default());
        for case in &mut report.cases {
            (case.verdict, case.reason) = (verdict, None);
        }
        report
    };
    for (before, now, status, was_compared) in [
        (Verdict::Pass, Verdict::Unsupported, 1, true),
        (Verdict::Pass, Verdict::Indeterminate, 3, true),
        (Verdict::Unsupported, Verdict::Unsupported, 3, false),
    ] {
        let outcome = outcome_between(&all(before), &all(now));
        let text = &outcome.text;
        assert_eq!(outcome.status, status, "{text}");
        assert_eq!(!text.contains("nothing was compared"), was_compared, "{text}");
    }
}

#[test]
fn a_comparison_does_not_succeed_if_a_pass_has_become_any_other_verdict() {
    let with_verdict = |verdict| {
        let mut report = report(&Rules::default());
        report.cases.last_mut().unwrap().verdict = verdict;
        report
    };
    let passed = with_verdict(Verdict::Pass);
    for verdict in Verdict::ALL {
        let status = match verdict {
            Verdict::Pass => 0,
            Verdict::Fail | Verdict::Unsupported => 1,
            Verdict::Indeterminate | Verdict::Unspecified | Verdict::Pending => 3,
        };
        let other = with_verdict(verdict);
        assert_eq!(outcome_between(&passed, &other).status, status, "{verdict:?}");
        assert_eq!(outcome_between(&other, &other).status, 0, "{verdict:?}");
        assert_eq!(outcome_between(&other, &passed).status, 0, "{verdict:?}");
    }
}

#[test]
fn strict_makes_weak_failures_count() {
    let strict = Rules { strict: true, ..rules_with_known_failures() };
    let mut report = report(&strict);
    report.cases.retain(|case| case.id == "backup/weak");
    assert_eq!(report.exit_status(), 1);
}

#[test]
fn a_run_of_mostly_unsupported_cases_warns() {
    let mut report = report(&Rules::default());
    report.cases.retain(|case| ["restore/away", "restore/passes"].contains(&&*case.id));
    assert_eq!(report.exit_status(), 0);
    let text = printed(&report, false);
    assert!(text.contains("warning: 1 of 2 cases were not judged"), "{text}");
}

#[test]
fn repairs_are_counted_and_regressions_shown_in_full() {
    let mut report = report(&rules_with_known_failures());
    let mut changed = report.cases[0].clone();
    changed.standing = lookback_stored_files::expectations::Standing::Unexpected;
    for (id, changes) in [("a/better", "gone: x"), ("a/worse", "new: y\ngone: x")] {
        changed.id = id.to_owned();
        changed.reason = Some(format!("the known failure has changed\n{changes}").into());
        report.cases.push(changed.clone());
    }
    let report = read_back(&report);
    let text = printed(&report, false);
    let summary = "1 passing case now, and 1 failure with fewer differences (1 a, 1 restore)";
    assert!(text.contains(summary) && text.contains("FAIL  a/worse"), "{text}");
    assert!(!text.contains("GOT BETTER") && !text.contains("FAIL  a/better"));
    assert!(printed(&report, true).contains("GOT BETTER"));
}

#[test]
fn an_example_of_generated_data_says_what_its_numbers_count() {
    let mut case = report(&Rules::default()).cases.remove(0);
    let got = "nothing (54 missing, 301 expected in all)";
    let missing = Difference::words("/Items/missing", "the item a", got);
    case.failure = Some(findings("steps/3 items of ${case}-copy (backup)", vec![missing]));
    let words =
        "steps/3 items of copy (backup)\n  expected  the item a\n  got       no such item (54 missing; 301 expected)";
    assert!(terminal::details_of(&case).contains(words));
}

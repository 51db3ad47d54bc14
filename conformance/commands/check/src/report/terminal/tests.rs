//! The terminal report of a catalogue of 600 cases.

use lookback_case_format::case::load;
use lookback_case_format::corpus::Corpus;
use lookback_case_format::pattern::Difference;
use lookback_findings::finding::Tier;
use lookback_runner::run::{CaseResult, Verdict};
use lookback_stored_files::expectations::standing::Rules;
use lookback_stored_files::expectations::{Criteria, Expectations};

use super::{Layout, of_run};
use crate::report::tests::{corpus as small_corpus, findings, run};
use crate::report::{Outcome, Report, RunInfo, TargetReport};

const GROUPS: [&str; 6] = ["data-backup", "data-export", "data-import", "data-pitr", "data-system-backup", "wire"];

fn corpus() -> Corpus {
    let text = r#"{"title": "What the case checks", "clauses": ["B-001"], "steps": [{"items": "t", "are": []}]}"#;
    let ids = GROUPS.iter().flat_map(|group| (0..100).map(move |number| format!("{group}/{number:02}")));
    Corpus { cases: ids.map(|id| load::parse(&id, &id, text).unwrap()).collect(), ..small_corpus() }
}

fn failed(id: &str, step: &str, difference: Difference) -> CaseResult {
    CaseResult { failure: Some(findings(step, vec![difference])), ..run(id, Verdict::Fail) }
}

fn lost_items(id: &str, origin: &str, count: usize) -> CaseResult {
    let got = format!("nothing ({count} missing, 90 expected in all)");
    let difference = Difference::words("/Items/missing", "the item a", got);
    failed(id, &format!("steps/4 items of t{origin}"), difference)
}

/// A service with 300 failures from 42 causes.
fn runs() -> Vec<CaseResult> {
    let cases = corpus().cases;
    let runs = cases.iter().enumerate().map(|(index, case)| match case.capability() {
        "data-pitr" => lost_items(&case.id, " (point in time)", 3),
        "data-system-backup" => lost_items(&case.id, " (a live table shows the same difference)", 1),
        "data-import" => run(&case.id, Verdict::Unsupported),
        "wire" => {
            let difference = Difference::words(&format!("/Member{}", index % 40), "1", "nothing");
            failed(&case.id, "steps/0 DescribeTable", difference)
        }
        _ => run(&case.id, Verdict::Pass),
    });
    runs.collect()
}

fn known() -> Expectations {
    let mut known = Expectations::default();
    let corpus = corpus();
    known.record(&runs(), &corpus.cases, &corpus.ids(), "unused", "2026-01-01");
    known
}

fn text(runs: Vec<CaseResult>, expectations: Option<Expectations>, layout: Layout) -> String {
    let info = RunInfo {
        target: TargetReport { name: "emulator".to_owned(), url: None, versions: Vec::new(), movable_clock: true },
        profile: "quick".to_owned(),
        took_s: 60.0,
        repeat: "lookback check".to_owned(),
    };
    let (corpus, is_gate) = (corpus(), expectations.is_some());
    let rules = Rules { expectations, ..Rules::default() };
    let criteria = Criteria::new(&corpus, &rules, Tier::Wording);
    let report = Report::of_results(&corpus, &runs, &criteria, info);
    of_run(&report, layout, &Outcome::of(&report), is_gate, false, &corpus)
}

/// The runs in which the first `count` cases of two groups are worse.
fn worse_runs(count: usize) -> Vec<CaseResult> {
    let mut runs = runs();
    for run in &mut runs[..count] {
        *run = lost_items(&run.id, " (backup)", 2);
    }
    for run in &mut runs[300..300 + count] {
        *run = lost_items(&run.id, " (point in time)", 7);
    }
    // A new difference behind an old one.
    let added = Difference::words("/RestoreSummary", "something", "nothing");
    let added = findings("steps/0 DescribeTable", vec![added]);
    runs[500].failure.as_mut().unwrap().0.extend(added.0);
    runs
}

#[test]
fn a_first_run_with_hundreds_of_failures() {
    let mut runs = runs();
    runs[0] = run("data-backup/00", Verdict::Indeterminate);
    insta::assert_snapshot!(text(runs, None, Layout::default()));
}

#[test]
fn a_green_gate() {
    insta::assert_snapshot!(text(runs(), Some(known()), Layout::default()));
}

#[test]
fn a_red_gate() {
    insta::assert_snapshot!(text(worse_runs(1), Some(known()), Layout::default()));
}

#[test]
fn a_red_gate_with_many_changes() {
    insta::assert_snapshot!(text(worse_runs(50), Some(known()), Layout::default()));
}

#[test]
fn the_length_is_bounded_at_every_width_unless_everything_is_asked_for() {
    for columns in [None, Some(120), Some(80), Some(40)] {
        let layout = Layout { columns, ..Layout::default() };
        let length = |runs, known| text(runs, known, layout).lines().count();
        assert!(length(runs(), None) <= 70, "{columns:?}");
        assert!(length(runs(), Some(Expectations::default())) <= 70, "{columns:?}");
    }
    let verbose = Layout { verbose: true, ..Layout::default() };
    assert_eq!(text(runs(), None, verbose).matches("\nFAIL  ").count(), 300);
}

//! `check --profile promises` as a command, and its table in the README. `tests/promises` has the defects of each
//! promise.

use lookback_case_format::corpus::{self, Source};
use lookback_check::check::Promise;
use lookback_findings::finding::Tier;
use lookback_stored_files::expectations::Expectations;
use serde_json::Value;

use crate::program::{lookback, program, run_to_end};

#[test]
fn legal_choices_keep_every_promise() {
    // `.ci/run full` tries fresh seeds.
    for choices in ["typical 1", "adversarial 2"] {
        let (choices, seed) = choices.split_once(' ').unwrap();
        let line = format!("check --profile promises --in-process --choices {choices} --seed {seed}");
        let output = lookback(&Vec::from_iter(line.split(' ')));
        assert!(output.out.contains("all 6 promises are kept"), "{}", output.out);
        assert_eq!(output.status, Some(0));
        let lines = Vec::from_iter(output.out.lines());
        assert!(lines.len() <= 15, "{}", output.out);
        assert!(output.out.contains("kept: enforces the limits"), "{}", output.out);
        assert!(output.out.contains("with a recovery period of 7 days, a SYSTEM backup is to expire after"));
        let last = lines.last().unwrap();
        assert!(last.starts_with("next ") && last.ends_with(" --path backup"), "{last}");
    }
}

/// The case waits for over two minutes, which only the profile allows on a real clock.
#[test]
fn the_printed_command_has_the_settings_of_the_profile() {
    let folder = tempfile::tempdir().unwrap();
    let line = "check --profile promises --in-process --filter changes-a-minute-after --json r.json";
    run_to_end(program().current_dir(&folder).args(line.split(' ')));
    let report = std::fs::read_to_string(folder.path().join("r.json")).unwrap();
    let report: Value = report.parse().unwrap();
    let repeat = report["cases"][0]["repeat"].as_str().unwrap();
    let end = "--in-process --profile promises --case consistency/changes-a-minute-after-are-out";
    assert!(repeat.ends_with(end), "{repeat}");
}

#[test]
fn the_help_and_the_readme_do_not_call_exports_exact() {
    for text in [lookback(&["--help"]).out.as_str(), include_str!("../../../../README.md")] {
        assert!(!text.contains("are exact") && !text.contains("at one instant"));
    }
}

#[test]
fn every_report_has_the_rows() {
    let folder = tempfile::tempdir().unwrap();
    let line = "check --profile promises --in-process --lacks exports --json r.json --junit r.xml --html r.html";
    let output = run_to_end(program().current_dir(&folder).args(line.split(' ')));
    assert_eq!(output.status, Some(0), "{}", output.out);
    assert!(output.out.contains("5 of 6 promises are kept"), "{}", output.out);
    let read = |name: &str| std::fs::read_to_string(folder.path().join(name)).unwrap();
    let report: Value = read("r.json").parse().unwrap();
    let rows = report["promises"].as_array().unwrap();
    let answers = Vec::from_iter(rows.iter().map(|it| it["answer"].as_str().unwrap()));
    assert_eq!(answers, ["kept", "kept", "kept", "kept", "kept", "not-offered"]);
    for text in [output.out, read("r.xml"), read("r.html")] {
        assert!(Promise::all().iter().all(|it| text.contains(&it.text)), "{text}");
        assert!(text.contains("not offered"), "{text}");
    }
}

#[test]
fn a_run_that_judges_no_promise_does_not_pass() {
    let line = "check --profile promises --in-process --filter never-a-later-put";
    let output = lookback(&Vec::from_iter(line.split(' ')));
    assert_eq!(output.status, Some(3), "{}", output.out);
    assert!(!output.out.contains("kept"), "{}", output.out);
}

#[test]
fn a_promise_of_which_nothing_was_judged_does_not_pass_beside_one_that_is_kept() {
    let line = "check --profile promises --in-process --filter survival/";
    let output = lookback(&Vec::from_iter(line.split(' ')));
    assert!(output.out.contains("  kept\n"), "{}", output.out);
    assert_eq!(output.status, Some(3), "{}", output.out);
}

/// `.ci/run` compares that table with runs on the emulators.
#[test]
fn the_readme_calls_nothing_kept_that_the_whole_catalogue_breaks_with_wrong_data() {
    let cells = |line: &'static str| Vec::from_iter(line.split('|').map(str::trim));
    let row = |start: &str| {
        let mut lines = include_str!("../../../../README.md").lines().map(cells);
        lines.find(|it| it.get(1) == Some(&start)).unwrap()
    };
    let corpus = corpus::shared().unwrap();
    for name in ["moto", "ministack", "roto"] {
        let column = row("promise").iter().position(|it| it.starts_with(name)).unwrap();
        let known = Expectations::load(&Source::BuiltIn, name).unwrap().unwrap();
        let breaks = |promise: &Promise| {
            let cases = corpus.cases.iter().filter(|it| !corpus.strength(it).is_weak());
            let mut cases = cases.filter(|it| it.clauses.iter().any(|it| promise.clauses.contains(it)));
            cases.find(|case| {
                let mut entries = known.differences.get(&case.id).into_iter().flat_map(|it| it.entries());
                entries
                    .any(|it| it.tier == Some(Tier::Data) && it.blamed.path() == promise.path && promise.path.is_some())
            })
        };
        assert!(Promise::all().iter().any(|it| breaks(it).is_some()), "{name}");
        for promise in Promise::all().iter().filter(|it| row(&it.text)[column].starts_with("kept")) {
            assert_eq!(breaks(promise).map(|it| &it.id), None, "{name}: {}", promise.text);
        }
    }
}

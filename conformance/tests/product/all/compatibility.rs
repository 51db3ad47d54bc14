//! Files and options of the first release (commit 81a9360) keep working without loss. The fixtures in this folder were
//! written by that commit. The simulation tests its own files.

mod demands;
mod fifth_release;
mod fourth_release;
mod second_release;
mod sixth_release;
mod third_release;

use std::path::{Path, PathBuf};
use std::process::Command;

use lookback_cases::case::load;
use lookback_cases::corpus::Source;
use lookback_cases::expectations::Expectations;
use lookback_cases::resume::file::StateFile;
use lookback_check::{report, traces};
use lookback_checker::judge::{Options, judge};
use lookback_checker::{Contract, history};
use lookback_explore::judge::items::known::KnownCauses;
use lookback_explore::report as explored;
use serde_json::Value;

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/compatibility")
}

fn text(name: &str) -> String {
    std::fs::read_to_string(folder().join(name)).unwrap()
}

#[test]
fn files_of_the_first_release_are_read_whole() {
    let case = load::parse("g/n", "case.json", &text("case.json")).unwrap();
    assert_eq!((case.steps.len(), case.clause()), (4, "RESTORE-009"));

    let expectations = Expectations::read(&folder().join("expectations.json"));
    let expectations = expectations.unwrap().unwrap();
    assert_eq!(expectations.expectations.len(), 8);
    assert_eq!(expectations.text(), text("expectations.json"));

    let corpus = Source::Folder(folder());
    // KnownCauses differences between the emulator dynalite and the reference model.
    let known = KnownCauses::load(&corpus, "dynalite").unwrap().unwrap();
    assert_eq!(known.text(), text("exploration/dynalite.json"));

    // Saved operation histories must get their recorded verdicts again under the built-in consistency guarantees.
    let replayed = traces::replay(&corpus).unwrap();
    assert_eq!(replayed.len(), 2);
    assert!(traces::all_as_before(&replayed), "{replayed:?}");

    let contract = Contract::from_json(&text("contract.json")).unwrap();
    // The contract has guarantees for three kinds of backup, restore or export.
    assert_eq!(contract.artefacts.len(), 3);
    let history = history::read(text("history.jsonl").as_bytes()).unwrap();
    assert!(history.entries.len() > 5);
    let verdict = judge(&history, &contract, &Options::default());
    assert_eq!(verdict.violations, []);

    let check_report: report::Report = lookback_files::read(&text("report.json"), 1).unwrap();
    let reserialized = serde_json::to_value(&check_report).unwrap();
    let original: Value = serde_json::from_str(&text("report.json")).unwrap();
    for (name, value) in original.as_object().unwrap() {
        assert_eq!(&reserialized[name], value, "{name}");
    }
    let explored: explored::Report =
        lookback_files::read(&text("explored.json"), explored::VERSION).unwrap();
    assert_eq!((explored.seed, explored.steps), (1, 541));
}

#[test]
fn a_run_that_the_first_release_began_is_resumed() {
    let temp_dir = tempfile::tempdir().unwrap();
    let path = temp_dir.path().join("run.json");
    std::fs::copy(folder().join("resume.json"), &path).unwrap();
    let state = StateFile::lock(&path).unwrap().read().unwrap().unwrap();
    assert_eq!(state.cases.len(), 4);
    // One suspended case still owns resources.
    assert_eq!(state.suspended_prefixes().len(), 1);
}

/// `soak --profile` accepts both an old workload profile and an old run that `--regressions` saved.
#[test]
fn load_is_drawn_from_profiles_of_the_first_release() {
    for name in ["profile.json", "soak.json"] {
        let mut soak = Command::new(env!("CARGO_BIN_EXE_lookback"));
        soak.args(["soak", "--seed", "1", "--clients", "1", "--seconds", "0.1"]);
        let output = soak.arg("--profile").arg(folder().join(name)).output();
        let output = output.unwrap();
        let stderr = String::from_utf8_lossy(&output.stderr);
        // So short a run may leave something unchecked, which is status 3.
        assert!(
            matches!(output.status.code(), Some(0 | 3)),
            "{name}: {stderr}"
        );
    }
}

//! Files that the second release (commit 5d9ecff) wrote or shipped can still be read. They are in the folder `5d9ecff`.

use std::path::{Path, PathBuf};
use std::process::Command;

use lookback_bench as bench;
use lookback_cases::case;
use lookback_cases::corpus::Source;
use lookback_cases::expectations::Expectations;
use lookback_cases::resume::file::StateFile;
use lookback_check::{report, traces};
use lookback_explore as explore;
use lookback_explore::judge::items::known::KnownCauses;
use lookback_sql as sql;
use serde_json::{Value, json};

fn folder() -> PathBuf {
    super::folder().join("5d9ecff")
}

fn text(name: &str) -> String {
    std::fs::read_to_string(folder().join(name)).unwrap()
}

fn value(name: &str) -> Value {
    text(name).parse().unwrap()
}

/// Asserts that parsing preserved every value of the old file. Additional members are allowed.
pub fn assert_kept(old: &Value, parsed: &Value, path: &str) {
    match old {
        Value::Object(members) => {
            for (name, old) in members {
                assert_kept(old, &parsed[name], &format!("{path}/{name}"));
            }
        }
        Value::Array(elements) => {
            for (index, old) in elements.iter().enumerate() {
                assert_kept(old, &parsed[index], &format!("{path}/{index}"));
            }
        }
        _ => assert_eq!(old, parsed, "{path}"),
    }
}

fn lookback(line: &str) -> (i32, String) {
    lookback_in(&folder(), line)
}

/// Runs `lookback` in a folder, and returns its exit status and output.
pub fn lookback_in(folder: &Path, line: &str) -> (i32, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_lookback"));
    command.env_clear().env("AWS_EC2_METADATA_DISABLED", "true");
    let output = command
        .current_dir(folder)
        .args(line.split(' '))
        .output()
        .unwrap();
    (
        output.status.code().unwrap(),
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap(),
    )
}

#[test]
fn reports_expectations_and_contracts_are_read_whole() {
    let check_report: report::Report = lookback_files::read(&text("report.json"), 1).unwrap();
    let exploration_report: explore::report::Report =
        lookback_files::read(&text("explored.json"), explore::report::VERSION).unwrap();
    let bench_report = bench::report::Report::read(&text("bench.json")).unwrap();
    let expectations = Expectations::read(&folder().join("expectations.json"))
        .unwrap()
        .unwrap();
    let known_differences = KnownCauses::load(&Source::Folder(folder()), "dynalite")
        .unwrap()
        .unwrap();
    let contract = lookback_checker::Contract::from_json(&text("contract.json")).unwrap();
    for (name, read) in [
        ("report.json", json!(check_report)),
        ("explored.json", json!(exploration_report)),
        ("bench.json", json!(bench_report)),
        ("expectations.json", expectations.text().parse().unwrap()),
        (
            "exploration/dynalite.json",
            known_differences.text().parse().unwrap(),
        ),
        ("contract.json", json!(contract)),
    ] {
        assert_kept(&value(name), &read, name);
    }
}

#[test]
fn a_case_a_store_profile_and_a_suspended_run_are_read() {
    let case = case::load::parse("g/n", "case.json", &text("case.json")).unwrap();
    assert_eq!(
        case.steps.len(),
        value("case.json")["steps"].as_array().unwrap().len()
    );
    sql::profile::Profile::read(&text("postgres.toml"), "postgres.toml").unwrap();
    let temp_dir = tempfile::tempdir().unwrap();
    let path = temp_dir.path().join("run.json");
    std::fs::write(&path, text("resume.json")).unwrap();
    let state = StateFile::lock(&path).unwrap().read().unwrap().unwrap();
    assert_kept(&value("resume.json")["state"], &json!(state), "state");
}

#[test]
fn histories_and_exports_keep_their_verdicts() {
    let replayed = traces::replay(&Source::Folder(folder())).unwrap();
    assert!(
        replayed.len() == 1 && traces::all_as_before(&replayed),
        "{replayed:?}"
    );
    let (_, verdict) = lookback("history check history.jsonl --json");
    assert_kept(&value("verdict.json"), &verdict.parse().unwrap(), "verdict");
    let (status, output) = lookback("verify-export export");
    assert_eq!(status, 0, "{output}");
}

/// `soak --profile` can take its workload from a run that this release saved.
#[test]
fn load_is_drawn_from_a_saved_run() {
    let (status, output) = lookback("soak --seed 1 --clients 1 --seconds 0.1 --profile soak.json");
    assert!(matches!(status, 0 | 3), "{output}");
}

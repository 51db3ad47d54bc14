//! `check --profile smoke`. The mutation tests check which cases it has.

use std::fs;

use serde_json::{Value, json};

use crate::program::{CommandOutput, lookback};

/// Runs the profile on a corpus of three cases, of which it has one. Returns the output and the JSON report.
fn run(profile: &str, options: &[&str]) -> (CommandOutput, Value) {
    let folder = tempfile::tempdir().unwrap();
    let write = |path: &str, text: &str| {
        let path = folder.path().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    };
    let case = json!({ "title": "t", "clauses": ["WIRE-001"], "steps": [{ "call": "ListTables" }] });
    for id in ["a/in", "a/out", "b/out"] {
        write(&format!("cases/{id}.json"), &case.to_string());
    }
    write("profiles/smoke.json", profile);
    let report = folder.path().join("report.json");
    let (corpus, json) = (folder.path().to_str().unwrap(), report.to_str().unwrap());
    let check = ["check", "--in-process", "--profile", "smoke"];
    let output = lookback(&[&check, &["--corpus", corpus, "--json", json], options].concat());
    let report = fs::read(report).unwrap_or_default();
    (output, serde_json::from_slice(&report).unwrap_or_default())
}

const PROFILE: &str = r#"{"cases": {"a/in": []}}"#;

#[test]
fn the_last_line_counts_the_selected_cases_that_were_left_out() {
    for (options, name, count) in [(&[][..], "smoke", "2 cases"), (&["--filter", "a/*"], "selection", "1 case")] {
        let (output, report) = run(PROFILE, options);
        assert_eq!(output.status, Some(0), "{}{}", output.out, output.err);
        assert_eq!(report["profile"], name);
        assert_eq!(report["cases"].as_array().unwrap().len(), 1);
        let last = output.out.lines().last().unwrap();
        assert!(last.starts_with(&format!("smoke left out {count} ")) && last.contains("--profile quick"), "{last}");
    }
}

#[test]
fn a_case_that_is_requested_by_id_runs() {
    let (output, report) = run(PROFILE, &["--case", "b/out"]);
    assert_eq!(report["cases"][0]["id"], "b/out");
    assert!(!output.out.contains("smoke left out"), "{}", output.out);
}

#[test]
fn errors_name_the_profile() {
    for (profile, options, message) in [
        (PROFILE, &["--filter", "b/*"][..], "no case of the smoke"),
        ("{\n\"case\": 1}", &[], "smoke.json: unknown field `case`"),
    ] {
        let (output, _) = run(profile, options);
        assert_eq!(output.status, Some(2));
        assert!(output.err.contains(message), "{}", output.err);
    }
}

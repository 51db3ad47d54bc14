//! Files that release 0.3.0 (commit e48774f5) wrote can still be read. They are in the folder `e48774f5`. The recording is of
//! moto, and has that release's controls and twins.

use std::path::PathBuf;

use lookback_reference_server::scenario::Scenario;
use serde_json::Value;

use super::second_release::{assert_kept, lookback_in};

fn path(name: &str) -> PathBuf {
    super::folder().join("e48774f5").join(name)
}

fn value(path: PathBuf) -> Value {
    std::fs::read_to_string(path).unwrap().parse().unwrap()
}

#[test]
fn a_recording_fails_in_the_ways_that_the_expectations_know() {
    let line = "check --replay recording.jsonl --expectations expectations.json --strict";
    let (status, output) = lookback_in(&path(""), line);
    assert_eq!(status, 0, "{output}");
    assert!(output.contains("4 verdicts other than pass"), "{output}");
}

#[test]
fn expectations_and_saved_failures_are_read_whole() {
    let folder = tempfile::tempdir().unwrap();
    let again = folder.path().join("again.json");
    let scenario = Scenario::load(&path("rehearsal.json")).unwrap();
    scenario.save(&again).unwrap();
    let check = lookback_cases::expectations::Expectations::read(&path("expectations.json"));
    let soak = lookback_soak::Expectations::read(&path("soak-expectations.json"));
    for (name, read) in [
        ("rehearsal.json", value(again)),
        (
            "expectations.json",
            check.unwrap().unwrap().text().parse().unwrap(),
        ),
        (
            "soak-expectations.json",
            soak.unwrap().text().parse().unwrap(),
        ),
    ] {
        assert_kept(&value(path(name)), &read, name);
    }
}

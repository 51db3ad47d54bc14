//! Files beyond the limits are refused before anything is simulated.

use std::path::Path;
use std::process::Command;

use lookback_files::limits::{FILE, LOAD_COUNT, LOAD_TIME, Limit, NESTING};
use serde_json::Value;

const PLAN: &str = include_str!("../../../../conformance/tests/compatibility/plan.json");

#[track_caller]
fn assert_refused(option: &str, file: &Path, limit: Limit) {
    let mut program = Command::new(env!("CARGO_BIN_EXE_lookback-simulate"));
    let output = program.args(["simulate", option]).arg(file).output();
    let output = output.unwrap();
    let error = String::from_utf8_lossy(&output.stderr);
    let is_named = error.contains(&limit.to_string());
    assert!(output.status.code() == Some(2) && is_named, "{error}");
}

#[test]
fn an_endless_file_is_refused() {
    for option in ["--plan", "merge"] {
        assert_refused(option, Path::new("/dev/zero"), FILE);
    }
}

#[test]
fn a_plan_beyond_a_limit_is_refused() {
    let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join("plan-beyond-a-limit.json");
    for (pointer, number, limit) in [
        ("/profile/load_us", i64::MAX, LOAD_TIME),
        ("/profile/nodes", u32::MAX.into(), LOAD_COUNT),
        ("/steps/listed/steps/0/at_us", i64::MAX, LOAD_TIME),
    ] {
        let mut plan: Value = PLAN.parse().unwrap();
        *plan.pointer_mut(pointer).unwrap() = number.into();
        std::fs::write(&file, plan.to_string()).unwrap();
        assert_refused("--plan", &file, limit);
    }
    std::fs::write(&file, "[".repeat(100_000)).unwrap();
    assert_refused("--plan", &file, NESTING);
}

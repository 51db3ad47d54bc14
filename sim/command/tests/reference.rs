//! `lookback simulate --system reference`, as a user runs it. That system is the in-memory model of DynamoDB, not the
//! simulated distributed store.
#![cfg(madsim)]
#![allow(clippy::unwrap_used, clippy::indexing_slicing)]

use std::path::Path;
use std::process::Command;

use lookback_checker::{Contract, Options, history, judge};
use serde_json::{Value, json};

const FOLDER: &str = env!("CARGO_TARGET_TMPDIR");

/// Runs `lookback simulate`, asserts its exit status (0: no findings, 1: findings, 2: usage error), and returns stdout
/// followed by stderr.
fn simulate(arguments: &str, status: i32) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_lookback-simulate"));
    command
        .current_dir(FOLDER)
        .arg("simulate")
        .args(arguments.split(' '));
    let output = command.output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert_eq!(output.status.code(), Some(status), "{text}");
    text
}

fn read(name: &str) -> Vec<u8> {
    std::fs::read(Path::new(FOLDER).join(name)).unwrap()
}

#[test]
fn seeds_have_no_findings_and_cover_forty_virtual_days() {
    simulate("--system reference --seeds 6 --json clean.json", 0);
    let results: Value = serde_json::from_slice(&read("clean.json")).unwrap();
    for seed in 1..=6 {
        let result = &results["seeds"][seed.to_string()];
        assert!(result["virtual_us"].as_i64() >= Some(40 * lookback_protocol::time::DAY_US));
        assert!(result["artefacts"].as_u64() > Some(0));
    }
}

#[test]
fn a_seed_gives_the_same_event_log_in_two_processes() {
    // `--meta` runs each seed in two processes and compares the event logs.
    assert!(simulate("--system reference --meta --seeds 3", 0).contains("equal byte for byte"));
}

#[test]
fn saved_plan_and_history_reproduce_a_shrunk_bug() {
    let printed = simulate(
        "--bug system-backup-expires-early --seeds 4 --save found",
        1,
    );
    assert!(printed.contains(r#"    {"DeleteTable":"#), "{printed}");
    let name = printed
        .split_whitespace()
        .find_map(|word| word.strip_suffix(".jsonl"))
        .unwrap();
    let history = history::read(&read(&format!("{name}.jsonl"))).unwrap();
    let contract = Contract::builtin(history.header.contract.as_ref().unwrap()).unwrap();
    let verdict = judge(&history, &contract, &Options::default());
    assert_eq!(verdict.violations[0].clauses, ["SYSTEM-BACKUP-004"]);
    simulate(
        &format!("--plan {name}.plan.json --html found/page.html"),
        1,
    );

    let plan: Value = serde_json::from_slice(&read(&format!("{name}.plan.json"))).unwrap();
    assert!(plan["scenario"]["steps"].as_array().unwrap().len() <= 5);
    for (pointer, value, status, message) in [
        ("/reference/bug", Value::Null, 0, "nothing was found"),
        ("/scenario/lost_per_mille", json!(1_000), 2, "at most 200"),
        (
            "/scenario/steps/0",
            json!({"Wait": {"duration_s": u64::MAX}}),
            2,
            "365 days",
        ),
        (
            "/scenario/steps/0",
            json!({"Read": {"table": 77}}),
            2,
            "steps[0]",
        ),
    ] {
        let mut plan = plan.clone();
        *plan.pointer_mut(pointer).unwrap() = value;
        std::fs::write(Path::new(FOLDER).join("edited.json"), plan.to_string()).unwrap();
        assert!(simulate("--plan edited.json", status).contains(message));
    }
}

#[test]
fn options_of_the_distributed_store_are_rejected() {
    assert!(simulate("--system reference --profile swarm", 2).contains("--profile"));
    assert!(simulate("--system reference --bug no-sync", 2).contains("other system"));
}

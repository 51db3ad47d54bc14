//! `lookback simulate --system reference`, as a user runs it. That system is the in-memory model of DynamoDB, not the
//! specimen.

use std::path::Path;
use std::process::Command;

use lookback_checker::{Contract, Options, history, judge};
use serde_json::{Value, json};

const FOLDER: &str = env!("CARGO_TARGET_TMPDIR");

/// Runs `lookback simulate`, asserts its exit status (0: no findings, 1: findings, 2: usage error), and returns stdout
/// followed by stderr.
pub fn simulate(arguments: &str, status: i32) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_lookback-simulate"));
    command.current_dir(FOLDER).arg("simulate").args(arguments.split(' '));
    let output = command.output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert_eq!(output.status.code(), Some(status), "{text}");
    text
}

pub fn read(name: &str) -> Vec<u8> {
    std::fs::read(Path::new(FOLDER).join(name)).unwrap()
}

#[test]
fn seeds_have_no_findings_and_cover_forty_virtual_days() {
    let printed = simulate("--system reference --seeds 8 --json clean.json", 0);
    let results: Value = serde_json::from_slice(&read("clean.json")).unwrap();
    let total = |tally: &str, name: &str| -> u64 {
        let seeds = results["seeds"].as_object().unwrap().values();
        seeds.filter_map(|it| it[tally][name].as_u64()).sum()
    };
    for promise in &lookback_sim::campaign::PROMISES {
        let count = total("checks_by_promise", promise.name);
        let row = format!("  kept ({count} {}", promise.check);
        assert!(printed.contains(&row), "{row}: {printed}");
        assert!(count >= 10, "{printed}");
    }
    let reached = |situation: &str| results["reached"][situation].as_u64().unwrap();
    assert!(reached("restore-just-before-expiry") >= 10);
    assert!(reached("gone-just-after-expiry") >= 10);
    assert!(reached("oldest-time-restored") >= 10);
    // Both lawful expiries after a short recovery period have passed.
    assert!(reached("system-backup-follows-a-short-period") > 0);
    assert!(reached("system-backup-outlasts-a-short-period") > 0);
    assert!(printed.contains("all 6 promises are kept"), "{printed}");
    assert!(printed.lines().count() <= 16, "{printed}");
    let fired = format!(" {} delayed", total("faults_by_kind", "delayed"));
    assert!(printed.contains(&fired), "{printed}");
    for seed in 1..=8 {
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
    let printed = simulate("--bug system-backup-expires-early --save found", 1);
    assert!(printed.contains("  DeleteTable "), "{printed}");
    assert!(printed.contains("35 days        broken in 1 seed\n"), "{printed}");
    let name = printed.split_whitespace().find_map(|word| word.strip_suffix(".jsonl")).unwrap();
    let history = history::read(&read(&format!("{name}.jsonl"))).unwrap();
    let contract = Contract::builtin(history.header.contract.as_ref().unwrap()).unwrap();
    let verdict = judge(&history, &contract, &Options::default());
    // The clause depends on the table's recovery period, and the file is named after it.
    let clause = &verdict.violations[0].clauses[0];
    assert!(["SYSTEM-BACKUP-004", "SYSTEM-BACKUP-005"].contains(&clause.as_str()));
    assert!(name.ends_with(&clause.to_lowercase()), "{name}");
    simulate(&format!("--plan {name}.plan.json --html found/page.html"), 1);

    let plan: Value = serde_json::from_slice(&read(&format!("{name}.plan.json"))).unwrap();
    assert!(plan["scenario"]["steps"].as_array().unwrap().len() <= 5);
    for (pointer, value, status, message) in [
        ("/reference/bug", Value::Null, 0, "nothing was found"),
        ("/scenario/faults", json!({ "per_mille": { "crash": 1_000 } }), 2, "per_mille.crash is at most 200"),
        ("/scenario/faults", json!({ "per_mille": { "fire": 1 } }), 2, "unknown variant `fire`"),
        (
            "/scenario/faults",
            json!({ "listed": [{ "step": 0, "call": "PutItem", "kind": "s3-hang" }] }),
            2,
            "listed[0].kind: s3-hang cannot strike at PutItem",
        ),
        ("/scenario/steps/0", json!({"Wait": {"duration_s": u64::MAX}}), 2, "365 days"),
        (
            "/scenario/faults",
            json!({ "listed": [{ "step": 0, "call": "DeleteBackup", "kind": "duplicated" }] }),
            1,
            "not injected: the listed duplicated, because step 0 has no DeleteBackup number 1",
        ),
        ("/scenario/steps/0", json!({"Read": {"table": 77}}), 2, "steps[0]"),
    ] {
        let mut plan = plan.clone();
        *plan.pointer_mut(pointer).unwrap() = value;
        std::fs::write(Path::new(FOLDER).join("edited.json"), plan.to_string()).unwrap();
        assert!(simulate("--plan edited.json", status).contains(message));
    }
}

#[test]
fn a_passing_seed_saves_a_plan_with_the_same_digest_with_and_without_a_trace() {
    let digest = |arguments| {
        let printed = simulate(arguments, 0);
        let (_, rest) = printed.rsplit_once(", log ").unwrap();
        rest[..8].to_owned()
    };
    let plain = digest("--seed 2 --save passed");
    assert_eq!(digest("--seed 2 --trace"), plain);
    assert_eq!(digest("--plan passed/reference-2.plan.json"), plain);
    let plan: Value = serde_json::from_slice(&read("passed/reference-2.plan.json")).unwrap();
    assert_ne!(plan["scenario"]["faults"]["listed"], json!([]));
    let history = history::read(&read("passed/reference-2.jsonl")).unwrap();
    assert!(judge(&history, &Contract::dynamodb_exclusive(), &Options::default()).is_pass());
}

#[test]
fn a_trace_has_requests_faults_and_the_finding_in_short_lines() {
    let printed = simulate("--bug restart-loses-the-last-puts --seed 1 --trace", 1);
    let puts = printed.lines().filter(|it| it.contains(" c0       PutItem "));
    assert!(puts.inspect(|it| assert!(it.contains(" {") && it.contains(" → "), "{it}")).count() > 10);
    for words in ["  fault    crash  ", "  service  restart\n", "<backup 1 of table-", "\n  expected  the item {"] {
        assert!(printed.contains(words), "{words}");
    }
    assert!(printed.contains("\nseed 1 of "), "the summary starts a line");
    for line in printed.lines() {
        assert!(line.chars().count() < 1_000 && !line.contains("arn:aws:dynamodb"), "{line}");
    }
}

#[test]
fn a_run_says_when_an_option_has_chosen_the_specimen() {
    const NOTE: &str = "does not test the reference model";
    assert!(simulate("--profile quick --seed 1", 0).contains(NOTE));
    assert!(!simulate("--system specimen --profile quick --seed 1", 0).contains(NOTE));
}

#[test]
fn options_of_the_specimen_are_rejected() {
    assert!(simulate("--system reference --profile swarm", 2).contains("--profile"));
    assert!(simulate("--system reference --bug no-sync", 2).contains("other system"));
}

#[test]
fn seeds_with_one_cause_are_reported_together() {
    let printed = simulate("--bug latest-time-stale --seeds 3 --shrink-runs 0", 1);
    assert_eq!(printed.matches("--seed ").count(), 1, "{printed}");
    assert!(printed.contains("in 3 seeds: 1, 2, 3\n"), "{printed}");
}

#[test]
fn a_finding_is_kept_in_the_users_folder_and_fails_later_runs_until_it_is_fixed() {
    let folder = Path::new(FOLDER).join("kept");
    std::fs::remove_dir_all(&folder).ok();
    let options = "--regressions kept --save kept-findings --shrink-runs 4";
    simulate(&format!("--bug latest-time-stale --seeds 1 {options}"), 1);
    let mut files = std::fs::read_dir(&folder).unwrap();
    let path = files.next().unwrap().unwrap().path();
    let later = format!("--system reference --seed 2 {options}");
    assert!(simulate(&later, 1).contains("1 saved plan in kept: 1 with a finding"));
    let moved = folder.join("older/renamed.JSON");
    std::fs::create_dir(folder.join("older")).unwrap();
    std::fs::rename(&path, &moved).unwrap();
    std::fs::write(folder.join("notes.json"), "{}").unwrap();
    let printed = simulate(&later, 1);
    assert!(printed.contains("1 saved plan in kept: 1 with") && printed.contains("leaves out notes.json"), "{printed}");
    std::fs::rename(&moved, &path).unwrap();

    let mut plan: Value = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
    plan["reference"]["bug"] = Value::Null;
    std::fs::write(&path, plan.to_string()).unwrap();
    assert!(simulate(&later, 0).contains("1 saved plan in kept: 0 with a finding"));
    std::fs::write(&path, "{").unwrap();
    assert!(simulate(&later, 2).contains(".plan.json"));
}

/// Only virtual time reaches these clauses, so the simulation has to judge each, or its reference has to say why not.
#[test]
fn every_clause_that_takes_days_is_accounted_for() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let page = std::fs::read_to_string(root.join("sim/README.md")).unwrap();
    let (_, section) = page.split_once("## Clauses that take days").unwrap();
    let mut missing = Vec::new();
    for file in std::fs::read_dir(root.join("corpus/clauses")).unwrap() {
        let text = std::fs::read(file.unwrap().path()).unwrap();
        let group: Value = serde_json::from_slice(&text).unwrap();
        let clauses = group["clauses"].as_array().into_iter().flatten();
        let slow = clauses.filter(|it| it["observe"]["how"] == "days");
        let ids = slow.map(|it| it["id"].as_str().unwrap().to_owned());
        missing.extend(ids.filter(|id| !section.contains(id)));
    }
    assert_eq!(missing, [""; 0]);
}

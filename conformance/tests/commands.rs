//! One run of each command, from end to end, with nothing but Rust and on the smallest main stack. The slow tier has
//! their options and their failures.
#![cfg(test)]

#[path = "product/closed_port.rs"]
mod closed_port;
#[path = "product/program.rs"]
#[allow(dead_code, reason = "the slow tier uses the rest")]
mod program;

use std::path::Path;
use std::process::Command;

use lookback_client::{Identities, Request, Target};
use lookback_in_process::reference;
use program::{program, run_to_end};
use serde_json::{Value, json};
use tempfile::tempdir;

const LOOKBACK: &str = env!("CARGO_BIN_EXE_lookback");
const CHECKOUT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

/// The program with a main stack of 1 MiB, which is what Windows gives it.
fn on_small_stack(program: Command) -> Command {
    if cfg!(windows) {
        return program;
    }
    let mut shell = Command::new("sh");
    shell.args(["-c", r#"ulimit -s 1024 && exec "$0" "$@""#, LOOKBACK]);
    for (name, value) in program.get_envs() {
        match value {
            Some(value) => shell.env(name, value),
            None => shell.env_remove(name),
        };
    }
    shell
}

/// Runs a command line in a folder. It has to end with `status`, and to print `text`.
#[track_caller]
fn run(folder: &Path, line: &str, status: i32, text: &str) -> String {
    let words = shlex::split(line).unwrap();
    let output = run_to_end(on_small_stack(program()).current_dir(folder).args(words));
    let all = format!("{}{}", output.out, output.err);
    assert!(
        output.status == Some(status) && all.contains(text),
        "lookback {line}\nended with {:?}\n{all}",
        output.status
    );
    output.out
}

#[test]
fn without_a_command_the_help_is_printed_and_no_file_is_deleted() {
    let folder = tempdir().unwrap();
    run(folder.path(), "", 2, "Main commands:");
    let report = folder.path().join("report.json");
    std::fs::write(&report, "{}").unwrap();
    run(folder.path(), "--json report.json", 2, "`lookback check --json`");
    assert!(report.exists());
}

#[test]
fn check_and_the_commands_that_read_its_report() {
    let folder = tempdir().unwrap();
    let run = |line, text| run(folder.path(), line, 0, text);
    let report = run("check --profile promises --json a.json", "all 6 promises are kept");
    assert!(report.lines().count() <= 15, "{report}");
    run("table a.json", "| calls within the rate limits succeed | kept: enforces the limits |");
    run("compare a.json a.json", "");
    run("triage a.json --expectations known.json", "");
}

#[test]
fn explore() {
    let line = "explore --endpoint model --seed 7 --steps 20 --small-data --regressions found";
    run(tempdir().unwrap().path(), line, 0, "right data");
}

#[test]
fn soak_and_history() {
    let folder = tempdir().unwrap();
    let soak = "soak --seed 7 --seconds 10 --clients 1 --history run.jsonl";
    run(folder.path(), soak, 0, "verdict   pass");
    run(folder.path(), "history check run.jsonl", 0, "verdict   pass");
    let lost = "history check corpus/traces/backup-lacks-a-write-of-a-minute-before.jsonl";
    run(CHECKOUT.as_ref(), lost, 1, "An acknowledged write is missing");
}

#[test]
fn serve_and_bench() {
    // Both `sh` and `cmd` understand double quotes.
    let serve = format!("\"{LOOKBACK}\" serve --port {{port}}");
    let serve = shlex::try_quote(&serve).unwrap();
    let line = format!("bench --start-cmd {serve} --only GetItem --connections 1 --minutes 0.01");
    run(tempdir().unwrap().path(), &line, 0, "GetItem");
}

#[cfg(unix)]
#[test]
fn rehearse() {
    let script = r#"'"$0" sweep --endpoint "$AWS_ENDPOINT_URL" --dry-run && exit 1'"#;
    let line = format!("rehearse --seeds 1 -- sh -c {script} '{LOOKBACK}'");
    run(tempdir().unwrap().path(), &line, 3, "without faults");
}

#[tokio::test(flavor = "multi_thread")]
async fn health_drill_and_sweep() {
    let server = reference::start(Default::default(), Identities::default());
    let server = server.await.unwrap();
    let call = async |operation: &str, mut body: Value| {
        body["TableName"] = json!("orders");
        let answer = server.endpoint.call(&Request::of(operation, &body)).await;
        assert_eq!(answer.unwrap().status, 200, "{operation}");
        let wait = std::time::Duration::from_secs(600);
        server.endpoint.wait(wait).await.unwrap();
    };
    let table = json!({
        "KeySchema": [{ "AttributeName": "pk", "KeyType": "HASH" }],
        "AttributeDefinitions": [{ "AttributeName": "pk", "AttributeType": "S" }],
        "BillingMode": "PAY_PER_REQUEST",
    });
    call("CreateTable", table).await;
    let recovery = json!({ "PointInTimeRecoverySpecification": { "PointInTimeRecoveryEnabled": true } });
    call("UpdateContinuousBackups", recovery).await;
    call("PutItem", json!({ "Item": { "pk": { "S": "a" } } })).await;

    let url = server.endpoint.describe().url.clone().unwrap();
    let folder = tempdir().unwrap();
    let run = |line: &str, text| run(folder.path(), &format!("{line} --endpoint {url}"), 0, text);
    run("health", "");
    run("drill --table orders", "1 item");
    run("sweep --older-than 0s", "0 deleted, 0 left");
    call("DescribeTable", json!({})).await;
    server.running.shutdown().await;
}

#[test]
fn verify_export() {
    let line = "verify-export conformance/tests/compatibility/5d9ecff/export";
    run(CHECKOUT.as_ref(), line, 0, "sound");
}

#[test]
fn the_commands_that_only_print() {
    let folder = tempdir().unwrap();
    for (line, text) in [
        ("cases", "survival/forty-days-later"),
        ("schema report", "\"promises\""),
        ("completions bash", "verify-export"),
        ("man", ".TH lookback"),
    ] {
        run(folder.path(), line, 0, text);
    }
}

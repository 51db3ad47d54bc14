//! Rehearses whole runs with `--aws`, in virtual time, on [a service that answers as the records do](as_recorded). Each
//! run has a process of its own, which captures its output.

mod account;

use std::collections::BTreeMap;
use std::path::Path;
use std::process::{Command, ExitCode};
use std::sync::Arc;

use clap::FromArgMatches as _;
use lookback_account::cost::Estimate;
use lookback_conformance::cli;
use lookback_conformance::cli::args::Cli;
use regex::Regex;
use serde_json::Value;
use tokio::runtime::Builder;

use super::as_recorded;
use super::gateway::{ACCOUNT, Gateway};
use crate::hooks::proxy::edit_json;
use crate::program::run_to_end;
use account::{BUCKET, InVirtualTime, REGION, SECRET};

const COMMAND: &str = "LOOKBACK_REHEARSED_COMMAND";
/// If it is set, the service differs from the model.
const DIFFERS: &str = "LOOKBACK_REHEARSED_DIFFERENCE";
/// If it is set, the outage of the network lasts longer than a run waits.
const IS_LOST: &str = "LOOKBACK_REHEARSED_LOSS";
/// Separates the command's output from what the run has used.
const USED: &str = "=== used\n";

async fn run(line: &str, gateway: &Gateway) -> u8 {
    let url = &gateway.url;
    let line = format!("lookback {line} --aws --i-accept-costs --budget 5 --region {REGION} --endpoint {url}");
    let cli = Cli::from_arg_matches(&Cli::parser().get_matches_from(line.split(' '))).unwrap();
    let code = Box::pin(cli::run(cli)).await;
    (0..=u8::MAX).find(|it| ExitCode::from(*it) == code).unwrap()
}

pub fn run_in_this_process() {
    let line = std::env::var(COMMAND).unwrap();
    let sockets = Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
    let (gateway, clock) = sockets.block_on(account::start());
    if std::env::var_os(DIFFERS).is_some() {
        gateway.after(|operation, _, answer| {
            if operation == "ListBackups" && answer.status == 200 {
                edit_json(answer, |it| it["BackupSummaries"].as_array_mut().unwrap().truncate(1));
            }
        });
    }
    let (bill, mut runtime) = (Estimate::default(), Builder::new_current_thread());
    let runtime = runtime.enable_all().start_paused(true).build().unwrap();
    let whole = async || {
        let outage_s = match std::env::var_os(IS_LOST) {
            Some(_) => 100..600,
            None => 300..330,
        };
        let handle = sockets.handle().clone();
        let service = InVirtualTime::new(&gateway, clock, handle, &bill, outage_s);
        lookback_setup::setup::serve_in_process(&gateway.url, as_recorded::wrap(Arc::new(service)));
        let started = tokio::time::Instant::now();
        (run(&line, &gateway).await, started.elapsed().as_secs())
    };
    let (status, took_s) = std::thread::scope(|scope| {
        // Unoptimised commands need the stack of a main thread.
        let thread = std::thread::Builder::new().stack_size(8 << 20);
        let thread = thread.spawn_scoped(scope, || runtime.block_on(whole()));
        thread.unwrap().join().unwrap()
    });
    let calls = gateway.log().calls.clone();
    let calls = Vec::from_iter(calls.iter().filter(|it| !it.0.contains(' ')));
    println!("{USED}status {status}\n{bill}took {took_s} s and {} calls", calls.len());
    // What the report says that recovery programs leave out for its cost. The plan prices the capacity of item
    // programs.
    let of_item_program = Regex::new(r#""TableName":"lb-\w+-0-"#).unwrap();
    let is_billed = |it: &&&(String, Value)| {
        let body = it.1.to_string();
        line.starts_with("explore")
            && !it.0.contains("Item")
            && !of_item_program.is_match(&body)
            && ["\"KMS\"", "\"PROVISIONED\"", "\"Enabled\":true,\"SSE"].iter().any(|it| body.contains(it))
    };
    assert_eq!(calls.iter().find(is_billed), None);
    sockets.block_on(gateway.assert_clean(line.contains("--bucket")));
    println!("=== clean");
}

struct Rehearsal {
    /// The command's standard output.
    report: String,
    used: String,
    all: String,
}

fn rehearse(line: &str, folder: &Path, variables: &[&str]) -> Rehearsal {
    let mut command = Command::new(std::env::current_exe().unwrap());
    for (name, value) in crate::program::program().get_envs() {
        match value {
            Some(value) => command.env(name, value),
            None => command.env_remove(name),
        };
    }
    let test = "rehearsed_run";
    command.args(["--exact", test, "--ignored", "--nocapture"]);
    command.envs(variables.iter().map(|it| (it, "yes")));
    let ran = run_to_end(command.current_dir(folder).env(COMMAND, line));
    let all = format!("{line}\n{}\n{}", ran.out, ran.err);
    let (report, used) = ran.out.split_once(USED).expect(&all);
    assert!(used.contains("=== clean"), "{all}");
    let (report, used) = (report.to_owned(), used.to_owned());
    Rehearsal { report, used, all }
}

/// The quantity of each charge in a bill. Both have the same prices, so no larger quantity means no higher cost.
fn quantities(bill: &str) -> BTreeMap<String, u64> {
    let line = Regex::new(r"(?m)^ *(\d+) (.+?)s? +\$\d").unwrap();
    let lines = line.captures_iter(bill);
    lines.map(|it| (it[2].to_owned(), it[1].parse().unwrap())).collect()
}

/// The JSON report that `check` has left in a folder. It has to lie beside a recording, and nothing else.
fn kept_report(folder: &Path) -> Value {
    let entries = std::fs::read_dir(folder).unwrap();
    let mut paths = Vec::from_iter(entries.map(|it| it.unwrap().path()));
    paths.sort();
    let [report, recording] = &paths[..] else {
        panic!("{paths:?}");
    };
    assert_eq!(*recording, report.with_extension("jsonl.gz"));
    std::fs::read_to_string(report).unwrap().parse().unwrap()
}

/// Returns the report of `check`, and null for another command.
fn assert_passes_within_its_plan(line: &str, has_shared_bucket: bool) -> Value {
    let line = match has_shared_bucket {
        true => format!("{line} --bucket {BUCKET}/lookback"),
        false => line.to_owned(),
    };
    let folder = tempfile::tempdir().unwrap();
    let Rehearsal { report, used, all } = rehearse(&line, folder.path(), &[]);
    println!("{all}");
    assert!(used.starts_with("status 0\n"));
    let mut kept = Value::Null;
    match line.starts_with("check") {
        true => kept = kept_report(folder.path()),
        false => assert_eq!(std::fs::read_dir(&folder).unwrap().count(), 0),
    }
    // Each path that DynamoDB has is judged, and no time runs out.
    for excuse in ["not settled in time", "a bucket of its own", "inconclusive"] {
        assert!(!report.contains(excuse), "{excuse}");
    }
    let planned = quantities(&report);
    let mut spent = quantities(&used);
    // One meter for the whole run would count all tables' bytes as the download of each export.
    spent.remove("MB downloaded");
    for (charge, quantity) in spent {
        assert!(planned.get(&charge) >= Some(&quantity), "{charge}");
    }
    let figures = |pattern, text: &str| {
        let found = Regex::new(pattern).unwrap().captures(text).unwrap();
        let unit_s = [("s", 1), ("minute", 60), ("hour", 3_600), ("day", 86_400)];
        let unit_s = unit_s.iter().find(|it| found[2].starts_with(it.0)).unwrap().1;
        [found[1].parse::<u64>().unwrap() * unit_s, found[3].parse().unwrap()]
    };
    let planned = figures(r"duration: up to (\d+) (\w+) and (\d+) calls", &report);
    let taken = figures(r"took (\d+) (s) and (\d+) calls", &used);
    assert!(taken[0] <= planned[0] && taken[1] <= planned[1]);
    // The manual states an hour for the first run.
    assert!(!line.starts_with(PROMISES) || taken[0] <= 3_600);
    kept
}

/// Each row says all that an hour can show.
fn assert_first_hour_judges_each_promise(has_shared_bucket: bool) {
    let report = assert_passes_within_its_plan(PROMISES, has_shared_bucket);
    let rows = report["promises"].as_array().unwrap();
    assert_eq!(rows.len(), 6);
    for row in rows {
        let reason = row["reason"].as_str().unwrap_or_default();
        let is_as_expected = match row["id"].as_str().unwrap() {
            "system-backup-expiry" | "point-in-time-recovery" => reason.contains("35 days") && row["case"].is_null(),
            "rate-limits" => row["answer"] == "kept" && reason == "enforces the limits",
            _ => row["answer"] == "kept",
        };
        assert!(is_as_expected, "{row}");
    }
}

const PROMISES: &str = "check --profile promises";
const SMOKE: &str = "check --profile smoke";
const EXPLORE: &str = "explore --seed 7";

#[test]
fn the_promises_are_kept() {
    assert_first_hour_judges_each_promise(false);
}

#[test]
#[ignore = "takes a minute; .ci/run full runs it"]
fn the_promises_are_kept_in_a_shared_bucket() {
    assert_first_hour_judges_each_promise(true);
}

#[test]
#[ignore = "takes minutes; .ci/run full runs it"]
fn smoke_passes() {
    assert_passes_within_its_plan(SMOKE, false);
    assert_passes_within_its_plan(SMOKE, true);
}

#[test]
#[ignore = "takes minutes; .ci/run full runs it"]
fn the_default_exploration_passes() {
    assert_passes_within_its_plan(EXPLORE, false);
    assert_passes_within_its_plan(EXPLORE, true);
}

#[test]
#[ignore = "takes a minute; .ci/run full runs it"]
fn a_short_exploration_passes_in_a_shared_bucket() {
    let line = format!("{EXPLORE} --focus recovery --steps 1 --small-data");
    assert_passes_within_its_plan(&line, true);
}

#[test]
fn a_run_that_loses_its_service_keeps_its_verdicts() {
    let line = "check --case survival/list-after-the-table-is-gone --case consistency/changes-a-minute-after-are-out";
    let folder = tempfile::tempdir().unwrap();
    let Rehearsal { used, all, .. } = rehearse(line, folder.path(), &[IS_LOST]);
    assert!(used.starts_with("status 2\n"), "{all}");
    let report = kept_report(folder.path());
    let cases = report["cases"].as_array().unwrap();
    let verdicts = Vec::from_iter(cases.iter().map(|it| it["verdict"].as_str().unwrap()));
    assert_eq!(verdicts, ["indeterminate", "pass"], "{all}");
}

#[test]
fn a_step_that_allows_more_time_than_its_run_waits_for_a_backup_in_use() {
    let case = r#"{"title": "A backup in use", "clauses": ["BACKUP-DELETE-001"], "tables": {"t": {}}, "steps": [
        {"call": "CreateBackup", "in": {"TableName": "${t}", "BackupName": "one"}, "bind": {"arn": "/BackupDetails/BackupArn"}},
        {"wait_s": 1},
        {"call": "RestoreTableFromBackup", "in": {"TargetTableName": "${case}-copy", "BackupArn": "${arn}"}},
        {"call": "DeleteBackup", "in": {"BackupArn": "${arn}"}, "until": {"status": 200}, "within_s": 7320}]}"#;
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("case.json"), case).unwrap();
    let Rehearsal { report, all, .. } = rehearse("check --case-file case.json", folder.path(), &[]);
    assert!(report.contains("result      nothing unexpected; 1 request throttled\n"), "{all}");
}

#[test]
fn a_difference_names_one_file_that_tells_nothing_of_the_account_and_replays() {
    let cases = "list-backups/paging-visits-each-backup-once table/list-tables-pages import/one-on-a-page";
    let line = format!("check --case {}", cases.replace(' ', " --case "));
    for options in ["", " --resume run.json"] {
        let folder = tempfile::tempdir().unwrap();
        let Rehearsal { report, used, all } = rehearse(&format!("{line}{options}"), folder.path(), &[DIFFERS]);
        assert!(used.starts_with("status 1\n"), "{all}");
        assert!(report.contains("probably the model that is wrong"), "{all}");
        let command = report.split_once("To read it: lookback ").expect(&all).1;
        let words = Vec::from_iter(command.lines().next().unwrap().split(' '));
        let file = std::fs::File::open(folder.path().join(words[2])).unwrap();
        let text = std::io::read_to_string(flate2::read::MultiGzDecoder::new(file)).unwrap();
        let in_hex = String::from_iter(SECRET.bytes().map(|it| format!("{it:02x}")));
        for secret in [ACCOUNT, SECRET, &in_hex, "Signature="] {
            assert!(!text.contains(secret), "{secret}");
        }
        assert!(text.contains("a-hidden-") && text.contains("z-hidden-"));
        let replayed = run_to_end(crate::program::program().current_dir(&folder).args(words));
        let is_same = replayed.out.contains("Verdicts that differ from the recorded ones: 0");
        assert!(is_same && replayed.status == Some(1), "{}{}", replayed.out, replayed.err);
    }
}

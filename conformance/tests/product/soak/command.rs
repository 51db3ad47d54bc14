//! `lookback soak` when it is killed, interrupted, repeated or given bad options.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use lookback_checker::history::read;
use lookback_client::Request;
use lookback_reference::Choices;
use lookback_reference_server::server::clock::ClockKind;
use lookback_runner::run::Answer;
use lookback_traffic::Profile;
use serde_json::{Value, json};

use crate::guarded::Guarded;
use crate::hang::wait_until;
use crate::soak::defective::Defect;
use crate::soak::{endpoint, serve, service, with_defect};

/// Creates an empty temporary folder.
pub fn folder(name: &str) -> PathBuf {
    let path = std::env::temp_dir().join(format!("lookback-soak-{name}-{}", std::process::id()));
    let _ = std::fs::remove_dir_all(&path);
    std::fs::create_dir_all(&path).unwrap();
    path
}

fn lookback(args: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_lookback"));
    command.arg("soak").args(args).stdin(Stdio::null());
    command
}

/// Starts a long soak and waits until it has written part of its history.
fn start_long_soak(args: &[&str], history: &Path) -> Guarded {
    let mut command = lookback(args);
    command.args(["--seconds", "100000", "--seed", "1", "--history"]).arg(history);
    command.stdout(Stdio::null()).stderr(Stdio::null());
    let mut process = Guarded::spawn(&mut command);
    wait_until(|| {
        let exit_status = process.child().try_wait().unwrap();
        assert_eq!(exit_status, None, "the soak exited early");
        std::fs::metadata(history).is_ok_and(|file| file.len() >= 50_000)
    });
    process
}

#[test]
fn a_killed_run_leaves_a_history_that_can_be_read() {
    let folder = folder("killed");
    let history = folder.join("history.jsonl");
    // Dropping the guard kills the process.
    drop(start_long_soak(&[], &history));
    let parsed = read(&std::fs::read(&history).unwrap()).unwrap();
    assert!(parsed.entries.len() > 50);
    std::fs::remove_dir_all(&folder).unwrap();
}

#[cfg(unix)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_interrupted_run_deletes_its_resources() {
    let folder = folder("interrupted");
    let history = folder.join("history.jsonl");
    let running = serve(ClockKind::Real, service(Choices::exact())).await;
    let url = running.url();
    let status = tokio::task::spawn_blocking(move || {
        let mut process = start_long_soak(&["--endpoint", &url], &history);
        process.interrupt();
        process.output().status
    });
    let status = status.await.unwrap();
    assert_eq!(status.code(), Some(130));
    let target = endpoint(&running.url(), None).await;
    for (operation, member) in [("ListTables", "/TableNames"), ("ListBackups", "/BackupSummaries")] {
        let answer = target.call(&Request::of(operation, &json!({}))).await.unwrap();
        let answer = Answer::new(answer);
        assert_eq!(answer.at(member), Some(&json!([])), "{operation}");
    }
    std::fs::remove_dir_all(&folder).unwrap();
}

#[test]
fn output_files_are_tried_before_the_work() {
    let folder = tempfile::tempdir().unwrap();
    let assert_rejected = |output: std::process::Output| {
        let error = String::from_utf8_lossy(&output.stderr);
        assert_eq!((output.status.code(), output.stdout.len()), (Some(2), 0));
        assert!(error.contains("cannot write"), "{error}");
    };
    for option in ["--json", "--html", "--history"] {
        let mut soak = lookback(&["--seconds", "5", option]);
        assert_rejected(soak.arg(folder.path()).output().unwrap());
    }
    // The history does not exist, which shows that it was not opened first.
    let mut check = std::process::Command::new(env!("CARGO_BIN_EXE_lookback"));
    check.args(["history", "check", "missing.jsonl", "--html"]);
    assert_rejected(check.arg(folder.path()).output().unwrap());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_violation_is_saved_as_a_regression_and_rerun_by_the_next_soak() {
    let folder = folder("regressions");
    let backend = Box::new(with_defect(Defect::ValueInvented));
    let running = serve(ClockKind::Real, backend).await;
    let (url, regressions) = (running.url(), folder.join("saved"));
    let page = folder.join("run.html");
    let run = move |seed: &str| {
        let mut command = lookback(&["--profile", "steady", "--seconds", "15", "--clients", "1"]);
        command.args(["--endpoint", &url, "--seed", seed, "--regressions"]).arg(&regressions).arg("--html").arg(&page);
        command.output().unwrap()
    };
    let (first, second) = tokio::task::spawn_blocking(move || (run("1"), run("2"))).await.unwrap();
    let text = String::from_utf8_lossy(&first.stdout);
    assert_eq!(first.status.code(), Some(1), "{text}");
    assert!(text.lines().any(|line| line.starts_with("again     lookback soak --endpoint")), "{text}");
    assert!(folder.join("saved/1-item-order.json").exists(), "{text}");
    let page = std::fs::read_to_string(folder.join("run.html")).unwrap();
    assert!(page.contains("<title>on-demand-backup "), "the HTML timeline shows no backup");
    assert!(page.contains("The broken rule is item-order"), "{page}");
    let text = String::from_utf8_lossy(&second.stdout);
    // The second invocation runs two soaks: the saved regression and its own seed.
    assert_eq!(text.matches("soak      http").count(), 2, "{text}");
    assert_eq!(second.status.code(), Some(1));
    std::fs::remove_dir_all(&folder).unwrap();
}

#[test]
fn a_soak_on_a_movable_clock_lasts_ten_minutes_unless_seconds_are_given() {
    let folder = tempfile::tempdir().unwrap();
    let mut profile = Profile::steady();
    profile.tables.truncate(1);
    profile.pace.pause_us = (10_000_000, 10_000_000);
    profile.pace.burst_per_mille = 0;
    profile.deeds = vec![(lookback_traffic::AdminOperationKind::Backup, 1)];
    profile.deed_pause_us = (60_000_000, 60_000_000);
    let profile_file = folder.path().join("profile.json");
    std::fs::write(&profile_file, json!(profile).to_string()).unwrap();
    let assert_lasts = |args: &[&str], seconds: u64| {
        let history = folder.path().join(seconds.to_string());
        let mut command = lookback(args);
        command.args(["--seed=1", "--clients=1", "--profile"]);
        command.arg(&profile_file).arg("--history").arg(&history);
        let text = String::from_utf8(command.output().unwrap().stdout).unwrap();
        assert!(text.contains(&format!(" for {seconds} s\n")), "{text}");
        let history = std::fs::read_to_string(history).unwrap();
        let last: Value = history.lines().last().unwrap().parse().unwrap();
        let end_s = last["end"]["at_us"].as_u64().unwrap() / 1_000_000;
        assert!(end_s >= seconds, "{end_s} s");
        // The work after the load may take any time, but the load has only one backup a minute.
        let backups = history.matches(r#""op":"CreateBackup""#).count() as u64;
        assert!((1..=seconds / 60 + 2).contains(&backups), "{backups} backups");
    };
    std::thread::scope(|scope| {
        scope.spawn(|| assert_lasts(&[], 600));
        // 120 is the default on a real clock.
        assert_lasts(&["--seconds=120"], 120);
        assert_lasts(&["--seconds=30"], 30);
    });
}

#[test]
fn invalid_options_give_a_one_line_error() {
    for (args, message) in [
        (&["--contract", "none/such"][..], "--contract none/such"),
        (&["--profile", "none/such"], "--profile none/such"),
        (&["--seconds", "0"], "from 0.1 to"),
        (&["--lacks", "pitr,nothing"], "\"nothing\" is not a feature"),
        (&["--endpoint", "http://127.0.0.1:1"], "start the service or correct --endpoint"),
        (&["--restart-cmd", "true"], "--endpoint"),
        (&["--dry-run", "--faults"], "--dry-run needs --sql"),
        (&["--url", "postgres:///x", "--faults"], "--url needs --sql"),
    ] {
        let output = lookback(args).output().unwrap();
        let text = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(2), "{args:?}: {text}");
        assert!(text.contains(message) && text.lines().count() == 1, "{args:?}: {text}");
    }
}

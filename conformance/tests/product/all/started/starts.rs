//! A start that fails or hangs: the run keeps its results, blames only the service's own faults, and ends when it is
//! told to.

use std::io::{BufRead as _, BufReader};
use std::process::{Command, Stdio};

use tempfile::{TempDir, tempdir};

use super::outages::durable;
use super::{LONG_WAIT, run, service};
use crate::program::{CommandOutput, program};

/// A command that runs `script` before the service, with the number of the start in `$n`.
fn counting(folder: &TempDir, script: &str, command: &str) -> String {
    let folder = folder.path().display();
    format!("n=1; until mkdir {folder}/$n 2>/dev/null; do n=$((n + 1)); done; {script}; {command}")
}

fn failing_if(condition: &str, folder: &TempDir, command: &str) -> String {
    let script = format!("if [ {condition} ]; then echo Address already in use; exit 1; fi");
    counting(folder, &script, command)
}

#[track_caller]
fn assert_ends_with(ran: &CommandOutput, status: i32, text: &str) {
    let all = format!("{}{}", ran.out, ran.err);
    assert!(ran.status == Some(status) && all.contains(text), "{:?}\n{all}", ran.status);
}

const FURTHER_TRY: &str = "only at a further try; before that, it last printed: Address already in use";
const RESTARTED: &str = "--persistent --jobs 1 --case restore/all-items";

#[test]
fn a_first_start_that_fails_once_keeps_its_clock() {
    let folder = tempdir().unwrap();
    let command = failing_if("$n = 1", &folder, &service::command(""));
    let ran = run("check", &command, &format!("--case {LONG_WAIT}"));
    assert_ends_with(&ran, 0, FURTHER_TRY);
    assert!(!ran.err.contains("tracer"), "{}", ran.err);
}

#[test]
fn a_service_that_starts_only_once_runs_all_cases() {
    let folder = tempdir().unwrap();
    let command = failing_if("$n -gt 1", &folder, &service::command("protocol"));
    let options = format!("--jobs 2 --case restore/all-items --case {LONG_WAIT}");
    assert_ends_with(&run("check", &command, &options), 0, "a second one does not start");
}

#[test]
fn bench_tries_another_port() {
    let folder = tempdir().unwrap();
    let command = failing_if("$n = 2", &folder, &service::command("protocol"));
    let ran = run("bench", &command, "--only GetItem --connections 1 --minutes 0.01");
    assert_ends_with(&ran, 0, "GetItem");
}

/// The first start of `--persistent` is followed by a restart that tries the command, so the third is that of the case.
#[tokio::test(flavor = "multi_thread")]
async fn a_restart_that_fails_once_is_no_failure() {
    let (command, _disk) = durable("").await;
    let folder = tempdir().unwrap();
    let ran = run("check", &failing_if("$n = 3", &folder, &command), RESTARTED);
    assert_ends_with(&ran, 0, FURTHER_TRY);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_service_that_needs_two_starts_after_every_kill_fails() {
    let (command, _disk) = durable("").await;
    let folder = tempdir().unwrap();
    let command = failing_if("$n -ge 3 -a $((n % 2)) = 1", &folder, &command);
    assert_ends_with(&run("check", &command, RESTARTED), 1, "ended before it answered");
}

#[test]
fn a_check_keeps_its_results_if_no_further_instance_starts() {
    let folder = tempdir().unwrap();
    let service = service::command("protocol dies-of=CreateBackup");
    let report = folder.path().join("report.json");
    let options = format!(
        "--jobs 1 --case item/batch-writes-two-tables --case restore/all-items --case {LONG_WAIT} --json {}",
        report.display()
    );
    let ran = run("check", &failing_if("$n -gt 1", &folder, &service), &options);
    assert_ends_with(&ran, 1, "no further instance is started");
    let report: serde_json::Value = serde_json::from_slice(&std::fs::read(report).unwrap()).unwrap();
    let verdicts = report["cases"].as_array().unwrap().iter().map(|it| &it["verdict"]);
    assert_eq!(Vec::from_iter(verdicts), ["pass", "indeterminate", "indeterminate"]);
}

/// Without a repetition, neither wrong items nor a crash can be proven or dismissed.
#[test]
fn a_gate_keeps_its_comparison_if_no_repetition_starts() {
    for (name, options, defect) in [
        ("check", "--jobs 1 --case restore/all-items", "empty-restores"),
        ("soak", "--seed 1 --seconds 5 --clients 1 --lacks pitr", "dies-of=CreateBackup"),
    ] {
        let folder = tempdir().unwrap();
        let baseline = failing_if("$n -gt 1", &folder, &service::command("protocol"));
        let change = service::command(&format!("protocol {defect}"));
        let mut command = program();
        command.args([name, "--baseline-cmd", &baseline, "--start-cmd", &change]);
        let ran = crate::program::run_to_end(command.args(options.split(' ')));
        assert_ends_with(&ran, 3, "a repetition is not judged");
    }
}

/// A start that nothing ends times out, which gives 1 or 2.
#[tokio::test(flavor = "multi_thread")]
async fn one_interrupt_ends_a_start_that_hangs() {
    let (service, _disk) = durable("").await;
    let explore = "--persistent --seed 1 --jobs 1 --small-data --lacks backups,pitr,imports,ttl";
    let interrupt = |(name, options, start): (&str, &str, u32)| {
        let folder = tempdir().unwrap();
        let pipe = folder.path().join("hangs");
        assert!(Command::new("mkfifo").arg(&pipe).status().unwrap().success());
        let script = format!("if [ $n = {start} ]; then echo > {}; exec sleep 6000; fi", pipe.display());
        let mut command = program();
        command.args([name, "--start-cmd", &counting(&folder, &script, &service)]);
        command.args(options.split(' ')).stdout(Stdio::piped()).stderr(Stdio::piped());
        let child = command.spawn().unwrap();
        let mut pipe = BufReader::new(std::fs::File::open(pipe).unwrap());
        pipe.read_line(&mut String::new()).unwrap();
        let kill = format!("kill -INT {}", child.id());
        assert!(Command::new("sh").args(["-c", &kill]).status().unwrap().success());
        let ran = CommandOutput::from(child.wait_with_output().unwrap());
        assert_ends_with(&ran, 130, "interrupted");
        assert!(!format!("{}{}", ran.out, ran.err).contains("did not answer"), "{}", ran.out);
    };
    std::thread::scope(|scope| {
        for run in [("soak", "--seconds 5", 1), ("check", RESTARTED, 3), ("explore", explore, 3)] {
            scope.spawn(move || interrupt(run));
        }
    });
}

#[tokio::test(flavor = "multi_thread")]
async fn minutes_end_a_restart_that_hangs_and_nothing_passes() {
    let (service, _disk) = durable("").await;
    let folder = tempdir().unwrap();
    let command = counting(&folder, "if [ $n -ge 3 ]; then exec sleep 6000; fi", &service);
    let options = "--persistent --seed 1 --jobs 1 --small-data --lacks backups,pitr,imports,ttl --minutes 0.2";
    assert_ends_with(&run("explore", &command, options), 3, "the time of --minutes ran out");
}

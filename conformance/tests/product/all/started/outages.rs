//! A service that crashes, or does not come back from a restart, fails every command.

use lookback_reference_server::server::clock::ClockKind;
use lookback_reference_server::server::{Config, Running, Server};

use super::{run, service};
use crate::program::CommandOutput;

const SOAK: &str = "--seed 1 --seconds 5 --clients 1 --lacks pitr";

/// The command of a durable service, and the server that stands for its disk.
pub async fn durable(traits: &str) -> (String, Running) {
    let config = Config { clock: ClockKind::Manual, ..Config::default() };
    let disk = Server::start(config).await.unwrap();
    let command = service::command(&format!("protocol {traits}"));
    (format!("MODEL_URL={} {command}", disk.url()), disk)
}

/// A command that starts `count` times on each port, and never again.
pub fn worn_out(command: &str, folder: &tempfile::TempDir, count: usize) -> String {
    let file = folder.path().join("{port}").display().to_string();
    format!("echo >> {file}; [ $(wc -l < {file}) -le {count} ] || {{ echo store is corrupt; exit 1; }}; {command}")
}

#[track_caller]
fn assert_fails_with(ran: &CommandOutput, texts: [&str; 2]) {
    let is_shown = texts.iter().all(|it| ran.out.contains(it));
    assert!(ran.status == Some(1) && is_shown, "{}{}", ran.out, ran.err);
}

#[tokio::test(flavor = "multi_thread")]
async fn soak_fails_a_crash_and_a_restart_that_does_not_end() {
    let (command, _disk) = durable("dies-of=CreateBackup").await;
    let ran = run("soak", &command, SOAK);
    assert_fails_with(&ran, ["the service crashed", "cannot bear CreateBackup"]);

    let ((command, _disk), folder) = (durable("").await, tempfile::tempdir().unwrap());
    let options = format!("{SOAK} --faults --persistent");
    let ran = run("soak", &worn_out(&command, &folder, 1), &options);
    assert_fails_with(&ran, ["after a restart, the service ended", "store is corrupt"]);
}

const EXPLORE: &str = "--jobs 1 --small-data --lacks backups,pitr,imports,ttl";

/// Runs `explore`, which has to fail, and then the first command of `check` that it prints, which has to fail too.
#[track_caller]
fn assert_found_and_repeated(command: &str, options: &str, texts: [&str; 2]) {
    let folder = tempfile::tempdir().unwrap();
    let options = format!("{EXPLORE} {options} --regressions {}", folder.path().display());
    let ran = run("explore", command, &format!("{options} --shrink 1 --shrink-tries 3"));
    assert_fails_with(&ran, texts);
    let printed = ran.out.lines().find_map(|it| it.strip_prefix("  repeat    ")).unwrap();
    let words = shlex::split(printed).unwrap();
    let ran = crate::program::lookback(&Vec::from_iter(words[1..].iter().map(String::as_str)));
    assert_fails_with(&ran, texts);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_service_that_does_not_start_again_fails_explore_and_its_saved_case() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("{port}").display().to_string();
    let (command, _disk) = durable(&format!("batch-creates={file}")).await;
    let command = format!("[ ! -e {file} ] || {{ echo store is corrupt; exit 1; }}; {command}");
    // The program that meets the damage has to be the one that has caused it, or its saved case passes. That depends on
    // the seed.
    assert_found_and_repeated(
        &command,
        "--seed 2 --persistent --steps 60",
        ["the service does not start again", "store is corrupt"],
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_crash_soon_after_a_fault_fails_explore_and_its_saved_case() {
    let (command, _disk) = durable("dies-of-half").await;
    assert_found_and_repeated(
        &command,
        "--seed 1 --faults --steps 240",
        ["the service crashes", "cannot bear half a request"],
    );
}

#[test]
fn no_case_runs_on_a_store_that_a_restart_has_damaged() {
    let folder = tempfile::tempdir().unwrap();
    let (starts, found) = (folder.path().join("starts"), folder.path().join("found"));
    let forgetful = service::command("protocol");
    let command = format!("echo {{port}} >> {}; {forgetful}", starts.display());
    let options = format!(
        "{EXPLORE} --seed 1 --persistent --clean-stops --steps 60 --shrink 1 --regressions {}",
        found.display()
    );
    let ran = run("explore", &command, &options);
    assert_fails_with(&ran, ["every table is lost", "after a clean stop"]);
    // The shrunk case fails at least six times when its rate is measured, each time at its only restart.
    let starts = std::fs::read_to_string(starts).unwrap();
    let count_of = |port| starts.lines().filter(|it| *it == port).count();
    assert!(starts.lines().all(|it| count_of(it) <= 6), "{starts}");
}

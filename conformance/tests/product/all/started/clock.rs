//! Correct services that keep time in unusual ways, or that are hard to trace. Needs `python3`.

use std::process::Command;

use super::{assert_pass_on, run, verbose};
use crate::program::{CommandOutput, program, run_to_end};
use crate::rehearse::PYTHON;

pub const TOKEN: &str = "item/transaction-token-lasts-ten-minutes";
/// Takes the library away, so that the service is traced.
const TRACED: &str = "env -u LD_PRELOAD";

fn command(traits: &str) -> String {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/product/all/started");
    format!("{} -BS {folder}/tokens.py {{port}} {traits}", *PYTHON)
}

fn check(command: &str) -> CommandOutput {
    run("check", command, &format!("--case {TOKEN}"))
}

#[track_caller]
pub fn assert_outcome(ran: &CommandOutput, status: i32, text: &str) {
    let all = format!("{}{}", ran.out, ran.err);
    let words = Vec::from_iter(all.split_whitespace()).join(" ");
    let is_shown = all.contains(text) || words.contains(text);
    assert!(ran.status == Some(status) && is_shown, "{:?}\n{all}", ran.status);
}

/// Checks the case of the token as in Docker. Only root can give up the capability and change the user.
pub fn check_without_ptrace_capability(command: &str) -> CommandOutput {
    let user = run_to_end(Command::new("id").arg("-u")).out;
    assert_eq!(user.trim(), "0", "this test needs root");
    let (lookback, mut setpriv) = (program(), Command::new("setpriv"));
    setpriv.arg("--bounding-set=-sys_ptrace").arg(lookback.get_program());
    for (name, value) in lookback.get_envs() {
        match value {
            Some(value) => setpriv.env(name, value),
            None => setpriv.env_remove(name),
        };
    }
    run_to_end(setpriv.args(["check", "--verbose", "--case", TOKEN, "--start-cmd", command]))
}

#[test]
fn a_token_that_is_timed_by_a_monotonic_clock_passes_and_an_eternal_one_fails() {
    assert_pass_on(&command("monotonic"), &[TOKEN]);
    assert_outcome(&check(&command("eternal-tokens")), 1, "FAIL");
}

#[test]
fn what_needs_a_monotonic_clock_that_cannot_be_moved_is_not_judged() {
    let ran = check(&format!("{TRACED} {}", command("monotonic")));
    assert_outcome(&ran, 3, "its monotonic clock stays real");
    assert_outcome(&ran, 3, "may time a token or a limit by its monotonic clock");
}

#[test]
#[ignore = "needs root"]
fn as_root_a_service_that_changes_its_user_stays_on_the_traced_clock() {
    let command = format!("{TRACED} {}", command("system-call changes-user"));
    let ran = check_without_ptrace_capability(&command);
    assert_outcome(&ran, 0, "result      nothing unexpected");
}

#[test]
#[ignore = "needs root"]
fn as_root_an_error_of_the_tracer_is_shown() {
    // The memory of a process that is forked after a change of user is closed to the tracer.
    let command = format!("{TRACED} {}", command("system-call changes-user forks"));
    let ran = check_without_ptrace_capability(&command);
    assert_outcome(&ran, 3, "cannot be put on the moved clock");
}

#[test]
fn without_verbose_only_a_clock_that_cannot_be_moved_is_named() {
    let moved = check(&command(""));
    assert_outcome(&moved, 0, "nothing unexpected");
    assert!(!moved.err.contains("clock of"), "{}", moved.err);

    let options = format!("--case {TOKEN} --lacks movable-clock");
    let real = run("check", &command(""), &options);
    assert!(real.err.contains(": the real one"), "{}", real.err);
}

#[test]
fn any_timestamp_proves_the_clock() {
    for traits in ["undated-tables backups", "undated-tables date-header"] {
        let ran = verbose(&command(traits), &format!("--case {TOKEN}"));
        assert_outcome(&ran, 0, "moved by a preloaded library");
    }
    let ran = check(&command("undated-tables"));
    assert!(ran.err.contains("runs on the real clock"), "{}", ran.err);
}

#[test]
fn a_service_that_rejects_the_keys_is_not_tested() {
    let command = command("own-key");
    assert_outcome(&check(&command), 2, "give --access-key, --secret-key and --region");
    let options = format!("--case {TOKEN} --access-key alice --secret-key x");
    assert_outcome(&run("check", &command, &options), 0, "result      nothing unexpected");
}

//! A service that is written in Go, and so reads the clock without the C library.

use std::path::PathBuf;
use std::process::Command;

use tempfile::TempDir;

use super::clock::{TOKEN, assert_outcome, check_without_ptrace_capability};
use super::{assert_pass_on, run};

const SLIDING_EDGE: &str = "pitr-restore/sliding-edge-of-the-window";

/// Builds the service. Returns its folder, its file and the command that starts it.
fn build() -> (TempDir, PathBuf, String) {
    let folder = tempfile::tempdir().unwrap();
    let program = folder.path().join("service");
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/product/all/started/service.go");
    let mut build = Command::new("go");
    let built = build.env("CGO_ENABLED", "0").args(["build", "-o"]).arg(&program).arg(source).status();
    assert!(built.unwrap().success());
    let command = format!("{} -port {{port}}", program.display());
    (folder, program, command)
}

#[test]
#[ignore = "needs Go"]
fn a_jump_does_not_end_the_time_out_of_running_work() {
    let (_folder, _, command) = build();
    // This one needs only the real time that all new work gets.
    assert_pass_on(&format!("{command} -limit 5m"), &["pitr-restore/never-a-later-put"]);
    // Here a jump costs the restored table, and a run without jumps passes. The service is not accused, and the loss
    // stays in doubt.
    let slow = format!("{command} -limit 30s -work 3s");
    let ran = run("check", &slow, "--case pitr-restore/never-a-later-put");
    assert_outcome(&ran, 3, "not when the clock did not jump over its work");
    for (options, case) in
        [("-limit 30s -work 2s -drop-base", SLIDING_EDGE), ("-limit 1s -work 2s", "pitr-restore/never-a-later-put")]
    {
        let ran = run("check", &format!("{command} {options}"), &format!("--case {case} --tier data"));
        assert_outcome(&ran, 1, "FAIL");
    }
}

#[test]
#[ignore = "needs Go"]
fn a_go_program_without_section_headers_is_recognised() {
    let (_folder, program, command) = build();
    let mut bytes = std::fs::read(&program).unwrap();
    // Where the section headers are, how many, and which of them has the names.
    bytes[40..48].fill(0);
    bytes[60..64].fill(0);
    // A file that this process has open for writing could not be executed while another test forks.
    std::fs::write(program.with_extension("stripped"), bytes).unwrap();
    let copied = Command::new("cp").arg(program.with_extension("stripped")).arg(&program).status();
    assert!(copied.unwrap().success());
    assert_pass_on(&command, &[TOKEN]);
}

#[test]
#[ignore = "needs Go and root"]
fn as_root_a_go_program_of_another_user_is_traced_without_the_capability() {
    let (folder, _, command) = build();
    let readable = std::os::unix::fs::PermissionsExt::from_mode(0o755);
    std::fs::set_permissions(folder.path(), readable).unwrap();
    let command = format!("setpriv --reuid=65534 --regid=65534 --clear-groups {command}");
    let ran = check_without_ptrace_capability(&command);
    assert_outcome(&ran, 0, "moved by a tracer\n");
    assert_outcome(&ran, 0, "1 judged of 1 specified");
}

#[test]
#[ignore = "needs Go"]
fn a_go_service_is_judged_on_a_moved_clock() {
    let (_folder, _, command) = build();
    let cases = [
        SLIDING_EDGE,
        "pitr-restore/a-busy-key-over-a-sliding-window",
        "pitr-restore/never-a-later-put",
        TOKEN,
        "ttl/an-item-expires-when-its-time-comes",
        "ttl/point-in-time-restore-to-before-an-expiry",
    ];
    let ran = assert_pass_on(&command, &cases);
    assert!(ran.err.contains("clock of service: moved by a tracer"), "{}", ran.err);

    let ran = run("check", &format!("{command} -drop-base"), &format!("--case {SLIDING_EDGE} --tier data"));
    assert_eq!(ran.status, Some(1), "{}{}", ran.out, ran.err);
}

//! `lookback simulate` delegates to the binary `lookback-simulate` in the same folder, and explains how to install it
//! if it is missing.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::program::{CommandOutput, run_to_end};

/// Copies `lookback` into an empty folder.
fn isolated_copy(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    let _ignored = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).unwrap();
    fs::copy(env!("CARGO_BIN_EXE_lookback"), folder.join("lookback")).unwrap();
    folder
}

fn run(folder: &Path, args: &[&str]) -> CommandOutput {
    let mut command = Command::new(folder.join("lookback"));
    run_to_end(command.args(args).env("PATH", folder))
}

#[test]
fn arguments_and_exit_status_are_forwarded() {
    let folder = isolated_copy("sibling");
    let program = folder.join("lookback-simulate");
    fs::write(&program, "#!/bin/sh\necho \"$@\"\nexit 7\n").unwrap();
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
    for args in [
        &["simulate", "--seed", "3", "--help"][..],
        &["report", "merge", "a.json", "--json", "b c.json"],
    ] {
        let output = run(&folder, args);
        assert_eq!(output.status, Some(7));
        assert_eq!(output.out.trim(), args.join(" "));
    }
}

#[test]
fn a_missing_simulate_binary_is_reported_with_installation_advice() {
    let output = run(&isolated_copy("no-sibling"), &["simulate", "--seeds", "2"]);
    assert_eq!(output.status, Some(2));
    assert!(output.err.contains("--path sim/command"), "{}", output.err);
}

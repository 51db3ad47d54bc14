//! `lookback simulate` delegates to the binary `lookback-simulate` in the same folder, and explains how to install it
//! if it is missing.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::program::{CommandOutput, run_to_end};

/// Makes an executable copy in a child process. If this process wrote it, a fork by another test could inherit the open
/// file, and running the copy would fail with ETXTBSY.
fn install(source: &Path, copy: &Path) {
    let output = run_to_end(Command::new("install").args([source, copy]));
    assert_eq!(output.status, Some(0), "{}", output.err);
}

/// Copies `lookback` into an empty folder.
fn isolated_copy(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    let _ignored = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).unwrap();
    install(Path::new(env!("CARGO_BIN_EXE_lookback")), &folder.join("lookback"));
    folder
}

fn run(folder: &Path, args: &[&str]) -> CommandOutput {
    let mut command = Command::new(folder.join("lookback"));
    run_to_end(command.args(args).env("PATH", folder))
}

#[test]
fn arguments_and_exit_status_are_forwarded() {
    let folder = isolated_copy("sibling");
    let script = folder.join("script");
    fs::write(&script, "#!/bin/sh\necho \"$@\"\nexit 7\n").unwrap();
    install(&script, &folder.join("lookback-simulate"));
    for args in [&["simulate", "--seed", "3", "--trace"][..], &["simulate", "merge", "a.json", "--json", "b c.json"]] {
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

#[test]
fn the_help_and_the_errors_of_options_need_no_simulation() {
    let folder = isolated_copy("help-without-sibling");
    let help = run(&folder, &["simulate", "--help"]);
    assert_eq!(help.status, Some(0));
    assert!(help.out.contains("- swarm: "), "{}", help.out);
    let refused = run(&folder, &["simulate", "--profile", "none"]);
    assert!(refused.err.contains("give one of quick"), "{}", refused.err);
}

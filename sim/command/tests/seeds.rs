//! A few seeds of both simulations, from end to end. The slow tier has the campaigns and the planted bugs.
#![cfg(all(madsim, unix))]
#![cfg(test)]

use std::process::Command;

fn assert_passes(options: &[&str], row: &str) {
    // Windows has the smallest main stack, of 1 MiB.
    let mut command = Command::new("sh");
    command.args(["-c", r#"ulimit -s 1024 && exec "$0" "$@""#]);
    command.arg(env!("CARGO_BIN_EXE_lookback-simulate"));
    command.current_dir(env!("CARGO_TARGET_TMPDIR"));
    let output = command.arg("simulate").args(options).output().unwrap();
    let [out, err] = [&output.stdout, &output.stderr].map(|it| String::from_utf8_lossy(it));
    assert!(output.status.success(), "{out}{err}");
    assert!(out.contains(row), "{out}");
}

#[test]
fn the_reference_model_keeps_its_promises() {
    assert_passes(&["--system", "reference", "--seeds", "4"], "to within a minute");
}

#[test]
fn the_raft_store_keeps_its_promises() {
    assert_passes(&["--system", "specimen", "--seeds", "2"], "each item are linearizable");
}

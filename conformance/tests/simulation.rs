//! The simulation's own tests: only they need `--cfg madsim`, so they are built apart, and run as a part of `cargo test`.
#![allow(clippy::unwrap_used, missing_docs)]

use std::path::Path;
use std::process::{Command, Stdio};

#[test]
fn the_simulation_passes_its_tests() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let mut cargo = Command::new(env!("CARGO"));
    cargo
        .current_dir(&root)
        .args(["test", "--release", "--target-dir", "target/simulate"])
        .args(["-p", "lookback-sim", "-p", "lookback-simulate"])
        .env("RUSTFLAGS", "--cfg madsim")
        .env_remove("CARGO_ENCODED_RUSTFLAGS")
        .env_remove("CARGO_TARGET_DIR");
    // The build takes minutes, so its progress goes straight to the terminal.
    let output = cargo.stderr(Stdio::inherit()).output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{text}");
    assert!(text.contains("test determinism::"), "{text}");
}

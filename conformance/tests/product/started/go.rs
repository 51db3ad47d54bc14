//! A service that is written in Go, and so reads the clock without the C library.

use std::process::Command;

use super::{assert_pass_on, run};

const SLIDING_EDGE: &str = "pitr-restore/sliding-edge-of-the-window";

#[test]
#[ignore = "needs Go"]
fn a_go_service_is_judged_on_a_moved_clock() {
    let folder = tempfile::tempdir().unwrap();
    let program = folder.path().join("service");
    let source = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/tests/product/started/service.go"
    );
    let mut build = Command::new("go");
    let built = build
        .env("CGO_ENABLED", "0")
        .args(["build", "-o"])
        .arg(&program)
        .arg(source)
        .status();
    assert!(built.unwrap().success());
    let command = format!("{} -port {{port}}", program.display());

    let cases = [
        SLIDING_EDGE,
        "pitr-restore/a-busy-key-over-a-sliding-window",
        "pitr-restore/never-a-later-put",
        "item/transaction-token-lasts-ten-minutes",
        "ttl/an-item-expires-when-its-time-comes",
        "ttl/point-in-time-restore-to-before-an-expiry",
    ];
    let ran = assert_pass_on(&command, &cases);
    assert!(
        ran.err.contains("clock of service: moved by a tracer"),
        "{}",
        ran.err
    );

    let ran = run(
        "check",
        &format!("{command} -drop-base"),
        &format!("--case {SLIDING_EDGE} --tier data"),
    );
    assert_eq!(ran.status, Some(1), "{}{}", ran.out, ran.err);
}

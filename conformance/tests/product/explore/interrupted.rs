//! `lookback explore` still writes its report when it receives SIGINT.

use std::process::Stdio;
use std::time::Duration;

use lookback_client::{Identities, Request, Target as _};
use lookback_explore::report::ItemReport;
use lookback_in_process::reference;
use lookback_reference::Settings;
use serde_json::{Value, json};

use crate::guarded::Guarded;
use crate::program::program;

#[tokio::test(flavor = "multi_thread")]
async fn the_first_signal_ends_the_run_and_writes_the_report() {
    let started = reference::start(Settings::default(), Identities::default()).await.unwrap();
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("found.json");
    let mut command = program();
    command
        .args(["explore", "--focus", "items", "--seed", "7", "--steps", "1000000000", "--endpoint"])
        .arg(started.endpoint.describe().url.as_deref().unwrap())
        .arg("--json")
        .arg(&file)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    let mut process = Guarded::spawn(&mut command);
    // The signal handler is installed before the first table is created, and a program has run once its table is gone.
    let mut first_table = None;
    let list_tables = Request::of("ListTables", &json!({}));
    loop {
        let answer = started.endpoint.call(&list_tables).await.unwrap();
        let tables: Value = serde_json::from_slice(&answer.body).unwrap();
        // The tables that probe the clock come before the first program.
        let names = tables["TableNames"].as_array().unwrap();
        let of_program = names.iter().find(|it| !it.to_string().contains("-clock-"));
        first_table = first_table.or(of_program.cloned());
        if first_table.as_ref().is_some_and(|it| !names.contains(it)) {
            break;
        }
        let exit_status = process.child().try_wait().unwrap();
        assert_eq!(exit_status, None, "the process exited before it was interrupted");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    process.interrupt();
    let output = tokio::task::spawn_blocking(|| process.output()).await.unwrap();
    let summary = String::from_utf8_lossy(&output.stdout).into_owned();
    assert_eq!(output.status.code(), Some(130), "{summary}");
    assert!(summary.contains("ended early: it was interrupted"), "{summary}");
    let report: ItemReport = serde_json::from_slice(&std::fs::read(&file).unwrap()).unwrap();
    assert!(report.interrupted && report.steps > 0);
    assert_eq!(report.causes.len(), 0, "{summary}");
    started.running.shutdown().await;
}

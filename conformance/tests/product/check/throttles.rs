//! A throttle that a run has seen is in the row of the rates, whatever happens afterwards.

use std::path::Path;

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_reference::{Answer, Service, Settings};
use lookback_reference_server::server::Running;
use serde_json::Value;

use crate::hooks::modified_backend::{Call, ModifiedBackend};
use crate::program::{program, run_to_end};

/// A server that throttles the first of the calls that `is_chosen` accepts, and no other.
async fn throttling_once(is_chosen: fn(&Call<'_>) -> bool) -> Running {
    let mut has_throttled = false;
    let hook = move |call: Call<'_>| {
        if has_throttled || !is_chosen(&call) {
            return call.forward();
        }
        has_throttled = true;
        Answer::of_error(&ServiceError::new(ErrorCode::ThrottlingException, "Rate exceeded"))
    };
    let backend = ModifiedBackend::new(Service::new(Settings::default()), hook);
    backend.serve_without_background_work(None).await
}

/// One of twenty backups, which follow a pause of two seconds.
fn is_one_of_twenty(call: &Call<'_>) -> bool {
    let name = call.input["BackupName"].as_str().unwrap_or_default();
    call.operation == "CreateBackup" && name.ends_with("-15") && name.contains("nightly")
}

/// The exit status of `check --profile promises` on a real clock, and its row of the rates.
fn row_of_rates(folder: &Path, url: &str, options: &str) -> (Option<i32>, Value) {
    let line = format!("check --profile promises --endpoint {url} --lacks movable-clock --json r.json {options}");
    let output = run_to_end(program().current_dir(folder).args(line.split(' ')));
    let report = std::fs::read_to_string(folder.join("r.json")).expect(&output.err);
    let report: Value = report.parse().unwrap();
    let mut rows = report["promises"].as_array().unwrap().iter();
    let row = rows.find(|it| it["id"] == "rate-limits").unwrap();
    (output.status, row.clone())
}

#[tokio::test(flavor = "multi_thread")]
async fn one_throttle_below_the_limit_breaks_the_promise_in_every_invocation() {
    let (server, folder) = (throttling_once(is_one_of_twenty).await, tempfile::tempdir().unwrap());
    for _ in 0..2 {
        let options = "--filter rate/backups-at-the-same-time --resume state.json";
        let (status, row) = row_of_rates(folder.path(), &server.url(), options);
        assert_eq!(row["reason"], "CreateBackup is throttled below 50 calls a second");
        assert_eq!(row["case"], "rate/backups-at-the-same-time");
        assert_eq!(status, Some(1));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn so_does_one_of_an_operation_whose_rate_the_case_is_not_about() {
    let is_listing = |call: &Call<'_>| call.operation == "ListBackups" && call.input["TableName"].is_string();
    let (server, folder) = (throttling_once(is_listing).await, tempfile::tempdir().unwrap());
    let options = "--filter rate/backups-at-the-same-time";
    let (status, row) = row_of_rates(folder.path(), &server.url(), options);
    assert_eq!(row["reason"], "ListBackups is throttled below 5 calls a second");
    assert_eq!(status, Some(1));
}

#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread")]
async fn a_throttle_of_a_shared_service_leaves_the_rates_unjudged_in_every_invocation() {
    let (server, folder) = (throttling_once(is_one_of_twenty).await, tempfile::tempdir().unwrap());
    // This is loopback too, but Lookback takes it for the name of a host.
    let url = server.url().replace("127.0.0.1", "127.1");
    for _ in 0..2 {
        let (_, row) = row_of_rates(folder.path(), &url, "--filter rate/* --resume state.json");
        assert_eq!(row["reason"], "calls were throttled, but other clients may share the limits");
    }
}

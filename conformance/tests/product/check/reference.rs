//! Runs test cases on the reference server over HTTP, including those that need HTTP and that `tests/catalogue.rs`
//! therefore skips. Also tests how `lookback check` reports bad input.

use std::sync::Arc;
use std::time::Duration;

use lookback_case_format::case::Case;
use lookback_case_format::corpus::Corpus;
use lookback_client::http::HttpClient;
use lookback_client::{Identities, Request, Target};
use lookback_engine::judge_many;
use lookback_in_process::reference;
use lookback_reference::{Choices, Settings};
use lookback_runner::run::{CaseResult, Options, Verdict};
use serde_json::{Value, json};

use crate::program::lookback;

/// Loads the test cases and clauses.
pub fn corpus() -> &'static Corpus {
    lookback_case_format::corpus::shared().unwrap()
}

/// Runs cases on a new reference server, and asserts that they leave no resources behind.
pub async fn run(choices: Choices, cases: &[&Case]) -> Vec<CaseResult> {
    let settings = Settings { choices, ..Settings::default() };
    let started = reference::start(settings, Identities::default()).await.unwrap();
    let target: Arc<dyn Target> = Arc::new(started.endpoint);
    let shared_target = target.clone();
    let runs = judge_many(move || shared_target.clone(), cases, 1, &Options::new(), |_| {}).await.unwrap();
    assert!(runs.iter().all(|run| run.leftovers.is_empty()), "{runs:#?}");
    target.wait(Duration::from_secs(3600)).await.unwrap();
    for (operation, list_member) in [("ListTables", "TableNames"), ("ListBackups", "BackupSummaries")] {
        let request = Request::of(operation, &json!({}));
        let answer = target.call(&request).await.unwrap();
        let body: Value = serde_json::from_slice(&answer.body).unwrap();
        assert_eq!(body[list_member], json!([]), "{operation}");
    }
    started.running.shutdown().await;
    runs
}

#[tokio::test(flavor = "multi_thread")]
async fn wire_protocol_and_restore_cases_pass_over_http() {
    let corpus = corpus();
    let cases_for = |capability: &'static str| {
        let cases = corpus.cases.iter();
        cases.filter(move |case| case.capability() == capability)
    };
    assert!(cases_for("wire").count() > 20);
    let cases: Vec<&Case> = cases_for("wire").chain(cases_for("restore").take(10)).collect();
    for run in run(Settings::default().choices, &cases).await {
        let is_acceptable = matches!(run.verdict, Verdict::Pass | Verdict::Unspecified);
        assert!(is_acceptable, "{run:#?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_single_http_500_does_not_fail_a_case() {
    let corpus = corpus();
    // One case whose expected behaviour rests on strong evidence, and one with only weak evidence.
    for (id, is_weak) in
        [("backup-create/answers-with-backup-details-alone", false), ("backup-create/rapid-creates-all-succeed", true)]
    {
        let case = corpus.cases.iter().find(|case| case.id == id).unwrap();
        assert_eq!(corpus.strength(case).is_weak(), is_weak, "{id}");
        let started = reference::start(Settings::default(), Identities::default());
        let running = started.await.unwrap().running;
        let url = running.url();
        let fault = json!([{ "operation": "CreateBackup", "nth": 1, "kind": "server_error" }]);
        let faults_url = format!("{url}/_lookback/faults");
        let http_client = HttpClient::default();
        let sent = http_client.send(&faults_url, Some(fault.to_string())).await;
        assert_eq!(sent.unwrap().0, 200);
        let check = ["check", "--endpoint", &url, "--case", id, "--jobs", "1"];
        let output = tokio::task::block_in_place(|| lookback(&check));
        assert_eq!(output.status, Some(0), "{}", output.out);
        assert!(!output.out.contains("FAIL"), "{}", output.out);
        running.shutdown().await;
    }
}

#[test]
fn the_reference_server_is_expected_to_lack_partiql() {
    let output = lookback(&["check", "--filter", "item/valid-partiql-", "--filter", "item/update-set"]);
    assert_eq!(output.status, Some(0), "{}", output.out);
    assert!(output.out.contains("not judged  4 cases"), "{}", output.out);
}

#[test]
fn an_unreadable_baseline_is_reported_before_the_run() {
    let output = lookback(&["check", "--in-process", "--baseline", "nowhere.json"]);
    assert_eq!((output.status, output.out.as_str()), (Some(2), ""));
    assert!(output.err.contains("nowhere.json"), "{}", output.err);
}

#[test]
fn a_build_in_place_of_an_earlier_report_gets_the_right_option() {
    for (value, option) in
        [("http://127.0.0.1:1", "--baseline-endpoint"), ("main/emulator --port {port}", "--baseline-cmd")]
    {
        let output = lookback(&["check", "--in-process", "--baseline", value]);
        assert_eq!(output.status, Some(2));
        assert!(output.err.contains(option), "{}", output.err);
    }
}

#[test]
fn an_unwritable_report_is_reported_before_the_run() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().to_string_lossy();
    for option in ["--json", "--junit", "--html", "--badge"] {
        let case = ["check", "--in-process", "--case", "restore/all-items"];
        let output = lookback(&[&case[..], &[option, &path]].concat());
        assert_eq!((output.status, output.out.as_str()), (Some(2), ""));
        assert!(output.err.contains("cannot write"), "{}", output.err);
    }
}

#[test]
fn an_unknown_clause_in_a_case_file_gets_a_warning() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("nightly.json");
    let case = json!({ "title": "t", "clauses": ["WIRE-0010"], "steps": [{ "call": "ListTables" }] });
    std::fs::write(&path, case.to_string()).unwrap();
    let path = path.to_string_lossy();
    let output = lookback(&["check", "--in-process", "--case-file", &path]);
    assert_eq!(output.status, Some(0), "{}", output.err);
    let warning = "warning: file/nightly cites WIRE-0010, which is no clause";
    assert!(output.err.contains(warning), "{}", output.err);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_endpoint_that_is_not_dynamodb_is_rejected() {
    let started = reference::start(Settings::default(), Identities::default());
    let running = started.await.unwrap().running;
    let url = format!("{}/nowhere", running.url());
    let check = ["check", "--endpoint", &url, "--case", "restore/all-items"];
    let output = tokio::task::block_in_place(|| lookback(&check));
    assert_eq!((output.status, output.out.as_str()), (Some(2), ""));
    assert!(output.err.contains("not as a DynamoDB does"), "{}", output.err);
    running.shutdown().await;
}

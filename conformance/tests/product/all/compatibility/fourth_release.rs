//! Files that the fourth release (commit 07437955) wrote can still be read. They are in the folder `07437955`.

use std::path::PathBuf;

use lookback_cases::expectations::Expectations;
use lookback_reference_server::server::{Config, Server};
use serde_json::Value;

use crate::all::compatibility::second_release::{assert_kept, lookback_in};

fn path(name: &str) -> PathBuf {
    super::folder().join("07437955").join(name)
}

fn value(name: &str) -> Value {
    let text = std::fs::read_to_string(path(name)).unwrap();
    text.parse().unwrap()
}

#[test]
fn expectations_keep_how_they_were_measured() {
    let old = value("expectations.json");
    assert_eq!(old["measured_with"], "start-cmd");
    let read = Expectations::read(&path("expectations.json")).unwrap();
    let text = read.unwrap().text();
    assert_kept(&old, &text.parse().unwrap(), "expectations.json");
}

#[test]
fn a_recording_is_judged_again() {
    let (status, output) = lookback_in(&path(""), "check --replay recording.jsonl");
    assert_eq!(status, 0, "{output}");
    assert!(
        output.contains("differ from the recorded ones: 0"),
        "{output}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_drill_is_resumed() {
    assert_resumes_drill(path("drill-resume.json")).await;
}

/// The file's server is gone, so the plan is all that can be shown: it goes on with the file's copy.
pub async fn assert_resumes_drill(file: PathBuf) {
    use lookback_client::endpoint::Endpoint;
    use lookback_client::{Identities, Request, Target as _};
    use serde_json::json;

    let state: Value = std::fs::read_to_string(&file).unwrap().parse().unwrap();
    let config = Config {
        start_us: state["instant_us"].as_i64().map(|it| it - 3_600_000_000),
        ..Config::default()
    };
    let server = Server::start(config).await.unwrap();
    let url = server.url();
    let endpoint = Endpoint::connect(&url, "server", Identities::default(), None)
        .await
        .unwrap();
    let table: lookback_cases::case::TableSpec = serde_json::from_value(json!({})).unwrap();
    let recovery = json!({ "TableName": "orders", "PointInTimeRecoverySpecification": { "PointInTimeRecoveryEnabled": true } });
    for (operation, body, then_s) in [
        ("CreateTable", table.create_body("orders"), 60),
        ("UpdateContinuousBackups", recovery, 3_900),
    ] {
        let answer = endpoint.call(&Request::of(operation, &body)).await;
        assert_eq!(answer.unwrap().status, 200, "{operation}");
        endpoint
            .wait(std::time::Duration::from_secs(then_s))
            .await
            .unwrap();
    }
    endpoint.buckets().unwrap().create("drills").await.unwrap();
    let folder = tempfile::tempdir().unwrap();
    std::fs::copy(file, folder.path().join("state")).unwrap();
    let line =
        format!("drill --endpoint {url} --table orders --bucket drills --resume state --dry-run");
    let (status, output) = tokio::task::block_in_place(|| lookback_in(folder.path(), &line));
    assert_eq!(status, 3, "{output}");
    assert!(output.contains(state["name"].as_str().unwrap()), "{output}");
}

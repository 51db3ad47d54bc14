//! Fault injection through the `/_lookback/faults` endpoint, over HTTP.

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::client::{Client, RawResponse, operation, request, round_trip};
use super::start;
use crate::server::Running;
use crate::server::clock::ClockKind;

const FAULTS_PATH: &str = "/_lookback/faults";

async fn faults_request(server: &Running, method: &str, body: &str) -> RawResponse {
    let line = format!("{method} {FAULTS_PATH}");
    round_trip(server.addr(), &request(&line, &[], body.as_bytes())).await
}

async fn add_faults(server: &Running, fault_rules: Value) {
    let raw = faults_request(server, "POST", &fault_rules.to_string()).await;
    assert_eq!(raw.status, 200, "{}", raw.text());
}

/// The status of one operation, or `None` if the connection broke.
async fn status(server: &Running, name: &str) -> Option<u16> {
    let mut client = Client::connect(server.addr()).await;
    client.send(&operation(name, b"{}")).await;
    client.receive().await.map(|raw| raw.status)
}

#[tokio::test]
async fn each_fault_kind_fires_once() {
    let server = start(ClockKind::Manual).await;
    for (kind, faulted_status) in
        [("lose_request", None), ("lose_answer", None), ("throttle", Some(400)), ("server_error", Some(500))]
    {
        add_faults(&server, json!([{"operation": "PutItem", "nth": 1, "kind": kind}])).await;
        assert_eq!(status(&server, "GetItem").await, Some(200), "{kind}");
        assert_eq!(status(&server, "PutItem").await, faulted_status, "{kind}");
        assert_eq!(status(&server, "PutItem").await, Some(200), "{kind}");
    }
    let started_at = Instant::now();
    add_faults(&server, json!([{"nth": 1, "kind": "delay", "delay_ms": 200}])).await;
    assert_eq!(status(&server, "PutItem").await, Some(200));
    assert!(started_at.elapsed() >= Duration::from_millis(200));
}

#[tokio::test]
async fn a_call_takes_effect_if_its_response_is_lost_but_not_if_its_request_is() {
    for (kind, takes_effect) in [("lose_answer", true), ("lose_request", false)] {
        let server = start(ClockKind::Manual).await;
        add_faults(&server, json!([{"nth": 1, "kind": kind}])).await;
        // The test double reports `pending` once it has executed `Begin`.
        assert_eq!(status(&server, "Begin").await, None);
        let raw = round_trip(server.addr(), &operation("Echo", b"{}")).await;
        assert_eq!(raw.json()["pending"], takes_effect, "{kind}");
    }
}

#[tokio::test]
async fn faults_can_be_listed_and_cleared() {
    let server = start(ClockKind::Manual).await;
    let fail_every_call = json!({"rate": 1.0, "seed": 7, "kind": "server_error"});
    add_faults(&server, json!([fail_every_call])).await;
    assert_eq!(status(&server, "Scan").await, Some(500));
    let listed = faults_request(&server, "GET", "").await;
    assert_eq!(listed.json(), json!({"faults": [fail_every_call]}));
    let cleared = faults_request(&server, "DELETE", "").await;
    assert_eq!(cleared.json(), json!({"faults": []}));
    assert_eq!(status(&server, "Scan").await, Some(200));
}

#[tokio::test]
async fn bad_input_is_a_400_and_other_methods_are_a_405() {
    let server = start(ClockKind::Manual).await;
    let raw = faults_request(&server, "POST", "lose everything").await;
    assert_eq!(raw.status, 400);
    assert!(raw.json()["error"].as_str().unwrap().contains("lose_answer"));
    let raw = faults_request(&server, "PUT", "[]").await;
    assert_eq!((raw.status, raw.header("allow")), (405, Some("GET, POST, DELETE")));
}

/// The status of an S3 call, or `None` if the connection broke.
async fn s3_status(server: &Running, line: &str) -> Option<u16> {
    let signature = "AWS4-HMAC-SHA256 Credential=k/20260101/us-east-1/s3/aws4_request";
    let mut client = Client::connect(server.addr()).await;
    client.send(&request(line, &[("Authorization", signature)], b"")).await;
    client.receive().await.map(|raw| raw.status)
}

#[tokio::test]
async fn s3_calls_get_only_the_faults_that_name_them() {
    let server = start(ClockKind::Manual).await;
    add_faults(&server, json!([{"nth": 1, "kind": "server_error"}])).await;
    assert_eq!(s3_status(&server, "PUT /files").await, Some(200));
    for (kind, put_status, get_status) in [
        ("lose_request", None, 404),
        ("throttle", Some(503), 404),
        ("server_error", Some(500), 404),
        ("lose_answer", None, 200),
    ] {
        add_faults(&server, json!([{"operation": "PutObject", "nth": 1, "kind": kind}])).await;
        assert_eq!(s3_status(&server, "PUT /files/a").await, put_status, "{kind}");
        assert_eq!(s3_status(&server, "GET /files/a").await, Some(get_status), "{kind}");
    }
    assert_eq!(status(&server, "Scan").await, Some(500));
}

//! Polling for a status change, such as CREATING to ACTIVE. The first poll should already see a change that is due
//! soon, because SDK waiters sleep for 20 seconds before they poll again.
//!
//! The automatic clock stands still between requests, and jumps to the next change when a client polls.

use std::sync::Arc;

use axum::body::to_bytes;
use axum::http::Request;
use lookback_reference::{Answer, Caller, Choices, Settings};
use serde_json::{Value, json};
use tokio::time::Instant;

use super::START_US;
use super::client::{RawResponse, authorization};
use crate::server::backend::Backend;
use crate::server::clock::{Clock, ClockKind};
use crate::server::http::{State, respond};
use crate::server::new_service;
use crate::storage::Store;

/// The system time of a test: the paused time of its runtime, which passes only while the server waits.
fn paused_us() -> i64 {
    thread_local!(static STARTED: Instant = Instant::now());
    START_US + STARTED.with(Instant::elapsed).as_micros() as i64
}

/// A server without sockets, because paused time would pass while a request crosses them.
fn start_with(clock: ClockKind, backend: Box<dyn Backend>) -> State {
    let clock = Clock::with_system_time(clock, None, paused_us);
    State::new(clock, backend, Arc::new(Store::memory()))
}

fn start(clock: ClockKind, choices: Choices) -> State {
    let settings = Settings { choices, ..Settings::default() };
    start_with(clock, Box::new(new_service(settings)))
}

async fn post(server: &State, path: &str, headers: &[(&str, &str)], body: Value) -> RawResponse {
    let mut request = Request::post(path).header("authorization", authorization("k", "us-east-1"));
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    let request = request.body(body.to_string().into()).unwrap();
    let response = respond(server, request).await.unwrap();
    RawResponse {
        status: response.status().as_u16(),
        head: String::new(),
        body: to_bytes(response.into_body(), usize::MAX).await.unwrap().into(),
    }
}

async fn call(server: &State, name: &str, body: Value) -> RawResponse {
    let target = format!("DynamoDB_20120810.{name}");
    post(server, "/", &[("X-Amz-Target", &target)], body).await
}

async fn call_on_table(server: &State, name: &str) -> RawResponse {
    call(server, name, json!({"TableName": "music"})).await
}

async fn create_table(server: &State) {
    let body = json!({
        "TableName": "music",
        "BillingMode": "PAY_PER_REQUEST",
        "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
    });
    let created = call(server, "CreateTable", body).await.json();
    assert_eq!(created["TableDescription"]["TableStatus"], "CREATING");
}

#[tokio::test(start_paused = true)]
async fn the_at_once_header_makes_describe_return_without_waiting() {
    for clock in [ClockKind::Real, ClockKind::Auto] {
        // Without the header, a poll would wait for this short transition.
        let server = start(clock, Choices::exact());
        create_table(&server).await;
        let headers = [("X-Amz-Target", "DynamoDB_20120810.DescribeTable"), ("X-Lookback-At-Once", "true")];
        for _ in 0..2 {
            let table = post(&server, "/", &headers, json!({"TableName": "music"})).await;
            assert_eq!(table.json()["Table"]["TableStatus"], "CREATING", "{clock:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn the_first_poll_waits_for_a_short_transition() {
    for clock in [ClockKind::Real, ClockKind::Auto] {
        let server = start(clock, Choices::exact());
        create_table(&server).await;
        let table = call_on_table(&server, "DescribeTable").await.json();
        assert_eq!(table["Table"]["TableStatus"], "ACTIVE", "{clock:?}");
        let backup = json!({"TableName": "music", "BackupName": "nightly"});
        let backup = call(&server, "CreateBackup", backup).await.json();
        let arn = &backup["BackupDetails"]["BackupArn"];
        let restore = json!({"TargetTableName": "again", "BackupArn": arn});
        let restored = call(&server, "RestoreTableFromBackup", restore).await;
        assert_eq!(restored.status, 400, "{clock:?}: the backup is CREATING");
        let response = call(&server, "DescribeBackup", json!({"BackupArn": arn})).await.json();
        let details = &response["BackupDescription"]["BackupDetails"];
        assert_eq!(details["BackupStatus"], "AVAILABLE", "{clock:?}");
        assert_eq!(call_on_table(&server, "DeleteTable").await.status, 200);
        let gone = call_on_table(&server, "DescribeTable").await;
        assert_eq!(gone.error(), "ResourceNotFoundException", "{clock:?}");
    }
}

/// A table that is CREATING for three more seconds whenever it is described. Each response has its number.
struct Unhurried(u32);

impl Backend for Unhurried {
    fn answer(&mut self, _: i64, _: &Caller, _: Option<&str>, _: &[u8]) -> Answer {
        self.0 += 1;
        let body = json!({"TableStatus": "CREATING", "number": self.0});
        Answer { status: 200, body: body.to_string().into_bytes(), clause: None }
    }

    fn next_due(&self, now_us: i64) -> Option<i64> {
        Some(now_us + 3_000_000)
    }
}

/// A wait would end with a second question to the model.
#[tokio::test(start_paused = true)]
async fn a_poll_does_not_wait_for_a_long_transition() {
    let server = start_with(ClockKind::Real, Box::new(Unhurried(0)));
    assert_eq!(call_on_table(&server, "DescribeTable").await.json()["number"], 1);
}

#[tokio::test(start_paused = true)]
async fn on_an_automatic_clock_a_rejected_call_succeeds_when_tried_again() {
    let server = start(ClockKind::Auto, Choices::typical());
    create_table(&server).await;
    let rejected = call_on_table(&server, "DeleteTable").await;
    assert_eq!(rejected.error(), "ResourceInUseException");
    let mut tries = 0;
    while call_on_table(&server, "DeleteTable").await.status != 200 {
        tries += 1;
        assert!(tries < 5, "DeleteTable is still rejected after five retries");
    }
}

#[tokio::test(start_paused = true)]
async fn an_unprocessed_fault_leaves_batch_items_unprocessed() {
    let server = start(ClockKind::Auto, Choices::exact());
    create_table(&server).await;
    call_on_table(&server, "DescribeTable").await;
    let faults = json!([{"nth": 1, "kind": "unprocessed", "operation": "BatchWriteItem"}]);
    assert_eq!(post(&server, "/_lookback/faults", &[], faults).await.status, 200);
    let put = |pk: &str| json!({"PutRequest": {"Item": {"pk": {"S": pk}}}});
    let mut items = json!({"music": [put("1"), put("2"), put("3")]});
    for unprocessed_count in [1, 0] {
        let answer = call(&server, "BatchWriteItem", json!({ "RequestItems": items })).await;
        items = answer.json()["UnprocessedItems"].clone();
        assert_eq!(items["music"].as_array().map_or(0, Vec::len), unprocessed_count, "{items}");
    }
    let scanned = call(&server, "Scan", json!({"TableName": "music"})).await;
    assert_eq!(scanned.json()["Count"], 3);
}

#[tokio::test(start_paused = true)]
async fn an_automatic_clock_does_not_jump_to_an_expiry() {
    let server = start(ClockKind::Auto, Choices::exact());
    create_table(&server).await;
    call_on_table(&server, "DescribeTable").await;
    let enable_recovery =
        json!({"TableName": "music", "PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": true}});
    assert_eq!(call(&server, "UpdateContinuousBackups", enable_recovery).await.status, 200);
    call_on_table(&server, "DeleteTable").await;
    // Polling must not advance the clock to the SYSTEM backup's expiry in 35 days.
    for _ in 0..10 {
        let list = json!({"BackupType": "ALL"});
        call(&server, "ListBackups", list).await;
    }
    let listed = call(&server, "ListBackups", json!({"BackupType": "ALL"})).await.json();
    assert_eq!(listed["BackupSummaries"][0]["BackupType"], "SYSTEM", "{listed}");
}

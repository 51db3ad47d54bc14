//! Polling for a status change, such as CREATING to ACTIVE. The first poll should already see a change that is due soon,
//! because SDK waiters sleep for 20 seconds before they poll again.
//!
//! The automatic clock stands still between requests, and jumps to the next change when a client polls.

use lookback_reference::{Answer, Caller, Choices, Settings};
use serde_json::{Value, json};

use super::client::{RawResponse, authorization, operation, request, round_trip};
use crate::server::backend::Backend;
use crate::server::clock::ClockKind;
use crate::server::{Config, Running, Server};

async fn start(clock: ClockKind, choices: Choices) -> Running {
    let settings = Settings {
        choices,
        ..Settings::default()
    };
    let config = Config {
        clock,
        settings,
        ..Config::default()
    };
    Server::start(config).await.unwrap()
}

async fn call(server: &Running, name: &str, body: Value) -> RawResponse {
    round_trip(server.addr(), &operation(name, body.to_string().as_bytes())).await
}

async fn call_on_table(server: &Running, name: &str) -> RawResponse {
    call(server, name, json!({"TableName": "music"})).await
}

async fn create_table(server: &Running) {
    let body = json!({
        "TableName": "music",
        "BillingMode": "PAY_PER_REQUEST",
        "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
    });
    let created = call(server, "CreateTable", body).await.json();
    assert_eq!(created["TableDescription"]["TableStatus"], "CREATING");
}

#[tokio::test]
async fn the_at_once_header_makes_describe_return_without_waiting() {
    for clock in [ClockKind::Real, ClockKind::Auto] {
        // With the delays observed on AWS, creating a table takes seconds.
        let server = start(clock, Choices::typical()).await;
        create_table(&server).await;
        let headers = [
            ("X-Amz-Target", "DynamoDB_20120810.DescribeTable"),
            ("Authorization", &authorization("k", "us-east-1")),
            ("X-Lookback-At-Once", "true"),
        ];
        let describe = request("POST /", &headers, br#"{"TableName": "music"}"#);
        for _ in 0..2 {
            let table = round_trip(server.addr(), &describe).await.json();
            assert_eq!(table["Table"]["TableStatus"], "CREATING", "{clock:?}");
        }
    }
}

#[tokio::test]
async fn the_first_poll_waits_for_a_short_transition() {
    for clock in [ClockKind::Real, ClockKind::Auto] {
        let server = start(clock, Choices::exact()).await;
        create_table(&server).await;
        let table = call_on_table(&server, "DescribeTable").await.json();
        assert_eq!(table["Table"]["TableStatus"], "ACTIVE", "{clock:?}");
        let backup = json!({"TableName": "music", "BackupName": "nightly"});
        let backup = call(&server, "CreateBackup", backup).await.json();
        let arn = &backup["BackupDetails"]["BackupArn"];
        let restore = json!({"TargetTableName": "again", "BackupArn": arn});
        let restored = call(&server, "RestoreTableFromBackup", restore).await;
        assert_eq!(restored.status, 400, "{clock:?}: the backup is CREATING");
        let response = call(&server, "DescribeBackup", json!({"BackupArn": arn}))
            .await
            .json();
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
        Answer {
            status: 200,
            body: body.to_string().into_bytes(),
        }
    }

    fn next_due(&self, now_us: i64) -> Option<i64> {
        Some(now_us + 3_000_000)
    }
}

/// A wait would end with a second question to the model.
#[tokio::test]
async fn a_poll_does_not_wait_for_a_long_transition() {
    let config = Config {
        clock: ClockKind::Real,
        ..Config::default()
    };
    let server = Server::start_with(config, Box::new(Unhurried(0)))
        .await
        .unwrap();
    assert_eq!(
        call_on_table(&server, "DescribeTable").await.json()["number"],
        1
    );
}

#[tokio::test]
async fn on_an_automatic_clock_a_rejected_call_succeeds_when_tried_again() {
    let server = start(ClockKind::Auto, Choices::typical()).await;
    create_table(&server).await;
    let rejected = call_on_table(&server, "DeleteTable").await;
    assert_eq!(rejected.error(), "ResourceInUseException");
    let mut tries = 0;
    while call_on_table(&server, "DeleteTable").await.status != 200 {
        tries += 1;
        assert!(
            tries < 5,
            "DeleteTable is still rejected after five retries"
        );
    }
}

#[tokio::test]
async fn an_unprocessed_fault_leaves_batch_items_unprocessed() {
    let server = start(ClockKind::Auto, Choices::exact()).await;
    create_table(&server).await;
    call_on_table(&server, "DescribeTable").await;
    let faults = br#"[{"nth": 1, "kind": "unprocessed", "operation": "BatchWriteItem"}]"#;
    let add_fault = request("POST /_lookback/faults", &[], faults);
    assert_eq!(round_trip(server.addr(), &add_fault).await.status, 200);
    let put = |pk: &str| json!({"PutRequest": {"Item": {"pk": {"S": pk}}}});
    let mut items = json!({"music": [put("1"), put("2"), put("3")]});
    for unprocessed_count in [1, 0] {
        let answer = call(&server, "BatchWriteItem", json!({ "RequestItems": items })).await;
        items = answer.json()["UnprocessedItems"].clone();
        assert_eq!(
            items["music"].as_array().map_or(0, Vec::len),
            unprocessed_count,
            "{items}"
        );
    }
    let scanned = call(&server, "Scan", json!({"TableName": "music"})).await;
    assert_eq!(scanned.json()["Count"], 3);
}

#[tokio::test]
async fn an_automatic_clock_does_not_jump_to_an_expiry() {
    let server = start(ClockKind::Auto, Choices::exact()).await;
    create_table(&server).await;
    call_on_table(&server, "DescribeTable").await;
    let enable_recovery = json!({"TableName": "music", "PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": true}});
    assert_eq!(
        call(&server, "UpdateContinuousBackups", enable_recovery)
            .await
            .status,
        200
    );
    call_on_table(&server, "DeleteTable").await;
    // Polling must not advance the clock to the SYSTEM backup's expiry in 35 days.
    for _ in 0..10 {
        let list = json!({"BackupType": "ALL"});
        call(&server, "ListBackups", list).await;
    }
    let listed = call(&server, "ListBackups", json!({"BackupType": "ALL"}))
        .await
        .json();
    assert_eq!(
        listed["BackupSummaries"][0]["BackupType"], "SYSTEM",
        "{listed}"
    );
}

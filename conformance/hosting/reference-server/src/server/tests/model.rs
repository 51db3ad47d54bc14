//! The server with the real DynamoDB model as its backend, instead of the test double.

use serde_json::{Value, json};

use super::client::{authorization, operation, request, round_trip};
use super::s3::send;
use crate::server::clock::ClockKind;
use crate::server::{Config, Running, Server};

async fn start(clock: ClockKind) -> Running {
    Server::start(Config { clock, ..Config::default() }).await.unwrap()
}

async fn call(server: &Running, name: &str, body: Value) -> Value {
    let raw = round_trip(server.addr(), &operation(name, body.to_string().as_bytes())).await;
    assert_eq!(raw.status, 200, "{name}: {}", raw.text());
    raw.json()
}

async fn create_table(server: &Running) {
    let body = json!({
        "TableName": "music",
        "BillingMode": "PAY_PER_REQUEST",
        "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
    });
    assert_eq!(call(server, "CreateTable", body).await["TableDescription"]["TableStatus"], "CREATING");
}

async fn table_status(server: &Running) -> Value {
    call(server, "DescribeTable", json!({"TableName": "music"})).await["Table"]["TableStatus"].clone()
}

#[tokio::test]
async fn on_a_manual_clock_a_table_stays_creating_until_the_clock_is_advanced() {
    let server = start(ClockKind::Manual).await;
    create_table(&server).await;
    for _ in 0..5 {
        assert_eq!(table_status(&server).await, "CREATING");
    }
    let moved = round_trip(server.addr(), &request("POST /_lookback/clock", &[], br#"{"advance_s": 1}"#)).await;
    assert_eq!(moved.status, 200);
    assert_eq!(table_status(&server).await, "ACTIVE");
}

#[tokio::test]
async fn describe_endpoints_points_back_at_this_server() {
    let server = start(ClockKind::Manual).await;
    let response = call(&server, "DescribeEndpoints", json!({})).await;
    assert_eq!(response["Endpoints"][0]["Address"], "http://localhost/#dynamodb.us-east-1.amazonaws.com");
}

#[tokio::test]
async fn get_caller_identity_returns_the_account() {
    let server = start(ClockKind::Manual).await;
    let signed = authorization("123456789012", "us-east-1").replace("/dynamodb/", "/sts/");
    for (form, status, expected_text) in [
        ("Action=GetCallerIdentity&Version=2011-06-15", 200, "<Account>123456789012</Account>"),
        ("Action=GetSessionToken&Version=2011-06-15", 400, "<Code>InvalidAction</Code>"),
    ] {
        let headers = [("authorization", &*signed)];
        let raw = round_trip(server.addr(), &request("POST /", &headers, form.as_bytes())).await;
        assert_eq!(raw.status, status, "{form}");
        assert!(raw.text().contains(expected_text), "{}", raw.text());
    }
}

#[tokio::test]
async fn an_unknown_operation_and_a_broken_body_are_400s() {
    let server = start(ClockKind::Manual).await;
    for (name, body, error) in [
        ("Nonsense", "{}", "UnknownOperationException"),
        ("ListTables", "{", "SerializationException"),
        ("ListTables", "[]", "SerializationException"),
        ("CreateBackup", "{}", "ValidationException"),
        ("DescribeTable", r#"{"TableName": "nowhere"}"#, "ResourceNotFoundException"),
    ] {
        let raw = round_trip(server.addr(), &operation(name, body.as_bytes())).await;
        assert_eq!((raw.status, &*raw.error()), (400, error), "{name} {body}");
    }
}

#[tokio::test]
async fn accounts_and_regions_share_nothing() {
    let server = start(ClockKind::Auto).await;
    create_table(&server).await;
    for (key, region, tables) in
        [("k", "us-east-1", json!(["music"])), ("other", "us-east-1", json!([])), ("k", "eu-west-1", json!([]))]
    {
        let headers =
            [("X-Amz-Target", "DynamoDB_20120810.ListTables"), ("Authorization", &*authorization(key, region))];
        let raw = round_trip(server.addr(), &request("POST /", &headers, b"{}")).await;
        assert_eq!(raw.json()["TableNames"], tables, "{key} {region}");
    }
}

#[tokio::test]
async fn garbage_for_every_operation_is_never_a_5xx() {
    let server = start(ClockKind::Auto).await;
    let bodies: [&[u8]; 10] = [
        b"",
        b"\xff\xfe",
        b"null",
        b"{}",
        br#"{"TableName": 5}"#,
        br#"{"TableName": null, "BackupArn": []}"#,
        br#"{"TableName": "", "BackupArn": "", "Item": {"": {}}}"#,
        br#"{"BackupArn": "arn:aws:dynamodb:us-east-1:1:table/x/backup/\u0000"}"#,
        br#"{"Item": {"a": {"L": [[[[[[[[[]]]]]]]]]}}, "Limit": -9e99}"#,
        &[b'['; 100_000],
    ];
    for name in lookback_protocol::wire::OPERATION_NAMES {
        for body in bodies {
            let raw = round_trip(server.addr(), &operation(name, body)).await;
            assert!(raw.status < 500, "{name} {:?}: {}", String::from_utf8_lossy(body), raw.text());
        }
    }
}

#[tokio::test]
async fn objects_and_buckets_are_dated_by_the_clock_also_after_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    let config = || Config {
        clock: ClockKind::Manual,
        // 2001-09-09T01:46:40Z
        start_us: Some(1_000_000_000_000_000),
        s3: crate::storage::Location::Folder(folder.path().to_owned()),
        ..Config::default()
    };
    let server = Server::start(config()).await.unwrap();
    let advance = async |seconds: u32| {
        let body = json!({"advance_s": seconds}).to_string();
        let clock = request("POST /_lookback/clock", &[], body.as_bytes());
        assert_eq!(round_trip(server.addr(), &clock).await.status, 200);
    };
    send(&server, "PUT /files", &[], b"").await;
    let open = br#"{"Statement":{"Effect":"Allow","Principal":"*","Action":"s3:*","Resource":"*"}}"#;
    send(&server, "PUT /files?policy", &[], open).await;
    create_table(&server).await;
    advance(86_400).await;
    let recovery =
        json!({"TableName": "music", "PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": true}});
    call(&server, "UpdateContinuousBackups", recovery).await;
    let table = call(&server, "DescribeTable", json!({"TableName": "music"})).await;
    let export = json!({"TableArn": table["Table"]["TableArn"], "S3Bucket": "files", "S3BucketOwner": "111122223333", "ClientToken": "once"});
    call(&server, "ExportTableToPointInTime", export).await;
    advance(40 * 86_400).await;
    send(&server, "PUT /files/new", &[], b"x").await;
    let copy = send(&server, "PUT /files/newer", &[("x-amz-copy-source", "files/new")], b"").await;
    assert!(copy.text().contains("<LastModified>2001-10-20T01:46:40"), "{}", copy.text());
    let buckets = send(&server, "GET /", &[], b"").await.text();
    assert!(buckets.contains("<CreationDate>2001-09-09T"), "{buckets}");

    for server in [server, Server::start(config()).await.unwrap()] {
        for (prefix, day) in [("AWSDynamoDB", "2001-09-10"), ("new", "2001-10-20")] {
            let line = format!("GET /files?list-type=2&prefix={prefix}");
            let listing = send(&server, &line, &[], b"").await.text();
            let dates = listing.split("<LastModified>").skip(1);
            let days: Vec<&str> = dates.map(|text| &text[..10]).collect();
            assert!(days.len() > 1 && days.iter().all(|it| *it == day), "{listing}");
        }
    }
}

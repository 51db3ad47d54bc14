//! Request and response headers.
//!
//! The backend is a test double with made-up operations: `Echo` returns what it received, `Refuse` returns HTTP 400,
//! `Empty` no body and `Nonsense` an invalid status code, and `Panic` panics.

use lookback_reference::Caller;
use serde_json::json;

use super::client::{RawResponse, authorization, operation, request, round_trip};
use super::start;
use crate::server::clock::ClockKind;

fn assert_common_headers(raw: &RawResponse) {
    let id = raw.header("x-amzn-requestid").expect("a request id");
    assert_eq!(id.len(), 52, "{id}");
    assert!(id.bytes().all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit()), "{id}");
    assert_eq!(raw.header("x-amz-crc32").unwrap(), crc32fast::hash(&raw.body).to_string());
    assert_eq!(raw.header("content-length").unwrap(), raw.body.len().to_string());
    assert_eq!(raw.header("date").unwrap(), "Thu, 20 Nov 2025 12:00:00 GMT");
}

#[tokio::test]
async fn every_response_has_the_common_headers() {
    let server = start(ClockKind::Manual).await;
    for (name, status) in [("Echo", 200), ("Refuse", 400), ("Empty", 200), ("Panic", 500)] {
        let raw = round_trip(server.addr(), &operation(name, b"{}")).await;
        assert_eq!(raw.status, status, "{name}");
        assert_common_headers(&raw);
        assert_eq!(raw.header("content-type").unwrap(), "application/x-amz-json-1.0", "{name}");
    }
}

#[tokio::test]
async fn an_empty_response_has_content_length_zero() {
    let server = start(ClockKind::Manual).await;
    let raw = round_trip(server.addr(), &operation("Empty", b"{}")).await;
    assert_eq!((raw.body.len(), raw.header("content-length")), (0, Some("0")));
}

#[tokio::test]
async fn request_ids_differ() {
    let server = start(ClockKind::Manual).await;
    let first = round_trip(server.addr(), &operation("Echo", b"{}")).await;
    let second = round_trip(server.addr(), &operation("Echo", b"{}")).await;
    assert_ne!(first.header("x-amzn-requestid"), second.header("x-amzn-requestid"));
}

#[tokio::test]
async fn the_model_receives_the_target_header_body_and_caller() {
    let server = start(ClockKind::Manual).await;
    let headers = [("x-aMz-tArGeT", "Whatever.It-Is"), ("Authorization", &*authorization("123456789012", "eu-west-1"))];
    let raw = round_trip(server.addr(), &request("POST /", &headers, b"12345")).await;
    assert_eq!(
        raw.json(),
        json!({"now_us": super::START_US, "account": "123456789012", "region": "eu-west-1", "target": "Whatever.It-Is",
               "bytes": 5, "pending": false})
    );
}

#[tokio::test]
async fn a_request_without_a_target_header_is_passed_to_the_model() {
    let server = start(ClockKind::Manual).await;
    let raw = round_trip(server.addr(), &request("POST /", &[("Authorization", &authorization("k", "r"))], b"")).await;
    assert_eq!(raw.json()["target"], json!(null));
    assert_eq!(raw.json()["account"], json!(Caller::account_of("k")));
}

#[tokio::test]
async fn a_presigned_url_identifies_the_caller() {
    let server = start(ClockKind::Manual).await;
    let line = "POST /?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=123456789012%2F20260101%2Feu-west-1%2Fdynamodb%2Faws4_request&X-Amz-Date=20260101T000000Z&X-Amz-SignedHeaders=host&X-Amz-Signature=00";
    let headers = [("X-Amz-Target", "DynamoDB_20120810.ListTables")];
    let raw = round_trip(server.addr(), &request(line, &headers, b"{}")).await;
    assert_eq!(raw.json()["account"], "123456789012");
    assert_eq!(raw.json()["region"], "eu-west-1");
}

#[tokio::test]
async fn a_missing_authorization_header_gets_missing_authentication_token() {
    let server = start(ClockKind::Manual).await;
    let raw = round_trip(server.addr(), &request("POST /", &[("X-Amz-Target", "DynamoDB_20120810.Echo")], b"{}")).await;
    assert_eq!(raw.status, 400);
    assert_common_headers(&raw);
    assert_eq!(
        raw.text(),
        r#"{"__type":"com.amazon.coral.service#MissingAuthenticationTokenException","message":"Request is missing Authentication Token"}"#
    );
}

#[tokio::test]
async fn a_presigned_url_that_lacks_a_parameter_is_rejected() {
    let server = start(ClockKind::Manual).await;
    let rest = "X-Amz-Credential=k%2F20260101%2Feu-west-1%2Fdynamodb%2Faws4_request&X-Amz-Date=0&X-Amz-Signature=0";
    for (parameter, error) in [
        ("X-Amz-SignedHeaders=host", "MissingAuthenticationTokenException"),
        ("X-Amz-Algorithm=AWS4-HMAC-SHA256", "IncompleteSignatureException"),
    ] {
        let headers = [("X-Amz-Target", "DynamoDB_20120810.Echo")];
        let line = format!("POST /?{parameter}&{rest}");
        let raw = round_trip(server.addr(), &request(&line, &headers, b"{}")).await;
        assert_eq!(raw.status, 400, "{parameter}");
        assert_eq!(raw.error(), error);
    }
}

#[tokio::test]
async fn a_malformed_authorization_header_gets_incomplete_signature() {
    let server = start(ClockKind::Manual).await;
    for value in ["AWS4-HMAC-SHA256 Credential=k/us-east-1", "\u{7f}", "AWS4-HMAC-SHA256 Credential=\u{e9}"] {
        let raw = round_trip(server.addr(), &request("POST /", &[("Authorization", value)], b"{}")).await;
        assert_eq!(raw.status, 400, "{value}");
        if value != "\u{7f}" {
            assert_eq!(raw.error(), "IncompleteSignatureException", "{value}");
        }
    }
}

#[tokio::test]
async fn an_invalid_status_code_becomes_500() {
    let server = start(ClockKind::Manual).await;
    assert_eq!(round_trip(server.addr(), &operation("Nonsense", b"{}")).await.status, 500);
}

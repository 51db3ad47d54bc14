//! The `/_lookback/clock` endpoint, over HTTP.
//!
//! The backend is a test double with made-up operations: `Echo` returns the server's time, and `Refuse` returns
//! HTTP 400.

use std::net::SocketAddr;

use serde_json::json;

use super::client::{RawResponse, operation, request, round_trip};
use super::double::Double;
use super::{Config, Server, start};
use crate::server::clock::ClockKind;

const CLOCK_PATH: &str = "/_lookback/clock";

async fn get(addr: SocketAddr) -> RawResponse {
    round_trip(addr, &request(&format!("GET {CLOCK_PATH}"), &[], b"")).await
}

async fn post(addr: SocketAddr, body: &str) -> RawResponse {
    round_trip(addr, &request(&format!("POST {CLOCK_PATH}"), &[], body.as_bytes())).await
}

#[tokio::test]
async fn reading_the_clock_needs_no_signature() {
    let server = start(ClockKind::Manual).await;
    let raw = get(server.addr()).await;
    assert_eq!((raw.status, raw.json()), (200, json!({"now": 1_763_640_000.25})));
    assert_eq!(raw.header("content-type"), Some("application/json"));
}

#[tokio::test]
async fn operations_and_the_date_header_follow_clock_moves() {
    let server = start(ClockKind::Manual).await;
    let raw = post(server.addr(), r#"{"advance_s": 3456000}"#).await;
    assert_eq!((raw.status, raw.json()), (200, json!({"now": 1_767_096_000.25})));
    let raw = round_trip(server.addr(), &operation("Echo", b"{}")).await;
    assert_eq!(raw.json()["now_us"], json!(1_767_096_000_250_000_i64));
    assert_eq!(raw.header("date"), Some("Tue, 30 Dec 2025 12:00:00 GMT"));
}

#[tokio::test]
async fn a_moved_clock_adds_an_age_header_to_prevent_skew_correction() {
    let server = Server::start_with(Config::default(), Box::new(Double::default())).await.unwrap();
    let raw = round_trip(server.addr(), &operation("Refuse", b"{}")).await;
    assert_eq!(raw.header("age"), None);
    post(server.addr(), r#"{"advance_s": 3600}"#).await;
    for name in ["Echo", "Refuse"] {
        let raw = round_trip(server.addr(), &operation(name, b"{}")).await;
        assert_eq!(raw.header("age"), Some("0"), "{name}");
    }
}

#[tokio::test]
async fn the_clock_cannot_be_set_backwards() {
    let server = start(ClockKind::Manual).await;
    assert_eq!(post(server.addr(), r#"{"set": 1767096000}"#).await.json(), json!({"now": 1_767_096_000}));
    let raw = post(server.addr(), r#"{"set": 1767095999}"#).await;
    assert_eq!(raw.status, 400);
    assert!(raw.json()["error"].as_str().unwrap().contains("does not go back"));
    assert_eq!(get(server.addr()).await.json(), json!({"now": 1_767_096_000}));
}

#[tokio::test]
async fn bad_input_gets_400_with_only_an_error_field() {
    let server = start(ClockKind::Manual).await;
    let oversized = format!("{{\"advance_s\": {}1}}", " ".repeat(5000));
    for body in ["", "x", "{}", "[1]", r#"{"advance_s": -1}"#, r#"{"advance_s": 1, "set": 1}"#, "\u{0}", &oversized] {
        let raw = post(server.addr(), body).await;
        assert_eq!(raw.status, 400, "{body}");
        let answer = raw.json();
        let members: Vec<_> = answer.as_object().unwrap().keys().collect();
        assert_eq!(members, ["error"], "{body}");
    }
}

#[tokio::test]
async fn a_manual_clock_stands_still_and_a_real_one_runs() {
    for (kind, should_advance) in [(ClockKind::Manual, false), (ClockKind::Real, true)] {
        let server = start(kind).await;
        let before = get(server.addr()).await.json();
        tokio::time::sleep(std::time::Duration::from_millis(5)).await;
        assert_eq!(get(server.addr()).await.json() != before, should_advance, "{kind:?}");
    }
}

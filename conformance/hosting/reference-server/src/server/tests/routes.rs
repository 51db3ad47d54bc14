//! Paths and methods.

use super::client::{authorization, request, round_trip};
use super::start;
use crate::server::clock::ClockKind;

#[tokio::test]
async fn get_on_the_root_reports_healthy() {
    let server = start(ClockKind::Manual).await;
    let raw = round_trip(server.addr(), &request("GET /", &[], b"")).await;
    assert_eq!((raw.status, &*raw.text()), (200, "healthy: dynamodb.us-east-1.amazonaws.com "));
    let headers = [("Authorization", &*authorization("k", "eu-west-1"))];
    let raw = round_trip(server.addr(), &request("GET /", &headers, b"")).await;
    assert_eq!(raw.text(), "healthy: dynamodb.eu-west-1.amazonaws.com ");
}

#[tokio::test]
async fn the_health_check_does_not_wait_for_the_model() {
    // The backend is a test double whose made-up operation `Slow` blocks until the gate opens.
    let (server, gate) = super::start_gated(ClockKind::Manual).await;
    let slow = super::client::operation("Slow", b"{}");
    let check_health = async {
        gate.wait_until_started(1).await;
        let raw = round_trip(server.addr(), &request("GET /_lookback/health", &[], b"")).await;
        gate.open();
        (raw.status, raw.json()["status"].clone())
    };
    let (_, health) = tokio::join!(round_trip(server.addr(), &slow), check_health);
    assert_eq!(health, (200, "ok".into()));
}

#[tokio::test]
async fn other_paths_are_not_found() {
    let server = start(ClockKind::Manual).await;
    for line in ["POST /tables", "GET /favicon.ico", "POST //", "POST /_lookback/clock/", "GET /_lookback"] {
        let raw = round_trip(server.addr(), &request(line, &[], b"{}")).await;
        assert_eq!((raw.status, &*raw.error()), (404, "UnknownOperationException"), "{line}");
        assert!(raw.text().contains("POST to"), "{}", raw.text());
    }
}

#[tokio::test]
async fn a_wrong_method_gets_404_as_on_aws_and_405_on_the_servers_own_routes() {
    let server = start(ClockKind::Manual).await;
    for line in ["PUT /", "DELETE /", "OPTIONS /", "NONSENSE /"] {
        let raw = round_trip(server.addr(), &request(line, &[], b"{}")).await;
        assert_eq!(raw.status, 404, "{line}");
    }
    let raw = round_trip(server.addr(), &request("PATCH /_lookback/clock", &[], b"{}")).await;
    assert_eq!((raw.status, raw.header("allow")), (405, Some("GET, POST")));
    assert_eq!(raw.error(), "UnknownOperationException");
}

#[tokio::test]
async fn an_absolute_form_request_target_is_accepted() {
    let server = start(ClockKind::Manual).await;
    let headers = [("Authorization", &*authorization("k", "r"))];
    let raw = round_trip(server.addr(), &request("POST http://localhost/", &headers, b"{}")).await;
    assert_eq!(raw.status, 200);
}

//! The Origin and Host checks that block cross-site requests from web pages.

use super::client::{RawResponse, round_trip};
use super::start;
use crate::server::Running;
use crate::server::clock::ClockKind;

async fn send(server: &Running, line: &str, headers: &str) -> RawResponse {
    let body = r#"{"advance_s": 1}"#;
    let length = body.len();
    let request = format!("{line} HTTP/1.1\r\n{headers}\r\nContent-Length: {length}\r\n\r\n{body}");
    round_trip(server.addr(), request.as_bytes()).await
}

#[tokio::test]
async fn cross_site_requests_get_403_on_every_route() {
    let server = start(ClockKind::Manual).await;
    let now = async || send(&server, "GET /_lookback/clock", "Host: localhost").await.json();
    let before = now().await;
    for headers in [
        "Host: 127.0.0.1\r\nOrigin: https://page.example",
        "Host: 127.0.0.1\r\nOrigin: null",
        "Host: localhost\r\nOrigin: http://localhost.page.example",
        "Host: page.example:8000\r\nOrigin: http://page.example:8000",
        "Host: page.example:8000\r\nUser-Agent: Mozilla/5.0",
    ] {
        for line in ["POST /_lookback/clock", "POST /_lookback/faults", "POST /", "GET /?AWSAccessKeyId=k"] {
            assert_eq!(send(&server, line, headers).await.status, 403, "{line} {headers}");
        }
    }
    assert_eq!(now().await, before);
}

#[tokio::test]
async fn requests_from_programs_and_localhost_pages_are_accepted() {
    let server = start(ClockKind::Manual).await;
    for headers in [
        "Host: lookback:8000\r\nContent-Type: application/x-www-form-urlencoded",
        "Host: lookback.staging.svc:8000\r\nSec-Fetch-Mode: cors",
        "Host: host.docker.internal:8000\r\nUser-Agent: Mozilla/5.0 PowerShell/7",
        "Host: [::1]:8000\r\nOrigin: http://localhost:3000\r\nUser-Agent: Mozilla/5.0",
    ] {
        assert_eq!(send(&server, "POST /_lookback/clock", headers).await.status, 200, "{headers}");
    }
}

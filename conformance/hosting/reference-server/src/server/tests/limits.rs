//! Size limits (WIRE-015).
//!
//! The backend is a test double whose made-up operation `Echo` returns the size of the request body.

use super::client::{Client, authorization, operation, request, round_trip};
use super::start;
use crate::server::clock::ClockKind;
use crate::server::http::BODY_BYTES_MAX;

#[tokio::test]
async fn a_body_of_16_mb_is_read_whole() {
    let server = start(ClockKind::Manual).await;
    let raw = round_trip(server.addr(), &operation("Echo", &vec![b'x'; BODY_BYTES_MAX])).await;
    assert_eq!(raw.json()["bytes"], BODY_BYTES_MAX);
}

#[tokio::test]
async fn a_body_one_byte_over_the_limit_gets_413() {
    let server = start(ClockKind::Manual).await;
    let mut client = Client::connect(server.addr()).await;
    client.send(&operation("Echo", &vec![b'x'; BODY_BYTES_MAX + 1])).await;
    let raw = client.receive().await.unwrap();
    assert_eq!((raw.status, &*raw.text()), (413, ""));
    assert_eq!(raw.header("content-type"), None);
    assert!(client.is_closed().await);
}

#[tokio::test]
async fn chunked_bodies_are_limited_too() {
    let server = start(ClockKind::Manual).await;
    let head = format!(
        "POST / HTTP/1.1\r\nHost: h\r\nAuthorization: {}\r\nTransfer-Encoding: chunked\r\n\r\n",
        authorization("k", "r")
    );
    let mut bytes = head.into_bytes();
    // 17 chunks of 1 MiB exceed the limit of 16 MiB.
    for _ in 0..17 {
        bytes.extend_from_slice(b"100000\r\n");
        bytes.resize(bytes.len() + 0x10_0000, b'x');
        bytes.extend_from_slice(b"\r\n");
    }
    bytes.extend_from_slice(b"0\r\n\r\n");
    assert_eq!(round_trip(server.addr(), &bytes).await.status, 413);
}

#[tokio::test]
async fn a_long_request_line_is_a_400() {
    let server = start(ClockKind::Manual).await;
    let line = format!("POST /?{}", "q".repeat(16 * 1024));
    let raw = round_trip(server.addr(), &request(&line, &[], b"{}")).await;
    assert_eq!((raw.status, &*raw.error()), (400, "ValidationException"));
}

#[tokio::test]
async fn a_long_header_block_is_a_400() {
    let server = start(ClockKind::Manual).await;
    let long = "v".repeat(16 * 1024);
    let raw = round_trip(server.addr(), &request("POST /", &[("X-Long", &long)], b"{}")).await;
    assert_eq!((raw.status, &*raw.error()), (400, "ValidationException"));
}

#[tokio::test]
async fn a_large_header_block_within_the_limit_is_read() {
    let server = start(ClockKind::Manual).await;
    let long = "v".repeat(15 * 1024);
    let headers = [("X-Long", &*long), ("Authorization", &authorization("k", "r"))];
    assert_eq!(round_trip(server.addr(), &request("POST /", &headers, b"{}")).await.status, 200);
}

#[tokio::test]
async fn a_body_that_does_not_match_its_content_encoding_gets_500() {
    let server = start(ClockKind::Manual).await;
    for encoding in ["gzip", "garbage"] {
        let headers = [("Content-Encoding", encoding), ("Authorization", &*authorization("k", "r"))];
        let raw = round_trip(server.addr(), &request("POST /", &headers, b"\x1f\x8b")).await;
        assert_eq!((raw.status, &*raw.error()), (500, "InternalServerError"));
    }
}

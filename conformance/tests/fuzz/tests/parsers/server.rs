//! Fuzzes the reference server with sequences of requests, without a socket.
//!
//! Each request has a start line, headers, a blank line and a body. The start line is either an
//! operation name, or a method, a path and the service that the request is signed for: `PutItem`,
//! `GET /_lookback/clock`, `PUT /bucket/key s3`.

use std::sync::{Arc, LazyLock};

use axum::Router;
use axum::body::Body;
use axum::http::{Request, StatusCode};
use http_body_util::BodyExt;
use lookback_reference::{Buckets, Service, Settings};
use lookback_reference_server::server::clock::{Clock, ClockKind};
use lookback_reference_server::server::http::{State, router};
use lookback_reference_server::storage::Store;
use tokio::runtime::{Builder, Runtime};
use tower_service::Service as _;

use crate::SEPARATOR;

/// The server's start time, in microseconds since the Unix epoch: 20 November 2025.
const START_US: i64 = 1_763_640_000_250_000;

/// Requests that run before each input.
const SETUP: [&str; 4] = [
    "CreateTable\n\n{\"TableName\":\"tab\",\"KeySchema\":[{\"AttributeName\":\"pk\",\"KeyType\":\"HASH\"}],\
     \"AttributeDefinitions\":[{\"AttributeName\":\"pk\",\"AttributeType\":\"S\"}],\"BillingMode\":\"PAY_PER_REQUEST\"}",
    "DescribeTable\n\n{\"TableName\":\"tab\"}",
    "PutItem\n\n{\"TableName\":\"tab\",\"Item\":{\"pk\":{\"S\":\"a\"},\"n\":{\"N\":\"1\"}}}",
    "PUT /bucket s3\n\n",
];

static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| Builder::new_current_thread().enable_all().build().unwrap());

pub fn check(input: &[u8]) {
    let Ok(text) = std::str::from_utf8(input) else {
        return;
    };
    // An injected delay would stall the fuzzer.
    if text.contains("delay") {
        return;
    }
    let service = Service::new(Settings::default()).with_buckets(Buckets::Served);
    let clock = Clock::new(ClockKind::Auto, Some(START_US));
    let state = State::new(clock, Box::new(service), Arc::new(Store::memory()));
    let mut server = router(Arc::new(state));
    RUNTIME.block_on(async {
        for request in SETUP {
            assert_eq!(send(&mut server, request).await, Some(StatusCode::OK));
        }
        // Injected faults and unknown encodings cause server errors on purpose. "ncoding" matches both "Encoding" and
        // "encoding".
        let error_triggers = ["/_lookback/faults", "ncoding"];
        let may_fail = error_triggers.iter().any(|word| text.contains(word));
        for request in text.split(SEPARATOR) {
            let status = send(&mut server, request).await;
            // 501 is the correct response to an unsupported operation.
            let failed = status.is_some_and(|status| status.is_server_error() && status != StatusCode::NOT_IMPLEMENTED);
            assert!(!failed || may_fail, "{status:?}: {request}");
        }
    });
}

/// Sends a request and returns the status. `None` if the text is not a valid request or the
/// response body is cut short.
async fn send(server: &mut Router, text: &str) -> Option<StatusCode> {
    let (head, body) = text.split_once("\n\n").unwrap_or((text, ""));
    let mut head = head.lines();
    let mut start_line = head.next()?.split(' ');
    let (method_or_operation, path) = (start_line.next()?, start_line.next());
    let service = start_line.next().unwrap_or("dynamodb");
    let credential = format!("111122223333/20260101/us-east-1/{service}/aws4_request");
    let signature = format!("AWS4-HMAC-SHA256 Credential={credential}, SignedHeaders=host, Signature=0");
    let mut request = Request::builder().header("authorization", signature);
    request = match path {
        Some(path) => request.method(method_or_operation).uri(path),
        None => {
            let target = format!("DynamoDB_20120810.{method_or_operation}");
            request.method("POST").uri("/").header("x-amz-target", target)
        }
    };
    for header in head {
        let (name, value) = header.split_once(':')?;
        request = request.header(name, value.trim());
    }
    let request = request.body(Body::from(body.to_owned())).ok()?;
    let answer = server.call(request).await.unwrap_or_else(|never| match never {});
    let status = answer.status();
    answer.into_body().collect().await.ok()?;
    Some(status)
}

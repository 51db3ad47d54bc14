//! Endless or oversized input from a service or a file ends with an error that names the cause.

#[cfg(target_os = "linux")]
mod readers;

use std::io::Write;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::routing::{get, post};
use flate2::write::GzEncoder;
use lookback_client::ConnectOptions;
use lookback_client::http::HttpClient;
use lookback_client::limits::BODY_BYTES_MAX;
use lookback_formats::{Format, RecordReader};
use lookback_reference_server::server::clock::ClockKind;
use lookback_reference_server::server::{Config, Server};
use lookback_workload::faults::proxy::Proxy;
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::hooks::proxy::serve;
use crate::orders::OrdersFixture;
use crate::program::lookback;

const REPEATED_TOKEN_MESSAGE: &str = "ListObjectsV2 returns the cursor of an earlier page again on page 2";

/// Starts a fake S3 whose listing of the bucket `files` has the same continuation token on every page. Returns its URL.
async fn looping_s3() -> String {
    let page = "<ListBucketResult><NextContinuationToken>a</NextContinuationToken></ListBucketResult>";
    serve(Router::new().route("/files", get(page))).await
}

#[tokio::test(flavor = "multi_thread")]
async fn verify_export_stops_at_a_repeated_continuation_token() {
    let url = looping_s3().await;
    for location in ["s3://files/nightly", "s3://files//nightly"] {
        let output = lookback(&["verify-export", location, "--s3-endpoint", &url]);
        assert_eq!(output.status, Some(2));
        assert!(output.err.contains(REPEATED_TOKEN_MESSAGE), "{}", output.err);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_import_fails_at_a_repeated_continuation_token() {
    let config = Config { clock: ClockKind::Manual, s3: looping_s3().await.parse().unwrap(), ..Config::default() };
    let server = Server::start(config).await.unwrap();
    let target = ConnectOptions::default().connect(&server.url(), "test").await.unwrap();
    let import = OrdersFixture { target }.import(json!({ "S3Bucket": "files" }), "NONE").await;
    assert_eq!(import["ImportStatus"], "FAILED");
    assert!(import["FailureMessage"].to_string().contains(REPEATED_TOKEN_MESSAGE), "{import}");
}

#[test]
fn an_oversized_manifest_is_not_read() {
    for name in ["manifest-summary.json", "manifest-files.json"] {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("_started"), "").unwrap();
        let sparse = std::fs::File::create(folder.path().join(name)).unwrap();
        sparse.set_len((256 << 20) + 1).unwrap();
        let output = lookback(&["verify-export", folder.path().to_str().unwrap()]);
        assert_eq!(output.status, Some(2));
        assert!(output.err.contains(name) && output.err.contains("limit of 256 MiB"), "{}", output.err);
    }
}

#[test]
fn an_overlong_line_of_a_data_file_is_rejected() {
    let mut one_mib = GzEncoder::new(Vec::new(), flate2::Compression::fast());
    one_mib.write_all(&vec![b' '; 1 << 20]).unwrap();
    // Concatenated gzip members form one stream: a single line of 17 MiB.
    let file = one_mib.finish().unwrap().repeat(17);
    let error = RecordReader::new(&*file, Format::DynamoDbJson).next().unwrap().unwrap_err();
    assert!(error.to_string().contains("limit of 16 MiB"), "{error}");
}

#[tokio::test]
async fn the_fault_proxy_drops_an_oversized_response() {
    let router = Router::new().route("/small", get("ok")).route("/large", get(async || vec![0_u8; BODY_BYTES_MAX + 1]));
    let proxy = Proxy::start(&serve(router).await, 0).await.unwrap();
    for (path, is_forwarded) in [("/large", false), ("/small", true)] {
        // A raw socket, because the HTTP client would enforce the same limit.
        let mut socket = TcpStream::connect(proxy.url().trim_start_matches("http://")).await.unwrap();
        socket.write_all(format!("GET {path} HTTP/1.1\r\n\r\n").as_bytes()).await.unwrap();
        assert_eq!(socket.read_u8().await.is_ok(), is_forwarded, "{path}");
    }
}

#[tokio::test]
async fn the_fault_proxy_drops_an_oversized_request() {
    let received = Arc::new(AtomicUsize::new(0));
    let counter = received.clone();
    let count_bytes = move |body: String| async move {
        counter.fetch_add(body.len(), Ordering::SeqCst);
    };
    let router = Router::new().route("/", post(count_bytes)).layer(DefaultBodyLimit::disable());
    let proxy = Proxy::start(&serve(router).await, 0).await.unwrap();
    // The proxy accepts request bodies of up to 32 MiB.
    for (bytes, is_forwarded) in [((32 << 20) + 1, false), (7, true)] {
        let response = HttpClient::default().send(&proxy.url(), Some(" ".repeat(bytes))).await;
        assert_eq!(response.is_ok(), is_forwarded, "{bytes}");
    }
    assert_eq!(received.load(Ordering::SeqCst), 7);
}

//! Commands apply the shared connection options alike.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use axum::Router;
use axum::http::StatusCode;
use lookback_reference_server::server::{Config, Server};

use crate::hooks::proxy::serve;
use crate::program::lookback;

#[tokio::test(flavor = "multi_thread")]
async fn every_command_passes_the_s3_endpoint_to_the_client() {
    let server = Server::start(Config::default()).await.unwrap();
    let url = server.url();
    for command in ["check --filter import/bare-table", "soak --seconds 1 --clients 1", "sweep"] {
        let is_asked = Arc::new(AtomicBool::new(false));
        let flag = is_asked.clone();
        let deny = async move || {
            flag.store(true, Ordering::SeqCst);
            StatusCode::FORBIDDEN
        };
        let s3 = serve(Router::new().fallback(deny)).await;
        let args = format!("{command} --endpoint {url} --s3-endpoint {s3}");
        let output = lookback(&Vec::from_iter(args.split(' ')));
        assert!(is_asked.load(Ordering::SeqCst), "{command}: {}", output.err);
    }
}

#[test]
fn an_endpoint_with_an_impossible_port_is_refused() {
    let output = lookback(&["check", "--endpoint", "http://127.0.0.1:99999"]);
    let is_refused = output.status == Some(2) && output.err.contains("give a whole URL");
    assert!(is_refused, "{}", output.err);
}

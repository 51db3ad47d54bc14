//! A service that redirects plain HTTP.

use axum::Router;
use axum::response::Redirect;

use crate::all::started::assert_pass;
use crate::hooks::proxy::serve;
use crate::program::lookback;

const CASE: &str = "item/transaction-writes-all";

#[test]
fn a_started_service_is_checked_over_https() {
    assert_pass("tls redirects", &[CASE]);
}

#[tokio::test]
async fn another_port_gets_no_request() {
    let other = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let location = format!("https://{}/", other.local_addr().unwrap());
    let redirect = Redirect::permanent(&location);
    let url = serve(Router::new().fallback(async move || redirect)).await;
    let check = move || lookback(&["check", "--endpoint", &url, "--case", CASE]);
    let output = tokio::task::spawn_blocking(check).await.unwrap();
    assert_eq!(output.status, Some(2), "{}", output.err);
    assert!(output.err.contains(&format!("redirects to {location}")), "{}", output.err);
    other.set_nonblocking(true).unwrap();
    assert!(other.accept().is_err());
}

//! `GET /_lookback/health`: a liveness check for containers and scripts. It never waits for the model.

use axum::body::Body;
use axum::http::{HeaderValue, header};
use axum::response::Response;

/// The URL path of the health check.
pub const PATH: &str = "/_lookback/health";

/// HTTP 200 with the version of the server.
pub fn answer() -> Response {
    let body = concat!(r#"{"status": "ok", "version": ""#, env!("CARGO_PKG_VERSION"), r#""}"#);
    let mut response = Response::new(Body::from(body));
    let json = HeaderValue::from_static("application/json");
    response.headers_mut().insert(header::CONTENT_TYPE, json);
    response
}

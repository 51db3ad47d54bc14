//! Builds responses and adds the headers that they have in common (WIRE-002, WIRE-009, WIRE-010).

use std::sync::atomic::Ordering;

use axum::body::Body;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::Response;
use lookback_faults::Fault;
use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_reference::{Answer, CONTENT_TYPE, answer_headers, request_id};

use super::{BODY_BYTES_MAX, State};
use crate::server::clock::machine_us;
use crate::server::control;

/// The clock offset from which an SDK may start to correct for clock skew.
const CLOCK_SKEW_US: u64 = 60_000_000;

/// A response without the common headers.
pub(super) struct Reply {
    pub(super) status: StatusCode,
    pub(super) content_type: &'static str,
    /// The Allow header of an HTTP 405 response.
    pub(super) allow: Option<&'static str>,
    pub(super) body: Vec<u8>,
    /// The service time of the response, in microseconds.
    pub(super) now_us: i64,
    /// The fault to inject when sending the response.
    pub(super) fault: Option<Fault>,
}

impl Reply {
    pub(super) fn new(status: StatusCode, content_type: &'static str, body: Vec<u8>, now_us: i64) -> Self {
        Self { status, content_type, allow: None, body, now_us, fault: None }
    }
}

/// A response of a control route.
pub(super) fn json_reply(status: StatusCode, body: String, now_us: i64) -> Reply {
    Reply::new(status, "application/json", body.into_bytes(), now_us)
}

/// The response of a control route's handler. Its error message becomes HTTP 400.
pub(super) fn control_reply(result: Result<String, String>, now_us: i64) -> Reply {
    match result {
        Ok(body) => json_reply(StatusCode::OK, body, now_us),
        Err(text) => json_reply(StatusCode::BAD_REQUEST, control::error_body(&text), now_us),
    }
}

impl State {
    pub(super) async fn error_reply(&self, status: StatusCode, error: &ServiceError) -> Reply {
        let body = Answer::of_error(error).body;
        Reply::new(status, CONTENT_TYPE, body, self.now_us().await)
    }

    pub(super) async fn internal_error_reply(&self) -> Reply {
        let error = ServiceError::new(ErrorCode::InternalServerError, "Internal server error");
        self.error_reply(StatusCode::INTERNAL_SERVER_ERROR, &error).await
    }

    /// The response to a body that is too long (WIRE-015).
    pub(super) async fn too_large_reply(&self) -> Reply {
        let error = ServiceError::new(
            ErrorCode::RequestEntityTooLargeException,
            format!("The request body is longer than {BODY_BYTES_MAX} bytes"),
        );
        self.error_reply(StatusCode::PAYLOAD_TOO_LARGE, &error).await
    }

    /// DynamoDB's response to another method than GET and POST, and to a body that is not declared as JSON (AWS record
    /// 23.3 in `corpus/records`).
    pub(super) async fn page_not_found_reply(&self) -> Reply {
        let page = "<html><head><title>Page Not Found</title></head><body>Page Not Found</body></html>";
        Reply::new(StatusCode::NOT_FOUND, "text/html", page.into(), self.now_us().await)
    }

    pub(super) async fn wrong_method_reply(&self, allow: &'static str) -> Reply {
        let error = ServiceError::new(ErrorCode::UnknownOperationException, format!("use one of the methods {allow}"));
        Reply { allow: Some(allow), ..self.error_reply(StatusCode::METHOD_NOT_ALLOWED, &error).await }
    }

    /// Adds the common headers to a response.
    pub(super) fn to_response(&self, reply: Reply) -> Response {
        let count = self.request_count.fetch_add(1, Ordering::Relaxed);
        let id = request_id(self.request_id_seed, count);
        let mut headers = HeaderMap::with_capacity(6);
        for (name, value) in answer_headers(id, reply.now_us, reply.content_type, &reply.body) {
            if let Ok(value) = HeaderValue::from_str(&value) {
                headers.insert(name, value);
            }
        }
        if reply.now_us.abs_diff(machine_us()) >= CLOCK_SKEW_US {
            // Without an Age header, the AWS SDK for JavaScript adjusts its clock to Date and retries every rejected
            // call.
            headers.insert(header::AGE, HeaderValue::from_static("0"));
        }
        if reply.status == StatusCode::PAYLOAD_TOO_LARGE {
            headers.remove(header::CONTENT_TYPE);
            headers.insert(header::CONNECTION, HeaderValue::from_static("close"));
        }
        if let Some(allow) = reply.allow {
            headers.insert(header::ALLOW, HeaderValue::from_static(allow));
        }
        let mut response = Response::new(Body::from(reply.body));
        *response.status_mut() = reply.status;
        *response.headers_mut() = headers;
        response
    }
}

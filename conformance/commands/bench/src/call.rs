//! Calls with parsed responses, for setup and for individually timed operations.

use std::time::Duration;

use lookback_client::tokens::Tokens;
use lookback_client::{Answer, RawAnswer, Request};
use serde_json::Value;

use crate::service::Service;
use crate::wire::{self, Connection};

/// The response timeout. It is generous, because some services copy a large table before they respond.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The maximum length of a quoted error.
const ERROR_CHARS_MAX: usize = 120;

/// Why a call did not succeed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Failure {
    /// The service does not support the operation.
    #[error("not offered")]
    Lacks,
    /// The request was rejected, or got no response.
    #[error("{0}")]
    Other(String),
}

/// Calls operations of one service, one after the other.
#[derive(Debug)]
pub struct Caller {
    host: String,
    connection: Connection,
    /// Whether polls start without pauses, which would round a short measured time up.
    pub(crate) is_eager: bool,
    /// Whether the last call or wait has ended with a time-out, a throttle or a server error.
    pub(crate) was_unavailable: bool,
}

impl Caller {
    /// A client for this service.
    pub fn new(service: &Service) -> Self {
        Self {
            host: service.host(),
            connection: Connection::new(service.address),
            is_eager: false,
            was_unavailable: false,
        }
    }

    /// Calls an operation and parses its response.
    ///
    /// # Errors
    /// The operation is unsupported, or the request was rejected or got no response.
    pub async fn call(&mut self, operation: &str, body: &Value) -> Result<Value, Failure> {
        let request = Request::of(operation, body);
        let request = Tokens::random().fill_in(&request).into_owned();
        let request = wire::operation(&self.host, operation, &request.body);
        let body = self.succeed(operation, &request).await?;
        serde_json::from_slice(&body).map_err(|error| Failure::Other(format!("{operation}: no JSON: {error}")))
    }

    /// Sends a prepared request and returns the body of a successful response.
    ///
    /// # Errors
    /// The operation is unsupported, or the request was rejected or got no response.
    pub async fn succeed(&mut self, operation: &str, request: &[u8]) -> Result<Vec<u8>, Failure> {
        match self.send(request).await? {
            (200, body) => Ok(body),
            (status, body) if is_unsupported(status, &body) => Err(Failure::Lacks),
            (_, body) => Err(Failure::Other(format!("{operation}: {}", error_summary(&body)))),
        }
    }

    /// The value of the `Host` header.
    pub fn host(&self) -> &str {
        &self.host
    }

    /// Sends any request and returns the status and the body.
    ///
    /// # Errors
    /// No response came.
    pub async fn send(&mut self, request: &[u8]) -> Result<(u16, Vec<u8>), Failure> {
        self.was_unavailable = true;
        let result = tokio::time::timeout(TIMEOUT, self.connection.send(request)).await;
        let result = result.map_err(|_| Failure::Other(format!("no answer within {} s", TIMEOUT.as_secs())))?;
        let status = result.map_err(|error| Failure::Other(error.to_string()))?;
        let body = self.connection.body().to_vec();
        let is_throttle =
            || Answer::new(RawAnswer { status, body: body.clone(), ..RawAnswer::default() }).is_throttle();
        self.was_unavailable = status >= 500 || (status != 200 && is_throttle());
        Ok((status, body))
    }
}

/// Whether a response says that the operation is unsupported, in the wording of any known emulator.
fn is_unsupported(status: u16, body: &[u8]) -> bool {
    let text = String::from_utf8_lossy(body).to_ascii_lowercase();
    let without_separators: String = text.split([' ', '_', '-']).collect();
    let markers = ["unknownoperation", "notimplemented", "notsupported", "unsupportedoperation"];
    matches!(status, 404 | 501) && !without_separators.contains("notfound")
        || markers.iter().any(|marker| without_separators.contains(marker))
}

/// Summarises an error response in one line.
pub(crate) fn error_summary(body: &[u8]) -> String {
    let value: Value = serde_json::from_slice(body).unwrap_or_default();
    let text = |name: &str| value.get(name).and_then(Value::as_str);
    let kind = text("__type").and_then(|kind| kind.rsplit('#').next());
    let summary = match (kind, text("message").or_else(|| text("Message"))) {
        (Some(kind), Some(message)) => format!("{kind}: {message}"),
        (Some(kind), None) => kind.to_owned(),
        _ => {
            let text = String::from_utf8_lossy(body);
            // For an HTML page, use its title.
            let title = text.split("<title>").nth(1);
            let title = title.and_then(|rest| rest.split("</title>").next());
            title.unwrap_or(&text).to_owned()
        }
    };
    let line = summary.split_whitespace().collect::<Vec<_>>().join(" ");
    line.chars().take(ERROR_CHARS_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unsupported_operations_are_recognised() {
        for (status, body) in [
            (400, r#"{"__type":"com.amazon.coral.service#UnknownOperationException"}"#),
            (501, ""),
            (500, "<h1>NotImplementedError</h1>"),
        ] {
            assert!(is_unsupported(status, body.as_bytes()), "{body}");
        }
        for (status, body) in
            [(400, r#"{"__type":"x#ResourceNotFoundException","message":"Table not found"}"#), (500, "oops")]
        {
            assert!(!is_unsupported(status, body.as_bytes()), "{body}");
        }
    }

    #[test]
    fn an_error_is_summarised_in_one_line() {
        let body = br#"{"__type":"com.amazonaws.dynamodb.v20120810#ValidationException","message":"a\n b"}"#;
        assert_eq!(error_summary(body), "ValidationException: a b");
        assert_eq!(error_summary(b"<h1>\n oops"), "<h1> oops");
        let page = b"<!doctype html><title>500 Internal Server Error</title><h1>Oops</h1>";
        assert_eq!(error_summary(page), "500 Internal Server Error");
    }
}

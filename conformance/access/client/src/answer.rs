//! Parses and classifies DynamoDB responses.

use serde_json::Value;

use crate::target::RawAnswer;

/// The longest response body that a report shows, in characters.
const REPORTED_BODY_CHARS_MAX: usize = 1500;

/// A response, with its body parsed if it is JSON.
#[derive(Clone, Debug)]
pub struct Answer {
    /// The unparsed response.
    pub raw: RawAnswer,
    /// The parsed body; `None` if it is not JSON.
    pub json: Option<Value>,
}

impl Answer {
    /// Parses the body.
    pub fn new(raw: RawAnswer) -> Self {
        // Unlike `from_slice`, `parse` is compiled in serde_json, which is optimised in every profile.
        let text = str::from_utf8(&raw.body).ok();
        Self { json: text.and_then(|text| text.parse().ok()), raw }
    }

    /// Whether this is a success.
    pub fn is_ok(&self) -> bool {
        self.raw.status == 200
    }

    /// The error name: the text after `#` in `__type` (WIRE-006).
    pub fn error(&self) -> Option<&str> {
        let kind = self.json.as_ref()?.get("__type")?.as_str()?;
        Some(kind.rsplit('#').next().unwrap_or(kind))
    }

    /// The message of an error, from `message` or `Message` (WIRE-007).
    pub fn message(&self) -> Option<&str> {
        let json = self.json.as_ref()?;
        json.get("message").or_else(|| json.get("Message"))?.as_str()
    }

    /// A header's text.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.raw.headers.iter().find(|(header_name, _)| header_name == name).map(|(_, text)| text.as_str())
    }

    /// The value at a JSON pointer.
    pub fn at(&self, pointer: &str) -> Option<&Value> {
        self.json.as_ref()?.pointer(pointer)
    }

    /// Whether the service is throttling or temporarily unavailable.
    pub fn is_throttle(&self) -> bool {
        let names =
            ["ThrottlingException", "ProvisionedThroughputExceededException", "RequestLimitExceeded", "Throttling"];
        matches!(self.raw.status, 429 | 502 | 503 | 504)
            || self.error().is_some_and(|error| names.contains(&error))
            || self.is_throttled_transaction()
    }

    /// Whether a transaction was cancelled because one of its items was throttled.
    pub fn is_throttled_transaction(&self) -> bool {
        let reasons = self.at("/CancellationReasons").and_then(Value::as_array);
        let mut codes = reasons.into_iter().flatten().filter_map(|it| it.get("Code"));
        codes.any(|it| it == "ThrottlingError" || it == "ProvisionedThroughputExceeded")
    }

    /// Whether the service rejects the request because its temporary credentials have expired.
    pub fn is_expired_token(&self) -> bool {
        matches!(self.error(), Some("ExpiredTokenException" | "ExpiredToken"))
    }

    /// Whether this is an internal error, which DynamoDB documents as occasional and retryable.
    pub fn is_server_error(&self) -> bool {
        self.raw.status == 500 && self.not_implemented().is_none()
    }

    /// The evidence, if any, that the target does not implement the operation.
    pub fn not_implemented(&self) -> Option<String> {
        if self.is_ok() && self.error().is_none() {
            return None;
        }
        let body = String::from_utf8_lossy(&self.raw.body);
        let letters: String = body.chars().filter(|letter| letter.is_alphabetic()).collect();
        if self.error() == Some("UnknownOperationException") {
            Some("UnknownOperationException".to_owned())
        } else if self.raw.status == 501 {
            Some("HTTP 501".to_owned())
        } else if self.raw.status == 500 && letters.to_ascii_lowercase().contains("notimplemented") {
            Some("HTTP 500 that says NotImplemented".to_owned())
        } else {
            None
        }
    }

    /// Summarises the status, error type and message for a mismatch report.
    pub fn outline(&self) -> String {
        match (self.error(), self.message()) {
            (Some(error), message) => {
                format!("HTTP {} {error}: {}", self.raw.status, shortened(message.unwrap_or("no message"), 300))
            }
            (None, _) => format!("HTTP {}", self.raw.status),
        }
    }

    /// Formats the status and the body, truncated if it is long, for a report.
    pub fn shown(&self) -> String {
        let body = String::from_utf8_lossy(&self.raw.body);
        format!("HTTP {} {}", self.raw.status, shortened(&body, REPORTED_BODY_CHARS_MAX))
    }
}

/// Truncates a text to `limit` characters, and appends its full length if it was longer.
pub fn shortened(text: &str, limit: usize) -> String {
    if text.chars().count() <= limit {
        return text.to_owned();
    }
    let kept: String = text.chars().take(limit).collect();
    format!("{kept}... ({} characters)", text.chars().count())
}

/// Adapts the length and checksum headers of a response to a rewritten body. A header that was wrong stays wrong.
pub fn adapt_headers(headers: &mut [(String, String)], old: &[u8], new: &[u8]) {
    for (name, value) in headers {
        match (name.as_str(), value.parse::<u32>()) {
            ("x-amz-crc32", Ok(crc)) => *value = (crc ^ crc32fast::hash(old) ^ crc32fast::hash(new)).to_string(),
            ("content-length", Ok(length)) if length as usize == old.len() => *value = new.len().to_string(),
            _ => {}
        }
    }
}

//! The raw requests and responses that the journal keeps when a run is recorded, and their serialised form in a
//! recording.
//!
//! A *recording* is a file of the exchanges with a service, from which a run can be played back without that service.
//! The runner and the module `recording` make a [`RecordedRequest`] and a [`Received`] of each exchange, and playback
//! turns the latter into a response again.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use lookback_client::Operation;
use lookback_client::{Caller, RawAnswer, Request};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::json;

/// The body of a request or a response. It is stored as text where it is UTF-8, so that a user can search a recording
/// for secrets before sharing it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum RecordedBody {
    Text(String),
    Binary {
        #[serde(rename = "base64", serialize_with = "to_base64", deserialize_with = "from_base64")]
        bytes: Vec<u8>,
    },
}

fn to_base64<S: Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&STANDARD.encode(bytes))
}

fn from_base64<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
    STANDARD.decode(String::deserialize(deserializer)?).map_err(serde::de::Error::custom)
}

impl From<Vec<u8>> for RecordedBody {
    fn from(bytes: Vec<u8>) -> Self {
        match String::from_utf8(bytes) {
            Ok(text) => Self::Text(text),
            Err(error) => Self::Binary { bytes: error.into_bytes() },
        }
    }
}

impl RecordedBody {
    pub fn bytes(&self) -> &[u8] {
        match self {
            Self::Text(text) => text.as_bytes(),
            Self::Binary { bytes } => bytes,
        }
    }
}

/// A recorded request, as it was before signing.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RecordedRequest {
    /// A DynamoDB operation, or one of S3 with the prefix `s3:`.
    pub operation: Operation,
    /// The account and region whose credentials sign it.
    pub caller: Caller,
    /// For S3, the bucket and the key. For DynamoDB, the HTTP method, path and headers as JSON, if the case overrides
    /// any.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub address: String,
    pub body: RecordedBody,
}

/// The value of [`RecordedRequest::address`] for a DynamoDB request: its HTTP method, path, `X-Amz-Target` and headers
/// as JSON, if the case has overridden any of them. Empty for an ordinary request.
fn address_overrides(request: &Request) -> String {
    let has_usual_target = request.target == Some(format!("DynamoDB_20120810.{}", request.operation));
    let has_other_overrides = request.method.is_some() || request.path.is_some() || !request.headers.is_empty();
    if has_usual_target && !has_other_overrides {
        return String::new();
    }
    let overrides = json!({
        "method": request.method,
        "path": request.path,
        "target": request.target,
        "headers": request.headers,
    });
    overrides.to_string()
}

impl RecordedRequest {
    pub fn of(request: &Request) -> Self {
        Self {
            operation: request.operation,
            caller: request.caller,
            address: address_overrides(request),
            body: request.body.to_vec().into(),
        }
    }

    /// Whether the request or a successful response holds items.
    pub fn carries_items(&self) -> bool {
        match self.operation {
            // An export consists of files with items, and of manifests that list those files.
            Operation::Other("s3:GetObject") => !self.address.contains("/manifest-"),
            Operation::Other("s3:PutObject") => true,
            other => other.is_about_items(),
        }
    }
}

/// A recorded response of the service.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Received {
    pub status: u16,
    pub headers: Vec<(String, String)>,
    pub body: RecordedBody,
    pub latency_ms: u64,
}

impl Received {
    pub fn of(raw: RawAnswer) -> Self {
        Self {
            status: raw.status,
            headers: raw.headers,
            body: raw.body.into(),
            latency_ms: raw.latency.as_millis() as u64,
        }
    }

    pub fn into_raw(self) -> RawAnswer {
        RawAnswer {
            status: self.status,
            headers: self.headers,
            body: self.body.bytes().to_vec(),
            latency: Duration::from_millis(self.latency_ms),
            is_within_rate: false,
            clause: None,
        }
    }
}

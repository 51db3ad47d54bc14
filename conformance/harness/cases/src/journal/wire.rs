//! The raw requests and responses that the journal keeps when a run is recorded, and their serialised form in a recording.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use lookback_client::{Caller, RawAnswer, Request};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::json;

/// A body: text where it is UTF-8, so that a recording can be searched before it is shared.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub(crate) enum Body {
    Text(String),
    Binary {
        #[serde(
            rename = "base64",
            serialize_with = "encode",
            deserialize_with = "decode"
        )]
        bytes: Vec<u8>,
    },
}

fn encode<S: Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&STANDARD.encode(bytes))
}

fn decode<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
    STANDARD
        .decode(String::deserialize(deserializer)?)
        .map_err(serde::de::Error::custom)
}

impl From<Vec<u8>> for Body {
    fn from(bytes: Vec<u8>) -> Self {
        match String::from_utf8(bytes) {
            Ok(text) => Self::Text(text),
            Err(error) => Self::Binary {
                bytes: error.into_bytes(),
            },
        }
    }
}

impl Body {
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
pub(crate) struct Sent {
    /// A DynamoDB operation, or one of S3 with the prefix `s3:`.
    pub operation: String,
    pub caller: Caller,
    /// For S3, the bucket and the key. For DynamoDB, the HTTP method, path and headers as JSON, if the case overrides any.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub address: String,
    pub body: Body,
}

impl Sent {
    pub fn of(request: &Request) -> Self {
        let is_plain = request.target == Some(format!("DynamoDB_20120810.{}", request.operation))
            && request.headers.is_empty()
            && request.method.is_none()
            && request.path.is_none();
        let address = if is_plain {
            String::new()
        } else {
            let overrides = json!({
                "method": request.method,
                "path": request.path,
                "target": request.target,
                "headers": request.headers,
            });
            overrides.to_string()
        };
        Self {
            operation: request.operation.clone(),
            caller: request.caller,
            address,
            body: request.body.clone().into(),
        }
    }

    /// Whether the request or a successful response holds items.
    pub fn carries_items(&self) -> bool {
        match self.operation.as_str() {
            "s3:GetObject" => !self.address.contains("/manifest-"),
            "s3:PutObject" | "Query" | "Scan" => true,
            other => other.contains("Item"),
        }
    }
}

/// A recorded response of the service.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Received {
    pub status: u16,
    pub headers: Vec<(String, String)>,
    pub body: Body,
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
        }
    }
}

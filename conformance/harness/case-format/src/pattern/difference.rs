//! A mismatch between a response and its expectation, at one JSON pointer.

use std::fmt;

use lookback_findings::finding::Shown;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// `at /BackupDetails/BackupStatus: expected "CREATING", got "AVAILABLE"`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Difference {
    /// JSON pointer into what was judged; empty for the whole.
    pub at: String,
    /// What was expected, in words or as JSON.
    pub expected: String,
    /// What was found.
    pub got: String,
}

impl Difference {
    pub fn words(at: &str, expected: impl Into<String>, got: impl Into<String>) -> Self {
        Self { at: at.to_owned(), expected: expected.into(), got: got.into() }
    }

    /// Prepends `prefix` to the location, for a difference that was found in a nested value.
    #[must_use]
    pub fn below(mut self, prefix: &str) -> Self {
        self.at.insert_str(0, prefix);
        self
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.at.is_empty() {
            write!(formatter, "at {}: ", self.at)?;
        }
        write!(formatter, "expected {}, got {}", self.expected, self.got)
    }
}

/// A value as JSON text, truncated if it is long.
pub fn shown(value: &Value) -> String {
    Shown::of(value).json
}

pub use lookback_client::shortened;

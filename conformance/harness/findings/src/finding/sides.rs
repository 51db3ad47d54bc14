//! The two sides of a finding: what the case wanted, and what it got.

use lookback_client::Operation::{self, TransactWriteItems};
use lookback_client::{Answer, shortened};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The longest value or message that a finding keeps in full, in characters.
pub const KEPT_CHARS_MAX: usize = 300;

/// A value or a pattern as JSON text, truncated if it is long.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Shown {
    pub json: String,
    /// The number of elements or characters, if `json` is truncated and they were asked for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub length: Option<usize>,
}

impl Shown {
    pub fn of(value: &Value) -> Self {
        Self { json: shortened(&value.to_string(), KEPT_CHARS_MAX), length: None }
    }

    /// The value, unless it is truncated.
    pub fn value(&self) -> Option<Value> {
        self.json.parse().ok()
    }

    /// The content of a string, or else the JSON text.
    pub fn text(&self) -> String {
        match self.value() {
            Some(Value::String(text)) => text,
            _ => self.json.clone(),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Wanted {
    /// This value, or a match of this pattern.
    Pattern(Shown),
    /// An array of this many elements, which matches this pattern.
    Elements(usize, Shown),
    /// An array with an element that matches this pattern.
    Element(Shown),
    NoFurtherElement,
    Array,
    /// What an operator of patterns, such as `$regex`, says with this argument.
    Operator(String, Shown),
    Absent,
    /// No field beyond those that the pattern lists.
    NoSuchMember,
    /// A value for the variable of this name.
    Binding(String),
    HttpStatus(u16),
    /// One of these error types.
    Error(Vec<String>),
    /// A message in which one of these regular expressions is found.
    Message(Vec<String>),
    /// This operation succeeds.
    Success(Operation),
    /// This operation is rejected as invalid.
    Invalid(Operation),
    /// This operation fails its condition.
    FailedCondition(Operation),
    /// A transaction has no effect when it is repeated with its token.
    NoSecondEffect,
    /// This status of a table or an export.
    Status(String),
    /// The items of a Scan.
    ScannedItems,
    /// Data files of an export that can be read.
    ReadableFiles,
    /// Manifests that lead from the description of an export to its data files.
    Manifests,
    /// The items that a step compares.
    Items,
    /// What only people read. Nothing depends on these words.
    Words(String),
    /// A phrase that stored expectations hold a checksum of.
    Phrase(String),
}

impl Wanted {
    pub fn words(text: impl Into<String>) -> Self {
        Self::Words(text.into())
    }

    pub(super) fn operation(&self) -> Option<Operation> {
        match self {
            Self::Success(it) | Self::Invalid(it) | Self::FailedCondition(it) => Some(*it),
            Self::NoSecondEffect => Some(TransactWriteItems),
            _ => None,
        }
    }

    /// Whether it is exactly this string.
    pub fn is_string(&self, text: &str) -> bool {
        matches!(self, Self::Pattern(it) if it.value().is_some_and(|it| it == text))
    }

    /// Whether it is an error that a malformed request gets.
    pub fn is_error_of_malformed_request(&self) -> bool {
        let errors = ["ValidationException", "SerializationException"];
        match self {
            Self::Error(names) => names.iter().any(|it| errors.contains(&it.as_str())),
            other => matches!(other, Self::Invalid(_)),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Got {
    Nothing,
    Value(Shown),
    Reply(Reply),
    /// This status of a table or an export.
    Status(String),
    /// The service closed the connection, or crashed.
    NoResponse {
        has_crashed: bool,
    },
    /// An export has neither a data file nor an empty file manifest.
    NoDataFile,
    /// A data file of an export is missing, or cannot be parsed.
    UnreadableFile,
    /// A line of an export's file manifest names no data file.
    UnreadableManifest,
    /// An export that was asked for Ion has written DynamoDB JSON.
    OtherFormat,
    /// What only people read. Nothing depends on these words.
    Words(String),
    /// A phrase that stored expectations hold a checksum of.
    Phrase(String),
}

impl Got {
    /// `None` is an absent value.
    pub fn of(value: Option<&Value>) -> Self {
        value.map_or(Self::Nothing, |it| Self::Value(Shown::of(it)))
    }

    pub fn words(text: impl Into<String>) -> Self {
        Self::Words(text.into())
    }

    pub fn reply(&self) -> Option<&Reply> {
        match self {
            Self::Reply(reply) => Some(reply),
            _ => None,
        }
    }

    pub fn is_server_error(&self) -> bool {
        self.reply().is_some_and(|it| it.status >= 500)
    }

    pub fn is_error(&self) -> bool {
        self.reply().is_some_and(|it| it.status != 200)
    }

    /// The string or status that came back.
    pub fn string(&self) -> Option<String> {
        match self {
            Self::Value(shown) => Some(shown.value()?.as_str()?.to_owned()),
            Self::Status(status) => Some(status.clone()),
            _ => None,
        }
    }
}

impl From<&Answer> for Got {
    fn from(answer: &Answer) -> Self {
        Self::Reply(answer.into())
    }
}

/// The outcome of a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Reply {
    pub status: u16,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
}

impl From<&Answer> for Reply {
    fn from(answer: &Answer) -> Self {
        let message = answer.error().and(answer.message());
        Self {
            status: answer.raw.status,
            error: answer.error().map(str::to_owned),
            message: message.map(|it| shortened(it, KEPT_CHARS_MAX)),
        }
    }
}

impl Reply {
    /// Whether two requests ended alike. Messages may name tables, so they do not count.
    pub fn is_like(&self, other: &Self) -> bool {
        (self.status, &self.error) == (other.status, &other.error)
    }
}

//! Maps the rows of the test tables to DynamoDB items.
//!
//! The history and `--json` name each statement as the DynamoDB operation with its effect, such as `PutItem` for
//! `UPSERT`.

use serde_json::{Value, json};

/// A row of a test table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    pub key: String,
    /// A counter.
    pub number: i64,
    /// Identifies the last write: `c3-17` is call 17 of client 3.
    pub writer: String,
}

/// The column definitions of a test table.
pub const COLUMNS: &str = "k text PRIMARY KEY, v bigint NOT NULL, w text NOT NULL";

impl Row {
    /// The row as an item.
    pub fn item(&self) -> Value {
        json!({ "k": text(&self.key), "v": number(self.number), "w": text(&self.writer) })
    }
}

/// A row's key as an item key.
pub fn key(key: &str) -> Value {
    json!({ "k": { "S": key } })
}

/// A number as an attribute.
pub fn number(number: i64) -> Value {
    json!({ "N": number.to_string() })
}

/// A text as an attribute.
pub fn text(text: &str) -> Value {
    json!({ "S": text })
}

/// The CreateTable request that represents a test table in the history.
pub fn table(name: &str) -> Value {
    json!({
        "TableName": name,
        "KeySchema": [{ "AttributeName": "k", "KeyType": "HASH" }],
        "AttributeDefinitions": [{ "AttributeName": "k", "AttributeType": "S" }],
    })
}

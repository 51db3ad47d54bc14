//! Helpers for parsing import sources.

use std::io::{BufRead, Write as _};

use flate2::Compression;
use flate2::write::GzEncoder;
use lookback_formats::import::ImportSource;
use lookback_protocol::value::Item;
use lookback_protocol::wire::import::ImportTableDescription;
use lookback_protocol::wire::write_item;
use serde_json::{Value, json};

/// The result of parsing an S3 object. Each rejected item is a `None` in `items` and has a message in `errors`.
pub struct ParsedObject {
    pub items: Vec<Option<Value>>,
    pub errors: Vec<String>,
    /// The number of uncompressed bytes that were read.
    pub bytes: u64,
}

impl ParsedObject {
    /// The number of accepted items, and the number of errors.
    pub fn accepted_and_rejected(&self) -> (usize, usize) {
        let items = self.items.iter().flatten().count();
        (items, self.items.len() - items)
    }
}

fn to_dynamodb_json(item: &Item) -> Value {
    let mut text = Vec::new();
    write_item(item, &mut text);
    serde_json::from_slice(&text).unwrap()
}

/// Parses the content of an S3 object. `members` override the defaults of the import description.
pub fn read(members: Value, object: &[u8]) -> ParsedObject {
    read_from(members, object)
}

/// Like [`read`], from a reader.
pub fn read_from(members: Value, object: impl BufRead + Send) -> ParsedObject {
    let mut import = json!({"InputFormat": "DYNAMODB_JSON", "InputCompressionType": "NONE"});
    for (name, value) in members.as_object().unwrap() {
        import[name] = value.clone();
    }
    let import: ImportTableDescription = serde_json::from_value(import).unwrap();
    let mut items = ImportSource::of(&import).unwrap().read(object);
    let mut errors = Vec::new();
    let parsed = items.by_ref().map(|item| match item {
        Ok(item) => Some(to_dynamodb_json(&item)),
        Err(error) => {
            errors.extend(error.message);
            None
        }
    });
    let parsed = parsed.collect();
    ParsedObject { items: parsed, errors, bytes: items.bytes() }
}

pub fn gzip(text: &str) -> Vec<u8> {
    let mut gzip = GzEncoder::new(Vec::new(), Compression::default());
    gzip.write_all(text.as_bytes()).unwrap();
    gzip.finish().unwrap()
}

/// `count` lines of DynamoDB JSON, one item each, with the keys `k0`, `k1` and so on.
pub fn json_lines(count: usize) -> String {
    let line = |number| format!("{{\"Item\":{{\"pk\":{{\"S\":\"k{number}\"}}}}}}\n");
    (0..count).map(line).collect()
}

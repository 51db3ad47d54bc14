//! The S3 objects that imports read: how their items are serialised, and which items a table must have after importing
//! them. `draw::uploads` and `sample` create them.

use std::collections::BTreeSet;

use lookback_case_format::case::files::{Compress, FLUSH};
use lookback_case_format::case::{PutStep, ion_line};
use lookback_files::json::escape_non_ascii;
use serde_json::{Value, json};

use crate::Item;
use crate::attribute::{Attribute, Scalar};
use crate::canonical::type_and_content;
use crate::definition::Definition;
use crate::options::RequestOptions;
use crate::step::{BUCKET, without_nulls};

/// How many bytes at the start of a file a reader looks at to guess its character encoding.
const SNIFFED_BYTE_COUNT: usize = 4;

#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "SCREAMING_SNAKE_CASE")]
pub enum ImportFormat {
    #[strum(serialize = "DYNAMODB_JSON")]
    Json,
    Ion,
    Csv,
}

impl ImportFormat {
    /// Its name in requests.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// What an ImportTable has to be told in order to read its objects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImportEncoding {
    pub format: ImportFormat,
    pub compression: Option<Compress>,
    /// For CSV. `None` leaves it to the default, a comma.
    pub delimiter: Option<char>,
    /// For CSV, the names of the columns. Without them, each object begins with a header row.
    pub header_list: Option<Vec<&'static str>>,
}

impl ImportEncoding {
    pub fn uncompressed(format: ImportFormat) -> Self {
        Self::new(format, None)
    }

    pub fn new(format: ImportFormat, compression: Option<Compress>) -> Self {
        Self { format, compression, delimiter: None, header_list: None }
    }

    /// The fields of an ImportTable. Those that the request leaves out are null.
    pub fn input(&self, options: RequestOptions) -> Value {
        let compression = match self.compression {
            Some(compression) => Some(compression.name()),
            None => options.if_stated("NONE"),
        };
        let has_csv_options = self.delimiter.is_some() || self.header_list.is_some();
        let csv = json!({ "Delimiter": self.delimiter, "HeaderList": self.header_list });
        json!({
            "InputFormat": self.format.name(),
            "InputCompressionType": compression,
            "InputFormatOptions": has_csv_options.then(|| json!({ "Csv": without_nulls(csv) })),
        })
    }
}

/// Variations in how a file is written that an import must handle without being told.
#[derive(Clone, Copy, Debug, Default)]
pub struct FileLayout {
    pub reverses_columns: bool,
    pub ends_rows_with_crlf: bool,
    pub omits_last_line_feed: bool,
    /// Whether JSON escapes all but ASCII, and CSV quotes every cell that has text (IMPORT-053).
    pub escapes_all: bool,
    /// Whether the compressor is flushed halfway, which splits a compressed file into two gzip members or Zstandard
    /// frames.
    pub is_flushed: bool,
}

#[derive(Clone, Debug)]
pub struct Object {
    pub key: String,
    pub encoding: ImportEncoding,
    /// For CSV, their attributes are strings and numbers.
    pub items: Vec<Item>,
    pub layout: FileLayout,
}

impl Object {
    pub fn new(key: String, encoding: &ImportEncoding, items: Vec<Item>) -> Self {
        Self { key, encoding: encoding.clone(), items, layout: FileLayout::default() }
    }

    /// The items that a table with this definition must have after importing the object.
    pub fn imported(&self, definition: &Definition) -> Vec<Item> {
        if self.encoding.format != ImportFormat::Csv {
            return self.items.clone();
        }
        let keys = definition.attributes();
        let columns = self.columns();
        let items = self.items.iter();
        items.map(|item| imported_csv_row(item, &columns, &keys)).collect()
    }

    /// Whether it is compressed in two parts: gzip members or Zstandard frames.
    pub fn is_compressed_in_parts(&self) -> bool {
        self.layout.is_flushed && self.encoding.compression.is_some()
    }

    /// Whether a cell of CSV needs quotes, or has them anyway.
    pub fn has_quotes(&self) -> bool {
        let has_cell_to_quote = |item: &Item| item.keys().any(|it| self.needs_quotes(cell(item, it)));
        self.layout.escapes_all || self.items.iter().any(has_cell_to_quote)
    }

    /// Whether it has a zero among its first bytes, from which a reader may conclude that it is UTF-16.
    pub fn begins_like_utf_16(&self) -> bool {
        let step = self.step();
        let start = match (&step.text, &step.lines) {
            (Some(text), _) => Some(text.as_str()),
            (None, Some(lines)) => lines.first().and_then(Value::as_str),
            (None, None) => None,
        };
        let mut first_bytes = start.unwrap_or_default().bytes().take(SNIFFED_BYTE_COUNT);
        first_bytes.any(|byte| byte == 0)
    }

    /// The step that uploads it.
    pub fn step(&self) -> PutStep {
        let mut step = PutStep {
            put: self.key.clone(),
            bucket: BUCKET.to_owned(),
            lines: None,
            text: None,
            compress: self.encoding.compression,
            note: None,
        };
        // The runner ends each of a step's `lines` with a line feed, and uploads its `text` as it is.
        let mut lines = self.lines();
        if self.is_compressed_in_parts() && lines.len() > 1 {
            // This marker is no line of the file. It tells the runner to flush the compressor.
            lines.insert(lines.len() / 2, json!({ FLUSH: true }));
            step.lines = Some(lines);
        } else if self.layout.omits_last_line_feed && !self.has_crlf() {
            let texts: Vec<String> = lines.iter().map(text_of_line).collect();
            step.text = Some(texts.join("\n"));
        } else {
            step.lines = Some(lines);
        }
        step
    }

    /// Each line as a step has it: as text, or as JSON that the runner prints.
    fn lines(&self) -> Vec<Value> {
        let items = self.items.iter();
        match self.encoding.format {
            ImportFormat::Csv => self.csv_rows(),
            ImportFormat::Ion => items.map(|it| ion_line(&json!(it)).into()).collect(),
            ImportFormat::Json if self.layout.escapes_all => {
                items.map(|item| escape_non_ascii(&json!({ "Item": item }).to_string()).into()).collect()
            }
            ImportFormat::Json => items.map(|item| json!({ "Item": item })).collect(),
        }
    }

    fn csv_rows(&self) -> Vec<Value> {
        let columns = self.columns();
        let mut rows = Vec::new();
        if self.encoding.header_list.is_none() {
            rows.push(self.csv_row(&columns));
        }
        for item in &self.items {
            let cells: Vec<&str> = columns.iter().map(|column| cell(item, column)).collect();
            rows.push(self.csv_row(&cells));
        }
        rows
    }

    /// A row as in RFC 4180 (IMPORT-053), without its line feed.
    fn csv_row(&self, cells: &[&str]) -> Value {
        let mut texts = Vec::new();
        for &text in cells {
            if self.needs_quotes(text) || (self.layout.escapes_all && !text.is_empty()) {
                texts.push(format!("\"{}\"", text.replace('"', "\"\"")));
            } else {
                texts.push(text.to_owned());
            }
        }
        let mut row = texts.join(&self.delimiter().to_string());
        if self.has_crlf() {
            row.push('\r');
        }
        row.into()
    }

    fn columns(&self) -> Vec<&str> {
        if let Some(header_list) = &self.encoding.header_list {
            return header_list.clone();
        }
        let names = self.items.iter().flat_map(Item::keys).map(String::as_str);
        let sorted: BTreeSet<&str> = names.collect();
        if self.layout.reverses_columns { sorted.into_iter().rev().collect() } else { sorted.into_iter().collect() }
    }

    fn delimiter(&self) -> char {
        self.encoding.delimiter.unwrap_or(',')
    }

    fn needs_quotes(&self, text: &str) -> bool {
        text.contains([self.delimiter(), '"', '\r', '\n'])
    }

    fn has_crlf(&self) -> bool {
        self.encoding.format == ImportFormat::Csv && self.layout.ends_rows_with_crlf
    }
}

/// The item that an import makes of the CSV row of `item`. `keys` are the key attributes of the table and of its
/// indexes.
fn imported_csv_row(item: &Item, columns: &[&str], keys: &BTreeSet<Attribute>) -> Item {
    let mut imported = Item::new();
    for &column in columns {
        let text = cell(item, column);
        if text.is_empty() {
            continue;
        }
        // Only a key gives a cell its type. Every other cell is a string (IMPORT-033).
        let key = keys.iter().find(|key| key.name == column);
        let kind = key.map_or(Scalar::S, |key| key.kind);
        imported.insert(column.to_owned(), kind.value(text));
    }
    imported
}

/// The text of an item in a column of CSV. Empty if the item lacks the attribute, or has a value that CSV cannot hold.
fn cell<'a>(item: &'a Item, column: &str) -> &'a str {
    match item.get(column).and_then(type_and_content) {
        Some((_, Value::String(text))) => text,
        _ => "",
    }
}

fn text_of_line(line: &Value) -> String {
    match line {
        Value::String(text) => text.clone(),
        json => json.to_string(),
    }
}

//! The objects that imports read.

use std::collections::BTreeSet;

use lookback_cases::case::files::{Compress, FLUSH};
use lookback_cases::case::{PutStep, ion_line};
use serde_json::{Value, json};

use super::definition::Definition;
use crate::Item;
use crate::options::Options;
use crate::step::{BUCKET, merged};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Format {
    Json,
    Ion,
    Csv,
}

impl Format {
    /// The name in requests.
    pub fn name(self) -> &'static str {
        match self {
            Self::Json => "DYNAMODB_JSON",
            Self::Ion => "ION",
            Self::Csv => "CSV",
        }
    }
}

/// The fields of an ImportTable that say how to read its objects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Encoding {
    pub format: Format,
    pub compression: Option<Compress>,
    pub delimiter: Option<char>,
    pub header_list: Option<Vec<&'static str>>,
}

#[derive(Clone, Debug)]
pub(super) struct Object {
    pub key: String,
    pub encoding: Encoding,
    /// For CSV, their attributes are strings and numbers.
    pub items: Vec<Item>,
    pub layout: Layout,
}

/// The freedom that a writer has within an encoding.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Layout {
    pub reverses_columns: bool,
    pub ends_rows_with_crlf: bool,
    pub omits_last_line_feed: bool,
    /// Whether JSON escapes all but ASCII, and CSV quotes every cell that has text (IMPORT-053).
    pub escapes_all: bool,
    /// Whether the compressor is flushed halfway.
    pub is_flushed: bool,
}

/// Empty if the item lacks the attribute, or has a value that CSV cannot hold.
fn cell<'a>(item: &'a Item, column: &str) -> &'a str {
    let text = || item.get(column)?.as_object()?.values().next()?.as_str();
    text().unwrap_or("")
}

/// A row as in RFC 4180 (IMPORT-053).
fn csv_row(cells: &[&str], delimiter: char, quotes_all: bool) -> String {
    let cells = cells.iter().map(|it| {
        match (quotes_all && !it.is_empty()) || it.contains([delimiter, '"', '\r', '\n']) {
            true => format!("\"{}\"", it.replace('"', "\"\"")),
            false => (*it).to_owned(),
        }
    });
    Vec::from_iter(cells).join(&delimiter.to_string())
}

fn ascii_json(value: &Value) -> String {
    let escaped = |unit: u16| match u8::try_from(unit) {
        Ok(byte @ ..0x80) => char::from(byte).to_string(),
        _ => format!("\\u{unit:04x}"),
    };
    value.to_string().encode_utf16().map(escaped).collect()
}

impl Encoding {
    pub fn of(format: Format, compression: Option<Compress>) -> Self {
        Self {
            format,
            compression,
            delimiter: None,
            header_list: None,
        }
    }

    pub fn input(&self, options: Options) -> Value {
        let csv = merged(
            json!({ "Delimiter": self.delimiter }),
            json!({ "HeaderList": self.header_list }),
        );
        json!({
            "InputFormat": self.format.name(),
            "InputCompressionType": self.compression.map(Compress::name).or(options.stated("NONE")),
            "InputFormatOptions": (csv != json!({})).then(|| json!({ "Csv": csv })),
        })
    }
}

impl Object {
    pub fn new(key: String, encoding: &Encoding, items: Vec<Item>) -> Self {
        Self {
            key,
            encoding: encoding.clone(),
            items,
            layout: Layout::default(),
        }
    }

    fn columns(&self) -> Vec<&str> {
        self.encoding.header_list.clone().unwrap_or_else(|| {
            let names = self.items.iter().flat_map(Item::keys).map(String::as_str);
            let names = BTreeSet::from_iter(names).into_iter();
            if self.layout.reverses_columns {
                names.rev().collect()
            } else {
                names.collect()
            }
        })
    }

    /// Its items as a table gets them. Only the keys give a cell of CSV its type (IMPORT-033).
    pub fn imported(&self, definition: &Definition) -> Vec<Item> {
        if self.encoding.format != Format::Csv {
            return self.items.clone();
        }
        let (attributes, columns) = (definition.attributes(), self.columns());
        let kind = |name| {
            attributes
                .iter()
                .find(|it| it.0 == name)
                .map_or("S", |it| it.1)
        };
        let items = self.items.iter().map(|item| {
            let filled = columns.iter().filter(|it| !cell(item, it).is_empty());
            filled
                .map(|&it| (it.to_owned(), json!({ kind(it): cell(item, it) })))
                .collect()
        });
        items.collect()
    }

    /// Whether it is compressed in two parts.
    pub fn has_parts(&self) -> bool {
        self.layout.is_flushed && self.encoding.compression.is_some()
    }

    /// Whether a cell of CSV needs quotes, or has them anyway.
    pub fn has_quotes(&self) -> bool {
        let needs_quotes = |item: &Item| {
            let special = [self.encoding.delimiter.unwrap_or(','), '"', '\r', '\n'];
            item.keys().any(|it| cell(item, it).contains(special))
        };
        self.layout.escapes_all || self.items.iter().any(needs_quotes)
    }

    /// A reader may take an object with a zero among its first bytes for UTF-16.
    pub fn begins_like_utf_16(&self) -> bool {
        let PutStep { text, lines, .. } = self.step();
        let start = text
            .as_deref()
            .or_else(|| lines.as_ref()?.first()?.as_str());
        start.is_some_and(|it| it.bytes().take(4).any(|it| it == 0))
    }

    pub fn step(&self) -> PutStep {
        let (
            Self {
                encoding, layout, ..
            },
            columns,
        ) = (self, self.columns());
        let is_csv = encoding.format == Format::Csv;
        let has_crlf = is_csv && layout.ends_rows_with_crlf;
        let row = |cells: &[&str]| {
            let row = csv_row(cells, encoding.delimiter.unwrap_or(','), layout.escapes_all);
            Value::from(row + if has_crlf { "\r" } else { "" })
        };
        let mut lines =
            Vec::from_iter((is_csv && encoding.header_list.is_none()).then(|| row(&columns)));
        lines.extend(self.items.iter().map(|item| match encoding.format {
            Format::Csv => row(&Vec::from_iter(columns.iter().map(|it| cell(item, it)))),
            Format::Ion => ion_line(&json!(item)).into(),
            Format::Json if layout.escapes_all => ascii_json(&json!({ "Item": item })).into(),
            Format::Json => json!({ "Item": item }),
        }));
        let count = lines.len();
        if self.has_parts() && count > 1 {
            lines.insert(count / 2, json!({ FLUSH: true }));
        }
        let text = (layout.omits_last_line_feed && !has_crlf && lines.len() == count).then(|| {
            let texts = lines
                .iter()
                .map(|it| it.as_str().map_or_else(|| it.to_string(), str::to_owned));
            Vec::from_iter(texts).join("\n")
        });
        PutStep {
            put: self.key.clone(),
            bucket: BUCKET.to_owned(),
            lines: text.is_none().then_some(lines),
            text,
            compress: encoding.compression,
            note: None,
        }
    }
}

//! Reads the lines of an import's source as items, and writes them again, so that every edit of items applies to each format.

pub use lookback_cases::case::files::FLUSH;
use lookback_formats::Format;
use lookback_protocol::export::ExportRecord;
use lookback_protocol::wire::AnswerItem;

use serde_json::{Value, json};

use crate::json::{Json, as_text};
use crate::step::{Action, Step};

/// The lines of a text. A line break within the quotes of CSV ends none.
pub fn rows(text: &str, is_csv: bool) -> Vec<&str> {
    let mut is_quoted = false;
    let rows = text.split_terminator(|it| {
        is_quoted ^= is_csv && it == '"';
        it == '\n' && !is_quoted
    });
    rows.collect()
}

fn cells(row: &str, delimiter: u8) -> Option<Vec<String>> {
    let mut reader = csv::ReaderBuilder::new()
        .has_headers(false)
        .delimiter(delimiter)
        .from_reader(row.as_bytes());
    Some(
        reader
            .records()
            .next()?
            .ok()?
            .iter()
            .map(str::to_owned)
            .collect(),
    )
}

/// A `put` with items in place of its text, if all of that is in the format that this request names.
pub fn decoded(step: &Step, import: &Value) -> Option<Step> {
    let format = import.text("InputFormat")?;
    let options = import.at("/InputFormatOptions/Csv");
    let delimiter = options.text("Delimiter").and_then(|it| it.bytes().next());
    let delimiter = delimiter.unwrap_or(b',');
    let (mut lines, mut decoded) = (step.sent(), step.clone());
    lines.iter().find(|it| it.is_string())?;
    let mut columns = Vec::from_iter(options.list("HeaderList").iter().map(as_text));
    if format == "CSV" && columns.is_empty() {
        let (header, rows) = lines.split_first().filter(|it| !it.1.is_empty())?;
        let header = header.as_str().filter(|it| !it.contains('{'))?;
        (columns, lines) = (cells(header, delimiter)?, rows);
        decoded.marks.columns.clone_from(&columns);
    }
    let items = lines.iter().map(|line| match (line.as_str(), format) {
        (None, _) => Some(line.clone()),
        (Some(row), "CSV") => {
            let cells = columns
                .iter()
                .zip(cells(row, delimiter).filter(|it| it.len() == columns.len())?);
            let attributes = cells
                .filter(|(_, it)| !it.is_empty())
                .map(|(name, it)| (name, json!({ "S": it })));
            Some(json!({ "Item": Value::from_iter(attributes) }))
        }
        (Some(text), "ION") if !text.starts_with("{\"") => {
            match Format::Ion.read_record(text.as_bytes()).ok()? {
                ExportRecord::Item(item) => Some(json!({ "Item": AnswerItem(item) })),
                ExportRecord::Change(_) => None,
            }
        }
        (Some(text), "DYNAMODB_JSON") => text.parse::<Value>().ok().filter(|it| it.has("Item")),
        _ => None,
    });
    decoded.set_lines(items.collect::<Option<_>>()?);
    if format != "DYNAMODB_JSON" || lines.iter().flat_map(Value::as_str).all(str::is_ascii) {
        decoded.marks.format = Some(format.to_owned());
    }
    Some(decoded)
}

/// A step with the text that its marks stand for.
pub fn encoded(step: &Step) -> Step {
    let (mut encoded, format) = (step.clone(), step.marks.format.as_deref());
    if format.is_none() && !step.marks.has_open_end {
        return encoded;
    }
    let names = step.sent().iter().flat_map(|it| it.fields("Item"));
    let mut columns = Vec::from_iter(names.map(|(name, _)| name.as_str()));
    columns.sort_by_cached_key(|name| (step.marks.columns.iter().position(|it| it == name), *name));
    columns.dedup();
    let cell = |item, name| Value::get(item, name).and_then(|it| it.text("S"));
    let lines = step
        .sent()
        .iter()
        .map(|line| match (line.get("Item"), format) {
            (None, _) | (_, None) => line.clone(),
            (Some(item), Some("CSV")) => {
                csv_row(columns.iter().map(|it| cell(item, it).unwrap_or("")))
            }
            (Some(item), Some("ION")) => lookback_cases::case::ion_line(item).into(),
            _ => ascii_line(line),
        });
    let header = (format == Some("CSV")).then(|| csv_row(columns.iter().copied()));
    let lines = Vec::from_iter(header.into_iter().chain(lines));
    match &mut encoded.action {
        Action::Put(put) if step.marks.has_open_end => {
            let text = Vec::from_iter(lines.iter().map(as_text)).join("\n");
            (put.lines, put.text) = (None, Some(text));
        }
        _ => encoded.set_lines(lines),
    }
    encoded
}

fn csv_row<'c>(cells: impl Iterator<Item = &'c str>) -> Value {
    let quoted = cells.map(|it| match it.contains([',', '"', '\r', '\n']) {
        true => format!("\"{}\"", it.replace('"', "\"\"")),
        false => it.to_owned(),
    });
    Vec::from_iter(quoted).join(",").into()
}

fn ascii_line(line: &Value) -> Value {
    let mut text = String::new();
    for unit in line.to_string().encode_utf16() {
        match u8::try_from(unit).ok().filter(u8::is_ascii) {
            Some(byte) => text.push(byte.into()),
            None => text += &format!("\\u{unit:04x}"),
        }
    }
    text.into()
}

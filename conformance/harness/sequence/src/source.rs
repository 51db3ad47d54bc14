//! Decodes the lines of an import's source file into items, and encodes them again. The shrinker's edits of items then
//! work for CSV, Ion and JSON alike.
//!
//! A `put` is the step that uploads such a file. [`decoded`] turns its CSV lines `pk,v` and `a,b` into the one line
//! `{"Item": {"pk": {"S": "a"}, "v": {"S": "b"}}}`, and records the format and the columns in the step's
//! [marks](crate::step::Marks). [`encoded`] restores the text before the step is run or written as a test.
//!
//! [`Step::sent`] gives the lines of a `put`. Each is a JSON value: a string is a line of text, and an object is a
//! decoded item or a [`FLUSH`], which starts another gzip member or Zstandard frame.

pub use lookback_case_format::case::files::FLUSH;
use lookback_case_format::case::ion_line;
use lookback_files::json::escape_non_ascii;
use lookback_formats::Format;
use lookback_protocol::export::ExportRecord;
use lookback_protocol::wire::AnswerItem;
use serde_json::{Value, json};

use crate::json::{Json, as_text};
use crate::step::{Action, Step};

/// Splits a text into lines. In CSV, a line break between quotes belongs to its cell, and does not end the line.
pub fn rows(text: &str, is_csv: bool) -> Vec<&str> {
    let mut is_quoted = false;
    let ends_row = |letter: char| {
        if is_csv && letter == '"' {
            is_quoted = !is_quoted;
        }
        letter == '\n' && !is_quoted
    };
    text.split_terminator(ends_row).collect()
}

/// The cells of one row of CSV, without their quotes.
fn cells(row: &str, delimiter: u8) -> Option<Vec<String>> {
    let mut reader = csv::ReaderBuilder::new().has_headers(false).delimiter(delimiter).from_reader(row.as_bytes());
    let record = reader.records().next()?.ok()?;
    Some(record.iter().map(str::to_owned).collect())
}

/// Decodes the text lines of a `put` into items. `None` if it has no text, or if any line is not in the format that the
/// ImportTable request `import` specifies.
pub fn decoded(put: &Step, import: &Value) -> Option<Step> {
    if !put.sent().iter().any(Value::is_string) {
        return None;
    }
    let format = import.text("InputFormat")?;
    let mut decoded = put.clone();
    let lines = match format {
        "CSV" => return with_csv_decoded(decoded, import.at("/InputFormatOptions/Csv")),
        "ION" => decoded_lines(put.sent(), from_ion)?,
        "DYNAMODB_JSON" => decoded_lines(put.sent(), from_json)?,
        _ => return None,
    };
    // If the step has a format mark, `encoded` writes `é` in JSON as `\u00e9`. Without the mark, `é` is uploaded as it
    // is. The failure may depend on that spelling, so JSON whose original text has such a character gets no mark.
    let mut texts = put.sent().iter().filter_map(Value::as_str);
    let has_unescaped_json = format == "DYNAMODB_JSON" && !texts.all(str::is_ascii);
    if !has_unescaped_json {
        decoded.marks.format = Some(format.to_owned());
    }
    decoded.set_lines(lines);
    Some(decoded)
}

/// Decodes each line of text. The others, such as a [`FLUSH`], stay.
fn decoded_lines(lines: &[Value], decode: impl Fn(&str) -> Option<Value>) -> Option<Vec<Value>> {
    let decoded = lines.iter().map(|line| match line.as_str() {
        Some(text) => decode(text),
        None => Some(line.clone()),
    });
    decoded.collect()
}

/// Like [`decoded`], for CSV. The columns are the `HeaderList` of the import's `options`, or else the first line.
///
/// [`encoded`] always writes commas and a header line, so whoever uses the result has to remove those options from the
/// import.
fn with_csv_decoded(mut put: Step, options: &Value) -> Option<Step> {
    put.marks.format = Some("CSV".to_owned());
    let delimiter = options.text("Delimiter").and_then(|it| it.bytes().next());
    let delimiter = delimiter.unwrap_or(b',');
    let mut rows = put.sent().to_vec();
    let mut columns = Vec::from_iter(options.list("HeaderList").iter().map(as_text));
    if columns.is_empty() {
        let has_header_and_item = rows.len() >= 2;
        if !has_header_and_item {
            return None;
        }
        let header = rows.remove(0);
        // Give up if the header has a brace. It then holds a `${variable}`, or the file is really JSON or Ion.
        let header = header.as_str().filter(|it| !it.contains('{'))?;
        columns = cells(header, delimiter)?;
        put.marks.columns.clone_from(&columns);
    }
    let items = decoded_lines(&rows, |row| from_csv(row, &columns, delimiter))?;
    put.set_lines(items);
    Some(put)
}

fn from_csv(row: &str, columns: &[String], delimiter: u8) -> Option<Value> {
    let cells = cells(row, delimiter)?;
    if cells.len() != columns.len() {
        return None;
    }
    let mut item = json!({});
    for (name, cell) in columns.iter().zip(cells) {
        // An import gives an item no attribute for an empty cell.
        if !cell.is_empty() {
            item.set(name, json!({ "S": cell }));
        }
    }
    Some(json!({ "Item": item }))
}

fn from_ion(line: &str) -> Option<Value> {
    // A line that starts like this is JSON, which is valid Ion too. A case that imports JSON as Ion is about that wrong
    // format, and decoding the line would turn it into proper Ion.
    if line.starts_with("{\"") {
        return None;
    }
    match Format::Ion.read_record(line.as_bytes()).ok()? {
        ExportRecord::Item(item) => Some(json!({ "Item": AnswerItem(item) })),
        ExportRecord::Change(_) => None,
    }
}

fn from_json(line: &str) -> Option<Value> {
    line.parse::<Value>().ok().filter(|it| it.has("Item"))
}

/// The inverse of `decoded`: writes the items of a step as text, in the format that its marks record.
pub fn encoded(step: &Step) -> Step {
    let mut encoded = step.clone();
    let lines = match step.marks.format.as_deref() {
        Some("CSV") => csv_lines(step),
        Some("ION") => encoded_lines(step, |item, _| ion_line(item).into()),
        Some(_dynamodb_json) => encoded_lines(step, |_, line| escape_non_ascii(&line.to_string()).into()),
        // `has_open_end` says that the file's last line has no line feed. These lines need no encoding, but have to be
        // joined below.
        None if step.marks.has_open_end => step.sent().to_vec(),
        None => return encoded,
    };
    match &mut encoded.action {
        // The runner ends each element of `put.lines` with a line feed. A file without a final one can only be given as
        // `put.text`.
        Action::Put(put) if step.marks.has_open_end => {
            put.lines = None;
            put.text = Some(Vec::from_iter(lines.iter().map(as_text)).join("\n"));
        }
        _ => encoded.set_lines(lines),
    }
    encoded
}

/// Encodes each line that has an item. `encode` gets that item, and the whole line.
fn encoded_lines(step: &Step, encode: impl Fn(&Value, &Value) -> Value) -> Vec<Value> {
    let lines = step.sent().iter().map(|line| match line.get("Item") {
        Some(item) => encode(item, line),
        None => line.clone(),
    });
    lines.collect()
}

/// The lines of a CSV file: a header, and a row for each item. The header has the attributes that shrinking has left in
/// the items, in the order of the original header.
fn csv_lines(step: &Step) -> Vec<Value> {
    let attributes = step.sent().iter().flat_map(|line| line.fields("Item"));
    let mut columns = Vec::from_iter(attributes.map(|(name, _)| name.as_str()));
    let original_place = |name: &str| step.marks.columns.iter().position(|it| it == name);
    columns.sort_by_cached_key(|name| (original_place(name), *name));
    columns.dedup();
    let header = csv_row(columns.iter().copied());
    let mut lines = vec![header];
    lines.extend(encoded_lines(step, |item, _| csv_row_of_item(item, &columns)));
    lines
}

/// The row of an item. A cell is empty if its attribute is absent, or has another type than string.
fn csv_row_of_item(item: &Value, columns: &[&str]) -> Value {
    let cells = columns.iter().map(|name| item.get(name)?.text("S"));
    csv_row(cells.map(Option::unwrap_or_default))
}

fn csv_row<'c>(cells: impl Iterator<Item = &'c str>) -> Value {
    let quoted = cells.map(|cell| {
        if cell.contains([',', '"', '\r', '\n']) {
            format!("\"{}\"", cell.replace('"', "\"\""))
        } else {
            cell.to_owned()
        }
    });
    Vec::from_iter(quoted).join(",").into()
}

//! Shows the lines of an imported or exported file that are about a wrong item.
//!
//! `calls` asks an [`S3File`] for the events of its upload or download, and gets one event for each line that is shown,
//! such as `PutObject files/a (gzip, line 3 of 4): k1,b`. The format (DynamoDB JSON, Ion or CSV) and the compression
//! are inferred from the bytes.

use std::io::Read as _;

use lookback_client::Operation;
use lookback_command::counted;
use lookback_files::limits::OBJECT;
use lookback_formats::Format;
use lookback_reporting::failure_report::{Event, plain};
use ruzstd::decoding::StreamingDecoder;
use serde_json::Value;

use super::keys::{bare_text, has_key};
use crate::gzip::decompress;
use crate::json::Json;

/// A file with at most this many lines is shown whole. Of a longer file, at most this many lines with a key are shown.
const FEW_LINES: usize = 3;
/// In a file with more lines than this, only those that contain the text of a key are parsed. That saves time, but
/// misses a key which is written with escapes.
const PARSED_LINES_MAX: usize = 2000;
/// A longer line is shown as its item, which can be summarised.
const LINE_CHARS_MAX: usize = 200;
const CSV_DELIMITERS: [char; 6] = [',', '\t', ':', ';', '|', ' '];
const GZIP_MAGIC: [u8; 2] = [0x1f, 0x8b];
const ZSTD_MAGIC: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];

/// An object in S3.
pub struct S3File {
    /// `bucket/key`.
    pub path: String,
    /// As they are stored, so they may be compressed.
    pub bytes: Vec<u8>,
}

impl std::fmt::Debug for S3File {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(out, "{} ({} bytes)", self.path, self.bytes.len())
    }
}

/// One line of a file, with its line feed.
struct Line<'t> {
    /// Counted from 1.
    number: usize,
    text: &'t str,
}

impl S3File {
    /// The lines of all data files of an export, as if they were one.
    pub fn of_export(lines: &[String]) -> Self {
        let mut bytes = Vec::new();
        for line in lines {
            bytes.extend(line.bytes());
            bytes.push(b'\n');
        }
        Self { path: "the export's data".to_owned(), bytes }
    }

    fn compression(&self) -> Option<&'static str> {
        if self.bytes.starts_with(&GZIP_MAGIC) {
            return Some("gzip");
        }
        self.bytes.starts_with(&ZSTD_MAGIC).then_some("zstd")
    }

    /// The decompressed content. `None` if the file cannot be decompressed.
    fn text(&self) -> Option<String> {
        let mut frames = self.bytes.as_slice();
        if !frames.starts_with(&ZSTD_MAGIC) {
            return Some(String::from_utf8_lossy(&decompress(frames).ok()?.ok()?).into_owned());
        }
        let mut bytes = Vec::new();
        // A zstd file may consist of several frames, and a decoder reads only one.
        while !frames.is_empty() {
            let frame = StreamingDecoder::new(&mut frames).ok()?;
            frame.take((OBJECT.max - bytes.len()) as u64).read_to_end(&mut bytes).ok()?;
        }
        Some(String::from_utf8_lossy(&bytes).into_owned())
    }

    /// An upload of each line that has one of the keys. A short file is shown whole, and a CSV file with its header.
    pub(super) fn uploads_of_keys(&self, at_s: f64, keys: &[Value]) -> Vec<Event> {
        let text = self.text().unwrap_or_default();
        let lines = lines_of(&text);
        let mut shown = lines_with_keys(&lines, keys);
        let Some(first) = shown.first() else {
            return Vec::new();
        };
        // A line that is no record is taken for a row of CSV. Its header is line 1, unless that is shown anyway.
        let needs_header = first.number > 1 && parse_record(first.text).is_none();
        if lines.len() <= FEW_LINES {
            shown = lines.iter().collect();
        } else if needs_header {
            shown.splice(..0, lines.first());
        }
        self.events(at_s, "PutObject".into(), &shown, lines.len())
    }

    /// The upload of a short file with all its lines, or else of a long one with their number.
    pub(super) fn upload(&self, at_s: f64) -> Vec<Event> {
        let Some(text) = self.text() else {
            return vec![self.upload_without_lines(at_s, "bytes that cannot be decompressed")];
        };
        let lines = lines_of(&text);
        match lines.len() {
            0 => vec![self.upload_without_lines(at_s, "empty")],
            1..=FEW_LINES => {
                let all: Vec<&Line<'_>> = lines.iter().collect();
                self.events(at_s, "PutObject".into(), &all, lines.len())
            }
            count => vec![self.upload_without_lines(at_s, &counted(count, "line"))],
        }
    }

    /// The upload of the file, with a remark on its `content` instead of its lines.
    fn upload_without_lines(&self, at_s: f64, content: &str) -> Event {
        let details = format!("{} ({content})", plain::names(&self.path));
        Event::new(at_s, "PutObject", &details)
    }

    /// The lines of an export that have one of the keys, or else a remark that there is none.
    pub(super) fn download(&self, at_s: f64, keys: &[Value]) -> Vec<Event> {
        let text = self.text().unwrap_or_default();
        let lines = lines_of(&text);
        let shown = lines_with_keys(&lines, keys);
        if !shown.is_empty() {
            return self.events(at_s, "GetObject".into(), &shown, lines.len());
        }
        // In a longer file, the search may have missed the key (see `PARSED_LINES_MAX`).
        let is_item_surely_absent = !keys.is_empty() && lines.len() <= PARSED_LINES_MAX;
        let content = match lines.len() {
            0 => "they have no line".to_owned(),
            count if is_item_surely_absent => {
                format!("{}, none for this item", counted(count, "line"))
            }
            count => counted(count, "line"),
        };
        vec![Event::new(at_s, &format!("(the export's files are read: {content})"), "")]
    }

    /// One event for each of `lines`. `line_count` is the number of lines in the whole file.
    fn events(&self, at_s: f64, operation: Operation, lines: &[&Line<'_>], line_count: usize) -> Vec<Event> {
        let mut events = Vec::new();
        for line in lines {
            let mut remarks = Vec::from_iter(self.compression().map(str::to_owned));
            if line_count > 1 {
                remarks.push(format!("line {} of {line_count}", line.number));
            }
            if !line.text.ends_with('\n') {
                remarks.push("without a line feed".to_owned());
            }
            let mut details = plain::names(&self.path);
            if !remarks.is_empty() {
                details += &format!(" ({})", remarks.join(", "));
            }
            events.push(Event::new(at_s, operation.name(), &format!("{details}: {}", printable(line.text))));
        }
        events
    }
}

fn lines_of(text: &str) -> Vec<Line<'_>> {
    let numbered = text.split_inclusive('\n').zip(1..);
    numbered.map(|(text, number)| Line { number, text }).collect()
}

/// Parses a line of DynamoDB JSON or of Ion, and returns it as DynamoDB JSON. `None` for a row of CSV, and for a
/// malformed line.
fn parse_record(line: &str) -> Option<Value> {
    if let Ok(json @ Value::Object(_)) = line.parse::<Value>() {
        return Some(json);
    }
    let record = Format::Ion.read_record(line.trim().as_bytes()).ok()?;
    let mut json = Vec::new();
    Format::DynamoDbJson.write_record(&record, &mut json);
    serde_json::from_slice(&json).ok()
}

/// Whether a line has this text, and not just as a part of a longer word.
fn has_word(line: &str, word: &str) -> bool {
    let is_of_word = |character: char| character.is_alphanumeric() || "/_-".contains(character);
    line.match_indices(word).any(|(start, _)| {
        let before = line.get(..start).unwrap_or_default();
        let after = line.get(start + word.len()..).unwrap_or_default();
        !before.ends_with(is_of_word) && !after.starts_with(is_of_word)
    })
}

/// Whether a row of CSV has a key in the columns of its attributes. `None` if the header does not name those, or if the
/// row has quotes, which may enclose delimiters.
fn has_key_in_columns(header: &str, row: &str, key: &Value) -> Option<bool> {
    let delimiter = header.chars().find(|character| CSV_DELIMITERS.contains(character))?;
    if row.contains('"') {
        return None;
    }
    let cells: Vec<&str> = row.trim_end_matches(['\r', '\n']).split(delimiter).collect();
    let mut has_key = true;
    for (name, value) in key.fields("") {
        let column = header.trim_end().split(delimiter).position(|it| it == name)?;
        has_key &= cells.get(column) == Some(&bare_text(value));
    }
    Some(has_key)
}

/// The first few lines that have one of the keys.
fn lines_with_keys<'l, 't>(lines: &'l [Line<'t>], keys: &[Value]) -> Vec<&'l Line<'t>> {
    let header = lines.first().map_or("", |line| line.text);
    let is_about = |line: &str, key: &Value| {
        let has_text = key.fields("").all(|(_, value)| has_word(line, bare_text(value)));
        if !has_text && lines.len() > PARSED_LINES_MAX {
            return false;
        }
        match parse_record(line) {
            Some(record) => has_key(&record, key),
            // CSV or a malformed line. If its columns cannot be told apart, the text of the key is evidence enough.
            None => has_text && has_key_in_columns(header, line, key).unwrap_or(true),
        }
    };
    let found = lines.iter().filter(|line| keys.iter().any(|key| is_about(line.text, key)));
    found.take(FEW_LINES).collect()
}

/// A line as a failure report shows it: as it is written, with its invisible characters as escapes. A long line is
/// summarised or cut.
fn printable(line: &str) -> String {
    let line = line.strip_suffix('\n').unwrap_or(line);
    if line.is_empty() {
        return "(an empty line)".to_owned();
    }
    if line.chars().count() > LINE_CHARS_MAX {
        return match parse_record(line) {
            Some(record) => plain::value(&record),
            None => plain::cut(line, LINE_CHARS_MAX),
        };
    }
    let mut escaped = String::new();
    for character in line.chars() {
        let is_byte_order_mark = character == '\u{feff}';
        if character.is_control() || is_byte_order_mark {
            escaped.extend(character.escape_default());
        } else {
            escaped.push(character);
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use flate2::write::GzEncoder;
    use ruzstd::encoding::{CompressionLevel, compress_to_vec};
    use serde_json::json;

    use super::*;

    fn gzip(text: &str) -> Vec<u8> {
        let mut encoder = GzEncoder::new(Vec::new(), flate2::Compression::fast());
        encoder.write_all(text.as_bytes()).unwrap();
        encoder.finish().unwrap()
    }

    fn uploads(bytes: Vec<u8>) -> Vec<String> {
        let path = "files/a".to_owned();
        let file = S3File { path, bytes };
        let events = file.uploads_of_keys(0.0, &[json!({ "pk": { "S": "k1" } })]);
        events.into_iter().map(|event| event.details).collect()
    }

    #[test]
    fn the_line_of_a_key_is_found_in_every_format() {
        let lines = |line: fn(&str) -> String| ["k10", "k11", "k12", "k1"].map(line).join("\n");
        let json = lines(|key| format!(r#"{{"Item":{{"pk":{{"S":"{key}"}},"v":{{"S":"k1"}}}}}}"#));
        assert_eq!(
            uploads(gzip(&json)),
            [r#"files/a (gzip, line 4 of 4, without a line feed): {"Item":{"pk":{"S":"k1"},"v":{"S":"k1"}}}"#]
        );
        let ion = lines(|key| format!(r#"$ion_1_0 {{Item:{{pk:"{key}",v:"k1"}}}}"#)) + "\n";
        assert_eq!(
            uploads(compress_to_vec(ion.as_bytes(), CompressionLevel::Fastest)),
            [r#"files/a (zstd, line 4 of 4): $ion_1_0 {Item:{pk:"k1",v:"k1"}}"#]
        );
        assert_eq!(
            uploads("pk,v\r\nk10,k1\r\nk1,b\r\nk2,c\r\n".into()),
            [r"files/a (line 1 of 4): pk,v\r", r"files/a (line 3 of 4): k1,b\r"]
        );
    }
}

//! Explains why an object cannot be imported. DynamoDB's own error names only the symptom, such as a missing key
//! attribute.

use std::io::{BufRead, Read};

use super::{Compression, ImportSource, SourceFormat};

/// How much of an object's text is examined.
const SAMPLE_BYTES: u64 = 16 * 1024;

/// The values of `Delimiter` (VALIDATION-023), the likeliest first.
const DELIMITERS: [char; 6] = [',', ';', '\t', '|', ':', ' '];

impl ImportSource {
    /// The likely mistake, and what to do about it, if the beginning of the object shows one.
    pub fn likely_cause(&self, mut object: impl BufRead + Send) -> Option<String> {
        if let Some(cause) = compression_cause(self.compression, object.fill_buf().ok()?) {
            return Some(cause);
        }
        let mut sample = Vec::new();
        let input = self.compression.decompressed(object).ok()?;
        input.take(SAMPLE_BYTES).read_to_end(&mut sample).ok()?;
        if matches!(sample[..], [0xff, 0xfe, ..] | [0xfe, 0xff, ..] | [_, 0, _, 0, ..]) {
            return Some("the object is in UTF-16: save it as UTF-8".to_owned());
        }
        let text = String::from_utf8_lossy(&sample);
        let text = text.trim_start_matches('\u{feff}');
        self.keys.iter().find_map(|key| match &self.format {
            SourceFormat::Csv(csv) => match &csv.header {
                Some(names) => header_list_cause(key, names, text, csv.delimiter.into()),
                None => header_line_cause(key, text, csv.delimiter.into()),
            },
            SourceFormat::DynamoDbJson | SourceFormat::Ion => {
                let words = text.split(['{', '}', ',', ':']).map(|it| it.trim().trim_matches(['"', '\'']));
                misspelling(key, words)
            }
        })
    }
}

/// The advice for an object whose first bytes show another compression than the `declared` one.
fn compression_cause(declared: Compression, start: &[u8]) -> Option<String> {
    let name = match start {
        [0x1f, 0x8b, ..] => "GZIP",
        [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => "ZSTD",
        [b'P', b'K', 3, 4, ..] | [0xfd, b'7', b'z', b'X', b'Z', ..] | [b'B', b'Z', b'h', _, b'1', b'A', b'Y', ..] => {
            let advice = "the object is a ZIP, XZ or bzip2 file: unpack it, or use GZIP or ZSTD";
            return Some(advice.to_owned());
        }
        [_, _, _, _, ..] => "NONE",
        _ => return None,
    };
    (Compression::from_name(name) != Some(declared))
        .then(|| format!("the object's compression is {name}: set InputCompressionType to it"))
}

fn header_line_cause(key: &str, text: &str, delimiter: char) -> Option<String> {
    let lines = text.lines().flat_map(|line| line.split('\r')).zip(1..);
    let lines = lines.filter(|(line, _)| !line.trim().is_empty());
    let (header, header_number) = lines.clone().next()?;
    if cells(header, delimiter).any(|name| name == key) {
        return None;
    }
    // A title may mention the key among its words, so every line is tried with one delimiter before the next.
    let found = [delimiter].into_iter().chain(DELIMITERS).find_map(|used| {
        let mut lines = lines.clone();
        let found = lines.find(|(line, _)| cells(line, used).any(|name| resembles(name, key)));
        found.filter(|(line, _)| used != ' ' || !line.contains(delimiter)).map(|line| (line, used))
    });
    let Some(((line, number), used)) = found else {
        return Some(format!(
            "the first line has no column {key:?}: add a header line with it, or name the columns in HeaderList"
        ));
    };
    let title = format!("the header is on line {number}: remove the lines above it");
    let causes = [
        (number > header_number).then_some(title),
        (used != delimiter).then(|| other_delimiter(used)),
        misspelling(key, cells(line, used)),
    ];
    Some(causes.into_iter().flatten().collect::<Vec<_>>().join("; "))
}

fn header_list_cause(key: &str, names: &[String], text: &str, delimiter: char) -> Option<String> {
    if !names.iter().any(|name| name == key) {
        let absent = || format!("HeaderList has no column {key:?}: add it");
        return Some(misspelling(key, names.iter().map(String::as_str)).unwrap_or_else(absent));
    }
    let first_line = text.lines().next()?;
    let mut candidates = [delimiter].into_iter().chain(DELIMITERS);
    let used = candidates.find(|used| cells(first_line, *used).count() == names.len())?;
    (!first_line.contains(delimiter) && used != delimiter).then(|| other_delimiter(used))
}

/// The cells of a line, roughly: a delimiter in quotes splits too.
fn cells(line: &str, delimiter: char) -> impl Iterator<Item = &str> + Clone {
    line.split(delimiter).map(|cell| cell.trim_matches('"'))
}

fn resembles(name: &str, key: &str) -> bool {
    name.trim().trim_matches('"').to_lowercase() == key.to_lowercase()
}

/// The advice for `names` that have the key only in another case or with blanks around it.
fn misspelling<'n>(key: &str, mut names: impl Iterator<Item = &'n str> + Clone) -> Option<String> {
    let name = names.clone().find(|name| resembles(name, key))?;
    let text = format!("the key is {key:?}, not {name:?}: names must match exactly, so rename one of them");
    names.all(|name| name != key).then_some(text)
}

fn other_delimiter(used: char) -> String {
    let used = used.to_string();
    format!("the columns are separated by {used:?}: set InputFormatOptions.Csv.Delimiter to it")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_compression_than_the_declared_one_is_named() {
        for (declared, start, expected) in [
            (Compression::None, &b"\x1f\x8b\x08\0"[..], Some("is GZIP")),
            (Compression::Gzip, b"\x28\xb5\x2f\xfd", Some("is ZSTD")),
            (Compression::Zstd, b"{\"Item\"", Some("is NONE")),
            (Compression::None, b"PK\x03\x04", Some("unpack it")),
            (Compression::Gzip, b"\x1f\x8b\x08\0", None),
            (Compression::None, b"PK,SK\n", None),
        ] {
            match (compression_cause(declared, start), expected) {
                (Some(cause), Some(expected)) => assert!(cause.contains(expected), "{cause}"),
                (cause, expected) => assert_eq!(cause.as_deref(), expected),
            }
        }
    }
}

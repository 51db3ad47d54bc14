//! Parses the lines of an export's data files.

use lookback_findings::json::Json;
use lookback_formats::Format;
use serde_json::{Value, json};

use super::export::ExportCheck;

/// The parsed lines of the data files.
#[derive(Default)]
pub struct ExportContent {
    /// For generated data, lines are streamed into this check instead of being collected.
    pub check: Option<ExportCheck>,
    /// The format that the export was asked for. If it is unknown, the name of each file decides.
    pub format: Option<Format>,
    /// Whether the export has written JSON instead of Ion. Its items are still compared.
    pub has_other_format: bool,
    pub items: Vec<Value>,
    pub records: Vec<Value>,
    pub lines: Vec<String>,
}

/// Parses a line of a data file into `content`.
pub fn parse_line(key: &str, line: &str, content: &mut ExportContent) -> Result<(), String> {
    let by_name = key.ends_with(".ion.gz").then_some(Format::Ion);
    let mut format = content.format.or(by_name).unwrap_or(Format::DynamoDbJson);
    // JSON is valid Ion too, but would come out as other items.
    if format == Format::Ion && line.starts_with("{\"") && line.parse::<Value>().is_ok() {
        (format, content.has_other_format) = (Format::DynamoDbJson, true);
    }
    if let Some(check) = &mut content.check {
        return check.add(format, line);
    }
    let text = line.strip_suffix('\n').ok_or("the line has no line feed at its end")?;
    content.lines.push(text.to_owned());
    let mut json = Vec::new();
    match format {
        Format::Ion => Format::DynamoDbJson.write_record(&format.read_record(text.as_bytes())?, &mut json),
        Format::DynamoDbJson => json.extend_from_slice(text.as_bytes()),
    }
    let record: Value = serde_json::from_slice(&json).map_err(|error| error.to_string())?;
    if let Some(item) = record.get("Item") {
        content.items.push(item.clone());
        return Ok(());
    }
    let keys = record.get("Keys").ok_or("neither Item nor Keys")?;
    let timestamp = record.text("/Metadata/WriteTimestampMicros/N");
    let at_us = timestamp.and_then(|it| it.parse::<i64>().ok());
    let mut change = json!({ "keys": keys, "at_us": at_us, "at_s": at_us.map(|it| it as f64 / 1e6) });
    for (name, field) in [("old", "OldImage"), ("new", "NewImage")] {
        if let Some(image) = record.get(field) {
            change.set(name, image.clone());
        }
    }
    content.records.push(change);
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn parse(key: &str, line: &str) -> Result<ExportContent, String> {
        let mut content = ExportContent::default();
        parse_line(key, line, &mut content).map(|()| content)
    }

    #[test]
    fn json_and_ion_lines_parse_to_the_same_item() {
        let json = parse("x.json.gz", "{\"Item\":{\"pk\":{\"S\":\"a\"},\"n\":{\"N\":\"2.5\"}}}\n").unwrap();
        let ion = parse("x.ion.gz", "$ion_1_0 {Item:{pk:\"a\",n:2.5}}\n").unwrap();
        assert_eq!(json.items, [json!({ "pk": { "S": "a" }, "n": { "N": "2.5" } })]);
        assert!(lookback_case_format::pattern::item::differs(&json.items[0], &ion.items[0]).is_none());
    }

    #[test]
    fn an_incremental_record_parses_to_its_keys_images_and_timestamp() {
        let line = "{\"Metadata\":{\"WriteTimestampMicros\":{\"N\":\"1700000000123456\"}},\"Keys\":{\"pk\":{\"S\":\"a\"}},\"NewImage\":{\"pk\":{\"S\":\"a\"}}}\n";
        let content = parse("x.json.gz", line).unwrap();
        let image = json!({ "pk": { "S": "a" } });
        let expected =
            json!({ "keys": image, "new": image, "at_us": 1_700_000_000_123_456_i64, "at_s": 1_700_000_000.123456 });
        assert_eq!(content.records, [expected]);
    }

    #[test]
    fn malformed_lines_are_reported() {
        for (line, expected) in
            [("{\"Item\":{}}", "no line feed"), ("{}\n", "neither Item nor Keys"), ("x\n", "expected value")]
        {
            let why = parse("x.json.gz", line).err().unwrap();
            assert!(why.contains(expected), "{line}: {why}");
        }
    }
}

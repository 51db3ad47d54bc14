//! Parses the lines of an export's data files.

use lookback_formats::Format;
use lookback_protocol::export::ExportRecord;
use lookback_protocol::value::Item;
use serde_json::{Map, Value, json};

use super::export::ExportCheck;

/// The parsed lines of the data files.
#[derive(Default)]
pub struct ExportContent {
    /// For generated data, lines are streamed into this check instead of being collected.
    pub check: Option<ExportCheck>,
    /// The format that the export was asked for. Without it, the names of the files say.
    pub format: Option<Format>,
    /// Whether it has written JSON instead of Ion. Its items are compared all the same.
    pub has_other_format: bool,
    pub items: Vec<Value>,
    pub records: Vec<Value>,
    pub lines: Vec<String>,
}

/// Parses a line of a data file into `content`.
pub fn parse_line(key: &str, line: &str, content: &mut ExportContent) -> Result<(), String> {
    let mut is_ion = content
        .format
        .map_or(key.ends_with(".ion.gz"), |it| it == Format::Ion);
    // JSON is valid Ion too, but would come out as other items.
    if is_ion && line.starts_with("{\"") && line.parse::<Value>().is_ok() {
        (is_ion, content.has_other_format) = (false, true);
    }
    if let Some(check) = &mut content.check {
        return check.add(
            if is_ion {
                Format::Ion
            } else {
                Format::DynamoDbJson
            },
            line,
        );
    }
    let text = line
        .strip_suffix('\n')
        .ok_or("the line has no line feed at its end")?;
    content.lines.push(text.to_owned());
    let record = if is_ion {
        ion_to_json(Format::Ion.read_record(text.as_bytes())?)
    } else {
        serde_json::from_str::<Value>(text).map_err(|error| error.to_string())?
    };
    if let Some(item) = record.get("Item") {
        content.items.push(item.clone());
        return Ok(());
    }
    let keys = record.get("Keys").ok_or("neither Item nor Keys")?;
    let timestamp_us = record.pointer("/Metadata/WriteTimestampMicros/N");
    let timestamp_us = timestamp_us
        .and_then(Value::as_str)
        .and_then(|text| text.parse::<i64>().ok());
    let mut change = Map::new();
    change.insert("keys".to_owned(), keys.clone());
    change.insert("at_us".to_owned(), json!(timestamp_us));
    change.insert(
        "at_s".to_owned(),
        json!(timestamp_us.map(|timestamp_us| timestamp_us as f64 / 1e6)),
    );
    for (name, member) in [("old", "OldImage"), ("new", "NewImage")] {
        if let Some(image) = record.get(member) {
            change.insert(name.to_owned(), image.clone());
        }
    }
    content.records.push(Value::Object(change));
    Ok(())
}

/// Converts an Ion record to DynamoDB JSON.
fn ion_to_json(record: ExportRecord) -> Value {
    let to_wire_json = |item: &Item| {
        let mut text = Vec::new();
        lookback_protocol::wire::write_item(item, &mut text);
        serde_json::from_slice::<Value>(&text).unwrap_or_default()
    };
    match record {
        ExportRecord::Item(item) => json!({ "Item": to_wire_json(&item) }),
        ExportRecord::Change(change) => {
            let timestamp_us = change.write_timestamp_us.to_string();
            let mut record = json!({ "Metadata": { "WriteTimestampMicros": { "N": timestamp_us } }, "Keys": to_wire_json(&change.keys) });
            let images = [
                ("OldImage", &change.old_image),
                ("NewImage", &change.new_image),
            ];
            if let Value::Object(members) = &mut record {
                for (name, image) in images {
                    members.extend(
                        image
                            .as_ref()
                            .map(|image| (name.to_owned(), to_wire_json(image))),
                    );
                }
            }
            record
        }
    }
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
        let json = parse(
            "x.json.gz",
            "{\"Item\":{\"pk\":{\"S\":\"a\"},\"n\":{\"N\":\"2.5\"}}}\n",
        )
        .unwrap();
        let ion = parse("x.ion.gz", "$ion_1_0 {Item:{pk:\"a\",n:2.5}}\n").unwrap();
        assert_eq!(
            json.items,
            [json!({ "pk": { "S": "a" }, "n": { "N": "2.5" } })]
        );
        assert!(crate::pattern::item::differs(&json.items[0], &ion.items[0]).is_none());
    }

    #[test]
    fn an_incremental_record_parses_to_its_keys_images_and_timestamp() {
        let line = "{\"Metadata\":{\"WriteTimestampMicros\":{\"N\":\"1700000000123456\"}},\"Keys\":{\"pk\":{\"S\":\"a\"}},\"NewImage\":{\"pk\":{\"S\":\"a\"}}}\n";
        let content = parse("x.json.gz", line).unwrap();
        let image = json!({ "pk": { "S": "a" } });
        let expected = json!({ "keys": image, "new": image, "at_us": 1_700_000_000_123_456_i64, "at_s": 1_700_000_000.123456 });
        assert_eq!(content.records, [expected]);
    }

    #[test]
    fn malformed_lines_are_reported() {
        for (line, expected) in [
            ("{\"Item\":{}}", "no line feed"),
            ("{}\n", "neither Item nor Keys"),
            ("x\n", "expected value"),
        ] {
            let why = parse("x.json.gz", line).err().unwrap();
            assert!(why.contains(expected), "{line}: {why}");
        }
    }
}

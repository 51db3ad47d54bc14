//! Damaged export files produce errors with a location.

use std::io::Write as _;

use flate2::Compression;
use flate2::write::GzEncoder;
use lookback_formats::manifest::{FileEntry, Summary};
use lookback_formats::{Format, RecordReader};

fn zipped(text: &str) -> Vec<u8> {
    let mut gzip = GzEncoder::new(Vec::new(), Compression::default());
    gzip.write_all(text.as_bytes()).unwrap();
    gzip.finish().unwrap()
}

/// The number of records before the first error of a data file, and that error's message.
fn first_error(bytes: &[u8], format: Format) -> (usize, String) {
    let mut records = 0;
    for record in RecordReader::new(bytes, format) {
        match record {
            Ok(_) => records += 1,
            Err(error) => return (records, error.to_string()),
        }
    }
    panic!("no error after {records} records");
}

const VALID_LINE: &str = "{\"Item\":{\"pk\":{\"S\":\"a\"}}}\n";

#[test]
fn a_bad_json_line_is_reported_with_its_number() {
    for (bad, expected_text) in [
        ("", "no JSON object"),
        ("{", "does not end on its line"),
        ("{}", "expected either only Item"),
        ("{\"Item\":{\"pk\":{\"N\":\"x\"}}}", "numeric"),
        ("{\"Item\":{\"pk\":{}}}", "Supplied AttributeValue is empty"),
        ("{\"Thing\":{}}", "unknown field"),
        ("{\"Keys\":{},\"Item\":{}}", "expected either only Item"),
        ("{\"Metadata\":{},\"Keys\":{\"pk\":{\"S\":\"a\"}}}", "no numeric WriteTimestampMicros"),
    ] {
        let file = zipped(&format!("{VALID_LINE}{bad}\n{VALID_LINE}"));
        let (valid_records, error) = first_error(&file, Format::DynamoDbJson);
        assert_eq!(valid_records, 1);
        assert!(error.starts_with("line 2: "), "{error}");
        assert!(error.contains(expected_text), "{error}");
    }
}

#[test]
fn a_bad_ion_line_is_reported_with_its_number() {
    for bad in [
        "{",
        "5",
        "$ion_1_0 {Item:5}",
        "$ion_1_0 {Item:{pk:{{AA==}},pk:{{AA==}}}}",
        "$ion_1_0 {Item:{pk:2e0}}",
        "$ion_1_0 {Item:{pk:$other::[1.]}}",
        "$ion_1_0 {Item:{pk:$dynamodb_SS::[1.]}}",
        "$ion_1_0 {Record:{Keys:{}}}",
        "$ion_1_0 {Item:{},Record:{}}",
    ] {
        let file = zipped(&format!("$ion_1_0 {{Item:{{pk:\"a\"}}}}\n{bad}\n"));
        let (valid_records, error) = first_error(&file, Format::Ion);
        assert_eq!(valid_records, 1, "{bad}");
        assert!(error.starts_with("line 2: "), "{error}");
    }
}

#[test]
fn a_missing_final_line_feed_is_an_error() {
    let file = zipped(VALID_LINE.trim_end());
    let (_, error) = first_error(&file, Format::DynamoDbJson);
    assert_eq!(error, "line 1: the last line has no line feed at its end");
}

#[test]
fn a_truncated_data_file_is_a_read_error() {
    let file = zipped(&VALID_LINE.repeat(100));
    for length in [0, 5, file.len() / 2, file.len() - 1] {
        let (_, error) = first_error(&file[..length], Format::DynamoDbJson);
        assert!(error.starts_with("cannot be read: "), "{error}");
    }
}

#[test]
fn reading_stops_after_the_first_error() {
    let file = zipped(&format!("{VALID_LINE}x\n{VALID_LINE}"));
    let results: Vec<_> = RecordReader::new(&*file, Format::DynamoDbJson).collect();
    assert_eq!(results.len(), 2);
}

#[test]
fn a_bad_manifest_entry_is_reported_with_its_line() {
    let good = "{\"itemCount\":0,\"md5Checksum\":\"m\",\"etag\":\"e\",\"dataFileS3Key\":\"k\"}\n";
    for bad in ["\n", "{}\n", "x\n", "{\"itemCount\":-1}\n", "{}"] {
        let error = FileEntry::read_all(format!("{good}{bad}").as_bytes()).unwrap_err();
        assert!(error.to_string().starts_with("line 2: "), "{error}");
    }
}

#[test]
fn a_bad_summary_says_what_is_missing() {
    let error = Summary::read(b"{\"version\":\"2020-06-30\"}").unwrap_err();
    assert!(error.to_string().contains("missing field `exportArn`"), "{error}");
}

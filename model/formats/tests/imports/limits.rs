//! The parser's limits bound its memory without rejecting any valid item.

use std::io::{self, BufReader, Read as _};

use lookback_formats::import::ImportSource;
use lookback_protocol::value::item_size_bytes;
use serde_json::json;

use crate::source::{read, read_from};

#[test]
fn an_oversized_item_is_rejected_and_earlier_items_are_kept() {
    for (format, start, filler) in [
        ("DYNAMODB_JSON", "{\"Item\":{}}\n{\"Item\":{\"pk\":{\"S\":\"", b'x'),
        ("ION", "{Item:{}}\n{Item:", b'\n'),
        ("CSV", "pk\na\n", b','),
        ("CSV", "pk\na\n\"", b'\n'),
    ] {
        let object = BufReader::new(start.as_bytes().chain(io::repeat(filler).take(1 << 26)));
        let parsed = read_from(json!({"InputFormat": format}), object);
        assert_eq!(parsed.accepted_and_rejected(), (1, 1), "{format}");
        assert!(parsed.errors[0].contains("longer than"), "{:?}", parsed.errors);
        // Of the 64 MiB, little more than the 32 MiB limit for one value was read.
        assert!(parsed.bytes < 33 << 20, "{format}");
    }
}

#[test]
fn too_many_elements_are_rejected_before_they_are_parsed() {
    let object = format!("{{Item:{{v:[{}]}}}}", "{},".repeat(600_000));
    let errors = read(json!({"InputFormat": "ION"}), object.as_bytes()).errors;
    assert!(errors[0].contains("elements"), "{errors:?}");
}

#[test]
fn valid_items_with_the_longest_encodings_are_accepted() {
    // Each item is just below the size limit of 409,600 bytes, and its text is much longer.
    let list = |element: &str, count| vec![element; count].join(", ");
    let json = |value: String| format!(r#"{{"Item": {{"v": {{{value}}}}}}}"#);
    let longest_number = format!(r#"{{"N": "0.{}1"}}"#, "0".repeat(129));
    for (format, object) in [
        ("DYNAMODB_JSON", json(format!(r#""S": "{}""#, "\\u0001".repeat(409_500)))),
        ("DYNAMODB_JSON", json(format!(r#""L": [{}]"#, list(r#"{"S": ""}"#, 409_500)))),
        ("DYNAMODB_JSON", json(format!(r#""L": [{}]"#, list(&longest_number, 136_500)))),
        ("ION", format!("{{Item:{{v:[{}]}}}}", list("{{}}", 409_500))),
        ("CSV", format!("v\n\"{}\"", "\"\"".repeat(409_500))),
    ] {
        let import = serde_json::from_value(json!({"InputFormat": format})).unwrap();
        let mut items = ImportSource::of(&import).unwrap().read(object.as_bytes());
        let size_bytes = item_size_bytes(&items.next().unwrap().unwrap());
        assert!((409_500..=409_600).contains(&size_bytes), "{format}: {size_bytes}");
    }
}

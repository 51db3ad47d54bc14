//! Fuzzes import sources. The input is an `ImportTableDescription` on the first line, then the S3 object.

use std::io::{BufRead, BufReader};

use lookback_formats::import::ImportSource;
use lookback_protocol::wire::import::ImportTableDescription;
use lookback_protocol::wire::{WireItem, item_from_wire, write_item};

pub fn check(input: &[u8]) {
    let end = input.iter().position(|byte| *byte == b'\n');
    let (description, object) = input.split_at(end.unwrap_or(input.len()));
    let Ok(import) = serde_json::from_slice::<ImportTableDescription>(description) else {
        return;
    };
    let Ok(source) = ImportSource::of(&import) else {
        return;
    };
    let object = object.get(1..).unwrap_or_default();
    let (whole, bytes) = read(&source, object);
    let is_decompression_error = |message: &String| message.contains("cannot be read: ");
    if whole.last().is_some_and(is_decompression_error) {
        // The output before a decompression error depends on the buffer size.
        return;
    }
    let (chunked, chunked_bytes) = read(&source, BufReader::with_capacity(3, object));
    assert_eq!(chunked, whole);
    // After an early error, the byte count depends on the buffer size too.
    let ends_with_error = whole.last().is_some_and(|last| !last.starts_with('{'));
    assert!(ends_with_error || chunked_bytes == bytes);
}

/// Returns each item or error as text, and the number of bytes read.
fn read(source: &ImportSource, object: impl BufRead + Send) -> (Vec<String>, u64) {
    let mut items = source.read(object);
    let mut outputs = Vec::new();
    loop {
        let bytes_before = items.bytes();
        let Some(item) = items.next() else {
            break;
        };
        assert!(items.bytes() >= bytes_before);
        outputs.push(match item {
            Ok(item) => {
                let mut written = Vec::new();
                write_item(&item, &mut written);
                let wire: WireItem = serde_json::from_slice(&written).unwrap();
                assert_eq!(item_from_wire(wire), Ok(item));
                String::from_utf8(written).unwrap()
            }
            Err(error) => error.to_string(),
        });
    }
    (outputs, items.bytes())
}

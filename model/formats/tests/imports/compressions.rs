//! Compressed sources (IMPORT-015, -021, -025..027).

use ruzstd::encoding::{CompressionLevel, compress_to_vec};
use serde_json::{Value, json};

use crate::source::{gzip, json_lines, read};

/// The member of an import description that selects this compression.
fn compression_option(kind: &str) -> Value {
    json!({"InputCompressionType": kind})
}

#[test]
fn every_compression_gives_the_same_item_and_byte_counts() {
    let text = json_lines(1_000);
    let zstd = compress_to_vec(text.as_bytes(), CompressionLevel::Fastest);
    for (kind, object) in [("NONE", text.clone().into_bytes()), ("GZIP", gzip(&text)), ("ZSTD", zstd)] {
        let parsed = read(compression_option(kind), &object);
        assert_eq!(parsed.accepted_and_rejected(), (1_000, 0), "{kind}");
        // The byte count is that of the uncompressed text, line feeds included.
        assert_eq!(parsed.bytes, text.len() as u64, "{kind}");
    }
}

#[test]
fn concatenated_gzip_members_and_zstd_frames_are_read() {
    let text = json_lines(10);
    let twice = [gzip(&text), gzip(&text)].concat();
    assert_eq!(read(compression_option("GZIP"), &twice).accepted_and_rejected(), (20, 0));
    let zstd = compress_to_vec(text.as_bytes(), CompressionLevel::Fastest);
    // A skippable frame, which pzstd writes before each data frame.
    let skippable_frame = [&b"\x50\x2a\x4d\x18\x04\0\0\0"[..], b"abcd"].concat();
    let twice = [&*skippable_frame, &zstd, &skippable_frame, &zstd].concat();
    assert_eq!(read(compression_option("ZSTD"), &twice).accepted_and_rejected(), (20, 0));
    let truncated = [&*zstd, &skippable_frame[..10]].concat();
    assert_eq!(read(compression_option("ZSTD"), &truncated).accepted_and_rejected(), (10, 1));
}

#[test]
fn an_empty_object_is_valid_with_every_compression() {
    for kind in ["NONE", "GZIP", "ZSTD"] {
        assert_eq!(read(compression_option(kind), b"").accepted_and_rejected(), (0, 0), "{kind}");
    }
}

/// IMPORT-026, -028.
#[test]
fn a_wrongly_declared_compression_gives_one_error_and_no_items() {
    let text = json_lines(10);
    for (kind, object) in [
        ("GZIP", text.clone().into_bytes()),
        ("ZSTD", text.clone().into_bytes()),
        ("NONE", gzip(&text)),
        ("ZSTD", gzip(&text)),
    ] {
        assert_eq!(read(compression_option(kind), &object).accepted_and_rejected(), (0, 1), "{kind}");
    }
}

#[test]
fn a_truncated_object_yields_its_items_and_one_error() {
    let object = gzip(&json_lines(10_000));
    let (items, errors) = read(compression_option("GZIP"), &object[..object.len() / 2]).accepted_and_rejected();
    assert!(items > 0 && items < 10_000, "{items}");
    assert_eq!(errors, 1);
}

#[test]
fn a_frame_with_a_wrong_checksum_is_an_error() {
    let mut object = compress_to_vec(json_lines(1).as_bytes(), CompressionLevel::Uncompressed);
    let key_offset = object.windows(2).position(|bytes| bytes == b"k0").unwrap();
    object[key_offset] = b'x';
    let errors = read(compression_option("ZSTD"), &object).errors;
    assert!(errors[0].contains("checksum"), "{errors:?}");
}

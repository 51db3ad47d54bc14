//! Exports whose manifests are not DynamoDB's are reported, and their items are still compared.

use std::fs;
use std::path::Path;

use lookback_formats::Format;
use serde_json::Value;
use tempfile::tempdir;

use super::fixtures::{full_export, table_of_size};
use crate::program::lookback;

/// Compares an export of three items, after `spoil` has changed its folder, with one of two. Returns the output.
fn compare_spoilt(spoil: impl Fn(&Path)) -> String {
    let bucket = tempdir().unwrap();
    let [spoilt, other] = [(1, 3), (2, 2)]
        .map(|(id, size)| full_export(bucket.path(), id, Format::DynamoDbJson, 0, &table_of_size(size)));
    for checksum in ["manifest-summary.md5", "manifest-files.md5"] {
        fs::remove_file(spoilt.join(checksum)).unwrap();
    }
    spoil(&spoilt);
    let [spoilt, other] = [&spoilt, &other].map(|it| it.to_str().unwrap());
    let output = lookback(&["verify-export", spoilt, "--against", other, "--key", "pk"]);
    assert_eq!(output.status, Some(1), "{}{}", output.out, output.err);
    assert!(output.out.contains("key 2"), "{}", output.out);
    output.out
}

#[test]
fn the_items_are_compared_although_the_summary_has_no_time() {
    let text = compare_spoilt(|folder| {
        let path = folder.join("manifest-summary.json");
        let mut summary: Value = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
        summary.as_object_mut().unwrap().remove("exportTime");
        fs::write(path, summary.to_string()).unwrap();
    });
    assert!(text.contains("exportTime"), "{text}");
}

#[test]
fn a_list_of_files_that_is_no_json_keeps_its_line_feed() {
    let text = compare_spoilt(|folder| {
        fs::write(folder.join("manifest-files.json"), "data/a.json.gz\n").unwrap();
    });
    assert!(text.contains("manifest-files.json") && !text.contains("no line feed"), "{text}");
}

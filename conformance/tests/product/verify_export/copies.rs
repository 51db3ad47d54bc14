//! `verify-export` on downloaded or reformatted copies of an export: a harmless change only gets a note in the report,
//! and real damage is still found.

use std::fs;
use std::path::Path;

use flate2::read::GzDecoder;
use lookback_formats::Format;
use serde_json::Value;
use tempfile::tempdir;

use super::fixtures::{full_export, incremental_export, objects, table_of_size};
use crate::program::lookback;

/// Verifies the export in `folder`, and asserts the exit status and a part of the output.
#[track_caller]
fn assert_verify_output(folder: &Path, status: i32, text: &str) {
    let output = lookback(&["verify-export", folder.to_str().unwrap()]);
    assert_eq!(output.status, Some(status), "{}{}", output.out, output.err);
    assert!(output.out.contains(text), "{}", output.out);
    assert_eq!(output.out.contains("NOT SOUND"), status == 1);
}

#[test]
fn reformatted_manifests_pass_unless_their_content_changed() {
    for name in ["manifest-summary.json", "manifest-files.json"] {
        let bucket = tempdir().unwrap();
        let path = full_export(bucket.path(), 1, Format::Ion, 24, &table_of_size(9)).join(name);
        let text = fs::read_to_string(&path).unwrap();
        let pretty = |line: &str| format!("{:#}\n", line.parse::<Value>().unwrap());
        for (expected_note, changed) in [
            ("CRLF", text.trim().replace('\n', "\r\n") + "\r\n"),
            ("final newline", format!("{text}\n")),
            ("byte-order mark", format!("\u{feff}{text}")),
            ("indentation", text.lines().map(pretty).collect()),
        ] {
            fs::write(&path, &changed).unwrap();
            assert_verify_output(bucket.path(), 0, expected_note);
            fs::write(&path, changed.replace("nightly", "night ly")).unwrap();
            assert_verify_output(bucket.path(), 1, "checksum");
        }
    }
}

#[test]
fn a_flattened_download_passes_unless_a_data_file_is_missing() {
    let buckets = [tempdir().unwrap(), tempdir().unwrap()];
    full_export(buckets[0].path(), 1, Format::Ion, 24, &table_of_size(9));
    incremental_export(buckets[1].path(), 1, "NEW_IMAGE", (0, 24), (&table_of_size(1), &table_of_size(9)));
    for bucket in buckets {
        let flat = tempdir().unwrap();
        let has_extension = |path: &Path, extension: &str| path.extension().is_some_and(|it| it == extension);
        for path in objects(bucket.path()).iter().filter(|path| !has_extension(path, "md5")) {
            fs::copy(path, flat.path().join(path.file_name().unwrap())).unwrap();
        }
        fs::write(flat.path().join("README.md"), "Monday").unwrap();
        assert_verify_output(flat.path(), 0, "manifest-files.md5 is missing");
        let data = objects(flat.path()).into_iter().find(|path| has_extension(path, "gz"));
        fs::remove_file(data.unwrap()).unwrap();
        assert_verify_output(flat.path(), 1, "manifest-files.json lists it");
    }
}

#[test]
fn decompressed_data_files_are_inconclusive_unless_damaged() {
    for (format, extension) in [(Format::Ion, ""), (Format::DynamoDbJson, ""), (Format::DynamoDbJson, "gz")] {
        let bucket = tempdir().unwrap();
        let data = full_export(bucket.path(), 1, format, 24, &table_of_size(2)).join("data");
        for path in objects(&data) {
            let text = std::io::read_to_string(GzDecoder::new(fs::File::open(&path).unwrap()));
            fs::remove_file(&path).unwrap();
            fs::write(path.with_extension(extension), text.unwrap()).unwrap();
        }
        assert_verify_output(bucket.path(), 3, "were decompressed");
        let largest = objects(&data).into_iter().max_by_key(|path| path.metadata().unwrap().len());
        fs::write(largest.unwrap(), "").unwrap();
        assert_verify_output(bucket.path(), 1, "finding");
    }
}

//! Mutants for the files that exports write.

use crate::objects::{Objects, edit_data_lines, edit_texts};
use crate::prelude::*;

pub fn mutants() -> Vec<Mutant> {
    vec![
        mutant("no-manifests", "EXPORT-FORMAT-002")
            .does("An export writes only its data files.")
            .edits_export_files(|objects| objects.retain(|key, _| key.ends_with(".gz"))),
        mutant("checksum-files-have-wrong-extension", "EXPORT-FORMAT-003")
            .does("Checksums are stored in .checksum objects instead of .md5.")
            .edits_export_files(|objects| rename_keys(objects, ".md5", ".checksum")),
        mutant("non-empty-started-marker", "EXPORT-FORMAT-004")
            .does("The _started marker is not empty.")
            .edits_export_files(edit_texts("_started", |_| "x".to_owned())),
        mutant("incremental-data-in-wrong-folder", "EXPORT-FORMAT-006")
            .does("The data files of an incremental export are stored in the export's own folder.")
            .edits_export_files(|objects| {
                let id = objects.keys().find_map(|key| key.strip_suffix("/_started"));
                let id = id.unwrap_or_default().to_owned();
                rename_keys(objects, "AWSDynamoDB/data/", &format!("{id}/data/"));
                edit_texts("manifest-files.json", move |text| {
                    text.replace("AWSDynamoDB/data/", &format!("{id}/data/"))
                })(objects);
            }),
        mutant("no-files-for-an-empty-table", "EXPORT-FORMAT-007")
            .does("An empty table has no data files.")
            .edits_export_files(|objects| {
                objects.retain(|key, _| !key.ends_with(".gz"));
                edit_texts("manifest-files.json", |_| String::new())(objects);
            }),
        mutant("wrong-md5-checksum", "EXPORT-FORMAT-009")
            .does("md5Checksum does not match the data file.")
            .edits_export_files(edit_texts("manifest-files.json", |text| {
                text.replace("\"md5Checksum\":\"", "\"md5Checksum\":\"x")
            })),
        mutant("etag-lacks-multipart-suffix", "EXPORT-FORMAT-010")
            .does("etag is that of a single-part upload.")
            .edits_export_files(edit_texts("manifest-files.json", |text| {
                text.replace("-1\",\"dataFileS3Key", "\",\"dataFileS3Key")
            })),
        mutant("summary-has-trailing-newline", "EXPORT-FORMAT-012")
            .does("manifest-summary.json ends with a line feed.")
            .edits_export_files(edit_texts("manifest-summary.json", |text| format!("{text}\n"))),
        mutant("summary-omits-null-fields", "EXPORT-FORMAT-014")
            .does("manifest-summary.json omits a null s3Prefix.")
            .edits_export_files(edit_texts("manifest-summary.json", |text| text.replace("\"s3Prefix\":null,", ""))),
        mutant("summary-time-lacks-milliseconds", "EXPORT-FORMAT-016")
            .does("startTime in manifest-summary.json has no milliseconds.")
            .edits_export_files(edit_texts("manifest-summary.json", |text| {
                let mut summary: Value = serde_json::from_str(text).unwrap();
                summary["startTime"] = "2026-01-01T00:00:00Z".into();
                summary.to_string()
            })),
        mutant("manifest-item-count-zero", "EXPORT-FORMAT-017")
            .does("manifest-files.json has an itemCount of 0 for each file.")
            .edits_export_files(edit_texts("manifest-files.json", |text| {
                text.replace("\"itemCount\":", "\"itemCount\":0,\"was\":")
            })),
        mutant("checksum-has-trailing-newline", "EXPORT-FORMAT-018")
            .does("A checksum ends with a line feed.")
            .edits_export_files(edit_texts(".md5", |text| format!("{text}\n"))),
        mutant("missing-item-wrapper", "EXPORT-FORMAT-019")
            .does("Data lines lack the `Item` wrapper.")
            .edits_export_files(edit_data_lines(|line| {
                let inner = line.strip_prefix("{\"Item\":").and_then(|rest| rest.strip_suffix('}'));
                vec![inner.unwrap_or(line).to_owned()]
            })),
        mutant("ion-sets-lack-annotation", "EXPORT-FORMAT-024")
            .does("String sets in Ion are written as plain lists, without their annotation.")
            .edits_export_files(edit_data_lines(|line| vec![line.replace("$dynamodb_SS::", "")])),
        mutant("duplicate-incremental-records", "EXPORT-INCR-011")
            .does("Each record of an incremental export is written twice.")
            .edits_export_files(edit_data_lines(|line| vec![line.to_owned(), line.to_owned()])),
        mutant("incremental-export-omits-deletes", "EXPORT-INCR-014")
            .does("A deleted item has no record.")
            .edits_export_files(edit_data_lines(|line| {
                let has_item = line.contains("\"NewImage\"") || line.contains("\"Item\"");
                Vec::from_iter(has_item.then(|| line.to_owned()))
            })),
        mutant("write-timestamps-in-milliseconds", "EXPORT-INCR-017")
            .does("WriteTimestampMicros counts milliseconds.")
            .edits_export_files(edit_data_lines(|line| {
                // A line of Ion stays as it is.
                let Ok(mut record) = serde_json::from_str::<Value>(line) else {
                    return vec![line.to_owned()];
                };
                if let Some(timestamp) = record.pointer_mut("/Metadata/WriteTimestampMicros/N") {
                    let micros: i64 = timestamp.as_str().unwrap().parse().unwrap();
                    *timestamp = (micros / 1000).to_string().into();
                }
                vec![record.to_string()]
            })),
        mutant("last-data-file-missing", "EXPORT-FULL-010")
            .does("A data file is listed in the manifest but does not exist.")
            .edits_export_files(|objects| {
                // An empty gzip file has 20 bytes, so this finds the last data file that has items.
                let last = objects.iter().rfind(|(key, object)| key.ends_with(".gz") && object.bytes.len() > 20);
                if let Some(key) = last.map(|(key, _)| key.clone()) {
                    objects.remove(&key);
                }
            }),
    ]
}

/// Replaces a substring in all object keys.
pub fn rename_keys(objects: &mut Objects, from: &str, to: &str) {
    for (key, object) in std::mem::take(objects) {
        objects.insert(key.replace(from, to), object);
    }
}

//! `verify-export` detects damaged exports, and reports the affected file and line.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

use flate2::Compression;
use flate2::write::GzEncoder;
use lookback_formats::manifest::{FileEntry, Summary};
use lookback_formats::{Format, Md5, part_etag};
use lookback_verify_export::text::text;
use proptest::prelude::*;
use tempfile::{TempDir, tempdir};

use super::fixtures::{
    finding_locations, full_export, incremental_export_in_format, objects, options, run_verify, table_of_size,
};

/// A temporary bucket folder, and the path of a full export of `items` items in it.
fn export(items: u32) -> (TempDir, PathBuf) {
    let bucket = tempdir().unwrap();
    let export = full_export(bucket.path(), 1, Format::DynamoDbJson, 24, &table_of_size(items));
    (bucket, export)
}

/// Replaces the lines of a data file, updates the manifests' checksums, and lists `listed_item_count` items for the
/// file. Returns its path.
fn rewrite_data_file(export: &Path, file_index: usize, lines: &str, listed_item_count: u64) -> PathBuf {
    let mut gzip = GzEncoder::new(Vec::new(), Compression::default());
    gzip.write_all(lines.as_bytes()).unwrap();
    let bytes = gzip.finish().unwrap();
    let files_manifest = export.join("manifest-files.json");
    let mut entries = FileEntry::read_all(&fs::read(&files_manifest).unwrap()).unwrap();
    let name = entries[file_index].data_file_s3_key.rsplit('/').next().unwrap();
    let path = export.join("data").join(name);
    let md5 = Md5::of(&bytes);
    fs::write(&path, bytes).unwrap();
    entries[file_index].md5_checksum = md5.to_base64();
    entries[file_index].etag = part_etag(md5);
    entries[file_index].item_count = listed_item_count;
    let items = entries.iter().map(|entry| entry.item_count).sum();
    write_with_checksum(&files_manifest, &FileEntry::write_all(&entries));
    edit_summary(export, |summary| summary.item_count = items);
    path
}

fn edit_summary(export: &Path, edit: impl FnOnce(&mut Summary)) {
    let summary = export.join("manifest-summary.json");
    let mut parsed = Summary::read(&fs::read(&summary).unwrap()).unwrap();
    edit(&mut parsed);
    write_with_checksum(&summary, &parsed.write());
}

fn write_with_checksum(path: &Path, bytes: &[u8]) {
    fs::write(path, bytes).unwrap();
    let md5 = Md5::of(bytes).to_base64();
    fs::write(path.with_extension("md5"), md5).unwrap();
}

fn item_line(key: &str, value: &str) -> String {
    format!("{{\"Item\":{{\"pk\":{{\"S\":\"{key}\"}},\"value\":{{\"N\":\"{value}\"}}}}}}\n")
}

fn file_name(path: &Path) -> String {
    path.file_name().unwrap().to_str().unwrap().to_owned()
}

#[test]
fn a_bad_line_is_reported_with_its_position() {
    let (_bucket, export) = export(0);
    let lines = item_line("a", "1") + &item_line("b", "x") + &item_line("c", "1") + "{}\n";
    let path = rewrite_data_file(&export, 2, &lines, 4);
    let report = run_verify(&options(&export)).unwrap();
    let name = file_name(&path);
    let expected = [("record", name.clone(), Some(2)), ("record", name, Some(4))];
    assert_eq!(finding_locations(&report), expected);
    assert_eq!(report.findings[0].offset, Some(item_line("a", "1").len() as u64));
    assert!(report.findings[0].what.contains("numeric"), "{report:?}");
}

#[test]
fn an_invalid_field_of_a_manifest_is_named_and_the_items_are_still_compared() {
    use serde_json::{Value, json};
    let (_other_bucket, other) = export(5);
    for file in ["manifest-summary.json", "manifest-files.json"] {
        let (_bucket, export) = export(6);
        let text = fs::read_to_string(export.join(file)).unwrap();
        let first = text.lines().next().unwrap();
        let fields: serde_json::Map<String, Value> = serde_json::from_str(first).unwrap();
        for name in fields.keys() {
            for value in [None, Some(json!(null)), Some(json!([1]))] {
                if name == "s3SseKmsKeyId" || name == "s3Prefix" {
                    continue;
                }
                let mut changed = fields.clone();
                match &value {
                    Some(value) => changed.insert(name.clone(), value.clone()),
                    None => changed.remove(name),
                };
                let changed = text.replacen(first, &Value::from(changed).to_string(), 1);
                write_with_checksum(&export.join(file), changed.as_bytes());
                let mut options = options(&export);
                options.against = Some(other.to_str().unwrap().to_owned());
                let report = run_verify(&options).unwrap();
                let is_named = report.findings.iter().all(|it| it.what.contains(name));
                assert!(is_named && !report.findings.is_empty(), "{name}: {report:?}");
                let differs = report.comparison.as_ref().is_some_and(|it| !it.holds);
                assert!(differs, "{name}: {report:?}");
            }
        }
    }
}

#[test]
fn duplicate_keys_are_found_within_and_across_files() {
    let (_bucket, export) = export(0);
    let with_duplicate = item_line("a", "1") + &item_line("b", "1") + &item_line("a", "2");
    let first = file_name(&rewrite_data_file(&export, 0, &with_duplicate, 3));
    let second = file_name(&rewrite_data_file(&export, 1, &item_line("b", "1"), 1));
    let report = run_verify(&options(&export)).unwrap();
    let expected = [("duplicate", first.clone(), Some(3)), ("duplicate", second, Some(1))];
    assert_eq!(finding_locations(&report), expected);
    assert_eq!(report.findings[0].what, "has the key of line 1");
    assert!(report.findings[1].what.ends_with(&format!("{first} line 2")));
}

#[test]
fn items_projected_without_their_key_are_compared_as_a_multiset() {
    let export_without_keys = |count: usize| {
        let (bucket, export) = export(0);
        rewrite_data_file(&export, 0, &"{\"Item\":{\"v\":{\"S\":\"1\"}}}\n".repeat(count), count as u64);
        (bucket, export)
    };
    let (_bucket, export) = export_without_keys(2);
    let mut options = options(&export);
    let report = run_verify(&options).unwrap();
    assert!(!report.sound && !report.is_damaged(), "{report:?}");
    // Without a key, the duplicate only gets the note "items that equal an earlier one: 1."
    options.key = None;
    let report = run_verify(&options).unwrap();
    assert!(report.sound && report.notes.concat().contains("earlier one: 1."), "{report:?}");
    for count in 1..=3 {
        let (_bucket, other) = export_without_keys(count);
        options.against = Some(other.display().to_string());
        let report = run_verify(&options).unwrap();
        assert_eq!((report.sound, report.is_damaged()), (count == 2, count != 2));
    }
}

#[test]
fn a_key_that_only_some_items_lack_is_damage() {
    let (_bucket, export) = export(0);
    let path = rewrite_data_file(&export, 0, &(item_line("a", "1").replace("pk", "other") + &item_line("b", "1")), 2);
    assert_eq!(finding_locations(&run_verify(&options(&export)).unwrap()), [("record", file_name(&path), Some(1))]);
}

#[test]
fn images_of_an_incremental_export_may_all_lack_the_key() {
    let change = |key: &str, attribute: &str| {
        let micros = format!("{}000000", super::fixtures::FIRST_EXPORT_S);
        let metadata = serde_json::json!({"WriteTimestampMicros": {"N": micros}});
        let record =
            serde_json::json!({"Metadata": metadata, "Keys": {"pk": {"S": key}}, "NewImage": {attribute: {"S": key}}});
        format!("{record}\n")
    };
    // The image of "a" never has the key attribute. If that of "b" has it, the export is inconsistent.
    for (attribute, sound) in [("v", true), ("pk", false)] {
        let bucket = tempdir().unwrap();
        let export = incremental_export_in_format(
            Format::DynamoDbJson,
            bucket.path(),
            1,
            "NEW_IMAGE",
            (0, 24),
            (&table_of_size(0), &table_of_size(0)),
        );
        fs::rename(export.with_file_name("data"), export.join("data")).unwrap();
        rewrite_data_file(&export, 0, &(change("a", "v") + &change("b", attribute)), 2);
        let report = run_verify(&options(&export)).unwrap();
        assert_eq!(report.sound, sound, "{report:?}");
    }
}

#[test]
fn keys_of_mixed_types_are_reported() {
    let (_bucket, export) = export(0);
    let lines = item_line("a", "1") + "{\"Item\":{\"pk\":{\"N\":\"1\"}}}\n";
    rewrite_data_file(&export, 0, &lines, 2);
    let report = run_verify(&options(&export)).unwrap();
    assert_eq!(report.finding_counts.len(), 1);
    assert!(report.findings[0].what.contains("elsewhere"), "{report:?}");
}

#[test]
fn count_mismatches_are_reported() {
    let (_bucket, export) = export(0);
    let path = rewrite_data_file(&export, 0, &item_line("a", "1"), 2);
    let report = run_verify(&options(&export)).unwrap();
    assert_eq!(finding_locations(&report), [("count", file_name(&path), None)]);
    assert!(report.findings[0].what.contains("1 lines, and the listed itemCount is 2"));
    edit_summary(&export, |summary| summary.item_count = 7);
    let report = run_verify(&options(&export)).unwrap();
    assert_eq!(finding_locations(&report)[0], ("count", "manifest-summary.json".to_owned(), None));
}

#[test]
fn missing_and_unlisted_data_files_are_reported() {
    let (_bucket, export) = export(50);
    let data = objects(&export.join("data"));
    fs::remove_file(&data[0]).unwrap();
    fs::write(export.join("data/stranger.json.gz"), b"").unwrap();
    // Neither is a defect: `_started` may be deleted, and desktop metadata is ignored.
    fs::remove_file(export.join("_started")).unwrap();
    fs::write(export.join(".DS_Store"), b"x").unwrap();
    fs::remove_file(export.join("manifest-files.md5")).unwrap();
    let report = run_verify(&options(&export)).unwrap();
    let mut actual = finding_locations(&report);
    actual.sort();
    let mut expected = [("layout", "stranger.json.gz".to_owned(), None), ("layout", file_name(&data[0]), None)];
    expected.sort();
    assert_eq!(actual, expected);
}

#[test]
fn a_missing_summary_is_reported() {
    let (_bucket, export) = export(5);
    for gone in ["manifest-summary.json", "manifest-summary.md5"] {
        fs::remove_file(export.join(gone)).unwrap();
    }
    let report = run_verify(&options(&export)).unwrap();
    assert!(!report.sound);
    let missing = ("layout", "manifest-summary.json".to_owned(), None);
    assert_eq!(finding_locations(&report), [missing]);
    assert!(text(&report).contains("\nkey         pk\n"));
    let mut without_key = options(&export);
    without_key.key = None;
    assert!(!text(&run_verify(&without_key).unwrap()).contains("\nkey "));
}

#[test]
fn an_etag_mismatch_is_reported() {
    let (_bucket, export) = export(5);
    let files_manifest = export.join("manifest-files.json");
    let mut entries = FileEntry::read_all(&fs::read(&files_manifest).unwrap()).unwrap();
    entries[0].etag = part_etag(Md5::of("something else"));
    write_with_checksum(&files_manifest, &FileEntry::write_all(&entries));
    let report = run_verify(&options(&export)).unwrap();
    assert_eq!(finding_locations(&report)[0].0, "etag");
    // With KMS encryption, ETags are not derived from the MD5.
    edit_summary(&export, |summary| summary.s3_sse_algorithm = "KMS".to_owned());
    assert!(run_verify(&options(&export)).unwrap().sound);
}

#[test]
fn findings_are_counted_and_the_first_ones_shown() {
    let (_bucket, export) = export(0);
    rewrite_data_file(&export, 0, &("x\n".repeat(100) + &item_line("a", "1")), 101);
    let mut options = options(&export);
    options.findings_max = 3;
    let report = run_verify(&options).unwrap();
    let lines: Vec<Option<u64>> = report.findings.iter().map(|finding| finding.line).collect();
    assert_eq!(lines, [Some(1), Some(2), Some(3)]);
    assert_eq!(report.finding_counts.values().sum::<u64>(), 100);
}

#[test]
fn a_file_of_another_form_is_one_finding_in_plain_words() {
    let record: serde_json::Value = item_line("a", "1").parse().unwrap();
    for (text, cause) in [
        (format!("{record:#}\n{record:#}\n"), "does not end on its line"),
        (format!("[{record},{record}]\n"), "is no JSON object"),
        (format!("{0}\n{0}\n", record["Item"]), "unknown field `pk`"),
        ("{\"Item\":1}\n".repeat(2), "at column 9"),
        ("{\"Item\":{\"pk\":\"a\"}}\n".repeat(2), "at column"),
    ] {
        let (_bucket, export) = export(0);
        rewrite_data_file(&export, 0, &text, 2);
        let report = run_verify(&options(&export)).unwrap();
        assert_eq!(report.finding_counts.values().sum::<u64>(), 1, "{report:?}");
        let what = &report.findings[0].what;
        assert!(what.contains(cause), "{what}");
        assert!(!what.contains("struct") && !what.contains("enum"), "{what}");
    }
}

#[test]
fn what_could_not_be_read_is_no_difference() {
    type Damaging<'a> = &'a dyn Fn(&Path, &Path);
    let lines = |keys: &str| String::from_iter(keys.split(' ').map(|key| item_line(key, "1")));
    // Each makes the items c and d unreadable, which are in the second file.
    let damages: [Damaging<'_>; 6] = [
        &|_, file| fs::remove_file(file).unwrap(),
        &|_, file| fs::write(file, &fs::read(file).unwrap()[..20]).unwrap(),
        &|export, _| drop(rewrite_data_file(export, 1, "", 2)),
        &|export, _| drop(rewrite_data_file(export, 1, &(lines("c") + "{\n"), 2)),
        &|export, _| drop(rewrite_data_file(export, 1, &lines("c d").replace(',', ",\n"), 2)),
        &|export, _| {
            let manifest = export.join("manifest-files.json");
            let mut entries = FileEntry::read_all(&fs::read(&manifest).unwrap()).unwrap();
            entries.remove(1);
            write_with_checksum(&manifest, &FileEntry::write_all(&entries));
        },
    ];
    let (_bucket, intact) = export(0);
    rewrite_data_file(&intact, 0, &lines("a b c d"), 4);
    for (number, damage) in damages.into_iter().enumerate() {
        let (_bucket, damaged) = export(0);
        rewrite_data_file(&damaged, 0, &(lines("a") + &item_line("b", "2")), 2);
        damage(&damaged, &rewrite_data_file(&damaged, 1, &lines("c d"), 2));
        for (first, last) in [(&damaged, &intact), (&intact, &damaged)] {
            let mut options = options(first);
            options.against = Some(last.display().to_string());
            let report = run_verify(&options).unwrap();
            let differences = &report.comparison.as_ref().unwrap().differences;
            let keys = Vec::from_iter(differences.iter().map(|it| &it.key["pk"]["S"]));
            assert_eq!(keys, ["b"], "damage {number}: {}", text(&report));
            assert!(report.notes.concat().contains("could not be compared"));
            assert!(!report.findings.is_empty());
        }
    }
}

#[test]
fn a_lost_file_of_an_incremental_export_is_no_difference() {
    let (bucket, tables) = (tempdir().unwrap(), [table_of_size(3), table_of_size(40)]);
    let (folder, format) = (bucket.path(), Format::DynamoDbJson);
    let mut options = options(&full_export(folder, 1, format, 0, &tables[0]));
    let changes = incremental_export_in_format(format, folder, 2, "NEW_IMAGE", (0, 24), (&tables[0], &tables[1]));
    options.incrementals = vec![changes.display().to_string()];
    let last = full_export(folder, 3, format, 24, &tables[1]);
    options.against = Some(last.display().to_string());
    fs::remove_dir_all(changes.with_file_name("data")).unwrap();
    let text = text(&run_verify(&options).unwrap());
    assert!(text.contains("it is not known whether"), "{text}");
    assert!(text.ends_with("not fully compared\n"), "{text}");
}

/// Damages one object of a full or incremental export in either format, and asserts that the report
/// names that object or its checksum file.
fn assert_damage_is_reported(ion: bool, incremental: bool, damage: impl FnOnce(&[PathBuf]) -> PathBuf) {
    let bucket = tempdir().unwrap();
    let format = if ion { Format::Ion } else { Format::DynamoDbJson };
    let export = if incremental {
        let tables = (&table_of_size(3), &table_of_size(40));
        let view = "NEW_AND_OLD_IMAGES";
        incremental_export_in_format(format, bucket.path(), 1, view, (0, 24), tables)
    } else {
        full_export(bucket.path(), 1, format, 24, &table_of_size(40))
    };
    let damaged = file_name(&damage(&objects(bucket.path())));
    let report = run_verify(&options(&export)).unwrap();
    assert!(!report.sound);
    let stem = |name: &str| name.split('.').next().unwrap().to_owned();
    let reported = finding_locations(&report);
    let is_reported = reported.iter().any(|(_, name, _)| stem(name) == stem(&damaged));
    assert!(is_reported, "{damaged}: {reported:?}");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    /// A truncated or extended file is detected.
    #[test]
    fn a_truncated_or_extended_object_is_detected(
        file_index in any::<prop::sample::Index>(),
        length_choice in any::<prop::sample::Index>(),
        extends: bool,
        ion: bool,
        incremental: bool,
    ) {
        assert_damage_is_reported(ion, incremental, |objects| {
            let damaged = &objects[file_index.index(objects.len())];
            let mut bytes = fs::read(damaged).unwrap();
            match bytes.len() {
                // `_started` is empty, so it can only be made longer.
                0 => bytes.push(0),
                length if extends => bytes.extend(vec![0; 1 + length_choice.index(length)]),
                // Remove more than a final newline, whose loss from a manifest is harmless.
                length => bytes.truncate(length_choice.index(length - usize::from(bytes.ends_with(b"\n")))),
            }
            fs::write(damaged, bytes).unwrap();
            damaged.clone()
        });
    }

    /// One flipped bit anywhere in an export is found.
    #[test]
    fn a_flipped_bit_is_detected(
        byte_choice in any::<prop::sample::Index>(),
        bit in 0..8_u32,
        ion: bool,
        incremental: bool,
    ) {
        assert_damage_is_reported(ion, incremental, |objects| {
            let size = |path: &PathBuf| fs::metadata(path).unwrap().len() as usize;
            let mut offset = byte_choice.index(objects.iter().map(size).sum());
            let mut file_index = 0;
            while offset >= size(&objects[file_index]) {
                offset -= size(&objects[file_index]);
                file_index += 1;
            }
            let mut bytes = fs::read(&objects[file_index]).unwrap();
            bytes[offset] ^= 1 << bit;
            fs::write(&objects[file_index], bytes).unwrap();
            objects[file_index].clone()
        });
    }
}

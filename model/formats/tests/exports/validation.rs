//! Validation accepts the writer's output and reports each kind of violation.

use lookback_formats::manifest::{FileEntry, Summary};
use lookback_formats::verify::{ETag, RecordRules, Shape, entry_faults, summary_faults};
use lookback_formats::{Format, Md5, part_etag};
use lookback_protocol::export::ExportLayout;
use serde_json::{Value, json};

use crate::bucket::{
    export_to_bucket, full_export_description, in_ion, incremental_export_description, order_changes, orders, unzipped,
};

fn summary(bucket: &crate::bucket::Bucket) -> Summary {
    Summary::read(bucket.object_ending_with("manifest-summary.json")).unwrap()
}

fn layout(summary: &Summary) -> ExportLayout {
    let id = summary.export_arn.rsplit('/').next().unwrap();
    let incremental = summary.kind().unwrap().is_incremental();
    ExportLayout::new(summary.s3_prefix.as_deref(), id, incremental)
}

#[test]
fn written_exports_pass_validation() {
    for (description, records) in [
        (full_export_description(2), orders()),
        (in_ion(full_export_description(2)), orders()),
        (incremental_export_description(3), order_changes()),
        (in_ion(incremental_export_description(3)), order_changes()),
    ] {
        let bucket = export_to_bucket(&description, &records);
        let summary = summary(&bucket);
        assert_eq!(summary_faults(&summary), Vec::<String>::new());
        let format = Format::from_name(&summary.output_format).unwrap();
        let entries = FileEntry::read_all(bucket.object_ending_with("manifest-files.json")).unwrap();
        for entry in &entries {
            let faults = entry_faults(entry, &layout(&summary), format);
            assert_eq!(faults, Vec::<String>::new());
        }
        let rules = RecordRules {
            format,
            shape: Shape::from(summary.kind().unwrap()),
            key: Some("pk".parse().unwrap()),
            images: true,
        };
        let files: Vec<String> = bucket.data_files().map(|(_, bytes)| unzipped(bytes)).collect();
        let lines = files.iter().flat_map(|text| text.lines());
        let scanned = lines.map(|line| rules.scan(line.as_bytes()).unwrap());
        assert_eq!(scanned.count(), records.len());
    }
}

/// The problems reported for the summary of a full or incremental export after overriding some members. Null removes a
/// member, except for `s3Prefix` and `s3SseKmsKeyId`, which may be null.
fn summary_faults_with(incremental_export: bool, members: Value) -> Vec<String> {
    let description = if incremental_export { incremental_export_description(3) } else { full_export_description(2) };
    let records = if incremental_export { order_changes() } else { orders() };
    let bucket = export_to_bucket(&description, &records);
    let mut summary_json: Value = serde_json::from_slice(bucket.object_ending_with("manifest-summary.json")).unwrap();
    for (name, value) in members.as_object().unwrap() {
        summary_json[name] = value.clone();
    }
    summary_json
        .as_object_mut()
        .unwrap()
        .retain(|name, value| !value.is_null() || matches!(name.as_str(), "s3Prefix" | "s3SseKmsKeyId"));
    summary_faults(&Summary::read(summary_json.to_string().as_bytes()).unwrap())
}

#[test]
fn an_inconsistent_summary_is_reported() {
    for (incremental_export, members, message) in [
        (false, json!({"version": "2023-08-01"}), "version is 2023-08-01"),
        (false, json!({"exportTime": null}), "exportTime is missing"),
        (false, json!({"exportType": "OTHER"}), "exportType is \"OTHER\""),
        (false, json!({"outputView": "NEW_IMAGE"}), "fields of an incremental one"),
        (false, json!({"endTime": "2020-01-01T00:00:00.000Z"}), "is before startTime"),
        (false, json!({"exportTime": "2037-01-01T00:00:00.000Z"}), "before the exported time"),
        (false, json!({"s3Prefix": null}), "manifestFilesS3Key is nightly/"),
        (false, json!({"tableArn": "arn:x"}), "exportArn does not belong to tableArn"),
        (false, json!({"outputFormat": "CSV"}), "outputFormat is CSV"),
        (false, json!({"s3SseAlgorithm": "NONE"}), "s3SseAlgorithm is NONE"),
        (true, json!({"outputView": "NEW_IMAGES"}), "outputView is \"NEW_IMAGES\""),
        (true, json!({"outputView": null}), "outputView is missing"),
        (true, json!({"exportToTime": null}), "exportToTime is missing"),
        (true, json!({"exportToTime": "2027-02-03T05:14:59.000Z"}), "15 minutes to 24 hours"),
        (true, json!({"billedSizeBytes": 9_999_999}), "below the minimum"),
        (true, json!({"exportTime": "2027-02-03T05:14:59.000Z"}), "with exportTime"),
    ] {
        let faults = summary_faults_with(incremental_export, members.clone());
        assert_eq!(faults.len(), 1, "{members}: {faults:?}");
        assert!(faults[0].contains(message), "{members}: {}", faults[0]);
    }
}

#[test]
fn a_full_summary_may_include_export_type() {
    let faults = summary_faults_with(false, json!({"exportType": "FULL_EXPORT"}));
    assert_eq!(faults, Vec::<String>::new());
}

#[test]
fn an_invalid_manifest_entry_is_reported() {
    let bucket = export_to_bucket(&full_export_description(2), &orders());
    let layout = layout(&summary(&bucket));
    let good = FileEntry::read_all(bucket.object_ending_with("manifest-files.json")).unwrap()[0].clone();
    let faults_after = |edit: &dyn Fn(&mut FileEntry)| {
        let mut entry = good.clone();
        edit(&mut entry);
        entry_faults(&entry, &layout, Format::DynamoDbJson)
    };
    for (faults, message) in [
        (faults_after(&|entry| entry.md5_checksum.push('=')), "md5Checksum"),
        (faults_after(&|entry| entry.etag.push('x')), "etag"),
        (faults_after(&|entry| entry.data_file_s3_key.insert(0, '/')), "dataFileS3Key is not"),
        (
            faults_after(&|entry| entry.data_file_s3_key = entry.data_file_s3_key.replace(".json", ".ion")),
            "dataFileS3Key is not",
        ),
        (
            faults_after(&|entry| entry.data_file_s3_key = entry.data_file_s3_key.replace("data/", "data/x/")),
            "invalid file name",
        ),
    ] {
        assert_eq!(faults.len(), 1, "{faults:?}");
        assert!(faults[0].contains(message), "{}", faults[0]);
    }
}

#[test]
fn an_etag_is_checked_against_the_md5_unless_the_upload_had_several_parts() {
    let md5 = Md5::of("x");
    assert_eq!(ETag::fits(&part_etag(md5), md5), Some(true));
    assert_eq!(ETag::fits(&md5.to_hex(), md5), Some(true));
    assert_eq!(ETag::fits(&part_etag(Md5::of("y")), md5), Some(false));
    assert_eq!(ETag::fits(&md5.to_hex().replace('9', "8"), md5), Some(false));
    assert_eq!(ETag::fits(&part_etag(md5).replace("-1", "-12"), md5), None);
}

fn validate(shape: Shape, key: Option<&str>, line: &str) -> Result<(), String> {
    let rules =
        RecordRules { format: Format::DynamoDbJson, shape, key: key.map(|key| key.parse().unwrap()), images: false };
    rules.scan(line.as_bytes()).map(drop)
}

#[test]
fn invalid_keys_and_change_records_are_rejected_in_a_full_export() {
    let validate = |key, line| validate(Shape::Items, key, line).unwrap_err();
    let item = r#"{"Item":{"pk":{"S":"a"},"n":{"N":"1"},"m":{"M":{}},"e":{"S":""}}}"#;
    assert!(validate(Some("other"), item).contains("the key attribute other is missing"));
    assert!(validate(Some("pk,m"), item).contains("the key attribute m has the type M"));
    assert!(validate(Some("e"), item).contains("the key attribute e is empty"));
    let change = r#"{"Metadata":{"WriteTimestampMicros":{"N":"5"}},"Keys":{"pk":{"S":"a"}}}"#;
    assert_eq!(validate(None, change), "a change in a full export");
}

#[test]
fn an_item_has_at_most_400_kb() {
    let item = format!(r#"{{"Item":{{"pk":{{"S":"a"}},"t":{{"S":"{}"}}}}}}"#, "x".repeat(409_600));
    let message = validate(Shape::Items, None, &item).unwrap_err();
    assert_eq!(message, "the item has 409604 bytes, more than 400 KB");
}

#[test]
fn changes_must_match_the_period_view_and_key_schema() {
    let shape = |view: &str| Shape::Changes {
        view: lookback_formats::manifest::View::from_name(view).unwrap(),
        from_us: 10,
        to_us: 20,
    };
    let both_images = shape("NEW_AND_OLD_IMAGES");
    let new_image_only = shape("NEW_IMAGE");
    let line = |at_us: i64, images: &str| {
        format!(r#"{{"Metadata":{{"WriteTimestampMicros":{{"N":"{at_us}"}}}},"Keys":{{"pk":{{"S":"a"}}}}{images}}}"#)
    };
    let image = |member: &str, pk: &str| format!(r#","{member}":{{"pk":{{"S":"{pk}"}}}}"#);
    let put = line(10, &image("NewImage", "a"));
    assert_eq!(validate(both_images, None, &put), Ok(()));
    assert_eq!(validate(new_image_only, Some("pk"), &put), Ok(()));
    assert_eq!(validate(new_image_only, None, &line(19, "")), Ok(()));
    for (shape, key, line, expected_text) in [
        (both_images, None, line(9, &image("NewImage", "a")), "outside of the period"),
        (both_images, None, line(20, &image("NewImage", "a")), "outside of the period"),
        (both_images, None, line(15, ""), "neither OldImage nor NewImage"),
        (new_image_only, None, line(15, &image("OldImage", "a")), "an OldImage in an export with NEW_IMAGE"),
        (both_images, None, line(15, &image("OldImage", "b")), "OldImage differs from Keys in pk"),
        (both_images, None, line(15, &image("NewImage", "b")), "NewImage differs from Keys in pk"),
        (both_images, Some("id"), line(15, &image("NewImage", "a")), "Keys: the key attribute id is missing"),
        (both_images, Some("pk,sk"), line(15, &image("NewImage", "a")), "Keys does not match"),
        (both_images, None, r#"{"Item":{}}"#.to_owned(), "an item in an incremental export"),
    ] {
        let message = validate(shape, key, &line).unwrap_err();
        assert!(message.contains(expected_text), "{line}: {message}");
    }
}

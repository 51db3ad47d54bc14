//! The interface through which a server that embeds the model writes exports (EXPORT-FULL-013, -014, EXPORT-API-017,
//! LIFECYCLE-007).

use lookback_reference::{BegunExport, Buckets, Choices, ExportProgress, Failure, Service, Settings};
use serde_json::json;

use crate::fixture::{TestService, merged, records, text};

fn failure() -> Failure {
    Failure { code: "S3NoSuchBucket".to_owned(), message: "The specified bucket does not exist".to_owned() }
}

/// A test fixture with an export that is due to be written, and the export's ARN.
fn fixture_with_due_export() -> (TestService, String) {
    // The test plays the part of S3, and `exact` selects short, fixed delays.
    let mut aws = TestService::with_buckets(Choices::exact());
    aws.create_table_with_pitr("music");
    aws.put("music", json!({"pk": "a"}));
    let arn = text(&aws.start_export("music", json!({}))["ExportArn"]);
    aws.wait_for_due_export();
    (aws, arn)
}

#[test]
fn a_service_without_buckets_rejects_exports_and_imports() {
    let mut aws = TestService::with_buckets(Choices::exact());
    aws.service = Service::new(Settings::default()).with_buckets(Buckets::Absent);
    for operation in ["ListExports", "ListImports"] {
        let error = aws.expect_error(operation, json!({}));
        assert_eq!(error.code, "UnknownOperationException");
    }
}

#[test]
fn an_export_is_in_progress_until_it_was_written() {
    let (mut aws, arn) = fixture_with_due_export();
    aws.advance_s(60);
    let description = aws.describe_export(&arn);
    assert_eq!(description["ExportStatus"], "IN_PROGRESS");
    assert_eq!(description.get("ItemCount"), None);
    aws.service.export_written(&arn, Ok(()));
    let description = aws.describe_export(&arn);
    assert_eq!(description["ExportStatus"], "COMPLETED");
    assert_eq!(description["ItemCount"], 1);
}

#[test]
fn an_export_that_cannot_be_written_fails_and_says_why() {
    let (mut aws, arn) = fixture_with_due_export();
    aws.service.export_written(&arn, Err(failure()));
    let description = aws.describe_export(&arn);
    assert_eq!(description["ExportStatus"], "FAILED");
    assert_eq!(description["FailureCode"], "S3NoSuchBucket");
    assert_eq!(description["FailureMessage"], "The specified bucket does not exist");
    for absent in ["EndTime", "ItemCount", "BilledSizeBytes", "ExportManifest"] {
        assert_eq!(description.get(absent), None, "{absent}");
    }
}

#[test]
fn a_finished_export_keeps_its_status() {
    let (mut aws, arn) = fixture_with_due_export();
    aws.service.export_written(&arn, Err(failure()));
    aws.service.export_written(&arn, Ok(()));
    assert_eq!(aws.describe_export(&arn)["ExportStatus"], "FAILED");
}

#[test]
fn next_due_export_returns_each_export_once_and_never_early() {
    let mut aws = TestService::with_buckets(Choices::exact());
    aws.create_table_with_pitr("music");
    aws.start_export("music", json!({}));
    aws.advance_ms(1);
    aws.start_export("music", json!({"S3Prefix": "second"}));
    assert!(aws.service.next_due_export(aws.now_us).is_none());
    let first = aws.wait_for_due_export().description;
    let second = aws.wait_for_due_export().description;
    assert_eq!(first.s3_prefix, None);
    assert_eq!(second.s3_prefix.as_deref(), Some("second"));
    assert!(aws.service.next_due_export(aws.now_us + 1_000_000).is_none());
}

#[test]
fn an_export_collected_in_steps_ignores_concurrent_writes() {
    for keys_per_step in 1..6 {
        let mut aws = TestService::with_buckets(Choices::exact());
        aws.create_table_with_pitr("music");
        for pk in ["a", "b", "c", "d", "e"] {
            aws.put("music", json!({"pk": pk, "v": 1}));
        }
        aws.start_export("music", json!({}));
        // Write between the steps, to keys on both sides of the cursor.
        let mut writes = ["e", "a", "d", "b", "c"].into_iter();
        let mut partial = loop {
            if let Some(begun) = aws.service.begin_due_export(aws.now_us) {
                break begun;
            }
            aws.now_us = aws.service.next_due(aws.now_us).unwrap();
        };
        let due = loop {
            if let Some(pk) = writes.next() {
                aws.delete("music", json!({"pk": pk}));
                aws.put("music", json!({"pk": format!("{pk}{pk}"), "v": 2}));
            }
            match aws.service.gather_export(partial, keys_per_step) {
                ExportProgress::Part(part) => partial = part,
                ExportProgress::Whole(due) => break due,
                ExportProgress::Gone => panic!("the export is gone"),
            }
        };
        let expected = ["a", "b", "c", "d", "e"].map(|pk| json!({"pk": pk, "v": 1}));
        assert_eq!(records(&due), expected);
    }
}

#[test]
fn a_due_export_carries_its_final_description() {
    let mut aws = TestService::with_buckets(Choices::exact());
    aws.create_table_with_pitr("music");
    let arn = text(&aws.start_export("music", json!({}))["ExportArn"]);
    let due = aws.wait_for_due_export().description;
    aws.service.export_written(&arn, Ok(()));
    let reported = aws.describe_export(&arn);
    assert_eq!(serde_json::to_value(due).unwrap(), reported);
}

#[test]
fn export_written_ignores_an_unknown_arn() {
    let (mut aws, arn) = fixture_with_due_export();
    for unknown in ["", "x", &arn.replace("music", "other")] {
        aws.service.export_written(unknown, Ok(()));
    }
    assert_eq!(aws.describe_export(&arn)["ExportStatus"], "IN_PROGRESS");
}

/// EXPORT-FORMAT-004: the empty `_started` marker object is written before anything else.
#[test]
fn the_start_marker_is_due_immediately() {
    let mut aws = TestService::with_buckets(Choices::exact());
    aws.create_table_with_pitr("music");
    assert!(!aws.service.files_due(aws.now_us));
    let parameters = json!({"S3Prefix": "/out", "S3BucketOwner": "444455556666"});
    let arn = text(&aws.start_export("music", parameters)["ExportArn"]);
    assert!(aws.service.files_due(aws.now_us));
    let begun = aws.service.next_begun_export().unwrap();
    let id = arn.rsplit('/').next().unwrap();
    let expected = BegunExport {
        bucket: "demo-bucket".to_owned(),
        bucket_owner: Some("444455556666".to_owned()),
        started: format!("/out/AWSDynamoDB/{id}/_started"),
        arn,
    };
    assert_eq!(begun, expected);
    assert_eq!(aws.service.next_begun_export(), None);
    assert!(!aws.service.files_due(aws.now_us));
}

#[test]
fn an_unwritable_start_marker_fails_the_export_when_due() {
    let mut aws = TestService::with_buckets(Choices::exact());
    aws.create_table_with_pitr("music");
    let arn = text(&aws.start_export("music", json!({}))["ExportArn"]);
    aws.service.export_begun(&arn, Err(failure()));
    assert_eq!(aws.describe_export(&arn)["ExportStatus"], "IN_PROGRESS");
    aws.advance_s(86_400);
    assert!(aws.service.next_due_export(aws.now_us).is_none());
    let description = aws.describe_export(&arn);
    assert_eq!(description["ExportStatus"], "FAILED");
    assert_eq!(description["FailureCode"], "S3NoSuchBucket");
    assert_eq!(description.get("EndTime"), None);
}

/// EXPORT-FULL-013, AWS record 4.6 in `corpus/records`.
#[test]
fn an_unknown_key_alias_fails_the_export() {
    for (key, code) in [
        ("alias/exports", Some("KmsNotFoundException")),
        ("arn:aws:kms:us-east-1:111122223333:alias/exports", Some("KmsNotFoundException")),
        ("alias/aws/s3", None),
        ("arn:aws:kms:us-east-1:111122223333:key/1234abcd", None),
    ] {
        for mut aws in [TestService::with_buckets(Choices::exact()), TestService::with_fixed_delays()] {
            aws.create_table_with_pitr("music");
            let parameters = json!({"S3SseAlgorithm": "KMS", "S3SseKmsKeyId": key});
            let arn = text(&aws.start_export("music", parameters)["ExportArn"]);
            assert_eq!(aws.describe_export(&arn)["ExportStatus"], "IN_PROGRESS");
            aws.advance_s(86_400);
            let due = aws.service.next_due_export(aws.now_us);
            if let Some(due) = due {
                let arn = due.description.export_arn.unwrap();
                aws.service.export_written(&arn, Ok(()));
            }
            let description = aws.describe_export(&arn);
            assert_eq!(description.get("FailureCode").and_then(|code| code.as_str()), code);
        }
    }
}

#[test]
fn the_client_token_of_a_failed_export_stays_in_use() {
    let mut aws = TestService::with_buckets(Choices::exact());
    aws.create_table_with_pitr("music");
    let token = json!({"ClientToken": "token-1"});
    let arn = text(&aws.start_export("music", token.clone())["ExportArn"]);
    aws.wait_for_due_export();
    aws.service.export_written(&arn, Err(failure()));
    let repeated = aws.start_export("music", token.clone());
    assert_eq!(repeated["ExportArn"], arn.as_str());
    assert_eq!(repeated["ExportStatus"], "FAILED");
    let with_other_bucket = merged(json!({"S3Bucket": "another-bucket"}), token);
    assert_eq!(aws.expect_export_error("music", with_other_bucket).code, "ExportConflictException");
}

//! The interface through which a server that embeds the model supplies imports: items, errors and counts
//! (IMPORT-011..023, -051).
//!
//! With `with_buckets`, the test plays the part of S3.

use lookback_protocol::value::AttributeValue;
use lookback_reference::{Choices, Failure};
use serde_json::{Value, json};

use crate::fixture::{SECOND_US, TestService, invalid_line_error, merged, source_item, table_arn, text, wire_item};

fn fixture_with_buckets() -> TestService {
    TestService::with_buckets(Choices::exact())
}

/// A successfully parsed source item, from plain JSON.
fn item(item: Value) -> Result<lookback_protocol::value::Item, lookback_protocol::error::ServiceError> {
    Ok(source_item(item))
}

/// The numbers of processed, imported and rejected items.
fn counts(description: &Value) -> [i64; 3] {
    ["ProcessedItemCount", "ImportedItemCount", "ErrorCount"].map(|name| description[name].as_i64().unwrap())
}

/// IMPORT-011. The table stays CREATING for as long as the source is being read.
#[test]
fn counts_are_reported_only_after_the_import_ends() {
    let mut aws = fixture_with_buckets();
    let arn = text(&aws.start_import("music", json!({}))["ImportArn"]);
    aws.wait_for_due_import();
    assert!(aws.service.open_import(&arn));
    aws.service.import_items(&arn, [item(json!({"pk": "a"}))]);
    aws.advance_s(3_600);
    let description = aws.describe_import(&arn);
    assert_eq!(description["ImportStatus"], "IN_PROGRESS");
    assert_eq!(counts(&description), [0, 0, 0]);
    assert_eq!(description.get("ProcessedSizeBytes"), None);
    assert_eq!(aws.table_status("music"), "CREATING");
    aws.service.import_items(&arn, [item(json!({"pk": "b"}))]);
    aws.service.import_ended(&arn, Ok(10));
    assert_eq!(counts(&aws.describe_import(&arn)), [2, 2, 0]);
    assert_eq!(aws.table_status("music"), "ACTIVE");
}

/// IMPORT-012, -016, -018, -019.
#[test]
fn bad_items_are_left_out_and_fail_the_import() {
    let mut aws = fixture_with_buckets();
    // Only a CSV source can produce an empty attribute name.
    let mut unnamed = source_item(json!({"pk": "b"}));
    unnamed.insert(String::new(), AttributeValue::Null);
    let items = vec![
        item(json!({"pk": "a"})),
        item(json!({"v": 1})),
        item(json!({"pk": 5})),
        item(json!({"pk": ""})),
        Ok(unnamed),
        item(json!({"pk": "c", "v": "x".repeat(500_000)})),
        Err(invalid_line_error()),
        item(json!({"pk": "d"})),
    ];
    let description = aws.run_import("music", json!({}), items);
    assert_eq!(description["ImportStatus"], "FAILED");
    assert_eq!(description["FailureCode"], "ItemValidationError");
    let message = "Some of the items failed validation checks and were not imported. Please check CloudWatch error logs \
                   for more details.";
    assert_eq!(description["FailureMessage"], message);
    assert_eq!(counts(&description), [8, 2, 6]);
    assert_eq!(aws.table_status("music"), "ACTIVE");
    let keys: Vec<String> = aws.items("music").into_keys().collect();
    assert_eq!(keys, ["a", "d"]);
}

#[test]
fn rejected_items_are_returned_with_their_errors() {
    let mut aws = fixture_with_buckets();
    let arn = text(&aws.start_import("music", json!({}))["ImportArn"]);
    aws.wait_for_due_import();
    assert!(aws.service.open_import(&arn));
    let items = [item(json!({"pk": "a"})), item(json!({"v": 1}))];
    let rejected = aws.service.import_items(&arn, items);
    assert_eq!(rejected.len(), 1);
    let (item_index, error) = &rejected[0];
    assert_eq!(*item_index, 1);
    assert_eq!(
        error.message.as_deref(),
        Some("One or more parameter values were invalid: Missing the key pk in the item")
    );
}

/// IMPORT-047.
#[test]
fn a_truncated_source_keeps_the_items_already_read() {
    let mut aws = fixture_with_buckets();
    let arn = text(&aws.start_import("music", json!({}))["ImportArn"]);
    aws.wait_for_due_import();
    assert!(aws.service.open_import(&arn));
    aws.service.import_items(&arn, [item(json!({"pk": "a"}))]);
    let failure = Failure::new("ItemValidationError", "The source changed");
    aws.service.import_ended(&arn, Err(failure));
    let description = aws.wait_for_import(&arn);
    assert_eq!(description["ImportStatus"], "FAILED");
    assert_eq!(counts(&description), [1, 1, 0]);
    assert_eq!(aws.items("music").len(), 1);
}

/// IMPORT-038.
#[test]
fn an_import_fails_if_its_table_name_is_taken_meanwhile() {
    let mut aws = TestService::with_buckets(Choices::typical());
    let arn = text(&aws.start_import("music", json!({}))["ImportArn"]);
    aws.ok("CreateTable", crate::fixture::table_input("music", json!({})));
    aws.wait_for_due_import();
    assert!(!aws.service.open_import(&arn));
    assert!(aws.service.import_items(&arn, [item(json!({"pk": "a"}))]).is_empty());
    let description = aws.wait_for_import(&arn);
    assert_eq!(description["FailureCode"], "TableAlreadyExists");
    assert!(aws.items("music").is_empty());
}

#[test]
fn a_finished_import_ignores_further_calls() {
    let mut aws = fixture_with_buckets();
    let description = aws.run_import("music", json!({}), vec![item(json!({"pk": "a"}))]);
    let arn = text(&description["ImportArn"]);
    aws.service.import_ended(&arn, Err(Failure::new("X", "x")));
    aws.service.import_items(&arn, [item(json!({"pk": "b"}))]);
    assert!(!aws.service.open_import(&arn));
    assert!(aws.service.next_due_import(aws.now_us).is_none());
    assert_eq!(aws.describe_import(&arn), description);
    assert_eq!(aws.items("music").len(), 1);
}

/// An adversarial backup may read items as of a minute before its request, which here precedes the import.
#[test]
fn a_backup_right_after_an_import_contains_every_item() {
    for seed in 0..20 {
        let mut aws = TestService::with_buckets(Choices::adversarial(seed));
        let items = (0..20).map(|number| item(json!({"pk": format!("k{number}")})));
        aws.run_import("music", json!({}), items.collect());
        while aws.call("CreateBackup", json!({"TableName": "music", "BackupName": "nightly"})).is_err() {
            aws.advance_ms(100);
        }
        let arns = aws.list_backup_arns(json!({}));
        aws.advance_s(400);
        aws.start_restore(&arns[0], "restored", json!({}));
        aws.wait_for_status("restored", "ACTIVE");
        assert_eq!(aws.items("restored"), aws.items("music"));
    }
}

/// IMPORT-008.
#[test]
fn a_table_rejects_most_operations_during_its_import() {
    let mut aws = TestService::with_aws_delays();
    aws.start_import("music", json!({}));
    aws.advance_s(40);
    assert_eq!(aws.table_status("music"), "CREATING");
    let ttl = json!({"Enabled": true, "AttributeName": "expires"});
    let recovery = json!({"PointInTimeRecoveryEnabled": true});
    let on_music_table = |parameters: Value| merged(json!({"TableName": "music"}), parameters);
    for (operation, input, code) in [
        ("PutItem", on_music_table(json!({"Item": wire_item(&json!({"pk": "a"}))})), "ResourceNotFoundException"),
        ("UpdateTable", on_music_table(json!({"DeletionProtectionEnabled": true})), "ResourceInUseException"),
        ("UpdateTimeToLive", on_music_table(json!({"TimeToLiveSpecification": ttl})), "ResourceInUseException"),
        (
            "TagResource",
            json!({"ResourceArn": table_arn("music"), "Tags": [{"Key": "a", "Value": "b"}]}),
            "ResourceNotFoundException",
        ),
        ("CreateBackup", on_music_table(json!({"BackupName": "nightly"})), "ContinuousBackupsUnavailableException"),
        (
            "UpdateContinuousBackups",
            on_music_table(json!({"PointInTimeRecoverySpecification": recovery})),
            "ContinuousBackupsUnavailableException",
        ),
        ("DeleteTable", on_music_table(json!({})), "ResourceInUseException"),
    ] {
        assert_eq!(aws.expect_error(operation, input).code, code, "{operation}");
    }
}

/// LIFECYCLE-008, with delays that vary over their whole permitted range.
#[test]
fn an_import_ends_only_after_its_table_is_active() {
    for seed in 0..30 {
        let mut aws = TestService::adversarial(seed);
        let arn = text(&aws.start_import("music", json!({}))["ImportArn"]);
        let started_us = aws.now_us;
        aws.wait_for_import(&arn);
        assert_eq!(aws.table_status("music"), "ACTIVE");
        assert!(aws.now_us - started_us < 1_000 * SECOND_US);
    }
}

/// IMPORT-043.
#[test]
fn the_imports_of_a_table_are_listed_in_pages_until_they_expire() {
    let mut aws = TestService::with_fixed_delays();
    let mut arns = Vec::new();
    for (number, table) in ["music", "music-2", "music"].into_iter().enumerate() {
        let token = json!({"ClientToken": format!("token-{number}")});
        let arn = text(&aws.start_import(table, token)["ImportArn"]);
        aws.wait_for_import(&arn);
        aws.ok("DeleteTable", json!({"TableName": table}));
        aws.advance_s(600);
        arns.push(arn);
    }
    let list = |aws: &mut TestService, token: &Value| {
        let input = json!({"TableArn": table_arn("music"), "PageSize": 1, "NextToken": token});
        aws.ok("ListImports", input)
    };
    let first = list(&mut aws, &Value::Null);
    let second = list(&mut aws, &first["NextToken"]);
    assert_eq!(first["ImportSummaryList"][0]["ImportArn"], arns[2]);
    assert_eq!(second["ImportSummaryList"][0]["ImportArn"], arns[0]);
    // A full page has a token, even if nothing follows (AWS record 23.11 in `corpus/records`).
    let third = list(&mut aws, &second["NextToken"]);
    assert_eq!(third, json!({"ImportSummaryList": []}));
    aws.advance_s(91 * 24 * 3_600);
    assert_eq!(list(&mut aws, &Value::Null)["ImportSummaryList"], json!([]));
    aws.service.check_invariants().unwrap();
}

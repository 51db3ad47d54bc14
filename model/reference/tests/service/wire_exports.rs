//! Snapshots of export and import responses, with the live service's timing (AWS records 4.1..4.23, 5.1..5.14 in
//! `corpus/records`).

use insta::assert_snapshot;
use lookback_reference::{Choices, Failure};
use serde_json::{Value, json};

use crate::fixture::{
    HOUR_US, SECOND_US, TestService, Transcript, export_period, invalid_line_error, merged, source_item, table_arn,
    table_creation_parameters, text,
};

fn fixture_with_one_item() -> TestService {
    // The test plays the part of S3, and `typical` selects the delays recorded from AWS.
    let mut aws = TestService::with_buckets(Choices::typical());
    aws.create_table_with_pitr("music");
    aws.put("music", json!({"pk": "a", "v": 1}));
    aws
}

fn export_input(parameters: Value) -> Value {
    merged(json!({"TableArn": table_arn("music"), "S3Bucket": "demo-bucket"}), parameters)
}

fn import_input(parameters: Value) -> Value {
    merged(
        json!({
            "ClientToken": "token-1",
            "S3BucketSource": {"S3Bucket": "demo-bucket", "S3KeyPrefix": "in/"},
            "InputFormat": "DYNAMODB_JSON",
            "TableCreationParameters": table_creation_parameters("music"),
        }),
        parameters,
    )
}

#[test]
fn the_lifecycle_of_an_export() {
    let (mut script, mut aws) = (Transcript::default(), fixture_with_one_item());
    let parameters = json!({"S3Prefix": "nightly", "ClientToken": "token-1"});
    let body = script.call(&mut aws, "ExportTableToPointInTime", export_input(parameters));
    let arn = text(&body["ExportDescription"]["ExportArn"]);
    script.call(&mut aws, "ListExports", json!({}));
    script.note("its objects are written");
    aws.wait_for_due_export();
    aws.service.export_written(&arn, Ok(()));
    script.call(&mut aws, "DescribeExport", json!({"ExportArn": arn}));
    let table_filter = json!({"TableArn": table_arn("music")});
    script.call(&mut aws, "ListExports", table_filter);
    assert_snapshot!(script.text());
}

#[test]
fn the_lifecycle_of_an_incremental_export() {
    let (mut script, mut aws) = (Transcript::default(), fixture_with_one_item());
    // The exported period starts at the next whole second.
    let from_us = aws.now_us - aws.now_us % SECOND_US + SECOND_US;
    aws.now_us = from_us + HOUR_US;
    aws.put("music", json!({"pk": "b", "v": 1}));
    aws.advance_s(1);
    let parameters = merged(
        export_period(from_us, aws.now_us - aws.now_us % SECOND_US),
        json!({"ClientToken": "token-1", "ExportFormat": "ION"}),
    );
    let body = script.call(&mut aws, "ExportTableToPointInTime", export_input(parameters));
    let arn = text(&body["ExportDescription"]["ExportArn"]);
    script.note("its objects are written");
    aws.wait_for_due_export();
    aws.service.export_written(&arn, Ok(()));
    script.call(&mut aws, "DescribeExport", json!({"ExportArn": arn}));
    script.call(&mut aws, "ListExports", json!({}));
    assert_snapshot!(script.text());
}

#[test]
fn an_export_that_fails() {
    let (mut script, mut aws) = (Transcript::default(), fixture_with_one_item());
    let body = script.call(&mut aws, "ExportTableToPointInTime", export_input(json!({})));
    let arn = text(&body["ExportDescription"]["ExportArn"]);
    script.note("its bucket is not there");
    aws.wait_for_due_export();
    let failure = Failure::new("S3NoSuchBucket", "The specified bucket does not exist");
    aws.service.export_written(&arn, Err(failure));
    script.call(&mut aws, "DescribeExport", json!({"ExportArn": arn}));
    script.call(&mut aws, "ListExports", json!({}));
    assert_snapshot!(script.text());
}

#[test]
fn the_lifecycle_of_an_import() {
    let mut script = Transcript::default();
    let mut aws = TestService::with_buckets(Choices::typical());
    let body = script.call(&mut aws, "ImportTable", import_input(json!({})));
    let arn = text(&body["ImportTableDescription"]["ImportArn"]);
    script.expect_error(&mut aws, "DescribeTable", json!({"TableName": "music"}));
    // The test stands in for S3: it tells the service that the source objects exist, then supplies their items.
    script.note("its source is found");
    aws.wait_for_due_import();
    aws.service.open_import(&arn);
    script.call(&mut aws, "DescribeTable", json!({"TableName": "music"}));
    script.note("two valid items and one invalid line are read");
    let items = [
        Ok(source_item(json!({"pk": "a", "v": 1}))),
        Ok(source_item(json!({"pk": "b", "v": 2}))),
        Err(invalid_line_error()),
    ];
    aws.service.import_items(&arn, items);
    // 123 is the number of bytes read.
    aws.service.import_ended(&arn, Ok(123));
    aws.wait_for_status("music", "ACTIVE");
    script.call(&mut aws, "ListImports", json!({}));
    script.note("a moment later");
    aws.wait_for_import(&arn);
    script.call(&mut aws, "DescribeImport", json!({"ImportArn": arn}));
    let table_filter = json!({"TableArn": table_arn("music")});
    script.call(&mut aws, "ListImports", table_filter);
    assert_snapshot!(script.text());
}

#[test]
fn an_import_without_a_bucket() {
    let mut script = Transcript::default();
    let mut aws = TestService::with_buckets(Choices::typical());
    let csv = json!({
        "InputFormat": "CSV",
        "InputFormatOptions": {"Csv": {"Delimiter": ";", "HeaderList": ["pk", "v"]}},
        "InputCompressionType": "ZSTD",
    });
    let body = script.call(&mut aws, "ImportTable", import_input(csv));
    let arn = text(&body["ImportTableDescription"]["ImportArn"]);
    script.note("its bucket is not there");
    aws.wait_for_due_import();
    let failure = Failure::new("S3NoSuchBucket", "The specified bucket does not exist");
    aws.service.import_ended(&arn, Err(failure));
    aws.wait_for_import(&arn);
    script.call(&mut aws, "DescribeImport", json!({"ImportArn": arn}));
    script.expect_error(&mut aws, "DescribeTable", json!({"TableName": "music"}));
    assert_snapshot!(script.text());
}

/// The invalid export and import requests whose errors were recorded from AWS.
#[test]
fn the_recorded_errors() {
    let (mut script, mut aws) = (Transcript::default(), fixture_with_one_item());
    aws.create_table("plain");
    let now_us = aws.now_us;
    let specification = export_period(now_us - HOUR_US, now_us)["IncrementalExportSpecification"].clone();
    for parameters in [
        json!({"TableArn": "music"}),
        json!({"TableArn": table_arn("missing")}),
        json!({"TableArn": table_arn("plain")}),
        json!({"TableArn": format!("{}/index/by-v", table_arn("music"))}),
        json!({"S3Prefix": ""}),
        json!({"S3BucketOwner": "nobody"}),
        json!({"ExportTime": now_us / SECOND_US + 60}),
        json!({"ExportTime": now_us / SECOND_US - 86_400}),
        json!({"ExportType": "INCREMENTAL_EXPORT"}),
        json!({"IncrementalExportSpecification": specification}),
        json!({"ExportType": "FULL_EXPORT", "IncrementalExportSpecification": specification}),
        json!({"ExportType": "INCREMENTAL_EXPORT", "IncrementalExportSpecification": {}}),
        export_period(now_us - HOUR_US, now_us),
        export_period(now_us, now_us + HOUR_US),
        export_period(now_us, now_us),
        json!({"S3SseKmsKeyId": "alias/x"}),
        json!({"FilterSpecification": {}}),
    ] {
        script.expect_error(&mut aws, "ExportTableToPointInTime", export_input(parameters));
    }
    let arn = format!("{}/export/01801627506789-0a1b2c3d", table_arn("music"));
    script.expect_error(&mut aws, "DescribeExport", json!({"ExportArn": arn}));
    let arn = arn.replace("/export/", "/import/");
    script.expect_error(&mut aws, "DescribeImport", json!({"ImportArn": arn}));
    script.expect_error(&mut aws, "DescribeImport", json!({"ImportArn": table_arn("music")}));
    for parameters in [
        json!({}),
        json!({"ClientToken": null}),
        json!({"InputCompressionType": "BZIP2"}),
        json!({"InputFormatOptions": {"Csv": {"Delimiter": ";"}}}),
    ] {
        script.expect_error(&mut aws, "ImportTable", import_input(parameters));
    }
    assert_snapshot!(script.text());
}

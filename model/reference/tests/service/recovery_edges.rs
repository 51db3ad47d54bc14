//! Exact responses of restores and exports that the conformance cases do not require of other services. The numbered
//! records are in `corpus/records`.

use lookback_reference::Choices;
use serde_json::{Value, json};

use crate::fixture::{
    SECOND_US, START_US, TestService, capacity, error_response, export_period, export_time, global_index,
    indexed_table_parameters, merged, records, restore_input, table_arn, timestamp_to_us, validation_error,
};

/// EXPORT-FULL-008.
#[test]
fn an_export_time_of_now_is_accepted_and_excludes_later_writes() {
    for choices in [Choices::exact(), Choices::typical()] {
        let mut aws = TestService::with_buckets(choices);
        aws.create_table("music");
        aws.advance_s(60);
        aws.set_recovery("music", true, None);
        let error = aws.expect_export_error("music", export_time(aws.now_us - SECOND_US));
        assert!(error.message.starts_with("Point in Time Recovery is not"));
        aws.put("music", json!({"pk": "before"}));
        aws.start_export("music", export_time(aws.now_us));
        aws.put("music", json!({"pk": "after"}));
        assert_eq!(records(&aws.wait_for_due_export()), [json!({"pk": "before"})]);
    }
}

/// Record 19.11.
#[test]
fn an_export_time_of_now_is_accepted_at_once_and_rounded() {
    let mut aws = TestService::with_buckets(Choices::exact());
    aws.create_table_with_pitr("music");
    aws.now_us = START_US + 10 * SECOND_US;
    for (requested_us, reported_us) in [(-400, 0), (-600, -1_000), (0, 0)] {
        let export = aws.start_export("music", export_time(aws.now_us + requested_us));
        assert_eq!(timestamp_to_us(&export["ExportTime"]), aws.now_us + reported_us);
    }
}

/// Record 19.1.
#[test]
fn recovery_finds_a_restore_target_after_some_seconds() {
    let mut aws = TestService::with_aws_delays();
    aws.create_table_with_pitr("music");
    let arn = aws.backup("music");
    aws.start_restore(&arn, "copy", json!({}));
    for (wait_s, code) in
        [(5, Some("TableNotFoundException")), (25, Some("ContinuousBackupsUnavailableException")), (300, None)]
    {
        aws.advance_s(wait_s);
        let error = aws.try_set_recovery("copy", true, None).err();
        assert_eq!(error.map(|error| error.code).as_deref(), code);
    }
}

/// Record 19.2. The messages of the table and of an index differ only in their ending.
#[test]
fn conflicting_overrides_have_the_measured_messages() {
    let mut aws = TestService::with_fixed_delays();
    let index = |name: &str| global_index(name, "genre", "ALL", None);
    aws.create_indexed_table("provisioned");
    let on_demand = json!({"BillingMode": "PAY_PER_REQUEST", "ProvisionedThroughput": null, "GlobalSecondaryIndexes": [index("by-genre")]});
    aws.create_table_with("on-demand", merged(indexed_table_parameters(), on_demand));
    let (provisioned, on_demand) = (aws.backup("provisioned"), aws.backup("on-demand"));
    let mut check = |arn: &str, overrides: Value, text: &str| {
        let input = restore_input(arn, "copy", overrides);
        let error = aws.expect_error("RestoreTableFromBackup", input);
        assert_eq!(error, validation_error(format!("Invalid Request: {text}")));
    };
    let (units, limit) = (Some(capacity(2, 3)), Some(json!({"MaxReadRequestUnits": 5})));
    let no_units = "Cannot override ProvisionedThroughput";
    let no_limit = "Cannot override MaxReadRequestUnits for OnDemandThroughput";
    let must = "Must override ProvisionedThroughput if BillingMode is overridden to PROVISIONED";
    #[rustfmt::skip]
    let rows = [
        (&on_demand, None, &units, &None, format!("{no_units} unless BillingMode is PROVISIONED")),
        (&on_demand, Some("PAY_PER_REQUEST"), &units, &None, format!("{no_units} if BillingMode is overridden to PAY_PER_REQUEST")),
        (&on_demand, Some("PROVISIONED"), &None, &limit, must.to_owned()),
        (&on_demand, Some("PROVISIONED"), &units, &limit, format!("{no_limit} when BillingMode is PROVISIONED")),
        (&on_demand, None, &units, &limit, format!("{no_limit} when ProvisionedThroughputOverride is present")),
        (&provisioned, None, &units, &limit, format!("{no_limit} when ProvisionedThroughputOverride is present")),
        (&provisioned, None, &None, &limit, format!("{no_limit} unless BillingModeOverride is PAY_PER_REQUEST")),
    ];
    for (arn, billing, throughput, limits, text) in rows {
        let table = json!({"BillingModeOverride": billing, "ProvisionedThroughputOverride": throughput, "OnDemandThroughputOverride": limits});
        check(arn, table, &text);
        let entry =
            merged(index("by-genre"), json!({"ProvisionedThroughput": throughput, "OnDemandThroughput": limits}));
        let table_units = units.as_ref().filter(|_| billing == Some("PROVISIONED"));
        let overrides = json!({"BillingModeOverride": billing, "ProvisionedThroughputOverride": table_units, "GlobalSecondaryIndexOverride": [entry]});
        check(arn, overrides, &format!("{text} for index by-genre"));
    }
    let to_provisioned = json!({"BillingModeOverride": "PROVISIONED", "ProvisionedThroughputOverride": units});
    check(&on_demand, to_provisioned, &format!("{must} for index by-genre"));
    let listed = |index: Value| json!({"GlobalSecondaryIndexOverride": [index]});
    check(&provisioned, listed(index("by-genre")), "Must specify provisioned throughput for index by-genre");
    check(
        &on_demand,
        listed(global_index("by-genre", "genre", "KEYS_ONLY", None)),
        "Index by-genre does not match a secondary index that existed in the source table and cannot be created during \
         the restore operation",
    );
}

/// Records 19.3 and 19.4.
#[test]
fn an_export_names_an_invalid_arn_and_a_time_in_the_future() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table_with_pitr("music");
    for arn in [String::new(), "x".repeat(1025)] {
        let error = aws.expect_export_error("music", json!({"TableArn": arn}));
        assert_eq!(error, validation_error("Invalid TableArn: Invalid Table ARN"));
    }
    let period = export_period(START_US + 60 * SECOND_US, START_US + 3_600 * SECOND_US);
    let message = aws.expect_export_error("music", period).message;
    assert!(message.ends_with("current time : 2023-11-14T23:13:20Z"), "{message}");
}

/// Record 19.5.
#[test]
fn a_point_in_time_restore_checks_its_source_before_a_missing_time() {
    let mut aws = TestService::with_fixed_delays();
    let required = "The parameter 'TableName' is required but was not present in the request";
    for (source, error) in [
        (json!({}), validation_error(required)),
        (json!({"SourceTableName": "gone"}), error_response("TableNotFoundException", "Table not found: gone")),
        (
            json!({"SourceTableName": "gone", "SourceTableArn": table_arn("gone")}),
            validation_error("Invalid Request: Must provide exactly one of: sourceTableArn, sourceTableName"),
        ),
        (
            json!({"SourceTableArn": table_arn("gone/index/by-genre")}),
            validation_error("Invalid Request: Table ARN is invalid."),
        ),
    ] {
        let input = merged(source, json!({"TargetTableName": "copy"}));
        assert_eq!(aws.expect_error("RestoreTableToPointInTime", input), error);
    }
}

/// Record 19.17.
#[test]
fn a_line_feed_after_a_backup_arn_is_ignored() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table("music");
    let arn = aws.backup("music");
    let line = format!("{arn}\n");
    aws.restore_with(&line, "copy", json!({}));
    for operation in ["DescribeBackup", "DeleteBackup"] {
        let response = aws.ok(operation, json!({"BackupArn": line}));
        let details = &response["BackupDescription"]["BackupDetails"];
        assert_eq!(details["BackupArn"], arn);
    }
}

/// Record 19.18 and conflict C9.
#[test]
fn a_point_in_time_restore_names_what_is_missing() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table_with_pitr("music");
    let required = || validation_error("The parameter 'TableName' is required but was not present in the request");
    let not_found = |message: &str| error_response("TableNotFoundException", message);
    let by_arn = |arn: String| json!({"SourceTableArn": arn, "TargetTableName": "copy", "SSESpecificationOverride": {"Enabled": true}});
    let elsewhere = table_arn("gone").replace("us-east-1", "eu-west-2");
    for (input, error) in [
        (json!({}), required()),
        (json!({"SourceTableName": "music"}), required()),
        (json!({"SourceTableName": "gone"}), required()),
        (json!({"TargetTableName": "c d"}), required()),
        (by_arn(table_arn("gone")), not_found("Table not found: gone")),
        (by_arn(elsewhere), not_found("Table not found")),
    ] {
        let input = merged(input, json!({"UseLatestRestorableTime": true}));
        assert_eq!(aws.expect_error("RestoreTableToPointInTime", input), error);
    }
}

/// Record 19.19.
#[test]
fn an_override_of_one_on_demand_limit_keeps_the_other() {
    let mut aws = TestService::with_fixed_delays();
    let limits = |reads: i64, writes: i64| json!({"MaxReadRequestUnits": reads, "MaxWriteRequestUnits": writes});
    let index = |limits: Value| {
        let index = global_index("by-genre", "genre", "ALL", None);
        merged(index, json!({"OnDemandThroughput": limits}))
    };
    let settings = json!({
        "BillingMode": "PAY_PER_REQUEST", "ProvisionedThroughput": null,
        "OnDemandThroughput": limits(11, 12), "GlobalSecondaryIndexes": [index(limits(21, 22))],
    });
    aws.create_table_with("music", merged(indexed_table_parameters(), settings));
    let arn = aws.backup("music");
    let overrides = json!({
        "OnDemandThroughputOverride": {"MaxReadRequestUnits": 30},
        "GlobalSecondaryIndexOverride": [index(json!({"MaxWriteRequestUnits": 40}))],
    });
    aws.restore_with(&arn, "copy", overrides);
    let copy = aws.describe("copy");
    assert_eq!(copy["OnDemandThroughput"], limits(30, 12));
    let index = &copy["GlobalSecondaryIndexes"][0];
    assert_eq!(index["OnDemandThroughput"], limits(21, 40));
}

/// Records 19.12 to 19.14.
#[test]
fn names_periods_and_flags_are_read_as_measured() {
    let mut aws = TestService::with_fixed_delays();
    let (update, restore) = ("UpdateContinuousBackups", "RestoreTableToPointInTime");
    let period = |name: &str, days: f64| {
        let recovery = json!({"PointInTimeRecoveryEnabled": true, "RecoveryPeriodInDays": days});
        json!({"TableName": name, "PointInTimeRecoverySpecification": recovery})
    };
    let names = |source: &str, target: &str| json!({"SourceTableName": source, "TargetTableName": target});
    let at =
        |latest: &str| merged(names("gone", "copy"), json!({"RestoreDateTime": 1, "UseLatestRestorableTime": latest}));
    let length = "TableName must be at least 3 characters long and at most 255 characters long";
    #[rustfmt::skip]
    let rows = [
        (restore, names("", "copy"), length),
        (restore, names("music", "x"), length),
        ("RestoreTableFromBackup", restore_input(&format!("{}/backup/01489602797149-73d8d5bc", table_arn("music")), "", json!({})), length),
        ("DescribeContinuousBackups", json!({"TableName": ""}), "2 validation errors detected: Value '' at 'tableName'"),
        (update, period("bad name!", 0.0), "1 validation error detected: Value 'bad name!' at 'tableName'"),
        (update, period("gone", -1.5), "1 validation error detected: Value '-1' at"),
        (update, period("gone", 1e20), "1 validation error detected: Value '2147483647' at"),
        (restore, at("yes"), "Invalid Request: Both RestoreDateTime and"),
        (restore, at("0"), "Table not found: gone"),
    ];
    for (operation, input, start) in rows {
        let message = aws.expect_error(operation, input).message;
        assert!(message.starts_with(start), "{operation}: {message}");
    }
}

/// AWS records 12.16 and 24.8 in `corpus/records`.
#[test]
fn the_start_of_the_window_lacks_the_writes_of_its_second() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table("music");
    for key in ["changed", "deleted"] {
        aws.put("music", json!({"pk": key, "v": 1}));
    }
    let at_start = aws.items("music");
    aws.advance_s(5);
    let start_s = aws.now_us / 1_000_000;
    aws.advance_ms(300);
    for key in ["changed", "new", "changed"] {
        aws.put("music", json!({"pk": key, "v": 2}));
    }
    aws.ok("DeleteItem", json!({"TableName": "music", "Key": {"pk": {"S": "deleted"}}}));
    let at_enabling = aws.items("music");
    aws.advance_ms(300);
    let recovery = json!({"PointInTimeRecoveryEnabled": true});
    aws.ok("UpdateContinuousBackups", json!({"TableName": "music", "PointInTimeRecoverySpecification": recovery}));
    assert_eq!(aws.items("music"), at_enabling);
    for (target, time, expected) in [
        ("earliest", json!({"RestoreDateTime": start_s}), at_start),
        ("latest", json!({"UseLatestRestorableTime": true}), at_enabling),
    ] {
        let names = json!({"SourceTableName": "music", "TargetTableName": target});
        aws.ok("RestoreTableToPointInTime", merged(names, time));
        aws.wait_for_pending_changes();
        assert_eq!(aws.items(target), expected, "{target}");
    }
}

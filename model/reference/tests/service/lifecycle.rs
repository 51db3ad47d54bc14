//! Status transitions and their timing, in the model's three modes: exact (short fixed delays), typical (delays
//! recorded from AWS) and adversarial (seeded delays over the whole permitted range).

use lookback_reference::{Choices, Settings};
use serde_json::json;

use crate::fixture::{
    DAY_US, HOUR_US, SECOND_US, START_US, TestService, error_response, merged, restore_time, table_input,
    table_not_found, text,
};

#[test]
fn a_backup_is_creating_and_then_available() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table("music");
    let arn = text(&aws.start_backup("music")["BackupArn"]);
    assert_eq!(aws.backup_status(&arn), "CREATING");
    aws.advance_us(49_999);
    assert_eq!(aws.backup_status(&arn), "CREATING");
    aws.advance_us(1);
    assert_eq!(aws.backup_status(&arn), "AVAILABLE");
}

#[test]
fn an_adversarial_backup_is_creating_for_at_least_a_minute() {
    for seed in 0..20 {
        let mut aws = TestService::adversarial(seed);
        aws.create_table("music");
        let arn = text(&aws.start_backup("music")["BackupArn"]);
        aws.advance_us(59_999_999);
        assert_eq!(aws.backup_status(&arn), "CREATING", "{seed}");
        aws.advance_s(240);
        assert_eq!(aws.backup_status(&arn), "AVAILABLE", "{seed}");
    }
}

#[test]
fn delays_in_exact_mode_are_configurable() {
    let choices = Choices { exact_backup_us: 0, exact_restore_us: 7_000_000, ..Choices::exact() };
    let mut aws = TestService::new(Settings { choices, ..Settings::default() }, START_US);
    aws.create_table("music");
    let arn = text(&aws.start_backup("music")["BackupArn"]);
    assert_eq!(aws.backup_status(&arn), "AVAILABLE", "a delay of zero makes the backup available immediately");
    aws.start_restore(&arn, "again", json!({}));
    aws.advance_us(6_999_999);
    assert_eq!(aws.table_status("again"), "CREATING");
    aws.advance_us(1);
    assert_eq!(aws.table_status("again"), "ACTIVE");
}

#[test]
fn the_restore_delay_in_typical_mode_is_configurable() {
    let choices = Choices { typical_restore_us: 20_000_000, ..Choices::typical() };
    let mut aws = TestService::new(Settings { choices, ..Settings::default() }, START_US);
    aws.create_table("music");
    let arn = aws.backup("music");
    aws.start_restore(&arn, "again", json!({}));
    aws.advance_s(20);
    assert_eq!(aws.table_status("again"), "ACTIVE");
}

#[test]
fn statuses_do_not_depend_on_polling() {
    let final_state = |polls: bool| {
        let mut aws = TestService::with_aws_delays();
        aws.create_table("music");
        let arn = aws.backup("music");
        aws.start_restore(&arn, "again", json!({}));
        for _ in 0..200 {
            aws.advance_s(1);
            if polls {
                aws.table_status("again");
                aws.backup_status(&arn);
            }
        }
        (aws.table_status("again"), aws.backup_status(&arn), aws.describe("again"))
    };
    assert_eq!(final_state(true), final_state(false));
}

#[test]
fn pending_operations_finish_after_a_clock_jump_of_years() {
    let mut aws = TestService::adversarial(3);
    aws.create_table("music");
    let arn = text(&aws.start_backup("music")["BackupArn"]);
    aws.advance_us(3_650 * crate::fixture::DAY_US);
    aws.start_restore(&arn, "again", json!({}));
    aws.start_delete_table("music");
    aws.advance_us(3_650 * crate::fixture::DAY_US);
    assert_eq!((aws.table_status("again").as_str(), aws.table_status("music").as_str()), ("ACTIVE", "gone"));
}

#[test]
fn no_status_change_is_scheduled_after_all_operations_finish() {
    let mut aws = TestService::with_aws_delays();
    aws.create_table("music");
    let arn = aws.backup("music");
    aws.restore(&arn, "again");
    aws.delete_table("music");
    assert_eq!(aws.service.next_due(aws.now_us), None);
}

#[test]
fn next_due_reports_the_time_of_a_status_change() {
    let mut aws = TestService::with_aws_delays();
    aws.create_table("music");
    let arn = text(&aws.start_backup("music")["BackupArn"]);
    let due_us = aws.service.next_due(aws.now_us).unwrap();
    aws.now_us = due_us - 1;
    assert_eq!(aws.backup_status(&arn), "CREATING");
    aws.now_us = due_us;
    assert_eq!(aws.backup_status(&arn), "AVAILABLE");
}

#[test]
fn in_typical_mode_backups_are_unavailable_for_three_seconds_after_table_creation() {
    let mut aws = TestService::with_aws_delays();
    aws.ok("CreateTable", table_input("music", json!({})));
    aws.advance_s(3);
    assert_eq!(aws.table_status("music"), "ACTIVE");
    let unavailable = error_response(
        "ContinuousBackupsUnavailableException",
        "Backups are being enabled for the table: music. Please retry later",
    );
    let backup = json!({"TableName": "music", "BackupName": "nightly"});
    assert_eq!(aws.expect_error("CreateBackup", backup), unavailable);
    for is_enabled in [true, false] {
        let result = aws.try_set_recovery("music", is_enabled, None);
        assert_eq!(result.unwrap_err(), unavailable);
    }
    let status = |aws: &mut TestService| {
        let body = aws.ok("DescribeContinuousBackups", json!({"TableName": "music"}));
        text(&body["ContinuousBackupsDescription"]["ContinuousBackupsStatus"])
    };
    assert_eq!(status(&mut aws), "DISABLED");
    aws.advance_s(3);
    assert_eq!(status(&mut aws), "ENABLED");
    aws.start_backup("music");
}

#[test]
fn a_table_can_be_backed_up_only_briefly_after_delete_table() {
    let mut aws = TestService::with_aws_delays();
    aws.create_table("music");
    aws.put("music", json!({"pk": "a"}));
    aws.start_delete_table("music");
    aws.advance_ms(1_299);
    let arn = text(&aws.start_backup("music")["BackupArn"]);
    aws.advance_ms(1);
    assert_eq!(aws.table_status("music"), "DELETING");
    let backup = json!({"TableName": "music", "BackupName": "nightly"});
    assert_eq!(aws.expect_error("CreateBackup", backup), table_not_found("music"));
    aws.wait_for_pending_changes();
    aws.restore(&arn, "again");
    assert_eq!(aws.items("again").len(), 1);
}

#[test]
fn in_typical_mode_a_restore_takes_two_hundred_seconds() {
    let mut aws = TestService::with_aws_delays();
    aws.create_table("music");
    let arn = aws.backup("music");
    aws.start_restore(&arn, "again", json!({}));
    aws.advance_us(199_999_999);
    assert_eq!(aws.table_status("again"), "CREATING");
    aws.advance_us(1);
    assert_eq!(aws.table_status("again"), "ACTIVE");
}

#[test]
fn adversarial_restore_durations_stay_within_the_observed_range() {
    for seed in 0..20 {
        let mut aws = TestService::adversarial(seed);
        aws.create_table("music");
        let arn = aws.backup("music");
        aws.start_restore(&arn, "again", json!({}));
        let from_us = aws.now_us;
        while aws.table_status("again") == "CREATING" {
            aws.now_us = aws.service.next_due(aws.now_us).unwrap();
        }
        assert!((1_000_000..=767_000_000).contains(&(aws.now_us - from_us)), "{seed}");
    }
}

/// TTL-005.
#[test]
fn an_expired_item_is_readable_for_ten_minutes() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table("music");
    let ttl = json!({"Enabled": true, "AttributeName": "ttl"});
    aws.ok("UpdateTimeToLive", json!({"TableName": "music", "TimeToLiveSpecification": ttl}));
    aws.put("music", json!({"pk": "a", "ttl": aws.now_us / SECOND_US}));
    aws.advance_s(599);
    assert!(aws.get("music", json!({"pk": "a"})).is_some());
    aws.advance_s(2);
    assert!(aws.get("music", json!({"pk": "a"})).is_none());
}

#[test]
fn a_backup_is_in_use_exactly_until_its_restore_ends() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table("music");
    let arn = aws.backup("music");
    let delete = json!({"BackupArn": arn});
    aws.start_restore(&arn, "again", json!({}));
    aws.advance_us(999_999);
    assert_eq!(aws.expect_error("DeleteBackup", delete).code, "BackupInUseException");
    aws.advance_us(1);
    aws.start_restore(&arn, "third", json!({}));
    aws.advance_s(1);
    aws.delete_backup(&arn);
}

/// EXPORT-API-015, IMPORT-048.
#[test]
fn exports_and_imports_are_retained_for_ninety_days() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table_with_pitr("music");
    let export = text(&aws.export("music", json!({}))["ExportArn"]);
    aws.advance_us(90 * DAY_US - 1);
    aws.describe_export(&export);
    aws.advance_us(1);
    let error = aws.expect_error("DescribeExport", json!({"ExportArn": export}));
    assert_eq!(error.code, "ExportNotFoundException");
    let import = text(&aws.start_import("new", json!({}))["ImportArn"]);
    aws.wait_for_import(&import);
    aws.advance_us(90 * DAY_US - 1);
    aws.describe_import(&import);
    aws.advance_us(1);
    let error = aws.expect_error("DescribeImport", json!({"ImportArn": import}));
    assert_eq!(error.code, "ImportNotFoundException");
}

/// TTL-004.
#[test]
fn ttl_can_be_updated_again_only_after_an_hour() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table("music");
    let ttl = |enabled| json!({"TableName": "music", "TimeToLiveSpecification": {"Enabled": enabled, "AttributeName": "ttl"}});
    aws.ok("UpdateTimeToLive", ttl(true));
    aws.advance_us(HOUR_US - 1);
    aws.expect_error("UpdateTimeToLive", ttl(false));
    aws.advance_us(1);
    aws.ok("UpdateTimeToLive", ttl(false));
}

/// LIST-BACKUPS-009: the creation time is compared at its reported precision.
#[test]
fn list_backups_time_bounds_are_inclusive_at_millisecond_precision() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table("music");
    aws.now_us = START_US + 10 * SECOND_US;
    aws.start_backup("music");
    let created_s = aws.now_us as f64 / 1e6;
    for (bound, offset_s, expected_count) in [
        ("TimeRangeLowerBound", 0.0004, 1),
        ("TimeRangeLowerBound", 0.001, 0),
        ("TimeRangeUpperBound", 0.0, 1),
        ("TimeRangeUpperBound", -0.001, 0),
    ] {
        let listed = aws.list_backup_arns(json!({bound: created_s + offset_s}));
        assert_eq!(listed.len(), expected_count, "{bound} {offset_s}");
    }
}

/// AWS record S10 in `corpus/records`: the latest restorable time has fractional seconds only after it moves past the
/// start of the recovery window.
#[test]
fn the_latest_restorable_time_in_errors_has_no_fraction_at_the_window_start() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table("music");
    aws.advance_s(1);
    aws.set_recovery("music", true, None);
    aws.now_us = START_US + 299 * SECOND_US + 95_000;
    let source = json!({"SourceTableName": "music", "TargetTableName": "again"});
    let error = aws.expect_error("RestoreTableToPointInTime", merged(source, restore_time(START_US - SECOND_US)));
    let latest = "LatestRestorableDateTime '2023-11-14T22:13:21Z'";
    assert!(error.message.contains(latest), "{error:?}");
}

/// TABLE-009, TABLE-015.
#[test]
fn deletion_protection_and_on_demand_limits_change_at_once() {
    let mut aws = TestService::with_aws_delays();
    let protect = |aws: &mut TestService, table: &str, is_on: bool| {
        let input = json!({"TableName": table, "DeletionProtectionEnabled": is_on});
        aws.ok("UpdateTable", input)["TableDescription"]["TableStatus"].take()
    };
    aws.create_table_with("Music", json!({"DeletionProtectionEnabled": true}));
    assert_eq!(protect(&mut aws, "Music", false), "ACTIVE");
    aws.start_delete_table("Music");
    aws.create_table("Busy");
    let limits = json!({"TableName": "Busy", "OnDemandThroughput": {"MaxReadRequestUnits": 10}});
    assert_eq!(aws.ok("UpdateTable", limits)["TableDescription"]["TableStatus"], "ACTIVE");
    let stream = json!({"StreamEnabled": true, "StreamViewType": "KEYS_ONLY"});
    aws.ok("UpdateTable", json!({"TableName": "Busy", "StreamSpecification": stream}));
    assert_eq!(protect(&mut aws, "Busy", true), "UPDATING");
    let error = aws.expect_error("DeleteTable", json!({"TableName": "Busy"}));
    assert!(error.message.ends_with("Table is being updated: Busy"));
}

//! How stale descriptions, listings and the settings recorded in backups can be, up to the longest permitted delays.
//!
//! Adversarial mode draws each delay from its whole permitted range, by seed. Typical mode has the delays recorded from
//! AWS, and exact mode short, fixed ones.

use lookback_reference::{Choices, Settings};
use serde_json::{Value, json};

use crate::fixture::{
    DAY_US, SECOND_US, START_US, TestService, error_response, merged, table_input, text, timestamp_to_us,
};

const SEEDS: u64 = 40;

/// DescribeTable may miss a new table for a few seconds, but not once it is writable (TABLE-002).
#[test]
fn describe_table_may_miss_a_new_table_for_three_seconds() {
    let mut late_count = 0;
    for seed in 0..SEEDS {
        let mut aws = TestService::adversarial(seed);
        aws.ok("CreateTable", table_input("music", json!({})));
        let mut hidden_ms = 0;
        while let Err(error) = aws.call("DescribeTable", json!({"TableName": "music"})) {
            let text = "Requested resource not found: Table: music not found";
            assert_eq!(error, error_response("ResourceNotFoundException", text));
            assert!(hidden_ms <= 3_000, "{seed}");
            hidden_ms += 100;
            aws.advance_ms(100);
        }
        late_count += i32::from(hidden_ms > 1_000);
        // Once described, the table stays visible.
        aws.advance_ms(100);
        aws.describe("music");
    }
    assert!(late_count > 5, "{late_count} of {SEEDS}");
}

#[test]
fn a_writable_table_can_be_described() {
    for seed in 0..SEEDS {
        let mut aws = TestService::adversarial(seed);
        aws.ok("CreateTable", table_input("music", json!({})));
        let item = json!({"TableName": "music", "Item": {"pk": {"S": "a"}}});
        while aws.call("PutItem", item.clone()).is_err() {
            aws.advance_ms(10);
        }
        assert_eq!(aws.describe("music")["TableStatus"], "ACTIVE", "{seed}");
    }
}

#[test]
fn a_new_table_is_listed_and_its_name_reserved_immediately() {
    for seed in 0..SEEDS {
        let mut aws = TestService::adversarial(seed);
        aws.ok("CreateTable", table_input("music", json!({})));
        assert_eq!(aws.tables(), ["music"]);
        let error = aws.expect_error("CreateTable", table_input("music", json!({})));
        assert_eq!(error.code, "ResourceInUseException");
    }
}

/// AWS record 2.7 in `corpus/records`.
#[test]
fn a_restoring_table_can_be_described_at_once() {
    for seed in 0..SEEDS {
        let mut aws = TestService::adversarial(seed);
        aws.create_table("music");
        let arn = aws.backup("music");
        aws.start_restore(&arn, "again", json!({}));
        assert_eq!(aws.describe("again")["TableStatus"], "CREATING", "{seed}");
    }
}

/// LIST-BACKUPS-020, LIFECYCLE-004.
#[test]
fn backup_creation_and_deletion_are_visible_immediately() {
    for seed in 0..SEEDS {
        let mut aws = TestService::adversarial(seed);
        aws.create_table("music");
        let arn = text(&aws.start_backup("music")["BackupArn"]);
        assert_eq!(aws.list_backup_arns(json!({})), [arn.as_str()]);
        assert_ne!(aws.backup_status(&arn), "gone");
        aws.wait_for_pending_changes();
        aws.delete_backup(&arn);
        assert_eq!(aws.backup_status(&arn), "gone");
        assert_eq!(aws.list_backup_arns(json!({})), Vec::<String>::new());
    }
}

/// SYSTEM-BACKUP-001: listed within ten seconds, even if the table still exists. The expiry time is exact.
#[test]
fn a_system_backup_is_listed_within_seconds_and_its_expiry_does_not_lag() {
    let (mut late_count, mut listed_while_deleting) = (0, 0);
    for seed in 0..SEEDS {
        let mut aws = TestService::adversarial(seed);
        aws.create_table_with_pitr("music");
        aws.start_delete_table("music");
        let deleted_us = aws.now_us;
        while aws.system_backups().is_empty() {
            let waited_us = aws.now_us - deleted_us;
            assert!(waited_us <= 10 * SECOND_US, "{seed}: {waited_us}");
            aws.advance_ms(100);
        }
        listed_while_deleting += i32::from(aws.table_status("music") == "DELETING");
        late_count += i32::from(aws.now_us - deleted_us > 8 * SECOND_US);
        let created_us = deleted_us - deleted_us.rem_euclid(1_000);
        aws.now_us = created_us + 35 * DAY_US - 1;
        assert_eq!(aws.system_backups().len(), 1, "{seed}");
        aws.now_us += 1;
        assert_eq!(aws.system_backups().len(), 0, "{seed}");
    }
    assert!(late_count > 10 && listed_while_deleting > 5, "{late_count} and {listed_while_deleting} of {SEEDS}");
}

/// SYSTEM-BACKUP-005, record 6.2.7: the period counts even if recovery is enabled just after DeleteTable.
#[test]
fn a_system_backup_lasts_for_the_recovery_period_unless_35_days_are_chosen() {
    for period_days in [1, 7, 35] {
        let services = [
            (Choices::exact(), period_days, false),
            (Choices::typical(), period_days, false),
            (Choices::typical(), period_days, true),
            (Choices::adversarial(1), 35, false),
            (Choices::adversarial(2), period_days, false),
        ];
        for (choices, lifetime_days, is_enabled_late) in services {
            let settings = Settings { choices, ..Settings::default() };
            let mut aws = TestService::new(settings, START_US);
            aws.create_table_with_pitr("music");
            if is_enabled_late {
                aws.set_recovery("music", false, None);
                aws.start_delete_table("music");
                aws.set_recovery("music", true, Some(period_days));
            } else {
                aws.set_recovery("music", true, Some(period_days));
                aws.start_delete_table("music");
            }
            aws.advance_ms(20_000);
            let summary = aws.system_backups().remove(0);
            let expires_us = timestamp_to_us(&summary["BackupExpiryDateTime"]);
            let created_us = timestamp_to_us(&summary["BackupCreationDateTime"]);
            assert_eq!(expires_us - created_us, lifetime_days * DAY_US);
            aws.now_us = expires_us - 1;
            assert_eq!(aws.system_backups().len(), 1);
            aws.now_us = expires_us;
            assert_eq!(aws.system_backups().len(), 0);
        }
    }
}

/// A SYSTEM backup holds the table as of the DeleteTable call, even if it is listed before the table is gone.
#[test]
fn a_system_backup_listed_during_deletion_is_unique_and_complete() {
    for seed in 0..SEEDS {
        let mut aws = TestService::adversarial(seed);
        aws.create_table_with_pitr("music");
        aws.put("music", json!({"pk": "a", "v": 1}));
        aws.start_delete_table("music");
        aws.advance_s(10);
        let arn = aws.system_backup();
        aws.wait_for_status("music", "gone");
        aws.advance_s(100);
        assert_eq!(aws.system_backup(), arn);
        aws.start_restore(&arn, "music", json!({}));
        aws.wait_for_status("music", "ACTIVE");
        assert_eq!(aws.items("music").len(), 1, "{seed}");
    }
}

/// TAG-001.
#[test]
fn new_tags_are_listed_within_three_seconds() {
    for seed in 0..SEEDS {
        let mut aws = TestService::adversarial(seed);
        aws.create_table("music");
        let arn = aws.describe("music")["TableArn"].clone();
        let tags = json!([{"Key": "team", "Value": "audio"}]);
        aws.ok("TagResource", json!({"ResourceArn": arn, "Tags": tags}));
        aws.advance_s(3);
        let listed = aws.ok("ListTagsOfResource", json!({"ResourceArn": arn}));
        assert_eq!(listed["Tags"], tags, "{seed}");
    }
}

// --- on-demand throughput limits in backups (BACKUP-CREATE-019, record 1.10)

/// An OnDemandThroughput parameter with this read limit.
fn on_demand_limits(read: i64) -> Value {
    json!({"OnDemandThroughput": {"MaxReadRequestUnits": read, "MaxWriteRequestUnits": 5}})
}

fn set_on_demand_limits(aws: &mut TestService, read: i64) {
    let input = merged(json!({"TableName": "music"}), on_demand_limits(read));
    aws.ok("UpdateTable", input);
    aws.wait_for_pending_changes();
}

/// The MaxReadRequestUnits that a new backup records.
fn backup_read_limit(aws: &mut TestService) -> Option<i64> {
    let arn = text(&aws.start_backup("music")["BackupArn"]);
    let backup = aws.describe_backup(&arn);
    backup["SourceTableDetails"]["OnDemandThroughput"]["MaxReadRequestUnits"].as_i64()
}

#[test]
fn in_typical_mode_a_backup_misses_limits_set_five_seconds_ago() {
    let mut aws = TestService::with_aws_delays();
    aws.create_table("music");
    set_on_demand_limits(&mut aws, 10);
    aws.advance_s(5);
    assert_eq!(backup_read_limit(&mut aws), None);
    aws.advance_s(60);
    assert_eq!(backup_read_limit(&mut aws), Some(10));
    set_on_demand_limits(&mut aws, 20);
    assert_eq!(backup_read_limit(&mut aws), Some(10));
    aws.advance_s(60);
    assert_eq!(backup_read_limit(&mut aws), Some(20));
}

#[test]
fn limits_in_backups_lag_by_at_most_five_minutes_and_never_in_exact_mode() {
    let mut late_count = 0;
    for seed in 0..SEEDS {
        let mut aws = TestService::adversarial(seed);
        aws.create_table("music");
        set_on_demand_limits(&mut aws, 10);
        late_count += i32::from(backup_read_limit(&mut aws).is_none());
        aws.advance_s(300);
        assert_eq!(backup_read_limit(&mut aws), Some(10), "{seed}");
    }
    assert!(late_count > 20, "{late_count} of {SEEDS}");
    let mut aws = TestService::with_fixed_delays();
    aws.create_table("music");
    set_on_demand_limits(&mut aws, 10);
    assert_eq!(backup_read_limit(&mut aws), Some(10));
}

#[test]
fn a_restore_has_the_limits_that_its_backup_reports() {
    let mut aws = TestService::with_aws_delays();
    aws.create_table_with("music", on_demand_limits(10));
    aws.advance_s(600);
    set_on_demand_limits(&mut aws, 20);
    let arn = text(&aws.start_backup("music")["BackupArn"]);
    aws.advance_s(600);
    let backup_limits = aws.describe_backup(&arn)["SourceTableDetails"]["OnDemandThroughput"].take();
    assert_eq!(backup_limits["MaxReadRequestUnits"], 10);
    aws.restore(&arn, "again");
    assert_eq!(aws.describe("again")["OnDemandThroughput"], backup_limits);
}

#[test]
fn limits_of_a_previous_billing_mode_are_not_reported() {
    let mut aws = TestService::with_aws_delays();
    aws.create_table_with("music", on_demand_limits(10));
    aws.advance_s(600);
    let capacity = json!({"ReadCapacityUnits": 1, "WriteCapacityUnits": 1});
    let switch = json!({
        "TableName": "music", "BillingMode": "PROVISIONED", "ProvisionedThroughput": capacity,
    });
    aws.ok("UpdateTable", switch);
    aws.wait_for_pending_changes();
    assert_eq!(backup_read_limit(&mut aws), None);
    assert!(aws.now_us < START_US + 700 * SECOND_US, "the backup must be taken soon after the billing mode switch");
}

#[test]
fn writes_after_the_deletion_was_requested_do_not_reach_a_system_backup() {
    for mut aws in [TestService::with_fixed_delays(), TestService::with_aws_delays(), TestService::adversarial(1)] {
        aws.create_table_with_pitr("music");
        aws.put("music", json!({"pk": "a", "v": 2}));
        aws.start_delete_table("music");
        aws.put("music", json!({"pk": "a", "v": 3}));
        aws.put("music", json!({"pk": "b", "v": 3}));
        aws.advance_s(60);
        let arn = aws.system_backup();
        aws.start_restore(&arn, "again", json!({}));
        aws.wait_for_status("again", "ACTIVE");
        let items = aws.items("again");
        assert_eq!(items.into_values().collect::<Vec<_>>(), [json!({"pk": "a", "v": 2})]);
    }
}

#[test]
fn adversarial_mode_omits_the_undocumented_recovery_window_days() {
    let mut aws = TestService::adversarial(1);
    aws.create_table_with_pitr("music");
    let recovery = aws.describe_recovery("music");
    assert_eq!(recovery["RecoveryPeriodInDays"], 35);
    assert_eq!(recovery.get("PointInTimeRecoveryWindowDays"), None);
}

/// A second tag change builds on the first, even before the first is visible (TAG-001).
#[test]
fn readers_see_old_tags_until_a_change_propagates() {
    let mut aws = TestService::with_aws_delays();
    aws.create_table("music");
    let arn = aws.describe("music")["TableArn"].clone();
    let tag = |aws: &mut TestService, key: &str| {
        let tags = json!([{"Key": key, "Value": ""}]);
        aws.ok("TagResource", json!({"ResourceArn": arn, "Tags": tags}));
    };
    let tags = |aws: &mut TestService| {
        let listed = aws.ok("ListTagsOfResource", json!({"ResourceArn": arn}));
        let tags = listed["Tags"].as_array().unwrap();
        tags.iter().map(|tag| text(&tag["Key"])).collect::<String>()
    };
    tag(&mut aws, "a");
    aws.wait_for_pending_changes();
    tag(&mut aws, "b");
    assert_eq!(tags(&mut aws), "a");
    aws.advance_s(1);
    tag(&mut aws, "c");
    aws.wait_for_pending_changes();
    assert_eq!(tags(&mut aws), "abc");
}

//! Rate limits in each throttling mode: none, those that AWS documents, and those that were observed on AWS.

use lookback_reference::Throttling;
use serde_json::json;

use crate::fixture::{TestService, error_response, text};

/// Sends the same request `calls` times at one instant and counts those that succeed. The others must be throttled.
fn accepted_count(aws: &mut TestService, operation: &str, input: &serde_json::Value, calls: usize) -> usize {
    (0..calls)
        .filter(|_| match aws.call(operation, input.clone()) {
            Ok(_) => true,
            Err(error) => {
                assert_eq!(error, error_response("ThrottlingException", "Rate exceeded"));
                false
            }
        })
        .count()
}

/// A fixture with one backup, and the DescribeBackup request for it.
fn fixture_with_backup(throttling: Throttling) -> (TestService, serde_json::Value) {
    let mut aws = TestService::throttled(throttling);
    aws.create_table("music");
    let arn = text(&aws.start_backup("music")["BackupArn"]);
    aws.advance_s(60);
    (aws, json!({"BackupArn": arn}))
}

#[test]
fn nothing_is_throttled_by_default() {
    let (mut aws, backup) = fixture_with_backup(Throttling::Off);
    assert_eq!(accepted_count(&mut aws, "DescribeBackup", &backup, 200), 200);
    assert_eq!(accepted_count(&mut aws, "ListBackups", &json!({}), 200), 200);
}

#[test]
fn documented_rates_are_enforced() {
    let (mut aws, backup) = fixture_with_backup(Throttling::Documented);
    assert_eq!(accepted_count(&mut aws, "DescribeBackup", &backup, 20), 10);
    assert_eq!(accepted_count(&mut aws, "ListBackups", &json!({}), 20), 5);
    let create = json!({"TableName": "music", "BackupName": "nightly"});
    assert_eq!(accepted_count(&mut aws, "CreateBackup", &create, 60), 50);
}

#[test]
fn observed_bursts_are_enforced() {
    let (mut aws, backup) = fixture_with_backup(Throttling::Observed);
    assert_eq!(accepted_count(&mut aws, "DescribeBackup", &backup, 20), 10);
    assert_eq!(accepted_count(&mut aws, "ListBackups", &json!({}), 20), 5);
    let create = json!({"TableName": "music", "BackupName": "nightly"});
    assert_eq!(
        accepted_count(&mut aws, "CreateBackup", &create, 60),
        60,
        "AWS was never seen to throttle CreateBackup"
    );
}

/// The positions, from 1, of the calls that are not throttled. `pause_us` gives the time after each position.
fn unthrottled_positions(
    calls: usize,
    request: impl Fn(usize) -> (&'static str, serde_json::Value),
    pause_us: impl Fn(usize) -> i64,
) -> Vec<usize> {
    let mut aws = TestService::throttled(Throttling::Observed);
    let throttled = Err(error_response("ThrottlingException", "Rate exceeded"));
    let mut positions = Vec::new();
    for position in 1..=calls {
        let (operation, input) = request(position);
        if aws.call(operation, input) != throttled {
            positions.push(position);
        }
        aws.now_us += pause_us(position);
    }
    positions
}

/// Records 21.37 and 21.39.
#[test]
fn listings_of_all_tables_share_a_bucket_even_if_they_are_invalid() {
    for limit in [1, 0] {
        let list = |position: usize| {
            let input = json!({"TableName": format!("music{}", position % 2), "Limit": limit});
            ("ListBackups", input)
        };
        let positions = unthrottled_positions(1_100, list, |_| 120_000_000 / 1_100);
        assert_eq!(positions[..10], [1, 2, 3, 4, 5, 6, 7, 8, 9, 11]);
        assert_eq!(positions.len(), 604);
    }
}

/// Record 21.38. An accepted call took about 17 ms, and a throttled one about 4 ms.
#[test]
fn a_burst_of_describe_backup_is_throttled_at_the_recorded_positions() {
    let recorded = Vec::from_iter((1..=11).chain([15]));
    let arn = "arn:aws:dynamodb:us-east-1:111122223333:table/music/backup/01700000000000-0a1b2c3d";
    let describe = |_| ("DescribeBackup", json!({"BackupArn": arn}));
    let pause_us = |position| match recorded.contains(&position) {
        true => 17_400,
        false => 4_200,
    };
    assert_eq!(unthrottled_positions(20, describe, pause_us), recorded);
}

#[test]
fn observed_mode_ignores_limits_that_are_only_documented() {
    let (mut aws, backup) = fixture_with_backup(Throttling::Observed);
    let music = json!({"TableName": "music"});
    assert_eq!(accepted_count(&mut aws, "DescribeContinuousBackups", &music, 60), 60);
    assert_eq!(accepted_count(&mut aws, "DescribeLimits", &json!({}), 60), 60);
    assert_eq!(accepted_count(&mut aws, "DescribeTable", &music, 60), 60);
    assert_eq!(accepted_count(&mut aws, "DescribeBackup", &backup, 60), 10);
}

/// RATE-015.
#[test]
fn describe_operations_have_separate_rate_limits() {
    let music = json!({"TableName": "music"});
    let (mut aws, _) = fixture_with_backup(Throttling::Observed);
    assert_eq!(accepted_count(&mut aws, "DescribeTimeToLive", &music, 9), 4);
    let (mut aws, _) = fixture_with_backup(Throttling::Documented);
    assert_eq!(accepted_count(&mut aws, "DescribeTimeToLive", &music, 60), 60);
    assert_eq!(accepted_count(&mut aws, "DescribeContinuousBackups", &music, 60), 10);
    assert_eq!(accepted_count(&mut aws, "DescribeLimits", &json!({}), 9), 1);
    aws.advance_s(59);
    assert_eq!(accepted_count(&mut aws, "DescribeLimits", &json!({}), 9), 0);
    aws.advance_s(1);
    assert_eq!(accepted_count(&mut aws, "DescribeLimits", &json!({}), 9), 1);
}

/// RATE-005: calls that fail for another reason also count.
#[test]
fn each_restore_operation_has_its_own_rate_limit() {
    let (mut aws, _) = fixture_with_backup(Throttling::Documented);
    let mut throttled_count = |operation: &str, input: &serde_json::Value| {
        let codes = (0..15).map(|_| aws.expect_error(operation, input.clone()).code);
        codes.filter(|code| code == "ThrottlingException").count()
    };
    let point_in_time = json!({
        "SourceTableName": "nothing", "TargetTableName": "again", "UseLatestRestorableTime": true,
    });
    assert_eq!(throttled_count("RestoreTableToPointInTime", &point_in_time), 5);
    let unknown = "arn:aws:dynamodb:us-east-1:111122223333:table/music/backup/01700000000000-00000000";
    let from_backup = json!({"BackupArn": unknown, "TargetTableName": "again"});
    assert_eq!(throttled_count("RestoreTableFromBackup", &from_backup), 5);
}

#[test]
fn the_token_bucket_refills_up_to_its_burst_size() {
    let (mut aws, _) = fixture_with_backup(Throttling::Documented);
    assert_eq!(accepted_count(&mut aws, "ListBackups", &json!({}), 9), 5);
    aws.advance_ms(199);
    assert_eq!(accepted_count(&mut aws, "ListBackups", &json!({}), 9), 0);
    aws.advance_ms(1);
    assert_eq!(accepted_count(&mut aws, "ListBackups", &json!({}), 9), 1);
    aws.advance_s(1_000_000);
    assert_eq!(accepted_count(&mut aws, "ListBackups", &json!({}), 9), 5);
}

#[test]
fn scan_and_describe_table_are_not_throttled() {
    let (mut aws, _) = fixture_with_backup(Throttling::Documented);
    assert_eq!(accepted_count(&mut aws, "DescribeTable", &json!({"TableName": "music"}), 500), 500);
    assert_eq!(accepted_count(&mut aws, "Scan", &json!({"TableName": "music"}), 500), 500);
}

#[test]
fn rate_limits_are_per_account_and_region() {
    let (mut aws, _) = fixture_with_backup(Throttling::Documented);
    assert_eq!(accepted_count(&mut aws, "ListBackups", &json!({}), 9), 5);
    aws.caller.region = "eu-west-1".to_owned();
    assert_eq!(accepted_count(&mut aws, "ListBackups", &json!({}), 9), 5);
    aws.caller.account = "444455556666".to_owned();
    assert_eq!(accepted_count(&mut aws, "ListBackups", &json!({}), 9), 5);
}

#[test]
fn a_throttled_call_does_nothing() {
    let (mut aws, _) = fixture_with_backup(Throttling::Documented);
    let create = json!({"TableName": "music", "BackupName": "nightly"});
    let accepted = accepted_count(&mut aws, "CreateBackup", &create, 100);
    aws.advance_s(60);
    assert_eq!(aws.list_backup_arns(json!({})).len(), accepted + 1);
}

/// RATE-011.
#[test]
fn observed_mode_allows_a_burst_of_twenty_export_calls() {
    let mut aws = TestService::throttled(Throttling::Observed);
    aws.create_table_with_pitr("music");
    for call in 0..20 {
        if call % 2 == 0 {
            aws.start_export("music", json!({}));
        } else {
            aws.expect_export_error("missing", json!({}));
        }
    }
    let throttled = error_response("ThrottlingException", "Rate exceeded");
    assert_eq!(aws.expect_export_error("music", json!({})), throttled);
    aws.advance_ms(1_500);
    aws.start_export("music", json!({}));
    assert_eq!(aws.expect_export_error("music", json!({})), throttled);
}

//! Quotas. Those that AWS documents but was not seen to enforce apply only with `Throttling::Documented`, and those
//! that it enforces without documenting only with `Throttling::Observed`. The limits on table class changes, on
//! changes of capacity and on concurrent restores always apply.

use lookback_reference::Throttling;
use serde_json::{Value, json};

use crate::fixture::{ErrorResponse, TestService, capacity, error_response, global_index, merged, table_input};

fn create(aws: &mut TestService, number: usize, parameters: Value) -> Result<Value, ErrorResponse> {
    aws.call("CreateTable", table_input(&format!("table-{number}"), parameters))
}

fn indexed_table_parameters() -> Value {
    json!({
        "AttributeDefinitions": [
            {"AttributeName": "pk", "AttributeType": "S"},
            {"AttributeName": "v", "AttributeType": "N"},
        ],
        "GlobalSecondaryIndexes": [global_index("by-v", "v", "ALL", None)],
    })
}

/// Makes the calls in turn and counts those that succeed. The others must fail with LimitExceededException.
fn accepted_count(calls: usize, mut call: impl FnMut(usize) -> Result<Value, ErrorResponse>) -> usize {
    let is_accepted = |number: &usize| match call(*number) {
        Ok(_) => true,
        Err(error) => {
            assert_eq!(error.code, "LimitExceededException", "{error:?}");
            assert!(error.message.starts_with("Subscriber limit exceeded: "), "{error:?}");
            false
        }
    };
    (0..calls).filter(is_accepted).count()
}

// --- table operations in progress (RATE-012)

#[test]
fn at_most_500_tables_are_created_concurrently() {
    let mut aws = TestService::throttled(Throttling::Documented);
    assert_eq!(accepted_count(510, |number| create(&mut aws, number, json!({}))), 500);
    aws.wait_for_pending_changes();
    create(&mut aws, 600, json!({})).unwrap();
}

#[test]
fn at_most_250_indexed_tables_are_created_concurrently() {
    let mut aws = TestService::throttled(Throttling::Documented);
    assert_eq!(accepted_count(260, |number| create(&mut aws, number, indexed_table_parameters())), 250);
    create(&mut aws, 300, json!({})).unwrap();
    aws.wait_for_pending_changes();
    create(&mut aws, 301, indexed_table_parameters()).unwrap();
}

/// An account with 500 table operations in progress, and a table `music`.
fn fixture_at_operation_limit() -> TestService {
    let mut aws = TestService::throttled(Throttling::Documented);
    aws.create_table_with_pitr("music");
    for number in 0..500 {
        create(&mut aws, number, json!({})).unwrap();
    }
    aws
}

#[test]
fn the_operation_limit_also_rejects_updates_deletions_restores_and_ttl_changes() {
    let mut aws = fixture_at_operation_limit();
    let ttl = json!({"Enabled": true, "AttributeName": "expires"});
    let restore = json!({
        "SourceTableName": "music", "TargetTableName": "again", "UseLatestRestorableTime": true,
    });
    for (operation, input) in [
        ("UpdateTable", json!({"TableName": "music", "DeletionProtectionEnabled": true})),
        ("DeleteTable", json!({"TableName": "music"})),
        ("UpdateTimeToLive", json!({"TableName": "music", "TimeToLiveSpecification": ttl})),
        ("RestoreTableToPointInTime", restore),
    ] {
        let error = aws.expect_error(operation, input.clone());
        assert_eq!(error.code, "LimitExceededException", "{operation}");
        let mut later = fixture_at_operation_limit();
        later.wait_for_pending_changes();
        later.ok(operation, input);
    }
}

#[test]
fn the_operation_limit_applies_to_each_region_separately() {
    let mut aws = fixture_at_operation_limit();
    aws.caller.region = "eu-west-1".to_owned();
    create(&mut aws, 0, json!({})).unwrap();
}

#[test]
fn the_table_quota_is_2500() {
    let mut aws = TestService::throttled(Throttling::Documented);
    for batch in 0..25 {
        for number in 0..100 {
            create(&mut aws, 100 * batch + number, json!({})).unwrap();
        }
        aws.wait_for_pending_changes();
    }
    assert_eq!(accepted_count(3, |number| create(&mut aws, 5_000 + number, json!({}))), 0);
    aws.delete_table("table-7");
    create(&mut aws, 5_000, json!({})).unwrap();
}

#[test]
fn table_quotas_apply_only_in_documented_mode() {
    for throttling in [Throttling::Off, Throttling::Observed] {
        let mut aws = TestService::throttled(throttling);
        assert_eq!(accepted_count(510, |number| create(&mut aws, number, indexed_table_parameters())), 510);
    }
}

// --- how often settings change

/// A fixture with a provisioned table `music` of 1,000 read and write units.
fn fixture_with_provisioned_table(throttling: Throttling) -> TestService {
    let mut aws = TestService::throttled(throttling);
    aws.create_table_with(
        "music",
        json!({"BillingMode": "PROVISIONED", "ProvisionedThroughput": capacity(1_000, 1_000)}),
    );
    aws
}

fn update(aws: &mut TestService, parameters: Value) -> Result<Value, ErrorResponse> {
    let answer = aws.call("UpdateTable", merged(json!({"TableName": "music"}), parameters));
    // Advance by only a second: `wait_for_pending_changes` could move the clock far ahead and reset the daily quota.
    aws.advance_s(1);
    answer
}

/// Lowers the read capacity by one unit.
fn decrease(aws: &mut TestService) -> Result<Value, ErrorResponse> {
    let read = aws.describe("music")["ProvisionedThroughput"]["ReadCapacityUnits"].clone();
    let lower = capacity(read.as_i64().unwrap() - 1, 1_000);
    update(aws, json!({"ProvisionedThroughput": lower}))
}

/// TABLE-022.
#[test]
fn capacity_can_be_lowered_four_times_a_day_and_then_once_per_hour() {
    let mut aws = fixture_with_provisioned_table(Throttling::Documented);
    aws.now_us = 1_700_006_400_000_000; // 2023-11-15T00:00:00Z
    assert_eq!(accepted_count(10, |_| decrease(&mut aws)), 4);
    let mut decreases_today = 4;
    for _ in 0..22 {
        aws.advance_s(3_500);
        assert_eq!(accepted_count(1, |_| decrease(&mut aws)), 0, "after {decreases_today} decreases");
        aws.advance_s(100);
        decreases_today += accepted_count(2, |_| decrease(&mut aws));
    }
    assert_eq!(decreases_today, 26);
    // Midnight.
    aws.now_us = 1_700_006_400_000_000 + 86_400_000_000;
    assert_eq!(accepted_count(10, |_| decrease(&mut aws)), 4);
}

/// Records 22.21 and 22.24.
#[test]
fn decreases_and_switches_to_on_demand_are_limited_with_and_without_throttling() {
    for throttling in [Throttling::Off, Throttling::Observed] {
        let mut aws = fixture_with_provisioned_table(throttling);
        aws.now_us = 1_700_006_400_000_000; // 2023-11-15T00:00:00Z
        assert_eq!(accepted_count(6, |_| decrease(&mut aws)), 4);
        let there_and_back = |_| {
            update(&mut aws, json!({"BillingMode": "PAY_PER_REQUEST"}))?;
            let back = json!({"BillingMode": "PROVISIONED", "ProvisionedThroughput": capacity(1, 1)});
            update(&mut aws, back)
        };
        assert_eq!(accepted_count(6, there_and_back), 4);
    }
}

#[test]
fn raising_capacity_is_not_limited() {
    let mut aws = fixture_with_provisioned_table(Throttling::Documented);
    let raise = |number: usize| json!({"ProvisionedThroughput": capacity(2_000 + number as i64, 1_000)});
    assert_eq!(accepted_count(20, |number| update(&mut aws, raise(number))), 20);
}

/// TABLE-020.
#[test]
fn the_table_class_can_change_at_most_twice_in_thirty_days() {
    let mut aws = fixture_with_provisioned_table(Throttling::Documented);
    let class = |number: usize| match number % 2 {
        0 => json!({"TableClass": "STANDARD_INFREQUENT_ACCESS"}),
        _ => json!({"TableClass": "STANDARD"}),
    };
    assert_eq!(accepted_count(3, |number| update(&mut aws, class(number))), 2);
    aws.advance_s(30 * 86_400);
    assert_eq!(accepted_count(3, |number| update(&mut aws, class(number))), 2);
    let mut unthrottled = fixture_with_provisioned_table(Throttling::Off);
    assert_eq!(accepted_count(3, |number| update(&mut unthrottled, class(number))), 2);
}

/// TABLE-015.
#[test]
fn observed_mode_requires_fifteen_seconds_between_deletion_protection_changes() {
    let protect = |enabled: bool| json!({"DeletionProtectionEnabled": enabled});
    let mut aws = fixture_with_provisioned_table(Throttling::Observed);
    update(&mut aws, protect(true)).unwrap();
    aws.advance_s(10);
    let error = update(&mut aws, protect(false)).unwrap_err();
    let text = "Deletion protection was changed a moment ago. Retry after 5 seconds";
    assert_eq!(error, error_response("ThrottlingException", text));
    aws.advance_s(4);
    update(&mut aws, protect(false)).unwrap();
    let mut unthrottled = fixture_with_provisioned_table(Throttling::Documented);
    update(&mut unthrottled, protect(true)).unwrap();
    update(&mut unthrottled, protect(false)).unwrap();
}

// --- concurrent restores, exports and imports

#[test]
fn at_most_50_restores_run_concurrently() {
    let mut aws = TestService::with_fixed_delays();
    aws.create_table_with_pitr("music");
    let restore = |aws: &mut TestService, number: usize| {
        let target = format!("again-{number}");
        aws.call(
            "RestoreTableToPointInTime",
            json!({
                "SourceTableName": "music", "TargetTableName": target, "UseLatestRestorableTime": true,
            }),
        )
    };
    assert_eq!(accepted_count(51, |number| restore(&mut aws, number)), 50);
    assert_eq!(aws.table_status("again-50"), "gone");
    aws.advance_s(1);
    restore(&mut aws, 50).unwrap();
}

/// RATE-008.
#[test]
fn at_most_300_exports_run_concurrently_in_documented_mode() {
    let mut aws = TestService::throttled(Throttling::Documented);
    aws.create_table_with_pitr("music");
    for _ in 0..300 {
        aws.start_export("music", json!({}));
    }
    let error = aws.expect_export_error("music", json!({}));
    assert_eq!(error.code, "LimitExceededException");
    aws.advance_s(2);
    aws.start_export("music", json!({}));
}

/// RATE-009.
#[test]
fn at_most_50_imports_run_concurrently_in_documented_mode() {
    let mut aws = TestService::throttled(Throttling::Documented);
    for number in 0..50 {
        aws.start_import(&format!("music-{number}"), json!({}));
    }
    let error = aws.expect_import_error("music", json!({}));
    assert_eq!(error.code, "LimitExceededException");
    aws.advance_s(60);
    aws.start_import("music", json!({}));
}

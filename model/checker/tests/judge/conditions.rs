//! Updates, conditions, `ReturnValues` and expiry.

use serde_json::{Value, json};

use crate::script::{Script, item, key, us};
use crate::search::passes_in_few_steps;

fn add_one(name: &str) -> Value {
    json!({
        "TableName": "t", "Key": key(name),
        "UpdateExpression": "ADD v :one", "ExpressionAttributeValues": {":one": {"N": "1"}},
    })
}

fn put_if_absent(name: &str, value: i64) -> Value {
    json!({"TableName": "t", "Item": item(name, value), "ConditionExpression": "attribute_not_exists(pk)"})
}

#[test]
fn concurrent_increments_all_take_effect() {
    let mut script = Script::new();
    for _ in 0..3 {
        script.call(10, 50, "UpdateItem", add_one("a"), json!({}));
    }
    script.get(60, 70, "a", Some(3));
    script.assert_passes("dynamodb");
}

#[test]
fn updates_that_return_their_result_must_be_linearizable() {
    let mut script = Script::new();
    let mut returning_update = add_one("a");
    returning_update["ReturnValues"] = json!("UPDATED_NEW");
    for new_value in [1, 2] {
        let out = json!({"Attributes": {"v": {"N": new_value.to_string()}}});
        script.call(10, 50, "UpdateItem", returning_update.clone(), out);
    }
    script.assert_passes("dynamodb");
    let out = json!({"Attributes": {"v": {"N": "2"}}});
    script.call(60, 70, "UpdateItem", returning_update, out);
    assert_eq!(script.violations("dynamodb").len(), 1);
}

#[test]
fn a_response_may_return_more_or_fewer_correct_attributes() {
    let mut returning_update = add_one("a");
    for (return_values, response) in [
        ("UPDATED_OLD", json!({"Attributes": {}})),
        ("UPDATED_NEW", json!({"Attributes": {}})),
        ("UPDATED_NEW", json!({"Attributes": {"pk": {"S": "a"}, "v": {"N": "1"}}})),
    ] {
        let mut script = Script::new();
        returning_update["ReturnValues"] = json!(return_values);
        script.call(10, 50, "UpdateItem", returning_update.clone(), response);
        script.get(60, 70, "a", Some(1));
        script.assert_passes("dynamodb");
    }
    let mut script = Script::new();
    let wrong = json!({"Attributes": {"pk": {"S": "b"}, "v": {"N": "1"}}});
    script.call(10, 50, "UpdateItem", returning_update, wrong);
    assert_eq!(script.violations("dynamodb").len(), 1);
}

#[test]
fn only_one_of_two_puts_if_absent_can_succeed() {
    let mut script = Script::new();
    script.call(10, 50, "PutItem", put_if_absent("a", 1), json!({}));
    let condition_failed = "ConditionalCheckFailedException";
    script.rejected(10, 50, "PutItem", put_if_absent("a", 2), condition_failed, json!({}));
    script.assert_passes("dynamodb");
    script.call(60, 70, "PutItem", put_if_absent("a", 3), json!({}));
    assert_eq!(script.violations("dynamodb").len(), 1);
}

#[test]
fn a_spurious_condition_failure_is_a_violation() {
    let mut script = Script::new();
    let condition_failed = "ConditionalCheckFailedException";
    script.rejected(10, 50, "PutItem", put_if_absent("a", 1), condition_failed, json!({}));
    assert_eq!(script.violations("dynamodb").len(), 1);
}

#[test]
fn a_failed_condition_that_returns_the_item_is_a_read() {
    let mut script = Script::new();
    script.put(0, 5, "a", 1);
    script.put(10, 15, "a", 2);
    let mut input = put_if_absent("a", 3);
    input["ReturnValuesOnConditionCheckFailure"] = json!("ALL_OLD");
    let condition_failed = "ConditionalCheckFailedException";
    script.rejected(20, 25, "PutItem", input.clone(), condition_failed, json!({"Item": item("a", 2)}));
    script.assert_passes("dynamodb");
    script.rejected(30, 35, "PutItem", input, condition_failed, json!({"Item": item("a", 1)}));
    assert_eq!(script.violations("dynamodb").len(), 1);
}

#[test]
fn a_condition_failure_without_an_item_proves_absence_only_if_other_failures_return_items() {
    let mut script = Script::new();
    script.put(0, 5, "a", 1);
    let mut input = put_if_absent("a", 2);
    input["ReturnValuesOnConditionCheckFailure"] = json!("ALL_OLD");
    let condition_failed = "ConditionalCheckFailedException";
    script.rejected(10, 15, "PutItem", input.clone(), condition_failed, json!({}));
    script.assert_passes("dynamodb");
    let response = json!({"Item": item("a", 1)});
    script.rejected(20, 25, "PutItem", input, condition_failed, response);
    assert_eq!(script.violations("dynamodb").len(), 1);
}

fn put_expiring_item(script: &mut Script, expires_ms: i64) {
    let ttl = json!({"TableName": "t", "TimeToLiveSpecification": {"Enabled": true, "AttributeName": "ttl"}});
    script.call(1, 2, "UpdateTimeToLive", ttl, json!({}));
    let mut expiring = item("a", 1);
    expiring["ttl"] = json!({"N": (expires_ms as f64 / 1e3).to_string()});
    script.call(10, 20, "PutItem", json!({"TableName": "t", "Item": expiring}), json!({}));
}

#[test]
fn an_expired_item_may_vanish_at_any_time_after_its_expiry() {
    let mut script = Script::new();
    put_expiring_item(&mut script, 1_000);
    script.get(1_500, 1_600, "a", None);
    script.assert_passes("dynamodb");
}

#[test]
fn items_may_expire_if_describe_time_to_live_reports_enabled() {
    let passes_with = |description: serde_json::Value| {
        let mut script = Script::new();
        script.call(
            1,
            2,
            "DescribeTimeToLive",
            json!({"TableName": "t"}),
            json!({"TimeToLiveDescription": description}),
        );
        let mut expiring = item("a", 1);
        expiring["ttl"] = json!({"N": "1"});
        let input = json!({"TableName": "t", "Item": expiring});
        script.call(10, 20, "PutItem", input, json!({}));
        script.get(1_500, 1_600, "a", None);
        script.judge("dynamodb").is_pass()
    };
    assert!(passes_with(json!({"TimeToLiveStatus": "ENABLED", "AttributeName": "ttl"})));
    assert!(!passes_with(json!({"TimeToLiveStatus": "DISABLED"})));
}

#[test]
fn an_item_that_vanished_before_its_expiry_is_lost() {
    let mut script = Script::new();
    put_expiring_item(&mut script, 1_000);
    script.get(500, 600, "a", None);
    assert_eq!(script.violations("dynamodb").len(), 1);
}

#[test]
fn a_backup_may_lack_only_items_that_have_expired() {
    let mut script = Script::new();
    put_expiring_item(&mut script, 100_000);
    script.backup(130_000, &[]);
    script.line(400_000, json!({"fault": {"at_us": us(400_000), "kind": "quiet"}}));
    script.assert_passes("dynamodb");
    let mut expires_later = Script::new();
    put_expiring_item(&mut expires_later, 300_000);
    expires_later.backup(130_000, &[]);
    expires_later.line(400_000, json!({"fault": {"at_us": us(400_000), "kind": "quiet"}}));
    assert_eq!(expires_later.violations("dynamodb").len(), 1);
}

#[test]
fn a_hot_item_with_hundreds_of_unanswered_writes_is_checked_within_the_step_limit() {
    let mut script = Script::new();
    let mut value = 0;
    for round in 0..300 {
        let from_ms = 10 * round;
        match round % 3 {
            0 => script.timed_out(from_ms, from_ms + 5, "UpdateItem", add_one("a")),
            1 => script.timed_out(from_ms, from_ms + 5, "PutItem", put_if_absent("a", 1_000 * round)),
            _ => {
                let put = json!({"TableName": "t", "Item": item("a", 1_000 * round)});
                script.timed_out(from_ms, from_ms + 5, "PutItem", put)
            }
        };
        // A read shows that two of the unanswered writes took effect: this round's put, and then an addition.
        if round % 30 == 29 {
            value = 1_000 * round + 1;
            script.get(from_ms + 7, from_ms + 8, "a", Some(value));
        }
    }
    script.assert_passes("dynamodb");
    // There are too few additions to reach this value.
    script.get(4_000, 4_001, "a", Some(value + 500));
    assert!(!passes_in_few_steps(&script.history()));
}

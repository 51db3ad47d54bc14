//! A transaction whose response was lost, or whose request came twice, is still all or nothing.

use lookback_checker::Outcome::{self, Pass, Unknown, Violation};
use serde_json::{Value, json};

use crate::script::{Script, item, key, us};

const TRANSACT: &str = "TransactWriteItems";

fn put(table: &str, name: &str, value: i64) -> Value {
    json!({"Put": {"TableName": table, "Item": item(name, value)}})
}

fn check(table: &str, condition: &str) -> Value {
    json!({"ConditionCheck": {"TableName": table, "Key": key("a"), "ConditionExpression": condition}})
}

fn transaction(actions: &[Value]) -> Value {
    json!({"TransactItems": actions, "ClientRequestToken": "token"})
}

fn with_locks() -> Script {
    let mut script = Script::new();
    script.table("locks", 0, &[]);
    script
}

fn get_lock(script: &mut Script, at_ms: i64, name: &str, is_present: bool) {
    let input = json!({"TableName": "locks", "Key": key(name), "ConsistentRead": true});
    let output = json!({"Item": is_present.then(|| item(name, 1))});
    script.call(at_ms, at_ms + 1, "GetItem", input, output);
}

fn outcome(script: &Script) -> Outcome {
    script.judge("dynamodb").outcome()
}

#[test]
fn the_condition_checks_of_an_unanswered_transaction_must_hold_if_it_took_effect() {
    for (condition, is_retried, shown, expected) in [
        ("attribute_exists(pk)", false, Some(1), Violation),
        ("attribute_exists(pk)", true, Some(1), Violation),
        ("attribute_exists(pk)", false, None, Pass),
        ("attribute_not_exists(pk)", false, Some(1), Pass),
        ("attribute_not_exists(pk)", true, Some(1), Pass),
    ] {
        let mut script = with_locks();
        let input = transaction(&[check("locks", condition), put("t", "x", 1)]);
        script.timed_out(1_000, 2_000, TRANSACT, input.clone());
        if is_retried {
            script.call(3_000, 3_010, TRANSACT, input, json!({}));
        }
        script.get(4_000, 4_010, "x", shown);
        assert_eq!(outcome(&script), expected, "{condition} {is_retried}");
    }
}

#[test]
fn an_unanswered_update_is_tied_to_its_condition_check_too() {
    for (condition, expected) in [("attribute_exists(pk)", Violation), ("attribute_not_exists(pk)", Pass)] {
        let mut script = with_locks();
        let update = json!({"Update": {
            "TableName": "t", "Key": key("x"), "UpdateExpression": "ADD v :one", "ExpressionAttributeValues": {":one": {"N": "1"}},
        }});
        let input = transaction(&[check("locks", condition), update]);
        script.timed_out(1_000, 2_000, TRANSACT, input);
        script.get(4_000, 4_010, "x", Some(1));
        assert_eq!(outcome(&script), expected, "{condition}");
    }
}

#[test]
fn a_later_table_of_the_same_name_does_not_excuse_half_a_transaction() {
    for (is_whole, expected) in [(true, Pass), (false, Violation)] {
        // The reads come before the table is created again, or after it.
        for recreated_ms in [3_000, 9_000] {
            for second in ["locks", "t"] {
                let mut script = with_locks();
                let input = transaction(&[put("locks", "a", 1), put(second, "b", 1)]);
                script.timed_out(1_000, 2_000, TRANSACT, input);
                get_lock(&mut script, 4_000, "a", true);
                match second {
                    "locks" => get_lock(&mut script, 5_000, "b", is_whole),
                    _ => script.get(5_000, 5_001, "b", is_whole.then_some(1)),
                }
                script.table("locks", recreated_ms, &[]);
                assert_eq!(outcome(&script), expected, "{recreated_ms} {second}");
            }
        }
    }
}

#[test]
fn a_write_without_a_response_is_not_called_acknowledged() {
    let summary = |is_retried: bool| {
        let mut script = Script::new();
        let input = transaction(&[put("t", "a", 1), put("t", "b", 1)]);
        script.timed_out(1_000, 2_000, TRANSACT, input.clone());
        if is_retried {
            script.call(3_000, 3_010, TRANSACT, input, json!({}));
        }
        script.get(4_000, 4_010, "a", Some(1));
        script.get(5_000, 5_010, "b", None);
        format!("{:?}", script.judge("dynamodb").violations[0].witness)
    };
    let (lost, retried) = (summary(false), summary(true));
    assert!(lost.contains("never answered") && !lost.contains("acknowledged"), "{lost}");
    assert!(retried.contains("acknowledged") && !retried.contains("never answered"), "{retried}");
}

#[test]
fn the_duplicate_of_a_transaction_takes_effect_as_a_whole() {
    for (b_value, expected) in [(1, Pass), (2, Violation)] {
        let mut script = Script::new();
        let input = json!({"TransactItems": [put("t", "a", 1), put("t", "b", 1)]});
        let call = script.call(1_000, 1_010, TRANSACT, input, json!({}));
        let fault = json!({"at_us": us(1_010), "kind": "duplicated", "call": call});
        script.line(1_010, json!({"fault": fault}));
        script.put(2_000, 2_010, "b", 2);
        script.put(2_100, 2_110, "a", 2);
        script.get(3_000, 3_010, "a", Some(1));
        script.get(4_000, 4_010, "b", Some(b_value));
        assert_eq!(outcome(&script), expected);
    }
}

#[test]
fn a_token_with_other_actions_is_another_transaction() {
    for (shown, expected) in [(Some(1), Pass), (None, Violation)] {
        let mut script = Script::new();
        script.timed_out(1_000, 2_000, TRANSACT, transaction(&[put("t", "a", 1)]));
        let other = transaction(&[put("t", "b", 1)]);
        script.call(3_000, 3_010, TRANSACT, other, json!({}));
        script.get(4_000, 4_010, "a", None);
        script.get(4_000, 4_010, "b", shown);
        assert_eq!(outcome(&script), expected);
    }
}

#[test]
fn a_condition_on_an_unknown_table_does_not_pass() {
    let input = transaction(&[check("other", "attribute_exists(pk)"), put("t", "x", 1)]);
    let mut lost = Script::new();
    lost.timed_out(1_000, 2_000, TRANSACT, input.clone());
    lost.get(4_000, 4_010, "x", Some(1));
    assert_eq!(outcome(&lost), Unknown);
    let mut cancelled = Script::new();
    let body = json!({"CancellationReasons": [{"Code": "ConditionalCheckFailed"}, {"Code": "None"}]});
    let error = "TransactionCanceledException";
    cancelled.rejected(1_000, 1_010, TRANSACT, input, error, body);
    cancelled.get(4_000, 4_010, "x", None);
    assert_eq!(outcome(&cancelled), Unknown);
}

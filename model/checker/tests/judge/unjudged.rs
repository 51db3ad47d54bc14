//! Writes that the checker does not model make the verdict unknown, and are named in it.

use lookback_checker::Outcome;
use serde_json::json;

use crate::script::{Script, item, key};

/// The verdict on the given call, followed by a backup that holds a=1.
fn verdict_with_backup_after(op: &str, request: serde_json::Value) -> lookback_checker::Verdict {
    let mut script = Script::new();
    script.call(10, 20, op, request, json!({}));
    script.backup(100_000, &[item("a", 1)]);
    script.judge("dynamodb")
}

#[test]
fn an_unmodelled_write_is_named_in_the_verdict() {
    let put = json!({"TableName": "t", "Item": item("a", 1)});
    let insert = json!({"Statement": "INSERT INTO t VALUE {'pk':'a','v':1}"});
    let transaction = json!({"TransactStatements": [{"Statement": "SELECT * FROM t"}, insert]});
    for (op, request, expected_reason) in [
        ("ExecuteStatement", insert.clone(), "PartiQL writes"),
        ("BatchExecuteStatement", json!({"Statements": [insert]}), "PartiQL writes"),
        ("ExecuteTransaction", transaction, "PartiQL writes"),
        ("putItem", put.clone(), "did you mean PutItem?"),
        ("StoreItem", put, "no operation of this name"),
        ("PutItem", json!({"TableName": "t"}), "cannot be read"),
        ("BatchWriteItem", json!({"RequestItems": 7}), "cannot be read"),
    ] {
        let verdict = verdict_with_backup_after(op, request);
        assert_eq!(verdict.outcome(), Outcome::Unknown, "{op}: {verdict:#?}");
        let unknown = &verdict.unknowns[0];
        assert!(unknown.subject.starts_with(op), "{unknown:?}");
        assert!(unknown.reason.contains(expected_reason), "{unknown:?}");
    }
}

#[test]
fn an_anomaly_that_no_unmodelled_write_explains_is_still_a_violation() {
    let mut script = Script::new();
    script.put(10, 20, "a", 1);
    script.get(30, 40, "a", Some(2));
    let put_into_other_table = json!({"TableName": "u", "Item": item("a", 1)});
    script.call(5, 6, "putItem", put_into_other_table, json!({}));
    let later_deletion = json!({"Statement": "DELETE FROM t WHERE pk = 'a'"});
    script.call(50, 60, "ExecuteStatement", later_deletion, json!({}));
    let verdict = script.judge("dynamodb");
    assert_eq!(verdict.violations.len(), 1, "{verdict:#?}");
    assert_eq!(verdict.unknowns.len(), 2, "{verdict:#?}");
}

#[test]
fn calls_that_write_no_items_cannot_explain_an_unexpected_item() {
    let select = json!({"Statement": " select * FROM t"});
    for (op, request) in [
        ("ExecuteStatement", select),
        ("DescribeTable", json!({"TableName": "t"})),
        ("PutResourcePolicy", json!({"ResourceArn": "x"})),
        ("GetItem", json!({"TableName": "t", "Key": key("a"), "ConsistentRead": true})),
    ] {
        let verdict = verdict_with_backup_after(op, request);
        assert_eq!(verdict.outcome(), Outcome::Violation, "{op}: {verdict:#?}");
    }
}

//! Tables that are deleted and recreated under the same name.

use serde_json::{Value, json};

use crate::script::{Script, item, key, us};

fn create_table_request() -> Value {
    json!({
        "TableName": "t", "BillingMode": "PAY_PER_REQUEST",
        "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
        "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
    })
}

fn recreated_table() -> Script {
    let mut script = Script::new();
    script.put(1_000, 1_010, "a", 1);
    script.call(2_000, 2_010, "DeleteTable", json!({"TableName": "t"}), json!({}));
    script.call(3_000, 3_010, "CreateTable", create_table_request(), json!({}));
    script
}

#[test]
fn imported_items_make_the_verdict_unknown_and_are_no_violation() {
    let mut script = Script::new();
    let table = json!({"TableName": "t"});
    script.call(2_000, 2_010, "DeleteTable", table, json!({}));
    let import = json!({
        "S3BucketSource": {"S3Bucket": "b"}, "InputFormat": "CSV", "TableCreationParameters": create_table_request(),
    });
    script.call(3_000, 3_010, "ImportTable", import, json!({}));
    script.get(100_000, 100_010, "a", Some(7));
    script.backup(200_000, &[item("a", 7)]);
    let verdict = script.judge("dynamodb");
    assert!(verdict.violations.is_empty(), "{verdict:#?}");
    assert_eq!(verdict.unknowns.len(), 2, "{verdict:#?}");
}

#[test]
fn a_table_created_again_begins_empty() {
    let mut script = recreated_table();
    script.get(4_000, 4_010, "a", None);
    script.assert_passes("dynamodb");
}

#[test]
fn an_item_of_the_deleted_table_must_not_reappear() {
    let mut script = recreated_table();
    script.get(4_000, 4_010, "a", Some(1));
    assert_eq!(script.violations("dynamodb").len(), 1);
}

#[test]
fn a_backup_of_the_deleted_table_is_checked_against_that_table() {
    let mut script = recreated_table();
    script.put(4_000, 4_010, "a", 2);
    let members = json!({"anchor_us": us(1_500)});
    script.artefact(9_000, "snapshot", &[item("a", 1)], members);
    script.assert_passes("snapshot");
}

#[test]
fn a_write_in_flight_while_the_table_is_replaced_may_land_in_either() {
    for observed in [None, Some(7)] {
        let mut script = recreated_table();
        script.put(2_005, 3_020, "b", 7);
        script.get(4_000, 4_010, "b", observed);
        script.assert_passes("dynamodb");
    }
}

#[test]
fn declared_initial_items_must_exist() {
    let mut script = Script::new();
    script.table("old", 0, &[item("a", 5)]);
    let get = json!({"TableName": "old", "Key": {"pk": {"S": "a"}}, "ConsistentRead": true});
    script.call(10, 20, "GetItem", get.clone(), json!({"Item": item("a", 5)}));
    script.assert_passes("dynamodb");
    script.call(30, 40, "GetItem", get, json!({}));
    assert_eq!(script.violations("dynamodb").len(), 1);
}

#[test]
fn calls_on_unknown_tables_make_the_verdict_unknown() {
    let mut script = Script::new();
    let get = json!({"TableName": "elsewhere", "Key": {"pk": {"S": "a"}}});
    script.call(10, 20, "GetItem", get, json!({"Item": item("a", 5)}));
    let verdict = script.judge("dynamodb");
    assert!(verdict.violations.is_empty());
    assert!(verdict.unknowns[0].reason.contains("elsewhere"), "{verdict:#?}");
}

#[test]
fn an_in_place_restore_discards_later_writes() {
    let passes_with = |read_after_restore: Option<i64>| {
        let mut script = Script::new();
        script.put(1_000, 1_010, "a", 1);
        script.put(2_000, 2_010, "a", 2);
        let call = script.call(3_000, 3_500, "Restore", json!({}), json!({}));
        let members = json!({"anchor_us": us(1_500), "call": call});
        script.artefact(4_000, "in-place-restore", &[item("a", 1)], members);
        script.get(5_000, 5_010, "a", read_after_restore);
        script.judge("snapshot").is_pass()
    };
    assert!(passes_with(Some(1)));
    assert!(!passes_with(Some(2)));
    assert!(!passes_with(None));
}

#[test]
fn a_backup_requested_while_its_table_is_replaced_makes_the_verdict_unknown() {
    let mut script = recreated_table();
    let call = script.call(2_990, 3_020, "CreateBackup", json!({}), json!({}));
    let members = json!({"anchor_us": us(3_005), "call": call});
    script.artefact(9_000, "on-demand-backup", &[], members);
    let verdict = script.judge("dynamodb");
    assert!(verdict.violations.is_empty(), "{verdict:#?}");
    assert_eq!(verdict.unknowns.len(), 1, "{verdict:#?}");
}

#[test]
fn a_table_declared_again_under_the_same_name_starts_with_its_declared_items() {
    for (read, should_pass) in [(Some(7), true), (None, false)] {
        let mut script = Script::new();
        script.table("t", 1_000, &[crate::script::item("a", 7)]);
        script.get(2_000, 2_010, "a", read);
        assert_eq!(script.judge("dynamodb").is_pass(), should_pass);
    }
}

#[test]
fn the_duplicate_of_a_read_leaves_nothing_unjudged_when_the_table_may_be_created_again() {
    let mut script = Script::new();
    script.put(1_000, 1_010, "a", 1);
    let get = json!({"TableName": "t", "Key": key("a"), "ConsistentRead": true, "ProjectionExpression": "pk"});
    let read = script.call(1_100, 1_110, "GetItem", get, json!({"Item": key("a")}));
    script.line(1_110, json!({"fault": {"at_us": us(1_110), "kind": "duplicated", "call": read}}));
    script.call(2_000, 2_010, "DeleteTable", json!({"TableName": "t"}), json!({}));
    script.timed_out(3_000, 3_010, "CreateTable", create_table_request());
    script.assert_passes("dynamodb");
}

#[test]
fn a_read_while_the_table_is_replaced_must_fit_the_old_table_or_the_new_one() {
    for (name, value, is_legal) in [("a", None, true), ("a", Some(2), false), ("b", Some(1), false)] {
        let mut script = recreated_table();
        script.get(1_500, 3_020, name, value);
        script.get(1_500, 3_020, "a", Some(1));
        let verdict = script.judge("dynamodb");
        assert_eq!(verdict.is_pass(), is_legal, "{verdict:#?}");
        assert_eq!(verdict.violations.is_empty(), is_legal);
    }
}

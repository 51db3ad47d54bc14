//! Indexes that project only some attributes of the items of a restored table.

use serde_json::{Value, json};

use crate::script::{Script, us};

/// An item or index entry with the index key `v` = 1.
fn row(pk: &str, attributes: &[(&str, &str)]) -> Value {
    let mut row = json!({"pk": {"S": pk}, "v": {"N": "1"}});
    for (name, number) in attributes {
        row[name] = json!({"N": number});
    }
    row
}

/// Whether an index with these entries passes. Item `a` has the attributes `n` and `x`; item `b` has only its keys.
fn passes(projection: &Value, entries: [Value; 2]) -> bool {
    let items = [row("a", &[("n", "5"), ("x", "7")]), row("b", &[])];
    let mut script = Script::new();
    for item in &items {
        let input = json!({"TableName": "t", "Item": item});
        script.call(0, 5, "PutItem", input, json!({}));
    }
    let index = json!({
        "name": "by-v", "global": false, "settled": true, "items": entries, "projection": projection,
        "key_schema": [{"AttributeName": "v", "KeyType": "HASH"}],
        "attribute_definitions": [{"AttributeName": "v", "AttributeType": "N"}],
    });
    let members = json!({"indexes": [index], "anchor_us": us(2_000)});
    script.artefact(3_000, "snapshot", &items, members);
    script.judge("snapshot").is_pass()
}

#[test]
fn included_attributes_are_compared() {
    let projection = json!({"ProjectionType": "INCLUDE", "NonKeyAttributes": ["n"]});
    let passes_with = |a, b| passes(&projection, [row("b", b), row("a", a)]);
    assert!(passes_with(&[("n", "5.0")], &[]));
    // A read of a local index may fetch further attributes from the table.
    assert!(passes_with(&[("n", "5"), ("x", "7")], &[]));
    assert!(!passes_with(&[("n", "666")], &[]));
    assert!(!passes_with(&[], &[]));
    assert!(!passes_with(&[], &[("n", "5")]));
}

#[test]
fn the_key_of_the_table_is_compared() {
    let projection = json!({"ProjectionType": "KEYS_ONLY"});
    assert!(passes(&projection, [row("a", &[]), row("b", &[])]));
    assert!(!passes(&projection, [row("a", &[]), row("a", &[])]));
}

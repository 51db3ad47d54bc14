//! The response to a change may show each setting before or after it, and nothing else.

use serde_json::{Value, json};

use crate::knowledge::{States, expect_nearest_state};

fn table(read_units: u8, indexes: &[&str]) -> Value {
    let index = |name| json!({ "IndexName": name, "IndexStatus": "ACTIVE" });
    json!({
        "ProvisionedThroughput": { "ReadCapacityUnits": read_units },
        "GlobalSecondaryIndexes": Vec::from_iter(indexes.iter().map(index)),
    })
}

/// Whether a service may show this, for a change from 5 to 8 units that also adds the index `b`.
fn is_allowed(operation: &str, shown: &Value) -> bool {
    let states = States { before: &table(5, &["a"]), after: &table(8, &["a", "b"]) };
    let mut expected = json!({ "TableDescription": table(5, &["a"]) });
    let shown = json!({ "TableDescription": shown });
    expect_nearest_state(operation.into(), &mut expected, &shown, states);
    expected == shown
}

#[test]
fn an_update_shows_the_state_before_or_after() {
    let mut creating = table(5, &["a", "b"]);
    creating["GlobalSecondaryIndexes"][1]["IndexStatus"] = "CREATING".into();
    for shown in [table(8, &["a"]), table(8, &["a", "b"]), creating] {
        assert!(is_allowed("UpdateTable", &shown), "{shown}");
    }
    let wrong = [table(6, &["a"]), table(8, &["b"]), table(8, &["a", "c"]), table(8, &["a", "a"]), json!({})];
    for shown in wrong {
        assert!(!is_allowed("UpdateTable", &shown), "{shown}");
    }
}

#[test]
fn a_deletion_shows_the_state_before_or_nothing() {
    assert!(is_allowed("DeleteTable", &json!({})));
    assert!(is_allowed("DeleteTable", &table(5, &["a"])));
    assert!(!is_allowed("DeleteTable", &table(8, &["a"])));
}

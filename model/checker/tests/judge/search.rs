//! Legal histories in which many unanswered updates offer countless wrong explanations.

use lookback_checker::{Contract, Options, judge};
use serde_json::{Value, json};

use crate::script::{Script, key};

fn add(by: i64) -> Value {
    json!({
        "TableName": "t", "Key": key("a"), "UpdateExpression": "ADD n :by",
        "ExpressionAttributeValues": {":by": {"N": by.to_string()}},
    })
}

/// Ends with an update and a put that overlap; the put returns last.
fn crowded() -> Script {
    let mut script = Script::new();
    for power in 1..30 {
        script.timed_out(1, 2, "UpdateItem", add(1 << power));
    }
    script.call(10, 20, "UpdateItem", add(1), json!({}));
    script.put(11, 21, "a", 1);
    script
}

fn passes_with_a_read(mut script: Script, strong: bool, counter: &str) -> bool {
    let input = json!({"TableName": "t", "Key": key("a"), "ConsistentRead": strong});
    let shown = json!({"pk": {"S": "a"}, "v": {"N": "1"}, "n": {"N": counter}});
    script.call(9_000, 9_001, "GetItem", input, json!({"Item": shown}));
    let options = Options {
        steps_max: 3_000,
        ..Options::default()
    };
    judge(&script.history(), &Contract::dynamodb(), &options).is_pass()
}

#[test]
fn acknowledged_writes_are_reordered_before_all_unanswered_ones_are_combined() {
    assert!(passes_with_a_read(crowded(), true, "1"));
    assert!(!passes_with_a_read(crowded(), true, "-1"));
}

#[test]
fn a_long_read_is_explained_where_its_value_was_written() {
    for (counter, passes) in [("1", true), ("-1", false)] {
        let mut script = crowded();
        for value in 10..300 {
            script.put(10 * value, 10 * value + 1, "a", value);
        }
        assert_eq!(passes_with_a_read(script, false, counter), passes);
    }
}

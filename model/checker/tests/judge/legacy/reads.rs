//! AttributesToGet and KeyConditions.

use serde_json::{Value, json};

use super::{has_one_violation, passes_without_remarks, with};
use crate::script::{Script, item, key};

fn parts(input: Value, out: Value) -> Script {
    let mut script = with(json!({"v": {"N": "1"}, "w": {"N": "2"}}));
    script.call(10, 20, "GetItem", input, out);
    script
}

#[test]
fn attributes_to_get_show_a_part() {
    let asked = |names: Value| json!({"TableName": "t", "Key": key("a"), "ConsistentRead": true, "AttributesToGet": names});
    let w = asked(json!(["w", "never-there"]));
    passes_without_remarks(&parts(w.clone(), json!({"Item": {"w": {"N": "2"}}})));
    has_one_violation(&parts(w.clone(), json!({"Item": {"w": {"N": "3"}}})));
    has_one_violation(&parts(w.clone(), json!({"Item": {}})));
    has_one_violation(&parts(w, json!({})));
    let nothing = asked(json!(["never-there"]));
    passes_without_remarks(&parts(nothing, json!({"Item": {}})));
}

#[test]
fn a_read_with_both_notations_cannot_have_been_answered() {
    let mut input = json!({"TableName": "t", "Key": key("a"), "AttributesToGet": ["v"]});
    input["ProjectionExpression"] = json!("v");
    has_one_violation(&parts(input, json!({"Item": {"v": {"N": "1"}}})));
}

fn queried(operator: &str, items: &[Value]) -> Script {
    let mut script = Script::new();
    script.put(10, 20, "a", 1);
    let input = json!({
        "TableName": "t", "ConsistentRead": true,
        "KeyConditions": {"pk": {"ComparisonOperator": operator, "AttributeValueList": [{"S": "a"}]}},
    });
    script.call(
        30,
        40,
        "Query",
        input,
        json!({"Items": items, "Count": items.len()}),
    );
    script
}

#[test]
fn key_conditions_show_what_is_there_and_what_is_not() {
    passes_without_remarks(&queried("EQ", &[item("a", 1)]));
    has_one_violation(&queried("EQ", &[item("a", 2)]));
    has_one_violation(&queried("EQ", &[]));
}

#[test]
fn invalid_key_conditions_prove_no_absence() {
    passes_without_remarks(&queried("NE", &[]));
}

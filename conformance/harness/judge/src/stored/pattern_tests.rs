//! What patterns find, in the words that files hold.

use lookback_case_format::pattern::{check, findings};
use serde_json::{Value, json};

use crate::stored::wording::difference;

fn messages(pattern: Value, actual: Value) -> Vec<String> {
    let found = findings(&pattern, Some(&actual));
    found.iter().map(|it| difference(it).to_string()).collect()
}

fn matches(pattern: &Value, actual: Value) -> bool {
    lookback_case_format::pattern::matches(pattern, Some(&actual))
}

#[test]
fn a_difference_has_a_json_pointer() {
    let pattern = json!({ "BackupDetails": { "BackupStatus": "CREATING" } });
    let actual = json!({ "BackupDetails": { "BackupStatus": "AVAILABLE", "BackupName": "n" } });
    assert_eq!(messages(pattern, actual), [r#"at /BackupDetails/BackupStatus: expected "CREATING", got "AVAILABLE""#]);
}

#[test]
fn an_object_pattern_allows_extra_fields() {
    assert!(matches(&json!({ "a": 1 }), json!({ "a": 1.0, "b": 2 })));
    assert_eq!(messages(json!({ "a": 1 }), json!({})), ["at /a: expected 1, got nothing"]);
}

#[test]
fn an_array_pattern_requires_equal_length_and_order() {
    assert!(!matches(&json!([1, 2]), json!([2, 1])));
    assert_eq!(messages(json!([1]), json!([1, 2])), ["expected 1 elements: [1], got 2: [1,2]"]);
}

#[test]
fn null_is_not_absence() {
    assert!(matches(&json!({ "a": null }), json!({ "a": null })));
    assert!(!matches(&json!({ "a": null }), json!({})));
}

#[test]
fn the_any_operator_matches_any_present_value() {
    assert!(matches(&json!({ "a": { "$any": true } }), json!({ "a": null })));
    assert!(!matches(&json!({ "a": { "$any": true } }), json!({})));
}

#[test]
fn a_negated_any_operator_matches_an_absent_value() {
    let pattern = json!({ "a": { "$not": { "$any": true } } });
    assert!(matches(&pattern, json!({})));
    assert_eq!(messages(pattern, json!({ "a": 5 })), ["at /a: expected nothing, got 5"]);
}

#[test]
fn the_type_operator_distinguishes_json_types() {
    for (kind, value) in [
        ("string", json!("")),
        ("number", json!(1.5)),
        ("integer", json!(1)),
        ("boolean", json!(false)),
        ("object", json!({})),
        ("array", json!([])),
        ("null", json!(null)),
    ] {
        assert!(matches(&json!({ "$type": kind }), value), "{kind}");
    }
    assert!(!matches(&json!({ "$type": "integer" }), json!(1.5)));
    assert!(!matches(&json!({ "$type": "number" }), json!("1")));
}

#[test]
fn a_regex_matches_anywhere_in_the_text() {
    assert!(matches(&json!({ "$regex": "b+" }), json!("abba")));
    assert_eq!(messages(json!({ "$regex": "^b" }), json!("abba")), [r#"expected a text with /^b/, got "abba""#]);
}

#[test]
fn logical_operators_combine_patterns() {
    assert!(matches(&json!({ "$one_of": [1, { "$type": "string" }] }), json!("x")));
    assert!(!matches(&json!({ "$one_of": [1, 2] }), json!(3)));
    assert!(!matches(&json!({ "$all": [{ "$at_least": 1 }, { "$at_most": 2 }] }), json!(3)));
    assert!(!matches(&json!({ "$not": "x" }), json!("x")));
}

#[test]
fn the_exactly_operator_rejects_an_extra_field() {
    assert_eq!(
        messages(json!({ "$exactly": { "a": 1 } }), json!({ "a": 1, "b": 2 })),
        ["at /b: expected no such member, got 2"]
    );
}

#[test]
fn the_members_operator_compares_member_names_as_a_set() {
    assert!(matches(&json!({ "$members": ["b", "a"] }), json!({ "a": 1, "b": 2 })));
    assert!(!matches(&json!({ "$members": ["a"] }), json!({ "a": 1, "b": 2 })));
}

#[test]
fn the_unordered_operator_finds_a_pairing_where_greedy_matching_fails() {
    let pattern = json!({ "$unordered": [{ "$type": "number" }, 1] });
    assert!(matches(&pattern, json!([1, 2])));
    assert!(!matches(&pattern, json!([1])));
    assert_eq!(messages(json!({ "$unordered": [1] }), json!([1, 7])), ["at /1: expected no further element, got 7"]);
}

#[test]
fn contains_and_lacks_operators_match_array_elements() {
    assert!(matches(&json!({ "$contains": [{ "a": 1 }] }), json!([{ "a": 2 }, { "a": 1, "b": 1 }])));
    assert!(!matches(&json!({ "$lacks": { "a": 1 } }), json!([{ "a": 1, "b": 1 }])));
    assert!(matches(&json!({ "$lacks": 3 }), json!([])));
}

#[test]
fn length_at_least_and_near_operators_check_their_bounds() {
    assert!(matches(&json!({ "$length": 2 }), json!("äö")));
    assert!(matches(&json!({ "$length": 0 }), json!([])));
    assert!(!matches(&json!({ "$at_least": 1 }), json!("5")));
    assert!(matches(&json!({ "$near": [1700000000, 60] }), json!(1700000060.0)));
    assert!(!matches(&json!({ "$near": [1700000000, 60] }), json!(1700000060.5)));
}

#[test]
fn the_item_operator_compares_numbers_by_value_and_rejects_extra_attributes() {
    let pattern = json!({ "$item": { "n": { "N": "1.0" } } });
    assert!(matches(&pattern, json!({ "n": { "N": "1" } })));
    assert!(!matches(&pattern, json!({ "n": { "N": "1" }, "m": { "S": "" } })));
}

#[test]
fn an_invalid_operator_is_reported_with_its_json_pointer() {
    for (pattern, pointer, reason) in [
        (json!({ "a": [{ "$regx": "x" }] }), "/a/0/$regx", "no operator"),
        (json!({ "$type": "text" }), "/$type", "not one of"),
        (json!({ "$regex": "(" }), "/$regex", "regular expression"),
        (json!({ "$any": true, "b": 1 }), "/$any", "the only field"),
    ] {
        let (at, message) = check(&pattern).unwrap_err();
        assert!(at == pointer && message.contains(reason), "{at} {message}");
    }
    assert!(check(&json!({ "$near": ["${now}", 60] })).is_ok());
    assert!(check(&json!({ "$at_least": "${created}" })).is_ok());
}

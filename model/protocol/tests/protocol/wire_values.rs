//! JSON round trips and validation of attribute values (ITEM-001, -007..010).

use lookback_protocol::error::ErrorCode;
use lookback_protocol::value::AttributeValue;
use lookback_protocol::wire::{AnswerItem, Operation, Request, WireItem, WireValue, item_from_wire};
use serde_json::{Value, json};

#[allow(clippy::needless_pass_by_value)]
fn validated(value: Value) -> Result<AttributeValue, String> {
    let wire: WireValue = serde_json::from_value(value).unwrap();
    wire.into_value().map_err(|error| {
        assert_eq!(error.code, ErrorCode::ValidationException);
        error.message.unwrap()
    })
}

#[test]
fn all_ten_types_are_written_as_they_were_read() {
    let item = json!({
        "s": { "S": "text" }, "empty": { "S": "" },
        "n": { "N": "-1.5" },
        "b": { "B": "AQI=" }, "no bytes": { "B": "" },
        "ss": { "SS": ["a", "b"] }, "ns": { "NS": ["1", "2"] }, "bs": { "BS": ["AQ==", "Ag=="] },
        "m": { "M": { "inner": { "L": [{ "BOOL": false }, { "M": {} }] } } }, "l": { "L": [] },
        "bool": { "BOOL": true }, "null": { "NULL": true },
    });
    let wire: WireItem = serde_json::from_value(item.clone()).unwrap();
    assert_eq!(serde_json::to_value(&wire).unwrap(), item);
    let validated = item_from_wire(wire).unwrap();
    assert_eq!(serde_json::to_value(AnswerItem::from(validated)).unwrap(), item);
}

#[test]
fn numbers_are_normalised_and_sets_sorted() {
    let value = validated(json!({ "NS": ["10", "007.50", "-3"] })).unwrap();
    assert_eq!(serde_json::to_string(&value).unwrap(), r#"{"NS":["-3","7.5","10"]}"#);
}

#[test]
fn a_type_descriptor_that_is_null_or_unknown_counts_as_absent() {
    let value = validated(json!({ "S": "a", "N": null, "Unknown": [1] })).unwrap();
    assert_eq!(value, AttributeValue::S("a".into()));
}

#[test]
fn wrong_values_are_reported_with_dynamodbs_messages() {
    let texts: Vec<String> = [
        json!({}),
        json!({ "S": null }),
        json!({ "S": "a", "N": "1" }),
        json!({ "S": "a", "N": "1", "BOOL": true }),
        json!({ "SS": [] }),
        json!({ "NS": [] }),
        json!({ "BS": [] }),
        json!({ "SS": ["a", "b", "a"] }),
        json!({ "NS": ["1", "1.0"] }),
        json!({ "BS": ["Yg==", "Yg=="] }),
        json!({ "NULL": false }),
        json!({ "N": "" }),
        json!({ "N": "one" }),
        json!({ "N": "1".repeat(39) }),
        json!({ "L": [{ "M": { "a": {} } }] }),
        json!({ "L": [null] }),
    ]
    .into_iter()
    .map(|value| format!("{value} -> {}", validated(value.clone()).unwrap_err()))
    .collect();
    insta::assert_snapshot!(texts.join("\n"));
}

#[test]
fn null_in_a_set_is_rejected() {
    // DynamoDB's message is known only for string sets.
    for (set, expected_suffix) in [
        (json!({ "SS": [null, "a"] }), "An string set may not have a null string as a member"),
        (json!({ "NS": ["1", null] }), ""),
        (json!({ "BS": [null] }), ""),
    ] {
        let body = json!({ "TableName": "music", "Item": { "pk": set } }).to_string();
        let error = Request::parse(Operation::PutItem, body.as_bytes()).unwrap_err();
        assert_eq!(error.code, ErrorCode::ValidationException);
        let text = error.message.unwrap();
        assert!(text.ends_with(expected_suffix), "{text}");
    }
}

#[test]
fn names_have_1_to_65535_bytes_at_every_level() {
    let named = |bytes: usize| validated(json!({ "M": { "n".repeat(bytes): { "S": "x" } } }));
    assert!(named(1).is_ok() && named(65_535).is_ok());
    assert_eq!(named(0).unwrap_err(), "Empty attribute name");
    assert_eq!(named(65_536).unwrap_err(), "Attribute name is too large, must be less than 65536 bytes");
}

/// A value of this many levels: a scalar inside documents.
fn nested(levels: usize, document: fn(Value) -> Value) -> Value {
    (1..levels).fold(json!({ "S": "x" }), |value, _| document(value))
}

#[test]
fn documents_nest_32_levels_and_not_33() {
    for document in [|value| json!({ "L": [value] }), |value| json!({ "M": { "a": value } })] {
        validated(nested(32, document)).unwrap();
        assert_eq!(
            validated(nested(33, document)).unwrap_err(),
            "Nesting Levels have exceeded supported limits: Attributes in the item have nested levels beyond supported limit"
        );
    }
}

#[test]
fn the_first_invalid_attribute_in_name_order_is_reported() {
    let wire: WireItem = serde_json::from_value(json!({ "b": {}, "a": { "SS": [] } })).unwrap();
    let text = item_from_wire(wire).unwrap_err().message.unwrap();
    assert_eq!(text, "One or more parameter values were invalid: An string set  may not be empty");
}

/// The writer handles a string in blocks of up to 64 bytes.
#[test]
fn a_character_is_escaped_as_serde_json_does_at_every_position() {
    let characters = ['"', '\\', '/', '\0', '\n', '\u{1f}', '\u{7f}', 'é', '\u{2028}', '😀'];
    for character in characters {
        for (before, after) in (0..70).flat_map(|it| [(it, 0), (it, 1), (it, 70 - it)]) {
            let text = format!("{}{character}{}", "a".repeat(before), "b".repeat(after));
            let mut written = Vec::new();
            lookback_protocol::wire::write_item(&crate::item(&[(&text, crate::s(&text))]), &mut written);
            let expected = serde_json::json!({ &text: { "S": text } }).to_string();
            assert_eq!(String::from_utf8(written).unwrap(), expected);
        }
    }
}

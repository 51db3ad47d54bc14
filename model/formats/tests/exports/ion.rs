//! The Ion parser: alternative syntax and invalid input.

use lookback_formats::Format;
use serde_json::{Value, json};

use crate::bucket::record;

/// Parses a record whose item has the single attribute `a` with this Ion value.
fn read(value: &str) -> Result<lookback_protocol::export::ExportRecord, String> {
    Format::Ion.read_record(format!("$ion_1_0 {{Item:{{a:{value}}}}}").as_bytes())
}

#[test]
fn alternative_ion_syntax_for_values_is_parsed() {
    let cases: [(&str, Value); 16] = [
        (r#""\x41\u00e9\U0001f600\ud83d\ude00""#, json!({"S": "Aé😀😀"})),
        (r#""\"\'\/\\\?\n\r\t\0\a\b\v\f""#, json!({"S": "\"'/\\?\n\r\t\0\x07\x08\x0b\x0c"})),
        ("'''a \"b\"''' /* and */ '''c'''", json!({"S": "a \"b\"c"})),
        ("''''''", json!({"S": ""})),
        ("1_000.5", json!({"N": "1000.5"})),
        ("-25D-1", json!({"N": "-2.5"})),
        ("7", json!({"N": "7"})),
        ("0.", json!({"N": "0"})),
        ("null.null", json!({"NULL": true})),
        ("{{ AQ I= }}", json!({"B": "AQI="})),
        ("{{//8=}}", json!({"B": "//8="})),
        ("seen::'by us'::true", json!({"BOOL": true})),
        ("$dynamodb_SS :: [\"a\" , \"b\",]", json!({"SS": ["a", "b"]})),
        ("[]", json!({"L": []})),
        ("{'x y': 1., \"z\": 2., _$1: 3.,}", json!({"M": {"x y": {"N": "1"}, "z": {"N": "2"}, "_$1": {"N": "3"}}})),
        ("// nothing\n \"a\"", json!({"S": "a"})),
    ];
    for (text, value) in cases {
        assert_eq!(read(text), Ok(record(json!({"a": value}))), "{text}");
    }
}

#[test]
fn invalid_values_are_reported_without_panicking() {
    for (text, message) in [
        ("\"\\U00110000\"", "invalid code point"),
        ("\"\\ud800\"", "invalid code point"),
        ("\"\\u+123\"", "hexadecimal digits are missing"),
        ("\"\\q\"", "invalid escape sequence"),
        ("\"a", "a quote is missing"),
        ("\"\x01\"", "a control character"),
        ("{$99999999999999999999:1.}", "$99999999999999999999 is not a valid field name"),
        ("{null:1.}", "null is not a valid field name"),
        ("{b:1.,b:1.}", "b: duplicate field"),
        ("{b 1.}", "a colon is missing"),
        ("[1. 2.]", "a comma or ] is missing"),
        ("$dynamodb_SS::[1.]", "a set cannot hold this decimal"),
        ("more::[1.]", "unknown set annotation more"),
        ("null.string", "a symbol is not an attribute value"),
        ("hello", "a symbol is not an attribute value"),
        ("(1. 2.)", "expected an attribute value"),
        ("{{\"clob\"}}", "invalid base64"),
        ("1e5", "1e5 is not a decimal number"),
        ("01.", "01. is not a decimal number"),
        ("1__0.", "1__0. is not a decimal number"),
        ("2020-01-01", "2020-01-01 is not a decimal number"),
        ("1.}} {Item:{a:1.", "unexpected text after the value"),
    ] {
        let error = read(text).unwrap_err();
        assert!(error.contains(message), "{text}: {error}");
    }
    let invalid_utf8 = Format::Ion.read_record(b"$ion_1_0 {'\xfe':{a:1.}}");
    assert!(invalid_utf8.unwrap_err().contains("invalid UTF-8"));
}

#[test]
fn deep_nesting_does_not_overflow_the_stack() {
    for bracket in ["[", "{a:", "a::"] {
        let error = read(&bracket.repeat(100_000)).unwrap_err();
        assert!(!error.is_empty());
    }
}

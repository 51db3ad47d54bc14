use lookback_case_format::bind::Bindings;
use lookback_case_format::case::Expectation;
use lookback_client::Answer;
use lookback_client::RawAnswer;
use serde_json::{Value, json};

use super::bound;

fn answer(status: u16, body: &Value) -> Answer {
    Answer::new(RawAnswer { status, body: body.to_string().into_bytes(), ..RawAnswer::default() })
}

fn backup_not_found() -> Answer {
    let body = json!({ "__type": "com.amazonaws.dynamodb.v20120810#BackupNotFoundException", "message": "Backup not found: x" });
    answer(400, &body)
}

fn messages(expectation: Value, answer: &Answer) -> Vec<String> {
    let expectation: Expectation = serde_json::from_value(expectation).unwrap();
    differences(&expectation, answer).iter().map(ToString::to_string).collect()
}

#[test]
fn an_empty_expectation_requires_http_200() {
    assert!(messages(json!({}), &answer(200, &json!({}))).is_empty());
    let actual = messages(json!({}), &backup_not_found());
    assert_eq!(actual, ["at (status): expected HTTP 200, got HTTP 400 BackupNotFoundException: Backup not found: x"]);
}

#[test]
fn the_error_type_is_compared_without_its_namespace() {
    assert!(messages(json!({ "error": "BackupNotFoundException" }), &backup_not_found()).is_empty());
    assert!(messages(json!({ "error": ["A", "BackupNotFoundException"] }), &backup_not_found()).is_empty());
    let actual = messages(json!({ "error": "ValidationException" }), &backup_not_found());
    assert!(
        actual[0].starts_with("at (error): expected ValidationException, got HTTP 400 BackupNotFound"),
        "{actual:?}"
    );
    assert_eq!(actual.len(), 1);
}

#[test]
fn an_error_implies_status_400() {
    let wrong = answer(500, &json!({ "__type": "x#E" }));
    assert_eq!(messages(json!({ "error": "E" }), &wrong).len(), 1);
    assert!(messages(json!({ "error": "E", "status": 500 }), &wrong).is_empty());
}

#[test]
fn message_is_read_from_lowercase_or_capitalised_field() {
    assert!(
        messages(json!({ "error": "BackupNotFoundException", "message": "not found" }), &backup_not_found()).is_empty()
    );
    let capital = answer(400, &json!({ "__type": "x#E", "Message": "Big" }));
    assert!(messages(json!({ "error": "E", "message": ["small", "^Big$"] }), &capital).is_empty());
    assert_eq!(
        messages(json!({ "error": "E", "message": "small" }), &capital),
        [r#"at (message): expected a text with small, got "Big""#]
    );
}

#[test]
fn a_field_that_must_be_absent_is_reported() {
    assert_eq!(
        messages(json!({ "absent": ["/a/b"] }), &answer(200, &json!({ "a": { "b": 1 } }))),
        ["at /a/b: expected nothing, got 1"]
    );
    assert!(messages(json!({ "absent": ["/a/c"] }), &answer(200, &json!({ "a": { "b": 1 } }))).is_empty());
}

#[test]
fn crc_is_computed_over_the_raw_body() {
    let mut response = answer(200, &json!({}));
    assert!(messages(json!({ "crc": true }), &response).is_empty());
    assert_eq!(messages(json!({ "crc": "required" }), &response).len(), 1);
    response.raw.headers.push(("x-amz-crc32".to_owned(), crc32fast::hash(b"{}").to_string()));
    assert!(messages(json!({ "crc": "required" }), &response).is_empty());
    response.raw.body.push(b' ');
    assert_eq!(messages(json!({ "crc": true }), &response).len(), 1);
}

#[test]
fn headers_are_matched_against_patterns() {
    let mut response = answer(200, &json!({}));
    response.raw.headers.push(("content-type".to_owned(), "application/x-amz-json-1.0".to_owned()));
    assert!(messages(json!({ "headers": { "content-type": { "$regex": "json-1.0" } } }), &response).is_empty());
    let actual = messages(json!({ "headers": { "x-amzn-requestid": { "$any": true } } }), &response);
    assert_eq!(actual, ["at (header x-amzn-requestid): expected something, got nothing"]);
}

#[test]
fn expecting_an_empty_body_requires_zero_bytes() {
    assert_eq!(messages(json!({ "empty": true }), &answer(200, &json!({}))).len(), 1);
    assert!(
        messages(json!({ "empty": true }), &Answer::new(RawAnswer { status: 200, ..RawAnswer::default() })).is_empty()
    );
}

#[test]
fn any_of_passes_if_one_variant_matches() {
    let either = json!({ "any_of": [{ "body": { "a": 1 } }, { "error": "BackupNotFoundException" }] });
    assert!(messages(either.clone(), &backup_not_found()).is_empty());
    assert!(messages(either.clone(), &answer(200, &json!({ "a": 1 }))).is_empty());
    let actual = messages(either, &answer(200, &json!({ "a": 2 })));
    assert_eq!(actual, ["at (closest of 2 variants, number 1) /a: expected 1, got 2"]);
}

#[test]
fn a_status_that_is_bound_to_a_text_is_an_error() {
    let mut bindings = Bindings::new();
    bindings.set("status", "missing");
    let given: Expectation = serde_json::from_value(json!({ "status": "${status}" })).unwrap();
    let error = bound(&given, &bindings).unwrap_err();
    assert!(error.to_string().contains("not a number"), "{error}");
}

#[test]
fn bindings_are_substituted_in_status_error_and_message() {
    let mut bindings = Bindings::new();
    bindings.set("code", "E");
    bindings.set("status", 404);
    let given: Expectation =
        serde_json::from_value(json!({ "status": "${status}", "error": "${code}", "message": "^${code}" })).unwrap();
    let substituted = bound(&given, &bindings).unwrap();
    assert!(differences(&substituted, &answer(404, &json!({ "__type": "E", "message": "Eh" }))).is_empty());
}

#[test]
fn a_variant_inherits_the_enclosing_error() {
    let either = json!({ "error": "BackupNotFoundException", "any_of": [{ "body": { "message": "x" } }, { "message": "not found" }] });
    assert!(messages(either, &backup_not_found()).is_empty());
}

fn differences(
    expectation: &lookback_case_format::case::Expectation,
    answer: &lookback_client::Answer,
) -> Vec<lookback_case_format::pattern::Difference> {
    let findings = super::findings(expectation, answer);
    findings.iter().map(crate::stored::wording::difference).collect()
}

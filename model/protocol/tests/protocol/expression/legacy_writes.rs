//! AttributeUpdates, Expected and ConditionalOperator of one write (ITEM-014, ITEM-015).

use lookback_protocol::error::ServiceError;
use lookback_protocol::expression::legacy::{LegacyWrite, WriteParameters};
use serde_json::{Value, json};

use super::{item, n, s};

/// The legacy parameters of an UpdateItem request.
fn parameters(request: Value) -> WriteParameters {
    let input: lookback_protocol::wire::item::UpdateItemInput = serde_json::from_value(request).unwrap();
    WriteParameters {
        attribute_updates: input.attribute_updates,
        expected: input.expected,
        conditional_operator: input.conditional_operator,
    }
}

/// Validates the legacy parameters of a request that has no UpdateExpression or ConditionExpression.
fn parse_write(request: Value) -> Result<LegacyWrite, ServiceError> {
    parameters(request).read(None, None)
}

#[test]
fn any_legacy_parameter_counts_as_given() {
    assert!(!parameters(json!({})).is_given());
    for request in [json!({"AttributeUpdates": {}}), json!({"Expected": {}}), json!({"ConditionalOperator": "AND"})] {
        assert!(parameters(request.clone()).is_given(), "{request}");
    }
}

#[test]
fn legacy_parameters_convert_to_an_update_and_a_condition() {
    let write = parse_write(json!({
        "AttributeUpdates": {"v": {"Action": "ADD", "Value": {"N": "2"}}},
        "Expected": {"v": {"Value": {"N": "1"}}, "w": {"Exists": false}},
        "ConditionalOperator": "OR",
    }))
    .unwrap();
    let before = item(&[("v", n("1")), ("w", s("x"))]);
    assert!(write.condition().unwrap().holds(Some(&before)));
    let after = write.update().apply(before).unwrap().item;
    assert_eq!(after, item(&[("v", n("3")), ("w", s("x"))]));
    assert!(!write.condition().unwrap().holds(Some(&after)));
}

#[test]
fn absent_parameters_give_no_condition_and_no_update() {
    for request in [json!({}), json!({"AttributeUpdates": {}, "Expected": {}})] {
        let write = parse_write(request).unwrap();
        assert_eq!(write, LegacyWrite::default());
        assert!(write.condition().is_none());
        assert!(write.update().actions.is_empty());
    }
}

#[test]
fn mixing_with_expressions_is_rejected_and_names_the_parameters() {
    let legacy_request = json!({"AttributeUpdates": {}, "ConditionalOperator": "OR"});
    let error_when_mixed_with = |update: Option<&str>, condition: Option<&str>| {
        let result = parameters(legacy_request.clone()).read(update, condition);
        result.unwrap_err().to_string()
    };
    assert_eq!(
        error_when_mixed_with(Some("REMOVE x"), None),
        "ValidationException: Can not use both expression and non-expression parameters in the same request: \
         Non-expression parameters: {AttributeUpdates, ConditionalOperator} Expression parameters: {UpdateExpression}"
    );
    let both = error_when_mixed_with(Some("REMOVE x"), Some("attribute_exists(pk)"));
    assert!(both.ends_with("{UpdateExpression, ConditionExpression}"), "{both}");
}

#[test]
fn a_conditional_operator_without_expected_is_rejected() {
    let error = parse_write(json!({"ConditionalOperator": "AND"})).unwrap_err();
    assert_eq!(error.to_string(), "ValidationException: ConditionalOperator cannot be used without Filter or Expected");
}

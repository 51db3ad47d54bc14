//! Validation of ExpressionAttributeNames and ExpressionAttributeValues.

use std::collections::BTreeMap;

use lookback_protocol::expression::{Condition, ExpressionKind, Placeholders};

use super::{Request, error_message, n};

#[test]
fn empty_maps_and_unusable_names_are_rejected() {
    let request = Request::default().name("a", "a").value("a", n("1")).value(":ok", n("1"));
    let (no_names, no_values) = (BTreeMap::new(), BTreeMap::new());
    let texts = [
        error_message(Placeholders::new(Some(&no_names), None)),
        error_message(Placeholders::new(None, Some(&no_values))),
        error_message(Placeholders::new(Some(&request.names), None)),
        error_message(Placeholders::new(None, Some(&request.values))),
    ];
    insta::assert_debug_snapshot!(texts, @r#"
    [
        "ExpressionAttributeNames must not be empty",
        "ExpressionAttributeValues must not be empty",
        "ExpressionAttributeNames contains invalid key: Syntax error; key: \"a\"",
        "ExpressionAttributeValues contains invalid key: Syntax error; key: \"a\"",
    ]
    "#);
}

#[test]
fn unused_placeholders_are_rejected() {
    let request =
        Request::default().name("#a", "a").name("#b", "b").name("#c", "c").value(":v", n("1")).value(":w", n("1"));
    let check_all_used_by = |text: &str| {
        let mut placeholders = request.placeholders();
        Condition::parse(ExpressionKind::Condition, text, &mut placeholders).unwrap();
        placeholders.finish()
    };
    assert_eq!(
        error_message(check_all_used_by("#c = :v")),
        "Value provided in ExpressionAttributeNames unused in expressions: keys: {#a, #b}"
    );
    assert_eq!(
        error_message(check_all_used_by("#a = #b AND #c = :w")),
        "Value provided in ExpressionAttributeValues unused in expressions: keys: {:v}"
    );
    assert!(check_all_used_by("#a = :v AND #b = :w AND #c = :w").is_ok());
}

#[test]
fn unused_placeholder_errors_of_item_writes_start_with_the_error_count() {
    let request = Request::default().name("#a", "a");
    assert_eq!(
        error_message(request.placeholders().counted().finish()),
        "1 validation error detected: Value provided in ExpressionAttributeNames unused in expressions: keys: {#a}"
    );
}

#[test]
fn placeholders_need_an_expression() {
    let request = Request::default().name("#a", "a").value(":v", n("1"));
    assert!(Placeholders::refuse_unused(None, None).is_ok());
    let check_without_expression = Placeholders::refuse_unused;
    assert_eq!(
        error_message(check_without_expression(Some(&request.names), Some(&request.values))),
        "ExpressionAttributeNames can only be specified when using expressions"
    );
    assert_eq!(
        error_message(check_without_expression(None, Some(&request.values))),
        "ExpressionAttributeValues can only be specified when using expressions"
    );
    assert!(check_without_expression(None, None).is_ok());
}

//! Conditional writes. A `Guard` holds the condition of a write. The boolean argument of `with_condition` says
//! whether the error for a failed condition includes the existing item.

use lookback_protocol::error::ErrorCode;
use lookback_protocol::expression::Update;
use lookback_protocol::item_op::{delete, put, update};

use super::{item, n, s, table_schema, with_condition};

#[test]
fn a_condition_that_holds_lets_the_write_pass() {
    let old = item(&[("a", n(1)), ("pk", s("p"))]);
    assert!(with_condition("a = :one", false, |guard| delete::apply(Some(&old), guard)).unwrap());
    assert!(with_condition("attribute_not_exists(pk)", false, |guard| put::apply(None, old.clone(), guard)).is_ok());
}

#[test]
fn a_failed_condition_gives_conditional_check_failed() {
    let old = item(&[("a", n(2)), ("pk", s("p"))]);
    let failures = [
        with_condition("a = :one", false, |guard| put::apply(Some(&old), old.clone(), guard)).unwrap_err(),
        with_condition("a = :one", false, |guard| delete::apply(Some(&old), guard)).unwrap_err(),
        with_condition("a = :one", false, |guard| {
            update::apply(&table_schema(), Some(&old), &old, &Update::default(), guard)
        })
        .unwrap_err(),
    ];
    for failure in failures {
        assert_eq!(failure.code, ErrorCode::ConditionalCheckFailedException);
        assert_eq!(failure.message.as_deref(), Some("The conditional request failed"));
        assert_eq!(failure.item, None);
    }
}

#[test]
fn a_failed_condition_returns_the_existing_item_if_requested() {
    let old = item(&[("a", n(2)), ("pk", s("p"))]);
    let failure = with_condition("a = :one", true, |guard| delete::apply(Some(&old), guard)).unwrap_err();
    assert_eq!(failure.item.as_deref(), Some(&old));
    let absent = with_condition("attribute_exists(pk)", true, |guard| delete::apply(None, guard)).unwrap_err();
    assert_eq!(absent.item, None);
}

#[test]
fn the_condition_is_checked_before_the_update_is_applied() {
    let old = item(&[("a", n(2)), ("pk", s("p"))]);
    let values = super::values();
    let mut placeholders = lookback_protocol::expression::Placeholders::new(None, Some(&values)).unwrap();
    let broken = Update::parse("SET a = nowhere + :one", &mut placeholders).unwrap();
    let failure =
        with_condition("a = :one", false, |guard| update::apply(&table_schema(), Some(&old), &old, &broken, guard));
    assert_eq!(failure.unwrap_err().code, ErrorCode::ConditionalCheckFailedException);
}

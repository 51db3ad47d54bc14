//! The size and nesting limits of items.

use std::collections::BTreeMap;

use lookback_protocol::expression::{Placeholders, Update};
use lookback_protocol::item_op::put;
use lookback_protocol::value::AttributeValue;

use super::{error_message, item, n, s, table_schema, update};

/// A document of this many levels.
fn nested(levels: usize) -> AttributeValue {
    (1..levels).fold(s("x"), |inner, level| match level % 2 {
        0 => AttributeValue::list(vec![inner]),
        _ => AttributeValue::map(item(&[("a", inner)])),
    })
}

#[test]
fn an_item_has_at_most_400_kilobytes() {
    // Names and values count: "pk" + "p" + "a" are 4 bytes.
    let sized = |bytes: usize| item(&[("pk", s("p")), ("a", s(&"x".repeat(bytes - 4)))]);
    assert!(put::admit(&table_schema(), &sized(400 * 1024)).is_ok());
    assert_eq!(
        error_message(put::admit(&table_schema(), &sized(400 * 1024 + 1))),
        "Item size has exceeded the maximum allowed size"
    );
}

#[test]
fn an_updated_item_has_at_most_400_kilobytes() {
    assert_eq!(
        error_message(update(None, "SET a = :huge")),
        "Item size to update has exceeded the maximum allowed size"
    );
}

/// In a transaction, the expression and its values may take 400 KB. `SET v = :v` counts as 23 bytes plus its value, and
/// each further action reduces the room for that value by `extra_bytes`.
#[test]
fn an_update_expression_has_its_own_size_limit() {
    const VALUE_BYTES_MAX: usize = 400 * 1024 - 23;
    let is_rejected = |text: &str, bytes: usize| {
        let values = BTreeMap::from([
            (":v".to_owned(), s(&"x".repeat(bytes))),
            (":n".to_owned(), n(0)),
            (":s".to_owned(), s("a")),
            (":set".to_owned(), AttributeValue::Ss(["q".to_owned()].into())),
        ]);
        let update = Update::parse(text, &mut Placeholders::new(None, Some(&values)).unwrap());
        update::check_expression_size(&update.unwrap()).is_err()
    };
    for (extra_actions, extra_bytes) in [
        ("", 0),
        (", w = :s", 21),
        (", m.x = :s", 26),
        (", n = n + :n", 71),
        (", f = if_not_exists(f, :s)", 76),
        (" ADD c :n", 21),
        (" DELETE s :set", 2),
        (" REMOVE w", 2),
    ] {
        let text = format!("SET v = :v{extra_actions}");
        assert!(!is_rejected(&text, VALUE_BYTES_MAX - extra_bytes), "{text}");
        assert!(is_rejected(&text, VALUE_BYTES_MAX - extra_bytes + 1), "{text}");
    }
}

#[test]
fn documents_have_at_most_32_levels() {
    let deep = |levels| item(&[("pk", s("p")), ("a", nested(levels))]);
    assert!(put::admit(&table_schema(), &deep(32)).is_ok());
    assert_eq!(
        error_message(put::admit(&table_schema(), &deep(33))),
        "Nesting Levels have exceeded supported limits: Attributes in the item have nested levels beyond supported limit"
    );
}

#[test]
fn an_update_cannot_exceed_the_nesting_limit() {
    let old =
        item(&[("a", AttributeValue::list(vec![nested(31)])), ("b", AttributeValue::list(vec![])), ("pk", s("p"))]);
    assert!(update(Some(&old), "SET b[0] = a[0]").is_ok());
    assert_eq!(
        error_message(update(Some(&old), "SET b[0] = a")),
        "Nesting Levels have exceeded supported limits: Attributes in the item have nested levels beyond supported limit"
    );
}

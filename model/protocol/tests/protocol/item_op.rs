//! The effects and errors of single-item operations.

mod guards;
mod indexes;
mod limits;
mod operations;
mod return_values;

use std::collections::BTreeMap;

use lookback_protocol::error::ServiceError;
use lookback_protocol::expression::{Condition, ExpressionKind, Placeholders, Update};
use lookback_protocol::item_op::{Guard, IndexKey, ItemRules, update};
use lookback_protocol::key::{KeyAttribute, KeySchema, KeyType};
use lookback_protocol::value::{AttributeValue, Item};

use crate::{error_message, item, n, s};

fn schema(hash: (&str, KeyType), range: Option<(&str, KeyType)>) -> KeySchema {
    let attribute = |(name, kind): (&str, _)| KeyAttribute { name: name.to_owned(), kind };
    KeySchema { hash: attribute(hash), range: range.map(attribute) }
}

/// A table with the key `pk`, and an index `by-genre` with the key (`genre`, `since`).
pub fn table_schema() -> ItemRules {
    ItemRules {
        key: schema(("pk", KeyType::S), None),
        indexes: vec![IndexKey {
            name: "by-genre".to_owned(),
            schema: schema(("genre", KeyType::S), Some(("since", KeyType::N))),
        }],
    }
}

/// Values that the expressions of the tests refer to.
pub fn values() -> BTreeMap<String, AttributeValue> {
    BTreeMap::from([
        (":one".to_owned(), n(1)),
        (":red".to_owned(), s("red")),
        (":empty".to_owned(), s("")),
        (":huge".to_owned(), s(&"x".repeat(400 * 1024))),
        (":long".to_owned(), s(&"x".repeat(2049))),
        (":set".to_owned(), AttributeValue::Ss(["red".to_owned()].into())),
    ])
}

/// Applies an update expression to `existing`, the current item with the key `p`.
pub fn update(existing: Option<&Item>, text: &str) -> Result<Item, ServiceError> {
    Ok(apply_update(existing, text)?.expect("an item"))
}

/// Like `update`, but returns `None` if nothing is stored.
pub fn apply_update(existing: Option<&Item>, text: &str) -> Result<Option<Item>, ServiceError> {
    let values = values();
    let update = Update::parse(text, &mut Placeholders::new(None, Some(&values)).unwrap())?;
    let key = item(&[("pk", s("p"))]);
    update::admit(&table_schema(), &key, &update)?;
    update::apply(&table_schema(), existing, &key, &update, Guard::default())
}

/// Calls `run` with a `Guard` for the condition `text`. With `item_on_failure`, the error for a failed condition
/// includes the existing item.
pub fn with_condition<T>(text: &str, item_on_failure: bool, run: impl FnOnce(Guard<'_>) -> T) -> T {
    let values = values();
    let mut placeholders = Placeholders::new(None, Some(&values)).unwrap();
    let condition = Condition::parse(ExpressionKind::Condition, text, &mut placeholders).unwrap();
    run(Guard { condition: Some(&condition), item_on_failure })
}

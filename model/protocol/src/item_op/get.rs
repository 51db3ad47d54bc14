//! GetItem. A missing item is not an error (ITEM-011).

use std::borrow::Cow;

use super::ItemRules;
use crate::error::ServiceError;
use crate::expression::Projection;
use crate::key::Key;
use crate::value::Item;

/// Validates the Key argument, and returns the key.
///
/// # Errors
/// A Key that does not match the schema (ITEM-005).
pub fn admit(rules: &ItemRules, key: &Item) -> Result<Key, ServiceError> {
    rules.key.key_of_argument(key)
}

/// Returns the item or its projection, which may be empty.
pub fn apply<'i>(existing: Option<&'i Item>, projection: Option<&Projection<'_>>) -> Option<Cow<'i, Item>> {
    let item = existing?;
    Some(match projection {
        Some(projection) => Cow::Owned(projection.project(item)),
        None => Cow::Borrowed(item),
    })
}

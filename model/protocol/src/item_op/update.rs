//! UpdateItem: some attributes change; an absent item is created from its key (ITEM-015).

use super::update_size::update_size_bytes;
use super::{Guard, ItemRules, UPDATED_TOO_LARGE};
use crate::error::ServiceError;
use crate::expression::Update;
use crate::key::Key;
use crate::value::{ITEM_SIZE_BYTES_MAX, Item};

/// Validates the Key argument and the expression, and returns the key.
///
/// # Errors
/// A Key that does not match the schema (ITEM-005), an update of a key attribute (ITEM-015), a value of a wrong type
/// for an index key.
pub fn admit(rules: &ItemRules, key: &Item, update: &Update<'_>) -> Result<Key, ServiceError> {
    let encoded = rules.key.key_of_argument(key)?;
    rules.validate_update(update)?;
    Ok(encoded)
}

/// Rejects a whole transaction for an expression that is larger than an item (AWS record 15.7 in `corpus/records`).
/// UpdateItem limits only the item that results (record 24.1).
///
/// # Errors
/// The expression exceeds the item size limit (ITEM-006).
pub fn check_expression_size(update: &Update<'_>) -> Result<(), ServiceError> {
    if update_size_bytes(update) > ITEM_SIZE_BYTES_MAX {
        return Err(ServiceError::validation(UPDATED_TOO_LARGE).citing("ITEM-006"));
    }
    Ok(())
}

/// Checks the condition and returns the updated item. A missing item is created from `key`, even by an update without
/// actions. The result is `None` if the item is missing and the update only removes.
///
/// # Errors
/// ConditionalCheckFailedException, or a ValidationException if the update cannot be applied or gives an invalid item.
pub fn apply(
    rules: &ItemRules,
    existing: Option<&Item>,
    key: &Item,
    update: &Update<'_>,
    guard: Guard<'_>,
) -> Result<Option<Item>, ServiceError> {
    guard.check(existing)?;
    // There is nothing to remove, and nested paths are not checked (AWS record 13.6 in `corpus/records`).
    if existing.is_none() && update.only_removes() {
        return Ok(None);
    }
    let updated = update.apply(existing.unwrap_or(key).clone())?.item;
    rules.validate_updated_item(&updated, update)?;
    Ok(Some(updated))
}

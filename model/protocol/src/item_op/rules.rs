//! Validates items against the table and index keys, and the size and nesting limits.

use super::{TOO_LARGE, UPDATED_TOO_LARGE};
use crate::error::ServiceError;
use crate::expression::Update;
use crate::expression::update::{Change, SetOperand, SetValue};
use crate::key::{HASH_KEY_BYTES_MAX, Key, KeySchema, RANGE_KEY_BYTES_MAX, empty_index_key, empty_key_value};
use crate::value::{AttributeValue, ITEM_SIZE_BYTES_MAX, Item, NESTED_TOO_DEEP, NESTING_LEVELS_MAX, item_size_bytes};

/// The key of a secondary index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IndexKey {
    /// The index's name.
    pub name: String,
    /// Its key attributes.
    pub schema: KeySchema,
}

/// The key schemas that every item of a table must satisfy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ItemRules {
    /// The primary key.
    pub key: KeySchema,
    /// The keys of the secondary indexes, in the order of their definition.
    pub indexes: Vec<IndexKey>,
}

/// Why a value is not a valid index key.
enum IndexKeyProblem {
    Type,
    /// The value is empty. Holds `string` or `binary`, for the error message.
    Empty(&'static str),
    Size {
        bytes_max: usize,
    },
}

impl ItemRules {
    /// Validates a whole item that is to be stored, and returns its key.
    ///
    /// # Errors
    /// The primary key (ITEM-002, ITEM-004) or an index key is invalid, or the item is nested too deeply (ITEM-009) or
    /// is too large (ITEM-006).
    pub(super) fn validate_item(&self, item: &Item) -> Result<Key, ServiceError> {
        let key = self.key.key_of_item(item)?;
        if let Some((index, attribute, value, problem)) = self.find_invalid_index_key(item, |_| true) {
            return Err(match problem {
                IndexKeyProblem::Type => index_type_mismatch(&index.name, attribute, value.descriptor()),
                IndexKeyProblem::Empty(kind) => empty_index_key(kind, &index.name, &attribute.name),
                IndexKeyProblem::Size { bytes_max } => index_key_too_long(index, attribute, value, bytes_max),
            });
        }
        check_nesting(item)?;
        if item_size_bytes(item) > ITEM_SIZE_BYTES_MAX {
            return Err(ServiceError::validation(TOO_LARGE).citing("ITEM-006"));
        }
        Ok(key)
    }

    /// Rejects empty table and index keys. In a transaction this fails the whole request, not one action (AWS records
    /// 10.7 and 15.6 in `corpus/records`).
    ///
    /// # Errors
    /// A key value is empty (ITEM-002).
    pub fn refuse_empty(&self, item: &Item) -> Result<(), ServiceError> {
        self.key.refuse_empty(item)?;
        match self.find_invalid_index_key(item, |_| true) {
            Some((index, attribute, _, IndexKeyProblem::Empty(kind))) => {
                Err(empty_index_key(kind, &index.name, &attribute.name))
            }
            _ => Ok(()),
        }
    }

    /// Rejects an update that writes an empty string or binary literal to an index key, as [`Self::refuse_empty`] does.
    ///
    /// # Errors
    /// An index key would become empty (ITEM-015).
    pub fn refuse_emptying(&self, update: &Update<'_>) -> Result<(), ServiceError> {
        let is_key = |name: &str| self.indexes.iter().any(|index| index.schema.contains(name));
        for action in &update.actions {
            if let Change::Set(SetValue::Operand(SetOperand::Value(value))) = &action.change
                && action.path.steps.is_empty()
                && let Some(kind) = empty_key_value(value)
                && is_key(action.path.root)
            {
                return Err(ServiceError::validation(index_key_made_empty(kind)).citing("ITEM-058"));
            }
        }
        Ok(())
    }

    /// Runs the checks of an update that do not need the existing item.
    ///
    /// # Errors
    /// It changes the primary key, writes a wrong type to an index key, or writes to a path nested in one (ITEM-015).
    pub(super) fn validate_update(&self, update: &Update<'_>) -> Result<(), ServiceError> {
        for attribute in self.key.attributes() {
            if update.touches(&attribute.name) {
                return Err(ServiceError::invalid_parameter(format_args!(
                    "Cannot update attribute {}. This attribute is part of the key",
                    attribute.name
                ))
                .citing("ITEM-015"));
            }
        }
        for index in &self.indexes {
            for attribute in index.schema.attributes() {
                let written = update.actions.iter().filter(|action| action.path.root == attribute.name);
                for action in written {
                    if !action.path.steps.is_empty() {
                        return Err(key_is_no_document(&attribute.name).citing("ITEM-058"));
                    }
                    if let Some(kind) = action.change.written_type()
                        && kind != attribute.kind.name()
                    {
                        return Err(index_type_mismatch(&index.name, attribute, kind));
                    }
                }
            }
        }
        Ok(())
    }

    /// Validates the result of an update. Only the index keys that `update` wrote are checked.
    ///
    /// # Errors
    /// An invalid index key, or an item that is too deep or too large.
    pub(super) fn validate_updated_item(&self, item: &Item, update: &Update<'_>) -> Result<(), ServiceError> {
        let touched = |name: &str| update.touches(name);
        if let Some((index, attribute, value, problem)) = self.find_invalid_index_key(item, touched) {
            return Err(ServiceError::validation(match problem {
                IndexKeyProblem::Type => "The update expression attempted to update the secondary index key to \
                                     unsupported type"
                    .to_owned(),
                IndexKeyProblem::Empty(kind) => index_key_made_empty(kind),
                IndexKeyProblem::Size { bytes_max } => {
                    return Err(index_key_too_long(index, attribute, value, bytes_max));
                }
            })
            .citing("ITEM-058"));
        }
        check_nesting(item)?;
        if item_size_bytes(item) > ITEM_SIZE_BYTES_MAX {
            return Err(ServiceError::validation(UPDATED_TOO_LARGE).citing("ITEM-006"));
        }
        Ok(())
    }

    /// Finds the first `relevant` attribute whose value is invalid as an index key.
    fn find_invalid_index_key<'s>(
        &'s self,
        item: &'s Item,
        relevant: impl Fn(&str) -> bool,
    ) -> Option<(&'s IndexKey, &'s crate::key::KeyAttribute, &'s AttributeValue, IndexKeyProblem)> {
        self.indexes.iter().find_map(|index| {
            index.schema.attributes().find_map(|attribute| {
                let value = item.get(&attribute.name).filter(|_| relevant(&attribute.name))?;
                let bytes_max = if attribute == &index.schema.hash { HASH_KEY_BYTES_MAX } else { RANGE_KEY_BYTES_MAX };
                let problem = if !attribute.kind.accepts(value) {
                    IndexKeyProblem::Type
                } else if let Some(kind) = empty_key_value(value) {
                    IndexKeyProblem::Empty(kind)
                } else if value.size_bytes() > bytes_max {
                    IndexKeyProblem::Size { bytes_max }
                } else {
                    return None;
                };
                Some((index, attribute, value, problem))
            })
        })
    }
}

fn index_key_made_empty(kind: &str) -> String {
    format!(
        "One or more parameter values are not valid. The update expression attempted to update a secondary index key to a \
         value that is not supported. The AttributeValue for a key attribute cannot contain an empty {kind} value."
    )
}

fn index_key_too_long(
    index: &IndexKey,
    attribute: &crate::key::KeyAttribute,
    value: &AttributeValue,
    bytes_max: usize,
) -> ServiceError {
    ServiceError::invalid_parameter(format_args!(
        "Size limit exceeded for Index Key {} Actual Size: {} bytes Max Size: {bytes_max} bytes IndexName: {}",
        attribute.name,
        value.size_bytes(),
        index.name
    ))
    .citing("ITEM-058")
}

/// The error for a path that leads into a key attribute.
pub fn key_is_no_document(name: &str) -> ServiceError {
    ServiceError::validation(format!(
        "Key attributes must be scalars; list random access '[]' and map lookup '.' are not allowed: Key: {name}"
    ))
}

/// The error for a key attribute of an index whose value has the type `actual`.
pub fn index_type_mismatch(index: &str, attribute: &crate::key::KeyAttribute, actual: &str) -> ServiceError {
    ServiceError::invalid_parameter(format_args!(
        "Type mismatch for Index Key {} Expected: {} Actual: {actual} IndexName: {index}",
        attribute.name,
        attribute.kind.name()
    ))
    .citing("ITEM-058")
}

fn check_nesting(item: &Item) -> Result<(), ServiceError> {
    if item.values().all(|value| nests_within(value, NESTING_LEVELS_MAX)) {
        return Ok(());
    }
    Err(ServiceError::validation(NESTED_TOO_DEEP).citing("ITEM-009"))
}

/// Whether the value has at most this many levels, itself being the first.
fn nests_within(value: &AttributeValue, levels: usize) -> bool {
    let Some(levels_left) = levels.checked_sub(1) else {
        return false;
    };
    match value {
        AttributeValue::M(map) => map.values().all(|value| nests_within(value, levels_left)),
        AttributeValue::L(list) => list.iter().all(|value| nests_within(value, levels_left)),
        _ => true,
    }
}

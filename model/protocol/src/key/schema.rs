//! Which attributes form the key of a table, and what they must hold (ITEM-002, ITEM-004, ITEM-005).

use super::attributes::KeyAttributes;
use super::encode::encode_hash;
use super::range::type_mismatch;
use super::{Key, KeyType};
use crate::error::ServiceError;
use crate::value::{AttributeValue, Item};

/// One attribute of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyAttribute {
    /// The attribute's name.
    pub name: String,
    /// The type its values must have.
    pub kind: KeyType,
}

/// A key with one hash attribute and at most one range attribute.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeySchema {
    /// The attribute that selects an item collection.
    pub hash: KeyAttribute,
    /// The attribute that orders an item collection, where there is one.
    pub range: Option<KeyAttribute>,
}

impl KeySchema {
    /// The key attributes: the hash attribute, then the range attribute.
    pub fn attributes(&self) -> impl Iterator<Item = &KeyAttribute> {
        std::iter::once(&self.hash).chain(&self.range)
    }

    /// Borrows the hash and range attributes as slices.
    pub fn as_attributes(&self) -> KeyAttributes<'_> {
        KeyAttributes { hash: std::slice::from_ref(&self.hash), range: self.range.as_slice() }
    }

    /// Whether this attribute is part of the key.
    pub fn contains(&self, name: &str) -> bool {
        self.attributes().any(|attribute| attribute.name == name)
    }

    /// The key of a whole item that is to be stored.
    ///
    /// # Errors
    /// A missing or mistyped key attribute (ITEM-004), an empty or oversized value (ITEM-002).
    pub fn key_of_item(&self, item: &Item) -> Result<Key, ServiceError> {
        for attribute in self.attributes() {
            let name = &attribute.name;
            // If the hash key is missing, DynamoDB compares the type of the range key with its own (AWS record 23.6).
            let misplaced = || self.range.as_ref().and_then(|range| item.get(&range.name));
            let value = item.get(name).or_else(|| misplaced().filter(|it| !attribute.kind.accepts(it)));
            let Some(value) = value else {
                return Err(ServiceError::invalid_parameter(format_args!("Missing the key {name} in the item"))
                    .citing("ITEM-004"));
            };
            if !attribute.kind.accepts(value) {
                return Err(ServiceError::invalid_parameter(format_args!(
                    "Type mismatch for key {name} expected: {} actual: {}",
                    attribute.kind.name(),
                    value.descriptor()
                ))
                .citing("ITEM-004"));
            }
        }
        self.as_attributes().encode(item)
    }

    /// Encodes the Key parameter of a request, which must have exactly the key attributes (ITEM-005).
    ///
    /// # Errors
    /// An extra, missing or mistyped attribute (ITEM-005), an empty or oversized value (ITEM-002).
    pub fn key_of_argument(&self, key: &Item) -> Result<Key, ServiceError> {
        let has_key_type =
            |attribute: &KeyAttribute| key.get(&attribute.name).is_some_and(|value| attribute.kind.accepts(value));
        if key.len() != self.attributes().count() || !self.attributes().all(has_key_type) {
            return Err(
                ServiceError::validation("The provided key element does not match the schema").citing("ITEM-005")
            );
        }
        self.as_attributes().encode(key)
    }

    /// Rejects empty key values. In a transaction this fails the whole request, not one action (AWS record 10.7 in
    /// `corpus/records`).
    ///
    /// # Errors
    /// A key attribute is an empty string or binary (ITEM-002).
    pub fn refuse_empty(&self, item: &Item) -> Result<(), ServiceError> {
        self.as_attributes().refuse_empty(item)
    }

    /// The key of an item in an index: `None` when the item lacks a key attribute of the index, or its value is of
    /// another type, empty or too long. Such an item has no entry in the index.
    pub fn index_key_of_item(&self, item: &Item) -> Option<Key> {
        self.as_attributes().index_key_of_item(item)
    }

    /// The bytes that every key with this hash value starts with, and no other key.
    ///
    /// # Errors
    /// The value's type is not the schema's.
    pub fn hash_prefix(&self, hash: &AttributeValue) -> Result<Vec<u8>, ServiceError> {
        if !self.hash.kind.accepts(hash) {
            return Err(type_mismatch());
        }
        // Four spare bytes usually cover the overhead of the encoding.
        let mut prefix = Vec::with_capacity(hash.size_bytes() + 4);
        encode_hash(hash, &mut prefix).ok_or_else(type_mismatch)?;
        Ok(prefix)
    }

    /// The key attributes of an item, as LastEvaluatedKey shows them.
    pub fn key_attributes(&self, item: &Item) -> Item {
        self.as_attributes().of_item(item)
    }
}

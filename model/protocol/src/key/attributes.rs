//! Keys with any number of attributes. A table has one hash attribute and at most one range attribute. A global index
//! has up to four of each (TABLE-030).

use super::encode::{encode_hash, encode_range};
use super::schema::{KeyAttribute, KeySchema};
use super::{HASH_KEY_BYTES_MAX, Key, RANGE_KEY_BYTES_MAX};
use crate::error::ServiceError;
use crate::value::{AttributeValue, Item};

/// The maximum number of hash attributes, and of range attributes, in a global index.
pub const INDEX_KEY_ATTRIBUTES_MAX: usize = 4;

/// The key attributes of an index, in the order of its key schema.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IndexKeySchema {
    /// The attributes that together select a collection of entries: at least one.
    pub hash: Vec<KeyAttribute>,
    /// The sort key attributes, most significant first.
    pub range: Vec<KeyAttribute>,
}

impl IndexKeySchema {
    /// Borrows the hash and range attributes as slices.
    pub fn as_attributes(&self) -> KeyAttributes<'_> {
        KeyAttributes {
            hash: &self.hash,
            range: &self.range,
        }
    }

    /// Splits the key into schemas with one hash attribute and at most one range attribute, preserving order. This
    /// suffices to validate each attribute separately.
    pub fn to_simple_schemas(&self) -> Vec<KeySchema> {
        let Some((last, leading)) = self.hash.split_last() else {
            return Vec::new();
        };
        let key = |hash: &KeyAttribute, range: Option<&KeyAttribute>| KeySchema {
            hash: hash.clone(),
            range: range.cloned(),
        };
        let mut keys: Vec<_> = leading.iter().map(|hash| key(hash, None)).collect();
        keys.push(key(last, self.range.first()));
        keys.extend(
            self.range
                .iter()
                .skip(1)
                .map(|range| key(last, Some(range))),
        );
        keys
    }
}

impl From<KeySchema> for IndexKeySchema {
    fn from(schema: KeySchema) -> Self {
        Self {
            hash: vec![schema.hash],
            range: schema.range.into_iter().collect(),
        }
    }
}

/// The key attributes of a table or an index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyAttributes<'a> {
    /// The attributes that together select an item collection.
    pub hash: &'a [KeyAttribute],
    /// The sort key attributes, most significant first.
    pub range: &'a [KeyAttribute],
}

impl<'a> KeyAttributes<'a> {
    /// All attributes, in the order of the key schema.
    pub fn iter(self) -> impl Iterator<Item = &'a KeyAttribute> {
        self.hash.iter().chain(self.range)
    }

    /// Whether there are several hash or several range attributes. Such keys have their own rules and error messages.
    pub(crate) fn is_wide(self) -> bool {
        self.hash.len() > 1 || self.range.len() > 1
    }

    /// The key of an item in an index: `None` when the item lacks one of the attributes, or its value is of another
    /// type, empty or too long. Such an item has no entry in the index.
    pub fn index_key_of_item(self, item: &Item) -> Option<Key> {
        let has_key_type = |attribute: &KeyAttribute| {
            item.get(&attribute.name)
                .is_some_and(|value| attribute.kind.accepts(value))
        };
        if self.iter().all(has_key_type) {
            self.encode(item).ok()
        } else {
            None
        }
    }

    /// Rejects an empty value of one of the attributes.
    ///
    /// # Errors
    /// The first empty string or binary (ITEM-002).
    pub fn refuse_empty(self, item: &Item) -> Result<(), ServiceError> {
        let mut attributes = self.iter();
        attributes.try_for_each(|attribute| {
            let value = item.get(&attribute.name);
            value.map_or(Ok(()), |value| check_not_empty(&attribute.name, value))
        })
    }

    /// Extracts these attributes from an item, as for LastEvaluatedKey.
    pub fn of_item(self, item: &Item) -> Item {
        self.iter()
            .filter_map(|attribute| {
                Some((attribute.name.clone(), item.get(&attribute.name)?.clone()))
            })
            .collect()
    }

    /// Encodes attributes whose presence and types were checked. All but the last range attribute delimit themselves.
    pub(super) fn encode(self, item: &Item) -> Result<Key, ServiceError> {
        let schema_mismatch = || {
            ServiceError::validation("The provided key element does not match the schema")
                .citing("ITEM-005")
        };
        let values = self
            .iter()
            .filter_map(|attribute| item.get(&attribute.name));
        // Four spare bytes per value usually cover the overhead of the encoding.
        let bytes = values.map(|value| value.size_bytes() + 4).sum();
        let mut key = Vec::with_capacity(bytes);
        for attribute in self.hash {
            let hash = item.get(&attribute.name).ok_or_else(schema_mismatch)?;
            check_not_empty(&attribute.name, hash)?;
            if hash.size_bytes() > HASH_KEY_BYTES_MAX {
                return Err(ServiceError::invalid_parameter(
                    "Size of hashkey has exceeded the maximum size limit of2048 bytes",
                )
                .citing("ITEM-002"));
            }
            encode_hash(hash, &mut key).ok_or_else(schema_mismatch)?;
        }
        for (index, attribute) in self.range.iter().enumerate() {
            let range = item.get(&attribute.name).ok_or_else(schema_mismatch)?;
            check_not_empty(&attribute.name, range)?;
            if range.size_bytes() > RANGE_KEY_BYTES_MAX {
                return Err(ServiceError::invalid_parameter(
                    "Aggregated size of all range keys has exceeded the size limit of 1024 bytes",
                )
                .citing("ITEM-002"));
            }
            let encode = if index + 1 == self.range.len() {
                encode_range
            } else {
                encode_hash
            };
            encode(range, &mut key).ok_or_else(schema_mismatch)?;
        }
        Ok(Key::from_encoded(key))
    }
}

/// The error for an empty index key value. `kind` is `string` or `binary`, as from [`empty_key_value`].
pub fn empty_index_key(kind: &str, index: &str, attribute: &str) -> ServiceError {
    ServiceError::validation(format!(
        "One or more parameter values are not valid. A value specified for a secondary index key is not supported. \
         The AttributeValue for a key attribute cannot contain an empty {kind} value. IndexName: {index}, IndexKey: \
         {attribute}"
    )).citing("ITEM-058")
}

fn check_not_empty(name: &str, value: &AttributeValue) -> Result<(), ServiceError> {
    match empty_key_value(value) {
        Some(kind) => Err(ServiceError::validation(format!(
            "One or more parameter values are not valid. The AttributeValue for a key attribute cannot contain \
             an empty {kind} value. Key: {name}"
        )).citing("ITEM-002")),
        None => Ok(()),
    }
}

/// Returns `string` or `binary` for an empty value of that type, for error messages, and otherwise `None`.
pub fn empty_key_value(value: &AttributeValue) -> Option<&'static str> {
    match value {
        AttributeValue::S(text) if text.is_empty() => Some("string"),
        AttributeValue::B(bytes) if bytes.is_empty() => Some("binary"),
        _ => None,
    }
}

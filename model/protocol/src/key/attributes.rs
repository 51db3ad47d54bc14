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
        KeyAttributes { hash: &self.hash, range: &self.range }
    }

    /// Splits the key into schemas with one hash attribute and at most one range attribute, preserving order. This
    /// suffices to validate each attribute separately.
    pub fn to_simple_schemas(&self) -> Vec<KeySchema> {
        let Some((last, leading)) = self.hash.split_last() else {
            return Vec::new();
        };
        let key =
            |hash: &KeyAttribute, range: Option<&KeyAttribute>| KeySchema { hash: hash.clone(), range: range.cloned() };
        let mut keys: Vec<_> = leading.iter().map(|hash| key(hash, None)).collect();
        keys.push(key(last, self.range.first()));
        keys.extend(self.range.iter().skip(1).map(|range| key(last, Some(range))));
        keys
    }
}

impl From<KeySchema> for IndexKeySchema {
    fn from(schema: KeySchema) -> Self {
        Self { hash: vec![schema.hash], range: schema.range.into_iter().collect() }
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
        let mut key = Vec::with_capacity(USUAL_KEY_BYTES);
        self.append_index_key(item, &mut key).then(|| Key::from_encoded(key))
    }

    /// Appends the bytes of [`Self::index_key_of_item`], and returns whether the item has such a key.
    pub fn append_index_key(self, item: &Item, out: &mut Vec<u8>) -> bool {
        let start = out.len();
        let has_key = self.append(item, out).is_ok();
        if !has_key {
            out.truncate(start);
        }
        has_key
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
        self.iter().filter_map(|attribute| Some((attribute.name.clone(), item.get(&attribute.name)?.clone()))).collect()
    }

    /// Encodes attributes whose presence and types were checked.
    pub(super) fn encode(self, item: &Item) -> Result<Key, ServiceError> {
        let mut key = Vec::with_capacity(USUAL_KEY_BYTES);
        self.append(item, &mut key).map_err(Flaw::into_error)?;
        Ok(Key::from_encoded(key))
    }

    /// Appends the encoded attributes. All but the last range attribute delimit themselves.
    fn append<'i>(self, item: &'i Item, out: &mut Vec<u8>) -> Result<(), Flaw<'i>> {
        let value_of = |attribute: &KeyAttribute, bytes_max: usize, too_long: Flaw<'i>| {
            // Most names differ in their length, so this compares fewer bytes than a binary search of a small item.
            let found = item.iter().find(|(name, _)| **name == attribute.name);
            match found.filter(|(_, value)| attribute.kind.accepts(value)) {
                None => Err(Flaw::Mismatch),
                Some((name, value)) => match empty_key_value(value) {
                    Some(kind) => Err(Flaw::Empty { name, kind }),
                    None if value.size_bytes() > bytes_max => Err(too_long),
                    None => Ok(value),
                },
            }
        };
        for attribute in self.hash {
            let hash = value_of(attribute, HASH_KEY_BYTES_MAX, Flaw::LongHash)?;
            encode_hash(hash, out).ok_or(Flaw::Mismatch)?;
        }
        for (index, attribute) in self.range.iter().enumerate() {
            let range = value_of(attribute, RANGE_KEY_BYTES_MAX, Flaw::LongRange)?;
            let encode = if index + 1 == self.range.len() { encode_range } else { encode_hash };
            encode(range, out).ok_or(Flaw::Mismatch)?;
        }
        Ok(())
    }
}

/// Rejects a value that is too long for a hash key.
pub(crate) fn check_hash_size(value: &AttributeValue) -> Result<(), ServiceError> {
    match value.size_bytes() > HASH_KEY_BYTES_MAX {
        true => Err(Flaw::LongHash.into_error()),
        false => Ok(()),
    }
}

/// Rejects a value that is too long for a range key.
pub(crate) fn check_range_size(value: &AttributeValue) -> Result<(), ServiceError> {
    match value.size_bytes() > RANGE_KEY_BYTES_MAX {
        true => Err(Flaw::LongRange.into_error()),
        false => Ok(()),
    }
}

/// Most encoded keys fit into a buffer of this size.
const USUAL_KEY_BYTES: usize = 128;

/// Why an item has no key. Many items have none in an index, so the message is written only for a rejection.
enum Flaw<'i> {
    /// An attribute is missing, or has another type.
    Mismatch,
    Empty {
        name: &'i str,
        kind: &'static str,
    },
    LongHash,
    LongRange,
}

impl Flaw<'_> {
    fn into_error(self) -> ServiceError {
        match self {
            Self::Mismatch => {
                ServiceError::validation("The provided key element does not match the schema").citing("ITEM-005")
            }
            Self::Empty { name, kind } => ServiceError::validation(format!(
                "One or more parameter values are not valid. The AttributeValue for a key attribute cannot contain \
                 an empty {kind} value. Key: {name}"
            ))
            .citing("ITEM-002"),
            Self::LongHash => {
                ServiceError::invalid_parameter("Size of hashkey has exceeded the maximum size limit of2048 bytes")
                    .citing("ITEM-002")
            }
            Self::LongRange => ServiceError::invalid_parameter(
                "Aggregated size of all range keys has exceeded the size limit of 1024 bytes",
            )
            .citing("ITEM-002"),
        }
    }
}

/// The error for an empty index key value. `kind` is `string` or `binary`, as from [`empty_key_value`].
pub fn empty_index_key(kind: &str, index: &str, attribute: &str) -> ServiceError {
    ServiceError::validation(format!(
        "One or more parameter values are not valid. A value specified for a secondary index key is not supported. \
         The AttributeValue for a key attribute cannot contain an empty {kind} value. IndexName: {index}, IndexKey: \
         {attribute}"
    ))
    .citing("ITEM-058")
}

fn check_not_empty(name: &str, value: &AttributeValue) -> Result<(), ServiceError> {
    match empty_key_value(value) {
        Some(kind) => Err(Flaw::Empty { name, kind }.into_error()),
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

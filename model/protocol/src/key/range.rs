//! Ranges of encoded keys, as read by Query (ITEM-020).

use std::ops::Bound;

use super::attributes::KeyAttributes;
use super::encode::{after_prefix, encode_hash, encode_hash_prefix, encode_range};
use super::schema::KeySchema;
use crate::error::ServiceError;
use crate::value::AttributeValue;

/// A condition on the range attribute.
#[derive(Clone, Debug, PartialEq)]
pub enum RangeCondition {
    /// `=`
    Equal(AttributeValue),
    /// `<`
    Less(AttributeValue),
    /// `<=`
    LessOrEqual(AttributeValue),
    /// `>`
    Greater(AttributeValue),
    /// `>=`
    GreaterOrEqual(AttributeValue),
    /// `BETWEEN lower AND upper`, both included.
    Between(AttributeValue, AttributeValue),
    /// `begins_with`: strings and binaries only.
    BeginsWith(AttributeValue),
}

/// A half-open range of encoded keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyRange {
    start: Vec<u8>,
    end: Option<Vec<u8>>,
}

impl KeyRange {
    /// Every key.
    pub fn all() -> Self {
        Self { start: Vec::new(), end: None }
    }

    /// Every key that starts with these bytes.
    pub fn prefix(prefix: Vec<u8>) -> Self {
        let end = after_prefix(&prefix);
        Self { start: prefix, end }
    }

    /// The inclusive lower bound.
    pub fn start(&self) -> &[u8] {
        &self.start
    }

    /// The first encoded key after the range, or `None` if the range has no upper bound.
    pub fn end(&self) -> Option<&[u8]> {
        self.end.as_deref()
    }

    /// Narrows the range to the keys after `key`, to resume an ascending read from an exclusive start key.
    pub fn after(mut self, key: &[u8]) -> Self {
        let next = immediate_successor(key);
        if next > self.start {
            self.start = next;
        }
        self.clamp_end_to_start()
    }

    /// Narrows the range to the keys before `key`, to resume a descending read from an exclusive start key.
    pub fn before(mut self, key: &[u8]) -> Self {
        if self.end.as_deref().is_none_or(|end| key < end) {
            self.end = Some(key.to_vec());
        }
        self.clamp_end_to_start()
    }

    /// Whether the key lies inside.
    pub fn contains(&self, key: &[u8]) -> bool {
        key >= self.start.as_slice() && self.end.as_deref().is_none_or(|end| key < end)
    }

    /// The bounds for an ordered map. They are never reversed, so the map's `range` cannot panic.
    pub fn bounds(&self) -> (Bound<&[u8]>, Bound<&[u8]>) {
        let end = self.end.as_deref().map_or(Bound::Unbounded, Bound::Excluded);
        (Bound::Included(self.start.as_slice()), end)
    }

    fn new(start: Vec<u8>, end: Option<Vec<u8>>) -> Self {
        Self { start, end }.clamp_end_to_start()
    }

    /// Turns a reversed range into an empty one at its start.
    fn clamp_end_to_start(mut self) -> Self {
        if let Some(end) = &mut self.end
            && *end < self.start
        {
            end.clone_from(&self.start);
        }
        self
    }
}

impl KeySchema {
    /// The keys with this hash value whose range value fulfils the condition.
    ///
    /// # Errors
    /// A value of another type than the schema's, `begins_with` on a number, or a range condition on a key without
    /// range attribute.
    pub fn key_range(&self, hash: &AttributeValue, range: Option<&RangeCondition>) -> Result<KeyRange, ServiceError> {
        self.as_attributes().key_range(std::slice::from_ref(hash), range)
    }
}

impl KeyAttributes<'_> {
    /// The keys whose leading attributes have the values in `equal`, and whose following attribute satisfies `next`.
    /// `equal` covers all hash attributes, and may cover range attributes except the last.
    ///
    /// # Errors
    /// A value of another type than the schema's, `begins_with` on a number, or more values than the key has
    /// attributes.
    pub fn key_range(self, equal: &[AttributeValue], next: Option<&RangeCondition>) -> Result<KeyRange, ServiceError> {
        let mut attributes = self.iter();
        let mut prefix = Vec::new();
        for value in equal {
            let has_key_type = attributes.next().is_some_and(|attribute| attribute.kind.accepts(value));
            let encoded = has_key_type.then(|| encode_hash(value, &mut prefix));
            encoded.flatten().ok_or_else(type_mismatch)?;
        }
        let Some(condition) = next else {
            return Ok(KeyRange::prefix(prefix));
        };
        let kind = attributes.next().ok_or_else(type_mismatch)?.kind;
        let is_last = attributes.next().is_none();
        let key_for = |value: &AttributeValue, encode: Encode| {
            let mut encoded_key = prefix.clone();
            let encoded = kind.accepts(value).then(|| encode(value, &mut encoded_key));
            encoded.flatten().ok_or_else(type_mismatch)?;
            Ok::<_, ServiceError>(encoded_key)
        };
        let (encode_value, encode_prefix): (Encode, Encode) =
            if is_last { (encode_range, encode_range) } else { (encode_hash, encode_hash_prefix) };
        let first_key = |value| key_for(value, encode_value);
        // A self-delimiting value is a prefix of many keys. The last attribute's value matches exactly one key.
        let key_after = |value| {
            let encoded_key = first_key(value)?;
            let end = if is_last { None } else { after_prefix(&encoded_key) };
            Ok::<_, ServiceError>(end.unwrap_or_else(|| immediate_successor(&encoded_key)))
        };
        let unrestricted = KeyRange::prefix(prefix.clone());
        Ok(match condition {
            RangeCondition::Equal(value) => KeyRange::new(first_key(value)?, Some(key_after(value)?)),
            RangeCondition::Less(value) => KeyRange::new(unrestricted.start, Some(first_key(value)?)),
            RangeCondition::LessOrEqual(value) => KeyRange::new(unrestricted.start, Some(key_after(value)?)),
            RangeCondition::Greater(value) => KeyRange::new(key_after(value)?, unrestricted.end),
            RangeCondition::GreaterOrEqual(value) => KeyRange::new(first_key(value)?, unrestricted.end),
            RangeCondition::Between(lower, upper) => KeyRange::new(first_key(lower)?, Some(key_after(upper)?)),
            RangeCondition::BeginsWith(AttributeValue::N(_)) => return Err(type_mismatch()),
            RangeCondition::BeginsWith(value) => KeyRange::prefix(key_for(value, encode_prefix)?),
        })
    }
}

/// Appends the bytes of a value. Returns `None` for a non-key type.
type Encode = fn(&AttributeValue, &mut Vec<u8>) -> Option<()>;

/// The error for a key condition value whose type differs from the schema.
pub(crate) fn type_mismatch() -> ServiceError {
    ServiceError::invalid_parameter("Condition parameter type does not match schema type").citing("ITEM-054")
}

fn immediate_successor(key: &[u8]) -> Vec<u8> {
    let mut next = Vec::with_capacity(key.len() + 1);
    next.extend_from_slice(key);
    next.push(0);
    next
}

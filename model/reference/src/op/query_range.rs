//! The key range of a Query, with its rules for start keys and continuation (ITEM-022).

use lookback_protocol::error::ServiceError;
use lookback_protocol::expression::key_condition::LeadingCondition;
use lookback_protocol::key::{KeyRange, RangeCondition};
use lookback_protocol::value::Item;

use super::cursor::Cursor;
use super::page::TableOrIndex;

/// A key range and the direction in which it is read.
pub(super) struct QueryRange<'a> {
    source: TableOrIndex<'a>,
    pub range: KeyRange,
    forward: bool,
}

impl<'a> QueryRange<'a> {
    /// The keys that fulfil a condition: `equal` has the values of the leading key attributes, and `next` the condition
    /// on the following one.
    pub fn new(source: TableOrIndex<'a>, condition: &LeadingCondition, forward: bool) -> Result<Self, ServiceError> {
        let range = source.schema().key_range(&condition.equal, condition.next.as_ref())?;
        Ok(Self { source, range, forward })
    }

    /// Whether another item may follow the last one of a page. Always true for an index, where many entries can have
    /// the same key.
    pub fn continues_after(&self, last: &Item) -> bool {
        let schema = &self.source.definition.schema;
        if self.source.index.is_some() {
            return true;
        }
        let key = schema.key_of_argument(last);
        schema.range.is_some() && key.is_ok_and(|key| self.has_keys_beyond(&self.range, key.as_bytes()))
    }

    /// Whether `range` has room for a key that follows `key` in the query's direction.
    fn has_keys_beyond(&self, range: &KeyRange, key: &[u8]) -> bool {
        let rest = if self.forward { range.clone().after(key) } else { range.clone().before(key) };
        rest.end().is_none_or(|end| rest.start() < end)
    }

    /// Rejects an ExclusiveStartKey that this query could not have returned as its LastEvaluatedKey. All hash
    /// attributes except the last are checked first, then the conditions on range attributes, then the last hash
    /// attribute (AWS records 10.25, 14.8 in `corpus/records`).
    pub fn validate_start_key(&self, cursor: &Cursor, condition: &LeadingCondition) -> Result<(), ServiceError> {
        let rejected = |text: &str| Err(ServiceError::validation(text).citing("ITEM-055"));
        let cannot_restart_message = "The query can return at most one row and cannot be restarted";
        let outside_range_message =
            "The provided starting key is outside query boundaries based on provided conditions";
        let invalid_key_message = "The provided exclusive start key is invalid";
        let schema = self.source.schema();
        let mut start_values = cursor.values(schema.hash);
        let (hash_values, range_values) = condition.equal.split_at(schema.hash.len().min(condition.equal.len()));
        let is_same_partition = start_values == hash_values;
        if !is_same_partition
            && start_values.split_last().map(|(_, prefix)| prefix) != hash_values.split_last().map(|(_, prefix)| prefix)
        {
            return rejected(cannot_restart_message);
        }
        // A table without a sort key has nothing after the only item of a partition (record 17.6).
        if is_same_partition && self.source.index.is_none() && self.source.definition.schema.range.is_none() {
            return rejected(invalid_key_message);
        }
        let Some(range_condition) = &condition.next else {
            return if is_same_partition { Ok(()) } else { rejected(outside_range_message) };
        };
        start_values.extend_from_slice(range_values);
        let requested_range = schema.key_range(&start_values, Some(range_condition))?;
        let position = cursor.encoded_key().as_bytes();
        let predicate_mismatch_message = "The provided starting key does not match the range key predicate";
        if !requested_range.contains(position) {
            return rejected(predicate_mismatch_message);
        }
        if self.source.index.is_none() && !self.has_keys_beyond(&requested_range, position) {
            return rejected(match (range_condition, is_same_partition) {
                (RangeCondition::Equal(_), true) => invalid_key_message,
                (RangeCondition::BeginsWith(_), true) => outside_range_message,
                (RangeCondition::Equal(_) | RangeCondition::BeginsWith(_), false) => cannot_restart_message,
                _ => predicate_mismatch_message,
            });
        }
        if is_same_partition { Ok(()) } else { rejected(cannot_restart_message) }
    }
}

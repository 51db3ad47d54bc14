//! Validates ExclusiveStartKey, the position at which a page resumes (ITEM-022).

use lookback_protocol::error::ServiceError;
use lookback_protocol::item_op::index_type_mismatch;
use lookback_protocol::key::{Key, KeyAttribute, empty_index_key, empty_key_value};
use lookback_protocol::value::{AttributeValue, Item};
use lookback_protocol::wire::{WireItem, item_from_wire};

use super::page::TableOrIndex;
use crate::storage::EntryKey;

const INVALID: &str = "The provided starting key is invalid";

/// A position in a table or an index.
pub(super) struct Cursor {
    /// The key attributes of the table, and of the index if one is read.
    item: Item,
    position: CursorKey,
}

enum CursorKey {
    Table(Key),
    Index(EntryKey),
}

impl Cursor {
    /// Parses the start key of a Query, which must have exactly the key attributes of the table and of the index that
    /// is read, if any.
    pub fn of_query(start: WireItem, source: TableOrIndex<'_>) -> Result<Self, ServiceError> {
        Self::new(read_values(start)?, source)
    }

    /// Like [`Self::of_query`], for a Scan, which first checks the values as those of an item. The error for an empty
    /// value names the table's first index, even when another is being read (AWS records 14.10 and 23.8 in
    /// `corpus/records`).
    pub fn of_scan(start: WireItem, source: TableOrIndex<'_>) -> Result<Self, ServiceError> {
        let item = read_values(start)?;
        let definition = source.definition;
        for keys in [definition.schema.as_attributes(), source.schema()] {
            let type_name_if_empty = |attribute: &KeyAttribute| empty_key_value(item.get(&attribute.name)?);
            let mut empty_attributes =
                keys.iter().filter_map(|attribute| Some((attribute, type_name_if_empty(attribute)?)));
            if let (Some(index), Some((attribute, type_name))) = (definition.indexes().next(), empty_attributes.next())
            {
                return Err(empty_index_key(type_name, &index.name, &attribute.name));
            }
        }
        if let Some(index) = source.index {
            let table_range = definition.schema.range.iter().filter(|_| !definition.is_global(&index.name));
            for attribute in source.schema().iter().chain(table_range) {
                if let Some(value) = item.get(&attribute.name).filter(|it| !attribute.kind.accepts(it)) {
                    let error = index_type_mismatch(&index.name, attribute, value.descriptor());
                    return Err(error.citing("ITEM-055"));
                }
            }
        }
        let has_only_hash_key = item.len() == 1 && item.contains_key(&definition.schema.hash.name);
        if source.index.is_none() && has_only_hash_key && definition.schema.range.is_some() {
            let key = definition.schema.key_of_argument(&item);
            key.map_err(|error| error.prefixed(&format!("{INVALID}: ")).citing("ITEM-055"))?;
        }
        Self::new(item, source)
    }

    fn new(item: Item, source: TableOrIndex<'_>) -> Result<Self, ServiceError> {
        source.definition.schema.refuse_empty(&item)?;
        source.schema().refuse_empty(&item)?;
        let invalid = || ServiceError::validation(INVALID).citing("ITEM-055");
        let table_schema = &source.definition.schema;
        let key = table_schema.key_of_argument(&table_schema.key_attributes(&item)).map_err(|_| invalid())?;
        let position = if let Some(index) = source.index {
            let index_key = index.schema.as_attributes().index_key_of_item(&item).ok_or_else(invalid)?;
            CursorKey::Index((index_key, key))
        } else {
            CursorKey::Table(key)
        };
        let expected_attribute_count = match position {
            CursorKey::Table(_) => table_schema.attributes().count(),
            CursorKey::Index(_) => source.cursor_attributes(&item).len(),
        };
        if item.len() != expected_attribute_count {
            return Err(invalid());
        }
        Ok(Self { item, position })
    }

    /// The key attributes.
    pub fn item(&self) -> &Item {
        &self.item
    }

    /// The values of these key attributes.
    pub fn values(&self, attributes: &[KeyAttribute]) -> Vec<AttributeValue> {
        let values = attributes.iter().map(|attribute| self.item.get(&attribute.name));
        values.flatten().cloned().collect()
    }

    /// The encoded key of the table or index that is being read.
    pub fn encoded_key(&self) -> &Key {
        match &self.position {
            CursorKey::Table(key) | CursorKey::Index((key, _)) => key,
        }
    }

    /// The index entry's key (index key, then table key), or `None` if a table is being read.
    pub fn index_entry_key(&self) -> Option<&EntryKey> {
        match &self.position {
            CursorKey::Table(_) => None,
            CursorKey::Index(entry) => Some(entry),
        }
    }
}

fn read_values(start: WireItem) -> Result<Item, ServiceError> {
    item_from_wire(start).map_err(|error| error.locating_types(&format!("{INVALID}: "), ""))
}

//! Validates ExclusiveStartKey, the position at which a page resumes (ITEM-022).

use lookback_protocol::error::ServiceError;
use lookback_protocol::key::{Key, KeyAttribute, empty_index_key, empty_key_value};
use lookback_protocol::value::{AttributeValue, Item};
use lookback_protocol::wire::{WireItem, item_from_wire};

use super::page::TableOrIndex;
use crate::storage::EntryKey;
use crate::table::Index;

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
    /// Parses a start key, which must have exactly the key attributes of the table and of the index that is read, if
    /// any. The error for an empty value names `index_for_errors` if given, even when another index is being read (AWS
    /// record 14.10 in `corpus/records`).
    pub fn parse(
        start: Option<WireItem>,
        source: TableOrIndex<'_>,
        index_for_errors: Option<&Index>,
    ) -> Result<Option<Self>, ServiceError> {
        let Some(start) = start else { return Ok(None) };
        let item = item_from_wire(start)?;
        for keys in [source.definition.schema.as_attributes(), source.schema()] {
            let type_name_if_empty =
                |attribute: &KeyAttribute| empty_key_value(item.get(&attribute.name)?);
            let mut empty_attributes = keys
                .iter()
                .filter_map(|attribute| Some((attribute, type_name_if_empty(attribute)?)));
            if let (Some(index), Some((attribute, type_name))) =
                (index_for_errors, empty_attributes.next())
            {
                return Err(empty_index_key(type_name, &index.name, &attribute.name));
            }
            keys.refuse_empty(&item)?;
        }
        let invalid =
            || ServiceError::validation("The provided starting key is invalid").citing("ITEM-055");
        let table_schema = &source.definition.schema;
        let key = table_schema
            .key_of_argument(&table_schema.key_attributes(&item))
            .map_err(|_| invalid())?;
        let position = if let Some(index) = source.index {
            let index_key = index
                .schema
                .as_attributes()
                .index_key_of_item(&item)
                .ok_or_else(invalid)?;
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
        Ok(Some(Self { item, position }))
    }

    /// The key attributes.
    pub fn item(&self) -> &Item {
        &self.item
    }

    /// The values of these key attributes.
    pub fn values(&self, attributes: &[KeyAttribute]) -> Vec<AttributeValue> {
        let values = attributes
            .iter()
            .map(|attribute| self.item.get(&attribute.name));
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

//! Interned item values.

use std::sync::Arc;

use lookback_protocol::value::Item;
use lookback_protocol::wire::{AnswerItem, write_item};

use super::interner::StringInterner;
use crate::register::{ABSENT, ValueId};

/// Item values, interned as canonical DynamoDB JSON: attributes and sets are sorted and numbers normalised, so equal
/// items have equal texts.
#[derive(Debug)]
pub struct Values {
    /// The first entry is a placeholder for [`ABSENT`].
    texts: StringInterner,
    buffer: Vec<u8>,
}

impl Default for Values {
    fn default() -> Self {
        let mut texts = StringInterner::default();
        texts.insert("");
        Self { texts, buffer: Vec::new() }
    }
}

impl Values {
    /// Returns the id of an item, adding it if it is new.
    pub(crate) fn intern(&mut self, item: &Item) -> ValueId {
        write_text(item, &mut self.buffer);
        let text = std::str::from_utf8(&self.buffer).unwrap_or_default();
        self.texts.insert(text)
    }

    /// Like [`Self::intern`], for DynamoDB JSON that need not be canonical; `None` if it is malformed.
    pub(crate) fn intern_text(&mut self, text: &str) -> Option<ValueId> {
        // Many targets return canonical text, and most reads return known values, so parsing can often be skipped.
        match self.find(text) {
            Some(id) if id != ABSENT => Some(id),
            _ => Some(self.intern(&read_text(text)?)),
        }
    }

    /// The id of a known value, by its canonical text.
    pub fn find(&self, text: &str) -> Option<ValueId> {
        self.texts.find(text)
    }

    /// The text of a value; `None` for absence.
    pub fn text(&self, value: ValueId) -> Option<&str> {
        let text = self.texts.get(value)?;
        (value != ABSENT).then_some(text)
    }

    /// The number of values, including [`ABSENT`].
    pub fn len(&self) -> usize {
        self.texts.len()
    }

    /// Whether [`ABSENT`] is the only value.
    pub fn is_empty(&self) -> bool {
        self.len() < 2
    }
}

/// Writes the canonical text of an item.
pub(super) fn write_text(item: &Item, out: &mut Vec<u8>) {
    out.clear();
    write_item(item, out);
}

/// Parses an item in DynamoDB JSON.
pub(crate) fn read_text(text: &str) -> Option<Item> {
    let item: AnswerItem = serde_json::from_str(text).ok()?;
    Some(Arc::unwrap_or_clone(item.0))
}

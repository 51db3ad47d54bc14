//! Indexes export records by primary key.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::str::FromStr;
use std::sync::Arc;

use lookback_protocol::export::ExportRecord;
use lookback_protocol::key::KeySchema;
use lookback_protocol::value::Item;
use lookback_protocol::wire::write_item;

use super::{Changes, ImageChange, Table};
use crate::manifest::View;

/// The names of the attributes of a primary key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyNames {
    /// The hash (partition) key attribute. If it is unknown which of two attributes is the hash key, the first of them.
    pub hash: String,
    /// The range (sort) key attribute, if the table has one.
    pub range: Option<String>,
}

impl KeyNames {
    /// The names, the hash attribute first.
    pub fn iter(&self) -> impl Iterator<Item = &str> {
        std::iter::once(self.hash.as_str()).chain(self.range.as_deref())
    }

    /// Takes the names from an incremental record's `Keys`, which does not show which one is the hash attribute.
    /// Returns `None` unless there are one or two.
    pub fn of_keys(keys: &Item) -> Option<Self> {
        let mut names = keys.iter().map(|(name, _)| name.clone());
        let hash = names.next()?;
        let range = names.next();
        names.next().is_none().then_some(Self { hash, range })
    }

    /// The key attributes of an item.
    ///
    /// # Errors
    /// The name of a key attribute that is missing from the item.
    pub fn of_item(&self, item: &Item) -> Result<Item, String> {
        let attribute = |name: &str| {
            let value = item.get(name).ok_or_else(|| name.to_owned())?;
            Ok((name.to_owned(), value.clone()))
        };
        self.iter().map(attribute).collect()
    }
}

impl From<&KeySchema> for KeyNames {
    fn from(schema: &KeySchema) -> Self {
        Self { hash: schema.hash.name.clone(), range: schema.range.as_ref().map(|range| range.name.clone()) }
    }
}

/// Parses one attribute name or two separated by a comma, such as `id` or `id,sort`.
impl FromStr for KeyNames {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (hash, range) = match text.split_once(',') {
            Some((hash, range)) => (hash, Some(range)),
            None => (text, None),
        };
        let is_invalid = hash.is_empty() || range.is_some_and(|range| range.is_empty() || range == hash);
        if is_invalid || range.is_some_and(|range| range.contains(',')) {
            return Err("give the name of the hash attribute, or of the hash and the range attribute, \
                 such as id or id,sort"
                .to_owned());
        }
        Ok(Self { hash: hash.to_owned(), range: range.map(str::to_owned) })
    }
}

/// A canonical text for a key: equal keys give equal strings.
pub fn key_text(key: &Item) -> String {
    let mut text = Vec::new();
    write_item(key, &mut text);
    String::from_utf8_lossy(&text).into_owned()
}

/// Records indexed by key, and those that could not be indexed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyedRecords<T> {
    /// The records, by [`key_text`].
    pub found: T,
    /// Keys that occur more than once. The first record is kept.
    pub duplicates: Vec<String>,
    /// The number of skipped records: those without a key, and those of the wrong type (a change in a full export,
    /// or an item in an incremental one).
    pub strangers: u64,
}

/// The items of a full export by their keys.
pub fn table_of(
    records: impl IntoIterator<Item = ExportRecord>,
    key_names: &KeyNames,
) -> KeyedRecords<Table<String, Arc<Item>>> {
    index_by_key(records, |record| match record {
        ExportRecord::Item(item) => Some((key_names.of_item(&item).ok()?, item)),
        ExportRecord::Change(_) => None,
    })
}

/// The records of an incremental export by their keys.
pub fn changes_of(
    records: impl IntoIterator<Item = ExportRecord>,
    view: View,
) -> KeyedRecords<Changes<String, Arc<Item>>> {
    let indexed = index_by_key(records, |record| match record {
        ExportRecord::Item(_) => None,
        ExportRecord::Change(change) => {
            let images = ImageChange { old: change.old_image, new: change.new_image };
            Some((change.keys, images))
        }
    });
    KeyedRecords {
        found: Changes { view, records: indexed.found },
        duplicates: indexed.duplicates,
        strangers: indexed.strangers,
    }
}

fn index_by_key<T>(
    records: impl IntoIterator<Item = ExportRecord>,
    key_and_content: impl Fn(ExportRecord) -> Option<(Item, T)>,
) -> KeyedRecords<BTreeMap<String, T>> {
    let mut indexed = KeyedRecords { found: BTreeMap::new(), duplicates: Vec::new(), strangers: 0 };
    for record in records {
        let Some((key, content)) = key_and_content(record) else {
            indexed.strangers += 1;
            continue;
        };
        match indexed.found.entry(key_text(&key)) {
            Entry::Occupied(first) => indexed.duplicates.push(first.key().clone()),
            Entry::Vacant(entry) => drop(entry.insert(content)),
        }
    }
    indexed
}

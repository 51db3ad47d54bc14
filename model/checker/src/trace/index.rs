//! Compares the indexes of a restored table with its items.

use std::collections::{BTreeMap, BTreeSet};

use lookback_protocol::expression::Projection as Selection;
use lookback_protocol::key::KeySchema;
use lookback_protocol::value::Item;
use lookback_protocol::wire::index::Projection;
use lookback_protocol::wire::{WireItem, item_from_wire};
use serde_json::Value;
use serde_json::value::{RawValue, to_raw_value};

use super::tables::parse_key_rules;
use super::values::write_text;
use crate::history::IndexContents;
use crate::witness::shortened_in_the_middle;

/// An index of a restored table, compared with the table's items.
#[derive(Clone, Debug)]
pub struct TracedIndex {
    /// The index name.
    pub name: String,
    /// Whether it is a global secondary index.
    pub global: bool,
    /// Whether the index had time to catch up with the table before it was read.
    pub settled: bool,
    /// How its entries differ from those that the items imply; `None` if they match.
    pub difference: Option<String>,
}

/// A way in which the entries of an index differ from those that its table's items imply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum IndexFlaw {
    /// Its key or one of its entries cannot be read.
    Unreadable,
    /// An entry occurs more or less often than it should.
    Miscounted,
    /// An entry matches no item.
    Extra,
    /// An item has no entry.
    Missing,
}

impl TracedIndex {
    /// Compares an index with the items of its table. Only the projected attributes are compared, because a read of a
    /// local index may fetch the others from the table.
    pub(super) fn new(contents: &IndexContents, table_key: Option<&KeySchema>, items: &[Item]) -> Self {
        Self {
            name: contents.name.clone(),
            global: contents.global,
            settled: contents.settled,
            difference: describe_difference(contents, table_key, items),
        }
    }

    /// How the `entries` of an index differ from those that the `items` of its table imply. `table` and `index` are
    /// their descriptions.
    pub fn difference_of(
        (table, items): (&Value, &[Item]),
        (index, entries): (&Value, Vec<Box<RawValue>>),
    ) -> Option<String> {
        let contents = IndexContents {
            name: String::new(),
            global: false,
            settled: true,
            key_schema: raw(index, "KeySchema"),
            attribute_definitions: raw(table, "AttributeDefinitions"),
            projection: raw(index, "Projection"),
            items: entries,
        };
        let table_key = parse_schema(&raw(table, "KeySchema"), &contents.attribute_definitions);
        describe_difference(&contents, table_key.as_ref(), items)
    }

    /// Every way in which an index differs from the `items` of the table that `table` describes.
    pub fn flaws_of(contents: &IndexContents, table: &Value, items: &[Box<RawValue>]) -> BTreeSet<IndexFlaw> {
        let table_key = parse_schema(&raw(table, "KeySchema"), &raw(table, "AttributeDefinitions"));
        let items = Vec::from_iter(items.iter().filter_map(|it| parse_item(it)));
        let differences = differences(contents, table_key.as_ref(), &items);
        differences.into_iter().map(|(flaw, _)| flaw).collect()
    }
}

fn raw(object: &Value, member: &str) -> Box<RawValue> {
    to_raw_value(&object.get(member)).unwrap_or_default()
}

fn parse_item(text: &RawValue) -> Option<Item> {
    item_from_wire(serde_json::from_str::<WireItem>(text.get()).ok()?).ok()
}

fn parse_schema(key_schema: &RawValue, definitions: &RawValue) -> Option<KeySchema> {
    let key_schema: Vec<_> = serde_json::from_str(key_schema.get()).ok()?;
    let definitions: Vec<_> = serde_json::from_str(definitions.get()).ok()?;
    Some(parse_key_rules(&key_schema, &definitions)?.key)
}

fn describe_difference(contents: &IndexContents, table_key: Option<&KeySchema>, items: &[Item]) -> Option<String> {
    let first = differences(contents, table_key, items).into_iter().next();
    first.map(|(_, words)| words)
}

/// The first difference of each kind, with its description.
fn differences(contents: &IndexContents, table_key: Option<&KeySchema>, items: &[Item]) -> Vec<(IndexFlaw, String)> {
    let Some(schema) = parse_schema(&contents.key_schema, &contents.attribute_definitions) else {
        return vec![(IndexFlaw::Unreadable, "has a key that cannot be read".to_owned())];
    };
    let projection: Projection = serde_json::from_str(contents.projection.get()).unwrap_or_default();
    let projected = projected_attributes(&projection, &schema, table_key);
    let entries = contents.items.iter().map(|text| parse_item(text));
    let Some(entries) = entries.collect::<Option<Vec<Item>>>() else {
        return vec![(IndexFlaw::Unreadable, "holds a malformed entry".to_owned())];
    };
    let mut expected = count_entries(items.iter().filter(|item| is_indexed(&schema, item)), projected.as_ref());
    let actual = count_entries(entries.iter(), projected.as_ref());
    let mut found: Vec<(IndexFlaw, String)> = Vec::new();
    for (entry, times) in actual {
        let (flaw, rest) = match expected.remove(&entry) {
            Some(expected_times) if expected_times == times => continue,
            Some(expected_times) => (IndexFlaw::Miscounted, format!(" {times} times, not {expected_times} times")),
            None => (IndexFlaw::Extra, ", which matches no item".to_owned()),
        };
        if found.iter().all(|it| it.0 != flaw) {
            found.push((flaw, format!("holds {}{rest}", shortened_in_the_middle(&entry))));
        }
    }
    if let Some(missing) = expected.into_keys().next() {
        found.push((IndexFlaw::Missing, format!("lacks {}", shortened_in_the_middle(&missing))));
    }
    found
}

/// The attributes that an index holds; `None` if it holds all.
fn projected_attributes<'a>(
    projection: &'a Projection,
    index_key: &'a KeySchema,
    table_key: Option<&'a KeySchema>,
) -> Option<Selection<'a>> {
    let included = match projection.projection_type.as_deref()? {
        "ALL" => return None,
        "INCLUDE" => projection.non_key_attributes.as_deref().unwrap_or_default(),
        _ => &[],
    };
    let schemas = table_key.into_iter().chain([index_key]);
    let keys = schemas.flat_map(KeySchema::attributes).map(|key| &key.name);
    Some(Selection::of_attributes(keys.chain(included).map(String::as_str)))
}

fn is_indexed(schema: &KeySchema, item: &Item) -> bool {
    schema.index_key_of_item(item).is_some()
}

/// Counts the occurrences of each entry, serialised in full or as its projected attributes.
fn count_entries<'i>(
    items: impl Iterator<Item = &'i Item>,
    projected: Option<&Selection<'_>>,
) -> BTreeMap<String, u64> {
    let mut counts = BTreeMap::new();
    let mut text = Vec::new();
    for item in items {
        match projected {
            Some(projected) => write_text(&projected.project(item), &mut text),
            None => write_text(item, &mut text),
        }
        let text = String::from_utf8_lossy(&text).into_owned();
        *counts.entry(text).or_default() += 1;
    }
    counts
}

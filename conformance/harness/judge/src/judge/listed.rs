//! Compares items and export records with those that a step lists explicitly. Each difference names the key and the
//! attribute.

use std::cell::LazyCell;
use std::collections::BTreeMap;

use lookback_case_format::bind::records;
use lookback_case_format::pattern::difference::shown;
use lookback_case_format::pattern::{Difference, item};
use lookback_case_format::program::Program;
use lookback_findings::equality;
use lookback_findings::finding::{Got, Mismatch, Place, Wanted, checksum};
use lookback_findings::json::elements;
use lookback_protocol::wire::AnswerItem;
use serde::Deserialize;
use serde_json::{Map, Value};

use super::generated::{first_change, format_brief};
use super::wrong::{ComparedItems, FoundItem, Wrong};
use crate::judge::agreement::key_names;

const WHOLE: Place = Place::Member(String::new());

/// The lists of an `items` or `export` step after substitution. `are` is the exact set of items; `contain` and `lack`
/// are partial items that must and must not occur. A list that the step omits is null.
pub struct ListedItems {
    pub are: Value,
    pub contain: Value,
    pub lack: Value,
}

/// An item or record without an equal counterpart.
struct Unmatched {
    key: Value,
    value: Value,
    /// The checksum of a description of the mismatch, which is never shown. Files of known failures hold the checksum,
    /// so that description must not change.
    checksum: String,
}

/// How to handle the elements of a list, which are either items or export records.
struct ListElement {
    noun: &'static str,
    /// Describes the first thing that differs between two elements, of which the label names the expected one.
    describe_change: fn(&Value, &Value, &str) -> (String, String),
    as_found: fn(Value) -> FoundItem,
    /// Pointers to the items that make up an element.
    parts: &'static [&'static str],
}

const ITEM: ListElement =
    ListElement { noun: "item", describe_change: item_change, as_found: |it| FoundItem::Items(vec![it]), parts: &[""] };

const RECORD: ListElement = ListElement {
    noun: "record",
    describe_change: record_change,
    as_found: |record| FoundItem::Record { old: record.get("old").cloned(), new: record.get("new").cloned() },
    parts: &["/keys", "/old", "/new"],
};

impl ListElement {
    /// The `Wrong` for an expected element without an equal counterpart. It is missing, unless `change` has the words
    /// for the difference and the element that was found instead.
    fn lacking(
        &self,
        key: Value,
        expected: Value,
        label: String,
        change: Option<((String, String), Value)>,
        checksums: Vec<String>,
    ) -> Wrong {
        let (words, found) = change.unzip();
        let (wanted, got) = words.unzip();
        Wrong {
            mismatch: got.as_ref().map_or(Mismatch::Missing, |_| Mismatch::Changed),
            key,
            expected: (self.as_found)(expected),
            found: found.map_or(FoundItem::Nothing, self.as_found),
            wanted: Wanted::Words(wanted.unwrap_or(label)),
            got: got.map_or(Got::Nothing, Got::Words),
            checksums,
        }
    }

    /// Splits off the further copies among `extra`, which is a part of `read`. One copy of each element is no
    /// repetition.
    fn repeated_and_others(&self, extra: Vec<Unmatched>, read: &[Value]) -> (Vec<Unmatched>, Vec<Unmatched>) {
        let content = |it: &Value| {
            let parts = self.parts.iter();
            Vec::from_iter(parts.map(|part| it.pointer(part).map(equality::canonical_item)))
        };
        let mut copy_counts = BTreeMap::<_, isize>::new();
        for element in read.iter().filter(|_| !extra.is_empty()) {
            *copy_counts.entry(content(element)).or_default() += 1;
        }
        extra.into_iter().partition(|it| {
            let remaining = copy_counts.entry(content(&it.value)).or_default();
            *remaining -= 1;
            *remaining > 0
        })
    }
}

impl ListedItems {
    /// The items that have to be there, if the step lists any.
    pub fn expected(&self) -> Option<&Vec<Value>> {
        self.are.as_array().or(self.contain.as_array())
    }

    pub fn compare(&self, program: &Program, items: &[Value]) -> ComparedItems {
        let schemas = LazyCell::new(|| key_schemas(program));
        let key = |item: &Value| key_of(&schemas, item);
        let all_items = LazyCell::new(|| match items.len() {
            0 => "no items".to_owned(),
            count => format!("{count} items: {}", shown(&Value::from(items))),
        });
        let mut wrongs = Vec::new();
        if let Some(exact_items) = self.are.as_array() {
            let (missing, extra) = equality::unmatched(exact_items.clone(), items.to_vec(), equality::items_equal);
            let missing = missing.into_iter().map(|value| Unmatched {
                key: key(&value),
                checksum: checksum("", &format!("the item {}", shown(&value)), &all_items),
                value,
            });
            let extra = extra.into_iter().map(|value| Unmatched {
                key: key(&value),
                checksum: checksum("", "no further item", &shown(&value)),
                value,
            });
            wrongs = pair_by_key(&ITEM, missing, extra.collect(), items);
        }
        let contain = self.contain.as_array().cloned().unwrap_or_default();
        for partial_item in &equality::not_contained(contain, items) {
            let expected = format!("an item with {}", shown(partial_item));
            let checksums = vec![checksum("", &expected, &all_items)];
            let partial_key = key(partial_item);
            let found = items.iter().find(|it| equality::items_equal(&partial_key, &key(it)));
            // The other attributes are right as they are.
            let attributes = found.into_iter().chain([partial_item]);
            let whole = attributes.filter_map(Value::as_object).flatten();
            let whole = Value::from_iter(whole.map(|(name, it)| (name, it.clone())));
            let change = found.map(|found| {
                let part = project(found, |name| partial_item.get(name).is_some());
                let label = format!("the item {}", format_brief(&partial_key));
                (item_change(partial_item, &part, &label), found.clone())
            });
            wrongs.push(ITEM.lacking(partial_key, whole, expected, change, checksums));
        }
        for partial_item in self.lack.as_array().into_iter().flatten() {
            let found = Vec::from_iter(items.iter().filter(|it| equality::has(partial_item, it)).cloned());
            if let Some(first) = found.first() {
                let expected = format!("no item with {}", shown(partial_item));
                wrongs.push(Wrong {
                    mismatch: Mismatch::Extra,
                    key: key(first),
                    expected: FoundItem::Nothing,
                    checksums: vec![checksum("", &expected, &shown(first))],
                    wanted: Wanted::Words(expected),
                    got: Got::Words(format!("the item {}", format_brief(&key(first)))),
                    found: FoundItem::Items(found),
                });
            }
        }
        let expected_count = self.expected().map_or(0, Vec::len);
        ComparedItems::new(WHOLE, wrongs, expected_count, items.len())
    }
}

/// The result of a Scan that failed.
pub fn unread(wanted: Wanted, got: Got) -> ComparedItems {
    let wrongs = vec![Wrong::of_read(Mismatch::Unreadable, wanted, got)];
    ComparedItems { is_aborted: true, ..ComparedItems::new(WHOLE, wrongs, 0, 0) }
}

/// Compares the records of an incremental export with the list `changes`.
pub fn compare_records(expected: &Value, found: Option<&Value>) -> ComparedItems {
    let keyed = |it: Difference, value: Value| Unmatched {
        key: value.get("keys").cloned().unwrap_or_default(),
        value,
        checksum: checksum(&it.at, &it.expected, &it.got),
    };
    let (missing, extra) = records::unmatched(expected, found);
    let missing = missing.into_iter().map(|it| keyed(records::missing_record(&it, found), it));
    let extra = extra.into_iter().map(|it| keyed(records::extra_record(&it), it));
    let read = found.map_or(&[][..], elements);
    let wrongs = pair_by_key(&RECORD, missing, extra.collect(), read);
    let expected_count = expected.as_array().map_or(0, Vec::len);
    let place = Place::Member("/records".to_owned());
    ComparedItems::new(place, wrongs, expected_count, read.len())
}

/// Reports a missing and an extra element with the same key as one changed element.
fn pair_by_key(
    element: &ListElement,
    missing: impl Iterator<Item = Unmatched>,
    extra: Vec<Unmatched>,
    read: &[Value],
) -> Vec<Wrong> {
    let (noun, describe) = (element.noun, element.describe_change);
    let (repeated, mut extra) = element.repeated_and_others(extra, read);
    let mut wrongs = Vec::new();
    for expected in missing {
        let label = format!("the {noun} {}", format_brief(&expected.key));
        let position = extra.iter().position(|it| equality::items_equal(&expected.key, &it.key));
        let found = position.map(|index| extra.remove(index));
        let mut checksums = vec![expected.checksum];
        checksums.extend(found.as_ref().map(|it| it.checksum.clone()));
        let change = found.map(|it| (describe(&expected.value, &it.value, &label), it.value));
        wrongs.push(element.lacking(expected.key, expected.value, label, change, checksums));
    }
    for (surplus, mismatch, suffix) in [(extra, Mismatch::Extra, ""), (repeated, Mismatch::Repeated, " again")] {
        wrongs.extend(surplus.into_iter().map(|found| Wrong {
            mismatch,
            wanted: Wanted::Words(format!("no further {noun}")),
            got: Got::Words(format!("the {noun} {}{suffix}", format_brief(&found.key))),
            checksums: vec![found.checksum],
            key: found.key,
            expected: FoundItem::Nothing,
            found: (element.as_found)(found.value),
        }));
    }
    wrongs
}

/// Describes the first attribute that differs: its expected and its actual value.
fn item_change(expected: &Value, found: &Value, item_label: &str) -> (String, String) {
    match [expected, found].map(AnswerItem::deserialize) {
        [Ok(expected), Ok(found)] if *expected != *found => {
            let (path, expected, found) = first_change(&expected, &found);
            (format!("{expected} in the attribute {path} of {item_label}"), found)
        }
        // One of them is not valid DynamoDB JSON.
        _ => (format!("{} as {item_label}", shown(expected)), item::differs(expected, found).unwrap_or_default()),
    }
}

/// Describes the first image that differs: its expected and its actual value.
fn record_change(expected: &Value, found: &Value, item_label: &str) -> (String, String) {
    let change = |field: &str, image: &str| {
        let item_label = format!("the {image} of {item_label}");
        match (expected.get(field), found.get(field)) {
            (Some(expected), Some(found)) if !equality::items_equal(expected, found) => {
                Some(item_change(expected, found, &item_label))
            }
            (Some(_), None) => Some((item_label, "nothing".to_owned())),
            (None, Some(_)) => Some(("nothing".to_owned(), item_label)),
            _ => None,
        }
    };
    change("new", "NewImage").or_else(|| change("old", "OldImage")).unwrap_or_default()
}

/// The names of the key attributes of each table that a case defines. They come from the case and not from the service,
/// because an exported table may have been deleted.
fn key_schemas(program: &Program) -> Vec<Vec<String>> {
    program.table_definitions().iter().map(key_names).collect()
}

/// The key of an item under the longest schema that fits it, or the whole item if none does.
fn key_of(schemas: &[Vec<String>], item: &Value) -> Value {
    let fitting = schemas.iter().filter(|names| !names.is_empty() && names.iter().all(|name| item.get(name).is_some()));
    match fitting.max_by_key(|names| names.len()) {
        Some(names) => project(item, |name| names.contains(name)),
        None => item.clone(),
    }
}

fn project(item: &Value, is_kept: impl Fn(&String) -> bool) -> Value {
    let mut attributes: Map<_, _> = item.as_object().cloned().unwrap_or_default();
    attributes.retain(|name, _| is_kept(name));
    Value::Object(attributes)
}

//! Compares items and export records with those that a step lists explicitly. Each difference names the key and the attribute.

use std::collections::BTreeSet;

use lookback_protocol::wire::AnswerItem;
use serde::Deserialize;
use serde_json::{Map, Value};

use super::generated::comparison::{Mismatch, first_change, format_brief};
use crate::bind::records;
use crate::case::Case;
use crate::expectations::known::with_checksums;
use crate::pattern::difference::shown;
use crate::pattern::{Difference, item};

/// The lists of an `items` or `export` step after substitution. `are` is the exact set of items; `contain` and `lack` are partial
/// items that must and must not occur. A list that the step omits is null.
pub(super) struct ListedItems {
    pub are: Value,
    pub contain: Value,
    pub lack: Value,
}

/// An item or record without an equal counterpart.
struct Unmatched {
    key: Value,
    value: Value,
    /// A fixed description of the mismatch, which is never shown. Files of known failures identify the mismatch by the checksum
    /// of this text, so it must not change.
    canonical_form: Difference,
}

/// One wrong item or record.
struct Discrepancy {
    kind: Mismatch,
    /// The keys of the affected items. Several patterns of `contain` or `lack` can concern one item, which counts once.
    keys: Vec<Value>,
    /// What was expected, and what was found.
    texts: (String, String),
    /// The fixed descriptions whose checksums identify this discrepancy in files of known failures.
    canonical_forms: Vec<Difference>,
}

impl ListedItems {
    pub fn differences(&self, case: &Case, items: &[Value]) -> Vec<Difference> {
        let schemas = key_schemas(case);
        let key = |item: &Value| key_of(&schemas, item);
        let all_items = || match items.len() {
            0 => "no items".to_owned(),
            count => format!("{count} items: {}", shown(&Value::from(items))),
        };
        let mut discrepancies = Vec::new();
        if let Some(exact_items) = self.are.as_array() {
            let (missing, extra) =
                item::unmatched(exact_items.clone(), items.to_vec(), item::items_equal);
            let missing = missing.into_iter().map(|value| Unmatched {
                key: key(&value),
                canonical_form: Difference::words(
                    "",
                    format!("the item {}", shown(&value)),
                    all_items(),
                ),
                value,
            });
            let extra = extra.into_iter().map(|value| Unmatched {
                key: key(&value),
                canonical_form: Difference::new("", "no further item", Some(&value)),
                value,
            });
            discrepancies = pair_by_key("item", missing, extra.collect(), item_change);
        }
        for partial_item in self.contain.as_array().into_iter().flatten() {
            if items.iter().any(|it| item::has(partial_item, it)) {
                continue;
            }
            let expected = format!("an item with {}", shown(partial_item));
            let canonical_forms = vec![Difference::words("", &expected, all_items())];
            let partial_key = key(partial_item);
            let (kind, texts) = match items
                .iter()
                .find(|it| item::items_equal(&partial_key, &key(it)))
            {
                Some(found) => {
                    let found = project(found, |name| partial_item.get(name).is_some());
                    (
                        Mismatch::Changed,
                        item_change(
                            partial_item,
                            &found,
                            &format!("the item {}", format_brief(&partial_key)),
                        ),
                    )
                }
                None => (Mismatch::Missing, (expected, "nothing".to_owned())),
            };
            discrepancies.push(Discrepancy {
                kind,
                keys: vec![partial_key],
                texts,
                canonical_forms,
            });
        }
        for partial_item in self.lack.as_array().into_iter().flatten() {
            if let Some(found) = items.iter().find(|it| item::has(partial_item, it)) {
                let expected = format!("no item with {}", shown(partial_item));
                discrepancies.push(Discrepancy {
                    kind: Mismatch::Extra,
                    keys: items
                        .iter()
                        .filter(|it| item::has(partial_item, it))
                        .map(key)
                        .collect(),
                    canonical_forms: vec![Difference::new("", &expected, Some(found))],
                    texts: (expected, format!("the item {}", format_brief(&key(found)))),
                });
            }
        }
        with_counts("", discrepancies, items.len())
    }
}

/// Compares the records of an incremental export with the list `changes`.
pub(super) fn record_differences(expected: &Value, found: Option<&Value>) -> Vec<Difference> {
    let keyed = |canonical_form, value: Value| Unmatched {
        key: value.get("keys").cloned().unwrap_or_default(),
        value,
        canonical_form,
    };
    let (missing, extra) = records::unmatched(expected, found);
    let missing = missing
        .into_iter()
        .map(|it| keyed(records::missing_record(&it, found), it));
    let extra = extra
        .into_iter()
        .map(|it| keyed(records::extra_record(&it), it));
    let discrepancies = pair_by_key("record", missing, extra.collect(), record_change);
    with_counts(
        "/records",
        discrepancies,
        found.and_then(Value::as_array).map_or(0, Vec::len),
    )
}

/// Reports a missing and an extra element with the same key as one changed element.
fn pair_by_key(
    noun: &str,
    missing: impl Iterator<Item = Unmatched>,
    mut extra: Vec<Unmatched>,
    describe_change: fn(&Value, &Value, &str) -> (String, String),
) -> Vec<Discrepancy> {
    let mut discrepancies = Vec::new();
    for expected in missing {
        let item_label = format!("the {noun} {}", format_brief(&expected.key));
        let position = extra
            .iter()
            .position(|it| item::items_equal(&expected.key, &it.key));
        discrepancies.push(match position.map(|index| extra.remove(index)) {
            Some(found) => Discrepancy {
                kind: Mismatch::Changed,
                keys: vec![expected.key],
                texts: describe_change(&expected.value, &found.value, &item_label),
                canonical_forms: vec![expected.canonical_form, found.canonical_form],
            },
            None => Discrepancy {
                kind: Mismatch::Missing,
                keys: vec![expected.key],
                texts: (item_label, "nothing".to_owned()),
                canonical_forms: vec![expected.canonical_form],
            },
        });
    }
    discrepancies.extend(extra.into_iter().map(|found| Discrepancy {
        kind: Mismatch::Extra,
        texts: (
            format!("no further {noun}"),
            format!("the {noun} {}", format_brief(&found.key)),
        ),
        canonical_forms: vec![found.canonical_form],
        keys: vec![found.key],
    }));
    discrepancies
}

/// Describes the first attribute that differs: its expected and its actual value.
fn item_change(expected: &Value, found: &Value, item_label: &str) -> (String, String) {
    match [expected, found].map(AnswerItem::deserialize) {
        [Ok(expected), Ok(found)] if *expected != *found => {
            let (path, expected, found) = first_change(&expected, &found);
            (
                format!("{expected} in the attribute {path} of {item_label}"),
                found,
            )
        }
        // One of them is not valid DynamoDB JSON.
        _ => (
            format!("{} as {item_label}", shown(expected)),
            item::differs(expected, found).unwrap_or_default(),
        ),
    }
}

/// Describes the first image that differs: its expected and its actual value.
fn record_change(expected: &Value, found: &Value, item_label: &str) -> (String, String) {
    let change = |member: &str, image: &str| {
        let item_label = format!("the {image} of {item_label}");
        match (expected.get(member), found.get(member)) {
            (Some(expected), Some(found)) if !item::items_equal(expected, found) => {
                Some(item_change(expected, found, &item_label))
            }
            (Some(_), None) => Some((item_label, "nothing".to_owned())),
            (None, Some(_)) => Some(("nothing".to_owned(), item_label)),
            _ => None,
        }
    };
    change("new", "NewImage")
        .or_else(|| change("old", "OldImage"))
        .unwrap_or_default()
}

/// Converts discrepancies to differences, each followed by the totals of missing, extra and changed elements.
fn with_counts(at: &str, discrepancies: Vec<Discrepancy>, read_count: usize) -> Vec<Difference> {
    let [missing, extra, changed] =
        [Mismatch::Missing, Mismatch::Extra, Mismatch::Changed].map(|kind| {
            let keys = discrepancies
                .iter()
                .filter(|it| it.kind == kind)
                .flat_map(|it| &it.keys);
            keys.map(Value::to_string).collect::<BTreeSet<_>>().len()
        });
    let counts = format!("{missing} missing, {extra} extra, {changed} changed; {read_count} read");
    let differences = discrepancies.into_iter().map(|it| {
        let (expected, got) = it.texts;
        with_checksums(
            Difference::words(at, expected, format!("{got} ({counts})")),
            &it.canonical_forms,
        )
    });
    differences.collect()
}

/// The names of the key attributes of each table that a case defines. They come from the case and not from the service,
/// because an exported table may have been deleted.
fn key_schemas(case: &Case) -> Vec<Vec<String>> {
    let names = |definition: &Value| -> Option<Vec<String>> {
        let elements = definition.get("KeySchema")?.as_array()?.iter();
        elements
            .map(|it| Some(it.get("AttributeName")?.as_str()?.to_owned()))
            .collect()
    };
    case.table_definitions().iter().filter_map(names).collect()
}

/// The key of an item under the longest schema that fits it, or the whole item if none does.
fn key_of(schemas: &[Vec<String>], item: &Value) -> Value {
    let fitting = schemas
        .iter()
        .filter(|names| !names.is_empty() && names.iter().all(|name| item.get(name).is_some()));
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

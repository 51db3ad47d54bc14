//! Compares a stream of items with the expected ones, key by key.

use std::collections::BTreeMap;

use lookback_protocol::value::{AttributeValue, Item, differing_names};
use lookback_protocol::wire::AnswerItem;
use lookback_traffic::dataset::{Key, Schema};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::pattern::Difference;
use crate::pattern::difference::shortened;
use crate::target::Request;

/// The longest key, name or value that a difference shows, in characters.
const DISPLAYED_CHARS_MAX: usize = 120;

/// How a returned item differs from the expected ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mismatch {
    Missing,
    Extra,
    Changed,
    Repeated,
    /// An item or export record is malformed, or the read itself returned an error or never ended.
    Unreadable,
    /// A Query returned items out of sort-key order.
    Misordered,
}

/// The number of mismatches of each kind, with one example each.
#[derive(Default)]
pub struct Tally(BTreeMap<Mismatch, MismatchCount>);

#[derive(Default)]
struct MismatchCount {
    count: usize,
    /// The key of `example`. It is the smallest mismatching key, so that a report does not depend on the order of a Scan.
    key: Option<Key>,
    /// What was expected, and what was found.
    example: (String, String),
}

impl Tally {
    /// Counts a mismatch. `example` describes what was expected and what was found.
    pub fn add(
        &mut self,
        mismatch: Mismatch,
        key: Option<&Key>,
        example: impl FnOnce() -> (String, String),
    ) {
        let counted = self.0.entry(mismatch).or_default();
        if counted.count == 0 || key < counted.key.as_ref() {
            counted.key = key.cloned();
            counted.example = example();
        }
        counted.count += 1;
    }

    /// Counts a mismatch unless `expected` and `found` are equal. `item_label` names the item.
    pub fn compare(
        &mut self,
        key: &Key,
        expected: Option<&Item>,
        found: Option<&Item>,
        item_label: impl FnOnce() -> String,
    ) {
        match (expected, found) {
            (Some(_), None) => self.add(Mismatch::Missing, Some(key), || {
                (item_label(), "nothing".to_owned())
            }),
            (None, Some(_)) => self.add(Mismatch::Extra, Some(key), || {
                ("nothing".to_owned(), item_label())
            }),
            (Some(expected), Some(found)) if expected != found => {
                self.add(Mismatch::Changed, Some(key), || {
                    let (path, expected, found) = first_change(expected, found);
                    (
                        format!("{expected} in the attribute {path} of {}", item_label()),
                        found,
                    )
                })
            }
            _ => {}
        }
    }

    /// One difference for each kind of mismatch, at `/Items/<kind>/<read_name>`. `read_name` says how the items were read, such
    /// as `Query`; it is empty for a plain Scan or an export. `total` is the number of expected items.
    pub fn differences(self, read_name: &str, total: usize) -> Vec<Difference> {
        let differences = self.0.into_iter().map(
            |(
                mismatch,
                MismatchCount {
                    count,
                    example: (expected, found),
                    ..
                },
            )| {
                let kind = format!("{mismatch:?}").to_lowercase();
                let at = format!("/Items/{kind}/{read_name}");
                Difference::words(
                    at.trim_end_matches('/'),
                    expected,
                    format!("{found} ({count} {kind}, {total} expected in all)"),
                )
            },
        );
        differences.collect()
    }
}

/// Compares one read of a table or an index with the expected items.
pub struct Comparison<'a> {
    schema: &'a Schema,
    /// Each expected item, and whether the read has returned it.
    expected: BTreeMap<&'a Key, (&'a Item, bool)>,
    is_aborted: bool,
    /// The requests of the read, each with the keys that it looks up.
    requests: Vec<(Request, Vec<&'a Key>)>,
    pub tally: Tally,
    /// If set, items are collected here instead of being compared.
    pub collected: Option<Vec<(Key, AnswerItem)>>,
}

impl<'a> Comparison<'a> {
    pub fn new(
        schema: &'a Schema,
        expected: impl IntoIterator<Item = (&'a Key, &'a Item)>,
    ) -> Self {
        let expected = expected
            .into_iter()
            .map(|(key, item)| (key, (item, false)))
            .collect();
        Self {
            schema,
            expected,
            is_aborted: false,
            requests: Vec::new(),
            tally: Tally::default(),
            collected: None,
        }
    }

    /// The number of expected items.
    pub fn total(&self) -> usize {
        self.expected.len()
    }

    /// Compares one returned item, and returns it parsed if it is well-formed.
    pub fn add(&mut self, found: &Value) -> Option<AnswerItem> {
        let parsed = AnswerItem::deserialize(found).map_err(|error| error.to_string());
        let keyed = parsed.and_then(|item| Ok((self.schema.key(&item).ok_or("no key")?, item)));
        let (key, item) = match keyed {
            Ok(keyed) => keyed,
            Err(why) => {
                self.tally.add(Mismatch::Unreadable, None, || {
                    (
                        "a valid item".to_owned(),
                        format!("{}: {why}", format_brief(found)),
                    )
                });
                return None;
            }
        };
        if let Some(collected) = &mut self.collected {
            collected.push((key, item.clone()));
            return Some(item);
        }
        let item_label = || item_name(self.schema, &key);
        match self.expected.get_mut(&key) {
            Some((_, true)) => self.tally.add(Mismatch::Repeated, Some(&key), || {
                (format!("{} once", item_label()), "it again".to_owned())
            }),
            Some((expected, was_returned)) => {
                *was_returned = true;
                self.tally
                    .compare(&key, Some(expected), Some(&item), item_label);
            }
            None => self.tally.compare(&key, None, Some(&item), item_label),
        }
        Some(item)
    }

    pub fn note_request(&mut self, request: Request, keys: impl IntoIterator<Item = &'a Key>) {
        self.requests.push((request, keys.into_iter().collect()));
    }

    /// Notes that the read ended with an error. The items that it did not reach are not known to be missing.
    pub fn abort(&mut self, expected: String, got: String) {
        self.tally
            .add(Mismatch::Unreadable, None, || (expected, got));
        self.is_aborted = true;
    }

    /// Counts the items that were never returned, and lists all differences. `read_name` says how the items were read, such as
    /// `Query`; it is empty for a plain Scan. `wrong_reads` gets the request behind the example of each difference.
    pub fn finish(
        mut self,
        read_name: &str,
        wrong_reads: &mut BTreeMap<String, Request>,
    ) -> Vec<Difference> {
        for (key, (item, _)) in self
            .expected
            .iter()
            .filter(|(_, (_, was_returned))| !was_returned && !self.is_aborted)
        {
            self.tally
                .compare(key, Some(item), None, || item_name(self.schema, key));
        }
        let examples = Vec::from_iter(self.tally.0.values().map(|it| it.key.clone()));
        let differences = self.tally.differences(read_name, self.expected.len());
        for (difference, key) in differences.iter().zip(examples) {
            let mut requests = self.requests.iter();
            let lookup = requests.find(|(_, keys)| key.iter().any(|key| keys.contains(&key)));
            if let Some((request, _)) = lookup.or(self.requests.first()) {
                wrong_reads.insert(difference.at.clone(), request.clone());
            }
        }
        differences
    }
}

pub fn key_json(schema: &Schema, key: &Key) -> Value {
    json!(AnswerItem::from(schema.key_item(key)))
}

/// Names an item by its key, for messages.
pub fn item_name(schema: &Schema, key: &Key) -> String {
    format!("the item {}", format_brief(&key_json(schema, key)))
}

/// A value on one line. Escapes distinguish texts that look the same, such as two Unicode normal forms.
pub fn format_brief(value: &Value) -> String {
    escape_non_ascii(&shortened(&value.to_string(), DISPLAYED_CHARS_MAX))
}

/// JSON text with every character beyond ASCII as an escape.
pub fn escape_non_ascii(json: &str) -> String {
    let mut escaped = String::with_capacity(json.len());
    for unit in json.encode_utf16() {
        match u8::try_from(unit) {
            Ok(byte) if byte < 0x7f => escaped.push(char::from(byte)),
            _ => escaped.push_str(&format!("\\u{unit:04x}")),
        }
    }
    escaped
}

/// The path of the first attribute that differs, and its expected and actual values.
pub fn first_change(expected: &Item, found: &Item) -> (String, String, String) {
    let Some(name) = differing_names(expected, found).next() else {
        return Default::default();
    };
    let (subpath, expected, found) = value_change(expected.get(name), found.get(name));
    (
        format!("{}{subpath}", format_brief(&json!(name))),
        expected,
        found,
    )
}

fn value_change(
    expected: Option<&AttributeValue>,
    found: Option<&AttributeValue>,
) -> (String, String, String) {
    match (expected, found) {
        (Some(AttributeValue::M(expected)), Some(AttributeValue::M(found))) => {
            let (subpath, expected, found) = first_change(expected, found);
            (format!(".{subpath}"), expected, found)
        }
        (Some(AttributeValue::L(expected)), Some(AttributeValue::L(found))) => {
            let index = expected
                .iter()
                .zip(found)
                .take_while(|(left, right)| left == right)
                .count();
            let (subpath, expected, found) = value_change(expected.get(index), found.get(index));
            (format!("[{index}]{subpath}"), expected, found)
        }
        _ => {
            let [expected, found] = [expected, found].map(|value| {
                value.map_or_else(|| "nothing".to_owned(), |it| json!(it).to_string())
            });
            let common_prefix_chars = expected
                .chars()
                .zip(found.chars())
                .take_while(|(left, right)| left == right)
                .count();
            // Long values are shown from shortly before their first difference.
            let skipped = if common_prefix_chars > DISPLAYED_CHARS_MAX / 2 {
                common_prefix_chars - 20
            } else {
                0
            };
            let [expected, found] = [expected, found].map(|text| {
                let rest = escape_non_ascii(&shortened(
                    &text.chars().skip(skipped).collect::<String>(),
                    DISPLAYED_CHARS_MAX,
                ));
                if skipped == 0 {
                    rest
                } else {
                    format!("({skipped} characters)...{rest}")
                }
            });
            (String::new(), expected, found)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn difference_messages(expected: &[Value], found: &[Value]) -> Vec<String> {
        let schema = crate::case::generated::dataset(&json!({ "kind": "documents" }))
            .unwrap()
            .schema();
        let items = expected
            .iter()
            .map(|item| AnswerItem::deserialize(item).unwrap());
        let items: Vec<_> = items
            .map(|item| (schema.key(&item).unwrap(), item))
            .collect();
        let mut comparison =
            Comparison::new(&schema, items.iter().map(|(key, item)| (key, &**item)));
        for item in found {
            comparison.add(item);
        }
        comparison
            .finish("", &mut BTreeMap::new())
            .iter()
            .map(ToString::to_string)
            .collect()
    }

    fn item(key: &str, value: Value) -> Value {
        json!({ "pk": { "S": key }, "v": { "M": { "l": { "L": [value] } } } })
    }

    #[test]
    fn a_difference_names_key_attribute_and_count() {
        let text = |key, text: &str| item(key, json!({ "S": text }));
        let expected = [text("a", "é"), text("b", ""), text("c", "")];
        assert_eq!(
            difference_messages(&expected, &[text("a", "e\u{301}"), text("d", "")]),
            [
                r#"at /Items/missing: expected the item {"pk":{"S":"b"}}, got nothing (2 missing, 3 expected in all)"#,
                r#"at /Items/extra: expected nothing, got the item {"pk":{"S":"d"}} (1 extra, 3 expected in all)"#,
                r#"at /Items/changed: expected {"S":"\u00e9"} in the attribute "v"."l"[0] of the item {"pk":{"S":"a"}}, got {"S":"e\u0301"} (1 changed, 3 expected in all)"#,
            ]
        );
    }

    #[test]
    fn formatting_and_order_are_ignored_but_duplicates_are_not() {
        let set = |list: &[&str]| item("a", json!({ "NS": list }));
        let expected = [set(&["1", "200"])];
        assert!(difference_messages(&expected, &[set(&["2E+2", "1.0"])]).is_empty());
        assert!(
            difference_messages(&expected, &[set(&["1", "200"]), set(&["1", "200"])])[0]
                .contains("1 repeated")
        );
        assert!(
            difference_messages(&expected, &[set(&["1", "1", "200"])])[1].contains("1 unreadable")
        );
    }
}

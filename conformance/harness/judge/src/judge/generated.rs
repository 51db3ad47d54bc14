//! Compares the items that a read returns with those of a generated dataset, key by key. It works page by page, and
//! keeps only the wrong items, because a dataset may be large. It also words how two items differ.

use std::cell::LazyCell;
use std::collections::BTreeMap;

use lookback_case_format::pattern::difference::shortened;
use lookback_client::Request;
use lookback_files::json::escape_non_ascii;
use lookback_findings::finding::{Got, Mismatch, Place, Read, Wanted};
use lookback_findings::json::Json;
use lookback_protocol::value::{AttributeValue, Item, differing_names};
use lookback_protocol::wire::AnswerItem;
use lookback_reporting::failure_report::plain;
use lookback_traffic::dataset::{Key, Schema};
use serde::Deserialize;
use serde_json::{Value, json};

use super::long_values::beside;
use super::wrong::{ComparedItems, FoundItem, Wrong};

/// The longest key, name or value that a difference shows as JSON, in characters.
pub(super) const DISPLAYED_CHARS_MAX: usize = 120;
/// A longer value is shown in the compact notation of `plain`, cut to this many characters.
const PLAIN_CHARS_MAX: usize = 600;

/// The wrong items of one read, each with its key.
#[derive(Default)]
pub struct WrongItemTally(Vec<(Option<Key>, Wrong)>);

impl WrongItemTally {
    pub fn add(
        &mut self,
        schema: &Schema,
        key: &Key,
        mismatch: Mismatch,
        [expected, found]: [FoundItem; 2],
        (wanted, got): (String, Got),
    ) {
        let wrong = Wrong {
            key: key_json(schema, key),
            expected,
            found,
            ..Wrong::of_read(mismatch, Wanted::Words(wanted), got)
        };
        self.0.push((Some(key.clone()), wrong));
    }

    /// Adds a problem that belongs to no key, such as a rejected read.
    pub fn add_failure(&mut self, mismatch: Mismatch, wanted: Wanted, got: Got) {
        self.0.push((None, Wrong::of_read(mismatch, wanted, got)));
    }

    pub fn finish(mut self, read: Read, expected_count: usize) -> ComparedItems {
        self.0.sort_by(|(one, _), (other, _)| one.cmp(other));
        let wrongs = self.0.into_iter().map(|(_, wrong)| wrong).collect();
        ComparedItems::new(Place::Read(read), wrongs, expected_count, 0)
    }
}

/// How two items differ, if they do, and the words for both sides. `label` names the item.
pub fn mismatch(
    expected: Option<&Item>,
    found: Option<&Item>,
    label: impl FnOnce() -> String,
) -> Option<(Mismatch, (String, Got))> {
    match (expected, found) {
        (Some(_), None) => Some((Mismatch::Missing, (label(), Got::Nothing))),
        (None, Some(_)) => Some((Mismatch::Extra, ("nothing".to_owned(), Got::Words(label())))),
        (Some(expected), Some(found)) if expected != found => {
            let (path, expected, found) = first_change(expected, found);
            let wanted = format!("{expected} in the attribute {path} of {}", label());
            Some((Mismatch::Changed, (wanted, Got::Words(found))))
        }
        _ => None,
    }
}

/// A further copy of an item. Each copy is compared as well, so that their order does not decide what is found.
pub fn repetition(label: &str) -> (Mismatch, (String, Got)) {
    (Mismatch::Repeated, (format!("{label} once"), Got::words("it again")))
}

pub fn item_json(item: &Item) -> Value {
    json!(AnswerItem::from(item.clone()))
}

/// A response to a Scan or a Query.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
pub struct Page {
    /// `None` stands for a malformed item.
    pub items: Vec<Option<AnswerItem>>,
    pub last_evaluated_key: Option<Value>,
}

/// Compares one read of a table or an index with the expected items.
pub struct ReadComparison<'a> {
    schema: &'a Schema,
    /// Each expected item, and whether the read has returned it.
    expected: BTreeMap<&'a Key, (&'a Item, bool)>,
    is_aborted: bool,
    /// The requests of the read, each with the keys that it looks up.
    requests: Vec<(Request, Vec<&'a Key>)>,
    pub tally: WrongItemTally,
    /// If set, items are collected here instead of being compared.
    pub collected: Option<Vec<(Key, AnswerItem)>>,
}

impl<'a> ReadComparison<'a> {
    pub fn new(schema: &'a Schema, expected: impl IntoIterator<Item = (&'a Key, &'a Item)>) -> Self {
        let unreturned = expected.into_iter().map(|(key, item)| (key, (item, false)));
        Self {
            schema,
            expected: unreturned.collect(),
            is_aborted: false,
            requests: Vec::new(),
            tally: WrongItemTally::default(),
            collected: None,
        }
    }

    /// The number of expected items.
    pub fn total(&self) -> usize {
        self.expected.len()
    }

    /// Compares the items of a page, which are parsed straight from its bytes. Only a wrong item is needed as JSON too.
    pub fn add_page(&mut self, body: &[u8]) -> Page {
        let json = LazyCell::new(|| serde_json::from_slice::<Value>(body).unwrap_or_default());
        let found = |position: usize| json.list("Items").get(position).unwrap_or(&Value::Null);
        let Ok(mut page) = serde_json::from_slice::<Page>(body) else {
            return Page {
                items: json.list("Items").iter().map(|it| self.add(it)).collect(),
                last_evaluated_key: json.get("LastEvaluatedKey").cloned(),
            };
        };
        for (position, item) in page.items.iter_mut().enumerate() {
            let parsed = item.take().ok_or_else(|| "no item".to_owned());
            *item = self.compare(parsed, || found(position));
        }
        page
    }

    /// Compares one returned item, and returns it parsed if it is well-formed.
    pub fn add(&mut self, found: &Value) -> Option<AnswerItem> {
        let parsed = AnswerItem::deserialize(found).map_err(|error| error.to_string());
        self.compare(parsed, || found)
    }

    fn compare<'j>(&mut self, parsed: Result<AnswerItem, String>, found: impl Fn() -> &'j Value) -> Option<AnswerItem> {
        let keyed = parsed.and_then(|item| Ok((self.schema.key(&item).ok_or("no key")?, item)));
        let (key, item) = match keyed {
            Ok(keyed) => keyed,
            Err(why) => {
                let got = Got::Words(format!("{}: {why}", format_brief(found())));
                let mut wrong = Wrong::of_read(Mismatch::Unreadable, Wanted::words("a valid item"), got);
                wrong.found = FoundItem::Items(vec![found().clone()]);
                self.tally.0.push((None, wrong));
                return None;
            }
        };
        if let Some(collected) = &mut self.collected {
            collected.push((key, item.clone()));
            return Some(item);
        }
        let item_label = || item_name(self.schema, &key);
        let (expected, was_returned) = match self.expected.get_mut(&key) {
            Some((expected, was_returned)) => (Some(*expected), std::mem::replace(was_returned, true)),
            None => (None, false),
        };
        let wrong = mismatch(expected, Some(&item), item_label);
        let repeated = was_returned.then(|| repetition(&item_label()));
        for (mismatch, words) in wrong.into_iter().chain(repeated) {
            let sides = [expected.map(item_json), Some(found().clone())];
            let sides = sides.map(|it| FoundItem::Items(Vec::from_iter(it)));
            self.tally.add(self.schema, &key, mismatch, sides, words);
        }
        Some(item)
    }

    pub fn note_request(&mut self, request: Request, keys: impl IntoIterator<Item = &'a Key>) {
        self.requests.push((request, keys.into_iter().collect()));
    }

    /// Notes that the read ended with an error. The items that it did not reach are not known to be missing.
    pub fn abort(&mut self, wanted: Wanted, got: Got) {
        self.tally.add_failure(Mismatch::Unreadable, wanted, got);
        self.is_aborted = true;
    }

    /// Counts the items that were never returned.
    pub fn finish(mut self, read: Read) -> ComparedItems {
        for (key, (_, was_returned)) in &self.expected {
            if *was_returned || self.is_aborted {
                continue;
            }
            let words = (item_name(self.schema, key), Got::Nothing);
            let sides = [FoundItem::Nothing, FoundItem::Nothing];
            self.tally.add(self.schema, key, Mismatch::Missing, sides, words);
        }
        let mut compared = self.tally.finish(read, self.expected.len());
        compared.is_aborted = self.is_aborted;
        if !compared.wrongs.is_empty() {
            let keys = |keys: Vec<&Key>| keys.iter().map(|it| key_json(self.schema, it)).collect();
            let requests = self.requests.into_iter();
            compared.requests = requests.map(|(request, of)| (request, keys(of))).collect();
        }
        compared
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
    let json = value.to_string();
    if json.chars().count() <= DISPLAYED_CHARS_MAX {
        return escape_non_ascii(&json);
    }
    // The plain form shortens each long string or number by itself, so that a long partition key does not hide the sort
    // key.
    shortened(&plain::value(value), PLAIN_CHARS_MAX)
}

/// The path of the first attribute that differs, and its expected and actual values.
pub fn first_change(expected: &Item, found: &Item) -> (String, String, String) {
    let Some(name) = differing_names(expected, found).next() else {
        return Default::default();
    };
    let (subpath, expected, found) = value_change(expected.get(name), found.get(name));
    let name = format_brief(&json!(name));
    (format!("{name}{subpath}"), expected, found)
}

fn value_change(expected: Option<&AttributeValue>, found: Option<&AttributeValue>) -> (String, String, String) {
    match (expected, found) {
        (Some(AttributeValue::M(expected)), Some(AttributeValue::M(found))) => {
            let (subpath, expected, found) = first_change(expected, found);
            (format!(".{subpath}"), expected, found)
        }
        (Some(AttributeValue::L(expected)), Some(AttributeValue::L(found))) => {
            let pairs = expected.iter().zip(found.iter());
            let index = pairs.take_while(|(left, right)| left == right).count();
            let (subpath, expected, found) = value_change(expected.get(index), found.get(index));
            (format!("[{index}]{subpath}"), expected, found)
        }
        _ => {
            let [expected, found] = [expected, found].map(|value| value.map(|it| json!(it)));
            let shown = |own: &Option<Value>, other: &Option<Value>, absent: &str| match own {
                Some(own) => beside(own, other.as_ref()),
                None => absent.to_owned(),
            };
            (String::new(), shown(&expected, &found, "nothing"), shown(&found, &expected, "no such attribute"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn difference_messages(expected: &[Value], found: &[Value]) -> Vec<String> {
        let schema = lookback_case_format::case::generated::dataset(&json!({ "kind": "documents" })).unwrap().schema();
        let items = expected.iter().map(|item| AnswerItem::deserialize(item).unwrap());
        let items: Vec<_> = items.map(|item| (schema.key(&item).unwrap(), item)).collect();
        let mut comparison = ReadComparison::new(&schema, items.iter().map(|(key, item)| (key, &**item)));
        comparison.add_page(json!({ "Items": found }).to_string().as_bytes());
        let findings = comparison.finish(Read::default()).findings(&[]);
        findings.iter().map(lookback_findings::words::difference).collect()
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
                r#"expected the item {"pk":{"S":"b"}}, got no such item (2 missing; 3 expected)"#,
                r#"expected nothing, got the item {"pk":{"S":"d"}} (1 extra; 3 expected)"#,
                r#"expected {"S":"\u00e9"} in the attribute "v"."l"[0] of the item {"pk":{"S":"a"}}, got {"S":"e\u0301"} (1 changed; 3 expected)"#,
            ]
        );
    }

    #[test]
    fn the_order_of_an_items_copies_changes_nothing() {
        let [right, stale] = ["1", "0"].map(|it| item("a", json!({ "N": it })));
        let expected = [right.clone()];
        let messages = difference_messages(&expected, &[stale.clone(), right.clone()]);
        assert_eq!(messages.len(), 2, "{messages:?}");
        assert_eq!(difference_messages(&expected, &[right, stale]), messages);
    }

    #[test]
    fn formatting_and_order_are_ignored_but_duplicates_are_not() {
        let set = |list: &[&str]| item("a", json!({ "NS": list }));
        let expected = [set(&["1", "200"])];
        assert!(difference_messages(&expected, &[set(&["2E+2", "1.0"])]).is_empty());
        assert!(difference_messages(&expected, &[set(&["1", "200"]), set(&["1", "200"])])[0].contains("1 repeated"));
        assert!(difference_messages(&expected, &[set(&["1", "1", "200"])])[1].contains("1 unreadable"));
    }
}

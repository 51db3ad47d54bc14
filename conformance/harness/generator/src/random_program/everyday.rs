//! The keys, names and values of an everyday application, for ordinary programs. Unlike [those that are
//! hard](super::hard), each could be in anybody's table, so no service has an excuse to alter it.

use lookback_machine::attribute::Scalar;
use serde_json::{Map, Value, json};

/// The names of the partition key and of the sort key. One pair is not in alphabetical order.
pub(super) const KEY_NAMES: [[&str; 2]; 4] = [["pk", "sk"], ["pk", "sk"], ["pk", "sk"], ["user_id", "created"]];

/// Names of attributes. None is that of a key, of a time to live, or of an attribute that updates edit.
#[rustfmt::skip]
pub(super) const NAMES: [&str; 20] = [
    "name", "Name", "status", "type", "id", "_id", "_version", "deleted", "createdAt", "timestamp", "first name", "user-agent",
    "address.city", "größe", "Item", "key", "2024", "@context", "size", "S",
];

/// In these three lists, neighbours are alike: one begins with the other, or they differ only in their case or their
/// last digit.
#[rustfmt::skip]
const KEY_TEXTS: [&str; 16] = [
    "USER#1", "USER#10", "user#1", "USER#1#ORDER#2", "42", "042", "2024-05-01", "2024-05-01T10:00:00Z", "ann@example.com",
    "Ann Lee", "Zoë", "東京", "docs/2024", "docs/2024/a.txt", "tenant|7", "~archive",
];
#[rustfmt::skip]
const KEY_NUMBERS: [&str; 12] = [
    "0", "1", "10", "2", "-2", "19", "19.99", "19.5", "1714557600123", "1714557600124", "1785432109876543210", "1785432109876543211",
];
#[rustfmt::skip]
const KEY_BYTES: [&str; 10] = [
    "AAAAAQ==", "AAAAAg==", "AAABAA==", "dXNlcjE=", "dXNlcjEw", "gJ7Dqg==", "gZ7Dqg==", "/wAQ", "/xCrzYnvASNFZ4mrze8BIw==",
    "/hCrzYnvASNFZ4mrze8BIw==",
];

#[rustfmt::skip]
const TEXTS: [&str; 20] = [
    "shipped", "PENDING", "Zoë Müller", "東京都", "thanks 🎉", "she said \"yes\"", "it's", "line one\nline two", "a\tb\r\n",
    "C:\\temp\\new", " padded ", "007", "1.50", "true", "null", "2024-05-01T10:00:00.000Z", "https://example.com/?q=a%20b&r=1+2",
    "{\"total\": 3}", "<b>R&D</b>", "a, b; c",
];
#[rustfmt::skip]
const NUMBERS: [&str; 16] = [
    "0", "7", "-1", "100", "1000000", "0.1", "19.99", "-0.05", "-122.4194155", "0.00000012", "4294967296", "1714557600123",
    "1714557600123456789", "1000000000000000000000", "1234567.123456789012345678", "0.33333333333333333333333333333333333333",
];
#[rustfmt::skip]
const BYTES: [&str; 7] = [
    "AA==", "aGVsbG8=", "/9j/4AAQ", "H4sIAAAAAAAA", "iVBORw0KGgoAAA==", "++//+w==",
    "n4bQgYhMfWWaL+qgxVrQFaO/TxsrC4Is0V1sFbDwCgifhtCBiEx9ZZov6qDFWtAVo79PGysLgizRXWwVsPAKCA==",
];

/// The length of a long list, map or set. Above ten, positions sort differently as strings than as numbers.
const LONG_COUNT: u64 = 12;
const WIDE_COUNT: u64 = 70;
/// How many maps and lists lie around the innermost value of a document.
const DOCUMENT_DEPTH: usize = 10;

pub(super) fn key_texts(kind: Scalar) -> &'static [&'static str] {
    match kind {
        Scalar::S => &KEY_TEXTS,
        Scalar::N => &KEY_NUMBERS,
        Scalar::B => &KEY_BYTES,
    }
}

/// The texts of values of a type. None is empty, so the key of an index can have each.
pub(super) fn texts(kind: Scalar) -> &'static [&'static str] {
    match kind {
        Scalar::S => &TEXTS,
        Scalar::N => &NUMBERS,
        Scalar::B => &BYTES,
    }
}

/// One short value of each type, and the empty ones.
fn one_of_each_type() -> Vec<Value> {
    let mut values = vec![
        json!({ "NULL": true }),
        json!({ "BOOL": false }),
        json!({ "S": "" }),
        json!({ "L": [] }),
        json!({ "M": {} }),
    ];
    for (kind, first, second) in
        [(Scalar::S, "Zoë \"東京\"\n🎉", "a"), (Scalar::N, "-12345678901234567890.5", "0"), (Scalar::B, "/wAQ", "AA==")]
    {
        values.push(kind.value(first));
        values.push(json!({ kind.set_name(): [first, second] }));
    }
    values
}

/// The attributes of an item that has every type.
pub(super) fn every_type() -> Map<String, Value> {
    let mut values = one_of_each_type();
    values.push(json!({ "M": { "parts": { "L": [{ "B": "/w==" }, { "NS": ["1.5"] }] } } }));
    named(&values)
}

/// The attributes of a few items, which together have every name, every value, and every type in every place.
pub(super) fn every_value() -> Vec<Map<String, Value>> {
    let mut items = Vec::new();
    for kind in [Scalar::S, Scalar::N, Scalar::B] {
        let values: Vec<Value> = texts(kind).iter().map(|text| kind.value(text)).collect();
        let mut item = named(&values);
        item.insert("a".to_owned(), json!({ kind.set_name(): texts(kind) }));
        items.push(item);
    }
    let mut document = json!({ "L": one_of_each_type() });
    for _ in 0..DOCUMENT_DEPTH / 2 {
        document = json!({ "L": [{ "M": { "children": document } }] });
    }
    let with_repetitions: Vec<Value> = (0..LONG_COUNT).map(|it| Scalar::N.plain(7 * it % 10)).collect();
    items.push(named(&[
        json!({ "M": every_type() }),
        document,
        json!({ "L": with_repetitions }),
        json!({ "BOOL": true }),
    ]));
    // An item with many attributes.
    let columns = (0..WIDE_COUNT).map(|it| (format!("column{it}"), Scalar::N.plain(it)));
    items.push(columns.collect());
    items
}

/// The values under the first of the [`NAMES`].
fn named(values: &[Value]) -> Map<String, Value> {
    let names = NAMES.into_iter().map(str::to_owned);
    names.zip(values.iter().cloned()).collect()
}

//! Unusually large values and items, for `draw` and `fixed`. A long text is stored as a `${repeat:…}` template, which the runner expands.

use serde_json::{Value, json};

use crate::Item;
use crate::attribute::Scalar;

/// The repeated unit of a large text. It has a line break, quotes, a CSV delimiter, and UTF-8 characters of one to four bytes.
const DIFFICULT_UNIT: &str = "é漢😀漢😀\"a\",\n\\漢😀漢😀";
const ASCII_UNIT: &str = "a line that ends with a \"quote\",\n";
/// More than a count of one byte can hold.
const WIDE_COUNT: u64 = 260;

/// A text of about `bytes` bytes that is difficult to parse. `number` determines a short prefix, so that a service which splits texts at a
/// fixed offset splits a different character in each.
pub(crate) fn large_text(number: usize, bytes: usize) -> String {
    "x".repeat(number % 7) + &repeated(DIFFICULT_UNIT, bytes)
}

/// A text of about this size that is just as large to a service that counts characters instead of bytes.
pub(super) fn large_ascii(bytes: usize) -> String {
    repeated(ASCII_UNIT, bytes)
}

fn repeated(unit: &str, bytes: usize) -> String {
    format!("${{repeat:{unit}:{}}}", bytes / unit.len())
}

/// Attributes in which the count of attributes, the length of a name, of a list and of a set each exceed one byte.
pub(super) fn wide_attributes() -> Item {
    let names: Vec<String> = (0..WIDE_COUNT).map(|it| format!("w{it}")).collect();
    let numbers: Vec<Value> = (0..WIDE_COUNT).map(|it| Scalar::N.plain(it)).collect();
    let mut attributes = Item::new();
    attributes.insert("w".repeat(WIDE_COUNT as usize), json!({ "L": numbers }));
    attributes.insert("w".to_owned(), json!({ "SS": names }));
    attributes.extend(names.into_iter().zip(numbers));
    attributes
}

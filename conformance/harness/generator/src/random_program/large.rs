//! Unusually large values and items, for the bursts and the fixed scenarios. To keep programs small, a long text is
//! stored as a template such as `${repeat:ab:3}`, which the runner expands to "ababab".

use lookback_machine::Item;
use lookback_machine::attribute::Scalar;
use serde_json::{Value, json};

/// The repeated unit of a large text. It has a line break, quotes, a CSV delimiter, and UTF-8 characters of one to four
/// bytes.
const DIFFICULT_UNIT: &str = "é漢😀漢😀\"a\",\n\\漢😀漢😀";
const ASCII_UNIT: &str = "a line that ends with a \"quote\",\n";
/// The prefixes of large texts have this many different lengths, from 0 up.
const PREFIX_LENGTH_COUNT: usize = 7;
/// Just over 255, the largest count that fits into one byte.
const WIDE_COUNT: u64 = 260;

/// A text of about `bytes` bytes that is difficult to parse. `number` determines a short prefix, so that a service
/// which splits texts at a fixed offset splits a different character in each.
pub(crate) fn large_text(number: usize, bytes: usize) -> String {
    let prefix = "x".repeat(number % PREFIX_LENGTH_COUNT);
    prefix + &repeated(DIFFICULT_UNIT, bytes)
}

/// A text of about `bytes` bytes in ASCII. It has as many characters as bytes, so it is large however a service
/// measures it.
pub(super) fn large_ascii(bytes: usize) -> String {
    repeated(ASCII_UNIT, bytes)
}

fn repeated(unit: &str, bytes: usize) -> String {
    format!("${{repeat:{unit}:{}}}", bytes / unit.len())
}

/// Attributes that overflow a store which keeps a count in one byte: over 255 attributes, and a name, a list and a set
/// of that length.
pub(super) fn wide_attributes() -> Item {
    let names: Vec<String> = (0..WIDE_COUNT).map(|it| format!("w{it}")).collect();
    let numbers: Vec<Value> = (0..WIDE_COUNT).map(|it| Scalar::N.plain(it)).collect();
    let mut attributes = Item::new();
    attributes.insert("w".repeat(WIDE_COUNT as usize), json!({ "L": numbers }));
    attributes.insert("w".to_owned(), json!({ "SS": names }));
    attributes.extend(names.into_iter().zip(numbers));
    attributes
}

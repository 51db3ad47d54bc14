//! Generates smaller variants of one attribute value for the shrinking pass `values::smaller_values`. Each variant
//! preserves something that may trigger the failure: an element, a part, or just the length.
//!
//! In DynamoDB's JSON, the value `{"NS": ["1", "22"]}` has the *kind* `NS` and the *content* `["1", "22"]`. Its
//! variants include `{"N": "22"}` and `{"NS": ["1"]}`. A long text is written as the template `${repeat:x:100}`, which
//! a case expands to 100 times `x`.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use lookback_case_format::bind::Bindings;
use lookback_case_format::bind::text::{Piece, pieces};
use lookback_sequence::json::{child, only_field, repetition};
use serde_json::{Value, json};

use super::plain_values_like;

/// A text with more bytes than this is *long*. One of its variants is a filler that is repeated to about the same
/// length.
const SHORT_BYTES: usize = 64;
/// What is repeated in place of a long string.
const TEXT_FILLER: &str = "x";
/// What is repeated in place of a long binary value: three zero bytes in base64.
const BASE64_FILLER: &str = "AAAA";
/// A number with a longer text has more digits than DynamoDB's precision (ITEM-007), and is worth shortening.
const NUMBER_CHARS_MAX: usize = 40;
/// The elements of a collection are simplified one by one only if there are at most this many.
const FEW_ELEMENTS: usize = 4;

/// The smaller variants of an attribute value, the biggest reduction first.
pub fn variants(value: &Value) -> Vec<Value> {
    let Some((kind, content)) = only_field(value) else {
        return Vec::new();
    };
    // First each element in place of its collection, then a shorter content, and last the collection with one element
    // simplified.
    let elements = few_elements(content);
    let mut candidates = Vec::from_iter(elements.iter().map(|(_, it)| as_attribute_value(kind, it)));
    for shorter in shorter_contents(kind, content) {
        candidates.push(json!({ kind: shorter }));
    }
    for (pointer, element) in elements {
        for simpler in simpler_elements(kind, element) {
            let mut changed = content.clone();
            if let Some(place) = changed.pointer_mut(&pointer) {
                *place = simpler;
            }
            candidates.push(json!({ kind: changed }));
        }
    }
    candidates
}

/// The elements of a list, a set or a map, each with its pointer. Nothing if there are many.
fn few_elements(content: &Value) -> Vec<(String, &Value)> {
    match content {
        Value::Array(list) if list.len() <= FEW_ELEMENTS => {
            let elements = list.iter().enumerate();
            elements.map(|(index, it)| (format!("/{index}"), it)).collect()
        }
        Value::Object(fields) if fields.len() <= FEW_ELEMENTS => {
            fields.iter().map(|(name, it)| (child("", name), it)).collect()
        }
        _ => Vec::new(),
    }
}

/// An element of a collection as an attribute value. The bare element of a set, such as `NS`, gets the type `N`.
fn as_attribute_value(collection_kind: &str, element: &Value) -> Value {
    if element.is_object() {
        return element.clone();
    }
    // The kinds of sets are `SS`, `NS` and `BS`, and their first letter is the kind of their elements.
    let kind = collection_kind.get(..1).unwrap_or_default();
    json!({ kind: element })
}

/// Simpler replacements for an element, in the form that its collection needs: the simplest *plain* value, such as `1`
/// or `a`, and then the element's own variants. An element that is plain already gets none.
fn simpler_elements(collection_kind: &str, element: &Value) -> Vec<Value> {
    let value = as_attribute_value(collection_kind, element);
    let plain = plain_values_like(&value);
    if plain.contains(&value) {
        return Vec::new();
    }
    let simplest = plain.into_iter().take(1);
    let candidates = simplest.chain(variants(&value));
    candidates.map(|it| in_form_of(element, it)).collect()
}

/// The reverse of [`as_attribute_value`]: a list or a map holds whole attribute values, and a set only their contents.
fn in_form_of(element: &Value, replacement: Value) -> Value {
    let Some((_kind, content)) = only_field(&replacement) else {
        return element.clone();
    };
    if element.is_object() { replacement } else { content.clone() }
}

/// Shorter contents for a value of the same kind.
fn shorter_contents(kind: &str, content: &Value) -> Vec<Value> {
    match content {
        Value::Array(list) => sublists(list).into_iter().map(Value::from).collect(),
        Value::Object(fields) => {
            let subsets = sublists(&Vec::from_iter(fields.clone()));
            subsets.into_iter().map(Value::from_iter).collect()
        }
        Value::String(text) => {
            let texts = shorter_scalars(kind, text);
            texts.into_iter().map(Value::from).collect()
        }
        _ => Vec::new(),
    }
}

fn shorter_scalars(kind: &str, text: &str) -> Vec<String> {
    match kind {
        "S" => shorter_texts(text, TEXT_FILLER),
        "B" => shorter_binaries(text),
        "N" if text.len() > NUMBER_CHARS_MAX => shorter_numbers(text),
        _ => Vec::new(),
    }
}

/// Copies of the list with one half removed, and then with one quarter removed. Later parts are removed first, so
/// `abcd` gives `ab`, `cd`, `abc`, `abd`, `acd` and `bcd`.
fn sublists<T: Clone>(list: &[T]) -> Vec<Vec<T>> {
    if list.len() <= 1 {
        return Vec::new();
    }
    let mut sizes = vec![list.len().div_ceil(2), list.len().div_ceil(4)];
    sizes.dedup();
    let mut sublists = Vec::new();
    for size in sizes {
        for start in (0..list.len()).step_by(size).rev() {
            let mut rest = list.to_vec();
            rest.drain(start..list.len().min(start + size));
            sublists.push(rest);
        }
    }
    sublists
}

fn substrings(text: &str) -> Vec<String> {
    let letters = Vec::from_iter(text.chars());
    sublists(&letters).into_iter().map(String::from_iter).collect()
}

fn shorter_binaries(base64: &str) -> Vec<String> {
    let mut candidates = shorter_texts(base64, BASE64_FILLER);
    // Keep only the candidates that begin with a template, such as `${repeat:AAAA:50}`. The others are cuts of the
    // text, which might not be valid base64, so cut the decoded bytes instead.
    candidates.retain(|text| text.starts_with("${"));
    let bytes = BASE64_STANDARD.decode(base64).unwrap_or_default();
    candidates.extend(sublists(&bytes).iter().map(|it| BASE64_STANDARD.encode(it)));
    candidates
}

/// Shorter variants of a long number: a power of ten, prefixes of its digits, and the number without its sign.
fn shorter_numbers(text: &str) -> Vec<String> {
    let digits = text.trim_start_matches('-');
    let mut candidates = vec![format!("1{}", "0".repeat(NUMBER_CHARS_MAX - 1))];
    for length in [NUMBER_CHARS_MAX, digits.len() / 2, digits.len()] {
        candidates.extend(digits.get(..length).map(str::to_owned));
    }
    candidates.retain(|candidate| candidate != text);
    candidates
}

/// The template that a case expands to `count` times `unit`.
fn repeated(unit: &str, count: usize) -> String {
    format!("${{repeat:{unit}:{count}}}")
}

/// Variants of a text. For a long one, the first variant is `filler` repeated to about the same length, in case only
/// the length matters.
fn shorter_texts(text: &str, filler: &str) -> Vec<String> {
    // The length in bytes after templates are expanded. A text with a variable cannot be expanded here, and counts as
    // short.
    let length = Bindings::new().string(text).map_or(0, |it| it.len());
    let is_long = length > SHORT_BYTES;
    let mut candidates = Vec::new();
    if is_long {
        candidates.push(repeated(filler, length / filler.len()));
    }
    if text.contains("${") {
        candidates.extend(shorter_templates(text, filler));
        return candidates;
    }
    // The defect may need both the length and a character of several bytes.
    if is_long && let Some(letter) = text.chars().find(|it| !it.is_ascii()) {
        candidates.push(repeated(&letter.to_string(), length / letter.len_utf8()));
    }
    candidates.extend(substrings(text));
    candidates
}

/// Drops the literal text at either end of a template, or shortens a repetition in it.
fn shorter_templates(template: &str, filler: &str) -> Vec<String> {
    let mut candidates = Vec::new();
    for piece in pieces(template) {
        match piece {
            Piece::Text(text) => {
                let rest = template.strip_prefix(text).or(template.strip_suffix(text));
                candidates.extend(rest.map(str::to_owned));
            }
            Piece::Name(name) => {
                let Some((unit, count @ 2..)) = repetition(name) else {
                    continue;
                };
                for shorter in shorter_repetitions(unit, count, filler) {
                    candidates.push(template.replacen(&repeated(unit, count), &shorter, 1));
                }
            }
        }
    }
    candidates
}

/// Replacements for `count` times `unit`: the unit alone, fewer repetitions of it, or a part of the unit that is
/// repeated to about the same total length.
fn shorter_repetitions(unit: &str, count: usize, filler: &str) -> Vec<String> {
    let mut candidates = vec![unit.to_owned()];
    for fewer in [count / 2, count * 3 / 4, count * 9 / 10] {
        candidates.push(repeated(unit, rounded_down(fewer)));
    }
    if unit != filler {
        for part in substrings(unit) {
            candidates.push(repeated(&part, count * unit.len() / part.len()));
        }
    }
    candidates
}

/// Rounds down to two significant digits, so that a reader of the test does not mistake the count for the service's
/// exact limit.
fn rounded_down(count: usize) -> usize {
    let digit_count = count.max(10).ilog10() + 1;
    let precision = 10_usize.pow(digit_count - 2);
    count - count % precision
}

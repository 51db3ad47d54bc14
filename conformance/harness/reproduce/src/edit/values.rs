//! Shrinking passes that simplify attribute values. Equal values stay equal, and distinct ones distinct. Listed in
//! `edit::PASSES`.
//!
//! A *plain* value is one of the eight simplest of its type, such as `a` or `1`. [`simplest_values`] tries to make
//! every value plain. If the failure goes away without a certain value, [`smaller_values`] then cuts that down, for
//! example from `Ørsted` to `Ørs`.
//!
//! A handwritten case keeps its short values, because its author has chosen them.

mod smaller;

use std::collections::BTreeMap;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use lookback_case_format::pattern::item::equal;
use lookback_sequence::items::{Item, sent_items, visit_items, visit_objects_in};
use lookback_sequence::json::{Json, only_field};
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::{self, Step};
use serde_json::{Value, json};

use super::{Edit, edit};

/// The plain strings. The passes leave an attribute alone if it has more distinct values than there are letters here.
pub const LETTERS: [&str; 8] = ["a", "b", "c", "d", "e", "f", "g", "h"];
/// In a [handwritten case](Sequence::is_handwritten), `smaller_values` keeps a value whose JSON has at most this
/// length. It is already short enough to read.
const HANDWRITTEN_UNCUT_BYTES_MAX: usize = 64;
/// In a handwritten case, `simplest_values` replaces a value only if its JSON has at least this length. The author
/// probably chose a shorter one as a meaningful word.
const HANDWRITTEN_REPLACED_BYTES_MIN: usize = 20;
/// The fields of a request that give placeholders, such as `:v`, their values. Such a map is treated like an item.
const PLACEHOLDERS: [&str; 1] = ["ExpressionAttributeValues"];

/// A value that the sequence sends, and that may be replaced.
struct SentValue {
    value: Value,
    /// Whether a replacement must have the same type, because the value is used in a key or in an expression.
    keeps_type: bool,
}

/// The distinct values of each attribute and placeholder. A list stops growing once it is longer than [`LETTERS`],
/// which means "too many".
fn values_by_name(sequence: &Sequence) -> BTreeMap<String, Vec<Value>> {
    let mut by_name = BTreeMap::<String, Vec<Value>>::new();
    // Skip concurrent writes to one item. Their values have to stay, because a later read tells by them which write was
    // applied last.
    for step in sequence.iter().filter(|it| !it.is_racing_write()) {
        let mut maps = sent_items(step);
        visit_objects_in(&mut step.input().clone(), &PLACEHOLDERS, &mut |map| {
            maps.push(map.clone());
        });
        for (name, value) in maps.into_iter().flatten() {
            let values = by_name.entry(name).or_default();
            if values.len() <= LETTERS.len() && !values.contains(&value) {
                values.push(value);
            }
        }
    }
    by_name
}

/// The attributes that the sequence uses as a time to live (TTL).
fn expiry_names(sequence: &Sequence) -> Vec<&str> {
    let pointer = "/TimeToLiveSpecification/AttributeName";
    sequence.iter().filter_map(|step| step.input().text(pointer)).collect()
}

/// The attributes that are in the key of a table or an index.
fn key_names(sequence: &Sequence) -> Vec<&str> {
    let tables = sequence.definitions();
    let attributes = tables.flat_map(|table| table.list("AttributeDefinitions"));
    attributes.filter_map(|it| it.text("AttributeName")).collect()
}

/// The values that the passes may replace, each once. The values of key attributes come first, and so get the first
/// letters.
fn sent_values(sequence: &Sequence) -> Vec<SentValue> {
    let expiry_names = expiry_names(sequence);
    let key_names = key_names(sequence);

    let mut attributes = Vec::from_iter(values_by_name(sequence));
    // `false` sorts before `true`, so this moves the key attributes to the front.
    attributes.sort_by_key(|(name, _)| !key_names.contains(&name.as_str()));
    let mut distinct = Vec::<SentValue>::new();
    for (name, values) in attributes {
        // Skip an attribute with too many values. Also skip a TTL attribute: another value might fall into the days
        // during which an expired item may or may not have been deleted.
        if values.len() > LETTERS.len() || expiry_names.contains(&name.as_str()) {
            continue;
        }
        let is_placeholder = name.starts_with(':');
        let keeps_type = key_names.contains(&name.as_str()) || is_placeholder;
        for value in values {
            // An expiry time can also be sent under another name, such as a placeholder. So if the sequence configures
            // a TTL, skip every value that contains a variable, which may hold a time.
            let may_be_expiry = !expiry_names.is_empty() && !step::variables(&value).is_empty();
            if !may_be_expiry && distinct.iter().all(|it| it.value != value) {
                distinct.push(SentValue { value, keeps_type });
            }
        }
    }
    distinct
}

/// Replaces a value in all items and placeholders.
fn replaced(old: Value, new: Value) -> Edit {
    edit(move |sequence| {
        let mut replace = |item: &mut Item| {
            for value in item.values_mut().filter(|it| **it == old) {
                value.clone_from(&new);
            }
        };
        visit_items(sequence, &mut replace);
        for part in sequence.iter_mut().flat_map(Step::json_values_mut) {
            visit_objects_in(part, &PLACEHOLDERS, &mut replace);
        }
    })
}

/// The plain values that can replace `like`, simplest first: 1 to 8 for a number, and `a` to `h` as binary for a binary
/// value. For anything else they are the strings `a` to `h`.
pub fn plain_values_like(like: &Value) -> Vec<Value> {
    let numbered_letters = (1_u8..).zip(LETTERS);
    let values = numbered_letters.map(|(number, letter)| match only_field(like) {
        Some(("N", _)) => json!({ "N": number.to_string() }),
        Some(("B", _)) => json!({ "B": BASE64_STANDARD.encode(letter) }),
        _ => json!({ "S": letter }),
    });
    values.collect()
}

/// Whether a value is one of those that [`plain_values_like`] lists.
pub fn is_plain(value: &Value) -> bool {
    plain_values_like(value).contains(value)
}

/// A shrinking pass that replaces each value by the first unused plain value. A plain value is replaced only by an
/// earlier one.
pub fn simplest_values(sequence: &Sequence) -> Vec<Edit> {
    let sent = sent_values(sequence);
    let mut used = Vec::from_iter(sent.iter().map(|it| it.value.clone()));
    let mut edits = Vec::new();
    for SentValue { value, keeps_type } in sent {
        if sequence.is_handwritten && value.to_string().len() < HANDWRITTEN_REPLACED_BYTES_MIN {
            continue;
        }
        let candidates = if keeps_type {
            plain_values_like(&value)
        } else {
            Vec::from(LETTERS.map(|letter| json!({ "S": letter })))
        };
        let mut simpler_values = candidates.into_iter().take_while(|it| *it != value);
        // `equal` compares as DynamoDB does, so the number `1` is taken if the sequence has `1.0`.
        let is_free = |candidate: &Value| !used.iter().any(|other| equal(candidate, other));
        if let Some(new) = simpler_values.find(is_free) {
            used.push(new.clone());
            edits.push(replaced(value, new));
        }
    }
    edits
}

/// Replaces each value that is not plain yet by a plain one of its type, or else by a part of itself.
pub fn smaller_values(sequence: &Sequence) -> Vec<Edit> {
    let sent = sent_values(sequence);
    let is_free = |candidate: &Value| !sent.iter().any(|it| equal(&it.value, candidate));
    let mut edits = Vec::new();
    for SentValue { value, .. } in &sent {
        let is_short_enough = sequence.is_handwritten && value.to_string().len() <= HANDWRITTEN_UNCUT_BYTES_MAX;
        if is_plain(value) || is_short_enough {
            continue;
        }
        let first_unused = plain_values_like(value).into_iter().find(is_free);
        let parts = smaller::variants(value).into_iter().filter(is_free);
        for new in first_unused.into_iter().chain(parts) {
            edits.push(replaced(value.clone(), new));
        }
    }
    edits
}

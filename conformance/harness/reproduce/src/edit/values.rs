//! Shrinking passes that simplify attribute values. Equal values stay equal, and distinct ones distinct. Listed in `edit::PASSES`.
//!
//! A *plain* value is one of the simplest of its type, such as `a` or `1`. A *scenario* is a handwritten case for one rule of DynamoDB.

mod smaller;

use std::collections::BTreeMap;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use lookback_cases::pattern::item::equal;
use serde_json::{Value, json};

use super::items::{Item, each_in, each_item, sent_items};
use super::{Edit, edit};
use crate::json::{Json, only_field};
use crate::sequence::Sequence;
use crate::step::{self, Step};

pub const LETTERS: [&str; 8] = ["a", "b", "c", "d", "e", "f", "g", "h"];
/// The module `smaller` also tries to replace a text longer than this by a repetition of one character.
const SHORT_BYTES: usize = 64;
/// In a scenario, the pass `smaller` keeps a value whose JSON has at most this length. It is already short enough to read.
const SCENARIO_UNCUT_BYTES_MAX: usize = 64;
/// In a scenario, the pass `plain` replaces a value only if its JSON has at least this length. The author probably chose a shorter one
/// as a meaningful word.
const SCENARIO_REPLACED_BYTES_MIN: usize = 20;
const PLACEHOLDERS: [&str; 1] = ["ExpressionAttributeValues"];

/// A value that is worth an edit of its own.
struct Sent {
    value: Value,
    /// Whether a replacement must have the same type, because the value is used in a key or in an expression.
    keeps_type: bool,
}

/// The distinct values of each attribute and placeholder. A list ends as soon as it is longer than [`LETTERS`].
fn values_by_name(sequence: &Sequence) -> BTreeMap<String, Vec<Value>> {
    let mut by_name = BTreeMap::<String, Vec<Value>>::new();
    // The values of a race stay, because they identify its winner.
    for step in sequence.iter().filter(|it| it.marks.winner.is_none()) {
        let mut maps = sent_items(step);
        each_in(&mut step.input().clone(), &PLACEHOLDERS, &mut |map| {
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

/// The distinct values of the attributes that have few, those of keys first.
fn sent_values(sequence: &Sequence) -> Vec<Sent> {
    let time_to_live = "/TimeToLiveSpecification/AttributeName";
    let expiry_names = Vec::from_iter(
        sequence
            .iter()
            .filter_map(|it| it.input().text(time_to_live)),
    );
    let key_attributes = sequence
        .definitions()
        .flat_map(|it| it.list("AttributeDefinitions"));
    let key_names = Vec::from_iter(key_attributes.filter_map(|it| it.text("AttributeName")));

    let mut attributes = Vec::from_iter(values_by_name(sequence));
    attributes.sort_by_key(|(name, _)| !key_names.contains(&name.as_str()));
    let mut distinct = Vec::<Sent>::new();
    for (name, values) in attributes {
        // Skip TTL attributes: another value might fall into the days during which an expired item may or may not have been deleted.
        if values.len() > LETTERS.len() || expiry_names.contains(&name.as_str()) {
            continue;
        }
        let keeps_type = key_names.contains(&name.as_str()) || name.starts_with(':');
        for value in values {
            // An expiry time can also be sent under another name, such as a placeholder. So if the sequence configures a TTL, skip every
            // value that contains a variable, which may hold a time.
            let may_be_expiry = !expiry_names.is_empty() && !step::variables(&value).is_empty();
            if !may_be_expiry && distinct.iter().all(|it| it.value != value) {
                distinct.push(Sent { value, keeps_type });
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
        each_item(sequence, &mut replace);
        for part in sequence.iter_mut().flat_map(Step::parts_mut) {
            each_in(part, &PLACEHOLDERS, &mut replace);
        }
    })
}

/// The plain values that can replace `like`, simplest first: 1 to 8 for a number, and `a` to `h` as binary for a binary value. For
/// anything else they are the strings `a` to `h`.
pub fn plainest(like: &Value) -> Vec<Value> {
    let numbered_letters = (1_u8..).zip(LETTERS);
    let values = numbered_letters.map(|(number, letter)| match only_field(like) {
        Some(("N", _)) => json!({ "N": number.to_string() }),
        Some(("B", _)) => json!({ "B": BASE64_STANDARD.encode(letter) }),
        _ => json!({ "S": letter }),
    });
    values.collect()
}

/// Whether a value is one of those that [`plainest`] lists.
pub fn is_plain(value: &Value) -> bool {
    plainest(value).contains(value)
}

/// A shrinking pass that replaces each value by the first unused plain value. A plain value is replaced only by an earlier one.
pub fn plain(sequence: &Sequence) -> Vec<Edit> {
    let sent = sent_values(sequence);
    let mut used = Vec::from_iter(sent.iter().map(|it| it.value.clone()));
    let mut edits = Vec::new();
    for Sent { value, keeps_type } in sent {
        if sequence.is_scenario && value.to_string().len() < SCENARIO_REPLACED_BYTES_MIN {
            continue;
        }
        // `Null` has no DynamoDB type, so `plainest` returns strings for it. A value whose type may change thus becomes a string.
        let candidates = plainest(if keeps_type { &value } else { &Value::Null });
        let mut simpler_values = candidates.into_iter().take_while(|it| *it != value);
        let is_free = |candidate: &Value| !used.iter().any(|other| equal(candidate, other));
        if let Some(new) = simpler_values.find(is_free) {
            used.push(new.clone());
            edits.push(replaced(value, new));
        }
    }
    edits
}

/// Replaces each value that is not plain yet by a plain one of its type, or else by a part of itself.
pub fn smaller(sequence: &Sequence) -> Vec<Edit> {
    let sent = sent_values(sequence);
    let is_free = |candidate: &Value| !sent.iter().any(|it| equal(&it.value, candidate));
    let mut edits = Vec::new();
    for Sent { value, .. } in &sent {
        if is_plain(value)
            || (sequence.is_scenario && value.to_string().len() <= SCENARIO_UNCUT_BYTES_MAX)
        {
            continue;
        }
        let first_unused = plainest(value).into_iter().find(is_free);
        let parts = smaller::values(value).into_iter().filter(is_free);
        for new in first_unused.into_iter().chain(parts) {
            edits.push(replaced(value.clone(), new));
        }
    }
    edits
}

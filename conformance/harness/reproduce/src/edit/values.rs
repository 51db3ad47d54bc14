//! Simplifies the values of attributes. Equal values stay equal, and distinct ones distinct.

use std::collections::BTreeMap;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use lookback_cases::bind::Bindings;
use lookback_cases::bind::text::{Piece, pieces};
use lookback_cases::pattern::item::equal;
use serde_json::{Value, json};

use super::attributes::{each_in, each_item, sent_items};
use super::{Edit, edit};
use crate::json::{Json, only_field, repetition};
use crate::sequence::Sequence;
use crate::step::{self, Step};

pub const LETTERS: [&str; 8] = ["a", "b", "c", "d", "e", "f", "g", "h"];
/// A longer text is replaced by a repetition.
const SHORT_BYTES: usize = 64;
/// A longer number has more digits than are significant (ITEM-007).
const NUMBER_CHARS_MAX: usize = 40;
/// The elements of a collection are simplified once there are so few.
const FEW: usize = 4;
const PLACEHOLDERS: [&str; 1] = ["ExpressionAttributeValues"];

/// The distinct values that are worth an edit each, and whether they have to keep their type.
fn sent_values(sequence: &Sequence) -> Vec<(Value, bool)> {
    let mut by_name = BTreeMap::<_, Vec<_>>::new();
    // Its value identifies the winner of a race.
    for step in sequence.iter().filter(|it| it.marks.winner.is_none()) {
        let mut maps = sent_items(step);
        each_in(&mut step.input().clone(), &PLACEHOLDERS, &mut |it| {
            maps.push(it.clone())
        });
        for (name, value) in maps.into_iter().flatten() {
            let values = by_name.entry(name).or_default();
            if values.len() <= LETTERS.len() && !values.contains(&value) {
                values.push(value);
            }
        }
    }
    // Another time to live might fall into the days in which an item may or may not be there.
    let names = sequence
        .iter()
        .map(|it| it.input().at("TimeToLiveSpecification"));
    let expiring = Vec::from_iter(names.filter_map(|it| it.text("AttributeName")));
    by_name
        .retain(|name, values| values.len() <= LETTERS.len() && !expiring.contains(&name.as_str()));
    let keys = Vec::from_iter(
        sequence
            .definitions()
            .flat_map(|it| it.list("AttributeDefinitions"))
            .filter_map(|it| it.text("AttributeName")),
    );
    let mut named = Vec::from_iter(by_name);
    named.sort_by_key(|(name, _)| !keys.contains(&name.as_str()));
    let mut distinct = Vec::<(Value, bool)>::new();
    for (name, values) in named {
        for value in values
            .into_iter()
            .filter(|it| expiring.is_empty() || step::variables(it).is_empty())
        {
            if distinct.iter().all(|it| it.0 != value) {
                distinct.push((
                    value,
                    keys.contains(&name.as_str()) || name.starts_with(':'),
                ));
            }
        }
    }
    distinct
}

fn replaced(old: Value, new: Value) -> Edit {
    edit(move |sequence| {
        let mut replace = |item: &mut super::attributes::Item| {
            item.values_mut()
                .filter(|it| **it == old)
                .for_each(|it| it.clone_from(&new))
        };
        each_item(sequence, &mut replace);
        let parts = sequence.iter_mut().flat_map(Step::parts_mut);
        parts.for_each(|it| each_in(it, &PLACEHOLDERS, &mut replace));
    })
}

/// The simplest values of a value's type, or else strings.
pub fn plainest(like: &Value) -> Vec<Value> {
    let values = LETTERS
        .iter()
        .zip(1..)
        .map(|(letter, number): (_, u8)| match only_field(like) {
            Some(("N", _)) => json!({ "N": number.to_string() }),
            Some(("B", _)) => json!({ "B": BASE64_STANDARD.encode(letter) }),
            _ => json!({ "S": letter }),
        });
    values.collect()
}

/// Whether a value is as simple as one of its type can be.
pub fn is_plain(value: &Value) -> bool {
    plainest(value).contains(value)
}

pub fn plain(sequence: &Sequence) -> Vec<Edit> {
    let values = sent_values(sequence);
    let mut used = Vec::from_iter(values.iter().map(|it| it.0.clone()));
    let edits = values.into_iter().filter_map(|(value, keeps_type)| {
        // The author of a scenario has chosen telling words.
        let is_telling = sequence.is_scenario && value.to_string().len() < 20;
        let plain = plainest(if keeps_type { &value } else { &Value::Null });
        let mut plainer = plain
            .into_iter()
            .take_while(|it| *it != value && !is_telling);
        let new = plainer.find(|it| !used.iter().any(|used| equal(it, used)))?;
        used.push(new.clone());
        Some(replaced(value, new))
    });
    edits.collect()
}

pub fn smaller(sequence: &Sequence) -> Vec<Edit> {
    let values = sent_values(sequence);
    let is_unused = |new: &Value| !values.iter().any(|it| equal(&it.0, new));
    let open = values.iter().filter(|(it, _)| {
        !plainest(it).contains(it) && (!sequence.is_scenario || it.to_string().len() > SHORT_BYTES)
    });
    let edits = open.flat_map(|(value, _)| {
        let candidates = plainest(value)
            .into_iter()
            .find(is_unused)
            .into_iter()
            .chain(parts(value));
        candidates
            .filter(is_unused)
            .map(|it| replaced(value.clone(), it))
    });
    edits.collect()
}

/// Each half of a list, and then the list without each quarter.
fn sublists<T: Clone>(list: &[T]) -> Vec<Vec<T>> {
    let mut sizes = vec![list.len().div_ceil(2), list.len().div_ceil(FEW)];
    sizes.dedup();
    let cuts = sizes
        .into_iter()
        .filter(|_| list.len() > 1)
        .flat_map(|size| {
            (0..list.len().div_ceil(size))
                .rev()
                .map(move |it| (size, it))
        });
    cuts.map(|(size, cut)| {
        list.chunks(size)
            .enumerate()
            .filter(|it| it.0 != cut)
            .flat_map(|it| it.1.to_vec())
            .collect()
    })
    .collect()
}

/// Smaller values that may keep what is special about one.
fn parts(value: &Value) -> Vec<Value> {
    let Some((kind, content)) = only_field(value) else {
        return Vec::new();
    };
    let contents = match (kind, content) {
        ("S", Value::String(text)) => {
            Vec::from_iter(shorter_texts(text, "x").into_iter().map(Value::from))
        }
        ("B", Value::String(text)) => {
            let repetitions = shorter_texts(text, "AAAA")
                .into_iter()
                .filter(|it| it.starts_with("${"));
            let bytes = sublists(&BASE64_STANDARD.decode(text).unwrap_or_default());
            repetitions
                .chain(bytes.iter().map(|it| BASE64_STANDARD.encode(it)))
                .map(Value::from)
                .collect()
        }
        // Its size or its sign may matter, but hardly both, and not all of its zeros.
        ("N", Value::String(text)) if text.len() > NUMBER_CHARS_MAX => {
            let digits = text.trim_start_matches('-');
            let round = format!("1{}", "0".repeat(NUMBER_CHARS_MAX - 1));
            let lengths = [NUMBER_CHARS_MAX, digits.len() / 2, digits.len()];
            let shorter = lengths.into_iter().filter_map(|it| digits.get(..it));
            [&*round]
                .into_iter()
                .chain(shorter)
                .filter(|it| it != text)
                .map(Value::from)
                .collect()
        }
        (_, Value::Array(list)) => sublists(list).into_iter().map(Value::from).collect(),
        (_, Value::Object(fields)) => sublists(&Vec::from_iter(fields.clone()))
            .into_iter()
            .map(Value::from_iter)
            .collect(),
        _ => Vec::new(),
    };
    let elements = content
        .list("")
        .iter()
        .enumerate()
        .map(|(index, it)| (index.to_string(), it));
    let mut elements =
        Vec::from_iter(elements.chain(content.fields("").map(|(name, it)| (name.clone(), it))));
    if elements.len() > FEW {
        elements.clear();
    }
    let typed = |element: &Value| {
        if element.is_object() {
            element.clone()
        } else {
            json!({ kind.get(..1).unwrap_or_default(): element })
        }
    };
    let mut candidates = Vec::from_iter(
        elements
            .iter()
            .map(|it| typed(it.1))
            .chain(contents.into_iter().map(|it| json!({ kind: it }))),
    );
    for (name, element) in elements {
        let plain = plainest(&typed(element));
        for new in plain
            .iter()
            .take(1)
            .cloned()
            .chain(parts(&typed(element)))
            .filter(|_| !plain.contains(&typed(element)))
        {
            let mut content = content.clone();
            if let Some((place, (_, bare))) = content
                .pointer_mut(&crate::json::child("", &name))
                .zip(only_field(&new))
            {
                place.clone_from(if element.is_object() { &new } else { bare });
            }
            candidates.push(json!({ kind: content }));
        }
    }
    candidates
}

/// `filler` replaces a text of which only the length may matter.
fn shorter_texts(text: &str, filler: &str) -> Vec<String> {
    let repeated = |unit: &str, count: usize| format!("${{repeat:{unit}:{count}}}");
    let length = Bindings::new().string(text).map_or(0, |it| it.len());
    let mut texts =
        Vec::from_iter((length > SHORT_BYTES).then(|| repeated(filler, length / filler.len())));
    if !text.contains("${") {
        let unusual = text
            .chars()
            .find(|it| !it.is_ascii())
            .filter(|_| length > SHORT_BYTES);
        texts.extend(unusual.map(|it| repeated(&it.to_string(), length / it.len_utf8())));
        texts.extend(
            sublists(&Vec::from_iter(text.chars()))
                .into_iter()
                .map(String::from_iter),
        );
        return texts;
    }
    for piece in pieces(text) {
        match piece {
            Piece::Text(part) => texts.extend(
                text.strip_prefix(part)
                    .or(text.strip_suffix(part))
                    .map(str::to_owned),
            ),
            Piece::Name(name) => {
                let Some((unit, count @ 2..)) = repetition(name) else {
                    continue;
                };
                // A round number does not pretend to be the exact limit.
                let rounded =
                    |count: usize| count - count % 10_usize.pow(count.max(10).ilog10() - 1);
                let fewer = [count / 2, count * 3 / 4, count * 9 / 10]
                    .map(|it| repeated(unit, rounded(it)));
                let shorter_units = sublists(&Vec::from_iter(unit.chars()))
                    .into_iter()
                    .map(String::from_iter);
                let plainer = shorter_units
                    .filter(|_| unit != filler)
                    .map(|it| repeated(&it, count * unit.len() / it.len()));
                texts.extend(
                    [unit.to_owned()]
                        .into_iter()
                        .chain(fewer)
                        .chain(plainer)
                        .map(|it| text.replacen(&repeated(unit, count), &it, 1)),
                );
            }
        }
    }
    texts
}

//! Describes the one unusual attribute value that remains after shrinking, so that the title of a failure can say what
//! triggers it: "with a comma in a key".
//!
//! Shrinking replaces every value that it can by a plain one, such as `a` or `1`. So a value that is still unusual is
//! one that the failure needs.

use lookback_case_format::bind::Bindings;
use lookback_sequence::json::{Json, only_field};
use lookback_sequence::step::{self, Step};
use serde_json::Value;

use crate::edit;
use crate::reproduction::Reproduction;

/// A number with at least this many digits is described by its size. A 64-bit float may not hold it exactly.
const MANY_DIGITS: usize = 16;
/// A string of at least this many bytes is described by its size.
const KILOBYTE: usize = 1024;

/// What is unusual about a value, in a few words.
enum Oddity {
    /// It describes the whole value, as in "an empty string" or "a map".
    Whole(String),
    /// It names characters within a string, as in "a comma", so the title still has to say where they are.
    Characters(String),
}

impl Oddity {
    /// The words for a phrase that goes on to name a place, as in "a comma in a key".
    fn without_place(&self) -> &str {
        match self {
            Self::Whole(words) | Self::Characters(words) => words,
        }
    }

    /// The words for a phrase that names no other place, as in "a comma in a string".
    fn standing_alone(&self) -> String {
        match self {
            Self::Whole(words) => words.clone(),
            Self::Characters(words) => format!("{words} in a string"),
        }
    }
}

fn character_name(letter: char) -> String {
    match letter {
        '"' => "a quote".to_owned(),
        ',' => "a comma".to_owned(),
        '\\' => "a backslash".to_owned(),
        ' ' => "a space".to_owned(),
        '\n' | '\r' => "a line break".to_owned(),
        _ => format!("U+{:04X}", u32::from(letter)),
    }
}

/// What is unusual about a value, if a few words can say it.
fn description(value: &Value) -> Option<Oddity> {
    // Expand templates such as `${repeat:x:1000}`.
    let value = Bindings::new().value(value).ok()?;
    let (kind, content) = only_field(&value)?;
    let words = match kind {
        "S" => return description_of_string(content),
        "N" => {
            let text = content.as_str().unwrap_or_default();
            return description_of_number(text).map(Oddity::Whole);
        }
        "B" => "binary value",
        "L" => "list",
        "M" => "map",
        "SS" | "NS" | "BS" => "set",
        other => other,
    };
    Some(Oddity::Whole(format!("a {words}")))
}

/// The characters of a text that are not ASCII letters or digits, without immediate repetitions. `a,b,c d` gives a
/// comma and a space.
fn special_characters(text: &str) -> Vec<char> {
    let mut special = Vec::from_iter(text.chars().filter(|it| !it.is_ascii_alphanumeric()));
    special.dedup();
    special
}

fn description_of_string(content: &Value) -> Option<Oddity> {
    // This is the length as JSON, with quotes and escapes, which is close enough for a size in KB.
    let bytes = content.to_string().len();
    if bytes >= KILOBYTE {
        let kilobytes = bytes.div_ceil(KILOBYTE);
        return Some(Oddity::Whole(format!("a string of {kilobytes} KB")));
    }
    let text = content.as_str().unwrap_or_default();
    if text.is_empty() {
        return Some(Oddity::Whole("an empty string".to_owned()));
    }
    let names = match special_characters(text)[..] {
        [only] => character_name(only),
        [one, other] => format!("{} and {}", character_name(one), character_name(other)),
        _ => return None,
    };
    Some(Oddity::Characters(names))
}

fn description_of_number(text: &str) -> Option<String> {
    let digits = text.chars().filter(char::is_ascii_digit).count();
    if digits < MANY_DIGITS {
        let is_short_integer = !text.contains(['e', 'E', '.']);
        if is_short_integer {
            return None;
        }
        return Some(format!("the number {text}"));
    }
    // The zeros at the end of an integer are not significant, so a count of its digits would wrongly suggest a problem
    // of precision.
    let is_integer = matches!(special_characters(text)[..], [] | ['-']);
    if is_integer && text.ends_with('0') {
        return Some("a large number".to_owned());
    }
    Some(format!("a number of {digits} digits"))
}

impl Reproduction {
    /// Its only unusual value as a phrase, such as `with a quote in a key`. `None` if it has none, or several.
    pub(super) fn unusual_value(&self) -> Option<String> {
        let sequence = &self.sequence;
        // The values of a handwritten case are just its author's choice, so they say nothing about the failure.
        if sequence.is_handwritten {
            return None;
        }
        let mut unusual = Vec::from_iter(edit::sent_attributes(sequence));
        unusual.retain(|(_, value)| !edit::is_plain(value));
        // Attributes in a row that have the same value count as one, such as a key that is written and then read.
        unusual.dedup_by(|(_, next), (_, first)| next == first);
        let [(name, value)] = &unusual[..] else {
            return None;
        };
        let description = description(value)?;
        let mut key_names = sequence.definitions().flat_map(step::key_names);
        if key_names.any(|key_name| key_name == name) {
            return Some(format!("with {} in a key", description.without_place()));
        }
        // Only the attributes of keys have a declared type. This one is not in the key of a table, so it must be in
        // that of an index.
        if sequence.key_type(name).is_some() {
            return Some(format!("with {} in an index key", description.without_place()));
        }
        let words = description.standing_alone();
        if self.is_in_other_item(name, value) {
            return Some(format!("if another item has {words}"));
        }
        Some(format!("with {words}"))
    }

    /// Whether the unusual attribute belongs to a different item from the one that the service got wrong.
    fn is_in_other_item(&self, name: &str, value: &Value) -> bool {
        let mut items = self.sequence.iter().filter_map(Step::item);
        let owner = items.find(|item| item.get(name) == Some(value));
        let (Some(owner), Some(wrong_key)) = (owner, self.failure.key()) else {
            return false;
        };
        let mut key_attributes = wrong_key.fields("");
        key_attributes.any(|(key_name, key_value)| owner.get(key_name) != Some(key_value))
    }
}

//! Describes the one unusual attribute value that remains in a minimal case, for the trigger in its title.
//!
//! A *scenario* is a hand-written case for one clause.

use lookback_cases::bind::Bindings;
use serde_json::Value;

use crate::edit;
use crate::json::{Json, only_field};
use crate::reproduction::Reproduction;
use crate::step::{self, Step};

/// A number with at least this many digits is described by its size. So is a string of at least `KILOBYTE` bytes.
const MANY_DIGITS: usize = 16;
const KILOBYTE: usize = 1 << 10;

fn character(letter: char) -> String {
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
fn description(value: &Value) -> Option<String> {
    let value = Bindings::new().value(value).ok()?;
    let (kind, content) = only_field(&value)?;
    let words = match kind {
        "S" => return description_of_string(content),
        "N" => return description_of_number(content.as_str().unwrap_or_default()),
        "B" => "binary value",
        "L" => "list",
        "M" => "map",
        "SS" | "NS" | "BS" => "set",
        other => other,
    };
    Some(format!("a {words}"))
}

/// The characters of a text that are no letters or digits. A run of one counts once.
fn special_characters(text: &str) -> Vec<char> {
    let mut special = Vec::from_iter(text.chars().filter(|it| !it.is_ascii_alphanumeric()));
    special.dedup();
    special
}

fn description_of_string(content: &Value) -> Option<String> {
    let bytes = content.to_string().len();
    if bytes >= KILOBYTE {
        return Some(format!("a string of {} KB", bytes.div_ceil(KILOBYTE)));
    }
    let text = content.as_str().unwrap_or_default();
    if text.is_empty() {
        return Some("an empty string".to_owned());
    }
    match special_characters(text)[..] {
        [only] => Some(character(only)),
        [one, other] => Some(format!("{} and {}", character(one), character(other))),
        _ => None,
    }
}

fn description_of_number(text: &str) -> Option<String> {
    let digits = text.chars().filter(char::is_ascii_digit).count();
    if digits < MANY_DIGITS {
        return text
            .contains(['e', 'E', '.'])
            .then(|| format!("the number {text}"));
    }
    // The zeros at the end of an integer are no significant digits.
    let is_integer = matches!(special_characters(text)[..], [] | ['-']);
    if is_integer && text.ends_with('0') {
        return Some("a large number".to_owned());
    }
    Some(format!("a number of {digits} digits"))
}

impl Reproduction {
    /// Its only unusual value as a phrase, such as `with a quote in a key`. The values of a scenario are just its author's choice.
    pub(super) fn unusual_value(&self) -> Option<String> {
        let sequence = &self.sequence;
        if sequence.is_scenario {
            return None;
        }
        let mut unusual = Vec::from_iter(edit::sent_attributes(sequence));
        unusual.retain(|(_, value)| !edit::is_plain(value));
        unusual.dedup_by(|(_, next), (_, first)| next == first);
        let [(name, value)] = &unusual[..] else {
            return None;
        };
        let description = description(value)?;
        let mut key_names = sequence.definitions().flat_map(step::key_names);
        if key_names.any(|key_name| key_name == name) {
            return Some(format!("with {description} in a key"));
        }
        if sequence.key_type(name).is_some() {
            return Some(format!("with {description} in an index key"));
        }
        let is_character = value.has("S") && !description.contains("string");
        let place = if is_character { " in a string" } else { "" };
        if self.is_in_other_item(name, value) {
            return Some(format!("if another item has {description}{place}"));
        }
        Some(format!("with {description}{place}"))
    }

    /// Whether the unusual attribute belongs to a different item from the one that the service got wrong.
    fn is_in_other_item(&self, name: &str, value: &Value) -> bool {
        let mut items = self.sequence.iter().filter_map(Step::item);
        let owner = items.find(|item| item.get(name) == Some(value));
        let Some((owner, wrong_key)) = owner.zip(self.failure.key()) else {
            return false;
        };
        let mut key_attributes = wrong_key.fields("");
        key_attributes.any(|(key_name, key_value)| owner.get(key_name) != Some(key_value))
    }
}

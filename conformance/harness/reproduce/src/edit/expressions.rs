//! Shortens expressions. It works on their text, so that the spelling which a service trips over remains.

use serde_json::{Value, json};

use super::requests::requests;
use super::{Edit, edit_step};
use crate::json::{Json, as_text, child, only_field};
use crate::sequence::Sequence;
use crate::step::Step;

const PLACEHOLDERS: [&str; 2] = ["ExpressionAttributeNames", "ExpressionAttributeValues"];
const CLAUSES: [&str; 4] = ["SET", "REMOVE", "ADD", "DELETE"];

/// Words and single other characters.
fn tokens(text: &str) -> Vec<String> {
    let is_of_word = |it: &char| it.is_alphanumeric() || "_#:".contains(*it);
    Vec::from_iter(text.chars())
        .chunk_by(|one, next| is_of_word(one) && is_of_word(next))
        .map(String::from_iter)
        .collect()
}

fn expressions(request: &Value) -> impl Iterator<Item = (&String, &str)> {
    let fields = request.fields("").filter(|it| it.0.ends_with("Expression"));
    fields.filter_map(|(name, it)| Some((name, it.as_str()?)))
}

/// Removes the placeholders that no expression uses.
pub fn prune_placeholders(step: &mut Step) {
    for pointer in requests(step) {
        let Some(request) = step.input_mut(&pointer) else {
            continue;
        };
        let used = Vec::from_iter(expressions(request).flat_map(|it| tokens(it.1)));
        for field in PLACEHOLDERS {
            if let Some(Value::Object(placeholders)) = request.get_mut(field) {
                placeholders.retain(|name, _| used.contains(name));
                if placeholders.is_empty() {
                    request.unset(field);
                }
            }
        }
    }
}

/// Splits a text at the separators outside parentheses. Each part comes with the separator before it.
fn split(text: &str, separators: &[&str]) -> Vec<(String, String)> {
    let (mut parts, mut depth) = (vec![(String::new(), String::new())], 0);
    for token in tokens(text) {
        depth += i32::from(token == "(") - i32::from(token == ")");
        if depth == 0 && separators.iter().any(|it| it.eq_ignore_ascii_case(&token)) {
            parts.push((token, String::new()));
        } else if let Some((_, part)) = parts.last_mut() {
            *part += &token;
        }
    }
    parts
}

fn joined(parts: &[(String, String)]) -> String {
    parts
        .iter()
        .map(|(separator, part)| format!("{separator}{part}"))
        .collect()
}

/// The text without each of its parts in turn.
fn without_each(text: &str, separators: &[&str]) -> Vec<String> {
    let parts = split(text, separators);
    let shorter = (0..parts.len()).map(|index| {
        let mut rest = parts.clone();
        let (separator, _) = rest.remove(index);
        // The next action takes the place of the first one of its clause.
        if let Some(next) = rest
            .get_mut(index)
            .filter(|it| !CLAUSES.contains(&&*it.0.to_uppercase()))
        {
            next.0 = separator;
            next.1 = format!(" {}", next.1.trim_start());
        }
        joined(&rest)
    });
    shorter.collect()
}

fn with_text(position: usize, pointer: String, text: String) -> Edit {
    edit_step(position, move |step| {
        if let Some(expression) = step.input_mut(&pointer) {
            *expression = text.as_str().into();
        }
        prune_placeholders(step);
    })
}

pub fn shorter(sequence: &Sequence) -> Vec<Edit> {
    let mut edits = Vec::new();
    for (position, step) in sequence.iter().enumerate() {
        for request in requests(step) {
            for (field, text) in expressions(step.input().at(&request)) {
                let mut texts = without_each(text, &[&CLAUSES[..], &[",", "AND", "OR"]].concat());
                texts.extend(split(text, &["NOT"]).pop().map(|it| it.1));
                texts.extend(
                    text.strip_prefix('(')
                        .and_then(|it| it.strip_suffix(')'))
                        .map(str::to_owned),
                );
                let texts = texts
                    .iter()
                    .map(|it| it.trim())
                    .filter(|it| (1..text.len()).contains(&it.len()));
                edits.extend(
                    texts.map(|it| with_text(position, child(&request, field), it.to_owned())),
                );
            }
        }
    }
    edits
}

/// Writes plain names into their expressions.
pub fn without_name_placeholders(sequence: &Sequence) -> Vec<Edit> {
    let mut edits = Vec::new();
    for (position, step) in sequence.select(|it| it.input().has("ExpressionAttributeNames")) {
        for (field, text) in expressions(step.input()) {
            let name = |token: &String| {
                step.input()
                    .at("ExpressionAttributeNames")
                    .get(token)?
                    .as_str()
                    .filter(|it| it.chars().all(|it| it.is_ascii_alphabetic()))
            };
            let plain = String::from_iter(tokens(text).iter().map(|it| name(it).unwrap_or(it)));
            edits.extend((plain != text).then(|| with_text(position, child("", field), plain)));
        }
    }
    edits
}

fn is_attribute_name(token: &str) -> bool {
    let is_keyword = CLAUSES
        .iter()
        .chain(&["AND", "OR", "NOT", "BETWEEN", "IN", "SIZE", "CONTAINS"])
        .any(|it| it.eq_ignore_ascii_case(token));
    !is_keyword && token.chars().all(|it| it.is_ascii_alphabetic())
}

/// The attributes that a step's expressions name, directly or by a placeholder.
pub fn attribute_names(step: &Step) -> Vec<String> {
    let direct = expressions(step.input())
        .flat_map(|it| tokens(it.1))
        .filter(|it| is_attribute_name(it));
    let named = step.input().fields("ExpressionAttributeNames");
    direct.chain(named.map(|it| as_text(it.1))).collect()
}

/// Replaces a word in a step's expressions.
pub fn rename(step: &mut Step, old: &str, new: &str) {
    let Some(input) = step.input_mut("") else {
        return;
    };
    let renamed = |text| {
        String::from_iter(
            tokens(text)
                .iter()
                .map(|it| if it == old { new } else { it }),
        )
    };
    for (field, text) in
        Vec::from_iter(expressions(input).map(|(field, it)| (field.clone(), renamed(it))))
    {
        input.set(&field, text);
    }
}

/// Calls the only value of a request `:v`.
pub fn rename_values(sequence: &mut Sequence) {
    for step in &mut sequence.steps {
        if let Some(values) = step.input_mut("/ExpressionAttributeValues")
            && let Some((old, value)) = only_field(&values.clone())
        {
            *values = json!({ ":v": value });
            rename(step, old, ":v");
        }
    }
}

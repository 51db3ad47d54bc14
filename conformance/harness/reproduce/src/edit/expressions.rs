//! Shrinking passes that shorten DynamoDB expressions and their placeholders. Used by `edit::PASSES` and other passes.
//!
//! These passes edit the text without parsing it, to preserve any spacing or spelling that triggers the failure.

use lookback_sequence::json::{Json, as_text, child, only_field};
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::Step;
use serde_json::{Value, json};

use super::requests::request_pointers;
use super::{Edit, edit_step};

const PLACEHOLDER_FIELDS: [&str; 2] = ["ExpressionAttributeNames", "ExpressionAttributeValues"];
/// The words that begin the clauses of an update.
const CLAUSES: [&str; 4] = ["SET", "REMOVE", "ADD", "DELETE"];
/// What separates the actions of an update, and the terms of a condition.
const SEPARATORS: [&str; 7] = ["SET", "REMOVE", "ADD", "DELETE", ",", "AND", "OR"];
/// Further words that are not the names of attributes.
const OTHER_KEYWORDS: [&str; 7] = ["AND", "OR", "NOT", "BETWEEN", "IN", "SIZE", "CONTAINS"];

/// A part of an expression, with the separator before it.
#[derive(Clone, Default)]
struct ExpressionPart {
    separator: String,
    text: String,
}

/// Splits a text into words, placeholders, and single other characters.
fn tokens(text: &str) -> Vec<String> {
    let is_of_word = |it: &char| it.is_alphanumeric() || "_#:".contains(*it);
    Vec::from_iter(text.chars())
        .chunk_by(|one, next| is_of_word(one) && is_of_word(next))
        .map(String::from_iter)
        .collect()
}

/// The name and the text of each expression of a request.
fn expressions(request: &Value) -> impl Iterator<Item = (&String, &str)> {
    let fields = request.fields("").filter(|(name, _)| name.ends_with("Expression"));
    fields.filter_map(|(name, it)| Some((name, it.as_str()?)))
}

/// Removes the placeholders that no expression uses.
pub fn prune_placeholders(step: &mut Step) {
    for pointer in request_pointers(step) {
        let Some(request) = step.input_mut(&pointer) else {
            continue;
        };
        let used = Vec::from_iter(expressions(request).flat_map(|(_, text)| tokens(text)));
        for field in PLACEHOLDER_FIELDS {
            if let Some(Value::Object(placeholders)) = request.get_mut(field) {
                placeholders.retain(|name, _| used.contains(name));
                if placeholders.is_empty() {
                    request.unset(field);
                }
            }
        }
    }
}

fn is_one_of(words: &[&str], token: &str) -> bool {
    words.iter().any(|word| word.eq_ignore_ascii_case(token))
}

/// Splits a text at the separators outside parentheses. The first part has no separator, and is empty if the text
/// begins with one. So `SET a = :a, b = :b` has three parts: an empty one, `a = :a` after `SET`, and `b = :b` after the
/// comma.
fn split(text: &str, separators: &[&str]) -> Vec<ExpressionPart> {
    let mut parts = vec![ExpressionPart::default()];
    let mut depth = 0;
    for token in tokens(text) {
        match token.as_str() {
            "(" => depth += 1,
            ")" => depth -= 1,
            _ => {}
        }
        if depth == 0 && is_one_of(separators, &token) {
            parts.push(ExpressionPart { separator: token, text: String::new() });
        } else if let Some(part) = parts.last_mut() {
            part.text += &token;
        }
    }
    parts
}

/// The expression that is left without one of its parts. Without its first action, `SET a = :a, b = :b` becomes
/// `SET b = :b`.
fn without_part(mut parts: Vec<ExpressionPart>, index: usize) -> String {
    let removed = parts.remove(index);
    // The next part takes the place of the removed one, unless it begins a clause of its own.
    if let Some(next) = parts.get_mut(index)
        && !is_one_of(&CLAUSES, &next.separator)
    {
        next.separator = removed.separator;
        next.text = format!(" {}", next.text.trim_start());
    }
    parts.into_iter().map(|it| it.separator + &it.text).collect()
}

/// The shorter variants of an expression: with one action or term removed, without its negation, or without its outer
/// parentheses.
fn shorter_texts(text: &str) -> Vec<String> {
    let parts = split(text, &SEPARATORS);
    let mut candidates = Vec::new();
    for index in 0..parts.len() {
        candidates.push(without_part(parts.clone(), index));
    }
    // Keep only what follows the last NOT. Without a NOT that is the whole text, which is dropped below, since it is
    // not shorter.
    if let Some(negated) = split(text, &["NOT"]).pop() {
        candidates.push(negated.text);
    }
    if let Some(inner) = text.strip_prefix('(').and_then(|it| it.strip_suffix(')')) {
        candidates.push(inner.to_owned());
    }
    let trimmed = candidates.iter().map(|it| it.trim().to_owned());
    trimmed.filter(|it| !it.is_empty() && it.len() < text.len()).collect()
}

/// The edit that replaces an expression by `text`, and drops the placeholders that become unused. `position` is that of
/// the step, and `pointer` leads to the expression within its request.
fn with_text(position: usize, pointer: String, text: String) -> Edit {
    edit_step(position, move |step| {
        if let Some(expression) = step.input_mut(&pointer) {
            *expression = text.as_str().into();
        }
        prune_placeholders(step);
    })
}

/// One edit for each shorter variant of each expression, including those within transactions and batches.
pub fn shorter(sequence: &Sequence) -> Vec<Edit> {
    let mut edits = Vec::new();
    for (position, step) in sequence.iter().enumerate() {
        for request in request_pointers(step) {
            for (field, text) in expressions(step.input().at(&request)) {
                for shorter in shorter_texts(text) {
                    edits.push(with_text(position, child(&request, field), shorter));
                }
            }
        }
    }
    edits
}

/// Whether a name needs no placeholder for its characters. It may still be a reserved word.
fn has_only_letters(name: &str) -> bool {
    name.chars().all(|letter| letter.is_ascii_alphabetic())
}

/// Writes the names of attributes into their expressions, in place of placeholders such as `#a`, if the names have only
/// letters.
pub fn without_name_placeholders(sequence: &Sequence) -> Vec<Edit> {
    let mut edits = Vec::new();
    for (position, step) in sequence.iter().enumerate() {
        let names = step.input().at("ExpressionAttributeNames");
        for (field, text) in expressions(step.input()) {
            let mut inlined = String::new();
            for token in tokens(text) {
                let name = names.get(&token).and_then(Value::as_str);
                match name {
                    Some(name) if has_only_letters(name) => inlined += name,
                    _ => inlined += &token,
                }
            }
            if inlined != text {
                edits.push(with_text(position, child("", field), inlined));
            }
        }
    }
    edits
}

fn is_attribute_name(token: &str) -> bool {
    has_only_letters(token) && !is_one_of(&CLAUSES, token) && !is_one_of(&OTHER_KEYWORDS, token)
}

/// The attributes that a step's expressions name, directly or by a placeholder.
pub fn attribute_names(step: &Step) -> Vec<String> {
    let mut names = Vec::from_iter(expressions(step.input()).flat_map(|(_, text)| tokens(text)));
    names.retain(|token| is_attribute_name(token));
    let placeholders = step.input().fields("ExpressionAttributeNames");
    names.extend(placeholders.map(|(_, name)| as_text(name)));
    names
}

/// Replaces a word in a step's expressions.
pub fn rename(step: &mut Step, old: &str, new: &str) {
    let Some(Value::Object(fields)) = step.input_mut("") else {
        return;
    };
    for (name, value) in fields {
        if name.ends_with("Expression")
            && let Value::String(text) = value
        {
            let words = tokens(text);
            *text = words.iter().map(|word| if word == old { new } else { word }).collect();
        }
    }
}

/// Renames the value placeholder to `:v` in each request that has exactly one.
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

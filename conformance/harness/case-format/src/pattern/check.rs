//! Validates the syntax of patterns.

use lookback_findings::json::{check_each, is_operator, operator};
use regex::Regex;
use serde_json::Value;

use super::operators::NAMES;
use crate::bind::text::{Piece, pieces};

const TYPES: [&str; 7] = ["string", "number", "integer", "boolean", "object", "array", "null"];

/// Checks that every `$` operator in `pattern` exists and has a valid argument.
///
/// # Errors
/// The JSON pointer inside the pattern, and what is wrong there.
pub fn check(pattern: &Value) -> Result<(), (String, String)> {
    if let Some((name, argument)) = operator(pattern) {
        return check_operator(name, argument).map_err(|(at, message)| (format!("/{name}{at}"), message));
    }
    let mut names = pattern.as_object().into_iter().flat_map(|it| it.keys());
    if let Some(name) = names.find(|name| is_operator(name)) {
        let message = format!("the operator {name} must be the only field of its object");
        return Err((format!("/{name}"), message));
    }
    check_each(pattern, check)
}

fn check_operator(name: &str, argument: &Value) -> Result<(), (String, String)> {
    let error_here = |message: String| Err((String::new(), message));
    let is_variable = argument.as_str().is_some_and(|text| text.starts_with("${"));
    match (name, argument) {
        ("$any", Value::Bool(true)) | ("$item", Value::Object(_)) => Ok(()),
        ("$regex", Value::String(text)) => check_regex(text).or_else(error_here),
        ("$type", Value::String(kind)) if TYPES.contains(&kind.as_str()) => Ok(()),
        ("$type", Value::String(kind)) => error_here(format!("{kind} is not one of {}", TYPES.join(", "))),
        ("$one_of" | "$all" | "$unordered" | "$contains", Value::Array(_)) | ("$exactly", Value::Object(_)) => {
            check_each(argument, check)
        }
        ("$not" | "$lacks", pattern) => check(pattern),
        ("$members", Value::Array(names)) if names.iter().all(Value::is_string) => Ok(()),
        ("$length" | "$at_least" | "$at_most", Value::Number(_)) => Ok(()),
        ("$near", Value::Array(pair)) if pair.len() == 2 => Ok(()),
        // The type of a `${name}` variable is known only at run time.
        (known, _) if is_variable && NAMES.contains(&known) => Ok(()),
        (known, _) if NAMES.contains(&known) => error_here(format!("this is not a valid argument for {known}")),
        (unknown, _) => error_here(format!("there is no operator {unknown}")),
    }
}

/// Validates a regular expression, with a placeholder for each `${...}`.
///
/// # Errors
/// The syntax error.
pub(crate) fn check_regex(text: &str) -> Result<(), String> {
    let with_placeholders: String = pieces(text)
        .into_iter()
        .map(|piece| match piece {
            Piece::Text(text) => text,
            Piece::Name(_) => "x",
        })
        .collect();
    Regex::new(&with_placeholders).map(drop).map_err(|error| format!("this is not a regular expression: {error}"))
}

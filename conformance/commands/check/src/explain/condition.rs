//! Translates the expectation that ends a poll into a jq condition. Paths and conditions are [templates](super::shell).

use lookback_case_format::case::Expectation;
use lookback_files::json::unescaped;
use lookback_findings::json::{elements, operator};
use serde_json::Value;

use super::shell::Variables;

/// The jq path of a JSON pointer.
pub fn path(pointer: &str, variables: &Variables) -> String {
    let parts = pointer.split('/').skip(1);
    parts.fold(".".to_owned(), |path, part| match part.parse::<usize>() {
        Ok(index) => format!("{path}[{index}]"),
        Err(_) => field(&path, &unescaped(part), variables),
    })
}

fn field(path: &str, name: &str, variables: &Variables) -> String {
    let is_identifier = name.starts_with(|letter: char| !letter.is_ascii_digit())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
    if is_identifier {
        format!("{}.{name}", path.trim_end_matches('.'))
    } else {
        format!("{path}[{}]", variables.json_string(name))
    }
}

/// The condition for the error and the body of an expectation. Messages and headers are not tested.
pub fn for_expectation(expectation: &Expectation, variables: &Variables) -> String {
    alternative(expectation, false, variables)
}

/// `is_error`: the expectation that has this one in its `any_of` requires an error.
fn alternative(expectation: &Expectation, is_error: bool, variables: &Variables) -> String {
    let is_error = is_error || expectation.wants_error();
    let mut terms = Vec::new();
    if let Some(error) = &expectation.error {
        terms.push(any_of(error.texts().map(|name| {
            let name = variables.json_string(name);
            format!("(.__type // \"\" | endswith({name}))")
        })));
    } else if expectation.body.is_none() && expectation.any_of.is_empty() {
        let comparison = if is_error { "!=" } else { "==" };
        terms.push(format!(".__type {comparison} null"));
    }
    if let Some(body) = &expectation.body {
        terms.push(for_pattern(body, ".", variables));
    }
    for pointer in &expectation.absent {
        terms.push(format!("{} == null", path(pointer, variables)));
    }
    if !expectation.any_of.is_empty() {
        let variants = expectation.any_of.iter();
        terms.push(any_of(variants.map(|variant| alternative(variant, is_error, variables))));
    }
    terms.join(" and ")
}

fn for_pattern(pattern: &Value, at: &str, variables: &Variables) -> String {
    match pattern {
        Value::Object(fields) if fields.is_empty() => format!("{at} != null"),
        Value::Object(fields) => match operator(pattern) {
            Some((name, argument)) => for_operator(name, argument, at, variables),
            None => {
                all_of(fields.iter().map(|(name, inner)| for_pattern(inner, &field(at, name, variables), variables)))
            }
        },
        Value::Array(patterns) if !patterns.is_empty() => {
            let elements = patterns
                .iter()
                .enumerate()
                .map(|(index, inner)| for_pattern(inner, &format!("{at}[{index}]"), variables));
            format!("{} and {}", has_length(at, patterns.len()), all_of(elements))
        }
        other => format!("{at} == {}", variables.json(other)),
    }
}

fn for_operator(name: &str, argument: &Value, at: &str, variables: &Variables) -> String {
    let list = elements(argument);
    let here = |pattern: &Value| for_pattern(pattern, at, variables);
    let in_list = |pattern: &Value| format!("any({at}[]?; {})", for_pattern(pattern, ".", variables));
    let json = variables.json(argument);
    match name {
        "$one_of" => any_of(list.iter().map(here)),
        "$all" => all_of(list.iter().map(here)),
        "$not" => format!("({} | not)", here(argument)),
        "$contains" => all_of(list.iter().map(in_list)),
        "$lacks" => format!("({} | not)", in_list(argument)),
        "$unordered" => format!("{} and {}", has_length(at, list.len()), all_of(list.iter().map(in_list))),
        "$exactly" => {
            let count = argument.as_object().map_or(0, serde_json::Map::len);
            format!("{} and {}", has_length(at, count), here(argument))
        }
        "$length" => has_length(at, json),
        "$regex" => format!("({at} // \"\" | test({json}))"),
        "$at_least" => format!("{at} >= {json}"),
        "$at_most" => format!("{at} != null and {at} <= {json}"),
        // The remaining operators describe a value and not a state to wait for.
        _ => format!("{at} != null"),
    }
}

fn has_length(at: &str, length: impl std::fmt::Display) -> String {
    format!("({at} | length) == {length}")
}

fn all_of(terms: impl Iterator<Item = String>) -> String {
    let all = terms.reduce(|left, right| format!("{left} and {right}"));
    all.unwrap_or_else(|| "true".to_owned())
}

fn any_of(terms: impl Iterator<Item = String>) -> String {
    let terms: Vec<String> = terms.collect();
    match terms.as_slice() {
        [] => "false".to_owned(),
        [only] => only.clone(),
        _ => format!("({})", terms.join(" or ")),
    }
}

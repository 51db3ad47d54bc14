//! The `$`-operators of the JSON patterns that responses are matched against, such as `{"$regex": "^a"}`.

use lookback_findings::finding::{Finding, Got, Shown, Wanted};
use lookback_findings::json::{child, elements};
use regex::Regex;
use serde_json::Value;

use super::matching::compare as compare_pattern;
use super::{item, matches, pairing};

pub(super) const NAMES: [&str; 16] = [
    "$item",
    "$any",
    "$type",
    "$regex",
    "$one_of",
    "$all",
    "$not",
    "$exactly",
    "$members",
    "$unordered",
    "$contains",
    "$lacks",
    "$length",
    "$at_least",
    "$at_most",
    "$near",
];

/// Appends the differences between an operator pattern and `actual` to `found`.
pub(super) fn compare(name: &str, argument: &Value, actual: Option<&Value>, at: &str, found: &mut Vec<Finding>) {
    let wanted = || Wanted::Operator(name.to_owned(), Shown::of(argument));
    let unmet = |got| Finding::at(at, wanted(), got);
    // These three can also match an absent value.
    match name {
        "$not" if !matches(argument, actual) => return,
        "$not" if *argument == serde_json::json!({ "$any": true }) => {
            return found.push(Finding::at(at, Wanted::Absent, Got::of(actual)));
        }
        "$one_of" if elements(argument).iter().any(|it| matches(it, actual)) => return,
        "$not" | "$one_of" => return found.push(unmet(Got::of(actual))),
        "$all" => {
            for pattern in elements(argument).iter() {
                compare_pattern(pattern, actual, at, found);
            }
            return;
        }
        _ => {}
    }
    let Some(value) = actual else {
        found.push(unmet(Got::Nothing));
        return;
    };
    let numbers = argument.as_f64().zip(value.as_f64());
    let holds = match name {
        "$any" => true,
        "$type" => argument.as_str().is_some_and(|kind| has_type(kind, value)),
        "$regex" => regex_holds(argument, value),
        "$members" if value.is_object() => {
            let names = elements(argument).iter().filter_map(Value::as_str);
            let expected = names.map(|name| (name, serde_json::json!({ "$any": true })));
            return compare_exactly(&expected.collect(), value, at, found);
        }
        "$lacks" => value.as_array().is_some_and(|values| !values.iter().any(|value| matches(argument, Some(value)))),
        "$length" => length(value).is_some_and(|length| argument.as_f64() == Some(length as f64)),
        "$at_least" => numbers.is_some_and(|(bound, number)| number >= bound),
        "$at_most" => numbers.is_some_and(|(bound, number)| number <= bound),
        "$near" => is_near(argument, value),
        "$exactly" => return compare_exactly(argument, value, at, found),
        "$unordered" | "$contains" => return pairing::compare(name, argument, value, at, found),
        "$item" => match item::differs(argument, value) {
            None => true,
            Some(why) => return found.push(unmet(Got::Phrase(why))),
        },
        _ => false,
    };
    if !holds {
        let mut got = Shown::of(value);
        // A truncated value does not show its length.
        got.length = length(value).filter(|_| name == "$length" && got.value().is_none());
        found.push(unmet(Got::Value(got)));
    }
}

fn has_type(kind: &str, value: &Value) -> bool {
    match kind {
        "string" => value.is_string(),
        "number" => value.is_number(),
        "integer" => value.as_f64().is_some_and(|number| number.fract() == 0.0),
        "boolean" => value.is_boolean(),
        "object" => value.is_object(),
        "array" => value.is_array(),
        "null" => value.is_null(),
        _ => false,
    }
}

fn regex_holds(argument: &Value, value: &Value) -> bool {
    let regex = argument.as_str().and_then(|text| Regex::new(text).ok());
    regex.zip(value.as_str()).is_some_and(|(regex, text)| regex.is_match(text))
}

fn compare_exactly(argument: &Value, value: &Value, at: &str, found: &mut Vec<Finding>) {
    let (Some(expected), Some(fields)) = (argument.as_object(), value.as_object()) else {
        let wanted = Wanted::Operator("$exactly".to_owned(), Shown::of(argument));
        return found.push(Finding::at(at, wanted, Got::of(Some(value))));
    };
    for (name, pattern) in expected {
        compare_pattern(pattern, fields.get(name), &child(at, name), found);
    }
    for (name, value) in fields {
        if !expected.contains_key(name) {
            let at = child(at, name);
            found.push(Finding::at(&at, Wanted::NoSuchMember, Got::of(Some(value))));
        }
    }
}

fn length(value: &Value) -> Option<usize> {
    value.as_array().map(Vec::len).or_else(|| value.as_str().map(|text| text.chars().count()))
}

fn is_near(argument: &Value, value: &Value) -> bool {
    let parts = Vec::from_iter(elements(argument).iter().filter_map(Value::as_f64));
    match (parts.as_slice(), value.as_f64()) {
        // The extra 1e-6, a microsecond if the numbers are timestamps, absorbs floating-point error.
        ([expected_number, tolerance], Some(number)) => (number - expected_number).abs() <= tolerance + 1e-6,
        _ => false,
    }
}

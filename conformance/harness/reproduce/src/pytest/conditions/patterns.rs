//! Translates the patterns of a case into Python conditions, for `conditions`. docs/cases.md defines each operator.
//!
//! A *subject* is the part of a response that a pattern is matched against.

use serde_json::{Value, json};

use super::{Absence, Subject, all, any, negation};
use crate::json::{Json, operator};
use crate::pytest::values::{Encoding, Python, joined};

fn has_length(list: &Subject, length: usize) -> String {
    format!("len({}) == {length}", list.or("[]"))
}

fn is_present(subject: &Subject) -> String {
    format!("{} is not None", subject.value)
}

/// Wraps a condition that raises an exception on an absent value. Adds an `is not None` test first if the subject must not raise.
fn guarded(subject: &Subject, condition: String) -> Vec<String> {
    match subject.absence {
        Absence::Raises => vec![condition],
        Absence::IsFalse => vec![is_present(subject), condition],
    }
}

impl Python<'_> {
    /// The conditions under which a subject matches a pattern.
    pub(super) fn matches(&self, subject: &Subject, pattern: &Value) -> Vec<String> {
        if let Some((name, argument)) = operator(pattern) {
            return self.operator(subject, name, argument);
        }
        let value = &subject.value;
        // A binary value is compared as a whole, because only then is it decoded.
        let is_binary = pattern.at("B").is_string() || pattern.at("BS").is_array();
        match pattern {
            Value::Object(fields) if fields.is_empty() => {
                vec![format!("isinstance({value}, dict)")]
            }
            Value::Object(fields) if !is_binary => {
                let mut conditions = Vec::new();
                for (name, inner) in fields {
                    conditions.extend(self.matches(&subject.field(&self.text(name)), inner));
                }
                conditions
            }
            Value::Array(list) if let Some(items) = self.items(list) => {
                vec![format!("by_value({value}) == by_value({items})")]
            }
            Value::Array(list) if list.iter().any(|it| it.is_object() || it.is_array()) => {
                let mut conditions = vec![has_length(subject, list.len())];
                for (index, inner) in list.iter().enumerate() {
                    conditions.extend(self.matches(&subject.element_at(index), inner));
                }
                conditions
            }
            Value::Null => self.is_null(subject),
            Value::Bool(_) => vec![format!("{value} is {}", self.value(pattern))],
            _ => vec![format!("{value} == {}", self.value(pattern))],
        }
    }

    fn operator(&self, subject: &Subject, name: &str, argument: &Value) -> Vec<String> {
        let Subject {
            value, container, ..
        } = subject;
        let expected = || self.value(argument);
        match name {
            "$all" => {
                let patterns = argument.list("").iter();
                patterns.flat_map(|it| self.matches(subject, it)).collect()
            }
            "$one_of" => vec![self.one_of(subject, argument)],
            "$not" => vec![negation(&self.matches(&subject.lenient(), argument))],
            "$type" => self.has_type(subject, argument),
            "$item" => vec![format!("by_value({value}) == by_value({})", expected())],
            "$regex" => vec![self.search(&subject.or("\"\""), argument)],

            "$at_least" => guarded(subject, format!("{container} >= {}", expected())),
            "$at_most" => guarded(subject, format!("{container} <= {}", expected())),
            "$near" => {
                let number = self.value(argument.at("/0"));
                let tolerance = self.value(argument.at("/1"));
                vec![format!(
                    "{value} == pytest.approx({number}, abs={tolerance})"
                )]
            }

            "$length" => guarded(subject, format!("len({container}) == {}", expected())),
            "$contains" => self.contains(subject, argument),
            "$lacks" => vec![negation(&[self.has_element(subject, argument)])],
            "$unordered" => self.unordered(subject, argument),

            "$members" => vec![self.has_members(subject, argument)],
            "$exactly" if *argument == json!({}) => vec![format!("{value} == {{}}")],
            "$exactly" => {
                let names = Value::from_iter(argument.fields("").map(|(name, _)| name.as_str()));
                let mut conditions = vec![self.has_members(subject, &names)];
                conditions.extend(self.matches(subject, argument));
                conditions
            }

            // boto3 leaves out a field that is null, so it is enough that the field is there.
            "$any"
                if self.encoding == Encoding::Boto3
                    && let Some(presence) = &subject.presence =>
            {
                vec![presence.clone()]
            }
            _ => vec![is_present(subject)],
        }
    }

    /// The conditions that a value is null. Only a raw response distinguishes null from absent, because boto3 drops null fields.
    fn is_null(&self, subject: &Subject) -> Vec<String> {
        let is_none = format!("{} is None", subject.value);
        match (&subject.presence, self.encoding) {
            (Some(presence), Encoding::Wire) => vec![presence.clone(), is_none],
            _ => vec![is_none],
        }
    }

    fn has_type(&self, subject: &Subject, json_type: &Value) -> Vec<String> {
        let is_instance = |class| format!("isinstance({}, {class})", subject.value);
        match json_type.as_str() {
            Some("null") => self.is_null(subject),
            Some("string") => vec![is_instance("str")],
            Some("boolean") => vec![is_instance("bool")],
            Some("object") => vec![is_instance("dict")],
            Some("array") => vec![is_instance("list")],
            Some("integer") => vec![
                is_instance("(int, float)"),
                format!("{} % 1 == 0", subject.container),
            ],
            _ => vec![is_instance("(int, float)")],
        }
    }

    fn has_members(&self, subject: &Subject, names: &Value) -> String {
        format!(
            "sorted({}) == sorted({})",
            subject.or("[]"),
            self.value(names)
        )
    }

    /// `alternatives` is a list of patterns, or a variable with a list of values.
    fn one_of(&self, subject: &Subject, alternatives: &Value) -> String {
        if alternatives.is_string() {
            return format!("{} in {}", subject.value, self.value(alternatives));
        }
        let patterns = alternatives.list("");
        if patterns.iter().all(|it| it.is_string() || it.is_number()) {
            return self.is_one_of(&subject.value, patterns);
        }
        any(patterns
            .iter()
            .map(|it| self.matches(&subject.lenient(), it)))
    }

    pub(super) fn is_one_of(&self, value: &str, allowed: &[Value]) -> String {
        match allowed {
            [only] => format!("{value} == {}", self.value(only)),
            _ => format!(
                "{value} in ({})",
                joined(allowed.iter().map(|it| self.value(it)))
            ),
        }
    }

    pub(super) fn search(&self, text: &str, regex: &Value) -> String {
        format!("re.search({}, {text})", self.value(regex))
    }

    /// `elements` is a list of patterns, or a variable with a list of values.
    fn contains(&self, list: &Subject, elements: &Value) -> Vec<String> {
        if elements.is_string() {
            return vec![format!(
                "all(it in {} for it in {})",
                list.or("[]"),
                self.value(elements)
            )];
        }
        let patterns = elements.list("").iter();
        patterns.map(|it| self.has_element(list, it)).collect()
    }

    /// `elements` is a list of patterns, or a variable with a list of values.
    fn unordered(&self, list: &Subject, elements: &Value) -> Vec<String> {
        let patterns = elements.list("");
        let values = if elements.is_string() {
            Some(self.value(elements))
        } else {
            self.items(patterns)
        };
        if let Some(values) = values {
            return vec![format!(
                "unordered({}) == unordered({values})",
                list.or("[]")
            )];
        }
        if patterns.is_empty() {
            return vec![format!("{} == []", list.value)];
        }
        let mut conditions = vec![has_length(list, patterns.len())];
        conditions.extend(self.contains(list, elements));
        conditions
    }

    fn has_element(&self, list: &Subject, pattern: &Value) -> String {
        if pattern.has("$any") || pattern.is("$type", "object") {
            return format!("{} != []", list.or("[]"));
        }
        let name = format!("it{}", "_".repeat(list.depth));
        let conditions = self.matches(&list.element(&name).lenient(), pattern);
        format!("any({} for {name} in {})", all(&conditions), list.or("[]"))
    }

    /// The Python list of the items in `patterns`. `None` unless there is at least one pattern, and all are `$item` patterns.
    fn items(&self, patterns: &[Value]) -> Option<String> {
        let items = patterns.iter().map(|it| it.get("$item").cloned());
        let items = items.collect::<Option<Vec<_>>>()?;
        (!items.is_empty()).then(|| self.list(&items))
    }
}

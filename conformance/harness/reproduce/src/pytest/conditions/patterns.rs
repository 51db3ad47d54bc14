//! Translates the patterns of a case into Python conditions, for `conditions`. docs/cases.md defines each operator.
//!
//! A pattern is matched against a [`ResponsePart`] of a response. For example, `{"Items": {"$length": 2}}` gives
//! `len(response["Items"]) == 2`. Where a function returns several conditions, all of them have to hold.
//!
//! A part has two Python expressions. Its `value`, such as `response.get("Items")`, is `None` if the part is absent.
//! Its `container`, such as `response["Items"]`, may raise an exception then. That is fine in a plain assertion, which
//! fails either way. Under a negation or among alternatives the test has to go on, so those use `part.non_raising()`.
//!
//! In the Python code, `by_value` and `unordered` are functions of `helpers.py` that compare items as DynamoDB does.

use lookback_sequence::json::{Json, operator};
use serde_json::{Value, json};

use super::{IfAbsent, ResponsePart, all_of, any_of, negation};
use crate::pytest::values::{Python, PythonEncoding, joined};

fn has_length(list: &ResponsePart, length: usize) -> String {
    format!("len({}) == {length}", list.value_or("[]"))
}

fn is_present(part: &ResponsePart) -> String {
    format!("{} is not None", part.value)
}

/// Wraps a condition that raises an exception on an absent value. Adds an `is not None` test first if the part must not
/// raise.
fn guarded(part: &ResponsePart, condition: String) -> Vec<String> {
    match part.absence {
        IfAbsent::Raises => vec![condition],
        IfAbsent::IsFalse => vec![is_present(part), condition],
    }
}

impl Python<'_> {
    /// The conditions under which a part matches a pattern.
    pub(super) fn matches(&self, part: &ResponsePart, pattern: &Value) -> Vec<String> {
        if let Some((name, argument)) = operator(pattern) {
            return self.matches_operator(part, name, argument);
        }
        let value = &part.value;
        // A binary attribute, such as `{"B": "AA=="}`, is compared as a whole and not field by field, because
        // `self.value` decodes its base64 only if it sees the type `B` or `BS` around it.
        let is_binary = pattern.at("B").is_string() || pattern.at("BS").is_array();
        match pattern {
            Value::Object(fields) if fields.is_empty() => {
                vec![format!("isinstance({value}, dict)")]
            }
            Value::Object(fields) if !is_binary => {
                let mut conditions = Vec::new();
                for (name, inner) in fields {
                    conditions.extend(self.matches(&part.field(&self.text(name)), inner));
                }
                conditions
            }
            Value::Array(list) if let Some(items) = self.list_of_items(list) => {
                vec![format!("by_value({value}) == by_value({items})")]
            }
            Value::Array(list) if list.iter().any(|it| it.is_object() || it.is_array()) => {
                let mut conditions = vec![has_length(part, list.len())];
                for (index, inner) in list.iter().enumerate() {
                    conditions.extend(self.matches(&part.element_at(index), inner));
                }
                conditions
            }
            Value::Null => self.is_null(part),
            Value::Bool(_) => vec![format!("{value} is {}", self.value(pattern))],
            _ => vec![format!("{value} == {}", self.value(pattern))],
        }
    }

    /// The conditions for a pattern that is an operator, such as `{"$length": 2}`.
    fn matches_operator(&self, part: &ResponsePart, name: &str, argument: &Value) -> Vec<String> {
        let ResponsePart { value, container, .. } = part;
        let expected = || self.value(argument);
        match name {
            "$all" => {
                let patterns = argument.list("").iter();
                patterns.flat_map(|it| self.matches(part, it)).collect()
            }
            "$one_of" => vec![self.one_of(part, argument)],
            "$not" => vec![negation(&self.matches(&part.non_raising(), argument))],
            "$type" => self.has_type(part, argument),
            "$item" => vec![format!("by_value({value}) == by_value({})", expected())],
            "$regex" => vec![self.search(&part.value_or("\"\""), argument)],

            "$at_least" => guarded(part, format!("{container} >= {}", expected())),
            "$at_most" => guarded(part, format!("{container} <= {}", expected())),
            "$near" => {
                // The argument is `[number, tolerance]`.
                let number = self.value(argument.at("/0"));
                let tolerance = self.value(argument.at("/1"));
                vec![format!("{value} == pytest.approx({number}, abs={tolerance})")]
            }

            "$length" => guarded(part, format!("len({container}) == {}", expected())),
            "$contains" => self.contains(part, argument),
            "$lacks" => vec![negation(&[self.has_element(part, argument)])],
            "$unordered" => self.unordered(part, argument),

            "$members" => vec![self.has_members(part, argument)],
            "$exactly" => self.has_exactly(part, argument),

            "$any" => vec![self.has_any_value(part)],
            // A valid case has no other operator.
            _ => vec![is_present(part)],
        }
    }

    /// The conditions that an object matches a pattern, and has no other fields.
    fn has_exactly(&self, part: &ResponsePart, pattern: &Value) -> Vec<String> {
        if *pattern == json!({}) {
            return vec![format!("{} == {{}}", part.value)];
        }
        let names = Value::from_iter(pattern.fields("").map(|(name, _)| name.as_str()));
        let mut conditions = vec![self.has_members(part, &names)];
        conditions.extend(self.matches(part, pattern));
        conditions
    }

    /// The condition that a value is neither absent nor null.
    fn has_any_value(&self, part: &ResponsePart) -> String {
        match (&part.presence, self.encoding) {
            // boto3 leaves out a field that is null, so it is enough that the field is there.
            (Some(presence), PythonEncoding::Boto3) => presence.clone(),
            _ => is_present(part),
        }
    }

    /// The conditions that a value is null. Only a raw response distinguishes null from absent, because boto3 drops
    /// null fields.
    fn is_null(&self, part: &ResponsePart) -> Vec<String> {
        let is_none = format!("{} is None", part.value);
        match (&part.presence, self.encoding) {
            (Some(presence), PythonEncoding::Wire) => vec![presence.clone(), is_none],
            _ => vec![is_none],
        }
    }

    fn has_type(&self, part: &ResponsePart, json_type: &Value) -> Vec<String> {
        let is_instance = |class| format!("isinstance({}, {class})", part.value);
        match json_type.as_str() {
            Some("null") => self.is_null(part),
            Some("string") => vec![is_instance("str")],
            Some("boolean") => vec![is_instance("bool")],
            Some("object") => vec![is_instance("dict")],
            Some("array") => vec![is_instance("list")],
            Some("integer") => vec![is_instance("(int, float)"), format!("{} % 1 == 0", part.container)],
            // The only type left is `number`.
            _ => vec![is_instance("(int, float)")],
        }
    }

    /// The condition that an object has exactly the fields with these names.
    fn has_members(&self, part: &ResponsePart, names: &Value) -> String {
        let fields = part.value_or("[]");
        format!("sorted({fields}) == sorted({})", self.value(names))
    }

    /// The condition that one of `alternatives` matches. They are a list of patterns, or a variable with a list of
    /// values.
    fn one_of(&self, part: &ResponsePart, alternatives: &Value) -> String {
        if alternatives.is_string() {
            return format!("{} in {}", part.value, self.value(alternatives));
        }
        let patterns = alternatives.list("");
        if patterns.iter().all(|it| it.is_string() || it.is_number()) {
            return self.is_one_of(&part.value, patterns);
        }
        let part = part.non_raising();
        any_of(patterns.iter().map(|it| self.matches(&part, it)))
    }

    /// The condition that the Python expression `value` equals one of some strings or numbers.
    pub(super) fn is_one_of(&self, value: &str, allowed: &[Value]) -> String {
        match allowed {
            [only] => format!("{value} == {}", self.value(only)),
            _ => format!("{value} in ({})", joined(allowed.iter().map(|it| self.value(it)))),
        }
    }

    /// The condition that a regular expression matches somewhere in the Python expression `text`.
    pub(super) fn search(&self, text: &str, regex: &Value) -> String {
        format!("re.search({}, {text})", self.value(regex))
    }

    /// The conditions that a list has each of `elements`, which is a list of patterns, or a variable with a list of
    /// values.
    fn contains(&self, list: &ResponsePart, elements: &Value) -> Vec<String> {
        if elements.is_string() {
            let found = list.value_or("[]");
            let expected = self.value(elements);
            return vec![format!("all(it in {found} for it in {expected})")];
        }
        let patterns = elements.list("").iter();
        patterns.map(|it| self.has_element(list, it)).collect()
    }

    /// Like `contains`, but the list must have nothing else.
    fn unordered(&self, list: &ResponsePart, elements: &Value) -> Vec<String> {
        let patterns = elements.list("");
        let values = if elements.is_string() { Some(self.value(elements)) } else { self.list_of_items(patterns) };
        if let Some(values) = values {
            let found = list.value_or("[]");
            return vec![format!("unordered({found}) == unordered({values})")];
        }
        if patterns.is_empty() {
            return vec![format!("{} == []", list.value)];
        }
        let mut conditions = vec![has_length(list, patterns.len())];
        conditions.extend(self.contains(list, elements));
        conditions
    }

    /// The condition that some element of a list matches a pattern.
    fn has_element(&self, list: &ResponsePart, pattern: &Value) -> String {
        // For a pattern that says nothing about the content of an element, the test only demands that there is one.
        let ignores_content = pattern.has("$any") || pattern.is("$type", "object");
        if ignores_content {
            return format!("{} != []", list.value_or("[]"));
        }
        // Nested comprehensions get the variables `it`, `it_`, `it__` and so on.
        let name = format!("it{}", "_".repeat(list.depth));
        let conditions = self.matches(&list.element(&name).non_raising(), pattern);
        let found = list.value_or("[]");
        format!("any({} for {name} in {found})", all_of(&conditions))
    }

    /// The Python list of the items in `patterns`. `None` unless there is at least one pattern, and all are `$item`
    /// patterns.
    fn list_of_items(&self, patterns: &[Value]) -> Option<String> {
        if patterns.is_empty() {
            return None;
        }
        let mut items = Vec::new();
        for pattern in patterns {
            items.push(pattern.get("$item")?.clone());
        }
        Some(self.list(&items))
    }
}

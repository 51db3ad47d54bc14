//! The patterns and expectations of a case as Python conditions, all of which have to hold.

use lookback_cases::case::{Crc, Expectation, OneOrMany};
use serde_json::{Value, json};

use super::values::{Names, joined};
use crate::json::{Json, operator, segments};

/// An expression for a part of a response.
#[derive(Clone)]
pub struct Subject {
    /// It is `None` if the part is absent.
    value: String,
    /// The same, for reading a field of it.
    container: String,
    /// The condition that it is there, if it is a field.
    presence: Option<String>,
    /// Whether the condition may rightly be false, so that it must not raise an exception.
    is_lenient: bool,
    depth: usize,
}

impl Subject {
    pub fn named(name: &str) -> Self {
        Self {
            value: name.to_owned(),
            container: name.to_owned(),
            presence: None,
            is_lenient: false,
            depth: 0,
        }
    }

    pub fn lenient(&self) -> Self {
        let container = if self.value == self.container {
            self.value.clone()
        } else {
            self.or("{}")
        };
        Self {
            is_lenient: true,
            container,
            ..self.clone()
        }
    }

    /// The value, with a default for an absent one.
    fn or(&self, default: &str) -> String {
        match self
            .value
            .strip_suffix(')')
            .filter(|_| self.value != self.container)
        {
            Some(call) => format!("{call}, {default})"),
            None => self.value.clone(),
        }
    }

    fn field(&self, name: &str) -> Self {
        let field = Self {
            value: format!("{}.get({name})", self.container),
            container: format!("{}[{name}]", self.container),
            presence: Some(format!("{name} in {}", self.container)),
            ..self.clone()
        };
        if self.is_lenient {
            field.lenient()
        } else {
            field
        }
    }

    fn element(&self, name: &str) -> Self {
        Self {
            is_lenient: self.is_lenient,
            depth: self.depth + 1,
            ..Self::named(name)
        }
    }
}

pub fn all(conditions: &[String]) -> String {
    if conditions.is_empty() {
        "True".to_owned()
    } else {
        conditions.join(" and ")
    }
}

fn any(alternatives: impl Iterator<Item = Vec<String>>) -> String {
    let alternatives = alternatives.map(|it| {
        if it.len() > 1 {
            format!("({})", all(&it))
        } else {
            all(&it)
        }
    });
    format!("({})", Vec::from_iter(alternatives).join(" or "))
}

pub fn negation(conditions: &[String]) -> String {
    let [only] = conditions else {
        return format!("not ({})", all(conditions));
    };
    let outside = super::layout::code_of(only)
        .into_iter()
        .filter(|it| it.2 == 0)
        .map(|it| only.split_at(it.0));
    let opposites = [
        (" == ", " != "),
        (" != ", " == "),
        (" is not ", " is "),
        (" is ", " is not "),
        (" not in ", " in "),
        (" in ", " not in "),
    ];
    let mut flipped = outside.filter_map(|(left, rest)| {
        opposites
            .iter()
            .find_map(|(old, new)| Some(format!("{left}{new}{}", rest.strip_prefix(old)?)))
    });
    only.strip_prefix("not ")
        .map(str::to_owned)
        .or_else(|| flipped.next())
        .unwrap_or_else(|| format!("not {only}"))
}

fn texts(texts: &OneOrMany) -> Vec<Value> {
    texts.texts().map(Value::from).collect()
}

impl Names {
    pub fn matches(&self, subject: &Subject, pattern: &Value) -> Vec<String> {
        let value = &subject.value;
        match pattern {
            _ if let Some((name, argument)) = operator(pattern) => {
                self.operator(subject, name, argument)
            }
            Value::Object(fields) if fields.is_empty() => {
                vec![format!("isinstance({value}, dict)")]
            }
            Value::Object(fields)
                if !pattern.at("B").is_string() && !pattern.at("BS").is_array() =>
            {
                fields
                    .iter()
                    .flat_map(|(name, it)| self.matches(&subject.field(&self.text(name)), it))
                    .collect()
            }
            Value::Array(list) if let Some(items) = self.items(list) => {
                vec![format!("by_value({value}) == by_value({items})")]
            }
            Value::Array(list) if list.iter().any(|it| it.is_object() || it.is_array()) => {
                let elements = list.iter().enumerate().flat_map(|(index, it)| {
                    self.matches(
                        &subject.element(&format!("{}[{index}]", subject.container)),
                        it,
                    )
                });
                [format!("len({}) == {}", subject.or("[]"), list.len())]
                    .into_iter()
                    .chain(elements)
                    .collect()
            }
            Value::Null => self.is_null(subject),
            Value::Bool(_) => vec![format!("{value} is {}", self.value(pattern))],
            _ => vec![format!("{value} == {}", self.value(pattern))],
        }
    }

    /// An absent field is not null, but boto3 shows no difference.
    fn is_null(&self, subject: &Subject) -> Vec<String> {
        let presence = subject.presence.clone().filter(|_| self.is_wire);
        let is_none = format!("{} is None", subject.value);
        presence.into_iter().chain([is_none]).collect()
    }

    /// The list of items that patterns stand for, if each is a whole item.
    fn items(&self, patterns: &[Value]) -> Option<String> {
        let items = patterns
            .iter()
            .map(|it| it.get("$item").cloned())
            .collect::<Option<Vec<_>>>()?;
        (!items.is_empty()).then(|| self.list(&items))
    }

    fn has_element(&self, subject: &Subject, pattern: &Value) -> String {
        if pattern.has("$any") || pattern.is("$type", "object") {
            return format!("{} != []", subject.or("[]"));
        }
        let name = format!("it{}", "_".repeat(subject.depth));
        format!(
            "any({} for {name} in {})",
            all(&self.matches(&subject.element(&name).lenient(), pattern)),
            subject.or("[]")
        )
    }

    fn search(&self, text: &str, pattern: &Value) -> String {
        format!("re.search({}, {text})", self.value(pattern))
    }

    pub fn is_one_of(&self, value: &str, allowed: &[Value]) -> String {
        match allowed {
            [only] => format!("{value} == {}", self.value(only)),
            _ => format!(
                "{value} in ({})",
                joined(allowed.iter().map(|it| self.value(it)))
            ),
        }
    }

    fn operator(&self, subject: &Subject, name: &str, argument: &Value) -> Vec<String> {
        let (value, list) = (&subject.value, argument.list(""));
        let (present, number) = (format!("{value} is not None"), &subject.container);
        let has_each = || list.iter().map(|it| self.has_element(subject, it));
        let compared = |condition| {
            subject
                .is_lenient
                .then(|| present.clone())
                .into_iter()
                .chain([condition])
                .collect()
        };
        let condition = match name {
            "$contains" if argument.is_string() => format!(
                "all(it in {} for it in {})",
                subject.or("[]"),
                self.value(argument)
            ),
            "$unordered" if argument.is_string() => format!(
                "unordered({}) == unordered({})",
                subject.or("[]"),
                self.value(argument)
            ),
            "$one_of" if argument.is_string() => format!("{value} in {}", self.value(argument)),
            // boto3 leaves out a field that is null.
            "$any"
                if !self.is_wire
                    && let Some(presence) = &subject.presence =>
            {
                presence.clone()
            }
            "$all" => {
                return list
                    .iter()
                    .flat_map(|it| self.matches(subject, it))
                    .collect();
            }
            "$contains" => return has_each().collect(),
            "$unordered" if let Some(items) = self.items(list) => {
                format!("unordered({}) == unordered({items})", subject.or("[]"))
            }
            "$unordered" if list.is_empty() => format!("{value} == []"),
            "$unordered" => {
                return [format!("len({}) == {}", subject.or("[]"), list.len())]
                    .into_iter()
                    .chain(has_each())
                    .collect();
            }
            "$exactly" if *argument == json!({}) => format!("{value} == {{}}"),
            "$exactly" => {
                let names = Value::from_iter(argument.fields("").map(|it| it.0.as_str()));
                return [
                    self.operator(subject, "$members", &names),
                    self.matches(subject, argument),
                ]
                .concat();
            }
            "$members" => format!(
                "sorted({}) == sorted({})",
                subject.or("[]"),
                self.value(argument)
            ),
            "$at_least" => return compared(format!("{number} >= {}", self.value(argument))),
            "$at_most" => return compared(format!("{number} <= {}", self.value(argument))),
            "$near" => format!(
                "{value} == pytest.approx({}, abs={})",
                self.value(argument.at("/0")),
                self.value(argument.at("/1"))
            ),
            "$type" => match argument.as_str() {
                Some("null") => return self.is_null(subject),
                Some("string") => format!("isinstance({value}, str)"),
                Some("boolean") => format!("isinstance({value}, bool)"),
                Some("object") => format!("isinstance({value}, dict)"),
                Some("array") => format!("isinstance({value}, list)"),
                Some("integer") => {
                    return vec![
                        format!("isinstance({value}, (int, float))"),
                        format!("{number} % 1 == 0"),
                    ];
                }
                _ => format!("isinstance({value}, (int, float))"),
            },
            "$regex" => self.search(&subject.or("\"\""), argument),
            "$one_of" if list.iter().all(|it| it.is_string() || it.is_number()) => {
                self.is_one_of(value, list)
            }
            "$one_of" => any(list.iter().map(|it| self.matches(&subject.lenient(), it))),
            "$not" => negation(&self.matches(&subject.lenient(), argument)),
            "$lacks" => negation(&[self.has_element(subject, argument)]),
            "$length" => return compared(format!("len({number}) == {}", self.value(argument))),
            "$item" => format!("by_value({value}) == by_value({})", self.value(argument)),
            _ => present.clone(),
        };
        vec![condition]
    }

    /// The conditions on the body of a response.
    pub fn of_body(&self, body: &Subject, expectation: &Expectation) -> Vec<String> {
        let patterns = expectation.body.iter();
        let mut conditions = Vec::from_iter(patterns.flat_map(|it| self.matches(body, it)));
        for pointer in &expectation.absent {
            let mut path = segments(pointer);
            let Some(last) = path.pop() else { continue };
            let parent =
                path.iter()
                    .fold(body.lenient(), |parent, name| match name.parse::<usize>() {
                        Ok(index) => parent.element(&format!("{}[{index}]", parent.container)),
                        Err(_) => parent.field(&self.text(name)),
                    });
            conditions.push(match last.parse::<usize>() {
                Ok(index) => format!("len({}) <= {index}", parent.container),
                Err(_) => format!("{} not in {}", self.text(&last), parent.container),
            });
        }
        let variants = &expectation.any_of;
        if !variants.is_empty() && body.value != "reply.body" {
            conditions.push(any(variants
                .iter()
                .map(|it| self.of_body(&body.lenient(), it))));
        }
        conditions
    }

    /// The conditions on the type and the message of an error.
    pub fn of_error(&self, [code, message]: [&str; 2], expectation: &Expectation) -> Vec<String> {
        let code = (expectation.error.as_ref()).map(|it| self.is_one_of(code, &texts(it)));
        let message = match &*Vec::from_iter(expectation.message.iter().flat_map(texts)) {
            [] => None,
            [only] => Some(self.search(message, only)),
            several => Some(any(several.iter().map(|it| vec![self.search(message, it)]))),
        };
        code.into_iter().chain(message).collect()
    }

    /// The conditions on the `reply` of the helper `send`. `has_status` says that an outer expectation has settled the status.
    pub fn of_reply(
        &self,
        expectation: &Expectation,
        is_lenient: bool,
        has_status: bool,
    ) -> Vec<String> {
        let variants = &expectation.any_of;
        let default = match expectation.error {
            Some(_) => Some(json!(400)),
            None => variants.is_empty().then(|| json!(200)),
        };
        let status = expectation.status.as_ref().map(|it| json!(it));
        let status = status.or(default.filter(|_| !has_status));
        let subject = |name| Subject {
            is_lenient,
            ..Subject::named(name)
        };
        let mut conditions = Vec::from_iter(
            status
                .iter()
                .map(|it| format!("reply.status == {}", self.value(it))),
        );
        conditions.extend(self.of_error(["reply.error", "reply.message"], expectation));
        conditions.extend(self.of_body(&subject("reply.body"), expectation));
        if !expectation.headers.is_empty() {
            conditions.extend(self.matches(&subject("reply.headers"), &json!(expectation.headers)));
        }
        let content = |is_empty| format!("{}reply.content", if is_empty { "not " } else { "" });
        conditions.extend(expectation.empty.map(content));
        let allowed = match expectation.crc {
            Some(Crc::Named(_)) => Some("[reply.crc32]"),
            Some(Crc::IfPresent(true)) => Some("[reply.crc32, None]"),
            Some(Crc::IfPresent(false)) | None => None,
        };
        conditions.extend(allowed.map(|it| format!("reply.headers.get(\"x-amz-crc32\") in {it}")));
        if !variants.is_empty() {
            conditions.push(any(variants
                .iter()
                .map(|it| self.of_reply(it, true, has_status || status.is_some()))));
        }
        conditions
    }
}

//! The values of a case as Python expressions. Text only ever becomes a string literal.

use std::collections::{BTreeMap, BTreeSet};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use lookback_cases::bind::text::{Piece, pieces};
use serde_json::Value;

use super::layout::escaped;
use super::{helpers, loops, snake_case};
use crate::json::{Json, any_string, only_field, operator, repetition};

/// Python's own words, and those that the body of a test uses.
const RESERVED: &str = "abs all and any as assert async attempt await bool break class continue def del dict elif else except expected export \
    finally float for found from global i if import in int is isinstance it l lambda len list nonlocal not o or pass raise range reply \
    response return run sorted str time_s try while with yield";
/// A longer string is written in parts.
const PART_CHARS_MAX: usize = 72;

/// The Python names of a test.
#[derive(Default)]
pub struct Names {
    /// By the name of a variable, or the template of a table's name.
    names: BTreeMap<String, String>,
    /// The variables that may be null.
    pub optional: BTreeSet<String>,
    /// Whether binary values stay base64, as on the wire. boto3 takes and returns bytes.
    pub is_wire: bool,
}

pub fn quoted(text: &str) -> String {
    format!("\"{}\"", escaped(text))
}

pub fn joined(parts: impl IntoIterator<Item = String>) -> String {
    Vec::from_iter(parts).join(", ")
}

impl Names {
    /// The name for a variable or a table, which is made from `wish` if it has none.
    pub fn define(&mut self, key: &str, wish: &str) -> String {
        let mut name = snake_case(wish);
        if !name.starts_with(|it: char| it.is_ascii_alphabetic()) {
            name.insert_str(0, "value_");
        }
        while RESERVED.split(' ').any(|it| it == name)
            || helpers::is_defined(&name)
            || self.names.values().any(|it| *it == name)
        {
            name.push('_');
        }
        self.names.entry(key.to_owned()).or_insert(name).clone()
    }

    /// Makes `${now}` stand for this expression.
    pub fn set_now(&mut self, expression: &str) {
        self.names.insert("now".to_owned(), expression.to_owned());
    }

    fn variable(&self, name: &str) -> String {
        match name {
            _ if let Some(name) = self.names.get(name) => name,
            "case" => "prefix",
            "now" => "now()",
            "account" => "own_account(ddb, prefix)",
            "region" => "ddb.meta.region_name",
            "partition" => "ddb.meta.partition",
            "other_account" => "\"444455556666\"",
            "other_region" => "other_region(ddb)",
            _ => "None",
        }
        .to_owned()
    }

    pub fn text(&self, text: &str) -> String {
        match (
            self.names.get(text).filter(|_| text.contains("${")),
            &pieces(text)[..],
        ) {
            (Some(table), _) => table.clone(),
            (_, [Piece::Name(name)]) if !name.contains(':') => self.variable(name),
            _ => self.interpolated(text),
        }
    }

    /// A string, whatever the types of its variables are.
    pub fn interpolated(&self, text: &str) -> String {
        let mut terms = Terms::default();
        for piece in pieces(text) {
            match piece {
                Piece::Text(text) => terms.push_text(text),
                Piece::Name(name) => {
                    match (repetition(name), loops::counter(name), self.variable(name)) {
                        (Some((unit, 1)), ..) => terms.push_text(unit),
                        (Some((unit, count)), ..) => {
                            terms.push_term(format!("{} * {count}", quoted(unit)))
                        }
                        (_, Some([start, step, width]), _) => {
                            let parts = [
                                (start != 0, format!("{start} + ")),
                                (step != 1, format!("{step} * ")),
                                (true, "i".to_owned()),
                                (width > 1, format!(":0{width}")),
                            ];
                            terms.push_field(&String::from_iter(
                                parts.into_iter().filter(|it| it.0).map(|it| it.1),
                            ));
                        }
                        (.., constant) if constant.starts_with('"') => {
                            terms.push_text(constant.trim_matches('"'))
                        }
                        (.., value) if self.optional.contains(name) || value.contains('(') => {
                            terms.push_term(format!("as_text({value})"))
                        }
                        (.., variable) => terms.push_field(&variable),
                    }
                }
            }
        }
        terms.sum()
    }

    fn bytes(&self, value: &Value) -> String {
        let text = value.as_str().unwrap_or_default();
        match (BASE64_STANDARD.decode(text), &pieces(text)[..]) {
            (Ok(bytes), _) if bytes.len() <= PART_CHARS_MAX / 4 => {
                format!("b\"{}\"", bytes.escape_ascii()).replace("\\'", "'")
            }
            (_, [Piece::Name(name)]) if !name.contains(':') => self.variable(name),
            _ => format!("base64.b64decode({})", self.value(value)),
        }
    }

    pub fn value(&self, value: &Value) -> String {
        match (value, only_field(value).filter(|_| !self.is_wire)) {
            (_, Some(("B", bytes @ Value::String(_)))) => {
                format!("{{\"B\": {}}}", self.bytes(bytes))
            }
            (_, Some(("BS", Value::Array(set)))) => format!(
                "{{\"BS\": [{}]}}",
                joined(set.iter().map(|it| self.bytes(it)))
            ),
            (Value::Null, _) => "None".to_owned(),
            (Value::Bool(flag), _) => if *flag { "True" } else { "False" }.to_owned(),
            (Value::Number(number), _) => number.to_string(),
            (Value::String(text), _) => self.text(text),
            (Value::Array(list), _) => self.list(list),
            (Value::Object(fields), _) => format!(
                "{{{}}}",
                joined(fields.iter().map(|(name, it)| format!(
                    "{}: {}",
                    self.text(name),
                    self.value(it)
                )))
            ),
        }
    }

    pub fn list(&self, mut list: &[Value]) -> String {
        let is_in_loop = list
            .iter()
            .any(|it| any_string(it, |it| it.contains("${count:")));
        let (mut parts, length) = (Vec::new(), list.len());
        while let Some(first) = list.first() {
            let (template, count) = loops::leading_loop(list, 1)
                .filter(|_| !is_in_loop)
                .unwrap_or((Vec::new(), 1));
            match template
                .first()
                .map(|it| format!("{} for i in range({count})", self.value(it)))
            {
                Some(comprehension) if count == length => parts.push(comprehension),
                Some(comprehension) => parts.push(format!("*({comprehension})")),
                None => parts.push(self.value(first)),
            }
            list = list.split_at(count).1;
        }
        format!("[{}]", joined(parts))
    }

    /// A value of a `let`, which may call functions.
    pub fn computed(&self, value: &Value) -> String {
        let Some((function, arguments)) = operator(value) else {
            return match value {
                Value::Array(list) => {
                    format!("[{}]", joined(list.iter().map(|it| self.computed(it))))
                }
                Value::Object(fields) if !value.has("B") && !value.has("BS") => {
                    format!(
                        "{{{}}}",
                        joined(fields.iter().map(|(name, it)| format!(
                            "{}: {}",
                            self.text(name),
                            self.computed(it)
                        )))
                    )
                }
                _ => self.value(value),
            };
        };
        let [first, second, third] = ["/0", "/1", "/2"].map(|it| self.computed(arguments.at(it)));
        match function {
            "$add" if second == "0" => first,
            "$add" if let Some(amount) = second.strip_prefix('-') => format!("{first} - {amount}"),
            "$add" => format!("{first} + {second}"),
            "$number" => format!("float({first})"),
            "$replace" => format!("{first}.replace({second}, {third})"),
            // The whole seconds of a time.
            "$first"
                if second == "\".\""
                    && let Some([Piece::Name(time), Piece::Text(".")]) =
                        arguments.text("/0").map(pieces).as_deref() =>
            {
                format!("str(int({}))", self.variable(time))
            }
            "$first" => format!("{first}.partition({second})[0]"),
            "$last" => format!("{first}.rpartition({second})[2]"),
            "$apply" => format!("applied({first}, {second})"),
            _ => format!("composed({first}, {second})"),
        }
    }
}

/// A sum of strings under construction.
#[derive(Default)]
struct Terms {
    done: Vec<String>,
    /// The current string as a plain literal, and as an f-string.
    plain: String,
    formatted: String,
    has_field: bool,
}

impl Terms {
    fn end_string(&mut self) {
        let (plain, formatted) = (
            std::mem::take(&mut self.plain),
            std::mem::take(&mut self.formatted),
        );
        match std::mem::take(&mut self.has_field) {
            true => self.done.push(format!("f\"{formatted}\"")),
            false => self
                .done
                .extend((!plain.is_empty()).then(|| format!("\"{plain}\""))),
        }
    }

    fn push_text(&mut self, text: &str) {
        for letter in text.chars() {
            if self.formatted.len() >= PART_CHARS_MAX {
                self.end_string();
            }
            let letter = escaped(&letter.to_string());
            self.plain += &letter;
            self.formatted += &letter.repeat(if letter == "{" || letter == "}" { 2 } else { 1 });
        }
    }

    fn push_field(&mut self, expression: &str) {
        self.formatted += &format!("{{{expression}}}");
        self.has_field = true;
    }

    fn push_term(&mut self, term: String) {
        self.end_string();
        self.done.push(term);
    }

    fn sum(mut self) -> String {
        /// Python's parser runs out of stack in a much longer sum.
        const TERMS_MAX: usize = 50;
        self.end_string();
        while self.done.len() > TERMS_MAX {
            self.done = Vec::from_iter(self.done.chunks(TERMS_MAX).map(|it| {
                Self {
                    done: it.to_vec(),
                    ..Self::default()
                }
                .sum()
            }));
        }
        match &self.done[..] {
            [] => quoted(""),
            [only] => only.clone(),
            terms => format!("({})", terms.join(" + ")),
        }
    }
}

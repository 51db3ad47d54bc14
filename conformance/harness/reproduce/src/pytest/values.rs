//! Translates the values of a case into Python expressions, for the `TestWriter` that generates a pytest file. Text
//! from a case only ever becomes a string literal, never code.
//!
//! For example, `{"TableName": "${case}-t", "Limit": "${n}"}` becomes `{"TableName": f"{prefix}-t", "Limit": n}`.

mod strings;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use lookback_case_format::bind::text::{Piece, pieces};
use lookback_sequence::json::{Json, only_field, operator, repetition};
use serde_json::{Map, Value};

use super::layout::escaped;
use super::loops::{self, Counter};
use super::names::PythonNames;
use strings::{PART_CHARS_MAX, StringSum};

/// The most bytes that are written as a literal. Each may take four characters, as in `\xff`.
const LITERAL_BYTES_MAX: usize = PART_CHARS_MAX / 4;

/// How the code that takes or returns a value represents it.
#[derive(Clone, Copy, PartialEq)]
pub enum PythonEncoding {
    /// Binary values are bytes, and a field that is null is left out.
    Boto3,
    /// The JSON of the protocol, in which binary values are base64.
    Wire,
}

/// Writes values as Python.
#[derive(Clone, Copy)]
pub struct Python<'n> {
    /// The Python names that the test has given to the variables and tables of the case.
    pub names: &'n PythonNames,
    pub encoding: PythonEncoding,
    /// The expression for `${now}`.
    pub now: &'n str,
}

/// A Python string literal. Variables in the text are not replaced.
pub fn quoted(text: &str) -> String {
    format!("\"{}\"", escaped(text))
}

/// The parts, separated by commas.
pub fn joined(parts: impl IntoIterator<Item = String>) -> String {
    Vec::from_iter(parts).join(", ")
}

/// The variable's name, if the text consists of exactly one plain `${name}`.
fn only_variable(text: &str) -> Option<&str> {
    match pieces(text)[..] {
        [Piece::Name(name)] if !name.contains(':') => Some(name),
        _ => None,
    }
}

impl Python<'_> {
    /// The expression for a variable of a case: the one that the test has defined, or else one of the runner's built-in
    /// ones. A variable that is neither becomes Python's `None`. In the test, `ddb` is the DynamoDB client, and
    /// `prefix` starts the names of resources.
    fn variable(&self, name: &str) -> String {
        let built_in = match name {
            "case" => "prefix",
            "now" => self.now,
            "account" => "own_account(ddb, prefix)",
            "region" => "ddb.meta.region_name",
            "partition" => "ddb.meta.partition",
            "other_account" => "\"444455556666\"",
            "other_region" => "other_region(ddb)",
            _ => "None",
        };
        self.names.get(name).unwrap_or(built_in).to_owned()
    }

    /// The expression for a string of a case. If the string is exactly one variable, the expression keeps that
    /// variable's type.
    pub fn text(&self, text: &str) -> String {
        // The name of a table, such as `${case}-t`, may have a Python variable of its own.
        if text.contains("${")
            && let Some(table) = self.names.get(text)
        {
            return table.to_owned();
        }
        match only_variable(text) {
            Some(name) => self.variable(name),
            None => self.interpolated(text),
        }
    }

    /// The expression for a string of a case. It is always a string, whatever the types of its variables are.
    pub fn interpolated(&self, text: &str) -> String {
        let mut sum = StringSum::default();
        for piece in pieces(text) {
            match piece {
                Piece::Text(text) => sum.push_text(text),
                Piece::Name(name) => self.push_variable(&mut sum, name),
            }
        }
        sum.finish()
    }

    /// Appends the value of `${name}` to a string.
    fn push_variable(&self, sum: &mut StringSum, name: &str) {
        // `${repeat:ab:3}` stands for `ababab`.
        if let Some((unit, count)) = repetition(name) {
            match count {
                1 => sum.push_text(unit),
                _ => sum.push_term(format!("{} * {count}", quoted(unit))),
            }
            return;
        }
        // A counter is a number that changes with each round of a loop. It becomes an expression in the loop's `i`.
        if let Some(counter) = Counter::parse(name) {
            sum.push_field(&counter.python());
            return;
        }
        // Besides a plain name, `variable` may return a literal or a call, which are recognised by their text. A plain
        // name becomes a field of an f-string. `as_text`, a helper of the test, keeps a string as it is and writes any
        // other value as JSON.
        let expression = self.variable(name);
        let is_string_literal = expression.starts_with('"');
        let is_function_call = expression.contains('(');
        let may_be_none = self.names.optional.contains(name);
        if is_string_literal {
            sum.push_text(expression.trim_matches('"'));
        } else if may_be_none || is_function_call {
            sum.push_term(format!("as_text({expression})"));
        } else {
            sum.push_field(&expression);
        }
    }

    /// The expression for the bytes that a base64 string encodes. Only short values are written as a bytes literal.
    fn bytes(&self, base64: &Value) -> String {
        let text = base64.as_str().unwrap_or_default();
        if let Ok(bytes) = BASE64_STANDARD.decode(text)
            && bytes.len() <= LITERAL_BYTES_MAX
        {
            // Rust escapes a single quote, which is needless between double quotes.
            return format!("b\"{}\"", bytes.escape_ascii()).replace("\\'", "'");
        }
        match only_variable(text) {
            Some(name) => self.variable(name),
            None => format!("base64.b64decode({})", self.value(base64)),
        }
    }

    /// An attribute value of the type B or BS, as boto3 takes it. `None` for any other value.
    fn binary(&self, value: &Value) -> Option<String> {
        match only_field(value)? {
            ("B", base64 @ Value::String(_)) => Some(format!("{{\"B\": {}}}", self.bytes(base64))),
            ("BS", Value::Array(set)) => {
                let elements = joined(set.iter().map(|base64| self.bytes(base64)));
                Some(format!("{{\"BS\": [{elements}]}}"))
            }
            _ => None,
        }
    }

    /// The expression for any JSON value of a case.
    pub fn value(&self, value: &Value) -> String {
        if self.encoding == PythonEncoding::Boto3
            && let Some(binary) = self.binary(value)
        {
            return binary;
        }
        match value {
            Value::Null => "None".to_owned(),
            Value::Bool(true) => "True".to_owned(),
            Value::Bool(false) => "False".to_owned(),
            Value::Number(number) => number.to_string(),
            Value::String(text) => self.text(text),
            Value::Array(list) => self.list(list),
            Value::Object(fields) => self.dict(fields, Self::value),
        }
    }

    fn dict(&self, fields: &Map<String, Value>, write: fn(&Self, &Value) -> String) -> String {
        let entry = |(name, value): (&String, &Value)| format!("{}: {}", self.text(name), write(self, value));
        format!("{{{}}}", joined(fields.iter().map(entry)))
    }

    /// A list, in which elements that count up become a comprehension. For example, `k0` to `k9` become one expression
    /// that ends in `for i in range(10)`.
    pub fn list(&self, list: &[Value]) -> String {
        // A list that has a counter is within a loop. The name `i` is taken there, so there can be no comprehension.
        let is_in_loop = list.iter().any(loops::has_counter);
        let mut parts = Vec::new();
        let mut rest = list;
        while let [first, after_first @ ..] = rest {
            if !is_in_loop
                && let Some(run) = loops::leading_loop(rest, loops::SINGLE)
                && let [element] = &run.round[..]
            {
                let comprehension = format!("{} for i in range({})", self.value(element), run.count);
                if run.count == list.len() {
                    return format!("[{comprehension}]");
                }
                parts.push(format!("*({comprehension})"));
                (_, rest) = rest.split_at(run.count);
            } else {
                parts.push(self.value(first));
                rest = after_first;
            }
        }
        format!("[{}]", joined(parts))
    }

    /// The expression for a value of a `let` step. Unlike other values, it may call functions such as `$add`, at any
    /// depth.
    pub fn computed(&self, value: &Value) -> String {
        if let Some((function, arguments)) = operator(value) {
            return self.function_call(function, arguments);
        }
        match value {
            Value::Array(list) => format!("[{}]", joined(list.iter().map(|it| self.computed(it)))),
            // A binary attribute value is left to `value`, which converts it to bytes for boto3.
            Value::Object(fields) if !value.has("B") && !value.has("BS") => self.dict(fields, Self::computed),
            _ => self.value(value),
        }
    }

    /// The expression for a function of a `let`, such as `{"$add": ["${now}", 5]}`. `LetStep` in `lookback_case_format`
    /// defines each function.
    fn function_call(&self, function: &str, arguments: &Value) -> String {
        // These are Python expressions already. Some arms look at their text, but only to write `a - 5` for `a + -5`
        // and the like.
        let [first, second, third] = ["/0", "/1", "/2"].map(|it| self.computed(arguments.at(it)));
        match function {
            "$add" if second == "0" => first,
            "$add" if let Some(amount) = second.strip_prefix('-') => format!("{first} - {amount}"),
            "$add" => format!("{first} + {second}"),
            // A text with variables is a concatenation, which has its parentheses already.
            "$number" if arguments.at("/0").is_string() && first.starts_with('(') => {
                format!("float{first}")
            }
            "$number" => format!("float({first})"),
            "$replace" => format!("{first}.replace({second}, {third})"),
            // Cutting a time at its dot is clearer as a conversion to an integer.
            "$first" if let Some(time) = truncated_time(arguments) => {
                format!("str(int({}))", self.variable(time))
            }
            "$first" => format!("{first}.partition({second})[0]"),
            "$last" => format!("{first}.rpartition({second})[2]"),
            "$apply" => format!("applied({first}, {second})"),
            // The only other function is `$compose`. Like `applied`, `composed` is a helper of the test.
            _ => format!("composed({first}, {second})"),
        }
    }
}

/// Recognises the arguments `["${time}.", "."]` of `$first`, which truncate a time to whole seconds. Returns the
/// variable's name.
fn truncated_time(arguments: &Value) -> Option<&str> {
    match pieces(arguments.text("/0")?)[..] {
        [Piece::Name(time), Piece::Text(".")] if arguments.is("/1", ".") => Some(time),
        _ => None,
    }
}

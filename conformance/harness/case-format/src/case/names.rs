//! Checks that every `${name}` in a case is bound before it is used.

use std::borrow::Borrow;
use std::collections::BTreeSet;
use std::fmt::{self, Arguments};

use lookback_findings::json::{Json, repetition};
use serde_json::Value;

use super::walk::Problem;
use crate::bind::text::{Piece, pieces};

/// The variables that every case can use without binding them.
pub const ALWAYS: [&str; 7] = ["case", "account", "region", "partition", "other_account", "other_region", "now"];

/// Each table that is created before the first step also defines these variables, as in `${music.arn}`.
pub const TABLE_MEMBERS: [&str; 3] = ["arn", "id", "created"];

/// The JSON fields of a step in which `${name}` is not substituted. `do`, the body of a loop, is visited separately.
const LITERAL_FIELDS: [&str; 10] =
    ["as_input", "becomes", "bind", "collect", "cursor", "do", "else_unspecified", "not_promised", "note", "why"];

/// Finds every use of a name that is not yet bound, in the file of a case.
pub(super) fn unbound(file: &Value) -> Vec<Problem> {
    unbound_with_steps(file, file.list("steps"))
}

/// Like [`unbound`], with the steps apart from the rest of the file, so that the caller can write them one at a time.
pub(super) fn unbound_with_steps(file: &Value, steps: impl IntoIterator<Item: Borrow<Value>>) -> Vec<Problem> {
    let mut checker = BindingChecker { bound: ALWAYS.map(str::to_owned).into(), problems: Vec::new() };
    for (table, spec) in file.fields("tables") {
        for field in ["with", "items"] {
            checker.visit_value(format_args!("/tables/{table}/{field}"), spec.at(field));
        }
    }
    for (table, _) in file.fields("tables") {
        let fields = TABLE_MEMBERS.map(|field| format!("{table}.{field}"));
        checker.bound.extend(fields);
    }
    checker.declare(file.at("tables"));
    let buckets = file.list("buckets").iter().filter_map(Value::as_str);
    checker.bound.extend(buckets.map(str::to_owned));
    checker.visit_steps("/steps", steps);
    checker.problems
}

/// Visits a case in execution order, and reports each variable that is used before it is bound.
struct BindingChecker {
    bound: BTreeSet<String>,
    problems: Vec<Problem>,
}

impl BindingChecker {
    fn visit_steps(&mut self, pointer: &str, steps: impl IntoIterator<Item: Borrow<Value>>) {
        for (index, step) in steps.into_iter().enumerate() {
            let step: &Value = step.borrow();
            let step_pointer = format!("{pointer}/{index}");
            // Declared first, because the values of one `let` step may refer to each other.
            self.declare(step.at("let"));
            for (field, value) in step.fields("") {
                if !LITERAL_FIELDS.contains(&field.as_str()) {
                    self.visit_value(format_args!("{step_pointer}/{field}"), value);
                }
            }
            self.declare(step.at("bind"));
            self.declare(step.at("each"));
            self.visit_steps(&format!("{step_pointer}/do"), step.list("do"));
        }
    }

    fn declare(&mut self, names: &Value) {
        self.bound.extend(names.fields("").map(|(name, _)| name.clone()));
    }

    /// The pointer is formatted only for a problem, because every start of the program visits every value of the
    /// corpus.
    fn visit_value(&mut self, pointer: Arguments, value: &Value) {
        match value {
            Value::String(text) => self.visit_text(pointer, text),
            Value::Array(values) => {
                for (index, value) in values.iter().enumerate() {
                    self.visit_value(format_args!("{pointer}/{index}"), value);
                }
            }
            Value::Object(fields) => {
                for (name, value) in fields {
                    self.visit_text(pointer, name);
                    let name = fmt::from_fn(|f| f.write_str(&lookback_files::json::segment(name)));
                    self.visit_value(format_args!("{pointer}/{name}"), value);
                }
            }
            _ => {}
        }
    }

    fn visit_text(&mut self, pointer: Arguments, text: &str) {
        if !text.contains('$') {
            return;
        }
        for piece in pieces(text) {
            let Piece::Name(name) = piece else { continue };
            let is_computed = name.starts_with("base64:") || name.starts_with("unique:");
            if is_computed || repetition(name).is_some() || self.bound.contains(name) {
                continue;
            }
            let bound: Vec<&str> = self.bound.iter().map(String::as_str).collect();
            self.problems.push(Problem::new(
                pointer.to_string(),
                format!("nothing binds ${{{name}}} before this step"),
                format!("bind it in an earlier step, or use one of: {}", bound.join(", ")),
            ));
        }
    }
}

//! Checks that every `${name}` in a case is bound before it is used.

use std::collections::BTreeSet;
use std::fmt::{self, Arguments};

use serde_json::Value;

use super::Case;
use super::walk::Problem;
use crate::bind::text::{Piece, pieces};

/// The variables that every case can use without binding them.
pub const ALWAYS: [&str; 7] = [
    "case",
    "account",
    "region",
    "partition",
    "other_account",
    "other_region",
    "now",
];

/// Each table that is created before the first step also defines these variables, as in `${music.arn}`.
pub const TABLE_MEMBERS: [&str; 3] = ["arn", "id", "created"];

/// The JSON fields of a step in which `${name}` is not substituted. `do`, the body of a loop, is visited separately.
const LITERAL_FIELDS: [&str; 10] = [
    "as_input",
    "becomes",
    "bind",
    "collect",
    "cursor",
    "do",
    "else_unspecified",
    "not_promised",
    "note",
    "why",
];

/// Finds every use of a name that is not yet bound.
pub fn unbound(case: &Case) -> Vec<Problem> {
    let mut checker = BindingChecker {
        bound: ALWAYS.map(str::to_owned).into(),
        problems: Vec::new(),
    };
    let tables = case.source.get("tables").and_then(Value::as_object);
    for (table, spec) in tables.into_iter().flatten() {
        for field in ["with", "items"] {
            let value = spec.get(field).unwrap_or(&Value::Null);
            checker.visit_value(format_args!("/tables/{table}/{field}"), value);
        }
    }
    for table in case.tables.keys() {
        let fields = TABLE_MEMBERS.map(|field| format!("{table}.{field}"));
        checker
            .bound
            .extend(fields.into_iter().chain([table.clone()]));
    }
    checker.bound.extend(case.buckets.iter().cloned());
    checker.visit_steps("/steps", case.source.get("steps"));
    checker.problems
}

/// Visits a case in execution order, and reports each variable that is used before it is bound.
struct BindingChecker {
    bound: BTreeSet<String>,
    problems: Vec<Problem>,
}

impl BindingChecker {
    fn visit_steps(&mut self, pointer: &str, steps: Option<&Value>) {
        let steps = steps.and_then(Value::as_array).into_iter().flatten();
        for (index, step) in steps.enumerate() {
            let step_pointer = format!("{pointer}/{index}");
            // Declared first, because the values of one `let` step may refer to each other.
            self.declare(step.get("let"));
            for (field, value) in step.as_object().into_iter().flatten() {
                if !LITERAL_FIELDS.contains(&field.as_str()) {
                    self.visit_value(format_args!("{step_pointer}/{field}"), value);
                }
            }
            self.declare(step.get("bind"));
            self.declare(step.get("each"));
            self.visit_steps(&format!("{step_pointer}/do"), step.get("do"));
        }
    }

    fn declare(&mut self, names: Option<&Value>) {
        let names = names.and_then(Value::as_object).into_iter().flatten();
        self.bound.extend(names.map(|(name, _)| name.clone()));
    }

    /// The pointer is formatted only for a problem, because every start of the program visits every value of the corpus.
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
                    let name =
                        fmt::from_fn(|f| f.write_str(&name.replace('~', "~0").replace('/', "~1")));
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
            let computed = ["repeat:", "base64:", "unique:"]
                .iter()
                .any(|form| name.starts_with(form));
            if computed || self.bound.contains(name) {
                continue;
            }
            let bound: Vec<&str> = self.bound.iter().map(String::as_str).collect();
            self.problems.push(Problem::new(
                pointer.to_string(),
                format!("nothing binds ${{{name}}} before this step"),
                format!(
                    "bind it in an earlier step, or use one of: {}",
                    bound.join(", ")
                ),
            ));
        }
    }
}

//! Deserialises steps, and tracks the JSON pointer of each for error messages.

use std::borrow::Borrow;

use serde::de::DeserializeOwned;
use serde_json::Value;

use super::step::{EachStep, Step, VERBS};

/// A validation error in a case file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// The JSON pointer of the invalid value.
    pub pointer: String,
    /// What is wrong.
    pub message: String,
    /// How to fix it.
    pub help: String,
}

impl Problem {
    /// A problem at `pointer`.
    pub fn new(
        pointer: impl Into<String>,
        message: impl Into<String>,
        help: impl Into<String>,
    ) -> Self {
        Self {
            pointer: pointer.into(),
            message: message.into(),
            help: help.into(),
        }
    }
}

/// Deserialises the step at `pointer`.
pub fn step_at(pointer: &str, value: &Value) -> Result<Step, Problem> {
    let Value::Object(fields) = value else {
        return Err(Problem::new(pointer, "a step is an object", verb_help()));
    };
    let verbs: Vec<&str> = VERBS
        .into_iter()
        .filter(|verb| fields.contains_key(*verb))
        .collect();
    match verbs.as_slice() {
        ["call"] => Ok(Step::Call(Box::new(super::fault::call_at(pointer, value)?))),
        ["wait_s"] => Ok(Step::Wait(deserialize_at(pointer, value)?)),
        ["table"] => Ok(Step::Table(deserialize_at(pointer, value)?)),
        ["items"] => Ok(Step::Items(deserialize_at(pointer, value)?)),
        ["pages"] => Ok(Step::Pages(Box::new(deserialize_at(pointer, value)?))),
        ["put"] => Ok(Step::Put(deserialize_at(pointer, value)?)),
        ["objects"] => Ok(Step::Objects(deserialize_at(pointer, value)?)),
        ["object"] => Ok(Step::Object(deserialize_at(pointer, value)?)),
        ["export"] => Ok(Step::Export(Box::new(deserialize_at(pointer, value)?))),
        ["let"] => Ok(Step::Let(deserialize_at(pointer, value)?)),
        ["each"] => each_at(pointer, value.clone()).map(Step::Each),
        [] => Err(Problem::new(pointer, "this step has no verb", verb_help())),
        several => {
            let verb = several.last().copied().unwrap_or_default();
            Err(Problem::new(
                format!("{pointer}/{verb}"),
                format!(
                    "this step has {} verbs: {}",
                    several.len(),
                    several.join(", ")
                ),
                "split it into one step for each verb",
            ))
        }
    }
}

/// Deserialises an `each` step (a loop). Its body is parsed separately, so that errors point into the nested steps.
fn each_at(pointer: &str, mut value: Value) -> Result<EachStep, Problem> {
    let list = value.get_mut("do").and_then(Value::as_array_mut);
    let Some(body) = list.map(std::mem::take) else {
        let help = "add \"do\": [steps]";
        return Err(Problem::new(pointer, "`each` has no list of steps", help));
    };
    let mut each: EachStep = deserialize_at(pointer, value)?;
    each.steps = steps_at(&format!("{pointer}/do"), &body)?;
    Ok(each)
}

/// Deserialises the list of steps at `pointer`.
pub fn steps_at(pointer: &str, values: &[Value]) -> Result<Vec<Step>, Problem> {
    values
        .iter()
        .enumerate()
        .map(|(index, value)| step_at(&format!("{pointer}/{index}"), value))
        .collect()
}

/// Deserialises a value. An error is located at `pointer`, or at the unknown field that serde names.
pub fn deserialize_at<T: DeserializeOwned>(
    pointer: &str,
    value: impl Borrow<Value>,
) -> Result<T, Problem> {
    T::deserialize(value.borrow()).map_err(|error| {
        let text = error.to_string();
        // Serde gives no path to the unknown field. The pointer `a//b` means the first field `b` anywhere below `a`.
        let field = text
            .strip_prefix("unknown field `")
            .and_then(|rest| rest.split('`').next())
            .map(|name| format!("{pointer}//{name}"));
        Problem::new(
            field.unwrap_or_else(|| pointer.to_owned()),
            text,
            "see docs/cases.md for the fields and their types",
        )
    })
}

fn verb_help() -> String {
    format!("give it exactly one of: {}", VERBS.join(", "))
}

/// Rejects a file that has one of the fields that its `generator` provides.
pub(super) fn reject_generated_fields(
    generator: &str,
    generated: &[&str],
    file: &serde_json::Map<String, Value>,
) -> Result<(), Problem> {
    match generated.iter().find(|it| file.contains_key(**it)) {
        Some(field) => Err(Problem::new(
            format!("/{field}"),
            format!("a file with `{generator}` has no `{field}`"),
            "remove one of the two",
        )),
        None => Ok(()),
    }
}

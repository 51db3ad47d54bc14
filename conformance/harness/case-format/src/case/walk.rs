//! Deserialises steps, and tracks the JSON pointer of each for error messages.

use std::borrow::Borrow;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer};
use serde_json::Value;

use super::fault::{self, RESTART, RestartInput};
use super::generated::{WRITE, check_write};
use super::step::VERBS;
use crate::program::{Action, Call, Each, Restart, Round};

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
    pub fn new(pointer: impl Into<String>, message: impl Into<String>, help: impl Into<String>) -> Self {
        Self { pointer: pointer.into(), message: message.into(), help: help.into() }
    }
}

/// Deserialises the step at `pointer`.
pub fn step_at(pointer: &str, value: &Value) -> Result<Action, Problem> {
    let Value::Object(fields) = value else {
        return Err(Problem::new(pointer, "a step is an object", verb_help()));
    };
    let verbs: Vec<&str> = VERBS.into_iter().filter(|verb| fields.contains_key(*verb)).collect();
    match verbs.as_slice() {
        ["call"] => call_at(pointer, value),
        ["wait_s"] => deserialize_at(pointer, value).map(Action::Wait),
        ["table"] => deserialize_at(pointer, value).map(Action::Table),
        ["items"] => deserialize_at(pointer, value).map(Action::Items),
        ["pages"] => deserialize_at(pointer, value).map(Action::Pages),
        ["put"] => deserialize_at(pointer, value).map(Action::Put),
        ["objects"] => deserialize_at(pointer, value).map(Action::Objects),
        ["object"] => deserialize_at(pointer, value).map(Action::Object),
        ["export"] => deserialize_at(pointer, value).map(Action::Export),
        ["let"] => deserialize_at(pointer, value).map(Action::Let),
        ["each"] => each_at(pointer, value.clone()).map(Action::Each),
        [] => Err(Problem::new(pointer, "this step has no verb", verb_help())),
        several @ [.., last] => {
            let message = format!("this step has {} verbs: {}", several.len(), several.join(", "));
            let help = "split it into one step for each verb";
            Err(Problem::new(format!("{pointer}/{last}"), message, help))
        }
    }
}

/// Deserialises a `call` step. A malformed `$write` stays a call, which the validation rejects.
fn call_at(pointer: &str, value: &Value) -> Result<Action, Problem> {
    let (plain, fault) = fault::call_at(pointer, value)?;
    Ok(match (plain.call, fault) {
        (WRITE, None) if let Ok(input) = check_write(pointer, &plain) => {
            let bind = plain.bind.clone();
            Action::Round(Round { input, bind })
        }
        (RESTART, Some(fault)) => {
            let input: RestartInput = deserialize_at(pointer, &plain.input)?;
            Action::Restart(Restart { fault, input })
        }
        _ => Action::Call(Call { plain, fault, group: None }),
    })
}

/// Deserialises an `each` step (a loop). Its body is parsed separately, so that errors point into the nested steps.
fn each_at(pointer: &str, mut value: Value) -> Result<Each, Problem> {
    let list = value.get_mut("do").and_then(Value::as_array_mut);
    let Some(body) = list.map(std::mem::take) else {
        let help = "add \"do\": [steps]";
        return Err(Problem::new(pointer, "`each` has no list of steps", help));
    };
    let mut each: Each = deserialize_at(pointer, value)?;
    each.steps = steps_at(&format!("{pointer}/do"), &body)?;
    Ok(each)
}

/// Deserialises the list of steps at `pointer`.
pub fn steps_at(pointer: &str, values: &[Value]) -> Result<Vec<Action>, Problem> {
    // An action is large, and a list that grows by doubling would hold up to twice the memory.
    let mut steps = Vec::with_capacity(values.len());
    for (index, value) in values.iter().enumerate() {
        steps.push(step_at(&format!("{pointer}/{index}"), value)?);
    }
    Ok(steps)
}

impl<'de> Deserialize<'de> for Action {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let value = Value::deserialize(deserializer)?;
        step_at("", &value).map_err(|problem| serde::de::Error::custom(problem.message))
    }
}

/// Deserialises a value. An error is located at `pointer`, or at the unknown field that serde names.
pub fn deserialize_at<T: DeserializeOwned>(pointer: &str, value: impl Borrow<Value>) -> Result<T, Problem> {
    T::deserialize(value.borrow()).map_err(|error| {
        let text = error.to_string();
        // Serde gives no path to the unknown field. The pointer `a//b` means the first field `b` anywhere below `a`.
        let at = match text.strip_prefix("unknown field `") {
            Some(rest) => format!("{pointer}//{}", rest.split('`').next().unwrap_or(rest)),
            None => pointer.to_owned(),
        };
        Problem::new(at, text, "see docs/cases.md for the fields and their types")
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
    let Some(field) = generated.iter().find(|it| file.contains_key(**it)) else {
        return Ok(());
    };
    let message = format!("a file with `{generator}` has no `{field}`");
    let help = "remove one of the two";
    Err(Problem::new(format!("/{field}"), message, help))
}

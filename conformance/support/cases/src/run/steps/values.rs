//! Sets the `${name}` variables of a case: to computed values (a `let` step), or to parts of a response (a step's `bind` member).

use std::collections::BTreeMap;

use serde_json::Value;

use crate::bind::{BindError, compute};
use crate::case::LetStep;
use crate::finding::{Finding, Got, Wanted};
use crate::run::Answer;
use crate::run::observe::session::{Session, Stop};

impl Session<'_> {
    pub(in crate::run) async fn run_let(&mut self, step: &LetStep) -> Result<(), Stop> {
        let expressions: Vec<&Value> = step.values.values().collect();
        self.read_clock(&expressions).await?;
        let mut pending: Vec<(&String, &Value)> = step.values.iter().collect();
        // Values may refer to each other, so those with unresolved names are retried in the next pass.
        while !pending.is_empty() {
            let pending_count = pending.len();
            let mut unresolved = Vec::new();
            let mut cycle_message = None;
            for (name, expression) in pending {
                match compute::value(&self.bindings, expression) {
                    Ok(value) => self.bindings.set(name, value),
                    Err(BindError::Unknown(missing)) if step.values.contains_key(&missing) => {
                        unresolved.push((name, expression));
                        cycle_message = Some(format!("{name} and {missing} wait for each other"));
                    }
                    Err(error) => return Err(self.fail_to_bind("a value", &error)),
                }
            }
            if unresolved.len() == pending_count {
                return Err(self.fail_with("a value", &cycle_message.unwrap_or_default()));
            }
            pending = unresolved;
        }
        Ok(())
    }

    /// Sets each variable in `pointers` to the value at its JSON pointer in the response. A missing value fails the case, or
    /// becomes null if `lenient`.
    pub(in crate::run) fn bind(
        &mut self,
        pointers: &BTreeMap<String, String>,
        answer: &Answer,
        lenient: bool,
    ) -> Result<(), Stop> {
        for (name, pointer) in pointers {
            match answer.at(pointer) {
                Some(value) => self.bindings.set(name, value.clone()),
                None if lenient => self.bindings.set(name, Value::Null),
                None => return Err(self.fail(vec![nothing_to_bind(name, pointer)])),
            }
        }
        Ok(())
    }
}

/// The mismatch to report when a response has no value at `pointer` for the variable `name`.
pub(in crate::run) fn nothing_to_bind(name: &str, pointer: &str) -> Finding {
    Finding::at(pointer, Wanted::Binding(name.to_owned()), Got::Nothing)
}

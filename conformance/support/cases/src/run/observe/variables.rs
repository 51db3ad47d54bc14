//! Reads and sets the `${name}` variables of a case.

use std::collections::BTreeMap;

use serde_json::Value;

use super::session::Session;
use crate::bind::{BindError, mentions};
use crate::case::{Expectation, Quantity};
use crate::finding::{Finding, Got, Wanted};
use crate::journal::Stop;
use crate::judge::response;
use crate::run::Answer;

impl Session<'_> {
    /// The failure of a step whose values cannot be substituted or computed.
    pub fn fail_to_bind(&mut self, expected: &str, error: &BindError) -> Stop {
        if let BindError::Unknown(name) = error {
            self.missing_variable = Some(name.clone());
        }
        self.fail_with(expected, &error.to_string())
    }

    /// Binds `${now}` if one of the values uses it.
    pub async fn read_clock(&mut self, values: &[&Value]) -> Result<(), Stop> {
        // A resumed poll repeats its original request.
        if self.resume_point.is_some() && self.bindings.get("now").is_some() {
            return Ok(());
        }
        if values.iter().any(|value| mentions(value, "now")) {
            let now = self.env.service_clock_s().await?;
            self.bindings.set("now", (now * 1000.0).round() / 1000.0);
        }
        Ok(())
    }

    /// Substitutes every `${name}` in a value.
    pub async fn value(&mut self, value: &Value) -> Result<Value, Stop> {
        self.read_clock(&[value]).await?;
        self.bindings
            .value(value)
            .map_err(|error| self.fail_to_bind("a bound name", &error))
    }

    /// Substitutes every `${name}` in a text.
    pub async fn text(&mut self, text: &str) -> Result<String, Stop> {
        match self.value(&Value::from(text)).await? {
            Value::String(text) => Ok(text),
            other => Ok(other.to_string()),
        }
    }

    /// Resolves a number that may be given as `${name}`; `default` if the step omits it.
    pub async fn quantity(
        &mut self,
        quantity: Option<&Quantity>,
        default: f64,
    ) -> Result<f64, Stop> {
        match quantity {
            None => Ok(default),
            Some(Quantity::Number(number)) => Ok(*number),
            Some(Quantity::Binding(text)) => {
                let value = self.value(&Value::from(text.as_str())).await?;
                value
                    .as_f64()
                    .ok_or_else(|| self.fail_with("a number", &value.to_string()))
            }
        }
    }

    /// Substitutes every `${name}` in an expectation.
    pub async fn expectation(&mut self, expectation: &Expectation) -> Result<Expectation, Stop> {
        let json = serde_json::to_value(expectation).unwrap_or_default();
        self.read_clock(&[&json]).await?;
        response::bound(expectation, &self.bindings)
            .map_err(|error| self.fail_to_bind("a bound name", &error))
    }

    /// Sets each variable in `pointers` to the value at its JSON pointer in the response. A missing value fails the case, or
    /// becomes null if `lenient`.
    pub fn bind(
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
pub fn nothing_to_bind(name: &str, pointer: &str) -> Finding {
    Finding::at(pointer, Wanted::Binding(name.to_owned()), Got::Nothing)
}

//! Reads and sets the `${name}` variables of a case.

use std::collections::BTreeMap;

use lookback_case_format::bind::{BindError, mentions};
use lookback_case_format::case::{Expectation, Quantity};
use lookback_files::limits::CASE_TIME;
use lookback_findings::finding::{Finding, Got, Wanted};
use lookback_judge::journal::{Fact, Stop};
use lookback_judge::judge::response;
use serde_json::Value;

use super::session::Session;
use crate::run::Answer;

impl Session<'_> {
    /// The failure of a step whose values cannot be substituted or computed.
    pub fn fail_to_bind(&mut self, expected: &str, error: &BindError) -> Stop {
        match error {
            BindError::Unknown(name) => self.at.missing_variable = Some(name.clone()),
            BindError::Limit(exceeded) => return self.give_up(exceeded),
            BindError::Compute(_) => {}
        }
        self.fail_with(expected, &error.to_string())
    }

    /// Binds `${now}` if one of the values uses it.
    pub async fn read_clock(&mut self, values: &[&Value]) -> Result<(), Stop> {
        // A resumed poll repeats its original request.
        if self.at.resume_point.is_some() && self.bindings.get("now").is_some() {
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
        self.bindings.value(value).map_err(|error| self.fail_to_bind("a bound name", &error))
    }

    /// Substitutes every `${name}` in a text.
    pub async fn text(&mut self, text: &str) -> Result<String, Stop> {
        match self.value(&Value::from(text)).await? {
            Value::String(text) => Ok(text),
            other => Ok(other.to_string()),
        }
    }

    pub async fn optional_text(&mut self, text: &Option<String>) -> Result<Option<String>, Stop> {
        let Some(text) = text else { return Ok(None) };
        self.text(text).await.map(Some)
    }

    /// Resolves a time in seconds that may be given as `${name}`.
    pub async fn quantity(&mut self, quantity: &Option<Quantity>) -> Result<Option<f64>, Stop> {
        let Some(Quantity::Binding(text)) = quantity else {
            return Ok(quantity.as_ref().and_then(Quantity::number));
        };
        match self.value(&Value::from(text.as_str())).await? {
            Value::Number(number) => match CASE_TIME.check(number.as_f64().unwrap_or(0.0) as usize) {
                Ok(()) => Ok(number.as_f64()),
                Err(exceeded) => Err(self.give_up(exceeded)),
            },
            other => Err(self.fail_with("a number", &other.to_string())),
        }
    }

    /// The time limit of a step, in seconds.
    pub async fn limit(&mut self, given: &Option<Quantity>, default: f64) -> Result<f64, Stop> {
        Ok(self.quantity(given).await?.unwrap_or(default))
    }

    /// Substitutes every `${name}` in an expectation.
    pub async fn expectation(&mut self, given: &Option<Expectation>) -> Result<Option<Expectation>, Stop> {
        self.read_clock(&[&serde_json::json!(given)]).await?;
        let bound = given.as_ref().map(|it| response::bound(it, &self.bindings));
        bound.transpose().map_err(|error| self.fail_to_bind("a bound name", &error))
    }

    /// Sets each variable in `pointers` to the value at its JSON pointer in the response. A missing value fails the
    /// case, or becomes null if `lenient`.
    pub fn bind(&mut self, pointers: &BTreeMap<String, String>, answer: &Answer, lenient: bool) -> Result<(), Stop> {
        for (name, pointer) in pointers {
            match answer.at(pointer) {
                Some(value) => {
                    if value.is_number() || value.is_string() {
                        self.note(Fact::Bound(pointer.clone(), value.clone()));
                    }
                    self.bindings.set(name, value.clone());
                }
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

//! Finds consecutive values or steps that differ only in evenly spaced numbers, so that `steps` and `values` can write them as a loop.
//!
//! A *round* is one iteration. The *period* is the number of values in a round.

use serde_json::Value;

use crate::json::{Json, Strings, any_string, map_strings, substituted};
use crate::step::Step;

/// Fewer rounds are easier to read one by one.
const ROUNDS_MIN: usize = 4;

/// Values that repeat, with a [`Counter`] in place of each number that changes.
pub struct Loop<T> {
    pub round: Vec<T>,
    pub count: usize,
}

/// A number that changes with each round. In a string, it is written as the variable `${count:START:STEP:WIDTH}`.
pub struct Counter {
    start: i64,
    step: i64,
    /// Shorter numbers get leading zeros.
    width: usize,
}

impl Counter {
    /// The counter that has these digits in the first two rounds.
    fn through(first: &str, second: &str) -> Option<Self> {
        let start = i64::from(first.parse::<u32>().ok()?);
        let next = i64::from(second.parse::<u32>().ok()?);
        Some(Self {
            start,
            step: next - start,
            width: if first.starts_with('0') {
                first.len()
            } else {
                1
            },
        })
    }

    /// Parses a variable name of the form `count:START:STEP:WIDTH`.
    pub fn parse(name: &str) -> Option<Self> {
        let parts = Vec::from_iter(name.strip_prefix("count:")?.split(':'));
        let [start, step, width] = parts[..] else {
            return None;
        };
        Some(Self {
            start: start.parse().ok()?,
            step: step.parse().ok()?,
            width: width.parse().ok()?,
        })
    }

    fn template(&self) -> String {
        format!("${{count:{}:{}:{}}}", self.start, self.step, self.width)
    }

    fn text_in_round(&self, round: i64) -> String {
        format!(
            "{:0width$}",
            self.start + self.step * round,
            width = self.width
        )
    }

    /// The field of an f-string in a loop over `i`, such as `5 + 2 * i:03`.
    pub fn python(&self) -> String {
        let mut field = String::new();
        if self.start != 0 {
            field += &format!("{} + ", self.start);
        }
        if self.step != 1 {
            field += &format!("{} * ", self.step);
        }
        field += "i";
        if self.width > 1 {
            field += &format!(":0{}", self.width);
        }
        field
    }
}

pub fn has_counter(value: &impl Strings) -> bool {
    any_string(value, is_counted)
}

/// Whether a text has a counter.
pub fn is_counted(text: &str) -> bool {
    text.contains("${count:")
}

/// Guesses the template of a loop's body from the first two rounds. The caller must verify it against every round.
fn template(first: &Value, second: &Value) -> Option<Value> {
    match (first, second) {
        _ if first == second => Some(first.clone()),
        (Value::Array(first), Value::Array(second)) => first
            .iter()
            .zip(second)
            .map(|(one, other)| template(one, other))
            .collect(),
        (Value::Object(first), _) => first
            .iter()
            .map(|(name, value)| Some((name, template(value, second.get(name)?)?)))
            .collect(),
        (Value::String(first), Value::String(second)) => {
            text_template(first, second).map(Value::from)
        }
        _ => None,
    }
}

fn text_template(first: &str, second: &str) -> Option<String> {
    let mut text = String::new();
    for (one, other) in numbers_and_words(first)
        .iter()
        .zip(&numbers_and_words(second))
    {
        if one == other {
            text += one;
        } else {
            text += &Counter::through(one, other)?.template();
        }
    }
    Some(text)
}

/// Splits a text into runs of digits, and runs of other characters.
fn numbers_and_words(text: &str) -> Vec<String> {
    let letters = Vec::from_iter(text.chars());
    let runs = letters.chunk_by(|one, next| one.is_ascii_digit() == next.is_ascii_digit());
    runs.map(String::from_iter).collect()
}

/// A template with the numbers of one round in place of its counters.
fn instance(template: &Value, round: i64) -> Value {
    let value_of = |name: &str| Some(Counter::parse(name)?.text_in_round(round).into());
    map_strings(template, &|text| substituted(text, &value_of))
}

/// The loop with which a list begins, if each of its rounds has `period` values.
pub fn leading_loop(values: &[Value], period: usize) -> Option<Loop<Value>> {
    let mut rounds = values.chunks_exact(period);
    if rounds.len() < ROUNDS_MIN {
        return None;
    }
    let template = template(&rounds.next()?.into(), &rounds.next()?.into())?;
    let count = (0..)
        .zip(values.chunks_exact(period))
        .take_while(|(number, round)| instance(&template, *number).list("") == *round)
        .count();
    if count < ROUNDS_MIN {
        return None;
    }
    let round = template.list("").to_vec();
    Some(Loop { round, count })
}

/// Like `leading_loop`, for steps. `forms` are the steps serialised as JSON, including their marks.
pub fn leading_steps(forms: &[Value], period: usize) -> Option<Loop<Step>> {
    let Loop { round, count } = leading_loop(forms, period)?;
    let round = serde_json::from_value(round.into()).ok()?;
    Some(Loop { round, count })
}

/// Whether all values are the rounds of one loop.
pub fn is_one_loop(values: &[Value]) -> bool {
    leading_loop(values, 1).is_some_and(|it| it.count == values.len())
}

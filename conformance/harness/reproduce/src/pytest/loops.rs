//! Finds consecutive values or steps that differ only in evenly spaced numbers, so that `steps` and `values` can write
//! them as a loop.
//!
//! A *round* is one iteration, and the *period* is the number of values in it. For example, take `k05`, `k07`, `k09`,
//! `k11` with a period of 1. The first two rounds suggest the *template* `k${count:5:2:2}`, whose [`Counter`] starts at
//! 5, grows by 2 and has two digits. All four rounds match it, so they become `f"k{5 + 2 * i:02}" for i in range(4)`.

use lookback_sequence::json::{Json, Strings, any_string, map_strings, substituted};
use lookback_sequence::step::Step;
use serde_json::{Map, Value};

/// Fewer rounds are easier to read one by one.
const ROUNDS_MIN: usize = 4;
/// The period of a loop that has one value or step in each round.
pub const SINGLE: usize = 1;

/// Values that repeat, with a [`Counter`] in place of each number that changes.
pub struct Loop<T> {
    /// The template of one round.
    pub round: Vec<T>,
    /// The number of rounds.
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
    fn from_first_rounds(first: &str, second: &str) -> Option<Self> {
        let start = i64::from(first.parse::<u32>().ok()?);
        let next = i64::from(second.parse::<u32>().ok()?);
        let is_padded = first.starts_with('0');
        let width = if is_padded { first.len() } else { 1 };
        Some(Self { start, step: next - start, width })
    }

    /// Parses a variable name of the form `count:START:STEP:WIDTH`.
    pub fn parse(name: &str) -> Option<Self> {
        let parts = Vec::from_iter(name.strip_prefix("count:")?.split(':'));
        let [start, step, width] = parts[..] else {
            return None;
        };
        Some(Self { start: start.parse().ok()?, step: step.parse().ok()?, width: width.parse().ok()? })
    }

    fn template(&self) -> String {
        format!("${{count:{}:{}:{}}}", self.start, self.step, self.width)
    }

    fn text_in_round(&self, round: i64) -> String {
        format!("{:0width$}", self.start + self.step * round, width = self.width)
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
/// `None` if they differ in more than the numbers within their strings.
fn guess_template(first: &Value, second: &Value) -> Option<Value> {
    if first == second {
        return Some(first.clone());
    }
    match (first, second) {
        (Value::Array(first), Value::Array(second)) => {
            let mut elements = Vec::new();
            for (one, other) in first.iter().zip(second) {
                elements.push(guess_template(one, other)?);
            }
            Some(elements.into())
        }
        (Value::Object(first), _) => {
            let mut fields = Map::new();
            for (name, value) in first {
                fields.insert(name.clone(), guess_template(value, second.get(name)?)?);
            }
            Some(fields.into())
        }
        (Value::String(first), Value::String(second)) => guess_text_template(first, second).map(Value::from),
        _ => None,
    }
}

fn guess_text_template(first: &str, second: &str) -> Option<String> {
    let first_runs = numbers_and_words(first);
    let second_runs = numbers_and_words(second);
    let mut text = String::new();
    for (one, other) in first_runs.iter().zip(&second_runs) {
        if one == other {
            text += one;
        } else {
            text += &Counter::from_first_rounds(one, other)?.template();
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
    let first = Value::from(rounds.next()?);
    let second = Value::from(rounds.next()?);
    let template = guess_template(&first, &second)?;
    let mut count = 0_usize;
    for round in values.chunks_exact(period) {
        let predicted = instance(&template, count as i64);
        if predicted.list("") != round {
            break;
        }
        count += 1;
    }
    if count < ROUNDS_MIN {
        return None;
    }
    let round = template.list("").to_vec();
    Some(Loop { round, count })
}

/// Like `leading_loop`, for steps. The JSON of a step includes its `marks`, the notes that say, for example, how the
/// test waits at it. So steps that wait differently do not become rounds of one loop.
pub fn leading_steps(steps_as_json: &[Value], period: usize) -> Option<Loop<Step>> {
    let Loop { round, count } = leading_loop(steps_as_json, period)?;
    let round = serde_json::from_value(round.into()).ok()?;
    Some(Loop { round, count })
}

/// Whether all values are the rounds of one loop.
pub fn is_one_loop(values: &[Value]) -> bool {
    leading_loop(values, SINGLE).is_some_and(|it| it.count == values.len())
}

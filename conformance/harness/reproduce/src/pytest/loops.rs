//! Finds runs of values that differ only in numbers which count up.

use serde_json::Value;

use crate::json::{Json, map_strings};
use crate::literal::substituted;
use crate::step::Step;

/// Fewer rounds are easier to read one by one.
const ROUNDS_MIN: usize = 4;

/// The start, the step and the width of the variable `count:START:STEP:WIDTH`, which stands for a number in a loop.
pub fn counter(name: &str) -> Option<[i64; 3]> {
    let numbers = name
        .strip_prefix("count:")?
        .split(':')
        .map(|it| it.parse().ok());
    numbers.collect::<Option<Vec<_>>>()?.try_into().ok()
}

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
            .map(|(name, it)| Some((name, template(it, second.get(name)?)?)))
            .collect(),
        (Value::String(first), Value::String(second)) => {
            let parts = |text: &str| {
                Vec::from_iter(
                    Vec::from_iter(text.chars())
                        .chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit())
                        .map(String::from_iter),
                )
            };
            let parts = parts(first)
                .into_iter()
                .zip(parts(second))
                .map(|(one, other)| {
                    if one == other {
                        return Some(one);
                    }
                    let [start, next] =
                        [one.parse::<u32>().ok()?, other.parse().ok()?].map(i64::from);
                    Some(format!(
                        "${{count:{start}:{}:{}}}",
                        next - start,
                        if one.starts_with('0') { one.len() } else { 1 }
                    ))
                });
            parts.collect::<Option<String>>().map(Value::from)
        }
        _ => None,
    }
}

/// The template of the loop with which a list begins, and its rounds. Each round has `period` values.
pub fn leading_loop(values: &[Value], period: usize) -> Option<(Vec<Value>, usize)> {
    let mut rounds = values.chunks_exact(period);
    (rounds.len() >= ROUNDS_MIN).then_some(())?;
    let template = template(&rounds.next()?.into(), &rounds.next()?.into())?;
    let instance = |round: i64| {
        let value_of = |name: &str| {
            let [start, step, width] = counter(name)?;
            Some(format!("{:01$}", start + step * round, width as usize).into())
        };
        map_strings(&template, &|it| substituted(it, &value_of))
    };
    let count = values
        .chunks_exact(period)
        .zip(0..)
        .take_while(|(values, round)| instance(*round).list("") == *values)
        .count();
    (count >= ROUNDS_MIN).then(|| (template.list("").to_vec(), count))
}

/// The same for steps. `forms` are those as JSON, with their marks.
pub fn leading_steps(forms: &[Value], period: usize) -> Option<(Vec<Step>, usize)> {
    let (round, count) = leading_loop(forms, period)?;
    Some((serde_json::from_value(round.into()).ok()?, count))
}

pub fn is_one_loop(values: &[Value]) -> bool {
    leading_loop(values, 1).is_some_and(|it| it.1 == values.len())
}

//! Refuses a case that would grow beyond the limits when it runs: by its loops, its waits or its repeated text.

use lookback_files::limits::{CASE_DATA, CASE_STEPS, CASE_TIME, CASE_VALUE, Limit};
use lookback_findings::json::{Json, child, repetition};
use serde_json::Value;

use super::walk::Problem;
use crate::bind::text::{Piece, pieces};

pub(super) const HELP: &str = "make it smaller, or split the case; docs/reference/limits.md has the limits";

/// The first place at which the case in this file exceeds a limit.
pub(super) fn check(file: &Value) -> Result<(), Problem> {
    let mut totals = Totals::default();
    for (name, table) in file.fields("tables") {
        totals.add_text(&child("/tables", name), repeated_bytes(table))?;
    }
    totals.add_steps("/steps", file.list("steps"), 1)
}

pub(super) fn within(limit: Limit, amount: usize, pointer: &str) -> Result<(), Problem> {
    limit.check(amount).map_err(|exceeded| Problem::new(pointer, exceeded.to_string(), HELP))
}

#[derive(Default)]
struct Totals {
    steps: usize,
    waits_s: f64,
    repeated_bytes: usize,
}

impl Totals {
    /// `rounds` is how often the enclosing loops run these steps.
    fn add_steps(&mut self, pointer: &str, steps: &[Value], rounds: usize) -> Result<(), Problem> {
        for (index, step) in steps.iter().enumerate() {
            let at = format!("{pointer}/{index}");
            self.steps = self.steps.saturating_add(rounds);
            within(CASE_STEPS, self.steps, &at)?;
            self.add_times(&at, step, rounds)?;
            for (field, value) in step.fields("").filter(|(name, _)| *name != "do") {
                let (at, bytes) = (child(&at, field), repeated_bytes(value));
                if field == "in" {
                    within(CASE_VALUE, bytes, &at)?;
                }
                self.add_text(&at, bytes.saturating_mul(rounds))?;
            }
            let lists = step.fields("each").filter_map(|(_, it)| it.as_array());
            if let Some(own_rounds) = lists.map(Vec::len).min() {
                let rounds = rounds.saturating_mul(own_rounds);
                self.add_steps(&format!("{at}/do"), step.list("do"), rounds)?;
            }
        }
        Ok(())
    }

    fn add_times(&mut self, pointer: &str, step: &Value, rounds: usize) -> Result<(), Problem> {
        let seconds = |field| step.get(field).and_then(Value::as_f64).unwrap_or(0.0);
        self.waits_s += seconds("wait_s") * rounds as f64;
        let times = [("wait_s", self.waits_s), ("within_s", seconds("within_s")), ("every_s", seconds("every_s"))];
        for (field, time_s) in times {
            if step.get(field).is_some() {
                within(CASE_TIME, time_s as usize, &child(pointer, field))?;
            }
        }
        Ok(())
    }

    fn add_text(&mut self, pointer: &str, bytes: usize) -> Result<(), Problem> {
        self.repeated_bytes = self.repeated_bytes.saturating_add(bytes);
        within(CASE_DATA, self.repeated_bytes, pointer)
    }
}

/// The length of the text that all `${repeat:…}` in a value stand for.
fn repeated_bytes(value: &Value) -> usize {
    let in_text = |text: &str| {
        let repetitions = pieces(text).into_iter().filter_map(|piece| match piece {
            Piece::Name(name) => repetition(name),
            Piece::Text(_) => None,
        });
        let lengths = repetitions.map(|(text, count)| text.len().saturating_mul(count));
        lengths.fold(0, usize::saturating_add)
    };
    match value {
        Value::String(text) if text.contains('$') => in_text(text),
        Value::Array(values) => (values.iter().map(repeated_bytes)).fold(0, usize::saturating_add),
        Value::Object(fields) => fields
            .iter()
            .map(|(name, value)| in_text(name).saturating_add(repeated_bytes(value)))
            .fold(0, usize::saturating_add),
        _ => 0,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn looped(rounds: usize, step: Value) -> Value {
        json!({ "each": { "i": vec![0; rounds] }, "do": [step] })
    }

    #[test]
    fn a_case_is_refused_at_the_step_that_exceeds_a_limit() {
        let call = |input: Value| json!({ "call": "PutItem", "in": input });
        let largest = format!("${{repeat:x:{}}}", CASE_VALUE.max);
        let wait = |seconds: f64| json!({ "wait_s": seconds });
        let longest_s = CASE_TIME.max as f64;
        check(&json!({ "steps": [call(json!(largest)), wait(longest_s)] })).unwrap();
        for (step, limit, pointer) in [
            (call(json!([largest, "${repeat:y:1}"])), CASE_VALUE, "/in"),
            (call(json!({ "${repeat:xy:99999999999}": 1 })), CASE_VALUE, "/in"),
            (looped(9, call(json!(largest))), CASE_DATA, "/do/0/in"),
            (json!({ "put": "a", "lines": vec![&largest; 9] }), CASE_DATA, "/lines"),
            (wait(1e13), CASE_TIME, "/wait_s"),
            (looped(2, wait(longest_s)), CASE_TIME, "/do/0/wait_s"),
            (json!({ "table": "t", "within_s": 1e300 }), CASE_TIME, "/within_s"),
            (json!({ "call": "Scan", "every_s": 1e30 }), CASE_TIME, "/every_s"),
            (looped(400, looped(400, wait(0.0))), CASE_STEPS, "/do/0/do/0"),
        ] {
            let problem = check(&json!({ "steps": [step] })).unwrap_err();
            assert_eq!(problem.pointer, format!("/steps/0{pointer}"));
            assert!(problem.message.contains(&limit.to_string()), "{problem:?}");
        }
    }
}

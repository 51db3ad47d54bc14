//! Compares a pattern with a value.

use lookback_findings::finding::{Finding, Got, Shown, Wanted};
use lookback_findings::json::{child, operator};
use serde_json::Value;

use super::operators;

/// Appends the differences between `pattern` and `actual`, which is at the pointer `at`, to `found`.
pub(super) fn compare(pattern: &Value, actual: Option<&Value>, at: &str, found: &mut Vec<Finding>) {
    if let Some((name, argument)) = operator(pattern) {
        return operators::compare(name, argument, actual, at, found);
    }
    match (pattern, actual) {
        (Value::Object(expected), Some(Value::Object(fields))) => {
            for (name, pattern) in expected {
                compare(pattern, fields.get(name), &child(at, name), found);
            }
        }
        (Value::Array(expected), Some(value @ Value::Array(values))) => {
            if expected.len() != values.len() {
                let got = Shown { length: Some(values.len()), ..Shown::of(value) };
                let wanted = Wanted::Elements(expected.len(), Shown::of(pattern));
                return found.push(Finding::at(at, wanted, Got::Value(got)));
            }
            for (index, (pattern, value)) in expected.iter().zip(values).enumerate() {
                compare(pattern, Some(value), &format!("{at}/{index}"), found);
            }
        }
        (_, Some(value)) if scalars_equal(pattern, value) => {}
        _ => {
            let wanted = Wanted::Pattern(Shown::of(pattern));
            found.push(Finding::at(at, wanted, Got::of(actual)));
        }
    }
}

/// Equality of scalars: numbers by value, so that 1 is 1.0.
fn scalars_equal(left: &Value, right: &Value) -> bool {
    match (left, right) {
        (Value::Number(left), Value::Number(right)) => left == right || left.as_f64() == right.as_f64(),
        _ => left == right,
    }
}

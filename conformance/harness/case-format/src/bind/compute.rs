//! The functions, such as `$add`, with which a `let` step of a test case computes the value of a variable.

use lookback_findings::json::{check_each, elements, only_field};
use serde_json::{Number, Value};

use super::substitution::Substitution;
use super::{BindError, Bindings, records};

/// Checks that every function in `value` exists and has as many arguments as it needs.
///
/// # Errors
/// The JSON pointer inside the value, and what is wrong there.
pub fn check(value: &Value) -> Result<(), (String, String)> {
    if let Some((name, arguments)) = as_function_call(value) {
        let error = |message| Err((format!("/{name}"), message));
        let arity = match name {
            "$add" | "$last" | "$first" | "$apply" | "$compose" => 2,
            "$number" => 1,
            "$replace" => 3,
            _ => return error(format!("there is no function {name}")),
        };
        if elements(arguments).len() != arity {
            return error(format!("{name} takes a list of {arity}"));
        }
    }
    check_each(value, check)
}

/// Evaluates an expression: substitutes variables, and applies functions from the inside out.
///
/// # Errors
/// A name is not bound, or an argument is invalid.
pub fn value(bindings: &Bindings, expression: &Value) -> Result<Value, BindError> {
    evaluate(&mut Substitution::new(bindings), expression)
}

fn evaluate(substitution: &mut Substitution<'_>, expression: &Value) -> Result<Value, BindError> {
    if let Some((name, arguments)) = as_function_call(expression) {
        let arguments = evaluate(substitution, arguments)?;
        return apply(substitution, name, &arguments);
    }
    match expression {
        Value::Array(values) => values.iter().map(|it| evaluate(substitution, it)).collect(),
        Value::Object(fields) => {
            fields.iter().map(|(name, it)| Ok((substitution.string(name)?, evaluate(substitution, it)?))).collect()
        }
        other => substitution.value(other),
    }
}

/// The name and the arguments, if the value is a function call such as `{"$add": [1, 2]}`.
fn as_function_call(value: &Value) -> Option<(&str, &Value)> {
    only_field(value).filter(|(name, _)| name.starts_with('$'))
}

fn apply(substitution: &mut Substitution<'_>, name: &str, arguments: &Value) -> Result<Value, BindError> {
    let text = |value| string_argument(name, value);
    match (name, elements(arguments)) {
        ("$add", [left, right]) => add(left, right),
        ("$number", [input]) if let Ok(number) = text(input)?.parse() => Ok(Value::Number(number)),
        ("$apply", [Value::Array(items), Value::Array(changes)]) => Ok(records::apply(items, changes)),
        ("$compose", [Value::Array(first), Value::Array(second)]) => Ok(records::compose(first, second)),
        ("$replace", [input, old, new]) => {
            let (input, old, new) = (text(input)?, text(old)?, text(new)?);
            substitution.count(input.matches(old).count().saturating_mul(new.len()))?;
            Ok(input.replace(old, new).into())
        }
        ("$last" | "$first", [input, separator]) => {
            let (input, separator) = (text(input)?, text(separator)?);
            let part = match name {
                "$last" => input.rsplit_once(separator).map(|(_, after)| after),
                _ => input.split_once(separator).map(|(before, _)| before),
            };
            let why = || format!("{name}: there is no {separator:?} in {input:?}");
            Ok(part.ok_or_else(|| BindError::Compute(why()))?.into())
        }
        _ => Err(BindError::Compute(format!("{name} cannot work with {arguments}"))),
    }
}

/// Adds integers exactly, and rounds other sums to six decimals, so that no floating-point error appears in timestamps.
fn add(left: &Value, right: &Value) -> Result<Value, BindError> {
    let integers = left.as_i64().zip(right.as_i64());
    if let Some(sum) = integers.and_then(|(left, right)| left.checked_add(right)) {
        return Ok(Value::from(sum));
    }
    let numbers = left.as_f64().zip(right.as_f64());
    let sum = numbers.map(|(left, right)| ((left + right) * 1e6).round() / 1e6);
    sum.and_then(Number::from_f64)
        .map(Value::Number)
        .ok_or_else(|| BindError::Compute(format!("$add adds numbers, not {left} and {right}")))
}

fn string_argument<'a>(name: &str, value: &'a Value) -> Result<&'a str, BindError> {
    value.as_str().ok_or_else(|| BindError::Compute(format!("{name} works on text, not on {value}")))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{check, value};
    use crate::bind::Bindings;

    fn bindings() -> Bindings {
        let mut bindings = Bindings::new();
        bindings.set("created", 1_700_000_000.123);
        bindings.set("arn", "arn:aws:dynamodb:us-east-1:1:table/t/backup/0170-ab");
        bindings
    }

    #[test]
    fn functions_add_exactly_and_replace_and_split_text() {
        let moved = "arn:aws:dynamodb:us-west-2:1:table/t/backup/0170-ab";
        let table_arn = json!({ "$first": ["${arn}", "/backup/"] });
        for (function, arguments, result) in [
            ("$add", json!(["${created}", -0.1]), json!(1_700_000_000.023)),
            ("$add", json!([1, -2]), json!(-1)),
            ("$replace", json!(["${arn}", "east-1", "west-2"]), json!(moved)),
            ("$last", json!(["${arn}", "/"]), json!("0170-ab")),
            ("$last", json!([table_arn, "/"]), json!("t")),
        ] {
            let expression = json!({ function: arguments });
            assert_eq!(value(&bindings(), &expression), Ok(result));
        }
    }

    #[test]
    fn a_missing_separator_is_an_error() {
        let error = value(&bindings(), &json!({ "$last": ["${arn}", "#"] })).unwrap_err();
        assert!(error.to_string().contains("no \"#\""));
    }

    #[test]
    fn check_reports_the_pointer_and_problem_of_an_invalid_function() {
        assert_eq!(check(&json!({ "a": { "$sub": [1, 2] } })).unwrap_err().0, "/a/$sub");
        assert_eq!(check(&json!({ "$add": [1] })).unwrap_err().1, "$add takes a list of 2");
    }
}

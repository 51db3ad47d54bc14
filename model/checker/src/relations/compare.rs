//! Whether a member of a response says what a fact says. It may say more.

use serde_json::Value;

/// How far two times may differ, in seconds: a service may round them.
const TIME_TOLERANCE_S: f64 = 1.0;

pub(super) struct Mismatch {
    /// The path of the member, without a leading `/`.
    pub at: String,
    pub expected: String,
    pub got: Option<Value>,
}

impl Mismatch {
    pub fn new(at: &str, expected: &str, got: Option<&Value>) -> Self {
        Self { at: at.to_owned(), expected: expected.to_owned(), got: got.cloned() }
    }
}

/// The member at a path such as `Outer/Inner`. A `null` is no member.
pub fn at<'v>(object: &'v Value, path: &str) -> Option<&'v Value> {
    let mut names = path.split('/').filter(|it| !it.is_empty());
    names.try_fold(object, Value::get).filter(|it| !it.is_null())
}

/// What identifies an element of a list, whose order is not promised.
fn name(element: &Value) -> &Value {
    let name = element.get("IndexName").or(element.get("AttributeName"));
    name.unwrap_or(element)
}

/// Whether a value need not be echoed. A maximum of -1 stands for none.
fn says_nothing(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Number(number) => number.as_i64() == Some(-1),
        Value::String(text) => text.is_empty(),
        Value::Array(elements) => elements.is_empty(),
        Value::Object(members) => members.values().all(says_nothing),
        Value::Bool(_) => false,
    }
}

pub(super) fn compare(path: &str, expected: &Value, shown: Option<&Value>) -> Vec<Mismatch> {
    let is_equal = match (expected, shown.filter(|it| !it.is_null())) {
        (Value::Null, _) => true,
        (_, None) if says_nothing(expected) => true,
        (_, None) => return vec![Mismatch::new(path, &expected.to_string(), None)],
        (Value::Object(members), Some(Value::Object(shown))) => {
            let members = members.iter();
            let members = members.flat_map(|(name, it)| compare(&format!("{path}/{name}"), it, shown.get(name)));
            return members.collect();
        }
        // The columns of a CSV file have an order.
        (Value::Array(elements), Some(Value::Array(shown))) if !path.ends_with("HeaderList") => {
            return compare_lists(path, elements, shown);
        }
        (Value::Number(expected), Some(Value::Number(shown))) => {
            let tolerance = if path.ends_with("Time") { TIME_TOLERANCE_S } else { 0.0 };
            let numbers = expected.as_f64().zip(shown.as_f64());
            numbers.is_some_and(|(expected, shown)| (expected - shown).abs() <= tolerance)
        }
        (_, Some(shown)) => expected == shown,
    };
    Vec::from_iter((!is_equal).then(|| Mismatch::new(path, &expected.to_string(), shown)))
}

fn compare_lists(path: &str, expected: &[Value], shown: &[Value]) -> Vec<Mismatch> {
    let mut mismatches = Vec::new();
    let mut is_complete = expected.len() == shown.len();
    for element in expected {
        match shown.iter().enumerate().find(|it| name(it.1) == name(element)) {
            Some((index, it)) => mismatches.extend(compare(&format!("{path}/{index}"), element, Some(it))),
            None => is_complete = false,
        }
    }
    if !is_complete {
        let names = |list: &[Value]| Value::from_iter(list.iter().map(name).cloned());
        mismatches.push(Mismatch::new(path, &names(expected).to_string(), Some(&names(shown))));
    }
    mismatches
}

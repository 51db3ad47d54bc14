//! Tolerates the intermediate states in the response to UpdateTable or DeleteTable.
//!
//! For example, after an UpdateTable that raises the read capacity from 5 to 10, the response may show either 5 or 10.
//! The section `changes` of `corpus/api/fields.txt` lists such settings. Wherever the service shows an allowed state,
//! the expected response (the reference model's) is edited to show the same. Whatever still differs is wrong, and is
//! found by the ordinary comparison.

use std::collections::BTreeSet;

use lookback_client::Operation;
use lookback_findings::json::{Json, elements};
use serde_json::{Map, Value, json};

use super::api::joined;
use super::table::{Change, State, TABLE};

/// The statuses of a setting or an index that is changing. A service may show them for any length of time.
const STATUSES_OF_CHANGE: [&str; 5] = ["CREATING", "UPDATING", "DELETING", "ENABLING", "DISABLING"];
const DEFAULT_TABLE_CLASS: &str = "STANDARD";
/// What OnDemandThroughput says in place of a maximum.
const NO_THROUGHPUT_LIMIT: i64 = -1;

/// The model's descriptions of a table before a change, and once that is over. Null if the table does not exist.
#[derive(Clone, Copy, Debug)]
pub struct States<'s> {
    pub before: &'s Value,
    pub after: &'s Value,
}

/// The members that the response to an operation may show in more than one state.
pub fn changes_of(operation: Operation) -> impl Iterator<Item = &'static Change> {
    let all = TABLE.changes.iter();
    all.filter(move |it| it.root.name == operation.name())
}

/// Why the response to a change may lack the member with this path, if it may.
pub(super) fn reason_for_absence(operation: Operation, path: &str) -> Option<&'static str> {
    let change = changes_of(operation).find(|it| joined(it.root.path, it.member) == path)?;
    let may_be_absent = change.states.contains(&State::Absent);
    may_be_absent.then_some(change.reason)
}

/// Replaces each changing member of the `expected` response by the allowed value that is nearest to what the service
/// has `shown`.
pub fn expect_nearest_state(operation: Operation, expected: &mut Value, shown: &Value, states: States<'_>) {
    for change in changes_of(operation) {
        let Some(Value::Object(description)) = expected.get_mut(change.root.path) else {
            continue;
        };
        let mut allowed = vec![description.get(change.member)];
        allowed.extend(change.states.iter().map(|state| match state {
            State::Before => states.before.get(change.member),
            State::After => states.after.get(change.member),
            State::Absent => None,
        }));
        let shown = shown.at(change.root.path).get(change.member);
        match nearest(change.member, &allowed, shown) {
            Some(value) => description.insert(change.member.to_owned(), value),
            None => description.remove(change.member),
        };
    }
}

/// The value to expect for the member `name`: what the service has `shown`, with each part that is not `allowed`
/// replaced by one that is.
///
/// `None` stands for an absent member, in the arguments and in the result. An element of a list has an empty `name`.
fn nearest(name: &str, allowed: &[Option<&Value>], shown: Option<&Value>) -> Option<Value> {
    let present = Vec::from_iter(allowed.iter().flatten().copied());
    let may_be_absent = present.len() < allowed.len();
    let Some(shown) = shown.filter(|it| !it.is_null()) else {
        if may_be_absent {
            return None;
        }
        return present.first().copied().cloned();
    };
    // The service is still deleting an index whose earlier deletion the model has already finished.
    let is_being_deleted = present.is_empty() && shown.is("IndexStatus", "DELETING");
    let is_allowed = present.iter().any(|it| is_equal(it, shown));
    if is_allowed || is_being_deleted || is_changing(name, shown) {
        return Some(shown.clone());
    }
    if may_be_absent && says_nothing(name, shown) {
        return None;
    }
    Some(match (*present.first()?, shown) {
        (Value::Object(_), Value::Object(fields)) => nearest_fields(&present, fields),
        (Value::Array(_), Value::Array(list)) => nearest_elements(allowed, list),
        (first, _) => first.clone(),
    })
}

fn nearest_fields(allowed: &[&Value], shown: &Map<String, Value>) -> Value {
    let of_allowed = allowed.iter().flat_map(|it| it.as_object()).flatten();
    let names = BTreeSet::from_iter(of_allowed.chain(shown).map(|(name, _)| name));
    let field = |name: &String| {
        let values = Vec::from_iter(allowed.iter().map(|it| it.get(name)));
        Some((name.clone(), nearest(name, &values, shown.get(name))?))
    };
    names.into_iter().filter_map(field).collect()
}

fn nearest_elements(allowed: &[Option<&Value>], shown: &[Value]) -> Value {
    let lists = Vec::from_iter(allowed.iter().map(|it| it.map(elements).unwrap_or_default()));
    let mut selectors = Vec::new();
    for selector in lists.iter().copied().flatten().chain(shown).map(selector) {
        if !selectors.contains(&selector) {
            selectors.push(selector);
        }
    }
    let element = |selector: &Value| {
        let values = Vec::from_iter(lists.iter().map(|it| selected(it, selector)));
        nearest("", &values, selected(shown, selector))
    };
    selectors.iter().filter_map(element).collect()
}

fn selected<'l>(list: &'l [Value], wanted: &Value) -> Option<&'l Value> {
    list.iter().find(|it| selector(it) == *wanted)
}

/// The field that identifies an element of a list, whose order is not promised.
pub fn selector(element: &Value) -> Value {
    let mut names = ["IndexName", "AttributeName"].into_iter();
    let selector = names.find_map(|it| Some(json!({ it: element.get(it)? })));
    selector.unwrap_or_else(|| element.clone())
}

/// Numbers are compared by value, so that 1 is 1.0.
pub fn is_equal(one: &Value, other: &Value) -> bool {
    one == other || (one.is_number() && one.as_f64() == other.as_f64())
}

/// Whether a value is a status such as UPDATING, or a setting with such a status. It is always allowed, because
/// DynamoDB may still be busy with an earlier change of that setting (record 20.14).
fn is_changing(name: &str, value: &Value) -> bool {
    let status = match name.ends_with("Status") {
        true => value,
        false => value.at("Status"),
    };
    STATUSES_OF_CHANGE.iter().any(|it| status == it)
}

/// Whether a value is equivalent to an absent member, such as an empty list or a disabled setting. A value with an
/// empty `name`, such as a whole description, never is.
pub fn says_nothing(name: &str, value: &Value) -> bool {
    let is_off = |it: &Value| *it == false || it == "DISABLED";
    match value {
        _ if name.is_empty() => false,
        // The other fields of a setting that is switched off have no effect.
        Value::Object(fields) => fields.values().any(is_off) || fields.iter().all(|(name, it)| says_nothing(name, it)),
        Value::Array(list) => list.is_empty(),
        Value::String(text) => text.is_empty() || text == DEFAULT_TABLE_CLASS,
        Value::Number(number) => {
            number.as_i64() == Some(NO_THROUGHPUT_LIMIT) || (name.ends_with("CapacityUnits") && *value == 0)
        }
        other => other.is_null() || is_off(other),
    }
}

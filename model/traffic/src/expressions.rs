//! Generates the cases of short expressions: valid ones, and those with one [fault](faults).
//!
//! A *form* is one production of a grammar, or a pair of nested or neighbouring ones. Each form is sent in every
//! *place* that takes its kind of expression, and each place is a case. The [spelling](spelling::Spelling) changes from
//! form to form and from place to place, so every valid form is sent with and without placeholders.
//!
//! A form states its own result. Nothing here evaluates an expression, so these cases also judge the reference model.

mod conditions;
mod faults;
mod key_conditions;
mod lexical;
mod partiql;
mod path;
mod projections;
mod spelling;
mod updates;

use serde_json::{Value, json};

/// The name of a place, and the members `tables` and `steps` of its case.
pub type Place = (&'static str, Value);

/// Generates the cases of one kind of expression.
type Generator = fn() -> Vec<Place>;

const KINDS: [(&str, Generator); 9] = [
    ("faults", faults::places),
    ("conditions", conditions::of_writes),
    ("filters", conditions::of_reads),
    ("key-conditions", key_conditions::places),
    ("partiql", partiql::places),
    ("projections", projections::places),
    ("reserved-words", lexical::with_reserved_words),
    ("updates", updates::places),
    ("white-space", lexical::with_white_space),
];

/// The kinds of expression.
pub fn kinds() -> [&'static str; KINDS.len()] {
    KINDS.map(|(name, _)| name)
}

/// The places of a kind of expression. `None` if there is no such kind.
pub fn places(kind: &str) -> Option<Vec<Place>> {
    let (_, generate) = KINDS.iter().find(|(name, _)| *name == kind)?;
    Some(generate())
}

/// `object` with the members of `more`.
fn with(mut object: Value, more: Value) -> Value {
    if let (Value::Object(object), Value::Object(more)) = (&mut object, more) {
        object.extend(more);
    }
    object
}

/// An object that takes over its members. `json!` would copy them.
fn object<const N: usize>(members: [(&str, Value); N]) -> Value {
    Value::from_iter(members)
}

/// The members of a case whose only table is `t`.
fn case(table: Value, steps: impl IntoIterator<Item = Value>) -> Value {
    object([("tables", object([("t", table)])), ("steps", Value::from_iter(steps))])
}

/// A step that has to succeed.
fn call(operation: &str, request: Value) -> Value {
    object([("call", operation.into()), ("in", request)])
}

/// A step whose response has to match a pattern.
fn call_for(operation: &str, request: Value, body: Value) -> Value {
    with(call(operation, request), object([("expect", object([("body", body)]))]))
}

/// The request of a transaction, with the kind and the members of each action.
fn transaction<const N: usize>(actions: [(&str, Value); N]) -> Value {
    object([("TransactItems", Value::from_iter(actions.map(|it| object([it]))))])
}

fn number(value: usize) -> Value {
    json!({ "N": value.to_string() })
}

/// The element whose turn it is.
fn in_turn<T: Copy>(elements: &[T], turn: usize) -> Option<T> {
    elements.get(turn.checked_rem(elements.len())?).copied()
}

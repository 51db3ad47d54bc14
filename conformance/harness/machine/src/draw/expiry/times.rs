//! The named values that `draw::expiry` puts into the time-to-live attribute of items. An item's label includes the name of its value. The
//! *long wait* is the program's wait of [`LONG_WAIT_S`], in which items expire.
//!
//! A *spelling* is one way to write a time as a DynamoDB number.

use serde_json::{Value, json};

use crate::Known;
use crate::attribute::Scalar;
use crate::operation::Operation;
use crate::state::expiry::{EXPIRY_AGE_S_MAX, Spelling};
use crate::time::{DAY_S, EXPIRY_WAIT_S, HOUR_S};

/// An expiry time that passes during the long wait.
pub(super) const DUE: &str = "due";
/// An expiry time that passed before the program began.
pub(super) const PAST: &str = "past";
/// An expiry time that is still days away when the long wait ends.
pub(super) const NOT_YET_DUE: &str = "not yet due";
pub(super) const FOUR_YEARS_OLD: &str = "four years old";
pub(super) const A_STRING: &str = "a string";
/// The item lacks the attribute.
pub(super) const NONE: &str = "none";

/// Seconds from the start of the program to [`DUE`]. All changes of settings are complete by then.
const DUE_S: i64 = 3 * DAY_S;
/// After this wait, every item that is [`DUE`] has to be gone.
pub(super) const LONG_WAIT_S: i64 = DUE_S + EXPIRY_WAIT_S + HOUR_S;
const YEAR_S: i64 = 365 * DAY_S;

/// The name of each time in whole seconds, and its distance from the start of the program.
const WHOLE_TIMES: [(&str, i64); 6] = [
    (DUE, DUE_S),
    (PAST, -HOUR_S),
    (NOT_YET_DUE, LONG_WAIT_S + 3 * DAY_S),
    (FOUR_YEARS_OLD, -EXPIRY_AGE_S_MAX + YEAR_S),
    ("six years old", -EXPIRY_AGE_S_MAX - YEAR_S),
    ("due in its low 32 bits", DUE_S + (1 << 32)),
];

#[derive(Clone)]
pub(crate) struct NamedValue {
    pub name: &'static str,
    pub value: Value,
}

/// A time that the program defines at its start.
struct DefinedTime {
    name: &'static str,
    ahead_s: i64,
    spelling: Spelling,
}

/// The times in the order of their numbers: those in whole seconds, and then [`DUE`] in each unusual spelling.
fn defined_times() -> impl Iterator<Item = DefinedTime> {
    let whole = WHOLE_TIMES.map(|(name, ahead_s)| DefinedTime {
        name,
        ahead_s,
        spelling: Spelling::WHOLE,
    });
    let unusual = Spelling::UNUSUAL.map(|spelling| DefinedTime {
        name: spelling.name,
        ahead_s: DUE_S,
        spelling,
    });
    whole.into_iter().chain(unusual)
}

/// The operations that define the times.
pub(super) fn definitions() -> Vec<Operation> {
    let define = |time: DefinedTime| Operation::DefineExpiry {
        ahead_s: time.ahead_s,
        spelling: time.spelling,
    };
    defined_times().map(define).collect()
}

/// The value of the first time that a program defines after the [`definitions`], in whole seconds.
pub(super) fn next_defined() -> Value {
    Scalar::N.value(&Spelling::WHOLE.text(defined_times().count()))
}

/// Values that resemble the first time to live of a program, and expire nothing (TTL-005).
pub(crate) fn lookalikes() -> [NamedValue; 9] {
    let time = Spelling::WHOLE.text(0);
    let values = [
        (A_STRING, json!({ "S": time })),
        ("a set", json!({ "NS": [time] })),
        ("a list", json!({ "L": [{ "N": time }] })),
        ("null", json!({ "NULL": true })),
        ("milliseconds", json!({ "N": format!("{time}000") })),
        ("negative", json!({ "N": format!("-{time}") })),
        ("zero", json!({ "N": "0" })),
        ("a duration", json!({ "N": "3600" })),
        ("beyond 64 bits", json!({ "N": "1E+30" })),
    ];
    values.map(|(name, value)| NamedValue { name, value })
}

/// Every defined time, and every lookalike.
pub(super) fn all() -> Vec<NamedValue> {
    let times = defined_times()
        .enumerate()
        .map(|(number, time)| NamedValue {
            name: time.name,
            value: Scalar::N.value(&time.spelling.text(number)),
        });
    times.chain(lookalikes()).collect()
}

/// The attribute value with this name. Returns `None` for [`NONE`], and panics on an unknown name.
pub(super) fn value_of(name: &str) -> Option<Value> {
    if name == NONE {
        return None;
    }
    let named = all().into_iter().find(|time| time.name == name);
    Some(named.known("a time to live").value)
}

//! The named values that the program in `generator::expiry` puts into the time-to-live attribute of items. An item's
//! label includes the name of its value.
//!
//! An expiry time depends on when the program runs, so it cannot be a literal. The program begins with [`definitions`],
//! which compute the times and store them in variables numbered from 0. An item refers to such a variable by its
//! number, through [`Spelling::text`]. A [`Spelling`] is one way to write a time as a DynamoDB number, such as whole
//! seconds.

use lookback_machine::Known;
use lookback_machine::attribute::Scalar;
use lookback_machine::operation::Operation;
use lookback_machine::state::expiry::{EXPIRY_AGE_S_MAX, Spelling};
use lookback_machine::time::{DAY_S, EXPIRY_WAIT_S, HOUR_S};
use serde_json::{Value, json};

/// An expiry time that passes during the program's long wait, [`LONG_WAIT_S`].
pub(super) const DUE: &str = "due";
/// An expiry time that passed before the program began.
pub(super) const PAST: &str = "past";
/// An expiry time that is still days away when the long wait ends.
pub(super) const NOT_YET_DUE: &str = "not yet due";
/// DynamoDB ignores an expiry time that is over five years old, so this one still counts.
pub(super) const FOUR_YEARS_OLD: &str = "four years old";
/// The time [`DUE`] as a string, which expires nothing.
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
    // Over a century away, but due for a service that truncates times to 32 bits.
    ("due in its low 32 bits", DUE_S + (1 << 32)),
];

/// A time that the program defines at its start.
struct DefinedTime {
    name: &'static str,
    ahead_s: i64,
    spelling: Spelling,
}

/// The times in the order of their variables: those in whole seconds, and then [`DUE`] in each unusual spelling.
fn defined_times() -> Vec<DefinedTime> {
    let time = |name, ahead_s, spelling| DefinedTime { name, ahead_s, spelling };
    let whole = WHOLE_TIMES.map(|(name, ahead_s)| time(name, ahead_s, Spelling::WHOLE));
    let unusual = Spelling::UNUSUAL.map(|spelling| time(spelling.name, DUE_S, spelling));
    whole.into_iter().chain(unusual).collect()
}

/// The operations that define the times.
pub(super) fn definitions() -> Vec<Operation> {
    let define = |time: DefinedTime| Operation::DefineExpiry { ahead_s: time.ahead_s, spelling: time.spelling };
    defined_times().into_iter().map(define).collect()
}

/// The value of the first time that a program defines after the [`definitions`], in whole seconds.
pub(super) fn next_defined() -> Value {
    let next_number = defined_times().len();
    Scalar::N.value(&Spelling::WHOLE.text(next_number))
}

/// Values that resemble the first expiry time that a program defines, but must not expire an item (clause TTL-005),
/// each after its name.
pub(crate) fn lookalikes() -> [(&'static str, Value); 9] {
    let first_number = 0;
    let time = Spelling::WHOLE.text(first_number);
    [
        (A_STRING, json!({ "S": time })),
        ("a set", json!({ "NS": [time] })),
        ("a list", json!({ "L": [{ "N": time }] })),
        ("null", json!({ "NULL": true })),
        ("milliseconds", json!({ "N": format!("{time}000") })),
        ("negative", json!({ "N": format!("-{time}") })),
        ("zero", json!({ "N": "0" })),
        ("a duration", json!({ "N": "3600" })),
        ("beyond 64 bits", json!({ "N": "1E+30" })),
    ]
}

/// Every defined time, and every lookalike, each after its name.
pub(super) fn all() -> Vec<(&'static str, Value)> {
    let mut values = Vec::new();
    for (number, time) in defined_times().into_iter().enumerate() {
        values.push((time.name, Scalar::N.value(&time.spelling.text(number))));
    }
    values.extend(lookalikes());
    values
}

/// The attribute value with this name. Returns `None` for [`NONE`], and panics on an unknown name.
pub(super) fn value_of(name: &str) -> Option<Value> {
    if name == NONE {
        return None;
    }
    let named = all().into_iter().find(|(other, _)| *other == name);
    let (_, value) = named.known("a time to live");
    Some(value)
}

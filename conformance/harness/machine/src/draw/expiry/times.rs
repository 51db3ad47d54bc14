//! What an item may have under the attribute of the time to live.

use serde_json::{Value, json};

use crate::state::expiry::{EXPIRY_AGE_S_MAX, Spelling};
use crate::state::{DAY_S, EXPIRY_WAIT_S, HOUR_S};
use crate::step::variable;

/// Later than every change of a setting.
pub(super) const DUE_S: i64 = 3 * DAY_S;
pub(super) const WAIT_S: i64 = DUE_S + EXPIRY_WAIT_S + HOUR_S;
/// The times to live in whole seconds, by their numbers: a name, and the seconds from the start.
pub(super) const TIMES: [(&str, i64); 6] = [
    ("due", DUE_S),
    ("past", -HOUR_S),
    ("not yet due", WAIT_S + 3 * DAY_S),
    ("four years old", 365 * DAY_S - EXPIRY_AGE_S_MAX),
    ("six years old", -365 * DAY_S - EXPIRY_AGE_S_MAX),
    ("due in its low 32 bits", DUE_S + (1 << 32)),
];

/// What an item has under the attribute of the time to live, with its name.
type Version = (&'static str, Option<Value>);

/// Values that resemble the time to live of this number, and expire nothing (TTL-005).
pub(crate) fn lookalikes(number: usize) -> [(&'static str, Value); 9] {
    let time = variable("expiry", number);
    [
        ("a string", json!({ "S": time })),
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

pub(super) fn versions() -> Vec<Version> {
    let whole = TIMES.map(|it| (it.0, Spelling::WHOLE));
    let times = whole.into_iter().chain(Spelling::OTHERS).enumerate();
    let times = times.map(|(number, (name, it))| (name, json!({ "N": it.text(number) })));
    let values = times
        .chain(lookalikes(0))
        .map(|(name, it)| (name, Some(it)));
    values.chain([("none", None)]).collect()
}

pub(super) fn version(name: &str) -> Option<Value> {
    versions().into_iter().find(|it| it.0 == name)?.1
}

//! Says how two DynamoDB items differ, for the operator `$item` and for lists of items.

use serde_json::Value;

use super::difference::shown;
pub use lookback_findings::equality::{equal, has};

/// Describes the first difference between two items; `None` if they are equal.
pub fn differs(expected: &Value, actual: &Value) -> Option<String> {
    let (Some(expected), Some(fields)) = (expected.as_object(), actual.as_object()) else {
        return (expected != actual).then(|| shown(actual));
    };
    let first_mismatch =
        expected.iter().find(|(name, value)| !fields.get(*name).is_some_and(|other| equal(value, other)));
    if let Some((name, _)) = first_mismatch {
        let got = fields.get(name).map_or_else(|| "nothing".to_owned(), shown);
        return Some(format!("{got} for {name}"));
    }
    fields.keys().find(|name| !expected.contains_key(*name)).map(|name| format!("also {name}: {}", shown(actual)))
}

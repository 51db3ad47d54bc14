//! Functions for serde's `deserialize_with`, which keep the numbers of profiles and plans within their limits.
//!
//! A field may be a number, or a list or an object of them.

use serde::de::{DeserializeOwned, Error};
use serde::{Deserialize, Deserializer};
use serde_json::Value;

use crate::limits::{LOAD_COUNT, LOAD_KEYS, LOAD_PADDING, LOAD_TIME, Limit};

/// Clients, nodes, routers or partitions.
pub fn count<'de, D: Deserializer<'de>, T: DeserializeOwned>(field: D) -> Result<T, D::Error> {
    within(LOAD_COUNT, 1.0, field)
}

/// The keys of a table.
pub fn keys<'de, D: Deserializer<'de>, T: DeserializeOwned>(field: D) -> Result<T, D::Error> {
    within(LOAD_KEYS, 1.0, field)
}

/// The padding of an item, in bytes.
pub fn padding<'de, D: Deserializer<'de>, T: DeserializeOwned>(field: D) -> Result<T, D::Error> {
    within(LOAD_PADDING, 1.0, field)
}

/// Times in microseconds.
pub fn time_us<'de, D: Deserializer<'de>, T: DeserializeOwned>(field: D) -> Result<T, D::Error> {
    within(LOAD_TIME, 1e-6, field)
}

/// A time in seconds.
pub fn time_s<'de, D: Deserializer<'de>, T: DeserializeOwned>(field: D) -> Result<T, D::Error> {
    within(LOAD_TIME, 1.0, field)
}

/// `scale` converts the field's unit to that of the limit.
fn within<'de, D: Deserializer<'de>, T: DeserializeOwned>(limit: Limit, scale: f64, field: D) -> Result<T, D::Error> {
    let value = Value::deserialize(field)?;
    let amount = (magnitude(&value) * scale) as usize;
    limit.check(amount).map_err(Error::custom)?;
    T::deserialize(value).map_err(Error::custom)
}

fn magnitude(value: &Value) -> f64 {
    match value {
        Value::Array(values) => values.iter().map(magnitude).fold(0.0, f64::max),
        Value::Object(fields) => fields.values().map(magnitude).fold(0.0, f64::max),
        other => other.as_f64().map_or(0.0, f64::abs),
    }
}

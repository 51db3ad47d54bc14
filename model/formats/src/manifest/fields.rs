//! Checks the fields of a manifest one by one, so that an error names its field and a reader can go on without it.

use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use super::ManifestTime;

/// The count that stands in for an invalid one.
pub const UNKNOWN_COUNT: u64 = u64::MAX;

#[derive(Clone, Copy)]
pub(super) enum Kind {
    Text,
    Count,
    Time,
}

/// What becomes of a manifest whose field is missing or invalid.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Need {
    /// Its data cannot be found or understood.
    Essential,
    /// It is faulty, but its data can be read.
    Required,
    /// Like `Required`, but the field may be missing or null.
    Optional,
}

/// What could be read of a manifest.
#[derive(Debug)]
pub struct Salvaged<T> {
    /// `None` if the data cannot be read by it. An invalid text is empty here, and an invalid count is
    /// [`UNKNOWN_COUNT`].
    pub content: Option<T>,
    /// One message for each field that is missing or invalid.
    pub faults: Vec<String>,
}

impl<T> Salvaged<T> {
    /// The content, unless it has a fault.
    pub(super) fn whole(self) -> Result<T, String> {
        let content = self.content.filter(|_| self.faults.is_empty());
        content.ok_or_else(|| self.faults.join("; "))
    }
}

pub(super) fn salvage<T: DeserializeOwned>(bytes: &[u8], fields: &[(&str, Kind, Need)]) -> Salvaged<T> {
    let unusable = |faults| Salvaged { content: None, faults };
    let error = match serde_json::from_slice(bytes) {
        Ok(content) => {
            return Salvaged { content: Some(content), faults: Vec::new() };
        }
        Err(error) => format!("invalid JSON document: {error}"),
    };
    let mut object: Map<String, Value> = match serde_json::from_slice(bytes) {
        Ok(object) => object,
        Err(error) => return unusable(vec![format!("invalid JSON document: {error}")]),
    };
    let (mut faults, mut is_usable) = (Vec::new(), true);
    for &(name, kind, need) in fields {
        let value = object.get(name).unwrap_or(&Value::Null);
        let (is_valid, expected, substitute) = match kind {
            Kind::Text => (value.is_string(), "a string", "".into()),
            Kind::Count => (value.is_u64(), "a count", UNKNOWN_COUNT.into()),
            Kind::Time => (
                serde_json::from_value::<ManifestTime>(value.clone()).is_ok(),
                "a time in ISO 8601",
                ManifestTime(0).to_string().into(),
            ),
        };
        if is_valid || (need == Need::Optional && value.is_null()) {
            continue;
        }
        faults.push(match object.contains_key(name) {
            true => format!("{name} is {value}, and should be {expected}"),
            false => format!("missing field `{name}`"),
        });
        is_usable &= need != Need::Essential;
        match need {
            Need::Optional => object.remove(name),
            _ => object.insert(name.to_owned(), substitute),
        };
    }
    // A field that occurs twice leaves open which value counts.
    if faults.is_empty() {
        return unusable(vec![error]);
    }
    let content = serde_json::from_value(object.into()).ok();
    Salvaged { content: content.filter(|_| is_usable), faults }
}

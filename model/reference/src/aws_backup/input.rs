//! Reads the members of a request. Those that came in a URL are texts, whatever their type.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use super::error::Error;

/// A request, or an object in it. A member that is null counts as absent.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Input(Map<String, Value>);

fn mistyped(member: &str, kind: &str) -> Error {
    Error::new("SerializationException", format!("{member} is not {kind}"))
}

impl Input {
    pub fn parse(body: &[u8]) -> Result<Self, Error> {
        let members = serde_json::from_slice(body);
        members.map(Self).map_err(|_| mistyped("The request", "a JSON object"))
    }

    /// A member that `read` understands. `kind` names its type in the error.
    fn get<'a, T>(
        &'a self,
        member: &str,
        kind: &str,
        read: impl FnOnce(&'a Value) -> Option<T>,
    ) -> Result<Option<T>, Error> {
        let value = self.0.get(member).filter(|it| !it.is_null());
        value.map(|value| read(value).ok_or_else(|| mistyped(member, kind))).transpose()
    }

    /// An empty text counts as absent.
    pub fn optional_text(&self, member: &str) -> Result<Option<&str>, Error> {
        let text = self.get(member, "a string", Value::as_str)?;
        Ok(text.filter(|it| !it.is_empty()))
    }

    pub fn text(&self, member: &str) -> Result<&str, Error> {
        self.optional_text(member)?.ok_or_else(|| Error::missing(member))
    }

    /// False if it is absent.
    pub fn flag(&self, member: &str) -> Result<bool, Error> {
        let read = |it: &Value| it.as_bool().or_else(|| it.as_str()?.to_ascii_lowercase().parse().ok());
        Ok(self.get(member, "a boolean", read)?.unwrap_or(false))
    }

    /// An integer within `min..=max`.
    pub fn integer(&self, member: &str, min: i64, max: i64) -> Result<Option<i64>, Error> {
        let read = |it: &Value| it.as_i64().or_else(|| it.as_str()?.parse().ok());
        match self.get(member, "an integer", read)? {
            Some(number) if !(min..=max).contains(&number) => {
                Err(Error::invalid_value(format!("{member} must be from {min} to {max}")))
            }
            number => Ok(number),
        }
    }

    /// A time in ISO 8601 or in epoch seconds, as microseconds since the Unix epoch.
    pub fn instant_us(&self, member: &str) -> Result<Option<i64>, Error> {
        self.get(member, "a time", |value| {
            let text = value.as_str().unwrap_or_default();
            let seconds = value.as_f64().or(text.parse().ok());
            let instant = text.parse().ok().map(jiff::Timestamp::as_microsecond);
            instant.or(seconds.map(|it| (it * 1e6).round() as i64))
        })
    }

    pub fn object(&self, member: &str) -> Result<Option<Self>, Error> {
        self.get(member, "an object", |it| it.as_object().cloned().map(Self))
    }

    /// A list of objects; empty if it is absent.
    pub fn objects(&self, member: &str) -> Result<Vec<Self>, Error> {
        let read = |it: &Value| it.as_array()?.iter().map(|it| it.as_object().cloned().map(Self)).collect();
        Ok(self.get(member, "a list of objects", read)?.unwrap_or_default())
    }

    /// A list of texts; empty if it is absent.
    pub fn texts(&self, member: &str) -> Result<Vec<String>, Error> {
        let read = |it: &Value| it.as_array()?.iter().map(|it| it.as_str().map(str::to_owned)).collect();
        Ok(self.get(member, "a list of strings", read)?.unwrap_or_default())
    }

    /// An object whose values `read` understands; empty if it is absent.
    pub fn map<T>(
        &self,
        member: &str,
        kind: &str,
        read: fn(&Value) -> Option<T>,
    ) -> Result<BTreeMap<String, T>, Error> {
        let entry = |(key, value): (&String, &Value)| Some((key.clone(), read(value)?));
        let map = self.get(member, kind, |it| it.as_object()?.iter().map(entry).collect())?;
        Ok(map.unwrap_or_default())
    }

    /// The id of a `plan` or a `selection`, which is a UUID (rule 69).
    pub fn id(&self, member: &str, kind: &str) -> Result<&str, Error> {
        let id = self.text(member)?;
        let is_uuid = id.split('-').map(str::len).eq([8, 4, 4, 4, 12])
            && id.bytes().all(|it| it == b'-' || it.is_ascii_hexdigit());
        is_uuid.then_some(id).ok_or_else(|| Error::invalid_value(format!("Invalid Backup {kind} ID")))
    }

    /// The name of a rule or a selection.
    pub fn name(&self, member: &str) -> Result<&str, Error> {
        let name = self.text(member)?;
        match name.len() <= 50 && name.bytes().all(|it| it.is_ascii_alphanumeric() || b"-_.".contains(&it)) {
            true => Ok(name),
            false => {
                Err(Error::invalid_value(format!("{member} has 1 to 50 letters, digits, hyphens, underscores or dots")))
            }
        }
    }

    pub fn members(&self) -> impl Iterator<Item = &String> {
        self.0.keys()
    }

    /// The members that have a value, for a response that repeats them.
    pub fn to_value(&self) -> Value {
        Value::from_iter(self.0.clone().into_iter().filter(|(_, it)| !it.is_null()))
    }

    /// The texts of the members with this name in any letter case (rule 29).
    pub fn texts_in_any_case(&self, member: &str) -> Result<Vec<&str>, Error> {
        let names = self.0.keys().filter(|it| it.eq_ignore_ascii_case(member));
        names.filter_map(|name| self.optional_text(name).transpose()).collect()
    }
}

//! Versioned JSON files. The format version is the member `version`, which defaults to 1.

use std::fmt;

use serde::de::value::StrDeserializer;
use serde::de::{DeserializeOwned, DeserializeSeed, Error as _, IgnoredAny, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, forward_to_deserialize_any};
use serde_json::{Map, Value, json};

use crate::json::naming_the_limit;

/// The JSON member that holds the version.
const VERSION_MEMBER: &str = "version";

/// Parses a file with a format version from 1 to `newest`. `T` does not need a `version` field.
///
/// # Errors
/// The version is unsupported, or the text does not match `T`. Syntax errors include the line and column.
pub fn read<T: DeserializeOwned>(text: &str, newest: u32) -> Result<T, serde_json::Error> {
    // Check the version first: errors about a newer format's members would be misleading.
    if let Ok(VersionOnly { version }) = serde_json::from_str(text) {
        check_version(version, newest)?;
    }
    let mut deserializer = serde_json::Deserializer::from_str(text);
    let value =
        T::deserialize(VersionedFile(&mut deserializer)).map_err(|error| naming_the_limit(text.as_bytes(), error))?;
    deserializer.end()?;
    Ok(value)
}

/// Adds `version` to the JSON Schema of a type that has no such field. `newest` is the highest version allowed.
pub fn describe(schema: &mut Map<String, Value>, newest: u32) {
    if let Some(Value::Object(members)) = schema.get_mut("properties") {
        let version = json!({
            "description": "The version of the format; without it, 1.",
            "type": "integer",
            "minimum": 1,
            "maximum": newest,
            "default": 1,
        });
        members.insert(VERSION_MEMBER.to_owned(), version);
    }
}

#[derive(Deserialize)]
struct VersionOnly {
    #[serde(default = "default_version")]
    version: Value,
}

fn default_version() -> Value {
    1.into()
}

fn check_version(version: Value, newest: u32) -> Result<(), serde_json::Error> {
    let error = match version.as_u64() {
        Some(known) if (1..=u64::from(newest)).contains(&known) => return Ok(()),
        Some(newer) if newer > 0 => format!(
            "this file has version {newer} of its format, and this release reads up to version {newest}; upgrade to a newer \
             release of Lookback"
        ),
        _ if newest == 1 => format!("`version` can only be 1, not {version}"),
        _ => format!("`version` is a whole number from 1 to {newest}, not {version}"),
    };
    Err(serde_json::Error::custom(error))
}

/// A deserializer that hides the member `version` from a struct that has no such field.
struct VersionedFile<D>(D);

impl<'de, D: Deserializer<'de>> Deserializer<'de> for VersionedFile<D> {
    type Error = D::Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        self.0.deserialize_any(visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        members: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, D::Error> {
        if members.contains(&VERSION_MEMBER) {
            self.0.deserialize_struct(name, members, visitor)
        } else {
            self.0.deserialize_struct(name, members, SkipVersion(visitor))
        }
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf option unit unit_struct
        newtype_struct seq tuple tuple_struct map enum identifier ignored_any
    }
}

/// Wraps a visitor or its map access, and skips the member `version`.
struct SkipVersion<T>(T);

impl<'de, V: Visitor<'de>> Visitor<'de> for SkipVersion<V> {
    type Value = V::Value;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.expecting(formatter)
    }

    fn visit_map<A: MapAccess<'de>>(self, members: A) -> Result<V::Value, A::Error> {
        self.0.visit_map(SkipVersion(members))
    }
}

impl<'de, A: MapAccess<'de>> MapAccess<'de> for SkipVersion<A> {
    type Error = A::Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, A::Error> {
        while let Some(member) = self.0.next_key::<String>()? {
            if member != VERSION_MEMBER {
                return seed.deserialize(StrDeserializer::new(&member)).map(Some);
            }
            self.0.next_value::<IgnoredAny>()?;
        }
        Ok(None)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, A::Error> {
        self.0.next_value_seed(seed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, PartialEq, Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Sample {
        name: String,
        #[serde(default)]
        size: u32,
    }

    fn error(text: &str) -> String {
        read::<Sample>(text, 2).unwrap_err().to_string()
    }

    #[test]
    fn the_version_is_optional() {
        let sample = Sample { name: "a".to_owned(), size: 3 };
        assert_eq!(read::<Sample>(r#"{"name": "a", "size": 3}"#, 2).unwrap(), sample);
        assert_eq!(read::<Sample>(r#"{"version": 2, "name": "a", "size": 3}"#, 2).unwrap(), sample);
    }

    #[test]
    fn a_newer_version_is_reported_before_unknown_members() {
        let message = error(r#"{"name": "a", "colour": "red", "version": 3}"#);
        assert!(message.contains("version 3") && message.contains("newer release"), "{message}");
        for wrong in ["0", "-1", "1.5", "\"1\"", "null"] {
            let message = error(&format!(r#"{{"name": "a", "version": {wrong}}}"#));
            assert!(message.contains("from 1 to 2") && message.contains(wrong), "{message}");
        }
    }

    #[test]
    fn an_unknown_member_is_reported_with_its_position() {
        let message = error("{\"version\": 1, \"name\": \"a\",\n \"colour\": \"red\"}");
        assert!(message.contains("`colour`") && message.contains("line 2 column 9"), "{message}");
        assert!(error("{\"name\": \"a\"} {").contains("trailing"));
    }

    #[test]
    fn a_struct_with_a_version_field_receives_it() {
        #[derive(Deserialize)]
        struct Versioned {
            version: u32,
        }
        assert_eq!(read::<Versioned>(r#"{"version": 2}"#, 2).unwrap().version, 2);
    }
}

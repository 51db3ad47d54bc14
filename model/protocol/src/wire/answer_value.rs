//! Serializes validated attribute values directly to JSON, for responses.

use serde::ser::{Serialize, SerializeMap, Serializer};

use super::value::Base64Bytes;
use crate::number::Number;
use crate::value::{AttributeValue, Attributes};

impl Serialize for AttributeValue {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(Some(1))?;
        let descriptor = self.descriptor();
        match self {
            Self::S(text) => map.serialize_entry(descriptor, text)?,
            Self::N(number) => map.serialize_entry(descriptor, &NumberText(number))?,
            Self::B(bytes) => map.serialize_entry(descriptor, &Base64Bytes(bytes))?,
            Self::Ss(set) => map.serialize_entry(descriptor, &**set)?,
            Self::Ns(set) => map.serialize_entry(descriptor, &IterArray(|| set.iter().map(NumberText)))?,
            Self::Bs(set) => {
                map.serialize_entry(descriptor, &IterArray(|| set.iter().map(|bytes| Base64Bytes(bytes))))?;
            }
            Self::M(values) => map.serialize_entry(descriptor, &AttributeMap(values))?,
            Self::L(values) => map.serialize_entry(descriptor, values)?,
            Self::Bool(value) => map.serialize_entry(descriptor, value)?,
            Self::Null => map.serialize_entry(descriptor, &true)?,
        }
        map.end()
    }
}

/// Serializes attributes as a JSON object.
pub(super) struct AttributeMap<'a>(pub(super) &'a Attributes);

impl Serialize for AttributeMap<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter())
    }
}

/// Appends an item as canonical JSON, with sorted attributes and sets and normalised numbers. Equal items give equal
/// bytes.
pub fn write_item(item: &Attributes, out: &mut Vec<u8>) {
    // Writing strings to memory does not fail.
    let _ = sonic_rs::to_writer(out, &AttributeMap(item));
}

/// A number as a string (WIRE-005).
struct NumberText<'n>(&'n Number);

impl Serialize for NumberText<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self.0)
    }
}

/// Serializes an iterator as an array.
struct IterArray<F>(F);

impl<F: Fn() -> I, I: Iterator<Item: Serialize>> Serialize for IterArray<F> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq((self.0)())
    }
}

//! Attribute values of a request, before validation.

use std::collections::BTreeMap;
use std::fmt;
use std::marker::PhantomData;

use base64::Engine as _;
use base64::display::Base64Display;
use base64::engine::general_purpose::STANDARD;
use serde::de::{Deserialize, DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde::ser::{Serialize, SerializeMap, Serializer};

use crate::shape::mismatch::{
    Expected, JsonType, NULL_IN_BINARY_SET, NULL_IN_NUMBER_SET, NULL_IN_STRING_SET, mismatch, parse_boolean,
};

/// An unvalidated item or key.
pub type WireItem = BTreeMap<String, WireValue>;

/// An unvalidated attribute value.
///
/// Deserialization rejects wrong JSON types, invalid base64 (WIRE-004, -005) and nulls in sets (ITEM-008).
/// [`WireValue::into_value`] reports all other errors.
#[derive(Clone, Debug, PartialEq)]
pub enum WireValue {
    /// A string.
    S(String),
    /// A number as unparsed text.
    N(String),
    /// Bytes.
    B(Vec<u8>),
    /// A set of strings.
    Ss(Vec<String>),
    /// A set of numbers.
    Ns(Vec<String>),
    /// A set of binaries.
    Bs(Vec<Vec<u8>>),
    /// A map.
    M(BTreeMap<String, WireValue>),
    /// A list.
    L(Vec<WireValue>),
    Bool(bool),
    /// The null value. `false` is invalid.
    Null(bool),
    /// No type descriptor. This is invalid.
    Empty,
    /// More than one type descriptor. This is invalid.
    Several,
}

/// One of the ten type descriptors, or an unknown name.
enum Descriptor {
    S,
    N,
    B,
    Ss,
    Ns,
    Bs,
    M,
    L,
    Bool,
    Null,
    Unknown,
}

impl<'de> Deserialize<'de> for Descriptor {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct DescriptorVisitor;
        impl Visitor<'_> for DescriptorVisitor {
            type Value = Descriptor;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a type descriptor")
            }

            fn visit_str<E>(self, name: &str) -> Result<Descriptor, E> {
                Ok(match name {
                    "S" => Descriptor::S,
                    "N" => Descriptor::N,
                    "B" => Descriptor::B,
                    "SS" => Descriptor::Ss,
                    "NS" => Descriptor::Ns,
                    "BS" => Descriptor::Bs,
                    "M" => Descriptor::M,
                    "L" => Descriptor::L,
                    "BOOL" => Descriptor::Bool,
                    "NULL" => Descriptor::Null,
                    _ => Descriptor::Unknown,
                })
            }
        }
        deserializer.deserialize_str(DescriptorVisitor)
    }
}

impl<'de> Deserialize<'de> for WireValue {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let value = ContentVisitor::<Self>(PhantomData).deserialize(deserializer)?;
        Ok(value.unwrap_or(Self::Empty))
    }
}

/// The value that follows a type descriptor. Null counts as absent.
trait Content<'de>: Sized {
    /// The expected JSON type, which selects the message for a mismatch.
    const EXPECTED: Expected;

    fn from_str<E: Error>(_text: &str) -> Result<Self, E> {
        Err(E::custom(mismatch(JsonType::String, Self::EXPECTED)))
    }

    fn from_bool<E: Error>(value: bool) -> Result<Self, E> {
        Err(E::custom(mismatch(value.into(), Self::EXPECTED)))
    }

    fn from_seq<A: SeqAccess<'de>>(_list: A) -> Result<Self, A::Error> {
        Err(A::Error::custom(mismatch(JsonType::List, Self::EXPECTED)))
    }

    fn from_map<A: MapAccess<'de>>(_map: A) -> Result<Self, A::Error> {
        Err(A::Error::custom(mismatch(JsonType::Map, Self::EXPECTED)))
    }
}

struct ContentVisitor<T>(PhantomData<T>);

impl<'de, T: Content<'de>> DeserializeSeed<'de> for ContentVisitor<T> {
    type Value = Option<T>;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Option<T>, D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de, T: Content<'de>> Visitor<'de> for ContentVisitor<T> {
    type Value = Option<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", T::EXPECTED)
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Option<T>, E> {
        T::from_str(text).map(Some)
    }

    fn visit_bool<E: Error>(self, value: bool) -> Result<Option<T>, E> {
        T::from_bool(value).map(Some)
    }

    fn visit_i64<E: Error>(self, _: i64) -> Result<Option<T>, E> {
        Err(E::custom(mismatch(JsonType::Integral, T::EXPECTED)))
    }

    fn visit_u64<E: Error>(self, _: u64) -> Result<Option<T>, E> {
        Err(E::custom(mismatch(JsonType::Integral, T::EXPECTED)))
    }

    fn visit_f64<E: Error>(self, _: f64) -> Result<Option<T>, E> {
        Err(E::custom(mismatch(JsonType::Decimal, T::EXPECTED)))
    }

    fn visit_unit<E>(self) -> Result<Option<T>, E> {
        Ok(None)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<Option<T>, A::Error> {
        T::from_seq(list).map(Some)
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Option<T>, A::Error> {
        T::from_map(map).map(Some)
    }
}

/// Deserializes the members of a set. A null member fails with `null_message`.
fn members<'de, T: Content<'de>, A: SeqAccess<'de>>(mut list: A, null_message: &str) -> Result<Vec<T>, A::Error> {
    let mut members = Vec::new();
    while let Some(member) = list.next_element_seed(ContentVisitor::<T>(PhantomData))? {
        members.push(member.ok_or_else(|| A::Error::custom(null_message))?);
    }
    Ok(members)
}

impl<'de> Content<'de> for String {
    const EXPECTED: Expected = Expected::Scalar("String");

    fn from_str<E: Error>(text: &str) -> Result<Self, E> {
        Ok(text.to_owned())
    }
}

impl<'de> Content<'de> for bool {
    const EXPECTED: Expected = Expected::Boolean;

    fn from_str<E: Error>(text: &str) -> Result<Self, E> {
        parse_boolean(text).ok_or_else(|| E::custom(mismatch(JsonType::String, Self::EXPECTED)))
    }

    fn from_bool<E: Error>(value: bool) -> Result<Self, E> {
        Ok(value)
    }
}

impl<'de> Content<'de> for Vec<u8> {
    const EXPECTED: Expected = Expected::Blob;

    fn from_str<E: Error>(text: &str) -> Result<Self, E> {
        if !text.len().is_multiple_of(4) {
            return Err(E::custom(format_args!(
                "Base64 encoded length is expected a multiple of 4 bytes but found: {}",
                text.len()
            )));
        }
        // The misspelling is the service's own.
        STANDARD.decode(text).map_err(|_| E::custom("Invalid last non-pad Base64 character dectected"))
    }
}

impl<'de> Content<'de> for Vec<String> {
    const EXPECTED: Expected = Expected::List;

    fn from_seq<A: SeqAccess<'de>>(list: A) -> Result<Self, A::Error> {
        members(list, NULL_IN_STRING_SET)
    }
}

/// The members of a set of numbers, as unparsed text.
struct Numbers(Vec<String>);

impl<'de> Content<'de> for Numbers {
    const EXPECTED: Expected = Expected::List;

    fn from_seq<A: SeqAccess<'de>>(list: A) -> Result<Self, A::Error> {
        members(list, NULL_IN_NUMBER_SET).map(Self)
    }
}

impl<'de> Content<'de> for Vec<Vec<u8>> {
    const EXPECTED: Expected = Expected::List;

    fn from_seq<A: SeqAccess<'de>>(list: A) -> Result<Self, A::Error> {
        members(list, NULL_IN_BINARY_SET)
    }
}

impl<'de> Content<'de> for Vec<WireValue> {
    const EXPECTED: Expected = Expected::List;

    fn from_seq<A: SeqAccess<'de>>(mut list: A) -> Result<Self, A::Error> {
        let mut values = Vec::new();
        while let Some(value) = list.next_element()? {
            values.push(value);
        }
        Ok(values)
    }
}

impl<'de> Content<'de> for BTreeMap<String, WireValue> {
    // An object as a member of a structure. `Expected::Entry` is one inside a list or map.
    const EXPECTED: Expected = Expected::Field;

    fn from_map<A: MapAccess<'de>>(mut map: A) -> Result<Self, A::Error> {
        let mut values = BTreeMap::new();
        while let Some((name, value)) = map.next_entry()? {
            values.insert(name, value);
        }
        Ok(values)
    }
}

impl<'de> Content<'de> for WireValue {
    const EXPECTED: Expected = Expected::Entry;

    fn from_map<A: MapAccess<'de>>(mut map: A) -> Result<Self, A::Error> {
        fn read<'de, T: Content<'de>, A: MapAccess<'de>>(
            map: &mut A,
            make: fn(T) -> WireValue,
        ) -> Result<Option<WireValue>, A::Error> {
            Ok(map.next_value_seed(ContentVisitor::<T>(PhantomData))?.map(make))
        }
        let mut value = Self::Empty;
        while let Some(descriptor) = map.next_key()? {
            let next = match descriptor {
                Descriptor::S => read(&mut map, Self::S)?,
                Descriptor::N => read(&mut map, Self::N)?,
                Descriptor::B => read(&mut map, Self::B)?,
                Descriptor::Ss => read(&mut map, Self::Ss)?,
                Descriptor::Ns => read(&mut map, |Numbers(set)| Self::Ns(set))?,
                Descriptor::Bs => read(&mut map, Self::Bs)?,
                Descriptor::M => read(&mut map, Self::M)?,
                Descriptor::L => read(&mut map, Self::L)?,
                Descriptor::Bool => read(&mut map, Self::Bool)?,
                Descriptor::Null => read(&mut map, Self::Null)?,
                Descriptor::Unknown => {
                    map.next_value::<IgnoredAny>()?;
                    None
                }
            };
            if let Some(next) = next {
                value = if value == Self::Empty { next } else { Self::Several };
            }
        }
        Ok(value)
    }
}

impl Serialize for WireValue {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(None)?;
        match self {
            Self::S(text) => map.serialize_entry("S", text)?,
            Self::N(text) => map.serialize_entry("N", text)?,
            Self::B(bytes) => map.serialize_entry("B", &Base64Bytes(bytes))?,
            Self::Ss(set) => map.serialize_entry("SS", set)?,
            Self::Ns(set) => map.serialize_entry("NS", set)?,
            Self::Bs(set) => {
                let set: Vec<Base64Bytes<'_>> = set.iter().map(|bytes| Base64Bytes(bytes)).collect();
                map.serialize_entry("BS", &set)?;
            }
            Self::M(values) => map.serialize_entry("M", values)?,
            Self::L(values) => map.serialize_entry("L", values)?,
            Self::Bool(value) => map.serialize_entry("BOOL", value)?,
            Self::Null(value) => map.serialize_entry("NULL", value)?,
            Self::Empty | Self::Several => {}
        }
        map.end()
    }
}

/// Bytes as the wire writes them: standard base64 with padding (WIRE-004).
pub(super) struct Base64Bytes<'b>(pub(super) &'b [u8]);

impl Serialize for Base64Bytes<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&Base64Display::new(self.0, &STANDARD))
    }
}

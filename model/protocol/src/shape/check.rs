//! A deserializer that validates a request while it is parsed.

use std::fmt;

use serde::de::{DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use serde::forward_to_deserialize_any;

use super::access::{Elements, EmptyAccess, Entries, Map, StructureMembers};
use super::constraint::{self, Constraint};
use super::mismatch::{Expected, JsonType, mismatch, parse_boolean};
use super::model::{Bounds, Kind, Shape};
use super::violation::{Path, ViolationLog};

/// The current path and the shape expected there.
#[derive(Clone, Copy)]
pub(super) struct Context<'c> {
    pub(super) shape: &'static Shape,
    pub(super) path: Path<'c>,
    /// Whether null is a violation here.
    pub(super) required: bool,
    /// Whether the value is a part of the attribute value at `path`.
    pub(super) is_nested: bool,
    pub(super) log: &'c ViolationLog,
}

impl Context<'_> {
    pub(super) fn record_violation(&self, constraint: Constraint) {
        self.log.record_violation(&self.path, self.shape, constraint);
    }

    fn record_violations(&self, constraints: impl Iterator<Item = Constraint>) {
        constraints.for_each(|constraint| self.record_violation(constraint));
    }

    pub(super) fn check_text(&self, text: &str) {
        self.record_violations(constraint::string_violations(self.shape, text));
        if let Some(shape) = self.shape.plain_name_shape(text) {
            Self { shape, ..*self }.check_text(text);
        }
    }

    /// Whether `wire::value` words a wrong type here. It does unless the attribute value is itself a member of a
    /// structure.
    fn is_inside_item(&self) -> bool {
        !matches!(self.path, Path::Member(_, member) if matches!(member.shape.kind, Kind::AttributeValue))
            || self.is_nested
    }

    fn expected(&self) -> Expected {
        match self.shape.kind {
            Kind::String { .. } => Expected::Scalar("String"),
            Kind::Integer(_) => Expected::Scalar("Integer"),
            Kind::Long(_) => Expected::Scalar("Long"),
            Kind::Double => Expected::Scalar("Double"),
            Kind::Timestamp => Expected::Scalar("Date"),
            Kind::Boolean => Expected::Boolean,
            Kind::List { .. } => Expected::List,
            // The error message differs between a member of a structure and an entry of a list or map.
            Kind::Structure(_) | Kind::Map { .. } | Kind::AttributeValue => match self.path {
                Path::Root | Path::Member(..) => Expected::Field,
                Path::Element(..) | Path::Entry(..) | Path::Key(..) => Expected::Entry,
            },
        }
    }
}

/// Wraps `inner` and validates each value against the context's shape.
pub(super) struct Checked<'c, D> {
    pub(super) inner: D,
    pub(super) context: Context<'c>,
}

impl<'c, D> Checked<'c, D> {
    /// Starts at the root of a request.
    pub(super) fn root(inner: D, shape: &'static Shape, log: &'c ViolationLog) -> Self {
        Self { inner, context: Context { shape, path: Path::Root, required: false, is_nested: false, log } }
    }
}

impl<'de, D: Deserializer<'de>> Deserializer<'de> for Checked<'_, D> {
    type Error = D::Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        self.inner.deserialize_any(CheckingVisitor { visitor, context: self.context })
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        self.inner.deserialize_ignored_any(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        self.inner.deserialize_option(CheckingOptionVisitor { visitor, context: self.context })
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf unit
        unit_struct newtype_struct seq tuple tuple_struct map struct enum identifier
    }
}

/// Wraps a seed so that its value is validated.
pub(super) struct CheckedSeed<'c, S> {
    pub(super) seed: S,
    pub(super) context: Context<'c>,
}

impl<'de, S: DeserializeSeed<'de>> DeserializeSeed<'de> for CheckedSeed<'_, S> {
    type Value = S::Value;

    #[inline(never)] // a copy for each member of each request takes long to compile
    fn deserialize<D: Deserializer<'de>>(self, inner: D) -> Result<S::Value, D::Error> {
        self.seed.deserialize(Checked { inner, context: self.context })
    }
}

/// Validates each value before passing it to the wrapped visitor. Attribute values pass unchanged; `wire::value` checks
/// them.
struct CheckingVisitor<'c, V> {
    visitor: V,
    context: Context<'c>,
}

impl<V> CheckingVisitor<'_, V> {
    fn type_error<T, E: serde::de::Error>(&self, found: JsonType) -> Result<T, E> {
        Err(E::custom(mismatch(found, self.context.expected())))
    }
}

impl<'de, V: Visitor<'de>> Visitor<'de> for CheckingVisitor<'_, V> {
    type Value = V::Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.visitor.expecting(f)
    }

    fn visit_bool<E: serde::de::Error>(self, value: bool) -> Result<V::Value, E> {
        match self.context.shape.kind {
            Kind::Boolean => self.visitor.visit_bool(value),
            Kind::AttributeValue if self.context.is_inside_item() => self.visitor.visit_bool(value),
            _ => self.type_error(value.into()),
        }
    }

    fn visit_i64<E: serde::de::Error>(self, value: i64) -> Result<V::Value, E> {
        match self.context.shape.kind {
            Kind::Integer(bounds) => {
                self.context.record_violations(constraint::range_violations(bounds, value));
                self.visitor.visit_i64(value.clamp(i32::MIN.into(), i32::MAX.into()))
            }
            Kind::Long(bounds) => {
                self.context.record_violations(constraint::range_violations(bounds, value));
                self.visitor.visit_i64(value)
            }
            Kind::Double | Kind::Timestamp => self.visitor.visit_i64(value),
            Kind::AttributeValue if self.context.is_inside_item() => self.visitor.visit_i64(value),
            _ => self.type_error(JsonType::Integral),
        }
    }

    fn visit_u64<E: serde::de::Error>(self, value: u64) -> Result<V::Value, E> {
        match self.context.shape.kind {
            Kind::Double | Kind::Timestamp => self.visitor.visit_u64(value),
            Kind::AttributeValue if self.context.is_inside_item() => self.visitor.visit_u64(value),
            _ => self.visit_i64(i64::try_from(value).unwrap_or(i64::MAX)),
        }
    }

    /// DynamoDB truncates a fraction where an integer is expected; the cast does the same and
    /// saturates.
    fn visit_f64<E: serde::de::Error>(self, value: f64) -> Result<V::Value, E> {
        match self.context.shape.kind {
            Kind::Double | Kind::Timestamp => self.visitor.visit_f64(value),
            Kind::AttributeValue if self.context.is_inside_item() => self.visitor.visit_f64(value),
            Kind::Integer(_) | Kind::Long(_) => self.visit_i64(value as i64),
            _ => self.type_error(JsonType::Decimal),
        }
    }

    fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<V::Value, E> {
        match self.context.shape.kind {
            Kind::AttributeValue if self.context.is_inside_item() => self.visitor.visit_str(text),
            Kind::String { .. } => {
                self.context.check_text(text);
                self.visitor.visit_str(text)
            }
            Kind::Boolean => match parse_boolean(text) {
                Some(value) => self.visitor.visit_bool(value),
                None => self.type_error(JsonType::String),
            },
            _ => self.type_error(JsonType::String),
        }
    }

    fn visit_borrowed_str<E: serde::de::Error>(self, text: &'de str) -> Result<V::Value, E> {
        self.visit_str(text)
    }

    /// Null counts as absent and becomes an empty value. If the member is required, a violation is recorded and the
    /// request is discarded.
    fn visit_unit<E: serde::de::Error>(self) -> Result<V::Value, E> {
        if matches!(self.context.shape.kind, Kind::AttributeValue) {
            return self.visitor.visit_unit();
        }
        if matches!(self.context.path, Path::Root) {
            return self.type_error(JsonType::Null);
        }
        if self.context.required {
            self.context.record_violation(Constraint::NotNull);
        }
        match self.context.shape.kind {
            Kind::Structure(_) | Kind::Map { .. } => self.visitor.visit_map(EmptyAccess::new()),
            Kind::List { .. } => self.visitor.visit_seq(EmptyAccess::new()),
            Kind::String { .. } => self.visitor.visit_str(""),
            Kind::Integer(_) | Kind::Long(_) | Kind::Timestamp => self.visitor.visit_i64(0),
            Kind::Double => self.visitor.visit_f64(0.0),
            Kind::Boolean => self.visitor.visit_bool(false),
            Kind::AttributeValue => self.visitor.visit_unit(),
        }
    }

    fn visit_seq<A: SeqAccess<'de>>(self, inner: A) -> Result<V::Value, A::Error> {
        let (element, length) = match &self.context.shape.kind {
            Kind::List { element, length } => (&**element, *length),
            // Inside an attribute value, an array is the content of a set or a list.
            Kind::AttributeValue => (self.context.shape, Bounds::default()),
            _ => return self.type_error(JsonType::List),
        };
        let mut count = 0;
        let elements = Elements { inner, element, context: &self.context, count: &mut count };
        let list = self.visitor.visit_seq(elements)?;
        self.context.record_violations(constraint::length_violations(length, count));
        Ok(list)
    }

    fn visit_map<A: MapAccess<'de>>(self, inner: A) -> Result<V::Value, A::Error> {
        match &self.context.shape.kind {
            Kind::Structure(members) => {
                let members = StructureMembers::new(inner, members, &self.context);
                self.visitor.visit_map(Map::Structure(members))
            }
            // Items, keys and expression values have unconstrained names.
            Kind::Map { value, .. } if matches!(value.kind, Kind::AttributeValue) => {
                let context = Context { shape: value, ..self.context };
                self.visitor.visit_map(Map::Unconstrained(inner, context))
            }
            Kind::AttributeValue => {
                let context = Context { is_nested: true, ..self.context };
                self.visitor.visit_map(Map::Unconstrained(inner, context))
            }
            Kind::Map { key, value, length } => {
                let mut count = 0;
                let entries = Entries::new(inner, key, value, &self.context, &mut count);
                let map = self.visitor.visit_map(Map::Entries(entries))?;
                self.context.record_violations(constraint::length_violations(*length, count));
                Ok(map)
            }
            _ => self.type_error(JsonType::Map),
        }
    }
}

/// A [`CheckingVisitor`] for an optional member.
struct CheckingOptionVisitor<'c, V> {
    visitor: V,
    context: Context<'c>,
}

impl<'de, V: Visitor<'de>> Visitor<'de> for CheckingOptionVisitor<'_, V> {
    type Value = V::Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.visitor.expecting(f)
    }

    fn visit_none<E: serde::de::Error>(self) -> Result<V::Value, E> {
        if self.context.required {
            self.context.record_violation(Constraint::NotNull);
        }
        self.visitor.visit_none()
    }

    fn visit_unit<E: serde::de::Error>(self) -> Result<V::Value, E> {
        self.visit_none()
    }

    fn visit_some<D: Deserializer<'de>>(self, inner: D) -> Result<V::Value, D::Error> {
        self.visitor.visit_some(Checked { inner, context: self.context })
    }
}

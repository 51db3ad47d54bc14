//! Finds the constraints that a value violates (VALIDATION-001).

use std::fmt;

use super::model::{Bounds, Kind, Shape};

/// A violated constraint. It displays as DynamoDB's message.
#[derive(Clone, Copy, Debug)]
pub(super) enum Constraint {
    NotNull,
    LengthMin(i64),
    LengthMax(i64),
    ValueMin(i64),
    ValueMax(i64),
    Pattern(&'static str),
    EnumValues(&'static [String]),
    /// A map key violates this shape.
    MapKeys(&'static Shape),
    /// A list inside a map violates this shape.
    MapValue(&'static Shape),
    /// A text inside a list violates this shape.
    ListMembers(&'static Shape),
    /// A transaction item has no action.
    MissingAction,
}

impl Constraint {
    /// Whether both are the same constraint on the keys, the values or the elements of a collection.
    pub(super) fn is_of_parts_like(self, other: Self) -> bool {
        matches!(self, Self::MapKeys(_) | Self::MapValue(_) | Self::ListMembers(_))
            && std::mem::discriminant(&self) == std::mem::discriminant(&other)
    }
}

impl fmt::Display for Constraint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotNull => f.write_str("Member must not be null"),
            Self::LengthMin(min) => {
                write!(f, "Member must have length greater than or equal to {min}")
            }
            Self::LengthMax(max) => {
                write!(f, "Member must have length less than or equal to {max}")
            }
            Self::ValueMin(min) => {
                write!(f, "Member must have value greater than or equal to {min}")
            }
            Self::ValueMax(max) => write!(f, "Member must have value less than or equal to {max}"),
            Self::Pattern(pattern) => {
                write!(f, "Member must satisfy regular expression pattern: {pattern}")
            }
            Self::EnumValues(values) => {
                write!(f, "Member must satisfy enum value set: [{}]", values.join(", "))
            }
            Self::MapKeys(shape) | Self::MapValue(shape) | Self::ListMembers(shape) => {
                let descriptions: Vec<String> =
                    declared_constraints(shape).map(|constraint| constraint.to_string()).collect();
                let subject = match self {
                    Self::MapKeys(_) => "Map keys",
                    Self::MapValue(_) => "Map value",
                    _ => "Member",
                };
                write!(f, "{subject} must satisfy constraint: [{}]", descriptions.join(", "))
            }
            Self::MissingAction => {
                f.write_str("TransactWriteRequest should contain Delete or Put or Update or ConditionCheck")
            }
        }
    }
}

/// The length and pattern constraints of a string or list shape.
fn declared_constraints(shape: &'static Shape) -> impl Iterator<Item = Constraint> {
    let (length, pattern) = match &shape.kind {
        Kind::String { length, pattern, .. } => (*length, pattern.as_ref()),
        Kind::List { length, .. } => (*length, None),
        _ => (Bounds::default(), None),
    };
    let max = length.max.map(Constraint::LengthMax);
    let min = length.min.map(Constraint::LengthMin);
    let pattern = pattern.map(|pattern| Constraint::Pattern(&pattern.text));
    max.into_iter().chain(min).chain(pattern)
}

/// The bounds that a number violates.
pub(super) fn range_violations(bounds: Bounds, value: i64) -> impl Iterator<Item = Constraint> {
    let min = bounds.min.filter(|min| value < *min).map(Constraint::ValueMin);
    let max = bounds.max.filter(|max| value > *max).map(Constraint::ValueMax);
    min.into_iter().chain(max)
}

/// The bounds that the length of a list, map or string violates.
pub(super) fn length_violations(bounds: Bounds, length: usize) -> impl Iterator<Item = Constraint> {
    let length = i64::try_from(length).unwrap_or(i64::MAX);
    let min = bounds.min.filter(|min| length < *min).map(Constraint::LengthMin);
    let max = bounds.max.filter(|max| length > *max).map(Constraint::LengthMax);
    min.into_iter().chain(max)
}

/// The constraints that a string violates. Empty for shapes that are not strings.
pub(super) fn string_violations(shape: &'static Shape, text: &str) -> impl Iterator<Item = Constraint> {
    let (bounds, pattern, values) = match &shape.kind {
        Kind::String { length, pattern, values, .. } => (*length, pattern.as_ref(), values.as_slice()),
        _ => (Bounds::default(), None, <&[String]>::default()),
    };
    let length = if bounds.min.is_none() && bounds.max.is_none() {
        0
    } else if text.is_ascii() {
        text.len()
    } else {
        text.encode_utf16().count()
    };
    let pattern = pattern.filter(|pattern| !pattern.matches(text)).map(|pattern| Constraint::Pattern(&pattern.text));
    let values =
        (!values.is_empty() && !values.iter().any(|value| value == text)).then_some(Constraint::EnumValues(values));
    length_violations(bounds, length).chain(pattern).chain(values)
}

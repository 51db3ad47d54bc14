//! Prints the values that validation messages quote.

use std::fmt::{self, Write as _};

use serde_json::Value;

use super::model::{Kind, Shape};

/// The maximum size of a value quoted in a message. No limit was observed on DynamoDB (AWS record 15.2 in
/// `corpus/records`).
pub(super) const VALUE_BYTES_MAX: usize = 1024 * 1024;

const SHAPES_WITH_WORKLOAD_PROFILE: [&str; 2] = ["Get", "PutRequest"];

/// The members of an attribute value, as (name on the wire, name in DynamoDB's error messages). Some exist only in the
/// messages.
const ATTRIBUTE_VALUE_MEMBERS: [(&str, &str); 16] = [
    ("S", "s"),
    ("N", "n"),
    ("B", "b"),
    ("", "iNT"),
    ("", "dECIMAL"),
    ("", "dOUBLE"),
    ("SS", "sS"),
    ("NS", "nS"),
    ("BS", "bS"),
    ("", "iNTSET"),
    ("", "dECIMALSET"),
    ("", "dOUBLESET"),
    ("M", "m"),
    ("L", "l"),
    ("NULL", "nULL"),
    ("BOOL", "bOOL"),
];

/// Prints a value as DynamoDB's messages do, in the style of Java's `toString`: `[a, b]`, `{k=v}`,
/// `Name(member=value, other=null)`.
pub(super) fn print(text: &mut String, shape: &Shape, value: &Value) -> fmt::Result {
    if text.len() > VALUE_BYTES_MAX {
        return Ok(());
    }
    match (&shape.kind, value) {
        (_, Value::String(value)) => text.push_str(value),
        (Kind::Structure(members), Value::Object(object)) => {
            write!(text, "{}(", shape.name)?;
            for (position, member) in members.iter().enumerate() {
                write!(text, "{}{}=", separator(position), member.path_name)?;
                print(text, &member.shape, object.get(&member.name).unwrap_or(&Value::Null))?;
            }
            // DynamoDB prints this undocumented member.
            let undocumented_member = if SHAPES_WITH_WORKLOAD_PROFILE.contains(&shape.name.as_str()) {
                ", workloadProfileName=null"
            } else {
                ""
            };
            write!(text, "{undocumented_member})")?;
        }
        (Kind::List { element, .. }, Value::Array(list)) => {
            text.push('[');
            for (position, value) in list.iter().enumerate() {
                text.push_str(separator(position));
                print(text, element, value)?;
            }
            text.push(']');
        }
        (Kind::Map { value: shape, .. }, Value::Object(object)) => {
            text.push('{');
            for (position, (name, value)) in object.iter().enumerate() {
                write!(text, "{}{name}=", separator(position))?;
                print(text, shape, value)?;
            }
            text.push('}');
        }
        // The casts truncate and saturate, as DynamoDB does before it checks a range (AWS record 19.13 in
        // `corpus/records`).
        (Kind::Integer(_), value) if let Some(number) = value.as_f64() => write!(text, "{}", number as i32)?,
        (Kind::AttributeValue, value) => print_attribute(text, value)?,
        (_, value) => write!(text, "{value}")?,
    }
    Ok(())
}

fn print_attribute(text: &mut String, value: &Value) -> fmt::Result {
    text.push_str("AttributeValue(");
    for (position, (name, java_name)) in ATTRIBUTE_VALUE_MEMBERS.iter().enumerate() {
        write!(text, "{}{java_name}=", separator(position))?;
        match value.get(name) {
            None => text.push_str("null"),
            Some(Value::String(value)) => text.push_str(value),
            Some(Value::Array(list)) => {
                text.push('[');
                for (position, value) in list.iter().enumerate() {
                    text.push_str(separator(position));
                    match value {
                        Value::String(value) => text.push_str(value),
                        value => print_attribute(text, value)?,
                    }
                }
                text.push(']');
            }
            Some(Value::Object(map)) => {
                text.push('{');
                for (position, (name, value)) in map.iter().enumerate() {
                    write!(text, "{}{name}=", separator(position))?;
                    print_attribute(text, value)?;
                }
                text.push('}');
            }
            Some(value) => write!(text, "{value}")?,
        }
    }
    text.push(')');
    Ok(())
}

fn separator(position: usize) -> &'static str {
    if position == 0 { "" } else { ", " }
}

//! Collects violations and formats the "N validation errors detected" message (VALIDATION-001).

use std::cell::RefCell;
use std::fmt::{self, Write as _};

use serde_json::Value;

use super::constraint::Constraint;
use super::model::{Kind, Member, Shape};
use super::wording::invalid_enum_message;

/// The maximum number of violations that one message names.
const VIOLATIONS_MAX: usize = 10;

/// The maximum size of a value quoted in a message. No limit was observed on DynamoDB (AWS record 15.2 in `corpus/records`).
const VALUE_BYTES_MAX: usize = 1024 * 1024;

/// Requests in which lengths and ranges are validated before everything else (AWS records 14.26 and 15.1 in
/// `corpus/records`).
const REQUESTS_WITH_BOUNDS_CHECKED_FIRST: [&str; 4] = [
    "BatchGetItemInput",
    "QueryInput",
    "TransactGetItemsInput",
    "TransactWriteItemsInput",
];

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

/// A path from the root of a request. It lives on the stack, so valid requests allocate nothing for it.
#[derive(Clone, Copy)]
pub(super) enum Path<'p> {
    Root,
    /// A member of the structure at the parent path.
    Member(&'p Path<'p>, &'static Member),
    /// An element of the list at the parent path, by zero-based index.
    Element(&'p Path<'p>, usize),
    /// An entry of the map at the parent path, by key.
    Entry(&'p Path<'p>, &'p str),
}

/// An owned step of a path.
enum Step {
    Member(&'static Member),
    Element(usize),
    Entry(String),
}

impl Path<'_> {
    fn steps(&self) -> Vec<Step> {
        let (mut steps, step) = match self {
            Path::Root => return Vec::new(),
            Path::Member(parent, member) => (parent.steps(), Step::Member(member)),
            Path::Element(parent, position) => (parent.steps(), Step::Element(*position)),
            Path::Entry(parent, name) => (parent.steps(), Step::Entry((*name).to_owned())),
        };
        steps.push(step);
        steps
    }
}

struct Violation {
    steps: Vec<Step>,
    shape: &'static Shape,
    constraint: Constraint,
}

impl Violation {
    /// Orders violations by the API model, independently of the member order in the request.
    fn sort_key(&self) -> Vec<(usize, String)> {
        let sort_key = |step: &Step| match step {
            Step::Member(member) => (member.position, String::new()),
            Step::Element(position) => (*position, String::new()),
            Step::Entry(name) => (0, name.clone()),
        };
        self.steps.iter().map(sort_key).collect()
    }

    /// The missing member, if its absence has a special message.
    fn missing_parameter(&self) -> Option<&'static Member> {
        match (self.steps.as_slice(), self.constraint) {
            ([Step::Member(member)], Constraint::NotNull) if member.reported_alone => Some(member),
            _ => None,
        }
    }

    fn is_of_name(&self) -> bool {
        self.shape.name == "TableName"
    }

    fn is_of_bound(&self) -> bool {
        matches!(
            self.constraint,
            Constraint::LengthMin(_)
                | Constraint::LengthMax(_)
                | Constraint::ValueMin(_)
                | Constraint::ValueMax(_)
        )
    }

    /// Formats the path, using `name` to spell members.
    fn path(&self, name: impl Fn(&'static Member) -> &'static str) -> String {
        let mut path = String::new();
        for step in &self.steps {
            // Writing to a String does not fail.
            let _ = match step {
                Step::Member(member) => {
                    let dot = if path.is_empty() { "" } else { "." };
                    write!(path, "{dot}{}", name(member))
                }
                Step::Element(position) => write!(path, ".{}.member", position + 1),
                Step::Entry(name) => write!(path, ".{name}.member"),
            };
        }
        path
    }
}

/// For requests in which DynamoDB checks a length or range before all other constraints, the message that reports the
/// first such violation alone. Otherwise `None`.
fn bounds_message(request: &Shape, violations: &[Violation]) -> Option<String> {
    let mut bounds = violations.iter().filter(|it| it.is_of_bound());
    // AWS record 19.12 in `corpus/records`.
    if request.name.starts_with("RestoreTable") && bounds.clone().any(Violation::is_of_name) {
        let text = "TableName must be at least 3 characters long and at most 255 characters long";
        return Some(text.to_owned());
    }
    // Elsewhere, the length of a table name is reported later, together with its pattern.
    let violation = bounds.find(|it| !it.is_of_name())?;
    // For Scan this applies only to TotalSegments (AWS record 14.28 in `corpus/records`).
    if REQUESTS_WITH_BOUNDS_CHECKED_FIRST.contains(&request.name.as_str())
        || violation.shape.name == "ScanTotalSegments"
    {
        return Some(format!(
            "1 validation error detected: Value at '{}' failed to satisfy constraint: {}",
            violation.path(|member| &member.name),
            violation.constraint
        ));
    }
    let is_empty = matches!(violation.constraint, Constraint::LengthMin(_));
    (request.name == "BatchWriteItemInput" && is_empty && violation.steps.len() == 1)
        .then(|| "The requestItems parameter is required for BatchWriteItem".to_owned())
}

/// The violations found while a request is read.
#[derive(Default)]
pub(super) struct ViolationLog(RefCell<Vec<Violation>>);

impl ViolationLog {
    /// Records a violation, up to the limit.
    pub(super) fn record_violation(
        &self,
        path: &Path<'_>,
        shape: &'static Shape,
        constraint: Constraint,
    ) {
        let mut violations = self.0.borrow_mut();
        let is_duplicate = constraint.is_reported_once()
            && violations
                .iter()
                .any(|recorded| recorded.constraint.is_reported_once());
        if violations.len() < VIOLATIONS_MAX && !is_duplicate {
            violations.push(Violation {
                steps: path.steps(),
                shape,
                constraint,
            });
        }
    }
}

/// Formats all violations, or returns `None` if there are none.
///
/// `body` is parsed again to quote the values, which the first pass does not keep.
pub(super) fn message(shape: &Shape, log: ViolationLog, body: &[u8]) -> Option<String> {
    let mut violations = log.0.into_inner();
    if violations.is_empty() {
        return None;
    }
    let request: Value = serde_json::from_slice(body).unwrap_or_default();
    let lacks = |member| request.get(member).is_none_or(Value::is_null);
    // AWS record 19.18 in `corpus/records`.
    let lacks_table = shape.name == "RestoreTableToPointInTimeInput"
        && (lacks("TargetTableName") || lacks("SourceTableName") && lacks("SourceTableArn"));
    let missing = violations.iter().find_map(Violation::missing_parameter);
    let missing = missing.map(|member| member.name.as_str());
    if let Some(name) = missing.or(lacks_table.then_some("TableName")) {
        return Some(format!(
            "The parameter '{name}' is required but was not present in the request"
        ));
    }
    // The table's name is checked before the rest of this request (AWS record 19.12 in `corpus/records`).
    if shape.name == "UpdateContinuousBackupsInput" && violations.iter().any(Violation::is_of_name)
    {
        violations.retain(Violation::is_of_name);
    }
    let count = violations.len();
    violations.sort_by_cached_key(Violation::sort_key);
    if let Some(text) = bounds_message(shape, &violations) {
        return Some(text);
    }
    if let [violation] = violations.as_slice()
        && let ([Step::Member(member)], Constraint::EnumValues(_)) =
            (violation.steps.as_slice(), violation.constraint)
    {
        let description = ViolationMessage {
            violation,
            request: &request,
        };
        if let Some(text) = invalid_enum_message(&shape.name, &member.path_name, description) {
            return Some(text);
        }
    }
    let mut text = format!(
        "{}{count} validation error{} detected: ",
        shape.preface,
        if count == 1 { "" } else { "s" }
    );
    for (position, violation) in violations.iter().enumerate() {
        let separator = if position == 0 { "" } else { "; " };
        // Writing to a String does not fail.
        let _ = write!(
            text,
            "{separator}{}",
            ViolationMessage {
                violation,
                request: &request
            }
        );
    }
    Some(text)
}

struct ViolationMessage<'r> {
    violation: &'r Violation,
    request: &'r Value,
}

impl fmt::Display for ViolationMessage<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut steps = self.violation.steps.iter();
        let value = steps.try_fold(self.request, |value, step| match step {
            Step::Member(member) => value.get(&member.name),
            Step::Element(position) => value.get(position),
            Step::Entry(name) => value.get(name),
        });
        let path = self.violation.path(|member| &member.path_name);
        match value {
            _ if matches!(self.violation.constraint, Constraint::MissingAction) => {
                f.write_str("Value ''")?
            }
            None | Some(Value::Null) => f.write_str("Value null")?,
            Some(value) => {
                let mut text = String::new();
                if self.violation.shape.name == "BatchGetRequestMap" {
                    // Only this request quotes the map as JSON (AWS record 15.25 in `corpus/records`).
                    text = value.to_string();
                } else {
                    print(&mut text, self.violation.shape, value)?;
                }
                text.truncate(text.floor_char_boundary(VALUE_BYTES_MAX));
                write!(f, "Value '{text}'")?;
            }
        }
        write!(
            f,
            " at '{path}' failed to satisfy constraint: {}",
            self.violation.constraint
        )
    }
}

/// Prints a value as DynamoDB's messages do, in the style of Java's `toString`: `[a, b]`, `{k=v}`,
/// `Name(member=value, other=null)`.
fn print(text: &mut String, shape: &Shape, value: &Value) -> fmt::Result {
    if text.len() > VALUE_BYTES_MAX {
        return Ok(());
    }
    match (&shape.kind, value) {
        (_, Value::String(value)) => text.push_str(value),
        (Kind::Structure(members), Value::Object(object)) => {
            write!(text, "{}(", shape.name)?;
            for (position, member) in members.iter().enumerate() {
                write!(text, "{}{}=", separator(position), member.path_name)?;
                print(
                    text,
                    &member.shape,
                    object.get(&member.name).unwrap_or(&Value::Null),
                )?;
            }
            // DynamoDB prints this undocumented member.
            let undocumented_member = if shape.name == "PutRequest" {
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
        // The casts truncate and saturate, as DynamoDB does before it checks a range (AWS record 19.13 in `corpus/records`).
        (Kind::Integer(_), value) if let Some(number) = value.as_f64() => {
            write!(text, "{}", number as i32)?
        }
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

//! Analyses a request by itself: which members (fields) it has, what is irregular about them, and which *flaws* (also
//! called faults here) make it invalid on any table, such as an empty set or an unparsable expression.
//!
//! If a service accepts an invalid request, the flaw decides which rule the report cites. The reference model names the
//! flaw only in a message for people, so it is found again here, by giving the parts of the request to the parsers that
//! the model uses.

use std::collections::{BTreeMap, BTreeSet};

use lookback_client::Operation;
use lookback_findings::json::{Json, elements, only_field};
use lookback_protocol::error::ErrorCode;
use lookback_protocol::expression::{Condition, ExpressionKind, Placeholders, Projection, Update};
use lookback_protocol::item_op::update::check_expression_size;
use lookback_protocol::shape::{Kind, Shape};
use lookback_protocol::value::{ITEM_SIZE_BYTES_MAX, item_size_bytes};
use lookback_protocol::wire::{self, Request, WireItem, WireValue, item_from_wire, values_from_wire};
use serde::Deserialize;
use serde_json::{Value, json};

use super::api::{joined, shapes_of};
use super::table::{Placed, Topic, rows_of};

const NAMES: &str = "ExpressionAttributeNames";
const VALUES: &str = "ExpressionAttributeValues";

const EXPRESSIONS: [ExpressionKind; 5] = [
    ExpressionKind::KeyCondition,
    ExpressionKind::Update,
    ExpressionKind::Condition,
    ExpressionKind::Filter,
    ExpressionKind::Projection,
];

/// A part of a request that is not plainly valid JSON for its shape. The reference model may only guess what DynamoDB
/// makes of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Irregularity {
    Null,
    /// An empty text, name, list or structure. The value of an attribute may be empty.
    Empty,
    UnknownMember,
    /// A value of another type that spells a number or a flag, such as `"1"` or `"yes"`, or a fraction in place of an
    /// integer.
    Convertible,
    /// Any other text, number or flag in place of a number or a flag. Or an unfit part of an attribute value.
    OtherType,
    /// The whole body is no JSON object.
    NoObject,
}

/// Why no service may accept a request, whatever its tables have.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RequestFlaw {
    /// The name of a row in the section `faults` of `corpus/api/fields.txt`, such as `set`.
    Named(&'static str),
    /// The path of the member that is wrong.
    Member(String),
}

/// The result of walking a request along its *shape*, its type in DynamoDB's API model.
#[derive(Default)]
pub(super) struct Survey<'r> {
    /// The paths of all its members.
    pub members: BTreeSet<String>,
    /// The paths of its optional members.
    pub options: BTreeSet<String>,
    pub irregularities: BTreeSet<Irregularity>,
    attribute_values: Vec<&'r Value>,
    /// Its structures by their paths, with one entry for each element of a list.
    structures: Vec<(String, &'r Value)>,
}

impl<'r> Survey<'r> {
    pub fn of(operation: Operation, request: &'r Value) -> Self {
        let mut survey = Self::default();
        if let Some(shapes) = shapes_of(operation) {
            survey.visit(request, &shapes.input, "");
        }
        survey
    }

    fn visit(&mut self, value: &'r Value, shape: &Shape, path: &str) {
        let is_empty = match (&shape.kind, value) {
            _ if path.is_empty() && !value.is_object() => return self.note(Irregularity::NoObject),
            (_, Value::Null) => return self.note(Irregularity::Null),
            (Kind::Structure(members), Value::Object(fields)) => {
                self.structures.push((path.to_owned(), value));
                for (name, inner) in fields {
                    let Some(member) = members.iter().find(|it| it.name == *name) else {
                        self.note(Irregularity::UnknownMember);
                        continue;
                    };
                    let inner_path = joined(path, name);
                    self.visit(inner, &member.shape, &inner_path);
                    if !member.required {
                        self.options.insert(inner_path.clone());
                    }
                    self.members.insert(inner_path);
                }
                fields.is_empty() && !path.is_empty()
            }
            (Kind::List { element, .. }, Value::Array(all)) => {
                for inner in all {
                    self.visit(inner, element, path);
                }
                all.is_empty()
            }
            (Kind::Map { value: element, .. }, Value::Object(all)) => {
                for inner in all.values() {
                    self.visit(inner, element, path);
                }
                all.is_empty() || all.contains_key("")
            }
            // The API model allows some texts to be empty, such as the value of a tag.
            (Kind::String { length, .. }, Value::String(text)) => text.is_empty() && length.min != Some(0),
            (Kind::Integer(_) | Kind::Long(_), Value::Number(number)) if number.is_i64() => false,
            (Kind::Double | Kind::Timestamp, Value::Number(_)) => false,
            (Kind::Boolean, Value::Bool(_)) => false,
            (Kind::AttributeValue, Value::Object(_)) => {
                self.attribute_values.push(value);
                return self.visit_attribute_value(value);
            }
            // These type mismatches are certainly invalid, so they are no irregularity: DynamoDB converts nothing to a
            // string (record 16.15), and nothing to or from a list or a structure.
            (Kind::String { .. } | Kind::Structure(_) | Kind::List { .. } | Kind::Map { .. }, _)
            | (_, Value::Array(_) | Value::Object(_)) => false,
            (Kind::Boolean, _) if converts_to_bool(value) => {
                return self.note(Irregularity::Convertible);
            }
            (Kind::Integer(_) | Kind::Long(_) | Kind::Double | Kind::Timestamp, _) if converts_to_number(value) => {
                return self.note(Irregularity::Convertible);
            }
            _ => return self.note(Irregularity::OtherType),
        };
        if is_empty {
            self.note(Irregularity::Empty);
        }
    }

    fn visit_attribute_value(&mut self, value: &Value) {
        let Some(fields) = value.as_object() else {
            return self.note_unfit(value);
        };
        for (descriptor, inner) in fields {
            match (descriptor.as_str(), inner) {
                ("S" | "N" | "B", Value::String(_)) | ("BOOL" | "NULL", Value::Bool(_)) => {}
                ("SS" | "NS" | "BS", Value::Array(all)) => {
                    for member in all.iter().filter(|it| !it.is_string()) {
                        self.note_unfit(member);
                    }
                }
                ("L", Value::Array(all)) => all.iter().for_each(|it| self.visit_attribute_value(it)),
                ("M", Value::Object(all)) => {
                    all.values().for_each(|it| self.visit_attribute_value(it));
                }
                ("BOOL" | "NULL", _) if converts_to_bool(inner) => self.note(Irregularity::Convertible),
                ("S" | "N" | "B" | "BOOL" | "NULL" | "SS" | "NS" | "BS" | "L" | "M", _) => {
                    self.note_unfit(inner);
                }
                _ => self.note(Irregularity::UnknownMember),
            }
        }
    }

    fn note(&mut self, irregularity: Irregularity) {
        self.irregularities.insert(irregularity);
    }

    fn note_unfit(&mut self, value: &Value) {
        self.note(match value {
            Value::Null => Irregularity::Null,
            _ => Irregularity::OtherType,
        });
    }

    /// The rows of `corpus/api/fields.txt` for the request's optional members, from the general to the specific.
    pub fn rows_of_options(&self, operation: Operation) -> Vec<&'static Placed> {
        let rows = rows_of(Topic::Request, operation).iter();
        rows.filter(|it| self.options.contains(&it.path)).collect()
    }

    /// The first fault of the `request` that was surveyed.
    pub fn fault(&self, operation: Operation, request: &Value) -> Option<RequestFlaw> {
        self.faults(operation, request).into_iter().next()
    }

    /// Whether the `request` has a value that is nested too deeply for an item, or an update expression that is too
    /// large. DynamoDB rejected such requests until November 2026, so a service may still do so.
    pub fn is_formerly_invalid(&self, request: &Value) -> bool {
        let mut faults = self.attribute_values.iter().map(|it| fault_of_value(it));
        faults.any(|it| it == Some("nesting")) || is_update_too_large(request) == Some(true)
    }

    fn faults(&self, operation: Operation, request: &Value) -> Vec<RequestFlaw> {
        let Some(operation) = wire::Operation::from_name(operation.name()) else {
            return Vec::new();
        };
        let mut faults = Vec::new();
        let parsed = Request::parse(operation, request.to_string().as_bytes());
        if parsed.is_err_and(|it| it.code == ErrorCode::ValidationException) {
            faults.push(RequestFlaw::Named("constraint"));
        }
        let values = self.attribute_values.iter();
        faults.extend(values.filter_map(|it| fault_of_value(it).map(RequestFlaw::Named)));
        for (path, structure) in &self.structures {
            if is_too_large(structure.at("Item")) {
                faults.push(RequestFlaw::Named("size"));
            }
            if let Some(name) = member_with_wrong_expression(structure) {
                faults.push(RequestFlaw::Member(joined(path, name)));
            }
        }
        faults
    }
}

/// Every flaw that makes a request invalid on any table. The reference model reports only the first.
pub fn flaws_of(operation: Operation, request: &Value) -> Vec<RequestFlaw> {
    Survey::of(operation, request).faults(operation, request)
}

fn converts_to_bool(value: &Value) -> bool {
    let is_read_by_model = WireValue::deserialize(&json!({ "BOOL": value })).is_ok();
    is_read_by_model || *value == 0 || *value == 1
}

fn converts_to_number(value: &Value) -> bool {
    value.is_number() || value.as_str().is_some_and(|it| it.parse::<f64>().is_ok())
}

/// The innermost flaw of an attribute value, as the name of a row in the section `faults`.
fn fault_of_value(value: &Value) -> Option<&'static str> {
    if WireValue::deserialize(value).ok()?.into_value().is_ok() {
        return None;
    }
    match only_field(value) {
        Some(("N", _)) => Some("number"),
        Some(("NS", numbers)) => {
            let mut numbers = elements(numbers).iter();
            let of_number = numbers.find_map(|it| fault_of_value(&json!({ "N": it })));
            of_number.or(Some("set"))
        }
        Some(("SS" | "BS", _)) => Some("set"),
        Some(("L", Value::Array(all))) => all.iter().find_map(fault_of_value).or(Some("nesting")),
        // No clause is about the name of an attribute.
        Some(("M", Value::Object(all))) if all.contains_key("") => None,
        Some(("M", Value::Object(all))) => all.values().find_map(fault_of_value).or(Some("nesting")),
        _ => Some("type"),
    }
}

fn is_too_large(item: &Value) -> bool {
    let Ok(item) = WireItem::deserialize(item) else {
        return false;
    };
    item_from_wire(item).is_ok_and(|it| item_size_bytes(&it) > ITEM_SIZE_BYTES_MAX)
}

/// `None` if the request has no update expression that can be read.
fn is_update_too_large(request: &Value) -> Option<bool> {
    let names = Option::<BTreeMap<String, String>>::deserialize(request.at(NAMES)).ok()?;
    let values = Option::<WireItem>::deserialize(request.at(VALUES)).ok()?;
    let values = values_from_wire(values).ok()?;
    let mut placeholders = Placeholders::new(names.as_ref(), values.as_ref()).ok()?;
    let update = Update::parse(request.text(ExpressionKind::Update.name())?, &mut placeholders).ok()?;
    Some(check_expression_size(&update).is_err())
}

/// The member of a structure that is an expression which cannot be read, or whose placeholders do not fit the
/// expressions.
fn member_with_wrong_expression(structure: &Value) -> Option<&'static str> {
    let names = Option::<BTreeMap<String, String>>::deserialize(structure.at(NAMES)).ok()?;
    let values = Option::<WireItem>::deserialize(structure.at(VALUES)).ok()?;
    let values = values_from_wire(values).ok()?;
    // Both maps have the same rule, so either stands for a fault of the placeholders.
    let Ok(mut placeholders) = Placeholders::new(names.as_ref(), values.as_ref()) else {
        return Some(NAMES);
    };
    for kind in EXPRESSIONS {
        let Some(text) = structure.text(kind.name()) else {
            continue;
        };
        let is_read = match kind {
            ExpressionKind::Update => Update::parse(text, &mut placeholders).is_ok(),
            ExpressionKind::Projection => Projection::parse(text, &mut placeholders).is_ok(),
            _ => Condition::parse(kind, text, &mut placeholders).is_ok(),
        };
        if !is_read {
            let is_defined = has_only_defined_placeholders(text, structure);
            return Some(if is_defined { kind.name() } else { NAMES });
        }
    }
    placeholders.finish().err().map(|_| NAMES)
}

fn has_only_defined_placeholders(expression: &str, structure: &Value) -> bool {
    let is_separator = |letter: char| !letter.is_ascii_alphanumeric() && !"_#:".contains(letter);
    let words = expression.split(is_separator);
    let mut placeholders = words.filter(|it| it.starts_with(['#', ':']));
    placeholders.all(|it| structure.at(NAMES).has(it) || structure.at(VALUES).has(it))
}

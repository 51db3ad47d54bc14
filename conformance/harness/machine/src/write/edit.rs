//! The change that an update makes to one attribute: its predicted result, and its syntax in a request. Used by
//! `ItemAction::Update`.

use serde_json::{Value, json};

use super::Unpredictable;
use crate::Item;
use crate::attribute::Scalar;
use crate::step::merged;

#[derive(Clone, Debug)]
pub enum AttributeEdit {
    Set(Value),
    SetIfAbsent(Value),
    /// Takes the value that another attribute had before the update (ITEM-047).
    SetFrom(&'static str),
    Remove,
    /// Adds to a whole number.
    Add(i64),
    /// Adds a member to a set of strings.
    AddToSet(&'static str),
    DeleteFromSet(&'static str),
    /// Appends an element to a list.
    Append(Value),
    /// Removes the first element of a list.
    RemoveFirst,
    /// Sets the entry `k` of a map.
    SetEntry(Value),
}

impl AttributeEdit {
    /// The new value of the attribute `name`, or `None` if it is removed. `before` is the item before the whole update.
    pub fn result(&self, name: &str, before: &Item) -> Result<Option<Value>, Unpredictable> {
        let old = before.get(name);
        let new = match self {
            Self::Remove => return Ok(None),
            // Adding to a missing attribute creates it, with the operand as its value.
            Self::Add(_) | Self::AddToSet(_) if old.is_none() => return Ok(self.operand()),
            Self::Set(value) => value.clone(),
            Self::SetIfAbsent(value) => old.unwrap_or(value).clone(),
            Self::SetFrom(other) => before.get(*other).ok_or(Unpredictable)?.clone(),
            Self::Add(step) => Scalar::N.value(&(whole_number(old)? + step).to_string()),
            Self::AddToSet(member) => {
                let mut members = other_members(old, member)?;
                members.push(json!(member));
                members.sort_by_key(Value::to_string);
                json!({ "SS": members })
            }
            Self::DeleteFromSet(member) => {
                let members = other_members(old, member)?;
                // DynamoDB has no empty sets, and removes the attribute instead.
                if members.is_empty() {
                    return Ok(None);
                }
                json!({ "SS": members })
            }
            Self::Append(value) => {
                let mut list = elements(old, "L")?.to_vec();
                list.push(value.clone());
                json!({ "L": list })
            }
            Self::RemoveFirst => {
                let (_, rest) = elements(old, "L")?.split_first().ok_or(Unpredictable)?;
                json!({ "L": rest })
            }
            Self::SetEntry(value) => {
                let map = content(old, "M")?.clone();
                json!({ "M": merged(map, json!({ "k": value })) })
            }
        };
        Ok(Some(new))
    }

    /// The operand that the request sends for this edit, if it needs one.
    pub fn operand(&self) -> Option<Value> {
        match self {
            Self::SetFrom(_) | Self::Remove | Self::RemoveFirst => None,
            Self::Set(value) | Self::SetIfAbsent(value) | Self::SetEntry(value) => Some(value.clone()),
            Self::Add(step) => Some(Scalar::N.value(&step.to_string())),
            Self::AddToSet(member) | Self::DeleteFromSet(member) => Some(json!({ "SS": [member] })),
            Self::Append(value) => Some(json!({ "L": [value] })),
        }
    }

    /// The section of an UpdateExpression to which it belongs.
    pub fn keyword(&self) -> &'static str {
        match self {
            Self::Set(_) | Self::SetIfAbsent(_) | Self::SetFrom(_) | Self::SetEntry(_) | Self::Append(_) => "SET",
            Self::Remove | Self::RemoveFirst => "REMOVE",
            Self::Add(_) | Self::AddToSet(_) => "ADD",
            Self::DeleteFromSet(_) => "DELETE",
        }
    }

    /// Its text in that section, given how the expression names the attribute and the operand.
    pub fn expression(&self, path: &str, operand: &str) -> String {
        match self {
            Self::Set(_) => format!("{path} = {operand}"),
            Self::SetIfAbsent(_) => format!("{path} = if_not_exists({path}, {operand})"),
            Self::SetFrom(other) => format!("{path} = {other}"),
            Self::SetEntry(_) => format!("{path}.k = {operand}"),
            Self::Append(_) => format!("{path} = list_append({path}, {operand})"),
            Self::Remove => path.to_owned(),
            Self::RemoveFirst => format!("{path}[0]"),
            Self::Add(_) | Self::AddToSet(_) | Self::DeleteFromSet(_) => {
                format!("{path} {operand}")
            }
        }
    }

    /// Its entry in the legacy field AttributeUpdates, if programs send it that way.
    pub fn attribute_update(&self) -> Option<Value> {
        let action = match self {
            Self::Set(_) => "PUT",
            Self::Add(_) | Self::AddToSet(_) => "ADD",
            _ => return None,
        };
        Some(json!({ "Action": action, "Value": self.operand() }))
    }
}

/// The content of an attribute value. Fails if the value is missing or has another type.
fn content<'a>(value: Option<&'a Value>, type_name: &str) -> Result<&'a Value, Unpredictable> {
    value.and_then(|it| it.get(type_name)).ok_or(Unpredictable)
}

/// The elements of a list or a set of this type.
fn elements<'a>(value: Option<&'a Value>, type_name: &str) -> Result<&'a [Value], Unpredictable> {
    match content(value, type_name)? {
        Value::Array(elements) => Ok(elements),
        _ => Err(Unpredictable),
    }
}

/// The members of a set of strings, without one of them.
fn other_members(set: Option<&Value>, member: &str) -> Result<Vec<Value>, Unpredictable> {
    let members = elements(set, "SS")?.iter();
    Ok(members.filter(|other| *other != member).cloned().collect())
}

fn whole_number(value: Option<&Value>) -> Result<i64, Unpredictable> {
    let text = content(value, "N")?.as_str().ok_or(Unpredictable)?;
    text.parse().or(Err(Unpredictable))
}

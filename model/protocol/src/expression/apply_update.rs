//! Applies an update expression to an item (ITEM-015).

use std::sync::Arc;

use super::path::{Path, Step};
use super::update::{Action, Change, Notation, SetOperand, SetValue, Update};
use crate::error::ServiceError;
use crate::number::NumberError;
use crate::value::{AttributeValue, Attributes, Item};

/// The outcome of an update.
#[derive(Clone, Debug, PartialEq)]
pub struct Applied {
    /// The updated item.
    pub item: Item,
}

/// What is written at one path.
enum Write {
    Put(AttributeValue),
    Remove,
}

impl Update<'_> {
    /// Applies all actions. Operands and list indexes refer to the item as it was before the update.
    ///
    /// # Errors
    /// An invalid path, a missing attribute, a wrong operand type or a number out of range. The item is consumed even
    /// then.
    pub fn apply(&self, item: Item) -> Result<Applied, ServiceError> {
        let mut writes = Vec::with_capacity(self.actions.len());
        for action in &self.actions {
            let write = compute_write(action, &item).map_err(|error| error.into_service_error(self.notation))?;
            writes.push((&action.path, write));
        }
        let mut item = item;
        // Removing something absent only validates its path. That comes first, or it could hit an element that a put
        // appends.
        let is_absent = |path: &Path<'_>| path.resolve(&item).is_none();
        let absent_removals: Vec<_> =
            writes.extract_if(.., |(path, write)| matches!(write, Write::Remove) && is_absent(path)).collect();
        // Apply puts in ascending order, so that values past the end of a list are appended in order. Then apply
        // removals in descending order, so that the remaining indexes stay valid.
        writes.sort_by(|(left, left_write), (right, right_write)| match (left_write, right_write) {
            (Write::Put(_), Write::Remove) => std::cmp::Ordering::Less,
            (Write::Remove, Write::Put(_)) => std::cmp::Ordering::Greater,
            (Write::Put(_), Write::Put(_)) => left.cmp(right),
            (Write::Remove, Write::Remove) => right.cmp(left),
        });
        for (path, write) in absent_removals.into_iter().chain(writes) {
            apply_write(&mut item, path, write)?;
        }
        Ok(Applied { item })
    }
}

/// Why an action cannot be computed.
enum OperandError {
    /// An operand has the wrong type.
    Type,
    /// An operand is absent.
    Absent,
    /// The result is outside DynamoDB's number range (ITEM-007).
    Number(NumberError),
}

impl From<NumberError> for OperandError {
    fn from(error: NumberError) -> Self {
        Self::Number(error)
    }
}

impl OperandError {
    fn into_service_error(self, notation: Notation) -> ServiceError {
        match (self, notation) {
            (Self::Type, Notation::Expression) => {
                ServiceError::validation("An operand in the update expression has an incorrect data type")
                    .citing("ITEM-060")
            }
            (Self::Type, Notation::Legacy) => {
                ServiceError::validation("Type mismatch for attribute to update").citing("ITEM-060")
            }
            (Self::Absent, _) => ServiceError::validation(
                "The provided expression refers to an attribute that does not exist in the item",
            )
            .citing("ITEM-060"),
            (Self::Number(error), _) => error.into(),
        }
    }
}

/// What an action writes, computed from the item before the update.
fn compute_write(action: &Action<'_>, item: &Item) -> Result<Write, OperandError> {
    let current = action.path.resolve(item);
    Ok(match &action.change {
        Change::Set(value) => Write::Put(evaluate_set_value(value, item)?),
        Change::Remove => Write::Remove,
        Change::Add(addend) => Write::Put(match current {
            None => (*addend).clone(),
            Some(current) => add(current, addend)?,
        }),
        // If the set is missing, there is nothing to delete, but the path must still be valid for the item.
        Change::Delete(members) => match current {
            None => Write::Remove,
            Some(current) => remove_members(current, members)?,
        },
    })
}

fn evaluate_set_value(value: &SetValue<'_>, item: &Item) -> Result<AttributeValue, OperandError> {
    let (first, second, is_sum) = match value {
        SetValue::Operand(operand) => return operand_value(operand, item),
        SetValue::Sum(first, second) => (first, second, true),
        SetValue::Difference(first, second) => (first, second, false),
    };
    let (AttributeValue::N(first), AttributeValue::N(second)) =
        (operand_value(first, item)?, operand_value(second, item)?)
    else {
        return Err(OperandError::Type);
    };
    let result = if is_sum { first.checked_add(&second) } else { first.checked_sub(&second) };
    Ok(AttributeValue::N(result?))
}

fn operand_value(operand: &SetOperand<'_>, item: &Item) -> Result<AttributeValue, OperandError> {
    match operand {
        SetOperand::Value(value) => Ok((*value).clone()),
        SetOperand::Path(path) => path.resolve(item).cloned().ok_or(OperandError::Absent),
        SetOperand::IfNotExists(path, fallback) => match path.resolve(item) {
            Some(value) => Ok(value.clone()),
            None => operand_value(fallback, item),
        },
        SetOperand::ListAppend(lists) => {
            let [first, second] = &**lists;
            match (operand_value(first, item)?, operand_value(second, item)?) {
                (AttributeValue::L(list), AttributeValue::L(more)) => {
                    Ok(AttributeValue::list([list.as_slice(), more.as_slice()].concat()))
                }
                _ => Err(OperandError::Type),
            }
        }
    }
}

fn add(current: &AttributeValue, addend: &AttributeValue) -> Result<AttributeValue, OperandError> {
    use AttributeValue::{Bs, N, Ns, Ss};
    Ok(match (current, addend) {
        (N(current), N(addend)) => N(current.checked_add(addend)?),
        (Ss(current), Ss(more)) => Ss(current.union(more).cloned().collect()),
        (Ns(current), Ns(more)) => Ns(current.union(more).cloned().collect()),
        (Bs(current), Bs(more)) => Bs(current.union(more).cloned().collect()),
        _ => return Err(OperandError::Type),
    })
}

/// Removes members from a set. If none remain, the attribute is removed (ITEM-008).
fn remove_members(current: &AttributeValue, members: &AttributeValue) -> Result<Write, OperandError> {
    use AttributeValue::{Bs, Ns, Ss};
    let remaining = match (current, members) {
        (Ss(all), Ss(gone)) => (!all.is_subset(gone)).then(|| Ss(all.difference(gone).cloned().collect())),
        (Ns(all), Ns(gone)) => (!all.is_subset(gone)).then(|| Ns(all.difference(gone).cloned().collect())),
        (Bs(all), Bs(gone)) => (!all.is_subset(gone)).then(|| Bs(all.difference(gone).cloned().collect())),
        _ => return Err(OperandError::Type),
    };
    Ok(remaining.map_or(Write::Remove, Write::Put))
}

/// The container and key that a path refers to.
enum Target<'i, 'p> {
    Map(&'i mut Attributes, &'p str),
    List(&'i mut Vec<AttributeValue>, usize),
}

fn apply_write(item: &mut Item, path: &Path<'_>, write: Write) -> Result<(), ServiceError> {
    let target = resolve_target(item, path).ok_or_else(|| {
        ServiceError::validation("The document path provided in the update expression is invalid for update")
            .citing("ITEM-060")
    })?;
    match (target, write) {
        (Target::Map(map, name), Write::Put(value)) => match map.get_mut(name) {
            Some(slot) => *slot = value,
            None => {
                map.insert(name.to_owned(), value);
            }
        },
        (Target::Map(map, name), Write::Remove) => {
            map.remove(name);
        }
        (Target::List(list, index), Write::Put(value)) => match list.get_mut(index) {
            Some(slot) => *slot = value,
            None => list.push(value),
        },
        (Target::List(list, index), Write::Remove) => {
            if index < list.len() {
                list.remove(index);
            }
        }
    }
    Ok(())
}

/// Finds the parent of the path's last step, or `None` if the item has no such map or list.
fn resolve_target<'i, 'p>(item: &'i mut Item, path: &'p Path<'_>) -> Option<Target<'i, 'p>> {
    let Some((last, parent_steps)) = path.steps.split_last() else {
        return Some(Target::Map(item, path.root));
    };
    let mut parent = item.get_mut(path.root)?;
    for step in parent_steps {
        parent = match (step, parent) {
            (Step::Name(name), AttributeValue::M(map)) => Arc::make_mut(map).get_mut(*name)?,
            (Step::Index(index), AttributeValue::L(list)) => Arc::make_mut(list).get_mut(*index)?,
            _ => return None,
        };
    }
    match (last, parent) {
        (Step::Name(name), AttributeValue::M(map)) => Some(Target::Map(Arc::make_mut(map), name)),
        (Step::Index(index), AttributeValue::L(list)) => Some(Target::List(Arc::make_mut(list), *index)),
        _ => None,
    }
}

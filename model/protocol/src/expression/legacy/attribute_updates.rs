//! AttributeUpdates: what UpdateItem does to top-level attributes (ITEM-015).

use std::collections::BTreeMap;
use std::sync::LazyLock;

use crate::error::ServiceError;
use crate::expression::Update;
use crate::expression::path::Path;
use crate::expression::update::{Action, Change, Notation, SetOperand, SetValue};
use crate::value::AttributeValue;
use crate::wire::check_name;
use crate::wire::legacy::AttributeValueUpdate;

/// The initial value when ADD appends to a missing list.
static EMPTY_LIST: LazyLock<AttributeValue> = LazyLock::new(|| AttributeValue::list(Vec::new()));

/// One change per attribute.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct AttributeUpdates {
    changes: Vec<(String, LegacyChange)>,
}

#[derive(Clone, Debug, PartialEq)]
enum LegacyChange {
    Put(AttributeValue),
    Add(AttributeValue),
    DeleteMembers(AttributeValue),
    Delete,
}

impl AttributeUpdates {
    /// Reads AttributeUpdates.
    ///
    /// # Errors
    /// A name or value is invalid, a required value is missing, or a value has a type that its action does not support.
    pub fn new(updates: BTreeMap<String, AttributeValueUpdate>) -> Result<Self, ServiceError> {
        let mut changes = Vec::with_capacity(updates.len());
        for (name, wire) in updates {
            check_name(&name)?;
            changes.push((name, LegacyChange::read(wire)?));
        }
        Ok(Self { changes })
    }

    /// Converts to an update expression tree.
    pub fn update(&self) -> Update<'_> {
        let actions = self.changes.iter().map(|(name, change)| {
            let path = Path::attribute(name);
            Action { change: change.to_change(&path), path }
        });
        Update { actions: actions.collect(), notation: Notation::Legacy }
    }
}

impl LegacyChange {
    fn read(wire: AttributeValueUpdate) -> Result<Self, ServiceError> {
        use AttributeValue::{Bs, L, N, Ns, Ss};
        let value = wire.value.map(|value| value.into_value()).transpose()?;
        let unsupported = |action: &str, value: &AttributeValue| {
            Err(ServiceError::invalid_parameter(format_args!(
                "{action} is not supported for the type {}",
                value.descriptor()
            ))
            .citing("API-007"))
        };
        match (wire.action.as_deref().unwrap_or("PUT"), value) {
            ("DELETE", None) => Ok(Self::Delete),
            (_, None) => Err(ServiceError::invalid_parameter(
                "Only DELETE action is allowed when no attribute value is specified",
            )
            .citing("API-007")),
            ("DELETE", Some(value @ (Ss(_) | Ns(_) | Bs(_)))) => Ok(Self::DeleteMembers(value)),
            ("DELETE", Some(value)) => unsupported("DELETE action with value", &value),
            ("ADD", Some(value @ (N(_) | Ss(_) | Ns(_) | Bs(_) | L(_)))) => Ok(Self::Add(value)),
            ("ADD", Some(value)) => unsupported("ADD action", &value),
            // Shape validation has rejected other actions.
            (_, Some(value)) => Ok(Self::Put(value)),
        }
    }

    fn to_change<'a>(&'a self, path: &Path<'a>) -> Change<'a> {
        match self {
            Self::Put(value) => Change::Set(SetValue::Operand(SetOperand::Value(value))),
            // ADD also appends to lists. This is undocumented but was observed.
            Self::Add(value @ AttributeValue::L(_)) => {
                let empty = Box::new(SetOperand::Value(&EMPTY_LIST));
                let existing = SetOperand::IfNotExists(path.clone(), empty);
                let both = Box::new([existing, SetOperand::Value(value)]);
                Change::Set(SetValue::Operand(SetOperand::ListAppend(both)))
            }
            Self::Add(value) => Change::Add(value),
            Self::DeleteMembers(value) => Change::Delete(value),
            Self::Delete => Change::Remove,
        }
    }
}

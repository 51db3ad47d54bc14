//! What operations do to single attributes.

use std::sync::Arc;

use lookback_protocol::expression::update::{Change as Action, SetOperand, SetValue};
use lookback_protocol::value::{AttributeValue, Item};

use super::{ItemAction, ItemChanges, Observed};
use crate::register::{ABSENT, Effect, ValueId};

/// What an operation leaves in an attribute, compared with a given value.
#[derive(Clone, Copy, Debug)]
pub(crate) enum AttributeResult {
    Unchanged,
    MaybeThis,
    Another,
}

impl ItemChanges<'_> {
    /// The attributes that an update sets or removes, in whole or in part.
    pub(crate) fn updated_attributes(&mut self, change: u32) -> Vec<String> {
        let change = self.trace.changes.get(change as usize).copied();
        let change = change.filter(|change| matches!(change.action, ItemAction::Update(_)));
        let parsed = change.and_then(|change| self.parsed(change.expressions));
        let updates = parsed
            .iter()
            .filter_map(|parsed| parsed.update.as_ref().ok());
        let actions = updates.flat_map(|update| &update.actions);
        actions.map(|action| action.path.root.to_owned()).collect()
    }

    /// The attributes that a read of the item or of its index entry shows.
    pub(crate) fn shown_by(&mut self, effect: Effect) -> Option<Arc<Item>> {
        match effect {
            Effect::Sees(value) => self.item(value),
            Effect::Writes(_) => None,
            Effect::Changes(change) => match self.trace.changes.get(change as usize)?.observed {
                Observed::Holds(part) => self.item(part),
                _ => None,
            },
        }
    }

    /// Whether an operation that takes effect can give an attribute this value.
    pub(crate) fn attribute_result(
        &mut self,
        effect: Effect,
        name: &str,
        value: &AttributeValue,
    ) -> AttributeResult {
        let change = match effect {
            Effect::Sees(_) => None,
            Effect::Writes(item) => return self.attribute_result_of_put(item, name, value),
            Effect::Changes(change) => self.trace.changes.get(change as usize).copied(),
        };
        let Some(change) = change.filter(|change| !change.is_read()) else {
            return AttributeResult::Unchanged;
        };
        let ItemAction::Update(key) = change.action else {
            return self.attribute_result_of_put(change.writes().unwrap_or(ABSENT), name, value);
        };
        if let AttributeResult::MaybeThis = self.attribute_result_of_put(key, name, value) {
            return AttributeResult::MaybeThis;
        }
        let parsed = self.parsed(change.expressions);
        let update = parsed
            .as_ref()
            .and_then(|parsed| parsed.update.as_ref().ok());
        let action =
            update.and_then(|update| update.actions.iter().find(|it| it.path.root == name));
        action.map_or(AttributeResult::Unchanged, |action| match &action.change {
            _ if !action.path.steps.is_empty() => AttributeResult::MaybeThis,
            Action::Set(SetValue::Operand(SetOperand::Value(set))) if *set != value => {
                AttributeResult::Another
            }
            Action::Remove => AttributeResult::Another,
            _ => AttributeResult::MaybeThis,
        })
    }

    fn attribute_result_of_put(
        &mut self,
        item: ValueId,
        name: &str,
        value: &AttributeValue,
    ) -> AttributeResult {
        match self.item(item) {
            Some(item) if item.get(name) == Some(value) => AttributeResult::MaybeThis,
            _ => AttributeResult::Another,
        }
    }
}

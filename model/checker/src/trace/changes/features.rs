//! Describes items and operations by their top-level attributes, so that the linearizability search can prune dead ends
//! early.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use lookback_protocol::expression::condition::{Comparator, Operand};
use lookback_protocol::expression::update::{Change as Action, SetOperand, SetValue};
use lookback_protocol::expression::{Condition, Update};
use lookback_protocol::item_op::ReturnValues;
use lookback_protocol::value::{AttributeValue, Item};

use super::{Change, ItemAction, ItemChanges, Observed, StringInterner, write_text};
use crate::register::search::{Feature, Features};
use crate::register::{ABSENT, Changes, Effect, Op, ValueId};

/// The features of one item: an attribute has a certain value, or is missing.
pub(crate) struct ItemFeatures<'a, 't> {
    changes: &'a mut ItemChanges<'t>,
    /// The attributes whose absence is a feature: those that updates write.
    updated_attributes: BTreeSet<String>,
    /// Assigns ids to attribute names and to serialised attribute values.
    texts: StringInterner,
    features_by_value: BTreeMap<ValueId, Rc<[Feature]>>,
}

impl<'a, 't> ItemFeatures<'a, 't> {
    pub fn new(changes: &'a mut ItemChanges<'t>, ops: &[Op]) -> Self {
        let mut updated_attributes = BTreeSet::new();
        for op in ops {
            // An expiry removes attributes without any write, so their absence is a feature only if the item cannot
            // expire.
            if let (Effect::Changes(change), false) = (op.effect, changes.may_expire()) {
                updated_attributes.extend(changes.updated_attributes(change));
            }
        }
        Self { changes, updated_attributes, texts: StringInterner::default(), features_by_value: BTreeMap::new() }
    }

    /// The feature "attribute `name` has `value`", or "attribute `name` is missing" for `None`.
    fn feature(&mut self, name: &str, value: Option<&AttributeValue>) -> Feature {
        let single_attribute: Item = value.map(|value| (String::new(), value.clone())).into_iter().collect();
        write_text(&single_attribute, &mut self.changes.buffer);
        let text = std::str::from_utf8(&self.changes.buffer).unwrap_or_default();
        Feature { attribute: self.texts.insert(name), content: Some(self.texts.insert(text)) }
    }

    /// The features of a partial item. Its maps and lists may be incomplete, so they are skipped.
    fn of_partial_item(&mut self, partial_item: ValueId) -> Vec<Feature> {
        let partial_item = self.changes.item(partial_item);
        let attributes = partial_item.iter().flat_map(|partial_item| partial_item.iter());
        attributes
            .filter(|(_, value)| !matches!(value, AttributeValue::M(_) | AttributeValue::L(_)))
            .map(|(name, value)| self.feature(name, Some(value)))
            .collect()
    }

    /// The features that an item must have to satisfy the condition. Only top-level equality tests are considered.
    fn of_condition(&mut self, condition: &Condition<'_>) -> Vec<Feature> {
        match condition {
            Condition::And(operands) => operands.iter().flat_map(|it| self.of_condition(it)).collect(),
            Condition::Compare(Comparator::Equal, Operand::Path(path), Operand::Value(value))
                if path.steps.is_empty() =>
            {
                vec![self.feature(path.root, Some(value))]
            }
            _ => Vec::new(),
        }
    }

    /// The features of the new item that the response of a write returns.
    fn of_returned_item(&mut self, observed: Observed) -> Vec<Feature> {
        match observed {
            Observed::Succeeded { return_values: ReturnValues::AllNew, attributes: Some(item) } => {
                self.of_value(item).to_vec()
            }
            Observed::Succeeded { return_values: ReturnValues::UpdatedNew, attributes: Some(partial_item) } => {
                self.of_partial_item(partial_item)
            }
            _ => Vec::new(),
        }
    }

    /// The features that an update gives the attributes that it changes.
    fn of_update(&mut self, update: &Update<'_>, observed: Observed) -> Vec<Feature> {
        let returned_features = self.of_returned_item(observed);
        let results = update.actions.iter().map(|action| {
            let name = action.path.root;
            match (&action.change, action.path.steps.is_empty()) {
                (Action::Set(SetValue::Operand(SetOperand::Value(value))), true) => self.feature(name, Some(value)),
                (Action::Remove, true) => self.feature(name, None),
                _ => {
                    let attribute = self.texts.insert(name);
                    let returned = returned_features.iter().find(|it| it.attribute == attribute);
                    Feature { attribute, content: returned.and_then(|it| it.content) }
                }
            }
        });
        results.collect()
    }

    fn change(&self, effect: Effect) -> Option<Change> {
        match effect {
            Effect::Changes(change) => self.changes.trace.changes.get(change as usize).copied(),
            Effect::Sees(_) | Effect::Writes(_) => None,
        }
    }
}

impl Features for ItemFeatures<'_, '_> {
    fn changes(&mut self) -> &mut dyn Changes {
        self.changes
    }

    fn of_value(&mut self, value: ValueId) -> Rc<[Feature]> {
        if let Some(cached) = self.features_by_value.get(&value) {
            return Rc::clone(cached);
        }
        let item = self.changes.item(value).unwrap_or_default();
        let missing = self.updated_attributes.iter().filter(|name| item.get(name.as_str()).is_none());
        let missing: Vec<String> = missing.cloned().collect();
        let mut features: Vec<Feature> = missing.iter().map(|name| self.feature(name, None)).collect();
        features.extend(item.iter().map(|(name, value)| self.feature(name, Some(value))));
        features.sort_unstable();
        Rc::clone(self.features_by_value.entry(value).or_insert(features.into()))
    }

    fn required_by(&mut self, effect: Effect) -> Vec<Feature> {
        if let Effect::Sees(value) = effect {
            return self.of_value(value).to_vec();
        }
        let Some(change) = self.change(effect) else {
            return Vec::new();
        };
        let mut required = match change.observed {
            Observed::ConditionFailed { item } => {
                return item.map_or_else(Vec::new, |item| self.of_value(item).to_vec());
            }
            Observed::Succeeded { return_values: ReturnValues::AllOld, attributes } => {
                self.of_value(attributes.unwrap_or(ABSENT)).to_vec()
            }
            Observed::Succeeded { return_values: ReturnValues::UpdatedOld, attributes: Some(partial_item) }
            | Observed::Projection(Some(partial_item))
            | Observed::IndexEntry(partial_item) => self.of_partial_item(partial_item),
            observed => {
                // Returned attributes that the write did not change must have been there before it.
                let written = self.provided_by(effect);
                let mut unchanged = self.of_returned_item(observed);
                unchanged.retain(|feature| written.iter().all(|it| it.attribute != feature.attribute));
                unchanged
            }
        };
        if let Some(parsed) = self.changes.parsed_expressions(change.expressions)
            && let Ok(Some(condition)) = &parsed.condition
        {
            required.extend(self.of_condition(condition));
        }
        required
    }

    fn provided_by(&mut self, effect: Effect) -> Vec<Feature> {
        if let Effect::Writes(value) = effect {
            return self.of_value(value).to_vec();
        }
        let Some(change) = self.change(effect).filter(|change| !change.is_read()) else {
            return Vec::new();
        };
        let ItemAction::Update(key) = change.action else {
            return self.of_value(change.writes().unwrap_or(ABSENT)).to_vec();
        };
        let mut provided = self.of_partial_item(key);
        if let Some(parsed) = self.changes.parsed_expressions(change.expressions)
            && let Ok(update) = &parsed.update
        {
            provided.extend(self.of_update(update, change.observed));
        }
        provided
    }
}

//! Evaluates the operations that are neither plain reads nor plain writes: updates, conditions, writes with
//! `ReturnValues`, and partial reads.

mod change;
mod describe;
mod features;

use std::sync::Arc;

use indexmap::IndexMap;
use lookback_protocol::expression::update::{Change as Action, SetOperand, SetValue};
use lookback_protocol::item_op::ReturnValues;
use lookback_protocol::value::{AttributeValue, Item};
use rustc_hash::FxBuildHasher;

pub(crate) use self::change::{Change, ItemAction, Observed};
pub(crate) use self::features::ItemFeatures;
use super::expressions::{ParsedExpressions, evaluate_existence};
use super::interner::StringInterner;
use super::values::{read_text, write_text};
use super::{Trace, TracedItem};
use crate::register::{ABSENT, Changes, ValueId};

/// Evaluates the operations on one item, and caches the results.
#[derive(Debug)]
pub struct ItemChanges<'t> {
    trace: &'t Trace,
    table: u32,
    ttl_attributes: &'t [String],
    /// Computed values that do not occur in the history. Their ids follow those of the trace.
    computed_values: StringInterner,
    /// The cached results of `apply`, by operation id and previous value.
    apply_results: IndexMap<(u32, ValueId), Option<ValueId>, FxBuildHasher>,
    parsed_items: IndexMap<ValueId, Option<Arc<Item>>, FxBuildHasher>,
    expiries: IndexMap<ValueId, Option<i64>, FxBuildHasher>,
    /// Parsed expressions by id, shared by all items.
    parsed_by_id: IndexMap<u32, Arc<ParsedExpressions<'t>>, FxBuildHasher>,
    buffer: Vec<u8>,
}

impl<'t> ItemChanges<'t> {
    /// Creates an evaluator for one item of a trace.
    pub fn new(trace: &'t Trace, item: &TracedItem) -> Self {
        let mut changes = Self {
            trace,
            table: 0,
            ttl_attributes: &[],
            computed_values: StringInterner::default(),
            apply_results: IndexMap::default(),
            parsed_items: IndexMap::default(),
            expiries: IndexMap::default(),
            parsed_by_id: IndexMap::default(),
            buffer: Vec::new(),
        };
        changes.select_item(item);
        changes
    }

    /// Switches to another item of the same trace.
    pub(crate) fn select_item(&mut self, item: &TracedItem) {
        let table = self.trace.table_of(item);
        self.table = item.table;
        self.ttl_attributes = table.map_or(&[], |table| &table.ttl_attributes);
        self.apply_results.clear();
        self.parsed_items.clear();
        self.expiries.clear();
        if self.computed_values.len() > 0 {
            self.computed_values = StringInterner::default();
        }
    }

    /// Whether time to live applies to this item.
    pub fn may_expire(&self) -> bool {
        !self.ttl_attributes.is_empty()
    }

    /// The canonical DynamoDB JSON of a recorded or computed value; `None` for absence.
    fn text(&self, value: ValueId) -> Option<&str> {
        let recorded_count = self.trace.values.len();
        match (value as usize).checked_sub(recorded_count) {
            None => self.trace.values.text(value),
            Some(index) => self.computed_values.get(super::builder::to_id(index)),
        }
    }

    /// The parsed form of a value; `None` for absence.
    fn item(&mut self, value: ValueId) -> Option<Arc<Item>> {
        if let Some(item) = self.parsed_items.get(&value) {
            return item.clone();
        }
        let item = self.text(value).and_then(read_text).map(Arc::new);
        self.parsed_items.insert(value, item.clone());
        item
    }

    /// Whether an update can produce this value, judging by the value and the response alone. It may give false
    /// positives, but no false negatives.
    pub(crate) fn may_produce(&mut self, change: u32, value: ValueId) -> bool {
        let trace = self.trace;
        let Some(change) = trace.changes.get(change as usize) else {
            return true;
        };
        // An update never deletes an item.
        let (Some(item), ItemAction::Update(_)) = (self.item(value), change.action) else {
            return false;
        };
        if let Observed::Succeeded { return_values: ReturnValues::AllNew, attributes: Some(reported) } = change.observed
        {
            return reported == value;
        }
        let Some(parsed) = self.parsed_expressions(change.expressions) else {
            return true;
        };
        let Ok(update) = &parsed.update else {
            return false;
        };
        update.actions.iter().all(|action| {
            let attribute = item.get(action.path.root);
            match &action.change {
                _ if !action.path.steps.is_empty() => true,
                Action::Set(SetValue::Operand(SetOperand::Value(value))) => attribute == Some(*value),
                Action::Remove => attribute.is_none(),
                Action::Set(_) | Action::Add(_) => attribute.is_some(),
                Action::Delete(_) => true,
            }
        })
    }

    /// Whether a write says anything about the previous value: it has a condition, or returned attributes.
    pub(crate) fn tests_item(&mut self, change: u32) -> bool {
        let Some(change) = self.trace.changes.get(change as usize).copied() else {
            return false;
        };
        let parsed = self.parsed_expressions(change.expressions);
        parsed.is_some_and(|it| matches!(it.condition, Ok(Some(_))))
            || matches!(change.observed, Observed::Succeeded { return_values, .. } if return_values != ReturnValues::None)
    }

    /// The attributes that an update sets or removes, in whole or in part.
    pub(crate) fn updated_attributes(&mut self, change: u32) -> Vec<String> {
        let change = self.trace.changes.get(change as usize).copied();
        let change = change.filter(|change| matches!(change.action, ItemAction::Update(_)));
        let parsed = change.and_then(|change| self.parsed_expressions(change.expressions));
        let updates = parsed.iter().filter_map(|parsed| parsed.update.as_ref().ok());
        let actions = updates.flat_map(|update| &update.actions);
        actions.map(|action| action.path.root.to_owned()).collect()
    }

    fn parsed_expressions(&mut self, expressions: u32) -> Option<Arc<ParsedExpressions<'t>>> {
        if let Some(parsed) = self.parsed_by_id.get(&expressions) {
            return Some(Arc::clone(parsed));
        }
        let trace = self.trace;
        let parsed = Arc::new(ParsedExpressions::new(trace.expressions.get(expressions)?));
        self.parsed_by_id.insert(expressions, Arc::clone(&parsed));
        Some(parsed)
    }

    fn intern_item(&mut self, item: Item) -> ValueId {
        write_text(&item, &mut self.buffer);
        let text = std::str::from_utf8(&self.buffer).unwrap_or_default();
        let value_id = self.trace.values.find(text).unwrap_or_else(|| {
            let index = self.computed_values.insert(text);
            super::builder::to_id(self.trace.values.len()).saturating_add(index)
        });
        // Cache it: the next operation is applied to this value.
        self.parsed_items.entry(value_id).or_insert_with(|| Some(Arc::new(item)));
        value_id
    }

    /// Whether the value in a response equals this item; `None` is absence.
    fn equals_reported(&mut self, reported: Option<ValueId>, item: Option<&Item>) -> bool {
        match (reported, item) {
            (None, None) => true,
            (Some(reported), Some(item)) => {
                write_text(item, &mut self.buffer);
                let reported = self.trace.values.text(reported);
                reported.is_some_and(|reported| reported.as_bytes() == self.buffer)
            }
            _ => false,
        }
    }

    /// The value after applying `change` to `value`; `None` if that contradicts the observed outcome.
    fn evaluate(&mut self, change: &Change, value: ValueId) -> Option<ValueId> {
        if let Observed::IndexEntry(partial_item) = change.observed {
            let existing = self.item(value)?;
            let partial_item = self.item(partial_item)?;
            let mut partial_item = partial_item.iter();
            return partial_item.all(|(name, value)| existing.get(name) == Some(value)).then_some(value);
        }
        let parsed = self.parsed_expressions(change.expressions)?;
        if let Observed::Projection(projected) = change.observed {
            let projection = parsed.projection.as_ref().ok()?;
            let existing = self.item(value);
            let partial_item = existing.map(|item| projection.project(&item));
            return self.equals_reported(projected, partial_item.as_ref()).then_some(value);
        }
        let holds = match parsed.condition.as_ref().ok()? {
            Some(condition) => self.condition_holds(condition, value),
            None => true,
        };
        if let Observed::ConditionFailed { item } = change.observed {
            let returned_item_matches = item.is_none_or(|item| item == value);
            return (!holds && returned_item_matches).then_some(value);
        }
        if !holds {
            return None;
        }
        let after = match change.action {
            ItemAction::Put(written) => written,
            ItemAction::Delete => ABSENT,
            ItemAction::Read => value,
            ItemAction::Update(key) => {
                let update = parsed.update.as_ref().ok()?;
                match self.item(value) {
                    None if update.only_removes() => ABSENT,
                    existing => {
                        let before = existing.or_else(|| self.item(key))?;
                        let after = update.apply(before.as_ref().clone()).ok()?.item;
                        self.intern_item(after)
                    }
                }
            }
        };
        match change.observed {
            Observed::Succeeded { return_values, attributes } if return_values != ReturnValues::None => {
                self.response_matches(change, &parsed, (return_values, attributes), (value, after)).then_some(after)
            }
            _ => Some(after),
        }
    }

    fn condition_holds(&mut self, condition: &lookback_protocol::expression::Condition<'_>, value: ValueId) -> bool {
        let table = self.trace.tables.get(self.table as usize);
        let rules = table.and_then(|table| table.rules.as_ref());
        match rules.and_then(|rules| evaluate_existence(condition, &rules.key, value != ABSENT)) {
            Some(holds) => holds,
            None => condition.holds(self.item(value).as_deref()),
        }
    }

    /// Whether the attributes that a write returned match the item before and after it.
    fn response_matches(
        &mut self,
        change: &Change,
        parsed: &ParsedExpressions<'_>,
        (return_values, attributes): (ReturnValues, Option<ValueId>),
        (before, after): (ValueId, ValueId),
    ) -> bool {
        let (existing, item) = (self.item(before), self.item(after));
        let empty_update = lookback_protocol::expression::Update::default();
        let update = match change.action {
            ItemAction::Update(_) => parsed.update.as_ref().unwrap_or(&empty_update),
            _ => &empty_update,
        };
        let partial_item = match &item {
            Some(item) => return_values.of_updated(existing.as_deref(), Some(item), update),
            None => return_values.of_replaced(existing.as_deref()),
        };
        let whole_item = match return_values {
            ReturnValues::AllNew | ReturnValues::UpdatedNew => item.as_deref(),
            _ => existing.as_deref(),
        };
        let expects_whole_item = matches!(return_values, ReturnValues::AllOld | ReturnValues::AllNew);
        let reported = attributes.and_then(|reported| self.item(reported));
        returned_attributes_match(reported.as_deref(), partial_item.as_ref(), whole_item, expects_whole_item)
    }
}

/// Whether each returned attribute belongs to the item, and none is missing if the whole item was requested.
/// `partial_item` is what DynamoDB would return. Other deviations from it (an added key, only the changed attributes,
/// an empty map) concern the response format, not linearizability.
fn returned_attributes_match(
    reported: Option<&Item>,
    partial_item: Option<&Item>,
    whole_item: Option<&Item>,
    expects_whole_item: bool,
) -> bool {
    let has_attribute =
        |item: Option<&Item>, name: &str, value: &AttributeValue| item.and_then(|item| item.get(name)) == Some(value);
    let mut expected = partial_item.into_iter().flat_map(Item::iter);
    let has_all_expected = !expects_whole_item || expected.all(|(name, value)| has_attribute(reported, name, value));
    let mut reported = reported.into_iter().flat_map(Item::iter);
    has_all_expected
        && reported
            .all(|(name, value)| has_attribute(partial_item, name, value) || has_attribute(whole_item, name, value))
}

impl Changes for ItemChanges<'_> {
    fn apply(&mut self, change: u32, value: ValueId) -> Option<ValueId> {
        if let Some(cached) = self.apply_results.get(&(change, value)) {
            return *cached;
        }
        let definition = self.trace.changes.get(change as usize).copied();
        let after = definition.and_then(|definition| self.evaluate(&definition, value));
        self.apply_results.insert((change, value), after);
        after
    }

    fn is_read(&self, change: u32) -> bool {
        let change = self.trace.changes.get(change as usize);
        change.is_none_or(Change::is_read)
    }

    fn writes(&self, change: u32) -> Option<ValueId> {
        self.trace.changes.get(change as usize)?.writes()
    }

    fn likeness(&mut self, value: ValueId, other: ValueId) -> u32 {
        let (Some(value), Some(other)) = (self.item(value), self.item(other)) else {
            return u32::from(value == other);
        };
        let shared_attributes = other.iter().filter(|(name, attribute)| value.get(name.as_str()) == Some(attribute));
        u32::try_from(shared_attributes.count()).unwrap_or(u32::MAX)
    }

    fn expires_us(&mut self, value: ValueId) -> Option<i64> {
        if self.ttl_attributes.is_empty() {
            return None;
        }
        if let Some(cached) = self.expiries.get(&value) {
            return *cached;
        }
        let item = self.item(value);
        let earliest_seconds = item.map_or(f64::INFINITY, |item| {
            let seconds = self.ttl_attributes.iter();
            let seconds = seconds.filter_map(|name| match item.get(name) {
                Some(AttributeValue::N(number)) => number.to_string().parse::<f64>().ok(),
                _ => None,
            });
            seconds.fold(f64::INFINITY, f64::min)
        });
        // A timestamp of 9e12 seconds or more would overflow `i64` microseconds; such an item never expires.
        let clock = &self.trace.clock;
        let expires_us = (earliest_seconds.is_finite() && earliest_seconds.abs() < 9e12).then(|| {
            let expires_us = (earliest_seconds * 1e6) as i64;
            // If the time cannot be converted to the clock of the history, the item may expire at any time.
            match clock.knows(expires_us) {
                true => clock.on_recorder_us(expires_us).0,
                false => i64::MIN,
            }
        });
        self.expiries.insert(value, expires_us);
        expires_us
    }
}

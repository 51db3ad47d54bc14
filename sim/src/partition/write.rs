//! Single-item writes. `lookback-protocol` provides their semantics.

use std::collections::BTreeMap;

use lookback_protocol::error::ServiceError;
use lookback_protocol::expression::legacy::{LegacyWrite, WriteParameters};
use lookback_protocol::expression::{Condition, ExpressionKind, Placeholders, Update};
use lookback_protocol::item_op::{Guard, ItemRules, ReturnValues, delete, put, update};
use lookback_protocol::value::{AttributeValue, Item};
use lookback_protocol::wire::item::{
    DeleteItemInput, DeleteItemOutput, PutItemInput, PutItemOutput, UpdateItemInput, UpdateItemOutput,
};
use lookback_protocol::wire::{AnswerItem, Response, WireItem, item_from_wire, values_from_wire};
use serde::{Deserialize, Serialize};

use super::{Partition, storage_key_of};
use crate::bugs::PlantedBug;
use crate::message::Outcome;

/// A write of one item.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum WriteRequest {
    /// PutItem.
    Put(PutItemInput),
    /// UpdateItem.
    Update(UpdateItemInput),
    /// DeleteItem.
    Delete(DeleteItemInput),
    /// A condition of a transaction: nothing changes.
    Check(DeleteItemInput),
}

/// The effect of a write, and its response.
pub struct Evaluated {
    /// `None`: no change. `Some(None)`: the item is deleted.
    pub change: Option<Option<Item>>,
    /// The response to the client.
    pub response: Response,
}

impl WriteRequest {
    /// The item of a put, or the key of any other write.
    pub fn item_or_key(&self) -> &WireItem {
        match self {
            Self::Put(input) => &input.item,
            Self::Update(input) => &input.key,
            Self::Delete(input) | Self::Check(input) => &input.key,
        }
    }
}

impl Partition {
    pub(super) fn write(&mut self, at_us: i64, request: &WriteRequest, bug: Option<PlantedBug>) -> Outcome {
        let Some(rules) = self.rules() else {
            return Outcome::Gone;
        };
        let rejected = |error| Outcome::Response(Err(error).into());
        let item_or_key = match item_from_wire(request.item_or_key().clone()) {
            Ok(item_or_key) => item_or_key,
            Err(error) => return rejected(error),
        };
        let Some(storage_key) = storage_key_of(&rules, &item_or_key) else {
            let error = rules.key.key_of_argument(&item_or_key).err();
            return rejected(error.unwrap_or_else(|| ServiceError::validation("no key")));
        };
        if !self.holds(&storage_key) {
            return Outcome::Moved;
        }
        let lock = self.lock_of(&storage_key);
        if let Some(lock) = lock.filter(|_| bug != Some(PlantedBug::WriteThroughALock)) {
            return Outcome::Locked(lock);
        }
        let existing = self.item(&storage_key);
        match evaluate(&rules, existing.as_deref(), request, item_or_key) {
            Err(error) => rejected(error),
            Ok(evaluated) => {
                let timestamp_us = self.next_timestamp(at_us);
                if let Some(change) = evaluated.change {
                    self.record(timestamp_us, vec![(storage_key, change.map(AnswerItem::from))]);
                }
                Outcome::Response(Ok(evaluated.response).into())
            }
        }
    }
}

/// Planted bug: evaluates a write against the current item before the write is in the Raft log, and makes it
/// unconditional. `None` if that is impossible.
pub fn evaluate_early(partition: &Partition, write: &WriteRequest) -> Option<Result<WriteRequest, ServiceError>> {
    let rules = partition.rules()?;
    let item_or_key = item_from_wire(write.item_or_key().clone()).ok()?;
    let storage_key = storage_key_of(&rules, &item_or_key)?;
    let existing = partition.item(&storage_key);
    let evaluated = match evaluate(&rules, existing.as_deref(), write, item_or_key) {
        Ok(evaluated) => evaluated,
        Err(error) => return Some(Err(error)),
    };
    let mut write = write.clone();
    match &mut write {
        WriteRequest::Put(input) => {
            input.condition_expression = None;
            (input.expected, input.conditional_operator) = (None, None);
        }
        WriteRequest::Delete(input) | WriteRequest::Check(input) => {
            input.condition_expression = None;
            (input.expected, input.conditional_operator) = (None, None);
        }
        WriteRequest::Update(input) => {
            // The result overwrites the item even if that has changed in the meantime.
            let item = AnswerItem::from(evaluated.change??);
            let text = serde_json::to_vec(&item).ok()?;
            return Some(Ok(WriteRequest::Put(PutItemInput {
                table_name: input.table_name.clone(),
                item: serde_json::from_slice(&text).ok()?,
                ..PutItemInput::default()
            })));
        }
    }
    Some(Ok(write))
}

/// Evaluates a write against the existing item. `item_or_key` is the request's validated item or key.
///
/// # Errors
/// The error for the client.
pub fn evaluate(
    rules: &ItemRules,
    existing: Option<&Item>,
    request: &WriteRequest,
    item_or_key: Item,
) -> Result<Evaluated, ServiceError> {
    let legacy = parse_legacy(request)?;
    match request {
        WriteRequest::Put(input) => {
            let values = values_from_wire(input.expression_attribute_values.clone())?;
            let names = input.expression_attribute_names.as_ref();
            let text = input.condition_expression.as_deref();
            let condition = parse_condition(text, names, values.as_ref())?.or_else(|| legacy.condition());
            put::admit(rules, &item_or_key)?;
            let guard = Guard::new(&condition, &input.return_values_on_condition_check_failure);
            let item = put::apply(existing, item_or_key, guard)?;
            let old = ReturnValues::of_request(&input.return_values).of_replaced(existing);
            Ok(Evaluated {
                change: Some(Some(item)),
                response: PutItemOutput { attributes: old.map(AnswerItem::from), ..PutItemOutput::default() }.into(),
            })
        }
        WriteRequest::Delete(input) => {
            let (deleted, old) = delete_item(rules, existing, (input, &legacy), &item_or_key)?;
            Ok(Evaluated {
                change: deleted.then_some(None),
                response: DeleteItemOutput { attributes: old.map(AnswerItem::from), ..DeleteItemOutput::default() }
                    .into(),
            })
        }
        WriteRequest::Check(input) => {
            delete_item(rules, existing, (input, &legacy), &item_or_key)?;
            Ok(Evaluated { change: None, response: DeleteItemOutput::default().into() })
        }
        WriteRequest::Update(input) => {
            let values = values_from_wire(input.expression_attribute_values.clone())?;
            let names = input.expression_attribute_names.as_ref();
            let mut placeholders = Placeholders::new(names, values.as_ref())?.counted();
            let changes = match input.update_expression.as_deref() {
                Some(text) => Update::parse(text, &mut placeholders)?,
                None => legacy.update(),
            };
            let text = input.condition_expression.as_deref();
            let kind = ExpressionKind::Condition;
            let condition = text
                .map(|text| Condition::parse(kind, text, &mut placeholders))
                .transpose()?
                .or_else(|| legacy.condition());
            update::admit(rules, &item_or_key, &changes)?;
            let guard = Guard::new(&condition, &input.return_values_on_condition_check_failure);
            let item = update::apply(rules, existing, &item_or_key, &changes, guard)?;
            let selection = ReturnValues::of_request(&input.return_values);
            let attributes = selection.of_updated(existing, item.as_ref(), &changes);
            Ok(Evaluated {
                change: item.map(Some),
                response: UpdateItemOutput {
                    attributes: attributes.map(AnswerItem::from),
                    ..UpdateItemOutput::default()
                }
                .into(),
            })
        }
    }
}

/// Parses the legacy parameters `Expected`, `AttributeUpdates` and `ConditionalOperator`.
fn parse_legacy(request: &WriteRequest) -> Result<LegacyWrite, ServiceError> {
    let (updates, expected, operator) = match request {
        WriteRequest::Put(input) => (None, &input.expected, &input.conditional_operator),
        WriteRequest::Update(input) => (input.attribute_updates.clone(), &input.expected, &input.conditional_operator),
        WriteRequest::Delete(input) | WriteRequest::Check(input) => {
            (None, &input.expected, &input.conditional_operator)
        }
    };
    let (update, condition) = match request {
        WriteRequest::Put(input) => (&None, &input.condition_expression),
        WriteRequest::Update(input) => (&input.update_expression, &input.condition_expression),
        WriteRequest::Delete(input) | WriteRequest::Check(input) => (&None, &input.condition_expression),
    };
    let parameters = WriteParameters {
        attribute_updates: updates,
        expected: expected.clone(),
        conditional_operator: operator.clone(),
    };
    parameters.read(update.as_deref(), condition.as_deref())
}

/// Evaluates a deletion. Returns whether an item is deleted, and the old item if the request asks for it.
fn delete_item(
    rules: &ItemRules,
    existing: Option<&Item>,
    (input, legacy): (&DeleteItemInput, &LegacyWrite),
    key: &Item,
) -> Result<(bool, Option<Item>), ServiceError> {
    let values = values_from_wire(input.expression_attribute_values.clone())?;
    let names = input.expression_attribute_names.as_ref();
    let text = input.condition_expression.as_deref();
    let condition = parse_condition(text, names, values.as_ref())?.or_else(|| legacy.condition());
    delete::admit(rules, key)?;
    let guard = Guard::new(&condition, &input.return_values_on_condition_check_failure);
    let deleted = delete::apply(existing, guard)?;
    let old = ReturnValues::of_request(&input.return_values).of_replaced(existing);
    Ok((deleted, old))
}

fn parse_condition<'a>(
    text: Option<&'a str>,
    names: Option<&'a BTreeMap<String, String>>,
    values: Option<&'a BTreeMap<String, AttributeValue>>,
) -> Result<Option<Condition<'a>>, ServiceError> {
    let Some(text) = text else { return Ok(None) };
    let mut placeholders = Placeholders::new(names, values)?;
    Condition::parse(ExpressionKind::Condition, text, &mut placeholders).map(Some)
}

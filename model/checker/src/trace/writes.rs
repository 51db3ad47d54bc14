//! PutItem, UpdateItem, DeleteItem.

use lookback_protocol::expression::legacy::WriteParameters;
use lookback_protocol::item_op::ReturnValues;
use lookback_protocol::wire::item::{DeleteItemInput, PutItemInput, UpdateItemInput};
use lookback_protocol::wire::{AnswerItem, item_from_wire};
use serde::Deserialize;

use super::builder::{Builder, CompletedCall, Outcome};
use super::{Expressions, ItemAction, Observed};
use crate::register::{ABSENT, Effect};

/// A parsed PutItem, UpdateItem or DeleteItem request.
pub(super) struct ItemWrite {
    /// The id of the table name.
    pub name_id: u32,
    pub action: ItemAction,
    /// The id of the interned key; `None` if the key cannot be determined.
    pub key: Option<u32>,
    pub expressions: Expressions,
    pub return_values: ReturnValues,
    /// Whether a failed condition returns the item.
    pub returns_item_on_failure: bool,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct WriteBody {
    #[serde(default)]
    attributes: Option<AnswerItem>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct ErrorBody {
    #[serde(default)]
    item: Option<AnswerItem>,
}

impl Builder {
    pub(super) fn parse_put_item(&mut self, completed: &CompletedCall<'_>) -> Option<ItemWrite> {
        let input: PutItemInput = completed.input()?;
        let item = item_from_wire(input.item).ok()?;
        let name_id = self.tables.intern_name(&input.table_name);
        Some(ItemWrite {
            name_id,
            key: self.key_of(name_id, &item),
            action: ItemAction::Put(self.values.intern(&item)),
            expressions: Expressions::of_write(
                input.condition_expression,
                None,
                input.expression_attribute_names,
                input.expression_attribute_values,
                WriteParameters {
                    expected: input.expected,
                    conditional_operator: input.conditional_operator,
                    ..WriteParameters::default()
                },
            ),
            return_values: ReturnValues::of_request(&input.return_values),
            returns_item_on_failure: is_all_old(&input.return_values_on_condition_check_failure),
        })
    }

    pub(super) fn parse_update_item(&mut self, completed: &CompletedCall<'_>) -> Option<ItemWrite> {
        let input: UpdateItemInput = completed.input()?;
        let name_id = self.tables.intern_name(&input.table_name);
        let key_attributes = item_from_wire(input.key.clone()).ok()?;
        Some(ItemWrite {
            name_id,
            key: self.key_of_argument(name_id, input.key),
            action: ItemAction::Update(self.values.intern(&key_attributes)),
            expressions: Expressions::of_write(
                input.condition_expression,
                input.update_expression,
                input.expression_attribute_names,
                input.expression_attribute_values,
                WriteParameters {
                    attribute_updates: input.attribute_updates,
                    expected: input.expected,
                    conditional_operator: input.conditional_operator,
                },
            ),
            return_values: ReturnValues::of_request(&input.return_values),
            returns_item_on_failure: is_all_old(&input.return_values_on_condition_check_failure),
        })
    }

    pub(super) fn parse_delete_item(&mut self, completed: &CompletedCall<'_>) -> Option<ItemWrite> {
        let input: DeleteItemInput = completed.input()?;
        let name_id = self.tables.intern_name(&input.table_name);
        Some(ItemWrite {
            name_id,
            key: self.key_of_argument(name_id, input.key),
            action: ItemAction::Delete,
            expressions: Expressions::of_write(
                input.condition_expression,
                None,
                input.expression_attribute_names,
                input.expression_attribute_values,
                WriteParameters {
                    expected: input.expected,
                    conditional_operator: input.conditional_operator,
                    ..WriteParameters::default()
                },
            ),
            return_values: ReturnValues::of_request(&input.return_values),
            returns_item_on_failure: is_all_old(&input.return_values_on_condition_check_failure),
        })
    }

    /// Records a write of one item, with its observed outcome. `parse` reads its request.
    pub(super) fn add_write(
        &mut self,
        completed: &CompletedCall<'_>,
        parse: fn(&mut Self, &CompletedCall<'_>) -> Option<ItemWrite>,
    ) {
        let Some(write) = parse(self, completed) else {
            return self.record_unknown_write_call(completed, "its request cannot be read");
        };
        let Some(key) = write.key else {
            return self.add_write_without_key(completed, write.name_id);
        };
        let observed = match completed.outcome {
            Outcome::Answered(body) => match completed.output::<WriteBody>(body) {
                Some(response) => Observed::Succeeded {
                    return_values: write.return_values,
                    attributes: response.attributes.map(|item| self.values.intern(&item)),
                },
                None => {
                    self.skip_unchecked("an answer that cannot be read");
                    Observed::Succeeded { return_values: ReturnValues::None, attributes: None }
                }
            },
            Outcome::Rejected("ConditionalCheckFailedException", body) => {
                Observed::ConditionFailed { item: self.item_in_condition_failure(write.returns_item_on_failure, body) }
            }
            Outcome::Rejected(..) => return,
            Outcome::Uncertain => Observed::Unknown,
        };
        let source = self.register_call(completed);
        let is_outcome_known = !matches!(observed, Observed::Unknown);
        let effect = self.write_effect(write.action, write.expressions, observed);
        let op = completed.op(key, effect, is_outcome_known, source);
        self.unresolved_ops.push(op);
    }

    /// Handles a write whose key cannot be determined. Unless it was acknowledged, it is assumed to have been rejected.
    /// An acknowledged one is recorded as a write with an unknown effect, or as unchecked if the key schema is unknown.
    pub(super) fn add_write_without_key(&mut self, completed: &CompletedCall<'_>, name_id: u32) {
        if self.newest_key_rules(name_id).is_some() && matches!(completed.outcome, Outcome::Answered(_)) {
            self.record_unknown_write_call(completed, "its key cannot be read");
        } else {
            self.skip_unknown_item(completed);
        }
    }

    /// The effect of a write: [`Effect::Writes`] for an unconditional put or delete that returns nothing, else
    /// [`Effect::Changes`].
    pub(super) fn write_effect(&mut self, action: ItemAction, expressions: Expressions, observed: Observed) -> Effect {
        let reveals_item = match &observed {
            Observed::Succeeded { return_values, .. } => *return_values != ReturnValues::None,
            Observed::Unknown => false,
            Observed::ConditionFailed { .. } | Observed::Projection(_) | Observed::IndexEntry(_) => true,
        };
        match action {
            ItemAction::Put(value) if !reveals_item && expressions.is_empty() => Effect::Writes(value),
            ItemAction::Delete if !reveals_item && expressions.is_empty() => Effect::Writes(ABSENT),
            action => self.intern_change(action, expressions, observed),
        }
    }

    /// The item in the error of a failed condition, if it was requested. An error without an item means absence.
    fn item_in_condition_failure(&mut self, was_requested: bool, body: Option<&str>) -> Option<u32> {
        let body: ErrorBody = serde_json::from_str(body.filter(|_| was_requested)?).ok()?;
        Some(match body.item {
            Some(item) => self.values.intern(&item),
            None => ABSENT,
        })
    }
}

pub(super) fn is_all_old(name: &Option<String>) -> bool {
    name.as_deref() == Some("ALL_OLD")
}

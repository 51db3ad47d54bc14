//! UpdateItem (ITEM-015).

use std::collections::BTreeMap;
use std::sync::Arc;

use lookback_protocol::error::ServiceError;
use lookback_protocol::expression::legacy::{LegacyWrite, WriteParameters};
use lookback_protocol::expression::{Condition, Placeholders, Update};
use lookback_protocol::item_op::{Guard, ReturnValues, UPDATED_TOO_LARGE, update};
use lookback_protocol::value::{AttributeValue, Item};
use lookback_protocol::wire::item::{UpdateItemInput, UpdateItemOutput};
use lookback_protocol::wire::{AnswerItem, WireItem, item_from_wire, update_values_from_wire};

use super::item_call::{RequestedMetrics, TargetTable, condition, reject_unused_placeholders, validate_write_values};
use crate::service::{Call, Service};

/// UpdateExpression and ConditionExpression.
type ExpressionTexts<'a> = (Option<&'a str>, Option<&'a str>);

/// The parameters that can be validated without the table.
struct ValidatedUpdate {
    key: Item,
    legacy: LegacyWrite,
    values: Option<BTreeMap<String, AttributeValue>>,
}

impl ValidatedUpdate {
    fn parse(
        (update, condition): ExpressionTexts<'_>,
        names: Option<&BTreeMap<String, String>>,
        values: Option<WireItem>,
        legacy: WriteParameters,
        key: WireItem,
    ) -> Result<Self, ServiceError> {
        if update.is_none() && condition.is_none() {
            reject_unused_placeholders(names, values.as_ref())?;
        }
        Ok(Self {
            legacy: legacy.read(update, condition)?,
            values: validate_write_values(names, values, update_values_from_wire)?,
            key: item_from_wire(key)?,
        })
    }

    fn expressions<'a>(
        &'a self,
        (update, condition_text): ExpressionTexts<'a>,
        names: Option<&'a BTreeMap<String, String>>,
    ) -> Result<(Update<'a>, Option<Condition<'a>>), ServiceError> {
        let mut placeholders = Placeholders::new(names, self.values.as_ref())?;
        let update = match update {
            Some(text) => Update::parse(text, &mut placeholders)?,
            None => self.legacy.update(),
        };
        let condition = condition(condition_text, &mut placeholders)?.or_else(|| self.legacy.condition());
        placeholders.finish()?;
        Ok((update, condition))
    }
}

pub(crate) fn update_item(
    service: &mut Service,
    call: &Call<'_>,
    input: UpdateItemInput,
) -> Result<UpdateItemOutput, ServiceError> {
    let names = input.expression_attribute_names;
    let (update, condition) = (input.update_expression, input.condition_expression);
    let texts = (update.as_deref(), condition.as_deref());
    let values = input.expression_attribute_values;
    let legacy = WriteParameters {
        attribute_updates: input.attribute_updates,
        expected: input.expected,
        conditional_operator: input.conditional_operator,
    };
    let validated = ValidatedUpdate::parse(texts, names.as_ref(), values, legacy, input.key)
        .map_err(ServiceError::with_error_count)?;
    let (update, condition) = validated.expressions(texts, names.as_ref()).map_err(ServiceError::with_error_count)?;
    let requested_return_values = ReturnValues::of_request(&input.return_values);

    let requested_metrics = RequestedMetrics::from_request(
        input.return_consumed_capacity.as_deref(),
        input.return_item_collection_metrics.as_deref(),
    );
    let target = TargetTable::find(service, call, &input.table_name)?;
    let key = update::admit(&target.rules, &validated.key, &update)?;
    let existing = target.get(service, &key);
    let guard = Guard::new(&condition, &input.return_values_on_condition_check_failure);
    let item = update::apply(&target.rules, existing.as_deref(), &validated.key, &update, guard)?;
    if let Some(item) = &item {
        target.check_size_with_local_indexes(item, UPDATED_TOO_LARGE)?;
    }
    let item = item.map(Arc::new);
    if let Some(item) = &item {
        target.commit(service, &key, Some(Arc::clone(item)));
    }
    let attributes =
        requested_return_values.of_updated(existing.as_deref(), item.as_deref(), &update).map(AnswerItem::from);
    Ok(UpdateItemOutput {
        attributes,
        consumed_capacity: requested_metrics.consumed_capacity(
            &target,
            &input.table_name,
            existing.as_deref(),
            item.as_deref(),
        ),
        item_collection_metrics: requested_metrics.item_collection_metrics(service, &target, &validated.key)?,
    })
}

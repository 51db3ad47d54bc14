//! PutItem (ITEM-003).

use std::sync::Arc;

use lookback_protocol::error::ServiceError;
use lookback_protocol::item_op::{Guard, ReturnValues, TOO_LARGE, put};
use lookback_protocol::wire::AnswerItem;
use lookback_protocol::wire::item::{PutItemInput, PutItemOutput};

use super::item_call::{PutOrDeleteOptions, PutOrDeleteParameters, RequestedMetrics, TargetTable};
use crate::service::{Call, Service};

pub(crate) fn put_item(
    service: &mut Service,
    call: &Call<'_>,
    input: PutItemInput,
) -> Result<PutItemOutput, ServiceError> {
    let condition_text = input.condition_expression.as_deref();
    let names = input.expression_attribute_names.as_ref();
    let return_values = ReturnValues::of_request(&input.return_values);
    let parameters = PutOrDeleteParameters {
        condition: condition_text,
        names,
        values: input.expression_attribute_values,
        expected: input.expected,
        conditional_operator: input.conditional_operator,
        return_values,
    };
    let (item, options) = PutOrDeleteOptions::parse(input.item, parameters).map_err(ServiceError::with_error_count)?;
    let condition = options.condition(condition_text, names).map_err(ServiceError::with_error_count)?;

    let requested_metrics = RequestedMetrics::from_request(
        input.return_consumed_capacity.as_deref(),
        input.return_item_collection_metrics.as_deref(),
    );
    let target = TargetTable::find(service, call, &input.table_name)?;
    let key = put::admit(&target.rules, &item)?;
    target.check_size_with_local_indexes(&item, TOO_LARGE)?;
    // Skip the lookup when nothing depends on the previous item.
    let existing =
        if condition.is_some() || return_values != ReturnValues::None || requested_metrics.needs_previous_item() {
            target.get(service, &key)
        } else {
            None
        };
    let guard = Guard::new(&condition, &input.return_values_on_condition_check_failure);
    let item = Arc::new(put::apply(existing.as_deref(), item, guard)?);
    target.commit(service, &key, Some(Arc::clone(&item)));
    let attributes = return_values.of_replaced(existing.as_deref());
    Ok(PutItemOutput {
        attributes: attributes.map(AnswerItem::from),
        consumed_capacity: requested_metrics.consumed_capacity(
            &target,
            &input.table_name,
            existing.as_deref(),
            Some(&item),
        ),
        item_collection_metrics: requested_metrics.item_collection_metrics(service, &target, &item)?,
    })
}

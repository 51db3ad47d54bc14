//! DeleteItem (ITEM-012).

use lookback_protocol::error::ServiceError;
use lookback_protocol::item_op::{Guard, ReturnValues, delete};
use lookback_protocol::wire::AnswerItem;
use lookback_protocol::wire::item::{DeleteItemInput, DeleteItemOutput};

use super::item_call::{PutOrDeleteOptions, PutOrDeleteParameters, RequestedMetrics, TargetTable};
use crate::service::{Call, Service};

pub(crate) fn delete_item(
    service: &mut Service,
    call: &Call<'_>,
    input: DeleteItemInput,
) -> Result<DeleteItemOutput, ServiceError> {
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
    let (key_attributes, options) =
        PutOrDeleteOptions::parse(input.key, parameters).map_err(ServiceError::with_error_count)?;
    let condition = options.condition(condition_text, names).map_err(ServiceError::with_error_count)?;

    let requested_metrics = RequestedMetrics::from_request(
        input.return_consumed_capacity.as_deref(),
        input.return_item_collection_metrics.as_deref(),
    );
    let target = TargetTable::find(service, call, &input.table_name)?;
    let key = delete::admit(&target.rules, &key_attributes)?;
    let existing = target.get(service, &key);
    let guard = Guard::new(&condition, &input.return_values_on_condition_check_failure);
    if delete::apply(existing.as_deref(), guard)? {
        target.commit(service, &key, None);
    }
    let attributes = return_values.of_replaced(existing.as_deref());
    Ok(DeleteItemOutput {
        attributes: attributes.map(AnswerItem::from),
        consumed_capacity: requested_metrics.consumed_capacity(&target, &input.table_name, existing.as_deref(), None),
        item_collection_metrics: requested_metrics.item_collection_metrics(service, &target, &key_attributes)?,
    })
}

//! TransactGetItems (ITEM-018): several items as of one instant.

use std::collections::BTreeSet;

use lookback_protocol::error::ServiceError;
use lookback_protocol::item_op::get;
use lookback_protocol::value::item_size_bytes;
use lookback_protocol::wire::transaction::{ItemResponse, TransactGetItemsInput, TransactGetItemsOutput};
use lookback_protocol::wire::{AnswerItem, item_from_wire};

use super::capacity::{CapacityDetail, ConsumptionByTable, ReadMode, RequestKind};
use super::item_call::{TargetTable, name_without_arn, parse_projection};
use super::transact_write_items::{TRANSACTION_BYTES_MAX, cancellation_for_action_error, duplicate_item_error};
use crate::service::{Call, Service};

pub(crate) fn transact_get_items(
    service: &mut Service,
    call: &Call<'_>,
    input: TransactGetItemsInput,
) -> Result<TransactGetItemsOutput, ServiceError> {
    let detail = CapacityDetail::parse(input.return_consumed_capacity.as_deref());
    // Each member of TransactItems is a Get request, paired here with its parsed key.
    let mut members = Vec::with_capacity(input.transact_items.len());
    for member in input.transact_items {
        let key = item_from_wire(member.get.key.clone())?;
        members.push((member.get, key));
    }
    // Errors in the request itself take precedence over table lookups (VALIDATION-029, AWS record 10.9 in
    // `corpus/records`).
    let projections = members
        .iter()
        .map(|(get_request, _)| {
            let text = get_request.projection_expression.as_deref();
            // Without a ProjectionExpression, ExpressionAttributeNames is ignored (record 12.37).
            let names = get_request.expression_attribute_names.as_ref();
            parse_projection(text, names.filter(|_| text.is_some()), None)
        })
        .collect::<Result<Vec<_>, _>>()?;
    // A missing table takes precedence over the remaining errors of any action (record 15.4).
    let targets = members
        .iter()
        .enumerate()
        .map(|(position, (get_request, _))| {
            TargetTable::find_for_transaction_action(service, call, &get_request.table_name, position, "get")
        })
        .collect::<Result<Vec<_>, _>>()?;
    let mut keys = Vec::with_capacity(members.len());
    let mut distinct_keys = BTreeSet::new();
    for ((_, key), target) in members.iter().zip(&targets) {
        target.rules.key.refuse_empty(key)?;
        let key = get::admit(&target.rules, key)
            .map_err(|error| cancellation_for_action_error(keys.len(), error, members.len()))?;
        if !distinct_keys.insert((target.store, key.clone())) {
            return Err(duplicate_item_error());
        }
        keys.push(key);
    }
    let mut consumed = ConsumptionByTable::default();
    let mut bytes = 0;
    let mut responses = Vec::with_capacity(members.len());
    for ((((get_request, _), projection), target), key) in members.iter().zip(&projections).zip(targets).zip(keys) {
        let item = target.get(service, &key);
        let size_bytes = item.as_deref().map_or(0, item_size_bytes);
        if detail.is_requested() {
            let units = ReadMode::Transactional.units(size_bytes);
            consumed.for_table(name_without_arn(&get_request.table_name)).read(units);
        }
        bytes += size_bytes;
        if bytes > TRANSACTION_BYTES_MAX {
            return Err(ServiceError::validation("Payload in response is too large."));
        }
        let item = item.and_then(|item| match projection {
            // Unlike in GetItem, an empty projection result omits Item (record 15.23).
            Some(projection) => {
                Some(projection.project(&item)).filter(|projected| !projected.is_empty()).map(AnswerItem::from)
            }
            None => Some(AnswerItem::from(item)),
        });
        responses.push(ItemResponse { item });
    }
    Ok(TransactGetItemsOutput {
        consumed_capacity: consumed.to_wire(detail, RequestKind::TransactionRead),
        responses: Some(responses),
    })
}

//! GetItem (ITEM-011). Even an eventually consistent read returns the latest version, except through
//! [`Service::answer_stale`].

use std::sync::Arc;

use lookback_protocol::error::ServiceError;
use lookback_protocol::expression::Projection;
use lookback_protocol::item_op::get;
use lookback_protocol::value::{Item, item_size_bytes};
use lookback_protocol::wire::item::{GetItemInput, GetItemOutput};
use lookback_protocol::wire::{AnswerItem, item_from_wire};

use super::capacity::{CapacityDetail, Consumption, ReadMode, RequestKind};
use super::item_call::{TargetTable, name_without_arn, parse_projection};
use crate::service::{Call, Service};

pub(crate) fn get_item(
    service: &mut Service,
    call: &Call<'_>,
    input: GetItemInput,
) -> Result<GetItemOutput, ServiceError> {
    let key = item_from_wire(input.key)?;
    let names = input.expression_attribute_names.as_ref();
    let projection =
        parse_projection(input.projection_expression.as_deref(), names, input.attributes_to_get.as_deref())?;

    let target = TargetTable::find(service, call, &input.table_name)?;
    let key = get::admit(&target.rules, &key)?;
    target.check_projection(projection.as_ref())?;
    let item = target.read(service, call, &key, input.consistent_read);
    let detail = CapacityDetail::parse(input.return_consumed_capacity.as_deref());
    let mut consumption = Consumption::default();
    consumption
        .read(ReadMode::from_consistent_read(input.consistent_read).units(item.as_deref().map_or(0, item_size_bytes)));
    Ok(GetItemOutput {
        item: item.map(|item| apply_projection(item, projection.as_ref())),
        consumed_capacity: consumption.to_wire(name_without_arn(&input.table_name), detail, RequestKind::Plain),
    })
}

/// Applies the projection, or shares the whole item if there is none.
pub(super) fn apply_projection(item: Arc<Item>, projection: Option<&Projection<'_>>) -> AnswerItem {
    match projection {
        Some(projection) => AnswerItem::from(projection.project(&item)),
        None => AnswerItem::from(item),
    }
}

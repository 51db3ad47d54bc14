//! Scan (ITEM-021, ITEM-022): a whole table or index, optionally in parallel segments.

use std::sync::Arc;

use lookback_protocol::error::ServiceError;
use lookback_protocol::expression::Placeholders;
use lookback_protocol::expression::legacy::{Conditions, check_not_mixed};
use lookback_protocol::key::{KeyAttribute, KeyRange};
use lookback_protocol::value::Item;
use lookback_protocol::wire::query::{ScanInput, ScanOutput};
use lookback_protocol::wire::values_from_wire;

use super::capacity::{CapacityDetail, ReadMode};
use super::cursor::Cursor;
use super::item_call::{check_keys_are_read_whole, reject_unused_placeholders};
use super::page::{CapacityOptions, Filtering, FilteringInput, Partitions, Selection, TableOrIndex, read_page};
use super::query::items_in_range;
use crate::service::{Call, Service, internal_error};
use crate::storage::{Segment, Store};
use crate::table::Billing;
use crate::tenant::item_table_name;

/// The number of partitions of a new on-demand table, inferred from the four capacity units that a Scan of such a table
/// consumes (AWS record 17.8 in `corpus/records`).
const ON_DEMAND_PARTITIONS: u32 = 4;

pub(crate) fn scan(service: &mut Service, call: &Call<'_>, input: ScanInput) -> Result<ScanOutput, ServiceError> {
    let name = item_table_name(&input.table_name, call.caller)?;
    let operator = input.conditional_operator.as_deref();
    check_not_mixed(
        &[
            ("AttributesToGet", input.attributes_to_get.is_some()),
            ("ScanFilter", input.scan_filter.is_some()),
            ("ConditionalOperator", operator.is_some()),
        ],
        &[
            ("ProjectionExpression", input.projection_expression.is_some()),
            ("FilterExpression", input.filter_expression.is_some()),
        ],
    )?;
    let names = input.expression_attribute_names.as_ref();
    if input.filter_expression.is_none() && input.projection_expression.is_none() {
        let values = input.expression_attribute_values.as_ref();
        reject_unused_placeholders(names, values)?;
    }
    // Segment errors take precedence over other errors in names, values and expressions (record 10.33).
    let scan_filter = Conditions::of_filter(input.scan_filter, operator)?;
    let segment = parse_segment(input.segment, input.total_segments)?;
    let values = values_from_wire(input.expression_attribute_values)?;
    let mut placeholders = Placeholders::new(names, values.as_ref())?;
    let filtering = FilteringInput {
        filter_expression: input.filter_expression.as_deref(),
        projection_expression: input.projection_expression.as_deref(),
        filter: &scan_filter,
        attributes_to_get: input.attributes_to_get.as_deref(),
    };
    let Filtering { filter, requested } = Filtering::parse(filtering, &mut placeholders)?;
    placeholders.finish()?;

    let table = service.tenant(call.caller).table_for_items(name, call.now_us)?;
    let (definition, store) = (Arc::clone(&table.definition), table.store);
    let source = TableOrIndex::find(
        &definition,
        input.index_name.as_deref(),
        input.consistent_read.unwrap_or(false),
        call.now_us,
    )?;
    let selection = Selection::new(source, input.select.as_deref(), requested)?;
    check_keys_are_read_whole(&definition, |name| filter.as_ref().is_some_and(|it| it.looks_inside(name)))?;
    let start = input.exclusive_start_key;
    let cursor = start.map(|it| Cursor::of_scan(it, source)).transpose()?;
    if let (Some(segment), Some(cursor)) = (segment, &cursor) {
        validate_start_key(segment, cursor, source.schema().hash)?;
    }
    let limit = service.page_limit(input.limit, usize::MAX);
    let is_stale = source.index.is_none() && service.is_stale(input.consistent_read);
    let store = service.storage.store_mut(store);
    if let Some(index) = source.index {
        store.catch_up_index(&index.name, call.now_us);
    }
    let is_in_hash_order = store.is_scanned_in_hash_order();
    let mut stale = is_stale.then(|| store.stale_copy(&KeyRange::all(), call.now_us));
    let store = stale.as_mut().unwrap_or(store);
    let segment = segment.unwrap_or(Segment::WHOLE);
    let hash_attributes = source.schema().hash;
    let (items, partitions) = if is_in_hash_order || segment.total > 1 {
        let items = items_in_segment(store, source, segment, cursor.as_ref())?;
        let start = cursor.as_ref().map(Cursor::item);
        (items, segment.partitions(ON_DEMAND_PARTITIONS, start, hash_attributes))
    } else {
        let items = items_in_range(store, source, KeyRange::all(), cursor.as_ref(), true)?;
        (items, 0..=0)
    };
    let capacity = CapacityOptions {
        table: name,
        detail: CapacityDetail::parse(input.return_consumed_capacity.as_deref()),
        read_mode: ReadMode::from_consistent_read(input.consistent_read),
        partitions: match definition.billing {
            Billing::PayPerRequest if partitions.start() < partitions.end() => {
                Partitions::Several { visited: partitions, total: ON_DEMAND_PARTITIONS }
            }
            _ => Partitions::One,
        },
    };
    let page = read_page(items, source, filter.as_ref(), &selection, limit, &capacity);
    Ok(ScanOutput {
        items: page.items,
        count: Some(page.count),
        scanned_count: Some(page.scanned_count),
        last_evaluated_key: page.last_evaluated_key,
        consumed_capacity: page.consumed_capacity,
    })
}

type Items<'s> = Box<dyn Iterator<Item = &'s Arc<Item>> + 's>;

fn items_in_segment<'s>(
    store: &'s mut Store,
    source: TableOrIndex<'_>,
    segment: Segment,
    cursor: Option<&Cursor>,
) -> Result<Items<'s>, ServiceError> {
    let Some(index) = source.index else {
        let after = cursor.map(|it| (it.encoded_key(), it.item()));
        return Ok(Box::new(store.segment(segment, source.schema().hash, after)));
    };
    let entries = store.index_mut(&index.name).ok_or_else(internal_error)?;
    let after = cursor.and_then(|it| Some((it.index_entry_key()?, it.item())));
    Ok(Box::new(entries.segment(segment, after)))
}

/// The start key must belong to the segment (record 10.26).
fn validate_start_key(segment: Segment, cursor: &Cursor, hash_attributes: &[KeyAttribute]) -> Result<(), ServiceError> {
    if segment.contains(cursor.item(), hash_attributes) {
        return Ok(());
    }
    Err(ServiceError::validation(format!(
        "The provided starting key is invalid: Invalid ExclusiveStartKey. Please use ExclusiveStartKey with \
         correct Segment. TotalSegments: {} Segment: {}",
        segment.total, segment.number
    ))
    .citing("ITEM-055"))
}

/// Segment and TotalSegments must be given together, and Segment must be the smaller (ITEM-021).
fn parse_segment(number: Option<i32>, total: Option<i32>) -> Result<Option<Segment>, ServiceError> {
    match (number, total) {
        (None, None) => Ok(None),
        (Some(number), Some(total)) if number < total => {
            let (number, total) = (number.max(0).unsigned_abs(), total.max(1).unsigned_abs());
            Ok(Some(Segment { number, total }))
        }
        // DynamoDB's current message omits the two numbers (record 15.24).
        (Some(_), Some(_)) => Err(ServiceError::validation(
            "The Segment parameter is zero-based and must be less than parameter TotalSegments",
        )
        .citing("ITEM-063")),
        (Some(_), None) => Err(ServiceError::validation(
            "The TotalSegments parameter is required but was not present in the request when Segment parameter is \
             present",
        )
        .citing("ITEM-063")),
        (None, Some(_)) => Err(ServiceError::validation(
            "The Segment parameter is required but was not present in the request when parameter TotalSegments is \
             present",
        )
        .citing("ITEM-063")),
    }
}

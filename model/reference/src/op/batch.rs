//! BatchWriteItem and BatchGetItem (ITEM-016, ITEM-017). Batches are not atomic. The tail of a batch is returned as
//! unprocessed when reads exceed 16 MB or when the model is configured to return partial batches
//! ([`crate::choices::Choices`]).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use lookback_protocol::error::ServiceError;
use lookback_protocol::expression::legacy::check_not_mixed;
use lookback_protocol::item_op::{ItemRules, TOO_LARGE, delete, get, put};
use lookback_protocol::key::Key;
use lookback_protocol::value::{AttributeValue, ITEM_SIZE_BYTES_MAX, Item, item_size_bytes};
use lookback_protocol::wire::batch::{
    BatchGetItemInput, BatchGetItemOutput, BatchWriteItemInput, BatchWriteItemOutput, KeysAndAttributes, WriteRequest,
};
use lookback_protocol::wire::item_from_wire;

use super::capacity::{CapacityDetail, ConsumptionByTable, ReadMode, RequestKind};
use super::get_item::apply_projection;
use super::item_call::{TargetTable, name_without_arn, parse_projection};
use super::item_collection::ItemCollections;
use crate::service::{Call, Service};

/// The maximum number of writes in one BatchWriteItem.
const WRITES_MAX: usize = 25;
/// The maximum number of keys in one BatchGetItem.
const KEYS_MAX: usize = 100;
/// The maximum size of the items in a BatchGetItem response.
const READ_BYTES_MAX: usize = 16 * 1024 * 1024;

/// One validated write of a batch.
struct Write {
    table: String,
    target: TargetTable,
    key: Key,
    /// The item to put, or the key to delete.
    item_or_key: Item,
    is_put: bool,
}

fn too_many_items_error(operation: &str) -> ServiceError {
    ServiceError::validation(format!("Too many items requested for the {operation} call"))
}

fn duplicate_keys_error() -> ServiceError {
    ServiceError::validation("Provided list of item keys contains duplicates").citing("ITEM-061")
}

pub(crate) fn batch_write_item(
    service: &mut Service,
    call: &Call<'_>,
    input: BatchWriteItemInput,
) -> Result<BatchWriteItemOutput, ServiceError> {
    let request_count = input.request_items.values().map(Vec::len).sum();
    if request_count > WRITES_MAX {
        return Err(too_many_items_error("BatchWriteItem"));
    }
    let processed = processed_count(service, request_count);
    let unprocessed = unprocessed_writes(processed, &input.request_items);
    // Errors in the request itself take precedence over table lookups (AWS record 15.13 in `corpus/records`).
    let mut tables = Vec::with_capacity(input.request_items.len());
    for (table, requests) in input.request_items {
        let requests = requests.into_iter().map(parse_write_request);
        tables.push((table, requests.collect::<Result<Vec<_>, _>>()?));
    }
    // Validate everything first, so that a rejected call writes nothing.
    let mut writes = Vec::with_capacity(request_count);
    for (table, parsed_requests) in tables {
        let mut keys = BTreeSet::new();
        for (is_put, item_or_key) in parsed_requests {
            let target = TargetTable::find(service, call, &table)?;
            let key = if is_put {
                let key = validate_put(&target.rules, &item_or_key)?;
                target.check_size_with_local_indexes(&item_or_key, TOO_LARGE)?;
                key
            } else {
                delete::admit(&target.rules, &item_or_key)?
            };
            if !keys.insert(key.clone()) {
                return Err(duplicate_keys_error());
            }
            writes.push(Write { table: table.clone(), target, key, item_or_key, is_put });
        }
    }
    let capacity_detail = CapacityDetail::parse(input.return_consumed_capacity.as_deref());
    let mut consumed = ConsumptionByTable::default();
    let mut item_collections = ItemCollections::from_request(input.return_item_collection_metrics.as_deref());
    for Write { table, target, key, item_or_key, is_put } in writes.into_iter().take(processed) {
        let item_or_key = Arc::new(item_or_key);
        let item = is_put.then(|| Arc::clone(&item_or_key));
        let existing = target.get(service, &key);
        if capacity_detail.is_requested() {
            // The cost factor is 1.0 because a batch is not a transaction.
            let consumption = consumed.for_table(name_without_arn(&table));
            consumption.write(&target.definition, existing.as_deref(), item.as_deref(), 1.0);
        }
        if item.is_some() || existing.is_some() {
            target.commit(service, &key, item);
        }
        item_collections.record_write(service, name_without_arn(&table), &target, &item_or_key)?;
    }
    Ok(BatchWriteItemOutput {
        unprocessed_items: Some(unprocessed),
        consumed_capacity: consumed.to_wire(capacity_detail, RequestKind::Plain),
        item_collection_metrics: item_collections.into_wire(),
    })
}

pub(crate) fn batch_get_item(
    service: &mut Service,
    call: &Call<'_>,
    input: BatchGetItemInput,
) -> Result<BatchGetItemOutput, ServiceError> {
    let table_requests = input.request_items.values();
    let request_count = table_requests.clone().map(|table_request| table_request.keys.len()).sum();
    if request_count > KEYS_MAX {
        return Err(too_many_items_error("BatchGetItem"));
    }
    // Errors in the request itself take precedence over table lookups. Legacy and expression parameters cannot be
    // mixed, even across tables (record 15.14).
    let is_used = |used: fn(&KeysAndAttributes) -> bool| table_requests.clone().any(used);
    check_not_mixed(
        &[("AttributesToGet", is_used(|table_request| table_request.attributes_to_get.is_some()))],
        &[("ProjectionExpression", is_used(|table_request| table_request.projection_expression.is_some()))],
    )?;
    let mut requested = Vec::with_capacity(input.request_items.len());
    for (table, table_request) in &input.request_items {
        let names = table_request.expression_attribute_names.as_ref();
        let projection = parse_projection(
            table_request.projection_expression.as_deref(),
            names,
            table_request.attributes_to_get.as_deref(),
        )?;
        let keys = table_request.keys.iter().cloned().map(item_from_wire);
        requested.push((table, table_request, projection, keys.collect::<Result<Vec<_>, _>>()?));
    }
    let targets = requested.iter().map(|(table, ..)| TargetTable::find(service, call, table));
    let targets = targets.collect::<Result<Vec<_>, _>>().map_err(|lookup_error| {
        if requested.iter().any(|(_, _, _, keys)| has_duplicates(keys)) { duplicate_keys_error() } else { lookup_error }
    })?;
    // Each key that is read consumes one element of this range. Once it is empty, keys are left unprocessed.
    let mut read_budget = 0..processed_count(service, request_count);
    let capacity_detail = CapacityDetail::parse(input.return_consumed_capacity.as_deref());
    let mut consumed = ConsumptionByTable::default();
    let mut responses = BTreeMap::new();
    let mut unprocessed = BTreeMap::new();
    let mut bytes = 0;
    for ((table, table_request, projection, parsed_keys), target) in requested.into_iter().zip(targets) {
        let mut keys = BTreeSet::new();
        target.check_projection(projection.as_ref())?;
        let mut found = Vec::new();
        let mut leftover = Vec::new();
        for (parsed_key, wire_key) in parsed_keys.iter().zip(&table_request.keys) {
            // AWS record 23.6 in `corpus/records`.
            if parsed_key.values().any(|it| *it == AttributeValue::Null) {
                let text = "The supplied Item contains a null AttributeValue";
                return Err(ServiceError::validation(text).citing("ITEM-005"));
            }
            let key = get::admit(&target.rules, parsed_key)?;
            if !keys.insert(key.clone()) {
                // A key that is repeated exactly is rejected. Keys that differ only in the spelling of a number, such
                // as 1 and 1.0, are accepted, and the item is returned once (record 17.7).
                if table_request.keys.iter().filter(|other| *other == wire_key).count() > 1 {
                    return Err(duplicate_keys_error());
                }
                continue;
            }
            let existing = target.read(service, call, &key, table_request.consistent_read);
            let size_bytes = existing.as_deref().map_or(0, item_size_bytes);
            bytes += size_bytes;
            if bytes > READ_BYTES_MAX || read_budget.next().is_none() {
                leftover.push(wire_key.clone());
            } else {
                if capacity_detail.is_requested() {
                    let units = ReadMode::from_consistent_read(table_request.consistent_read).units(size_bytes);
                    consumed.for_table(name_without_arn(table)).read(units);
                }
                found.extend(existing.map(|item| apply_projection(item, projection.as_ref())));
            }
        }
        responses.insert(table.clone(), found);
        if !leftover.is_empty() {
            let rest = KeysAndAttributes { keys: leftover, ..table_request.clone() };
            unprocessed.insert(table.clone(), rest);
        }
    }
    Ok(BatchGetItemOutput {
        responses: Some(responses),
        unprocessed_keys: Some(unprocessed),
        consumed_capacity: consumed.to_wire(capacity_detail, RequestKind::Plain),
    })
}

/// The number of leading requests of this batch that are processed.
fn processed_count(service: &mut Service, request_count: usize) -> usize {
    if service.answers_in_part {
        return request_count.div_ceil(2);
    }
    let call_serial = service.allocate_commit_position().sequence;
    service.choices.batch_processed_count(call_serial, request_count)
}

/// The requests after the first `processed` ones.
fn unprocessed_writes(
    mut processed: usize,
    requests: &BTreeMap<String, Vec<WriteRequest>>,
) -> BTreeMap<String, Vec<WriteRequest>> {
    let mut leftover = BTreeMap::new();
    for (table, requests) in requests {
        let processed_in_table = processed.min(requests.len());
        processed -= processed_in_table;
        if processed_in_table < requests.len() {
            let rest = requests.iter().skip(processed_in_table).cloned();
            leftover.insert(table.clone(), rest.collect());
        }
    }
    leftover
}

/// Whether a request is a put, and its item or key.
fn parse_write_request(request: WriteRequest) -> Result<(bool, Item), ServiceError> {
    match (request.put_request, request.delete_request) {
        (Some(put), None) => {
            let item = item_from_wire(put.item)?;
            if item_size_bytes(&item) > ITEM_SIZE_BYTES_MAX {
                return Err(ServiceError::validation(TOO_LARGE).citing("ITEM-006"));
            }
            Ok((true, item))
        }
        (None, Some(delete)) => Ok((false, item_from_wire(delete.key)?)),
        _ => Err(ServiceError::validation(
            // DynamoDB uses this misleading message here (record 10.27).
            "Supplied AttributeValue has more than one datatypes set, must contain exactly one of the supported datatypes",
        ).citing("ITEM-016")),
    }
}

/// Like [`put::admit`], but key errors use the messages of DeleteItem (record 15.12).
fn validate_put(rules: &ItemRules, item: &Item) -> Result<Key, ServiceError> {
    put::admit(rules, item).map_err(|error| {
        let key = rules.key.key_attributes(item);
        rules.key.key_of_argument(&key).err().unwrap_or(error)
    })
}

fn has_duplicates(keys: &[Item]) -> bool {
    let mut rest = keys.iter();
    while let Some(key) = rest.next() {
        if rest.clone().any(|other| other == key) {
            return true;
        }
    }
    false
}

//! BatchWriteItem and BatchGetItem (ITEM-016, ITEM-017). Batches are not atomic. The tail of a batch is returned as
//! unprocessed when reads exceed 16 MB or when [`crate::choices::Choices`] decides so.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use lookback_protocol::error::ServiceError;
use lookback_protocol::expression::legacy::check_not_mixed;
use lookback_protocol::item_op::{ItemRules, TOO_LARGE, delete, get, put};
use lookback_protocol::key::Key;
use lookback_protocol::value::{ITEM_SIZE_BYTES_MAX, Item, item_size_bytes};
use lookback_protocol::wire::batch::{
    BatchGetItemInput, BatchGetItemOutput, BatchWriteItemInput, BatchWriteItemOutput,
    KeysAndAttributes, WriteRequest,
};
use lookback_protocol::wire::item_from_wire;

use super::capacity::{CapacityDetail, ConsumptionByTable, ReadMode, RequestKind};
use super::get_item::selected;
use super::item_call::{Target, bare_name, parse_projection};
use super::item_collection::Collections;
use crate::service::{Call, Service};

/// Writes of one BatchWriteItem.
const WRITES_MAX: usize = 25;
/// Keys of one BatchGetItem.
const KEYS_MAX: usize = 100;
/// The maximum size of the items in a BatchGetItem response.
const READ_BYTES_MAX: usize = 16 * 1024 * 1024;

/// One validated write of a batch.
struct Write {
    table: String,
    target: Target,
    key: Key,
    /// The item of a put, the key of a deletion.
    argument: Item,
    is_put: bool,
}

fn too_many(operation: &str) -> ServiceError {
    ServiceError::validation(format!("Too many items requested for the {operation} call"))
}

fn duplicates() -> ServiceError {
    ServiceError::validation("Provided list of item keys contains duplicates")
}

pub(crate) fn batch_write_item(
    service: &mut Service,
    call: &Call<'_>,
    input: BatchWriteItemInput,
) -> Result<BatchWriteItemOutput, ServiceError> {
    let members = input.request_items.values().map(Vec::len).sum();
    if members > WRITES_MAX {
        return Err(too_many("BatchWriteItem"));
    }
    let processed = processed(service, members);
    let unprocessed = after(processed, &input.request_items);
    // Errors in the request itself take precedence over table lookups (AWS record 15.13 in `corpus/records`).
    let mut tables = Vec::with_capacity(input.request_items.len());
    for (table, requests) in input.request_items {
        let requests = requests.into_iter().map(argument);
        tables.push((table, requests.collect::<Result<Vec<_>, _>>()?));
    }
    // Validate everything first, so that a rejected call writes nothing.
    let mut writes = Vec::with_capacity(members);
    for (table, arguments) in tables {
        let mut keys = BTreeSet::new();
        for (is_put, argument) in arguments {
            let target = Target::find(service, call, &table)?;
            let key = if is_put {
                let key = admit_put(&target.rules, &argument)?;
                target.check_entries(&argument, TOO_LARGE)?;
                key
            } else {
                delete::admit(&target.rules, &argument)?
            };
            if !keys.insert(key.clone()) {
                return Err(duplicates());
            }
            writes.push(Write {
                table: table.clone(),
                target,
                key,
                argument,
                is_put,
            });
        }
    }
    let detail = CapacityDetail::read(input.return_consumed_capacity.as_deref());
    let mut consumed = ConsumptionByTable::default();
    let mut collections =
        Collections::from_request(input.return_item_collection_metrics.as_deref());
    for Write {
        table,
        target,
        key,
        argument,
        is_put,
    } in writes.into_iter().take(processed)
    {
        let argument = Arc::new(argument);
        let item = is_put.then(|| Arc::clone(&argument));
        let existing = target.get(service, &key);
        if detail.is_requested() {
            let of_table = consumed.of(bare_name(&table));
            of_table.write(
                &target.definition,
                existing.as_deref(),
                item.as_deref(),
                1.0,
            );
        }
        if item.is_some() || existing.is_some() {
            target.commit(service, &key, item);
        }
        collections.touch(service, bare_name(&table), &target, &argument)?;
    }
    Ok(BatchWriteItemOutput {
        unprocessed_items: Some(unprocessed),
        consumed_capacity: consumed.to_wire(detail, RequestKind::Plain),
        item_collection_metrics: collections.into_wire(),
    })
}

pub(crate) fn batch_get_item(
    service: &mut Service,
    call: &Call<'_>,
    input: BatchGetItemInput,
) -> Result<BatchGetItemOutput, ServiceError> {
    let wanted = input.request_items.values();
    let members = wanted.clone().map(|wanted| wanted.keys.len()).sum();
    if members > KEYS_MAX {
        return Err(too_many("BatchGetItem"));
    }
    // Errors in the request itself take precedence over table lookups. Legacy and expression parameters cannot be
    // mixed, even across tables (record 15.14).
    let is_used = |used: fn(&KeysAndAttributes) -> bool| wanted.clone().any(used);
    check_not_mixed(
        &[(
            "AttributesToGet",
            is_used(|wanted| wanted.attributes_to_get.is_some()),
        )],
        &[(
            "ProjectionExpression",
            is_used(|wanted| wanted.projection_expression.is_some()),
        )],
    )?;
    let mut requested = Vec::with_capacity(input.request_items.len());
    for (table, wanted) in &input.request_items {
        let names = wanted.expression_attribute_names.as_ref();
        let projection = parse_projection(
            wanted.projection_expression.as_deref(),
            names,
            wanted.attributes_to_get.as_deref(),
        )?;
        let keys = wanted.keys.iter().cloned().map(item_from_wire);
        requested.push((
            table,
            wanted,
            projection,
            keys.collect::<Result<Vec<_>, _>>()?,
        ));
    }
    let targets = requested
        .iter()
        .map(|(table, ..)| Target::find(service, call, table));
    let targets = targets.collect::<Result<Vec<_>, _>>().map_err(|missing| {
        if requested.iter().any(|(_, _, _, keys)| has_duplicates(keys)) {
            duplicates()
        } else {
            missing
        }
    })?;
    let mut remaining = 0..processed(service, members);
    let detail = CapacityDetail::read(input.return_consumed_capacity.as_deref());
    let mut consumed = ConsumptionByTable::default();
    let mut responses = BTreeMap::new();
    let mut unprocessed = BTreeMap::new();
    let mut bytes = 0;
    for ((table, wanted, projection, items), target) in requested.into_iter().zip(targets) {
        let mut keys = BTreeSet::new();
        let mut found = Vec::new();
        let mut left = Vec::new();
        for (item, wire) in items.iter().zip(&wanted.keys) {
            let key = get::admit(&target.rules, item)?;
            if !keys.insert(key.clone()) {
                // Two spellings of one number are accepted, and the item is returned once (record 17.7).
                if wanted.keys.iter().filter(|other| *other == wire).count() > 1 {
                    return Err(duplicates());
                }
                continue;
            }
            let existing = target.get(service, &key);
            let size_bytes = existing.as_deref().map_or(0, item_size_bytes);
            bytes += size_bytes;
            if bytes > READ_BYTES_MAX || remaining.next().is_none() {
                left.push(wire.clone());
            } else {
                if detail.is_requested() {
                    let units = ReadMode::consistent(wanted.consistent_read).units(size_bytes);
                    consumed.of(bare_name(table)).read(units);
                }
                found.extend(existing.map(|item| selected(item, projection.as_ref())));
            }
        }
        responses.insert(table.clone(), found);
        if !left.is_empty() {
            let rest = KeysAndAttributes {
                keys: left,
                ..wanted.clone()
            };
            unprocessed.insert(table.clone(), rest);
        }
    }
    Ok(BatchGetItemOutput {
        responses: Some(responses),
        unprocessed_keys: Some(unprocessed),
        consumed_capacity: consumed.to_wire(detail, RequestKind::Plain),
    })
}

/// How many members of this batch are processed, from the first one on.
fn processed(service: &mut Service, members: usize) -> usize {
    if service.leaves_unprocessed {
        return members.div_ceil(2);
    }
    let subject = service.next_position().sequence;
    service.choices.processed_of_batch(subject, members)
}

/// The requests after the first `processed` ones.
fn after(
    mut processed: usize,
    requests: &BTreeMap<String, Vec<WriteRequest>>,
) -> BTreeMap<String, Vec<WriteRequest>> {
    let mut left = BTreeMap::new();
    for (table, requests) in requests {
        let of_table = processed.min(requests.len());
        processed -= of_table;
        if of_table < requests.len() {
            let rest = requests.iter().skip(of_table).cloned();
            left.insert(table.clone(), rest.collect());
        }
    }
    left
}

/// Whether a request is a put, and its item or key.
fn argument(request: WriteRequest) -> Result<(bool, Item), ServiceError> {
    match (request.put_request, request.delete_request) {
        (Some(put), None) => {
            let item = item_from_wire(put.item)?;
            if item_size_bytes(&item) > ITEM_SIZE_BYTES_MAX {
                return Err(ServiceError::validation(TOO_LARGE));
            }
            Ok((true, item))
        }
        (None, Some(delete)) => Ok((false, item_from_wire(delete.key)?)),
        _ => Err(ServiceError::validation(
            // DynamoDB uses this misleading message here (record 10.27).
            "Supplied AttributeValue has more than one datatypes set, must contain exactly one of the supported datatypes",
        )),
    }
}

/// Like [`put::admit`], but key errors use the messages of DeleteItem (record 15.12).
fn admit_put(rules: &ItemRules, item: &Item) -> Result<Key, ServiceError> {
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

//! Query and Scan, paginated in the order of storage keys: the partition key's hash followed by the primary key, both
//! in hexadecimal.

use std::rc::Rc;

use lookback_protocol::error::ServiceError;
use lookback_protocol::expression::Placeholders;
use lookback_protocol::expression::key_condition::KeyTerms;
use lookback_protocol::key::KeyRange;
use lookback_protocol::value::Item;
use lookback_protocol::wire::query::{QueryInput, QueryOutput, ScanInput, ScanOutput};
use lookback_protocol::wire::{AnswerItem, WireItem, item_from_wire, values_from_wire};

use super::{ApiResult, Router, TableRoute, unknown_outcome};
use crate::bugs::PlantedBug;
use crate::message::{Outcome, Rpc};
use crate::partition::{PartitionRead, storage_key_of};

/// The default page size.
const PAGE_ITEMS_MAX: usize = 100;

impl Router {
    pub(super) async fn scan(&self, input: &ScanInput) -> ApiResult {
        if input.index_name.is_some() || input.filter_expression.is_some() {
            return Err(unsupported());
        }
        let table = input.table_name.as_str();
        let plan = &self.host.world.plan;
        let is_consistent_read = input.consistent_read.unwrap_or(false) && !plan.plants(PlantedBug::ScanNotStrong);
        let limit = page_size(input.limit);
        let route = self.route(table).await?;
        let mut after = start_key(&route, input.exclusive_start_key.as_ref())?;
        let mut items: Vec<AnswerItem> = Vec::new();
        let mut has_more = false;
        // The position reached so far, which selects the next partition.
        let mut scan_position = after.clone().unwrap_or_default();
        loop {
            let read = Rc::new(PartitionRead::Range {
                prefix: String::new(),
                after: after.clone(),
                limit: limit - items.len(),
                forward: true,
            });
            let address = |route: &TableRoute| {
                let meta = route.partition_after(&scan_position);
                let meta = meta.ok_or_else(unknown_outcome)?;
                let rpc = Rpc::Read(meta.group, Rc::clone(&read), is_consistent_read);
                Ok((meta.clone(), rpc))
            };
            let (outcome, route) = self.call(table, address).await?;
            let Outcome::Page(page, partition_has_more) = outcome else {
                return Err(unknown_outcome());
            };
            let at_partition_start = after.as_ref() == Some(&scan_position);
            let skip_count = usize::from(at_partition_start && plan.plants(PlantedBug::ScanSkipsTheFirst));
            items.extend(page.iter().skip(skip_count).map(|(_, item)| item.clone()));
            let meta = route.partition_after(&scan_position).ok_or_else(unknown_outcome)?;
            if partition_has_more {
                has_more = true;
                break;
            }
            if meta.high == u32::MAX {
                break;
            }
            // `g` sorts after every hexadecimal digit, so this is greater than every storage key of the partition.
            scan_position = format!("{:08x}g", meta.high);
            after = Some(scan_position.clone());
            if items.len() >= limit {
                has_more = true;
                break;
            }
        }
        let count = i32::try_from(items.len()).ok();
        let last = last_evaluated_key(&route, &items, has_more);
        Ok(ScanOutput {
            items: Some(items),
            count,
            scanned_count: count,
            last_evaluated_key: last,
            ..ScanOutput::default()
        }
        .into())
    }

    pub(super) async fn query(&self, input: &QueryInput) -> ApiResult {
        if input.index_name.is_some() || input.filter_expression.is_some() {
            return Err(unsupported());
        }
        let table = input.table_name.as_str();
        let is_consistent_read = input.consistent_read.unwrap_or(false);
        let forward = input.scan_index_forward.unwrap_or(true);
        let limit = page_size(input.limit);
        let route = self.route(table).await?;
        let (range, partition_key) = parse_key_condition(&route, input)?;
        let prefix = storage_key_prefix(&route, &partition_key)?;
        let after = start_key(&route, input.exclusive_start_key.as_ref())?;
        let read = Rc::new(PartitionRead::Range { prefix: prefix.clone(), after, limit: usize::MAX, forward });
        let address = |route: &TableRoute| {
            let meta = route.partition_of(&prefix).ok_or_else(unknown_outcome)?;
            let rpc = Rpc::Read(meta.group, Rc::clone(&read), is_consistent_read);
            Ok((meta.clone(), rpc))
        };
        let (outcome, _) = self.call(table, address).await?;
        let Outcome::Page(page, _) = outcome else {
            return Err(unknown_outcome());
        };
        let matching = page.iter().map(|(_, item)| item).filter(|item| {
            let key = route.rules.key.key_of_item(item);
            key.is_ok_and(|key| range.contains(key.as_bytes()))
        });
        let mut items: Vec<AnswerItem> = matching.take(limit + 1).cloned().collect();
        let has_more = items.len() > limit;
        items.truncate(limit);
        let count = i32::try_from(items.len()).ok();
        let last = last_evaluated_key(&route, &items, has_more);
        Ok(QueryOutput {
            items: Some(items),
            count,
            scanned_count: count,
            last_evaluated_key: last,
            ..QueryOutput::default()
        }
        .into())
    }
}

impl TableRoute {
    /// The partition in which a scan continues after this storage key.
    fn partition_after(&self, storage_key: &str) -> Option<&crate::partition::PartitionMeta> {
        let mut partitions = self.map.partitions.iter();
        partitions.find(|meta| format!("{:08x}g", meta.high).as_str() > storage_key)
    }
}

fn page_size(limit: Option<i32>) -> usize {
    let limit = limit.and_then(|limit| usize::try_from(limit).ok());
    limit.unwrap_or(PAGE_ITEMS_MAX).max(1)
}

/// The storage key of a request's `ExclusiveStartKey`.
fn start_key(route: &TableRoute, key: Option<&WireItem>) -> Result<Option<String>, ServiceError> {
    let Some(key) = key else { return Ok(None) };
    let key = item_from_wire(key.clone())?;
    Ok(storage_key_of(&route.rules, &key))
}

fn last_evaluated_key(route: &TableRoute, items: &[AnswerItem], has_more: bool) -> Option<AnswerItem> {
    let last = items.last().filter(|_| has_more)?;
    Some(AnswerItem::from(route.rules.key.key_attributes(last)))
}

/// A query's key range, and an item that holds only its partition key.
fn parse_key_condition(route: &TableRoute, input: &QueryInput) -> Result<(KeyRange, Item), ServiceError> {
    let values = values_from_wire(input.expression_attribute_values.clone())?;
    let names = input.expression_attribute_names.as_ref();
    let mut placeholders = Placeholders::new(names, values.as_ref())?;
    let text = input.key_condition_expression.as_deref();
    let text = text.ok_or_else(unsupported)?;
    let terms = KeyTerms::parse(text, &mut placeholders)?;
    let schema = &route.rules.key;
    let condition = terms.for_schema(schema)?;
    let range = schema.key_range(&condition.hash, condition.range.as_ref())?;
    let mut partition_key = Item::new();
    partition_key.insert(schema.hash.name.clone(), condition.hash.clone());
    Ok((range, partition_key))
}

/// The common prefix of all storage keys with this partition key.
fn storage_key_prefix(route: &TableRoute, partition_key: &Item) -> Result<String, ServiceError> {
    let schema = &route.rules.key;
    let value = partition_key.get(&schema.hash.name).ok_or_else(unsupported)?;
    let partition_key_hash = crate::partition::hash_of(&route.rules, partition_key).ok_or_else(unsupported)?;
    let mut prefix = format!("{partition_key_hash:08x}");
    for byte in schema.hash_prefix(value)? {
        prefix.push_str(&format!("{byte:02x}"));
    }
    Ok(prefix)
}

fn unsupported() -> ServiceError {
    ServiceError::validation("the specimen supports neither indexes nor filters")
}

//! Checks, for a sample of items, that GetItem and Query return the same as a Scan of the restored table.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};

use lookback_command::{CommandError, counted};
use lookback_export_files::table::TableScan;
use lookback_formats::laws::KeyNames;
use lookback_formats::verify::{Digest, JsonItem};
use lookback_protocol::value::AttributeValue::{self, B, N, S};
use lookback_protocol::value::Item;
use lookback_protocol::wire::item_from_wire;
use serde_json::{Value, json};

use crate::json::JsonPointerExt;
use crate::record::{Check, Status};
use crate::service::Service;

const SAMPLE_ITEMS: usize = 50;
pub(super) const QUERY_ITEMS: usize = 25;

/// A uniform sample of items that does not depend on the order of a Scan. It keeps the items with the smallest sums of
/// attribute digests.
pub(super) struct Sample<T> {
    count_max: usize,
    /// What is kept of each sampled item, by rank (the sum of its attributes' digests).
    items: Mutex<BTreeMap<u64, T>>,
    /// Items with a higher rank cannot enter the sample, and are skipped without taking the lock.
    rank_max: AtomicU64,
}

impl<T: Clone> Sample<T> {
    pub fn new(count_max: usize) -> Self {
        Self { count_max, items: Mutex::default(), rank_max: AtomicU64::new(u64::MAX) }
    }

    pub fn add(&self, item: &JsonItem<'_>, kept: impl FnOnce() -> T) {
        let rank = item.attributes().iter().fold(0_u64, |sum, attribute| sum.wrapping_add(attribute.digest.0 as u64));
        if rank > self.rank_max.load(Ordering::Relaxed) {
            return;
        }
        let mut items = self.items.lock().unwrap_or_else(PoisonError::into_inner);
        items.insert(rank, kept());
        if items.len() > self.count_max
            && let Some((dropped, _)) = items.pop_last()
        {
            self.rank_max.store(dropped, Ordering::Relaxed);
        }
    }

    pub fn items(&self) -> Vec<T> {
        let items = self.items.lock().unwrap_or_else(PoisonError::into_inner);
        items.values().cloned().collect()
    }
}

/// A sample of a table's items.
pub struct ItemSample {
    key: KeyNames,
    /// For each sampled item: its key in DynamoDB JSON, and the digest of the whole item.
    sample: Sample<(String, Digest)>,
}

impl ItemSample {
    pub fn new(key: &KeyNames) -> Self {
        Self { key: key.clone(), sample: Sample::new(SAMPLE_ITEMS) }
    }

    pub fn add(&self, item: &JsonItem<'_>) {
        self.sample.add(item, || {
            let mut key = String::new();
            item.write_key(&self.key, &mut key);
            (key, item.digest())
        });
    }

    /// Looks up each sampled item. Returns `None` for an empty table.
    pub async fn check(&self, service: &Service, table: &TableScan) -> Result<Option<Check>, CommandError> {
        let items = self.sample.items();
        let (mut problems, mut has_seen_order) = (BTreeSet::new(), false);
        for (key, digest) in &items {
            let key: Value = serde_json::from_str(key).unwrap_or_default();
            if table.get(&key).await?.as_ref().map(Digest::of) != Some(*digest) {
                problems.insert("GetItem does not return an item as Scan does");
            }
            let page = self.query_from(service, &table.name, &key).await?;
            has_seen_order |= page.len() > 1;
            if !page.iter().any(|item| Digest::of(item) == *digest) {
                problems.insert("Query does not return an item as Scan does");
            }
            if self.key.range.as_ref().is_some_and(|range| {
                !page.is_sorted_by(|one, next| order(one.get(range), next.get(range)).is_some_and(|it| it.is_lt()))
            }) {
                problems.insert("Query returns items out of order");
            } else if page.iter().skip(1).any(|item| Digest::of(item) == *digest) {
                problems.insert("Query returns items that its key condition excludes");
            }
        }
        let in_order = if has_seen_order { ", in order" } else { "" };
        let sample = counted(items.len(), "item");
        let passed = format!("GetItem and Query find a sample of {sample}{in_order}");
        let (status, detail) = match problems.is_empty() {
            true => (Status::Passed, passed),
            false => (Status::Failed, Vec::from_iter(problems).join("; ")),
        };
        Ok((!items.is_empty()).then(|| Check::new("lookups", status, detail)))
    }

    /// Queries the partition of `key`, and returns the first page of items, starting at that key.
    async fn query_from(&self, service: &Service, table: &str, key: &Value) -> Result<Vec<Item>, CommandError> {
        let request = json!({
            "TableName": table,
            "KeyConditionExpression": if self.key.range.is_some() { "#h = :h AND #r >= :r" } else { "#h = :h" },
            "ExpressionAttributeNames": Value::from_iter(["#h", "#r"].into_iter().zip(self.key.iter())),
            "ExpressionAttributeValues": Value::from_iter([":h", ":r"].into_iter().zip(self.key.iter().map(|name| key.get(name).cloned()))),
            "ConsistentRead": true,
            "Limit": QUERY_ITEMS,
        });
        Ok(items_of(&service.query(request).await?))
    }
}

/// Parses an item in DynamoDB JSON. A malformed item becomes an empty one, which equals no expected item.
pub(super) fn parse_item(item: &Value) -> Item {
    let wire = serde_json::from_value(item.clone()).ok();
    wire.and_then(|it| item_from_wire(it).ok()).unwrap_or_default()
}

pub(super) fn items_of(page: &Value) -> Vec<Item> {
    page.list("/Items").iter().map(parse_item).collect()
}

/// Orders two values of a key attribute. `None` unless they are of one type.
pub(super) fn order(one: Option<&AttributeValue>, other: Option<&AttributeValue>) -> Option<std::cmp::Ordering> {
    match one.zip(other)? {
        (S(one), S(other)) => one.partial_cmp(other),
        (N(one), N(other)) => one.partial_cmp(other),
        (B(one), B(other)) => one.partial_cmp(other),
        _ => None,
    }
}

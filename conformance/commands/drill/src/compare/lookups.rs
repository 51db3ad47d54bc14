//! Checks, for a sample of items, that GetItem and Query return the same as a Scan of the restored table.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};

use lookback_command::{CommandError, counted};
use lookback_formats::laws::KeyNames;
use lookback_formats::verify::{Digest, JsonItem};
use lookback_protocol::value::AttributeValue::{self, B, N, S};
use lookback_protocol::value::Item;
use lookback_protocol::wire::item_from_wire;
use lookback_verifier::table::TableScan;
use serde_json::{Value, json};

use crate::json::JsonPointerExt;
use crate::record::{Check, Status};
use crate::service::Service;

const SAMPLE_ITEMS: usize = 50;
const QUERY_ITEMS: usize = 25;

/// A uniform sample of a table's items that does not depend on the order of a Scan. It keeps the items with the smallest sums
/// of attribute digests.
pub struct ItemSample {
    key: KeyNames,
    /// Each sampled item's key in DynamoDB JSON and its digest, by rank (the sum of its attributes' digests).
    items: Mutex<BTreeMap<u64, (String, Digest)>>,
    /// Items with a higher rank cannot enter the sample, and are skipped without taking the lock.
    rank_max: AtomicU64,
}

impl ItemSample {
    pub fn new(key: &KeyNames) -> Self {
        Self {
            key: key.clone(),
            items: Mutex::default(),
            rank_max: AtomicU64::new(u64::MAX),
        }
    }

    pub fn add(&self, item: &JsonItem<'_>) {
        let rank = item.attributes().iter().fold(0_u64, |sum, attribute| {
            sum.wrapping_add(attribute.digest.0 as u64)
        });
        if rank > self.rank_max.load(Ordering::Relaxed) {
            return;
        }
        let mut key = String::new();
        item.write_key(&self.key, &mut key);
        let mut items = self.items.lock().unwrap_or_else(PoisonError::into_inner);
        items.insert(rank, (key, item.digest()));
        if items.len() > SAMPLE_ITEMS
            && let Some((dropped, _)) = items.pop_last()
        {
            self.rank_max.store(dropped, Ordering::Relaxed);
        }
    }

    /// Looks up each sampled item. Returns `None` for an empty table.
    pub async fn check(
        &self,
        service: &Service,
        table: &TableScan,
    ) -> Result<Option<Check>, CommandError> {
        let items = std::mem::take(&mut *self.items.lock().unwrap_or_else(PoisonError::into_inner));
        let (mut problems, mut has_seen_order) = (BTreeSet::new(), false);
        for (key, digest) in items.values() {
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
                !page.is_sorted_by(|current, next| precedes(current.get(range), next.get(range)))
            }) {
                problems.insert("Query returns items out of order");
            }
        }
        Ok((!items.is_empty()).then(|| match problems.is_empty() {
            true => Check::new(
                "lookups",
                Status::Passed,
                format!(
                    "GetItem and Query find a sample of {}{}",
                    counted(items.len(), "item"),
                    if has_seen_order { ", in order" } else { "" }
                ),
            ),
            false => Check::new(
                "lookups",
                Status::Failed,
                Vec::from_iter(problems).join("; "),
            ),
        }))
    }

    /// Queries the partition of `key`, and returns the first page of items, starting at that key.
    async fn query_from(
        &self,
        service: &Service,
        table: &str,
        key: &Value,
    ) -> Result<Vec<Item>, CommandError> {
        let request = json!({
            "TableName": table,
            "KeyConditionExpression": if self.key.range.is_some() { "#h = :h AND #r >= :r" } else { "#h = :h" },
            "ExpressionAttributeNames": Value::from_iter(["#h", "#r"].into_iter().zip(self.key.iter())),
            "ExpressionAttributeValues": Value::from_iter([":h", ":r"].into_iter().zip(self.key.iter().map(|name| key.get(name).cloned()))),
            "ConsistentRead": true,
            "Limit": QUERY_ITEMS,
        });
        let page = service.query(request).await?;
        let parse_item =
            |item: &Value| item_from_wire(serde_json::from_value(item.clone()).ok()?).ok();
        Ok(page
            .list("/Items")
            .iter()
            .map(|it| parse_item(it).unwrap_or_default())
            .collect())
    }
}

fn precedes(current: Option<&AttributeValue>, next: Option<&AttributeValue>) -> bool {
    match current.zip(next) {
        Some((S(current), S(next))) => current < next,
        Some((N(current), N(next))) => current < next,
        Some((B(current), B(next))) => current < next,
        _ => false,
    }
}

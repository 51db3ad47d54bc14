//! After a Scan of generated items, the runner also reads them by key, by Query and through indexes. This module adds those reads to a
//! sequence as explicit steps, so that a failure in one can be shrunk. Called by `literal::data`.

use std::collections::BTreeMap;

use lookback_cases::finding::{Read, ReadBy};
use lookback_cases::margins::INDEX_WITHIN_S;
use lookback_cases::program::build;
use lookback_protocol::value::Item;
use lookback_protocol::wire::Operation::{BatchGetItem, GetItem, Query, Scan};
use lookback_traffic::dataset::{Contents, Index, Scalar, Schema};
use serde_json::{Value, json};

use super::Speller;
use crate::json::{Json, has_string};
use crate::step::{self, Step};

/// The size of the pages of a parallel Scan.
const PAGE_ITEMS: usize = 97;
/// The most keys of a BatchGetItem (ITEM-017).
const BATCH_KEYS_MAX: usize = 100;

impl Speller<'_> {
    fn add_read(&mut self, by: ReadBy, index: Option<&Index>, mut step: Step) {
        let index = index.map(|it| it.name.to_owned());
        step.marks.read = Some(Read { by, index });
        self.steps.push(step);
    }

    /// A list with the pattern for each item.
    fn patterns<'i>(&self, items: impl IntoIterator<Item = &'i Item>) -> Value {
        items
            .into_iter()
            .map(|it| json!({ "$item": self.item(it) }))
            .collect()
    }

    /// `indexes` says which of the schema's indexes the table has: `none`, `global`, or by default all.
    pub(super) fn add_reads(
        &mut self,
        table: &str,
        schema: &Schema,
        contents: &Contents,
        indexes: Option<&str>,
    ) {
        let items = Vec::from_iter(contents.items().map(|(_, item)| item));
        self.add_lookups(table, schema, contents);
        self.add_parallel_scans(table, &items);
        let query = json!({ "TableName": table, "ConsistentRead": true });
        self.add_queries(query, schema, None, &items);
        for index in &schema.indexes {
            let is_left_out =
                indexes == Some("none") || (indexes == Some("global") && index.is_local);
            if !is_left_out
                && self
                    .program
                    .any_value(|value| has_string(value, index.name))
            {
                self.add_index_reads(table, schema, index, &items);
            }
        }
    }

    /// Reads the first item by GetItem, and the first hundred by BatchGetItem.
    fn add_lookups(&mut self, table: &str, schema: &Schema, contents: &Contents) {
        let (keys, items): (Vec<Value>, Vec<&Item>) = contents
            .items()
            .take(BATCH_KEYS_MAX)
            .map(|(key, item)| (self.item(&schema.key_item(key)), item))
            .unzip();
        let Some((first_key, first_item)) = keys.first().zip(items.first()) else {
            return;
        };
        let input = json!({ "TableName": table, "Key": first_key, "ConsistentRead": true });
        let body = json!({ "Item": { "$item": self.item(first_item) } });
        self.add_read(
            ReadBy::GetItem,
            None,
            step::call(GetItem, input).expecting(body),
        );

        let input = json!({ "RequestItems": { table: { "Keys": keys, "ConsistentRead": true } } });
        let body = json!({ "Responses": { table: { "$unordered": self.patterns(items) } } });
        let mut batch = step::call(BatchGetItem, input);
        batch.change_call(|call| call.until = Some(build::body(body)));
        self.add_read(ReadBy::BatchGetItem, None, batch);
    }

    /// Adds a Scan with one segment, and a Scan of the second of two segments. Only the first asserts items, because the assignment of
    /// items to segments is unspecified.
    fn add_parallel_scans(&mut self, table: &str, items: &[&Item]) {
        let scan = |segment: u32, segment_count: u32| {
            let input = json!({
                "TableName": table,
                "ConsistentRead": true,
                "Segment": segment,
                "TotalSegments": segment_count,
                "Limit": PAGE_ITEMS,
            });
            step::pages(Scan, input)
        };
        let all_items = json!({ "$unordered": self.patterns(items.iter().copied()) });
        self.add_read(ReadBy::ParallelScan, None, scan(0, 1).expecting(all_items));
        self.add_read(ReadBy::ParallelScan, None, scan(1, 2));
    }

    /// Scans and queries an index. A local one is also asked for whole items.
    fn add_index_reads(&mut self, table: &str, schema: &Schema, index: &Index, items: &[&Item]) {
        let (indexed_items, entries): (Vec<&Item>, Vec<Item>) = items
            .iter()
            .filter_map(|item| Some((*item, schema.project(index, item)?)))
            .unzip();
        let expected = entries.iter().map(|entry| self.item(entry)).collect();
        let scan = step::items(table, Some(index.name), expected);
        self.add_read(ReadBy::Scan, Some(index), scan);

        let entries = Vec::from_iter(&entries);
        let mut query = json!({ "TableName": table, "IndexName": index.name });
        if index.is_local {
            query.set("ConsistentRead", true);
            self.add_queries(query.clone(), schema, Some(index), &entries);
            query.set("Select", "ALL_ATTRIBUTES");
            self.add_queries(query, schema, Some(index), &indexed_items);
        } else {
            self.steps.push(step::wait(INDEX_WITHIN_S));
            self.add_queries(query, schema, Some(index), &entries);
        }
    }

    /// Reads the largest partition forwards, and its lower half backwards in small pages. `query` lacks only its condition.
    fn add_queries(
        &mut self,
        mut query: Value,
        schema: &Schema,
        index: Option<&Index>,
        items: &[&Item],
    ) {
        let (hash, range) = match index {
            Some(index) => (index.hash, index.range),
            None => (schema.hash, schema.range),
        };
        let sort_key = |item: &Item| Scalar::of(item, range?);
        let mut partition = largest_partition(items, hash);
        partition.sort_by_cached_key(|item| sort_key(item));
        let Some(&middle) = partition.get(partition.len() / 2) else {
            return;
        };
        let key = self.item(middle);
        query.set("KeyConditionExpression", "#h = :h");
        query.set("ExpressionAttributeNames", json!({ "#h": hash }));
        query.set("ExpressionAttributeValues", json!({ ":h": key.get(hash) }));
        self.add_query(&query, index, &partition);

        let Some(range) = range else {
            return;
        };
        partition.retain(|item| sort_key(item) <= sort_key(middle));
        partition.reverse();
        query.set("KeyConditionExpression", "#h = :h AND #r <= :r");
        query.set(
            "ExpressionAttributeNames",
            json!({ "#h": hash, "#r": range }),
        );
        query.set(
            "ExpressionAttributeValues",
            json!({ ":h": key.get(hash), ":r": key.get(range) }),
        );
        query.set("ScanIndexForward", false);
        query.set("Limit", partition.len() / 2 + 1);
        self.add_query(&query, index, &partition);
    }

    fn add_query(&mut self, input: &Value, index: Option<&Index>, items: &[&Item]) {
        let mut body = self.patterns(items.iter().copied());
        // The entries of an index that have the same sort key come in any order.
        if let Some(index) = index {
            body = json!({ "$unordered": body });
            if let Some(range) = index.range {
                let sort_keys = items
                    .iter()
                    .map(|it| json!({ range: self.item(it).get(range) }));
                body = json!({ "$all": [body, Value::from_iter(sort_keys)] });
            }
        }
        let step = step::pages(Query, input.clone()).expecting(body);
        self.add_read(ReadBy::Query, index, step);
    }
}

/// The largest group of items that have the same value of the attribute `hash`.
fn largest_partition<'i>(items: &[&'i Item], hash: &str) -> Vec<&'i Item> {
    let mut partitions = BTreeMap::<_, Vec<_>>::new();
    for &item in items {
        partitions
            .entry(Scalar::of(item, hash))
            .or_default()
            .push(item);
    }
    partitions
        .into_values()
        .max_by_key(Vec::len)
        .unwrap_or_default()
}

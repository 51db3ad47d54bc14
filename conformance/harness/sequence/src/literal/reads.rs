//! Spells out the further reads that the runner makes after it has scanned a table of generated items: by key, by
//! parallel Scan, by Query and through indexes.
//!
//! In the original case, one step stands for all these reads. Here the [`Speller`], which collects the steps for the
//! shrinker, gets a separate step for each, with its request and the expected items written out, so that a failure in
//! one can be shrunk. `literal::data` calls [`Speller::add_reads`].

use std::collections::BTreeMap;

use lookback_case_format::program::build;
use lookback_client::Operation::{BatchGetItem, GetItem, Query, Scan};
use lookback_findings::finding::{Read, ReadBy};
use lookback_findings::margins::INDEX_WITHIN_S;
use lookback_protocol::value::Item;
use lookback_traffic::dataset::{Contents, Index, Scalar, Schema};
use serde_json::{Value, json};

use super::Speller;
use crate::json::{Json, has_string};
use crate::step::{self, Step};

/// The size of the pages of a parallel Scan. The runner uses the same size.
const PAGE_ITEMS: usize = 97;
/// The most keys of a BatchGetItem (ITEM-017).
const BATCH_KEYS_MAX: usize = 100;

impl Speller<'_> {
    /// Adds a read, and notes in it how it reads and which index. The runner describes a failed read in the same terms,
    /// so the shrinker can find the step that corresponds to it.
    fn add_read(&mut self, by: ReadBy, index: Option<&Index>, mut step: Step) {
        let index = index.map(|it| it.name.to_owned());
        step.marks.read = Some(Read { by, index });
        self.steps.push(step);
    }

    /// A list of patterns `{"$item": ...}`, each of which matches one of the items.
    fn patterns<'i>(&self, items: impl IntoIterator<Item = &'i Item>) -> Value {
        items.into_iter().map(|it| json!({ "$item": self.item(it) })).collect()
    }

    /// Adds all further reads of a table that has `contents`. `indexes` says which of the schema's indexes the table
    /// has: `none`, `global`, or by default all.
    pub(super) fn add_reads(&mut self, table: &str, schema: &Schema, contents: &Contents, indexes: Option<&str>) {
        let items = Vec::from_iter(contents.items().map(|(_, item)| item));
        self.add_lookups(table, schema, contents);
        self.add_parallel_scans(table, &items);
        let query = json!({ "TableName": table, "ConsistentRead": true });
        self.add_queries(query, schema, None, &items);
        for index in &schema.indexes {
            let is_left_out = match indexes {
                Some("none") => true,
                Some("global") => index.is_local,
                _ => false,
            };
            // A schema may have indexes that the program never creates.
            let names_index = |value: &Value| has_string(value, index.name);
            if !is_left_out && self.program.any_value(names_index) {
                self.add_index_reads(table, schema, index, &items);
            }
        }
    }

    /// Reads the first item by GetItem, and the first hundred by BatchGetItem.
    fn add_lookups(&mut self, table: &str, schema: &Schema, contents: &Contents) {
        let mut keys = Vec::new();
        let mut items = Vec::new();
        for (key, item) in contents.items().take(BATCH_KEYS_MAX) {
            keys.push(self.item(&schema.key_item(key)));
            items.push(item);
        }
        let (Some(first_key), Some(first_item)) = (keys.first(), items.first()) else {
            return;
        };
        let input = json!({ "TableName": table, "Key": first_key, "ConsistentRead": true });
        let body = json!({ "Item": { "$item": self.item(first_item) } });
        let get_item = step::call(GetItem, input).expecting(body);
        self.add_read(ReadBy::GetItem, None, get_item);

        let input = json!({ "RequestItems": { table: { "Keys": keys, "ConsistentRead": true } } });
        let body = json!({ "Responses": { table: { "$unordered": self.patterns(items) } } });
        let mut batch = step::call(BatchGetItem, input);
        // A correct service may leave keys unprocessed, so the batch is repeated until it returns all items.
        batch.change_call(|call| call.until = Some(build::body(body)));
        self.add_read(ReadBy::BatchGetItem, None, batch);
    }

    /// Adds a Scan with one segment, and a Scan of the second of two segments. The first has to return all items. The
    /// second only has to succeed, because the assignment of items to segments is unspecified.
    fn add_parallel_scans(&mut self, table: &str, items: &[&Item]) {
        let last_segment_of = |segment_count: u32| {
            let input = json!({
                "TableName": table,
                "ConsistentRead": true,
                "Segment": segment_count - 1,
                "TotalSegments": segment_count,
                "Limit": PAGE_ITEMS,
            });
            step::pages(Scan, input)
        };
        let all_items = json!({ "$unordered": self.patterns(items.iter().copied()) });
        let whole = last_segment_of(1).expecting(all_items);
        self.add_read(ReadBy::ParallelScan, None, whole);
        self.add_read(ReadBy::ParallelScan, None, last_segment_of(2));
    }

    /// Scans and queries an index. A local one is also asked for whole items.
    fn add_index_reads(&mut self, table: &str, schema: &Schema, index: &Index, items: &[&Item]) {
        // An entry is the part of an item that the index projects. An item without the index's key has none.
        let mut indexed_items = Vec::new();
        let mut entries = Vec::new();
        for &item in items {
            if let Some(entry) = schema.project(index, item) {
                indexed_items.push(item);
                entries.push(entry);
            }
        }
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
            // A global index is only eventually consistent. The Queries are not retried if their items are wrong, so
            // wait for the index first.
            self.steps.push(step::wait(INDEX_WITHIN_S));
            self.add_queries(query, schema, Some(index), &entries);
        }
    }

    /// Reads the largest partition forwards, and, if there is a sort key, its lower half backwards in small pages.
    /// `query` is the input of a Query without its key condition, and `items` are all that the table or the index
    /// returns.
    fn add_queries(&mut self, mut query: Value, schema: &Schema, index: Option<&Index>, items: &[&Item]) {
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
        let middle_item = self.item(middle);
        let values = json!({ ":h": middle_item.get(hash) });
        query.set("KeyConditionExpression", "#h = :h");
        query.set("ExpressionAttributeNames", json!({ "#h": hash }));
        query.set("ExpressionAttributeValues", values);
        self.add_query(&query, index, &partition);

        let Some(range) = range else {
            return;
        };
        partition.retain(|item| sort_key(item) <= sort_key(middle));
        partition.reverse();
        let names = json!({ "#h": hash, "#r": range });
        let values = json!({ ":h": middle_item.get(hash), ":r": middle_item.get(range) });
        query.set("KeyConditionExpression", "#h = :h AND #r <= :r");
        query.set("ExpressionAttributeNames", names);
        query.set("ExpressionAttributeValues", values);
        query.set("ScanIndexForward", false);
        // This limit gives two pages, unless there are very few items.
        query.set("Limit", partition.len() / 2 + 1);
        self.add_query(&query, index, &partition);
    }

    /// Adds a Query that has to return `items`, which are in the order of their sort keys.
    fn add_query(&mut self, input: &Value, index: Option<&Index>, items: &[&Item]) {
        let mut body = self.patterns(items.iter().copied());
        // The entries of an index that have the same sort key come in any order. So demand the entries in any order,
        // and only their sort keys in the right one.
        if let Some(index) = index {
            body = json!({ "$unordered": body });
            if let Some(range) = index.range {
                let sort_keys = items.iter().map(|it| json!({ range: self.item(it).get(range) }));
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
        partitions.entry(Scalar::of(item, hash)).or_default().push(item);
    }
    partitions.into_values().max_by_key(Vec::len).unwrap_or_default()
}

//! The reads that the runner adds to a Scan of generated items.

use std::collections::BTreeMap;

use lookback_cases::finding::{Read, ReadBy};
use lookback_cases::program::build;
use lookback_protocol::value::Item;
use lookback_traffic::dataset::{Contents, Index, Scalar, Schema};
use serde_json::{Value, json};

use super::Speller;
use crate::json::{Json, any_string};
use crate::step::{self, Step};

/// How long a global index may lag, in seconds.
const INDEX_LAG_S: f64 = 30.0;
/// The most keys of a BatchGetItem (ITEM-017).
const BATCH_KEYS_MAX: usize = 100;

impl Speller<'_> {
    fn add_read(&mut self, by: ReadBy, index: Option<&Index>, mut step: Step) {
        let index = index.map(|it| it.name.to_owned());
        step.marks.read = Some(Read { by, index });
        self.steps.push(step);
    }

    fn patterns<'i>(&self, items: impl IntoIterator<Item = &'i Item>) -> Value {
        items
            .into_iter()
            .map(|it| json!({ "$item": self.item(it) }))
            .collect()
    }

    /// `indexes` says which of the schema's indexes the table has.
    pub(super) fn add_reads(
        &mut self,
        table: &str,
        schema: &Schema,
        contents: &Contents,
        indexes: Option<&str>,
    ) {
        let items = Vec::from_iter(contents.items().map(|it| it.1));
        let keys = Vec::from_iter(
            contents
                .items()
                .take(BATCH_KEYS_MAX)
                .map(|(key, _)| self.item(&schema.key_item(key))),
        );
        if let Some((key, item)) = keys.first().zip(items.first()) {
            let input = json!({ "TableName": table, "Key": key, "ConsistentRead": true });
            let body = json!({ "Item": { "$item": self.item(item) } });
            let get = step::call("GetItem", input).expecting(body);
            self.add_read(ReadBy::GetItem, None, get);
            let input =
                json!({ "RequestItems": { table: { "Keys": keys, "ConsistentRead": true } } });
            let body = json!({ "Responses": { table: { "$unordered": self.patterns(items.iter().copied().take(keys.len())) } } });
            let mut get = step::call("BatchGetItem", input);
            get.change_call(|it| it.until = Some(build::body(body)));
            self.add_read(ReadBy::BatchGetItem, None, get);
        }
        // Which segment has an item is unspecified, unless there is only one.
        for (segment, total) in [(0, 1), (1, 2)] {
            let input = json!({ "TableName": table, "ConsistentRead": true, "Segment": segment, "TotalSegments": total, "Limit": 97 });
            let mut step = step::pages("Scan", input);
            if total == 1 {
                step =
                    step.expecting(json!({ "$unordered": self.patterns(items.iter().copied()) }));
            }
            self.add_read(ReadBy::ParallelScan, None, step);
        }
        self.add_queries(
            json!({ "TableName": table, "ConsistentRead": true }),
            schema,
            None,
            &items,
        );
        for index in &schema.indexes {
            let is_named = |value: &Value| any_string(value, |it| it == index.name);
            let is_left_out =
                indexes == Some("none") || (indexes == Some("global") && index.is_local);
            if is_left_out || !self.program.any_value(is_named) {
                continue;
            }
            let (whole, entries): (Vec<_>, Vec<_>) = items
                .iter()
                .filter_map(|it| Some((*it, schema.project(index, it)?)))
                .unzip();
            let expected = entries.iter().map(|it| self.item(it)).collect();
            let scan = step::items(table, Some(index.name), expected);
            self.add_read(ReadBy::Scan, Some(index), scan);
            let mut input = json!({ "TableName": table, "IndexName": index.name });
            match index.is_local {
                true => input.set("ConsistentRead", true),
                false => self.steps.push(step::wait(INDEX_LAG_S)),
            }
            self.add_queries(
                input.clone(),
                schema,
                Some(index),
                &Vec::from_iter(&entries),
            );
            if index.is_local {
                input.set("Select", "ALL_ATTRIBUTES");
                self.add_queries(input, schema, Some(index), &whole);
            }
        }
    }

    /// Reads the largest partition forwards, and its lower half backwards in small pages.
    fn add_queries(
        &mut self,
        mut input: Value,
        schema: &Schema,
        index: Option<&Index>,
        items: &[&Item],
    ) -> Option<()> {
        let (hash, range) = index.map_or((schema.hash, schema.range), |it| (it.hash, it.range));
        let mut partitions = BTreeMap::<_, Vec<_>>::new();
        for item in items {
            partitions
                .entry(Scalar::of(item, hash))
                .or_default()
                .push(*item);
        }
        let mut items = partitions.into_values().max_by_key(Vec::len)?;
        let sort_key = |item: &Item| Scalar::of(item, range?);
        items.sort_by_cached_key(|it| sort_key(it));
        let middle = *items.get(items.len() / 2)?;
        let values = self.item(middle);
        input.set("KeyConditionExpression", "#h = :h");
        input.set("ExpressionAttributeNames", json!({ "#h": hash }));
        input.set(
            "ExpressionAttributeValues",
            json!({ ":h": values.get(hash) }),
        );
        self.add_query(&input, index, &items);
        items.retain(|it| sort_key(it) <= sort_key(middle));
        items.reverse();
        input.set("KeyConditionExpression", "#h = :h AND #r <= :r");
        input.set(
            "ExpressionAttributeNames",
            json!({ "#h": hash, "#r": range? }),
        );
        input.set(
            "ExpressionAttributeValues",
            json!({ ":h": values.get(hash), ":r": values.get(range?) }),
        );
        input.set("ScanIndexForward", false);
        input.set("Limit", items.len() / 2 + 1);
        self.add_query(&input, index, &items);
        Some(())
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
        let step = step::pages("Query", input.clone()).expecting(body);
        self.add_read(ReadBy::Query, index, step);
    }
}

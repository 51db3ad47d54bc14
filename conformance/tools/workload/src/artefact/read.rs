//! Reads the items and indexes of a restored table into an [`Artefact`], its entry in the history.
//!
//! A global index is read up to nine times, until two reads agree. If they never do and it differs from its table, the
//! outcome is unknown. A Scan may take one page for each key of the largest table, and 200 more.

use std::time::Duration;

use lookback_checker::history::{Artefact, IndexContents};
use lookback_client::Answer;
use lookback_client::ledger::Resource;
use lookback_client::pagination::Cursors;
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::{AdminError, Driver};
use crate::caller::set;

/// The maximum number of repeated scans while waiting for a global index to stop changing.
const RESCANS_MAX: u32 = 8;

/// The members that list a table's indexes, each with whether those are global.
pub(super) const INDEX_FIELDS: [(&str, bool); 2] = [("LocalSecondaryIndexes", false), ("GlobalSecondaryIndexes", true)];

/// A page of a Scan, with its items unparsed.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Page {
    #[serde(default)]
    pub items: Vec<Box<RawValue>>,
    last_evaluated_key: Option<Value>,
}

impl Page {
    pub fn of(answer: &Answer) -> Result<Self, &'static str> {
        serde_json::from_slice(&answer.raw.body).map_err(|_| "Scan: the response is not a page")
    }
}

impl Driver {
    /// Records the contents of a restored table in the history entry `artefact`, then deletes the table.
    pub(super) async fn read(&self, restored: &str, description: &Value, artefact: Artefact) -> Result<(), AdminError> {
        let items = self.scan(restored, None, true).await?;
        let mut indexes = Vec::new();
        for (field, global) in INDEX_FIELDS {
            for index in listed_indexes(description, field) {
                // The table's items are judged even if an index cannot be read.
                let read = self.read_index(restored, description, index, global).await;
                self.record_failure(read.map(|index| indexes.push(index)));
            }
        }
        let artefact = Artefact { items, indexes, ..artefact };
        self.record_copy(artefact, description).await;
        let table = Resource::Table(Default::default(), restored.to_owned());
        self.remove(&table).await
    }

    /// Reads the definition and items of an index.
    async fn read_index(
        &self,
        table: &str,
        description: &Value,
        index: &Value,
        global: bool,
    ) -> Result<IndexContents, AdminError> {
        let to_raw_json = |value: Option<&Value>| value.and_then(|value| serde_json::value::to_raw_value(value).ok());
        let (Some(name), Some(key_schema), Some(projection), Some(attribute_definitions)) = (
            index.get("IndexName").and_then(Value::as_str),
            to_raw_json(index.get("KeySchema")),
            to_raw_json(index.get("Projection")),
            to_raw_json(description.get("AttributeDefinitions")),
        ) else {
            return Err("DescribeTable: a restored index is described incompletely".into());
        };
        let (items, is_stable) = self.scan_index(table, name, global).await?;
        Ok(IndexContents {
            name: name.to_owned(),
            global,
            settled: is_stable,
            key_schema,
            attribute_definitions,
            projection,
            items,
        })
    }

    /// Scans an index: a global one until two consecutive scans agree. Returns the items, and whether they have
    /// settled.
    pub(super) async fn scan_index(
        &self,
        table: &str,
        index: &str,
        is_global: bool,
    ) -> Result<(Vec<Box<RawValue>>, bool), AdminError> {
        if !is_global {
            return Ok((self.scan(table, Some(index), true).await?, true));
        }
        let mut items = self.scan(table, Some(index), false).await?;
        for _ in 0..RESCANS_MAX {
            self.pause(Duration::from_secs(1)).await;
            let rescanned = self.scan(table, Some(index), false).await?;
            let is_unchanged = sorted_texts(&items) == sorted_texts(&rescanned);
            items = rescanned;
            if is_unchanged {
                return Ok((items, true));
            }
        }
        Ok((items, false))
    }

    /// A pagination tracker whose page limit suffices for the largest table.
    pub(super) fn scan_cursors(&self) -> Cursors {
        let key_counts = self.traffic.profile().tables.iter().map(|table| table.keys);
        Cursors::expecting(key_counts.max().unwrap_or(0) as usize)
    }

    /// Reads all items of a table or of one of its indexes, without recording the calls.
    pub(super) async fn scan(
        &self,
        table: &str,
        index: Option<&str>,
        consistent_read: bool,
    ) -> Result<Vec<Box<RawValue>>, AdminError> {
        let mut items = Vec::new();
        let mut body = json!({ "TableName": table, "ConsistentRead": consistent_read });
        if let Some(index) = index {
            set(&mut body, "IndexName", index);
        }
        let mut cursors = self.scan_cursors();
        while !self.caller.time.is_stopped() {
            let answer = self.request_unrecorded("Scan", &body).await?;
            let page = Page::of(&answer)?;
            items.extend(page.items);
            let next = cursors.follow(page.last_evaluated_key.as_ref(), items.len());
            match next.map_err(|reason| AdminError::endless_pagination("Scan", reason))? {
                Some(key) => set(&mut body, "ExclusiveStartKey", key),
                None => return Ok(items),
            }
        }
        Err("Scan: not done when the run ended".into())
    }
}

pub(super) fn listed_indexes<'a>(table: &'a Value, field: &str) -> impl Iterator<Item = &'a Value> + use<'a> {
    let indexes = table.get(field).and_then(Value::as_array);
    indexes.into_iter().flatten()
}

fn sorted_texts(items: &[Box<RawValue>]) -> Vec<&str> {
    let mut texts: Vec<&str> = items.iter().map(|item| item.get()).collect();
    texts.sort_unstable();
    texts
}

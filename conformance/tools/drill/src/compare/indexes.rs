//! Checks that each index of the restored table (the copy) holds exactly the projections of its items.
//!
//! Each index has 75 s to respond to a Query and hold those entries. Of a vector index, only the definition is
//! compared.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use lookback_command::{CommandError, counted};
use lookback_export_files::table::TableScan;
use lookback_formats::laws::KeyNames;
use lookback_formats::verify::{Digest, JsonItem};
use lookback_protocol::key::KeyType;
use serde_json::Value;

use super::index_queries::IndexQueries;
use super::lookups::Sample;
use crate::description::indexes;
use crate::json::JsonPointerExt;
use crate::plan::capacity;
use crate::record::{Check, Status};
use crate::restore::Work;
use crate::service::Service;

/// The pause before each attempt to verify an index. A mismatch is retried, because indexes are eventually consistent
/// (ITEM-013).
const PAUSES_S: [u64; 3] = [0, 15, 60];
/// How many keys of each index are queried.
const SAMPLE_KEYS: usize = 10;
const HASH_KEY_BYTES_MAX: usize = 2048;
const RANGE_KEY_BYTES_MAX: usize = 1024;

fn non_key_attributes(index: &Value) -> BTreeSet<&str> {
    index.list("/Projection/NonKeyAttributes").iter().map(|name| name.text("")).collect()
}

pub(super) fn key_type(table: &Value, name: &str) -> Option<KeyType> {
    let definition = table.list("/AttributeDefinitions").iter().find(|it| it.text("/AttributeName") == name)?;
    KeyType::from_name(definition.text("/AttributeType"))
}

/// An order-independent checksum of a set of items: their count and the sum of their digests.
#[derive(Default)]
pub struct Checksum(Mutex<(u64, u128)>);

impl Checksum {
    pub fn add(&self, digest: Digest) {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        *state = (state.0 + 1, state.1.wrapping_add(digest.0));
    }

    pub fn get(&self) -> (u64, u128) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Whether the source table confirms the definition of one of the copy's indexes. The expected content is computed from
/// the copy's own definition, so this says how much a match proves.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Basis {
    /// The source has the same definition.
    Source,
    /// The source is known to have had no such index.
    Added,
    /// It is not known how the source table defined the index.
    Unknown,
}

/// An index's definition, and the content that it should have.
struct ExpectedIndex {
    name: String,
    basis: Basis,
    /// Each key attribute's name, type and maximum size in bytes. An item written before the index was created may
    /// violate these, and is then not indexed.
    keys: Vec<(String, Option<KeyType>, usize)>,
    /// The names of the projected attributes; `None` if all are projected.
    projected: Option<BTreeSet<String>>,
    expected: Checksum,
    /// The names of the sort key attributes among `keys`.
    sort_key: BTreeSet<String>,
    /// The index keys of some items that belong in the index.
    sample: Sample<Value>,
}

impl ExpectedIndex {
    fn key_of(&self, item: &JsonItem<'_>) -> Value {
        let attributes = self.keys.iter().filter_map(|(name, ..)| item.get(name));
        let members = Vec::from_iter(attributes.map(|attribute| attribute.text));
        serde_json::from_str(&format!("{{{}}}", members.join(","))).unwrap_or_default()
    }

    /// What is wrong with its responses to Query, if anything.
    async fn query_problem(&self, service: &Service, table: &str) -> Result<Option<&'static str>, CommandError> {
        let names = self.keys.iter().map(|(name, ..)| name.as_str());
        let (sort_key, partition_key) = names.partition(|it| self.sort_key.contains(*it));
        let queries = IndexQueries { service, table, index: &self.name, partition_key, sort_key };
        queries.problem(&self.sample.items()).await
    }
}

/// The expected content of each index, accumulated from the table's items.
pub struct ExpectedIndexes(Vec<ExpectedIndex>);

impl ExpectedIndexes {
    pub fn of(table: &Value, key: &KeyNames, basis: impl Fn(&Value) -> Basis) -> Self {
        let index = |index: &Value| {
            let keys = index.list("/KeySchema").iter().map(|element| {
                let name = element.text("/AttributeName");
                let bytes_max =
                    if element.text("/KeyType") == "HASH" { HASH_KEY_BYTES_MAX } else { RANGE_KEY_BYTES_MAX };
                (name.to_owned(), key_type(table, name), bytes_max)
            });
            let keys: Vec<_> = keys.collect();
            let names = keys.iter().map(|(name, ..)| name.as_str()).chain(key.iter()).chain(non_key_attributes(index));
            let projected =
                (index.text("/Projection/ProjectionType") != "ALL").then(|| names.map(str::to_owned).collect());
            ExpectedIndex {
                name: index.text("/IndexName").to_owned(),
                basis: basis(index),
                keys,
                projected,
                expected: Checksum::default(),
                sort_key: (index.list("/KeySchema").iter())
                    .filter(|it| it.text("/KeyType") != "HASH")
                    .map(|it| it.text("/AttributeName").to_owned())
                    .collect(),
                sample: Sample::new(SAMPLE_KEYS),
            }
        };
        Self(indexes(table).map(index).collect())
    }

    /// Adds an item of the table to the expected checksum of each index that should contain it.
    pub fn add(&self, item: &JsonItem<'_>) {
        for index in &self.0 {
            let is_member = index.keys.iter().all(|(name, expected_type, bytes_max)| {
                item.get(name)
                    .and_then(|it| it.key_shape)
                    .is_some_and(|(kind, bytes)| Some(kind) == *expected_type && bytes <= *bytes_max)
            });
            if is_member {
                index.sample.add(item, || index.key_of(item));
                let projected = item
                    .attributes()
                    .iter()
                    .filter(|it| index.projected.as_ref().is_none_or(|names| names.contains(&*it.name)));
                index.expected.add(Digest::of_attributes(projected.map(|it| it.digest)));
            }
        }
    }

    /// Scans each index, compares it with its expected content, and adds a result to `checks`. Call this after all
    /// items have been added.
    pub async fn check(&self, work: &Work, table: &TableScan, checks: &mut Vec<Check>) -> Result<(), CommandError> {
        for index in &self.0 {
            let (name, expected) = (&index.name, index.expected.get());
            let (mut found, mut problem, mut is_queryable) = ((0, 0), None, false);
            for pause_s in PAUSES_S {
                if pause_s > 0 {
                    work.progress.set(&format!("the index {name} differs; waiting {pause_s} s for it to catch up"));
                }
                work.plan.service.wait(Duration::from_secs(pause_s)).await?;
                found = scan_checksum(work, table.clone(), Some(name), expected.0).await?;
                problem = match found == expected {
                    true => index.query_problem(&work.plan.copy_service, &table.name).await?,
                    false => None,
                };
                is_queryable = found == expected && problem.is_none();
                if is_queryable {
                    break;
                }
            }
            let items = counted(found.0, "item");
            // An index on a wrong attribute agrees with its own definition by holding nothing.
            let is_vacuous = found.0 == 0 && table.items_read.load(Ordering::Relaxed) > 0;
            let (status, detail) = match found {
                _ if is_queryable && is_vacuous && index.basis == Basis::Unknown => (
                    Status::Unproved,
                    "is empty, because no item has its key, and nothing shows that the source defined it so. To prove it, drill an \
                     on-demand backup of DynamoDB, which records its indexes".to_owned(),
                ),
                _ if is_queryable && index.basis != Basis::Source => (
                    Status::Passed,
                    format!("holds the {items} that the copy's own definition of it implies"),
                ),
                _ if is_queryable => (
                    Status::Passed,
                    format!("holds exactly the {items} that it should"),
                ),
                _ if let Some(problem) = problem => (
                    Status::Failed,
                    format!("a Scan returns its {items}, but {problem}"),
                ),
                (count, _) if count == expected.0 => (
                    Status::Failed,
                    format!("holds {items}, but not with the values of the copy"),
                ),
                _ => (
                    Status::Failed,
                    format!("holds {items} instead of {}", expected.0),
                ),
            };
            checks.push(Check::new(&format!("index {name}"), status, detail));
        }
        Ok(())
    }
}

/// Scans an index or the table, and returns its item count and the sum of its items' digests.
pub async fn scan_checksum(
    work: &Work,
    mut scan: TableScan,
    index: Option<&str>,
    expected_items: u64,
) -> Result<(u64, u128), CommandError> {
    let checksum = Arc::new(Checksum::default());
    let (shared, cancel) = (Arc::clone(&checksum), work.cancel.clone());
    scan.index = index.map(str::to_owned);
    scan.units_per_s = capacity::copy_read_rate(&work.plan, index);
    scan.items_read = Arc::default();
    scan.items_estimate = Arc::new(expected_items.into());
    scan.observer = Some(Arc::new(move |item| shared.add(item.digest())));
    let step = match index {
        Some(name) => format!("reading the index {name}"),
        None => "reading the copy again".to_owned(),
    };
    work.progress.set_with_scan(&step, &scan);
    work.run_blocking(move |runtime| scan.observe(runtime, &cancel)).await?;
    Ok(checksum.get())
}

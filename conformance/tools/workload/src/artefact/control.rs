//! Checks the indexes of a restored table (a *copy*), and decides whether a defect is the restore's or the source's.
//!
//! For example, an index of the copy lacks an entry. If the same index of the *live table* (the source, which clients
//! write to) lacks entries too, the restore has only repeated a defect, and the live table is blamed. A live index can
//! be compared with its table only while nothing writes, so the copy waits as a *suspect* until the load is over.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use lookback_checker::history::{Artefact, IndexContents};
use lookback_checker::trace::{IndexFlaw, TracedIndex};
use lookback_checker::verdict::Rule;
use lookback_client::definition::Definition;
use serde_json::Value;
use serde_json::value::{RawValue, to_raw_value};

use super::read::{INDEX_FIELDS, listed_indexes};
use super::{AdminError, Cause, Driver};
use crate::caller::request_body;
use crate::report::LIVE_TABLE;
use crate::tasks::lock;

const ATTRIBUTES: &str = "AttributeDefinitions";

/// What the run knows of the indexes of its live tables.
#[derive(Default)]
pub(super) struct Control {
    /// The description of each table when it first was ACTIVE, by its name.
    pub descriptions: BTreeMap<String, Value>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// Whether the load is over. Until then, a live index cannot be compared with its table.
    is_quiet: bool,
    /// The copies with wrong index entries that wait for the end of the load.
    suspects: Vec<Artefact>,
    /// How the entries of live indexes were wrong, by the names of the table and the index.
    flaws: BTreeMap<(String, String), BTreeSet<IndexFlaw>>,
}

impl Driver {
    /// Checks the indexes of a restored table, which `restored` describes, and records its artefact.
    pub(super) async fn record_copy(&self, mut artefact: Artefact, restored: &Value) {
        let request = self.create_request(&artefact.table);
        let live = self.control.descriptions.get(&artefact.table);
        let descriptions = Descriptions { request: &request, live: live.unwrap_or(&request), restored };
        self.record_failure(descriptions.check_indexes(&artefact.kind));
        let mut is_suspect = false;
        for index in &mut artefact.indexes {
            let is_wrong = |index: &IndexContents| !flaws(index, &request, &artefact.items).is_empty();
            if is_wrong(index) {
                for member in descriptions.correct(index) {
                    self.record_failure(Err(wrongly_described(member)));
                }
                is_suspect |= is_wrong(index);
            }
        }
        if !is_suspect {
            return self.caller.recorder.artefact(artefact);
        }
        lock(&self.control.state).suspects.push(artefact);
        if lock(&self.control.state).is_quiet {
            self.record_suspects().await;
        }
    }

    /// Records the copies with wrong index entries. If a live index is wrong in the same way, it is reported instead,
    /// and the copy's index is left out of the history. The load must be over.
    pub(super) async fn record_suspects(&self) {
        lock(&self.control.state).is_quiet = true;
        let suspects = std::mem::take(&mut lock(&self.control.state).suspects);
        let mut scanned_indexes = BTreeSet::new();
        for mut artefact in suspects {
            let request = self.create_request(&artefact.table);
            for index in std::mem::take(&mut artefact.indexes) {
                let copy_flaws = flaws(&index, &request, &artefact.items);
                let key = (artefact.table.clone(), index.name.clone());
                if !copy_flaws.is_empty()
                    && scanned_indexes.insert(key.clone())
                    && let Ok(live) = self.live_flaws(&artefact.table, &request, &index).await
                {
                    lock(&self.control.state).flaws.entry(key.clone()).or_default().extend(live);
                }
                let live = lock(&self.control.state).flaws.get(&key).cloned();
                if copy_flaws.is_empty() || !copy_flaws.is_subset(&live.unwrap_or_default()) {
                    artefact.indexes.push(index);
                    continue;
                }
                self.record_failure(Err(AdminError::Violation(
                    entries_cause(LIVE_TABLE).of_source(),
                    "an index of the live table does not match its items, and its copies repeat that (CONSISTENCY-008)"
                        .to_owned(),
                )));
            }
            self.caller.recorder.artefact(artefact);
        }
    }

    /// Scans the live index from which `copy` was restored, and returns how its entries are wrong.
    async fn live_flaws(
        &self,
        table: &str,
        request: &Value,
        copy: &IndexContents,
    ) -> Result<BTreeSet<IndexFlaw>, AdminError> {
        let items = self.scan(table, None, true).await?;
        let (entries, settled) = self.scan_index(table, &copy.name, copy.global).await?;
        // Use the definition from CreateTable, because the copy's definition may be wrong.
        let live = as_requested(request, &copy.name, copy.global, entries);
        Ok(flaws(&IndexContents { settled, ..live }, request, &items))
    }

    /// The request that has created one of the run's tables.
    pub(super) fn create_request(&self, table: &str) -> Value {
        let mut tables = self.traffic.names().iter().zip(self.traffic.tables());
        let request = tables.find(|(name, _)| *name == table);
        let request = request.and_then(|(_, it)| serde_json::from_slice(&request_body(&it)).ok());
        request.unwrap_or_default()
    }
}

/// A table as it was requested, as the service describes it, and as the service describes its copy.
struct Descriptions<'d> {
    request: &'d Value,
    live: &'d Value,
    restored: &'d Value,
}

impl Descriptions<'_> {
    /// Checks that the copy has every index of its source (RESTORE-017). The checker cannot: it sees only the indexes
    /// that were read. It reports the first wrong index.
    fn check_indexes(&self, path: &str) -> Result<(), AdminError> {
        for (field, _) in INDEX_FIELDS {
            for requested in listed_indexes(self.request, field) {
                // `read_index` reports an incomplete description, as inconclusive.
                let expected = Definition::of(requested);
                let mut copies = listed_indexes(self.restored, field).map(Definition::of);
                if copies.any(|copy| copy.is_consistent_with(&expected)) {
                    continue;
                }
                let cause = Cause::new(path, format!("wrong {field}"));
                let name = requested.get("IndexName").and_then(Value::as_str);
                return Err(match self.is_index_repeated(field, name.unwrap_or_default()) {
                    true => wrongly_described(field),
                    false => AdminError::Violation(
                        cause,
                        format!(
                            "a restored table lacks one of its source's {field}, or has it with other keys or another \
                             projection (RESTORE-017)"
                        ),
                    ),
                });
            }
        }
        Ok(())
    }

    /// Whether the copy has this index as the live table has it, or both lack it.
    fn is_index_repeated(&self, field: &str, name: &str) -> bool {
        let [live, restored] = [self.live, self.restored].map(|it| index_named(it, field, name).map(Definition::of));
        live == restored
    }

    /// If the description of the live table has the same mistake as that of the copy, gives the copy's index the
    /// definition from CreateTable, so that its entries can be judged. Returns the members that were wrong.
    fn correct(&self, index: &mut IndexContents) -> Vec<&'static str> {
        let mut members = Vec::new();
        let [requested, live, restored] = [self.request, self.live, self.restored].map(attribute_types);
        if restored == live && live != requested {
            index.attribute_definitions = raw(self.request, ATTRIBUTES);
            members.push(ATTRIBUTES);
        }
        for (field, _) in INDEX_FIELDS {
            let [requested, live] = [self.request, self.live].map(|it| index_named(it, field, &index.name));
            if let Some((requested, live)) = requested.zip(live)
                && Definition::of(live) != Definition::of(requested)
                && self.is_index_repeated(field, &index.name)
            {
                (index.key_schema, index.projection) = (raw(requested, "KeySchema"), raw(requested, "Projection"));
                members.push(field);
            }
        }
        members
    }
}

/// The entries of a live index, marked as settled (no longer changing), with the definition from the CreateTable
/// `request`.
pub(super) fn as_requested(request: &Value, name: &str, global: bool, entries: Vec<Box<RawValue>>) -> IndexContents {
    let mut fields = INDEX_FIELDS.iter();
    let requested = fields.find_map(|(field, _)| index_named(request, field, name));
    let requested = requested.unwrap_or(&Value::Null);
    IndexContents {
        name: name.to_owned(),
        global,
        settled: true,
        key_schema: raw(requested, "KeySchema"),
        attribute_definitions: raw(request, ATTRIBUTES),
        projection: raw(requested, "Projection"),
        items: entries,
    }
}

fn raw(object: &Value, member: &str) -> Box<RawValue> {
    to_raw_value(&object.get(member)).unwrap_or_default()
}

fn index_named<'t>(table: &'t Value, field: &str, name: &str) -> Option<&'t Value> {
    listed_indexes(table, field).find(|it| it.get("IndexName").is_some_and(|it| it == name))
}

fn attribute_types(table: &Value) -> BTreeSet<[Option<&str>; 2]> {
    let definitions = table.get(ATTRIBUTES).and_then(Value::as_array);
    let definitions = definitions.into_iter().flatten();
    definitions.map(|it| ["AttributeName", "AttributeType"].map(|member| it.get(member)?.as_str())).collect()
}

/// How the entries of an index differ from the `items` of its table. An index that may not have settled has no flaws.
fn flaws(index: &IndexContents, request: &Value, items: &[Box<RawValue>]) -> BTreeSet<IndexFlaw> {
    match index.settled {
        true => TracedIndex::flaws_of(index, request, items),
        false => BTreeSet::new(),
    }
}

pub(super) fn entries_cause(path: &str) -> Cause {
    Cause::new(path, Rule::IndexEntries.name())
}

/// The violation that DescribeTable describes the live table wrongly, which its copies only repeat.
fn wrongly_described(member: &str) -> AdminError {
    AdminError::Violation(
        Cause::new("DescribeTable", format!("wrong {member}")).of_source(),
        format!(
            "DescribeTable reports a wrong value for {member} of the live table, and its copies repeat that (TABLE-001)"
        ),
    )
}

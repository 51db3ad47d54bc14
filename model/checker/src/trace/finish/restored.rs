//! Derives the content of a restore from the reads of the restored table, and adds it to the trace as an artefact.
//!
//! The value that a read returns before the first write to the item is its restored value. That value is checked
//! against the source table, and is the initial value for all calls on the restored table.

use std::collections::{BTreeMap, BTreeSet};

use super::{Resolver, is_read};
use crate::register::{ABSENT, Effect, UNBOUNDED_US, ValueId};
use crate::trace::TracedArtefact;
use crate::trace::artefacts::UnresolvedArtefact;
use crate::trace::builder::{Builder, RangeRead};
use crate::trace::restores::{Origin, Restore};

/// The first operations on an item of a restored table.
#[derive(Clone, Copy, Default)]
struct FirstAccess {
    /// When the first write began.
    first_write_us: Option<i64>,
    /// When the first read of the whole item ended, and the value that it returned.
    first_read: Option<(i64, ValueId)>,
}

/// The first operations on each item of one table, by key id.
type FirstAccesses = BTreeMap<u32, FirstAccess>;

impl Resolver {
    /// Adds the initial content of each restored table that was read. Returns the items whose initial value stays
    /// unknown.
    pub(super) fn derive_restored_contents(&mut self, builder: &mut Builder) -> BTreeSet<u32> {
        let restores = std::mem::take(&mut builder.restores.accepted);
        let resolve_target = |Restore { target: (name_id, generation), origin }| {
            Some((*self.tables_by_name.get(name_id as usize)?.get(generation)?, name_id, origin))
        };
        // For each restore: the index of the new table, the id of its name, and the call that determines its content.
        let restores: Vec<_> = restores.into_iter().filter_map(resolve_target).collect();
        let mut accesses_by_table = self.first_accesses(builder, &restores.iter().map(|restore| restore.0).collect());
        let origins = restores.iter().filter_map(|restore| restore.2.as_ref());
        let exports = builder.artefact_requests.iter().filter(|it| it.1.is_export);
        let known_call_ids: BTreeSet<u64> = origins
            .map(|origin| origin.call.id)
            .chain(builder.restores.backup_call_ids())
            .chain(exports.map(|it| *it.0))
            .collect();
        // Each recorded content accounts for one restore of its call. If that call is unknown, it may be of any
        // restore.
        let mut content_counts: BTreeMap<Option<u64>, usize> = BTreeMap::new();
        for content in &builder.artefacts {
            let call = content.call.filter(|call| known_call_ids.contains(call));
            *content_counts.entry(call).or_default() += 1;
        }
        for call in &builder.restores.interrupted {
            *content_counts.entry(Some(*call)).or_default() += 1;
        }
        let mut take_content = |call| {
            let count = content_counts.entry(call).or_default();
            std::mem::replace(count, count.saturating_sub(1)) > 0
        };
        let recorded_count = builder.artefacts.len();
        let mut unknown_items = BTreeSet::new();
        for (table, name_id, origin) in restores {
            let source = origin.as_ref().and_then(|origin| self.source_table(origin));
            let first_accesses = accesses_by_table.remove(&table);
            if let (Some(origin), Some(source), Some(first_accesses)) = (&origin, source, &first_accesses) {
                unknown_items.extend(self.derive_restored_content(
                    builder,
                    (table, name_id),
                    (source, origin),
                    first_accesses,
                    recorded_count,
                ));
                continue;
            }
            // A table without `rules` (its key schema) counts as one whose content is unknown.
            if let Some(lifetime) = self.tables.get_mut(table as usize) {
                lifetime.rules = None;
            }
            if let Some(first_accesses) = first_accesses {
                unknown_items.extend(first_accesses.keys().map(|key| self.intern_item(table, *key)));
                builder.skip_unchecked(&format!(
                    "{} was restored from a table whose content is not known",
                    self.table_name(table)
                ));
            } else if !take_content(origin.map(|origin| origin.call.id)) && !take_content(None) {
                builder.skip_unchecked(&format!(
                    "{} was restored, and its items were not compared; record its backup and a Scan of it",
                    self.table_name(table)
                ));
            }
        }
        unknown_items
    }

    fn table_name(&self, table: u32) -> &str {
        self.tables.get(table as usize).map_or("", |lifetime| &lifetime.name)
    }

    /// The table that was backed up or restored from; `None` if it is ambiguous or its content is unknown.
    fn source_table(&self, origin: &Origin) -> Option<u32> {
        let (from_us, to_us) = origin.call.interval_us;
        let table = self.unique_table(origin.source_name_id, from_us, to_us)?;
        self.tables.get(table as usize)?.rules.as_ref().map(|_| table)
    }

    fn table_read_by(&self, range_read: &RangeRead) -> Option<u32> {
        self.unique_table(range_read.name_id, range_read.lo_us, range_read.hi_us)
    }

    /// By restored table: the first operations on its items. Tables that no call accessed have no entry.
    fn first_accesses(&self, builder: &Builder, restored_tables: &BTreeSet<u32>) -> BTreeMap<u32, FirstAccesses> {
        let mut accesses_by_table: BTreeMap<u32, FirstAccesses> = BTreeMap::new();
        if restored_tables.is_empty() {
            return accesses_by_table;
        }
        let scanned_tables = builder.range_reads.iter().filter_map(|range_read| self.table_read_by(range_read));
        accesses_by_table.extend(scanned_tables.map(|table| (table, FirstAccesses::new())));
        for item_op in &self.ops {
            let item = self.items.get_index(item_op.item as usize).map(|(item, _)| *item);
            let Some((table, key)) = item.filter(|(table, _)| restored_tables.contains(table)) else {
                continue;
            };
            let first_access = accesses_by_table.entry(table).or_default().entry(key).or_default();
            let op = item_op.traced.op;
            if let Effect::Sees(value) = op.effect {
                first_access.first_read = first_access.first_read.into_iter().chain([(op.hi_us, value)]).min();
            } else if !is_read(builder, op.effect) {
                first_access.first_write_us = Some(first_access.first_write_us.unwrap_or(UNBOUNDED_US).min(op.lo_us));
            }
        }
        accesses_by_table
    }

    /// The keys of the source and the restored table. Key ids are per table name, so each key is returned as a pair of
    /// ids.
    fn paired_keys(&self, builder: &mut Builder, tables: [u32; 2], name_ids: [u32; 2]) -> BTreeSet<[u32; 2]> {
        let items = self.items.keys().filter(|(table, _)| tables.contains(table));
        let paired = items.filter_map(|(_, key)| {
            let key = builder.keys.get_index(*key as usize)?.1.clone();
            Some(name_ids.map(|name_id| builder.intern_key(name_id, key.clone())))
        });
        paired.collect()
    }

    /// Adds the initial content of one restored table. Returns the items whose initial value stays unknown. The first
    /// `recorded_count` contents of the builder are lines of the history.
    fn derive_restored_content(
        &mut self,
        builder: &mut Builder,
        (table, name_id): (u32, u32),
        (source, origin): (u32, &Origin),
        first_accesses: &FirstAccesses,
        recorded_count: usize,
    ) -> Vec<u32> {
        let keys = self.paired_keys(builder, [source, table], [origin.source_name_id, name_id]);
        let lifetime = self.tables.get(table as usize);
        let has_ttl = lifetime.is_some_and(|lifetime| !lifetime.ttl_attributes.is_empty());
        let from_us = lifetime.map_or(UNBOUNDED_US, |lifetime| lifetime.from_us);
        // From this time on, an absent item may have expired instead of being missing from the restore.
        let expiry_possible_from_us =
            match builder.expiry_possible_from_us.range((name_id, from_us)..=(name_id, UNBOUNDED_US)).next() {
                _ if !has_ttl => UNBOUNDED_US,
                ttl_call => ttl_call.map_or(i64::MIN, |(_, since_us)| *since_us),
            };
        // A write that the history does not describe may have changed any item.
        let unknown_write_times_us = builder.unknown_writes.values().flatten().map(|(at_us, _)| *at_us);
        let first_unknown_write_us =
            unknown_write_times_us.filter(|at_us| *at_us >= from_us).min().unwrap_or(UNBOUNDED_US);
        let scans = builder.range_reads.iter();
        let scans: Vec<&RangeRead> = scans.filter(|range_read| self.table_read_by(range_read) == Some(table)).collect();
        // The history may also list the content of this backup or restore explicitly.
        let recorded_content = builder
            .artefacts
            .iter()
            .take(recorded_count)
            .find(|recorded_content| recorded_content.call == Some(origin.call.id));
        let (mut items, mut unknown_items) = (Vec::new(), Vec::new());
        let mut read_us = BTreeMap::new();
        for [source_key, key] in keys {
            let first_access = first_accesses.get(&key).copied().unwrap_or_default();
            let unmodified_until_us = first_access.first_write_us.unwrap_or(UNBOUNDED_US).min(first_unknown_write_us);
            let proves_absent = |range_read: &&&RangeRead| {
                range_read.hi_us <= unmodified_until_us.min(expiry_possible_from_us)
                    && range_read.proves_absent(builder, key)
            };
            let first_read = first_access.first_read.filter(|(at_us, _)| *at_us <= unmodified_until_us);
            let value = first_read
                .filter(|(at_us, value)| *value != ABSENT || *at_us <= expiry_possible_from_us)
                .or_else(|| Some((scans.iter().find(proves_absent)?.hi_us, ABSENT)))
                .or_else(|| Some((UNBOUNDED_US, recorded_content?.value_of(source_key)?)));
            match value {
                Some((at_us, value)) => {
                    read_us.insert(source_key, at_us);
                    self.items.insert((table, key), value);
                    items.push((source_key, value));
                }
                None => unknown_items.push(self.intern_item(table, key)),
            }
        }
        let ids = builder.artefacts.iter().map(|recorded_content| recorded_content.metadata.id);
        let metadata = TracedArtefact {
            id: ids.max().unwrap_or(0).saturating_add(1),
            kind: recorded_content.map_or(origin.kind, |recorded_content| &recorded_content.metadata.kind).to_owned(),
            name: Some(format!("in {}", self.table_name(table))),
            table: None,
            call_us: Some(origin.call.interval_us),
            asked_us: builder.artefact_requests.get(&origin.call.id).and_then(|request| request.time_us),
            // The point in time and the position in the service's log of writes that the content represents.
            anchor_us: recorded_content
                .map_or(origin.point_in_time_us, |recorded_content| recorded_content.metadata.anchor_us),
            position: recorded_content.and_then(|recorded_content| recorded_content.metadata.position),
            group: None,
            indexes: Vec::new(),
            unreadable: 0,
        };
        builder.artefacts.push(UnresolvedArtefact {
            metadata,
            name_id: origin.source_name_id,
            items,
            call: Some(origin.call.id),
            is_complete: false,
            read_us,
            is_restored_after_deletion: origin.is_source_deleted,
            restored_table: Some(self.table_name(table).to_owned()),
        });
        if !unknown_items.is_empty() {
            builder.skip_unchecked(&format!(
                "{} items of {} were not read as they were restored; record a Scan before the first write",
                unknown_items.len(),
                self.table_name(table)
            ));
        }
        unknown_items
    }
}

//! Derives the content of restores (*artefacts*) from the reads of restored tables.
//!
//! The value that an item shows before the first write to it is its restored value. It is checked against the source table,
//! and is the initial value for all calls on the restored table.
//!
//! The *anchor* of a backup, restore or export is its nominal time.

use std::collections::{BTreeMap, BTreeSet};

use super::{Resolver, is_read};
use crate::register::{ABSENT, Effect, OPEN, ValueId};
use crate::trace::TracedArtefact;
use crate::trace::artefacts::UnresolvedArtefact;
use crate::trace::builder::{Builder, RangeRead};
use crate::trace::restores::{Origin, Restore};

/// The first operations on an item of a restored table.
#[derive(Clone, Copy, Default)]
struct FirstAccess {
    write_us: Option<i64>,
    /// When the first read of the whole item ended, and what it showed.
    read: Option<(i64, ValueId)>,
}

/// By key id.
type FirstAccesses = BTreeMap<u32, FirstAccess>;

impl Resolver {
    /// Adds an artefact for each restored table that was read. Returns the items whose initial value stays unknown.
    pub(super) fn derive_artefacts(&mut self, builder: &mut Builder) -> BTreeSet<u32> {
        let restores = std::mem::take(&mut builder.restores.accepted);
        let with_table =
            |Restore {
                 target: (name, place),
                 origin,
             }| { Some((*self.of_name.get(name as usize)?.get(place)?, name, origin)) };
        let restores: Vec<_> = restores.into_iter().filter_map(with_table).collect();
        let mut used = self.first_accesses(builder, &restores.iter().map(|it| it.0).collect());
        // An artefact line without a known origin may belong to any restore.
        let origins: BTreeSet<u64> = restores
            .iter()
            .filter_map(|it| Some(it.2.as_ref()?.call.id))
            .collect();
        let is_unmatched =
            |line: &&UnresolvedArtefact| line.call.is_none_or(|call| !origins.contains(&call));
        let mut unmatched_lines = builder.artefacts.iter().filter(is_unmatched).count();
        let mut unknown = BTreeSet::new();
        for (table, name, origin) in restores {
            let source = origin.as_ref().and_then(|origin| self.source_of(origin));
            let first_accesses = used.remove(&table);
            if let (Some(origin), Some(source), Some(first_accesses)) =
                (&origin, source, &first_accesses)
            {
                unknown.extend(self.derive(
                    builder,
                    (table, name),
                    (source, origin),
                    first_accesses,
                ));
                continue;
            }
            if let Some(span) = self.tables.get_mut(table as usize) {
                span.rules = None;
            }
            if let Some(first_accesses) = first_accesses {
                unknown.extend(first_accesses.keys().map(|key| self.item(table, *key)));
                builder.skip_unchecked(&format!(
                    "{} was restored from a table whose content is not known",
                    self.name_of(table)
                ));
            } else if !origin.is_some_and(|origin| builder.artefact_calls.contains(&origin.call.id))
            {
                match unmatched_lines.checked_sub(1) {
                    Some(left) => unmatched_lines = left,
                    None => builder.skip_unchecked(&format!(
                        "{} was restored, and its items were not compared; record its backup and a Scan of it",
                        self.name_of(table)
                    )),
                }
            }
        }
        unknown
    }

    fn name_of(&self, table: u32) -> &str {
        self.tables
            .get(table as usize)
            .map_or("", |span| &span.name)
    }

    fn source_of(&self, origin: &Origin) -> Option<u32> {
        let (from_us, to_us) = origin.call.interval_us;
        let table = self.only_table(origin.table, from_us, to_us)?;
        self.tables
            .get(table as usize)?
            .rules
            .as_ref()
            .map(|_| table)
    }

    fn table_read_by(&self, seen: &RangeRead) -> Option<u32> {
        self.only_table(seen.name, seen.lo_us, seen.hi_us)
    }

    /// The first operations on each restored table that some call used.
    fn first_accesses(
        &self,
        builder: &Builder,
        restored: &BTreeSet<u32>,
    ) -> BTreeMap<u32, FirstAccesses> {
        let mut used: BTreeMap<u32, FirstAccesses> = BTreeMap::new();
        if restored.is_empty() {
            return used;
        }
        let scanned = builder
            .range_reads
            .iter()
            .filter_map(|seen| self.table_read_by(seen));
        used.extend(scanned.map(|table| (table, FirstAccesses::new())));
        for on in &self.ops {
            let item = self
                .items
                .get_index(on.item as usize)
                .map(|(item, _)| *item);
            let Some((table, key)) = item.filter(|(table, _)| restored.contains(table)) else {
                continue;
            };
            let first = used.entry(table).or_default().entry(key).or_default();
            let op = on.traced.op;
            if let Effect::Sees(value) = op.effect {
                first.read = first.read.into_iter().chain([(op.hi_us, value)]).min();
            } else if !is_read(builder, op.effect) {
                first.write_us = Some(first.write_us.unwrap_or(OPEN).min(op.lo_us));
            }
        }
        used
    }

    /// The keys of both tables, each as its id under the source's name and under the restored table's.
    fn paired_keys(
        &self,
        builder: &mut Builder,
        tables: [u32; 2],
        names: [u32; 2],
    ) -> BTreeSet<[u32; 2]> {
        let items = self
            .items
            .keys()
            .filter(|(table, _)| tables.contains(table));
        let paired = items.filter_map(|(_, key)| {
            let key = builder.keys.get_index(*key as usize)?.1.clone();
            Some(names.map(|name| builder.key(name, key.clone())))
        });
        paired.collect()
    }

    /// Adds the artefact of one restored table. Returns the items that were not read before their first write.
    fn derive(
        &mut self,
        builder: &mut Builder,
        (table, name): (u32, u32),
        (source, origin): (u32, &Origin),
        first_accesses: &FirstAccesses,
    ) -> Vec<u32> {
        let keys = self.paired_keys(builder, [source, table], [origin.table, name]);
        let span = self.tables.get(table as usize);
        let expires = span.is_some_and(|span| !span.ttl_attributes.is_empty());
        let from_us = span.map_or(OPEN, |span| span.from_us);
        let ttl_since_us = match builder
            .ttl_since_us
            .range((name, from_us)..=(name, OPEN))
            .next()
        {
            _ if !expires => OPEN,
            first => first.map_or(i64::MIN, |(_, since_us)| *since_us),
        };
        // A write that the history does not describe may have changed any item.
        let opaque = builder.unjudged.values().flatten().map(|(at_us, _)| *at_us);
        let opaque_us = opaque
            .filter(|at_us| *at_us >= from_us)
            .min()
            .unwrap_or(OPEN);
        let scans = builder.range_reads.iter();
        let scans: Vec<&RangeRead> = scans
            .filter(|seen| self.table_read_by(seen) == Some(table))
            .collect();
        let line = builder
            .artefacts
            .iter()
            .find(|line| line.call == Some(origin.call.id));
        let (mut items, mut unknown) = (Vec::new(), Vec::new());
        for [source_key, key] in keys {
            let first = first_accesses.get(&key).copied().unwrap_or_default();
            let until_us = first.write_us.unwrap_or(OPEN).min(opaque_us);
            let is_absent = |seen: &&RangeRead| {
                seen.hi_us <= until_us.min(ttl_since_us) && seen.lacks(builder, key)
            };
            let read = first.read.filter(|(at_us, _)| *at_us <= until_us);
            let value = read
                .filter(|(at_us, value)| *value != ABSENT || *at_us <= ttl_since_us)
                .map(|(_, value)| value)
                .or_else(|| scans.iter().any(is_absent).then_some(ABSENT))
                .or_else(|| line?.shows(source_key));
            match value {
                Some(value) => {
                    self.items.insert((table, key), value);
                    items.push((source_key, value));
                }
                None => unknown.push(self.item(table, key)),
            }
        }
        let ids = builder.artefacts.iter().map(|line| line.artefact_info.id);
        let artefact_info = TracedArtefact {
            id: ids.max().unwrap_or(0).saturating_add(1),
            kind: line
                .map_or(origin.kind, |line| &line.artefact_info.kind)
                .to_owned(),
            name: Some(format!("in {}", self.name_of(table))),
            table: None,
            call_us: Some(origin.call.interval_us),
            asked_us: builder
                .asked
                .get(&origin.call.id)
                .and_then(|asked| asked.time_us),
            anchor_us: line.map_or(origin.anchor_us, |line| line.artefact_info.anchor_us),
            position: line.and_then(|line| line.artefact_info.position),
            group: None,
            indexes: Vec::new(),
            unreadable: 0,
        };
        builder.artefacts.push(UnresolvedArtefact {
            artefact_info,
            name: origin.table,
            items,
            call: None,
            complete: false,
        });
        if !unknown.is_empty() {
            builder.skip_unchecked(&format!(
                "{} items of {} were not read as they were restored; record a Scan before the first write",
                unknown.len(),
                self.name_of(table)
            ));
        }
        unknown
    }
}

//! A backup, restore, export or complete range read is also a read of the items that it does not list. Those are known
//! only at the end of the history.

use super::{ItemOp, Resolver};
use crate::register::{ABSENT, Effect, Op, UNBOUNDED_US};
use crate::trace::builder::{Builder, RangeRead, to_id};
use crate::trace::{OpSource, TracedArtefact, TracedOp};

impl Resolver {
    /// Adds a read by each backup, restore or export for every item of its table, present or absent. The intervals of
    /// these reads are set later, from the service's guarantees.
    pub(super) fn add_artefact_reads(&mut self, builder: &mut Builder) -> Vec<TracedArtefact> {
        let unresolved = std::mem::take(&mut builder.artefacts);
        let mut artefacts = Vec::with_capacity(unresolved.len());
        let mut resolved_contents = Vec::new();
        for artefact in unresolved {
            let mut metadata = artefact.metadata.clone();
            let (from_us, to_us) = metadata
                .call_us
                .or_else(|| Some(builder.clock.on_recorder_us(metadata.anchor_us?)))
                .unwrap_or((i64::MIN, UNBOUNDED_US));
            let mut overlapping = self.overlapping_tables(artefact.name_id, from_us, to_us);
            // A table has no `rules` (key schema) if its content is unknown.
            overlapping.retain(|table| {
                let lifetime = self.tables.get(*table as usize);
                lifetime.is_some_and(|lifetime| lifetime.rules.is_some())
            });
            // An in-place restore overlaps the old table and the new one; its source is the old one.
            metadata.table = match *overlapping {
                [only] => Some(only),
                [first, ..] if builder.in_place_kinds.contains(&metadata.kind) => Some(first),
                _ => None,
            };
            if let Some(table) = metadata.table {
                for (key, _) in &artefact.items {
                    self.intern_item(table, *key);
                }
                resolved_contents.push((to_id(artefacts.len()), table, artefact));
            }
            artefacts.push(metadata);
        }
        for (artefact, table, content) in resolved_contents {
            let mut ops = Vec::new();
            for (index, (item_table, key)) in self.items.keys().enumerate() {
                if *item_table != table {
                    continue;
                }
                let Some(value) = content.value_of(*key) else {
                    continue;
                };
                ops.push(ItemOp {
                    item: to_id(index),
                    traced: TracedOp {
                        op: Op {
                            lo_us: i64::MIN,
                            hi_us: content.read_us.get(key).copied().unwrap_or(UNBOUNDED_US),
                            effect: Effect::Sees(value),
                            // Every linearization must include the read.
                            must: true,
                        },
                        source: OpSource::Artefact(artefact),
                        // Not part of a transaction.
                        tie: 0,
                    },
                });
            }
            self.ops.extend(ops);
        }
        artefacts
    }

    /// Adds a read of absence for each key that a complete range read did not return.
    pub(super) fn add_absence_reads(&mut self, builder: &Builder, range_read: &RangeRead) {
        let Some(table) = self.unique_table(range_read.name_id, range_read.lo_us, range_read.hi_us) else {
            let overlapping = self.overlapping_tables(range_read.name_id, range_read.lo_us, range_read.hi_us);
            return self.skip_ambiguous_read(&overlapping);
        };
        let Some(lifetime) = self.tables.get(table as usize) else {
            return;
        };
        let lo_us = if range_read.is_eventually_consistent { lifetime.from_us } else { range_read.lo_us };
        for (index, ((item_table, key), initial)) in self.items.iter().enumerate() {
            // An eventually consistent read may always show an initially absent item as absent.
            if *item_table != table || (range_read.is_eventually_consistent && *initial == ABSENT) {
                continue;
            }
            if range_read.proves_absent(builder, *key) {
                self.ops.push(ItemOp {
                    item: to_id(index),
                    traced: TracedOp {
                        op: Op { lo_us, hi_us: range_read.hi_us, effect: Effect::Sees(ABSENT), must: true },
                        source: range_read.source,
                        tie: 0,
                    },
                });
            }
        }
    }
}

//! Transactions and reads whose interval overlaps several tables of one name, because the name was used again.
//!
//! A read that both the old and the new table could explain does not change the verdict.

use std::collections::{BTreeMap, BTreeSet};

use super::{Resolver, is_read};
use crate::register::{ABSENT, Effect, ValueId};
use crate::trace::builder::{Builder, UnresolvedOp};
use crate::verdict::Rule;

/// How many sets of tables are tried for one transaction.
const TABLE_SETS_MAX: usize = 256;

/// One table for each name of a transaction, and the interval in which they may have existed together.
#[derive(Clone)]
struct TableSet {
    tables_by_name: BTreeMap<u32, u32>,
    from_us: i64,
    to_us: i64,
}

impl Resolver {
    /// Assigns the operations of a transaction. It takes effect in tables that exist together, so each set of such
    /// tables gets an optional copy that is atomic by itself.
    pub(super) fn assign_transaction(&mut self, builder: &mut Builder, ops: &[UnresolvedOp]) {
        let is_ambiguous = |op: &UnresolvedOp| self.tables_of(builder, op).len() > 1;
        let needs_copies = ops.iter().any(is_ambiguous);
        // What an acknowledged transaction did to its other tables is certain.
        let (copied, others): (Vec<UnresolvedOp>, Vec<_>) = ops
            .iter()
            .partition(|op| needs_copies && (!op.is_required || is_ambiguous(op) && !is_read(builder, op.effect)));
        for op in others {
            self.assign_to_item(builder, op);
        }
        let Some(first) = copied.first() else { return };
        let Some(sets) = self.table_sets(builder, &copied) else {
            self.skip_unchecked("a transaction that may have met too many tables of one name");
            return copied.iter().for_each(|op| self.assign_to_item(builder, *op));
        };
        for set in sets {
            let atomic_group = builder.new_atomic_group(Rule::TransactionInstant, first.source);
            for op in &copied {
                let table = builder.name_id_of(op.key).and_then(|it| set.tables_by_name.get(&it));
                let copy = UnresolvedOp { lo_us: set.from_us, is_required: false, atomic_group, ..*op };
                table.into_iter().for_each(|it| self.add_op(*it, copy));
            }
        }
    }

    /// The sets of tables that simultaneous operations may have met; `None` if there are too many.
    fn table_sets(&self, builder: &Builder, ops: &[UnresolvedOp]) -> Option<Vec<TableSet>> {
        let first = ops.first()?;
        let mut sets = vec![TableSet { tables_by_name: BTreeMap::new(), from_us: first.lo_us, to_us: first.hi_us }];
        let name_ids = ops.iter().filter_map(|op| builder.name_id_of(op.key));
        for name_id in BTreeSet::from_iter(name_ids) {
            for set in std::mem::take(&mut sets) {
                for table in self.overlapping_tables(name_id, set.from_us, set.to_us) {
                    let (lifetime, mut set) = (self.tables.get(table as usize)?, set.clone());
                    set.tables_by_name.insert(name_id, table);
                    set.from_us = set.from_us.max(lifetime.from_us);
                    set.to_us = set.to_us.min(lifetime.to_us);
                    sets.push(set);
                }
            }
            if sets.len() > TABLE_SETS_MAX {
                return None;
            }
        }
        Some(sets)
    }

    /// Assigns each read that overlaps several tables to the only one that can explain it, or to the newest if none
    /// can.
    pub(super) fn assign_ambiguous_reads(&mut self, builder: &Builder) {
        let reads = std::mem::take(&mut self.ambiguous_reads);
        let mut effects_by_key: BTreeMap<u32, Vec<(u32, Effect)>> =
            reads.iter().map(|read| (read.key, Vec::new())).collect();
        for op in self.ops.iter().filter(|_| !reads.is_empty()) {
            if let Some(((table, key), _)) = self.items.get_index(op.item as usize)
                && let Some(effects) = effects_by_key.get_mut(key)
            {
                effects.push((*table, op.traced.op.effect));
            }
        }
        let restores = builder.restores.accepted.iter();
        let restored_name_ids: BTreeSet<u32> = restores.map(|it| it.target.0).collect();
        for read in reads {
            let tables = self.tables_of(builder, &read);
            // The first content of a restored table is not known yet.
            let name_id = builder.name_id_of(read.key);
            let is_restored = name_id.is_some_and(|it| restored_name_ids.contains(&it));
            let mut explaining = tables.iter().filter(|table| match read.effect {
                Effect::Sees(value) if value != ABSENT && !is_restored => {
                    let mut effects = effects_by_key.get(&read.key).into_iter().flatten();
                    let lifetime = self.tables.get(**table as usize);
                    lifetime.is_none_or(|it| it.rules.is_none())
                        || self.items.get(&(**table, read.key)) == Some(&value)
                        || effects.any(|it| it.0 == **table && may_write(builder, it.1, value))
                }
                _ => true,
            });
            match (explaining.next().or(tables.last()), explaining.next()) {
                (Some(table), None) => self.add_op(*table, UnresolvedOp { atomic_group: 0, ..read }),
                _ => self.skip_ambiguous_read(&tables),
            }
        }
    }
}

fn may_write(builder: &Builder, effect: Effect, value: ValueId) -> bool {
    match effect {
        Effect::Sees(_) => false,
        Effect::Writes(written) => written == value,
        Effect::Changes(change) => builder.changes.get_index(change as usize).is_some_and(|it| it.may_write(value)),
    }
}

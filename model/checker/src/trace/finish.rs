//! Resolves table names and groups the operations by item, once all tables are known.

mod duplicates;
mod implied_reads;
mod replaced;
mod restored;
mod transactions;

use std::collections::BTreeMap;

use indexmap::IndexMap;
use rustc_hash::FxBuildHasher;

use self::transactions::confirm_transactions;
use super::builder::{Builder, UnresolvedOp, to_id};
use super::{Change, Observed, OpSource, READ_DURING_REPLACEMENT, TableSpan, Trace, TracedItem, TracedOp};
use crate::register::{ABSENT, Effect, Op, UNBOUNDED_US, ValueId};
use crate::verdict::Rule;

#[derive(Clone, Copy, Debug)]
struct ItemOp {
    item: u32,
    traced: TracedOp,
}

/// The state while operations are assigned to items.
struct Resolver {
    tables: Vec<TableSpan>,
    /// The tables that had each name, by name id.
    tables_by_name: Vec<Vec<u32>>,
    /// The initial value by table and key. The index in this map is the item's index.
    items: IndexMap<(u32, u32), ValueId, FxBuildHasher>,
    ops: Vec<ItemOp>,
    /// The reads that overlap several tables of their name. They are assigned after the writes.
    ambiguous_reads: Vec<UnresolvedOp>,
    /// The number of operations that could not be checked, by reason.
    unchecked_counts: BTreeMap<&'static str, u64>,
}

pub(super) fn finish(mut builder: Builder) -> Trace {
    let export_counts = builder.count_exports();
    let in_place_restores = std::mem::take(&mut builder.in_place_restores);
    let mut resolver = Resolver::new(&mut builder);
    resolver.split_tables_at_in_place_restores(&in_place_restores, &builder);
    for (name_id, at_us, key, value) in &builder.initial_items {
        // Take the newest match: an earlier table of this name ends at the instant at which this one begins.
        if let Some(table) = resolver.overlapping_tables(*name_id, *at_us, *at_us).pop() {
            resolver.items.insert((table, *key), *value);
        }
    }
    add_duplicated_requests(&mut builder);
    let unresolved_ops = std::mem::take(&mut builder.unresolved_ops);
    resolver.ops.reserve(unresolved_ops.len());
    for ops in unresolved_ops.chunk_by(|a, b| a.atomic_group == b.atomic_group) {
        if ops.first().is_some_and(|op| is_transactional(&builder, op)) {
            resolver.assign_transaction(&mut builder, ops);
        } else {
            ops.iter().for_each(|op| resolver.assign_to_item(&builder, *op));
        }
    }
    drop(unresolved_ops);
    resolver.assign_ambiguous_reads(&builder);
    let has_injected_faults = !builder.faults.is_empty();
    builder.restores.finish(&builder.calls_with_recorded_content, has_injected_faults);
    let mut missing_system_backups = builder.missing_system_backups();
    if builder.allows_other_clients {
        for missing in missing_system_backups.drain(..) {
            builder.skip_unchecked(&format!(
                "{} left no SYSTEM backup, and another client may have disabled its recovery; if there was none, judge by \
                 dynamodb-exclusive",
                missing.table
            ));
        }
        for arn in builder.restores.excuse_deleted_backups() {
            builder.skip_unchecked(&format!(
                "{arn} is gone, and another client may have deleted it; if there was none, judge by dynamodb-exclusive"
            ));
        }
    }
    if builder.restores.has_unrestored_backup(has_injected_faults) {
        builder.skip_unchecked("every restore of a backup failed, so its items were not compared");
    }
    let items_with_unknown_initial_value = resolver.derive_restored_contents(&mut builder);
    let artefact_origins = builder.artefacts.iter().map(|it| it.call).collect();
    let restores_after_deletion =
        builder.artefacts.iter().filter(|it| it.is_restored_after_deletion).map(|it| it.metadata.id).collect();
    let restored_tables =
        builder.artefacts.iter().filter_map(|it| Some((it.metadata.id, it.restored_table.clone()?))).collect();
    let artefacts = resolver.add_artefact_reads(&mut builder);
    let duplicate_items = resolver.confirm_duplicates(&mut builder, &artefacts);
    for range_read in std::mem::take(&mut builder.range_reads) {
        resolver.add_absence_reads(&builder, &range_read);
    }
    if !items_with_unknown_initial_value.is_empty() {
        resolver.ops.retain(|op| !items_with_unknown_initial_value.contains(&op.item));
    }
    for (reason, count) in std::mem::take(&mut resolver.unchecked_counts) {
        *builder.unchecked_counts.entry(reason.to_owned()).or_default() += count;
    }
    let (items, mut ops) = resolver.sorted_items_and_ops(&builder);
    let unknown_writes = builder.take_unknown_writes();
    let mut changes: Vec<Change> = builder.changes.into_iter().collect();
    ignore_condition_failure_items_if_unsupported(&mut changes);
    confirm_transactions(&items, &mut ops, builder.atomic_groups.len(), &changes);
    Trace {
        header: builder.header,
        tables: resolver.tables,
        items,
        values: builder.values,
        ops,
        calls: builder.calls,
        ties: builder.atomic_groups,
        artefacts,
        artefact_origins,
        restores_after_deletion,
        restored_tables,
        clock: builder.clock,
        faults: builder.faults,
        clock_moves: builder.clock_moves,
        end_us: builder.end_us,
        unread: builder.unchecked_counts,
        requests_restore_or_export: builder.requests_restore_or_export,
        duplicate_items,
        surplus_items: builder.surplus_items,
        export_counts,
        missing_system_backups,
        unrestorable_backups: builder.restores.unrestorable_backups(),
        retries: builder.retries,
        unknown_writes,
        changes,
        expressions: builder.expressions,
        control_calls: builder.control_calls,
    }
}

/// A duplicated request may take effect again at any later time, including the writes that its response listed as
/// unprocessed. The copy of a transaction is a transaction of its own.
fn add_duplicated_requests(builder: &mut Builder) {
    if builder.duplicated_call_ids.is_empty() {
        return;
    }
    let mut copies = Vec::new();
    for unresolved in builder.unresolved_ops.iter().chain(&builder.unprocessed_writes) {
        let OpSource::Call(call) = unresolved.source else {
            continue;
        };
        let id = builder.calls.get(call as usize).map(|call| call.id);
        if !id.is_some_and(|id| builder.duplicated_call_ids.contains(&id)) {
            continue;
        }
        let effect = match unresolved.effect {
            Effect::Sees(_) => continue,
            Effect::Writes(_) => unresolved.effect,
            Effect::Changes(change) => {
                let Some(change) = builder.changes.get_index(change as usize) else {
                    continue;
                };
                let copy = Change { observed: Observed::Unknown, ..*change };
                Effect::Changes(to_id(builder.changes.insert_full(copy).0))
            }
        };
        copies.push(UnresolvedOp { effect, hi_us: UNBOUNDED_US, is_required: false, ..*unresolved });
    }
    for ops in copies.chunk_by_mut(|a, b| a.atomic_group == b.atomic_group) {
        let atomic_group = match ops.first().filter(|op| is_transactional(builder, op)) {
            Some(op) => builder.new_atomic_group(Rule::TransactionInstant, op.source),
            None => 0,
        };
        ops.iter_mut().for_each(|op| op.atomic_group = atomic_group);
    }
    builder.unresolved_ops.extend(copies);
}

/// Whether the operation is an action of TransactWriteItems.
fn is_transactional(builder: &Builder, op: &UnresolvedOp) -> bool {
    let group = builder.atomic_groups.get(op.atomic_group as usize);
    group.is_some_and(|it| it.rule == Rule::TransactionInstant)
}

fn is_read(builder: &Builder, effect: Effect) -> bool {
    match effect {
        Effect::Sees(_) => true,
        Effect::Writes(_) => false,
        Effect::Changes(change) => builder.changes.get_index(change as usize).is_some_and(Change::is_read),
    }
}

impl Resolver {
    fn new(builder: &mut Builder) -> Self {
        let lifetimes = std::mem::take(&mut builder.tables).into_lifetimes();
        let mut tables = Vec::new();
        let tables_by_name = lifetimes
            .into_iter()
            .map(|lifetimes| {
                let numbered = lifetimes.into_iter().map(|lifetime| {
                    tables.push(lifetime);
                    to_id(tables.len() - 1)
                });
                numbered.collect()
            })
            .collect();
        Self {
            tables,
            tables_by_name,
            items: IndexMap::default(),
            ops: Vec::new(),
            ambiguous_reads: Vec::new(),
            unchecked_counts: BTreeMap::new(),
        }
    }

    /// An in-place restore starts a new table under the same name. Calls concurrent with it may affect the old table or
    /// the new one.
    fn split_tables_at_in_place_restores(&mut self, in_place_restores: &[usize], builder: &Builder) {
        for artefact in in_place_restores {
            let Some(artefact) = builder.artefacts.get(*artefact) else {
                continue;
            };
            let Some((from_us, to_us)) = artefact.metadata.call_us else {
                continue;
            };
            let Some(old) = self.overlapping_tables(artefact.name_id, from_us, from_us).last().copied() else {
                continue;
            };
            let Some(lifetime) = self.tables.get_mut(old as usize) else {
                continue;
            };
            let new = TableSpan { from_us, to_us: lifetime.to_us, ..lifetime.clone() };
            lifetime.to_us = to_us;
            self.tables.push(new);
            let table = to_id(self.tables.len() - 1);
            if let Some(tables) = self.tables_by_name.get_mut(artefact.name_id as usize) {
                tables.push(table);
            }
            for (key, value) in &artefact.items {
                self.items.insert((table, *key), *value);
            }
        }
    }

    /// The tables of this name whose lifetime overlaps the interval.
    fn overlapping_tables(&self, name_id: u32, from_us: i64, to_us: i64) -> Vec<u32> {
        let tables = self.tables_by_name.get(name_id as usize).into_iter().flatten();
        let overlapping = tables.copied().filter(|table| {
            let lifetime = self.tables.get(*table as usize);
            lifetime.is_some_and(|lifetime| lifetime.overlaps(from_us, to_us))
        });
        overlapping.collect()
    }

    /// The table that had this name during the interval; `None` unless there is exactly one.
    fn unique_table(&self, name_id: u32, from_us: i64, to_us: i64) -> Option<u32> {
        match *self.overlapping_tables(name_id, from_us, to_us) {
            [only] => Some(only),
            _ => None,
        }
    }

    fn skip_unchecked(&mut self, reason: &'static str) {
        *self.unchecked_counts.entry(reason).or_default() += 1;
    }

    /// Skips a read that several of these tables may explain. A short overlap during a replacement is harmless, but
    /// after a creation with an unknown outcome no later read can be checked.
    fn skip_ambiguous_read(&mut self, tables: &[u32]) {
        let lifetimes = tables.iter().filter_map(|it| self.tables.get(*it as usize));
        let is_permanent = lifetimes.filter(|it| it.to_us == UNBOUNDED_US).count() > 1;
        self.skip_unchecked(if is_permanent {
            "a read of a table that an unanswered call may have created again"
        } else {
            READ_DURING_REPLACEMENT
        });
    }

    /// The index of an item, which is added if it is new.
    fn intern_item(&mut self, table: u32, key: u32) -> u32 {
        let entry = self.items.entry((table, key));
        let index = entry.index();
        entry.or_insert(ABSENT);
        to_id(index)
    }

    /// The tables that an operation may have met.
    fn tables_of(&self, builder: &Builder, op: &UnresolvedOp) -> Vec<u32> {
        let name_id = builder.name_id_of(op.key);
        name_id.map_or_else(Vec::new, |it| self.overlapping_tables(it, op.lo_us, op.hi_us))
    }

    fn assign_to_item(&mut self, builder: &Builder, unresolved: UnresolvedOp) {
        match &*self.tables_of(builder, &unresolved) {
            [] => self.skip_unchecked("a call on a table before its creation"),
            [only] => self.add_op(*only, unresolved),
            // A read without a response, such as the duplicate of one, shows nothing that could be checked.
            _ if is_read(builder, unresolved.effect) => {
                self.ambiguous_reads.extend(unresolved.is_required.then_some(unresolved))
            }
            tables => {
                let optional = UnresolvedOp { is_required: false, atomic_group: 0, ..unresolved };
                tables.iter().for_each(|it| self.add_op(*it, optional));
            }
        }
    }

    fn add_op(&mut self, table: u32, unresolved: UnresolvedOp) {
        // A table has no `rules` (key schema) if its content is unknown.
        let lifetime = self.tables.get(table as usize);
        let Some(lifetime) = lifetime.filter(|it| it.rules.is_some()) else {
            return self.skip_unchecked("a call on a table that was restored or imported");
        };
        let op = Op {
            lo_us: if unresolved.is_eventually_consistent { lifetime.from_us } else { unresolved.lo_us },
            hi_us: if unresolved.is_required { unresolved.hi_us } else { UNBOUNDED_US },
            effect: unresolved.effect,
            must: unresolved.is_required,
        };
        let item = self.intern_item(table, unresolved.key);
        let traced = TracedOp { op, source: unresolved.source, tie: unresolved.atomic_group };
        self.ops.push(ItemOp { item, traced });
    }

    /// The items, and their operations sorted by item and start time.
    fn sorted_items_and_ops(&mut self, builder: &Builder) -> (Vec<TracedItem>, Vec<TracedOp>) {
        let mut ops = std::mem::take(&mut self.ops);
        ops.sort_by_key(|op| (op.item, op.traced.op.lo_us));
        let mut items = Vec::with_capacity(self.items.len());
        let mut from = 0;
        for (index, ((table, key), initial)) in self.items.iter().enumerate() {
            let op_count = ops.get(from..).unwrap_or_default().partition_point(|op| op.item as usize <= index);
            let to = from + op_count;
            if let Some((_, key)) = builder.keys.get_index(*key as usize) {
                items.push(TracedItem {
                    table: *table,
                    key: key.clone(),
                    initial: *initial,
                    ops_from: to_id(from),
                    ops_to: to_id(to),
                });
            }
            from = to;
        }
        (items, ops.into_iter().map(|op| op.traced).collect())
    }
}

/// If no failed condition ever returned an item, the service does not support `ReturnValuesOnConditionCheckFailure`. An
/// error without an item then does not mean that the item was absent.
fn ignore_condition_failure_items_if_unsupported(changes: &mut [Change]) {
    let returns_item = |change: &Change| match change.observed {
        Observed::ConditionFailed { item } => item.is_some_and(|item| item != ABSENT),
        _ => false,
    };
    if changes.iter().any(returns_item) {
        return;
    }
    for change in changes {
        if let Observed::ConditionFailed { item } = &mut change.observed {
            *item = None;
        }
    }
}

//! Checks each item for linearizability. Its value in an artefact counts as a read.

use std::collections::{BTreeMap, BTreeSet};
use std::thread;

use super::CheckContext;
use super::bands::ReadInterval;
use super::shared_instants::{Group, MemberInstants};
use super::{decided, retry};
use crate::contract::{Joint, Scope};
use crate::register::windows::{Windows, intersection};
use crate::register::{Changes, Effect, Op, Order, Solver};
use crate::trace::{Change, ItemChanges, OpSource, TracedItem, TracedOp};
use crate::verdict::{Decided, Rule, Unknown};
use crate::witness::item_name;

/// The results of the per-item checks.
#[derive(Default)]
pub(super) struct ItemResults {
    /// The indices of the items that are not linearizable.
    pub non_linearizable: Vec<u32>,
    /// The items whose search reached its step limit.
    pub unknown: Vec<Unknown>,
    /// By index of the backup, restore or export: how many items were read outside the documented interval but inside
    /// the tolerated one.
    pub outside_documented: BTreeMap<u32, u64>,
    /// The possible linearization points of each operation in an atomic group: a transaction, an atomic read or a
    /// snapshot.
    pub member_instants: Vec<MemberInstants>,
    pub decided: Decided,
    /// The indices of the backups, restores and exports that had to hold some item.
    pub nonempty_artefacts: BTreeSet<u32>,
}

/// Checks all items in parallel. Results are in item order.
pub(super) fn judge(context: &CheckContext<'_>) -> ItemResults {
    let items = &context.trace.items;
    let threads = context.options.threads.clamp(1, 64);
    if threads == 1 || items.len() < 2 {
        return judge_chunk(context, 0, items);
    }
    let chunk_size = items.len().div_ceil(threads);
    let mut results = ItemResults::default();
    thread::scope(|scope| {
        let chunks = items.chunks(chunk_size).enumerate();
        let workers: Vec<_> =
            chunks.map(|(index, items)| scope.spawn(move || judge_chunk(context, index * chunk_size, items))).collect();
        for worker in workers {
            // A chunk whose thread panicked was not checked, and must not pass.
            results.append(worker.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)));
        }
    });
    results
}

impl ItemResults {
    fn append(&mut self, other: Self) {
        self.non_linearizable.extend(other.non_linearizable);
        self.unknown.extend(other.unknown);
        self.decided.add(other.decided);
        self.nonempty_artefacts.extend(other.nonempty_artefacts);
        self.member_instants.extend(other.member_instants);
        for (artefact, items) in other.outside_documented {
            *self.outside_documented.entry(artefact).or_default() += items;
        }
    }
}

fn judge_chunk(context: &CheckContext<'_>, first_item_index: usize, items: &[TracedItem]) -> ItemResults {
    let mut results = ItemResults::default();
    let mut solver = context.solver();
    let mut problem = ItemProblem::default();
    let Some(first_item) = items.first() else {
        return results;
    };
    let mut changes = ItemChanges::new(context.trace, first_item);
    for (index, item) in items.iter().enumerate() {
        let item_index = u32::try_from(first_item_index + index).unwrap_or(u32::MAX);
        changes.select_item(item);
        decided::count(context, &mut changes, item, &mut results);
        problem.load(context, item);
        let order = problem.check_linearizable(context, &mut solver, &mut changes, item);
        match order {
            Order::Possible => {
                problem.count_reads_outside_documented_interval(context, &mut solver, &mut changes, item, &mut results);
                problem.collect_member_instants(context, &mut changes, item, item_index, &mut results);
            }
            Order::Impossible => results.non_linearizable.push(item_index),
            Order::Unknown => results.unknown.push(Unknown {
                rule: Rule::ItemOrder,
                subject: item_name(context.trace, item),
                reason: format!("its search was given up after {} steps", context.options.steps_max),
            }),
        }
    }
    results
}

/// The linearizability problem of one item: its operations, prepared for the solver.
#[derive(Default)]
pub(super) struct ItemProblem {
    /// The operations that must be linearizable together.
    pub joint_ops: Vec<Op>,
    /// For each of `joint_ops`, its index among the item's operations in the trace.
    pub op_indices: Vec<usize>,
    /// The reads that are checked against the writes only, each with the index of its backup, restore or export.
    pub separate_reads: Vec<(u32, Op)>,
}

impl ItemProblem {
    /// Replaces the contents with the operations of `item`. A read by a backup, restore or export gets the interval
    /// that the contract permits.
    pub fn load(&mut self, context: &CheckContext<'_>, item: &TracedItem) {
        self.joint_ops.clear();
        self.op_indices.clear();
        self.separate_reads.clear();
        for (op_index, traced) in context.trace.ops_of(item).iter().enumerate() {
            // A condition of an unanswered transaction says nothing about its item alone.
            if let Effect::Changes(change) = traced.op.effect
                && !traced.op.must
                && context.trace.changes.get(change as usize).is_some_and(Change::is_read)
            {
                continue;
            }
            let OpSource::Artefact(artefact) = traced.source else {
                self.joint_ops.push(traced.op);
                self.op_indices.push(op_index);
                continue;
            };
            let Some(read_interval) = read_interval_of(context, artefact) else {
                continue;
            };
            let op = read_interval.apply_to(traced.op);
            if read_interval.guarantee.joint == Joint::No {
                self.separate_reads.push((artefact, op));
            } else {
                self.joint_ops.push(op);
                self.op_indices.push(op_index);
            }
        }
    }

    /// The operations that change the item.
    pub fn writes(&self, changes: &dyn Changes) -> Vec<Op> {
        let writes = self.joint_ops.iter().filter(|op| match op.effect {
            Effect::Sees(_) => false,
            Effect::Writes(_) => true,
            Effect::Changes(change) => !changes.is_read(change),
        });
        writes.copied().collect()
    }

    /// The separately checked reads whose backups, restores and exports hold prefixes of one log. They must agree on
    /// the order of the writes.
    pub fn log_prefix_reads<'a>(&'a self, context: &'a CheckContext<'_>) -> impl Iterator<Item = (u32, Op)> + 'a {
        let is_log_prefix = |artefact| {
            let snapshot_scope = read_interval_of(context, artefact).map(|read_interval| read_interval.guarantee.tied);
            matches!(snapshot_scope, Some(Scope::Database | Scope::Cluster))
        };
        let separate_reads = self.separate_reads.iter().copied();
        separate_reads.filter(move |(artefact, _)| is_log_prefix(*artefact))
    }

    /// Whether `joint_ops` are linearizable, each of `separate_reads` is linearizable with the writes, and so are all
    /// [`Self::log_prefix_reads`] together.
    fn check_linearizable(
        &self,
        context: &CheckContext<'_>,
        solver: &mut Solver,
        changes: &mut ItemChanges<'_>,
        item: &TracedItem,
    ) -> Order {
        let mut solve =
            |ops: &[Op], changes: &mut ItemChanges<'_>| retry::check_linearizable(solver, item.initial, ops, changes);
        let mut order = solve(&self.joint_ops, changes);
        if self.separate_reads.is_empty() {
            return order;
        }
        let mut trial_ops = self.writes(changes);
        for (_, read) in &self.separate_reads {
            if order == Order::Impossible {
                return order;
            }
            trial_ops.push(*read);
            match solve(&trial_ops, changes) {
                Order::Possible => {}
                failure => order = failure,
            }
            trial_ops.pop();
        }
        if order == Order::Possible && self.separate_reads.len() > 1 {
            trial_ops.extend(self.log_prefix_reads(context).map(|(_, read)| read));
            order = solve(&trial_ops, changes);
        }
        order
    }

    /// Counts the backups, restores and exports that can have read this item only outside the documented interval.
    fn count_reads_outside_documented_interval(
        &self,
        context: &CheckContext<'_>,
        solver: &mut Solver,
        changes: &mut ItemChanges<'_>,
        item: &TracedItem,
        results: &mut ItemResults,
    ) {
        let ops = context.trace.ops_of(item);
        for (index, op_index) in self.op_indices.iter().enumerate() {
            let Some(TracedOp { source: OpSource::Artefact(artefact), .. }) = ops.get(*op_index) else {
                continue;
            };
            let documented_us =
                read_interval_of(context, *artefact).and_then(|read_interval| read_interval.documented_us);
            let (Some((lo_us, hi_us)), Some(op)) = (documented_us, self.joint_ops.get(index)) else {
                continue;
            };
            let mut trial_ops = self.writes(changes);
            trial_ops.push(Op { lo_us, hi_us, ..*op });
            if retry::check_linearizable(solver, item.initial, &trial_ops, changes) == Order::Impossible {
                *results.outside_documented.entry(*artefact).or_default() += 1;
            }
        }
    }

    /// Collects the possible linearization points of this item's operations that belong to an atomic [`Group`].
    fn collect_member_instants(
        &self,
        context: &CheckContext<'_>,
        changes: &mut ItemChanges<'_>,
        item: &TracedItem,
        item_index: u32,
        results: &mut ItemResults,
    ) {
        let ops = context.trace.ops_of(item);
        let mut windows = None;
        for (index, op_index) in self.op_indices.iter().enumerate() {
            let (Some(traced), Some(op)) = (ops.get(*op_index), self.joint_ops.get(index)) else {
                continue;
            };
            let Some(group) = atomic_group_of(context, traced).filter(|_| op.must) else {
                continue;
            };
            let windows = windows.get_or_insert_with(|| Windows::new(item.initial, &self.joint_ops, changes));
            let instants = match op.effect {
                Effect::Sees(value) => windows.of_value(|candidate| candidate == value),
                Effect::Writes(_) => windows.of_write(index),
                Effect::Changes(change) if !changes.is_read(change) => windows.of_write(index),
                // A partial read or a condition: the value that it saw is unknown without a search, so any instant of
                // the call is possible.
                Effect::Changes(_) => continue,
            };
            let op_interval_us = (op.lo_us, op.hi_us);
            results.member_instants.push(MemberInstants {
                group,
                item: item_index,
                op_index: u32::try_from(*op_index).unwrap_or(u32::MAX),
                instants: intersection(&instants, &[op_interval_us]),
            });
        }
        if self.separate_reads.is_empty() {
            return;
        }
        let mut trial_ops = self.writes(changes);
        for (artefact, read) in &self.separate_reads {
            let source = OpSource::Artefact(*artefact);
            let op_index = ops.iter().position(|traced| traced.source == source);
            let traced = op_index.and_then(|op_index| ops.get(op_index));
            let (Some(op_index), Some(group)) = (op_index, traced.and_then(|traced| atomic_group_of(context, traced)))
            else {
                continue;
            };
            let Effect::Sees(value) = read.effect else {
                continue;
            };
            trial_ops.push(*read);
            let windows = Windows::new(item.initial, &trial_ops, changes);
            results.member_instants.push(MemberInstants {
                group,
                item: item_index,
                op_index: u32::try_from(op_index).unwrap_or(u32::MAX),
                instants: intersection(&windows.of_value(|candidate| candidate == value), &[(read.lo_us, read.hi_us)]),
            });
            trial_ops.pop();
        }
    }
}

/// The permitted read interval of the backup, restore or export with this index.
pub(super) fn read_interval_of<'a>(context: &CheckContext<'a>, artefact: u32) -> Option<&'a ReadInterval<'a>> {
    context.read_intervals.get(artefact as usize)?.as_ref()
}

/// The group of operations that must take effect at the same instant as this one.
pub(super) fn atomic_group_of(context: &CheckContext<'_>, traced: &TracedOp) -> Option<Group> {
    let OpSource::Artefact(artefact) = traced.source else {
        return (traced.tie != 0).then_some(Group::Call(traced.tie));
    };
    let traced_artefact = context.trace.artefacts.get(artefact as usize)?;
    match read_interval_of(context, artefact)?.guarantee.tied {
        Scope::Item => None,
        Scope::Statement | Scope::Table => Some(Group::Artefact(artefact)),
        Scope::Tables | Scope::Database | Scope::Cluster => Some(match traced_artefact.group {
            Some(group) => Group::JointArtefacts(group),
            None => Group::Artefact(artefact),
        }),
    }
}

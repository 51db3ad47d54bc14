//! An atomic read or a snapshot must show all of a transaction or none of it.
//!
//! A *group* is a set of operations that must take effect at one instant: the writes of a transaction, or the reads of
//! an atomic read or snapshot. [`super::shared_instants`] checks each group alone, so it misses a read during a
//! transaction that shows one item changed and another unchanged. This rule compares the two groups. A read is *after*
//! a write if only that write can have produced the value. It is *before* the write if everything that can have
//! produced the value ended before the write began.

use std::collections::{BTreeMap, BTreeSet};

use super::items::atomic_group_of;
use super::shared_instants::{Group, evidence_grade_and_clauses, group_name, rule_of};
use super::{CheckContext, Findings};
use crate::contract::Grade;
use crate::register::{ABSENT, Changes as _, Effect, ValueId};
use crate::trace::{ItemChanges, OpSource, TracedItem, TracedOp};
use crate::verdict::{Remark, Violation, Witness};
use crate::witness::{call_name, fact, item_name};

/// The index of an item, and of an operation among that item's operations.
type OpRef = (u32, u32);

/// The input of the rule, collected in one pass over all items.
#[derive(Default)]
struct TransactionIndex {
    /// By transaction: its writes.
    writes: BTreeMap<u32, Vec<OpRef>>,
    /// By read group and item: the index of the read.
    reads: BTreeMap<(Group, u32), u32>,
    /// By read group and transaction: a write and a read which prove that the group was read after the transaction.
    observed_transactions: BTreeMap<(Group, u32), (OpRef, OpRef)>,
}

/// Finds transactions that were only partly visible.
pub(super) fn judge(context: &CheckContext<'_>, findings: &mut Findings) {
    let mut index = TransactionIndex::default();
    for (item_index, item) in (0_u32..).zip(&context.trace.items) {
        index.add_item(context, item_index, item);
    }
    let mut reported_groups = BTreeSet::new();
    for ((group, transaction), (write, read)) in &index.observed_transactions {
        let writes = index.writes.get(transaction).into_iter().flatten();
        let missed_write = writes.copied().find_map(|other_write| {
            let read = index.reads.get(&(*group, other_write.0))?;
            let read = (other_write.0, *read);
            read_precedes_write(context, read, other_write).then_some((other_write, read))
        });
        if let Some((other_write, other_read)) = missed_write
            && reported_groups.insert(*group)
        {
            report(context, *group, [*write, *read, other_write, other_read], findings);
        }
    }
}

impl TransactionIndex {
    fn add_item(&mut self, context: &CheckContext<'_>, item_index: u32, item: &TracedItem) {
        let ops = context.trace.ops_of(item);
        let indexed_ops = || (0_u32..).zip(ops);
        if !ops.iter().any(|candidate| candidate.tie != 0 && fixed_written_value(context, candidate).is_some()) {
            return;
        }
        let mut changes = ItemChanges::new(context.trace, item);
        // By value: the only transaction that can have written it; `None` if there are several sources.
        // The pair is the transaction and the index of its write.
        let mut sole_writer_by_value: BTreeMap<ValueId, Option<(u32, u32)>> = BTreeMap::new();
        for (op_index, candidate) in indexed_ops() {
            let Some(value) = fixed_written_value(context, candidate) else {
                continue;
            };
            if candidate.tie != 0 {
                self.writes.entry(candidate.tie).or_default().push((item_index, op_index));
            }
            let source =
                (candidate.tie != 0 && value != ABSENT && value != item.initial).then_some((candidate.tie, op_index));
            sole_writer_by_value.entry(value).and_modify(|known| *known = None).or_insert(source);
        }
        for (op_index, candidate) in indexed_ops() {
            let Effect::Sees(value) = candidate.op.effect else {
                continue;
            };
            let Some(group) = atomic_group_of(context, candidate) else {
                continue;
            };
            self.reads.insert((group, item_index), op_index);
            if let Some((transaction, write)) = sole_writer_by_value.get(&value).copied().flatten()
                && !ops.iter().any(|candidate| may_produce(context, &mut changes, candidate, value))
            {
                self.observed_transactions
                    .entry((group, transaction))
                    .or_insert(((item_index, write), (item_index, op_index)));
            }
        }
    }
}

/// The value after a write, conditional or not. `None` for a read, or if the result depends on the previous value.
fn fixed_written_value(context: &CheckContext<'_>, traced: &TracedOp) -> Option<ValueId> {
    match traced.op.effect {
        Effect::Writes(value) => Some(value),
        Effect::Sees(_) => None,
        Effect::Changes(change) => {
            let change = context.trace.changes.get(change as usize)?;
            change.writes().filter(|_| !change.is_read())
        }
    }
}

/// Whether an update that depends on the previous value may have produced this value.
fn may_produce(context: &CheckContext<'_>, changes: &mut ItemChanges<'_>, traced: &TracedOp, value: ValueId) -> bool {
    let Effect::Changes(change) = traced.op.effect else {
        return false;
    };
    !changes.is_read(change) && fixed_written_value(context, traced).is_none() && changes.may_produce(change, value)
}

/// Whether a read preceded a write: its value was produced before the write began, and never again.
fn read_precedes_write(context: &CheckContext<'_>, read: OpRef, write: OpRef) -> bool {
    let resolve = |(item, op_index): OpRef| {
        let item = context.trace.items.get(item as usize)?;
        Some((item, context.trace.ops_of(item).get(op_index as usize)?))
    };
    let (Some((item, read)), Some((_, write))) = (resolve(read), resolve(write)) else {
        unreachable!("operations {read:?} and {write:?} were collected from this trace");
    };
    let Effect::Sees(value) = read.op.effect else {
        unreachable!("only reads are collected as reads");
    };
    let mut changes = ItemChanges::new(context.trace, item);
    let may_have_expired = value == ABSENT && changes.may_expire();
    !may_have_expired
        && fixed_written_value(context, write) != Some(value)
        && context.trace.ops_of(item).iter().all(|candidate| {
            let took_effect = candidate.op.must;
            let ended_before_write = took_effect && candidate.op.hi_us < write.op.lo_us;
            ended_before_write
                || match fixed_written_value(context, candidate) {
                    Some(written) => written != value,
                    None => !may_produce(context, &mut changes, candidate, value),
                }
        })
}

/// Reports a partly visible transaction. `op_refs` holds a write and the read that saw it, then a write and the read
/// that missed it.
fn report(context: &CheckContext<'_>, group: Group, op_refs: [OpRef; 4], findings: &mut Findings) {
    let resolved_ops = op_refs.iter().filter_map(|(item, op_index)| {
        let item = context.trace.items.get(*item as usize)?;
        Some((item, context.trace.ops_of(item).get(*op_index as usize)?))
    });
    let resolved_ops: Vec<(&TracedItem, &TracedOp)> = resolved_ops.collect();
    let [(updated_item, write), _, (stale_item, _), _] = *resolved_ops else {
        unreachable!("the operations of a violation were collected from this trace");
    };
    let (grade, clauses) = evidence_grade_and_clauses(context, group);
    let rule = rule_of(context, group);
    let name = group_name(context, group);
    let summary = format!(
        "A transaction is only partly in {name}. {name}: it shows {} as after {}, and {} as before it.",
        item_name(context.trace, updated_item),
        match write.source {
            source @ OpSource::Call(_) => call_name(context.trace, source),
            OpSource::Artefact(_) => "a transaction".to_owned(),
        },
        item_name(context.trace, stale_item),
    );
    if grade == Grade::Unspecified {
        findings.remarks.push(Remark { rule, subject: name, text: summary });
        return;
    }
    let mut facts: Vec<_> =
        resolved_ops.iter().map(|(item, traced)| fact(context.trace, context.read_intervals, item, traced)).collect();
    // The events of the witness, in the order of their calls.
    facts.sort_by_key(|fact| fact.shown_us);
    let witness = Witness::amid_faults(context.trace, summary, facts);
    let violation = Violation::new(rule, grade, clauses, witness);
    findings.violations.push(violation);
}

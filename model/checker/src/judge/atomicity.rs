//! An atomic read or a snapshot must show all of a transaction or none of it.
//!
//! [`super::shared_instants`] checks each group alone, so it misses a read during a transaction that shows one item changed
//! and another unchanged. This rule compares the two groups. A read is *after* a write if only that write can have produced
//! the value. It is *before* the write if everything that can have produced the value ended before the write began.
//! A *witness* is a violation's counterexample.

use std::collections::{BTreeMap, BTreeSet};

use super::items::group_of;
use super::shared_instants::{Group, grade_of, name_of, rule_of};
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
    after: BTreeMap<(Group, u32), (OpRef, OpRef)>,
}

/// Finds transactions that were only partly visible.
pub(super) fn judge(context: &CheckContext<'_>, findings: &mut Findings) {
    let mut index = TransactionIndex::default();
    for (number, item) in (0_u32..).zip(&context.trace.items) {
        index.item(context, number, item);
    }
    let mut reported = BTreeSet::new();
    for ((group, tie), (write, read)) in &index.after {
        let writes = index.writes.get(tie).into_iter().flatten();
        let before = writes.copied().find_map(|other| {
            let read = index.reads.get(&(*group, other.0))?;
            let read = (other.0, *read);
            is_before(context, read, other).then_some((other, read))
        });
        if let Some((other, other_read)) = before
            && reported.insert(*group)
        {
            report(
                context,
                *group,
                [*write, *read, other, other_read],
                findings,
            );
        }
    }
}

impl TransactionIndex {
    fn item(&mut self, context: &CheckContext<'_>, number: u32, item: &TracedItem) {
        let ops = context.trace.ops_of(item);
        let traced = || (0_u32..).zip(ops);
        // `tie` identifies the atomic call, such as a transaction, that an operation belongs to; 0 means none.
        if !ops
            .iter()
            .any(|it| it.tie != 0 && writes(context, it).is_some())
        {
            return;
        }
        let mut changes = ItemChanges::new(context.trace, item);
        // By value: the only transaction that can have written it; `None` if there are several sources.
        let mut only: BTreeMap<ValueId, Option<(u32, u32)>> = BTreeMap::new();
        for (op_index, it) in traced() {
            let Some(value) = writes(context, it) else {
                continue;
            };
            if it.tie != 0 {
                self.writes
                    .entry(it.tie)
                    .or_default()
                    .push((number, op_index));
            }
            let source = (it.tie != 0 && value != ABSENT && value != item.initial)
                .then_some((it.tie, op_index));
            only.entry(value)
                .and_modify(|known| *known = None)
                .or_insert(source);
        }
        for (op_index, it) in traced() {
            let Effect::Sees(value) = it.op.effect else {
                continue;
            };
            let Some(group) = group_of(context, it) else {
                continue;
            };
            self.reads.insert((group, number), op_index);
            if let Some((tie, write)) = only.get(&value).copied().flatten()
                && !ops
                    .iter()
                    .any(|it| may_produce(context, &mut changes, it, value))
            {
                self.after
                    .entry((group, tie))
                    .or_insert(((number, write), (number, op_index)));
            }
        }
    }
}

/// The value after a write, conditional or not. `None` for a read, or if the result depends on the previous value.
fn writes(context: &CheckContext<'_>, traced: &TracedOp) -> Option<ValueId> {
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
fn may_produce(
    context: &CheckContext<'_>,
    changes: &mut ItemChanges<'_>,
    traced: &TracedOp,
    value: ValueId,
) -> bool {
    let Effect::Changes(change) = traced.op.effect else {
        return false;
    };
    !changes.is_read(change)
        && writes(context, traced).is_none()
        && changes.may_produce(change, value)
}

/// Whether a read preceded a write: its value was produced before the write began, and never again.
fn is_before(context: &CheckContext<'_>, read: OpRef, write: OpRef) -> bool {
    let found = |(item, op_index): OpRef| {
        let item = context.trace.items.get(item as usize)?;
        Some((item, context.trace.ops_of(item).get(op_index as usize)?))
    };
    let (Some((item, read)), Some((_, write))) = (found(read), found(write)) else {
        unreachable!("operations {read:?} and {write:?} were collected from this trace");
    };
    let Effect::Sees(value) = read.op.effect else {
        unreachable!("only reads are collected as reads");
    };
    let mut changes = ItemChanges::new(context.trace, item);
    let expires = value == ABSENT && changes.may_expire();
    !expires
        && writes(context, write) != Some(value)
        && context.trace.ops_of(item).iter().all(|it| {
            let over = it.op.must && it.op.hi_us < write.op.lo_us;
            over || match writes(context, it) {
                Some(written) => written != value,
                None => !may_produce(context, &mut changes, it, value),
            }
        })
}

fn report(
    context: &CheckContext<'_>,
    group: Group,
    op_indices: [OpRef; 4],
    findings: &mut Findings,
) {
    let found = op_indices.iter().filter_map(|(item, op_index)| {
        let item = context.trace.items.get(*item as usize)?;
        Some((item, context.trace.ops_of(item).get(*op_index as usize)?))
    });
    let found: Vec<(&TracedItem, &TracedOp)> = found.collect();
    let [(first, write), _, (second, _), _] = *found else {
        unreachable!("the operations of a violation were collected from this trace");
    };
    let (grade, clauses) = grade_of(context, group);
    let rule = rule_of(context, group);
    let name = name_of(context, group);
    let summary = format!(
        "A transaction is only partly in {name}. {name}: it shows {} as after {}, and {} as before it.",
        item_name(context.trace, first),
        match write.source {
            source @ OpSource::Call(_) => call_name(context.trace, source),
            OpSource::Artefact(_) => "a transaction".to_owned(),
        },
        item_name(context.trace, second),
    );
    if grade == Grade::Unspecified {
        findings.remarks.push(Remark {
            rule,
            subject: name,
            text: summary,
        });
        return;
    }
    let mut facts: Vec<_> = found
        .iter()
        .map(|(item, traced)| fact(context.trace, context.bands, item, traced))
        .collect();
    facts.sort_by_key(|fact| fact.shown_us);
    findings.violations.push(Violation {
        rule,
        grade,
        clauses,
        also: 0,
        witness: Witness {
            summary,
            context: crate::witness::context(context.trace, &facts),
            facts,
        },
    });
}

//! The oracle: checks linearizability by trying all orders of all steps over all items.

use std::collections::BTreeSet;

use super::tiny::{EXPIRING, ItemState, Operation, PutCondition, PutOutcome, TinyHistory, TinyOp};

/// What a step does to one item, or requires of it.
#[derive(Clone, Copy, Debug)]
enum ItemEffect {
    Reads(ItemState),
    Writes(ItemState),
    /// Adds one, with the result if the response returned it.
    Adds(Option<u8>),
    /// A put whose condition must hold.
    PutsIf(PutCondition, u8),
    /// A condition that must not hold.
    Fails(PutCondition),
}

/// An atomic step: effects on one or more items that share a linearization point.
#[derive(Clone, Debug)]
struct Step {
    from_s: i64,
    to_s: i64,
    /// False for an unanswered write, which may never have taken effect.
    is_required: bool,
    /// For an unanswered transaction: the time by which reads prove that it had happened.
    confirmed_by_s: Option<i64>,
    effects: Vec<(usize, ItemEffect)>,
}

impl Step {
    fn is_write(&self) -> bool {
        self.effects
            .iter()
            .any(|(_, effect)| matches!(effect, ItemEffect::Writes(_) | ItemEffect::Adds(_) | ItemEffect::PutsIf(..)))
    }

    /// The items after the step; `None` if it is impossible in this state.
    fn apply(&self, items: &[ItemState]) -> Option<Vec<ItemState>> {
        let mut after = items.to_vec();
        for (item, effect) in &self.effects {
            let state = items[*item];
            after[*item] = match *effect {
                ItemEffect::Reads(observed) => (observed == state).then_some(state)?,
                ItemEffect::Writes(written) => written,
                ItemEffect::Adds(returned) => {
                    let sum = state.unwrap_or(0) + 1;
                    returned.is_none_or(|returned| returned == sum).then_some(Some(sum))?
                }
                ItemEffect::PutsIf(put_condition, written) => put_condition.holds(state).then_some(Some(written))?,
                ItemEffect::Fails(put_condition) => (!put_condition.holds(state)).then_some(state)?,
            };
        }
        Some(after)
    }
}

/// Whether the history is linearizable. A backup, restore or export that is checked against the writes only need not
/// agree with the reads, but a transaction that a read has observed was committed by then.
pub fn is_legal(tiny: &TinyHistory) -> bool {
    // The steps that must all fit into one linearization.
    let mut shared_steps = Vec::new();
    // The steps of each backup, restore or export that is linearized separately, together with the writes.
    let mut writes_only_artefacts: Vec<Vec<Step>> = Vec::new();
    for op in &tiny.ops {
        let (from_s, to_s) = (op.from_s, op.to_s);
        let step = |unanswered: bool, effects: Vec<(usize, ItemEffect)>| Step {
            from_s,
            to_s: if unanswered { i64::MAX } else { to_s },
            is_required: !unanswered,
            confirmed_by_s: None,
            effects,
        };
        match &op.operation {
            Operation::Write { item, written, unanswered } => {
                shared_steps.push(step(*unanswered, vec![(*item, ItemEffect::Writes(*written))]));
            }
            Operation::Add { item, unanswered, returned } => {
                shared_steps.push(step(*unanswered, vec![(*item, ItemEffect::Adds(*returned))]));
            }
            Operation::ConditionalPut { item, put_condition, put_outcome: PutOutcome::Rejected, .. } => {
                shared_steps.push(step(false, vec![(*item, ItemEffect::Fails(*put_condition))]));
            }
            Operation::ConditionalPut { item, written, put_condition, put_outcome } => {
                let conditional_put = ItemEffect::PutsIf(*put_condition, *written);
                shared_steps.push(step(*put_outcome == PutOutcome::Unanswered, vec![(*item, conditional_put)]));
            }
            Operation::TransactWrite { writes, check, unanswered } => {
                let effects = writes
                    .iter()
                    .map(|(item, written)| (*item, ItemEffect::Writes(*written)))
                    .chain(check.map(|(item, required)| (item, ItemEffect::Reads(required))));
                shared_steps.push(Step {
                    confirmed_by_s: confirmed_by_s(tiny, writes).filter(|_| *unanswered),
                    ..step(*unanswered, effects.collect())
                });
            }
            Operation::Get { item, observed, strong } => shared_steps.push(Step {
                from_s: if *strong { from_s } else { 0 },
                ..step(false, vec![(*item, ItemEffect::Reads(*observed))])
            }),
            Operation::TransactGet { observed } => {
                let effects = observed.iter().map(|(item, observed)| (*item, ItemEffect::Reads(*observed)));
                shared_steps.push(step(false, effects.collect()));
            }
            Operation::Artefact { mode, observed } => {
                let accesses = observed.iter().enumerate().map(|(item, observed)| (item, ItemEffect::Reads(*observed)));
                let artefact_step = |effects: Vec<(usize, ItemEffect)>| Step {
                    from_s: from_s - 1,
                    to_s: from_s + 1,
                    is_required: true,
                    confirmed_by_s: None,
                    effects,
                };
                let steps: Vec<Step> = match mode.is_atomic() {
                    true => vec![artefact_step(accesses.collect())],
                    false => accesses.map(|access| artefact_step(vec![access])).collect(),
                };
                match mode.is_writes_only() {
                    true => writes_only_artefacts.push(steps),
                    false => shared_steps.extend(steps),
                }
            }
        }
    }
    let writes: Vec<Step> = shared_steps
        .iter()
        .filter(|step| step.is_write())
        .map(|step| Step {
            to_s: step.confirmed_by_s.unwrap_or(step.to_s),
            is_required: step.is_required || step.confirmed_by_s.is_some(),
            effects: step.effects.iter().copied().filter(|it| !matches!(it.1, ItemEffect::Reads(_))).collect(),
            ..step.clone()
        })
        .collect();
    is_linearizable(tiny, &shared_steps)
        && writes_only_artefacts.into_iter().all(|artefact| {
            let steps: Vec<Step> = writes.iter().cloned().chain(artefact).collect();
            is_linearizable(tiny, &steps)
        })
}

/// The end of the first ordinary read of a value that only these writes can have produced.
fn confirmed_by_s(tiny: &TinyHistory, writes: &[(usize, ItemState)]) -> Option<i64> {
    let has_one_source = |item_index: usize, state: ItemState| {
        let mut sources = usize::from(tiny.initial[item_index] == state);
        for op in &tiny.ops {
            sources += match &op.operation {
                Operation::Write { item, written, .. } => usize::from((*item, *written) == (item_index, state)),
                Operation::ConditionalPut { item, written, .. } => {
                    usize::from((*item, Some(*written)) == (item_index, state))
                }
                // An addition may produce any value.
                Operation::Add { item, .. } => 2 * usize::from(*item == item_index),
                Operation::TransactWrite { writes, .. } => usize::from(writes.contains(&(item_index, state))),
                _ => 0,
            };
        }
        state.is_some() && sources == 1
    };
    let is_unique = |write: &(usize, ItemState)| has_one_source(write.0, write.1);
    let unique_writes: Vec<_> = writes.iter().filter(|write| is_unique(write)).copied().collect();
    let reads_unique_write = |op: &TinyOp| match &op.operation {
        Operation::Get { item, observed, .. } => unique_writes.contains(&(*item, *observed)),
        Operation::TransactGet { observed } => observed.iter().any(|observed| unique_writes.contains(observed)),
        _ => false,
    };
    let confirming_reads = tiny.ops.iter().filter(|op| reads_unique_write(op));
    confirming_reads.map(|op| op.to_s).min()
}

fn is_linearizable(tiny: &TinyHistory, steps: &[Step]) -> bool {
    let mut visited = BTreeSet::new();
    // Each search state holds a bit set of the applied steps, the items and the current time.
    let mut stack = vec![(0_u32, tiny.initial.clone(), i64::MIN)];
    while let Some((applied_steps, items, now_s)) = stack.pop() {
        let is_pending = |index: usize| applied_steps & (1 << index) == 0;
        if steps.iter().enumerate().all(|(index, step)| !step.is_required || !is_pending(index)) {
            return true;
        }
        if !visited.insert((applied_steps, items.clone(), now_s)) {
            continue;
        }
        for (index, step) in steps.iter().enumerate() {
            let at_s = now_s.max(step.from_s);
            if is_pending(index)
                && at_s <= step.to_s
                && let Some(after) = step.apply(&items)
            {
                stack.push((applied_steps | 1 << index, after, at_s));
            }
        }
        if !tiny.expires {
            continue;
        }
        // An item may also expire. The 50 values from `EXPIRING` on encode expiry times.
        for (item, state) in items.iter().enumerate() {
            if let Some(value) = state.filter(|it| (EXPIRING..EXPIRING + 50).contains(it)) {
                let mut after = items.clone();
                after[item] = None;
                stack.push((applied_steps, after, now_s.max(i64::from(value - EXPIRING))));
            }
        }
    }
    false
}

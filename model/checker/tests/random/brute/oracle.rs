//! The oracle: tries all orders of all steps over all items.
//!
//! An *artefact* is the recorded content of a backup, restore or export.

use std::collections::BTreeSet;

use super::tiny::{EXPIRING, Operation, PutCondition, PutOutcome, State, TinyHistory, TinyOp};

/// The effect of a step on one item, or its requirement.
#[derive(Clone, Copy, Debug)]
enum ItemEffect {
    Sees(State),
    Writes(State),
    /// Adds one, with the result if the response returned it.
    Adds(Option<u8>),
    /// A put whose condition must hold.
    PutsIf(PutCondition, u8),
    /// A condition that must not hold.
    Fails(PutCondition),
}

/// What happens at one instant.
#[derive(Clone, Debug)]
struct Step {
    from_s: i64,
    to_s: i64,
    must: bool,
    /// For an unanswered transaction: the time by which reads prove that it had happened.
    shown_by_s: Option<i64>,
    effects: Vec<(usize, ItemEffect)>,
}

impl Step {
    fn writes(&self) -> bool {
        self.effects.iter().any(|(_, effect)| {
            matches!(
                effect,
                ItemEffect::Writes(_) | ItemEffect::Adds(_) | ItemEffect::PutsIf(..)
            )
        })
    }

    /// The items after the step; `None` if it is impossible in this state.
    fn after(&self, items: &[State]) -> Option<Vec<State>> {
        let mut after = items.to_vec();
        for (item, effect) in &self.effects {
            let state = items[*item];
            after[*item] = match *effect {
                ItemEffect::Sees(seen) => (seen == state).then_some(state)?,
                ItemEffect::Writes(to) => to,
                ItemEffect::Adds(returned) => {
                    let sum = state.unwrap_or(0) + 1;
                    returned
                        .is_none_or(|returned| returned == sum)
                        .then_some(Some(sum))?
                }
                ItemEffect::PutsIf(when, to) => when.holds(state).then_some(Some(to))?,
                ItemEffect::Fails(when) => (!when.holds(state)).then_some(state)?,
            };
        }
        Some(after)
    }
}

/// Whether some order explains all observations. An artefact that is checked against the writes only need not agree with
/// the reads, but a transaction that a read has shown was committed by then.
pub fn is_legal(tiny: &TinyHistory) -> bool {
    let mut together = Vec::new();
    let mut alone: Vec<Vec<Step>> = Vec::new();
    for op in &tiny.ops {
        let (from_s, to_s) = (op.from_s, op.to_s);
        let step = |unanswered: bool, effects: Vec<(usize, ItemEffect)>| Step {
            from_s,
            to_s: if unanswered { i64::MAX } else { to_s },
            must: !unanswered,
            shown_by_s: None,
            effects,
        };
        match &op.operation {
            Operation::Write {
                item,
                to,
                unanswered,
            } => {
                together.push(step(*unanswered, vec![(*item, ItemEffect::Writes(*to))]));
            }
            Operation::Add {
                item,
                unanswered,
                returned,
            } => {
                together.push(step(
                    *unanswered,
                    vec![(*item, ItemEffect::Adds(*returned))],
                ));
            }
            Operation::ConditionalPut {
                item,
                when,
                put_outcome: PutOutcome::Rejected,
                ..
            } => {
                together.push(step(false, vec![(*item, ItemEffect::Fails(*when))]));
            }
            Operation::ConditionalPut {
                item,
                to,
                when,
                put_outcome,
            } => {
                let claims = ItemEffect::PutsIf(*when, *to);
                together.push(step(
                    *put_outcome == PutOutcome::Unanswered,
                    vec![(*item, claims)],
                ));
            }
            Operation::TransactWrite { writes, unanswered } => {
                let effects = writes
                    .iter()
                    .map(|(item, to)| (*item, ItemEffect::Writes(*to)));
                together.push(Step {
                    shown_by_s: shown_by_s(tiny, writes).filter(|_| *unanswered),
                    ..step(*unanswered, effects.collect())
                });
            }
            Operation::Get { item, seen, strong } => together.push(Step {
                from_s: if *strong { from_s } else { 0 },
                ..step(false, vec![(*item, ItemEffect::Sees(*seen))])
            }),
            Operation::TransactGet { seen } => {
                let effects = seen
                    .iter()
                    .map(|(item, seen)| (*item, ItemEffect::Sees(*seen)));
                together.push(step(false, effects.collect()));
            }
            Operation::Artefact { mode, seen } => {
                let accesses = seen
                    .iter()
                    .enumerate()
                    .map(|(item, seen)| (item, ItemEffect::Sees(*seen)));
                let at = |effects: Vec<(usize, ItemEffect)>| Step {
                    from_s: from_s - 1,
                    to_s: from_s + 1,
                    must: true,
                    shown_by_s: None,
                    effects,
                };
                let steps: Vec<Step> = match mode.is_atomic() {
                    true => vec![at(accesses.collect())],
                    false => accesses.map(|access| at(vec![access])).collect(),
                };
                match mode.is_writes_only() {
                    true => alone.push(steps),
                    false => together.extend(steps),
                }
            }
        }
    }
    let writes: Vec<Step> = together
        .iter()
        .filter(|step| step.writes())
        .map(|step| Step {
            to_s: step.shown_by_s.unwrap_or(step.to_s),
            must: step.must || step.shown_by_s.is_some(),
            ..step.clone()
        })
        .collect();
    has_valid_order(tiny, &together)
        && alone.into_iter().all(|artefact| {
            let steps: Vec<Step> = writes.iter().cloned().chain(artefact).collect();
            has_valid_order(tiny, &steps)
        })
}

/// The end of the first ordinary read of a value that only these writes can have produced.
fn shown_by_s(tiny: &TinyHistory, writes: &[(usize, State)]) -> Option<i64> {
    let only_source = |of: usize, state: State| {
        let mut sources = usize::from(tiny.initial[of] == state);
        for op in &tiny.ops {
            sources += match &op.operation {
                Operation::Write { item, to, .. } => usize::from((*item, *to) == (of, state)),
                Operation::ConditionalPut { item, to, .. } => {
                    usize::from((*item, Some(*to)) == (of, state))
                }
                // An addition may produce any value.
                Operation::Add { item, .. } => 2 * usize::from(*item == of),
                Operation::TransactWrite { writes, .. } => {
                    usize::from(writes.contains(&(of, state)))
                }
                _ => 0,
            };
        }
        state.is_some() && sources == 1
    };
    let is_unique = |write: &(usize, State)| only_source(write.0, write.1);
    let unique_writes: Vec<_> = writes
        .iter()
        .filter(|write| is_unique(write))
        .copied()
        .collect();
    let shows = |op: &TinyOp| match &op.operation {
        Operation::Get { item, seen, .. } => unique_writes.contains(&(*item, *seen)),
        Operation::TransactGet { seen } => seen.iter().any(|seen| unique_writes.contains(seen)),
        _ => false,
    };
    let shown = tiny.ops.iter().filter(|op| shows(op));
    shown.map(|op| op.to_s).min()
}

fn has_valid_order(tiny: &TinyHistory, steps: &[Step]) -> bool {
    let mut seen = BTreeSet::new();
    let mut pending = vec![(0_u32, tiny.initial.clone(), i64::MIN)];
    while let Some((done, items, now_s)) = pending.pop() {
        let left = |index: usize| done & (1 << index) == 0;
        if steps
            .iter()
            .enumerate()
            .all(|(index, step)| !step.must || !left(index))
        {
            return true;
        }
        if !seen.insert((done, items.clone(), now_s)) {
            continue;
        }
        for (index, step) in steps.iter().enumerate() {
            let at_s = now_s.max(step.from_s);
            if left(index)
                && at_s <= step.to_s
                && let Some(after) = step.after(&items)
            {
                pending.push((done | 1 << index, after, at_s));
            }
        }
        if !tiny.expires {
            continue;
        }
        for (item, state) in items.iter().enumerate() {
            if let Some(value) = state.filter(|it| (EXPIRING..EXPIRING + 50).contains(it)) {
                let mut after = items.clone();
                after[item] = None;
                pending.push((done, after, now_s.max(i64::from(value - EXPIRING))));
            }
        }
    }
    false
}

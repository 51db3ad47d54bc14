//! Decides a small component exactly: its items together are one register, whose value is the list of their values.

use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;

use super::{Member, by_item, steps};
use crate::judge::retry::GUIDED_STRATEGIES;
use crate::register::search::{NoFeatures, SearchResult, search, search_with_strategy};
use crate::register::{ABSENT, Changes, Effect, Op, Order, UNBOUNDED_US, ValueId};
use crate::trace::{ItemChanges, Trace};

/// What a step does to one item.
#[derive(Clone, Copy)]
enum Action {
    Apply(Effect),
    /// Deletes the item if it expires by this time.
    Expire {
        by_us: i64,
    },
}

struct Product<'t> {
    /// For each step: whether it only reads, and its actions, each with the position of its item.
    steps: Vec<(bool, Vec<(usize, Action)>)>,
    items: Vec<ItemChanges<'t>>,
    states: IndexSet<Vec<ValueId>, FxBuildHasher>,
}

/// With `is_guided`, the guided searches follow if the exhaustive one is given up.
pub(super) fn run(
    trace: &Trace,
    members: &[Member<'_>],
    steps_max: u64,
    is_guided: bool,
) -> SearchResult {
    let (mut ops, numbers) = steps(members);
    let mut numbers = numbers.into_iter();
    let mut steps = vec![(true, Vec::new()); ops.len()];
    let (mut items, mut initial) = (Vec::new(), Vec::new());
    for (position, members) in by_item(members).enumerate() {
        let Some(first) = members.first() else {
            continue;
        };
        let mut changes = ItemChanges::new(trace, first.item);
        let mut written = vec![Some(first.item.initial)];
        for (member, number) in members.iter().zip(&mut numbers) {
            if let Some((is_read, actions)) = steps.get_mut(number) {
                *is_read &= member.is_read;
                actions.push((position, Action::Apply(member.op.effect)));
            }
            written.extend(match member.op.effect {
                Effect::Writes(value) => Some(Some(value)),
                Effect::Changes(change) if !member.is_read => Some(changes.writes(change)),
                _ => None,
            });
        }
        // Each value may expire once. The expiry time of an update's result is not known in advance.
        for value in written {
            let times_us = match value {
                Some(value) => changes.expires_us(value).map(|it| (it, it)),
                None => changes.may_expire().then_some((i64::MIN, UNBOUNDED_US)),
            };
            if let Some((lo_us, by_us)) = times_us {
                steps.push((false, vec![(position, Action::Expire { by_us })]));
                ops.push(Op {
                    lo_us,
                    hi_us: UNBOUNDED_US,
                    must: false,
                    ..first.op
                });
            }
        }
        items.push(changes);
        initial.push(first.item.initial);
    }
    for (number, op) in (0..).zip(&mut ops) {
        op.effect = Effect::Changes(number);
    }
    let mut product = Product {
        steps,
        items,
        // No state has the id that stands for absence.
        states: [Vec::new(), initial].into_iter().collect(),
    };
    let result = search(ABSENT + 1, &ops, &mut product, steps_max);
    if result.order != Order::Unknown || !is_guided {
        return result;
    }
    let mut features = NoFeatures(&mut product);
    let mut guided = GUIDED_STRATEGIES
        .into_iter()
        .map(|strategy| search_with_strategy(ABSENT + 1, &ops, &mut features, steps_max, strategy));
    guided
        .find(|it| it.order == Order::Possible)
        .unwrap_or(result)
}

impl Changes for Product<'_> {
    fn apply(&mut self, step: u32, state: ValueId) -> Option<ValueId> {
        let before = self.states.get_index(state as usize)?;
        let mut after = None;
        for (position, action) in &self.steps.get(step as usize)?.1 {
            let (old, changes) = (*before.get(*position)?, self.items.get_mut(*position)?);
            let new = match *action {
                Action::Apply(Effect::Sees(shown)) => (shown == old).then_some(old),
                Action::Apply(Effect::Writes(value)) => Some(value),
                Action::Apply(Effect::Changes(change)) => changes.apply(change, old),
                Action::Expire { by_us } => (changes.expires_us(old)? <= by_us).then_some(ABSENT),
            }?;
            if new != old {
                *after
                    .get_or_insert_with(|| before.clone())
                    .get_mut(*position)? = new;
            }
        }
        match after {
            Some(after) => u32::try_from(self.states.insert_full(after).0).ok(),
            None => Some(state),
        }
    }

    fn is_read(&self, step: u32) -> bool {
        self.steps.get(step as usize).is_none_or(|it| it.0)
    }

    fn expires_us(&mut self, _: ValueId) -> Option<i64> {
        None
    }
}

//! Decides a small component exactly: its items together are one register, whose value is the list of their values.

use std::rc::Rc;

use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;

use super::{Member, by_item, steps};
use crate::judge::retry::guided_search_succeeds;
use crate::register::search::{Feature, Features, SearchResult, search};
use crate::register::{ABSENT, Changes, Effect, Op, Order, UNBOUNDED_US, ValueId};
use crate::trace::{ItemChanges, ItemFeatures, Trace};

/// What a step does to one item.
#[derive(Clone, Copy)]
enum Action {
    Apply(Effect),
    /// Deletes the item if it expires by this time.
    Expire {
        by_us: i64,
    },
}

struct Product<'a, 't> {
    /// For each step: whether it only reads, and its actions, each with the position of its item.
    steps: Vec<(bool, Vec<(usize, Action)>)>,
    items: Vec<ItemFeatures<'a, 't>>,
    states: IndexSet<Vec<ValueId>, FxBuildHasher>,
}

/// With `is_guided`, the guided searches follow if the exhaustive one is given up.
pub(super) fn run(trace: &Trace, members: &[Member<'_>], steps_max: u64, is_guided: bool) -> SearchResult {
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
                ops.push(Op { lo_us, hi_us: UNBOUNDED_US, must: false, ..first.op });
            }
        }
        items.push(changes);
        initial.push(first.item.initial);
    }
    for (number, op) in (0..).zip(&mut ops) {
        op.effect = Effect::Changes(number);
    }
    let items = items.iter_mut().zip(by_item(members));
    let items = items.map(|(changes, members)| {
        let ops: Vec<Op> = members.iter().map(|it| it.op).collect();
        ItemFeatures::new(changes, &ops)
    });
    let mut product = Product {
        steps,
        items: items.collect(),
        // No state has the id that stands for absence.
        states: [Vec::new(), initial].into_iter().collect(),
    };
    let mut result = search(ABSENT + 1, &ops, &mut product, steps_max);
    if result.order == Order::Unknown && is_guided && guided_search_succeeds(ABSENT + 1, &ops, &mut product, steps_max)
    {
        result.order = Order::Possible;
    }
    result
}

impl Changes for Product<'_, '_> {
    fn apply(&mut self, step: u32, state: ValueId) -> Option<ValueId> {
        let before = self.states.get_index(state as usize)?;
        let mut after = None;
        for (position, action) in &self.steps.get(step as usize)?.1 {
            let old = *before.get(*position)?;
            let changes = self.items.get_mut(*position)?.changes();
            let new = match *action {
                Action::Apply(Effect::Sees(shown)) => (shown == old).then_some(old),
                Action::Apply(Effect::Writes(value)) => Some(value),
                Action::Apply(Effect::Changes(change)) => changes.apply(change, old),
                Action::Expire { by_us } => (changes.expires_us(old)? <= by_us).then_some(ABSENT),
            }?;
            if new != old {
                *after.get_or_insert_with(|| before.clone()).get_mut(*position)? = new;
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

impl Product<'_, '_> {
    /// The features that `of_item` finds for each item. Those of different items get different attributes.
    fn of_items<T>(
        &mut self,
        inputs: Vec<(usize, T)>,
        of_item: impl Fn(&mut dyn Features, T) -> Vec<Feature>,
    ) -> Vec<Feature> {
        let (item_count, mut features) = (self.items.len(), Vec::new());
        for (position, input) in inputs {
            let Some(item) = self.items.get_mut(position) else {
                continue;
            };
            features.extend(of_item(item, input).into_iter().filter_map(|it| {
                let attribute = (it.attribute as usize).checked_mul(item_count)? + position;
                let attribute = u32::try_from(attribute).ok()?;
                Some(Feature { attribute, ..it })
            }));
        }
        features
    }

    /// The position and the value of each item in a state.
    fn values(&self, state: ValueId) -> impl Iterator<Item = (usize, ValueId)> {
        let values = self.states.get_index(state as usize);
        values.into_iter().flatten().copied().enumerate()
    }

    /// The position of each item that a step concerns, and the effect on it. An expiry requires and provides nothing.
    fn effects(&self, step: Effect) -> Vec<(usize, Effect)> {
        let Effect::Changes(step) = step else {
            return Vec::new();
        };
        let actions = self.steps.get(step as usize).into_iter().flat_map(|it| &it.1);
        let effects = actions.filter_map(|(position, action)| match action {
            Action::Apply(effect) => Some((*position, *effect)),
            Action::Expire { .. } => None,
        });
        effects.collect()
    }
}

impl Features for Product<'_, '_> {
    fn changes(&mut self) -> &mut dyn Changes {
        self
    }

    fn of_value(&mut self, state: ValueId) -> Rc<[Feature]> {
        let values = self.values(state).collect();
        let mut features = self.of_items(values, |item, value| item.of_value(value).to_vec());
        features.sort_unstable();
        features.into()
    }

    /// A step changes few of the items, so only those are compared.
    fn removed(&mut self, before: ValueId, after: ValueId) -> Vec<Feature> {
        let pairs = self.values(before).zip(self.values(after));
        let changed = pairs.filter(|(old, new)| old != new);
        let changed = changed.map(|((position, old), (_, new))| (position, (old, new)));
        self.of_items(changed.collect(), |item, (old, new)| item.removed(old, new))
    }

    fn required_by(&mut self, step: Effect) -> Vec<Feature> {
        self.of_items(self.effects(step), |item, effect| item.required_by(effect))
    }

    fn provided_by(&mut self, step: Effect) -> Vec<Feature> {
        self.of_items(self.effects(step), |item, effect| item.provided_by(effect))
    }
}

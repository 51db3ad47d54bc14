//! Whether what some wrong items have in common may be an accident.
//!
//! Every key has a dozen facts, so any one or two keys have something in common that few others have. A pattern counts
//! only if keys that are drawn at random rarely fall into so small a group.

use std::collections::{BTreeMap, BTreeSet};

use crate::rng::SeededRng;

const DRAW_COUNT: usize = 400;
/// A pattern is an accident if more of the draws have one like it: one in twenty.
const HITS_MAX: usize = DRAW_COUNT / 20;

/// Some wrong keys lie in a group that so many conditions select.
pub(super) struct Pattern {
    pub wrong_count: usize,
    pub group_count: usize,
    pub condition_count: usize,
}

/// A set of keys, with a bit for each.
type Keys = Vec<u64>;

impl Pattern {
    /// `keys` has the facts of each key that could have been wrong.
    pub fn may_be_chance<Fact: Ord>(&self, keys: &[&[Fact]]) -> bool {
        // Without a condition, the sentence claims no more than a count.
        if self.condition_count == 0 {
            return false;
        }
        let no_keys = vec![0; keys.len().div_ceil(64)];
        let mut by_fact = BTreeMap::<_, Keys>::new();
        for (position, facts) in keys.iter().enumerate() {
            for fact in *facts {
                insert(by_fact.entry(fact).or_insert(no_keys.clone()), position);
            }
        }
        let groups = BTreeSet::from_iter(by_fact.into_values());
        let mut rng = SeededRng::new(0, 0);
        let hits = (0..DRAW_COUNT).filter(|_| {
            let (mut drawn, mut left) = (no_keys.clone(), Vec::from_iter(0..keys.len()));
            for _ in 0..self.wrong_count.min(keys.len()) {
                let position = rng.below(left.len() as u64) as usize;
                insert(&mut drawn, left.swap_remove(position));
            }
            let around = Vec::from_iter(groups.iter().filter(|it| includes(it, &drawn)));
            self.is_reached(&vec![u64::MAX; drawn.len()], &around, self.condition_count)
        });
        self.wrong_count < 2 || hits.count() > HITS_MAX
    }

    /// Whether at most `steps_left` of these groups cut `keys` down to the size of the pattern's group.
    fn is_reached(&self, keys: &Keys, mut groups: &[&Keys], steps_left: usize) -> bool {
        while let (Some((group, later)), 1..) = (groups.split_first(), steps_left) {
            let fewer = common(keys, group);
            let count: u32 = fewer.iter().map(|it| it.count_ones()).sum();
            if count as usize <= self.group_count || self.is_reached(&fewer, later, steps_left - 1) {
                return true;
            }
            groups = later;
        }
        false
    }
}

fn insert(keys: &mut Keys, position: usize) {
    if let Some(bits) = keys.get_mut(position / 64) {
        *bits |= 1 << (position % 64);
    }
}

fn includes(group: &Keys, keys: &Keys) -> bool {
    group.iter().zip(keys).all(|(a, b)| a & b == *b)
}

fn common(one: &Keys, other: &Keys) -> Keys {
    one.iter().zip(other).map(|(a, b)| a & b).collect()
}

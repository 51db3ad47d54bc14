//! The versions that a backup or export may hold of items written within its time tolerance, the *band* (CONSISTENCY-005).

use std::collections::BTreeMap;
use std::sync::Arc;

use lookback_checker::register::{Effect, NoChanges, OPEN, Op, Order, Solver, ValueId};
use lookback_protocol::value::Item;
use lookback_traffic::dataset::{Contents, Dataset, Key};

/// For each key that was written inside the band: its item before the band, then after each write.
#[derive(Default)]
pub struct Band(BTreeMap<Key, Vec<Option<Arc<Item>>>>);

impl Band {
    pub fn between(oldest: &Dataset, newest: &Dataset) -> Self {
        let (before, mut band) = (oldest.contents(), Self::default());
        for (key, item) in newest.effects_since(oldest.round_count()) {
            band.0
                .entry(key)
                .or_insert_with_key(|key| vec![before.get(key).cloned().map(Arc::new)])
                .push(item);
        }
        band
    }

    /// Makes `found` the expected item, if the backup or export may legally hold it.
    pub fn admit(&mut self, expected: &mut Contents, key: &Key, found: Option<&Item>) {
        if self
            .0
            .remove(key)
            .is_some_and(|versions| is_legal(&versions, found))
        {
            expected.apply((key.clone(), found.cloned().map(Arc::new)));
        }
    }

    /// Stops expecting each item that was not found, if it may legally be absent.
    pub fn admit_absences(&mut self, expected: &mut Contents) {
        while let Some(key) = self.0.keys().next().cloned() {
            self.admit(expected, &key, None);
        }
    }
}

/// Asks the checker whether a read that overlaps all the writes can return `found`.
fn is_legal(versions: &[Option<Arc<Item>>], found: Option<&Item>) -> bool {
    let id = |item: Option<&Item>| {
        versions
            .iter()
            .take_while(|it| it.as_deref() != item)
            .count() as ValueId
    };
    let op = |lo_us, hi_us, effect| Op {
        lo_us,
        hi_us,
        effect,
        must: true,
    };
    let writes = (0..)
        .zip(versions)
        .skip(1)
        .map(|(at_us, item)| op(at_us, at_us, Effect::Writes(id(item.as_deref()))));
    let ops: Vec<Op> = [op(0, OPEN - 1, Effect::Sees(id(found)))]
        .into_iter()
        .chain(writes)
        .collect();
    // The writes do not overlap, so the search is linear and needs no bound.
    Solver::new(u64::MAX).order(0, &ops, &mut NoChanges, false) == Order::Possible
}

#[cfg(test)]
mod tests {
    use lookback_protocol::value::AttributeValue;

    use super::*;

    #[test]
    fn only_a_version_that_the_item_had_is_legal() {
        let [a, b, c] = ["a", "b", "c"].map(|name| {
            Some(Arc::new(Item::from_iter([(
                name.to_owned(),
                AttributeValue::Null,
            )])))
        });
        let versions = [a.clone(), b.clone(), a.clone()];
        assert!(is_legal(&versions, a.as_deref()) && is_legal(&versions, b.as_deref()));
        assert!(!is_legal(&versions, c.as_deref()) && !is_legal(&versions, None));
        assert!(is_legal(&[a, None, b], None));
    }
}

//! Which versions of recently written items a backup or export may hold.
//!
//! A backup or export may read its items within a band around the time that it reports or was asked for
//! (CONSISTENCY-005). Each item may independently have any version that it had within the window.

use std::collections::BTreeMap;
use std::sync::Arc;

use lookback_checker::register::{Effect, NoChanges, OPEN, Op, Order, Solver, ValueId};
use lookback_protocol::value::Item;
use lookback_traffic::dataset::{Contents, Dataset, Key};

/// For each key that was written inside the tolerance window: its item before the window, then after each write. `None` is an
/// absent item.
#[derive(Default)]
pub struct AllowedVersions(BTreeMap<Key, Vec<Option<Arc<Item>>>>);

impl AllowedVersions {
    /// The versions that the items have had from the state `oldest` to the state `newest` of one dataset.
    pub fn between(oldest: &Dataset, newest: &Dataset) -> Self {
        let (before, mut allowed_versions) = (oldest.contents(), Self::default());
        for (key, item) in newest.effects_since(oldest.round_count()) {
            allowed_versions
                .0
                .entry(key)
                .or_insert_with_key(|key| vec![before.get(key).cloned().map(Arc::new)])
                .push(item);
        }
        allowed_versions
    }

    /// Makes `found` the expected item, if the backup or export may legally hold it.
    pub fn accept_if_legal(&mut self, expected: &mut Contents, key: &Key, found: Option<&Item>) {
        if self
            .0
            .remove(key)
            .is_some_and(|versions| is_legal(&versions, found))
        {
            expected.apply((key.clone(), found.cloned().map(Arc::new)));
        }
    }

    /// Stops expecting each item that was not found, if it may legally be absent.
    pub fn accept_legal_absences(&mut self, expected: &mut Contents) {
        while let Some(key) = self.0.keys().next().cloned() {
            self.accept_if_legal(expected, &key, None);
        }
    }
}

/// Asks the linearizability checker whether a read that overlaps all the writes can return `found`.
fn is_legal(versions: &[Option<Arc<Item>>], found: Option<&Item>) -> bool {
    let version_id = |item: Option<&Item>| {
        versions
            .iter()
            .take_while(|it| it.as_deref() != item)
            .count() as ValueId
    };
    // An operation that took effect (`must`) at some time from `lo_us` to `hi_us`.
    let op = |lo_us, hi_us, effect| Op {
        lo_us,
        hi_us,
        effect,
        must: true,
    };
    let writes = (0..)
        .zip(versions)
        .skip(1)
        .map(|(at_us, item)| op(at_us, at_us, Effect::Writes(version_id(item.as_deref()))));
    // `Sees` is the read. `OPEN` stands for an unbounded time, so the read spans every write.
    let ops: Vec<Op> = [op(0, OPEN - 1, Effect::Sees(version_id(found)))]
        .into_iter()
        .chain(writes)
        .collect();
    // The writes do not overlap, so the search is linear and needs no bound.
    // The initial value is version 0, and the item cannot expire (`false`).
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

//! Which versions of recently written items a backup or export may hold.
//!
//! A backup or export may read its items at any instant of a *tolerance window* around the time that it reports or was
//! asked for (CONSISTENCY-005). So if an item is overwritten within that window, both the old and the new version are
//! right. Each item may independently have any version that it had within the window.

use std::collections::BTreeMap;
use std::sync::Arc;

use lookback_protocol::value::Item;
use lookback_traffic::dataset::{Contents, Dataset, Key};

/// For each key that was written inside the tolerance window: its item before the window, then after each write. `None`
/// is an absent item.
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
        if self.0.remove(key).is_some_and(|versions| is_legal(&versions, found)) {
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

/// The writes do not overlap, so a read that spans them all can return any version, and nothing else.
fn is_legal(versions: &[Option<Arc<Item>>], found: Option<&Item>) -> bool {
    versions.iter().any(|it| it.as_deref() == found)
}

#[cfg(test)]
mod tests {
    use lookback_protocol::value::AttributeValue;

    use super::*;

    #[test]
    fn only_a_version_that_the_item_had_is_legal() {
        let [a, b, c] =
            ["a", "b", "c"].map(|name| Some(Arc::new(Item::from_iter([(name.to_owned(), AttributeValue::Null)]))));
        let versions = [a.clone(), b.clone(), a.clone()];
        assert!(is_legal(&versions, a.as_deref()) && is_legal(&versions, b.as_deref()));
        assert!(!is_legal(&versions, c.as_deref()) && !is_legal(&versions, None));
        assert!(is_legal(&[a, None, b], None));
    }
}

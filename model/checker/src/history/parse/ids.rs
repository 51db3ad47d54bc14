//! A set of ids, stored as runs so that consecutive ids take constant space.

use std::collections::BTreeMap;

#[derive(Debug, Default)]
pub(super) struct IdSet {
    /// Maps the first id of each run to its last. Runs are never adjacent.
    runs: BTreeMap<u64, u64>,
}

impl IdSet {
    pub fn contains(&self, id: u64) -> bool {
        let run = self.runs.range(..=id).next_back();
        run.is_some_and(|(_, last)| *last >= id)
    }

    /// Adds an id; returns false if it was already present.
    pub fn insert(&mut self, id: u64) -> bool {
        let first = match self.runs.range_mut(..=id).next_back() {
            Some((_, last)) if *last >= id => return false,
            Some((first, last)) if *last + 1 == id => {
                *last = id;
                *first
            }
            _ => {
                self.runs.insert(id, id);
                id
            }
        };
        let next_run_last = id.checked_add(1).and_then(|next| self.runs.remove(&next));
        if let Some(last) = next_run_last {
            self.runs.insert(first, last);
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeSet;

    proptest! {
        #[test]
        fn behaves_like_a_set(ids in prop::collection::vec(prop_oneof![0_u64..24, u64::MAX - 3..=u64::MAX], 0..60)) {
            let (mut id_set, mut reference) = (IdSet::default(), BTreeSet::new());
            for id in ids {
                prop_assert_eq!(id_set.contains(id), reference.contains(&id));
                prop_assert_eq!(id_set.insert(id), reference.insert(id));
            }
            let run_starts = reference.iter().filter(|id| !id.checked_sub(1).is_some_and(|id| reference.contains(&id)));
            prop_assert_eq!(id_set.runs.len(), run_starts.count());
        }
    }
}

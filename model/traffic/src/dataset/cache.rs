//! Avoids replaying all rounds of a dataset for each comparison.

use std::collections::VecDeque;

use super::{Activity, Contents, Dataset, Write};

/// The maximum number of cached versions.
const VERSIONS_MAX: usize = 16;
/// The maximum total number of keys in the cache.
const KEYS_MAX: usize = 25_000;

/// The contents of recently used datasets. Its results equal those of the methods of [`Dataset`].
#[derive(Debug, Default)]
pub struct ContentsCache {
    /// Each dataset after some number of rounds, with its items. The oldest entry is evicted first.
    versions: VecDeque<(Dataset, Contents)>,
}

impl ContentsCache {
    /// Like [`Dataset::contents`], but replays only the rounds after the latest cached version of the dataset.
    pub fn contents(&mut self, dataset: &Dataset) -> Contents {
        let earlier = self.versions.iter().filter(|(version, _)| dataset.is_continuation_of(version));
        let (first_round, mut contents) = earlier
            .max_by_key(|(version, _)| version.round_count())
            .map(|(version, contents)| (version.round_count(), contents.clone()))
            .unwrap_or_default();
        if first_round < dataset.round_count() {
            contents.replay(dataset, first_round, |_, _| {});
            self.insert(dataset, &contents);
        }
        contents
    }

    /// Like [`Dataset::next_writes`], but takes the current items from the cache.
    pub fn next_writes(&mut self, dataset: &Dataset, activity: Activity) -> Vec<Write> {
        dataset.writes_after(|| self.contents(dataset), activity)
    }

    fn insert(&mut self, dataset: &Dataset, contents: &Contents) {
        if contents.key_count() > KEYS_MAX {
            return;
        }
        self.versions.push_back((dataset.clone(), contents.clone()));
        while self.versions.len() > VERSIONS_MAX
            || self.versions.iter().map(|(_, it)| it.key_count()).sum::<usize>() > KEYS_MAX
        {
            self.versions.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dataset::Kind;
    use crate::rng::SeededRng;

    #[test]
    fn cached_contents_equal_recomputed_contents_for_similar_datasets() {
        let small = Dataset::new(Kind::Mixed, 1).with_count(6);
        let mut datasets = vec![
            small.with_next_seed(),
            small.clone().with_random_schema(3),
            small.clone().with_count(7),
            small,
            Dataset::new(Kind::Numbers, 1),
        ];
        let (mut cache, mut rng) = (ContentsCache::default(), SeededRng::new(7, 0));
        for _ in 0..60 {
            let parent = &datasets[rng.below(datasets.len() as u64) as usize];
            // One more round of writes, in which a random one of the first three item changes has an unexpected result.
            let child = parent.after(Activity::Write, [rng.below(3) as usize].into());
            for dataset in [parent, &child] {
                assert!(cache.contents(dataset).written_since(1).eq(dataset.contents().written_since(1)));
                assert!(cache.contents(dataset).items().eq(dataset.contents().items()));
            }
            datasets.push(child);
        }
    }
}

//! The history of deleted items. A table used as a queue has far more of these than live items.
//!
//! An item's lifetime is the number of commits from its creation to its deletion. Items are grouped by lifetime into
//! levels, and each level is ordered by time of deletion. An item that existed at a snapshot was deleted less than one
//! lifetime later, so finding those items takes only a short scan of each level.

use std::collections::BTreeMap;
use std::sync::Arc;

use lookback_protocol::key::Key;
use lookback_protocol::value::Item;

use super::Retention;
use super::chain::{GcOutcome, Position, VersionChain};
use super::gc_queue::GcQueue;
use super::snapshot::Snapshot;

/// The versions of an item from its creation to its deletion.
#[derive(Debug)]
struct DeletedItem {
    key: Key,
    chain: VersionChain,
}

/// Deleted items with similar lifetimes.
#[derive(Debug, Default)]
struct Level {
    deleted_items: GcQueue<DeletedItem>,
    /// How many versions garbage collection has kept of the item that it is examining: the index of the next version.
    kept_versions: usize,
}

/// The deleted items that have not been collected yet.
#[derive(Debug, Default)]
pub(super) struct DeletedItems {
    /// Level n contains lifetimes below 4^(n+1) commits.
    levels: BTreeMap<u32, Level>,
    /// A lower bound on the deletion time of the items that garbage collection has yet to examine. `None` if unknown.
    earliest_unexamined_us: Option<i64>,
}

/// The level for a lifetime of this many commits.
fn level_for_lifetime(commits: u64) -> u32 {
    commits.max(1).ilog2() / 2
}

/// The exclusive upper bound of a level's lifetimes.
fn lifetime_limit(level: u32) -> u64 {
    4_u64.checked_pow(level + 1).unwrap_or(u64::MAX)
}

impl DeletedItems {
    /// Adds an item that was deleted by the commit at `deleted_at`.
    pub fn insert(&mut self, key: Key, chain: VersionChain, deleted_at: Position) {
        let commits = deleted_at.sequence.saturating_sub(chain.first_at().sequence);
        let level = self.levels.entry(level_for_lifetime(commits)).or_default();
        level.deleted_items.insert(deleted_at, DeletedItem { key, chain });
        self.earliest_unexamined_us =
            self.earliest_unexamined_us.map(|earliest_unexamined_us| earliest_unexamined_us.min(deleted_at.instant_us));
    }

    /// The deleted items that existed at a snapshot, in key order. A key's cutoff is the first position in the order of
    /// commits that the snapshot excludes.
    pub fn at(&self, snapshot: &Snapshot) -> Vec<(&Key, &Arc<Item>)> {
        let (earliest, latest) = snapshot.cutoff_range();
        let mut found: Vec<_> = self
            .alive_between(earliest, latest)
            .filter_map(|(key, deleted_at, chain)| {
                let cutoff = snapshot.cutoff(key);
                Some((key, chain.last_before(cutoff).filter(|_| deleted_at >= cutoff)?))
            })
            .collect();
        found.sort_unstable_by_key(|(key, _)| *key);
        found
    }

    /// A superset of the items that existed between two positions in the order of commits, each with the position of
    /// its deletion.
    pub fn alive_between(
        &self,
        earliest: Position,
        latest: Position,
    ) -> impl Iterator<Item = (&Key, Position, &VersionChain)> {
        self.levels.iter().flat_map(move |(number, level)| {
            // An item that existed at `latest` was created before the first later deletion. It was therefore deleted
            // within the level's maximum lifetime after that deletion.
            let next_deletion = level.deleted_items.iter_from(latest).next();
            let sequence_limit = next_deletion
                .map_or(u64::MAX, |(deleted_at, _)| deleted_at.sequence.saturating_add(lifetime_limit(*number)));
            let deleted_items = level.deleted_items.iter_from(earliest);
            deleted_items
                .take_while(move |(deleted_at, _)| deleted_at.sequence < sequence_limit)
                .map(|(deleted_at, deleted_item)| (&deleted_item.key, *deleted_at, &deleted_item.chain))
        })
    }

    /// Examines one version of an item deleted at or before `horizon_us`, the garbage collection horizon. Returns
    /// `false` if there is none.
    pub fn collect_one(&mut self, retention: &Retention, horizon_us: i64) -> bool {
        if self.earliest_unexamined_us.is_some_and(|earliest_unexamined_us| earliest_unexamined_us > horizon_us) {
            return false;
        }
        for level in self.levels.values_mut() {
            if level.collect_one(retention, horizon_us) {
                return true;
            }
        }
        self.levels.retain(|_, level| !level.deleted_items.is_empty());
        let earliest_unexamined_us = self.levels.values().map(|level| level.deleted_items.earliest_unexamined_us());
        self.earliest_unexamined_us = Some(earliest_unexamined_us.min().unwrap_or(i64::MAX));
        false
    }

    /// Makes garbage collection examine the items deleted since this instant again, because a backup, export or restore
    /// no longer protects them.
    pub fn rescan_from(&mut self, since_us: i64) {
        self.earliest_unexamined_us = None;
        for level in self.levels.values_mut() {
            level.kept_versions = 0;
            level.deleted_items.rescan_from(since_us);
        }
    }

    /// Frees one version; `false` when nothing is left.
    pub fn free_one(&mut self) -> bool {
        let Some(mut level) = self.levels.first_entry() else {
            return false;
        };
        match level.get_mut().deleted_items.first() {
            Some(mut deleted_item) => {
                deleted_item.get_mut().chain.drop_oldest();
                if deleted_item.get().chain.len() == 0 {
                    deleted_item.remove();
                }
            }
            None => {
                level.remove();
            }
        }
        true
    }

    /// The number of stored versions, for garbage collection tests.
    #[cfg(test)]
    pub fn version_count(&self) -> usize {
        let deleted_items = self.levels.values().flat_map(|level| level.deleted_items.values());
        deleted_items.map(|deleted_item| deleted_item.chain.len()).sum()
    }
}

impl Level {
    fn collect_one(&mut self, retention: &Retention, horizon_us: i64) -> bool {
        let Some((deleted_at, deleted_item)) = self.deleted_items.due(horizon_us) else {
            return false;
        };
        let outcome = deleted_item.chain.collect_version(self.kept_versions, Some(deleted_at), retention, horizon_us);
        self.kept_versions += usize::from(outcome == GcOutcome::Kept);
        if deleted_item.chain.len() == 0 {
            self.deleted_items.remove(deleted_at);
            self.kept_versions = 0;
        } else if self.kept_versions >= deleted_item.chain.len() {
            self.deleted_items.keep(deleted_at);
            self.kept_versions = 0;
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lifetime_bounds_grow_fourfold_per_level() {
        for commits in [1, 2, 3, 4, 5, 15, 16, 17, 1 << 40, u64::MAX] {
            let level = level_for_lifetime(commits);
            assert!(commits < lifetime_limit(level) || commits == u64::MAX);
            assert!(level == 0 || commits >= lifetime_limit(level - 1));
        }
    }
}

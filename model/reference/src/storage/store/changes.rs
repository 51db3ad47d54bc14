//! The net change of each key between two snapshots (EXPORT-INCR-011).

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeBounds as _;
use std::sync::Arc;

use lookback_protocol::key::Key;
use lookback_protocol::value::Item;

use super::Store;
use super::chain::{Position, VersionChain};
use super::snapshot::Snapshot;

/// A period with at most one write for this many items is read from the write log, in one page. After more writes, a
/// walk over all keys costs little more, and can be cut into pages.
const ITEMS_PER_LOGGED_WRITE_MIN: usize = 16;
/// A walk over this many keys is always short enough.
const WALKED_KEYS_MAX: usize = 1_000;

/// The net change of one key.
#[derive(Debug)]
pub(crate) struct KeyChange<'a> {
    /// The last write or deletion between the snapshots, in microseconds since the Unix epoch.
    pub last_write_us: i64,
    /// The item at the first snapshot.
    pub before: Option<&'a Arc<Item>>,
    /// The item at the second snapshot.
    pub after: Option<&'a Arc<Item>>,
}

/// Combines the version chains of a key, which has several if it was deleted and created again.
#[derive(Default)]
struct ChangeBuilder<'a> {
    /// The last write or deletion between the snapshots.
    last_write: Option<Position>,
    before: Option<&'a Arc<Item>>,
    after: Option<&'a Arc<Item>>,
}

impl<'a> ChangeBuilder<'a> {
    /// Adds one chain, which ends at `deleted_at` if the item was deleted. `from` and `to` are the positions of the two
    /// snapshots in the order of commits.
    fn add_chain(&mut self, chain: &'a VersionChain, deleted_at: Option<Position>, from: Position, to: Position) {
        let was_deleted_before = |cutoff| deleted_at.is_some_and(|deleted_at| deleted_at < cutoff);
        if !was_deleted_before(from) {
            self.before = self.before.or(chain.last_before(from));
        }
        if !was_deleted_before(to) {
            self.after = self.after.or(chain.last_before(to));
        }
        let last_version = chain.index_before(to).and_then(|index| chain.get(index));
        let deleted = deleted_at.filter(|deleted_at| *deleted_at < to);
        let last = deleted.or(last_version.map(|version| version.at));
        self.last_write = self.last_write.max(last.filter(|last| *last >= from));
    }

    /// Returns `None` if the key was not written, or exists at neither snapshot (EXPORT-INCR-015).
    fn finish(self) -> Option<KeyChange<'a>> {
        (self.before.is_some() || self.after.is_some()).then_some(())?;
        Some(KeyChange { last_write_us: self.last_write?.instant_us, before: self.before, after: self.after })
    }
}

impl Store {
    /// Reads one page of the changes between two snapshots, paged like [`Store::page_at`]. Neither snapshot may be
    /// [`Snapshot::Fuzzy`].
    pub fn changes_page<'a>(
        &'a self,
        (from, to): (&Snapshot, &Snapshot),
        after: Option<&'a Key>,
        keys_max: usize,
    ) -> (Vec<(&'a Key, KeyChange<'a>)>, Option<&'a Key>) {
        let (from, to) = (from.cutoff_range().0, to.cutoff_range().0);
        if after.is_none()
            && let Some(written) = self.few_written_keys(from, to)
        {
            let live = written.iter();
            let live = live.filter_map(|key| self.live_items.get_key_value(*key));
            let is_written = |key: &Key| written.contains(key);
            return (self.changes(from, to, live, is_written), None);
        }
        let deleted_count = self.deleted.alive_between(from, to).count();
        let (keys, last_key) = self.next_page_key_range(after, keys_max, deleted_count);
        let live = self.live_items.range::<Key, _>(keys);
        let changes = self.changes(from, to, live, |key| keys.contains(key));
        (changes, last_key)
    }

    /// The keys that may have been written between two positions, if they are known and few.
    fn few_written_keys(&self, from: Position, to: Position) -> Option<BTreeSet<&Key>> {
        let keys = self.write_log.keys_between(from.instant_us, to.instant_us)?;
        let walked_max = WALKED_KEYS_MAX.max(keys.len() * ITEMS_PER_LOGGED_WRITE_MIN);
        (self.live_items.len() > walked_max).then(|| keys.collect())
    }

    /// The changes of the keys that `is_selected`, in key order. `live` has those of them that exist now.
    fn changes<'a>(
        &'a self,
        from: Position,
        to: Position,
        live: impl Iterator<Item = (&'a Key, &'a VersionChain)>,
        is_selected: impl Fn(&Key) -> bool,
    ) -> Vec<(&'a Key, KeyChange<'a>)> {
        let mut deleted: BTreeMap<&Key, ChangeBuilder<'_>> = BTreeMap::new();
        let deleted_items = self.deleted.alive_between(from, to);
        for (key, deleted_at, chain) in deleted_items.filter(|(key, ..)| is_selected(key)) {
            deleted.entry(key).or_default().add_chain(chain, Some(deleted_at), from, to);
        }
        let mut changes = Vec::new();
        let mut deleted = deleted.into_iter().peekable();
        for (key, chain) in live {
            while let Some((deleted_key, builder)) = deleted.next_if(|(deleted_key, _)| *deleted_key < key) {
                changes.extend(builder.finish().map(|change| (deleted_key, change)));
            }
            let same_key = deleted.next_if(|(deleted_key, _)| *deleted_key == key);
            let mut builder = same_key.map(|(_, builder)| builder).unwrap_or_default();
            builder.add_chain(chain, None, from, to);
            changes.extend(builder.finish().map(|change| (key, change)));
        }
        changes.extend(deleted.filter_map(|(deleted_key, builder)| Some((deleted_key, builder.finish()?))));
        changes
    }
}

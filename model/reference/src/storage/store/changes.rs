//! The net change of each key between two snapshots, or *cuts* (EXPORT-INCR-011).

use std::collections::BTreeMap;
use std::ops::RangeBounds as _;
use std::sync::Arc;

use lookback_protocol::key::Key;
use lookback_protocol::value::Item;

use super::Store;
use super::chain::{Position, VersionChain};
use super::cut::Cut;

/// The net change of one key.
#[derive(Debug)]
pub(crate) struct KeyChange<'a> {
    /// The last write or deletion between the cuts, in microseconds since the Unix epoch.
    pub last_us: i64,
    /// The item at the first cut.
    pub before: Option<&'a Arc<Item>>,
    /// The item at the second cut.
    pub after: Option<&'a Arc<Item>>,
}

/// Combines the version chains of a key, which has several if it was deleted and created again.
#[derive(Default)]
struct ChangeBuilder<'a> {
    last: Option<Position>,
    before: Option<&'a Arc<Item>>,
    after: Option<&'a Arc<Item>>,
}

impl<'a> ChangeBuilder<'a> {
    /// Adds one chain. `end` is its deletion, if any.
    fn add_chain(
        &mut self,
        chain: &'a VersionChain,
        end: Option<Position>,
        from: Position,
        to: Position,
    ) {
        let ended_before = |edge| end.is_some_and(|end| end < edge);
        if !ended_before(from) {
            self.before = self.before.or(chain.last_before(from));
        }
        if !ended_before(to) {
            self.after = self.after.or(chain.last_before(to));
        }
        let written = chain.index_before(to).and_then(|index| chain.get(index));
        let deleted = end.filter(|end| *end < to);
        let last = deleted.or(written.map(|version| version.at));
        self.last = self.last.max(last.filter(|last| *last >= from));
    }

    /// Returns `None` if the key was not written, or exists at neither cut (EXPORT-INCR-015).
    fn finish(self) -> Option<KeyChange<'a>> {
        (self.before.is_some() || self.after.is_some()).then_some(())?;
        Some(KeyChange {
            last_us: self.last?.instant_us,
            before: self.before,
            after: self.after,
        })
    }
}

impl Store {
    /// Reads one page of the changes between two cuts, paged like [`Store::page_at`]. Neither cut may be
    /// [`Cut::Spread`].
    pub fn changes_page<'a>(
        &'a self,
        (from, to): (&Cut, &Cut),
        after: Option<&'a Key>,
        keys_max: usize,
    ) -> (Vec<(&'a Key, KeyChange<'a>)>, Option<&'a Key>) {
        let (from, to) = (from.edges().0, to.edges().0);
        let gone = self.deleted.alive_between(from, to).count();
        let (keys, last) = self.next_keys(after, keys_max, gone);
        let mut deleted: BTreeMap<&Key, ChangeBuilder<'_>> = BTreeMap::new();
        let deleted_items = self.deleted.alive_between(from, to);
        for (key, end, chain) in deleted_items.filter(|(key, ..)| keys.contains(*key)) {
            deleted
                .entry(key)
                .or_default()
                .add_chain(chain, Some(end), from, to);
        }
        let mut written = Vec::new();
        let mut deleted = deleted.into_iter().peekable();
        for (key, chain) in self.present.range::<Key, _>(keys) {
            while let Some((gone, builder)) = deleted.next_if(|(gone, _)| *gone < key) {
                written.extend(builder.finish().map(|written| (gone, written)));
            }
            let same = deleted.next_if(|(gone, _)| *gone == key);
            let mut builder = same.map(|(_, builder)| builder).unwrap_or_default();
            builder.add_chain(chain, None, from, to);
            written.extend(builder.finish().map(|written| (key, written)));
        }
        written.extend(deleted.filter_map(|(gone, builder)| Some((gone, builder.finish()?))));
        (written, last)
    }
}

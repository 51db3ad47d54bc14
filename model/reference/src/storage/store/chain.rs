//! The versions of one key, from the write that created it until its deletion.

use std::collections::VecDeque;
use std::sync::Arc;

use lookback_protocol::value::Item;

use super::Retention;

/// A position in the service-wide order of commits (the commit log): an instant, and a number that orders the commits
/// of one instant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Position {
    /// Microseconds since the Unix epoch.
    pub instant_us: i64,
    /// The service-wide commit number, which strictly increases.
    pub sequence: u64,
}

impl Position {
    /// Before every commit.
    pub const BEGINNING: Self = Self { instant_us: i64::MIN, sequence: 0 };

    /// After every commit of this instant.
    pub fn end_of(instant_us: i64) -> Self {
        Self { instant_us, sequence: u64::MAX }
    }
}

/// The state of one key from a commit until the next one.
#[derive(Debug)]
pub(super) struct Version {
    /// When it was committed.
    pub at: Position,
    pub item: Arc<Item>,
}

/// The versions of one key, oldest first. A chain is empty only just before its owner drops it. A single version is
/// stored inline, because most items of most tables have one.
#[derive(Debug)]
pub(super) enum VersionChain {
    One(Version),
    Many(VecDeque<Version>),
}

/// The result of examining a version for garbage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum GcOutcome {
    /// The version is still needed.
    Kept,
    /// The version was removed, so later versions have moved down by one index.
    Dropped,
    /// There is no such version, or it is the current one.
    Absent,
}

impl VersionChain {
    pub fn new(at: Position, item: Arc<Item>) -> Self {
        Self::One(Version { at, item })
    }

    /// One version, counted from the oldest.
    pub fn get(&self, index: usize) -> Option<&Version> {
        match self {
            Self::One(version) => (index == 0).then_some(version),
            Self::Many(versions) => versions.get(index),
        }
    }

    /// The number of versions.
    pub fn len(&self) -> usize {
        match self {
            Self::One(_) => 1,
            Self::Many(versions) => versions.len(),
        }
    }

    fn last(&self) -> Option<&Version> {
        self.get(self.len().checked_sub(1)?)
    }

    /// The current version of the item.
    pub fn latest(&self) -> Option<&Arc<Item>> {
        self.last().map(|version| &version.item)
    }

    /// The position of the newest version.
    pub fn latest_at(&self) -> Position {
        self.last().map_or(Position::BEGINNING, |version| version.at)
    }

    /// The position of the oldest version.
    pub fn first_at(&self) -> Position {
        self.get(0).map_or(Position::BEGINNING, |version| version.at)
    }

    /// The item of the last version before a position.
    pub fn last_before(&self, cutoff: Position) -> Option<&Arc<Item>> {
        Some(&self.get(self.index_before(cutoff)?)?.item)
    }

    /// Appends a version and returns whether the previous one was kept. A sole previous version that is not needed is
    /// replaced in place.
    pub fn push(&mut self, next: Version, retention: &Retention) -> bool {
        let horizon_us = retention.horizon_us(next.at.instant_us);
        match self {
            Self::One(only) if !retention.needs(horizon_us, only.at, next.at) => {
                *only = next;
                false
            }
            Self::One(_) => {
                let mut versions = VecDeque::with_capacity(2);
                if let Self::One(only) = std::mem::replace(self, Self::Many(VecDeque::new())) {
                    versions.push_back(only);
                }
                versions.push_back(next);
                *self = Self::Many(versions);
                true
            }
            Self::Many(versions) => {
                versions.push_back(next);
                true
            }
        }
    }

    /// When the third-newest version was superseded, if there is one.
    pub fn third_newest_superseded_at(&self) -> Option<Position> {
        let second_newest = self.len().checked_sub(2)?;
        second_newest.checked_sub(1)?;
        self.get(second_newest).map(|version| version.at)
    }

    /// The index of the version that was current just before a position.
    pub fn index_before(&self, position: Position) -> Option<usize> {
        let earlier_count = match self {
            Self::One(version) => usize::from(version.at < position),
            Self::Many(versions) => versions.partition_point(|version| version.at < position),
        };
        earlier_count.checked_sub(1)
    }

    /// When a version was superseded, by the next one or by the key's deletion at `deleted_at`.
    pub fn superseded_at(&self, index: usize, deleted_at: Option<Position>) -> Option<Position> {
        self.get(index)?;
        self.get(index + 1).map(|next| next.at).or(deleted_at)
    }

    /// Removes a version unless `retention` needs it. If the key has no `deleted_at`, its last version is current and
    /// stays. `horizon_us` is the current value of [`Retention::horizon_us`].
    pub fn collect_version(
        &mut self,
        index: usize,
        deleted_at: Option<Position>,
        retention: &Retention,
        horizon_us: i64,
    ) -> GcOutcome {
        let (Some(version), Some(until)) = (self.get(index), self.superseded_at(index, deleted_at)) else {
            return GcOutcome::Absent;
        };
        if retention.needs(horizon_us, version.at, until) {
            return GcOutcome::Kept;
        }
        self.remove(index);
        GcOutcome::Dropped
    }

    /// Drops the oldest version; `false` when there is none.
    pub fn drop_oldest(&mut self) -> bool {
        let had_version = self.len() > 0;
        self.remove(0);
        had_version
    }

    fn remove(&mut self, index: usize) {
        match self {
            Self::One(_) => *self = Self::Many(VecDeque::new()),
            Self::Many(versions) => {
                versions.remove(index);
                if versions.len() == 1
                    && let Some(last) = versions.pop_front()
                {
                    *self = Self::One(last);
                } else if versions.len() * 4 < versions.capacity() {
                    // Shrinking only below a quarter keeps the amortised cost constant.
                    versions.shrink_to(versions.len() * 2);
                }
            }
        }
    }
}

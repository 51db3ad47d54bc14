//! The queue of garbage candidates, ordered by when they were superseded.

use std::collections::BTreeMap;
use std::collections::btree_map::OccupiedEntry;
use std::ops::Bound;

use super::chain::Position;

/// A queue that garbage collection scans in order, examining each entry once it leaves the point-in-time recovery
/// window. An entry that a backup, export or restore has pinned stays in the queue, behind the scan position. Releasing
/// a pin moves the scan position back, so that the entry is examined again.
#[derive(Debug)]
pub(super) struct GcQueue<T> {
    entries: BTreeMap<Position, T>,
    /// Entries up to and including this position have been examined.
    scanned_through: Position,
    /// The furthest that `scanned_through` has ever been.
    scanned_through_max: Position,
    /// A lower bound on the time of every unexamined entry.
    earliest_unexamined_us: i64,
}

impl<T> Default for GcQueue<T> {
    fn default() -> Self {
        Self {
            entries: BTreeMap::new(),
            scanned_through: Position::BEGINNING,
            scanned_through_max: Position::BEGINNING,
            earliest_unexamined_us: i64::MAX,
        }
    }
}

impl<T> GcQueue<T> {
    /// Queues an entry that was superseded at `superseded_at`.
    pub fn insert(&mut self, superseded_at: Position, entry: T) {
        if superseded_at > self.scanned_through {
            self.earliest_unexamined_us = self.earliest_unexamined_us.min(superseded_at.instant_us);
        }
        self.entries.insert(superseded_at, entry);
    }

    /// Whether the scan has ever passed this position. If so, its entry may be gone, even while a rescan is behind it.
    pub fn was_scanned(&self, superseded_at: Position) -> bool {
        superseded_at <= self.scanned_through_max
    }

    /// A lower bound on the time of every unexamined entry.
    pub fn earliest_unexamined_us(&self) -> i64 {
        self.earliest_unexamined_us
    }

    /// The first unexamined entry, if it was superseded at or before `horizon_us`. Anything superseded later is still
    /// needed.
    pub fn due(&mut self, horizon_us: i64) -> Option<(Position, &mut T)> {
        if self.earliest_unexamined_us > horizon_us {
            return None;
        }
        let from = (Bound::Excluded(self.scanned_through), Bound::Unbounded);
        let Some((superseded_at, entry)) = self.entries.range_mut(from).next() else {
            self.earliest_unexamined_us = i64::MAX;
            return None;
        };
        self.earliest_unexamined_us = superseded_at.instant_us;
        (superseded_at.instant_us <= horizon_us).then_some((*superseded_at, entry))
    }

    /// Moves the scan past an entry and keeps it.
    pub fn keep(&mut self, superseded_at: Position) {
        self.scanned_through = self.scanned_through.max(superseded_at);
        self.scanned_through_max = self.scanned_through_max.max(superseded_at);
    }

    /// Moves the scan past an entry and removes it.
    pub fn remove(&mut self, superseded_at: Position) {
        self.keep(superseded_at);
        self.entries.remove(&superseded_at);
    }

    /// Schedules everything superseded at or after this instant to be examined again.
    pub fn rescan_from(&mut self, since_us: i64) {
        let before = Position::end_of(since_us.saturating_sub(1));
        self.scanned_through = self.scanned_through.min(before);
        let from = (Bound::Excluded(self.scanned_through), Bound::Unbounded);
        let first = self.entries.range(from).next();
        self.earliest_unexamined_us = first.map_or(i64::MAX, |(superseded_at, _)| superseded_at.instant_us);
    }

    /// The entries at or after a position, in order.
    pub fn iter_from(&self, position: Position) -> impl Iterator<Item = (&Position, &T)> {
        self.entries.range(position..)
    }

    /// The first entry, whether examined or not.
    pub fn first(&mut self) -> Option<OccupiedEntry<'_, Position, T>> {
        self.entries.first_entry()
    }

    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    #[cfg(test)]
    pub fn values(&self) -> impl Iterator<Item = &T> {
        self.entries.values()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(instant_us: i64) -> Position {
        Position { instant_us, sequence: instant_us.unsigned_abs() }
    }

    fn queue_of(instants_us: &[i64]) -> GcQueue<i64> {
        let mut queue = GcQueue::default();
        for instant_us in instants_us {
            queue.insert(at(*instant_us), *instant_us);
        }
        queue
    }

    /// Returns and keeps all due entries.
    fn scan_due(queue: &mut GcQueue<i64>, horizon_us: i64) -> Vec<i64> {
        let mut due_entries = Vec::new();
        while let Some((superseded_at, entry)) = queue.due(horizon_us) {
            due_entries.push(*entry);
            queue.keep(superseded_at);
        }
        due_entries
    }

    #[test]
    fn entries_are_due_in_order_up_to_the_horizon() {
        let mut queue = queue_of(&[3, 1, 2, 9]);
        assert_eq!(scan_due(&mut queue, 3), [1, 2, 3]);
        assert_eq!(scan_due(&mut queue, 8), Vec::<i64>::new());
        assert_eq!(scan_due(&mut queue, 9), [9]);
    }

    #[test]
    fn kept_entries_are_due_again_after_a_rescan() {
        let mut queue = queue_of(&[1, 2]);
        assert_eq!(scan_due(&mut queue, 5), [1, 2]);
        queue.insert(at(4), 4);
        queue.rescan_from(0);
        assert_eq!(scan_due(&mut queue, 5), [1, 2, 4]);
        queue.rescan_from(2);
        assert_eq!(scan_due(&mut queue, 5), [2, 4]);
    }

    #[test]
    fn removed_entries_are_never_due() {
        let mut queue = queue_of(&[1, 2]);
        queue.remove(at(1));
        assert_eq!(scan_due(&mut queue, 5), [2]);
    }
}

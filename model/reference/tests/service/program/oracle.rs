//! The test oracle: a full snapshot of the table after every write, and the documented rules of the recovery window.
//! It shares no logic with the model's version storage.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::fixture::{DAY_US, Items, SECOND_US};

/// A table state that began between `began_us_min` and `began_us_max`. The two differ only for TTL deletions, whose
/// exact time is unknown because they are observed after they happen.
struct Snapshot {
    began_us_min: i64,
    began_us_max: i64,
    items: Items,
}

/// The recovery window (PITR-CFG-014..018).
#[derive(Clone, Copy)]
pub struct Window {
    enabled_us: i64,
    /// The window never starts before this time.
    start_us_min: i64,
    pub period_us: i64,
}

impl Window {
    pub fn new(now_us: i64, days: Option<u8>) -> Self {
        Self {
            enabled_us: now_us,
            start_us_min: now_us - now_us.rem_euclid(SECOND_US),
            period_us: days.map_or(35, i64::from) * DAY_US,
        }
    }

    /// Moves the start to a time within the second of the enabling, at which the table became ACTIVE.
    pub fn start_at(&mut self, start_us: i64) {
        assert!((self.start_us_min..=self.enabled_us).contains(&start_us));
        self.start_us_min = start_us;
    }

    /// The time whose items a restore to `at_us` has. Of the times before the enabling, only the start of the window
    /// has its own, and only if the request names it.
    pub fn restored_us(&self, at_us: i64, is_named: bool) -> i64 {
        match is_named && at_us == self.start_us_min {
            true => at_us,
            false => at_us.max(self.enabled_us),
        }
    }

    /// Changes the recovery period. A longer period does not bring back history that has left the window.
    pub fn change_period(&mut self, now_us: i64, days: Option<u8>) {
        self.start_us_min = self.start_us_min.max(now_us - self.period_us);
        self.period_us = days.map_or(self.period_us, |days| i64::from(days) * DAY_US);
        self.start_us_min = self.start_us_min.max(now_us - self.period_us);
    }

    /// EarliestRestorableDateTime, in whole milliseconds.
    pub fn earliest_us(&self, now_us: i64) -> i64 {
        let earliest_us = self.start_us_min.max(now_us - self.period_us);
        earliest_us - earliest_us.rem_euclid(1_000)
    }

    /// Whether the window has reached its full length, so that its start moves with the clock.
    pub fn has_full_length(&self, now_us: i64) -> bool {
        now_us - self.period_us > self.start_us_min
    }

    pub fn days(&self) -> i64 {
        self.period_us / DAY_US
    }
}

/// How long after its expiry an item is deleted, in microseconds.
#[derive(Clone, Copy)]
pub enum TtlLag {
    Fixed(i64),
    AtMost(i64),
}

/// The oracle's history of one table, from its creation to its deletion. A reused name starts a new history.
pub struct TableHistory {
    snapshots: Vec<Snapshot>,
    /// The time of each key's last write.
    written_us: BTreeMap<String, i64>,
    pub window: Option<Window>,
    /// When time to live was enabled.
    pub ttl_enabled_us: Option<i64>,
    /// When DeleteTable was called.
    pub deleted_us: Option<i64>,
    /// The items at that time. A DELETING table still accepts writes.
    items_at_deletion: Option<Items>,
}

impl TableHistory {
    /// A new table with these items.
    pub fn new(items: Items) -> Self {
        let written_us = items.keys().map(|key| (key.clone(), i64::MIN)).collect();
        let first = Snapshot { began_us_min: i64::MIN, began_us_max: i64::MIN, items };
        Self {
            snapshots: vec![first],
            written_us,
            window: None,
            ttl_enabled_us: None,
            deleted_us: None,
            items_at_deletion: None,
        }
    }

    /// Records a DeleteTable call.
    pub fn delete(&mut self, now_us: i64) {
        self.deleted_us = Some(now_us);
        self.items_at_deletion = Some(self.items().clone());
    }

    /// The items at the time of DeleteTable.
    pub fn items_at_deletion(&self) -> &Items {
        self.items_at_deletion.as_ref().unwrap()
    }

    /// The current items.
    pub fn items(&self) -> &Items {
        &self.snapshots.last().unwrap().items
    }

    /// The number of snapshots.
    pub fn snapshot_count(&self) -> usize {
        self.snapshots.len()
    }

    /// The times of the writes and TTL deletions, oldest first: one for each snapshot except the initial one.
    pub fn commits_us(&self) -> Vec<i64> {
        self.snapshots.iter().skip(1).map(|snapshot| snapshot.began_us_max).collect()
    }

    /// Applies writes atomically.
    pub fn write(&mut self, now_us: i64, writes: Vec<(String, Option<Value>)>) {
        let mut items = self.items().clone();
        for (key, item) in writes {
            self.written_us.insert(key.clone(), now_us);
            match item {
                Some(item) => items.insert(key, item),
                None => items.remove(&key),
            };
        }
        self.push_snapshot(now_us, now_us, items);
    }

    fn push_snapshot(&mut self, began_us_min: i64, began_us_max: i64, items: Items) {
        self.snapshots.push(Snapshot { began_us_min, began_us_max, items });
    }

    /// When an item expires (TTL-005), or `None` if it never does. An item expires no earlier than its last write
    /// and the enabling of TTL. An expiry time more than five years before the later of those two is ignored.
    fn expiry_us(&self, key: &str, item: &Value) -> Option<i64> {
        let expires_us = item.get("ttl")?.as_i64()? * SECOND_US;
        let from_us = self.ttl_enabled_us?.max(self.written_us[key]);
        (expires_us >= from_us - 5 * 365 * DAY_US).then(|| expires_us.max(from_us))
    }

    /// Deletes each expired item at its expiry plus the lag, up to now. Returns the number of deletions.
    pub fn delete_expired_items(&mut self, now_us: i64, lag_us: i64) -> usize {
        let mut expired = 0;
        loop {
            let due = self
                .items()
                .iter()
                .filter_map(|(key, item)| Some((self.expiry_us(key, item)? + lag_us, key.clone())))
                .min()
                .filter(|(due_us, _)| *due_us <= now_us);
            let Some((due_us, key)) = due else {
                return expired;
            };
            let mut items = self.items().clone();
            items.remove(&key);
            self.push_snapshot(due_us, due_us, items);
            expired += 1;
        }
    }

    /// Records the TTL deletions since `before_us` and returns their number. Asserts that only expired items were
    /// deleted, and that no item outlived its expiry by more than the lag.
    pub fn observe_ttl_deletions(&mut self, before_us: i64, now_us: i64, lag_us: i64, observed: Items) -> usize {
        let mut deleted_count = 0;
        for (key, item) in self.items() {
            let expiry_us = self.expiry_us(key, item);
            match observed.get(key) {
                Some(observed_item) => {
                    assert_eq!(observed_item, item, "{key} changed without a write");
                    let overdue = expiry_us.is_some_and(|expiry_us| now_us > expiry_us + lag_us);
                    assert!(!overdue, "{key} was not deleted in time");
                }
                None => {
                    let expired = expiry_us.is_some_and(|expiry_us| expiry_us <= now_us);
                    assert!(expired, "{key} was deleted before its expiry");
                    deleted_count += 1;
                }
            }
        }
        assert_eq!(observed.len() + deleted_count, self.items().len());
        if deleted_count > 0 {
            self.push_snapshot(before_us, now_us, observed);
        }
        deleted_count
    }

    /// Whether a restore to `at_us` may return these items. `snapshot_count` is the number of snapshots at the time of
    /// the request. At the exact time of a commit, the states before and after it are both valid.
    pub fn allows_restore_to(&self, at_us: i64, snapshot_count: usize, observed: &Items) -> bool {
        let snapshots = &self.snapshots[..snapshot_count];
        snapshots.iter().enumerate().any(|(number, snapshot)| {
            if snapshot.began_us_min > at_us {
                return false;
            }
            let Some(next) = snapshots.get(number + 1) else {
                return observed == &snapshot.items;
            };
            if next.began_us_max < at_us {
                return false;
            }
            // TTL deletions between two snapshots have an unknown order, so any subset of them may have happened.
            let is_during_ttl_deletions = next.began_us_min <= at_us && next.began_us_min < next.began_us_max;
            observed == &snapshot.items
                || is_during_ttl_deletions
                    && next.items.iter().all(|(key, item)| observed.get(key) == Some(item))
                    && observed.iter().all(|(key, item)| snapshot.items.get(key) == Some(item))
        })
    }

    /// Whether each key had its observed state, present or absent, at some time in the interval. That time may differ
    /// from key to key (CONSISTENCY-001, -005).
    pub fn allows_backup_between(&self, from_us: i64, to_us: i64, observed: &Items) -> bool {
        let ends = self.snapshots.iter().skip(1).map(|snapshot| snapshot.began_us_max);
        let candidates: Vec<&Items> = self
            .snapshots
            .iter()
            .zip(ends.chain([i64::MAX]))
            .filter(|(snapshot, end_us)| snapshot.began_us_min <= to_us && from_us <= *end_us)
            .map(|(snapshot, _)| &snapshot.items)
            .collect();
        let keys = candidates.iter().flat_map(|items| items.keys());
        let mut keys = keys.chain(observed.keys());
        keys.all(|key| {
            let mut states = candidates.iter().map(|items| items.get(key));
            states.any(|state| state == observed.get(key))
        })
    }

    /// The last snapshot at or before this time, for failure messages.
    pub fn snapshot_at(&self, at_us: i64) -> &Items {
        let snapshot = self.snapshots.iter().rev().find(|snapshot| snapshot.began_us_max <= at_us);
        &snapshot.unwrap().items
    }
}

//! Unit tests of the version store.
//!
//! Pinning a [`Snapshot`] protects its versions from garbage collection, which `sweep` runs.

use lookback_protocol::key::{KeyAttribute, KeySchema, KeyType};
use lookback_protocol::time::DAY_US;
use lookback_protocol::value::AttributeValue;
use proptest::prelude::*;

use super::*;
use crate::storage::{StoreId, StoreReferences};

mod properties;

/// When the clock of these tests starts.
const ORIGIN: Position = Position { instant_us: 0, sequence: 0 };

fn schema() -> KeySchema {
    KeySchema { hash: KeyAttribute { name: "pk".into(), kind: KeyType::S }, range: None }
}

fn item(pk: &str, value: u32) -> Arc<Item> {
    let attributes = [("pk", pk.to_owned()), ("v", value.to_string())];
    Arc::new(attributes.into_iter().map(|(name, text)| (name.to_owned(), AttributeValue::S(text.into()))).collect())
}

fn key(pk: &str) -> Key {
    schema().key_of_item(&item(pk, 0)).unwrap()
}

/// A store with a clock and a commit counter.
#[derive(Default)]
struct StoreWithClock {
    store: Store,
    now_us: i64,
    sequence: u64,
}

impl StoreWithClock {
    fn put(&mut self, instant_us: i64, pk: &str, value: u32) {
        self.write(instant_us, pk, Some(item(pk, value)));
    }

    fn delete(&mut self, instant_us: i64, pk: &str) {
        self.write(instant_us, pk, None);
    }

    fn write(&mut self, instant_us: i64, pk: &str, item: Option<Arc<Item>>) {
        self.now_us = instant_us;
        self.store.commit(Position { instant_us, sequence: self.sequence }, &key(pk), item);
        self.sequence += 1;
    }

    /// The earliest position of the next commit.
    fn next_position(&self) -> Position {
        Position { instant_us: self.now_us, sequence: self.sequence }
    }

    fn pin_snapshot(&mut self) -> Snapshot {
        let snapshot = Snapshot::Before { first_excluded: self.next_position() };
        self.store.retention_mut().pin(&snapshot);
        snapshot
    }

    /// Collects all garbage that is due at `now_us`. Two sweeps of 1,000 steps are enough for these tests.
    fn sweep_all(&mut self, now_us: i64) {
        for _ in 0..2 {
            self.store.sweep(now_us, 1_000);
        }
    }

    fn items_at(&self, snapshot: &Snapshot) -> Vec<Item> {
        self.store.page_at(snapshot, None, usize::MAX).0.map(|(_, item)| (**item).clone()).collect()
    }
}

#[test]
fn a_snapshot_excludes_later_writes() {
    let mut fixture = StoreWithClock::default();
    fixture.put(1, "a", 1);
    fixture.put(2, "b", 1);
    let snapshot = fixture.pin_snapshot();
    fixture.put(3, "a", 2);
    fixture.delete(4, "b");
    fixture.put(5, "c", 1);
    assert_eq!(fixture.items_at(&snapshot), vec![(*item("a", 1)).clone(), (*item("b", 1)).clone()]);
}

#[test]
fn a_snapshot_separates_commits_of_the_same_instant() {
    let mut fixture = StoreWithClock::default();
    fixture.put(7, "a", 1);
    let snapshot = fixture.pin_snapshot();
    fixture.put(7, "a", 2);
    assert_eq!(fixture.items_at(&snapshot), vec![(*item("a", 1)).clone()]);
    assert_eq!(fixture.store.get(&key("a")), Some(&item("a", 2)));
}

#[test]
fn an_unpinned_version_is_dropped_when_overwritten() {
    let mut fixture = StoreWithClock::default();
    for value in 0..1_000 {
        fixture.put(i64::from(value), "a", value);
    }
    assert_eq!(fixture.store.version_count(), 1);
}

#[test]
fn a_hot_key_with_an_old_snapshot_keeps_two_versions() {
    let mut fixture = StoreWithClock::default();
    fixture.put(0, "a", 0);
    let snapshot = fixture.pin_snapshot();
    for value in 1..1_000 {
        fixture.put(i64::from(value), "a", value);
    }
    assert_eq!(fixture.store.version_count(), 2);
    assert_eq!(fixture.items_at(&snapshot), vec![(*item("a", 0)).clone()]);
}

#[test]
fn writes_free_the_versions_of_a_released_snapshot() {
    let mut fixture = StoreWithClock::default();
    for n in 0..10 {
        fixture.put(0, &format!("k{n}"), 0);
    }
    let snapshot = fixture.pin_snapshot();
    for n in 0..10 {
        fixture.put(1, &format!("k{n}"), 1);
    }
    assert_eq!(fixture.store.version_count(), 20);
    fixture.store.unpin(&snapshot);
    for _ in 0..10 {
        fixture.put(2, "other", 0);
    }
    assert_eq!(fixture.store.version_count(), 11);
}

#[test]
fn frequent_restores_do_not_starve_garbage_collection() {
    let mut fixture = StoreWithClock { store: Store::new(0, 10), ..StoreWithClock::default() };
    let backup = fixture.pin_snapshot();
    for n in 0..100 {
        fixture.put(1, &format!("k{n}"), 0);
    }
    fixture.pin_snapshot();
    for n in 0..100 {
        fixture.put(2, &format!("k{n}"), 1);
    }
    fixture.sweep_all(100);
    for now_us in 100..300 {
        let current = Snapshot::At { instant_us: now_us };
        let restored = if now_us % 2 == 0 { backup } else { current };
        fixture.store.retention_mut().pin(&restored);
        fixture.put(now_us, "k0", 2);
        fixture.store.unpin(&restored);
    }
    let versions = fixture.store.version_count();
    // About 200 versions are needed: one pinned and one current for each of 100 keys.
    assert!(versions < 220, "{versions}");
}

#[test]
fn frequent_backups_do_not_starve_garbage_collection() {
    let mut fixture = StoreWithClock::default();
    for instant_us in 0..2 {
        for n in 0..100 {
            fixture.put(instant_us, &format!("k{n}"), 0);
        }
        if instant_us == 0 {
            fixture.pin_snapshot();
        }
    }
    for now_us in 2..300 {
        let backup = fixture.pin_snapshot();
        fixture.put(now_us, "k0", 1);
        fixture.put(now_us, "k0", 2);
        fixture.store.unpin(&backup);
    }
    let versions = fixture.store.version_count();
    // About 200 versions are needed: one pinned and one current for each of 100 keys.
    assert!(versions < 220, "{versions}");
}

#[test]
fn a_deleted_key_leaves_nothing_behind() {
    let mut fixture = StoreWithClock::default();
    fixture.put(0, "a", 0);
    fixture.delete(1, "a");
    assert_eq!(fixture.store.version_count(), 0);
}

#[test]
fn a_fuzzy_snapshot_keeps_every_version_in_its_read_interval() {
    let mut fixture = StoreWithClock::default();
    let snapshot = Snapshot::Fuzzy { requested_us: 100, tolerance_us: 10, seed: 1 };
    fixture.put(0, "a", 0);
    fixture.store.retention_mut().pin(&snapshot);
    for instant in [95_i64, 100, 105, 120, 130] {
        fixture.put(instant, "a", instant as u32);
    }
    // Kept: 0 (current at 90), 95, 100, 105 and the current 130. Version 120 is outside the read interval.
    assert_eq!(fixture.store.version_count(), 5);
}

proptest! {
    #[test]
    fn every_snapshot_equals_a_full_copy_taken_at_the_same_time(steps in prop::collection::vec((0_u8..6, 0_u8..5, 0_i64..3), 1..80)) {
        let mut fixture = StoreWithClock::default();
        let mut now_us = 0;
        let mut copies: Vec<(Snapshot, Vec<Item>)> = Vec::new();
        for (step, (action, key_number, gap_us)) in steps.into_iter().enumerate() {
            now_us += gap_us;
            let pk = format!("k{key_number}");
            match action {
                0..=2 => fixture.put(now_us, &pk, step as u32),
                3 => fixture.delete(now_us, &pk),
                4 => {
                    let copy = fixture.store.range(&KeyRange::all()).map(|(_, item)| (**item).clone()).collect();
                    let snapshot = fixture.pin_snapshot();
                    copies.push((snapshot, copy));
                }
                _ if !copies.is_empty() => {
                    let (snapshot, _) = copies.remove(step % copies.len());
                    fixture.store.unpin(&snapshot);
                }
                _ => {}
            }
            for (snapshot, copy) in &copies {
                prop_assert_eq!(&fixture.items_at(snapshot), copy);
            }
        }
    }
}

/// An index by the attribute `v`.
fn index(name: &str) -> IndexStore {
    let by_value = KeySchema { hash: KeyAttribute { name: "v".into(), kind: KeyType::S }, range: None };
    IndexStore::new(name.to_owned(), by_value.into(), None)
}

proptest! {
    #[test]
    fn a_backfilled_index_equals_one_that_always_existed(steps in prop::collection::vec((0_u8..5, 0_u8..12), 1..80), add_index_step in 0_usize..60) {
        let mut fixture = StoreWithClock::default();
        fixture.store.add_index(index("always"));
        for (step, (action, key_number)) in steps.into_iter().enumerate() {
            if step == add_index_step {
                fixture.store.add_index(index("late"));
            }
            let pk = format!("k{key_number:02}");
            match action {
                0..=2 => fixture.put(step as i64, &pk, step as u32 % 7),
                3 => fixture.delete(step as i64, &pk),
                _ => drop(fixture.store.backfill_step()),
            }
        }
        fixture.store.catch_up_index("late", fixture.now_us);
        let index_contents = |name: &str| {
            let index = fixture.store.index(name)?;
            let items: Vec<_> = index.range(&KeyRange::all(), None, true).cloned().collect();
            Some((items, index.statistics(i64::MAX / 2)))
        };
        if let Some(backfilled) = index_contents("late") {
            prop_assert_eq!(Some(backfilled), index_contents("always"));
        }
    }
}

#[test]
fn an_idle_store_keeps_only_versions_in_the_recovery_window() {
    use crate::table::PointInTimeRecovery;
    let mut recovery = PointInTimeRecovery::default();
    // A recovery period of one day, without lag.
    recovery.enable(ORIGIN, 0, Some(1), 0);
    let mut fixture = StoreWithClock::default();
    let window = recovery.window().copied();
    fixture.store.retention_mut().set_window(window);
    for day in 0..5 {
        fixture.put(day * DAY_US, "a", day as u32);
    }
    // Kept: the current version, the one at the window's earliest instant, and the one superseded exactly then, which
    // an incremental export may need.
    fixture.sweep_all(4 * DAY_US);
    assert_eq!(fixture.store.version_count(), 3);
    fixture.sweep_all(4 * DAY_US + 1_000);
    assert_eq!(fixture.store.version_count(), 2);
    fixture.sweep_all(9 * DAY_US);
    assert_eq!(fixture.store.version_count(), 1);
}

#[test]
fn a_deleted_table_keeps_only_pinned_versions() {
    let mut fixture = StoreWithClock::default();
    fixture.put(0, "kept", 0);
    let snapshot = fixture.pin_snapshot();
    fixture.put(1, "kept", 1);
    fixture.put(2, "late", 0);
    let end = Position { instant_us: 3, sequence: fixture.sequence };
    fixture.store.mark_table_deleted(end);
    fixture.sweep_all(3);
    assert_eq!(fixture.store.version_count(), 1);
    assert_eq!(fixture.items_at(&snapshot), vec![(*item("kept", 0)).clone()]);
    fixture.store.unpin(&snapshot);
    fixture.sweep_all(4);
    assert_eq!(fixture.store.version_count(), 0);
}

#[test]
fn deleted_items_are_freed_once_outside_the_window() {
    use crate::table::PointInTimeRecovery;
    let mut recovery = PointInTimeRecovery::default();
    // A recovery period of one day, without lag.
    recovery.enable(ORIGIN, 0, Some(1), 0);
    let mut fixture = StoreWithClock::default();
    fixture.store.retention_mut().set_window(recovery.window().copied());
    for n in 0..100 {
        fixture.put(n, &format!("k{n}"), 0);
        fixture.delete(n, &format!("k{n}"));
    }
    assert!(fixture.store.version_count() > 0);
    fixture.sweep_all(3 * DAY_US);
    assert_eq!(fixture.store.version_count(), 0);
}

#[test]
fn the_invariant_check_detects_a_corrupted_store() {
    let violation = |corrupt: fn(&mut StoreWithClock)| {
        let mut fixture = StoreWithClock::default();
        fixture.store.add_index(index("by-value"));
        fixture.put(5, "a", 1);
        let references =
            StoreReferences { tables: 1, pins: vec![crate::storage::Pin::Snapshot(fixture.pin_snapshot())] };
        fixture.store.check_invariants(StoreId(0), &references).unwrap();
        // `Storage::store_mut` does this before it lends a store.
        fixture.store.note_change();
        corrupt(&mut fixture);
        fixture.store.check_invariants(StoreId(0), &references).unwrap_err().to_string()
    };
    assert!(violation(|fixture| fixture.put(4, "a", 2)).contains("out of order"));
    assert!(violation(|fixture| fixture.store.live_totals.bytes += 1).contains("counts"));
    assert!(violation(|fixture| _ = fixture.store.indexes[0].free_one()).contains("index by-value"));
}

/// The key, the time and the values of each change from instant 10 to instant 19, and the number of pages of 100 keys.
fn changes_in_pages(store: &Store) -> (Vec<String>, usize) {
    let [from, to] = [9, 19].map(|instant_us| Snapshot::At { instant_us });
    let (mut changes, mut page_count, mut after) = (Vec::new(), 0, None);
    loop {
        let (page, last) = store.changes_page((&from, &to), after, 100);
        changes.extend(page.iter().map(|it| format!("{it:?}")));
        (page_count, after) = (page_count + 1, last);
        if after.is_none() {
            return (changes, page_count);
        }
    }
}

#[test]
fn the_changes_of_a_large_table_are_found_without_a_walk_while_its_log_has_them() {
    let mut fixture = StoreWithClock { store: Store::new(0, 100), ..StoreWithClock::default() };
    (0..3_000).for_each(|number| fixture.put(1, &number.to_string(), 0));
    fixture.put(9, "1", 1);
    fixture.put(10, "2", 1);
    fixture.delete(11, "3");
    fixture.delete(12, "4");
    fixture.put(13, "4", 1);
    fixture.put(14, "new", 1);
    fixture.put(15, "brief", 1);
    fixture.delete(16, "brief");
    fixture.put(19, "5", 1);
    fixture.delete(20, "5");
    fixture.put(20, "2", 2);
    fixture.put(20, "6", 1);
    fixture.store.retention_mut().pin_period(10, 20);
    let (changes, page_count) = changes_in_pages(&fixture.store);
    assert_eq!((changes.len(), page_count), (5, 1));
    // The pin keeps the versions, but not the log.
    fixture.store.sweep(200, 10_000);
    assert_eq!(changes_in_pages(&fixture.store), (changes, 30));
}

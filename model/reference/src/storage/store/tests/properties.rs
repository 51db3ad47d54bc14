//! Property tests that compare the store with an oracle, a list of every write. Readable data must match, and
//! everything else must eventually be freed.
//!
//! A snapshot's cutoff is the first position that it excludes. Pinning a snapshot protects its versions from garbage
//! collection.

use lookback_protocol::time::{DAY_US, HOUR_US};

use super::*;
use crate::table::PointInTimeRecovery;

/// How far from its request time a [`Snapshot::Fuzzy`] may read a key.
const TOLERANCE_US: i64 = 2 * HOUR_US;
const KEY_COUNT: u8 = 5;

/// A version in the oracle, with the interval in which it was current.
struct OracleVersion {
    pk: String,
    written_at: Position,
    until: Option<Position>,
    item: Arc<Item>,
}

/// The store, the oracle and the pinned snapshots.
struct StoreAndOracle {
    /// The store under test.
    actual: StoreWithClock,
    oracle: Vec<OracleVersion>,
    pinned: Vec<Snapshot>,
}

impl StoreAndOracle {
    /// An empty store with a recovery window of one day.
    fn new() -> Self {
        let mut actual = StoreWithClock { store: Store::new(0, TOLERANCE_US), ..StoreWithClock::default() };
        let mut recovery = PointInTimeRecovery::default();
        recovery.enable(ORIGIN, 0, Some(1), 0);
        let window = recovery.window().copied();
        actual.store.retention_mut().set_window(window);
        Self { actual, oracle: Vec::new(), pinned: Vec::new() }
    }

    fn write(&mut self, now_us: i64, pk: &str, item: Option<Arc<Item>>) {
        let written_at = Position { instant_us: now_us, sequence: self.actual.sequence };
        for version in &mut self.oracle {
            if version.pk == pk && version.until.is_none() {
                version.until = Some(written_at);
            }
        }
        if let Some(item) = item.clone() {
            self.oracle.push(OracleVersion { pk: pk.to_owned(), written_at, until: None, item });
        }
        self.actual.write(now_us, pk, item);
    }

    fn pin(&mut self, snapshot: Snapshot) {
        self.actual.store.retention_mut().pin(&snapshot);
        self.pinned.push(snapshot);
    }

    /// Unpins the snapshot at index `number`, modulo the number of pinned snapshots.
    fn release(&mut self, number: usize) {
        if let Some(number) = number.checked_rem(self.pinned.len()) {
            let snapshot = self.pinned.swap_remove(number);
            self.actual.store.unpin(&snapshot);
        }
    }

    /// The oracle's items at a snapshot, in key order.
    fn expected_items(&self, snapshot: &Snapshot) -> Vec<Item> {
        let mut items: Vec<(Key, Item)> = Vec::new();
        for version in &self.oracle {
            let key = key(&version.pk);
            let cutoff = snapshot.cutoff(&key);
            if version.written_at < cutoff && version.until.is_none_or(|until| until >= cutoff) {
                items.push((key, (*version.item).clone()));
            }
        }
        items.sort_by(|(left, _), (right, _)| left.cmp(right));
        items.into_iter().map(|(_, item)| item).collect()
    }

    /// The oracle's changes between two snapshots.
    fn expected_changes(&self, from: &Snapshot, to: &Snapshot) -> Vec<ChangeRecord> {
        let (from, to) = (from.cutoff_range().0, to.cutoff_range().0);
        let mut keys: Vec<&str> = self.oracle.iter().map(|version| &*version.pk).collect();
        keys.sort_unstable();
        keys.dedup();
        let change_of_key = |pk: &str| {
            let version_at = |cutoff: Position| {
                self.oracle.iter().find(|version| {
                    version.pk == pk && version.written_at < cutoff && version.until.is_none_or(|until| until >= cutoff)
                })
            };
            let (before, after) = (version_at(from), version_at(to));
            before.or(after)?;
            let versions = self.oracle.iter().filter(|version| version.pk == pk);
            let instants = versions.flat_map(|version| [Some(version.written_at), version.until]);
            let writes_in_period = instants.flatten().filter(|at| (from..to).contains(at));
            let last_write_us = writes_in_period.max()?.instant_us;
            let copy = |version: Option<&OracleVersion>| version.map(|version| (*version.item).clone());
            Some((key(pk), last_write_us, copy(before), copy(after)))
        };
        let mut found: Vec<ChangeRecord> = keys.into_iter().filter_map(change_of_key).collect();
        found.sort_by(|(left, ..), (right, ..)| left.cmp(right));
        found
    }

    /// The store's changes between two snapshots, read with the smallest page size.
    fn actual_changes(&self, from: &Snapshot, to: &Snapshot) -> Vec<ChangeRecord> {
        let copy = |item: Option<&Arc<Item>>| item.map(|item| (**item).clone());
        let (mut actual, mut after) = (Vec::new(), None);
        loop {
            let (page, last) = self.actual.store.changes_page((from, to), after, 1);
            actual.extend(
                page.into_iter()
                    .map(|(key, change)| (key.clone(), change.last_write_us, copy(change.before), copy(change.after))),
            );
            if last.is_none() {
                return actual;
            }
            after = last;
        }
    }

    /// The number of versions still needed once all writes have left the recovery window. `end` is the position of the
    /// table's deletion, if any. A snapshot pinned after it still contains the final items.
    fn reachable_versions(&self, end: Option<Position>) -> usize {
        let needed = |version: &&OracleVersion| {
            let retention = &self.actual.store.retention;
            let until = version.until.or(end);
            until.is_none_or(|until| retention.needs(i64::MAX, version.written_at, until))
        };
        self.oracle.iter().filter(needed).count()
    }
}

/// A key, the time of its last write, and its old and new item.
type ChangeRecord = (Key, i64, Option<Item>, Option<Item>);

/// Random steps: an action code (see `run`), a key number, and the microseconds to wait beforehand.
fn random_steps() -> impl Strategy<Value = Vec<(u8, u8, i64)>> {
    let gap_us = prop_oneof![
        3 => Just(0),
        3 => 1..HOUR_US,
        1 => HOUR_US..DAY_US,
    ];
    prop::collection::vec((0_u8..10, 0..KEY_COUNT, gap_us), 1..120)
}

/// Runs the steps and calls `check` after each. Returns the fixture and the final time.
fn run(steps: Vec<(u8, u8, i64)>, mut check: impl FnMut(&StoreAndOracle, i64)) -> (StoreAndOracle, i64) {
    let mut fixture = StoreAndOracle::new();
    let mut now_us = 0;
    for (number, (action, key_number, gap_us)) in steps.into_iter().enumerate() {
        now_us += gap_us;
        let pk = format!("k{key_number}");
        match action {
            0..=3 => fixture.write(now_us, &pk, Some(item(&pk, number as u32))),
            4..=5 => fixture.write(now_us, &pk, None),
            6 => {
                let first_excluded = Position { instant_us: now_us, sequence: fixture.actual.sequence };
                fixture.pin(Snapshot::Before { first_excluded });
            }
            7 => fixture.pin(Snapshot::Fuzzy { requested_us: now_us, tolerance_us: TOLERANCE_US, seed: number as u64 }),
            8 => fixture.release(number),
            _ => fixture.actual.store.sweep(now_us, 3),
        }
        check(&fixture, now_us);
    }
    (fixture, now_us)
}

proptest! {
    #[test]
    fn pinned_snapshots_and_window_instants_match_the_oracle(steps in random_steps(), age_percent in 0..100_i64) {
        run(steps, |fixture, now_us| {
            let window_us = now_us.min(DAY_US);
            let instant_us = now_us - window_us / 100 * age_percent;
            let in_window = Snapshot::At { instant_us };
            for snapshot in fixture.pinned.iter().chain([&in_window]) {
                assert_eq!(fixture.actual.items_at(snapshot), fixture.expected_items(snapshot), "{snapshot:?} at {now_us}");
            }
        });
    }

    #[test]
    fn changes_inside_the_window_match_the_oracle(
        steps in random_steps(),
        age_percent in 0..100_i64,
        length_percent in 0..100_i64,
    ) {
        run(steps, |fixture, now_us| {
            let percent_us = now_us.min(DAY_US) / 100;
            let from_us = now_us - percent_us * age_percent;
            let to_us = (from_us + percent_us * length_percent).min(now_us);
            let snapshot = |instant_us: i64| Snapshot::At { instant_us: instant_us - 1 };
            let (from, to) = (snapshot(from_us), snapshot(to_us));
            assert_eq!(fixture.actual_changes(&from, &to), fixture.expected_changes(&from, &to));
        });
    }

    #[test]
    fn a_pinned_period_stays_readable_outside_the_window(
        steps in random_steps(),
        start_percent in 0..100_i64,
        length_percent in 0..100_i64,
    ) {
        let (mut fixture, now_us) = run(steps, |_, _| {});
        let percent_us = now_us.min(DAY_US) / 100;
        let from_us = now_us - percent_us * (100 - start_percent);
        let to_us = (from_us + percent_us * length_percent).min(now_us);
        let snapshot = |instant_us: i64| Snapshot::At { instant_us: instant_us - 1 };
        fixture.actual.store.retention_mut().pin_period(from_us, to_us);
        fixture.actual.sweep_all(now_us + 10 * DAY_US);
        let actual = fixture.actual_changes(&snapshot(from_us), &snapshot(to_us));
        prop_assert_eq!(actual, fixture.expected_changes(&snapshot(from_us), &snapshot(to_us)));
        fixture.actual.store.unpin_period(from_us, to_us);
        fixture.actual.sweep_all(now_us + 10 * DAY_US);
        prop_assert_eq!(fixture.actual.store.version_count(), fixture.reachable_versions(None));
    }

    #[test]
    fn unreachable_versions_are_eventually_freed(steps in random_steps()) {
        let (mut fixture, now_us) = run(steps, |_, _| {});
        let later_us = now_us + 10 * DAY_US;
        fixture.actual.sweep_all(later_us);
        prop_assert_eq!(fixture.actual.store.version_count(), fixture.reachable_versions(None));
        while !fixture.pinned.is_empty() {
            fixture.release(0);
            fixture.actual.sweep_all(later_us);
            prop_assert_eq!(fixture.actual.store.version_count(), fixture.reachable_versions(None));
            for snapshot in &fixture.pinned {
                prop_assert_eq!(fixture.actual.items_at(snapshot), fixture.expected_items(snapshot));
            }
        }
    }

    #[test]
    fn a_deleted_table_keeps_pinned_versions_and_frees_the_rest(steps in random_steps()) {
        let (mut fixture, now_us) = run(steps, |_, _| {});
        let end = Position {
            instant_us: now_us,
            sequence: fixture.actual.sequence,
        };
        fixture.actual.store.mark_table_deleted(end);
        let later_us = now_us + 10 * DAY_US;
        loop {
            fixture.actual.sweep_all(later_us);
            prop_assert_eq!(fixture.actual.store.version_count(), fixture.reachable_versions(Some(end)));
            for snapshot in &fixture.pinned {
                prop_assert_eq!(fixture.actual.items_at(snapshot), fixture.expected_items(snapshot));
            }
            if fixture.pinned.is_empty() {
                break;
            }
            fixture.release(0);
        }
        prop_assert_eq!(fixture.actual.store.version_count(), 0);
    }

    #[test]
    fn garbage_collection_respects_its_budget(steps in random_steps(), budget in 1_usize..5) {
        let (mut fixture, now_us) = run(steps, |_, _| {});
        let mut before = fixture.actual.store.version_count();
        for _ in 0..300 {
            fixture.actual.store.sweep(now_us + 10 * DAY_US, budget);
            let after = fixture.actual.store.version_count();
            // Each unit of the budget may free one version of a live key and one of a deleted item.
            prop_assert!(before - after <= 2 * budget);
            before = after;
        }
        while !fixture.actual.store.free_versions(budget) {
            let after = fixture.actual.store.version_count();
            prop_assert!(before - after <= budget);
            before = after;
        }
        prop_assert_eq!(fixture.actual.store.version_count(), 0);
    }
}

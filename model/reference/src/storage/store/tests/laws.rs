//! Property tests that compare the store with an oracle, a list of every write. Readable data must match, and
//! everything else must eventually be freed.
//!
//! A *cut* is a snapshot: it selects one version of each key. A cut with a *band* reads each key at its own instant
//! within that distance of a nominal time, the *anchor*.

use lookback_protocol::time::{DAY_US, HOUR_US};

use super::*;
use crate::table::PointInTimeRecovery;

const BAND_US: i64 = 2 * HOUR_US;
const NAMES: u8 = 5;

/// A version in the oracle, with the interval in which it was current.
struct OracleVersion {
    pk: String,
    at: Position,
    until: Option<Position>,
    item: Arc<Item>,
}

/// The store, the oracle and the pinned cuts.
struct StoreAndOracle {
    log: Log,
    list: Vec<OracleVersion>,
    held: Vec<Cut>,
}

impl StoreAndOracle {
    fn new() -> Self {
        let mut log = Log {
            store: Store::new(0, BAND_US),
            ..Log::default()
        };
        let mut recovery = PointInTimeRecovery::default();
        recovery.enable(ORIGIN, Some(1), 0);
        let window = recovery.window().copied();
        log.store.retention_mut().set_window(window);
        Self {
            log,
            list: Vec::new(),
            held: Vec::new(),
        }
    }

    fn write(&mut self, now_us: i64, pk: &str, item: Option<Arc<Item>>) {
        let at = Position {
            instant_us: now_us,
            sequence: self.log.sequence,
        };
        for version in &mut self.list {
            if version.pk == pk && version.until.is_none() {
                version.until = Some(at);
            }
        }
        if let Some(item) = item.clone() {
            self.list.push(OracleVersion {
                pk: pk.to_owned(),
                at,
                until: None,
                item,
            });
        }
        self.log.write(now_us, pk, item);
    }

    fn hold(&mut self, cut: Cut) {
        self.log.store.retention_mut().pin(&cut);
        self.held.push(cut);
    }

    fn release(&mut self, number: usize) {
        if let Some(number) = number.checked_rem(self.held.len()) {
            let cut = self.held.swap_remove(number);
            self.log.store.unpin(&cut);
        }
    }

    /// The oracle's items at a cut, in key order.
    fn listed(&self, cut: &Cut) -> Vec<Item> {
        let mut seen: Vec<(Key, Item)> = Vec::new();
        for version in &self.list {
            let key = key(&version.pk);
            let edge = cut.edge(&key);
            if version.at < edge && version.until.is_none_or(|until| until >= edge) {
                seen.push((key, (*version.item).clone()));
            }
        }
        seen.sort_by(|(one, _), (other, _)| one.cmp(other));
        seen.into_iter().map(|(_, item)| item).collect()
    }

    /// The oracle's changes between two cuts.
    fn listed_between(&self, from: &Cut, to: &Cut) -> Vec<ChangeRecord> {
        let (from, to) = (from.edges().0, to.edges().0);
        let mut keys: Vec<&str> = self.list.iter().map(|version| &*version.pk).collect();
        keys.sort_unstable();
        keys.dedup();
        let of_key = |pk: &str| {
            let at = |edge: Position| {
                self.list.iter().find(|version| {
                    version.pk == pk
                        && version.at < edge
                        && version.until.is_none_or(|until| until >= edge)
                })
            };
            let (before, after) = (at(from), at(to));
            before.or(after)?;
            let versions = self.list.iter().filter(|version| version.pk == pk);
            let instants = versions.flat_map(|version| [Some(version.at), version.until]);
            let within = instants.flatten().filter(|at| (from..to).contains(at));
            let last_us = within.max()?.instant_us;
            let copy =
                |version: Option<&OracleVersion>| version.map(|version| (*version.item).clone());
            Some((key(pk), last_us, copy(before), copy(after)))
        };
        let mut found: Vec<ChangeRecord> = keys.into_iter().filter_map(of_key).collect();
        found.sort_by(|(one, ..), (other, ..)| one.cmp(other));
        found
    }

    /// The store's changes between two cuts, read with the smallest page size.
    fn seen_between(&self, from: &Cut, to: &Cut) -> Vec<ChangeRecord> {
        let copy = |item: Option<&Arc<Item>>| item.map(|item| (**item).clone());
        let (mut seen, mut after) = (Vec::new(), None);
        loop {
            let (part, last) = self.log.store.changes_page((from, to), after, 1);
            seen.extend(
                part.into_iter().map(|(key, one)| {
                    (key.clone(), one.last_us, copy(one.before), copy(one.after))
                }),
            );
            if last.is_none() {
                return seen;
            }
            after = last;
        }
    }

    /// The number of versions still needed once the window has passed all writes. `end` is the table's deletion; a
    /// later cut still contains the final items.
    fn reachable(&self, end: Option<Position>) -> usize {
        let needed = |version: &&OracleVersion| {
            let retention = &self.log.store.retention;
            let until = version.until.or(end);
            until.is_none_or(|until| retention.needs(i64::MAX, version.at, until))
        };
        self.list.iter().filter(needed).count()
    }
}

/// A key, the time of its last write, and its old and new item.
type ChangeRecord = (Key, i64, Option<Item>, Option<Item>);

fn program() -> impl Strategy<Value = Vec<(u8, u8, i64)>> {
    let gap_us = prop_oneof![
        3 => Just(0),
        3 => 1..HOUR_US,
        1 => HOUR_US..DAY_US,
    ];
    prop::collection::vec((0_u8..10, 0..NAMES, gap_us), 1..120)
}

fn run(
    steps: Vec<(u8, u8, i64)>,
    mut check: impl FnMut(&StoreAndOracle, i64),
) -> (StoreAndOracle, i64) {
    let mut fixture = StoreAndOracle::new();
    let mut now_us = 0;
    for (number, (kind, name, gap_us)) in steps.into_iter().enumerate() {
        now_us += gap_us;
        let pk = format!("k{name}");
        match kind {
            0..=3 => fixture.write(now_us, &pk, Some(item(&pk, number as u32))),
            4..=5 => fixture.write(now_us, &pk, None),
            6 => {
                let first_excluded = Position {
                    instant_us: now_us,
                    sequence: fixture.log.sequence,
                };
                fixture.hold(Cut::Before { first_excluded });
            }
            7 => fixture.hold(Cut::Spread {
                anchor_us: now_us,
                band_us: BAND_US,
                seed: number as u64,
            }),
            8 => fixture.release(number),
            _ => fixture.log.store.sweep(now_us, 3),
        }
        check(&fixture, now_us);
    }
    (fixture, now_us)
}

proptest! {
    #[test]
    fn pinned_cuts_and_window_instants_match_the_oracle(steps in program(), back in 0..100_i64) {
        run(steps, |fixture, now_us| {
            let window_us = now_us.min(DAY_US);
            let instant_us = now_us - window_us / 100 * back;
            let within = Cut::At { instant_us };
            for cut in fixture.held.iter().chain([&within]) {
                assert_eq!(fixture.log.seen(cut), fixture.listed(cut), "{cut:?} at {now_us}");
            }
        });
    }

    #[test]
    fn changes_inside_the_window_match_the_oracle(
        steps in program(),
        back in 0..100_i64,
        length in 0..100_i64,
    ) {
        run(steps, |fixture, now_us| {
            let percent_us = now_us.min(DAY_US) / 100;
            let from_us = now_us - percent_us * back;
            let to_us = (from_us + percent_us * length).min(now_us);
            let cut = |instant_us: i64| Cut::At { instant_us: instant_us - 1 };
            let (from, to) = (cut(from_us), cut(to_us));
            assert_eq!(fixture.seen_between(&from, &to), fixture.listed_between(&from, &to));
        });
    }

    #[test]
    fn a_pinned_period_stays_readable_outside_the_window(
        steps in program(),
        from in 0..100_i64,
        length in 0..100_i64,
    ) {
        let (mut fixture, now_us) = run(steps, |_, _| {});
        let percent_us = now_us.min(DAY_US) / 100;
        let from_us = now_us - percent_us * (100 - from);
        let to_us = (from_us + percent_us * length).min(now_us);
        let cut = |instant_us: i64| Cut::At { instant_us: instant_us - 1 };
        fixture.log.store.retention_mut().pin_period(from_us, to_us);
        fixture.log.sweep_all(now_us + 10 * DAY_US);
        let seen = fixture.seen_between(&cut(from_us), &cut(to_us));
        prop_assert_eq!(seen, fixture.listed_between(&cut(from_us), &cut(to_us)));
        fixture.log.store.unpin_period(from_us, to_us);
        fixture.log.sweep_all(now_us + 10 * DAY_US);
        prop_assert_eq!(fixture.log.store.versions(), fixture.reachable(None));
    }

    #[test]
    fn unreachable_versions_are_eventually_freed(steps in program()) {
        let (mut fixture, now_us) = run(steps, |_, _| {});
        let later_us = now_us + 10 * DAY_US;
        fixture.log.sweep_all(later_us);
        prop_assert_eq!(fixture.log.store.versions(), fixture.reachable(None));
        while !fixture.held.is_empty() {
            fixture.release(0);
            fixture.log.sweep_all(later_us);
            prop_assert_eq!(fixture.log.store.versions(), fixture.reachable(None));
            for cut in &fixture.held {
                prop_assert_eq!(fixture.log.seen(cut), fixture.listed(cut));
            }
        }
    }

    #[test]
    fn a_retired_table_keeps_what_its_cuts_hold_and_frees_the_rest(steps in program()) {
        let (mut fixture, now_us) = run(steps, |_, _| {});
        let end = Position {
            instant_us: now_us,
            sequence: fixture.log.sequence,
        };
        fixture.log.store.retire(end);
        let later_us = now_us + 10 * DAY_US;
        loop {
            fixture.log.sweep_all(later_us);
            prop_assert_eq!(fixture.log.store.versions(), fixture.reachable(Some(end)));
            for cut in &fixture.held {
                prop_assert_eq!(fixture.log.seen(cut), fixture.listed(cut));
            }
            if fixture.held.is_empty() {
                break;
            }
            fixture.release(0);
        }
        prop_assert_eq!(fixture.log.store.versions(), 0);
    }

    #[test]
    fn garbage_collection_respects_its_budget(steps in program(), budget in 1_usize..5) {
        let (mut fixture, now_us) = run(steps, |_, _| {});
        let mut before = fixture.log.store.versions();
        for _ in 0..300 {
            fixture.log.store.sweep(now_us + 10 * DAY_US, budget);
            let after = fixture.log.store.versions();
            // Each step may free one version of a live key and one of a deleted item.
            prop_assert!(before - after <= 2 * budget);
            before = after;
        }
        while !fixture.log.store.free_some(budget) {
            let after = fixture.log.store.versions();
            prop_assert!(before - after <= budget);
            before = after;
        }
        prop_assert_eq!(fixture.log.store.versions(), 0);
    }
}

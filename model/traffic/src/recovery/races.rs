//! Programs whose steps race with each other: a step does not wait for the previous operation to complete, and times
//! have a resolution of a microsecond.
//!
//! DynamoDB's documentation determines few of their results, so they need a test oracle that shares the clock of the
//! service. The reference model's own property tests have such an oracle.

use proptest::prelude::*;

use lookback_protocol::time::{DAY_US, HOUR_US, SECOND_US};

/// A wait followed by an action. The two shrink independently.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Step {
    pub gap_us: i64,
    pub action: Action,
}

impl Step {
    /// An action after a gap.
    pub fn new(gap_us: i64, action: Action) -> Self {
        Self { gap_us, action }
    }
}

/// The action of a step. Tables, backups and committed writes are selected by an index modulo the number that exist,
/// so any subsequence of a program is valid.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Action {
    /// Only time passes.
    Nothing,
    Put {
        table: usize,
        key: u8,
        value: u8,
        /// The item's time to live, in seconds from now.
        expires_s: Option<i64>,
    },
    /// Sets one attribute, creating the item if necessary.
    Update {
        table: usize,
        key: u8,
        value: u8,
    },
    Delete {
        table: usize,
        key: u8,
    },
    /// A batch write: each write is a key and a value. A value of `None` deletes the item.
    Batch {
        table: usize,
        writes: Vec<(u8, Option<u8>)>,
    },
    /// A transaction across tables. Each write is a table, a key and a value, as in `Batch`. With `fails`, the
    /// transaction includes a false condition.
    Transact {
        writes: Vec<(usize, u8, Option<u8>)>,
        fails: bool,
    },
    /// Enables (`on`) or disables time to live.
    TimeToLive {
        table: usize,
        on: bool,
    },
    /// Enables (`on`) or disables point-in-time recovery. `days` is the recovery period.
    Recovery {
        table: usize,
        on: bool,
        days: Option<u8>,
    },
    /// Deletes a table.
    Drop {
        table: usize,
    },
    /// Re-creates a table, if it has been deleted.
    Create {
        table: usize,
    },
    /// Restores a table to a point in time.
    Restore {
        table: usize,
        when: When,
    },
    /// Restores a SYSTEM backup. With `into_original`, the target has the name of the backup's source table.
    RestoreSystemBackup {
        backup: usize,
        into_original: bool,
    },
    Backup {
        table: usize,
    },
    DeleteBackup {
        backup: usize,
    },
    /// Restores an on-demand backup. With `into_original`, the target has the name of the backup's source table.
    RestoreBackup {
        backup: usize,
        into_original: bool,
    },
    /// Deletes the table of a backup, waits until it is gone, and restores it under its own name.
    ReplaceTableFromBackup {
        backup: usize,
    },
}

/// The target time of a restore.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum When {
    Latest,
    Earliest,
    /// A position in the recovery window, from 0 (its start) to `u16::MAX` (its end).
    Inside(u16),
    /// `after_ms` milliseconds after one of the table's committed writes. `commit` counts backwards from the latest.
    NearCommit {
        commit: usize,
        after_ms: i64,
    },
    /// This many microseconds before the window.
    TooEarly(i64),
    /// This many microseconds in the future.
    Future(i64),
}

/// Waits from microseconds to weeks. Short ones come first, because shrinking prefers earlier alternatives.
fn gap_us() -> impl Strategy<Value = i64> {
    prop_oneof![
        4 => 0_i64..50,
        4 => 0_i64..3_000,
        5 => 0_i64..2 * SECOND_US,
        5 => 0_i64..600 * SECOND_US,
        4 => 0_i64..3 * HOUR_US,
        2 => 0_i64..3 * DAY_US,
        1 => 0_i64..35 * DAY_US,
    ]
}

fn when() -> impl Strategy<Value = When> {
    prop_oneof![
        2 => Just(When::Latest),
        1 => Just(When::Earliest),
        5 => any::<u16>().prop_map(When::Inside),
        5 => (0..16_usize, -3_i64..4)
            .prop_map(|(commit, after_ms)| When::NearCommit { commit, after_ms }),
        1 => (1_000_i64..3 * DAY_US).prop_map(When::TooEarly),
        1 => (1_000_i64..3 * DAY_US).prop_map(When::Future),
    ]
}

fn expiry_s() -> impl Strategy<Value = Option<i64>> {
    prop_oneof![
        2 => Just(None),
        1 => (-100_i64..1_000).prop_map(Some),
        1 => (0_i64..3 * 86_400).prop_map(Some),
    ]
}

fn action() -> impl Strategy<Value = Action> {
    let (table, key, value) = (0..8_usize, 0..6_u8, any::<u8>());
    let write = (table.clone(), key.clone(), prop::option::of(any::<u8>()));
    prop_oneof![
        1 => Just(Action::Nothing),
        8 => (table.clone(), key.clone(), value, expiry_s()).prop_map(
            |(table, key, value, expires_s)| Action::Put { table, key, value, expires_s }),
        3 => (table.clone(), key.clone(), value)
            .prop_map(|(table, key, value)| Action::Update { table, key, value }),
        3 => (table.clone(), key.clone()).prop_map(|(table, key)| Action::Delete { table, key }),
        2 => (table.clone(), prop::collection::btree_map(key, prop::option::of(value), 1..5))
            .prop_map(|(table, writes)| Action::Batch { table, writes: writes.into_iter().collect() }),
        4 => (prop::collection::vec(write, 1..5), prop::bool::weighted(0.2))
            .prop_map(|(writes, fails)| Action::Transact { writes, fails }),
        2 => (table.clone(), prop::bool::weighted(0.8))
            .prop_map(|(table, on)| Action::TimeToLive { table, on }),
        4 => (table.clone(), prop::bool::weighted(0.85), prop::option::of(1_u8..36))
            .prop_map(|(table, on, days)| Action::Recovery { table, on, days }),
        1 => table.clone().prop_map(|table| Action::Drop { table }),
        2 => table.clone().prop_map(|table| Action::Create { table }),
        8 => (table, when()).prop_map(|(table, when)| Action::Restore { table, when }),
        1 => (0..8_usize, any::<bool>()).prop_map(|(backup, into_original)| {
            Action::RestoreSystemBackup { backup, into_original }
        }),
        3 => (0..8_usize).prop_map(|table| Action::Backup { table }),
        1 => (0..16_usize).prop_map(|backup| Action::DeleteBackup { backup }),
        3 => (0..16_usize, prop::bool::weighted(0.2)).prop_map(|(backup, into_original)| {
            Action::RestoreBackup { backup, into_original }
        }),
        1 => (0..16_usize).prop_map(|backup| Action::ReplaceTableFromBackup { backup }),
    ]
}

/// Generates a random sequence of 1 to 99 steps, each a wait and an operation.
pub fn program() -> impl Strategy<Value = Vec<Step>> {
    let step = (gap_us(), action()).prop_map(|(gap_us, action)| Step { gap_us, action });
    prop::collection::vec(step, 1..100)
}

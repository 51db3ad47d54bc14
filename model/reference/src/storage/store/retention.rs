//! Decides which versions garbage collection must keep. A pin is a reference-counted hold on a snapshot or a period,
//! taken by a backup, export or restore.

use std::collections::BTreeMap;
use std::ops::Bound;

use super::chain::Position;
use super::snapshot::Snapshot;
use crate::storage::Pin;
use crate::table::Window;

/// A store's pins, and how far back future backups and restores may read.
#[derive(Debug, Default)]
pub(crate) struct Retention {
    /// Pin counts of snapshots at a position in the commit log, by the sequence number of the first excluded commit.
    position_pins: BTreeMap<u64, u32>,
    /// Pin counts of time-based snapshots, by instant. Each protects `tolerance_us` on both sides.
    instant_pins: BTreeMap<i64, u32>,
    /// The largest `tolerance_us` of any [`Snapshot::Fuzzy`] pinned so far: how far from its instant it reads a key.
    tolerance_us: i64,
    /// Pin counts of periods, by first and last instant.
    period_pins: BTreeMap<(i64, i64), u32>,
    /// How far into the past a future backup may read.
    backup_lookback_us: i64,
    /// The recovery window, if recovery is enabled.
    window: Option<Window>,
}

impl Retention {
    /// Starts without pins or a recovery window.
    pub fn new(backup_lookback_us: i64) -> Self {
        Self { backup_lookback_us, ..Self::default() }
    }

    pub fn set_window(&mut self, window: Option<Window>) {
        self.window = window;
    }

    /// Adds a pin of either kind.
    pub fn add(&mut self, pin: Pin) {
        match pin {
            Pin::Snapshot(snapshot) => self.pin(&snapshot),
            Pin::Period { from_us, to_us } => self.pin_period(from_us, to_us),
        }
    }

    /// Whether these pins, and no others, are in place.
    pub fn has_exactly_these_pins(&self, pins: &[Pin]) -> bool {
        let mut expected = Self::default();
        for pin in pins {
            expected.add(*pin);
        }
        self.position_pins == expected.position_pins
            && self.instant_pins == expected.instant_pins
            && self.period_pins == expected.period_pins
    }

    /// The garbage collection horizon: versions superseded after this instant are always kept. A version
    /// superseded exactly at the recovery window's earliest instant is kept too, because an incremental export may
    /// begin there (EXPORT-INCR-003).
    pub fn horizon_us(&self, now_us: i64) -> i64 {
        let lookback_start_us = now_us.saturating_sub(self.backup_lookback_us);
        self.window.map_or(lookback_start_us, |window| lookback_start_us.min(window.earliest_us(now_us) - 1))
    }

    /// Pins a snapshot.
    pub fn pin(&mut self, snapshot: &Snapshot) {
        match *snapshot {
            Snapshot::Before { first_excluded } => {
                *self.position_pins.entry(first_excluded.sequence).or_default() += 1;
            }
            Snapshot::At { instant_us } => *self.instant_pins.entry(instant_us).or_default() += 1,
            Snapshot::Fuzzy { requested_us, tolerance_us, .. } => {
                self.tolerance_us = self.tolerance_us.max(tolerance_us);
                *self.instant_pins.entry(requested_us).or_default() += 1;
            }
        }
    }

    /// Releases a pin. Returns whether it was the last one on this snapshot.
    pub fn unpin(&mut self, snapshot: &Snapshot) -> bool {
        match *snapshot {
            Snapshot::Before { first_excluded } => decrement(&mut self.position_pins, first_excluded.sequence),
            Snapshot::At { instant_us } => decrement(&mut self.instant_pins, instant_us),
            Snapshot::Fuzzy { requested_us, .. } => decrement(&mut self.instant_pins, requested_us),
        }
    }

    /// Versions superseded before this instant are not protected by the snapshot.
    pub fn protected_since_us(&self, snapshot: &Snapshot) -> i64 {
        let (earliest, _) = snapshot.cutoff_range();
        earliest.instant_us.saturating_sub(self.tolerance_us)
    }

    /// Pins a period, both ends included.
    pub fn pin_period(&mut self, from_us: i64, to_us: i64) {
        *self.period_pins.entry((from_us, to_us)).or_default() += 1;
    }

    /// Releases a pinned period.
    pub fn unpin_period(&mut self, from_us: i64, to_us: i64) {
        decrement(&mut self.period_pins, (from_us, to_us));
    }

    /// Whether a version that was committed at `from` and superseded at `until` must be kept. `horizon_us` is the
    /// current value of [`Retention::horizon_us`].
    pub fn needs(&self, horizon_us: i64, from: Position, until: Position) -> bool {
        if until.instant_us > horizon_us {
            return true;
        }
        let sequences = (Bound::Excluded(from.sequence), Bound::Included(until.sequence));
        if self.position_pins.range(sequences).next().is_some() {
            return true;
        }
        let mut periods = self.period_pins.keys();
        if periods.any(|(from_us, to_us)| until.instant_us >= *from_us && from.instant_us <= *to_us) {
            return true;
        }
        if self.instant_pins.is_empty() {
            return false;
        }
        let (low, high) =
            (from.instant_us.saturating_sub(self.tolerance_us), until.instant_us.saturating_add(self.tolerance_us));
        self.instant_pins.range(low..=high).next().is_some()
    }
}

/// Decrements a pin count. Returns whether that was the last pin.
fn decrement<K: Ord>(counts: &mut BTreeMap<K, u32>, key: K) -> bool {
    let count = counts.remove(&key).unwrap_or(0);
    assert!(count > 0, "released a pin that is not in place");
    if count > 1 {
        counts.insert(key, count - 1);
    }
    count == 1
}

//! Decides which versions garbage collection must keep.
//!
//! A *cut* is a snapshot: it selects one version of each key. A cut with a *band* reads each key at its own instant
//! within that distance of a nominal time, the *anchor*.

use std::collections::BTreeMap;
use std::ops::Bound;

use super::chain::Position;
use super::cut::Cut;
use crate::storage::Pin;
use crate::table::Window;

/// A store's pins, and how far back future backups and restores may read.
#[derive(Debug, Default)]
pub(crate) struct Retention {
    /// Pin counts of exact cuts, by the sequence number of the first excluded commit.
    exact: BTreeMap<u64, u32>,
    /// Pin counts of time-based cuts, by instant. Each protects `band_us` on both sides.
    bands: BTreeMap<i64, u32>,
    band_us: i64,
    /// Pin counts of periods, by first and last instant.
    periods: BTreeMap<(i64, i64), u32>,
    /// How far into the past a future backup may read.
    reach_us: i64,
    /// The recovery window, if recovery is enabled.
    window: Option<Window>,
}

impl Retention {
    /// Starts without pins or a recovery window.
    pub fn new(reach_us: i64) -> Self {
        Self {
            reach_us,
            ..Self::default()
        }
    }

    pub fn set_window(&mut self, window: Option<Window>) {
        self.window = window;
    }

    /// Adds a pin of either kind.
    pub fn add(&mut self, pin: Pin) {
        match pin {
            Pin::Cut(cut) => self.pin(&cut),
            Pin::Period { from_us, to_us } => self.pin_period(from_us, to_us),
        }
    }

    /// Whether these pins, and no others, are in place.
    pub fn has_exactly(&self, pins: &[Pin]) -> bool {
        let mut expected = Self::default();
        for pin in pins {
            expected.add(*pin);
        }
        self.exact == expected.exact
            && self.bands == expected.bands
            && self.periods == expected.periods
    }

    /// Versions superseded after this instant are always kept. That includes the window's earliest instant, where an
    /// incremental export may begin (EXPORT-INCR-003).
    pub fn floor_us(&self, now_us: i64) -> i64 {
        let reached_us = now_us.saturating_sub(self.reach_us);
        self.window.map_or(reached_us, |window| {
            reached_us.min(window.earliest_us(now_us) - 1)
        })
    }

    /// Pins a cut.
    pub fn pin(&mut self, cut: &Cut) {
        match *cut {
            Cut::Before { first_excluded } => {
                *self.exact.entry(first_excluded.sequence).or_default() += 1;
            }
            Cut::At { instant_us } => *self.bands.entry(instant_us).or_default() += 1,
            Cut::Spread {
                anchor_us, band_us, ..
            } => {
                self.band_us = self.band_us.max(band_us);
                *self.bands.entry(anchor_us).or_default() += 1;
            }
        }
    }

    /// Releases a pin. Returns whether it was the last one on this cut.
    pub fn unpin(&mut self, cut: &Cut) -> bool {
        match *cut {
            Cut::Before { first_excluded } => decrement(&mut self.exact, first_excluded.sequence),
            Cut::At { instant_us } => decrement(&mut self.bands, instant_us),
            Cut::Spread { anchor_us, .. } => decrement(&mut self.bands, anchor_us),
        }
    }

    /// Versions superseded before this instant are not protected by the cut.
    pub fn begin_us(&self, cut: &Cut) -> i64 {
        let (earliest, _) = cut.edges();
        earliest.instant_us.saturating_sub(self.band_us)
    }

    /// Pins a period, both ends included.
    pub fn pin_period(&mut self, from_us: i64, to_us: i64) {
        *self.periods.entry((from_us, to_us)).or_default() += 1;
    }

    /// Releases a pinned period.
    pub fn unpin_period(&mut self, from_us: i64, to_us: i64) {
        decrement(&mut self.periods, (from_us, to_us));
    }

    /// Whether a version that was current from one commit until the next can still be reached. `floor_us` is
    /// [`Retention::floor_us`] now.
    pub fn needs(&self, floor_us: i64, from: Position, until: Position) -> bool {
        if until.instant_us > floor_us {
            return true;
        }
        let sequences = (
            Bound::Excluded(from.sequence),
            Bound::Included(until.sequence),
        );
        if self.exact.range(sequences).next().is_some() {
            return true;
        }
        let mut periods = self.periods.keys();
        if periods.any(|(from_us, to_us)| until.instant_us >= *from_us && from.instant_us <= *to_us)
        {
            return true;
        }
        if self.bands.is_empty() {
            return false;
        }
        let (low, high) = (
            from.instant_us.saturating_sub(self.band_us),
            until.instant_us.saturating_add(self.band_us),
        );
        self.bands.range(low..=high).next().is_some()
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

//! A node's clock, with offset and drift.

use std::cell::Cell;

use crate::runtime;

/// The clock of a node. It outlives crashes: the hardware keeps running.
#[derive(Debug)]
pub struct Clock {
    offset_us: Cell<i64>,
    drift_ppm: i64,
    /// The maximum error of offset and drift together, as a time service would enforce it.
    skew_us_max: i64,
    /// The highest hybrid timestamp that this node has issued or received.
    hybrid_us: Cell<i64>,
}

impl Clock {
    /// A clock that is off by `offset_us` when the run begins and gains `drift_ppm` microseconds a second, never more
    /// than `skew_us_max` from the true time.
    pub fn new(offset_us: i64, drift_ppm: i64, skew_us_max: i64) -> Self {
        Self { offset_us: Cell::new(offset_us), drift_ppm, skew_us_max, hybrid_us: Cell::new(0) }
    }

    /// How far this clock is ahead of the true time, in microseconds.
    pub fn ahead_us(&self) -> i64 {
        let drifted = runtime::elapsed_us().saturating_mul(self.drift_ppm) / 1_000_000;
        let ahead = self.offset_us.get().saturating_add(drifted);
        ahead.clamp(-self.skew_us_max, self.skew_us_max)
    }

    /// The local time, in microseconds since the Unix epoch.
    pub fn now_us(&self) -> i64 {
        runtime::now_us().saturating_add(self.ahead_us())
    }

    /// Adds to the offset, up to the maximum skew.
    pub fn jump(&self, by_us: i64) {
        let offset = self.offset_us.get().saturating_add(by_us);
        self.offset_us.set(offset.clamp(-self.skew_us_max, self.skew_us_max));
    }

    /// Issues a hybrid logical timestamp: the local time, but later than every timestamp issued or received so far.
    pub fn hybrid_us(&self) -> i64 {
        let next = self.now_us().max(self.hybrid_us.get().saturating_add(1));
        self.hybrid_us.set(next);
        next
    }

    /// The highest hybrid timestamp so far. Every outgoing message carries it.
    pub fn latest_hybrid_us(&self) -> i64 {
        self.hybrid_us.get()
    }

    /// Merges a hybrid timestamp received from another node.
    pub fn observe(&self, hybrid_us: i64) {
        self.hybrid_us.set(self.hybrid_us.get().max(hybrid_us));
    }

    /// The true time at which this clock will show `local_us`, assuming its current error.
    pub fn true_us_of(&self, local_us: i64) -> i64 {
        local_us.saturating_sub(self.ahead_us())
    }
}

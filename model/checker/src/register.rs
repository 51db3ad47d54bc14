//! Checks the linearizability of one item, modelled as a register.
//!
//! Unlike in the usual definition, the interval in which an operation takes effect need not be that of its call. A
//! backup reads within the interval that the service's guarantees permit, an eventually consistent read may return any
//! value since the table's creation, and the interval of an unanswered write has no end. There are two algorithms:
//!
//! - [`zones`]: an O(n log n) comparison of intervals, which applies if each value that was read identifies its write
//!   (Gibbons and Korach);
//! - [`search`]: for counters, conditions, repeated values and expiry, a bounded search over concurrent operations that
//!   memoises visited states (Wing and Gong, Lowe).
//!
//! [`windows`] computes when an item can have had a value. The checks of snapshots and transactions use those times.
#![allow(clippy::indexing_slicing, reason = "it makes its own indexes, so a wrong one is a bug")]

pub mod search;
pub mod windows;
pub(crate) mod zones;

/// The id of an interned item value.
pub type ValueId = u32;

/// The value of an item that does not exist.
pub const ABSENT: ValueId = 0;

/// The end time of an interval without an upper bound, such as that of an unanswered write.
pub const UNBOUNDED_US: i64 = i64::MAX;

/// One operation on one item.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Op {
    /// The earliest instant at which the operation can have taken effect, in microseconds.
    pub lo_us: i64,
    /// The latest such instant; [`UNBOUNDED_US`] if there is no upper bound.
    pub hi_us: i64,
    /// What the operation writes or reads.
    pub effect: Effect,
    /// Whether every linearization must include the operation: true for acknowledged writes and all reads. Other
    /// operations are optional: they took effect once or not at all.
    pub must: bool,
}

/// The value that an operation writes or reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// A read that returned this value.
    Sees(ValueId),
    /// An unconditional write of this value.
    Writes(ValueId),
    /// The id of an operation that [`Changes`] evaluates: an update, a condition or a partial read.
    Changes(u32),
}

/// Evaluates the operations that are neither plain reads nor plain writes.
pub trait Changes {
    /// The value after applying operation `change` to `value`; `None` if the operation's observed outcome is impossible
    /// with that value.
    fn apply(&mut self, change: u32, value: ValueId) -> Option<ValueId>;

    /// Whether operation `change` never modifies the item.
    fn is_read(&self, change: u32) -> bool;

    /// The value after operation `change` if it takes effect; `None` if the result depends on the previous value.
    fn writes(&self, change: u32) -> Option<ValueId> {
        let _ = change;
        None
    }

    /// How similar two values are; higher is more similar. The search first tries values that are similar to the one
    /// that a read requires.
    fn likeness(&mut self, value: ValueId, other: ValueId) -> u32 {
        u32::from(value == other)
    }

    /// The earliest time at which an item with this value may expire (TTL-001), in microseconds.
    fn expires_us(&mut self, value: ValueId) -> Option<i64>;
}

/// The evaluator for histories with only plain reads and writes, and no expiry.
#[derive(Clone, Copy, Debug, Default)]
pub struct NoChanges;

impl Changes for NoChanges {
    fn apply(&mut self, _: u32, _: ValueId) -> Option<ValueId> {
        None
    }

    fn is_read(&self, _: u32) -> bool {
        false
    }

    fn expires_us(&mut self, _: ValueId) -> Option<i64> {
        None
    }
}

/// Whether the operations are linearizable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// A linearization exists.
    Possible,
    /// No linearization exists.
    Impossible,
    /// The search reached its step limit.
    Unknown,
}

/// A linearizability checker for one item at a time. Its buffers are reused across items.
#[derive(Debug)]
pub struct Solver {
    /// The step limit of one search.
    pub steps_max: u64,
    /// How many steps its searches have taken so far.
    pub steps: u64,
    zones: zones::Zones,
}

impl Solver {
    /// Creates a solver with this step limit.
    pub fn new(steps_max: u64) -> Self {
        Self { steps_max, steps: 0, zones: zones::Zones::default() }
    }

    /// Whether the operations are linearizable: each takes effect within its interval and each read returns the current
    /// value. `initial` is the value before all of them; `may_expire` says whether time to live applies.
    pub fn order(&mut self, initial: ValueId, ops: &[Op], changes: &mut dyn Changes, may_expire: bool) -> Order {
        if !may_expire && let Some(possible) = self.zones.order(initial, ops) {
            return if possible { Order::Possible } else { Order::Impossible };
        }
        let result = search::search(initial, ops, changes, self.steps_max);
        self.steps += result.steps;
        result.order
    }

    /// The latest instant that any partial linearization reaches, in microseconds. If the operations are not
    /// linearizable, reads that begin later are not the cause.
    pub(crate) fn farthest_us(&mut self, initial: ValueId, ops: &[Op], changes: &mut dyn Changes) -> i64 {
        let result = search::search(initial, ops, changes, self.steps_max);
        self.steps += result.steps;
        result.farthest_us
    }
}

#[cfg(test)]
mod tests;

//! A snapshot selects the item versions that a backup, export or restore contains.

use lookback_protocol::key::Key;

use super::chain::Position;
use crate::seeded_random::seeded_in_range;

/// Selects one version of each key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Snapshot {
    /// All commits before a position in the commit log.
    Before {
        /// The first commit that is not included.
        first_excluded: Position,
    },
    /// Every commit up to and including this instant: a point in time.
    At {
        /// Microseconds since the Unix epoch.
        instant_us: i64,
    },
    /// A fuzzy snapshot: each key is read at its own instant within `tolerance_us` of the request, without causal
    /// consistency (CONSISTENCY-001, CONSISTENCY-003).
    Fuzzy {
        /// The instant of the request.
        requested_us: i64,
        /// How far from the request a key may be read, in either direction.
        tolerance_us: i64,
        /// The seed for the per-key offsets.
        seed: u64,
    },
}

impl Snapshot {
    /// The first position that is excluded for this key.
    pub(super) fn cutoff(&self, key: &Key) -> Position {
        match *self {
            Self::Before { first_excluded } => first_excluded,
            Self::At { instant_us } => Position::end_of(instant_us),
            Self::Fuzzy { requested_us, tolerance_us, seed } => {
                let offset_us = seeded_in_range(seed, key.as_bytes(), -tolerance_us, tolerance_us);
                Position::end_of(requested_us + offset_us)
            }
        }
    }

    /// The earliest and the latest position at which any key is read.
    pub fn cutoff_range(&self) -> (Position, Position) {
        match *self {
            Self::Before { first_excluded } => (first_excluded, first_excluded),
            Self::At { instant_us } => (Position::end_of(instant_us), Position::end_of(instant_us)),
            Self::Fuzzy { requested_us, tolerance_us, .. } => {
                (Position::end_of(requested_us - tolerance_us), Position::end_of(requested_us + tolerance_us))
            }
        }
    }
}

//! Chooses which instants and periods of a table to restore or export, for `invariant` and `draw`. It prefers those
//! that differ in the writes before them, since the others would return the same items.
//!
//! An *instant* is a time that the program has saved, and the *period* of an incremental export lies between two of
//! them. Take this program:
//!
//! ```text
//! instant 0, write, instant 1, instant 2, write, instant 3
//! ```
//!
//! Instants 1 and 2 show the table in the same state, so only one of them is worth restoring, and the period between
//! them is empty.

use std::collections::BTreeSet;

use lookback_traffic::rng::SeededRng;

use crate::operation::{Export, ExportScope, IncrementalPeriod, Name, Number};
use crate::random::Random;
use crate::state::MachineState;
use crate::time::{BAND_S, INSTANT_S};

/// The tolerance within which a write counts as being in the same second as an instant.
const SAME_SECOND_S: i64 = 1;

/// An instant that point-in-time recovery of a table can reach, with its place among the table's writes.
#[derive(Clone, Copy)]
struct Instant {
    number: Number,
    place: InstantPlace,
}

/// Two instants with the same place show the table in the same state.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct InstantPlace {
    /// How many writes are certainly before the instant.
    certain_writes: usize,
    /// How many may be before it.
    possible_writes: usize,
}

impl InstantPlace {
    /// Whether no write is so near that it may or may not be recovered.
    fn is_quiet(self) -> bool {
        self.certain_writes == self.possible_writes
    }

    /// Whether a recovery of it has to return exactly known items, after at least one write.
    fn has_exact_result_after_writes(self) -> bool {
        self.is_quiet() && self.certain_writes > 0
    }
}

/// The two ends of a period.
#[derive(Clone, Copy)]
struct Ends {
    from: Instant,
    to: Instant,
}

/// The runs of consecutive instants that show the table in the same state.
fn by_state(instants: &[Instant]) -> impl DoubleEndedIterator<Item = &[Instant]> {
    instants.chunk_by(|one, next| one.place == next.place)
}

/// Moves most of the instants that are weak tests to the end: those with an uncertain result, or with no write before
/// them. One in five keeps its place, so that they are still tested sometimes.
fn weak_tests_last(rng: &mut SeededRng, mut instants: Vec<Instant>) -> Vec<Instant> {
    // The sort is stable, computes each key at most once, and puts `false` before `true`.
    instants.sort_by_cached_key(|instant| {
        let is_weak = !instant.place.has_exact_result_after_writes();
        is_weak && !rng.one_in(5)
    });
    instants
}

impl MachineState {
    /// The instants in the window of a table, oldest first. A write is near one if it is less than `tolerance_s` from
    /// it.
    fn placed_instants(&self, name: Name, tolerance_s: i64) -> Vec<Instant> {
        let mut instants = Vec::new();
        for number in 0..self.instants.len() {
            if let Some(time) = self.time_in_window(name, number) {
                let history = &self.existing(name).history;
                let place = InstantPlace {
                    certain_writes: history.write_count(time.s_min - tolerance_s),
                    possible_writes: history.write_count(time.s_min + tolerance_s - 1),
                };
                instants.push(Instant { number, place });
            }
        }
        instants
    }

    /// In how many different states a table can be restored.
    pub fn recoverable_state_count(&self, name: Name) -> usize {
        by_state(&self.placed_instants(name, INSTANT_S)).count()
    }

    /// The instants that have a write in their own second.
    pub fn instants_amid_writes(&self, name: Name) -> Vec<Number> {
        let instants = self.placed_instants(name, SAME_SECOND_S).into_iter();
        let amid_writes = instants.filter(|instant| !instant.place.is_quiet());
        amid_writes.map(|instant| instant.number).collect()
    }

    /// Generates up to `count` instants at which a table was in different states, none of which is its latest. The
    /// oldest comes first.
    pub fn earlier_instants(&self, rng: &mut SeededRng, name: Name, tolerance_s: i64, count: usize) -> Vec<Number> {
        let instants = self.placed_instants(name, tolerance_s);
        let earlier_states = by_state(&instants).rev().skip(1);
        let one_of_each = earlier_states.map(|run| rng.one_of(run)).collect();
        let shuffled: Vec<Instant> = rng.shuffled(one_of_each);
        let mut preferred = weak_tests_last(rng, shuffled);
        preferred.truncate(count);
        let mut numbers: Vec<Number> = preferred.iter().map(|it| it.number).collect();
        numbers.sort_unstable();
        numbers
    }

    /// Chooses up to `count` incremental exports with predictable records, each covering a different range of writes.
    /// It first tries the longest of the periods that end last.
    pub fn any_periods(&self, rng: &mut SeededRng, name: Name, count: usize) -> Vec<Export> {
        let mut periods = self.periods_with_writes(name).into_iter();
        let longest = periods.next();
        let others = rng.shuffled(periods.collect());

        let mut exports = Vec::new();
        let mut seen = BTreeSet::new();
        for Ends { from, to } in longest.into_iter().chain(others) {
            if exports.len() == count {
                break;
            }
            let covers_other_writes = seen.insert((from.place, to.place));
            if covers_other_writes {
                exports.extend(self.any_certain_export(rng, name, from.number, to.number));
            }
        }
        exports
    }

    /// The starts and ends of the valid periods that have a write, but none near either end. The latest end comes
    /// first, and for each end the earliest start.
    fn periods_with_writes(&self, name: Name) -> Vec<Ends> {
        let mut instants = self.placed_instants(name, BAND_S);
        instants.retain(|instant| instant.place.is_quiet());
        let mut pairs = Vec::new();
        for &to in instants.iter().rev() {
            for &from in &instants {
                if from.place != to.place && self.is_valid_period(name, from.number, to.number) {
                    pairs.push(Ends { from, to });
                }
            }
        }
        pairs
    }

    /// A random export of a period whose records are predictable. If those of the first choice are not, which can
    /// happen without old images, it falls back to an export with old images.
    fn any_certain_export(&self, rng: &mut SeededRng, name: Name, from: Number, to: Number) -> Option<Export> {
        let period = IncrementalPeriod { from, to, has_old_images: !rng.one_in(4) };
        let preferred = self.any_export(rng, name, ExportScope::Period(period));
        let fallback = self.any_export(rng, name, ExportScope::between(from, to));
        let mut exports = [preferred, fallback].into_iter();
        exports.find(|&export| self.records(export).is_some())
    }
}

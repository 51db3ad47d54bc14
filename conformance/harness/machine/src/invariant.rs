//! Appends the steps of [`Operation::Check`], which tests the invariant of every program: whatever should be
//! recoverable can be recovered, and has the right items.
//!
//! What to recover follows from the state alone, so a program cannot forget to check something that an event has
//! damaged. A check reads every table and restores every backup. A program also accumulates exports and *instants*, the
//! times that it saves in order to restore or export them later. Of those, a check takes the latest and a random sample
//! of the others.

mod instants;
mod past;

use lookback_traffic::rng::SeededRng;

use crate::operation::{Name, Number, Operation, RestoreSource};
use crate::time::{BAND_S, INSTANT_S, PERIOD_S_MIN};
use crate::{Feature, Machine};

/// The stream of a seed's random numbers from which a check makes its choices.
const CHECK_STREAM: u64 = 0;
/// A check recovers about one earlier instant for this many distinct states that a table has been in.
const STATES_PER_CHECKED_INSTANT: usize = 3;

impl Machine {
    /// Checks the whole invariant, with up to `instant_count` earlier instants of each table, and as many earlier
    /// exports.
    pub fn check_invariant(&mut self, seed: u64, instant_count: usize) {
        let rng = &mut SeededRng::new(seed, CHECK_STREAM);
        self.seed = seed;
        self.await_jobs();
        let uses_point_in_time_recovery = self.state.has_any_window();
        if uses_point_in_time_recovery {
            self.make_writes_recoverable();
        }
        self.check_changed_settings();
        self.check_live_tables();
        for name in self.state.table_names() {
            let state_count = self.state.recoverable_state_count(name);
            // Adding 1 rounds to the nearest whole number.
            let count_max = (state_count + 1) / STATES_PER_CHECKED_INSTANT;
            self.check_past(rng, name, instant_count.min(count_max));
        }
        for number in self.state.existing_backups() {
            self.recover_with_any_overrides(rng, RestoreSource::Backup(number));
        }
        self.list_backups(rng);
        self.describe_recoveries();
        // This comes after the new exports, which may have damaged the files of earlier ones.
        self.read_earlier_exports(rng, instant_count);
        if uses_point_in_time_recovery && self.state.can_wait(BAND_S) {
            // Save an instant at which the next check can start the period of an incremental export.
            self.save_instant();
            self.wait(BAND_S);
        }
    }

    /// Checks only the part of the invariant that is about the past of one table.
    pub fn check_past_alone(&mut self, name: Name, seed: u64, instant_count: usize) {
        self.make_writes_recoverable();
        self.check_past(&mut SeededRng::new(seed, CHECK_STREAM), name, instant_count);
    }

    /// Saves an instant after the last writes, and waits until it is restorable. Does nothing if no time is left for
    /// that.
    fn make_writes_recoverable(&mut self) {
        let Some(distance_s) = self.affordable_distance_from_writes_s() else {
            return;
        };
        self.wait(distance_s);
        self.save_instant();
        if !self.attempt(&Operation::AwaitRestorable) {
            // The next write still has to keep its distance from the instant.
            self.wait(INSTANT_S);
        }
    }

    /// How long to wait between the last write and the instant that recovers it. If there is time, that is long enough
    /// for any export to end at the instant. Otherwise it is just long enough for a restore, or `None` if even that is
    /// too long.
    fn affordable_distance_from_writes_s(&self) -> Option<i64> {
        let mut for_exports_s = BAND_S;
        if self.has(Feature::IncrementalExports) {
            for_exports_s += PERIOD_S_MIN;
        }
        if self.state.can_wait(for_exports_s + self.state.lag_s()) {
            return Some(for_exports_s);
        }
        // One margin lies before the instant, and one after it.
        if self.state.can_wait(2 * INSTANT_S) {
            return Some(INSTANT_S);
        }
        None
    }

    /// Starts a job if that is possible, and compares its result. Returns whether it has started.
    fn recover(&mut self, job: &Operation) -> bool {
        let has_started = self.attempt(job);
        self.await_jobs();
        has_started
    }

    fn recover_with_any_overrides(&mut self, rng: &mut SeededRng, source: RestoreSource) {
        let overrides = self.state.any_overrides(rng);
        self.recover(&Operation::Restore { source, name: None, overrides });
    }

    /// Rereads the files of up to `count` randomly chosen exports, other than the latest.
    fn read_earlier_exports(&mut self, rng: &mut SeededRng, count: usize) {
        let earlier: Vec<Number> = (0..self.state.exports.len().saturating_sub(1)).collect();
        for number in rng.sample(earlier, count) {
            if self.state.is_export_still_described(number) {
                self.read_export(number);
            }
        }
    }
}

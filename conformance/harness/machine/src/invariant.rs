//! The invariant: whatever should be recoverable is recovered and compared.
//!
//! It follows from the state alone, so no list of operations can forget what an event might have damaged. Every table and every
//! backup is checked. Instants and the files of exports pile up, so each check takes the latest and a sample of the others.
//!
//! `Operation::Check` runs it.
//!
//! - An *instant* is a time that the program saves, in order to restore or export it later.
//! - The *period* of an incremental export is the time between two instants.

mod instants;
mod past;

use lookback_traffic::rng::SeededRng;

use crate::operation::{Name, Number, Operation, Source};
use crate::time::{BAND_S, INSTANT_S, PERIOD_S_MIN};
use crate::{Feature, Machine};

impl Machine {
    /// Checks the whole invariant, with up to `instant_count` earlier instants of each table, and as many earlier exports.
    pub fn check_invariant(&mut self, seed: u64, instant_count: usize) {
        let rng = &mut SeededRng::new(seed, 0);
        self.seed = seed;
        self.await_jobs();
        let has_past = self.state.has_any_window();
        if has_past {
            self.make_writes_recoverable();
        }
        self.check_changed_settings();
        self.check_live_tables();
        for name in self.state.table_names() {
            // Check about one instant for every three distinct states that the table has been in.
            let count_max = (self.state.recoverable_state_count(name) + 1) / 3;
            self.check_past(rng, name, instant_count.min(count_max));
        }
        for number in self.state.existing_backups() {
            self.recover_with_any_overrides(rng, Source::Backup(number));
        }
        self.list_backups(rng);
        self.describe_recoveries();
        // This comes after the new exports, which may have damaged the files of earlier ones.
        self.read_earlier_exports(rng, instant_count);
        if has_past && self.state.can_wait(BAND_S) {
            // Save an instant at which the next check can start the period of an incremental export.
            self.save_instant();
            self.wait(BAND_S);
        }
    }

    /// Checks only the part of the invariant that is about the past of one table.
    pub fn check_past_alone(&mut self, name: Name, seed: u64, instant_count: usize) {
        self.make_writes_recoverable();
        self.check_past(&mut SeededRng::new(seed, 0), name, instant_count);
    }

    /// Saves an instant after the last writes, and waits until it is restorable. It is late enough to end the period of an
    /// incremental export. If time is short, it is only far enough from the writes for a restore.
    fn make_writes_recoverable(&mut self) {
        let mut distance_s = BAND_S;
        if self.has(Feature::IncrementalExports) {
            distance_s += PERIOD_S_MIN;
        }
        if !self.state.can_wait(distance_s + self.state.lag_s()) {
            if !self.state.can_wait(2 * INSTANT_S) {
                return;
            }
            distance_s = INSTANT_S;
        }
        self.wait(distance_s);
        self.save_instant();
        if !self.attempt(&Operation::AwaitRestorable) {
            // The next write still has to keep its distance from the instant.
            self.wait(INSTANT_S);
        }
    }

    /// Starts a job if that is possible, and compares its result. Returns whether it has started.
    fn recover(&mut self, job: &Operation) -> bool {
        let has_started = self.attempt(job);
        self.await_jobs();
        has_started
    }

    fn recover_with_any_overrides(&mut self, rng: &mut SeededRng, source: Source) {
        let overrides = self.state.any_overrides(rng);
        self.recover(&Operation::Restore {
            source,
            name: None,
            overrides,
        });
    }

    /// Rereads the files of up to `count` randomly chosen exports, other than the latest.
    fn read_earlier_exports(&mut self, rng: &mut SeededRng, count: usize) {
        let earlier: Vec<Number> = (0..self.state.exports.len().saturating_sub(1)).collect();
        for number in rng.sample(earlier, count) {
            if self.state.is_described(number) {
                self.read_export(number);
            }
        }
    }
}

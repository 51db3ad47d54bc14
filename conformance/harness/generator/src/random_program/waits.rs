//! Generates the waits of random programs, from a second to more than 35 days.
//!
//! Around them it saves *instants*: times that the program remembers with [`SaveInstant`], in order to restore or
//! export them later. The items at an instant are predictable only if no write is near it: none within [`INSTANT_S`]
//! for a restore, or [`BAND_S`] for an export.

use lookback_machine::operation::Operation::{self, CheckExpiry, SaveInstant, Wait};
use lookback_machine::operation::{Name, Number};
use lookback_machine::random::Random;
use lookback_machine::time::{BAND_S, DAY_S, EXPIRY_WAIT_S_MIN, HOUR_S, INSTANT_S, PERIOD_S_MIN};

use super::Generator;

/// No long wait takes a program beyond this time.
const PROGRAM_S_MAX: i64 = 120 * DAY_S;
/// How many waits of a program may see items expire. Each may take a minute of real time.
const EXPIRY_WAITS_MAX: usize = 1;

/// The possible gaps between a random instant and the nearest writes. Most are long enough to make a restore of that
/// instant predictable, and the longer ones an export too.
const MARGINS_S: [i64; 8] = [1, INSTANT_S, INSTANT_S, INSTANT_S, BAND_S, BAND_S, BAND_S, PERIOD_S_MIN];

impl Generator {
    /// Saves an instant with no write for `margin_s` on either side. If too little waiting time is left, it uses the
    /// smaller margin that a restore needs, or saves no instant.
    pub fn save_quiet_instant(&mut self, mut margin_s: i64) {
        if !self.state().can_wait(2 * margin_s) {
            margin_s = margin_s.min(INSTANT_S);
        }
        if self.state().can_wait(2 * margin_s) {
            self.apply_all(Operation::quiet_instant(margin_s));
        }
    }

    /// A random instant at which the table had other items than now, if there is one. A read of it may be off by
    /// `tolerance_s`.
    pub fn any_earlier_instant(&mut self, table: Name, tolerance_s: i64) -> Option<Number> {
        let count = 1;
        let state = &self.machine.state;
        let mut instants = state.earlier_instants(&mut self.rng, table, tolerance_s, count);
        instants.pop()
    }

    /// Saves an instant, and writes after it.
    pub fn save_instant_and_write(&mut self, table: Name) {
        let margin_s = self.rng.one_of(&MARGINS_S);
        self.save_quiet_instant(margin_s);
        self.send_single_writes(table);
    }

    /// Waits for 9 or 20 hours, with writes before and after. One incremental export can cover both, and its period is
    /// likely to span midnight.
    pub fn wait_for_hours(&mut self, table: Name) {
        self.save_quiet_instant(BAND_S);
        self.send_single_writes(table);
        let hours = self.rng.one_of(&[20, 20, 9]);
        self.apply(Wait(hours * HOUR_S));
        self.send_single_writes(table);
        self.save_quiet_instant(BAND_S);
    }

    pub fn wait_for_days(&mut self) {
        let days = self.rng.one_of(&[1, 1, 3, 8, 20, 33, 36]);
        self.wait_between_instants(days * DAY_S + HOUR_S);
    }

    /// A long wait, with an instant before and after it. If items expire meanwhile, all tables are checked. Returns
    /// `false`, and does nothing, if the program cannot afford the wait.
    pub fn wait_between_instants(&mut self, seconds: i64) -> bool {
        let state = self.state();
        if state.now.s_min + seconds >= PROGRAM_S_MAX || !state.can_wait(seconds) {
            return false;
        }
        let sees_expiry = seconds >= EXPIRY_WAIT_S_MIN && state.would_expire(seconds);
        if sees_expiry && self.expiry_wait_count >= EXPIRY_WAITS_MAX {
            return false;
        }
        self.apply_all([Wait(BAND_S), SaveInstant, Wait(seconds)]);
        if sees_expiry {
            self.expiry_wait_count += 1;
            for table in self.state().table_names() {
                self.apply(CheckExpiry(table));
            }
        }
        self.save_quiet_instant(BAND_S);
        true
    }
}

//! Generates a program for a service whose clock cannot be advanced, so that every wait takes real time. `Plan::script` calls it.
//!
//! The contents of a backup or an export are predictable only a minute after the last write, and by default a program can afford that wait
//! only once. It reserves the time for one *pause*, which comes after two backups of one table and before all tables are recovered. Other
//! operations share the remaining time, and are skipped if they need more.
//!
//! - The *lag* is how far the latest restorable time is behind the present.
//! - An *instant* is a time that the program saves, in order to restore or export it later.
//! - A *burst* is a scheduled program with much data, or with every variant of one thing.

use super::bursts::Burst;
use super::{Draw, Plan};
use crate::object::Format;
use crate::operation::Operation::{self, Await, AwaitRestorable, DeleteBackup, SaveInstant, Wait};
use crate::operation::{Export, Name, Number, Scope};
use crate::state::State;
use crate::time::{BAND_S, INSTANT_S, PERIOD_S_MIN};
use crate::{Feature, Known};

/// The limit on operations. Short programs let more of them wait concurrently.
const LENGTH_MAX: usize = 45;
/// If there is time to spare, the operations before the pause get at least this much: enough for an instant that can begin a period.
const BEFORE_PAUSE_S_MIN: i64 = 2 * BAND_S;

impl Plan {
    /// The same plan for a program whose waits take at most so long in all.
    #[must_use]
    pub fn on_real_clock(mut self, wait_s_max: u64) -> Self {
        self.features.extend(Feature::OF_REAL_CLOCK);
        self.wait_s_max = Some(wait_s_max.try_into().unwrap_or(i64::MAX));
        // The waits on a real clock are too short for any item to expire.
        if self.burst == Some(Burst::Expiry) {
            self.burst = None;
        }
        if self.burst.is_none() {
            self.length = self.length.min(LENGTH_MAX);
        }
        self
    }
}

impl Feature {
    /// How long a program on a real clock must be allowed to wait for this feature to be of use, given the service's others.
    pub fn wait_s_min(self, others: impl IntoIterator<Item = Self>) -> u64 {
        let lag_s = State::new(others).lag_s();
        let wait_s = match self {
            Self::IncrementalExports | Self::OpenPeriods => {
                BEFORE_PAUSE_S_MIN + pause_and_period_s(lag_s)
            }
            // With this much time, a program can wait out the lag, and so gets exact restores from any service.
            Self::NoLag => pause_and_restore_s(lag_s),
            _ => 0,
        };
        wait_s.unsigned_abs()
    }
}

/// The time for the pause, and for the invariant to end the period of an incremental export and to wait until that is restorable.
fn pause_and_period_s(lag_s: i64) -> i64 {
    BAND_S + (BAND_S + PERIOD_S_MIN) + lag_s
}

/// The time for the pause, and for the invariant to save an instant and to wait until that is restorable.
fn pause_and_restore_s(lag_s: i64) -> i64 {
    BAND_S + INSTANT_S + lag_s
}

impl Draw {
    pub fn around_one_pause(&mut self, plan: &Plan) {
        let reserved_s = self.reserved_s(plan);
        self.machine.state.spend(reserved_s);
        if let Some(burst) = plan.burst {
            self.burst(burst, 0);
        } else {
            self.deal_until(plan.length * 2 / 3);
        }
        let tables = self.state().table_names();
        let earlier_backup = match plan.burst {
            Some(_) => None,
            None => self.two_backups(),
        };
        self.apply(Await);

        self.machine.state.give_back(reserved_s);
        self.pause_for_a_minute();
        for table in tables {
            self.plain_backup(table);
            if plan.burst.is_some() {
                self.export_in_both_formats(table);
            }
        }
        // A store may keep the new backup as a difference from the earlier one, or let them share their items.
        if let Some(number) = earlier_backup
            && self.chance(60)
        {
            self.apply(DeleteBackup(number));
        }
        self.check_invariant(3);

        if !plan.burst.is_some_and(Burst::keeps_its_items) {
            self.deal_until(self.machine.operation_count() + plan.length / 3);
            self.check_invariant(1);
        }
    }

    /// How much of the time for waits is kept for the pause and what follows it.
    fn reserved_s(&self, plan: &Plan) -> i64 {
        let whole_s = self.state().wait_s_left.known("the time for waits");
        let lag_s = self.state().lag_s();
        let has_lag = !self.has(Feature::NoLag);
        // If the service has no lag, one in four programs without a burst skips the pause, and uses the time to save several instants.
        let skips_pause = !has_lag && plan.burst.is_none() && plan.number % 4 == 2;

        // Possible reservations, in order of preference. The first that fits into the time limit is used.
        let mut reservations_s = Vec::new();
        if self.has(Feature::IncrementalExports) {
            reservations_s.push(pause_and_period_s(lag_s));
        }
        if has_lag {
            reservations_s.push(pause_and_restore_s(lag_s));
        }
        if !skips_pause {
            reservations_s.push(BAND_S);
        }
        reservations_s.push(2 * INSTANT_S);
        let needed_s = reservations_s
            .into_iter()
            .find(|&wanted_s| wanted_s <= whole_s);

        let spare_s = whole_s - needed_s.unwrap_or(whole_s);
        let before_pause_s = spare_s.min(BEFORE_PAUSE_S_MIN).max(spare_s / 2);
        whole_s - before_pause_s
    }

    /// Takes two backups of the table in focus, which must not have the writes after the pause. Returns the number of the second.
    fn two_backups(&mut self) -> Option<Number> {
        let table = self.focus?;
        self.plain_backup(table)?;
        self.uniform_writes(table);
        let second = self.state().backups.len();
        self.plain_backup(table)?;
        Some(second)
    }

    /// Waits for a minute if there is time. It saves an instant near the start, and on a service without lag waits until that is
    /// restorable.
    fn pause_for_a_minute(&mut self) {
        if !self.state().can_wait(BAND_S) {
            return;
        }
        let end_s = self.state().now.s_min + BAND_S;
        self.apply_all([Wait(INSTANT_S), SaveInstant]);
        if self.state().has_any_window() && self.has(Feature::NoLag) {
            self.apply(AwaitRestorable);
        }
        self.apply(Wait(end_s - self.state().now.s_min));
    }

    /// A check of the invariant exports a table in only one format, and the items of a burst should go through both.
    fn export_in_both_formats(&mut self, table: Name) {
        if !self.has(Feature::Exports) {
            return;
        }
        let export = Export::plain(table, Scope::Present);
        self.apply(Operation::Export(export));
        if self.has(Feature::IonExports) {
            self.apply(Operation::Export(export.in_format(Format::Ion)));
        }
    }

    /// Waits between a table's first writes and the start of its recovery window, if restores will not wait out the lag. Such a restore is
    /// only guaranteed to include writes from well before the window began.
    pub fn keep_distance_from_window(&mut self) {
        if self.has(Feature::RecentRestores) && !self.has(Feature::NoLag) {
            self.apply(Wait(INSTANT_S));
        }
    }
}

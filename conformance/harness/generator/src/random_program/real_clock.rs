//! Generates a program for a service whose clock cannot be advanced, so that every wait takes real time. `Plan::script`
//! calls it.
//!
//! The contents of a backup or an export are predictable only a minute ([`BAND_S`]) after the last write, and by
//! default a program can afford that wait only once. So it is built around one *pause*:
//!
//! 1. Time is reserved for the pause, and for the waits of the check after it.
//! 2. Random operations share the remaining time. Those that would wait longer are skipped.
//! 3. The program pauses for a minute.
//! 4. All tables are backed up, recovered and compared, and a few more operations follow.
//!
//! The *lag* is how far the service's latest restorable time is behind the present. A restore to a point in time has to
//! wait that out.

use lookback_machine::object::ImportFormat;
use lookback_machine::operation::Operation::{self, Await, AwaitRestorable, DeleteBackup, SaveInstant, Wait};
use lookback_machine::operation::{Export, ExportScope, Name, Number};
use lookback_machine::random::Random;
use lookback_machine::state::MachineState;
use lookback_machine::time::{BAND_S, INSTANT_S, PERIOD_S_MIN};
use lookback_machine::{Feature, Known};

use super::bursts::Burst;
use super::{Generator, ProgramPlan};

const PAUSE_S: i64 = BAND_S;
/// The limit on operations. Short programs let more of them wait concurrently.
const LENGTH_MAX: usize = 45;
/// If there is time to spare, the operations before the pause get at least this much. It is enough to save a time with
/// no write within a minute of it, at which an incremental export can begin.
const BEFORE_PAUSE_S_MIN: i64 = 2 * BAND_S;

impl ProgramPlan {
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

/// How long a program on a real clock must be allowed to wait for a feature to be of use, given the service's
/// others.
pub fn wait_s_min(feature: Feature, others: impl IntoIterator<Item = Feature>) -> u64 {
    let lag_s = MachineState::new(others).lag_s();
    let wait_s = match feature {
        Feature::IncrementalExports | Feature::OpenPeriods => BEFORE_PAUSE_S_MIN + pause_and_period_s(lag_s),
        // With this much time, a program can wait out the lag, and so gets exact restores from any service.
        Feature::NoLag => pause_and_restore_s(lag_s),
        _ => 0,
    };
    wait_s.unsigned_abs()
}

/// The time for the pause, and for the check after it to make an incremental export.
fn pause_and_period_s(lag_s: i64) -> i64 {
    let end_of_period_s = BAND_S + PERIOD_S_MIN;
    PAUSE_S + end_of_period_s + lag_s
}

/// The time for the pause, and for the check after it to save a time and to wait until that is restorable.
fn pause_and_restore_s(lag_s: i64) -> i64 {
    PAUSE_S + INSTANT_S + lag_s
}

impl Generator {
    /// Generates the main part of a program on a real clock.
    pub fn generate_around_one_pause(&mut self, plan: &ProgramPlan) {
        // Count the reserved time as spent for now, so that the first operations cannot use it.
        let reserved_s = self.reserved_s(plan);
        self.machine.state.spend_wait_time(reserved_s);
        let mut earlier_backup = None;
        if let Some(burst) = plan.burst {
            // No random operations fill the program up after the burst.
            let length = 0;
            self.generate_burst(burst, length);
        } else {
            // Two thirds of the operations come before the pause, and the last third after it.
            self.deal_until(plan.length * 2 / 3);
            earlier_backup = self.two_backups();
        }
        self.apply(Await);

        self.machine.state.refund_wait_time(reserved_s);
        self.pause_for_a_minute();
        self.recover_after_pause(plan, earlier_backup);

        let must_keep_items = plan.burst.is_some_and(Burst::keeps_its_items);
        if !must_keep_items {
            self.deal_until(self.machine.operation_count() + plan.length / 3);
            self.check_invariant(1);
        }
    }

    /// Backs up every table, may delete a backup from before the pause, and then recovers and compares everything.
    fn recover_after_pause(&mut self, plan: &ProgramPlan, earlier_backup: Option<Number>) {
        for table in self.state().table_names() {
            self.take_backup_at_once(table);
            if plan.burst.is_some() {
                self.export_in_both_formats(table);
            }
        }
        // A store may keep the new backup as a difference from the earlier one, or let them share their items.
        if let Some(number) = earlier_backup
            && self.rng.chance(60)
        {
            self.apply(DeleteBackup(number));
        }
        self.check_invariant(3);
    }

    /// How much of the time for waits is kept for the pause and what follows it. The limit is divided in two steps:
    ///
    /// 1. The longest of the [useful reservations](Self::useful_reservations_s) that fits is set aside. If none fits,
    ///    the whole limit is.
    /// 2. Of the spare time, the operations before the pause get half, but at least [`BEFORE_PAUSE_S_MIN`] if there is
    ///    that much. The rest is reserved too.
    ///
    /// For example, with a limit of 75 s only the pause of 61 s fits, and the operations before it get the other 14 s.
    fn reserved_s(&self, plan: &ProgramPlan) -> i64 {
        let limit_s = self.state().wait_s_left.known("the time for waits");
        let mut reservations_s = self.useful_reservations_s(plan).into_iter();
        let needed_s = reservations_s.find(|&reservation_s| reservation_s <= limit_s).unwrap_or(limit_s);

        let spare_s = limit_s - needed_s;
        let before_pause_s = (spare_s / 2).max(BEFORE_PAUSE_S_MIN).min(spare_s);
        limit_s - before_pause_s
    }

    /// The times that would be worth reserving. They are in descending order, because the caller takes the first that
    /// fits.
    fn useful_reservations_s(&self, plan: &ProgramPlan) -> Vec<i64> {
        let lag_s = self.state().lag_s();
        let has_lag = !self.has(Feature::NoLag);
        // If the service has no lag, one in four programs without a burst reserves no time for the pause alone, and can
        // use it for several short waits. It still pauses if enough time is left, as after the reservation for an
        // incremental export.
        let prefers_short_waits = !has_lag && plan.burst.is_none() && plan.number % 4 == 2;

        let mut reservations_s = Vec::new();
        if self.has(Feature::IncrementalExports) {
            reservations_s.push(pause_and_period_s(lag_s));
        }
        if has_lag {
            reservations_s.push(pause_and_restore_s(lag_s));
        }
        if !prefers_short_waits {
            reservations_s.push(PAUSE_S);
        }
        // Enough to save one time that can be restored, with a margin on either side.
        reservations_s.push(2 * INSTANT_S);
        reservations_s
    }

    /// Takes two backups of the most used table, with writes between them. Returns the number of the second, if both
    /// were possible.
    fn two_backups(&mut self) -> Option<Number> {
        let table = self.focus?;
        if !self.take_backup_at_once(table) {
            return None;
        }
        self.send_writes_of_one_kind(table);
        let second = self.state().backups.len();
        self.take_backup_at_once(table).then_some(second)
    }

    /// Waits for a minute if there is time. It saves a time near the start, and on a service without lag waits until
    /// that is restorable.
    fn pause_for_a_minute(&mut self) {
        if !self.state().can_wait(PAUSE_S) {
            return;
        }
        let end_s = self.state().now.s_min + PAUSE_S;
        self.apply_all([Wait(INSTANT_S), SaveInstant]);
        if self.state().has_any_window() && self.has(Feature::NoLag) {
            self.apply(AwaitRestorable);
        }
        // The waits above are part of the pause, so only its remainder is left.
        self.apply(Wait(end_s - self.state().now.s_min));
    }

    /// Exports a table as JSON and as Ion. The usual check exports only one format, but the items of a burst should go
    /// through both.
    fn export_in_both_formats(&mut self, table: Name) {
        if !self.has(Feature::Exports) {
            return;
        }
        let export = Export::plain(table, ExportScope::Present);
        self.apply(Operation::Export(export));
        if self.has(Feature::IonExports) {
            self.apply(Operation::Export(export.in_format(ImportFormat::Ion)));
        }
    }

    /// Waits briefly between a table's first writes and turning its recovery on, if the program will restore times that
    /// are still within the lag. Such a restore is only certain to include the writes from well before recovery was
    /// turned on.
    pub fn wait_before_enabling_recovery(&mut self) {
        if self.has(Feature::RecentRestores) && !self.has(Feature::NoLag) {
            self.apply(Wait(INSTANT_S));
        }
    }
}

//! The events of ordinary programs that test the *recovery window*, the interval of times to which a table can be
//! restored. They move its start, for example by shortening the recovery period, and recover times at or near its ends.
//!
//! A service may trim its history only when it is written to, so a write follows each change and each long wait.

use lookback_machine::operation::Operation::{self, Configure, Wait};
use lookback_machine::operation::{Name, Setting, WindowEnd};
use lookback_machine::random::Random;
use lookback_machine::time::{BAND_S, DAY_S, HOUR_S, RETENTION_DAYS};

use crate::random_program::Generator;

/// A capture (a saved time and a backup) is recovered this long before it may leave the window: enough for three jobs.
const WINDOW_MARGIN_S: i64 = 5 * HOUR_S;

impl Generator {
    /// Turns point-in-time recovery on without naming a period, even if it is on already.
    pub(super) fn turn_recovery_on(&mut self, table: Name) {
        if self.needs_recovery() {
            self.configure(table, Setting::Recovery { period_days: None });
        }
    }

    /// The period of a table's window in seconds, if it has one and the program can wait for weeks.
    fn awaitable_period_s(&self, table: Name) -> Option<i64> {
        let window = self.state().window(table)?;
        (!self.state().has_real_clock()).then_some(window.period_days * DAY_S)
    }

    /// Writes an item that holds the time of its write, and changes others.
    fn write_with_stamp(&mut self, table: Name) {
        if let Some(key) = self.new_key(table) {
            self.apply(Operation::Stamp { table, key });
        }
        self.rewrite_hot_item(table);
        self.write_each_basic_change(table);
    }

    pub(super) fn turn_recovery_off_and_on(&mut self, table: Name) {
        // Check the window first: turning recovery off discards it, with any defects in it.
        self.recover_earlier_instant(table);
        if !self.try_apply(Configure(table, Setting::NoRecovery)) {
            return;
        }
        for _ in 0..3 {
            self.write_any_kind(table);
        }
        self.let_time_pass(table);
        self.apply(Wait(BAND_S));
        self.turn_recovery_on(table);
        self.apply(Wait(3 * BAND_S));
        self.write_with_stamp(table);
        self.recover_reported_end(table, WindowEnd::Earliest);
    }

    /// Names the period that the table has already, as a deployment tool does.
    pub(super) fn set_same_period(&mut self, table: Name) {
        if let Some(days) = self.state().window(table).map(|window| window.period_days) {
            self.set_recovery_period(table, days);
        }
    }

    pub(super) fn shorten_period_and_use_it(&mut self, table: Name) {
        self.shorten_period(table);
        self.recover_just_inside_window(table);
    }

    /// Gives a table some days of history, and then sets a recovery period that drops the older part of it.
    fn shorten_period(&mut self, table: Name) {
        if self.state().window(table).is_none() {
            return;
        }
        let days = self.rng.one_of(&[2, 3, 7]);
        self.write_with_stamp(table);
        self.write_any_kind(table);
        self.wait_between(days * DAY_S, 2 * days * DAY_S);
        let kept = self.capture(table);
        self.write_with_stamp(table);
        self.wait_between(HOUR_S, days * DAY_S - DAY_S);
        self.set_recovery_period(table, days);
        self.write_any_kind(table);
        if let Some(capture) = kept {
            self.recover_capture(capture);
        }
    }

    pub(super) fn shorten_and_lengthen_period(&mut self, table: Name) {
        self.shorten_period(table);
        self.lengthen_period(table);
    }

    /// Lets a short period drop history as time passes, and then lengthens it.
    pub(super) fn outgrow_and_lengthen_period(&mut self, table: Name) {
        if self.state().window(table).is_some() {
            let days = self.rng.one_of(&[1, 2, 7]);
            self.set_recovery_period(table, days);
            self.apply(Wait(HOUR_S));
            self.outgrow_window(table);
            self.lengthen_period(table);
        }
    }

    /// A longer period brings no history back (PITR-CFG-018), but keeps the new history for longer.
    fn lengthen_period(&mut self, table: Name) {
        let Some(old_days) = self.state().window(table).map(|window| window.period_days) else {
            return;
        };
        self.set_recovery_period(table, RETENTION_DAYS);
        self.recover_reported_end(table, WindowEnd::Earliest);
        if let Some(capture) = self.capture(table) {
            self.write_with_stamp(table);
            self.wait_between((old_days + 1) * DAY_S, (old_days + 2) * DAY_S);
            self.write_any_kind(table);
            self.recover_capture(capture);
        }
    }

    pub(super) fn recover_both_reported_ends(&mut self, table: Name) {
        self.recover_reported_end(table, WindowEnd::Earliest);
        if self.state().window(table).is_some() {
            self.apply_all([Wait(BAND_S), Operation::AwaitRestorable]);
            self.recover_reported_end(table, WindowEnd::Latest);
        }
    }

    /// Recovers a capture in the last hours before it leaves the window.
    pub(super) fn recover_just_inside_window(&mut self, table: Name) {
        if let Some(period_s) = self.awaitable_period_s(table)
            && let Some(capture) = self.capture(table)
        {
            self.write_with_stamp(table);
            self.apply(Wait(period_s - WINDOW_MARGIN_S));
            self.write_any_kind(table);
            self.recover_capture(capture);
        }
    }

    /// Waits until all writes so far are older than the window. Their effects, deletions included, must remain.
    pub(super) fn outgrow_window(&mut self, table: Name) {
        let Some(period_s) = self.awaitable_period_s(table) else {
            return;
        };
        self.write_with_stamp(table);
        // This capture is still in the window at the end, and the writes before it are not.
        self.wait_between(period_s * 3 / 4, period_s * 3 / 2);
        let capture = self.capture(table);
        self.write_with_stamp(table);
        self.wait_between(period_s * 2 / 5, period_s * 3 / 5);
        self.write_any_kind(table);
        if let Some(capture) = capture {
            self.recover_capture(capture);
        }
        self.recover_reported_end(table, WindowEnd::Earliest);
    }
}

//! Appends waits, and saves *instants*: timestamps to which the program can later restore or export. Called from
//! `Machine::apply`, and by other operations that need time to pass.
//!
//! The *lag* is how far the latest restorable time is behind the present. A table's *window* is the period that
//! point-in-time recovery can reach.

use lookback_case_format::program::build;
use serde_json::json;

use super::NO_CLAUSE;
use crate::Machine;
use crate::operation::{Name, Number, Operation};
use crate::step::{NOW, define, seconds_after, variable};
use crate::time::{BAND_S, INSTANT_S, LAG_WAIT_S, NO_LAG_WAIT_S, WINDOW_EXTENSION_S_MAX};

impl Machine {
    pub fn wait(&mut self, seconds: i64) {
        // Compare the results of jobs first. If a restored table became ACTIVE before it had all its items, the wait
        // would hide that defect.
        self.await_jobs();
        self.label_next_steps("wait", NO_CLAUSE);
        self.push(build::wait(seconds as f64));
        self.state.spend_wait_time(seconds);
        // The runner may treat a long wait as a wait for the lag, and extend it for a service that lags more.
        let may_be_extended = seconds >= LAG_WAIT_S / 2;
        let extension_s = if may_be_extended { WINDOW_EXTENSION_S_MAX } else { 0 };
        self.state.advance_time(seconds, extension_s);
    }

    /// Waits until `gap_s` after an event, if there was one.
    pub fn wait_after(&mut self, event_s: Option<i64>, gap_s: i64) {
        let remaining_s = self.state.remaining_s(event_s, gap_s);
        if remaining_s > 0 {
            self.wait(remaining_s);
        }
    }

    /// Waits out the lag, after which the time at the start of the wait is restorable.
    pub fn await_restorable(&mut self) {
        self.await_jobs();
        self.label_next_steps("wait", NO_CLAUSE);
        self.push(build::wait_for_lag());
        self.state.restorable_s = Some(self.state.now.s_min);
        self.state.spend_wait_time(self.state.lag_s());
        // On a real clock, the runner ends this wait early if the service reports no lag.
        let shortest_s = if self.state.has_real_clock() { NO_LAG_WAIT_S } else { LAG_WAIT_S };
        let longest_s = LAG_WAIT_S + WINDOW_EXTENSION_S_MAX;
        self.state.advance_time(shortest_s, longest_s - shortest_s);
    }

    /// Waits until a past time is restorable. Does nothing if it is already, or if the program may not wait so long.
    pub fn wait_until_restorable(&mut self, at_s: i64) {
        if !self.state.is_restorable(at_s) {
            self.attempt(&Operation::AwaitRestorable);
        }
    }

    /// Like [`Self::wait_until_restorable`], for an instant in the window of a table.
    pub fn await_instant(&mut self, table: Name, instant: Number) {
        if let Some(time) = self.state.time_in_window(table, instant) {
            self.wait_until_restorable(time.s_min);
        }
    }

    /// Saves the present as the next instant, and adds it to the window of each table that is certain to reach it.
    pub fn save_instant(&mut self) {
        let number = self.state.next_instant();
        let now = self.state.now;
        self.push(define("instant", number, json!(NOW)));
        self.state.instants.push(now);
        for table in &mut self.state.tables {
            let Some(window) = &mut table.window else {
                continue;
            };
            // A service may place the start of the window a little after the request that turned recovery on.
            let has_certainly_begun = window.since_s + INSTANT_S <= now.s_min;
            if has_certainly_begun {
                window.instants.push(number);
            }
        }
    }

    /// Saves the time that is exactly so many seconds after the instant `from`, once it is far enough in the past.
    pub fn save_instant_after(&mut self, table: Name, from: Number, seconds: i64) {
        let number = self.state.next_instant();
        let time = self.state.instant(from).plus(seconds);
        self.wait_after(Some(time.s_min), BAND_S);
        let sum = seconds_after(&variable("instant", from), seconds);
        self.push(define("instant", number, sum));
        self.state.instants.push(time);
        self.state.window_mut(table).instants.push(number);
    }

    pub fn forget_instant(&mut self, table: Name, instant: Number) {
        let window = self.state.window_mut(table);
        window.instants.retain(|&other| other != instant);
    }

    /// Defines a [`variable`] with the whole seconds of `time` plus `ahead_s`, as the text of a number. Returns the
    /// variable.
    pub fn define_whole_seconds(&mut self, kind: &str, number: usize, time: &str, ahead_s: i64) -> String {
        let exact = format!("exact_{kind}");
        self.push(define(&exact, number, seconds_after(time, ahead_s)));
        // Appending "." turns the number into a string that is certain to contain a point. The part before the first
        // point is the whole seconds.
        let before_point = json!({ "$first": [variable(&exact, number) + ".", "."] });
        self.push(define(kind, number, before_point));
        variable(kind, number)
    }
}

//! The state machine's view of a table's recovery window: the times that point-in-time recovery can reach, and what a
//! restore holds.
//!
//! An *instant* is a time that the program has saved in a variable, identified by its number.

use super::MachineState;
use super::tables::{Shape, Snapshot};
use crate::Known;
use crate::history::ReadInterval;
use crate::operation::{Name, Number};
use crate::time::{BAND_S, DAY_S, INSTANT_S, JOB_S_MAX, RETENTION_DAYS, RETENTION_S, Time};

#[derive(Clone)]
pub struct Window {
    /// When point-in-time recovery was turned on.
    pub since_s: i64,
    /// The same time if every call is as slow as it may be.
    since_s_max: i64,
    /// Whether its start may have moved on, because it has been as long as its period.
    pub may_have_slid: bool,
    pub period_days: i64,
    /// The instants that are inside the window on every correct service.
    pub instants: Vec<Number>,
}

impl Window {
    /// A new window with the default period.
    pub fn since(since: Time) -> Self {
        Self {
            since_s: since.s_min,
            since_s_max: since.s_max,
            may_have_slid: false,
            period_days: RETENTION_DAYS,
            instants: Vec::new(),
        }
    }

    /// Drops the instants that might leave the window before a job that starts now has ended. `times` has the time of
    /// every instant.
    pub fn drop_old_instants(&mut self, times: &[Time], now: Time) {
        let earliest_s = now.s_max + JOB_S_MAX - self.period_days * DAY_S;
        self.may_have_slid |= self.since_s_max <= earliest_s;
        self.instants.retain(|&number| times.get(number).known("an instant").s_max > earliest_s);
    }
}

impl MachineState {
    /// `None` if the table does not exist, or has no point-in-time recovery.
    pub fn window(&self, name: Name) -> Option<&Window> {
        self.table(name)?.window.as_ref()
    }

    /// The window of a table that is known to have one.
    #[track_caller]
    pub fn window_mut(&mut self, name: Name) -> &mut Window {
        let table = self.existing_mut(name);
        table.window.as_mut().known("a recovery window")
    }

    /// Whether any existing table has point-in-time recovery.
    pub fn has_any_window(&self) -> bool {
        self.positions.keys().any(|it| self.window(it).is_some())
    }

    #[track_caller]
    pub fn instant(&self, number: Number) -> Time {
        *self.instants.get(number).known("an instant")
    }

    /// The number that the next saved instant will get.
    pub fn next_instant(&self) -> Number {
        self.instants.len()
    }

    /// Whether the latest restorable time is known to have reached this time.
    pub fn is_restorable(&self, at_s: i64) -> bool {
        self.restorable_s.is_some_and(|latest_s| at_s <= latest_s)
    }

    /// The time of an instant, if that is certainly in the window of a table.
    pub fn time_in_window(&self, name: Name, instant: Number) -> Option<Time> {
        if !self.window(name)?.instants.contains(&instant) {
            return None;
        }
        self.instants.get(instant).copied()
    }

    /// Whether an instant is certainly too early for the window of a table.
    pub fn is_before_window(&self, name: Name, instant: Number) -> bool {
        let Some(window) = self.window(name) else {
            return false;
        };
        // The service may have reset a shorter recovery period (PITR-CFG-013), so assume the longest one.
        let start_s = window.since_s.max(self.now.s_min - RETENTION_S);
        self.instant(instant).s_min + BAND_S <= start_s
    }

    /// What a restore of a table to an instant holds.
    pub fn snapshot_at(&self, name: Name, instant: Number) -> Snapshot {
        let at_s = self.instant(instant).s_min;
        let mut snapshot = self.snapshot(name, at_s, INSTANT_S);
        if !self.is_restorable(at_s) {
            // A service that accepts a time after its latest restorable one may restore any earlier time
            // (PITR-RESTORE-004).
            let since_s = self.window(name).known("a recovery window").since_s;
            // It still cannot go back beyond the start of the window, or beyond a time that is known to be restorable.
            let oldest_s = self.restorable_s.unwrap_or(since_s).max(since_s);
            snapshot.interval.from_s = ReadInterval::around(oldest_s, INSTANT_S).from_s;
        }
        snapshot
    }

    /// What a restore of a table to its latest restorable time holds. That time is between the last one that was
    /// awaited and now.
    pub fn snapshot_at_latest_time(&self, name: Name) -> Snapshot {
        let restorable_s = self.restorable_s.known("a restorable time");
        Snapshot {
            table: self.position(name),
            interval: ReadInterval {
                // Writes up to and including `restorable_s` are certain to be restored, so the doubt begins a second
                // later.
                from_s: restorable_s + 1,
                to_s: self.now.s_min + INSTANT_S,
            },
        }
    }

    /// What a recovery of a table holds, if its time is `margin_s` after the earliest restorable one, and it may be off
    /// by `tolerance_s`.
    pub fn snapshot_at_earliest_time(&self, name: Name, margin_s: i64, tolerance_s: i64) -> Snapshot {
        let window = self.window(name).known("a recovery window");
        let start_s_max = match (window.may_have_slid, window.instants.first()) {
            (false, _) => window.since_s + INSTANT_S,
            (true, Some(&oldest)) => self.instant(oldest).s_min,
            (true, None) => self.now.s_min,
        };
        Snapshot {
            table: self.position(name),
            interval: ReadInterval {
                from_s: ReadInterval::around(window.since_s, tolerance_s).from_s,
                to_s: ReadInterval::around(start_s_max + margin_s, tolerance_s).to_s,
            },
        }
    }

    /// The shape of a table that is restored to a point in time.
    pub fn shape_at(&self, snapshot: Snapshot) -> Shape {
        let table = self.table_of(snapshot);
        let from_s = snapshot.interval.from_s;
        let has_changed_since = table.reshaped_s.is_some_and(|changed_s| changed_s >= from_s);
        if has_changed_since {
            // The copy may have the indexes and the capacity of that time, or those of the present.
            table.shape.keys_only()
        } else {
            table.shape.clone()
        }
    }
}

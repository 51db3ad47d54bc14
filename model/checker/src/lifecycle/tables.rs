//! What the calls on a table name imply: whether the table exists, and how far back it can be restored.
//!
//! Calls that overlap, or whose outcome is unknown, form an *episode*. The state after it allows for any order of them,
//! and during it nothing is known.

use std::collections::BTreeMap;

use lookback_protocol::time::{DAY_US, SECOND_US};
use serde_json::Value;

use super::{ControlCall, ControlCalls, EDGE_TOLERANCE_US, Interval, SETTLING_US, Truth};

/// The window may begin at the whole second before recovery was enabled (PITR-CFG-024), and clocks are rounded too.
const ROUNDING_US: i64 = 2 * SECOND_US;

/// All that may be true of a table at one time.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Table {
    pub exists: Truth,
    /// Until then the table may be found although it was deleted, or not be found although it was created.
    pub settled_us: i64,
    pub has_recovery: Truth,
    /// Only meaningful if recovery may be enabled.
    pub window: Window,
}

/// The least and the greatest values that the recovery window's settings can have.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Window {
    /// The time before which no history is kept.
    start: Interval,
    pub period: Period,
}

/// The least and the greatest value that RecoveryPeriodInDays can have.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Period {
    pub days_min: i64,
    pub days_max: i64,
}

impl Period {
    fn or(self, other: Self) -> Self {
        Self { days_min: self.days_min.min(other.days_min), days_max: self.days_max.max(other.days_max) }
    }
}

impl Window {
    /// Where EarliestRestorableDateTime lies while the present lies in `now` (PITR-CFG-015).
    pub fn earliest(self, now: Interval) -> Interval {
        let Period { days_min, days_max } = self.period;
        let sliding = now.widened(days_max * DAY_US, -days_min * DAY_US);
        self.start.later(sliding.widened(EDGE_TOLERANCE_US, EDGE_TOLERANCE_US))
    }
}

impl Table {
    /// A table of which nothing is known. No record shows the edge of a full window, so a day is added to the period.
    pub const ANY: Self = Self {
        exists: Truth::Maybe,
        settled_us: i64::MAX,
        has_recovery: Truth::Maybe,
        window: Window { start: Interval::ALWAYS, period: Period { days_min: 1, days_max: 36 } },
    };

    fn without_recovery(exists: Truth, settled_us: i64) -> Self {
        Self { exists, settled_us, has_recovery: Truth::No, ..Self::ANY }
    }

    /// The state that allows for both.
    fn or(self, other: Self) -> Self {
        Self {
            exists: self.exists.or(other.exists),
            settled_us: self.settled_us.max(other.settled_us),
            has_recovery: self.has_recovery.or(other.has_recovery),
            window: match (self.has_recovery, other.has_recovery) {
                (Truth::No, _) => other.window,
                (_, Truth::No) => self.window,
                _ => Window {
                    start: self.window.start.or(other.window.start),
                    period: self.window.period.or(other.window.period),
                },
            },
        }
    }

    /// The state after a call has taken effect. A new table has no recovery (SYSTEM-BACKUP-012, RESTORED-SETTINGS-011).
    pub fn after(self, call: &ControlCall) -> Self {
        let effect = call.effect();
        let settled_us = effect.to_us.saturating_add(SETTLING_US);
        match call.operation.as_str() {
            "UpdateContinuousBackups" => {}
            "CreateTable" => return Self::without_recovery(Truth::Yes, settled_us),
            "DeleteTable" => return Self::without_recovery(Truth::No, settled_us),
            "ImportTable" => return self.or(Self::without_recovery(Truth::Yes, i64::MAX)),
            _ => return Self::without_recovery(Truth::Yes, i64::MAX),
        }
        // The call has found the table, unless that is being deleted.
        let found = match self.exists {
            Truth::No => Self::without_recovery(Truth::No, self.settled_us),
            _ => Self::without_recovery(Truth::Yes, self.settled_us.min(effect.to_us)),
        };
        let Some(period_days) = call.requested_recovery() else {
            return found;
        };
        let enabled = |start, period| Self { has_recovery: Truth::Yes, window: Window { start, period }, ..found };
        let days = period_days.unwrap_or(35);
        let period = Period { days_min: days, days_max: days };
        let started = enabled(effect.widened(ROUNDING_US, EDGE_TOLERANCE_US), period);
        // A longer period does not bring history back (PITR-CFG-018). Without one, the old one may stay (PITR-CFG-013).
        let changed =
            enabled(self.window.earliest(effect), period_days.map_or(self.window.period.or(period), |_| period));
        match self.has_recovery {
            Truth::No => started,
            Truth::Yes => changed,
            Truth::Maybe => changed.or(started),
        }
    }
}

struct Episode<'a> {
    calls: Vec<&'a ControlCall>,
    from_us: i64,
    to_us: i64,
    /// All that may be true during the episode, and after it.
    during: Table,
    after: Table,
}

/// The episodes of each table name, in the order of time.
#[derive(Default)]
pub(super) struct Tables<'a>(BTreeMap<&'a str, Vec<Episode<'a>>>);

impl<'a> Tables<'a> {
    pub fn new(calls: &'a ControlCalls) -> Self {
        let mut tables = Self::default();
        for call in calls.by_start().filter(|call| call.effects_max() > 0) {
            let name = match call.operation.as_str() {
                "DeleteTable" | "UpdateContinuousBackups" => call.source_table(),
                _ => call.created_table(),
            };
            let Some(name) = name else { continue };
            let episodes = tables.0.entry(name).or_default();
            let Interval { from_us, to_us } = call.effect();
            match episodes.last_mut().filter(|last| from_us < last.to_us) {
                Some(last) => {
                    last.calls.push(call);
                    last.to_us = last.to_us.max(to_us);
                }
                None => {
                    episodes.push(Episode { calls: vec![call], from_us, to_us, during: Table::ANY, after: Table::ANY })
                }
            }
        }
        for episodes in tables.0.values_mut() {
            episodes.iter_mut().fold(Table::ANY, |before, it| it.run(before));
        }
        tables
    }

    pub fn names(&self) -> impl Iterator<Item = &'a str> {
        self.0.keys().copied()
    }

    fn episodes(&self, name: Option<&str>) -> &[Episode<'a>] {
        name.and_then(|name| self.0.get(name)).map_or(&[], Vec::as_slice)
    }

    /// The state in which a call finds a table, and the last call that has changed it.
    pub fn before(&self, name: Option<&str>, call: &ControlCall) -> (Table, Option<&'a ControlCall>) {
        let episodes = self.episodes(name);
        let is_own = |it: &Episode<'_>| matches!(*it.calls, [only] if std::ptr::eq(only, call));
        let ended_count = episodes.partition_point(|it| it.to_us <= call.sent_us);
        let (earlier, later) = episodes.split_at(ended_count);
        let mut concurrent = later.iter().take_while(|it| it.from_us <= call.returned_us);
        let is_disturbed = concurrent.any(|it| it.from_us < call.returned_us && !is_own(it));
        match earlier.iter().rfind(|it| !is_own(it)) {
            Some(last) if !is_disturbed => (last.after, last.calls.last().copied()),
            _ => (Table::ANY, None),
        }
    }

    /// Whether the history has all calls on this name from `at_us` on.
    pub fn is_known_at(&self, name: Option<&str>, at_us: i64) -> bool {
        self.episodes(name).first().is_some_and(|it| it.to_us < at_us)
    }

    /// Whether one table has had this name during the whole interval.
    pub fn exists_throughout(&self, name: Option<&str>, Interval { from_us, to_us }: Interval) -> bool {
        let mut episodes = self.episodes(name).iter().take_while(|it| it.from_us <= to_us);
        self.is_known_at(name, from_us) && episodes.all(|it| it.to_us < from_us || it.during.exists == Truth::Yes)
    }

    /// The calls that may have deleted a table of this name with recovery enabled near this time, or have enabled
    /// recovery while it was being deleted (SYSTEM-BACKUP-009, -010).
    pub fn system_backup_causes(&self, name: Option<&str>, at_us: i64) -> Vec<&'a ControlCall> {
        let episodes = self.deletions_with_recovery(name, at_us);
        let calls = episodes.flat_map(|it| it.calls.iter().copied());
        calls.filter(|it| it.created_table().is_none()).collect()
    }

    /// The recovery period of the table that has left a SYSTEM backup at this time. It may be any if the history lacks
    /// the deletion.
    pub fn period_at_deletion(&self, name: Option<&str>, at_us: i64) -> Period {
        self.deletions_with_recovery(name, at_us)
            .map(|episode| episode.during.window.period)
            .reduce(Period::or)
            .unwrap_or(Table::ANY.window.period)
    }

    fn deletions_with_recovery(&self, name: Option<&str>, at_us: i64) -> impl Iterator<Item = &Episode<'a>> {
        self.episodes(name).iter().filter(move |it| {
            it.calls.iter().any(|call| call.created_table().is_none())
                && it.during.exists != Truth::Yes
                && it.during.has_recovery != Truth::No
                && at_us >= it.from_us.saturating_sub(SETTLING_US)
                && at_us <= it.to_us.saturating_add(SETTLING_US)
        })
    }
}

impl Episode<'_> {
    /// Computes the episode's states, and returns the last.
    fn run(&mut self, before: Table) -> Table {
        let outcomes = |state: Table| self.calls.iter().map(move |call| state.after(call));
        let mut during = before;
        while let next = outcomes(during).fold(during, Table::or)
            && next != during
        {
            during = next;
        }
        self.after = match *self.calls {
            [only] if only.output().is_some() && !only.duplicated => before.after(only),
            _ if self.calls.iter().all(|call| call.output().is_none()) => during,
            _ => outcomes(during).reduce(Table::or).unwrap_or(during),
        };
        self.during = during;
        self.after
    }
}

impl ControlCall {
    /// For an UpdateContinuousBackups that enables recovery: the period in days, if it names one.
    pub(super) fn requested_recovery(&self) -> Option<Option<i64>> {
        let requested = self.input.get("PointInTimeRecoverySpecification")?;
        let days = requested.get("RecoveryPeriodInDays").and_then(Value::as_i64);
        let is_enabled = requested.get("PointInTimeRecoveryEnabled")?.as_bool()?;
        is_enabled.then_some(days.map(|days| days.clamp(1, 35)))
    }
}

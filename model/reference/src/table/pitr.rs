//! The point-in-time recovery window of one table (PITR-CFG-014, -015; AWS record 3.4 in `corpus/records`).

use lookback_protocol::time::{DAY_US, SECOND_US};

use crate::calendar::truncate_to_milliseconds;
use crate::storage::{Position, Snapshot};

/// The default and longest recovery period, in days (PITR-CFG-009).
pub(crate) const RECOVERY_PERIOD_DAYS_MAX: i64 = 35;

/// Whether point-in-time recovery is on, since when, and how far back it reaches.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct PointInTimeRecovery {
    window: Option<Window>,
}

/// The range of times to which a table can be restored.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Window {
    /// The lower bound of the window: the whole second in which recovery was enabled, or later if the period changed.
    since_us: i64,
    /// The commits before this position give the items at the start of a new window, which may precede the enabling.
    opened_at: Position,
    /// The position in the commit log at which recovery was enabled.
    enabled_at: Position,
    /// How far the latest restorable time is behind the present (PITR-CFG-014).
    lag_us: i64,
    pub period_days: i64,
    /// A cap on the window's length, regardless of the period.
    length_us_max: i64,
}

impl PointInTimeRecovery {
    /// The recovery window, if recovery is enabled.
    pub fn window(&self) -> Option<&Window> {
        self.window.as_ref()
    }

    /// Switches recovery on, or changes its period. A new window starts at the whole second of the request
    /// (record 3.4), but not before `table_ready_us` (record 24.5). If `period_days` is `None`, an existing window
    /// keeps its period.
    pub fn enable(&mut self, now: Position, table_ready_us: i64, period_days: Option<i64>, lag_us: i64) {
        let now_us = now.instant_us;
        match &mut self.window {
            Some(window) => {
                let earliest_us = window.earliest_us(now_us);
                window.period_days = period_days.unwrap_or(window.period_days);
                // History that a shorter period discards is not recovered by a longer one (PITR-CFG-018).
                window.since_us = earliest_us.max(window.earliest_us(now_us));
            }
            None => {
                let ready_us = truncate_to_milliseconds(table_ready_us.min(now_us));
                let since_us = ready_us.max(now_us - now_us.rem_euclid(SECOND_US));
                self.window = Some(Window {
                    since_us,
                    opened_at: now,
                    enabled_at: now,
                    lag_us,
                    period_days: period_days.unwrap_or(RECOVERY_PERIOD_DAYS_MAX),
                    length_us_max: i64::MAX,
                });
            }
        }
    }

    /// Says where the items at the start of a new window are in the commit log, and where those at the enabling.
    pub fn set_start(&mut self, opened_at: Position, enabled_at: Position) {
        if let Some(window) = &mut self.window {
            window.opened_at = opened_at;
            window.enabled_at = enabled_at;
        }
    }

    /// Caps the window's length, regardless of the period.
    pub fn cap_window_length(&mut self, length_us_max: i64) {
        if let Some(window) = &mut self.window {
            window.length_us_max = length_us_max;
        }
    }

    /// Switches recovery off: the history and the period are forgotten (PITR-CFG-008, -012).
    pub fn disable(&mut self) {
        self.window = None;
    }
}

impl Window {
    /// EarliestRestorableDateTime. It has whole milliseconds, so the reported value is itself restorable (PITR-CFG-015,
    /// PITR-RESTORE-024).
    pub fn earliest_us(&self, now_us: i64) -> i64 {
        let kept_us = self.length_us_max.min(self.period_days * DAY_US);
        self.since_us.max(truncate_to_milliseconds(now_us - kept_us))
    }

    /// The snapshot that a restore or a full export of this instant reads. The start of the window lacks the writes of
    /// its second, even those before the enabling (record 24.8).
    pub fn snapshot_at(&self, instant_us: i64) -> Snapshot {
        if instant_us <= self.since_us && instant_us < self.enabled_at.instant_us {
            let first_excluded = self.opened_at;
            return Snapshot::Before { first_excluded };
        }
        self.snapshot_since_enabling(instant_us)
    }

    /// The snapshot with the writes of this very instant, and all before the enabling (record 12.16). An earlier
    /// instant lacks any write that followed the enabling within the same microsecond.
    pub fn snapshot_since_enabling(&self, instant_us: i64) -> Snapshot {
        if instant_us < self.enabled_at.instant_us {
            Snapshot::Before { first_excluded: self.enabled_at }
        } else {
            Snapshot::At { instant_us }
        }
    }

    /// The snapshot that excludes writes at or after this instant, for the bounds of an incremental export
    /// (EXPORT-INCR-003).
    pub fn snapshot_before(&self, instant_us: i64) -> Snapshot {
        self.snapshot_at(instant_us.saturating_sub(1))
    }

    /// LatestRestorableDateTime, in whole milliseconds: the current time minus the lag, but not before the window's
    /// start.
    pub fn latest_us(&self, now_us: i64) -> i64 {
        truncate_to_milliseconds(self.latest_untruncated_us(now_us))
    }

    /// [`Self::latest_us`] without truncation.
    fn latest_untruncated_us(&self, now_us: i64) -> i64 {
        self.earliest_us(now_us).max(now_us - self.lag_us)
    }

    /// The latest restorable time in nanoseconds, for error messages (record S10). The model's clock has only
    /// microseconds, so `nanosecond_digits` derives the last three digits from the microseconds since recovery was
    /// enabled. Those digits are zero while the latest restorable time is still the window's start.
    pub fn latest_for_error_ns(&self, now_us: i64, nanosecond_digits: impl Fn(i64) -> i64) -> i128 {
        let latest_us = self.latest_untruncated_us(now_us);
        let is_at_window_start = latest_us == self.earliest_us(now_us);
        let fraction_ns = if is_at_window_start { 0 } else { nanosecond_digits(now_us - self.enabled_at.instant_us) };
        i128::from(latest_us) * 1_000 + i128::from(fraction_ns)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LAG_US: i64 = 300 * SECOND_US;

    fn at(instant_us: i64) -> Position {
        Position { instant_us, sequence: 5 }
    }

    fn enabled(now_us: i64) -> PointInTimeRecovery {
        let mut pitr = PointInTimeRecovery::default();
        pitr.enable(at(now_us), 0, None, LAG_US);
        pitr
    }

    #[test]
    fn both_bounds_stay_at_the_enabling_time_for_five_minutes() {
        let window = *enabled(1_000_700_000).window().unwrap();
        assert_eq!(window.earliest_us(1_000_700_000), 1_000_000_000);
        assert_eq!(window.latest_us(1_000_000_000 + LAG_US), 1_000_000_000);
        assert_eq!(window.latest_us(1_000_000_000 + LAG_US + 15_115_900), 1_015_115_000);
    }

    #[test]
    fn the_earliest_time_slides_after_the_period() {
        let window = *enabled(0).window().unwrap();
        assert_eq!(window.earliest_us(34 * DAY_US), 0);
        assert_eq!(window.earliest_us(36 * DAY_US), DAY_US);
    }

    #[test]
    fn a_history_cap_shortens_the_window() {
        let mut pitr = enabled(0);
        pitr.cap_window_length(3_600 * SECOND_US);
        let window = pitr.window().unwrap();
        assert_eq!(window.earliest_us(DAY_US), 23 * 3_600 * SECOND_US);
        assert_eq!(window.period_days, 35);
    }

    #[test]
    fn the_sliding_earliest_time_is_truncated_to_milliseconds() {
        let window = *enabled(0).window().unwrap();
        assert_eq!(window.earliest_us(36 * DAY_US + 1_999), DAY_US + 1_000);
    }

    #[test]
    fn snapshots_never_precede_enabling_recovery() {
        let window = *enabled(1_000_700_000).window().unwrap();
        let at_enabling = Snapshot::Before { first_excluded: at(1_000_700_000) };
        assert_eq!(window.snapshot_before(1_000_000_000), at_enabling);
        assert_eq!(window.snapshot_before(1_000_700_000), at_enabling);
        let later = Snapshot::At { instant_us: 1_000_700_000 };
        assert_eq!(window.snapshot_before(1_000_700_001), later);
        assert_eq!(window.snapshot_at(1_000_699_999), at_enabling);
        assert_eq!(window.snapshot_at(1_000_700_000), later);
    }

    #[test]
    fn a_longer_period_does_not_bring_history_back() {
        let mut pitr = enabled(0);
        pitr.enable(at(20 * DAY_US), 0, Some(7), LAG_US);
        assert_eq!(pitr.window().unwrap().earliest_us(20 * DAY_US), 13 * DAY_US);
        pitr.enable(at(20 * DAY_US), 0, Some(35), LAG_US);
        assert_eq!(pitr.window().unwrap().earliest_us(20 * DAY_US), 13 * DAY_US);
    }

    #[test]
    fn disabling_forgets_the_period_and_the_window() {
        let mut pitr = enabled(0);
        pitr.enable(at(0), 0, Some(7), LAG_US);
        pitr.disable();
        pitr.enable(at(50 * DAY_US), 0, None, LAG_US);
        let window = pitr.window().unwrap();
        assert_eq!((window.period_days, window.earliest_us(50 * DAY_US)), (35, 50 * DAY_US));
    }
}

//! ItemCount and sizes of a table and of its indexes: refreshed about every six hours (TABLE-019, BACKUP-DESCRIBE-008).

use lookback_protocol::time::HOUR_US;

/// A count of items and their bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ItemTotals {
    pub items: u64,
    pub bytes: u64,
}

impl ItemTotals {
    pub fn add(&mut self, bytes: usize) {
        self.items += 1;
        self.bytes += bytes as u64;
    }

    pub fn remove(&mut self, bytes: usize) {
        self.items -= 1;
        self.bytes -= bytes as u64;
    }
}

/// When statistics are refreshed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RefreshSchedule {
    /// The time from creation to the first refresh, in microseconds.
    pub first_us: i64,
    /// The refresh interval in microseconds, at least 1.
    pub period_us: i64,
}

impl Default for RefreshSchedule {
    /// Every six hours from the creation on.
    fn default() -> Self {
        Self { first_us: Self::PERIOD_US, period_us: Self::PERIOD_US }
    }
}

impl RefreshSchedule {
    /// The documented period.
    pub const PERIOD_US: i64 = 6 * HOUR_US;
}

/// The totals as of the last refresh.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Statistics {
    refresh: RefreshSchedule,
    created_us: i64,
    refreshed_us: i64,
    totals: ItemTotals,
}

impl Statistics {
    /// Creates statistics that report zero until the first refresh, even after a restore (AWS record S5 in
    /// `corpus/records`).
    pub fn new(created_us: i64, refresh: RefreshSchedule) -> Self {
        Self { refresh, created_us, refreshed_us: created_us, totals: ItemTotals::default() }
    }

    /// The latest scheduled refresh at or before `now_us`, or the creation time if there is none. No background task
    /// refreshes the totals: reads and writes check whether a refresh time has passed.
    fn last_scheduled_refresh_us(&self, now_us: i64) -> i64 {
        let RefreshSchedule { first_us, period_us } = self.refresh;
        let since_first_us = now_us.saturating_sub(self.created_us).saturating_sub(first_us);
        if since_first_us < 0 {
            return self.created_us;
        }
        self.created_us + first_us + since_first_us - since_first_us.rem_euclid(period_us)
    }

    /// Whether a statistics refresh is due and has not been recorded yet.
    pub fn is_due(&self, now_us: i64) -> bool {
        self.last_scheduled_refresh_us(now_us) > self.refreshed_us
    }

    /// Zeroed statistics with the same refresh schedule.
    pub fn reset(&self) -> Self {
        Self::new(self.created_us, self.refresh)
    }

    /// The totals as of the last scheduled refresh. If no write has followed it, those are the current `live_totals`.
    pub fn read(&self, now_us: i64, live_totals: ItemTotals) -> ItemTotals {
        if self.is_due(now_us) { live_totals } else { self.totals }
    }

    /// Records a due refresh before a write changes the live totals.
    pub fn before_write(&mut self, now_us: i64, live_totals: ItemTotals) {
        let due_us = self.last_scheduled_refresh_us(now_us);
        if due_us > self.refreshed_us {
            (self.refreshed_us, self.totals) = (due_us, live_totals);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn totals(items: u64) -> ItemTotals {
        ItemTotals { items, bytes: 10 * items }
    }

    #[test]
    fn a_new_table_reports_zero_totals_for_six_hours() {
        let mut statistics = Statistics::new(0, RefreshSchedule::default());
        statistics.before_write(HOUR_US, totals(0));
        assert_eq!(statistics.read(5 * HOUR_US, totals(3)), totals(0));
        assert_eq!(statistics.read(6 * HOUR_US, totals(3)), totals(3));
    }

    #[test]
    fn a_write_is_not_counted_until_the_next_refresh() {
        let mut statistics = Statistics::new(0, RefreshSchedule::default());
        statistics.before_write(7 * HOUR_US, totals(3));
        assert_eq!(statistics.read(8 * HOUR_US, totals(4)), totals(3));
        assert_eq!(statistics.read(12 * HOUR_US, totals(4)), totals(4));
    }

    #[test]
    fn the_first_refresh_may_come_sooner_than_the_others() {
        let refresh = RefreshSchedule { first_us: HOUR_US, period_us: 2 * HOUR_US };
        let mut statistics = Statistics::new(0, refresh);
        assert_eq!(statistics.read(HOUR_US - 1, totals(3)), totals(0));
        assert_eq!(statistics.read(HOUR_US, totals(3)), totals(3));
        statistics.before_write(2 * HOUR_US, totals(3));
        assert_eq!(statistics.read(3 * HOUR_US - 1, totals(4)), totals(3));
        assert_eq!(statistics.read(3 * HOUR_US, totals(4)), totals(4));
    }

    #[test]
    fn continuous_refresh_reports_current_totals() {
        let refresh = RefreshSchedule { first_us: 0, period_us: 1 };
        let mut statistics = Statistics::new(0, refresh);
        statistics.before_write(5, totals(3));
        assert_eq!(statistics.read(6, totals(4)), totals(4));
    }
}

//! The state machine's estimate of the elapsed time, and the durations by which it plans waits. All are whole seconds.

use lookback_findings::margins;
pub use lookback_findings::margins::RETENTION_DAYS;

pub const HOUR_S: i64 = 3_600;
pub const DAY_S: i64 = 24 * HOUR_S;

/// A backup or an export is certain to include, or to exclude, a write that is at least this long before or after it.
pub const BAND_S: i64 = margins::BAND_S as i64;
/// The same margin as [`BAND_S`], for a restore to a point in time.
pub const INSTANT_S: i64 = margins::INSTANT_S as i64;
/// How long to wait until the latest restorable time has reached the start of the wait.
pub const LAG_WAIT_S: i64 = margins::LAG_WAIT_S as i64;
/// The wait that replaces [`LAG_WAIT_S`] on a real clock, if the service's latest restorable time does not lag.
pub const NO_LAG_WAIT_S: i64 = margins::NO_LAG_WAIT_S as i64;
/// By how much the runner extends a wait of about [`LAG_WAIT_S`] for a service that lags more.
pub const WINDOW_EXTENSION_S_MAX: i64 = margins::WINDOW_EXTENSION_S_MAX as i64;
/// How long a description may be stale after a change.
pub const DESCRIPTION_STALE_S: i64 = margins::DESCRIPTION_STALE_S as i64;
/// How long the runner waits for an index to catch up with its table.
pub const INDEX_WITHIN_S: i64 = margins::INDEX_WITHIN_S as i64;
/// Only after a wait of this length does the runner give the service real time to delete expired items.
pub const EXPIRY_WAIT_S_MIN: i64 = margins::EXPIRY_WAIT_S_MIN as i64;
/// The shortest period of an incremental export.
pub const PERIOD_S_MIN: i64 = margins::PERIOD_S_MIN as i64;
/// How long a service knows the token of a transaction.
pub const TRANSACTION_TOKEN_S: i64 = margins::TRANSACTION_TOKEN_S as i64;
/// The longest recovery period, and the longest that a SYSTEM backup is kept.
pub const RETENTION_S: i64 = RETENTION_DAYS * DAY_S;

/// The time allowed for a quick change, such as the creation of a table.
pub const CHANGE_S_MAX: i64 = 300;
/// How long a step polls for the end of a backup, a restore, an export, an import or a new index.
pub const POLL_S_MAX: i64 = 1860;
/// How long a backup, a restore, an export, an import or a new index may take. Users report restores of an hour.
pub const JOB_S_MAX: i64 = HOUR_S + 60;
/// The time allowed for deleting expired items, which takes "a few days", and usually two (TTL-006).
pub const EXPIRY_WAIT_S: i64 = 5 * DAY_S;
/// A change of the time to live takes up to an hour, during which another is rejected and deletions may go on.
pub const TIME_TO_LIVE_CHANGE_S: i64 = 2 * HOUR_S;

/// The time since the start of the case. Nobody knows how long the calls will take, so it has two bounds.
///
/// The time between two steps is at least the difference of their `s_min`, and at most the difference of their `s_max`.
#[derive(Clone, Copy, Debug, Default)]
pub struct Time {
    /// If every call is instant.
    pub s_min: i64,
    /// If every call is as slow as it may be.
    pub s_max: i64,
}

impl Time {
    pub fn plus(self, seconds: i64) -> Self {
        Self { s_min: self.s_min + seconds, s_max: self.s_max + seconds }
    }
}

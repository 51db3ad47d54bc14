//! The safety margins and time limits that the runner, the program generator and the shrinker have to agree on.
//!
//! The reference model is exact where DynamoDB is not. For example, a real backup may lack a write of the last minute.
//! So a case has to keep these distances between a write and a step that captures the table's state, or it could fail a
//! correct service. The guard, the checker and the reference model have their own constants, because they judge each
//! other.

pub const DAY_S: f64 = 86_400.0;

/// The distance between a write and a backup or an export. It is just over the minute by which their items may be older
/// or newer than their time (CONSISTENCY-001).
pub const BAND_S: f64 = 61.0;
/// The distance between a write and the time of a restore. It covers the resolution of a second (PITR-RESTORE-011), and
/// the error in the estimate of the service's clock.
pub const INSTANT_S: f64 = 5.0;

/// What `"wait_s": "lag"` lasts: a minute more than the longest lag of the latest restorable time that counts as valid.
pub const LAG_WAIT_S: f64 = 660.0;
/// What `"wait_s": "lag"` lasts on a real clock if the service reports no lag.
pub const NO_LAG_WAIT_S: f64 = 5.0;
/// The runner ends a wait of such a length only when the latest restorable time has passed the start of the wait.
pub const WINDOW_WAITS_S: std::ops::RangeInclusive<f64> = 360.0..=1800.0;
/// By how much the runner extends one of the [`WINDOW_WAITS_S`] for a service that lags more.
pub const WINDOW_EXTENSION_S_MAX: f64 = 1800.0;

/// How long a `Describe*` response with no in-progress status, or the rejection of an invalid request, may be stale.
pub const DESCRIPTION_STALE_S: f64 = 10.0;
/// How long an index may take to catch up with its table, unless a step has its own `within_s`.
pub const INDEX_WITHIN_S: f64 = 30.0;
/// A case may rely on the deletion of expired items after a wait of this length (TTL-006).
pub const EXPIRY_WAIT_S_MIN: f64 = 2.0 * DAY_S;

/// The shortest period of an incremental export (EXPORT-INCR-006).
pub const PERIOD_S_MIN: f64 = 900.0;
/// How long a service knows the token of a transaction (ITEM-019).
pub const TRANSACTION_TOKEN_S: f64 = 600.0;
/// The longest recovery period, and the longest that a SYSTEM backup is kept.
pub const RETENTION_DAYS: i64 = 35;
/// [`RETENTION_DAYS`] in seconds.
pub const RETENTION_S: f64 = RETENTION_DAYS as f64 * DAY_S;

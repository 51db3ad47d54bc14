//! Units of time, in microseconds. An instant is a count of microseconds since the Unix epoch.

/// One millisecond.
pub const MILLISECOND_US: i64 = 1_000;
/// One second.
pub const SECOND_US: i64 = 1_000 * MILLISECOND_US;
/// One minute.
pub const MINUTE_US: i64 = 60 * SECOND_US;
/// One hour.
pub const HOUR_US: i64 = 60 * MINUTE_US;
/// One day. Unix time has no leap seconds.
pub const DAY_US: i64 = 24 * HOUR_US;

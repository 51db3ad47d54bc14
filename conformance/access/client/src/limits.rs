//! The limits that keep a broken service from hanging a command or exhausting its memory.

/// Connect timeout, in seconds.
pub(crate) const CONNECT_S_MAX: u64 = 5;
/// Response timeout, in seconds. A streamed S3 object may take longer, as long as it never stalls for this long.
pub(crate) const ANSWER_S_MAX: u64 = 30;
/// The largest response that is read into memory.
pub const BODY_BYTES_MAX: usize = lookback_files::limits::RESPONSE.max;
/// The slowest expected upload. It extends the response timeout of large uploads.
pub(crate) const UPLOAD_BYTES_PER_S_MIN: u64 = 50_000;
pub(crate) const LISTING_PAGES_MAX: usize = 10_000;
pub(crate) const LISTING_ENTRIES_MAX: usize = 2_000_000;
/// Ends a test's wait that would last for ever.
#[cfg(test)]
pub(crate) const HANG_LIMIT: std::time::Duration = std::time::Duration::from_secs(600);

//! A table's time-to-live (TTL) setting (TTL-001..004).

/// Whether items expire, by which attribute, and when that may next be changed.
#[derive(Clone, Debug, Default)]
pub(crate) struct Ttl {
    /// The expiry attribute, or `None` while TTL is disabled (TTL-002).
    pub attribute: Option<String>,
    /// The earliest time for the next change (TTL-004), or `None` if there has been no change.
    pub locked_until_us: Option<i64>,
}

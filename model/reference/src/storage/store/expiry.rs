//! Time to live: which items are due for deletion, and when (TTL-005, TTL-006).

use std::collections::BTreeSet;

use lookback_protocol::key::Key;
use lookback_protocol::number::Number;
use lookback_protocol::time::DAY_US;
use lookback_protocol::value::{AttributeValue, Item};

use super::chain::Position;
use super::lag::Lag;

/// Expiry times further in the past than this are ignored (TTL-005).
const EXPIRY_AGE_US_MAX: i64 = 5 * 365 * DAY_US;

/// The items of a store that have an expiry time, ordered by when they will be deleted.
#[derive(Debug)]
pub(super) struct Expiry {
    /// The name of the TTL attribute.
    attribute: String,
    /// When TTL was enabled. No item is deleted before then.
    since_us: i64,
    /// The delay between expiry and deletion, chosen pseudo-randomly for each version.
    lag: Lag,
    /// The deletion time, in microseconds, and the key of each item.
    queue: BTreeSet<(i64, Key)>,
}

impl Expiry {
    pub fn new(attribute: String, since_us: i64, lag: Lag) -> Self {
        Self { attribute, since_us, lag, queue: BTreeSet::new() }
    }

    /// Frees one entry. Returns `true` if the queue was already empty.
    pub fn free_one(&mut self) -> bool {
        self.queue.pop_first().is_none()
    }

    /// Queues a new version if it has an expiry time. `at` is the time and sequence number of its commit.
    pub fn enqueue(&mut self, key: &Key, at: Position, item: &Item) {
        if let Some(due_us) = self.due_us(key, at, item) {
            self.queue.insert((due_us, key.clone()));
        }
    }

    /// Removes a superseded version from the queue.
    pub fn dequeue(&mut self, key: &Key, at: Position, item: &Item) {
        if let Some(due_us) = self.due_us(key, at, item) {
            self.queue.remove(&(due_us, key.clone()));
        }
    }

    /// The next key that will be deleted, with the time of that.
    pub fn first(&self) -> Option<&(i64, Key)> {
        self.queue.first()
    }

    /// When this version will be deleted, or `None` if its TTL attribute is missing, is no number, or was
    /// more than five years in the past when the version was written or TTL was enabled.
    fn due_us(&self, key: &Key, at: Position, item: &Item) -> Option<i64> {
        let Some(AttributeValue::N(number)) = item.get(&self.attribute) else {
            return None;
        };
        let expires_us = microseconds(number)?;
        let earliest_deletion_us = at.instant_us.max(self.since_us);
        if expires_us < earliest_deletion_us.saturating_sub(EXPIRY_AGE_US_MAX) {
            return None;
        }
        let hash_input = [key.as_bytes(), &at.sequence.to_le_bytes()].concat();
        let lag_us = self.lag.delay_us(&hash_input);
        expires_us.max(earliest_deletion_us).checked_add(lag_us)
    }
}

/// A number of seconds in any spelling, rounded up so that no item is deleted early. `None` is a time that never comes,
/// or one before 1970.
fn microseconds(seconds: &Number) -> Option<i64> {
    let (is_negative, coefficient, exponent) = seconds.parts();
    let exponent = i32::from(exponent) + 6;
    let power = 10_u128.checked_pow(exponent.unsigned_abs());
    let magnitude = match exponent {
        0.. => coefficient.checked_mul(power?)?,
        _ => coefficient.div_ceil(power.unwrap_or(u128::MAX)),
    };
    i64::try_from(magnitude).ok().filter(|_| !is_negative)
}

#[cfg(test)]
mod tests {
    use lookback_protocol::time::SECOND_US;

    use super::*;

    const LAG: Lag = Lag { min_us: SECOND_US, max_us: SECOND_US, seed: 0 };
    const NOW_S: i64 = 1_800_000_000;

    fn due_s(value: AttributeValue) -> Option<i64> {
        let item: Item = [("ttl".to_owned(), value)].into_iter().collect();
        let at = Position { instant_us: NOW_S * SECOND_US, sequence: 1 };
        let expiry = Expiry::new("ttl".to_owned(), 0, LAG);
        expiry.due_us(&Key::from_encoded([1]), at, &item).map(|us| us / SECOND_US)
    }

    fn number(text: &str) -> AttributeValue {
        AttributeValue::N(Number::parse(text).unwrap())
    }

    #[test]
    fn deletion_is_due_at_expiry_plus_lag() {
        assert_eq!(due_s(number("1800000100")), Some(NOW_S + 101));
    }

    #[test]
    fn an_item_written_already_expired_is_due_at_write_time_plus_lag() {
        assert_eq!(due_s(number("1799999999")), Some(NOW_S + 1));
    }

    #[test]
    fn an_expiry_older_than_five_years_is_ignored() {
        assert_eq!(due_s(number("1600000000")), None);
        assert!(due_s(number("1650000000")).is_some());
    }

    #[test]
    fn a_number_expires_an_item_in_every_spelling() {
        for spelling in ["1800000100.5", "180000010e1", "1.8000001005E+9", "1800000100.0000000000000000000000000001"] {
            assert_eq!(due_s(number(spelling)), Some(NOW_S + 101), "{spelling}");
        }
    }

    #[test]
    fn other_types_and_absurd_times_expire_nothing() {
        assert_eq!(due_s(AttributeValue::S("1800000100".into())), None);
        for time in ["9e30", "9e125", "1e-130", "0", "-1800000100.5"] {
            assert_eq!(due_s(number(time)), None, "{time}");
        }
    }
}

//! Backup operations have rate limits (RATE-001..006, RATE-013, RATE-015).
//!
//! - The documented limits per second are 50 for CreateBackup, 5 for ListBackups, and 10 for the other backup and
//!   restore operations.
//! - Each account, region and operation has its own token bucket. That is how DynamoDB treats one connection; over many
//!   it accepts far more (AWS record 21.40 in `corpus/records`).
//! - A call above the limit fails with ThrottlingException and has no effect.
//!
//! [`Throttling`] selects the documented or the observed limits. Limits on counts are in `quotas.rs`. Tested in
//! `tests/service/throttling.rs`.

use std::collections::BTreeMap;

use lookback_protocol::error::{ErrorCode, ServiceError};
use lookback_protocol::time::SECOND_US;

use crate::caller::Caller;

/// Selects the rate limits and quotas to enforce. Quotas that are both documented and observed always apply, such as 50
/// concurrent restores (RATE-007) and those on changes of capacity (TABLE-022).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Throttling {
    /// No throttling. Emulators need not implement rate limits.
    #[default]
    Off,
    /// The documented requests per second, and the documented quotas that AWS was
    /// never seen to enforce: concurrent table operations and the number of tables.
    Documented,
    /// Only the limits observed on the live service: its rates on one connection, 15 seconds
    /// between changes of deletion protection or of a resource policy, and one change of tags at a time.
    Observed,
}

/// The capacity and refill rate of a token bucket.
#[derive(Clone, Copy, Debug)]
struct Rate {
    /// The most calls that can be made at once.
    burst: i64,
    /// The sustained number of calls per minute.
    per_minute: i64,
}

impl Rate {
    /// A rate whose burst equals one second of calls.
    const fn per_second(calls: i64) -> Self {
        Self { burst: calls, per_minute: 60 * calls }
    }

    /// Overrides the burst size.
    const fn with_burst(self, burst: i64) -> Self {
        Self { burst, ..self }
    }
}

/// The token buckets of a service.
#[derive(Debug, Default)]
pub(crate) struct Throttle {
    throttling: Throttling,
    /// While this is set, calls pass and take no tokens.
    pub is_suspended: bool,
    /// Each bucket's tokens (see [`TOKENS_PER_CALL`]) and the time of its last refill.
    buckets: BTreeMap<(Caller, &'static str), (i64, i64)>,
}

/// The tokens that one call costs: the number of microseconds in a minute. A bucket thus gains exactly `per_minute`
/// tokens per microsecond.
const TOKENS_PER_CALL: i64 = 60 * SECOND_US;

impl Throttle {
    pub fn new(throttling: Throttling) -> Self {
        Self { throttling, ..Self::default() }
    }

    /// Which rates and quotas are enforced.
    pub fn throttling(&self) -> Throttling {
        self.throttling
    }

    /// Takes the tokens for one call from its bucket, or rejects the call (ERRORS-015).
    pub fn try_acquire(&mut self, now_us: i64, caller: &Caller, operation: &'static str) -> Result<(), ServiceError> {
        let Some(rate) = rate(self.throttling, operation).filter(|_| !self.is_suspended) else {
            return Ok(());
        };
        let capacity = rate.burst * TOKENS_PER_CALL;
        let (tokens, refilled_us) = self.buckets.entry((caller.clone(), operation)).or_insert((capacity, now_us));
        let tokens_added = (now_us - *refilled_us).min(capacity).saturating_mul(rate.per_minute);
        *tokens = tokens.saturating_add(tokens_added).min(capacity);
        *refilled_us = now_us;
        if *tokens < TOKENS_PER_CALL {
            return Err(ServiceError::new(ErrorCode::ThrottlingException, "Rate exceeded"));
        }
        *tokens -= TOKENS_PER_CALL;
        Ok(())
    }
}

/// The rate limit of an operation, or `None` if it has none. Documented and observed limits differ, so `throttling`
/// selects one set.
fn rate(throttling: Throttling, operation: &str) -> Option<Rate> {
    match throttling {
        Throttling::Off => None,
        Throttling::Documented => documented_rate(operation),
        Throttling::Observed => observed_rate(operation),
    }
}

/// The documented ceilings (RATE-001..006, RATE-015).
fn documented_rate(operation: &str) -> Option<Rate> {
    match operation {
        "CreateBackup" => Some(Rate::per_second(50)),
        "DeleteBackup"
        | "DescribeBackup"
        | "RestoreTableFromBackup"
        | "RestoreTableToPointInTime"
        | "DescribeContinuousBackups"
        | "UpdateContinuousBackups"
        | "ListTagsOfResource" => Some(Rate::per_second(10)),
        "ListBackups" | "TagResource" | "UntagResource" => Some(Rate::per_second(5)),
        "DescribeLimits" => Some(Rate { burst: 1, per_minute: 1 }),
        _ => None,
    }
}

/// The bursts observed on the live service (RATE-002..004, RATE-011, RATE-015). The refill rate of DescribeTimeToLive
/// is an assumption. ExportTableToPointInTime accepted about twenty calls and then one every 1.5 s (RATE-011).
fn observed_rate(operation: &str) -> Option<Rate> {
    match operation {
        "DeleteBackup" => Some(Rate::per_second(10).with_burst(13)),
        // The 13 calls of record 1.24 are a bucket of 10 that refills meanwhile (record 21.38).
        "DescribeBackup" => Some(Rate::per_second(10)),
        "ListBackups" => Some(Rate::per_second(5)),
        "DescribeTimeToLive" => Some(Rate::per_second(4)),
        "ExportTableToPointInTime" => Some(Rate { burst: 20, per_minute: 40 }),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn caller() -> Caller {
        Caller::new("111122223333", "us-east-1")
    }

    fn accepted_count(throttle: &mut Throttle, now_us: i64, calls: usize) -> usize {
        (0..calls).filter(|_| throttle.try_acquire(now_us, &caller(), "ListBackups").is_ok()).count()
    }

    #[test]
    fn a_bucket_limits_bursts_and_refills_over_time() {
        let mut throttle = Throttle::new(Throttling::Documented);
        assert_eq!(accepted_count(&mut throttle, 0, 8), 5);
        assert_eq!(accepted_count(&mut throttle, SECOND_US / 5, 8), 1);
        assert_eq!(accepted_count(&mut throttle, 100 * SECOND_US, 8), 5);
    }

    #[test]
    fn buckets_are_per_operation_and_per_caller() {
        let mut throttle = Throttle::new(Throttling::Documented);
        assert_eq!(accepted_count(&mut throttle, 0, 8), 5);
        assert!(throttle.try_acquire(0, &caller(), "DescribeBackup").is_ok());
        let other = Caller::new("444455556666", "us-east-1");
        assert!(throttle.try_acquire(0, &other, "ListBackups").is_ok());
    }

    #[test]
    fn the_default_throttle_accepts_every_call() {
        assert_eq!(accepted_count(&mut Throttle::default(), 0, 1_000), 1_000);
    }
}

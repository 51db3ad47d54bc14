//! Client-side rate limits that keep a run from being throttled (RATE-001 to RATE-006, RATE-015).
//!
//! Like DynamoDB, [`Pacer`] keeps a token bucket for each operation and caller. The burst is half a second's worth of
//! calls.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use crate::target::Caller;

/// The rate limit of an operation in calls per second, if AWS documents one.
pub fn per_second(operation: &str) -> Option<u32> {
    match operation {
        "CreateBackup" => Some(50),
        "DescribeBackup"
        | "DeleteBackup"
        | "RestoreTableFromBackup"
        | "RestoreTableToPointInTime"
        | "DescribeContinuousBackups"
        | "UpdateContinuousBackups"
        | "ListTagsOfResource" => Some(10),
        "ListBackups" | "TagResource" | "UntagResource" => Some(5),
        // Documented as 10, but AWS was observed to throttle after 4 consecutive calls (RATE-015).
        "DescribeTimeToLive" => Some(3),
        _ => None,
    }
}

/// The shared rate of the operations that change tables. AWS documents no figure, but was seen to throttle 4 in 10 of a
/// quick series of CreateTable (aws-controllers-k8s/dynamodb-controller, DDB-TABLE-132).
const TABLE_CHANGES_PER_SECOND: u32 = 5;
/// The shared rate of those that read tables. It applies after the first throttle, because bursts of them have passed
/// (RATE-015).
const TABLE_READS_PER_SECOND: u32 = 10;
const TABLE_CHANGES: &str = "table changes";
const TABLE_READS: &str = "table reads";

/// The name of an operation's token bucket.
fn bucket(operation: &str) -> &str {
    match operation {
        "CreateTable" | "DeleteTable" | "UpdateTable" | "UpdateTimeToLive" => TABLE_CHANGES,
        "DescribeTable" | "ListTables" => TABLE_READS,
        other => other,
    }
}

/// Schedules calls within the rate limits.
#[derive(Debug, Default)]
pub struct Pacer {
    /// When each [`bucket`] will be full again.
    full_at: Mutex<BTreeMap<(Caller, String), Instant>>,
}

impl Pacer {
    /// Reserves a slot for one call and returns how long after `now` it may be sent.
    pub fn reserve(&self, caller: Caller, operation: &str, now: Instant) -> Duration {
        let mut full_at = self.full_at.lock().unwrap_or_else(PoisonError::into_inner);
        let key = (caller, bucket(operation).to_owned());
        let rate = match bucket(operation) {
            TABLE_CHANGES => Some(TABLE_CHANGES_PER_SECOND),
            TABLE_READS => full_at.get(&key).map(|_| TABLE_READS_PER_SECOND),
            _ => per_second(operation),
        };
        let Some(rate) = rate else {
            return Duration::ZERO;
        };
        let interval = Duration::from_secs(1) / rate;
        // Half a second's worth, at least one call.
        let burst_allowance = interval * (rate / 2).max(1).saturating_sub(1);
        let bucket_full_at = full_at.entry(key).or_insert(now);
        let due = (*bucket_full_at).max(now);
        *bucket_full_at = due + interval;
        due.saturating_duration_since(now).saturating_sub(burst_allowance)
    }

    /// Delays subsequent calls after a throttle.
    pub(crate) fn delay_until(&self, caller: Caller, operation: &str, until: Instant) {
        let bucket = bucket(operation);
        if [TABLE_CHANGES, TABLE_READS].contains(&bucket) || per_second(operation).is_some() {
            let mut full_at = self.full_at.lock().unwrap_or_else(PoisonError::into_inner);
            let bucket_full_at = full_at.entry((caller, bucket.to_owned())).or_insert(until);
            *bucket_full_at = (*bucket_full_at).max(until);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn waits_ms(pacer: &Pacer, operation: &str, calls: usize, now: Instant) -> Vec<u128> {
        (0..calls).map(|_| pacer.reserve(Caller::Own, operation, now).as_millis()).collect()
    }

    #[test]
    fn calls_after_the_burst_are_evenly_spaced() {
        let waits = waits_ms(&Pacer::default(), "ListBackups", 5, Instant::now());
        assert_eq!(waits, [0, 0, 200, 400, 600]);
        let waits = waits_ms(&Pacer::default(), "DescribeTimeToLive", 3, Instant::now());
        assert_eq!(waits, [0, 333, 666]);
    }

    #[test]
    fn the_bucket_refills_over_time() {
        let (pacer, now) = (Pacer::default(), Instant::now());
        waits_ms(&pacer, "ListBackups", 5, now);
        let later = now + Duration::from_secs(60);
        assert_eq!(waits_ms(&pacer, "ListBackups", 3, later), [0, 0, 200]);
    }

    #[test]
    fn callers_and_operations_have_buckets_of_their_own() {
        let (pacer, now) = (Pacer::default(), Instant::now());
        waits_ms(&pacer, "ListBackups", 9, now);
        assert_eq!(pacer.reserve(Caller::OtherRegion, "ListBackups", now), Duration::ZERO);
        assert_eq!(pacer.reserve(Caller::Own, "TagResource", now), Duration::ZERO);
    }

    #[test]
    fn unlimited_operations_never_wait() {
        let waits = waits_ms(&Pacer::default(), "PutItem", 1_000, Instant::now());
        assert!(waits.iter().all(|wait| *wait == 0));
    }

    #[test]
    fn a_throttle_delays_later_calls() {
        let (pacer, now) = (Pacer::default(), Instant::now());
        pacer.delay_until(Caller::Own, "ListBackups", now + Duration::from_secs(2));
        assert_eq!(waits_ms(&pacer, "ListBackups", 2, now), [1_800, 2_000]);
    }

    #[test]
    fn changes_of_tables_share_a_bucket_from_the_start() {
        let (pacer, now) = (Pacer::default(), Instant::now());
        assert_eq!(waits_ms(&pacer, "CreateTable", 3, now), [0, 0, 200]);
        assert_eq!(waits_ms(&pacer, "DeleteTable", 1, now), [400]);
    }

    #[test]
    fn reads_of_tables_share_a_bucket_after_a_throttle() {
        let (pacer, now) = (Pacer::default(), Instant::now());
        assert_eq!(waits_ms(&pacer, "DescribeTable", 2, now), [0, 0]);
        pacer.delay_until(Caller::Own, "ListTables", now + Duration::from_secs(2));
        assert_eq!(waits_ms(&pacer, "DescribeTable", 2, now), [1_600, 1_700]);
        assert_eq!(waits_ms(&pacer, "ListTables", 1, now), [1_800]);
        assert_eq!(waits_ms(&pacer, "PutItem", 1, now), [0]);
    }

    #[test]
    fn paced_calls_are_not_throttled_by_the_model() {
        use lookback_reference::{Caller as Account, Service, Settings, Throttling};
        let mut service = Service::new(Settings { throttling: Throttling::Documented, ..Settings::default() });
        let account = Account::new("111122223333", "us-east-1");
        let (pacer, now) = (Pacer::default(), Instant::now());
        let calls = ["ListBackups"; 9].into_iter().chain(["DescribeTimeToLive"; 5]);
        let mut schedule: Vec<(Duration, &str)> =
            calls.map(|operation| (pacer.reserve(Caller::Own, operation, now), operation)).collect();
        schedule.sort();
        for (wait, operation) in schedule {
            let now_us = 1_790_000_000_000_000 + i64::try_from(wait.as_micros()).unwrap();
            let target = format!("DynamoDB_20120810.{operation}");
            let body = br#"{"TableName": "lb-none"}"#;
            let answer = service.answer(now_us, &account, Some(&target), body);
            let body = String::from_utf8(answer.body).unwrap();
            assert!(!body.contains("Throttling"), "{operation}: {body}");
        }
    }

    #[test]
    fn calls_per_second_never_exceed_burst_plus_refill() {
        for (operation, rate) in [("ListBackups", 5), ("DeleteBackup", 10), ("CreateBackup", 50)] {
            let waits = waits_ms(&Pacer::default(), operation, 200, Instant::now());
            let in_a_second = waits.iter().filter(|wait| **wait < 1_000).count();
            assert!(in_a_second <= rate + rate / 2, "{operation}: {in_a_second}");
        }
    }
}

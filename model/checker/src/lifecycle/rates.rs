//! No call is throttled below its documented rate, and a throttled call has no effect.
//!
//! Accepting calls above a rate is no violation: the live service does so (A-44 in `ambiguities.json`).

use std::collections::{BTreeMap, BTreeSet};

use lookback_protocol::time::SECOND_US;
use serde_json::Value;

use super::{ARRIVAL_DELAY_US_MAX, ControlCall, ControlCalls, Outcome, Specification, string_member, violation};
use crate::verdict::Violation;

/// Each operation with its documented limit in calls per second and the id of that clause.
const LIMITS: [(&str, usize, &str); 6] = [
    ("CreateBackup", 50, "RATE-001"),
    ("DeleteBackup", 10, "RATE-002"),
    ("DescribeBackup", 10, "RATE-003"),
    ("ListBackups", 5, "RATE-004"),
    ("RestoreTableFromBackup", 10, "RATE-005"),
    ("DescribeContinuousBackups", 10, "RATE-006"),
];

pub(super) fn judge(spec: &Specification<'_>) -> impl Iterator<Item = Violation> {
    let (calls, limits) = (spec.calls, LIMITS.into_iter());
    limits
        .filter_map(|limit| throttled_below_limit(spec, limit))
        .chain(throttled_backup_exists(calls))
        .chain(throttled_restore_exists(calls))
}

/// Finds a call that was throttled below its rate limit. It counts every request that can have arrived in the second
/// before the throttled one, rejected ones included. That bound holds for token buckets, sliding windows and fixed
/// windows alike. A second of the service is longer if its clock may have lost time.
fn throttled_below_limit(
    spec: &Specification<'_>,
    (operation, limit, clause): (&str, usize, &str),
) -> Option<Violation> {
    let calls = spec.calls;
    let (mut earliest_arrivals_us, mut latest_arrivals_us) = (Vec::new(), Vec::new());
    for call in calls.by_operation(operation) {
        let expires_us = call.sent_us.saturating_add(ARRIVAL_DELAY_US_MAX);
        earliest_arrivals_us.push(call.sent_us);
        latest_arrivals_us.push(match call.returned_us {
            i64::MAX => expires_us,
            returned_us => returned_us,
        });
        if call.duplicated {
            earliest_arrivals_us.push(call.sent_us);
            latest_arrivals_us.push(expires_us);
        }
    }
    earliest_arrivals_us.sort_unstable();
    latest_arrivals_us.sort_unstable();
    calls.by_operation(operation).filter(is_throttled).find_map(|call| {
        let window_start_us = spec
            .present(call)
            .from_us
            .saturating_sub(SECOND_US)
            .saturating_sub(spec.clock.uncertainty_us_at(call.sent_us));
        let sent_count = earliest_arrivals_us.partition_point(|at_us| *at_us <= call.returned_us);
        let count = sent_count.saturating_sub(latest_arrivals_us.partition_point(|at_us| *at_us < window_start_us));
        (count <= limit).then(|| {
            let summary = format!(
                "A call is throttled below its rate limit. {operation} allows {limit} calls per second, and at most \
                 {count} arrived in that second."
            );
            violation(
                clause,
                summary,
                &format!("no ThrottlingException for up to {limit} calls in a second"),
                vec![call.fact("was throttled")],
            )
        })
    })
}

fn is_throttled(call: &&ControlCall) -> bool {
    call.outcome == Outcome::Throttled
}

/// Finds a backup that only a throttled call can have created. Backup names are not unique, so the number of backups
/// with a name is compared with the number of calls that can have created one.
fn throttled_backup_exists(calls: &ControlCalls) -> Option<Violation> {
    // By backup name: how many backups can have been created, and the first throttled request.
    let mut creations_by_name: BTreeMap<_, (usize, Option<&ControlCall>)> = BTreeMap::new();
    for call in calls.by_operation("CreateBackup") {
        let (created_max, throttled) = creations_by_name.entry(string_member(&call.input, "BackupName")).or_default();
        *created_max += call.effects_max();
        *throttled = throttled.or(Some(call).filter(is_throttled));
    }
    let mut arns: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for call in calls.by_operation("CreateBackup").chain(calls.by_operation("ListBackups")) {
        for backup in call.backups() {
            let name = string_member(backup, "BackupName");
            let arns = arns.entry(name).or_default();
            arns.extend(string_member(backup, "BackupArn"));
            if let Some((created_max, Some(throttled))) = creations_by_name.get(&name)
                && arns.len() > *created_max
            {
                let effect = format!("shows a backup {}", name.unwrap_or_default());
                return Some(throttled_call_took_effect(throttled, call, &effect));
            }
        }
    }
    None
}

/// Finds a listed table that only a throttled call can have created.
fn throttled_restore_exists(calls: &ControlCalls) -> Option<Violation> {
    let all_calls = || calls.calls.values();
    let possibly_applied = all_calls().filter(|call| call.effects_max() > 0);
    let possibly_created_tables: BTreeSet<&str> = possibly_applied.filter_map(ControlCall::created_table).collect();
    let throttled: BTreeMap<&str, &ControlCall> = all_calls()
        .filter(is_throttled)
        .filter_map(|call| Some((call.created_table()?, call)))
        .filter(|(table, _)| !possibly_created_tables.contains(table))
        .collect();
    calls.by_operation("ListTables").find_map(|listing| {
        let tables = listing.output()?.get("TableNames")?.as_array()?;
        let mut tables = tables.iter().filter_map(Value::as_str);
        let (table, call) = tables.find_map(|table| throttled.get_key_value(table))?;
        Some(throttled_call_took_effect(call, listing, &format!("shows the table {table}")))
    })
}

/// The violation for a `throttled` call whose effect the later call `observer` saw; `effect` says what it saw.
pub(super) fn throttled_call_took_effect(throttled: &ControlCall, observer: &ControlCall, effect: &str) -> Violation {
    let summary = format!(
        "A throttled {} took effect. {} {effect}, which no other call explains.",
        throttled.operation, observer.operation
    );
    // The events of the witness.
    let facts = vec![throttled.fact("was throttled"), observer.fact(effect)];
    violation("ERRORS-015", summary, "no effect of the throttled call", facts)
}

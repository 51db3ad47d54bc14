//! Measures how a service's latest restorable time advances, and finds the steps that depend on it. Used by `timing`
//! and the test writer.
//!
//! That time is the end of the *window* in which point-in-time recovery can restore. On DynamoDB it lags about five
//! minutes behind the clock. An emulator may have no lag, or never advance it at all.
//!
//! A case waits for that time with a *window wait*: any wait whose length is in [`WINDOW_WAITS_S`], from 6 to 30
//! minutes. The runner extends such a wait until the latest restorable time has passed the start of the wait.

use std::collections::BTreeSet;

use lookback_case_format::case::{Case, load};
use lookback_client::Operation::{
    DeleteTable, ExportTableToPointInTime, RestoreTableToPointInTime, UpdateContinuousBackups,
};
use lookback_findings::margins::WINDOW_WAITS_S;
use lookback_runner::run::Verdict;
use lookback_sequence::json::Json;
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::{self, Step, TABLE_PREFIX};
use serde_json::json;

use crate::shrink::{Limits, ServiceUnderTest};

const IS_ENABLED: &str = "/PointInTimeRecoverySpecification/PointInTimeRecoveryEnabled";

/// How a service's latest restorable time follows its clock.
#[derive(Clone, Copy, PartialEq)]
pub enum RestorableLag {
    /// It keeps up with the clock.
    Follows,
    /// It advances, but stays behind the clock.
    Lags,
    /// It was not seen to move.
    Stuck,
}

/// The waits of the probes, each with what the service is known to do if that is the first probe which it passes.
const PROBES_ON_MOVABLE_CLOCK: &[(u32, RestorableLag)] = &[
    // A description may be stale for 10 s after a change, so the runner retries a wrong one for that long. This wait
    // outlasts that time.
    (11, RestorableLag::Follows),
    // This wait is above `WINDOW_WAITS_S`, so the runner does not extend it.
    (1900, RestorableLag::Lags),
];
/// On a real clock there is no probe for a lag, which would take minutes.
const PROBES_ON_REAL_CLOCK: &[(u32, RestorableLag)] = &[(3, RestorableLag::Follows)];

impl RestorableLag {
    /// Classifies the service by running probes with increasing waits. The first probe that passes decides. The result
    /// is `Stuck` if none passes, which includes a service that lags on a real clock, and a run that is stopped before
    /// the probes.
    pub async fn of(service: &impl ServiceUnderTest, limits: Limits<'_>) -> Self {
        let probes = if limits.has_movable_clock { PROBES_ON_MOVABLE_CLOCK } else { PROBES_ON_REAL_CLOCK };
        for &(wait_s, lag) in probes {
            if let Some(case) = case_of_probe(wait_s)
                && !(limits.stops)()
                && let Some(result) = service.run(case.program().clone()).await
                && result.verdict == Verdict::Pass
            {
                return lag;
            }
        }
        Self::Stuck
    }
}

/// A case that passes if, after `wait_s` seconds, the latest restorable time is at least a second past the start of the
/// wait.
fn case_of_probe(wait_s: u32) -> Option<Case> {
    let enabled = json!({ "PointInTimeRecoveryEnabled": true });
    let has_moved = json!({ "LatestRestorableDateTime": { "$at_least": "${goal}" } });
    let file = json!({
        "title": "The window moves",
        "tables": { "t": {} },
        "steps": [
            {
                "call": "UpdateContinuousBackups",
                "in": { "TableName": "${t}", "PointInTimeRecoverySpecification": enabled },
            },
            { "let": { "goal": { "$add": ["${now}", 1] } } },
            { "wait_s": wait_s },
            {
                "call": "DescribeContinuousBackups",
                "in": { "TableName": "${t}" },
                "expect": { "body": {
                    "ContinuousBackupsDescription": { "PointInTimeRecoveryDescription": has_moved },
                } },
            },
        ],
    });
    load::of_file("shrunk/window", file).ok()
}

fn reads_point_in_time(step: &Step) -> bool {
    step.calls_any(&[RestoreTableToPointInTime, ExportTableToPointInTime])
}

/// Whether the runner extends this wait until the latest restorable time has passed the start of the wait.
fn is_window_wait(step: &Step) -> bool {
    WINDOW_WAITS_S.contains(&step.wait_length_s())
}

/// The tables whose latest restorable time the step at `position` waits for. Empty unless that step is the last window
/// wait before a restore to a point in time or an export.
pub fn awaited_tables(sequence: &Sequence, position: usize) -> BTreeSet<&str> {
    let (before, [wait, after @ ..]) = sequence.steps.split_at(position) else {
        return BTreeSet::new();
    };
    let next = after.iter().find(|it| is_window_wait(it) || reads_point_in_time(it));
    if !is_window_wait(wait) || !next.is_some_and(reads_point_in_time) {
        return BTreeSet::new();
    }
    tables_with_recovery(before)
}

/// The tables that certainly have point-in-time recovery enabled after these steps.
fn tables_with_recovery(steps: &[Step]) -> BTreeSet<&str> {
    let mut tables = BTreeSet::new();
    for step in steps {
        if !step.calls_any(&[UpdateContinuousBackups, DeleteTable]) || step.wants_error() {
            continue;
        }
        let table = step.input().text("TableName").unwrap_or_default();
        if !table.starts_with(TABLE_PREFIX) || step.caller().is_some() {
            // With an ARN, or another account or region, it is not known which table has changed.
            tables.clear();
        } else if step.input().at(IS_ENABLED) == true {
            tables.insert(table);
        } else {
            tables.remove(table);
        }
    }
    tables
}

/// Whether the step at `position` restores or exports a time that may not be restorable yet, in a sequence that checks
/// items. The resulting items are then unspecified (PITR-RESTORE-004).
pub fn may_be_too_early(sequence: &Sequence, position: usize) -> bool {
    let (before, [request, ..]) = sequence.steps.split_at(position) else {
        return false;
    };
    let check = sequence.check();
    let checks_items = check.reads_items() || check.is_export();
    if !request.names_time() || !request.has_only_to_succeed() || !checks_items {
        return false;
    }
    age_of_named_time_s(request, before) < *WINDOW_WAITS_S.start()
}

/// How old the time is that `request` restores or exports, in seconds. An earlier step has stored that time in a
/// variable, so this adds up the waits since that step. If no step in `before` has stored it, all their waits count.
fn age_of_named_time_s(request: &Step, before: &[Step]) -> f64 {
    let variables = step::variables(request.input());
    let mut age_s = 0.0;
    for step in before.iter().rev() {
        let may_store_time = step.is_let() || step.stores_time();
        if may_store_time && step.defined_variables().any(|it| variables.contains(it)) {
            break;
        }
        age_s += step.wait_length_s();
    }
    age_s
}

//! Measures how a service's latest restorable time advances, and finds the steps that depend on it. Used by `timing` and the test
//! writer.
//!
//! The *window* is the range of times that point-in-time recovery can restore. A *probe* is a short case that tests whether its end
//! advances.
//!
//! The *lag* is how far the latest restorable time is behind the clock.

use std::collections::BTreeSet;

use lookback_cases::case::{Case, load};
use lookback_cases::margins::WINDOW_WAITS_S;
use lookback_cases::run::Verdict;
use lookback_protocol::wire::Operation::{
    DeleteTable, ExportTableToPointInTime, RestoreTableToPointInTime, UpdateContinuousBackups,
};
use serde_json::json;

use crate::json::Json;
use crate::sequence::Sequence;
use crate::shrink::{Limits, Service};
use crate::step::{self, OWN, Step};

const IS_ENABLED: &str = "/PointInTimeRecoverySpecification/PointInTimeRecoveryEnabled";

/// The wait of the probe for a service without lag, on a movable clock. The runner retries a wrong description for 10 s after a
/// change, and this wait skips that time.
const VIRTUAL_NO_LAG_PROBE_S: u32 = 11;
/// The wait of the probe for a service with a lag. It is above `WINDOW_WAITS_S`, so the runner does not extend it.
const VIRTUAL_LAG_PROBE_S: u32 = 1900;
/// The wait of the only probe on a real clock, where waiting for a lag would take minutes.
const REAL_NO_LAG_PROBE_S: u32 = 3;

/// How a service's latest restorable time follows its clock.
#[derive(Clone, Copy, PartialEq)]
pub enum Window {
    /// It keeps up with the clock.
    Follows,
    /// It advances, but stays behind the clock.
    Lags,
    /// It was not seen to move.
    Stuck,
}

impl Window {
    /// Classifies the service by running probes with increasing waits. The first probe that passes decides.
    pub async fn of(service: &impl Service, limits: Limits<'_>) -> Self {
        // Each entry is the wait of a probe, and the result if that probe passes.
        let probes: &[_] = if limits.has_movable_clock {
            &[
                (VIRTUAL_NO_LAG_PROBE_S, Self::Follows),
                (VIRTUAL_LAG_PROBE_S, Self::Lags),
            ]
        } else {
            &[(REAL_NO_LAG_PROBE_S, Self::Follows)]
        };
        for &(wait_s, window) in probes {
            if let Some(case) = probe(wait_s)
                && !(limits.stops)()
                && let Some(result) = service.run(case.program()).await
                && result.verdict == Verdict::Pass
            {
                return window;
            }
        }
        Self::Stuck
    }
}

/// A case that passes if, after `wait_s` seconds, the latest restorable time is at least a second past the start of the wait.
fn probe(wait_s: u32) -> Option<Case> {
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

fn reads_history(step: &Step) -> bool {
    step.calls_any(&[RestoreTableToPointInTime, ExportTableToPointInTime])
}

/// Whether the runner extends this wait until the latest restorable time has passed the start of the wait.
fn is_window_wait(step: &Step) -> bool {
    WINDOW_WAITS_S.contains(&step.length_s())
}

/// The tables whose latest restorable time the step at a position waits for. Empty unless it is the last such wait before a
/// restore or an export.
pub fn awaited_tables(sequence: &Sequence, position: usize) -> BTreeSet<&str> {
    let mut tables = BTreeSet::new();
    let (before, [wait, after @ ..]) = sequence.steps.split_at(position) else {
        return tables;
    };
    let next = after
        .iter()
        .find(|it| is_window_wait(it) || reads_history(it));
    if !is_window_wait(wait) || !next.is_some_and(reads_history) {
        return tables;
    }
    for step in before {
        if !step.calls_any(&[UpdateContinuousBackups, DeleteTable]) || step.wants_error() {
            continue;
        }
        let table = step.input().text("TableName").unwrap_or_default();
        if !table.starts_with(OWN) || step.caller().is_some() {
            // It is not known which table has changed.
            tables.clear();
        } else if step.input().at(IS_ENABLED) == true {
            tables.insert(table);
        } else {
            tables.remove(table);
        }
    }
    tables
}

/// Whether the step at `position` restores or exports a time that may not be restorable yet, in a sequence that checks items. The
/// resulting items are then unspecified (PITR-RESTORE-004).
pub fn is_early(sequence: &Sequence, position: usize) -> bool {
    let (before, [request, ..]) = sequence.steps.split_at(position) else {
        return false;
    };
    let check = sequence.check();
    let has_to_succeed = request.wants_only_success() && !request.observes();
    if !request.names_time() || !has_to_succeed || !(check.reads_items() || check.is_export()) {
        return false;
    }
    let variables = step::variables(request.input());
    let defines_instant = |step: &Step| {
        let may_be_time = step.is_let() || step.notes_time();
        may_be_time
            && step
                .defined_variables()
                .any(|name| variables.contains(name))
    };
    let since_instant = before.iter().rev().take_while(|it| !defines_instant(it));
    since_instant.map(Step::length_s).sum::<f64>() < *WINDOW_WAITS_S.start()
}

//! The recovery window: how it moves on a service, and which steps depend on that.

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

/// How a service's latest restorable time follows its clock.
#[derive(Clone, Copy, PartialEq)]
pub enum Window {
    Follows,
    Lags,
    /// It was not seen to move.
    Stuck,
}

impl Window {
    /// Runs short cases on the service to find out.
    pub async fn of(service: &impl Service, limits: Limits<'_>) -> Self {
        // The runner repeats a wrong description for 10 s after the change, which a movable clock can skip.
        let probes: &[_] = if limits.has_movable_clock {
            &[(11, Self::Follows), (1900, Self::Lags)]
        } else {
            &[(3, Self::Follows)]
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

/// A case that passes if the latest restorable time moves by a second within so many.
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

/// Whether the runner extends this wait until the window has caught up.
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

/// Whether the step at a position restores or exports an instant that need not be restorable yet, for a check of its items. Those
/// are then unspecified (PITR-RESTORE-004).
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

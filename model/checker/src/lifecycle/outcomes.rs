//! The expected outcome of each call that names a table: the errors that it must, may or cannot get, and the recovery
//! window that its response may show.
//!
//! An error that is not named here, such as a throttle, a conflict or an invalid override, is always possible.

use std::collections::BTreeSet;

use lookback_protocol::time::{DAY_US, MINUTE_US, SECOND_US};
use serde_json::Value;

use super::tables::{Period, Table};
use super::{ControlCall, EDGE_TOLERANCE_US, Interval, Specification, Truth, string_member, violation};
use crate::verdict::Violation;

/// The greatest accepted distance between the present and the latest restorable time (A-04 in `ambiguities.json`).
const LAG_US_MAX: i64 = 10 * MINUTE_US + EDGE_TOLERANCE_US;

/// A reason to reject a call.
struct Reason {
    holds: Truth,
    error: &'static str,
    clause: &'static str,
    text: &'static str,
}

impl Truth {
    /// A reason that is as certain as this.
    fn gives(self, error: &'static str, clause: &'static str, text: &'static str) -> Reason {
        Reason { holds: self, error, clause, text }
    }
}

pub(super) fn judge(spec: &Specification<'_>) -> Vec<Violation> {
    let mut violations = Vec::new();
    let mut export_tokens = BTreeSet::new();
    for call in spec.calls.calls.values() {
        // A repeated token returns the earlier export, whatever has happened since (EXPORT-API-001).
        if string_member(&call.input, "ClientToken").is_some_and(|it| !export_tokens.insert(it)) {
            continue;
        }
        let (source, cause) = spec.tables.before(call.source_table(), call);
        let (target, target_cause) = spec.tables.before(call.created_table(), call);
        let source_fault =
            wrong_outcome(call, &source_reasons(spec, call, source)).or_else(|| wrong_window(spec, call, source));
        let target_fault = wrong_outcome(call, &target_reasons(call, target));
        for (fault, cause) in [(source_fault, cause), (target_fault, target_cause)] {
            if let Some((clause, summary, expected)) = fault {
                let cause = cause.map(|it| it.fact("last changed the table"));
                let outcome = call.error.as_deref().unwrap_or("succeeded");
                let facts = cause.into_iter().chain([call.fact(outcome)]);
                violations.push(violation(clause, summary, &expected, facts.collect()));
            }
        }
    }
    violations
}

/// The broken clause, a summary, and what was expected.
type Fault = (&'static str, String, String);

/// The fault, if a call succeeded against a reason or was rejected without one.
fn wrong_outcome(call: &ControlCall, reasons: &[Reason]) -> Option<Fault> {
    let operation = &call.operation;
    if call.output().is_some() {
        let Reason { error, clause, text, .. } = reasons.iter().find(|it| it.holds == Truth::Yes)?;
        let summary = format!("{operation} succeeds, but has to fail. It must return {error}, because {text}.");
        return Some((clause, summary, (*error).to_owned()));
    }
    let error = call.error.as_deref()?;
    let reasons: Vec<&Reason> = reasons.iter().filter(|it| it.error == error).collect();
    let is_groundless = reasons.iter().all(|it| it.holds == Truth::No);
    let clause = reasons.first().filter(|_| is_groundless)?.clause;
    let texts: Vec<&str> = reasons.iter().map(|it| it.text).collect();
    let summary = format!(
        "A valid call is rejected. {operation} returns {error}, but the history rules out that {}.",
        texts.join(", or that ")
    );
    Some((clause, summary, format!("no {error}")))
}

fn target_reasons(call: &ControlCall, target: Table) -> Vec<Reason> {
    let is_taken =
        Truth::of(target.exists == Truth::Yes, target.exists == Truth::No && call.sent_us >= target.settled_us);
    let reason = is_taken.gives("TableAlreadyExistsException", "RESTORE-005", "the target table exists");
    Vec::from_iter(call.operation.starts_with("RestoreTable").then_some(reason))
}

fn source_reasons(spec: &Specification<'_>, call: &ControlCall, table: Table) -> Vec<Reason> {
    let is_missing = match call.sent_us >= table.settled_us {
        true => !table.exists,
        false => Truth::Maybe,
    };
    let missing = |clause| is_missing.gives("TableNotFoundException", clause, "the table does not exist");
    let now = spec.present(call);
    let earliest = table.window.earliest(now);
    // In its first minutes, recovery may not be usable yet (PITR-RESTORE-009).
    let is_usable = table.has_recovery == Truth::Yes && earliest.to_us < now.from_us.saturating_sub(LAG_US_MAX);
    let disabled = |clause| {
        Truth::of(table.has_recovery == Truth::No && table.exists == Truth::Yes, is_usable).gives(
            "PointInTimeRecoveryUnavailableException",
            clause,
            "point-in-time recovery is disabled",
        )
    };
    // Reasons about the first and the last requested time. Without them, the call asks for the latest one.
    let outside_window = |error, clause, first: Option<&Value>, last: Option<&Value>| {
        let is_early = first.map_or(Truth::No, |time| {
            let Some(time) = spec.on_recorder(time) else {
                return Truth::Maybe;
            };
            Truth::of(time.to_us < earliest.from_us, time.from_us >= earliest.to_us)
        });
        // A time after the latest restorable one may be accepted (PITR-RESTORE-004, EXPORT-FULL-007).
        let is_late = last.map_or(Truth::No, |time| {
            let Some(time) = spec.on_recorder(time) else {
                return Truth::Maybe;
            };
            let is_future = time.from_us > now.to_us.saturating_add(EDGE_TOLERANCE_US);
            Truth::of(is_future, time.to_us <= now.from_us.saturating_sub(LAG_US_MAX))
        });
        [
            is_early.gives(error, clause, "the time precedes the recovery window"),
            is_late.gives(error, clause, "the time follows the recovery window"),
            Truth::of(false, is_usable).gives(error, clause, "recovery is not usable yet"),
        ]
    };
    let member = |pointer| call.input.pointer(pointer).filter(|it| !it.is_null());
    match call.operation.as_str() {
        "CreateBackup" => vec![missing("BACKUP-CREATE-010")],
        "DescribeContinuousBackups" | "UpdateContinuousBackups" => vec![missing("PITR-CFG-021")],
        "RestoreTableToPointInTime" => {
            let time = member("/RestoreDateTime");
            let mut reasons = vec![missing("PITR-RESTORE-018"), disabled("PITR-RESTORE-005")];
            reasons.extend(outside_window("InvalidRestoreTimeException", "PITR-RESTORE-004", time, time));
            reasons
        }
        "ExportTableToPointInTime" => {
            let error = "InvalidExportTimeException";
            let mut reasons = vec![missing("EXPORT-FULL-024"), disabled("EXPORT-FULL-002")];
            let Some(from) = member("/IncrementalExportSpecification/ExportFromTime") else {
                let time = member("/ExportTime");
                reasons.extend(outside_window(error, "EXPORT-FULL-007", time, time));
                return reasons;
            };
            let to = member("/IncrementalExportSpecification/ExportToTime");
            reasons.extend(outside_window(error, "EXPORT-INCR-008", Some(from), to));
            // The service rounds both times.
            let length_us = to.and_then(super::time_us).zip(super::time_us(from));
            let length_us = length_us.filter(|_| spec.is_exclusive).map(|(to, from)| to - from);
            let is_beyond =
                |excess_us: Option<i64>| excess_us.map_or(Truth::Maybe, |it| Truth::of(it >= SECOND_US, it <= 0));
            let is_short = is_beyond(length_us.map(|it| 15 * MINUTE_US - it));
            let is_long = is_beyond(length_us.map(|it| it - DAY_US));
            reasons.push(is_short.gives(error, "EXPORT-INCR-006", "the period is under 15 minutes"));
            reasons.push(is_long.gives(error, "EXPORT-INCR-007", "the period is over 24 hours"));
            reasons
        }
        _ => Vec::new(),
    }
}

/// The fault, if a response shows a recovery window that the table cannot have.
fn wrong_window(spec: &Specification<'_>, call: &ControlCall, mut table: Table) -> Option<Fault> {
    let output = call.output()?;
    let null = &Value::Null;
    let description = "/ContinuousBackupsDescription/PointInTimeRecoveryDescription";
    let shown = output.pointer(description).unwrap_or(null);
    let latest = match call.operation.as_str() {
        "RestoreTableToPointInTime" if call.input.get("RestoreDateTime").is_none_or(Value::is_null) => {
            output.pointer("/TableDescription/RestoreSummary/RestoreDateTime")
        }
        "UpdateContinuousBackups" => {
            table = table.after(call);
            shown.get("LatestRestorableDateTime")
        }
        _ => shown.get("LatestRestorableDateTime"),
    };
    // What a table shows while it is being deleted is not specified.
    if table.exists == Truth::No {
        return None;
    }
    let is_enabled = string_member(shown, "PointInTimeRecoveryStatus").map(|it| it == "ENABLED");
    let period_days = shown.get("RecoveryPeriodInDays").and_then(Value::as_i64);
    let Period { days_min, days_max } = table.window.period;
    let earliest = shown.get("EarliestRestorableDateTime");
    let [earliest, latest] = [earliest, latest].map(|it| spec.on_recorder(it?));
    let now = spec.present(call);
    let due = table.window.earliest(now);
    let (clause, fault, expected) = if is_enabled.is_some_and(|it| Truth::of(!it, it) == table.has_recovery) {
        let [shown, set] = if is_enabled == Some(true) { ["ENABLED", "DISABLED"] } else { ["DISABLED", "ENABLED"] };
        ("PITR-CFG-005", format!("the status {shown}, which was not set"), format!("the status {set}"))
    } else if is_enabled == Some(false) {
        return None;
    } else if let Some(days) = period_days.filter(|it| !(days_min..=days_max).contains(it)) {
        (
            "PITR-CFG-010",
            format!("a period of {days} days, which was not set"),
            match days_min == days_max {
                true => format!("a period of {days_min} days"),
                false => format!("a period of {days_min} to {days_max} days"),
            },
        )
    } else {
        let future_us = now.to_us.saturating_add(EDGE_TOLERANCE_US);
        let stale_us = now.from_us.saturating_sub(LAG_US_MAX);
        let start_us = earliest.map_or(i64::MIN, |it| it.from_us.saturating_sub(SECOND_US));
        let before_call = |at_us: i64| crate::witness::format_duration(call.sent_us.saturating_sub(at_us));
        let bounds = [
            ("PITR-CFG-015", "an earliest", earliest, Interval::new(due.from_us, due.to_us.min(future_us))),
            ("PITR-CFG-014", "a latest", latest, Interval::new(due.from_us.max(stale_us), future_us)),
            ("PITR-CFG-019", "a latest", latest, Interval::new(start_us, i64::MAX)),
        ];
        bounds.into_iter().find_map(|(clause, name, shown, allowed)| {
            let shown = shown?;
            let (excess_us, direction) = (allowed.from_us.saturating_sub(shown.to_us), "early")
                .max((shown.from_us.saturating_sub(allowed.to_us), "late"));
            let excess = crate::witness::format_duration(excess_us);
            (excess_us > 0).then(|| {
                (
                    clause,
                    format!("{name} restorable time that is at least {excess} too {direction}"),
                    if direction == "early" {
                        format!("{name} restorable time at most {} back", before_call(allowed.from_us))
                    } else if allowed.to_us < now.from_us {
                        format!("{name} restorable time at least {} back", before_call(allowed.to_us))
                    } else {
                        format!("{name} restorable time that is not in the future")
                    },
                )
            })
        })?
    };
    let name = call.source_table().unwrap_or_default();
    Some((
        clause,
        format!("{} reports a wrong recovery window. It shows for {name} {fault}.", call.operation),
        expected,
    ))
}

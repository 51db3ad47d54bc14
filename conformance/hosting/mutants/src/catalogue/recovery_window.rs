//! Mutants for the window of point-in-time recovery (clauses `PITR-CFG-*`).

use super::recovery::{EARLIEST_TIME_POINTER, LATEST_TIME_POINTER, PITR_POINTER, freeze_value};
use crate::prelude::*;

/// The operation that reads the settings of point-in-time recovery.
const DESCRIBE: &str = "DescribeContinuousBackups";
/// The operation that changes the settings of point-in-time recovery.
const UPDATE: &str = "UpdateContinuousBackups";
/// The JSON pointer to the recovery period in a request.
const REQUESTED_PERIOD: &str = "/PointInTimeRecoverySpecification/RecoveryPeriodInDays";
/// The JSON pointer to the recovery period in a response.
const REPORTED_PERIOD: &str = "/ContinuousBackupsDescription/PointInTimeRecoveryDescription/RecoveryPeriodInDays";

pub fn mutants() -> Vec<Mutant> {
    vec![
        mutant("describe-continuous-backups-rejects-arn", "PITR-CFG-001")
            .does("DescribeContinuousBackups does not accept a table ARN.")
            .on(DESCRIBE)
            .when(|_, call| call.table_name().starts_with("arn:"))
            .rejects("TableNotFoundException"),
        mutant("the-period-is-not-reported", "PITR-CFG-004")
            .does("With recovery on the description has no period.")
            .hides(REPORTED_PERIOD),
        mutant("pitr-update-returns-previous-state", "PITR-CFG-005")
            .does("UpdateContinuousBackups answers with the state before the change.")
            .on(UPDATE)
            .handles(|model, call| {
                let before = describe_recovery(model, &call);
                match model.forward(&call) {
                    reply if reply.is_ok() => before,
                    reply => reply,
                }
            }),
        mutant("enabling-twice-resets-window", "PITR-CFG-006")
            .does("Enabling recovery when it is already enabled starts a new window.")
            .when(|_, call| call.sets_pitr_enabled(true))
            .handles(|model, call| {
                model.update_pitr(call.table_name(), false);
                model.forward(&call)
            }),
        mutant("disabling-twice-is-rejected", "PITR-CFG-007")
            .does("Disabling what is disabled is rejected.")
            .when(|model, call| call.sets_pitr_enabled(false) && !is_recovery_enabled(model, call))
            .rejects("ValidationException"),
        mutant("history-kept-after-pitr-re-enabled", "PITR-CFG-008")
            .does("Times from before recovery was disabled and re-enabled remain restorable.")
            .handles(|model, call| {
                let name = call.table_name();
                if call.sets_pitr_enabled(false) && is_recovery_enabled(model, &call) {
                    model.remember(name, "off");
                    return report_as_disabled(describe_recovery(model, &call));
                }
                if call.sets_pitr_enabled(true) {
                    model.memory.remove(name);
                }
                if call.is(RESTORE_TO_TIME) && model.recall(call.text("SourceTableName")) == "off" {
                    return Reply::error("PointInTimeRecoveryUnavailableException", "It is off");
                }
                match model.forward(&call) {
                    reply if call.is(DESCRIBE) && model.recall(name) == "off" => report_as_disabled(reply),
                    reply => reply,
                }
            }),
        mutant("recovery-period-change-is-ignored", "PITR-CFG-010")
            .does("A period given while recovery is on is ignored.")
            .when(|_, call| call.sets_pitr_enabled(true))
            .handles(|model, call| {
                let period = describe_recovery(model, &call).body.number(REPORTED_PERIOD);
                model.forward(&with_period(&call, period))
            }),
        mutant("period-kept-after-pitr-re-enabled", "PITR-CFG-012")
            .does("Re-enabling recovery without a period reuses the previous period.")
            .when(|_, call| call.sets_pitr_enabled(true))
            .handles(|model, call| {
                let name = call.table_name();
                if let Some(days) = call.body.number(REQUESTED_PERIOD) {
                    model.remember(name, days);
                }
                let period = model.recall(name).as_f64();
                model.forward(&with_period(&call, period))
            }),
        mutant("latest-restorable-time-is-now", "PITR-CFG-014")
            .does("LatestRestorableDateTime is now.")
            .edits_response(|model, _, body| set_latest_time_ago(model, body, 0.0)),
        mutant("recovery-window-one-day-short", "PITR-CFG-015")
            .does("A 35-day recovery period keeps only 34 days.")
            .handles(|model, call| {
                let requested_days = call.body.number(REQUESTED_PERIOD).unwrap_or(35.0);
                let is_full_period = call.sets_pitr_enabled(true) && requested_days == 35.0;
                let mut reply = model.forward(&with_period(&call, is_full_period.then_some(34.0)));
                if reply.body.number(REPORTED_PERIOD) == Some(34.0) {
                    reply.body.put(REPORTED_PERIOD, 35);
                }
                reply
            }),
        mutant("window-starts-five-minutes-early", "PITR-CFG-016")
            .does("The window starts five minutes before recovery was enabled.")
            .edits_response(|_, _, body| {
                if let Some(earliest_s) = body.number(EARLIEST_TIME_POINTER) {
                    body.put(EARLIEST_TIME_POINTER, earliest_s - 300.0);
                }
            }),
        mutant("shorter-period-keeps-old-history", "PITR-CFG-017")
            .does("Shortening the recovery period does not shrink the window.")
            .handles(|model, call| with_full_retention(model, &call, |_, earliest_s, _| earliest_s)),
        mutant("a-longer-period-brings-history-back", "PITR-CFG-018")
            .does("Lengthening the recovery period makes discarded history restorable again.")
            .handles(|model, call| {
                with_full_retention(model, &call, |now_s, earliest_s, days| earliest_s.max(now_s - days * DAY_S))
            }),
        mutant("the-window-ends-before-it-starts", "PITR-CFG-019")
            .does("LatestRestorableDateTime is five minutes ago even just after recovery is enabled.")
            .edits_response(|model, _, body| set_latest_time_ago(model, body, 300.0)),
        mutant("deleted-table-still-reports-pitr", "PITR-CFG-021")
            .does("DescribeContinuousBackups still succeeds for a deleted table.")
            .on(DESCRIBE)
            .replays_last_success("TableName"),
        mutant("create-table-enables-pitr", "PITR-CFG-022")
            .does("A PointInTimeRecoverySpecification in CreateTable enables recovery.")
            .edits_response(|model, call, body| {
                let name = call.table_name();
                if call.is("CreateTable") && call.has("PointInTimeRecoverySpecification") {
                    model.remember(name, true);
                } else if call.is(DESCRIBE) && model.memory.contains_key(name) {
                    *body = model.update_pitr(name, true).body;
                }
            }),
        mutant("pitr-change-rejected-while-updating", "PITR-CFG-023")
            .does("Recovery cannot be switched while the table is UPDATING.")
            .on(UPDATE)
            .while_table("TableName", "UPDATING")
            .rejects("ResourceInUseException"),
        mutant("window-bounds-are-strings", "PITR-CFG-024")
            .does("The bounds of the window are reported as strings instead of numbers.")
            .edits_response(|_, _, body| {
                for bound in [EARLIEST_TIME_POINTER, LATEST_TIME_POINTER] {
                    if let Some(bound_s) = body.number(bound) {
                        body.put(bound, bound_s.to_string());
                    }
                }
            }),
        mutant("recreated-table-inherits-recovery-window", "SURVIVAL-008")
            .does("A recreated table inherits the recovery window of its predecessor.")
            .edits_response(|model, call, body| freeze_value(model, call, body, EARLIEST_TIME_POINTER)),
    ]
}

fn describe_recovery(model: &mut Model, call: &Call) -> Reply {
    model.call(DESCRIBE, json!({ "TableName": call.table_name() }))
}

/// Whether point-in-time recovery is enabled for the call's table.
fn is_recovery_enabled(model: &mut Model, call: &Call) -> bool {
    model.recovery_description(call.table_name())["PointInTimeRecoveryStatus"] == "ENABLED"
}

fn report_as_disabled(mut reply: Reply) -> Reply {
    let off = json!({ "PointInTimeRecoveryStatus": "DISABLED" });
    reply.body.put(PITR_POINTER, off);
    reply
}

/// The call with its recovery period set to `days`; unchanged for `None`.
fn with_period(call: &Call, days: Option<f64>) -> Call {
    match days {
        Some(days) => call.edited(|body| body.put(REQUESTED_PERIOD, days as i64)),
        None => call.clone(),
    }
}

/// Reports that the recovery window ended `ago_s` seconds ago.
fn set_latest_time_ago(model: &Model, body: &mut Value, ago_s: f64) {
    if body.text(&format!("{PITR_POINTER}/PointInTimeRecoveryStatus")) == "ENABLED" {
        body.put(LATEST_TIME_POINTER, model.now_s() - ago_s);
    }
}

/// Keeps 35 days of history but reports the requested period. `window_start_s` computes the start of the window from
/// the current time, the start of the kept history and the period in days.
fn with_full_retention(model: &mut Model, call: &Call, window_start_s: fn(f64, f64, f64) -> f64) -> Reply {
    let name = call.table_name();
    let enables_recovery = call.sets_pitr_enabled(true);
    if enables_recovery {
        let days = call.body.number(REQUESTED_PERIOD).unwrap_or(35.0);
        model.remember(name, days);
    }
    if call.is(RESTORE_TO_TIME) {
        let source = call.text("SourceTableName");
        let days = model.recall(source).as_f64();
        let start = model.recovery_description(source).number("/EarliestRestorableDateTime");
        let requested_s = call.body.number("/RestoreDateTime");
        if let (Some(days), Some(start), Some(requested_s)) = (days, start, requested_s)
            && requested_s < window_start_s(model.now_s(), start, days)
        {
            return Reply::error("InvalidRestoreTimeException", "Not in the window");
        }
    }
    let mut reply = model.forward(&with_period(call, enables_recovery.then_some(35.0)));
    if let (Some(days), Some(start)) = (model.recall(name).as_f64(), reply.body.number(EARLIEST_TIME_POINTER)) {
        let start = window_start_s(model.now_s(), start, days);
        reply.body.put(EARLIEST_TIME_POINTER, start);
        reply.body.put(REPORTED_PERIOD, days as i64);
    }
    reply
}

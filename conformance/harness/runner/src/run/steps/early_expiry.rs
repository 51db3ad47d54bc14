//! Ends a case without a failure if it needs a SYSTEM backup that has legitimately expired before its 35 days.
//!
//! With a shorter recovery period, the backup may last only for that period (SYSTEM-BACKUP-005). Fixed scenarios, and
//! programs that users have saved, assume 35 days. A service is excused only if it has announced that expiry in a
//! listing, the lifetime is a period that the case has given to that table, and the time has come.

use lookback_client::{Input, Request};
use lookback_findings::json::Json;
use lookback_judge::journal::Stop;
use serde_json::Value;

use crate::run::Answer;
use crate::run::observe::session::Session;

const DAY_S: f64 = 86_400.0;
const LIFETIME_DAYS_MAX: f64 = 35.0;
/// A service may round a time to seconds, and its clock is known to about two.
const TOLERANCE_S: f64 = 3.0;

/// The expiry is kept as a variable, because only variables survive the suspension of a case that waits for days.
fn expiry_variable(backup_arn: &str) -> String {
    format!("expiry of {backup_arn}")
}

/// Notes each listed SYSTEM backup that is to expire after its table's recovery period.
pub fn note_early_expiries(session: &mut Session<'_>, answer: &Answer) {
    for summary in answer.list("BackupSummaries") {
        if let Some(arn) = summary.text("BackupArn")
            && let Some(expiry_s) = early_expiry_s(session, summary)
        {
            session.bindings.set(expiry_variable(arn), expiry_s);
        }
    }
}

fn early_expiry_s(session: &Session<'_>, summary: &Value) -> Option<f64> {
    let expiry_s = summary.at("BackupExpiryDateTime").as_f64()?;
    let lifetime_s = expiry_s - summary.at("BackupCreationDateTime").as_f64()?;
    let is_lifetime = |days: f64| days < LIFETIME_DAYS_MAX && (days * DAY_S - lifetime_s).abs() <= TOLERANCE_S;
    let names_table = |template: &str| {
        let table = session.bindings.string(template).unwrap_or_default();
        let name = table.rsplit('/').next().unwrap_or_default();
        summary.is("TableName", name)
    };
    let is_period = session.env.program.calls().any(|call| {
        let input = Input::of(&call.input);
        input.recovery_period_days.is_some_and(is_lifetime) && input.table_name.as_deref().is_some_and(names_table)
    });
    (is_period && summary.is("BackupType", "SYSTEM")).then_some(expiry_s)
}

/// Takes a response that a step does not expect, and stops the case if an early expiry explains it.
pub async fn stop_after_early_expiry(session: &Session<'_>, request: &Request, answer: &Answer) -> Result<(), Stop> {
    if answer.error() != Some("BackupNotFoundException") {
        return Ok(());
    }
    let variable = expiry_variable(request.input().backup_arn.as_deref().unwrap_or_default());
    let expiry_s = session.bindings.get(&variable).and_then(|it| it.as_f64());
    match expiry_s {
        Some(expiry_s) if session.env.service_clock_s().await? + TOLERANCE_S >= expiry_s => {
            let why = "the SYSTEM backup has expired after its table's recovery period, which SYSTEM-BACKUP-005 allows";
            Err(Stop::NotPromised(why.into()))
        }
        _ => Ok(()),
    }
}

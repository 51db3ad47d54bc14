//! Whether a case can go on after a step has failed, and with which values.

use lookback_case_format::program::Action;
use lookback_client::Operation::{DescribeBackup, DescribeExport, DescribeImport, DescribeTable, ListBackups};
use lookback_client::{Access, Input, Request};
use lookback_findings::finding::{Finding, Tier};
use lookback_findings::json::{Json as _, anywhere};
use serde_json::Value;

use super::files::into_answer;
use crate::run::Answer;

/// Statuses that end without any further request.
const TRANSIENT_STATUSES: [&str; 6] = ["CREATING", "UPDATING", "DELETING", "ENABLING", "DISABLING", "IN_PROGRESS"];

/// Whether later steps can still be checked despite these findings.
pub(super) fn can_continue_after(step: &Action, findings: &[&Finding], answer: Option<&Answer>) -> bool {
    if findings.iter().any(|it| it.harm().is_some()) {
        return false;
    }
    let mut findings = findings.iter().filter(|it| it.tier() != Some(Tier::Wording));
    let has_failed = |it: &Finding| it.got.string().is_some_and(|it| it == "FAILED");
    match step {
        Action::Call(call) if is_read(step) && step.polls() => {
            let json = answer.and_then(|answer| answer.json.as_ref());
            let describe_operations = [DescribeImport, DescribeExport, DescribeBackup, DescribeTable];
            let reports_status = describe_operations.contains(&call.call) || call.call.is_listing();
            let has_final_status = reports_status && !json.is_some_and(has_transient_status);
            findings.all(|it| has_final_status && !it.is_wrong_status_or_error() && !has_failed(it))
        }
        Action::Call(_) | Action::Pages(_) if is_read(step) => {
            let mut values = findings.filter_map(|it| it.got.string());
            !values.any(|it| it == "FAILED" || TRANSIENT_STATUSES.contains(&&*it))
        }
        Action::Call(_) => {
            // After a server error it is unknown whether the write took effect.
            let is_unknown = answer.is_none_or(|answer| answer.raw.status >= 500);
            !findings.any(|it| {
                is_unknown
                    || it.is_wrong_rejection()
                    || it.is_wrong_acceptance()
                    || it.pointer().is_some_and(|it| it.contains("/Unprocessed"))
            })
        }
        Action::Export(_) => !findings.any(|it| it.pointer() == Some("/ExportDescription/ExportStatus")),
        Action::Items(_) | Action::Objects(_) | Action::Object(_) => true,
        // A round of generated writes records a few wrong responses itself, and fails only if its data cannot be used.
        _ => false,
    }
}

/// A listing of backups without those that its request rules out. A case that continued with such a backup would
/// restore the wrong one, and blame the recovery path for its items. `None` for any other response.
pub(super) fn requested_backups((request, answer): &(Request, Option<Answer>)) -> Option<Answer> {
    if request.operation != ListBackups {
        return None;
    }
    let mut body = answer.as_ref()?.json.clone()?;
    let summaries = body.get_mut("BackupSummaries")?.as_array_mut()?;
    summaries.retain(|summary| is_requested(summary, request.input()));
    Some(into_answer(body))
}

pub(super) fn lists_backup(listing: &Answer) -> bool {
    listing.at("/BackupSummaries/0").is_some()
}

fn is_requested(summary: &Value, input: &Input) -> bool {
    let has_type = input
        .backup_type
        .as_deref()
        .zip(summary.text("BackupType"))
        .is_none_or(|(asked, own)| asked == "ALL" || asked == own);
    // The table may be given by its ARN.
    let tables = input.table_name.as_deref().zip(summary.text("TableName"));
    let has_table = tables.is_none_or(|(asked, own)| asked.rsplit('/').next() == Some(own));
    let created_s = summary.get("BackupCreationDateTime").and_then(Value::as_f64);
    let times_s = created_s.zip(input.created_since_s);
    let is_recent = times_s.is_none_or(|(created_s, since_s)| created_s >= since_s.floor());
    has_type && has_table && is_recent
}

fn has_transient_status(value: &Value) -> bool {
    anywhere(value, &|it| TRANSIENT_STATUSES.iter().any(|status| it == status))
}

/// Whether a step is read-only.
pub fn is_read(step: &Action) -> bool {
    match step.operation() {
        Some(operation) => step.access() == Some(Access::ItemRead) || operation.is_describe() || operation.is_listing(),
        None => matches!(step, Action::Items(_) | Action::Objects(_) | Action::Object(_) | Action::Let(_)),
    }
}

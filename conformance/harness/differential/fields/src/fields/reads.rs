//! Compares the service's description of a table, a backup, an export or an import with the reference model's.
//!
//! The model finishes every job at once, so a description is compared only when it is no longer in progress.
//! DescribeTable is compared only for a restored or imported table (a *copy*), the first time that it is ACTIVE.

use std::sync::Arc;

use lookback_case_format::knowledge::{self, MemberDeviation};
use lookback_checker::relations::SOURCE_CLAUSE;
use lookback_client::Operation::{
    self, DescribeBackup, DescribeContinuousBackups, DescribeExport, DescribeImport, DescribeTable, ListBackups,
    ListExports, ListImports,
};
use lookback_client::{Answer, Input, Request};
use lookback_findings::finding::Finding;
use lookback_findings::json::Json;
use lookback_findings::verdict::check_log::NotCompared::{self, *};
use serde_json::{Value, json};

use super::compare::DescribedCall;
use super::description::{description, is_pending, source_table, status_of};
use super::{Assertion, Differences, Shadow};
use crate::fields::LiveService;

impl Shadow {
    /// Compares the response to a Describe or List request. The ItemCount of a backup is a second comparison, because
    /// it is checked against the writes and not against the model.
    pub(super) async fn after_read(
        &mut self,
        service: &dyn LiveService,
        step: usize,
        request: &Request,
        answer: &Answer,
    ) -> Result<Vec<Differences>, NotCompared> {
        let (operation, input) = (request.operation, &request.body.json());
        let table = source_table(request.input()).unwrap_or_default();
        if operation == DescribeTable && !self.copies.contains_key(table) {
            return Ok(Vec::new());
        }
        let shown = answer.json.as_ref().ok_or(UnusableResponse)?;
        let status = status_of(description(shown));
        let named = request.input().job_arn();
        let subject = named.and_then(|it| self.memory.arns.get(it)).cloned();
        let has_ended = subject.as_ref().is_some_and(|it| self.memory.ended.contains_key(it));
        let is_system_backup = subject.as_ref().is_some_and(|it| self.system_backups.contains(it));
        let must_exist = has_ended || is_system_backup;
        let may_reject = !must_exist || answer.is_throttle() || answer.not_implemented().is_some();
        if let Some(finding) = invalid_listing(operation, step, answer) {
            self.ask(operation, input).await.ok_or(UnknownToModel)?;
            return Ok(vec![Ok(vec![finding])]);
        }
        if !answer.is_ok() && may_reject {
            return Err(UnusableResponse);
        }
        let is_unknown = self.stale_tables.contains(table) || named.is_some() != subject.is_some();
        match (operation, status) {
            // To be in progress again after the end is a difference.
            (_, Some(status)) if is_pending(status) && has_ended => {}
            (_, Some(status)) if is_pending(status) => return Err(InProgress),
            (DescribeTable, Some(status)) if status == "ACTIVE" => {}
            (DescribeTable, _) => return Err(UnusableResponse),
            (DescribeContinuousBackups, _) if self.open_windows.contains(table) => {
                return Err(OpenRecoveryPeriod);
            }
            _ if is_unknown => return Err(UnknownToModel),
            _ => {}
        }
        self.settle().await;
        let now_s = self.note_time(service).await?;
        let call = DescribedCall::new(operation, input, step, now_s);
        let took_s = self.started.map_or(0.0, |it| it.elapsed().as_secs_f64());
        self.memory.latency_s = self.memory.latency_s.max(took_s);
        // Move the model's clock only to when the request was sent, because the model's times serve as lower bounds.
        self.advance(now_s - took_s).await.ok_or(UnknownToModel)?;
        if operation.is_listing() {
            return Ok(vec![self.compare_listing(call, shown).await]);
        }
        let mut model = self.ask(operation, input).await.ok_or(UnknownToModel)?;
        if !answer.is_ok() {
            if !subject.is_some_and(|it| self.memory.is_due(&it, now_s)) {
                return Err(UnusableResponse);
            }
            let rejection = rejection(call, answer).ok_or(UnusableResponse)?;
            return Ok(vec![Ok(vec![rejection])]);
        }
        let mut all = vec![Ok(self.compare_description(call, &mut model, shown)?)];
        if operation == DescribeBackup && !has_ended {
            all.push(self.writes.wrong_count(step, description(&model), description(shown)));
        }
        let is_final = |it: &&Value| matches!(it.as_str(), Some("AVAILABLE" | "COMPLETED" | "FAILED"));
        if let Some((subject, status)) = subject.zip(status.filter(is_final)) {
            let end = (status.clone(), now_s);
            self.memory.ended.entry(subject).or_insert(end);
        }
        Ok(all)
    }

    /// Compares two successful responses.
    fn compare_description(&mut self, call: DescribedCall<'_>, model: &mut Value, shown: &Value) -> Differences {
        let is_of_table = call.operation == DescribeTable;
        let input = Input::of(call.input);
        let mut open = self.open_fields(&input);
        let mut is_imported = false;
        let copy = self.copies.remove(source_table(&input).unwrap_or_default());
        if is_of_table && let Some(copy) = copy {
            open = copy.open;
            is_imported = copy.summary.is_none();
            // An ACTIVE table need not have a RestoreSummary (RESTORE-004).
            let shows_summary = shown.pointer("/Table/RestoreSummary").is_some();
            if shows_summary && let Some(mut summary) = copy.summary {
                summary.set("RestoreInProgress", false);
                let table = model.get_mut("Table").ok_or(UnknownToModel)?;
                table.set("RestoreSummary", summary);
            }
        }
        open.extend(undetermined_fields(model, shown));
        let call = DescribedCall { open: &open, ..call };
        let mut found = self.compare_responses(call, [&*model, shown]);
        for finding in found.iter_mut().filter(|_| is_of_table) {
            fit_to_copy(finding, is_imported);
        }
        Ok(found)
    }
}

/// The fields whose right value is not known, given the rest of two responses.
fn undetermined_fields(model: &Value, shown: &Value) -> Vec<&'static str> {
    let mut fields = Vec::new();
    // DynamoDB's sizes, and its counts after an error, are on record only for imports of DynamoDB JSON.
    let has_failed = status_of(description(shown)).is_some_and(|it| it == "FAILED");
    let is_json = description(model).is("InputFormat", "DYNAMODB_JSON");
    if has_failed || !is_json {
        fields.push("ProcessedSizeBytes");
    }
    if has_failed && !is_json {
        fields.extend(["ProcessedItemCount", "ImportedItemCount", "ErrorCount"]);
    }
    // A new table may say DISABLED for a while, in which its recovery cannot be turned on (PITR-CFG-002).
    let recovery = "/ContinuousBackupsDescription/PointInTimeRecoveryDescription/PointInTimeRecoveryStatus";
    if model.is(recovery, "DISABLED") {
        fields.push("ContinuousBackupsStatus");
    }
    fields
}

/// The finding if the service rejects a List request with a ValidationException. No state of the service explains that,
/// so it counts whenever the model accepts the request.
fn invalid_listing(operation: Operation, step: usize, answer: &Answer) -> Option<Finding> {
    if answer.error() != Some("ValidationException") || answer.not_implemented().is_some() {
        return None;
    }
    let clause = match operation {
        ListBackups => "LIST-BACKUPS-001",
        ListExports => "EXPORT-API-010",
        ListImports => "IMPORT-043",
        _ => return None,
    };
    let assertion = Assertion {
        title: format!("{operation} rejects a valid request"),
        topic: operation.to_string(),
        step,
        pattern: json!({}),
        ..Assertion::default()
    };
    Some(Finding {
        clause: Some(clause.to_owned()),
        assertion: Some(assertion.into()),
        ..Finding::rejection(operation, answer)
    })
}

/// The finding if the service refuses to describe a finished backup or job that the model still has.
fn rejection(call: DescribedCall<'_>, answer: &Answer) -> Option<Finding> {
    let clause = match call.operation {
        DescribeBackup => "BACKUP-DESCRIBE-010",
        DescribeExport => "SURVIVAL-009",
        DescribeImport => "SURVIVAL-010",
        _ => return None,
    };
    let assertion = Assertion {
        title: format!("{} rejects an ARN that it has described before", call.operation),
        topic: call.operation.to_string(),
        may_follow_loss: true,
        step: call.step,
        pattern: json!({}),
        ..Assertion::default()
    };
    Some(Finding {
        clause: Some(clause.to_owned()),
        assertion: Some(assertion.into()),
        ..Finding::rejection(call.operation, answer)
    })
}

/// Adapts a finding of DescribeTable to a restored or imported table: its title, its rule and its pattern.
fn fit_to_copy(finding: &mut Finding, is_imported: bool) {
    // The rows that were compared cite rules about restores. An imported table follows those of any other table.
    let pointer = finding.pointer().unwrap_or_default();
    let ruling = knowledge::ruling_of_member(DescribeTable, pointer, MemberDeviation::Value);
    let rule_of_imported = ruling.rule().unwrap_or(SOURCE_CLAUSE);
    let Some(assertion) = finding.assertion.as_mut().map(Arc::make_mut) else {
        return;
    };
    let kind = if is_imported { "an imported" } else { "a restored" };
    let name = format!("DescribeTable of {kind} table");
    assertion.title = assertion.title.replacen(DescribeTable.name(), &name, 1);
    if is_imported && finding.clause.is_some() {
        finding.clause = Some(rule_of_imported.to_owned());
    }
    // The model's ACTIVE table has no RestoreSummary, and the model has to pass the saved test. So the pattern also
    // accepts its absence.
    if let Some(summary) = assertion.pattern.pointer_mut("/Table/RestoreSummary") {
        if summary.is("RestoreInProgress", super::FROM_MODEL) {
            summary.set("RestoreInProgress", false);
        }
        *summary = json!({ "$one_of": [{ "$not": { "$any": true } }, summary.take()] });
    }
}

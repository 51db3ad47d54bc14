//! Collects the calls of the control plane from the entries of a history.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use lookback_protocol::time::SECOND_US;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::{ControlCall, Outcome, parse, string_member, time_us};
use crate::arn::Home;
use crate::history::{Call, Entry, Return};
use crate::trace::{is_indeterminate, without_namespace};

/// The control-plane calls of a history (those about backups and tables), by id.
#[derive(Debug, Default)]
pub(crate) struct ControlCalls {
    pub(super) calls: BTreeMap<u64, ControlCall>,
    /// The `table` lines, each as a CreateTable call.
    pub(super) declarations: Vec<ControlCall>,
    /// The ids of the calls of ExportTableToPointInTime, by their client token.
    pub(super) exports_by_token: BTreeMap<String, Vec<u64>>,
    /// After each move of the clock: the time, and the sum of all moves so far.
    pub(super) moves_us: Vec<(i64, i64)>,
}

impl ControlCalls {
    /// Adds an entry, and lets `home` learn from it.
    pub fn push(&mut self, entry: &Entry, home: &mut Home) {
        match entry {
            Entry::Call(call) if is_relevant(&call.op) => {
                let input = parse(&call.input);
                if let ("ExportTableToPointInTime", Some(token)) = (&*call.op, string_member(&input, "ClientToken")) {
                    self.exports_by_token.entry(token.to_owned()).or_default().push(call.id);
                }
                let call = ControlCall {
                    id: call.id,
                    client: call.client,
                    operation: call.op.clone(),
                    sent_us: call.at_us,
                    returned_us: i64::MAX,
                    source_table: home.source_table(&input).map(str::to_owned),
                    input: input.into(),
                    ..ControlCall::default()
                };
                self.calls.insert(call.id, call);
            }
            Entry::Table(table) => self.declarations.push(ControlCall {
                operation: "CreateTable".to_owned(),
                sent_us: table.at_us,
                returned_us: table.at_us,
                input: json!({"TableName": table.name, "KeySchema": parse(&table.key_schema)}).into(),
                source_table: Some(home.table(&table.name).to_owned()),
                outcome: Outcome::Succeeded(Arc::default()),
                is_declaration: true,
                ..ControlCall::default()
            }),
            Entry::Clock(it) => {
                let moved_us = self.moves_us.last().map_or(0, |last| last.1);
                let after = |us: i64| us.saturating_add(it.moved_us);
                self.moves_us.push((after(it.at_us), after(moved_us)));
            }
            Entry::Return(returned) if returned.uncertain.is_none() => {
                if let Some(call) = self.calls.get_mut(&returned.id) {
                    call.returned_us = returned.at_us;
                    call.error = returned.error.as_deref().map(|it| without_namespace(it).to_owned());
                    call.outcome = outcome(call.error.as_deref(), returned);
                    if call.output().is_some() && matches!(&*call.operation, "DescribeBackup" | "DeleteBackup") {
                        call.description.clone_from(&returned.output);
                    }
                    if let Some(output) = call.output() {
                        home.learn(&call.input, output);
                        call.source_table = home.source_table(&call.input).map(str::to_owned);
                    }
                }
            }
            Entry::Fault(fault) if fault.kind == "duplicated" => {
                if let Some(call) = fault.call.and_then(|id| self.calls.get_mut(&id)) {
                    call.duplicated = true;
                }
            }
            _ => {}
        }
    }

    /// The request and the response of a call, as they were parsed when they were added. The response is null unless
    /// the call has succeeded, and that of DescribeBackup has only `BackupDetails`. `None` if the rules do not need the
    /// call.
    pub fn bodies(&self, call: &Call) -> Option<(Arc<Value>, Arc<Value>)> {
        let known = self.calls.get(&call.id).filter(|it| it.operation == call.op)?;
        let output = match &known.outcome {
            Outcome::Succeeded(output) => Arc::clone(output),
            _ => Arc::default(),
        };
        Some((Arc::clone(&known.input), output))
    }

    /// The declarations and the calls, in the order of their starts.
    pub(super) fn by_start(&self) -> impl Iterator<Item = &ControlCall> {
        let mut calls: Vec<_> = self.declarations.iter().chain(self.calls.values()).collect();
        calls.sort_by_key(|call| call.sent_us);
        calls.into_iter()
    }

    /// The ends of the calls that may have enabled recovery of a table in the second after `at_us`. A restore to that
    /// time holds the items of the enabling, although the window begins at the whole second before (PITR-RESTORE-010).
    pub fn enablings_us<'a>(&'a self, table: &'a str, at_us: i64) -> impl Iterator<Item = i64> {
        let calls = self.by_operation("UpdateContinuousBackups").filter(move |call| {
            call.sent_us <= at_us.saturating_add(SECOND_US)
                && call.effects_max() > 0
                && call.source_table() == Some(table)
                && call.requested_recovery().is_some()
        });
        calls.map(|call| call.effect().to_us)
    }

    /// The times that the service chose during a call, each with the start and the end of that call.
    pub fn stamps_us(&self) -> impl Iterator<Item = (i64, (i64, i64))> {
        self.calls.values().filter_map(|call| {
            let member = match call.operation.as_str() {
                "CreateTable" => "/TableDescription/CreationDateTime",
                "CreateBackup" => "/BackupDetails/BackupCreationDateTime",
                "ExportTableToPointInTime" if self.first_attempt(call).id == call.id => "/ExportDescription/StartTime",
                _ => return None,
            };
            let stamp_us = time_us(call.output()?.pointer(member)?)?;
            Some((stamp_us, (call.sent_us, call.returned_us)))
        })
    }

    /// The ARNs of the exports of whole tables that a response shows as COMPLETED.
    pub fn complete_exports(&self) -> BTreeSet<&str> {
        let descriptions =
            self.calls.values().filter_map(|call| Some((call, call.output()?.get("ExportDescription")?)));
        let (mut completed, mut partial) = (BTreeSet::<&str>::new(), BTreeSet::<&str>::new());
        for (call, description) in descriptions {
            let arn = string_member(description, "ExportArn");
            let is_requested = |member| call.input.get(member).is_some_and(|it| !it.is_null());
            if is_requested("FilterSpecification") || is_requested("IncrementalExportSpecification") {
                partial.extend(arn);
            } else if string_member(description, "ExportStatus") == Some("COMPLETED") {
                completed.extend(arn);
            }
        }
        &completed - &partial
    }

    /// When the export that the call with this id returned may first have been requested.
    pub fn first_attempt_us(&self, id: u64) -> Option<i64> {
        Some(self.first_attempt(self.calls.get(&id)?).sent_us)
    }

    /// The first call that may have started the export which `call` returns: a repeated token returns the earlier
    /// export (EXPORT-API-001), unless it has expired.
    pub(super) fn first_attempt<'a>(&'a self, call: &'a ControlCall) -> &'a ControlCall {
        let export = |it: &'a ControlCall| it.output()?.pointer("/ExportDescription/ExportArn");
        let token = string_member(&call.input, "ClientToken").filter(|_| call.operation == "ExportTableToPointInTime");
        let attempts = token.and_then(|it| self.exports_by_token.get(it)).into_iter().flatten();
        let attempts = attempts
            .filter_map(|id| self.calls.get(id))
            .filter(|it| it.effects_max() > 0 && export(it).zip(export(call)).is_none_or(|(a, b)| a == b));
        attempts.chain([call]).min_by_key(|it| it.sent_us).unwrap_or(call)
    }

    pub(super) fn by_operation<'a>(&'a self, operation: &'a str) -> impl Iterator<Item = &'a ControlCall> {
        let calls = self.calls.values();
        calls.filter(move |call| call.operation == operation)
    }
}

/// Whether the rules need the calls of this operation.
fn is_relevant(operation: &str) -> bool {
    matches!(
        operation,
        "DescribeBackup"
            | "ListBackups"
            | "RestoreTableFromBackup"
            | "CreateBackup"
            | "DeleteBackup"
            | "DescribeContinuousBackups"
            | "CreateTable"
            | "ImportTable"
            | "RestoreTableToPointInTime"
            | "ListTables"
            | "UpdateContinuousBackups"
            | "DeleteTable"
            | "UpdateTable"
            | "DescribeTable"
            | "ExportTableToPointInTime"
            | "DescribeExport"
            | "ListExports"
            | "DescribeImport"
            | "ListImports"
    )
}

/// Drops the descriptions of a backup's source, which would take most of the memory of a long history once parsed.
fn relevant_output(body: &RawValue) -> Value {
    let mut output = parse(body);
    let description = output.get_mut("BackupDescription");
    match description.and_then(|it| it.get_mut("BackupDetails")) {
        Some(details) => json!({ "BackupDetails": details.take() }),
        None => output,
    }
}

fn outcome(error: Option<&str>, returned: &Return) -> Outcome {
    match error {
        None => {
            Outcome::Succeeded(returned.output.as_deref().map(|body| relevant_output(body).into()).unwrap_or_default())
        }
        Some("ThrottlingException") => Outcome::Throttled,
        Some("BackupNotFoundException") => Outcome::BackupNotFound,
        // DynamoDB starts some restores although it returns this error (RESTORE-030).
        Some("TableInUseException") => Outcome::Unknown,
        Some(error) if is_indeterminate(error) => Outcome::Unknown,
        Some(_) => Outcome::Rejected,
    }
}

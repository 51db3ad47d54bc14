//! Derives from the steps of a case which *recovery paths* it uses (on-demand backup, SYSTEM backup, point-in-time
//! restore, full or incremental export, import), and its *tier*: the most severe kind of difference that it can find.
//!
//! For example, if a step compares the items of a table that RestoreTableFromBackup has created, those items came
//! through a backup. A case declares neither its paths nor its tier, so this also works for users' own cases.

use std::collections::BTreeSet;

use lookback_client::Operation::{
    CreateBackup, CreateTable, DescribeBackup, DescribeExport, DescribeImport, DescribeTable, ExportTableToPointInTime,
    ImportTable, ListBackups, RestoreTableFromBackup, RestoreTableToPointInTime,
};
use lookback_client::ledger::created_table_pointer;
use serde_json::Value;

use crate::bind::mentions;
use crate::case::{Case, Expectation};
use crate::program::{Action, Program, flattened};
pub use lookback_findings::finding::RecoveryPath;
use lookback_findings::finding::{EXPORT_FIELDS, ITEM_FIELDS, StepId, Tier, json_mentions_any, reads_items};
use lookback_findings::json::Json;

/// Whether a request refers to a variable whose value was taken from a listing of SYSTEM backups.
fn uses_listed_system_backup(program: &Program, input: &Value) -> bool {
    let mut listings = program.calls().filter(|it| it.call == ListBackups);
    listings.any(|list| list.input.is("BackupType", "SYSTEM") && list.bind.keys().any(|name| mentions(input, name)))
}

/// How later steps refer to the table or the export that a call makes.
fn names_made_by(step: &Action) -> Vec<String> {
    let Some(call) = step.call() else {
        return Vec::new();
    };
    if call.call == ExportTableToPointInTime {
        return call.bind.keys().map(|it| format!("${{{it}}}")).collect();
    }
    let table = created_table_pointer(call.call).and_then(|at| call.input.text(at));
    Vec::from_iter(table.map(str::to_owned))
}

/// The step with this id, if it compares items.
pub fn comparison<'p>(program: &'p Program, id: &StepId) -> Option<&'p Action> {
    let index = id.index?;
    let mut steps = flattened(program.steps.get(index..=index)?).into_iter();
    steps.find(|it| compares_data(it) && it.label() == id.label)
}

/// The kind of restore, export or import that a step starts; `None` for other steps, and if the step expects an
/// error.
pub fn started_by(program: &Program, step: &Action) -> Option<RecoveryPath> {
    let call = step.call().filter(|_| !step.wants_error())?;
    let starts_job = call.call.is_restore() || matches!(call.call, ExportTableToPointInTime | ImportTable);
    starts_job.then(|| served_by(program, step))?
}

/// The recovery path that a step belongs to: the step creates, lists, describes or restores a backup, restores to a
/// point in time, or starts or inspects an export or an import.
pub fn served_by(program: &Program, step: &Action) -> Option<RecoveryPath> {
    if let Action::Export(_) = step {
        return Some(RecoveryPath::Export);
    }
    let (operation, input) = step.request()?;
    // A backup is a SYSTEM backup if the case creates none itself, or takes the ARN from a listing of SYSTEM
    // backups.
    let is_system = || !program.has_call(CreateBackup) || uses_listed_system_backup(program, input);
    match operation {
        ListBackups if input.is("BackupType", "SYSTEM") => Some(RecoveryPath::SystemBackup),
        RestoreTableFromBackup | DescribeBackup if is_system() => Some(RecoveryPath::SystemBackup),
        RestoreTableFromBackup | DescribeBackup | CreateBackup | ListBackups => Some(RecoveryPath::Backup),
        RestoreTableToPointInTime => Some(RecoveryPath::PointInTime),
        ExportTableToPointInTime if input.is("ExportType", "INCREMENTAL_EXPORT") => Some(RecoveryPath::Incremental),
        ExportTableToPointInTime | DescribeExport => Some(RecoveryPath::Export),
        ImportTable | DescribeImport => Some(RecoveryPath::Import),
        _ => None,
    }
}

/// Every kind of restore, export or import that a case starts.
pub fn all_of(case: &Case) -> BTreeSet<RecoveryPath> {
    all_in(case.program())
}

pub fn all_in(program: &Program) -> BTreeSet<RecoveryPath> {
    let steps = flattened(&program.steps).into_iter();
    steps.filter_map(|step| started_by(program, step)).collect()
}

/// The kind of the last restore, export or import that a case has started by the end of its top-level step `index`.
pub fn last_started(program: &Program, index: usize) -> Option<RecoveryPath> {
    let steps = flattened(program.steps.get(..=index)?).into_iter();
    steps.rev().find_map(|step| started_by(program, step))
}

/// The recovery path of the job that the top-level step `index` starts or waits for. Several jobs may be running, so
/// the job that was started last is assumed only if the step identifies none.
pub fn of_job_at(program: &Program, index: usize) -> Option<RecoveryPath> {
    let step = program.steps.get(index)?;
    let own = match step.operation() {
        Some(DescribeExport | DescribeTable) => None,
        _ if matches!(step, Action::Export(_)) => None,
        _ => served_by(program, step),
    };
    own.or_else(|| of_compared_items(program, index, step)).or_else(|| last_started(program, index))
}

/// [`of_compared_items`] for the step with this id, if that step compares items.
pub fn of_comparison(program: &Program, id: &StepId) -> Option<RecoveryPath> {
    of_compared_items(program, id.index?, comparison(program, id)?)
}

/// The recovery path that produced the items which `step` compares; `None` for a table that was filled by writes.
/// `step` is, or lies inside, the top-level step `index`. If the case does not show which call made the table or
/// export, the path that was started last is assumed.
pub fn of_compared_items(program: &Program, index: usize, step: &Action) -> Option<RecoveryPath> {
    let subject = match step {
        Action::Items(step) => Some(step.items.as_str()),
        Action::Export(step) => Some(step.export.as_str()),
        Action::Table(step) => Some(step.table.as_str()),
        _ => step.request().and_then(|(_, body)| body.text("TableName").or(body.text("ExportArn"))),
    };
    let mut names = Vec::from_iter(subject.map(str::to_owned));
    // A table that is created before the first step has two names.
    let both_names = |name| [format!("${{{name}}}"), format!("${{case}}-{name}")];
    let mut tables = program.tables.keys().map(both_names);
    let prepared = tables.find(|both| both.iter().any(|it| names.contains(it)));
    names.extend(prepared.iter().flatten().cloned());
    let makes_subject = |earlier: &&Action| {
        let is_maker = earlier.operation() == Some(CreateTable) || started_by(program, earlier).is_some();
        is_maker && names_made_by(earlier).iter().any(|it| names.contains(it))
    };
    let mut earlier = flattened(program.steps.get(..=index)?).into_iter().rev();
    match earlier.find(makes_subject) {
        Some(maker) => started_by(program, maker),
        None if prepared.is_some() => None,
        None => last_started(program, index),
    }
}

/// The most severe kind of difference that a case can find.
pub fn tier_of(case: &Case) -> Tier {
    match case.steps.iter().any(compares_data) {
        true => Tier::Data,
        false => Tier::Behaviour,
    }
}

/// Whether a step checks which items a table or an export holds.
pub fn compares_data(step: &Action) -> bool {
    let mentions_any = |expectation: &Expectation, fields: &[&str]| {
        let json = serde_json::to_string(expectation).unwrap_or_default();
        !expectation.wants_error() && json_mentions_any(&json, fields)
    };
    match step {
        Action::Items(_) => true,
        Action::Export(step) => {
            let expects_items = |it| mentions_any(it, &EXPORT_FIELDS);
            step.lists().next().is_some() || step.expect.iter().any(expects_items)
        }
        Action::Call(step) => {
            let mut expectations = step.expect.iter().chain(&step.until);
            reads_items(step.call) && expectations.any(|it| mentions_any(it, &ITEM_FIELDS))
        }
        Action::Pages(step) => reads_items(step.pages) && step.expect.iter().any(|it| it.body.is_some()),
        Action::Each(step) => step.steps.iter().any(compares_data),
        _ => false,
    }
}

//! Restarts the service while a job, such as a restore or an export, is in progress.
//!
//! Afterwards the job may complete, fail or vanish, but must not stay in progress. Unless it completes, its request is
//! sent again, so that later steps get the result that they expect.

use std::time::Duration;

use lookback_case_format::case::fault::{errors_of_repetition, items_before_restart};
use lookback_case_format::program::Action;
use lookback_client::Operation::{
    self, DeleteTable, DescribeBackup, DescribeExport, DescribeImport, DescribeTable, ImportTable, UpdateTable,
};
use lookback_client::fault::Shutdown;
use lookback_client::ledger::Resource;
use lookback_client::tokens::token_field;
use lookback_client::{Caller, Request};
use lookback_findings::finding::{Got, Harm};
use lookback_findings::json::anywhere;
use lookback_judge::journal::Stop;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::restart::{active_tables, check_tables, stop_and_start};
use super::{has_error_among, is_not_found};
use crate::run::Answer;
use crate::run::observe::overtime::work_in_progress;
use crate::run::observe::poll::Poll;
use crate::run::observe::session::Session;
use crate::run::steps::table::wait_for_table_status;

/// The time allowed for a job, in seconds. A job that is still in progress then gets *overtime*: the rest of
/// `--max-wait`, and four hours of a movable clock.
pub const WITHIN_S: f64 = 60.0;

const PROGRESS_WAIT_MAX: Duration = Duration::from_secs(3);
const PROGRESS_PAUSE: Duration = Duration::from_millis(10);

/// For each job with an ARN: the operation that describes it, the field of the ARN, and where a response has it.
const ARNS: [(Operation, &str, &str); 3] = [
    (DescribeBackup, "BackupArn", "/BackupDetails/BackupArn"),
    (DescribeExport, "ExportArn", "/ExportDescription/ExportArn"),
    (DescribeImport, "ImportArn", "/ImportTableDescription/ImportArn"),
];

pub fn arn(answer: &Answer) -> Option<&Value> {
    ARNS.iter().find_map(|(_, _, pointer)| answer.at(pointer))
}

fn describe_table(name: &str) -> Request {
    Request::of(DescribeTable, &json!({ "TableName": name }))
}

/// Sends `request`, restarts the service, and returns the response for the job that later steps are to use.
pub async fn interrupt(session: &mut Session<'_>, shutdown: Shutdown, request: &Request) -> Result<Answer, Stop> {
    let operation = request.operation;
    let table = request.input().new_or_named_table().unwrap_or_default();
    let mut tables = active_tables(session).await?;
    tables.retain(|it| operation != DeleteTable || *it != table);
    let first = session.send(request.clone()).await?;
    if !first.is_ok() {
        return Ok(first);
    }
    let of_arn = ARNS
        .iter()
        .find_map(|(describe, field, pointer)| Some(Request::of(*describe, &json!({ *field: first.at(pointer)? }))));
    let describe = of_arn.unwrap_or_else(|| describe_table(table));
    if operation == ImportTable {
        await_progress(session, &describe).await?;
    }
    stop_and_start(session.env, shutdown).await?;
    check_tables(session, &tables).await?;
    let end = await_end(session, operation, &describe).await?;
    let has_failed = |it: &Value| ["FAILED", "CANCELLED", "DELETED"].iter().any(|end| it == end);
    // Only a second request shows whether a change of an existing table has happened.
    let is_complete = ![UpdateTable, DeleteTable].contains(&operation)
        && end.is_ok()
        && !end.json.iter().any(|it| anywhere(it, &has_failed));
    // A job that had ended by the time of its response was not interrupted, so it has to stay.
    if is_complete || work_in_progress(operation, &first).is_none() {
        return Ok(first);
    }
    if operation == ImportTable {
        remove_table(session, operation, table).await?;
    }
    let mut input = request.body.json();
    // The first token still stands for the job that has failed (EXPORT-API-005).
    if let Some(Value::String(token)) = token_field(operation).and_then(|it| input.get_mut(it)) {
        token.push('2');
    }
    let second = session.call(operation, &input).await?;
    Ok(match has_error_among(&second, errors_of_repetition(operation)) {
        true => first,
        false => second,
    })
}

/// Waits in real time until a large import is well under way, or has ended. An import that advances only when the clock
/// is moved does neither, so the wait is limited.
async fn await_progress(session: &mut Session<'_>, describe: &Request) -> Result<(), Stop> {
    let line_counts = session.env.program.steps.iter().filter_map(|it| match it {
        Action::Put(put) => put.lines.as_ref().map(Vec::len),
        _ => None,
    });
    let wanted = line_counts.max().map_or(0, items_before_restart) as u64;
    let started = Instant::now();
    let is_remote = session.env.target.describe().http;
    while wanted > 0 && is_remote && started.elapsed() < PROGRESS_WAIT_MAX {
        let answer = session.send(describe.clone()).await?;
        let count = answer.at("/ImportTableDescription/ProcessedItemCount");
        let is_under_way = count.and_then(Value::as_u64) >= Some(wanted);
        if is_under_way || work_in_progress(describe.operation, &answer).is_none() {
            break;
        }
        tokio::time::sleep(PROGRESS_PAUSE).await;
    }
    Ok(())
}

/// An import that fails may leave its table.
async fn remove_table(session: &mut Session<'_>, operation: Operation, table: &str) -> Result<(), Stop> {
    if !is_not_found(&await_end(session, operation, &describe_table(table)).await?) {
        (session.call(DeleteTable, &json!({ "TableName": table }))).await?;
        wait_for_table_status(session, table, "GONE", WITHIN_S).await?;
    }
    Ok(())
}

/// Repeats `describe` until its response shows no work in progress, and returns that.
pub async fn await_end(session: &mut Session<'_>, operation: Operation, describe: &Request) -> Result<Answer, Stop> {
    let mut poll = Poll::new(session, WITHIN_S, None);
    loop {
        let answer = session.send(describe.clone()).await?;
        let Some(status) = work_in_progress(describe.operation, &answer) else {
            return Ok(answer);
        };
        if poll.pause(session).await? {
            continue;
        }
        let harm = Harm::StuckJob { operation, status: status.to_owned() };
        let wanted = "the job to complete, fail or vanish";
        let failure = session.fail(vec![harm.finding(wanted, Got::Status(status.to_owned()))]);
        let stop = poll.timed_out(failure);
        if let Stop::Fail(_) = stop {
            session.note_stuck();
            // The clean-up of the case would wait as long again.
            if let Some(name) = describe.input().table_name.as_ref().filter(|_| describe.operation == DescribeTable) {
                session.resources.created.release(&Resource::Table(Caller::Own, name.to_owned()));
            }
        }
        return Err(stop);
    }
}

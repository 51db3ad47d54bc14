//! Suspends a case that waits longer than one invocation allows, and resumes it at the same step.

use std::collections::VecDeque;

use jiff::Timestamp;
use lookback_client::Operation::DescribeTable;
use lookback_client::ledger::Ledger;
use lookback_client::{Caller, Request, Target, retry};
use lookback_findings::finding::Findings;
use lookback_findings::json::Json;
use lookback_findings::verdict::{CaseResult, Verdict};
use lookback_judge::journal::mismatches::Mismatches;
use lookback_judge::journal::{Fact, Stop, Suspension};
use lookback_stored_files::resume::state::ExistingTable;
use lookback_stored_files::resume::{ResumeStore, Waiting};
use serde_json::json;

use crate::run::CreatedResources;
use crate::run::observe::cursor::Cursor;
use crate::run::observe::env::Env;
use crate::run::observe::service_clock::service_now_s;
use crate::run::observe::session::Session;

/// The name of the case variable that stores the mismatches while the case is suspended. No `${name}` can refer to it.
const SAVED_MISMATCHES: &str = "{mismatches}";
/// The minimum grace period, in seconds: how long after the end of its wait a case may be resumed without counting as
/// late.
const GRACE_S_MIN: f64 = 30.0;
/// The grace period as a share of the wait. It is below the margins that cases leave before the service's deadlines:
/// they wait 34 days to test a limit of 35 days, and 9 minutes to test one of 10.
const GRACE_FRACTION: f64 = 0.01;

/// The position and remaining time of the suspended step.
#[derive(Clone, Debug)]
pub struct ResumePoint {
    /// The indices of the nested steps and loop iterations that remain to be entered.
    path: VecDeque<usize>,
    /// What is left of a wait, in seconds.
    pub left_s: f64,
    /// How long a poll has lasted, in seconds.
    pub polled_s: f64,
}

/// While a case is being resumed, the index at which to enter the next list of steps or loop iterations.
pub fn next_resume_index(at: &mut Cursor) -> Option<usize> {
    at.resume_point.as_mut()?.path.pop_front()
}

/// Saves the resources that a request may create to the state file. Call it before sending.
pub fn save_before_sending(env: Env<'_>, prefix: &str, request: &Request) -> Result<(), Stop> {
    let Some(store) = &env.options.keeper else {
        return Ok(());
    };
    store.record_request(&env.program.id, prefix, request).map_err(|why| Stop::Indeterminate(why.into()))
}

/// Saves a failure to the state file at once, so that it counts even if this run of the case never ends.
pub fn save_failure(session: &Session<'_>, failure: &Findings) {
    let env = session.env;
    let program = session.env.program;
    let Some(store) = &env.options.keeper else {
        return;
    };
    // A write that was applied twice, or a late resumption, may explain anything.
    let is_certain = session.attempt.ambiguous_write.is_none() && env.journal.current().late_s() == 0.0;
    if is_certain && program.unspecified.is_none() {
        store.record_failure(&program.id, failure);
    }
}

/// Restores the saved state of a suspended case.
///
/// Returns `Ok(None)` if the case is not due yet.
pub async fn resume(
    session: &mut Session<'_>,
    store: &ResumeStore,
    (prefix, created, waiting): (String, CreatedResources, Waiting),
) -> Result<Option<()>, Stop> {
    let now_s = service_now_s(session.env.target).await?;
    if waiting.due_s - now_s > session.env.options.wait_s_max {
        return Ok(None);
    }
    store.note_continued(&session.env.program.id);
    let late_s = waiting.late_s.max(now_s - waiting.until_s).max(0.0);
    session.resources.created = created.added_to(Ledger::new(&prefix));
    session.resources.prefix = prefix;
    session.bindings = waiting.bindings;
    let saved = session.bindings.take(SAVED_MISMATCHES);
    let earlier = saved.as_ref().map(Mismatches::read).transpose();
    let earlier =
        earlier.map_err(|error| Stop::Indeterminate(format!("the saved mismatches cannot be read: {error}").into()))?;
    session.note(Fact::Resumed { mismatches: earlier.unwrap_or_default(), observed: waiting.observed, late_s });
    session.at.resume_point = Some(ResumePoint {
        path: waiting.path.into(),
        left_s: (waiting.due_s - now_s).max(0.0),
        polled_s: waiting.polled_s + (now_s - waiting.since_s).max(0.0),
    });
    Ok(Some(()))
}

/// Saves the state of the case and returns a pending result.
pub async fn suspend(
    session: &mut Session<'_>,
    store: &ResumeStore,
    suspension: Suspension,
) -> Result<CaseResult, Stop> {
    let created = CreatedResources::of(&session.resources.created);
    let tables = existing_tables(session.env.target, &created).await?;
    // Rounds up, because the service reports whole seconds.
    let now_s = service_now_s(session.env.target).await? + 1.0;
    let (due_s, until_s, polled_s) = match suspension {
        Suspension::Wait { left_s } => {
            let grace_s = (left_s * GRACE_FRACTION).max(GRACE_S_MIN);
            (now_s + left_s, now_s + left_s + grace_s, 0.0)
        }
        Suspension::Poll { polled_s, within_s } => (now_s, now_s + (within_s - polled_s), polled_s),
    };
    let journal = session.env.journal.current();
    let mismatches = Mismatches::of(&journal, session.env.program);
    if !mismatches.failures.is_empty() {
        session.bindings.set(SAVED_MISMATCHES, json!(mismatches));
    }
    let waiting = Waiting {
        path: session.at.path.clone(),
        step: session.at.to_string(),
        since_s: now_s,
        due_s,
        until_s,
        late_s: journal.late_s(),
        polled_s,
        bindings: session.bindings.clone(),
        observed: journal.observed(),
        // The tables that must still exist when the case is resumed.
        stands: tables,
    };
    let run = pending(&session.env.program.id, &waiting);
    store
        .suspend(&session.env.program.id, &session.resources.prefix, &created, waiting)
        .map_err(|why| Stop::Indeterminate(why.into()))?;
    Ok(run)
}

/// The result of a suspended case.
pub fn pending(id: &str, waiting: &Waiting) -> CaseResult {
    let reason = format!(
        "{}: falls due at {}, to be continued before {}",
        waiting.step,
        format_timestamp(waiting.due_s),
        format_timestamp(waiting.until_s)
    );
    CaseResult::new(id, Verdict::Pending, Some(reason))
}

/// A time in whole seconds, rounded up, as `2026-01-01T00:00:00Z`.
pub fn format_timestamp(seconds: f64) -> String {
    Timestamp::from_second(seconds.ceil() as i64).map_or_else(|_| format!("{seconds} s"), |time| time.to_string())
}

/// The tables of a case that currently exist.
async fn existing_tables(target: &dyn Target, created: &CreatedResources) -> Result<Vec<ExistingTable>, Stop> {
    let mut tables = Vec::new();
    for (caller, table) in created.tables() {
        let state = table_state(target, caller, table).await;
        let state = state.map_err(|why| {
            Stop::Indeterminate(format!("cannot suspend the case: DescribeTable of {table}: {why}").into())
        })?;
        if let TableState::Exists { arn: Some(arn) } = state {
            tables.push(ExistingTable { caller, table: table.to_owned(), arn });
        }
    }
    Ok(tables)
}

/// Whether a table that existed when its case was suspended has been deleted or replaced.
pub async fn is_gone(target: &dyn Target, existing: &ExistingTable) -> bool {
    match table_state(target, existing.caller, &existing.table).await {
        Ok(TableState::Exists { arn }) => arn.is_some_and(|arn| arn != existing.arn),
        Ok(TableState::Absent) => true,
        Err(_) => false,
    }
}

/// What DescribeTable says about a table.
#[derive(Debug, PartialEq, Eq)]
pub enum TableState {
    Exists { arn: Option<String> },
    Absent,
}

/// Describes a table, with retries. The error is for a response that proves nothing about it, such as a throttle, or
/// for none.
pub async fn table_state(target: &dyn Target, caller: Caller, table: &str) -> Result<TableState, String> {
    let request = Request::of(DescribeTable, &json!({ "TableName": table })).by(caller);
    let answer = retry::call(target, &request).await;
    let answer = answer.map_err(|error| error.to_string())?;
    match answer.error() {
        // A case may try to create a table whose name is invalid.
        Some("ResourceNotFoundException" | "ValidationException") => Ok(TableState::Absent),
        None if answer.is_ok() => {
            let arn = answer.text("/Table/TableArn");
            Ok(TableState::Exists { arn: arn.map(str::to_owned) })
        }
        _ => Err(answer.outline()),
    }
}

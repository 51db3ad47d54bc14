//! Works around a write or a read that the service gets wrong, so that the case can still test its backup, restore or
//! export. Such a workaround is a *detour*.
//!
//! For example, a case fills a table with TransactWriteItems and then backs it up, but the service rejects the valid
//! transaction. The runner reports that once, computes the effect of the transaction on the reference model, and writes
//! the resulting items with PutItem and DeleteItem. Other detours replace a rejected GetItem by a Scan, drop a rejected
//! `ConsistentRead`, or wait for a busy table.

use std::collections::BTreeSet;

use lookback_case_format::case::CallStep;
use lookback_case_format::program::Action;
use lookback_client::Operation::{self, BatchWriteItem, GetItem, PutItem, TransactWriteItems};
use lookback_client::body::item_writes;
use lookback_client::{Access, RawAnswer, Request};
use lookback_findings::equality::has;
use lookback_findings::finding::{Finding, StepKind, Wanted};
use lookback_findings::json::Json;
use lookback_findings::verdict::reason::Reason;
use lookback_judge::journal::Stop;
use lookback_judge::judge::agreement::key_names;
use lookback_judge::judge::response::statement_errors;
use lookback_judge::tracker::evidence::TableEvidence;
use lookback_judge::tracker::key_of;
use serde_json::Value;

use super::poll::Poll;
use super::scratch_model::{Keyed, on_the_model};
use super::session::Session;
use super::twins::try_write;
use super::unoffered::past_unoffered;
use crate::run::Answer;
use crate::run::observe::reads::{delete_item, get_item, put_item};

/// The errors that reject a write because of its content, and not because of its table's status.
const ERRORS_OF_THE_WRITE: [&str; 4] = [
    "ConditionalCheckFailedException",
    "TransactionCanceledException",
    "IdempotentParameterMismatchException",
    "ValidationException",
];

/// How long a request waits for a busy table (ResourceInUseException), in seconds.
const BUSY_S_MAX: f64 = 60.0;

/// The detours that a case has taken.
#[derive(Default)]
pub struct Detours {
    /// The operations and errors that have been reported.
    reported: BTreeSet<(Operation, Option<String>)>,
    /// Why the service does not support a write of the case, which a detour has replaced.
    pub unsupported: Option<Reason>,
    /// The reason for [skipping](super::unoffered) a call that later steps may rely on.
    pub relied_on: Option<Reason>,
    /// Whether the service has refused to store an item even by a detour. It may then be right to reject an update of
    /// that item, so such a rejection is not reported.
    lacks_item: bool,
    /// Whether the service has rejected a consistent Scan or Query, and accepted it without that field.
    omits_consistent_read: bool,
    has_met_busy_table: bool,
    /// Whether a wait for a busy table has timed out. Later requests then do not wait.
    stays_busy: bool,
}

/// Tries to work around a `step` that has ended with `stop`. Returns `Ok` if the case can continue.
pub async fn past_write(session: &mut Session<'_>, step: &Action, stop: Stop) -> Result<(), Stop> {
    match past_write_of_items(session, step, stop).await {
        Err(stop) => Box::pin(past_unoffered(session, step, stop)).await,
        Ok(()) => Ok(()),
    }
}

async fn past_write_of_items(session: &mut Session<'_>, step: &Action, stop: Stop) -> Result<(), Stop> {
    let Action::Call(call) = step else {
        return Err(stop);
    };
    let is_plain = call.raw.is_none() && call.caller.is_none() && call.bind.is_empty();
    let is_judged = session.env.program.unspecified.is_none() && session.at.missing_variable.is_none();
    if !(call.call.writes_items() && is_plain && is_judged) {
        return Err(stop);
    }
    if session.tracker().is_none() {
        return match call.call.access() {
            Access::Statement => past_rejected_statement(session, stop),
            _ => past_rejected_write(session, call, stop).await,
        };
    }
    let sent = session.calls.last_request().map_or(&[][..], |it| &it.body);
    let names_arn = String::from_utf8_lossy(sent).contains(":table/");
    let is_defect = |it: &Finding| is_defect_of_the_write(it, names_arn);
    let has_effect = !call.expects_error();
    match stop {
        Stop::Unsupported(why)
            if (session.env.program.kind.is_data_case() || session.env.program.takes_detours) && !call.observe =>
        {
            if has_effect && write_item_by_item(session, call).await?.is_none() {
                return Err(Stop::Unsupported(why));
            }
            session.calls.detours.unsupported.get_or_insert(why);
        }
        // A service may leave the same writes of a batch unprocessed each time.
        Stop::StateNotReached(_) | Stop::StatusMissed(_)
            if session.env.program.takes_detours && write_item_by_item(session, call).await?.is_some() => {}
        Stop::Fail(findings) if findings.0.iter().any(is_defect) => {
            note_misanswered(session);
            let error = findings.error().and_then(|it| it.error.clone());
            let may_follow =
                session.calls.detours.lacks_item && has_effect && ![PutItem, BatchWriteItem].contains(&call.call);
            let reported = &mut session.calls.detours.reported;
            if !may_follow && reported.insert((call.call, error)) {
                session.record_mismatch(findings);
            }
            if has_effect && write_item_by_item(session, call).await? == Some(false) {
                session.calls.detours.lacks_item = session.env.program.takes_detours;
            }
        }
        stop => return Err(stop),
    }
    Ok(())
}

/// The detour for a case without a recovery path, taken only if the policy is to make every check. When two builds are
/// compared, a valid write that both reject must not hide the rest of the case.
async fn past_rejected_write(session: &mut Session<'_>, call: &CallStep, stop: Stop) -> Result<(), Stop> {
    let findings = match &stop {
        Stop::Fail(findings) if session.env.policy().makes_every_check => findings,
        _ => return Err(stop),
    };
    let is_rejected = |it: &Finding| it.is_wrong_rejection() && is_defect_of_the_write(it, true);
    let exchange = session.calls.last_exchange.clone();
    if findings.0.iter().any(is_rejected) && matches!(write_item_by_item(session, call).await, Ok(Some(true))) {
        session.record_mismatch(findings.clone());
        return Ok(());
    }
    session.calls.last_exchange = exchange;
    Err(stop)
}

/// A service may implement only part of PartiQL, so one rejected statement must not hide the others. The runner has no
/// parser to compute the statement's effect, so it skips the reads that follow, and continues with the next statement.
fn past_rejected_statement(session: &mut Session<'_>, stop: Stop) -> Result<(), Stop> {
    let (Stop::Fail(findings), &[index]) = (&stop, session.at.path.as_slice()) else {
        return Err(stop);
    };
    let later = session.env.program.steps.iter().enumerate().skip(index + 1);
    let is_rejected = findings.0.iter().any(Finding::is_wrong_rejection);
    let until_next = later.take_while(|(_, it)| it.access() != Some(Access::Statement));
    let (reads, others): (Vec<_>, Vec<_>) = until_next.partition(|(_, it)| it.access() == Some(Access::ItemRead));
    if !is_rejected || !others.is_empty() {
        return Err(stop);
    }
    let positions = reads.iter().map(|(index, _)| format!("steps/{index}"));
    session.attempt.plan.omitted.extend(positions);
    session.record_mismatch(findings.clone());
    Ok(())
}

/// The name and the definition of a table that the case has created.
fn definition_of(session: &Session<'_>, table: &str) -> Option<(String, Value)> {
    if let Some(tracker) = session.tracker() {
        let table = tracker.table(tracker.state_of(table)?)?;
        return Some((table.name.clone(), table.definition.clone()?));
    }
    let mut prepared = session.env.program.tables.iter();
    let (_, spec) = prepared.find(|(name, _)| format!("{}-{name}", session.resources.prefix) == table)?;
    Some((table.to_owned(), spec.create_body(table)))
}

/// Notes that the last request was a write that got the wrong response.
pub fn note_misanswered(session: &mut Session<'_>) {
    if let Some(request) = session.calls.last_request() {
        session.note(TableEvidence::Misanswered(request.clone().into()));
    }
}

/// Replaces a write by PutItem and DeleteItem calls with the same effect, which the reference model computes. Returns
/// whether the service has accepted all these calls, or `None` if the effect is unknown.
async fn write_item_by_item(session: &mut Session<'_>, call: &CallStep) -> Result<Option<bool>, Stop> {
    let mut input = session.value(&call.input).await?;
    let answer = session.calls.last_answer();
    let mut errors = answer.map(statement_errors).unwrap_or_default().into_iter();
    if let Some(Value::Array(statements)) = input.get_mut("Statements") {
        statements.retain(|_| errors.next() != Some(None));
    }
    let (operation, input) = match lookback_traffic::statements::without_statements(&input) {
        Some(transaction) => (TransactWriteItems, transaction),
        None => (call.call, input),
    };
    let keys = item_writes(operation, &input).into_iter().map(|action| {
        let (table, definition) = definition_of(session, action.table)?;
        let key = key_of(&key_names(&definition), action.item_or_key)?;
        Some(Keyed { table, definition, key, item: None })
    });
    let Some(mut before) = keys.collect::<Option<Vec<_>>>().filter(|it| !it.is_empty()) else {
        return Ok(None);
    };
    for keyed in &mut before {
        let answer = session.send(get_item(&keyed.table, &keyed.key)).await?;
        keyed.item = answer.at("/Item").cloned();
    }
    let Some(after) = on_the_model(&before, operation, &input).await else {
        return Ok(None);
    };
    let mut is_stored = true;
    for (Keyed { table, key, .. }, item) in before.into_iter().zip(after) {
        let request = match item {
            Some(item) => put_item(&table, &item),
            None => delete_item(&table, &key),
        };
        is_stored &= try_write(session, request).await?;
    }
    Ok(Some(is_stored))
}

/// Waits if a read of all items or a generated write finds its table busy, as during an UpdateTable. Returns whether to
/// send the request again. Which requests meet that status depends on the speed of the machine, so the finding names no
/// step.
pub async fn waits_for_busy_table(
    session: &mut Session<'_>,
    request: &Request,
    answer: &Answer,
    poll: &mut Option<Poll>,
) -> Result<bool, Stop> {
    let is_busy = answer.error() == Some("ResourceInUseException")
        && request.operation.is_about_items()
        && matches!(session.at.kind, StepKind::GeneratedWrites | StepKind::Items { .. })
        && session.env.program.unspecified.is_none();
    if !is_busy || session.calls.detours.stays_busy {
        return Ok(false);
    }
    let poll = poll.get_or_insert_with(|| Poll::new(session, BUSY_S_MAX, None));
    if !Box::pin(poll.pause(session)).await? {
        session.calls.detours.stays_busy = true;
        return Ok(false);
    }
    if !session.calls.detours.has_met_busy_table {
        session.calls.detours.has_met_busy_table = true;
        let rejection = Finding::rejection(request.operation, answer);
        session.record_mismatch(session.of_any_step(request.operation, rejection));
    }
    Ok(true)
}

/// A fixed scenario (a case `data-*/story-*`) calls GetItem only to learn whether an item is there. If the service
/// rejects the call as invalid, this builds the response from a Scan.
pub async fn past_rejected_lookup(
    session: &mut Session<'_>,
    request: &Request,
    answer: Answer,
) -> Result<Answer, Stop> {
    let is_rejected = answer.error() == Some("ValidationException");
    if !(is_rejected && request.operation == GetItem && session.env.program.kind.is_fixed()) {
        return Ok(answer);
    }
    let input = request.body.json();
    let (Some(Value::String(table)), Some(key)) = (input.get("TableName"), input.get("Key")) else {
        return Ok(answer);
    };
    let rejection = (request.operation, answer.error().map(str::to_owned));
    if session.calls.detours.reported.insert(rejection) {
        let finding = Finding::rejection(request.operation, &answer);
        session.record_mismatch(session.findings(vec![finding]));
    }
    let items = Box::pin(session.scan(table, None)).await?;
    let item = items.into_iter().find(|it| has(key, it));
    let body = Value::from_iter(item.map(|it| ("Item", it)));
    Ok(Answer::new(RawAnswer { status: 200, body: body.to_string().into_bytes(), ..answer.raw }))
}

/// Requests one page of a Scan or a Query. In a case with a recovery path, the request is repeated without
/// `ConsistentRead` if the service rejects it as invalid or unsupported.
pub async fn send_read(session: &mut Session<'_>, operation: Operation, input: &Value) -> Result<Answer, Stop> {
    let mut plain = input.clone();
    let is_consistent = plain.unset("ConsistentRead").is_some();
    let plain = Request::of(operation, &plain);
    let request = match session.calls.detours.omits_consistent_read {
        true => plain.clone(),
        false => Request::of(operation, input),
    };
    let may_omit = is_consistent && session.tracker().is_some() && request.body != plain.body;
    let answer = match session.send(request.clone()).await {
        Err(Stop::Unsupported(_)) if may_omit => return session.send(plain).await,
        answer => answer?,
    };
    session.check_supported(&request, &answer)?;
    if !may_omit || answer.error() != Some("ValidationException") {
        return Ok(answer);
    }
    let rejection = session.of_any_step(operation, Finding::rejection(operation, &answer));
    let last_exchange = session.calls.last_exchange.take();
    let second = session.send(plain).await?;
    if !second.is_ok() {
        session.calls.last_exchange = last_exchange;
        return Ok(answer);
    }
    if session.observers.source_scans.aside.is_none() {
        session.calls.detours.omits_consistent_read = true;
        session.record_mismatch(rejection);
    }
    Ok(second)
}

/// Whether a write was rejected or accepted by mistake, or was left partly undone. A `Resource...` error counts only if
/// the request names its table by ARN (`names_arn`), because a service that does not support ARNs reports the table as
/// missing.
fn is_defect_of_the_write(finding: &Finding, names_arn: bool) -> bool {
    let error = finding.got.reply().and_then(|it| it.error.as_deref());
    match &finding.wanted {
        _ if finding.is_wrong_rejection() => names_arn || !error.is_some_and(|it| it.starts_with("Resource")),
        Wanted::HttpStatus(400) => true,
        Wanted::Error(names) if finding.is_wrong_acceptance() => {
            names.iter().any(|it| ERRORS_OF_THE_WRITE.contains(&it.as_str()))
        }
        _ => finding.pointer().is_some_and(|it| it.starts_with("/Unprocessed")),
    }
}

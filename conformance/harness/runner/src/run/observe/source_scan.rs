//! Scans the tables of a case before they are backed up, restored or exported.
//!
//! Suppose that a restored table lacks an item. If the *source scan* had the item, the backup or restore has lost it.
//! If not, the table had lost the write before. Scanning again afterwards shows whether the recovery has damaged its
//! source.
//!
//! The [table tracker](lookback_judge::tracker) says when to scan. A *state* is one table between two bursts of writes.
//! A *bystander* is a table that an event, such as a DeleteBackup or a long wait, must not change.
//!
//! These requests are no part of the case, so their errors never change its verdict, although wrong items do. A case
//! with bulk data reads its tables only after wrong items, and is [run once more](crate::run::schedule::attempt) if
//! that was too late.
//!
//! There is no source scan if the service rejects the lookups, if the case was continued by `--resume`, or if its
//! recording has none.

use futures::future::BoxFuture;
use lookback_case_format::bind::Bindings;
use lookback_case_format::case::fault::RESTART;
use lookback_case_format::program::{Action, Program, flattened};
use lookback_case_format::recovery_paths;
use lookback_case_format::recovery_paths::compares_data;
use lookback_client::Operation::{
    self, DeleteBackup, ImportTable, ListBackups, PutItem, RestoreTableFromBackup, RestoreTableToPointInTime,
};
use lookback_client::{Caller, Request};
use lookback_findings::finding::Blamed;
use lookback_findings::json::elements;
use lookback_judge::blame;
use lookback_judge::blame::trace::BlamedRead;
use lookback_judge::journal::{Fact, FindingRole, Stop};
use lookback_judge::judge::wrong::ComparedItems;
use lookback_judge::tracker::bystanders::Bystander;
use lookback_judge::tracker::evidence::TableEvidence;
use lookback_judge::tracker::readings::Lack;
use lookback_judge::tracker::requests::{may_start_expiry, starts_job};
use lookback_judge::tracker::source_scan::SourceScan;
use lookback_judge::tracker::{KnownItems, State, TableTracker};
use serde_json::{Value, json};

use super::env::Env;
use super::session::Session;
use super::twins::read_twin;
use crate::run::Answer;
use crate::run::observe::reads::get_item;
use crate::run::schedule::attempt::AttemptPlan;

/// The maximum number of keys in a BatchGetItem (ITEM-017).
pub const BATCH_KEYS_MAX: usize = 100;
/// How many keys of one table are looked up one by one.
const SINGLE_LOOKUPS_MAX: usize = 1000;
/// The operations that may damage an existing table, even in a case that recovers no items.
const BYSTANDER_EVENTS: [Operation; 4] = [DeleteBackup, RestoreTableFromBackup, RestoreTableToPointInTime, ImportTable];
/// Tables are scanned before a wait of at least this many seconds. A change during a shorter wait is blamed on the job
/// before it, which may still be running.
const IDLE_S_MIN: f64 = 3600.0;

#[derive(Default)]
pub struct SourceScans {
    /// Set while the runner sends requests that are no part of the case: the caller that sends them.
    pub aside: Option<Caller>,
    /// Whether the current step directly follows the start of a job, such as an export. A scan would then delay a step
    /// that is meant to overlap with the job.
    pub is_beside_job: bool,
    pub twins: super::twins::Twins,
}

/// What is known of a request before it is sent.
pub(super) struct Before {
    now_s: Option<f64>,
    /// The tables that the request must not change if it succeeds.
    bystanders_of_success: Vec<Bystander>,
    /// The tables that the request must not change if it is rejected.
    bystanders_of_rejection: Vec<Bystander>,
}

impl SourceScans {
    /// Also returns the tracker, unless the case takes no recovery path.
    pub fn of(env: Env<'_>, plan: &AttemptPlan) -> (Self, Option<TableTracker>) {
        let program = env.program;
        let other_region = &env.target.describe().identities.other_region;
        let compares_items = program.steps.iter().any(compares_data);
        let has_bystanders = compares_items && BYSTANDER_EVENTS.iter().any(|it| program.has_call(*it));
        let takes_a_path = has_bystanders || program.is_random() || !recovery_paths::all_in(program).is_empty();
        let reads_first = takes_a_path
            && program.unspecified.is_none()
            && compares_items
            && (plan.scans_bulk_sources || !program.has_bulk_data());
        let mut tracker = TableTracker::new(other_region, reads_first);
        tracker.has_faults = env.program.faults().next().is_some();
        let groups = program.groups();
        let overlapping = groups.flat_map(|(first, _, steps)| first..first + steps.len());
        tracker.overlapping_steps = overlapping.collect();
        (Self::default(), takes_a_path.then_some(tracker))
    }

    pub fn after_step(&mut self, step: &Action) {
        self.is_beside_job = match step {
            Action::Call(call) if starts_job(call.call) => true,
            Action::Call(call) => self.is_beside_job && call.call.is_read() && call.until.is_none(),
            step => self.is_beside_job && matches!(step, Action::Let(_)),
        };
    }
}

/// If the first of these steps starts a job, makes the source scans for the calls that directly follow it in advance,
/// so that no scan comes between the job and those calls.
pub async fn before_step(session: &mut Session<'_>, steps: &[Action]) {
    let first = steps.first().and_then(Action::call);
    if session.observers.source_scans.is_beside_job || !first.is_some_and(|it| starts_job(it.call)) {
        return;
    }
    let mut states = Vec::new();
    let later = steps.iter().filter(|it| !matches!(it, Action::Let(_)));
    for step in later.skip(1) {
        let (operation, input) = match step {
            Action::Call(it) => (it.call, it.input.clone()),
            Action::Round(it) => (PutItem, json!(it.input)),
            Action::Restart(it) => (RESTART, json!(it.input)),
            _ => break,
        };
        let input = session.bindings.value(&input).unwrap_or_default();
        let request = Request::of(operation, &input);
        if let Some(tracker) = session.tracker() {
            states.extend(tracker.states_ended_by(&request));
            states.extend(tracker.states_to_read_before(&request));
        }
        if operation.writes_items() || step.polls() {
            break;
        }
    }
    for state in states {
        scan_if_due(session, state).await;
    }
}

/// Scans the tables that a request is about to change, back up, restore or export, and ends the states that it changes.
/// `None` if the table tracker does not follow this request.
pub(super) async fn before_request(session: &mut Session<'_>, request: &Request) -> Result<Option<Before>, Stop> {
    let is_evidence = session.observers.source_scans.aside.is_none()
        && (!request.operation.is_read() || request.operation == ListBackups);
    let Some(tracker) = session.tracker().filter(|_| is_evidence) else {
        return Ok(None);
    };
    let ended = tracker.states_ended_by(request);
    let needs_time = tracker.needs_time_of(request);
    let mut others = tracker.states_to_read_before(request);
    others.retain(|it| !ended.contains(it));
    end_states(session, ended, may_start_expiry(request)).await?;
    for state in others {
        scan_if_due(session, state).await;
    }
    let bystanders_of_success = read_bystanders(session, |it| it.bystanders_of_removal(request)).await;
    let bystanders_of_rejection = read_bystanders(session, |it| it.bystanders_of_refusal(request)).await;
    let now_s = match needs_time {
        true => Some(session.env.service_clock_s().await?),
        false => None,
    };
    Ok(Some(Before { now_s, bystanders_of_success, bystanders_of_rejection }))
}

impl Before {
    pub(super) fn note(self, session: &mut Session<'_>, request: std::sync::Arc<Request>, answer: &Answer) {
        if !request.operation.writes_items() {
            session.note(TableEvidence::Passed(match answer.raw.status {
                400 => self.bystanders_of_rejection,
                _ => self.bystanders_of_success,
            }));
            let call = Box::new((Request::clone(&request), answer.clone()));
            session.note(TableEvidence::Answered(call, self.now_s));
        } else if !answer.is_throttle() {
            session.note(TableEvidence::Wrote(request, answer.is_ok()));
        }
    }
}

/// Tells the table tracker which items a freshly imported table has to hold. It has no source table, so only the case
/// knows.
pub fn note_expected(session: &mut Session<'_>, table: &str, items: &KnownItems) {
    if let Some(state) = session.tracker().and_then(|it| it.fresh_import(table)) {
        session.note(TableEvidence::Imported(state, items.clone().into()));
    }
}

/// Scans the tables that must not change during a long wait.
pub async fn before_wait(session: &mut Session<'_>, seconds: f64) {
    if seconds >= IDLE_S_MIN {
        let bystanders = read_bystanders(session, TableTracker::bystanders_of_time).await;
        session.note(TableEvidence::Passed(bystanders));
    }
}

/// Scans the tables that an event must not change, and returns them. There are none right after the start of a job,
/// because a change is then blamed on that job.
async fn read_bystanders(
    session: &mut Session<'_>,
    of_event: impl FnOnce(&TableTracker) -> Vec<Bystander>,
) -> Vec<Bystander> {
    let tracker = session.tracker().filter(|_| !session.observers.source_scans.is_beside_job);
    let bystanders = tracker.map(of_event).unwrap_or_default();
    for (state, suspect) in &bystanders {
        if session.knows(|it| it.holder(*state) != Some(*suspect)) {
            scan_if_due(session, *state).await;
        }
    }
    bystanders
}

/// Scans tables for the last time in these states, and tells the table tracker that the states have ended. `expire`
/// says that items may vanish from then on without any write.
pub async fn end_states(session: &mut Session<'_>, states: Vec<State>, expire: bool) -> Result<(), Stop> {
    for state in states {
        let ended_s = match session.knows(|it| it.is_timed(state)) {
            true => Some(session.env.service_clock_s().await?),
            false => None,
        };
        scan_if_due(session, state).await;
        session.note(TableEvidence::Ended(state, ended_s, expire));
    }
    Ok(())
}

/// Call it at the end of a case. Scans every table that was backed up, restored or exported since its last scan.
/// Records a failure if a recovery has changed its source table, or if a scan has shown wrong items.
pub async fn check_sources(session: &mut Session<'_>) {
    let tables = session.tracker().into_iter().flat_map(TableTracker::tables);
    for state in Vec::from_iter(tables.map(|(state, _)| state)) {
        scan_until_settled(session, state).await;
    }
    let changes = session.tracker().map(blame::source::changes);
    for findings in changes.unwrap_or_default() {
        session.record_mismatch(findings);
    }
    // A write that was applied twice may explain any item.
    let is_judged = session.attempt.ambiguous_write.is_none();
    let tracker = session.tracker().filter(|_| is_judged);
    if let Some(findings) = tracker.and_then(blame::live::wrong_reading) {
        // If the case has already failed, the blame of that failure says what the scans have shown. The finding is then
        // kept only for comparing builds, where these items must not count as right.
        if session.env.journal.current().failures().next().is_some() {
            session.note(Fact::Wrong(FindingRole::BesideBaseline, findings));
        } else {
            session.record_mismatch(findings);
        }
    }
}

/// Decides whose fault each wrong item of a table or an export is. Scans tables and [twins](super::twins) until the
/// table tracker has all the evidence that it asks for.
pub async fn blames(
    session: &mut Session<'_>,
    subject: BlamedRead<'_>,
    compared: &ComparedItems,
    expected: Option<&KnownItems>,
) -> Vec<Blamed> {
    while let Some(tracker) = session.tracker() {
        match blame::trace::blames(tracker, subject, compared, expected) {
            Ok(blames) => return blames,
            Err(Lack::Reading(state)) => read_table(session, state).await,
            Err(Lack::Twin(twin)) => read_twin(session, twin).await,
        }
    }
    vec![Blamed::Unjudged; compared.wrongs.len()]
}

async fn scan_if_due(session: &mut Session<'_>, state: State) {
    let is_put_off = |it: &TableTracker| session.observers.source_scans.is_beside_job && !it.readings(state).is_empty();
    let is_due = |it: &TableTracker| it.reads_first && !it.is_read(state) && !is_put_off(it);
    if session.knows(is_due) && !session.calls.meanwhile.may_be_ahead(&session.at) {
        read_table(session, state).await;
        scan_until_settled(session, state).await;
    }
}

/// Scans a table again while that can still show what a recovery has done to it.
async fn scan_until_settled(session: &mut Session<'_>, state: State) {
    while session.knows(|it| it.is_unsettled(state)) {
        read_table(session, state).await;
    }
}

fn read_table<'s>(session: &'s mut Session<'_>, state: State) -> BoxFuture<'s, ()> {
    Box::pin(async move {
        let table = session.tracker().and_then(|it| it.readable(state));
        let source_scan = match table.map(|it| (it.caller, it.name.clone())) {
            Some((caller, name)) => scan_source(session, caller, &name, state, true).await,
            None => None,
        };
        // Most readings repeat the one before, and then share its memory.
        let last = session.tracker().and_then(|it| it.readings(state).last()?.source_scan.clone());
        let source_scan = source_scan.map(|new| last.filter(|it| **it == new).unwrap_or_else(|| new.into()));
        session.note(TableEvidence::Read(state, source_scan));
    })
}

/// Scans a table. With `looks_up`, also looks up each key that `state` may hold and that the Scan has not returned.
pub(super) async fn scan_source(
    session: &mut Session<'_>,
    caller: Caller,
    table: &str,
    state: State,
    looks_up: bool,
) -> Option<SourceScan> {
    let tracker = session.tracker()?;
    let key_names = tracker.table(state)?.key_names();
    let keys = looks_up.then(|| tracker.keys(state, &|| listed_items(session.env.program, &session.bindings)));
    let was = session.step_aside(caller);
    let scan = match session.scan(table, None).await {
        Ok(items) => Some(Ok(items)),
        Err(Stop::Fail(findings)) => findings.first().map(|it| Err(it.got.clone())),
        Err(_) => None,
    };
    let mut source_scan = scan.map(|it| SourceScan::of_scan(key_names, it));
    if let Some((source_scan, keys)) = source_scan.as_mut().zip(keys) {
        // A key that comes from the source files of an import may have further attributes, so it is also matched as an
        // item.
        let lacked = keys.into_iter().filter(|(id, key)| !source_scan.has_key(id) && source_scan.entry(key).is_none());
        let keys = Vec::from_iter(lacked.map(|(_, key)| key));
        source_scan.has_gaps = !look_up(session, table, &keys, source_scan).await;
    }
    session.step_back(was);
    source_scan
}

/// Adds the items with these keys to a source scan. Returns whether every key has got an answer.
async fn look_up(session: &mut Session<'_>, table: &str, keys: &[Value], source_scan: &mut SourceScan) -> bool {
    let mut single_keys = Vec::new();
    for keys in keys.chunks(BATCH_KEYS_MAX) {
        let mut items = Vec::new();
        let exchange = session.get_items(table, keys, |it| items.push(it.clone()));
        let is_answered = exchange.await.is_ok_and(|(_, it)| it.is_ok());
        source_scan.add(items, false);
        let lacking = keys.iter().filter(|it| source_scan.entry(it).is_none());
        single_keys.extend(lacking.map(|key| (key, is_answered)));
    }
    // BatchGetItem may have the same defect as Scan, so the keys that are still missing are tried with GetItem.
    let mut is_answered = single_keys.len() <= SINGLE_LOOKUPS_MAX;
    for (key, was_answered) in single_keys.into_iter().take(SINGLE_LOOKUPS_MAX) {
        let answer = session.send(get_item(table, key)).await;
        let answer = answer.ok().filter(Answer::is_ok);
        is_answered &= was_answered || answer.is_some();
        let item = answer.and_then(|it| it.at("/Item").cloned());
        source_scan.add(Vec::from_iter(item), false);
    }
    is_answered
}

/// The items that the steps of the case expect.
fn listed_items(program: &Program, bindings: &Bindings) -> Vec<Value> {
    let mut items = Vec::new();
    for step in flattened(&program.steps) {
        match step {
            Action::Items(it) => items.extend(it.are.iter().chain(&it.contain).flatten()),
            Action::Export(it) => items.extend(it.are.iter().chain(&it.contain).flat_map(elements)),
            _ => {}
        }
    }
    let bound = |it| bindings.value(it).ok();
    items.into_iter().filter_map(bound).collect()
}

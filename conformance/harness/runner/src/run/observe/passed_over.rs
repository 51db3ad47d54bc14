//! Checks the intermediate responses of a poll, which its step *passes over* while it waits for the expected response.
//!
//! For example, a step polls DescribeBackup until the backup is AVAILABLE. An earlier response may say CREATING, but
//! must not have another ARN or lack the status. It may show an earlier state, but not an impossible one:
//!
//! | a response that was passed over | is impossible if |
//! | --- | --- |
//! | any | it calls a request invalid that succeeds later, and that no state of its table makes invalid |
//! | a description | it lacks its status |
//! | a backup's or job's description | it differs from the last response in one of the [`members`] that cannot change |
//! | a description of a table or its settings | it differs from the last in a way that no [state](states) explains |
//! | a listing | it has one of the [`entries`] that its request excludes, or that describes something wrongly |
//!
//! A step checks the final response of its poll only for what it has waited for. So if the next step begins with the
//! same request, that final response counts as passed over too. Only steps that pass are checked here, because a step
//! that fails has already reported its last response.

mod entries;
mod members;
mod states;
#[cfg(test)]
mod tests;

use lookback_client::Operation::{
    self, DescribeBackup, DescribeContinuousBackups, DescribeExport, DescribeImport, DescribeTable,
};
use lookback_client::{Access, Input, Request};
use lookback_differential_fields::fields::description::source_table;
use lookback_findings::finding::{Finding, Got, Wanted};
use lookback_findings::json::Json;
use lookback_judge::journal::Stop;
use serde_json::Value;

use self::entries::Listing;
use self::members::Comparison;
use self::states::{Change, History};
use super::session::Session;
use crate::run::Answer;

/// Where the response to each of these operations has the status of its subject.
const STATUSES: [(Operation, &str); 4] = [
    (DescribeTable, "/Table/TableStatus"),
    (DescribeBackup, "/BackupDescription/BackupDetails/BackupStatus"),
    (DescribeExport, "/ExportDescription/ExportStatus"),
    (DescribeImport, "/ImportTableDescription/ImportStatus"),
];

/// The reads of a table that are valid in all its states.
const ALWAYS_VALID: [Operation; 2] = [DescribeTable, DescribeContinuousBackups];

/// A Describe or List request and its responses, without consecutive duplicates.
struct Repetitions {
    request: Request,
    answers: Vec<Answer>,
}

/// The reads of the current step, and the changes that may explain their responses.
#[derive(Default)]
pub struct PassedOver {
    reads: Vec<Repetitions>,
    /// The index of the last request in `reads`, if it was such a read.
    last_position: Option<usize>,
    /// All changes that the service has accepted since the program began or was resumed.
    changes: Vec<Change>,
}

impl PassedOver {
    pub(super) fn note(&mut self, request: &Request, answer: &Answer) {
        self.last_position = None;
        match request.operation.access() {
            Access::Description | Access::Listing => self.note_read(request, answer),
            Access::Change if answer.is_ok() => self.changes.push(Change::of(request, answer)),
            _ => {}
        }
    }

    fn note_read(&mut self, request: &Request, answer: &Answer) {
        let is_same = |it: &Repetitions| {
            let other = &it.request;
            other.operation == request.operation && other.caller == request.caller && other.body == request.body
        };
        let position = self.reads.iter().position(is_same);
        self.last_position = position.or(Some(self.reads.len()));
        match position.and_then(|it| self.reads.get_mut(it)) {
            Some(read) => read.add(answer),
            None => self.reads.push(Repetitions { request: request.clone(), answers: vec![answer.clone()] }),
        }
    }

    /// Forgets the reads of a step that has passed, except for the response to its last request.
    fn end_step(&mut self) {
        let mut reads = std::mem::take(&mut self.reads).into_iter();
        let Some(mut read) = self.last_position.take().and_then(|it| reads.nth(it)) else {
            return;
        };
        read.answers = Vec::from_iter(read.answers.pop());
        (self.reads, self.last_position) = (vec![read], Some(0));
    }
}

impl Repetitions {
    fn add(&mut self, answer: &Answer) {
        let last = self.answers.last();
        if last.is_none_or(|it| it.raw.body != answer.raw.body) {
            self.answers.push(answer.clone());
        }
    }

    /// The first impossible response, with its request and what is wrong with it.
    fn impossible(&self, history: History<'_>) -> Option<(Request, Answer, Finding)> {
        let (last, others) = self.answers.split_last()?;
        others.iter().find_map(|earlier| {
            let finding = finding(&self.request, earlier, last, history)?;
            Some((self.request.clone(), earlier.clone(), finding))
        })
    }
}

/// What makes an `earlier` response to a read impossible, given the `last` one.
fn finding(read: &Request, earlier: &Answer, last: &Answer, history: History<'_>) -> Option<Finding> {
    let (operation, input) = (read.operation, read.body.json());
    let listing = Listing::of(operation);
    let table = table_of(read.input()).filter(|_| !listing.is_some_and(Listing::is_of_recoveries));
    if is_invalid(earlier) && !is_invalid(last) {
        let depends_on_state = table.filter(|_| !ALWAYS_VALID.contains(&operation));
        let may_be_invalid = depends_on_state.is_some_and(|table| {
            let states = history.replay(read, table);
            states.is_none_or(|it| it.iter().any(is_invalid))
        });
        return (!may_be_invalid).then(|| Finding::rejection(operation, earlier));
    }
    let shown = earlier.json.as_ref().filter(|_| earlier.is_ok())?;
    let status = STATUSES.iter().find(|it| it.0 == operation).map(|it| it.1);
    if let Some(pointer) = status.filter(|it| !shown.has(it)) {
        let wanted = Wanted::words("a status");
        return Some(Finding::at(pointer, wanted, Got::Nothing));
    }
    let later = last.json.as_ref().filter(|_| last.is_ok())?;
    let of_listing = listing.and_then(|it| it.finding(&input, shown, later, history));
    of_listing.or_else(|| match (table, status) {
        (Some(table), _) => finding_of_table(read, table, shown, later, history),
        (None, Some(_)) => Comparison::new(operation, shown, later, history).of_one_state(""),
        (None, None) => None,
    })
}

fn finding_of_table(
    read: &Request,
    table: &str,
    shown: &Value,
    later: &Value,
    history: History<'_>,
) -> Option<Finding> {
    let comparison = Comparison::new(read.operation, shown, later, history);
    // The replay on the model neither restores nor imports, so it cannot describe a restored or imported table.
    if read.operation == DescribeTable && history.is_copy(table) {
        let has_one_state = history.is_unchanged(table);
        return has_one_state.then(|| comparison.of_copy())?;
    }
    // Most polls only see a status change, and need no replay.
    comparison.of_one_state("")?;
    let states = history.replay(read, table)?;
    let accepted = states.into_iter().filter(Answer::is_ok);
    let states = Vec::from_iter(accepted.filter_map(|it| it.json));
    (!states.is_empty()).then(|| comparison.of_states(&states))?
}

/// The table that a request is about.
fn table_of(input: &Input) -> Option<&str> {
    source_table(input).or(input.resource_arn.as_deref().map(lookback_client::body::table_name))
}

fn is_invalid(answer: &Answer) -> bool {
    answer.error() == Some("ValidationException")
}

/// Records a failure if a step has passed only because it has passed over an impossible response. Call it after each
/// step.
pub fn judge_passed_over(session: &mut Session<'_>, outcome: &Result<(), Stop>) {
    let noted = &mut session.calls.passed_over;
    if outcome.is_err() || session.env.program.unspecified.is_some() {
        (noted.reads, noted.last_position) = (Vec::new(), None);
        return;
    }
    let history = History {
        changes: &noted.changes,
        is_complete: session.attempt.ambiguous_write.is_none(),
        prefix: &session.resources.prefix,
    };
    let impossible = noted.reads.iter().find_map(|it| it.impossible(history));
    noted.end_step();
    let Some((request, answer, finding)) = impossible else {
        return;
    };
    let operation = request.operation;
    let last = session.calls.last_exchange.replace((request, Some(answer)));
    session.record_mismatch(session.of_any_step(operation, finding));
    session.calls.last_exchange = last;
}

//! Chooses and formats the calls that a failure report lists.
//!
//! [`Calls`] is an index of the whole recorded history. A [`Scene`] collects the few calls that explain one violation.
//! If the violation is about one item, the [`Subject`], each call is reduced to the part that concerns that item.

use std::collections::{BTreeMap, BTreeSet};

use lookback_checker::History;
use lookback_checker::history::{Artefact, Call, Entry, Fault, Return};
use lookback_reporting::failure_report::Event;
use lookback_reporting::failure_report::plain::{self, TableDefinition};
use serde_json::Value;
use serde_json::value::RawValue;

use super::items::Subject;

const SECOND_US: f64 = 1e6;
/// The members of a request that explain no violation.
const OMITTED_MEMBERS: [&str; 4] = ["S3Bucket", "S3Prefix", "ClientToken", "Limit"];
/// The reads, whose responses show the item or its absence. The last three are their names in the history of a SQL
/// store.
const ITEM_READS: [&str; 8] =
    ["GetItem", "BatchGetItem", "TransactGetItems", "Query", "Scan", "SELECT", "SELECT *", "read transaction"];
/// The operations that give a table its form and its settings.
const TABLE_CHANGES: [&str; 8] = [
    "CreateTable",
    "DeleteTable",
    "ImportTable",
    "RestoreTableFromBackup",
    "RestoreTableToPointInTime",
    "UpdateContinuousBackups",
    "UpdateTable",
    "UpdateTimeToLive",
];
/// With more restarts than this between its calls, a failure report is not about a restart, and shows none.
const RESTARTS_MAX: usize = 3;

/// The entries of a history, by their ids.
#[derive(Default)]
pub struct Calls<'a> {
    calls: BTreeMap<u64, &'a Call>,
    returns: BTreeMap<u64, &'a Return>,
    pub artefacts: BTreeMap<u64, &'a Artefact>,
    faults: Vec<&'a Fault>,
    /// What the times of a failure report count from.
    pub start_us: i64,
    /// How far the service's clock is ahead of the one that times the calls.
    offset_us: i64,
}

pub fn input(call: &Call) -> Value {
    call.input.get().parse().unwrap_or_default()
}

fn table_of_arn(arn: &str) -> Option<&str> {
    arn.split('/').nth(1)
}

impl<'a> Calls<'a> {
    pub fn new(history: &'a History) -> Self {
        let mut all = Self::default();
        for entry in &history.entries {
            match entry {
                Entry::Call(call) => drop(all.calls.insert(call.id, call)),
                Entry::Return(returned) => drop(all.returns.insert(returned.id, returned)),
                Entry::Artefact(artefact) => drop(all.artefacts.insert(artefact.id, artefact)),
                Entry::Fault(fault) => all.faults.push(fault),
                // Take the offset closest to 0 within the estimate, so that a time which a client has requested is
                // shown as that client meant it.
                Entry::Estimate(it) => all.offset_us = it.offset_us_min.max(it.offset_us_max.min(0)),
                _ => {}
            }
        }
        all.start_us = all.calls.values().map(|it| it.at_us).min().unwrap_or(0);
        all
    }

    pub fn get(&self, id: u64) -> Option<&'a Call> {
        self.calls.get(&id).copied()
    }

    /// The calls that have succeeded, in the order of their ids.
    pub fn successes(&self) -> impl DoubleEndedIterator<Item = &'a Call> {
        let is_success = |id| {
            let returned = self.returns.get(&id);
            returned.is_some_and(|it| it.error.is_none() && it.uncertain.is_none())
        };
        self.calls.values().copied().filter(move |it| is_success(it.id))
    }

    fn output(&self, id: u64) -> Value {
        let body = self.returns.get(&id).and_then(|it| it.output.as_ref());
        body.and_then(|it| it.get().parse().ok()).unwrap_or_default()
    }

    /// For a table's name, the calls that have changed the table. For an ARN, the first call that has returned the ARN,
    /// preceded by earlier attempts with the same ClientToken.
    pub fn about(&self, subject: &str) -> Vec<u64> {
        if subject.starts_with("arn:") {
            let Some(first) = self.first_to_return(subject) else {
                return Vec::new();
            };
            let has_token = input(first).get("ClientToken").is_some();
            let is_attempt = |call: &Call| has_token && call.op == first.op && call.input.get() == first.input.get();
            let attempts = self.calls.range(..first.id).filter(|(_, call)| is_attempt(call));
            return attempts.map(|(id, _)| *id).chain([first.id]).collect();
        }
        self.changes_of(subject).map(|call| call.id).collect()
    }

    fn first_to_return(&self, arn: &str) -> Option<&'a Call> {
        let quoted = Value::from(arn).to_string();
        let has_arn = |body: &RawValue| body.get().contains(&quoted);
        let mut returns = self.returns.values();
        self.get(returns.find(|it| it.output.as_deref().is_some_and(has_arn))?.id)
    }

    /// The calls that have created, changed or deleted a table of this name.
    fn changes_of(&self, table: &str) -> impl DoubleEndedIterator<Item = &'a Call> {
        let changes = self.successes().filter(|call| TABLE_CHANGES.contains(&call.op.as_str()));
        changes.filter(move |call| {
            let input = input(call);
            let name = input.get("TargetTableName").or(input.get("TableName"));
            name.is_some_and(|it| it == table)
        })
    }

    /// The table that a restore has copied, and the time of that copy.
    fn source_of(&self, restore: &Call) -> Option<(String, i64)> {
        let input = input(restore);
        if let Some(arn) = input.get("BackupArn").and_then(Value::as_str) {
            return Some((table_of_arn(arn)?.to_owned(), self.first_to_return(arn)?.at_us));
        }
        let requested_s = input.get("RestoreDateTime").and_then(Value::as_f64);
        let at_us = requested_s.map_or(restore.at_us, |epoch_s| self.on_recorder_us(epoch_s));
        Some((input.get("SourceTableName")?.as_str()?.to_owned(), at_us))
    }

    /// Converts a time of the service's clock to the clock that has timed the calls.
    fn on_recorder_us(&self, epoch_s: f64) -> i64 {
        ((epoch_s * SECOND_US) as i64).saturating_sub(self.offset_us)
    }

    fn seconds_since_start(&self, at_us: i64) -> f64 {
        at_us.saturating_sub(self.start_us) as f64 / SECOND_US
    }

    /// Formats a whole request. Its timestamps are shown relative to `start_us`, like all times of the report.
    fn request(&self, call: &Call) -> String {
        let mut input = input(call);
        if let Some(members) = input.as_object_mut() {
            members.retain(|name, _| !OMITTED_MEMBERS.contains(&name.as_str()));
        }
        let since_start = |epoch_s: f64| {
            let at_us = self.on_recorder_us(epoch_s);
            Some(at_us.saturating_sub(self.start_us) / 1_000_000)
        };
        plain::request(&input, TableDefinition::Hidden, &since_start)
    }

    /// Formats the part of a call that concerns one item, and what the response has of that item.
    fn on_item(&self, call: &Call, subject: &Subject) -> String {
        let (input, output) = (input(call), self.output(call.id));
        let mut text = plain::names(&subject.table);
        if let Some(index) = input.get("IndexName") {
            text += &format!(" IndexName={index}");
        }
        text.extend(subject.action(&input).map(|action| format!(" {action}")));
        if input.get("ConsistentRead") == Some(&Value::Bool(true)) {
            text += " ConsistentRead=true";
        }
        let returned = output.get("Attributes").and_then(Value::as_object);
        if let Some(item) = returned {
            let which = input.get("ReturnValues").and_then(Value::as_str);
            text += &format!(" → {} {}", which.unwrap_or_default(), subject.brief(item));
        } else if ITEM_READS.contains(&call.op.as_str()) && self.failure(call.id).is_none() {
            let shown = match subject.find(&output) {
                Some(item) => subject.brief(item),
                None => format!("no item with {}", subject.key()),
            };
            text += &format!(" → {shown}");
        }
        text
    }

    /// How a call has ended, unless it has succeeded.
    fn failure(&self, id: u64) -> Option<&'a str> {
        match self.returns.get(&id).copied() {
            Some(returned) if returned.uncertain.is_none() => returned.error.as_deref(),
            _ => Some("no response"),
        }
    }

    fn is_duplicated(&self, id: u64) -> bool {
        let mut faults = self.faults.iter();
        faults.any(|fault| fault.call == Some(id) && fault.kind == "duplicated")
    }
}

/// The calls that one failure report shows.
pub struct Scene<'a> {
    calls: &'a Calls<'a>,
    /// The details of each call by its time and id. A transaction has some for each of its items.
    shown: BTreeMap<(i64, u64), BTreeSet<String>>,
}

impl<'a> Scene<'a> {
    pub fn new(calls: &'a Calls<'a>) -> Self {
        Self { calls, shown: BTreeMap::new() }
    }

    pub fn operation(&self, id: u64) -> Option<&'a str> {
        self.calls.get(id).map(|call| call.op.as_str())
    }

    /// Adds a call: as a whole, or as far as it is about `subject`.
    pub fn add(&mut self, id: u64, subject: Option<&Subject>) {
        let Some(call) = self.calls.get(id) else {
            return;
        };
        let shown = self.shown.entry((call.at_us, id)).or_default();
        let mut details = match subject {
            Some(subject) => self.calls.on_item(call, subject),
            None if shown.is_empty() => self.calls.request(call),
            None => return,
        };
        details.extend(self.calls.failure(id).map(|it| format!(" → {it}")));
        shown.insert(details);
    }

    /// Adds a transaction, as far as it is about `subject`, and the later calls that have its ClientRequestToken.
    pub fn add_with_repetitions(&mut self, id: u64, subject: Option<&Subject>) {
        self.add(id, subject);
        let calls = self.calls;
        let token_of = |call: &Call| input(call).get("ClientRequestToken").cloned();
        let Some(first) = calls.get(id) else {
            return;
        };
        let Some(token) = token_of(first) else {
            return;
        };
        for call in calls.calls.values() {
            if call.id != id && call.op == first.op && token_of(call).as_ref() == Some(&token) {
                let remark = "(the same request again, with the same ClientRequestToken)".to_owned();
                self.shown.insert((call.at_us, call.id), BTreeSet::from([remark]));
            }
        }
    }

    /// For an item that came with a restored table: adds the restores that it has gone through before `before_us`, and
    /// its last write.
    pub fn add_ancestry(&mut self, subject: &Subject, mut before_us: i64) {
        let calls = self.calls;
        let mut subject = subject.clone();
        loop {
            let restore = calls
                .changes_of(&subject.table)
                .rfind(|call| call.at_us < before_us && call.op.starts_with("RestoreTable"));
            let Some((restore, (source, at_us))) = restore.and_then(|it| Some((it, calls.source_of(it)?))) else {
                return;
            };
            self.add(restore.id, None);
            subject.table = source;
            // Each round goes back in time, so the loop ends.
            before_us = at_us.min(restore.at_us);
            let last_write = calls.successes().rfind(|call| {
                call.at_us < before_us
                    && !ITEM_READS.contains(&call.op.as_str())
                    && subject.action(&input(call)).is_some()
            });
            if let Some(write) = last_write {
                return self.add(write.id, Some(&subject));
            }
        }
    }

    /// If call `id` names a backup, adds the call that first returned the backup's ARN, and the last DeleteTable of the
    /// backup's table before call `id`.
    pub fn add_history_of_backup(&mut self, id: u64) {
        let calls = self.calls;
        let request = calls.get(id).map(input).unwrap_or_default();
        let Some(arn) = request.get("BackupArn").and_then(Value::as_str) else {
            return;
        };
        let mut changes = calls.changes_of(table_of_arn(arn).unwrap_or_default());
        let deletion = changes.rfind(|call| call.op == "DeleteTable" && call.id < id);
        for call in calls.first_to_return(arn).into_iter().chain(deletion) {
            self.add(call.id, None);
        }
    }

    /// Adds a call with its outcome. `words` is the checker's description of the call, which begins with the operation.
    pub fn add_with_outcome(&mut self, id: u64, words: &str) {
        let Some(call) = self.calls.get(id) else {
            return;
        };
        let outcome = words.strip_prefix(&call.op).unwrap_or(words).trim();
        let outcome = self.calls.failure(id).unwrap_or(outcome);
        let details = format!("{} → {}", self.calls.request(call), plain::text(outcome));
        let shown = self.shown.entry((call.at_us, id)).or_default();
        shown.insert(details.trim().to_owned());
    }

    /// The calls in the order of time, with the restarts between them.
    pub fn events(&self) -> Vec<Event> {
        let event = |at_us, operation: &str, details: &str| {
            let at_s = self.calls.seconds_since_start(at_us);
            (at_us, Event::new(at_s, operation, details))
        };
        let mut events = Vec::new();
        for (&(at_us, id), all_details) in &self.shown {
            let operation = self.operation(id).unwrap_or_default();
            let note = if self.calls.is_duplicated(id) { " (the network delivered it twice)" } else { "" };
            for details in all_details {
                events.push(event(at_us, operation, &format!("{details}{note}")));
            }
        }
        if let (Some((first_us, _)), Some((last_us, _))) = (events.first(), events.last()) {
            let period_us = *first_us..*last_us;
            let faults = self.calls.faults.iter();
            let restarts = Vec::from_iter(faults.filter(|it| it.kind == "restarted" && period_us.contains(&it.at_us)));
            if restarts.len() <= RESTARTS_MAX {
                for restart in restarts {
                    let note = restart.note.as_deref().unwrap_or_default();
                    events.push(event(restart.at_us, "restart", note));
                }
            }
        }
        events.sort_by_key(|(at_us, _)| *at_us);
        events.into_iter().map(|(_, event)| event).collect()
    }
}

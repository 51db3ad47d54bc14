//! Replays the recordings of earlier releases: without the requests that only they sent, and without what was added
//! since.

use std::collections::VecDeque;

use serde_json::Value;

use crate::finding::reads_items;
use crate::journal::wire::{Received, RecordedRequest};
use crate::recording::JournalWriter;
use crate::recording::events::RecordedEvent;
use crate::recording::file::{Header, RecordedCase};
use crate::transcript::Omissions;
use crate::verdict::{CaseResult, Verdict};

/// The result of an entry that cannot be replayed, if another release has recorded it. Its case or the runner then sent
/// other requests, and the verdict of that release stands.
pub(crate) fn recorded_result(header: &Header, entry: &RecordedCase) -> Option<CaseResult> {
    let lacks_verdict = matches!(entry.verdict, Verdict::Indeterminate | Verdict::Pending);
    let is_of_this_release = header.lookback == env!("CARGO_PKG_VERSION");
    if lacks_verdict || entry.invalid_reason.is_some() || is_of_this_release {
        return None;
    }
    let reason = format!("as lookback {} has recorded it", header.lookback);
    let reason = (entry.verdict != Verdict::Pass).then_some(reason);
    Some(CaseResult::new(&entry.case, entry.verdict, reason))
}

/// Something that the runner has not always done, by the flag that marks it in a recording.
#[derive(Clone, Copy)]
pub(crate) struct Added(&'static str);

impl Added {
    pub const UNIQUE_NAMES: Self = Self("unique_names");
    pub const TRANSCRIPT: Self = Self("has_controls");
    pub const CONTROLS: Self = Self("reads_controls");
    pub const MANIFEST_ELSEWHERE: Self = Self("follows_manifest");
    pub const FILLED_PAGES: Self = Self("fills_page");
    pub const LOOK_FOR_TABLE: Self = Self("looks_for_table");
    pub const WAIT_FOR_WINDOW: Self = Self("awaits_window");
    pub const NO_PAST_EXPIRIES: Self = Self("omits_past_expiries");
    pub const WAIT_FOR_BUSY_TABLE: Self = Self("waits_for_busy_table");
    pub const STATUS_OF_PASS: Self = Self("proves_status_of_pass");
    pub const SIGHTED_STATUS: Self = Self("sights_status");
    pub const OPPOSITE_CONDITION: Self = Self("tries_opposite_condition");
    pub const EARLY_LAG: Self = Self("measures_lag_early");
    pub const PAST_UNOFFERED: Self = Self("omits_unoffered_call");
    pub const ONLY_REQUESTED_BACKUPS: Self = Self("ignores_other_backups");
}

impl JournalWriter {
    /// Whether to do it now. A replay does so only where its recording did.
    pub fn does(&self, added: Added, is_due: bool) -> bool {
        self.flag(added.0, is_due)
    }

    pub fn omissions(&self, is_due: bool) -> Omissions {
        Omissions {
            bystanders: !self.flag("reads_bystanders", is_due),
            expiry_in_twins: !self.flag("expires_in_twins", is_due),
            namesakes: !self.flag("tells_namesakes_apart", is_due),
        }
    }

    /// Whether the next recorded request is a further read of items in this step. Without controls, a replay goes on
    /// where its recording did.
    pub fn reads_on_in(&self, step: &str) -> bool {
        let playback = self.playback();
        let events = playback.iter().flat_map(|it| &it.events);
        let mut next = events.filter(|it| !matches!(it, RecordedEvent::Input(..)));
        matches!((next.next(), next.next()), (Some(RecordedEvent::Step(name)), Some(RecordedEvent::Exchange { request, .. }))
            if name == step && reads_items(&request.operation))
    }
}

/// Releases up to 0.3.0 read other controls, and too late to acquit a path.
pub(crate) fn without_former_requests(events: Vec<RecordedEvent>) -> VecDeque<RecordedEvent> {
    let events = without_waits_for_neighbours(events);
    let has_flag = |flag| events.iter().any(|it| it.input(flag).is_some());
    match has_flag("has_controls") && !has_flag("reads_controls") {
        true => without_late_controls(events),
        false => without_repetitions(events),
    }
}

/// Release 0.2.0 waited for the other exports under a prefix before it read the files of one.
fn without_waits_for_neighbours(mut events: Vec<RecordedEvent>) -> Vec<RecordedEvent> {
    let mut is_waiting = false;
    events.retain(|event| {
        match event {
            RecordedEvent::Input(name, _) => is_waiting |= name == "awaits_neighbours",
            RecordedEvent::Exchange { request, .. } => is_waiting &= request.operation == "DescribeExport",
            _ => {}
        }
        !is_waiting
    });
    events
}

/// In release 0.3.0, a control was a Scan that followed a flag, or followed the requests of the step whose items were
/// wrong.
fn without_late_controls(events: Vec<RecordedEvent>) -> VecDeque<RecordedEvent> {
    let mut kept = VecDeque::new();
    // The events since the last request. The next request decides which of them stay.
    let mut pending = Vec::new();
    let mut step = String::new();
    let mut first_of_step: Option<RecordedRequest> = None;
    let mut is_flagged = false;
    let mut follows_control = false;
    for event in events {
        match &event {
            RecordedEvent::Step(name) if *name != step => {
                step.clone_from(name);
                first_of_step = None;
                follows_control = false;
            }
            RecordedEvent::Input(name, _) if name == "reads_control" => {
                is_flagged = true;
                follows_control = false;
            }
            _ => {}
        }
        let RecordedEvent::Exchange { request, answer } = &event else {
            pending.push(event);
            continue;
        };
        let is_flagged_scan = is_flagged && request.operation == "Scan";
        let first = first_of_step.as_ref().filter(|_| !step.contains(" wait"));
        let is_control = is_flagged_scan || first.is_some_and(|it| is_of_other_table(request, it));
        // A flag lasts through the retries and the pages of its Scan.
        is_flagged = is_flagged_scan && answer.as_ref().is_ok_and(is_followed_up);
        match is_control {
            // What lies between two requests of a control is of its polls.
            true if follows_control => pending.clear(),
            true => pending.retain(|it| !matches!(it, RecordedEvent::Step(_))),
            false => {
                first_of_step.get_or_insert_with(|| request.clone());
                pending.push(event);
            }
        }
        kept.extend(pending.drain(..));
        follows_control = is_control;
    }
    kept.extend(pending);
    kept
}

/// Whether a Scan with this response is repeated, or goes on with its next page.
fn is_followed_up(answer: &Received) -> bool {
    answer.status != 200 || !field(answer.body.bytes(), "LastEvaluatedKey").is_null()
}

/// Whether a request is about a twin, or reads another table or index than the `first` request of its step does.
fn is_of_other_table(request: &RecordedRequest, first: &RecordedRequest) -> bool {
    let table = |it: &RecordedRequest| match field(it.body.bytes(), "RequestItems") {
        Value::Object(tables) => Value::from(tables.keys().next().cloned()),
        _ => field(it.body.bytes(), "TableName"),
    };
    let has_index = |it: &RecordedRequest| !field(it.body.bytes(), "IndexName").is_null();
    let is_other = || table(request) != table(first) || (has_index(first) && !has_index(request));
    let compares = reads_items(&first.operation) || first.operation == "DescribeExport";
    let body = String::from_utf8_lossy(request.body.bytes());
    let mut suffixes = body.split("-live-").skip(1);
    let names_twin = suffixes.any(|it| it.starts_with(|c: char| c.is_ascii_digit()));
    compares && (names_twin || (reads_items(&request.operation) && is_other()))
}

fn field(body: &[u8], name: &str) -> Value {
    let mut body = serde_json::from_slice::<Value>(body).unwrap_or_default();
    body.get_mut(name).map(Value::take).unwrap_or_default()
}

/// Leaves out the requests with which releases up to 0.2.0 repeated a comparison on a live table. They followed a flag,
/// and belonged to the step that had just sent a request, or to the generated writes that came next.
fn without_repetitions(mut events: Vec<RecordedEvent>) -> VecDeque<RecordedEvent> {
    let is_flag = |event: &RecordedEvent| {
        let RecordedEvent::Input(name, _) = event else {
            return false;
        };
        name.starts_with("reads_live_table") || name.starts_with("reads_source_")
    };
    while let Some(start) = events.iter().position(is_flag) {
        let (before, after) = events.split_at(start);
        let is_before_writes = after.first().is_some_and(|it| it.input("reads_source_before_write").is_some());
        let step = before.iter().rev().find_map(|it| match it {
            RecordedEvent::Step(name) => Some(name),
            _ => None,
        });
        let is_later = |it: &RecordedEvent| match it {
            RecordedEvent::Exchange { request, .. } => is_before_writes && request.operation != "Scan",
            RecordedEvent::Step(name) => !is_before_writes && Some(name) != step,
            _ => false,
        };
        let length = after.iter().take_while(|it| !is_later(it)).count();
        let mut repeated = after.iter().take(length);
        let last_request = repeated.rposition(|it| matches!(it, RecordedEvent::Exchange { .. }));
        events.drain(start..=start + last_request.unwrap_or(0));
    }
    events.into()
}

//! Selects the few requests of a journal that explain a finding. `Journal::result` attaches them to the finding as *events*, and reports
//! print them as the failure's *story*.
//!
//! The selection works backwards from the failing request: the job that created its table or ARN, the source table of that job, and so
//! on. Every request that changes one of those tables is included. If there are many writes, only those to the wrong item are shown, or
//! just their count.

use std::cell::LazyCell;

use lookback_client::body::{self, ListKind};
use lookback_gate::story::{Event, plain};
use serde_json::Value;

use super::Journal;
use super::timeline::{Sent, Timeline, has_key};
use crate::case::fault::Fault;
use crate::finding::{Finding, StepId, StepKind, Told};
use crate::program::Program;

/// Only this many findings of a case get events.
const FINDINGS_MAX: usize = 12;
/// With at most this many changes, a story shows all of them without filtering.
const FEW_CHANGES: usize = 5;

impl Journal {
    /// Attaches events to the first findings. Event times count only the case's own waits, so they are the same in every run.
    pub fn tell(&self, program: &Program, findings: &mut [Finding]) {
        let timeline = LazyCell::new(|| Timeline::of(self, program));
        let mut step = StepId::default();
        let mut quoted_request = None;
        let judged = findings.iter_mut().filter(|it| it.tier().is_some());
        for finding in judged.take(FINDINGS_MAX) {
            // Only the first finding of a step quotes its request, so later findings of that step reuse the quote.
            if finding.request.is_some() || finding.step != step {
                step = finding.step.clone();
                quoted_request.clone_from(&finding.request);
            }
            let told = events_of(&timeline, finding, quoted_request.as_deref());
            finding.told = told.map(Into::into);
        }
    }
}

/// `None` if the timeline has no call to which the finding could belong.
fn events_of(
    timeline: &Timeline<'_>,
    finding: &Finding,
    quoted_request: Option<&str>,
) -> Option<Told> {
    let position = position_of_failing_call(&timeline.sent, finding, quoted_request)?;
    let (failing, earlier) = timeline.sent.get(..=position)?.split_last()?;
    let changes = changes_leading_to(failing, earlier);

    let input = failing.input();
    let listed_key = finding.items.first().map(|item| &item.key);
    let wrong_key = listed_key.or(input.get("Key")).filter(|it| it.is_object());

    let has_many_writes = changes.iter().filter(|it| it.is_write()).count() > FEW_CHANGES;
    let runs = changes.chunk_by(|one, next| has_many_writes && one.is_write() && next.is_write());
    // Each event is paired with a flag, which is true if the event is shown only because it writes the wrong item.
    let mut events = Vec::new();
    for run in runs {
        let first = run.first()?;
        if has_many_writes
            && first.is_write()
            && let Some(key) = wrong_key
        {
            for write in run.iter().filter(|it| it.writes(key)) {
                events.push((event(timeline, write, Shown::WritesOf(key)), true));
            }
        } else if run.len() == 1 {
            events.push((event(timeline, first, Shown::Briefly), false));
        } else {
            let summary = format!("({} writes of items)", run.len());
            events.push((Event::new(first.at_s, &summary, ""), false));
        }
    }

    let is_about_files = finding.step.kind == StepKind::Export && !finding.got.is_error();
    let last_event = if is_about_files {
        Event::new(failing.at_s, "(the export's files are read)", "")
    } else {
        event(timeline, failing, Shown::AsFailing)
    };
    events.push((last_event, false));
    let sides = (finding.wanted.clone(), finding.got.clone());
    Some(Told { sides, events })
}

/// Prefers the quoted call of the finding's step, then the last call of that step, and then the quoted call of any step.
fn position_of_failing_call(
    calls: &[Sent<'_>],
    finding: &Finding,
    quoted_request: Option<&str>,
) -> Option<usize> {
    let is_of_step = |sent: &Sent<'_>| *sent.step == finding.step;
    let is_quoted = |sent: &Sent<'_>| quoted_request.is_some_and(|quote| sent.is_quoted_by(quote));
    calls
        .iter()
        .rposition(|sent| is_of_step(sent) && is_quoted(sent))
        .or_else(|| calls.iter().rposition(is_of_step))
        .or_else(|| calls.iter().position(is_quoted))
}

/// The earlier calls that have changed something on which the failing call depends.
fn changes_leading_to<'s, 'j>(failing: &Sent<'_>, earlier: &'s [Sent<'j>]) -> Vec<&'s Sent<'j>> {
    let mut changes = Vec::from_iter(earlier);
    changes.retain(|sent| sent.is_write() || sent.step.kind != StepKind::Preparation);
    changes.retain(|sent| !sent.is_read());
    let mut needed = failing.sources();
    if changes.len() <= FEW_CHANGES || needed.is_empty() {
        return changes;
    }
    for sent in changes.iter().rev() {
        let products = sent.products();
        if products.iter().any(|name| needed.contains(name)) {
            needed.extend(products);
            needed.extend(sent.sources());
        }
    }
    changes.retain(|sent| concerns(sent, &needed));
    changes
}

/// Whether a call makes or changes one of the tables and jobs with these names.
fn concerns(sent: &Sent<'_>, names: &[String]) -> bool {
    // A restart concerns every table, whichever call it interrupts.
    if sent.restarts_service() {
        return true;
    }
    let products = sent.products();
    if products.is_empty() {
        return names.iter().any(|name| sent.mentions(name));
    }
    products.iter().any(|product| names.contains(product))
}

/// How much of a call its event shows.
#[derive(Clone, Copy, PartialEq)]
enum Shown<'k> {
    Briefly,
    /// Of a batch or a transaction, only the writes of this key.
    WritesOf(&'k Value),
    /// The whole request without its error, which the story reports separately.
    AsFailing,
}

fn event(timeline: &Timeline<'_>, sent: &Sent<'_>, shown: Shown<'_>) -> Event {
    let fault = sent.fault.map(Fault::noun);
    let Some(request) = sent.request else {
        let restart = format!("({} and restart)", fault.unwrap_or("stop"));
        return Event::new(sent.at_s, &restart, "");
    };
    let text = String::from_utf8_lossy(&request.body);
    let mut input = text.parse().unwrap_or_else(|_| Value::from(text));
    let is_failing = shown == Shown::AsFailing;

    let mut details = String::new();
    if let Some(fault) = fault {
        details += &format!("({fault}, then a retry) ");
    }
    if let Shown::WritesOf(key) = shown
        && let Some(remark) = keep_only_writes_of(&mut input, key)
    {
        details += &format!("({remark}) ");
    }
    if !is_failing && let Some(error) = sent.error {
        details += &format!("(fails with {error}) ");
    }
    details += &plain::request(&input, is_failing, &|time| timeline.seconds_at(time));
    Event::new(sent.at_s, &request.operation, &details)
}

/// Removes the writes of other keys from a batch or a transaction. If there were any, it returns a remark that says so.
fn keep_only_writes_of(input: &mut Value, key: &Value) -> Option<String> {
    let list = body::entry_lists(input).into_iter().find(|list| {
        let has_writes = matches!(
            list.kind,
            ListKind::Transaction | ListKind::BatchWrites { .. }
        );
        has_writes && list.entries.iter().any(|entry| has_key(entry, key))
    })?;
    let pointer = list.pointer;
    let writes = input.pointer_mut(&pointer)?.as_array_mut()?;
    let count = writes.len();
    writes.retain(|write| has_key(write, key));
    if writes.len() == count {
        return None;
    }
    Some(format!("{} of {count} writes shown", writes.len()))
}

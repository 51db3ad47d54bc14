//! The few calls of a journal that lead to a finding.
//!
//! They are found backwards from the failing call: the job that has made its table or its ARN, the table of that job, and so on.
//! Whatever changes one of those tables belongs to the story, but of many writes only those of the wrong item.

use std::cell::LazyCell;

use lookback_client::Request;
use lookback_client::ledger::created_table_pointer;
use lookback_client::retry::is_read;
use lookback_gate::story::{Event, plain};
use serde_json::Value;

use super::{Fact, Journal};
use crate::case::fault::Fault;
use crate::finding::{Finding, StepId, StepKind, Told};
use crate::json::{Json, body_of, elements};
use crate::program::{Action, Program};
use crate::transcript::writes::writes_items;

/// How many findings of a case get their events.
const FINDINGS_MAX: usize = 12;
/// So many changes are told whatever they are about.
const FEW: usize = 5;
/// A finding keeps at least so much of its request.
const QUOTED_BYTES_MIN: usize = 1000;

struct Sent<'j> {
    step: &'j StepId,
    at_s: f64,
    fault: Option<Fault>,
    /// `None` for a restart.
    request: Option<&'j Request>,
    /// Its error, and the ARN of the job that it has started.
    response: [Option<&'j str>; 2],
}

/// The steps that have done something, and what the service's clock has shown at which time.
#[derive(Default)]
struct Log<'j> {
    sent: Vec<Sent<'j>>,
    clock_s: Vec<(f64, f64)>,
}

impl Journal {
    /// Gives the first findings their events. Time passes only by the waits of the case, so it is the same in every run.
    pub fn tell(&self, program: &Program, findings: &mut [Finding]) {
        let log = LazyCell::new(|| self.log(program));
        let (mut step, mut request) = (StepId::default(), None);
        let judged = findings.iter_mut().filter(|it| it.tier().is_some());
        for finding in judged.take(FINDINGS_MAX) {
            // Only the first finding of a step has its request.
            if finding.request.is_some() || finding.step != step {
                (step, request) = (finding.step.clone(), finding.request.clone());
            }
            finding.told = log.told(finding, request.as_deref()).map(Into::into);
        }
    }

    fn log(&self, program: &Program) -> Log<'_> {
        let (mut log, mut at_s) = (Log::default(), 0.0);
        for (step, fact) in &self.0 {
            let action = step.index.and_then(|it| program.steps.get(it));
            let is_restart = matches!(action, Some(Action::Restart(_)));
            let sent = |request| Sent {
                step,
                at_s,
                fault: action.and_then(Action::fault),
                request,
                response: [None; 2],
            };
            match (fact, log.sent.last_mut()) {
                (Fact::Waited(seconds), _) => at_s += seconds,
                (Fact::ClockShowed(now_s), _) => log.clock_s.push((*now_s, at_s)),
                (_, Some(last)) if is_restart && last.step == step => {}
                _ if is_restart => log.sent.push(sent(None)),
                (Fact::Requested(it), Some(last)) if last.step == step && last.is_retried(it) => {
                    *last = sent(Some(it))
                }
                (Fact::Requested(request), _) => log.sent.push(sent(Some(request))),
                (Fact::Responded { error, job }, Some(last)) => {
                    last.response = [error.as_deref(), job.as_deref()]
                }
                _ => {}
            }
        }
        log
    }
}

fn has_key(value: &Value, key: &Value) -> bool {
    let mut parts = elements(value)
        .iter()
        .chain(value.fields("").map(|it| it.1));
    key.fields("").all(|(name, it)| value.get(name) == Some(it)) || parts.any(|it| has_key(it, key))
}

impl Sent<'_> {
    fn input(&self) -> Value {
        self.request.map(body_of).unwrap_or_default()
    }

    fn is_write(&self) -> bool {
        self.request.is_some_and(|it| writes_items(&it.operation))
    }

    fn is_retried(&self, next: &Request) -> bool {
        let is_same = |it: &Request| it.operation == next.operation && it.body == next.body;
        self.response[0].is_some() && self.request.is_some_and(is_same)
    }

    /// A search of the bytes spares parsing a large load.
    fn mentions(&self, text: &str) -> bool {
        let body = self.request.map_or(&[][..], |it| &it.body);
        memchr::memmem::find(body, text.as_bytes()).is_some()
    }

    fn writes(&self, key: &Value) -> bool {
        key.fields("").all(|it| self.mentions(&it.1.to_string())) && has_key(&self.input(), key)
    }

    /// Whether a finding quotes it by this text, which may be truncated.
    fn is_quoted(&self, quote: Option<&str>) -> Option<bool> {
        let ((operation, body), request) = (quote?.split_once(' ')?, self.request?);
        let mut pairs = body.bytes().zip(&request.body).take(QUOTED_BYTES_MIN);
        Some(operation == request.operation && pairs.all(|(one, other)| one == *other))
    }

    /// The tables and ARNs that it takes. An ARN stands for its table too.
    fn sources(&self) -> Vec<String> {
        let input = self.input();
        let names = plain::SUBJECTS.split(' ').filter_map(|it| input.text(it));
        let names = names.flat_map(|it| [Some(it), it.split('/').nth(1)]);
        names.flatten().map(str::to_owned).collect()
    }

    /// The table and the job that it has made.
    fn products(&self) -> Vec<String> {
        let table = self
            .request
            .and_then(|it| created_table_pointer(&it.operation));
        let table = table.and_then(|at| Some(self.input().text(at)?.to_owned()));
        let job = self.response[1].map(str::to_owned);
        table.into_iter().chain(job).collect()
    }
}

/// The changes that matter to a failing call.
fn leading_to<'s, 'j>(last: &Sent<'_>, earlier: &'s [Sent<'j>]) -> Vec<&'s Sent<'j>> {
    let mut changes = Vec::from_iter(earlier);
    changes.retain(|it| it.is_write() || it.step.kind != StepKind::Preparation);
    changes.retain(|it| it.request.is_none_or(|it| !is_read(&it.operation)));
    let mut names = last.sources();
    if changes.len() > FEW && !names.is_empty() {
        for sent in changes.iter().rev() {
            if sent.products().iter().any(|it| names.contains(it)) {
                names.extend([sent.products(), sent.sources()].concat());
            }
        }
        changes.retain(|it| match &it.products()[..] {
            // A restart concerns every table, whichever call it interrupts.
            _ if it.request.is_none() || it.fault.and_then(Fault::shutdown).is_some() => true,
            [] => names.iter().any(|name| it.mentions(name)),
            products => products.iter().any(|it| names.contains(it)),
        });
    }
    changes
}

/// Leaves in a batch or a transaction only the writes of the key, and says so.
fn narrow(input: &mut Value, key: &Value) -> Option<String> {
    let mut parts = input.as_object_mut()?.iter_mut();
    let list = match parts.find(|it| it.0.ends_with("Items"))?.1 {
        Value::Object(tables) => tables.values_mut().find(|it| has_key(it, key))?,
        list => list,
    };
    let (count, list) = (elements(list).len(), list.as_array_mut()?);
    list.retain(|it| has_key(it, key));
    (list.len() < count).then(|| format!("{} of {count} writes shown", list.len()))
}

impl Log<'_> {
    fn told(&self, finding: &Finding, quote: Option<&str>) -> Option<Told> {
        let is_of_step = |it: &Sent<'_>| *it.step == finding.step;
        let is_quoted = |it: &Sent<'_>| it.is_quoted(quote) == Some(true);
        let all = || self.sent.iter();
        let end = all().rposition(|it| is_of_step(it) && is_quoted(it));
        let end = end.or_else(|| all().rposition(is_of_step));
        let end = end.or_else(|| all().position(is_quoted))?;
        let (last, earlier) = self.sent.get(..=end)?.split_last()?;
        let (input, changes) = (last.input(), leading_to(last, earlier));
        let key = finding.items.first().map(|it| &it.key);
        let key = key.or(input.get("Key")).filter(|it| it.is_object());

        let are_many = changes.iter().filter(|it| it.is_write()).count() > FEW;
        let mut events = Vec::new();
        for run in changes.chunk_by(|one, next| are_many && one.is_write() && next.is_write()) {
            match (run, key) {
                ([first, ..], Some(key)) if are_many && first.is_write() => {
                    let own = run.iter().filter(|it| it.writes(key));
                    events.extend(own.map(|it| (self.event(it, Some(key), false), true)));
                }
                ([only], _) => events.push((self.event(only, None, false), false)),
                _ => {
                    let writes = format!("({} writes of items)", run.len());
                    events.push((Event::new(run.first()?.at_s, &writes, ""), false));
                }
            }
        }
        let failing = match finding.step.kind == StepKind::Export && !finding.got.is_error() {
            true => Event::new(last.at_s, "(the export's files are read)", ""),
            false => self.event(last, None, true),
        };
        events.push((failing, false));
        let sides = (finding.wanted.clone(), finding.got.clone());
        Some(Told { sides, events })
    }

    fn event(&self, sent: &Sent<'_>, key: Option<&Value>, is_failing: bool) -> Event {
        let fault = sent.fault.map(Fault::noun);
        let Some(request) = sent.request else {
            let restart = format!("({} and restart)", fault.unwrap_or("stop"));
            return Event::new(sent.at_s, &restart, "");
        };
        let text = String::from_utf8_lossy(&request.body);
        let mut input = text.parse().unwrap_or_else(|_| Value::from(text));
        let error = sent.response[0].filter(|_| !is_failing);
        let notes = [
            fault.map(|it| format!("{it}, then a retry")),
            key.and_then(|it| narrow(&mut input, it)),
            error.map(|it| format!("fails with {it}")),
        ];
        let notes = String::from_iter(notes.iter().flatten().map(|it| format!("({it}) ")));
        let details = notes + &plain::request(&input, is_failing, &|it| self.time_of(it));
        Event::new(sent.at_s, &request.operation, &details)
    }

    /// A timestamp of the service as the seconds since the start, by the nearest reading of its clock.
    fn time_of(&self, timestamp: f64) -> Option<u64> {
        let distance_ms = |it: &&(f64, f64)| ((it.0 - timestamp).abs() * 1e3) as u64;
        let (shown_s, at_s) = self.clock_s.iter().min_by_key(distance_ms)?;
        u64::try_from((at_s + timestamp - shown_s).round() as i64).ok()
    }
}

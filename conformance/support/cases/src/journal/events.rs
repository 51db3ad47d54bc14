//! The few calls of a journal that lead to a finding.
//!
//! They are found backwards from the failing call: the job that has made its table or its ARN, the table of that job, and so on.
//! Whatever changes one of those tables belongs to the story, but of many writes only those of the wrong item.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use lookback_client::Request;
use lookback_client::ledger::created_table_pointer;
use lookback_client::retry::is_read;
use lookback_gate::story::{Event, plain};
use serde_json::Value;

use super::{Fact, Journal};
use crate::finding::{Finding, StepId, StepKind, Told};
use crate::json::{Json, body_of};
use crate::program::{Action, Program};
use crate::transcript::writes::writes_items;

/// How many findings of a case get their events.
const FINDINGS_MAX: usize = 12;
/// So many changes are told whatever they are about.
const FEW: usize = 5;

struct Sent<'j> {
    step: &'j StepId,
    at_s: f64,
    /// `None` for a restart.
    request: Option<&'j Request>,
    error: Option<&'j str>,
    /// The ARN of the job that it has started.
    job: Option<&'j str>,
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
        let (log, mut request) = (LazyCell::new(|| self.log(program)), None);
        let mut step = StepId::default();
        for finding in findings
            .iter_mut()
            .filter(|it| it.tier().is_some())
            .take(FINDINGS_MAX)
        {
            // Only the first finding of a step has its request.
            if finding.request.is_some() || finding.step != step {
                (step, request) = (finding.step.clone(), finding.request.clone());
            }
            finding.told = log
                .told(program, finding, request.as_deref())
                .map(Into::into);
        }
    }

    fn log(&self, program: &Program) -> Log<'_> {
        let (mut log, mut at_s) = (Log::default(), 0.0);
        for (step, fact) in &self.0 {
            let is_restart = matches!(
                step.index.and_then(|it| program.steps.get(it)),
                Some(Action::Restart(_))
            );
            let sent = |request| Sent {
                step,
                at_s,
                request,
                error: None,
                job: None,
            };
            match (fact, log.sent.last_mut()) {
                (Fact::Waited(seconds), _) => at_s += seconds,
                (Fact::ClockShowed(now_s), _) => log.clock_s.push((*now_s, at_s)),
                (_, Some(last)) if is_restart && last.step == step => {}
                _ if is_restart => log.sent.push(sent(None)),
                (Fact::Requested(request), _) => log.sent.push(sent(Some(request))),
                (Fact::Responded { error, job }, Some(last)) => {
                    (last.error, last.job) = (error.as_deref(), job.as_deref())
                }
                _ => {}
            }
        }
        log
    }
}

/// The tables and ARNs that a request takes. An ARN stands for its table too.
fn sources(input: &Value) -> impl Iterator<Item = String> {
    let names = plain::SUBJECTS.iter().filter_map(|it| input.text(it));
    names
        .flat_map(|it| [Some(it), it.split('/').nth(1)])
        .flatten()
        .map(str::to_owned)
}

fn has_key(value: &Value, key: &Value) -> bool {
    key.fields("").all(|(name, it)| value.get(name) == Some(it))
        || value
            .list("")
            .iter()
            .chain(value.fields("").map(|it| it.1))
            .any(|it| has_key(it, key))
}

impl Sent<'_> {
    fn is_write(&self) -> bool {
        self.request.is_some_and(|it| writes_items(&it.operation))
    }

    fn mentions(&self, text: &str) -> bool {
        self.request
            .is_some_and(|it| memchr::memmem::find(&it.body, text.as_bytes()).is_some())
    }

    /// The table or the job that it has made.
    fn product(&self) -> Option<String> {
        let request = self.request?;
        let table = created_table_pointer(&request.operation)
            .and_then(|at| Some(body_of(request).text(at)?.to_owned()));
        table.or(self.job.map(str::to_owned))
    }

    fn writes(&self, key: &Value) -> bool {
        // The search of the bytes spares parsing a large load.
        key.fields("").all(|it| self.mentions(&it.1.to_string()))
            && self.request.is_some_and(|it| has_key(&body_of(it), key))
    }
}

impl Log<'_> {
    fn told(&self, program: &Program, finding: &Finding, request: Option<&str>) -> Option<Told> {
        let is_quoted = |it: &Sent<'_>| {
            it.request.zip(request).is_some_and(|(sent, quoted)| {
                let body = quoted
                    .strip_prefix(&*sent.operation)
                    .unwrap_or("?")
                    .trim_start();
                body.bytes()
                    .zip(&sent.body)
                    .take(1000)
                    .all(|(one, other)| one == *other)
            })
        };
        let is_of_step = |it: &Sent<'_>| *it.step == finding.step;
        let end = (self
            .sent
            .iter()
            .rposition(|it| is_of_step(it) && is_quoted(it)))
        .or_else(|| self.sent.iter().rposition(is_of_step))
        .or_else(|| self.sent.iter().position(is_quoted))?;
        let (last, earlier) = self.sent.get(..=end)?.split_last()?;
        let input = last.request.map(body_of).unwrap_or_default();
        let key = finding
            .items
            .first()
            .map(|it| &it.key)
            .or(input.get("Key"))
            .filter(|it| it.is_object());

        let mut changes = Vec::from_iter(earlier.iter().filter(|it| {
            (it.step.kind != StepKind::Preparation || it.is_write())
                && it.request.is_none_or(|it| !is_read(&it.operation))
        }));
        let mut names = BTreeSet::from_iter(sources(&input));
        if changes.len() > FEW && !names.is_empty() {
            let is_named = |it: &Sent<'_>, names: &BTreeSet<String>| {
                it.job.is_some_and(|it| names.contains(it))
                    || it.product().is_some_and(|it| names.contains(&it))
            };
            for sent in changes.iter().rev().filter(|it| !it.is_write()) {
                if is_named(sent, &names) {
                    names.extend(
                        sent.product()
                            .into_iter()
                            .chain(sources(&body_of(sent.request?))),
                    );
                }
            }
            changes.retain(|it| match it.product() {
                Some(_) => is_named(it, &names),
                None => {
                    it.request.is_none()
                        || names.iter().any(|name| it.mentions(&format!("{name}\"")))
                }
            });
        }
        let are_many = changes.iter().filter(|it| it.is_write()).count() > FEW;
        let mut events = Vec::new();
        for run in changes.chunk_by(|one, next| are_many && one.is_write() && next.is_write()) {
            match (run, key) {
                ([first, ..], Some(key)) if are_many && first.is_write() => {
                    events.extend(
                        run.iter()
                            .filter(|it| it.writes(key))
                            .map(|it| (self.event(program, it, Some(key), false), true)),
                    );
                }
                ([only], _) => events.push((self.event(program, only, None, false), false)),
                _ => events.extend(run.first().map(|it| {
                    let operation = format!("({} writes of items)", run.len());
                    (
                        Event {
                            at_s: it.at_s as u64,
                            operation,
                            details: String::new(),
                        },
                        false,
                    )
                })),
            }
        }
        let mut failing = self.event(program, last, None, true);
        if finding.step.kind == StepKind::Export && !finding.got.is_error() {
            (failing.operation, failing.details) =
                ("(the export's files are read)".to_owned(), String::new());
        }
        events.push((failing, false));
        Some(Told {
            sides: (finding.wanted.clone(), finding.got.clone()),
            events,
        })
    }

    /// Of a batch or a transaction, it shows only the part with the `key`.
    fn event(
        &self,
        program: &Program,
        sent: &Sent<'_>,
        key: Option<&Value>,
        is_failing: bool,
    ) -> Event {
        let action = sent.step.index.and_then(|it| program.steps.get(it));
        let (at_s, fault) = (
            sent.at_s as u64,
            action.and_then(Action::fault).map(|it| it.noun()),
        );
        let Some(request) = sent.request else {
            return Event {
                at_s,
                operation: format!("({} and restart)", fault.unwrap_or("stop")),
                details: String::new(),
            };
        };
        let mut input = serde_json::from_slice(&request.body)
            .unwrap_or_else(|_| Value::from(String::from_utf8_lossy(&request.body)));
        let mut notes = Vec::from_iter(fault.map(|it| format!("{it}, then a retry")));
        for (_, part) in input
            .as_object_mut()
            .into_iter()
            .flatten()
            .filter(|it| it.0.ends_with("Items"))
        {
            let lists = match part {
                Value::Object(tables) => tables.values_mut().collect(),
                list => vec![list],
            };
            for (list, key) in lists
                .into_iter()
                .filter_map(|it| it.as_array_mut().zip(key))
            {
                let count = list.len();
                if count > 1 && list.iter().any(|it| has_key(it, key)) {
                    list.retain(|it| has_key(it, key));
                    notes.push(format!("{} of {count} writes shown", list.len()));
                }
            }
        }
        notes.extend(
            sent.error
                .filter(|_| !is_failing)
                .map(|it| format!("fails with {it}")),
        );
        let time_of = |timestamp: f64| {
            let nearest = self
                .clock_s
                .iter()
                .min_by_key(|it| ((it.0 - timestamp).abs() * 1e3) as u64)?;
            Some(nearest.1 + timestamp - nearest.0)
                .filter(|it| *it > -0.5)
                .map(|it| it.round() as u64)
        };
        let notes = String::from_iter(notes.iter().map(|it| format!("({it}) ")));
        Event {
            at_s,
            operation: request.operation.clone(),
            details: notes + &plain::request(&input, is_failing, &time_of),
        }
    }
}

//! The requests, uploads and restarts of a journal in order, each with its time and its outcome.
//!
//! The journal has separate facts for a request, its response and each wait. [`Timeline::of`] joins them into one
//! [`TimelineEntry`] per request. The module `events` builds a timeline when a case has failed, and selects from it the
//! requests that explain the failure.
//!
//! Times are the sum of the case's waits so far, not wall-clock time, so they are the same in every run.

use std::sync::Arc;

use lookback_case_format::case::fault::Fault;
use lookback_case_format::program::{Action, Program};
use lookback_client::{Operation, Request, body};
use lookback_findings::failure_report::{ReportClock, S3File};
use lookback_findings::finding::{StepId, StepKind};
use lookback_findings::json::Json;
use lookback_reporting::failure_report::plain;
use serde_json::Value;

use super::{Fact, Journal};

/// A finding may truncate the request body that it quotes, but keeps at least this many bytes.
const QUOTED_BYTES_MIN: usize = 1000;

#[derive(Default)]
pub struct Timeline<'j> {
    pub entries: Vec<TimelineEntry<'j>>,
    /// The lines of each export with wrong items, by the step that has read them.
    pub downloads: Vec<(&'j StepId, &'j Arc<S3File>)>,
    pub clock: ReportClock,
}

/// A request to DynamoDB or an upload to S3. An entry with neither `request` nor `upload` is a restart of the service.
pub struct TimelineEntry<'j> {
    pub step: &'j StepId,
    /// The seconds that the case had waited by then.
    pub at_s: f64,
    /// The failure that its step injects, such as a kill.
    pub fault: Option<Fault>,
    pub request: Option<&'j Arc<Request>>,
    pub upload: Option<&'j Arc<S3File>>,
    /// The error type of the last response.
    pub error: Option<&'j str>,
    pub message: Option<&'j str>,
    /// The ARN of the backup, restore, export or import that the request has started.
    pub job_arn: Option<&'j str>,
    /// The values of the response that later steps use, each after its JSON pointer.
    pub bound: Vec<(&'j str, &'j Value)>,
}

impl<'j> Timeline<'j> {
    pub fn of(journal: &'j Journal, program: &Program) -> Self {
        let mut timeline = Self::default();
        let mut at_s = 0.0;
        for (step, fact) in &journal.entries {
            let action = step.index.and_then(|index| program.steps.get(index));
            let is_restart = matches!(action, Some(Action::Restart(_)));
            let entry = TimelineEntry {
                step,
                at_s,
                fault: action.and_then(Action::fault),
                request: None,
                upload: None,
                error: None,
                message: None,
                job_arn: None,
                bound: Vec::new(),
            };
            match fact {
                Fact::Waited(seconds) => at_s += seconds,
                &Fact::ClockShowed(shown_s) => timeline.clock.note_reading(shown_s, at_s),
                &Fact::TableCreatedAt(shown_s) => timeline.clock.note_creation(shown_s, at_s),
                Fact::Bound(pointer, value) => {
                    if let Some(last) = timeline.entries.last_mut().filter(|it| it.step == step) {
                        last.bound.push((pointer, value));
                    }
                }
                // The journal has no fact for the restart itself, so the other facts of a restarting step are taken as
                // the sign of it.
                _ if is_restart => timeline.add_restart(entry),
                Fact::Requested(request) => timeline.add_request(TimelineEntry { request: Some(request), ..entry }),
                Fact::Uploaded(file) => timeline.entries.push(TimelineEntry { upload: Some(file), ..entry }),
                Fact::Downloaded(file) => timeline.downloads.push((step, file)),
                Fact::Responded { error, message, job } => {
                    if let Some(last) = timeline.entries.last_mut() {
                        last.error = error.as_deref();
                        last.message = message.as_deref();
                        last.job_arn = job.as_deref();
                    }
                }
                _ => {}
            }
        }
        timeline
    }

    /// A restart is one entry, however many calls its step makes around it.
    fn add_restart(&mut self, restart: TimelineEntry<'j>) {
        let is_known = self.entries.last().is_some_and(|it| it.step == restart.step);
        if !is_known {
            self.entries.push(restart);
        }
    }

    /// A request that its step repeats after an error replaces the failed try.
    fn add_request(&mut self, next: TimelineEntry<'j>) {
        self.entries.pop_if(|last| last.is_retried_by(&next));
        self.entries.push(next);
    }
}

impl TimelineEntry<'_> {
    /// The JSON body of the request. Null for an upload and for a restart.
    pub fn input(&self) -> Value {
        self.request.map(|it| it.body.json()).unwrap_or_default()
    }

    /// `bucket/prefix` of an export or an import.
    pub fn location(&self) -> Option<String> {
        let input = self.request?.input();
        Some(format!("{}/{}", input.bucket.as_deref().unwrap_or_default(), input.prefix.as_deref().unwrap_or_default()))
    }

    /// `None` for an upload and for a restart.
    pub fn operation(&self) -> Option<Operation> {
        Some(self.request?.operation)
    }

    pub fn is_read(&self) -> bool {
        // A SELECT shows itself as a read by its pages.
        let has_pages = matches!(self.step.kind, StepKind::Pages(_));
        self.request.is_some_and(|it| has_pages || it.operation.is_read())
    }

    /// Whether it writes items, to a table or to a file that may be imported.
    pub fn is_write(&self) -> bool {
        let may_write = self.request.is_some_and(|it| it.operation.writes_items());
        self.upload.is_some() || (may_write && !self.is_read())
    }

    /// Whether it is a restart, or a call during which the service is stopped and started again.
    pub fn restarts_service(&self) -> bool {
        let is_restart = self.request.is_none() && self.upload.is_none();
        is_restart || self.fault.and_then(Fault::shutdown).is_some()
    }

    /// Whether this request has failed, and `next` is the same request of the same step.
    fn is_retried_by(&self, next: &Self) -> bool {
        let (Some(request), Some(next_request)) = (self.request, next.request) else {
            return false;
        };
        self.error.is_some()
            && self.step == next.step
            && request.operation == next_request.operation
            && request.body == next_request.body
    }

    /// Whether the request refers to this name or ARN, or to an ARN below it, such as that of a table's backup. It
    /// searches the bytes of the body, which is much cheaper than parsing a large one.
    pub fn mentions(&self, name: &str) -> bool {
        let Some(request) = self.request else {
            return false;
        };
        // A name ends at the closing quote of a JSON string, or at a slash in an ARN. In a PartiQL statement, it ends
        // at a space or at the backslash of an escaped quote.
        let is_end_of_name = |byte: &u8| b"\"/ \\".contains(byte);
        memchr::memmem::find_iter(&request.body, name.as_bytes())
            .any(|start| request.body.get(start + name.len()).is_some_and(is_end_of_name))
    }

    /// Whether this is the request that a finding quotes. `quote` is an operation, a space and a body, which may be
    /// truncated.
    pub(crate) fn is_quoted_by(&self, quote: &str) -> bool {
        let Some(request) = self.request else {
            return false;
        };
        let Some((operation, quoted_body)) = quote.split_once(' ') else {
            return false;
        };
        let mut byte_pairs = quoted_body.bytes().zip(request.body.iter()).take(QUOTED_BYTES_MIN);
        operation == request.operation.name() && byte_pairs.all(|(quoted, sent)| quoted == *sent)
    }

    /// The table names and ARNs that the request refers to, including the name of the table within each ARN.
    pub fn used_names(&self) -> Vec<String> {
        let input = self.input();
        let of_fields = plain::SUBJECT_FIELDS.iter().filter_map(|field| input.text(field));
        let of_batch = input.fields("RequestItems").map(|(table, _)| table.as_str());
        let mut names: Vec<&str> = of_fields.chain(of_batch).collect();
        // Each entry has one field, such as `Put` or `Delete`, whose value names the table.
        for entry in input.list("TransactItems") {
            names.extend(entry.fields("").filter_map(|(_, action)| action.text("TableName")));
        }
        let mut used_names = Vec::new();
        for name in names {
            used_names.push(name.to_owned());
            let table = body::table_name(name);
            if table != name {
                used_names.push(table.to_owned());
            }
        }
        used_names
    }

    /// The name of the table that the request created, and the ARN of the job that it started.
    pub(crate) fn created_names(&self) -> Vec<String> {
        let table = self.request.and_then(|it| it.created_table());
        table.into_iter().chain(self.job_arn).map(str::to_owned).collect()
    }
}

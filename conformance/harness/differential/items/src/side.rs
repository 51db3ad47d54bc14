//! Runs an item program (a random list of item and table requests) on one *side*: one of the two services whose
//! responses are compared. It retries by the [policy of all programs](retry), waits for asynchronous changes, and joins
//! pages and partial batches, so that legal differences in timing and paging do not show in the comparison.
//!
//! A program names its tables by placeholders, such as `${t}`. Each side replaces them by its own names and ARNs before
//! it sends a request.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use lookback_client::ledger::Ledger;
use lookback_client::retry::{self, Backoff};
use lookback_client::wait::grace::Awaited;
use lookback_client::wait::{Wait, is_active};
use lookback_client::{Operation, Request, Target, Unreachable};
use lookback_differential_fields::stale::Change;
use lookback_findings::json::Json;
use lookback_findings::sync::lock;
use lookback_launch::unfinished::{self, Examination};
use lookback_reporting::incidents::Incident;
use lookback_runner::run::{Answer, temporary_error_s};
use lookback_traffic::program::{Body, FIRST_TABLE, ProgramStep, Reading, SECOND_TABLE};
use serde_json::{Map, Value, json};

use super::batch;
use super::patience::Patience;

/// How long a table may take to become ACTIVE, or deletable, if the caller sets no limit.
pub const WAIT_MAX: Duration = Duration::from_secs(1_800);

/// One of the two tables that a program may use.
struct TableSlot {
    /// What stands for its name in the program, such as `${t}`.
    placeholder: &'static str,
    /// What stands for its ARN.
    arn_placeholder: &'static str,
    /// What follows the prefix in its real name.
    suffix: &'static str,
}

const TABLES: [TableSlot; 2] = [
    TableSlot { placeholder: FIRST_TABLE, arn_placeholder: "${t.arn}", suffix: "-t" },
    TableSlot { placeholder: SECOND_TABLE, arn_placeholder: "${u.arn}", suffix: "-u" },
];

/// Stands in for the ARN of a table whose creation returned none.
const NO_ARN: &str = "arn:none";

/// The outcome of a call.
#[derive(Clone, Debug)]
pub enum CallOutcome {
    /// A response, which may be an error.
    Answer(Box<Answer>),
    /// The pages of a Query or Scan, joined.
    Pages(Value),
    /// The call got no response.
    Nothing(Unreachable),
}

impl From<Answer> for CallOutcome {
    fn from(answer: Answer) -> Self {
        Self::Answer(Box::new(answer))
    }
}

impl From<Result<Answer, Unreachable>> for CallOutcome {
    fn from(result: Result<Answer, Unreachable>) -> Self {
        result.map_or_else(Self::Nothing, Self::from)
    }
}

impl CallOutcome {
    /// The clause by which the reference model has rejected the call.
    pub fn clause(&self) -> Option<&'static str> {
        match self {
            Self::Answer(answer) => answer.raw.clause,
            Self::Pages(_) | Self::Nothing(_) => None,
        }
    }

    /// A successful read without its consumed capacity. Any other outcome stays as it is.
    pub fn without_capacity(self) -> Self {
        match self {
            Self::Answer(answer) if answer.is_ok() => {
                let mut page = answer.json.unwrap_or_default();
                page.unset("ConsumedCapacity");
                Self::Pages(page)
            }
            other => other,
        }
    }

    /// Whether the call was accepted.
    pub fn is_ok(&self) -> bool {
        match self {
            Self::Answer(answer) => answer.is_ok(),
            Self::Pages(_) => true,
            Self::Nothing(_) => false,
        }
    }

    /// The error type, if the service returned an error.
    pub fn error(&self) -> Option<&str> {
        match self {
            Self::Answer(answer) if !answer.is_ok() => Some(answer.error().unwrap_or("(no type)")),
            _ => None,
        }
    }

    /// The outcome as one line of text.
    pub fn shown(&self) -> String {
        match self {
            Self::Answer(answer) => answer.shown(),
            Self::Pages(value) => format!("all pages: {value}"),
            Self::Nothing(why) => why.to_string(),
        }
    }
}

/// One of the two compared services, with the tables that one program uses on it.
pub struct Side {
    /// The service of this side. That may be the reference service as well as the one under test.
    target: Arc<dyn Target>,
    prefix: String,
    /// The ARN of each table, by the placeholder that stands for its name in the program.
    arns: Mutex<BTreeMap<&'static str, String>>,
    /// Records the resources that requests may have created, for `tear_down`.
    ledger: Mutex<Ledger>,
    /// The steps so far that may have changed a table.
    changes: Mutex<Vec<Change>>,
    /// The server errors and lost connections that a retry has got past, each with its operation.
    setbacks: Mutex<Vec<(String, CallOutcome)>>,
    wait_max: Duration,
    /// Set once a wait has timed out, to a description of it. Later responses then say nothing about the service.
    timed_out: OnceLock<String>,
    /// Set if that wait was for a table or an index that is not merely slow, but never becomes ACTIVE.
    unfinished: OnceLock<Incident>,
}

impl Side {
    /// Prepares to run a program on `target`, with table names that start with `prefix`.
    pub fn new(target: Arc<dyn Target>, prefix: &str) -> Self {
        Self {
            target,
            prefix: prefix.to_owned(),
            arns: Mutex::default(),
            ledger: Mutex::new(Ledger::new(prefix)),
            changes: Mutex::default(),
            setbacks: Mutex::default(),
            wait_max: WAIT_MAX,
            timed_out: OnceLock::new(),
            unfinished: OnceLock::new(),
        }
    }

    pub fn with_wait_max(self, wait_max: Duration) -> Self {
        Self { wait_max, ..self }
    }

    /// The time of the service's clock, if that can be read.
    pub async fn now_s(&self) -> Option<f64> {
        self.target.now().await.ok()
    }

    pub fn timed_out(&self) -> Option<&String> {
        self.timed_out.get()
    }

    pub fn unfinished(&self) -> Option<&Incident> {
        self.unfinished.get()
    }

    pub fn service(&self) -> &dyn Target {
        self.target.as_ref()
    }

    pub(super) fn wait_max(&self) -> Duration {
        self.wait_max
    }

    pub fn note_time_out(&self, what: String) {
        self.timed_out.get_or_init(|| what);
    }

    pub fn changes(&self) -> Vec<Change> {
        lock(&self.changes).clone()
    }

    /// The first server error or lost connection of this step that a retry has got past. Those of its polls are
    /// forgotten.
    pub fn take_setback(&self, step: &ProgramStep) -> Option<CallOutcome> {
        let setbacks = std::mem::take(&mut *lock(&self.setbacks));
        let first = setbacks.into_iter().find(|(operation, _)| *operation == step.operation);
        first.map(|(_, outcome)| outcome)
    }

    /// Advances a movable clock by a pause that the other side has made.
    pub async fn keep_up(&self, pause: Duration) {
        if self.target.describe().movable_clock {
            // If the service is gone, its next call says so.
            let _ = self.target.wait(pause).await;
        }
    }

    /// Sends the step's request. If that succeeds, it also waits until a changed table is ACTIVE, resends the
    /// unprocessed part of a batch, and fills up a short page, or follows all pages where the step asks for that.
    pub async fn call(&self, step: &ProgramStep) -> CallOutcome {
        // A step may ask for time to pass before its request.
        let pause = Duration::from_secs(step.gap_s.into());
        if !pause.is_zero()
            && let Err(why) = self.target.wait(pause).await
        {
            return CallOutcome::Nothing(why);
        }
        let request = self.request(operation_of(step), step.text());
        // The pause before a read counts too.
        if !operation_of(step).is_read() || !pause.is_zero() {
            let request = request.clone();
            lock(&self.changes).push(Change { pause, request });
        }
        let first = match self.send_until_possible(&request).await {
            CallOutcome::Answer(answer) if answer.is_ok() => answer,
            other => return other,
        };
        match operation_of(step) {
            Operation::UpdateTable | Operation::CreateTable => {
                self.note_arn(table_name(step), &first);
                self.wait_until_active(table_name(step)).await;
                CallOutcome::Answer(first)
            }
            Operation::BatchWriteItem | Operation::BatchGetItem => self.finish_batch(step, first).await,
            _ => match step.reading {
                Reading::Pages => self.read_all_pages(step, *first).await,
                Reading::Whole => self.fill_page(&request, *first).await,
                Reading::Outcome => CallOutcome::Answer(first),
            },
        }
    }

    /// Keeps the ARN of one of the program's tables from the first description of it.
    fn note_arn(&self, placeholder: &str, answer: &Answer) {
        if let Some(slot) = TABLES.iter().find(|it| it.placeholder == placeholder) {
            let arn = answer.text("/TableDescription/TableArn").unwrap_or(NO_ARN);
            lock(&self.arns).entry(slot.placeholder).or_insert_with(|| arn.to_owned());
        }
    }

    /// Repeats a request while the service says that it is not possible yet, as after a change of tags.
    async fn send_until_possible(&self, request: &Request) -> CallOutcome {
        let delay_s = |outcome: &CallOutcome| match outcome {
            CallOutcome::Answer(answer) => temporary_error_s(request.operation, answer),
            _ => None,
        };
        let mut outcome = self.send_request(request).await;
        let Some(limit_s) = delay_s(&outcome) else {
            return outcome;
        };
        let awaited = Awaited::Response(request.operation.to_string());
        let mut patience = Patience::new(self, awaited, Duration::from_secs_f64(limit_s));
        while patience.pause().await.is_some() {
            outcome = self.send_request(request).await;
            if delay_s(&outcome).is_none() {
                patience.succeed();
                break;
            }
        }
        outcome
    }

    /// Sends the unprocessed part of a batch again until none is left, and joins the responses.
    async fn finish_batch(&self, step: &ProgramStep, mut answer: Box<Answer>) -> CallOutcome {
        let mut request: Map<String, Value> = serde_json::from_str(&step.text()).unwrap_or_default();
        while let Some(earlier) = &answer.json
            && let Some(requested) = request.get_mut("RequestItems")
            && let Some(remainder) = batch::remainder(requested, earlier)
        {
            requested.clone_from(remainder);
            let text = Value::Object(request.clone()).to_string();
            let mut later = match self.send(operation_of(step), text).await {
                CallOutcome::Answer(later) if later.is_ok() => later,
                other => return other,
            };
            if let Some(json) = &mut later.json {
                batch::join(json, earlier);
                // Keep the bytes in step with the JSON, because the comparison takes responses with equal bytes to be
                // equal.
                later.raw.body = json.to_string().into_bytes();
            }
            answer = later;
        }
        CallOutcome::Answer(answer)
    }

    /// Polls until a table and its indexes are ACTIVE, or notes that the time has run out.
    async fn wait_until_active(&self, name: &str) {
        let request = json!({ "TableName": name }).to_string();
        let mut wait = Wait::new(self.wait_max);
        while self.timed_out().is_none() {
            let described = self.send(Operation::DescribeTable, request.clone()).await;
            if !may_still_become_active(&described) {
                return;
            }
            if let Err(timed_out) = wait.pause(self.target.as_ref()).await {
                self.note_time_out(format!("a table is not ACTIVE {timed_out}"));
                // A short wait is no reason to suspect that the table will never be ACTIVE.
                if timed_out.real >= unfinished::REAL_TIME_MIN {
                    self.examine_table(name).await;
                }
            }
        }
    }

    /// Finds out whether a table that is not ACTIVE in time is only slow. If it will never be ACTIVE, this sets
    /// `unfinished`.
    async fn examine_table(&self, name: &str) {
        let input = json!({ "TableName": self.named(name.to_owned()) });
        let poll = Request::of(Operation::DescribeTable, &input);
        let examination = Box::pin(unfinished::examine(self.target.as_ref(), &poll));
        if let Examination::NeverEnds(incident) = examination.await {
            let _ = self.unfinished.set(incident);
        }
    }

    /// Deletes every table that the program may have created. Errors are ignored here: `lookback explore` reports
    /// leftover tables when it ends.
    pub async fn tear_down(&self) {
        let mut ledger = lock(&self.ledger).clone();
        // Do not wait if a table is known never to become ACTIVE. The clean-up would spend all of `wait_max` on it
        // again.
        let mut wait = Wait::new(match self.unfinished() {
            Some(_) => Duration::ZERO,
            None => self.wait_max,
        });
        let backoff = Backoff::default();
        let cleanup = ledger.clean_up(self.target.as_ref(), &mut wait, &backoff, |_| {});
        drop(cleanup.await);
    }

    /// The request whose `text` has placeholders for table names.
    pub fn request(&self, operation: Operation, text: String) -> Request {
        Request { body: self.named(text).into_bytes().into(), ..Request::of(operation, &Value::Null) }
    }

    /// Sends a request whose `text` has placeholders for table names.
    pub(super) async fn send(&self, operation: Operation, text: String) -> CallOutcome {
        self.send_request(&self.request(operation, text)).await
    }

    /// Sends a request, with retries. Notes in the ledger what each try may have created.
    pub(super) async fn send_request(&self, request: &Request) -> CallOutcome {
        let first_setback = OnceLock::new();
        let watch = |outcome: &Result<Answer, Unreachable>| {
            lock(&self.ledger).note(request, outcome.as_ref().ok());
            if retry::may_have_had_effect(outcome) {
                first_setback.get_or_init(|| CallOutcome::from(outcome.clone()));
            }
        };
        let last = retry::call_watched(self.service(), request, &watch).await;
        let has_got_past = last.is_ok() && !retry::may_have_had_effect(&last);
        if let Some(setback) = first_setback.into_inner().filter(|_| has_got_past) {
            lock(&self.setbacks).push((request.operation.to_string(), setback));
        }
        last.into()
    }

    /// Replaces placeholders by table names and ARNs.
    pub fn named(&self, mut text: String) -> String {
        if !text.contains("${") {
            return text;
        }
        for slot in &TABLES {
            if let Some(arn) = lock(&self.arns).get(slot.placeholder) {
                text = text.replace(slot.arn_placeholder, arn);
            }
            text = text.replace(slot.placeholder, &self.real_name(slot));
        }
        text
    }

    /// Replaces table names and ARNs by placeholders.
    pub fn unnamed(&self, text: &str) -> String {
        let mut text = text.to_owned();
        for slot in &TABLES {
            // Replace the ARN first, because it contains the name. Skip an ARN that is not well-formed, which might
            // match unrelated text.
            if let Some(arn) = lock(&self.arns).get(slot.placeholder)
                && arn.starts_with("arn:aws")
            {
                text = text.replace(arn, slot.arn_placeholder);
            }
            text = text.replace(&self.real_name(slot), slot.placeholder);
        }
        text
    }

    fn real_name(&self, slot: &TableSlot) -> String {
        format!("{}{}", self.prefix, slot.suffix)
    }
}

/// Whether it is worth polling again after this outcome of DescribeTable.
fn may_still_become_active(described: &CallOutcome) -> bool {
    match described {
        CallOutcome::Answer(answer) if answer.is_ok() => !answer.at("/Table").is_some_and(is_active),
        CallOutcome::Answer(answer) => {
            // A new table may be invisible for a moment (clause TABLE-002).
            let is_not_visible_yet = answer.error() == Some("ResourceNotFoundException");
            is_not_visible_yet || answer.is_throttle() || answer.is_server_error()
        }
        // The service is down, which the program's next step will report.
        CallOutcome::Nothing(Unreachable::Refused(_)) => false,
        CallOutcome::Nothing(_) | CallOutcome::Pages(_) => true,
    }
}

/// The operation that a step calls; `None` if the API has none of that name.
pub fn operation_of(step: &ProgramStep) -> Operation {
    Operation::from(&step.operation)
}

/// The table that a step names. Falls back to the program's first table if the body is raw text, or has no `TableName`.
fn table_name(step: &ProgramStep) -> &str {
    match &step.body {
        Body::Json(body) => body.text("TableName").unwrap_or(FIRST_TABLE),
        Body::Raw(_) => FIRST_TABLE,
    }
}

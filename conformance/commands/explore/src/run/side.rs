//! Runs an item program (a random list of item and table requests) on one *side*: one of the two services whose responses are compared. It
//! waits for asynchronous changes, and joins pages and partial batches, so that legal differences in timing and paging do not show in the
//! comparison.
//!
//! A program names its tables by placeholders, such as `${t}`. Each side replaces them by its own names and ARNs before it sends a request.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use lookback_cases::json::Json;
use lookback_cases::run::Answer;
use lookback_client::ledger::Ledger;
use lookback_client::retry::{Backoff, after_lost_connection, is_read};
use lookback_client::wait::{Wait, is_active};
use lookback_client::{RawAnswer, Request, Target, Unreachable};
use lookback_launch::unfinished::{self, Examination};
use lookback_protocol::wire::Operation;
use lookback_reporting::incidents::Incident;
use lookback_traffic::program::{Body, FIRST_TABLE, Program, ProgramStep, Reading, SECOND_TABLE};
use serde_json::{Map, Value, json};

use super::batch;

/// How long a table may take to become ACTIVE, or deletable, if the caller sets no limit.
pub(crate) const WAIT_MAX: Duration = Duration::from_secs(1_800);
/// A change of tags takes about 2 s to show (clause TAG-001). If the wait for it times out in less than this, the service may only be slow,
/// so the rest of the program is not judged.
const TAG_WAIT_MIN: Duration = Duration::from_secs(5);
/// How far a movable clock is advanced for a change of tags.
const TAG_VIRTUAL_WAIT: Duration = Duration::from_secs(60);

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
    TableSlot {
        placeholder: FIRST_TABLE,
        arn_placeholder: "${t.arn}",
        suffix: "-t",
    },
    TableSlot {
        placeholder: SECOND_TABLE,
        arn_placeholder: "${u.arn}",
        suffix: "-u",
    },
];

/// Stands in for the ARN of a table whose creation returned none.
const NO_ARN: &str = "arn:none";

/// The outcome of a call.
#[derive(Clone, Debug)]
pub enum Outcome {
    /// A response, which may be an error.
    Answer(Box<Answer>),
    /// The pages of a Query or Scan, joined.
    Pages(Value),
    /// The call got no response.
    Nothing(Unreachable),
}

impl Outcome {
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
    arns: BTreeMap<&'static str, String>,
    /// Records the resources that requests may have created, for `tear_down`.
    ledger: Mutex<Ledger>,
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
            arns: BTreeMap::new(),
            ledger: Mutex::new(Ledger::new(prefix)),
            wait_max: WAIT_MAX,
            timed_out: OnceLock::new(),
            unfinished: OnceLock::new(),
        }
    }

    pub(crate) fn with_wait_max(self, wait_max: Duration) -> Self {
        Self { wait_max, ..self }
    }

    /// The time of the service's clock, if that can be read.
    pub(crate) async fn now_s(&self) -> Option<f64> {
        self.target.now().await.ok()
    }

    pub(crate) fn timed_out(&self) -> Option<&String> {
        self.timed_out.get()
    }

    pub(crate) fn unfinished(&self) -> Option<&Incident> {
        self.unfinished.get()
    }

    fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.ledger.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Creates the tables and waits until they are ACTIVE. Returns the responses to CreateTable.
    pub async fn prepare(&mut self, program: &Program) -> Vec<Outcome> {
        let mut outcomes = Vec::new();
        for (slot, table) in TABLES.iter().zip(&program.tables) {
            let outcome = self
                .send(Operation::CreateTable.name(), table.to_string())
                .await;
            if let Outcome::Answer(answer) = &outcome {
                let arn = answer.text("/TableDescription/TableArn");
                self.arns
                    .insert(slot.placeholder, arn.unwrap_or(NO_ARN).to_owned());
                if answer.is_ok() {
                    self.wait_until_active(slot.placeholder).await;
                }
            }
            outcomes.push(outcome);
        }
        outcomes
    }

    /// Sends the step's request. If that succeeds, it also waits until a changed table is ACTIVE or changed tags are listed, resends the
    /// unprocessed part of a batch, and follows the pages of a read where the step asks for that.
    pub async fn call(&self, step: &ProgramStep) -> Outcome {
        // A step may ask for time to pass before its request.
        let gap = Duration::from_secs(step.gap_s.into());
        if !gap.is_zero()
            && let Err(why) = self.target.wait(gap).await
        {
            return Outcome::Nothing(why);
        }
        let first = self.send(&step.operation, step.text()).await;
        let first = match first {
            Outcome::Answer(answer) if answer.is_ok() => answer,
            other => return other,
        };
        match operation_of(step) {
            Some(Operation::UpdateTable | Operation::CreateTable) => {
                self.wait_until_active(table_name(step)).await;
            }
            Some(Operation::TagResource | Operation::UntagResource) => {
                self.wait_until_tags_show(step).await;
            }
            Some(Operation::Query | Operation::Scan) if step.reading == Reading::Pages => {
                return self.read_all_pages(step, *first).await;
            }
            Some(Operation::BatchWriteItem | Operation::BatchGetItem) => {
                return self.finish_batch(step, first).await;
            }
            _ => {}
        }
        Outcome::Answer(first)
    }

    /// Sends the unprocessed part of a batch again until none is left, and joins the responses.
    async fn finish_batch(&self, step: &ProgramStep, mut answer: Box<Answer>) -> Outcome {
        let mut request: Map<String, Value> =
            serde_json::from_str(&step.text()).unwrap_or_default();
        while let Some(earlier) = &answer.json
            && let Some(requested) = request.get_mut("RequestItems")
            && let Some(remainder) = batch::remainder(requested, earlier)
        {
            requested.clone_from(remainder);
            let text = Value::Object(request.clone()).to_string();
            let mut later = match self.send(&step.operation, text).await {
                Outcome::Answer(later) if later.is_ok() => later,
                other => return other,
            };
            if let Some(json) = &mut later.json {
                batch::join(json, earlier);
                // Keep the bytes in step with the JSON, because the comparison takes responses with equal bytes to be equal.
                later.raw.body = json.to_string().into_bytes();
            }
            answer = later;
        }
        Outcome::Answer(answer)
    }

    /// Polls until a table and its indexes are ACTIVE, or notes that the time has run out.
    async fn wait_until_active(&self, name: &str) {
        let request = json!({ "TableName": name }).to_string();
        let mut wait = Wait::new(self.wait_max);
        while self.timed_out().is_none() {
            let described = self
                .send(Operation::DescribeTable.name(), request.clone())
                .await;
            if !may_still_become_active(&described) {
                return;
            }
            if let Err(timed_out) = wait.pause(self.target.as_ref()).await {
                let _ = self
                    .timed_out
                    .set(format!("a table is not ACTIVE {timed_out}"));
                // A short wait is no reason to suspect that the table will never be ACTIVE.
                if timed_out.real >= unfinished::REAL_TIME_MIN {
                    self.examine_table(name).await;
                }
            }
        }
    }

    /// Finds out whether a table that is not ACTIVE in time is only slow. If it will never be ACTIVE, this sets `unfinished`.
    async fn examine_table(&self, name: &str) {
        let input = json!({ "TableName": self.named(name.to_owned()) });
        let poll = Request::of(Operation::DescribeTable.name(), &input);
        let examination = Box::pin(unfinished::examine(self.target.as_ref(), &poll));
        if let Examination::NeverEnds(incident) = examination.await {
            let _ = self.unfinished.set(incident);
        }
    }

    /// Polls until an accepted change of tags is listed. If it never is, the program's next ListTagsOfResource shows the difference.
    async fn wait_until_tags_show(&self, step: &ProgramStep) {
        let change: Value = serde_json::from_str(&step.text()).unwrap_or_default();
        let request = json!({ "ResourceArn": change.get("ResourceArn") }).to_string();
        let mut wait = Wait::new(self.wait_max).with_virtual_limit(TAG_VIRTUAL_WAIT);
        while let Outcome::Answer(answer) = self
            .send(Operation::ListTagsOfResource.name(), request.clone())
            .await
        {
            let is_shown = shows_change(answer.list("Tags"), &change);
            let is_pending = answer.is_throttle() || (answer.is_ok() && !is_shown);
            if !is_pending {
                return;
            }
            if let Err(timed_out) = wait.pause(self.target.as_ref()).await {
                // Only a wait that was too short keeps the program from being judged. After a longer one, the missing change is a defect of
                // the service, and the program goes on to show it.
                if wait.elapsed() < TAG_WAIT_MIN {
                    let _ = self
                        .timed_out
                        .set(format!("a change of tags is not listed {timed_out}"));
                }
                return;
            }
        }
    }

    /// Deletes every table that the program may have created. Errors are ignored here: `lookback explore` reports leftover tables
    /// when it ends.
    pub(crate) async fn tear_down(&self, _program: &Program) {
        let mut ledger = self.ledger().clone();
        // Do not wait if a table is known never to become ACTIVE. The clean-up would spend all of `wait_max` on it again.
        let mut wait = Wait::new(match self.unfinished() {
            Some(_) => Duration::ZERO,
            None => self.wait_max,
        });
        let backoff = Backoff::default();
        let cleanup = ledger.clean_up(self.target.as_ref(), &mut wait, &backoff, |_| {});
        drop(cleanup.await);
    }

    /// Sends one request, whose `text` has placeholders for table names. Notes in the ledger what it may have created.
    pub(super) async fn send(&self, operation: &str, text: String) -> Outcome {
        let request = Request {
            body: self.named(text).into_bytes(),
            operation: operation.to_owned(),
            target: Some(format!("DynamoDB_20120810.{operation}")),
            ..Request::default()
        };
        let send = || self.target.call(&request);
        let mut answer = send().await;
        // Only a read can safely be repeated if the connection is lost.
        if is_read(operation) {
            answer = after_lost_connection(answer, send).await;
        }
        let answer = answer.map(Answer::new);
        self.ledger().note(&request, answer.as_ref().ok());
        match answer {
            Ok(answer) => Outcome::Answer(Box::new(answer)),
            Err(why) => Outcome::Nothing(why),
        }
    }

    /// Replaces placeholders by table names and ARNs.
    pub fn named(&self, mut text: String) -> String {
        if !text.contains("${") {
            return text;
        }
        for slot in &TABLES {
            if let Some(arn) = self.arns.get(slot.placeholder) {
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
            // Replace the ARN first, because it contains the name. Skip an ARN that is not well-formed, which might match unrelated text.
            if let Some(arn) = self.arns.get(slot.placeholder)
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
fn may_still_become_active(described: &Outcome) -> bool {
    match described {
        Outcome::Answer(answer) if answer.is_ok() => !answer.at("/Table").is_some_and(is_active),
        Outcome::Answer(answer) => {
            // A new table may be invisible for a moment (clause TABLE-002).
            let is_not_visible_yet = answer.error() == Some("ResourceNotFoundException");
            is_not_visible_yet || answer.is_throttle() || answer.is_server_error()
        }
        // The service is down, which the program's next step will report.
        Outcome::Nothing(Unreachable::Refused(_)) => false,
        Outcome::Nothing(_) | Outcome::Pages(_) => true,
    }
}

/// Whether the `listed` tags reflect `change`, the body of a TagResource or an UntagResource.
fn shows_change(listed: &[Value], change: &Value) -> bool {
    let is_listed = |key: &Value| listed.iter().any(|tag| tag.get("Key") == Some(key));
    let has_added_tags = change.list("Tags").iter().all(|tag| listed.contains(tag));
    let has_removed_tags = !change.list("TagKeys").iter().any(is_listed);
    has_added_tags && has_removed_tags
}

/// The raw response, for a quick comparison of bytes.
pub fn raw(outcome: &Outcome) -> Option<&RawAnswer> {
    match outcome {
        Outcome::Answer(answer) => Some(&answer.raw),
        _ => None,
    }
}

/// The operation that a step calls; `None` if the API has none of that name.
pub(crate) fn operation_of(step: &ProgramStep) -> Option<Operation> {
    Operation::from_name(&step.operation)
}

/// The table that a step names. Falls back to the program's first table if the body is raw text, or has no `TableName`.
fn table_name(step: &ProgramStep) -> &str {
    match &step.body {
        Body::Json(body) => body.text("TableName").unwrap_or(FIRST_TABLE),
        Body::Raw(_) => FIRST_TABLE,
    }
}

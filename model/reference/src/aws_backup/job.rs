//! What backup, copy and restore jobs have in common.

use std::sync::Arc;

use lookback_protocol::time::DAY_US;
use serde_json::{Value, json};

use super::content::Content;
use super::error::Error;
use super::input::Input;
use super::{Handler, Holdings, RESOURCE_TYPE, Reply, event, time};
use crate::ids::uuid;
use crate::service::{Call, Service};

/// How far back the listings of backup and copy jobs reach (rules 16 and 64).
pub(super) const LISTED_US: i64 = 30 * DAY_US;

/// How a job ends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Ending {
    Completed,
    /// With its MessageCategory and its StatusMessage.
    Failed(&'static str, String),
    /// It could not start or end within its window (rules 11 and 12).
    Expired,
}

impl Ending {
    pub fn denied(message: impl Into<String>) -> Self {
        Self::Failed("AccessDenied", message.into())
    }

    pub fn invalid(message: impl Into<String>) -> Self {
        Self::Failed("INVALIDPARAMETERS", message.into())
    }

    fn state(&self) -> &'static str {
        match self {
            Self::Completed => "COMPLETED",
            Self::Failed(..) => "FAILED",
            Self::Expired => "EXPIRED",
        }
    }

    fn message(&self) -> Option<&str> {
        match self {
            Self::Completed => None,
            Self::Failed(_, message) => Some(message),
            Self::Expired => Some("The job did not start or complete within its window"),
        }
    }
}

/// The course of a job. Its events may bring its end forward, and change its ending.
#[derive(Debug)]
pub(super) struct Run {
    pub id: String,
    pub serial: u64,
    pub role: String,
    pub table_arn: String,
    pub created_us: i64,
    /// Later than the end, if the job never starts.
    pub start_us: i64,
    pub end_us: i64,
    pub ending: Ending,
    /// What it is going to store or restore, until it has.
    pub content: Option<Content>,
    pub size_bytes: Option<u64>,
    /// The plan and the rule, if one has started it.
    pub created_by: Option<Arc<Value>>,
}

impl Run {
    /// A job that is accepted now, and that starts and ends at these times. Under a fault, it fails as soon as it
    /// starts.
    pub fn new(
        service: &Service,
        call: &Call<'_>,
        serial: u64,
        (role, table_arn): (&str, &str),
        (start_us, end_us): (i64, i64),
    ) -> Self {
        let mut run = Self {
            id: uuid(service.choices.seed, "job", serial).to_uppercase(),
            serial,
            role: role.to_owned(),
            table_arn: table_arn.to_owned(),
            created_us: call.now_us,
            start_us,
            end_us,
            ending: Ending::Completed,
            content: None,
            size_bytes: None,
            created_by: None,
        };
        if service.answers_in_part {
            run.fail_by_fault();
        }
        run
    }

    pub fn fail_by_fault(&mut self) {
        let message = format!("The role {} is not authorized to perform this job", self.role);
        self.fail(self.start_us, Ending::denied(message));
    }

    /// Lets an automatic clock get to the job's start, and schedules a step of the job.
    pub fn schedule(&self, service: &mut Service, call: &Call<'_>, step: event::Step, due_us: i64) {
        event::announce_wait(service, call.now_us, self.start_us.min(self.end_us));
        event::schedule(service, call.caller, (self.serial, &self.id), step, due_us);
    }

    pub fn hold(&mut self, content: Content) {
        self.size_bytes = Some(content.size_bytes);
        self.content = Some(content);
    }

    pub fn fail(&mut self, at_us: i64, ending: Ending) {
        (self.end_us, self.ending) = (at_us, ending);
    }

    /// Releases what the job still holds, and remarks on a failure. `kind` is `backup`, `copy` or `restore`.
    pub fn finish(&mut self, service: &mut Service, kind: &str) {
        Content::release(self.content.take(), &mut service.storage);
        if let Some(message) = self.ending.message() {
            let state = self.ending.state();
            let remark = format!("a {kind} job ended {state}: {message}");
            service.aws_backup.remark(remark);
        }
    }

    pub fn has_ended(&self, now_us: i64) -> bool {
        now_us >= self.end_us
    }

    pub fn has_completed(&self, now_us: i64) -> bool {
        self.has_ended(now_us) && self.ending == Ending::Completed
    }

    /// `waiting` is the state before the start.
    pub fn state(&self, now_us: i64, waiting: &'static str) -> &'static str {
        match self.has_ended(now_us) {
            true => self.ending.state(),
            false if now_us < self.start_us => waiting,
            false => "RUNNING",
        }
    }

    pub fn percent_done(&self, now_us: i64) -> f64 {
        if self.has_completed(now_us) { 100.0 } else { 0.0 }
    }

    pub fn message_category(&self, now_us: i64) -> Option<&'static str> {
        match &self.ending {
            _ if !self.has_ended(now_us) => None,
            Ending::Completed => Some("SUCCESS"),
            Ending::Failed(category, _) => Some(category),
            Ending::Expired => None,
        }
    }

    pub fn table_name(&self) -> &str {
        self.table_arn.rsplit('/').next().unwrap_or_default()
    }

    /// The members that the descriptions of all jobs have. Those without a value are null (rule 2).
    pub fn members(&self, call: &Call<'_>) -> Value {
        let has_ended = self.has_ended(call.now_us);
        json!({
            "AccountId": call.caller.account,
            "IamRoleArn": self.role,
            "ResourceType": RESOURCE_TYPE,
            "CreationDate": time(self.created_us),
            "CompletionDate": has_ended.then(|| time(self.end_us)),
            "StatusMessage": self.ending.message().filter(|_| has_ended),
            "BackupSizeInBytes": self.size_bytes.filter(|_| self.has_completed(call.now_us)),
            "CreatedBy": self.created_by.as_deref(),
            "IsParent": false,
            "ParentJobId": null,
        })
    }
}

impl Holdings {
    /// Notes a job that a plan has started. Only a listing tells its id, so it is kept no longer than it is listed.
    pub(super) fn note_job(&mut self, run: &Run) {
        if run.created_by.is_some() {
            let forgotten_us = (run.created_us + LISTED_US).max(run.end_us);
            self.scheduled_jobs.insert((forgotten_us, run.serial), run.id.clone());
        }
    }

    pub(super) fn forget_scheduled_jobs(&mut self, now_us: i64) {
        while let Some(oldest) = self.scheduled_jobs.first_entry().filter(|it| it.key().0 < now_us) {
            let id = oldest.remove();
            self.backup_jobs.remove(&id);
            self.copy_jobs.remove(&id);
        }
    }
}

/// Starts a job, unless a request with the same IdempotencyToken has (rule 4).
pub(super) fn start_once(
    service: &mut Service,
    call: &Call<'_>,
    operation: &'static str,
    input: Input,
    start: Handler,
) -> Reply {
    let Some(token) = input.optional_text("IdempotencyToken")? else {
        return start(service, call, &input);
    };
    let key = (operation, token.to_owned());
    if let Some((first, output)) = service.aws_backup.of(call.caller).tokens.get(&key).cloned() {
        let serial = service.next_serial();
        return match first != input && service.choices.rejects_at_once(serial) {
            true => Err(Error::invalid_value("The IdempotencyToken was already used with other parameters")),
            false => Ok(output),
        };
    }
    let output = start(service, call, &input)?;
    let tokens = &mut service.aws_backup.of(call.caller).tokens;
    tokens.insert(key, (input, output.clone()));
    Ok(output)
}

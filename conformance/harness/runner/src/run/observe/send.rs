//! Sends one request, retries transient errors, and tracks the resources that it creates.

use std::sync::Arc;

use lookback_account::shared_bucket::needs_own_bucket;
use lookback_client::Operation::{self, CreateBackup, CreateTable, Query, Scan};
use lookback_client::ledger::Resource;
use lookback_client::retry::{after_lost_connection, is_limited_per_minute};
use lookback_client::{RawAnswer, Request, Unreachable};
use lookback_findings::finding::{Finding, Findings, Got, Place, StepId, Wanted, reads_items};
use lookback_findings::verdict::reason::{Prerequisite, ReasonKind};
use lookback_judge::journal::wire::{Received, RecordedRequest};
use lookback_judge::journal::{Fact, FindingRole, Sender, SentCall, Stop};
use serde_json::Value;

use super::detour::waits_for_busy_table;
use super::faults::job_arn;
use super::propagation;
use super::session::Session;
use super::source_scan::before_request;
use crate::run::Answer;
use crate::run::observe::cursor::Cursor;
use crate::run::schedule::attempt::AmbiguousWrite;
use crate::run::steps::suspend::save_before_sending;

/// The pause between two tries of a request that exceeds a concurrency quota, in seconds.
const QUOTA_PAUSE_S: f64 = 10.0;
/// A body with HTTP 200 that is longer than this cannot be an error message, so it need not be parsed to find out.
const ERROR_BYTES_MAX: usize = 1024;

/// The advice for a request that the client's guard has blocked, because it would change a resource of someone else.
const OWN_RESOURCES_ONLY: &str =
    "A case may change only what it creates: use a table of `tables`, or a name that starts with the variable `case`";

/// Says whether a step expects a response.
type Expects<'a> = &'a (dyn Fn(&Answer) -> bool + Sync);

/// The responses with HTTP 5xx after which one request was sent again.
#[derive(Default)]
struct ServerErrors {
    /// The last one with HTTP 500.
    retried: Option<Findings>,
    /// The last one, if the request is a write that is not idempotent: it may have taken effect.
    ambiguous_write: Option<AmbiguousWrite>,
}

/// Whether too many restores, exports, imports or table operations are running in the account.
fn is_concurrency_quota_error(answer: &Answer) -> bool {
    let message = answer.message().unwrap_or_default().to_ascii_lowercase();
    answer.error() == Some("LimitExceededException")
        && (message.contains("simultaneous") || message.contains("concurrent"))
        && !message.contains("per table")
}

/// The runner's own writes of items are idempotent. Those that a case has written need not be.
fn is_repeatable(request: &Request, is_own: bool) -> bool {
    request.operation.is_read() || (is_own && request.operation.is_about_items())
}

fn stop_at(at: &Cursor, error: &Unreachable) -> Stop {
    Stop::Indeterminate(match (error, error.as_refusal()) {
        (Unreachable::Refused(why), _) => {
            return Stop::TargetLost(format!("{at}: cannot connect ({why})"));
        }
        (_, Some(why)) => ReasonKind::FaultyCase.because(format!("{at}: {why}. {OWN_RESOURCES_ONLY}")),
        (_, None) => ReasonKind::of_unreachable(error).because(format!("{at}: {error}")),
    })
}

impl Session<'_> {
    /// Sends a request, retrying throttles and server errors. If it writes items, it has to be idempotent.
    ///
    /// A long page of a Scan or a Query is left for its reader to parse.
    pub async fn send(&mut self, mut request: Request) -> Result<Answer, Stop> {
        request.caller = self.observers.source_scans.aside.unwrap_or(request.caller);
        self.exchange(&request, None).await
    }

    /// [`Self::send`] for a well-formed request.
    pub async fn call(&mut self, operation: Operation, input: &Value) -> Result<Answer, Stop> {
        self.send(Request::of(operation, input)).await
    }

    /// Like [`Self::send`]. `written` is set for a request that is spelled out in the case. Such a request need not be
    /// idempotent, and `written` says which responses the step expects, so that those are not retried.
    pub async fn exchange(&mut self, request: &Request, written: Option<Expects<'_>>) -> Result<Answer, Stop> {
        self.env.check_interrupted()?;
        self.env.check_offered(request)?;
        if self.env.buckets().is_ok_and(|it| it.are_prefixes()) && needs_own_bucket(request) {
            return Err(Stop::Unsupported(Prerequisite::DedicatedBucket.reason()));
        }
        let is_interrupted = written.is_some() && self.calls.fault.is_some_and(|it| it.shutdown().is_some());
        let before = before_request(self, request).await?;
        save_before_sending(self.env, &self.resources.prefix, request)?;
        let is_of_step = self.observers.source_scans.aside.is_none();
        let shared = Arc::new(request.clone());
        if is_of_step {
            self.note(Fact::Requested(shared.clone()));
        }
        let step = self.at.index().filter(|_| is_of_step);
        match (&mut self.observers.shadow, step) {
            (Some(shadow), Some(_)) => Box::pin(shadow.note_request(&self.env, request)).await,
            (Some(shadow), None) => shadow.is_disturbed = true,
            (None, _) => {}
        }

        let mut errors = ServerErrors::default();
        let answer = self.send_with_retries(request, written, &mut errors).await?;
        if let (Some(shadow), Some(step)) = (&mut self.observers.shadow, step) {
            let found = Box::pin(shadow.compare(&self.env, step, request, &answer)).await;
            self.note_fields(request.operation, found);
        }
        self.resources.jobs.note(self.env, request, &answer);
        if is_of_step {
            self.note_response(request, &answer);
        }
        if let Some(before) = before {
            before.note(self, shared, &answer);
        }
        if is_interrupted {
            Box::pin(super::faults::end_states_at_restart(self)).await?;
        }
        // An HTTP 500 that goes away on a retry fails no case. It is still noted, because it is a regression if the
        // baseline build never returns it.
        if let Some(error) = errors.retried.filter(|_| answer.raw.status < 500) {
            self.note(Fact::Wrong(FindingRole::BesideBaseline, error));
        }
        if let Some(write) = errors.ambiguous_write {
            self.delete_duplicate_backups(request, &answer).await;
            if answer.raw.status < 500 {
                self.attempt.ambiguous_write.get_or_insert(write);
            }
        }
        if answer.is_throttle() && !written.is_some_and(|expects| expects(&answer)) {
            return Err(self.give_up(answer.outline()));
        }
        Ok(answer)
    }

    /// Repeats a request while its response is a transient error that the case does not expect. Returns the last
    /// response.
    async fn send_with_retries(
        &mut self,
        request: &Request,
        written: Option<Expects<'_>>,
        errors: &mut ServerErrors,
    ) -> Result<Answer, Stop> {
        let expected = |answer: &Answer| written.is_some_and(|expects| expects(answer));
        let is_own = written.is_none();
        let mut quota_waited_s = 0.0;
        let mut busy_poll = None;
        let mut backoff = self.env.options.backoff();
        let mut may_wait_a_minute = is_limited_per_minute(request.operation);
        loop {
            let further_count = self.calls.meanwhile.planned_count();
            let pacer = &mut self.calls.pacer;
            pacer.pace(self.env, request, further_count).await?;
            let answer = match self.calls.fault.take_if(|_| !is_own) {
                Some(fault) => super::faults::deliver(self, fault, request).await?,
                None => self.send_once(request, is_own).await?,
            };
            if !(answer.is_throttle() && expected(&answer))
                && let Some(throttle) = self.calls.pacer.note(self.env, request, &answer)
            {
                // Which call is throttled depends on timing, and known failures must be the same in every run.
                let step = StepId::of_any_call(StepId::AT_ANY_STEP, request.operation);
                self.record_mismatch(self.findings(vec![throttle]).in_step(&step));
            }
            if answer.is_ok() || expected(&answer) {
                return Ok(answer);
            }
            if waits_for_busy_table(self, request, &answer, &mut busy_poll).await? {
                continue;
            }
            if answer.is_expired_token() && request.headers.is_empty() {
                return Err(Stop::TargetLost(format!("{}: the credentials have expired; renew them", self.at)));
            }
            // A real account shares these quotas between all cases and its other users.
            if self.env.target.describe().name == "aws" && is_concurrency_quota_error(&answer) {
                if quota_waited_s >= self.env.options.poll_s_max() {
                    return Err(self.give_up(answer.outline()));
                }
                self.env.slot.lend();
                self.env.wait_interruptibly(QUOTA_PAUSE_S).await?;
                quota_waited_s += QUOTA_PAUSE_S;
                continue;
            }
            if answer.is_throttle() && std::mem::take(&mut may_wait_a_minute) {
                self.env.wait_interruptibly(60.0).await?;
            }
            if !backoff.retries(self.env.target, &answer).await? {
                return Ok(answer);
            }
            self.note_server_error(request, is_own, &answer, errors);
        }
    }

    /// Adds a response that is about to be retried to `errors`, if it has HTTP 5xx.
    fn note_server_error(&mut self, request: &Request, is_own: bool, answer: &Answer, errors: &mut ServerErrors) {
        let error = |wanted| Finding::new(Place::Status, Wanted::words(wanted), answer.into());
        if answer.raw.status == 500 && self.observers.source_scans.aside.is_none() {
            let error = error("its regular response");
            errors.retried = Some(self.of_any_step(request.operation, error));
        }
        if answer.raw.status >= 500 && !is_repeatable(request, is_own) {
            let mut failure = self.findings(vec![error("no server error")]);
            self.observers.output.show(self.env, &self.at, &mut failure);
            errors.ambiguous_write =
                Some(AmbiguousWrite { path: self.at.path.clone(), failure, status: answer.raw.status });
        }
    }

    fn note_response(&mut self, request: &Request, answer: &Answer) {
        self.calls.passed_over.note(request, answer);
        let job = job_arn(answer).and_then(Value::as_str).map(str::to_owned);
        let error = match answer.error() {
            None if !answer.is_ok() => Some(format!("HTTP {}", answer.raw.status)),
            error => error.map(str::to_owned),
        };
        let message = error.as_ref().and(answer.message()).map(str::to_owned);
        let created_s = answer.at("/TableDescription/CreationDateTime");
        if let (CreateTable, Some(created_s)) = (request.operation, created_s.and_then(Value::as_f64)) {
            self.note(Fact::TableCreatedAt(created_s));
        }
        self.note(Fact::Responded { error, message, job });
    }

    async fn send_once(&mut self, request: &Request, is_own: bool) -> Result<Answer, Stop> {
        self.calls.last_exchange = Some((request.clone(), None));
        let raw = match self.observers.source_scans.aside {
            Some(_) => self.env.call(request).await,
            None => self.calls.meanwhile.call(self.env, request).await,
        };
        let raw = self.resend_if_lost(request, is_own, raw).await;
        let wire = || {
            let answer = raw.clone().map(Received::of).map_err(Into::into);
            Box::new((RecordedRequest::of(request), answer))
        };
        let is_of_step = self.observers.source_scans.aside.is_none();
        self.note(Fact::Call(SentCall {
            sender: if is_of_step { Sender::Step } else { Sender::SourceScan },
            operation: request.operation,
            is_ok: raw.as_ref().is_ok_and(|it| it.status == 200),
            wire: self.env.journal.is_recorded().then(wire),
        }));
        let is_page =
            is_own && matches!(request.operation, Scan | Query) && !self.observers.relations.concern(request.operation);
        let answer = match raw {
            Ok(raw) if is_page && raw.status == 200 && raw.body.len() > ERROR_BYTES_MAX => Answer { raw, json: None },
            Ok(raw) => Answer::new(raw),
            Err(error) => {
                // The request may have taken effect anyway.
                self.resources.created.note(request, None);
                return Err(stop_at(&self.at, &error));
            }
        };
        self.resources.created.note(request, Some(&answer));
        // No step looks at these items again, and cloning them is slow.
        let is_read = is_own && answer.is_ok() && reads_items(request.operation);
        let last_answer = Answer { raw: answer.raw.clone(), json: answer.json.as_ref().filter(|_| !is_read).cloned() };
        self.calls.last_exchange = Some((request.clone(), Some(last_answer)));
        if is_of_step {
            for breach in self.observers.relations.judge(request, &answer) {
                let findings = self.of_any_step(request.operation, breach);
                self.note(Fact::Wrong(FindingRole::Relation, findings));
            }
        }
        if answer.is_ok() {
            self.env.lacks().note_accepted(self.env.program, request);

            if propagation::starts_delay(request.operation) {
                let now_s = self.env.clock_s().await?;
                let last_success_s = &mut self.resources.timed.last_success_s;
                last_success_s.insert(request.operation, now_s);
            }
        }
        Ok(answer)
    }

    /// Sends a request again whose connection broke. A write may then have been applied twice, as after HTTP 500. If
    /// that makes the case fail, and the same step loses its connection in the next attempt too, it is left unanswered.
    async fn resend_if_lost(
        &mut self,
        request: &Request,
        is_own: bool,
        first: Result<RawAnswer, Unreachable>,
    ) -> Result<RawAnswer, Unreachable> {
        let is_repeatable = is_repeatable(request, is_own);
        if !first.as_ref().is_err_and(Unreachable::is_lost_connection)
            || self.env.journal.is_replay()
            || (!is_repeatable && self.attempt.follows_one_spoilt_by(&self.at.path))
        {
            return first;
        }
        self.resources.created.note(request, None);
        let second = after_lost_connection(first, || self.env.service.call(request)).await;
        if second.is_ok() && !is_repeatable {
            let got = Got::NoResponse { has_crashed: false };
            let lost = Finding::new(Place::Status, Wanted::words("a response"), got);
            let write = AmbiguousWrite { path: self.at.path.clone(), failure: self.findings(vec![lost]), status: 0 };
            self.attempt.ambiguous_write.get_or_insert(write);
        }
        second
    }

    /// Deletes the backups that CreateBackup made in attempts that got HTTP 5xx: a case that counts a hundred backups
    /// would otherwise rarely pass. `answer` is that of the last attempt.
    async fn delete_duplicate_backups(&mut self, request: &Request, answer: &Answer) {
        if request.operation != CreateBackup || !answer.is_ok() {
            return;
        }
        // The table may be given by its ARN.
        let table = request.input().table_name.as_ref().and_then(|it| it.rsplit('/').next());
        let unknown = Resource::BackupsOf(request.caller, table.unwrap_or_default().to_owned());
        let backoff = self.env.options.backoff();
        self.resources.created.remove(self.env.target, &unknown, &backoff).await;
        // A listing may be stale, so the clean-up looks again, and reports what is left.
        self.resources.created.note_possible(unknown);
    }

    /// Ends the case as unsupported if the target does not implement the operation.
    pub fn check_supported(&self, request: &Request, answer: &Answer) -> Result<(), Stop> {
        let standard_target = format!("DynamoDB_20120810.{}", request.operation);
        // A request that was made unrecognisable on purpose must not count as a missing feature.
        let is_well_formed =
            request.target.as_ref() == Some(&standard_target) && request.method.is_none() && request.path.is_none();
        match answer.not_implemented().filter(|_| is_well_formed) {
            Some(why) => {
                self.env.lacks().note_unimplemented(request, answer);
                let reason = ReasonKind::of_refused(request.operation).because(format!(": {why}"));
                Err(Stop::Unsupported(reason))
            }
            None => Ok(()),
        }
    }
}

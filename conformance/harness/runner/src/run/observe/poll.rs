//! Paces a step that repeats a request until the response is right, and says what it means if that never happens.
//!
//! Two time limits apply. When the case's own limit (`within_s`) expires, the case fails. The run's limit
//! (`poll_s_max`) may end the poll sooner, without a verdict. `poll_s_max` defaults to `wait_s_max` (`--max-wait`). If
//! `poll_s_max` is the shorter of those two, a poll that can still reach a verdict is extended up to `wait_s_max`.
//!
//! On a movable clock the case's limit is virtual time, after which the poll continues in [real
//! time](super::real_time). On either clock, a service that still reports work in progress then gets extra time
//! ([overtime](super::overtime)), and is finally examined for a [job that never ends](super::stuck). Time spent waiting
//! for the [backfill of an index](super::filling) counts against no limit of the poll.

use std::sync::atomic::Ordering;
use std::time::Duration;

use lookback_case_format::case::generated;
use lookback_case_format::program::{Action, Program, flattened};
use lookback_client::Operation::{
    self, DescribeBackup, DescribeExport, DescribeImport, DescribeTable, ListBackups, ListTagsOfResource,
};
use lookback_client::wait::Wait;
use lookback_findings::finding::Finding;
use lookback_findings::margins::{DESCRIPTION_STALE_S, INDEX_WITHIN_S};
use lookback_findings::verdict::reason::{Reason, ReasonKind};
use lookback_judge::journal::{Stop, Suspension};
use lookback_launch::unfinished::Examination;
use tokio::time::Instant;

use super::filling::{Filling, Progress};
use super::overtime::{ALLOWANCE_S_MIN, work_in_progress};
use super::real_time::RealTime;
use super::session::Session;
use crate::run::Answer;
use crate::run::schedule::slots::LEND_SLOT_AFTER;

/// The default first pause, in seconds.
const FIRST_PAUSE_S: f64 = 0.25;
/// Each pause is this many times as long as the one before.
const PAUSE_GROWTH: f64 = 1.5;
/// The longest pause on a real clock, in seconds.
const PAUSE_S_MAX: f64 = 5.0;
/// The longest pause on a simulated clock, in seconds, until [`MOVABLE_CLOCK_PAUSE_SHARE`] gives more.
const MOVABLE_CLOCK_PAUSE_S_MAX: f64 = 20.0;
/// A pause on a simulated clock may be this share of the time polled so far: such pauses are free, but each request is
/// not.
const MOVABLE_CLOCK_PAUSE_SHARE: f64 = 0.25;

/// With `--resume`, polls with at least this time limit are continued by a later invocation, in seconds.
const SUSPENDABLE_S_MIN: f64 = 3600.0;

/// How long a response may stay the same before a poll that cannot end with a verdict is given up, in seconds.
const GIVE_UP_UNCHANGED_S: f64 = 20.0;

/// How long a response may stay the same before its case releases its concurrency slot to another case, in seconds.
const RELEASE_SLOT_UNCHANGED_S: f64 = 3.0;

/// How long a listing of tags or backups may be stale, in seconds. The cases that test this delay use the same limit.
const LISTING_STALE_S: f64 = 60.0;
/// After this many extended polls have timed out on a pending status, no further poll is extended.
pub const STUCK_POLLS_MAX: usize = 8;

/// Whether a response says that the service is still working on something.
pub fn is_pending(operation: Operation, answer: &Answer) -> bool {
    // An item may have any value.
    if operation.is_about_items() && answer.is_ok() {
        return false;
    }
    let text = String::from_utf8_lossy(&answer.raw.body);
    // `ING"` matches the end of a status such as CREATING or DELETING.
    ["ING\"", "IN_PROGRESS", "backfilling"].iter().any(|marker| text.contains(marker))
}

/// The seconds after which an unchanged response without a pending status counts as final; `None` if that is unknown.
fn final_after_s(operation: Operation, answer: &Answer) -> Option<f64> {
    match operation {
        DescribeTable | DescribeBackup | DescribeExport | DescribeImport if answer.is_ok() => Some(DESCRIPTION_STALE_S),
        ListTagsOfResource | ListBackups => Some(LISTING_STALE_S),
        _ if operation.is_about_items() && answer.error() == Some("ValidationException") => Some(DESCRIPTION_STALE_S),
        _ => None,
    }
}

/// Estimates the seconds that a case is idle on a real clock: its waits, and its longest poll assuming that it never
/// succeeds. The estimate only decides the order in which cases start.
pub fn estimated_idle_s(program: &Program) -> f64 {
    let polls = flattened(&program.steps).into_iter().map(|step| match step {
        Action::Call(call) if call.until.is_some() => {
            let limit_s = if call.call.is_describe() {
                DESCRIPTION_STALE_S
            } else if call.else_unspecified.is_some() || call.not_promised.is_some() {
                GIVE_UP_UNCHANGED_S
            } else {
                LISTING_STALE_S
            };
            let within_s = call.within_s.as_ref().and_then(|it| it.number());
            within_s.unwrap_or(limit_s).min(limit_s)
        }
        Action::Items(items) if items.index.is_some() || generated::data_reference(items.are.as_ref()).is_some() => {
            INDEX_WITHIN_S
        }
        _ => 0.0,
    });
    program.waits_s() + polls.fold(0.0, f64::max)
}

/// A bounded series of pauses.
pub struct Poll {
    /// The case's time limit.
    within_s: f64,
    /// How long the poll may last in this invocation of the program: the rest of `within_s`, or less under the run's
    /// limit.
    allowed_s: f64,
    /// A fixed pause, if the case sets one. Otherwise pauses grow.
    every_s: Option<f64>,
    next_pause_s: f64,
    /// The elapsed time when the last request was sent. The limit is compared with this, so that a slow response cannot
    /// end the poll early.
    elapsed_at_request_s: f64,
    /// The time that this poll has already taken in earlier invocations of the program (`--resume`).
    earlier_invocations_s: f64,
    /// Whether a later invocation can resume the poll.
    can_suspend: bool,
    started: Instant,
    /// Whether pauses advance the target's clock instead of taking real time.
    has_movable_clock: bool,
    /// The last response, and how long the poll had lasted when it first came.
    last_answer: Option<(Vec<u8>, f64)>,
    /// Whether a time-out fails the case. Only such a poll is extended beyond the run's `poll_s_max`.
    can_fail: bool,
    /// Whether more time would not change the response.
    is_answer_final: bool,
    /// Set while the poll may be reading an index that is not filled yet.
    filling: Option<Filling>,
    real_time: Option<RealTime>,
    /// Whether the limit holds even for a service that is at work.
    is_strict: bool,
    overtime: Option<Wait>,
    /// The reason of the case's verdict, if the overtime has run out and that proves nothing.
    unjudged: Option<Reason>,
}

impl Poll {
    /// A poll of at most `within_s`. On a real clock the run's limit also applies.
    pub fn new(session: &mut Session<'_>, within_s: f64, every_s: Option<f64>) -> Self {
        let has_movable_clock = session.env.has_movable_clock();
        session.attempt.transient_status = None;
        let resume_point = session.at.resume_point.take();
        let earlier_invocations_s = resume_point.map_or(0.0, |resume_point| resume_point.polled_s);
        let left_s = (within_s - earlier_invocations_s).max(0.0);
        let allowed_s = if has_movable_clock { left_s } else { left_s.min(session.env.options.poll_s_max()) };
        // Suspending needs the state file of `--resume` (`keeper`), and is impossible while the case's tables are being
        // prepared (the path of the cursor is still empty).
        let can_suspend =
            session.env.options.keeper.is_some() && !session.at.path.is_empty() && within_s >= SUSPENDABLE_S_MIN;
        Self {
            within_s,
            allowed_s,
            every_s,
            next_pause_s: every_s.unwrap_or(FIRST_PAUSE_S),
            elapsed_at_request_s: 0.0,
            earlier_invocations_s,
            can_suspend,
            started: Instant::now(),
            has_movable_clock,
            last_answer: None,
            can_fail: true,
            is_answer_final: false,
            filling: (within_s > 0.0 && !can_suspend).then(|| Filling::new(session)),
            real_time: None,
            is_strict: within_s < ALLOWANCE_S_MIN,
            overtime: None,
            unjudged: None,
        }
    }

    /// Marks the poll so that it has no overtime, because the delay that it waits for has a known bound.
    pub fn without_overtime(self) -> Self {
        Self { is_strict: true, ..self }
    }

    /// Marks the poll so that its time-out is not a failure.
    pub fn without_failure_on_timeout(self) -> Self {
        Self { can_fail: false, filling: None, ..self }
    }

    fn elapsed_s(&self) -> f64 {
        match self.has_movable_clock {
            true => self.elapsed_at_request_s,
            false => self.elapsed_at_request_s.max(self.started.elapsed().as_secs_f64()),
        }
    }

    /// Applies when the run's time limit is shorter than the case's. Returns whether to stop now, because the response
    /// is final or no verdict is possible. Extends the poll up to `wait_s_max` if that can produce a verdict.
    fn should_stop_else_extend(&mut self, session: &Session<'_>) -> bool {
        let Some((request, answer)) = session.calls.last_answered() else {
            return false;
        };
        let wait_s_max = session.env.options.wait_s_max;
        let case_remaining_s = self.within_s - self.earlier_invocations_s;
        let extended_s = case_remaining_s.min(wait_s_max).max(self.allowed_s);
        let operation = request.operation;
        if is_pending(operation, answer) || work_in_progress(operation, answer).is_some() {
            self.last_answer = None;
            let stuck_polls = &session.env.shared().stuck_polls;
            if self.elapsed_at_request_s >= extended_s {
                stuck_polls.fetch_add(1, Ordering::Relaxed);
            } else if self.can_fail {
                let stuck_count = stuck_polls.load(Ordering::Relaxed);
                if session.env.journal.input("stuck_polls", stuck_count) < STUCK_POLLS_MAX {
                    self.allowed_s = extended_s;
                }
            }
            return false;
        }
        let since_s = match &self.last_answer {
            Some((body, since_s)) if *body == answer.raw.body => *since_s,
            _ => self.elapsed_at_request_s,
        };
        self.last_answer = Some((answer.raw.body.clone(), since_s));
        let unchanged_s = self.elapsed_at_request_s - since_s;
        // A poll with a limit of an hour or more waits for a change that no status announces, so its response is never
        // final.
        let final_s = final_after_s(request.operation, answer)
            .filter(|final_s| *final_s <= wait_s_max && self.within_s < SUSPENDABLE_S_MIN);
        if !self.can_fail || (final_s.is_none() && case_remaining_s > wait_s_max) {
            return unchanged_s > GIVE_UP_UNCHANGED_S;
        }
        self.allowed_s = extended_s;
        self.is_answer_final = final_s.is_some_and(|final_s| unchanged_s >= final_s);
        self.is_answer_final
    }

    /// Whether the run's time limit is shorter than the case's.
    fn is_limited_by_run(&self) -> bool {
        self.allowed_s < self.within_s - self.earlier_invocations_s
    }

    /// Pauses before the next request. Returns `false` instead if no time is left, or if more polling cannot change the
    /// result.
    pub async fn pause(&mut self, session: &Session<'_>) -> Result<bool, Stop> {
        session.env.check_interrupted()?;
        if let Some(filling) = &mut self.filling {
            match Box::pin(filling.pause(session)).await {
                Progress::Filling => {
                    self.started = Instant::now();
                    return Ok(true);
                }
                Progress::Filled => self.filling = None,
                Progress::NeverFilled => {
                    self.is_answer_final = true;
                    return Ok(false);
                }
                Progress::TooSlow => {
                    let why = "the service is still filling an index; raise --max-wait";
                    self.unjudged = Some(ReasonKind::RunTimeLimit.because(format!(": {}: {why}", session.at)));
                    return Ok(false);
                }
            }
        }
        if self.overtime.is_none() && self.pause_within_limit(session).await? {
            return Ok(true);
        }
        Ok(self.pause_in_overtime(session).await)
    }

    /// Like [`Self::pause`], but returns `false` only if the time-out proves that `findings` are a failure. Any other
    /// time-out suspends the case or ends it without a verdict.
    pub async fn retries(
        &mut self,
        session: &Session<'_>,
        findings: impl FnOnce() -> Vec<Finding>,
    ) -> Result<bool, Stop> {
        if self.pause(session).await? {
            return Ok(true);
        }
        match self.timed_out(session.fail(findings())) {
            Stop::Fail(_) => Ok(false),
            stop => Err(stop),
        }
    }

    async fn pause_in_overtime(&mut self, session: &Session<'_>) -> bool {
        let journal = session.env.journal;
        let last = session.calls.last_answered();
        let work = last.and_then(|(request, answer)| work_in_progress(request.operation, answer));
        // On a real clock, the run's own limit may have ended the poll.
        let has_time = self.has_movable_clock || !self.is_limited_by_run();
        let gets_overtime = work.is_some() && self.can_fail && !self.is_strict && has_time;
        if !journal.flag("has_overtime", gets_overtime) {
            return false;
        }
        let real_s = match &self.real_time {
            Some(real_time) => real_time.elapsed_s(),
            None if self.has_movable_clock => 0.0,
            None => self.elapsed_s(),
        };
        // On a movable clock, if polling in real time stopped before the case's limit, more real time would not help.
        let is_exhausted = self.has_movable_clock && real_s < self.within_s;
        // Nor would it help if earlier polls show that this service never finishes its work.
        let stuck_count = session.env.shared().stuck_polls.load(Ordering::Relaxed);
        let left_s =
            if is_exhausted || stuck_count >= STUCK_POLLS_MAX { 0.0 } else { session.env.options.wait_s_max - real_s };
        let overtime = self.overtime.get_or_insert_with(|| Wait::of_seconds(left_s));
        let paused = match journal.is_replay() {
            true => Ok(()),
            false => overtime.pause(session.env.target).await,
        };
        let Some(timed_out) = journal.input("timed_out", paused.err().map(|it| it.to_string())) else {
            return true;
        };
        let overtime_real = paused.err().map_or(Duration::ZERO, |it| it.real);
        let waited = Duration::from_secs_f64(real_s) + overtime_real;
        let examination = match journal.is_replay() {
            true => Examination::Unknown,
            false => Box::pin(session.examine_work(waited, self.is_answer_final)).await,
        };
        let never_ends = matches!(examination, Examination::NeverEnds(_));
        if journal.flag("never_ends", never_ends) {
            self.is_answer_final = true;
            return false;
        }
        let is_slow = journal.flag("is_slow", examination == Examination::Slow);
        // The time-out is a failure only on a movable clock, where hours have passed, and only in a step, which demands
        // that the work ends. The preparation of a case makes no such demand.
        let is_unjudged = is_slow || !self.has_movable_clock || session.at.path.is_empty();
        self.unjudged = is_unjudged.then(|| {
            let why = format!(
                ": {}: the service still reports {} {timed_out} beyond the case's {} s; raise --max-wait",
                session.at,
                work.unwrap_or_default(),
                self.within_s
            );
            ReasonKind::RunTimeLimit.because(why)
        });
        false
    }

    /// Pauses in real time, once the case's limit has passed on a movable clock. Returns whether to poll again.
    async fn pause_in_real_time(&mut self, session: &Session<'_>) -> bool {
        let journal = session.env.journal;
        let mut goes_on = false;
        let mut is_cut_short = false;
        if session.env.may_need_real_time() && !journal.is_replay() {
            let start = || RealTime::new(session, self.within_s, self.can_fail);
            let real_time = self.real_time.get_or_insert_with(start);
            goes_on = real_time.pause(session).await;
            let waited = real_time.elapsed();
            is_cut_short = !goes_on && real_time.is_cut_short(session) && !Box::pin(session.is_stuck(waited)).await;
        }
        self.is_answer_final = !journal.flag("is_cut_short", is_cut_short);
        journal.flag("polls_in_real_time", goes_on)
    }

    async fn pause_within_limit(&mut self, session: &Session<'_>) -> Result<bool, Stop> {
        if self.has_movable_clock && self.elapsed_at_request_s >= self.allowed_s {
            return Ok(self.pause_in_real_time(session).await);
        }
        let is_bounded_by_the_run =
            !self.has_movable_clock && self.within_s - self.earlier_invocations_s > session.env.options.poll_s_max();
        if (is_bounded_by_the_run && self.should_stop_else_extend(session))
            || self.elapsed_at_request_s >= self.allowed_s
        {
            return Ok(false);
        }
        // While the response stays the same, release the concurrency slot so that other cases can run. This case then
        // finishes without a slot, because queueing again would distort its timing.
        if self
            .last_answer
            .as_ref()
            .is_some_and(|(_, since_s)| self.elapsed_at_request_s - since_s > RELEASE_SLOT_UNCHANGED_S)
        {
            session.env.slot.release();
        }
        let pause_s = self.next_pause_s.min(self.allowed_s - self.elapsed_s()).max(0.001);
        session.env.sleep(pause_s).await?;
        self.elapsed_at_request_s += pause_s;
        self.elapsed_at_request_s = session.env.journal.input_seconds("polled_s", self.elapsed_s());
        if self.elapsed_at_request_s > LEND_SLOT_AFTER.as_secs_f64() {
            session.env.slot.lend();
        }
        if self.every_s.is_none() {
            let pause_s_max = match self.has_movable_clock {
                true => MOVABLE_CLOCK_PAUSE_S_MAX.max(self.elapsed_s() * MOVABLE_CLOCK_PAUSE_SHARE),
                false => PAUSE_S_MAX,
            };
            self.next_pause_s = (self.next_pause_s * PAUSE_GROWTH).min(pause_s_max);
        }
        Ok(true)
    }

    /// The result of a time-out: `fail` if the case's own limit was reached or the response is final. Otherwise the
    /// case is suspended or indeterminate.
    pub fn timed_out(&self, fail: Stop) -> Stop {
        if let Some(why) = &self.unjudged {
            return Stop::Indeterminate(why.clone());
        }
        if self.is_limited_by_run() && self.can_suspend {
            return Stop::Suspend(Suspension::Poll {
                polled_s: self.earlier_invocations_s + self.started.elapsed().as_secs_f64(),
                within_s: self.within_s,
            });
        }
        if (self.is_limited_by_run() || self.has_movable_clock) && !self.is_answer_final {
            let real_s = self.real_time.as_ref().map(RealTime::elapsed_s);
            let last = match &fail {
                Stop::Fail(failure) => lookback_findings::words::summary(failure),
                _ => String::new(),
            };
            return Stop::Indeterminate(ReasonKind::RunTimeLimit.because(format!(
                ", the case allows {} s and the run {} s (see --max-wait): {last}",
                self.within_s,
                real_s.unwrap_or(self.allowed_s)
            )));
        }
        fail
    }
}

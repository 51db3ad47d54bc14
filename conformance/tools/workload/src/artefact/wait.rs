//! Polls the target until a table or backup reaches a state.
//!
//! On a *movable* clock, which the run can advance, a wait passes in virtual time first. It may then continue in real
//! time, because advancing the clock does not speed up the target's threads.

use std::sync::atomic::Ordering;
use std::time::Duration;

use lookback_client::wait::{Wait, is_active};
use serde_json::{Value, json};

use super::{AdminError, Driver};
use crate::tasks::lock;
use lookback_client::Answer;

const FIRST_PAUSE: Duration = Duration::from_millis(250);
/// The longest pause of a poll on a real clock, and on a movable one.
const PAUSES_MAX: (Duration, Duration) = (Duration::from_secs(5), Duration::from_secs(120));
/// How long a new backup may be missing from responses on a real clock. DynamoDB takes up to 10 s (SYSTEM-BACKUP-001).
const VISIBILITY_REAL: Duration = Duration::from_secs(60);
/// Like [`VISIBILITY_REAL`] on a movable clock: in virtual time, and then in real time.
const VISIBILITY_MOVABLE: (Duration, Duration) = (Duration::from_secs(600), Duration::from_secs(10));
/// How far the clock jumps while a job may not have read its items yet, and how much real time the job then has.
/// Together they stay within the minute that CONSISTENCY-001 allows.
const READ_TIME: (Duration, Duration) = (Duration::from_secs(40), Duration::from_secs(12));

impl Driver {
    /// Lets time pass on the target's clock, and also in real time if the target may need that.
    pub(super) async fn pause(&self, time: Duration) {
        let real = async {
            if self.options.needs_real_time {
                tokio::time::sleep(time).await;
            }
        };
        tokio::join!(self.caller.time.sleep(time), real);
    }

    /// Keeps the clock from jumping past the minute in which a new backup or export has to read its items, until
    /// `has_ended`. A thread of the target may read the items some real seconds after the request. Without this limit,
    /// the clock and the writes would be minutes ahead by then.
    ///
    /// If most jobs do not end within this real time, their status depends on the clock, and later jobs get no such
    /// wait.
    pub(super) async fn give_time_to_read(
        &self,
        operation: &str,
        body: &Value,
        has_ended: impl Fn(Result<&Answer, &AdminError>) -> bool,
    ) {
        let time = &self.caller.time;
        let add_gain = |gain: i32| {
            let mut gains = lock(&self.real_time_gains);
            let sum = gains.entry(operation.to_owned()).or_default();
            *sum += gain;
            *sum
        };
        if !self.options.needs_real_time || !time.is_movable() || add_gain(0) < 0 {
            return;
        }
        let limit_us = time.now_us() + READ_TIME.0.as_micros() as i64;
        let _limit = time.limit_jumps(limit_us);
        let wait = Wait::new(READ_TIME.1).with_virtual_limit(READ_TIME.0);
        let wait = wait.with_pauses(FIRST_PAUSE, 0.25, PAUSES_MAX.0);
        let mut polls_at_limit = 0;
        let ended = self.poll_within(wait, operation, body, |answer| {
            polls_at_limit += u32::from(time.now_us() >= limit_us);
            has_ended(answer).then_some(())
        });
        match ended.await {
            Ok(()) => add_gain(i32::from(polls_at_limit > 1)),
            Err(_) => add_gain(-1),
        };
    }

    /// Fails once the deadline has passed or the run is over.
    pub(super) fn check_deadline(&self, operation: &str) -> Result<(), AdminError> {
        let time = &self.caller.time;
        if time.is_stopped() || time.now_us() >= self.deadline_us.load(Ordering::Relaxed) {
            return Err(format!("{operation}: not done in time").into());
        }
        Ok(())
    }

    /// The wait within which responses must show a backup or a manifest that exists now.
    pub(super) fn visibility_wait(&self) -> Wait {
        self.paced(match self.caller.time.is_movable() {
            true => Wait::new(VISIBILITY_MOVABLE.1).with_virtual_limit(VISIBILITY_MOVABLE.0),
            false => Wait::new(VISIBILITY_REAL),
        })
    }

    /// Like [`Self::visibility_wait`]. Once one SYSTEM backup has stayed missing, the violation is established, so on a
    /// movable clock the run spends no real time waiting for another.
    pub(super) fn system_backup_wait(&self) -> Wait {
        let missing = AdminError::NoSystemBackup.to_string();
        let is_already_violated = lock(&self.notes).contradictions.contains_key(&missing);
        match is_already_violated && self.caller.time.is_movable() {
            true => self.paced(Wait::new(Duration::ZERO).with_virtual_limit(VISIBILITY_MOVABLE.0)),
            false => self.visibility_wait(),
        }
    }

    /// A wait that lasts until the deadline. On a movable clock it then continues in real time, but only briefly if an
    /// earlier poll of this operation has timed out.
    fn wait_for_deadline(&self, operation: &str) -> Wait {
        let left_us = self.deadline_us.load(Ordering::Relaxed) - self.caller.time.now_us();
        let left = Duration::from_micros(left_us.try_into().unwrap_or(0));
        self.paced(match self.caller.time.is_movable() {
            true if lock(&self.stuck_polls).contains(operation) => {
                let limit_s = self.wait_s_max.min(READ_TIME.1.as_secs_f64());
                Wait::of_seconds(limit_s).with_virtual_limit(left)
            }
            true => Wait::of_seconds(self.wait_s_max).with_virtual_limit(left),
            false => Wait::new(left),
        })
    }

    fn paced(&self, wait: Wait) -> Wait {
        let is_movable = self.caller.time.is_movable();
        wait.with_pauses(FIRST_PAUSE, 0.5, if is_movable { PAUSES_MAX.1 } else { PAUSES_MAX.0 })
    }

    /// Polls until `try_finish` returns a value. Fails if the operation is unsupported, the deadline passes or the run
    /// stops.
    pub(super) async fn poll<T>(
        &self,
        operation: &str,
        body: &Value,
        try_finish: impl FnMut(Result<&Answer, &AdminError>) -> Option<T>,
    ) -> Result<T, AdminError> {
        let wait = self.wait_for_deadline(operation);
        let found = self.poll_within(wait, operation, body, try_finish).await;
        if let Err(AdminError::Inconclusive(_)) = found {
            lock(&self.stuck_polls).insert(operation.to_owned());
        }
        found
    }

    /// Like [`Self::poll`], for a resource that may not be visible yet. One that stays missing is lost, and no wait
    /// brings it back.
    pub(super) async fn poll_new_resource<T>(
        &self,
        operation: &str,
        body: &Value,
        read: impl Fn(&Answer) -> Option<T>,
    ) -> Result<T, AdminError> {
        let visible = self.poll_within(self.visibility_wait(), operation, body, |it| read(it.ok()?));
        match visible.await {
            Err(AdminError::Inconclusive(_)) => {}
            result => return result,
        }
        let found = self.poll(operation, body, |answer| match answer {
            Err(error) if error.is_rejection("NotFoundException") => Some(Err(error.clone())),
            answer => read(answer.ok()?).map(Ok),
        });
        found.await?
    }

    async fn poll_within<T>(
        &self,
        mut wait: Wait,
        operation: &str,
        body: &Value,
        mut try_finish: impl FnMut(Result<&Answer, &AdminError>) -> Option<T>,
    ) -> Result<T, AdminError> {
        let target = self.caller.unrecorded();
        loop {
            let answer = self.request_unrecorded(operation, body).await;
            if let Some(found) = try_finish(answer.as_ref()) {
                return Ok(found);
            }
            if let Err(failure @ AdminError::Unsupported(_)) = answer {
                return Err(failure);
            }
            if self.caller.time.is_stopped() {
                return Err(format!("{operation}: not done when the run ended").into());
            }
            let paused = wait.pause(&target).await;
            paused.map_err(|timed_out| {
                lock(&self.notes).note_expired_poll(operation, body, timed_out);
                format!("{operation}: not done {timed_out}; raise --max-wait")
            })?;
        }
    }

    /// Waits until a table and its global indexes are ACTIVE, and returns its description.
    pub(super) async fn wait_until_active(&self, table: &str) -> Result<Value, AdminError> {
        self.wait_until_active_unless(table, || None).await
    }

    /// Like [`Self::wait_until_active`]. While the table is not found, `is_absent` may end the wait.
    pub(super) async fn wait_until_active_unless(
        &self,
        table: &str,
        is_absent: impl Fn() -> Option<AdminError>,
    ) -> Result<Value, AdminError> {
        let body = json!({ "TableName": table });
        let found = self.poll("DescribeTable", &body, |answer| match answer {
            Ok(answer) => answer.at("/Table").filter(|it| is_active(it)).cloned().map(Ok),
            Err(error) if error.is_rejection("ResourceNotFoundException") => is_absent().map(Err),
            Err(_) => None,
        });
        found.await?
    }

    pub(super) async fn wait_until_deleted(&self, table: &str) -> Result<(), AdminError> {
        let body = json!({ "TableName": table });
        self.poll("DescribeTable", &body, |answer| match answer {
            Err(error) if error.is_rejection("ResourceNotFoundException") => Some(()),
            _ => None,
        })
        .await
    }
}

//! The retry policy of all commands, for transient failures: an occasional HTTP 500, a throttle, or a lost connection.
//!
//! | a request gets | it is sent again | it may have had its effect |
//! |---|---|---|
//! | a throttle, also as the reason of a cancelled transaction | for 10 s | no |
//! | HTTP 502, 503 or 504 | for 10 s | yes |
//! | HTTP 500 | five times | yes |
//! | a broken connection | five times, at once | yes |
//!
//! Retrying such a write may apply it twice, and a counter may then be too high through no fault of the service. So
//! later mismatches do not count, and the test program starts again with new table names. If the same write spoils
//! [`STRIKES_MAX`] attempts in a row, its error is no accident, and is judged as the service's response.

use std::time::Duration;

use crate::s3::S3Error;
use crate::wait::is_inert;
use crate::{Answer, Operation, RawAnswer, Request, Target, Unreachable};

/// How often a program is started at most.
pub const ATTEMPTS_MAX: usize = 10;
/// How many consecutive attempts at a program one write has to spoil for its error to count.
pub const STRIKES_MAX: usize = 4;

/// Attempts before an HTTP 500 is returned to the caller. At an error rate of 2 %, one request in 10^10 uses them all.
const SERVER_ERROR_TRIES: u32 = 6;
/// The maximum number of attempts of a throttled request.
const THROTTLE_TRIES: u32 = 10;
/// Attempts before a target that does not respond is given up. They allow for the restart of a crashed service.
const CONNECTION_TRIES: u32 = 6;
/// The first pause after an HTTP 500.
const FIRST_PAUSE: Duration = Duration::from_millis(10);
/// The first pause after a lost connection, as a multiple of the one after an HTTP 500.
const CONNECTION_PAUSE_UNITS: u32 = 50;
const PAUSE_MAX: Duration = Duration::from_secs(10);

/// The pauses between the tries of one request. They double: 0.3 s in all after HTTP 500, 10 s after throttles, and
/// 15.5 s without a response.
#[derive(Clone, Debug)]
pub struct Backoff {
    unit: Duration,
    server_errors: u32,
    throttles: u32,
    lost_connections: u32,
    /// How much longer the pauses go on when the usual number of tries is used up.
    patience: Duration,
    /// Whether [`Self::with_patience`] has set a time. The retries then have to outlast an outage, so no pause is
    /// skipped.
    is_patient: bool,
}

impl Default for Backoff {
    fn default() -> Self {
        Self::new(FIRST_PAUSE)
    }
}

impl Backoff {
    /// A backoff whose first pause is `unit`.
    pub fn new(unit: Duration) -> Self {
        Self { unit, server_errors: 0, throttles: 0, lost_connections: 0, patience: Duration::ZERO, is_patient: false }
    }

    /// Keeps trying for at least this long, for a job that is worth it.
    #[must_use]
    pub fn with_patience(self, patience: Duration) -> Self {
        Self { patience, is_patient: !patience.is_zero(), ..self }
    }

    /// The pause after an HTTP 500, or `None` after the last attempt.
    pub fn server_error(&mut self) -> Option<Duration> {
        self.server_errors += 1;
        self.pause(self.unit, self.server_errors, SERVER_ERROR_TRIES)
    }

    /// The pause after a throttle, or `None` after the last attempt.
    pub fn throttle(&mut self) -> Option<Duration> {
        self.throttles += 1;
        self.pause(self.unit * 2, self.throttles, THROTTLE_TRIES)
    }

    fn pause(&mut self, first: Duration, tries: u32, tries_max: u32) -> Option<Duration> {
        let pause = first.saturating_mul(2_u32.saturating_pow(tries - 1));
        let pause = pause.min(PAUSE_MAX.max(first));
        let may_retry = tries < tries_max || !self.patience.is_zero();
        self.patience = self.patience.saturating_sub(pause);
        may_retry.then_some(pause)
    }

    /// Pauses before another attempt to reach the target. Returns `false` instead after the last one.
    pub async fn reconnects(&mut self) -> bool {
        self.lost_connections += 1;
        let first = self.unit * CONNECTION_PAUSE_UNITS;
        sleep(self.pause(first, self.lost_connections, CONNECTION_TRIES)).await
    }

    /// Like [`Self::retries`], for a request that got no response.
    pub async fn retries_unanswered(&mut self, error: &Unreachable) -> bool {
        if let Unreachable::Timeout(waited_s) = error {
            // The attempt itself took so long that only a patient job repeats it.
            self.patience = self.patience.saturating_sub(Duration::from_secs(*waited_s));
            return !self.patience.is_zero();
        }
        error.is_transient() && self.reconnects().await
    }

    /// Like [`Self::retries`], for a request to S3.
    pub async fn retries_s3(&mut self, error: &S3Error) -> bool {
        match error {
            S3Error::Unreachable(error) => self.retries_unanswered(error).await,
            S3Error::Refused(why) if why.starts_with("HTTP 5") => sleep(self.server_error()).await,
            _ => false,
        }
    }

    /// Sends a request that is safe to repeat, and retries every transient failure. A success is returned unparsed.
    ///
    /// # Errors
    /// No response came to the last attempt.
    pub async fn send(mut self, target: &dyn Target, request: &Request) -> Result<RawAnswer, Unreachable> {
        loop {
            match target.call(request).await {
                Ok(raw) if raw.status == 200 => return Ok(raw),
                Ok(raw) => {
                    let answer = Answer::new(raw);
                    // If the clock does not respond, the next attempt shows whether the service does.
                    if !self.retries(target, &answer).await.unwrap_or(true) {
                        return Ok(answer.raw);
                    }
                }
                Err(error) if self.retries_unanswered(&error).await => {}
                Err(error) => return Err(error),
            }
        }
    }

    /// Returns whether to retry after this response, and if so, first waits for the backoff.
    ///
    /// # Errors
    /// The target's clock cannot be advanced.
    pub async fn retries(&mut self, target: &dyn Target, answer: &Answer) -> Result<bool, Unreachable> {
        let pause = if answer.is_throttle() {
            self.throttle()
        } else if answer.is_server_error() {
            self.server_error()
        } else {
            None
        };
        let Some(pause) = pause else { return Ok(false) };
        // HTTP 500 without an error type is an uncaught exception in an emulator. Waiting does not cure that, and a run
        // may meet thousands of them, so retry at once.
        if answer.is_server_error() && answer.error().is_none() && !self.is_patient {
            return Ok(true);
        }
        // An emulator may measure its rate limit by its movable clock or by real time, so let the pause pass on both.
        if self.is_patient || !is_inert(target.describe()) {
            tokio::time::sleep(pause).await;
        }
        if answer.is_throttle() && target.describe().movable_clock {
            target.wait(pause).await?;
        }
        Ok(true)
    }
}

async fn sleep(pause: Option<Duration>) -> bool {
    if let Some(pause) = pause {
        tokio::time::sleep(pause).await;
    }
    pause.is_some()
}

impl Unreachable {
    /// The reason, if the [guard](crate::ledger::GuardedTarget) has blocked the request.
    pub fn as_refusal(&self) -> Option<&str> {
        match self {
            Self::NotSent(why) => Some(why),
            _ => None,
        }
    }

    /// Whether the connection broke after the request may have been sent.
    pub fn is_lost_connection(&self) -> bool {
        matches!(self, Self::Broken(_))
    }

    /// Whether another attempt may get a response. Missing credentials, a denial by a policy or by the ledger, and a
    /// broken clock stay as they are.
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Timeout(_) | Self::Refused(_) | Self::Broken(_) => true,
            Self::TooLarge(_) | Self::NotSent(_) | Self::NoCredentials(_) | Self::Denied { .. } | Self::Clock(_) => {
                false
            }
        }
    }
}

/// Whether a throttle of this operation outlasts the backoff. DescribeLimits is documented to allow one call a minute.
pub fn is_limited_per_minute(operation: Operation) -> bool {
    operation == Operation::DescribeLimits
}

/// Whether a try has failed in a way that leaves open if the request has had its effect.
pub fn may_have_had_effect(outcome: &Result<Answer, Unreachable>) -> bool {
    match outcome {
        Ok(answer) => answer.raw.status >= 500 && answer.not_implemented().is_none(),
        Err(error) => error.is_lost_connection(),
    }
}

/// Tries `again` at once while the connection breaks, as an idle one does that the service has just closed.
///
/// If the service is gone by then, the broken connection stays the error, because that request may have caused a crash.
pub async fn after_lost_connection<T, F: Future<Output = Result<T, Unreachable>>>(
    first: Result<T, Unreachable>,
    again: impl Fn() -> F,
) -> Result<T, Unreachable> {
    let mut last = first;
    for _ in 1..CONNECTION_TRIES {
        if !last.as_ref().is_err_and(Unreachable::is_lost_connection) {
            break;
        }
        match again().await {
            Err(Unreachable::Refused(_)) => break,
            next => last = next,
        }
    }
    last
}

/// Sends a request that is safe to repeat. Returns the first non-transient response, or the last one if retries run
/// out.
///
/// # Errors
/// No response came.
pub async fn call(target: &dyn Target, request: &Request) -> Result<Answer, Unreachable> {
    call_watched(target, request, &|_| {}).await
}

/// Like [`call`], for any request. `watch` sees each try, and so can tell whether a write may have been applied twice.
///
/// # Errors
/// No response came.
pub async fn call_watched(
    target: &dyn Target,
    request: &Request,
    watch: &(dyn Fn(&Result<Answer, Unreachable>) + Sync),
) -> Result<Answer, Unreachable> {
    let send = || async move {
        let outcome = target.call(request).await.map(Answer::new);
        watch(&outcome);
        outcome
    };
    let mut backoff = Backoff::default();
    loop {
        let answer = after_lost_connection(send().await, send).await?;
        let is_hopeless = answer.is_throttle() && is_limited_per_minute(request.operation);
        if is_hopeless || !backoff.retries(target, &answer).await? {
            return Ok(answer);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;
    use tokio::time::Instant;

    use super::*;
    use crate::scripted::{Reply, Scripted, error};

    /// Whether a request succeeds although the target responds with `failure` for `outage_s` seconds.
    async fn survives(backoff: Backoff, failure: Reply, outage_s: u64) -> bool {
        let end = Instant::now() + Duration::from_secs(outage_s);
        let target = Scripted::new(move |_, _| match Instant::now() < end {
            true => failure.clone(),
            false => Ok((200, Value::Null)),
        });
        let request = Request::of("Scan", &Value::Null);
        let answer = backoff.send(&target, &request).await;
        answer.is_ok_and(|raw| raw.status == 200)
    }

    #[tokio::test]
    async fn a_request_is_sent_again_after_a_lost_connection() {
        let reset = || Unreachable::Broken("reset".to_owned());
        let refused = Err(Unreachable::Refused("refused".to_owned()));
        for (second, expected) in
            [(Ok((200, Value::Null)), Ok(200)), (Err(reset()), Err(reset())), (refused, Err(reset()))]
        {
            let lost_twice = [Err(reset()), Err(reset())].into_iter();
            let mut replies = lost_twice.chain(std::iter::repeat(second));
            let target = Scripted::new(move |_, _| replies.next().unwrap());
            let answer = call(&target, &Request::of("Scan", &Value::Null)).await;
            assert_eq!(answer.map(|it| it.raw.status), expected);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_patient_job_outlasts_every_transient_failure_and_no_other() {
        let patient = || Backoff::default().with_patience(Duration::from_secs(300));
        for failure in [
            error(500, "InternalServerError", ""),
            error(400, "ThrottlingException", ""),
            Err(Unreachable::Refused("refused".to_owned())),
            Err(Unreachable::Broken("reset".to_owned())),
        ] {
            assert!(!survives(Backoff::default(), failure.clone(), 60).await);
            assert!(survives(patient(), failure.clone(), 299).await);
            assert!(!survives(patient(), failure, 400).await);
        }
        let denied = Unreachable::Denied { code: None, why: "no".to_owned() };
        assert!(!survives(patient(), Err(denied), 1).await);
    }
}

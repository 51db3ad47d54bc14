//! Retries transient failures: an occasional HTTP 500, or a throttle.

use std::time::Duration;

use crate::{Answer, Request, Target, Unreachable};

/// Attempts before an HTTP 500 is returned to the caller. At an error rate of 2 %, one request in 10^10 uses them all.
const SERVER_ERROR_TRIES: u32 = 6;
/// The maximum number of attempts of a throttled request.
const THROTTLE_TRIES: u32 = 10;
/// The first pause after an HTTP 500.
const FIRST_PAUSE: Duration = Duration::from_millis(10);

/// The pauses between the tries of one request. They double: 0.3 s in all after HTTP 500, 10 s after throttles.
#[derive(Debug)]
pub struct Backoff {
    unit: Duration,
    server_errors: u32,
    throttles: u32,
}

impl Default for Backoff {
    fn default() -> Self {
        Self::new(FIRST_PAUSE)
    }
}

impl Backoff {
    /// A backoff whose first pause is `unit`.
    pub fn new(unit: Duration) -> Self {
        Self {
            unit,
            server_errors: 0,
            throttles: 0,
        }
    }

    /// The pause after an HTTP 500, or `None` after the last attempt.
    pub fn server_error(&mut self) -> Option<Duration> {
        self.server_errors += 1;
        (self.server_errors < SERVER_ERROR_TRIES)
            .then(|| self.unit * (1 << (self.server_errors - 1)))
    }

    /// The pause after a throttle, or `None` after the last attempt.
    pub fn throttle(&mut self) -> Option<Duration> {
        self.throttles += 1;
        (self.throttles < THROTTLE_TRIES).then(|| self.unit * (1 << self.throttles))
    }

    /// Returns whether to retry after this response, and if so, first waits for the backoff.
    ///
    /// # Errors
    /// The target's clock cannot be advanced.
    pub async fn retries(
        &mut self,
        target: &dyn Target,
        answer: &Answer,
    ) -> Result<bool, Unreachable> {
        let pause = if answer.is_throttle() {
            self.throttle()
        } else if answer.is_server_error() {
            self.server_error()
        } else {
            None
        };
        let Some(pause) = pause else { return Ok(false) };
        // An emulator may measure its rate limit by its movable clock or by real time, so let the pause pass on both.
        if answer.is_throttle() && target.describe().movable_clock {
            target.wait(pause).await?;
        }
        tokio::time::sleep(pause).await;
        Ok(true)
    }
}

/// Sends a request that is safe to repeat. Returns the first non-transient response, or the last one if retries run out.
///
/// # Errors
/// No answer came.
pub async fn call(target: &dyn Target, request: &Request) -> Result<Answer, Unreachable> {
    let mut backoff = Backoff::default();
    loop {
        let answer = Answer::new(target.call(request).await?);
        if !backoff.retries(target, &answer).await? {
            return Ok(answer);
        }
    }
}

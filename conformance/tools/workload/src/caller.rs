//! Sends requests to the target, with or without recording them in the history.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use lookback_client::retry::Backoff;
use lookback_client::{Answer, Request, Target, Unreachable};
use lookback_protocol::time::{MILLISECOND_US, SECOND_US};
use serde_json::Value;

use super::estimate::{ClockReading, Estimator, date_us};
use super::recorder::{CallOutcome, Recorder};
use super::time::Time;
use super::unrecorded::Unrecorded;
use crate::tasks::lock;

/// The header that carries a call's id to the fault proxy.
pub(crate) const CALL_HEADER: &str = "x-lookback-call";

/// After this time, a call's outcome is recorded as uncertain.
const CALL_TIMEOUT: Duration = Duration::from_secs(15);
/// The first pause before an unrecorded call is repeated after HTTP 500.
const RETRY_PAUSE: Duration = Duration::from_millis(20);

/// A client of the target that records calls in the history and estimates the target's clock from the responses.
pub struct Caller {
    /// The service under test.
    pub target: Arc<dyn Target>,
    /// Records the history.
    pub recorder: Arc<Recorder>,
    /// The recorder's clock.
    pub time: Arc<Time>,
    /// The estimate of the target's clock, shared by all callers.
    pub estimator: Arc<Mutex<Estimator>>,
    /// Whether the target is down because the run is restarting it.
    pub away: Arc<AtomicBool>,
}

impl Caller {
    /// A caller that shares this one's state but sends to `target`.
    pub fn with_target(&self, target: Arc<dyn Target>) -> Self {
        Self {
            target,
            recorder: self.recorder.clone(),
            time: self.time.clone(),
            estimator: self.estimator.clone(),
            away: self.away.clone(),
        }
    }

    /// Sends and records a request. Returns the call's id, and the response if there was one.
    pub async fn call(&self, client: u32, operation: &str, body: Vec<u8>) -> (u64, Option<Answer>) {
        let _clock_guard = self.time.lock_for_call().await;
        let id = self.recorder.call(client, operation, &body);
        let request = Request {
            operation: operation.into(),
            target: Some(format!("DynamoDB_20120810.{operation}")),
            body: body.into(),
            headers: vec![(CALL_HEADER.to_owned(), Some(id.to_string()))],
            ..Request::default()
        };
        let called_us = self.time.now_us();
        let outcome = tokio::time::timeout(CALL_TIMEOUT, self.target.call(&request)).await;
        let returned_us = self.time.now_us();
        let (call_outcome, answer) = match outcome {
            Ok(Ok(raw)) => {
                let answer = Answer::new(raw);
                (call_outcome(&answer), Some(answer))
            }
            // The connection was refused, so the request had no effect.
            Ok(Err(error @ Unreachable::Refused(_))) => {
                (CallOutcome::Refused("NotConnected".to_owned(), error_body(&error)), None)
            }
            Ok(Err(error)) => (CallOutcome::Uncertain(error.to_string()), None),
            Err(_) => {
                let reason = format!("no answer within {} s", CALL_TIMEOUT.as_secs());
                (CallOutcome::Uncertain(reason), None)
            }
        };
        self.recorder.returned(id, call_outcome);
        if let Some(answer) = &answer {
            self.observe_clock(operation, (called_us, returned_us), answer);
        }
        (id, answer)
    }

    /// Like [`Self::call`], with a JSON value as the body.
    pub async fn call_with(&self, client: u32, operation: &str, body: &Value) -> (u64, Option<Answer>) {
        self.call(client, operation, body.to_string().into_bytes()).await
    }

    /// Sends a request without recording it, and retries temporary failures. Used for polls and for reading restored
    /// tables.
    ///
    /// # Errors
    /// Every attempt was throttled, got HTTP 500 or got no response.
    pub async fn call_unrecorded(&self, operation: &str, body: &Value) -> Result<Answer, String> {
        let request = Request::of(operation, body);
        // Retries pause in real time: not every task that calls this is registered with the clock.
        let target = Unrecorded::new(self, false);
        let sent = Backoff::new(RETRY_PAUSE).send(&target, &request).await;
        match sent.map(Answer::new) {
            Ok(answer) if answer.is_throttle() || answer.is_server_error() => Err(answer.outline()),
            answer => answer.map_err(|error| error.to_string()),
        }
    }

    /// The target, wrapped for the shared polling and clean-up code. Most calls are not recorded, and waits use the
    /// recorder's clock.
    pub(crate) fn unrecorded(&self) -> Unrecorded<'_> {
        Unrecorded::new(self, self.time.is_movable())
    }

    /// Feeds the timestamps of a response to the clock estimate.
    pub(crate) fn observe_clock(&self, operation: &str, (called_us, returned_us): (i64, i64), answer: &Answer) {
        let reading = |told_us, unit_us, doubted| ClockReading { called_us, returned_us, told_us, unit_us, doubted };
        // A movable clock is read directly. The Date header comes from the web server, and need not follow that clock.
        if let Some(date_us) = answer.header("date").and_then(date_us).filter(|_| !self.time.is_movable()) {
            self.add_clock_reading(reading(date_us, SECOND_US, false));
        }
        let creation_time = match operation {
            "CreateBackup" => answer.at("/BackupDetails/BackupCreationDateTime"),
            "CreateTable" => answer.at("/TableDescription/CreationDateTime"),
            _ => None,
        };
        let creation_time = creation_time.filter(|_| answer.is_ok()).and_then(Value::as_f64);
        // Some emulators report whole seconds, which is no more precise than the Date header.
        if let Some(created_s) = creation_time.filter(|seconds| seconds.fract() != 0.0) {
            self.add_clock_reading(reading(micros(created_s), MILLISECOND_US, true));
        }
    }

    /// Updates the clock estimate, and periodically records it.
    pub(crate) fn add_clock_reading(&self, reading: ClockReading) {
        let mut estimator = lock(&self.estimator);
        if let Some(bounds) = estimator.add(self.time.real_us(), reading) {
            self.recorder.estimate(bounds);
        }
    }

    /// The best estimate of the target's current time, in microseconds since the Unix epoch.
    pub(crate) fn target_now_us(&self) -> Option<i64> {
        let mut estimator = lock(&self.estimator);
        let (low_us, high_us) = estimator.bounds(self.time.real_us())?;
        Some(self.time.now_us() + low_us + (high_us - low_us) / 2)
    }

    /// If the target is being restarted, waits until the restart is over or the run stops.
    pub(crate) async fn wait_for_restart(&self) {
        while self.is_restarting() && !self.time.is_stopped() {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }

    /// Whether the run is restarting the target.
    pub(crate) fn is_restarting(&self) -> bool {
        self.away.load(Ordering::Relaxed)
    }
}

pub(crate) fn request_body(request: &lookback_protocol::wire::Request) -> Vec<u8> {
    let mut body = Vec::new();
    request.to_json(&mut body);
    body
}

/// Sets a top-level field of a JSON request body.
pub fn set(body: &mut Value, member: &str, value: impl Into<Value>) {
    if let Some(body) = body.as_object_mut() {
        body.insert(member.to_owned(), value.into());
    }
}

/// Converts seconds to microseconds.
pub fn micros(seconds: f64) -> i64 {
    (seconds * 1e6).round() as i64
}

fn error_body(error: &Unreachable) -> Vec<u8> {
    serde_json::json!({ "message": error.to_string() }).to_string().into_bytes()
}

/// Classifies a response for the history.
fn call_outcome(answer: &Answer) -> CallOutcome {
    let body = answer.raw.body.clone();
    match (answer.is_ok(), answer.error()) {
        (true, _) => CallOutcome::Answered(body),
        // A server error may occur after the write took effect.
        (false, Some(error)) if answer.raw.status >= 500 && !answer.is_throttle() => {
            CallOutcome::Uncertain(format!("HTTP {} {error}", answer.raw.status))
        }
        (false, Some(error)) => CallOutcome::Refused(error.to_owned(), body),
        (false, None) => CallOutcome::Uncertain(answer.outline()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use lookback_client::RawAnswer;

    fn classify(status: u16, body: &str) -> CallOutcome {
        call_outcome(&Answer::new(RawAnswer { status, body: body.as_bytes().to_vec(), ..RawAnswer::default() }))
    }

    #[test]
    fn only_a_client_error_proves_that_a_call_had_no_effect() {
        assert!(matches!(classify(200, "{}"), CallOutcome::Answered(_)));
        let refused = classify(400, r#"{"__type":"x#ConditionalCheckFailedException"}"#);
        assert!(matches!(refused, CallOutcome::Refused(error, _) if error == "ConditionalCheckFailedException"));
        assert!(matches!(classify(500, r#"{"__type":"x#InternalServerError"}"#), CallOutcome::Uncertain(_)));
        assert!(matches!(classify(502, "<html>bad gateway</html>"), CallOutcome::Uncertain(_)));
    }
}

//! State shared by all SDK clients of one in-process DynamoDB model: the service, the clock, the planned faults and the
//! recorded calls.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use aws_smithy_runtime_api::client::orchestrator::HttpRequest;
use lookback_faults::{Extent, Fault, Plan};
use lookback_reference::{Answer, Caller, Service, request_id};

use crate::clock::{Time, to_system_time};
use crate::transcript::{Exchange, Outcome};

/// The virtual duration of each call, so that no two calls have the same timestamp.
const CALL_DURATION: Duration = Duration::from_millis(1);

/// The service and its clock.
#[derive(Debug)]
pub(crate) struct Backend {
    pub time: Time,
    /// The seed for request ids and the SDK's randomness.
    seed: u64,
    state: Mutex<BackendState>,
}

pub(crate) struct BackendState {
    pub service: Service,
    pub faults: Plan,
    /// The recorded requests and responses; `None` if recording is off.
    pub transcript: Option<Vec<Exchange>>,
    pub calls: u64,
    /// How many times the SDK's random number generator has been seeded, so that each seeding differs.
    seedings: u64,
}

impl std::fmt::Debug for BackendState {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "BackendState({} calls)", self.calls)
    }
}

/// The response for the connector to deliver.
pub(crate) struct Reply {
    /// `None` if the connection is to break.
    pub answer: Option<Answer>,
    /// The request id.
    pub id: String,
    /// When the service responded, in microseconds since the Unix epoch.
    pub now_us: i64,
    /// The delay before delivery.
    pub delay: Duration,
}

impl Backend {
    pub fn new(service: Service, time: Time, seed: u64, is_recording: bool) -> Self {
        Self {
            time,
            seed,
            state: Mutex::new(BackendState {
                service,
                faults: Plan::default(),
                transcript: is_recording.then(Vec::new),
                calls: 0,
                seedings: 0,
            }),
        }
    }

    pub fn state(&self) -> MutexGuard<'_, BackendState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Seeds the thread-local generator that the SDK uses for jitter and idempotency tokens.
    pub fn seed_sdk_rng(&self) {
        let mut state = self.state();
        state.seedings += 1;
        // The multiplier, 2^64 divided by the golden ratio, spreads consecutive counts over all bits.
        fastrand::seed(self.seed ^ state.seedings.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    }

    /// Responds to one request, applying any planned fault.
    pub fn answer(&self, request: &HttpRequest) -> Reply {
        let mut state = self.state();
        let now_us = self.time.advance(CALL_DURATION);
        state.calls += 1;
        let call_number = state.calls;
        let target_header = request.headers().get("x-amz-target");
        let (answer, fault) = state.handle(now_us, target_header, request);
        Reply {
            answer: answer.filter(|_| !fault.as_ref().is_some_and(Fault::breaks_connection)),
            id: request_id(self.seed, call_number),
            now_us,
            delay: fault.as_ref().map_or(Duration::ZERO, Fault::delay),
        }
    }
}

impl BackendState {
    fn handle(
        &mut self,
        now_us: i64,
        target_header: Option<&str>,
        request: &HttpRequest,
    ) -> (Option<Answer>, Option<Fault>) {
        let caller = match Caller::of_authorization(request.headers().get("authorization")) {
            Ok(caller) => caller,
            Err(error) => return (Some(Answer::of_error(&error)), None),
        };
        // DynamoDB has no streaming operations, so the body is always in memory.
        let body = &sort_keys(request.body().bytes().unwrap_or_default());
        let operation = target_header.and_then(|target_header| target_header.rsplit('.').next()).unwrap_or_default();
        let fault = self.faults.next_fault(operation, &caller, to_system_time(now_us), body);
        let service = &mut self.service;
        // A fault may have only `Part` of a batch executed, and the rest returned as unprocessed.
        let mut execute = |extent| match extent {
            _ if fault == Some(Fault::StaleRead) => service.answer_stale(now_us, &caller, target_header, body),
            Extent::Whole => service.answer(now_us, &caller, target_header, body),
            Extent::Part => service.answer_in_part(now_us, &caller, target_header, body),
        };
        let answer = match &fault {
            Some(fault) => fault.apply(operation, execute),
            None => Some(execute(Extent::Whole)),
        };
        if let Some(transcript) = &mut self.transcript {
            let outcome = answer.as_ref().map_or(Outcome::NotReached, |answer| Outcome::Answered {
                status: answer.status,
                body: answer.body.clone(),
            });
            transcript.push(Exchange {
                at: to_system_time(now_us),
                operation: operation.to_owned(),
                request: body.to_vec(),
                fault: fault.clone(),
                caller,
                outcome,
            });
        }
        (answer, fault)
    }
}

/// Sorts the keys of JSON objects. The SDK writes maps in hash order, which differs between runs.
fn sort_keys(body: &[u8]) -> Vec<u8> {
    serde_json::from_slice(body)
        .and_then(|mut value: serde_json::Value| {
            value.sort_all_objects();
            serde_json::to_vec(&value)
        })
        .unwrap_or_else(|_| body.to_vec())
}

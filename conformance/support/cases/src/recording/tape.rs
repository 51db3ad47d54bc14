//! A *tape* is the ordered log of one case's requests, responses and other inputs, for recording and replay.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Value, json};
use tokio::sync::OnceCell;

use super::earlier_releases::without_former_requests;
use super::redact::without_accounts;
use crate::finding::reads_items;
use crate::target::buckets::S3Error;
use crate::target::{Caller, Unreachable};

/// The name of the step whose requests are no part of the case.
pub(crate) const CONTROL_STEP: &str = "control";

/// A body: text where it is UTF-8, so that a recording can be searched before it is shared.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub(crate) enum Body {
    Text(String),
    Binary {
        #[serde(
            rename = "base64",
            serialize_with = "encode",
            deserialize_with = "decode"
        )]
        bytes: Vec<u8>,
    },
}

fn encode<S: Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&STANDARD.encode(bytes))
}

fn decode<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
    STANDARD
        .decode(String::deserialize(deserializer)?)
        .map_err(serde::de::Error::custom)
}

impl From<Vec<u8>> for Body {
    fn from(bytes: Vec<u8>) -> Self {
        String::from_utf8(bytes).map_or_else(
            |error| Self::Binary {
                bytes: error.into_bytes(),
            },
            Self::Text,
        )
    }
}

impl Body {
    pub fn bytes(&self) -> &[u8] {
        match self {
            Self::Text(text) => text.as_bytes(),
            Self::Binary { bytes } => bytes,
        }
    }
}

/// A recorded request, as it was before signing.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Sent {
    /// A DynamoDB operation, or one of S3 with the prefix `s3:`.
    pub operation: String,
    pub caller: Caller,
    /// For S3, the bucket and the key. For DynamoDB, the HTTP method, path and headers as JSON, if the case overrides any.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub address: String,
    pub body: Body,
}

impl Sent {
    /// Whether the request or a successful response holds items.
    pub fn carries_items(&self) -> bool {
        match self.operation.as_str() {
            "s3:GetObject" => !self.address.contains("/manifest-"),
            "s3:PutObject" | "Query" | "Scan" => true,
            other => other.contains("Item"),
        }
    }

    fn matches(&self, other: &Self) -> bool {
        let has_same_body = self.body == other.body
            || match (&self.body, &other.body) {
                // The new request may contain a literal account number that was redacted in the recording.
                (Body::Text(left), Body::Text(right)) => {
                    !self.carries_items() && without_accounts(left) == without_accounts(right)
                }
                _ => false,
            };
        has_same_body
            && (&self.operation, self.caller, &self.address)
                == (&other.operation, other.caller, &other.address)
    }
}

/// A recorded response of the service.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Received {
    pub status: u16,
    pub headers: Vec<(String, String)>,
    pub body: Body,
    pub latency_ms: u64,
}

/// One entry in the log of a case.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) enum Event {
    /// The case starts, or starts again. The last attempt decides its verdict.
    Attempt,
    /// The following exchanges belong to this step.
    Step(String),
    /// The name and value of something that the runner read from a clock, or from the state that cases share.
    Input(String, Value),
    Exchange {
        request: Sent,
        answer: Result<Received, S3Error>,
    },
    /// The deletion of the case's resources begins. The following exchanges do not affect the verdict.
    CleanUp,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Mode {
    #[default]
    Off,
    Record,
    Replay,
}

/// The ordered log of a case's requests, responses and other inputs. It records them or replays them; the default does neither.
#[derive(Debug, Default)]
pub(crate) struct Tape {
    mode: Mode,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    events: VecDeque<Event>,
    /// The first request or input of the replay that the recording does not contain.
    divergence: Option<String>,
    is_cleaning_up: bool,
}

impl State {
    /// The position of the input with this name, if it comes before the next request.
    fn next_input(&self, name: &str) -> Option<usize> {
        let mut events = self
            .events
            .iter()
            .take_while(|it| !matches!(it, Event::Exchange { .. }));
        events.position(|it| matches!(it, Event::Input(input_name, _) if input_name == name))
    }

    /// Ends the replay, because the case needs something that was not recorded.
    fn diverge(&mut self, description: String) {
        self.events.clear();
        if !self.is_cleaning_up {
            self.divergence.get_or_insert(description);
        }
    }
}

/// The events that decide the verdict: those of the last attempt, without its clean-up.
pub(crate) fn last_attempt_events(events: &[Event]) -> impl Iterator<Item = &Event> {
    let last = events.rsplit(|it| matches!(it, Event::Attempt)).next();
    last.into_iter()
        .flatten()
        .take_while(|it| !matches!(it, Event::CleanUp))
}

impl Tape {
    pub fn recording() -> Self {
        Self {
            mode: Mode::Record,
            ..Self::default()
        }
    }

    pub(crate) fn replaying(events: &[Event]) -> Self {
        Self {
            mode: Mode::Replay,
            state: Mutex::new(State {
                events: without_former_requests(last_attempt_events(events).cloned().collect()),
                ..State::default()
            }),
        }
    }

    pub fn is_replay(&self) -> bool {
        self.mode == Mode::Replay
    }

    /// The first request or input of the replay that the recording does not contain.
    pub(crate) fn divergence(&self) -> Option<String> {
        self.state().divergence.clone()
    }

    /// Whether the next recorded request is a further read of items in this step. Always false outside a replay.
    pub fn reads_on_in(&self, step: &str) -> bool {
        let state = self.state();
        let events = state.events.iter().filter(|_| self.is_replay());
        let mut next = events.filter(|it| !matches!(it, Event::Input(..)));
        matches!((next.next(), next.next()), (Some(Event::Step(name)), Some(Event::Exchange { request, .. }))
            if name == step && reads_items(&request.operation))
    }

    pub(crate) fn into_events(self) -> Vec<Event> {
        std::mem::take(&mut self.state().events).into()
    }

    /// Appends an event while recording. A replay ignores every event except the start of the clean-up.
    pub fn record_event(&self, event: impl FnOnce() -> Event) {
        match self.mode {
            Mode::Off => {}
            Mode::Record => self.state().events.push_back(event()),
            Mode::Replay => self.state().is_cleaning_up |= matches!(event(), Event::CleanUp),
        }
    }

    /// Takes the exchange that was just recorded off the tape, so that it can be recorded at the place where a replay needs it.
    pub fn take_last_exchange(&self, operation: &str) -> Option<Event> {
        let is_own = |it: &mut Event| matches!(it, Event::Exchange { request, .. } if request.operation == operation);
        self.state().events.pop_back_if(is_own)
    }

    /// Makes a non-deterministic value, such as a clock reading, repeatable. Records and returns `live`. A replay instead returns
    /// the value that was recorded under `name` between the same two requests.
    pub fn input<T: Serialize + DeserializeOwned>(&self, name: &str, live: T) -> T {
        if !self.is_replay() {
            self.record_event(|| Event::Input(name.to_owned(), json!(live)));
            return live;
        }
        let mut state = self.state();
        let position = state.next_input(name);
        if let Some(Event::Input(_, value)) =
            position.and_then(|position| state.events.remove(position))
            && let Ok(value) = serde_json::from_value(value)
        {
            return value;
        }
        state.diverge(format!("a value of {name}"));
        live
    }

    /// Like [`Self::input`], for a decision that is recorded only when it is true. Older recordings thus lack it harmlessly.
    pub fn flag(&self, name: &str, live: bool) -> bool {
        let is_set = match self.is_replay() {
            true => {
                // A decision that follows a later wait belongs to that wait, although no request lies between them.
                let state = self.state();
                let next_wait = state.next_input("wait_s").unwrap_or(usize::MAX);
                state.next_input(name).is_some_and(|it| it < next_wait)
            }
            false => live,
        };
        is_set && self.input(name, true)
    }

    /// Like [`Self::input`], for a time in seconds. It is stored as text, because parsing a JSON number may change its last bit.
    pub fn input_seconds(&self, name: &str, live: f64) -> f64 {
        self.input(name, live.to_string())
            .parse()
            .ok()
            .filter(|it: &f64| it.is_finite())
            .unwrap_or(live)
    }

    /// Records a duration that the responses depend on, such as a wait. A replay with a different duration is abandoned.
    pub fn require_same_seconds(&self, name: &str, seconds: f64) {
        if self.input_seconds(name, seconds) != seconds {
            self.state().diverge(format!("{name} {seconds}"));
        }
    }

    /// Like [`Self::input`], for a value that all cases share in `cell`. The first case that needs it runs `measure`. A replay
    /// skips the recorded requests of that measurement.
    pub async fn shared_input<T: Clone + Serialize + DeserializeOwned, E>(
        &self,
        name: &str,
        cell: &OnceCell<T>,
        measure: impl Future<Output = Result<T, E>>,
    ) -> Result<T, E> {
        if self.is_replay() {
            let events = &mut self.state().events;
            let position = events
                .iter()
                .position(|it| matches!(it, Event::Input(input_name, _) if input_name == name));
            if let Some(Event::Input(_, value)) =
                position.and_then(|position| events.drain(..=position).next_back())
                && let Ok(value) = serde_json::from_value(value)
            {
                return Ok(value);
            }
        }
        Ok(self.input(name, cell.get_or_try_init(|| measure).await?.clone()))
    }

    /// Awaits `live`, which sends `request`, and records both request and result. A replay instead returns the next recorded
    /// response, provided that the recorded request matches.
    pub(crate) async fn exchange(
        &self,
        request: Sent,
        live: impl Future<Output = Result<Received, S3Error>>,
    ) -> Result<Received, S3Error> {
        if !self.is_replay() {
            let answer = live.await;
            self.record_event(|| Event::Exchange {
                request,
                answer: answer.clone(),
            });
            return answer;
        }
        let mut state = self.state();
        while let Some(event) = state.events.pop_front() {
            match event {
                Event::Exchange {
                    request: recorded,
                    answer,
                } if recorded.matches(&request) => return answer,
                Event::Exchange { .. } => break,
                // The recorded run waited before its next request and the case no longer does, so that response does not apply.
                Event::Input(name, _) if name == "wait_s" => break,
                _ => {}
            }
        }
        state.diverge(format!("this {} request", request.operation));
        Err(Unreachable::Broken("not recorded".to_owned()).into())
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

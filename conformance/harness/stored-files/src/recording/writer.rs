//! Appends to the *journal* of a running case: the log of all that happens in one attempt. Responses, clock readings
//! and other non-deterministic values all pass through here, so that a replay can substitute the recorded ones.

use std::sync::{Mutex, MutexGuard};

use lookback_findings::finding::StepId;
use lookback_findings::sync::lock;
use lookback_judge::journal::{Fact, Journal};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::json;
use tokio::sync::OnceCell;

use super::events::{RecordedEvent, events, last_attempt_events};
use super::playback::Playback;

#[derive(Debug, Default)]
pub struct JournalWriter {
    current: Mutex<Journal>,
    /// In a recorded run, the journals of the attempts that are over.
    recorded: Option<Mutex<Vec<Journal>>>,
    playback: Option<Mutex<Playback>>,
}

impl JournalWriter {
    pub fn new(is_recorded: bool) -> Self {
        Self { recorded: is_recorded.then(Mutex::default), ..Self::default() }
    }

    pub fn replaying(events: &[RecordedEvent]) -> Self {
        let events = last_attempt_events(events).cloned().collect();
        let divergence = None;
        Self { playback: Some(Mutex::new(Playback { events, divergence })), ..Self::default() }
    }

    pub fn is_replay(&self) -> bool {
        self.playback.is_some()
    }

    /// Whether the run is recorded. Only then does the journal keep its inputs, and the bytes of every call.
    pub fn is_recorded(&self) -> bool {
        self.recorded.is_some()
    }

    pub fn playback(&self) -> Option<MutexGuard<'_, Playback>> {
        self.playback.as_ref().map(lock)
    }

    /// The journal of the current attempt.
    pub fn current(&self) -> MutexGuard<'_, Journal> {
        lock(&self.current)
    }

    /// Notes a fact that belongs to no step.
    pub fn note(&self, fact: Fact) {
        self.current().note(StepId::default(), fact);
    }

    pub fn end_attempt(&self) {
        let journal = std::mem::take(&mut *self.current());
        if let Some(recorded) = self.recorded.as_ref().filter(|_| !journal.is_empty()) {
            lock(recorded).push(journal);
        }
    }

    pub fn into_events(self) -> Vec<RecordedEvent> {
        // The last attempt may not have been ended, if the service became unreachable.
        self.end_attempt();
        let journals = self.recorded.and_then(|it| it.into_inner().ok());
        journals.into_iter().flatten().flat_map(events).collect()
    }

    /// Makes a non-deterministic value, such as a clock reading, repeatable. Notes and returns `live`. A replay instead
    /// returns the value that was recorded under `name` between the same two requests.
    pub fn input<T: Serialize + DeserializeOwned>(&self, name: &str, live: T) -> T {
        if let Some(mut playback) = self.playback() {
            match playback.input(name) {
                Some(recorded) => return recorded,
                None => playback.diverge(format!("a value of {name}")),
            }
        } else if self.is_recorded() {
            self.note(Fact::Input(name.to_owned(), json!(live)));
        }
        live
    }

    /// Like [`Self::input`], for a decision that is recorded only when it is true.
    pub fn flag(&self, name: &str, live: bool) -> bool {
        let is_set = self.playback().map_or(live, |playback| {
            // A decision that follows a later wait belongs to that wait, although no request lies between them.
            let next_wait = playback.next_input("wait_s").unwrap_or(usize::MAX);
            playback.next_input(name).is_some_and(|it| it < next_wait)
        });
        is_set && self.input(name, true)
    }

    /// Like [`Self::input`], for a time in seconds. It is stored as text, because parsing a JSON number may change its
    /// last bit.
    pub fn input_seconds(&self, name: &str, live: f64) -> f64 {
        self.input(name, live.to_string()).parse().ok().filter(|it: &f64| it.is_finite()).unwrap_or(live)
    }

    /// Notes a duration that the responses depend on, such as a wait. A replay with a different duration is abandoned.
    pub fn require_same_seconds(&self, name: &str, seconds: f64) {
        if self.input_seconds(name, seconds) != seconds
            && let Some(mut playback) = self.playback()
        {
            playback.diverge(format!("{name} {seconds}"));
        }
    }

    /// Like [`Self::input`], for a value that all cases share in `cell`. The first case that needs it runs `measure`. A
    /// replay skips the recorded requests of that measurement.
    pub async fn shared_input<T: Clone + Serialize + DeserializeOwned, E>(
        &self,
        name: &str,
        cell: &OnceCell<T>,
        measure: impl Future<Output = Result<T, E>>,
    ) -> Result<T, E> {
        if let Some(recorded) = self.playback().and_then(|mut it| it.skip_to(name)) {
            return Ok(recorded);
        }
        Ok(self.input(name, cell.get_or_try_init(|| measure).await?.clone()))
    }
}

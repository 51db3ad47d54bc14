//! Converts the *journal* of a case (the log of all that happened in one attempt) into the events of a recording. Only
//! what came from outside is kept, because a replay computes the rest again.

use lookback_client::s3::S3Error;
use lookback_judge::journal::wire::{Received, RecordedRequest};
use lookback_judge::journal::{Fact, Journal, Sender};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The step name under which source scans are recorded. The runner adds these scans of the source table to find out
/// whether it already had a wrong item, so they belong to no step of the case.
pub const SOURCE_SCAN_STEP: &str = "control";

/// One entry in the log of a case.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum RecordedEvent {
    /// The case starts, or starts again. The last attempt decides its verdict.
    Attempt,
    /// The following exchanges belong to this step.
    Step(String),
    /// The name and value of something that the runner read from a clock, or from the state that cases share.
    Input(String, Value),
    Exchange {
        request: RecordedRequest,
        answer: Result<Received, S3Error>,
    },
    /// The deletion of the case's resources begins. The following exchanges do not affect the verdict.
    CleanUp,
}

impl RecordedEvent {
    /// Its value, if it is the input with this name.
    pub fn input(&self, name: &str) -> Option<&Value> {
        match self {
            Self::Input(own, value) if own == name => Some(value),
            _ => None,
        }
    }
}

pub(super) fn events(journal: Journal) -> Vec<RecordedEvent> {
    let mut events = vec![RecordedEvent::Attempt];
    for (step, fact) in journal.into_entries() {
        match fact {
            Fact::Call(call) => {
                match call.sender {
                    Sender::Step => events.push(RecordedEvent::Step(step.name())),
                    Sender::SourceScan => events.push(RecordedEvent::Step(SOURCE_SCAN_STEP.to_owned())),
                    Sender::Other => {}
                }
                let wire = call.wire.map(|it| *it);
                events.extend(wire.map(|(request, answer)| RecordedEvent::Exchange { request, answer }));
            }
            Fact::Input(name, value) => events.push(RecordedEvent::Input(name, value)),
            Fact::CleanUp => events.push(RecordedEvent::CleanUp),
            _ => {}
        }
    }
    events
}

/// The events that decide the verdict: those of the last attempt, without its clean-up.
pub fn last_attempt_events(events: &[RecordedEvent]) -> impl Iterator<Item = &RecordedEvent> {
    let last = events.rsplit(|it| matches!(it, RecordedEvent::Attempt)).next();
    last.into_iter().flatten().take_while(|it| !matches!(it, RecordedEvent::CleanUp))
}

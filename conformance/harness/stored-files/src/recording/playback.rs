//! Plays back the responses and *inputs* (values such as clock readings) of a recording, in their recorded order. Once
//! the case asks for something else, the replay has *diverged*, and ends.

use std::collections::VecDeque;

use lookback_client::Unreachable;
use lookback_client::s3::S3Error;
use lookback_judge::journal::wire::{Received, RecordedBody, RecordedRequest};
use serde::de::DeserializeOwned;

use super::events::RecordedEvent;
use super::redact::without_accounts;

#[derive(Debug)]
pub struct Playback {
    pub events: VecDeque<RecordedEvent>,
    /// The first request or input of the replay that the recording does not contain.
    pub divergence: Option<String>,
}

impl Playback {
    /// The position of the input with this name, if it comes before the next request.
    pub fn next_input(&self, name: &str) -> Option<usize> {
        let is_early = |it: &&RecordedEvent| !matches!(it, RecordedEvent::Exchange { .. });
        let mut events = self.events.iter().take_while(is_early);
        events.position(|it| it.input(name).is_some())
    }

    pub fn input<T: DeserializeOwned>(&mut self, name: &str) -> Option<T> {
        let event = self.events.remove(self.next_input(name)?)?;
        T::deserialize(event.input(name)?).ok()
    }

    /// Like [`Self::input`], but discards all events before the input, including requests.
    pub fn skip_to<T: DeserializeOwned>(&mut self, name: &str) -> Option<T> {
        let position = self.events.iter().position(|it| it.input(name).is_some())?;
        self.events.drain(..position);
        self.input(name)
    }

    /// The next recorded response, provided that its request matches.
    pub fn answer(&mut self, sent: &RecordedRequest) -> Result<Received, S3Error> {
        while let Some(event) = self.events.pop_front() {
            match event {
                RecordedEvent::Exchange { request, answer } if is_same(&request, sent) => {
                    return answer;
                }
                RecordedEvent::Exchange { .. } => break,
                // The recorded run waited before its next request and the case no longer does, so that response does
                // not apply.
                RecordedEvent::Input(name, _) if name == "wait_s" => break,
                _ => {}
            }
        }
        self.diverge(format!("this {} request", sent.operation));
        Err(Unreachable::Broken("not recorded".to_owned()).into())
    }

    /// Ends the replay, because the case needs something that was not recorded.
    pub fn diverge(&mut self, description: String) {
        self.events.clear();
        self.divergence.get_or_insert(description);
    }
}

fn is_same(old: &RecordedRequest, new: &RecordedRequest) -> bool {
    let has_same_body = old.body == new.body
        || match (&old.body, &new.body) {
            // The new request may contain a literal account number that was redacted in the recording.
            (RecordedBody::Text(left), RecordedBody::Text(right)) => {
                !old.carries_items() && without_accounts(left) == without_accounts(right)
            }
            _ => false,
        };
    has_same_body && (old.operation, old.caller, &old.address) == (new.operation, new.caller, &new.address)
}

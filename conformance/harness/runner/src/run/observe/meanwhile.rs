//! Sends the next writes of a case from other clients while a call is still waiting for its response.
//!
//! For example, step 3 is CreateBackup, and steps 4 and 5 are writes that the case marks as overlapping with it. The
//! writes are sent ahead, one after the other or all at once, while CreateBackup is in flight. When the case reaches
//! step 4, that step checks the stored response. A write that was not sent ahead, because CreateBackup returned first,
//! is sent at its own step, so the service gets the same requests either way.

use std::collections::VecDeque;
use std::time::Duration;

use lookback_case_format::bind::Bindings;
use lookback_case_format::program::{Action, Overlap};
use lookback_client::pace::per_second;
use lookback_client::{RawAnswer, Request, Unreachable};

use super::cursor::Cursor;
use super::env::Env;

/// The pause before the first write. Each further pause is twice as long, so that a few writes cover both short and
/// long calls.
const FIRST_PAUSE: Duration = Duration::from_micros(500);

#[derive(Default)]
pub struct Meanwhile {
    /// The writes that go with the next request of the case.
    planned: Vec<Request>,
    /// Whether the writes are sent concurrently, instead of one after the other.
    at_once: bool,
    /// The writes that were sent ahead, each with its response.
    sent: VecDeque<(Request, Result<RawAnswer, Unreachable>)>,
    /// The positions of the steps whose writes may have been sent ahead.
    positions: std::ops::Range<usize>,
}

impl Meanwhile {
    /// Prepares the writes that overlap with the first of these steps, which is the current one.
    pub fn plan(&mut self, env: Env<'_>, at: &Cursor, bindings: &Bindings, steps: &[Action]) {
        let [position] = *at.path.as_slice() else {
            return;
        };
        let first_group = steps.first().and_then(Action::group);
        let mut groups = first_group.map(|_| env.program.groups()).into_iter().flatten();
        let group = groups.find(|(start, _, _)| *start == position);
        self.at_once = matches!(group, Some((_, Overlap::Together, _)));
        let others = group.iter().flat_map(|(_, _, steps)| *steps).skip(1);
        let mut writes = Vec::new();
        for (operation, input) in others.filter_map(Action::request) {
            let Ok(input) = bindings.value(input) else {
                break;
            };
            writes.push(Request::of(operation, &input));
        }
        if !writes.is_empty() {
            self.positions = position + 1..position + 1 + writes.len();
        }
        // A restart before the call would break the connection of a write.
        let is_restarted = env.instance.is_some_and(|it| it.is_persistent());
        let is_lacking = |it| env.options.shared.lacks.reason_not_to_send(it).is_some();
        // If the first request is declared unsupported, the writes would overlap with whatever is sent in its place.
        let first = steps.first().and_then(Action::request).filter(|_| !writes.is_empty());
        let first = first.map(|(operation, input)| Request::of(operation, input));
        let lacks_one = writes.iter().chain(&first).any(is_lacking);
        // A paced run keeps to the rate.
        let exceeds_rate =
            |write: &Request| per_second(write.operation.name()).is_some_and(|rate| writes.len() >= rate as usize);
        let is_too_fast = env.shared().is_paced(&env.program.id) && writes.iter().any(exceeds_rate);
        if is_restarted || is_too_fast || env.journal.is_replay() || lacks_one {
            writes.clear();
        }
        self.planned = writes;
    }

    /// How many writes go with the next request.
    pub(super) fn planned_count(&self) -> usize {
        self.planned.len()
    }

    /// Whether the writes of later steps may already have been sent, so that a scan of the table would mislead.
    pub(super) fn may_be_ahead(&self, at: &Cursor) -> bool {
        let position = at.path.first();
        position.is_some_and(|it| self.positions.contains(it))
    }

    /// Whether the case has ended before the steps of writes that may have been sent ahead. The table tracker does not
    /// know about such writes.
    pub fn has_ended_amid_writes(&self, at: &Cursor) -> bool {
        let position = at.path.first();
        position.is_some_and(|it| self.positions.contains(&(it + 1)))
    }

    /// Sends a request, together with the planned writes, unless it was sent ahead itself.
    pub(super) async fn call(&mut self, env: Env<'_>, request: &Request) -> Result<RawAnswer, Unreachable> {
        if let Some((_, answer)) = self.sent.pop_front_if(|(it, _)| it.body == request.body) {
            return answer;
        }
        let writes = std::mem::take(&mut self.planned);
        if writes.is_empty() {
            return env.call(request).await;
        }
        let (answered, mut has_answer) = tokio::sync::watch::channel(false);
        let first = async {
            let answer = env.call(request).await;
            answered.send_replace(true);
            answer
        };
        let send = |write: Request| async {
            let answer = env.service.call(&write).await;

            // A write that has not reached the service is sent again at its own step.
            (!matches!(answer, Err(Unreachable::Refused(_)))).then_some((write, answer))
        };
        let others = async {
            if self.at_once {
                let sent = futures::future::join_all(writes.into_iter().map(send)).await;
                return sent.into_iter().flatten().collect();
            }
            let mut sent = VecDeque::new();
            let mut pause = FIRST_PAUSE;
            for write in writes {
                let first_answer = has_answer.wait_for(|it| *it);
                if tokio::time::timeout(pause, first_answer).await.is_ok() {
                    break;
                }
                pause *= 2;
                let Some(exchange) = send(write).await else {
                    break;
                };
                sent.push_back(exchange);
            }
            sent
        };
        let (answer, sent) = futures::join!(first, others);
        self.sent = sent;
        answer
    }
}

//! Injects the [fault](lookback_case_format::case::fault) of a step, and then does what a client would do until the
//! call has taken effect.
//!
//! The step gets one response, as if nothing had happened. So its expectations, the tracker and all later steps hold
//! as they are.
//!
//! | module | fault |
//! | --- | --- |
//! | `network` | a request or a response is lost or duplicated |
//! | `job` | a restart interrupts the work that a call has started |
//! | `restart` | the step `$restart`, with its `descriptions` and its `load` |

mod descriptions;
mod job;
mod load;
mod network;
mod restart;

use futures::future::BoxFuture;
pub use job::arn as job_arn;
pub use restart::run_restart;

use lookback_client::{Caller, RawAnswer, Request};

use super::session::Session;
use super::source_scan::end_states;
use crate::run::Answer;
use lookback_case_format::case::fault::Fault;
use lookback_judge::journal::Stop;
use lookback_judge::tracker::TableTracker;

/// Sends the request of a step with its fault. If the service rejects it, the fault is kept for the next try of a poll.
pub fn deliver<'s>(
    session: &'s mut Session<'_>,
    fault: Fault,
    request: &'s Request,
) -> BoxFuture<'s, Result<Answer, Stop>> {
    Box::pin(deliver_aside(session, fault, request))
}

async fn deliver_aside(session: &mut Session<'_>, fault: Fault, request: &Request) -> Result<Answer, Stop> {
    let was = session.step_aside(Caller::Own);
    let answer = match fault.shutdown() {
        Some(shutdown) => job::interrupt(session, shutdown, request).await,
        None => network::retry(session, fault, request).await,
    };
    let ambiguous_write = session.attempt.ambiguous_write.take();
    session.step_back(was);
    if let Some(write) = ambiguous_write {
        session.attempt.ambiguous_write.get_or_insert(write);
    }
    let answer = answer?;
    session.calls.fault = (!answer.is_ok()).then_some(fault);
    session.calls.last_exchange = Some((request.clone(), Some(answer.clone())));
    // Whatever a relation expects of a first response need not hold of this one, so for them the call has had none.
    if answer.is_ok() {
        session.observers.relations.judge(request, &empty_answer(500));
    }
    Ok(answer)
}

/// Keeps what the tables have shown so far from counting as evidence of what they hold after a restart.
pub async fn end_states_at_restart(session: &mut Session<'_>) -> Result<(), Stop> {
    let states = session.tracker().map(TableTracker::states_ended_by_restart);
    end_states(session, states.unwrap_or_default(), true).await
}

fn empty_answer(status: u16) -> Answer {
    Answer::new(RawAnswer { status, body: b"{}".to_vec(), ..RawAnswer::default() })
}

fn has_error_among(answer: &Answer, errors: &[&str]) -> bool {
    answer.error().is_some_and(|it| errors.contains(&it))
}

pub fn is_not_found(answer: &Answer) -> bool {
    (answer.error()).is_some_and(|it| it.ends_with("NotFoundException"))
}

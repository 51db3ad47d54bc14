//! Injects the [fault](lookback_case_format::case::fault) of a step, and then does what a client would do until the
//! call has taken effect.
//!
//! For example, the connection is closed before the response to CreateBackup arrives, and the request is sent again.
//! The step sees only one response, as if there had been no fault, so a case needs no special expectations for faults.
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
    Box::pin(deliver_with_fault(session, fault, request))
}

async fn deliver_with_fault(session: &mut Session<'_>, fault: Fault, request: &Request) -> Result<Answer, Stop> {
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
    // The relations (rules that all responses must satisfy) assume a first response, which this may not be. So they are
    // told that the call got HTTP 500, which leaves its outcome open.
    if answer.is_ok() {
        session.observers.relations.judge(request, &empty_answer(500));
    }
    Ok(answer)
}

/// Tells the table tracker that any table may have other items after a restart, so that earlier scans prove nothing
/// about what it holds afterwards.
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

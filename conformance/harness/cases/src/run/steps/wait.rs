//! The `wait_s` step of a case: lets time pass.

use std::time::Duration;

use super::catch_up::pass_expiry;
use crate::case::WaitStep;
use crate::journal::{Stop, Suspension};
use crate::margins::{LAG_WAIT_S, NO_LAG_WAIT_S};
use crate::run::observe::control::before_wait;
use crate::run::observe::session::Session;
use crate::transcript::evidence::TableEvidence;
use crate::verdict::reason::Prerequisite;

pub async fn run_wait(session: &mut Session<'_>, step: &WaitStep) -> Result<(), Stop> {
    if step.is_for_lag() {
        session.note(TableEvidence::LagPassed);
    }
    // After a wait, later steps no longer rely on a temporary status such as CREATING.
    session.attempt.transient_status = None;
    let seconds = match session.at.resume_point.take() {
        Some(resume_point) => resume_point.left_s,
        None if step.is_for_lag() && session.env.has_movable_clock() => LAG_WAIT_S,
        None if step.is_for_lag() => match session.resources.timed.has_no_lag(session.env).await? {
            true => return Ok(()),
            false => LAG_WAIT_S - NO_LAG_WAIT_S,
        },
        None => session.limit(&Some(step.wait_s.clone()), 0.0).await?,
    };
    if Duration::try_from_secs_f64(seconds).is_err() {
        return Err(session.fail_with("a time", &seconds.to_string()));
    }
    session.env.journal.require_same_seconds("wait_s", seconds);
    if seconds > session.env.options.wait_s_max && !session.env.has_movable_clock() {
        return Err(match session.env.options.keeper {
            Some(_) => Stop::Suspend(Suspension::Wait { left_s: seconds }),
            None => Stop::Unsupported(Prerequisite::MovableClock.reason()),
        });
    }
    before_wait(session, seconds).await;
    let window_goal_s = session
        .resources
        .timed
        .window_goal_s(session.env, seconds)
        .await?;
    let left_s = pass_expiry(session, seconds).await?;
    session.env.wait_without_slot(left_s).await?;
    match window_goal_s {
        Some(goal_s) => {
            session
                .resources
                .timed
                .wait_for_windows(session.env, goal_s)
                .await
        }
        None => Ok(()),
    }
}

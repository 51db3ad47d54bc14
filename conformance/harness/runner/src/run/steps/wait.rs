//! The `wait_s` step of a case: lets time pass, by moving the service's clock or by sleeping.
//!
//! A wait may be for the *lag*: the time until the present becomes restorable by point-in-time recovery, which is five
//! minutes on DynamoDB. On a real clock, such a wait ends early if the service has no lag.

use std::time::Duration;

use lookback_case_format::case::WaitStep;
use lookback_case_format::program::Action;
use lookback_case_format::recovery_paths::compares_data;
use lookback_findings::margins::{LAG_WAIT_S, NO_LAG_WAIT_S};
use lookback_findings::verdict::reason::Prerequisite;
use lookback_judge::journal::{Stop, Suspension};
use lookback_judge::tracker::evidence::TableEvidence;

use super::catch_up::pass_expiry;
use super::continuation::is_read;
use crate::run::observe::session::Session;
use crate::run::observe::source_scan::before_wait;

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
            Some(true) => return Ok(()),
            _ => LAG_WAIT_S - NO_LAG_WAIT_S,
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
    let window_goal_s = session.resources.timed.window_goal_s(session.env, seconds).await?;
    let measured_s = stop_if_lag_is_too_long(session, seconds).await?;
    let left_s = pass_expiry(session, seconds - measured_s).await?;
    session.env.wait_without_slot(left_s).await?;
    match window_goal_s {
        Some(goal_s) => session.resources.timed.wait_for_windows(session.env, goal_s).await,
        None => Ok(()),
    }
}

/// Ends a case as unsupported now if a later wait for the lag would exceed `--max-wait`, so that it does not sleep in
/// vain. Measuring the lag uses the first seconds of this wait; returns how many.
async fn stop_if_lag_is_too_long(session: &Session<'_>, seconds: f64) -> Result<f64, Stop> {
    let env = session.env;
    let has_time_for_lag =
        env.has_movable_clock() || env.options.keeper.is_some() || LAG_WAIT_S - NO_LAG_WAIT_S <= env.options.wait_s_max;
    let later_steps = match session.at.path[..] {
        [index] => env.program.steps.get(index + 1..),
        _ => None,
    };
    let is_due = !has_time_for_lag && seconds >= NO_LAG_WAIT_S && later_steps.is_some_and(needs_lag_first);
    if !env.journal.flag("measures_lag_early", is_due) {
        return Ok(0.0);
    }
    match session.resources.timed.has_no_lag(env).await? {
        Some(false) => Err(Stop::Unsupported(Prerequisite::MovableClock.reason())),
        _ => Ok(NO_LAG_WAIT_S),
    }
}

/// Whether these steps wait for the lag before they read anything.
fn needs_lag_first(steps: &[Action]) -> bool {
    let deciding = steps.iter().find(|step| match step {
        Action::Wait(wait) => wait.is_for_lag(),
        Action::Let(_) => false,
        Action::Call(_) | Action::Round(_) => is_read(step) || compares_data(step),
        _ => true,
    });
    matches!(deciding, Some(Action::Wait(_)))
}

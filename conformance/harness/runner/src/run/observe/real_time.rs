//! Continues a poll in real time once its virtual time is used up: a service may work in threads and on real timers.
//!
//! While the response shows a status such as CREATING, the poll lasts up to `wait_s_max`. Any other response gets only
//! a few seconds to change: its [grace period](lookback_client::wait::grace).

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use lookback_client::wait::Wait;
use lookback_client::wait::grace::{Awaited, GRACE, SHORT_GRACE};
use lookback_differential_fields::stale::is_eventually_consistent;

use super::filling::read_index;
use super::poll::{STUCK_POLLS_MAX, is_pending};
use super::session::Session;
use crate::run::Shared;

/// The part of one poll that takes real time.
pub struct RealTime {
    wait: Wait,
    within_s: f64,
    can_fail: bool,
    /// When the grace period began, relative to the start of the wait: the last time that a change was expected.
    grace_from: Duration,
    shared: Arc<Shared>,
    /// What the current grace period waits for. If the poll ends during it, `drop` records that waiting has helped.
    in_grace: Option<Awaited>,
}

impl RealTime {
    pub fn new(session: &Session<'_>, within_s: f64, can_fail: bool) -> Self {
        Self {
            wait: session.resources.timed.real_wait(session.env, within_s),
            within_s,
            can_fail,
            grace_from: Duration::ZERO,
            shared: session.env.options.shared.clone(),
            in_grace: None,
        }
    }

    pub fn elapsed(&self) -> Duration {
        self.wait.elapsed()
    }

    pub fn elapsed_s(&self) -> f64 {
        self.wait.elapsed().as_secs() as f64
    }

    /// Pauses before the next request. Returns `false` instead if no time is left.
    pub async fn pause(&mut self, session: &Session<'_>) -> bool {
        let operation = session.calls.last_request().map(|it| it.operation).unwrap_or_default();
        let is_pending = is_at_work(session);
        let expects_change = match is_pending {
            true => {
                self.can_fail
                    && self.shared.stuck_polls.load(Ordering::Relaxed) < STUCK_POLLS_MAX
                    && !session.is_stuck_again(self.wait.elapsed())
            }
            false => awaits_expiry(session) && session.resources.timed.may_see_expiry(session.env),
        };
        if expects_change {
            self.grace_from = self.wait.elapsed();
        }
        let awaited = match session.calls.last_request() {
            Some(read) if is_eventually_consistent(read) => Awaited::Items,
            _ => Awaited::Response(operation.to_string()),
        };
        let may_help = self.shared.graces.may_help(&awaited);
        // Once a case has found wrong items, more of them are no sign of a delay, and could not change its verdict.
        let is_settled =
            operation.is_about_items() && session.env.journal.current().failures().any(|it| it.has_wrong_items());
        let grace = if self.can_fail && may_help && !is_pending && !is_settled { GRACE } else { SHORT_GRACE };
        self.in_grace = (self.can_fail && !is_pending).then_some(awaited);
        session.env.release_slot_after(&self.wait);
        if (expects_change || self.wait.elapsed() < self.grace_from + grace)
            && self.wait.pause(session.env.target).await.is_ok()
        {
            return true;
        }
        if let Some(awaited) = self.in_grace.take() {
            self.shared.graces.note_fruitless(awaited, self.wait.elapsed());
        }
        if self.is_cut_short(session) && !session.is_stuck_again(self.wait.elapsed()) {
            self.shared.stuck_polls.fetch_add(1, Ordering::Relaxed);
        }
        false
    }

    /// Whether the service is still at work, and has had less real time than the case allows.
    pub fn is_cut_short(&self, session: &Session<'_>) -> bool {
        let lacks_time_for_expiry =
            awaits_expiry(session) && session.resources.timed.lacks_time_for_expiry(session.env);
        self.can_fail
            && (is_at_work(session) || lacks_time_for_expiry)
            && self.wait.elapsed().as_secs_f64() < self.within_s
    }
}

/// Whether the last response says that the service is still working on something.
fn is_at_work(session: &Session<'_>) -> bool {
    match &session.calls.last_exchange {
        Some((request, Some(answer))) => is_pending(request.operation, answer),
        _ => false,
    }
}

/// Whether the poll may be waiting for the deletion of expired items. Reads of an index do not count, because items
/// expire in the table, and the index only follows it.
fn awaits_expiry(session: &Session<'_>) -> bool {
    let request = session.calls.last_request();
    request.is_some_and(|it| it.operation.is_about_items() && read_index(it).is_none())
}

impl Drop for RealTime {
    fn drop(&mut self) {
        if let Some(awaited) = self.in_grace.take() {
            self.shared.graces.note_help(awaited);
        }
    }
}

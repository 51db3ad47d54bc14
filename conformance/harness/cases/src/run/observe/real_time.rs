//! Continues a poll in real time once its virtual time is used up: a service may work in threads and on real timers.
//!
//! While a status is pending, the poll lasts up to `wait_s_max`. Any other response has a shorter time to change, its *grace*.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use lookback_client::wait::Wait;

use super::poll::{STUCK_POLLS_MAX, is_item_operation, is_pending};
use super::session::Session;
use crate::run::Shared;
use crate::sync::lock;

/// The longest recorded delay that no status announces, that of a SYSTEM backup in its listing, is 10 s.
const GRACE: Duration = Duration::from_secs(12);
/// The grace of a poll that cannot fail, or whose operation is known not to need one.
const SHORT_GRACE: Duration = Duration::from_millis(250);

/// An operation is known not to need a grace if this many have run out, and none has helped.
const FRUITLESS_GRACES_MAX: usize = 3;

/// For each operation, how many graces have run out; `None` once one has helped.
#[derive(Debug, Default)]
pub struct Graces(Mutex<BTreeMap<String, Option<usize>>>);

impl Graces {
    fn with<T>(&self, operation: &str, action: impl FnOnce(&mut Option<usize>) -> T) -> T {
        let mut counts = lock(&self.0);
        action(counts.entry(operation.to_owned()).or_insert(Some(0)))
    }
}

/// The part of one poll that takes real time.
pub struct RealTime {
    wait: Wait,
    within_s: f64,
    can_fail: bool,
    /// How long the wait had lasted when a change was last to be expected.
    grace_from: Duration,
    shared: Arc<Shared>,
    /// The operation whose grace is running. If the poll ends meanwhile, the grace has helped.
    in_grace: Option<String>,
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
        let operation = session.calls.last_request().map_or("", |it| &it.operation);
        let is_pending = session.calls.last_answer().is_some_and(is_pending);
        let expects_change = match is_pending {
            true => {
                self.can_fail
                    && self.shared.stuck_polls.load(Ordering::Relaxed) < STUCK_POLLS_MAX
                    && !session.is_stuck_again(self.wait.elapsed())
            }
            false => {
                is_item_operation(operation) && session.resources.timed.may_see_expiry(session.env)
            }
        };
        if expects_change {
            self.grace_from = self.wait.elapsed();
        }
        let may_help = self.shared.graces.with(operation, |count| {
            count.is_none_or(|it| it < FRUITLESS_GRACES_MAX)
        });
        // Once a case has found wrong items, more of them are no sign of a delay, and could not change its verdict.
        let is_settled = is_item_operation(operation)
            && session
                .env
                .journal
                .current()
                .failures()
                .any(|it| it.has_wrong_items());
        let grace = if self.can_fail && may_help && !is_pending && !is_settled {
            GRACE
        } else {
            SHORT_GRACE
        };
        self.in_grace = (self.can_fail && !is_pending).then(|| operation.to_owned());
        session.env.release_slot_after(&self.wait);
        if (expects_change || self.wait.elapsed() < self.grace_from + grace)
            && self.wait.pause(session.env.target).await.is_ok()
        {
            return true;
        }
        // A shorter limit than the grace shows nothing about the operation.
        if self.in_grace.take().is_some() && self.wait.elapsed() >= GRACE {
            self.shared
                .graces
                .with(operation, |count| *count = count.map(|it| it + 1));
        }
        if self.is_cut_short(session) && !session.is_stuck_again(self.wait.elapsed()) {
            self.shared.stuck_polls.fetch_add(1, Ordering::Relaxed);
        }
        false
    }

    /// Whether the service is still at work, and has had less real time than the case allows.
    pub fn is_cut_short(&self, session: &Session<'_>) -> bool {
        let request = session.calls.last_request();
        let awaits_expiry = request.is_some_and(|it| is_item_operation(&it.operation))
            && session.resources.timed.lacks_time_for_expiry(session.env);
        self.can_fail
            && (session.calls.last_answer().is_some_and(is_pending) || awaits_expiry)
            && self.wait.elapsed().as_secs_f64() < self.within_s
    }
}

impl Drop for RealTime {
    fn drop(&mut self) {
        if let Some(operation) = &self.in_grace {
            self.shared.graces.with(operation, |count| *count = None);
        }
    }
}

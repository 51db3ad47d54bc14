//! Bounds how far a run may exceed its `--minutes`.
//!
//! When that time is up, a run still finishes what its verdict needs. It gives up if one job of the service, or one
//! start of the service, keeps it waiting for [`WAIT_MAX`], and in any case after the excess given to
//! [`TimeLimit::set`]. Unfinished tests then get no verdict.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

/// How long one job or one start may keep a run waiting after its time is up.
pub const WAIT_MAX: Duration = Duration::from_secs(30);
/// Why something is not judged after a run has given up.
pub const GIVEN_UP: &str = "the time of --minutes ran out before the service had finished; give more";

/// The time limit of one run, which its clones share. By default there is none.
#[derive(Clone, Debug, Default)]
pub struct TimeLimit(Arc<Mutex<Option<State>>>);

#[derive(Debug)]
struct State {
    is_up_at: Instant,
    excess_max: Duration,
    has_given_up: bool,
}

impl TimeLimit {
    /// Sets when the time is up, and by how much the run may exceed it. A run that had given up goes on.
    pub fn set(&self, is_up_at: Instant, excess_max: Duration) {
        *self.state() = Some(State { is_up_at, excess_max, has_given_up: false });
    }

    fn state(&self) -> MutexGuard<'_, Option<State>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether the caller has to abandon a wait that began at this time. All other work of the run then ends too.
    pub fn ends_wait(&self, began_at: Instant) -> bool {
        let Some(state) = &mut *self.state() else {
            return false;
        };
        let has_waited_too_long = began_at.max(state.is_up_at).elapsed() > WAIT_MAX;
        let is_too_late = state.is_up_at.elapsed() > state.excess_max;
        state.has_given_up |= has_waited_too_long || is_too_late;
        state.has_given_up
    }

    /// Whether some work was abandoned.
    pub fn has_given_up(&self) -> bool {
        self.state().as_ref().is_some_and(|it| it.has_given_up)
    }

    /// The limit of a wait that begins now, and would otherwise have `wait_max`.
    pub fn shorten(&self, wait_max: Duration) -> Duration {
        let Some(state) = &*self.state() else {
            return wait_max;
        };
        let left = state.is_up_at.saturating_duration_since(Instant::now());
        wait_max.min(left + WAIT_MAX)
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn of_100_s() -> TimeLimit {
        let limit = TimeLimit::default();
        limit.set(Instant::now() + 100 * SECOND, 600 * SECOND);
        limit
    }

    #[tokio::test(start_paused = true)]
    async fn a_wait_counts_from_the_end_of_the_time_and_ends_all_work() {
        let (limit, began_at) = (of_100_s(), Instant::now());
        assert_eq!(limit.shorten(Duration::MAX), 130 * SECOND);
        advance(130 * SECOND).await;
        assert!(!limit.ends_wait(began_at));
        advance(SECOND).await;
        assert!(!limit.ends_wait(Instant::now()) && !limit.has_given_up());
        assert!(limit.ends_wait(began_at));
        assert!(limit.ends_wait(Instant::now()) && limit.has_given_up());
    }

    #[tokio::test(start_paused = true)]
    async fn work_that_never_waits_ends_after_the_further_time() {
        let limit = of_100_s();
        advance(700 * SECOND).await;
        assert!(!limit.ends_wait(Instant::now()));
        advance(SECOND).await;
        assert!(!limit.has_given_up());
        assert!(limit.ends_wait(Instant::now()));
        assert!(!TimeLimit::default().ends_wait(Instant::now()));
    }
}

//! Ends a run whose `--minutes` are over.
//!
//! The run then abandons its requests, its waits and the starts of its service. Unfinished tests get no verdict.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

/// [`TimeLimit::shorten`] leaves a wait this much time, because a correct service may need it to create a table.
const WAIT_MIN: Duration = Duration::from_secs(30);
/// Why something is not judged after a run has given up.
pub const GIVEN_UP: &str = "the time of --minutes ran out before the service had finished; give more";

/// The time limit of one run, which its clones share. By default there is none.
#[derive(Clone, Debug, Default)]
pub struct TimeLimit(Arc<Mutex<Option<State>>>);

#[derive(Debug)]
struct State {
    gives_up_at: Instant,
    has_given_up: bool,
}

impl TimeLimit {
    pub fn set(&self, gives_up_at: Instant) {
        *self.state() = Some(State { gives_up_at, has_given_up: false });
    }

    fn state(&self) -> MutexGuard<'_, Option<State>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether the caller has to abandon its work. If so, the run has [given up](Self::has_given_up).
    pub fn ends_work(&self) -> bool {
        let Some(state) = &mut *self.state() else {
            return false;
        };
        state.has_given_up |= Instant::now() > state.gives_up_at;
        state.has_given_up
    }

    /// Whether some work was abandoned. That the time has passed does not mean so.
    pub fn has_given_up(&self) -> bool {
        self.state().as_ref().is_some_and(|it| it.has_given_up)
    }

    /// The limit of a wait that begins now, and would otherwise have `wait_max`.
    pub fn shorten(&self, wait_max: Duration) -> Duration {
        let Some(state) = &*self.state() else {
            return wait_max;
        };
        let left = state.gives_up_at.saturating_duration_since(Instant::now());
        wait_max.min(left.max(WAIT_MIN))
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[tokio::test(start_paused = true)]
    async fn a_run_gives_up_when_it_has_work_after_its_time() {
        let limit = TimeLimit::default();
        limit.set(Instant::now() + 100 * SECOND);
        assert_eq!(limit.shorten(Duration::MAX), 100 * SECOND);
        advance(100 * SECOND).await;
        assert!(!limit.ends_work());
        assert_eq!(limit.shorten(Duration::MAX), WAIT_MIN);
        advance(SECOND).await;
        assert!(!limit.has_given_up());
        assert!(limit.ends_work() && limit.has_given_up());
        assert!(!TimeLimit::default().ends_work());
    }
}

//! Proves from the times of Lookback's own calls that a call was within its operation's documented rate.
//!
//! For example, ListBackups allows 5 calls a second. If it is throttled although Lookback has made only 2 calls in the
//! last second, the service throttles too early.
//!
//! A call reaches the service at some time between its request and its response. So another call counts against the
//! limit unless it had its response a whole second before this request, both in real time and on the movable clock. A
//! slow machine makes more calls count, and never fewer. Rejected calls count too, and so do those of other accounts
//! and regions.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

use crate::pace::per_second;

/// A second, and a little more for a service with a coarse clock.
const WINDOW: Duration = Duration::from_millis(1_010);

/// The latest calls to one service, of the operations that have a documented rate.
#[derive(Debug)]
pub(crate) struct RecentCalls {
    /// When the recording began. Nothing is proved in the first second, because an earlier client may have used up a
    /// limit.
    began: Moment,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// How far Lookback has moved the service's clock.
    moved: Duration,
    operations: BTreeMap<String, Calls>,
}

/// The calls of one operation.
#[derive(Debug, Default)]
struct Calls {
    in_flight_count: usize,
    /// When the latest ones have ended. They are at most as many as the rate allows in a second.
    ended: VecDeque<Moment>,
}

#[derive(Clone, Copy, Debug)]
struct Moment {
    real: Instant,
    moved: Duration,
}

impl State {
    fn now(&self) -> Moment {
        Moment { real: Instant::now(), moved: self.moved }
    }
}

impl RecentCalls {
    pub(crate) fn new() -> Self {
        let state = State::default();
        Self { began: state.now(), state: Mutex::new(state) }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Call this after the clock has moved.
    pub(crate) fn note_moved(&self, time: Duration) {
        let mut state = self.state();
        state.moved = state.moved.saturating_add(time);
    }

    /// Call this before a request is sent. `None` if its operation has no documented rate.
    pub(crate) fn begin<'a>(&'a self, operation: &'a str) -> Option<InFlightCall<'a>> {
        let rate = per_second(operation)? as usize;
        let mut state = self.state();
        let sent = state.now();
        let calls = state.operations.entry(operation.to_owned()).or_default();
        calls.in_flight_count += 1;
        Some(InFlightCall { recent: self, operation, rate, sent })
    }
}

/// A call, which ends when this is dropped.
pub(crate) struct InFlightCall<'a> {
    recent: &'a RecentCalls,
    operation: &'a str,
    rate: usize,
    sent: Moment,
}

impl InFlightCall<'_> {
    /// Ends a call that has its response. Returns whether it was certainly within the rate, whenever it reached the
    /// service.
    pub(crate) fn end(self, has_movable_clock: bool) -> bool {
        let is_recent = |ended: &Moment| {
            let is_recent_on_clock = self.sent.moved.saturating_sub(ended.moved) <= WINDOW;
            self.sent.real.duration_since(ended.real) <= WINDOW || (has_movable_clock && is_recent_on_clock)
        };
        let state = self.recent.state();
        let Some(calls) = state.operations.get(self.operation) else {
            return false;
        };
        let ended_count = calls.ended.iter().filter(|it| is_recent(it)).count();
        !is_recent(&self.recent.began) && calls.in_flight_count + ended_count <= self.rate
    }
}

impl Drop for InFlightCall<'_> {
    fn drop(&mut self) {
        let mut state = self.recent.state();
        let now = state.now();
        if let Some(calls) = state.operations.get_mut(self.operation) {
            calls.in_flight_count -= 1;
            calls.ended.push_front(now);
            calls.ended.truncate(self.rate);
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    const OPERATION: &str = "ListBackups";
    const LONG: Duration = Duration::from_secs(2);

    /// How many of so many calls in a row are within the rate.
    fn within_count(recent: &RecentCalls, call_count: usize, has_movable_clock: bool) -> usize {
        let is_within = |_: &usize| recent.begin(OPERATION).unwrap().end(has_movable_clock);
        (0..call_count).filter(is_within).count()
    }

    #[tokio::test(start_paused = true)]
    async fn a_second_has_room_for_the_documented_calls_once_the_past_is_known() {
        let recent = RecentCalls::new();
        assert_eq!(within_count(&recent, 1, false), 0);
        for _ in 0..2 {
            sleep(LONG).await;
            assert_eq!(within_count(&recent, 20, false), 5);
        }
        sleep(Duration::from_secs(1)).await;
        assert_eq!(within_count(&recent, 1, false), 0);
    }

    #[tokio::test(start_paused = true)]
    async fn slow_calls_may_have_arrived_at_any_time() {
        let recent = RecentCalls::new();
        sleep(LONG).await;
        let mut slow = Vec::from_iter((0..5).map(|_| recent.begin(OPERATION).unwrap()));
        sleep(LONG).await;
        assert_eq!(within_count(&recent, 1, false), 0);
        let slowest = slow.pop().unwrap();
        drop(slow);
        sleep(LONG).await;
        assert!(!slowest.end(false));
    }

    #[tokio::test(start_paused = true)]
    async fn the_second_has_to_pass_on_both_clocks() {
        let recent = RecentCalls::new();
        sleep(LONG).await;
        assert_eq!(within_count(&recent, 5, true), 0);
        recent.note_moved(LONG);
        assert_eq!(within_count(&recent, 5, true), 0);
        recent.note_moved(LONG);
        sleep(LONG).await;
        assert_eq!(within_count(&recent, 6, true), 5);
    }
}

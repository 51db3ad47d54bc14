//! The built-in virtual clock, which advances when the program is idle.
//!
//! Executors do not report idleness, so the sleep with the earliest deadline detects it by yielding repeatedly. After
//! [`IDLE_POLLS`] polls without activity, the clock jumps to that deadline. Other threads, sockets and timers are not
//! detected. The clock stops at [`END_US`], the latest time that the model supports.

use std::collections::BTreeMap;
use std::future::Future;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use lookback_reference::END_US;

/// How many times the earliest sleep yields before the clock jumps. Each link in a chain of task
/// wake-ups needs one poll.
const IDLE_POLLS: u32 = 64;

/// A deadline in microseconds since the Unix epoch, and a sequence number to break ties.
type Deadline = (i64, u64);

/// The current time and the sleeping tasks.
#[derive(Debug)]
pub(crate) struct Timers(Mutex<State>);

#[derive(Debug)]
struct State {
    now_us: i64,
    sleepers: BTreeMap<Deadline, Waker>,
    /// Counts new sleeps and clock advances, including the advance that each call to the service makes.
    /// The program is considered busy while this grows.
    activity_count: u64,
}

impl Timers {
    pub fn new(start_us: i64) -> Self {
        Self(Mutex::new(State { now_us: start_us, sleepers: BTreeMap::new(), activity_count: 0 }))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn now_us(&self) -> i64 {
        self.state().now_us
    }

    /// Advances the clock and wakes the tasks that are due.
    pub fn advance(&self, us: i64) {
        let mut state = self.state();
        state.activity_count += 1;
        let to_us = state.now_us.saturating_add(us);
        let woken = state.jump_to(to_us);
        drop(state);
        wake(woken);
    }

    pub fn sleep(self: &Arc<Self>, duration: Duration) -> VirtualSleep {
        let mut state = self.state();
        state.activity_count += 1;
        let us = i64::try_from(duration.as_micros()).unwrap_or(i64::MAX);
        VirtualSleep {
            deadline: (state.now_us.saturating_add(us).min(END_US), state.activity_count),
            timers: Arc::clone(self),
            activity_count: 0,
            idle_polls: 0,
        }
    }
}

impl State {
    /// Moves the clock forward. Returns the wakers of all due tasks and of the next one, which takes over idle
    /// detection.
    fn jump_to(&mut self, to_us: i64) -> Vec<Waker> {
        self.now_us = self.now_us.max(to_us.min(END_US));
        let later = self.sleepers.split_off(&(self.now_us, u64::MAX));
        let due = std::mem::replace(&mut self.sleepers, later);
        due.into_values().chain(self.earliest_waker()).collect()
    }

    fn earliest_waker(&self) -> Option<Waker> {
        self.sleepers.first_key_value().map(|(_, waker)| waker.clone())
    }
}

/// Call this without holding the lock, because a waker runs executor code.
fn wake(wakers: impl IntoIterator<Item = Waker>) {
    wakers.into_iter().for_each(Waker::wake);
}

#[derive(Debug)]
#[must_use = "a sleep does nothing unless it is awaited"]
pub(crate) struct VirtualSleep {
    timers: Arc<Timers>,
    deadline: Deadline,
    /// The activity count at the previous poll.
    activity_count: u64,
    /// The number of consecutive polls without activity.
    idle_polls: u32,
}

impl Future for VirtualSleep {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        let timers = Arc::clone(&self.timers);
        let mut state = timers.state();
        if state.now_us >= self.deadline.0 {
            return Poll::Ready(());
        }
        state.sleepers.insert(self.deadline, context.waker().clone());
        if state.sleepers.first_key_value().map(|(deadline, _)| *deadline) != Some(self.deadline) {
            // The earlier sleep wakes this one when it ends.
            return Poll::Pending;
        }
        if self.activity_count != state.activity_count {
            self.activity_count = state.activity_count;
            self.idle_polls = 0;
        }
        self.idle_polls += 1;
        if self.idle_polls < IDLE_POLLS {
            context.waker().wake_by_ref();
            return Poll::Pending;
        }
        state.sleepers.remove(&self.deadline);
        let woken = state.jump_to(self.deadline.0);
        drop(state);
        wake(woken);
        Poll::Ready(())
    }
}

impl Drop for VirtualSleep {
    fn drop(&mut self) {
        let mut state = self.timers.state();
        let removed = state.sleepers.remove(&self.deadline);
        let next = removed.is_some().then(|| state.earliest_waker()).flatten();
        drop(state);
        wake(next);
    }
}

//! Decides how far a call may move the automatic clock.
//!
//! A poll normally jumps to the end of what it waits for, so a waiter that gives up too early is never found. With
//! *long waits*, whatever takes minutes has to be waited out by sleeps that move the clock. A client whose sleeps do
//! not move it gets the jumps back, because it would otherwise wait for an hour of real time.
//!
//! The report says `not tried` where it is not known whether the command would wait long enough:
//!
//! - The command sleeps in a way that is not skipped, as in Java, Go, asyncio, other threads and some sleeps of
//!   Node.js; or it has slept more than 250 times in one wait, which has taken more than 30 real seconds. The next poll
//!   moves the clock to the end of the wait, and later seeds leave out `long_waits`.
//! - The command sends the same request ten times without a sleep. The tenth request moves the clock to the end of the
//!   wait, because the command is evidently not going to sleep.
//! - The command runs under `timeout`, `alarm` or `setitimer`, and its skipped sleeps add up to more than that limit.
//!   The limit would end the command on AWS. Here it counts real time and does not fire, because it may be a test
//!   runner's guard against a hang.
//!
//! A time limit that a parent process keeps in another way, such as that of Python's `subprocess.run`, also counts real
//! time, and the report does not mention it.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use lookback_protocol::time::{HOUR_US, SECOND_US};

use super::scheduler::Model;

/// The longest jump. Later events are expiries (such as a backup's), which polling must not trigger.
pub(crate) const JUMP_US_MAX: i64 = HOUR_US;
/// The longest jump during long waits. Every waiter outlasts this, since it is the SDKs' first pause.
const SHORT_JUMP_US_MAX: i64 = 20 * SECOND_US;
/// A client that sends one request this often without a sleep is not going to sleep.
const BUSY_CALLS: u32 = 3;
/// The same in a rehearsal, where a few calls for a log line must not end the test of a waiter.
const REHEARSAL_BUSY_CALLS: u32 = 10;
/// If three of those calls take this long, the client has slept in real time between them.
const BUSY_TIME_MAX: Duration = Duration::from_secs(1);
/// A longer silence after a poll is a sleep in real time. Test runners end a test after five seconds.
const SILENCE_MAX: Duration = Duration::from_secs(4);
/// The real time that one wait may take, apart from its first polls after a sleep.
const WAIT_MAX: Duration = Duration::from_secs(30);
/// So many of those polls may take any time, so that a slow machine judges a script as a fast one does. They last for
/// an hour at one in 15 s.
const UNTIMED_POLLS: u32 = 250;
/// How many different requests are counted.
const REQUESTS_MAX: usize = 10_000;

/// Follows a client through its long waits.
#[derive(Debug, Default)]
pub(crate) struct Patience(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// For each request since the last sleep or new write: when it first came, and how often.
    requests: BTreeMap<u64, (Instant, u32)>,
    wait: Option<Wait>,
    is_cut_short: bool,
    is_rehearsal: bool,
    /// Whether a client that was not going to sleep has been spared a long wait.
    has_skipped_a_wait: bool,
    /// The real time of the untimed polls of all waits.
    polling_time: Duration,
}

/// Lasts from the first read while something long is pending until nothing is.
#[derive(Clone, Copy, Debug)]
struct Wait {
    began: Instant,
    last_call: Instant,
    /// How many calls have followed a sleep, and whether the next one does.
    polls: u32,
    is_after_sleep: bool,
    /// How many calls have come since the last sleep.
    calls: u32,
}

impl Wait {
    fn has_slept(self) -> bool {
        self.polls > 0 || self.is_after_sleep
    }

    /// Whether the client is in a loop that sleeps, and has not used up its untimed polls.
    fn is_untimed(self) -> bool {
        self.has_slept() && self.polls <= UNTIMED_POLLS && self.calls < REHEARSAL_BUSY_CALLS
    }
}

/// What matters about a call.
#[derive(Clone, Copy)]
struct Call {
    /// Identifies repetitions. `None` for a call with a fault, which an SDK repeats by itself.
    request: Option<u64>,
    is_read: bool,
    /// Whether something is pending that takes longer than a short jump.
    is_long_pending: bool,
}

impl Patience {
    pub fn new(is_rehearsal: bool) -> Self {
        Self(Mutex::new(State { is_rehearsal, ..State::default() }))
    }

    pub fn has_skipped_a_wait(&self) -> bool {
        self.state().has_skipped_a_wait
    }

    pub fn polling_time(&self) -> Duration {
        self.state().polling_time
    }

    /// Notes that the client has left, so that its further silence is no sleep.
    pub fn end(&self) {
        let mut state = self.state();
        state.is_cut_short = state.is_cut_short(Instant::now());
        state.wait = None;
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes that the client has let time pass on the server's clock.
    pub fn note_sleep(&self) {
        self.state().note_sleep();
    }

    /// Whether the client has waited in real time, so that its patience was not tested.
    pub fn is_cut_short(&self) -> bool {
        self.state().is_cut_short(Instant::now())
    }

    /// Counts a call, and returns how far it may move the clock.
    pub fn jump_us_max(&self, model: &mut Model, operation: &str, content: &[u8], has_fault: bool) -> i64 {
        let now_us = model.clock.now_us();
        let due_us = model.backend.next_due(now_us + SHORT_JUMP_US_MAX);
        let call = Call {
            request: (!has_fault).then(|| request_hash(operation, content)),
            is_read: is_read(operation),
            is_long_pending: due_us.is_some_and(|due_us| due_us - now_us <= JUMP_US_MAX),
        };
        self.state().jump_us_max(call, Instant::now())
    }
}

impl State {
    fn note_sleep(&mut self) {
        self.requests.clear();
        if let Some(wait) = &mut self.wait {
            wait.is_after_sleep = true;
        }
    }

    fn is_cut_short(&self, now: Instant) -> bool {
        self.is_cut_short
            || self.wait.is_some_and(|wait| {
                (now - wait.began > WAIT_MAX && !wait.is_untimed())
                    || (!wait.has_slept() && now - wait.last_call > SILENCE_MAX)
            })
    }

    fn jump_us_max(&mut self, call: Call, now: Instant) -> i64 {
        self.is_cut_short = self.is_cut_short(now);
        let new_wait = Wait { began: now, last_call: now, polls: 0, is_after_sleep: false, calls: 0 };
        if let Some(wait) = self.wait.filter(|it| it.is_untimed()) {
            self.polling_time += now - wait.last_call;
        }
        let wait = self.wait.or(call.is_read.then_some(new_wait));
        self.wait = wait.filter(|_| call.is_long_pending).map(|wait| Wait {
            last_call: now,
            polls: wait.polls.saturating_add(wait.is_after_sleep.into()),
            is_after_sleep: false,
            calls: if wait.is_after_sleep { 1 } else { wait.calls.saturating_add(1) },
            ..wait
        });
        let mut is_busy = false;
        if let Some(request) = call.request {
            let is_new_write = !call.is_read && !self.requests.contains_key(&request);
            if is_new_write || self.requests.len() >= REQUESTS_MAX {
                self.requests.clear();
            }
            let (first, count) = self.requests.entry(request).or_insert((now, 0));
            *count = count.saturating_add(1);
            let busy_calls = match self.is_rehearsal {
                true => REHEARSAL_BUSY_CALLS,
                false => BUSY_CALLS,
            };
            is_busy = *count >= busy_calls;
            self.has_skipped_a_wait |= is_busy && call.is_long_pending;
            self.is_cut_short |= (BUSY_CALLS..=busy_calls).contains(count)
                && call.is_long_pending
                && !self.wait.is_some_and(Wait::is_untimed)
                && now - *first > BUSY_TIME_MAX * *count / BUSY_CALLS;
        }
        if is_busy || self.is_cut_short { JUMP_US_MAX } else { SHORT_JUMP_US_MAX }
    }
}

/// Identifies the repetitions of a request. `content` is the body, or the URI of an S3 call.
pub(crate) fn request_hash(operation: &str, content: &[u8]) -> u64 {
    let mut hasher = DefaultHasher::new();
    (operation, content).hash(&mut hasher);
    hasher.finish()
}

pub(crate) fn is_read(operation: &str) -> bool {
    let verbs = ["Describe", "List", "Get", "Head", "Query", "Scan", "BatchGet", "TransactGet"];
    verbs.iter().any(|verb| operation.starts_with(verb))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Polls ten times during a restore. Returns the first poll that may jump, and whether the wait was cut short.
    fn first_jump(real_pause_ms: u64, moves_clock: bool) -> (Option<u64>, bool) {
        let poll = Call { request: Some(1), is_read: true, is_long_pending: true };
        let (mut state, start) = (State::default(), Instant::now());
        let first = (0..10).find(|number| {
            let now = start + Duration::from_millis(number * real_pause_ms);
            let jumps = state.jump_us_max(poll, now) == JUMP_US_MAX;
            if moves_clock {
                state.note_sleep();
            }
            jumps
        });
        (first, state.is_cut_short)
    }

    #[test]
    fn only_a_client_whose_sleeps_move_the_clock_has_to_wait() {
        assert_eq!(first_jump(5, true), (None, false));
        // A loop without a sleep has no patience to test.
        assert_eq!(first_jump(5, false), (Some(2), false));
        assert_eq!(first_jump(2_000, false), (Some(2), true));
        assert_eq!(first_jump(20_000, false), (Some(1), true));
        // Each poll starts a slow program.
        assert_eq!(first_jump(7_000, true), (None, false));
    }

    #[test]
    fn a_rehearsal_takes_a_few_calls_for_a_log_line_and_ten_for_a_loop() {
        let poll = Call { request: Some(1), is_read: true, is_long_pending: true };
        let (patience, now) = (Patience::new(true), Instant::now());
        let mut state = patience.state();
        let first_jump = (1..=20).find(|_| state.jump_us_max(poll, now) == JUMP_US_MAX);
        assert_eq!(first_jump, Some(10));
        assert!(state.has_skipped_a_wait && !state.is_cut_short);
    }

    #[test]
    fn a_slow_client_is_spared_the_rest_of_a_wait_after_a_fixed_number_of_polls() {
        for poll_s in [1, 5] {
            let (mut state, start) = (State::default(), Instant::now());
            let poll = Call { request: Some(1), is_read: true, is_long_pending: true };
            let first = (0..1_000).find(|number| {
                state.note_sleep();
                state.jump_us_max(poll, start + Duration::from_secs(number * poll_s)) == JUMP_US_MAX
            });
            let untimed = u64::from(UNTIMED_POLLS) + 1;
            assert_eq!((first, state.polling_time.as_secs()), (Some(untimed + 1), untimed * poll_s));
        }
    }
}

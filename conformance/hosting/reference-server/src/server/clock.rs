//! The service's clock: microseconds since the Unix epoch, never going back.

use std::time::{SystemTime, UNIX_EPOCH};

use lookback_protocol::time::{MILLISECOND_US, SECOND_US};
use lookback_reference::END_US;

/// How the clock runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum ClockKind {
    /// This machine's time plus an offset that the user moves.
    Real,
    /// Stands still until it is moved: a client that polls for a status waits for ever.
    Manual,
    /// Stands still between requests; when a poll finds something pending, jumps to the instant at which
    /// that is due, so that the next poll finds it done.
    Auto,
}

/// A monotonic clock that can be moved forward.
#[derive(Debug)]
pub struct Clock {
    kind: ClockKind,
    /// The latest reading. No later reading is smaller.
    latest_us: i64,
    /// The offset from the system time. Only a real clock uses it.
    offset_us: i64,
    /// When the model last executed a call; initially just before the start.
    last_call_us: i64,
    /// Reads the system time. Tests replace it.
    machine_us: fn() -> i64,
}

/// Why a clock was not moved.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ClockError {
    /// The requested time is in the past.
    #[error("the clock shows {now_s} and does not go back")]
    Backwards {
        /// The current time, in epoch seconds.
        now_s: String,
    },
    /// The requested time is after the year 9998.
    #[error("the clock ends with the year 9998 (epoch second 253370764799)")]
    End,
}

impl Clock {
    /// A clock that starts at `start_us`, or at this machine's time.
    pub fn new(kind: ClockKind, start_us: Option<i64>) -> Self {
        Self::with_system_time(kind, start_us, machine_us)
    }

    pub(super) fn with_system_time(kind: ClockKind, start_us: Option<i64>, machine_us: fn() -> i64) -> Self {
        let machine_now_us = machine_us();
        let latest_us = start_us.unwrap_or(machine_now_us).clamp(0, END_US);
        Self { kind, latest_us, offset_us: latest_us - machine_now_us, last_call_us: latest_us - 1, machine_us }
    }

    /// The clock's mode.
    pub fn kind(&self) -> ClockKind {
        self.kind
    }

    /// The current time. If the system time is set back, the clock pauses until it has caught up.
    pub fn now_us(&mut self) -> i64 {
        if self.kind == ClockKind::Real {
            let running_us = (self.machine_us)().saturating_add(self.offset_us);
            self.latest_us = self.latest_us.max(running_us.min(END_US));
        }
        self.latest_us
    }

    /// Advances the clock by `by_us` microseconds and returns the new time.
    pub fn advance(&mut self, by_us: u64) -> Result<i64, ClockError> {
        let now_us = self.now_us();
        let to_us = i64::try_from(by_us).ok().and_then(|by_us| now_us.checked_add(by_us));
        self.move_to(now_us, to_us.ok_or(ClockError::End)?)
    }

    /// Moves the clock to `to_us` and returns the new time.
    pub fn set(&mut self, to_us: i64) -> Result<i64, ClockError> {
        let now_us = self.now_us();
        self.move_to(now_us, to_us)
    }

    /// Records that the model executes a call at `now_us`.
    pub(super) fn record_call(&mut self, now_us: i64) {
        self.last_call_us = self.last_call_us.max(now_us);
    }

    /// Returns a whole second that is after all earlier calls and before all later ones. Some SDKs send timestamps
    /// without fractions of a second.
    pub(super) fn separating_second(&mut self) -> Result<i64, ClockError> {
        let now_us = self.now_us();
        self.separating_instant(now_us, now_us, SECOND_US)
    }

    /// Like [`Self::separating_second`], with a whole millisecond, the resolution of restores.
    pub(super) fn separating_millisecond(&mut self) -> Result<i64, ClockError> {
        let now_us = self.now_us();
        // This method leaves the clock a millisecond past its result. Starting a millisecond back makes a repetition
        // return the same result without moving the clock again.
        self.separating_instant(now_us, now_us - MILLISECOND_US, MILLISECOND_US)
    }

    /// Returns `wanted_us` rounded down to a multiple of `unit_us`, or the first multiple after the last call if that
    /// is later. Moves the clock to at least a millisecond past the result.
    fn separating_instant(&mut self, now_us: i64, wanted_us: i64, unit_us: i64) -> Result<i64, ClockError> {
        let instant_us = wanted_us.max(self.last_call_us + unit_us).div_euclid(unit_us) * unit_us;
        self.move_to(now_us, now_us.max(instant_us + MILLISECOND_US))?;
        Ok(instant_us)
    }

    /// Takes `now_us` as an argument, because a second reading of a real clock could already be past `to_us`.
    fn move_to(&mut self, now_us: i64, to_us: i64) -> Result<i64, ClockError> {
        if to_us < now_us {
            return Err(ClockError::Backwards { now_s: seconds_text(now_us) });
        }
        if to_us > END_US {
            return Err(ClockError::End);
        }
        self.offset_us = self.offset_us.saturating_add(to_us - now_us);
        self.latest_us = to_us;
        Ok(to_us)
    }
}

/// Epoch seconds with up to six decimals, exactly.
pub(crate) fn seconds_text(us: i64) -> String {
    let text = format!("{}.{:06}", us.div_euclid(1_000_000), us.rem_euclid(1_000_000));
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

/// The system time, in microseconds since the Unix epoch.
pub(crate) fn machine_us() -> i64 {
    // A system time before 1970 is treated as 0.
    SystemTime::now().duration_since(UNIX_EPOCH).ok().and_then(|time| i64::try_from(time.as_micros()).ok()).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    thread_local!(static MACHINE_US: Cell<i64> = const { Cell::new(0) });

    fn clock(kind: ClockKind, machine_us: i64) -> Clock {
        MACHINE_US.set(machine_us);
        Clock::with_system_time(kind, None, || MACHINE_US.get())
    }

    #[test]
    fn a_real_clock_follows_the_system_time() {
        let mut clock = clock(ClockKind::Real, 1_000);
        MACHINE_US.set(1_500);
        assert_eq!(clock.now_us(), 1_500);
    }

    #[test]
    fn a_move_succeeds_while_system_time_advances() {
        MACHINE_US.set(1_000);
        let running = || {
            MACHINE_US.set(MACHINE_US.get() + 1);
            MACHINE_US.get()
        };
        let mut clock = Clock::with_system_time(ClockKind::Real, None, running);
        for _ in 0..3 {
            let before_us = clock.now_us();
            assert_eq!(clock.advance(0), Ok(before_us + 1));
            assert_eq!(clock.set(before_us + 2), Ok(before_us + 2));
        }
    }

    #[test]
    fn a_real_clock_keeps_running_after_a_move() {
        let mut clock = clock(ClockKind::Real, 1_000);
        assert_eq!(clock.advance(5_000), Ok(6_000));
        MACHINE_US.set(1_001);
        assert_eq!(clock.now_us(), 6_001);
    }

    #[test]
    fn a_real_clock_pauses_when_system_time_goes_back() {
        let mut clock = clock(ClockKind::Real, 1_000);
        MACHINE_US.set(400);
        assert_eq!(clock.now_us(), 1_000);
        MACHINE_US.set(1_001);
        assert_eq!(clock.now_us(), 1_001);
    }

    #[test]
    fn manual_and_automatic_clocks_stand_still() {
        for kind in [ClockKind::Manual, ClockKind::Auto] {
            let mut clock = clock(kind, 1_000);
            MACHINE_US.set(9_000);
            assert_eq!(clock.now_us(), 1_000);
            assert_eq!(clock.advance(1), Ok(1_001));
        }
    }

    #[test]
    fn a_real_clock_runs_from_a_given_start_time() {
        MACHINE_US.set(9_000);
        let mut clock = Clock::with_system_time(ClockKind::Real, Some(500), || MACHINE_US.get());
        assert_eq!(clock.now_us(), 500);
        MACHINE_US.set(9_001);
        assert_eq!(clock.now_us(), 501);
    }

    #[test]
    fn a_clock_cannot_be_moved_backwards_or_past_its_maximum() {
        let mut clock = clock(ClockKind::Manual, 2_500_000);
        assert_eq!(clock.set(2_499_999), Err(ClockError::Backwards { now_s: "2.5".into() }));
        assert_eq!(clock.set(2_500_000), Ok(2_500_000));
        assert_eq!(clock.set(END_US + 1), Err(ClockError::End));
        assert_eq!(clock.advance(u64::MAX), Err(ClockError::End));
        assert_eq!(clock.now_us(), 2_500_000);
        assert_eq!(clock.set(END_US), Ok(END_US));
    }

    #[test]
    fn a_separating_instant_lies_strictly_between_calls_and_is_idempotent() {
        type SeparatingInstant = fn(&mut Clock) -> Result<i64, ClockError>;
        let variants: [(SeparatingInstant, i64); 2] =
            [(Clock::separating_second, SECOND_US), (Clock::separating_millisecond, MILLISECOND_US)];
        let durations_us = [0, 1, 499, 500, 1_000, 999_999, 1_000_000, 3_600_000_000];
        for (separating_instant, unit_us) in variants {
            for (call_us, idle_us) in
                durations_us.into_iter().flat_map(|call_us| durations_us.map(|idle_us| (call_us, idle_us)))
            {
                let mut clock = clock(ClockKind::Auto, 0);
                clock.record_call(call_us);
                clock.set(call_us + idle_us).unwrap();
                let instant_us = separating_instant(&mut clock).unwrap();
                assert!(call_us < instant_us && instant_us + MILLISECOND_US <= clock.now_us());
                assert!((instant_us - call_us - idle_us).abs() <= unit_us + MILLISECOND_US);
                assert_eq!((instant_us % unit_us, separating_instant(&mut clock)), (0, Ok(instant_us)));
            }
        }
    }

    #[test]
    fn seconds_are_written_exactly() {
        assert_eq!(seconds_text(1_763_640_000_123_456), "1763640000.123456");
        assert_eq!(seconds_text(1_763_640_000_100_000), "1763640000.1");
        assert_eq!(seconds_text(1_763_640_000_000_000), "1763640000");
        assert_eq!(seconds_text(0), "0");
    }
}

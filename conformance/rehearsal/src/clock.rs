//! Time sources for a [`Rehearsal`](crate::Rehearsal), the in-process DynamoDB model that SDK clients connect to.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use aws_smithy_async::rt::sleep::{AsyncSleep, SharedAsyncSleep, Sleep, TokioSleep};
use aws_smithy_async::time::{SharedTimeSource, TimeSource};
use lookback_reference::END_US;

use crate::timers::Timers;

/// How time passes in a rehearsal.
#[derive(Clone, Debug, Default)]
pub struct Clock(Kind);

#[derive(Clone, Debug, Default)]
enum Kind {
    #[default]
    Virtual,
    External(SharedTimeSource, SharedAsyncSleep),
}

impl Clock {
    /// The built-in virtual clock. It jumps to the next deadline when all tasks are sleeping, in the SDK or in
    /// [`Rehearsal::sleep`](crate::Rehearsal::sleep).
    ///
    /// It only detects activity on its own thread, so it may jump while a task waits for another thread, a socket or
    /// another timer.
    pub fn own() -> Self {
        Self::default()
    }

    /// Tokio's timer: virtual time under `#[tokio::test(start_paused = true)]`, otherwise real time.
    /// Create the rehearsal inside the runtime.
    pub fn tokio() -> Self {
        Self::of(TokioTime(tokio::time::Instant::now()), TokioSleep::new())
    }

    /// A custom clock. The rehearsal keeps its own start time and advances at the rate of `source`.
    pub fn of(source: impl TimeSource + 'static, sleep: impl AsyncSleep + 'static) -> Self {
        Self(Kind::External(SharedTimeSource::new(source), SharedAsyncSleep::new(sleep)))
    }
}

#[derive(Debug)]
struct TokioTime(tokio::time::Instant);

impl TimeSource for TokioTime {
    fn now(&self) -> SystemTime {
        UNIX_EPOCH + self.0.elapsed()
    }
}

/// The running clock, shared by the SDK and the service.
#[derive(Clone, Debug)]
pub(crate) struct Time(Arc<ClockState>);

#[derive(Debug)]
enum ClockState {
    Virtual(Arc<Timers>),
    External { source: SharedTimeSource, sleep: SharedAsyncSleep, started: SystemTime, offset: Mutex<Offset> },
}

/// The offset of the service's clock from an external time source.
#[derive(Debug)]
struct Offset {
    /// The service's time minus the time elapsed on the source: the start time plus all explicit advances.
    ahead_us: i64,
    /// The largest time returned so far, which keeps the clock monotonic.
    latest_us: i64,
}

impl Time {
    /// Starts the clock at `start_us`, in microseconds since the Unix epoch.
    pub fn new(clock: Clock, start_us: i64) -> Self {
        Self(Arc::new(match clock.0 {
            Kind::Virtual => ClockState::Virtual(Arc::new(Timers::new(start_us))),
            Kind::External(source, sleep) => ClockState::External {
                started: source.now(),
                source,
                sleep,
                offset: Mutex::new(Offset { ahead_us: start_us, latest_us: start_us }),
            },
        }))
    }

    /// The current time, in microseconds since the Unix epoch. Never decreases.
    pub fn now_us(&self) -> i64 {
        self.advance(Duration::ZERO)
    }

    /// Advances the clock and returns the new time.
    pub fn advance(&self, duration: Duration) -> i64 {
        let us = microseconds(duration);
        match &*self.0 {
            ClockState::Virtual(timers) if us == 0 => timers.now_us(),
            ClockState::Virtual(timers) => {
                timers.advance(us);
                timers.now_us()
            }
            ClockState::External { source, started, offset, .. } => {
                let elapsed_us = microseconds(source.now().duration_since(*started).unwrap_or_default());
                let mut offset = offset.lock().unwrap_or_else(PoisonError::into_inner);
                offset.ahead_us = offset.ahead_us.saturating_add(us).min(END_US);
                let now_us = offset.ahead_us.saturating_add(elapsed_us).min(END_US);
                offset.latest_us = offset.latest_us.max(now_us);
                offset.latest_us
            }
        }
    }
}

impl TimeSource for Time {
    fn now(&self) -> SystemTime {
        to_system_time(self.now_us())
    }
}

impl AsyncSleep for Time {
    fn sleep(&self, duration: Duration) -> Sleep {
        match &*self.0 {
            ClockState::Virtual(timers) => Sleep::new(timers.sleep(duration)),
            ClockState::External { sleep, .. } => sleep.sleep(duration),
        }
    }
}

/// Converts to microseconds, saturating on overflow.
fn microseconds(duration: Duration) -> i64 {
    i64::try_from(duration.as_micros()).unwrap_or(i64::MAX)
}

/// Converts from microseconds since the Unix epoch.
pub(crate) fn to_system_time(us: i64) -> SystemTime {
    UNIX_EPOCH + Duration::from_micros(u64::try_from(us).unwrap_or_default())
}

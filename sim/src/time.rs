//! The clocks, timers and tasks of a simulated store.
//!
//! In a [recovery run](crate::recovery), faults reach a store through them: its clock steps and drifts, and its timers
//! wait for the end of a stall.

use std::cell::Cell;
use std::future::Future;

use crate::runtime::{self, Sleep};

pub use crate::runtime::EPOCH_US;

/// A drifting clock gains or loses one part in this many.
const DRIFT_PARTS: i64 = 100;

/// The error of the store's clock: `error_us` at `since_us`, from where it drifts by `drift_us`.
#[derive(Clone, Copy, Default)]
struct ClockError {
    since_us: i64,
    error_us: i64,
    drift_us: i64,
    /// The least and the greatest error up to `since_us`.
    extremes_us: (i64, i64),
}

// Each run has a thread of its own.
thread_local! {
    static CLOCK_ERROR: Cell<ClockError> = Cell::default();
    static STALL_END_US: Cell<i64> = const { Cell::new(0) };
}

/// What the store's clock shows, in microseconds since the Unix epoch. It is at most
/// [`CLOCK_ERROR_MS_MAX`](crate::recovery::CLOCK_ERROR_MS_MAX) from the true time, and may go back.
pub fn now_us() -> i64 {
    runtime::now_us() + clock_error_us()
}

/// Sleeps for `us` microseconds, whatever the clock shows meanwhile.
pub async fn sleep_us(us: i64) {
    runtime::sleep_us(us).await;
    end_of_stall().await;
}

/// The future's output, or `None` if it takes longer than `us` microseconds.
pub async fn within_us<T>(us: i64, future: impl Future<Output = T>) -> Option<T> {
    let output = runtime::within_us(us, future).await;
    end_of_stall().await;
    output
}

/// Starts a task. It ends with the run.
pub fn spawn(future: impl Future<Output = ()> + 'static) {
    runtime::spawn(future);
}

/// Makes the store stand still until this true time.
pub(crate) fn stall_until(end_us: i64) {
    STALL_END_US.set(end_us);
}

async fn end_of_stall() {
    while runtime::now_us() < STALL_END_US.get() {
        Sleep::until(STALL_END_US.get()).await;
    }
}

/// How far the store's clock is ahead of the true time.
pub(crate) fn clock_error_us() -> i64 {
    let clock = CLOCK_ERROR.get();
    if clock.drift_us == 0 {
        return clock.error_us;
    }
    let drifted_us = (runtime::now_us() - clock.since_us) / DRIFT_PARTS;
    clock.error_us + drifted_us.min(clock.drift_us.abs()) * clock.drift_us.signum()
}

/// The least and the greatest error that the store's clock has had.
pub(crate) fn clock_error_extremes_us() -> (i64, i64) {
    let ((least_us, greatest_us), error_us) = (CLOCK_ERROR.get().extremes_us, clock_error_us());
    (least_us.min(error_us), greatest_us.max(error_us))
}

/// Sets the store's clock, which also ends a drift.
pub(crate) fn step_clock(by_us: i64) {
    change_clock(by_us, 0);
}

/// Makes the store's clock gain `by_us` gradually. Returns how long that takes.
pub(crate) fn let_clock_drift(by_us: i64) -> i64 {
    change_clock(0, by_us);
    by_us.abs() * DRIFT_PARTS
}

fn change_clock(step_us: i64, drift_us: i64) {
    CLOCK_ERROR.set(ClockError {
        since_us: runtime::now_us(),
        error_us: clock_error_us() + step_us,
        drift_us,
        extremes_us: clock_error_extremes_us(),
    });
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runtime::Pace;

    #[test]
    fn the_clock_steps_and_drifts_while_timers_keep_the_true_time() {
        let readings = runtime::run(1, Pace::Exact, || async {
            step_clock(-2_000);
            assert_eq!(let_clock_drift(3_000), 300_000);
            let mut readings = Vec::new();
            for _ in 0..2 {
                sleep_us(200_000).await;
                readings.push(now_us() - EPOCH_US);
            }
            stall_until(EPOCH_US + 900_000);
            sleep_us(1).await;
            (readings, runtime::elapsed_us(), clock_error_extremes_us())
        });
        let expected = (vec![200_000, 401_000], 900_000, (-2_000, 1_000));
        assert_eq!(readings, Ok(expected));
    }
}

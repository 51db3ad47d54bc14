//! Lets time pass for an instance whose clock Lookback moves from outside, with the preloaded library or the tracer.
//!
//! A wait of an hour normally becomes an instant jump of the clock. But if the service has *work* in progress, such as
//! a table that is CREATING, a jump could trigger a time-out that real time would not. So the work first gets some real
//! time. A *proof* checks by the timestamp of a new table that the service has followed the jumps.

use std::sync::MutexGuard;
use std::time::{Duration, Instant};

use lookback_client::wait::Wait;
use lookback_client::{Target as _, Unreachable};

use super::{Instance, lock};
use crate::PreloadedClock;
use crate::started::{Doubts, Mover, proof};

/// An instance whose clock is further ahead is not used for another case: a service need not work after 2038.
const OFFSET_MAX: Duration = Duration::from_secs(5 * 365 * 86_400);
/// A smaller advance is indistinguishable from a slow response, so it is proved together with later advances.
const PROVABLE_ADVANCE_MIN: Duration = Duration::from_secs(60);
/// For how long a busy processor may delay a jump, counted from the start of the work. There is a limit because a
/// service may also spin while it waits for the clock.
const COMPUTING_MAX: Duration = Duration::from_secs(20);

/// Precautions that keep a jump of the clock from causing a failure, mainly for rerunning a failed test. The default
/// takes none.
#[derive(Clone, Copy, Debug, Default)]
pub struct Care {
    /// The clock does not jump until running work has ended, or has had this much real time.
    pub work_limit: Duration,
    /// The monotonic clocks jump too, if they are [`Monotonic::Movable`].
    pub moves_monotonic: bool,
}

/// What becomes of a service's monotonic clocks when its wall clock jumps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Monotonic {
    /// They jump with it.
    Moved,
    /// They stay real, unless [`Care::moves_monotonic`] is set.
    Movable,
    Real,
}

impl Instance {
    pub(super) fn moved_clock(&self) -> Option<MutexGuard<'_, PreloadedClock>> {
        let (_, clock) = self.recipe.clock.as_ref().filter(|_| self.has_moved_clock)?;
        Some(lock(clock))
    }

    /// Whether Lookback moves its clock from outside.
    pub fn has_moved_clock(&self) -> bool {
        self.has_moved_clock
    }

    fn clock_offset(&self) -> Duration {
        self.moved_clock().map_or(Duration::ZERO, |it| it.offset())
    }

    pub(in crate::started) fn note_proof(&self, lag_s: f64) {
        *lock(&self.last_proof) = (self.clock_offset(), lag_s);
    }

    /// Proves that the service has followed the advances since the last proof. It creates a table, so no case may be
    /// running.
    ///
    /// # Errors
    /// The service has not followed, so no result since the last proof is valid.
    pub async fn prove_clock_again(&self) -> Result<(), String> {
        if let Some(error) = self.tracer_error() {
            return Err(error);
        }
        let (proved_offset, lag_s) = *lock(&self.last_proof);
        let advanced = self.clock_offset().saturating_sub(proved_offset);
        if advanced >= PROVABLE_ADVANCE_MIN && !self.has_ended() {
            let lag_s = proof::prove_again(self, lag_s, advanced).await;
            self.note_proof(
                lag_s
                    .map_err(|why| format!("{} has stopped following the moved clock: {why}", self.description.name))?,
            );
        }
        Ok(())
    }

    /// Whether its clock has been moved so far that a new instance should take over. After a jump of its monotonic
    /// clock, timers that were set before may be wrong.
    pub fn is_too_far_ahead(&self) -> bool {
        self.moved_clock().is_some_and(|it| it.offset() > OFFSET_MAX || it.has_moved_monotonic())
    }

    /// Why some process of the service has not been on the moved clock, if the tracer has met an error.
    pub fn tracer_error(&self) -> Option<String> {
        let error = self.moved_clock()?.tracer_error()?;
        Some(format!("{error} (a change of user may need CAP_SYS_PTRACE)"))
    }

    /// What a jump does to its monotonic clocks.
    pub fn monotonic(&self) -> Monotonic {
        match &self.recipe.clock {
            Some((Mover::Library, _)) => Monotonic::Movable,
            Some((Mover::Tracer, clock)) if lock(clock).has_traced_go() => Monotonic::Moved,
            _ => Monotonic::Real,
        }
    }

    /// Sets the precautions for later jumps. Returns how the jumps since the last call may have caused a failure.
    pub fn begin_with(&self, care: Care) -> Doubts {
        *lock(&self.care) = care;
        std::mem::take(&mut *lock(&self.jumps)).doubts
    }

    /// Gives running work real time, and lets the clock jump over the rest.
    pub(super) async fn let_time_pass(&self, time: Duration, care: Care) -> Result<(), Unreachable> {
        let jump = time.saturating_sub(self.wait_while_computing(time).await);
        let jump = jump.saturating_sub(self.wait_for_work(jump, care.work_limit).await);
        let pause = lock(&self.jumps).real_time_before(jump);
        if !pause.is_zero() {
            tokio::time::sleep(pause).await;
        }
        let jump = jump.saturating_sub(pause);
        lock(&self.jumps).note_jump(jump);
        let Some(mut clock) = self.moved_clock() else {
            return Ok(());
        };
        let monotonic_jump = match care.moves_monotonic {
            true => jump,
            false => Duration::ZERO,
        };
        let advanced = clock.advance_both(jump, monotonic_jump);
        self.recipe.link.set_clock_offset(clock.offset());
        advanced.map_err(|error| Unreachable::Clock(format!("the clock cannot be advanced: {error}")))
    }

    /// Waits for at most `time` while work is in progress and the service keeps a processor busy. That often spares a
    /// rerun with [`Care`]. Returns the time waited.
    async fn wait_while_computing(&self, time: Duration) -> Duration {
        let (started, mut wait) = (Instant::now(), Wait::new(time));
        let polls = || lock(&self.jumps).polls(COMPUTING_MAX);
        let is_computing = || lock(&self.running).as_ref().is_some_and(|it| it.process.is_computing());
        let mut has_worked = false;
        while !polls().is_empty() && is_computing() {
            // In the first round, the service may only be finishing its last response.
            has_worked = wait.has_slept();
            if wait.sleep().await.is_err() {
                return time;
            }
        }
        if !wait.has_slept() {
            return Duration::ZERO;
        }
        // The responses show which work has ended meanwhile.
        for poll in polls().iter().filter(|_| has_worked) {
            drop(self.call(poll).await);
        }
        started.elapsed()
    }

    /// Waits for at most `time` while work is running that has had less than `work_limit`. Returns how long that took.
    async fn wait_for_work(&self, time: Duration, work_limit: Duration) -> Duration {
        let (started, mut wait) = (Instant::now(), Wait::new(time));
        let polls = || lock(&self.jumps).polls(work_limit);
        if polls().is_empty() {
            return Duration::ZERO;
        }
        while !polls().is_empty() && wait.sleep().await.is_ok() {
            for poll in polls() {
                // The test's next request will report a service that does not respond.
                if self.call(&poll).await.is_err() {
                    return started.elapsed();
                }
            }
        }
        started.elapsed()
    }
}

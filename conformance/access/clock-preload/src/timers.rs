//! Notices when skipped sleeps outlast a timer of the command under `lookback rehearse`, such as that of `timeout` or
//! `alarm`.
//!
//! The timer stays real, because it may be a test runner's guard against a hang. But it may also be how long a runbook
//! waits, so the report says that this was not tried.

use core::ffi::{c_int, c_uint};
use core::ptr::null_mut;
use core::sync::atomic::{AtomicI64, AtomicPtr, AtomicU8, Ordering};

use crate::{ABSOLUTE, Pointer, SECOND_NS, Time, Timer, call_next, sleeps, syscall};

const ITIMER_REAL: c_int = 0;

/// The timer that is due first, among all processes of the command.
#[repr(C)]
pub(crate) struct Watched {
    /// The process that has set it, or 0.
    process_id: AtomicI64,
    /// The sum of skipped sleeps at which it would have fired.
    due_ns: AtomicI64,
    /// The server reads this.
    is_outlasted: AtomicU8,
}

impl Watched {
    pub fn note_skipped(&self, sum_ns: i64) {
        if sum_ns >= self.due_ns.load(Ordering::Relaxed) && syscall::is_alive(self.process_id.load(Ordering::Relaxed)) {
            self.is_outlasted.store(1, Ordering::Relaxed);
        }
    }
}

/// Notes that this process has set a timer, or with a length of 0 has cancelled it.
fn watch(length_ns: i64) {
    let Some(file) = sleeps::file() else { return };
    let (timer, own) = (&file.timer, syscall::process_id());
    let other = timer.process_id.load(Ordering::Relaxed);
    let due_ns = length_ns.saturating_add(file.skipped_ns.load(Ordering::Relaxed));
    let is_first = length_ns > 0 && due_ns < timer.due_ns.load(Ordering::Relaxed);
    if other == own || is_first || !syscall::is_alive(other) {
        timer.due_ns.store(due_ns, Ordering::Relaxed);
        let process_id = if length_ns > 0 { own } else { 0 };
        timer.process_id.store(process_id, Ordering::Relaxed);
    }
}

/// A timer that repeats is no time-out. `unit_ns` is that of its fractions.
fn watch_unless_repeating(timer: &Timer, unit_ns: i64) {
    if sleeps::nanoseconds(timer.interval) == 0 {
        watch(sleeps::nanoseconds(Time { fraction: timer.first.fraction.saturating_mul(unit_ns), ..timer.first }));
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn alarm(length_s: c_uint) -> c_int {
    watch(i64::from(length_s) * SECOND_NS);
    call_next!(alarm(length_s => c_uint))
}

#[unsafe(no_mangle)]
unsafe extern "C" fn setitimer(which: c_int, timer: Option<&Timer>, old: Pointer) -> c_int {
    if let (ITIMER_REAL, Some(timer)) = (which, timer) {
        watch_unless_repeating(timer, 1_000);
    }
    call_next!(setitimer(which => c_int, timer => Option<&Timer>, old => Pointer))
}

#[unsafe(no_mangle)]
unsafe extern "C" fn timer_settime(id: Pointer, flags: c_int, timer: Option<&Timer>, old: Pointer) -> c_int {
    let is_deadline = flags & ABSOLUTE != 0;
    if let (false, Some(timer)) = (is_deadline, timer) {
        watch_unless_repeating(timer, 1);
    }
    let real = timer.map(|it| if is_deadline { it.real() } else { *it });
    call_next!(timer_settime(id => Pointer, flags => c_int, real.as_ref() => Option<&Timer>, old => Pointer))
}

//! Skips the sleeps of a command under `lookback rehearse`, and moves its clocks by them.
//!
//! A sleep is skipped only if it probably waits for the service: it lasts a second or more, the main thread makes it,
//! and the server has had a call since the last skipped one. Without a call, only long sleeps follow it, and only 254
//! of them. So a loop in the background, or one that waits for a child, does not race the clock forward.
//!
//! The wall clock of every process of the command moves, because they share the file. Monotonic clocks move only in the
//! process that has slept, so that the time-out of a parent does not end a child that takes a few real seconds.

use core::ffi::{c_int, c_long, c_uint};
use core::ptr::null_mut;
use core::sync::atomic::{AtomicI64, AtomicPtr, AtomicU8, Ordering};

use crate::timers::Watched;
use crate::{ABSOLUTE, Pointer, SECOND_NS, Time, WALL_CLOCKS, call_next, clock_gettime, syscall};

/// MONOTONIC, MONOTONIC_RAW, MONOTONIC_COARSE and BOOTTIME.
pub(crate) const MONOTONIC_CLOCKS: [c_int; 4] = [1, 4, 6, 7];
const MILLISECOND_NS: i64 = 1_000_000;
/// Some of a second's sleep has passed when its deadline arrives here.
const SKIPPED_NS_MIN: i64 = 990 * MILLISECOND_NS;
/// A process that has skipped a sleep is the client, and may skip more of about ten seconds or longer without a call.
const REPEATED_NS_MIN: i64 = 9 * SECOND_NS + SKIPPED_NS_MIN;
/// A shell starts a process for each sleep, which only a length of about five minutes tells from a heartbeat.
const REPEATED_ELSEWHERE_NS_MIN: i64 = 299 * SECOND_NS + SKIPPED_NS_MIN;
/// A sleep of more than a year means "for ever".
const SKIPPED_NS_MAX: i64 = 366 * 86_400 * SECOND_NS;

/// The file that `LOOKBACK_SLEEPS_FILE` names.
#[repr(C)]
pub(crate) struct SleepsFile {
    /// The sum of all skipped sleeps, which the server adds to its clock.
    pub skipped_ns: AtomicI64,
    /// The server sets this to 1 at each call. Each skipped sleep adds 1, and at 0 none is skipped.
    may_skip: AtomicU8,
    pub timer: Watched,
}

pub(crate) static FILE: AtomicPtr<SleepsFile> = AtomicPtr::new(null_mut());
static SKIPPED_HERE_NS: AtomicI64 = AtomicI64::new(0);

pub(crate) fn file() -> Option<&'static SleepsFile> {
    // SAFETY: the pointer is null, or a mapping that is never removed.
    unsafe { FILE.load(Ordering::Acquire).as_ref() }
}

/// How far skipped sleeps have moved the wall clock.
pub(crate) fn wall_offset_ns() -> i64 {
    file().map_or(0, |file| file.skipped_ns.load(Ordering::Relaxed))
}

/// How far they have moved this process's monotonic clocks.
pub(crate) fn monotonic_offset_ns() -> i64 {
    SKIPPED_HERE_NS.load(Ordering::Relaxed)
}

pub(crate) fn nanoseconds(time: Time) -> i64 {
    let whole_ns = time.seconds.saturating_mul(SECOND_NS);
    whole_ns.saturating_add(time.fraction)
}

/// Returns whether the sleep is over.
#[allow(deprecated, reason = "the tests for ARM64 use Rust 1.94, which lacks `try_update`")]
fn skip(length_ns: i64) -> bool {
    let Some(file) = file() else { return false };
    let repeated_ns_min = match monotonic_offset_ns() {
        0 => REPEATED_ELSEWHERE_NS_MIN,
        _ => REPEATED_NS_MIN,
    };
    let count = |nth: u8| (nth == 1 || (nth > 1 && length_ns >= repeated_ns_min)).then_some(nth.wrapping_add(1));
    let is_skipped = (SKIPPED_NS_MIN..=SKIPPED_NS_MAX).contains(&length_ns)
        && syscall::is_main_thread()
        && file.may_skip.fetch_update(Ordering::Relaxed, Ordering::Relaxed, count).is_ok();
    if is_skipped {
        // Whole milliseconds, so that the server sees the same times in every run.
        let length_ns = (length_ns + MILLISECOND_NS - 1) / MILLISECOND_NS * MILLISECOND_NS;
        let before_ns = file.skipped_ns.fetch_add(length_ns, Ordering::Relaxed);
        file.timer.note_skipped(before_ns.saturating_add(length_ns));
        SKIPPED_HERE_NS.fetch_add(length_ns, Ordering::Relaxed);
    }
    is_skipped
}

#[unsafe(no_mangle)]
unsafe extern "C" fn clock_nanosleep(clock: c_int, flags: c_int, time: Option<&Time>, left: Pointer) -> c_int {
    let is_moved = WALL_CLOCKS.contains(&clock) || MONOTONIC_CLOCKS.contains(&clock);
    let is_deadline = is_moved && flags & ABSOLUTE != 0;
    let mut start = Time::default();
    if is_deadline {
        // SAFETY: `start` is valid for a write.
        unsafe { clock_gettime(clock, &raw mut start) };
    }
    if is_moved && time.is_some_and(|it| skip(nanoseconds(*it).saturating_sub(nanoseconds(start)))) {
        return 0;
    }
    let real = time.map(|it| if is_deadline { it.real() } else { *it });
    call_next!(clock_nanosleep(clock => c_int, flags => c_int, real.as_ref() => Option<&Time>, left => Pointer))
}

#[unsafe(no_mangle)]
unsafe extern "C" fn nanosleep(length: Option<&Time>, left: Pointer) -> c_int {
    if length.is_some_and(|it| skip(nanoseconds(*it))) {
        return 0;
    }
    call_next!(nanosleep(length => Option<&Time>, left => Pointer))
}

#[unsafe(no_mangle)]
unsafe extern "C" fn sleep(length_s: c_uint) -> c_int {
    if skip(i64::from(length_s) * SECOND_NS) {
        return 0;
    }
    call_next!(sleep(length_s => c_uint))
}

#[unsafe(no_mangle)]
unsafe extern "C" fn usleep(length_us: c_uint) -> c_int {
    if skip(i64::from(length_us) * 1_000) {
        return 0;
    }
    call_next!(usleep(length_us => c_uint))
}

/// Python sleeps in this way before version 3.11.
#[unsafe(no_mangle)]
unsafe extern "C" fn select(
    count: c_int,
    read: Pointer,
    write: Pointer,
    failed: Pointer,
    length: Option<&mut [c_long; 2]>,
) -> c_int {
    let length_ns = |[seconds, us]: [c_long; 2]| {
        let fraction = us.saturating_mul(1_000);
        nanoseconds(Time { seconds, fraction })
    };
    if count == 0 && length.as_deref().is_some_and(|it| skip(length_ns(*it))) {
        return 0;
    }
    call_next!(select(count => c_int, read => Pointer, write => Pointer, failed => Pointer, length => Option<&mut [c_long; 2]>))
}

//! The C library's `syscall`, through which C++'s futures and some runtimes read the clock and wait for it.

use core::arch::asm;
use core::ffi::{c_int, c_long};

use crate::Time;

const IS_X86_64: bool = cfg!(target_arch = "x86_64");
const CLOCK_GETTIME: c_long = if IS_X86_64 { 228 } else { 113 };
const FUTEX: c_long = if IS_X86_64 { 202 } else { 98 };
const FUTEX_PRIVATE: c_int = 128;
const FUTEX_CLOCK_REALTIME: c_int = 256;
/// LOCK_PI, WAIT_BITSET, WAIT_REQUEUE_PI and LOCK_PI2.
const FUTEX_DEADLINE_WAITS: [c_int; 4] = [6, 9, 11, 13];
const GETPID: c_long = if IS_X86_64 { 39 } else { 172 };
const KILL: c_long = if IS_X86_64 { 62 } else { 129 };
const GETTID: c_long = if IS_X86_64 { 186 } else { 178 };

unsafe extern "C" {
    fn __errno_location() -> *mut c_int;
}

/// Makes the call itself: allocators use `syscall` before the C library's can be looked up.
///
/// # Safety
/// The arguments must be valid for the call.
unsafe fn real(number: c_long, [a, b, c, d, e, f]: [c_long; 6]) -> c_long {
    let result: c_long;
    // SAFETY: this is the kernel's calling convention, and `errno` is valid for a write.
    unsafe {
        #[cfg(target_arch = "x86_64")]
        asm!("syscall", inlateout("rax") number => result, in("rdi") a, in("rsi") b, in("rdx") c, in("r10") d, in("r8") e,
            in("r9") f, lateout("rcx") _, lateout("r11") _, options(nostack));
        #[cfg(target_arch = "aarch64")]
        asm!("svc 0", in("x8") number, inlateout("x0") a => result, in("x1") b, in("x2") c, in("x3") d, in("x4") e, in("x5") f,
            options(nostack));
        if (-4095..0).contains(&result) {
            *__errno_location() = -result as c_int;
            return -1;
        }
    }
    result
}

/// # Safety
/// `time` must be valid for a write.
pub(crate) unsafe fn real_clock_gettime(clock: c_int, time: *mut Time) -> c_int {
    // SAFETY: by the contract of this function.
    unsafe { real(CLOCK_GETTIME, [clock.into(), time as c_long, 0, 0, 0, 0]) as c_int }
}

pub(crate) fn process_id() -> i64 {
    // SAFETY: this call has no arguments.
    unsafe { real(GETPID, [0; 6]) }
}

pub(crate) fn is_alive(process_id: i64) -> bool {
    // SAFETY: the signal 0 is not sent.
    process_id > 0 && unsafe { real(KILL, [process_id, 0, 0, 0, 0, 0]) } == 0
}

pub(crate) fn is_main_thread() -> bool {
    // SAFETY: these calls have no arguments.
    unsafe { real(GETTID, [0; 6]) == real(GETPID, [0; 6]) }
}

/// On both architectures, variadic integers are passed like these fixed ones.
#[unsafe(no_mangle)]
unsafe extern "C" fn syscall(
    number: c_long,
    a: c_long,
    b: c_long,
    c: c_long,
    d: c_long,
    e: c_long,
    f: c_long,
) -> c_long {
    // SAFETY: the caller vouches for the arguments. These waits take a deadline, and a reading that succeeds has
    // written a time.
    unsafe {
        if number == FUTEX
            && d != 0
            && FUTEX_DEADLINE_WAITS.contains(&(b as c_int & !(FUTEX_PRIVATE | FUTEX_CLOCK_REALTIME)))
        {
            let deadline = (d as *const Time).read().real();
            return real(number, [a, b, c, &raw const deadline as c_long, e, f]);
        }
        let result = real(number, [a, b, c, d, e, f]);
        if number == CLOCK_GETTIME && result == 0 {
            let time = b as *mut Time;
            *time = (*time).shown(a as c_int);
        }
        result
    }
}

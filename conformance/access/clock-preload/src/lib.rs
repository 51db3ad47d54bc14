//! Moves the wall clock of a process that loads this library through `LD_PRELOAD`.
//!
//! Every reading of the wall clock gets an offset, and every absolute deadline on that clock loses it again before the
//! kernel sees it. Monotonic clocks have an offset of their own, which is usually 0. Sleeps and time-outs stay real,
//! unless `sleeps` skips some. The offsets are in a file that is mapped into memory, so all threads, forks and child
//! processes see a change at once, and a reading costs no system call.
//!
//! The library takes no lock, allocates nothing, and names no version of the C library, so one build serves glibc and
//! musl.

#![no_std]
#![cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]

mod sleeps;
mod syscall;
mod timers;

use core::ffi::{CStr, c_char, c_int, c_void};
use core::mem::transmute;
use core::ptr::null_mut;
use core::sync::atomic::{AtomicI64, AtomicPtr, AtomicU8, Ordering};

const SECOND_NS: i64 = 1_000_000_000;
/// The clocks that tell the date: REALTIME, REALTIME_COARSE, REALTIME_ALARM and TAI.
const WALL_CLOCKS: [c_int; 4] = [0, 5, 8, 11];
/// A later deadline is on the wall clock. Monotonic clocks count from the boot, and relative times are shorter than 31
/// years. The value has to decide, because a condition variable or a timer does not tell which clock it uses.
const WALL_CLOCK_S_MIN: i64 = 1_000_000_000;
const RTLD_NEXT: Pointer = usize::MAX as Pointer;
const O_RDONLY_CLOEXEC: c_int = 0o2_000_000;
const O_RDWR_CLOEXEC: c_int = O_RDONLY_CLOEXEC | 2;
const PROT_READ: c_int = 1;
const PROT_READ_WRITE: c_int = 3;
/// TIMER_ABSTIME and TFD_TIMER_ABSTIME.
const ABSOLUTE: c_int = 1;
const MAP_SHARED: c_int = 1;
const TIME_UTC: c_int = 1;

type Pointer = *mut c_void;

/// `struct timespec`, and `struct timeval` with microseconds as the fraction.
#[derive(Clone, Copy, Default)]
#[repr(C)]
struct Time {
    seconds: i64,
    fraction: i64,
}

/// `struct itimerspec`.
#[derive(Clone, Copy)]
#[repr(C)]
struct Timer {
    interval: Time,
    first: Time,
}

/// The file that `LOOKBACK_CLOCK_FILE` names. Its writer fills the unused slot and then switches to it, because only a
/// write of one byte is certain to be atomic.
#[repr(C)]
struct OffsetFile {
    offsets_ns: [AtomicI64; 2],
    slot: AtomicU8,
    monotonic_offsets_ns: [AtomicI64; 2],
}

static FILE: AtomicPtr<OffsetFile> = AtomicPtr::new(null_mut());
static NEXT_CLOCK_GETTIME: AtomicPtr<c_void> = AtomicPtr::new(null_mut());

unsafe extern "C" {
    fn dlsym(handle: Pointer, name: *const c_char) -> Pointer;
    fn getenv(name: *const c_char) -> *const c_char;
    fn open(path: *const c_char, flags: c_int, ...) -> c_int;
    fn mmap(at: Pointer, size: usize, access: c_int, flags: c_int, file: c_int, from: i64) -> Pointer;
    fn close(file: c_int) -> c_int;
}

/// Runs when the library is loaded. The first reading must not do this work: `dlsym` may allocate, and allocators read
/// the clock.
#[used]
#[unsafe(link_section = ".init_array")]
static INITIALISE: extern "C" fn() = {
    extern "C" fn initialise() {
        NEXT_CLOCK_GETTIME.store(next(c"clock_gettime"), Ordering::Release);
        let sleeps: *mut sleeps::SleepsFile = map(c"LOOKBACK_SLEEPS_FILE", O_RDWR_CLOEXEC, PROT_READ_WRITE);
        sleeps::FILE.store(sleeps, Ordering::Release);
        // Vitest times its tests by the wall clock, so each jump of a rehearsal's server would end one.
        // SAFETY: the text ends in NUL.
        if sleeps.is_null() || unsafe { getenv(c"VITEST".as_ptr()) }.is_null() {
            let offsets = map(c"LOOKBACK_CLOCK_FILE", O_RDONLY_CLOEXEC, PROT_READ);
            FILE.store(offsets, Ordering::Release);
        }
    }
    initialise
};

/// Maps the file that a variable names. Returns null if there is none.
fn map<T>(variable: &CStr, mode: c_int, access: c_int) -> *mut T {
    // SAFETY: the texts end in NUL, and a failed `open` only makes `mmap` and `close` fail.
    unsafe {
        let path = getenv(variable.as_ptr());
        if path.is_null() {
            return null_mut();
        }
        let file = open(path, mode);
        let mapped = mmap(null_mut(), size_of::<T>(), access, MAP_SHARED, file, 0);
        close(file);
        if mapped as isize == -1 { null_mut() } else { mapped.cast() }
    }
}

/// The function of the C library that this library hides.
fn next(name: &CStr) -> Pointer {
    type Dlvsym = unsafe extern "C" fn(Pointer, *const c_char, *const c_char) -> Pointer;
    // SAFETY: the texts end in NUL, and `Dlvsym` is the signature of `dlvsym`, which musl does not have.
    unsafe {
        // Older versions of glibc would return the condition variables of before 2.3.2 and the timers of before 2.3.3,
        // which have another layout.
        let dlvsym = transmute::<Pointer, Option<Dlvsym>>(dlsym(null_mut(), c"dlvsym".as_ptr()));
        let in_version = |version: &CStr| {
            let function = dlvsym?(RTLD_NEXT, name.as_ptr(), version.as_ptr());
            (!function.is_null()).then_some(function)
        };
        let versioned = in_version(c"GLIBC_2.3.3").or_else(|| in_version(c"GLIBC_2.3.2"));
        // A tail call would make `dlsym` search after the caller's library instead of this one.
        core::hint::black_box(versioned.unwrap_or_else(|| dlsym(RTLD_NEXT, name.as_ptr())))
    }
}

/// The valid one of a pair of slots.
fn valid_ns(slots: fn(&OffsetFile) -> &[AtomicI64; 2]) -> i64 {
    // SAFETY: the pointer is null, or a mapping that is never removed. Relaxed loads do not write to it.
    let Some(file) = (unsafe { FILE.load(Ordering::Acquire).as_ref() }) else {
        return 0;
    };
    let slot = file.slot.load(Ordering::Relaxed);
    core::sync::atomic::fence(Ordering::Acquire);
    slots(file)[usize::from(slot & 1)].load(Ordering::Relaxed)
}

fn offset_ns() -> i64 {
    valid_ns(|file| &file.offsets_ns).saturating_add(sleeps::wall_offset_ns())
}

fn monotonic_offset_ns() -> i64 {
    valid_ns(|file| &file.monotonic_offsets_ns).saturating_add(sleeps::monotonic_offset_ns())
}

impl Time {
    fn plus(self, offset_ns: i64) -> Self {
        let fraction = self.fraction + offset_ns.rem_euclid(SECOND_NS);
        let seconds = offset_ns.div_euclid(SECOND_NS) + fraction / SECOND_NS;
        Self { seconds: self.seconds.saturating_add(seconds), fraction: fraction % SECOND_NS }
    }

    /// A deadline as the kernel has to see it. An invalid one stays invalid.
    fn real(self) -> Self {
        if self.seconds < 0 || !(0..SECOND_NS).contains(&self.fraction) {
            return self;
        }
        if self.seconds >= WALL_CLOCK_S_MIN {
            return self.plus(-offset_ns());
        }
        let real = self.plus(-monotonic_offset_ns());
        if real.seconds >= 0 {
            real
        } else {
            // Long past. Zero stays zero, because it disarms a timer.
            Self { seconds: 0, fraction: i64::from(self.seconds > 0 || self.fraction > 0) }
        }
    }

    /// The kernel's reading of a clock as the process has to see it.
    fn shown(self, clock: c_int) -> Self {
        if WALL_CLOCKS.contains(&clock) {
            self.plus(offset_ns())
        } else if sleeps::MONOTONIC_CLOCKS.contains(&clock) {
            self.plus(monotonic_offset_ns())
        } else {
            self
        }
    }
}

impl Timer {
    fn real(self) -> Self {
        Self { first: self.first.real(), ..self }
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn clock_gettime(clock: c_int, time: *mut Time) -> c_int {
    type Next = unsafe extern "C" fn(c_int, *mut Time) -> c_int;
    // SAFETY: `Next` is the signature of `clock_gettime`, and a call that succeeds has written to `time`.
    unsafe {
        let status = match transmute::<Pointer, Option<Next>>(NEXT_CLOCK_GETTIME.load(Ordering::Acquire)) {
            Some(next) => next(clock, time),
            None => syscall::real_clock_gettime(clock, time),
        };
        if status == 0 {
            *time = (*time).shown(clock);
        }
        status
    }
}

fn now() -> Time {
    let mut time = Time::default();
    // SAFETY: `time` is valid for a write.
    unsafe { clock_gettime(0, &raw mut time) };
    time
}

#[unsafe(no_mangle)]
extern "C" fn gettimeofday(time: Option<&mut Time>, zone: Option<&mut [c_int; 2]>) -> c_int {
    if let Some(time) = time {
        *time = now();
        time.fraction /= 1_000;
    }
    if let Some(zone) = zone {
        *zone = [0, 0];
    }
    0
}

#[unsafe(no_mangle)]
extern "C" fn time(copy: Option<&mut i64>) -> i64 {
    let seconds = now().seconds;
    if let Some(copy) = copy {
        *copy = seconds;
    }
    seconds
}

#[unsafe(no_mangle)]
extern "C" fn timespec_get(time: &mut Time, base: c_int) -> c_int {
    *time = now();
    if base == TIME_UTC { base } else { 0 }
}

/// Calls the C library's function of this name, which has these parameters and returns an `int`.
macro_rules! call_next {
    ($name:ident($($argument:expr => $Type:ty),* $(,)?)) => {{
        type Next = unsafe extern "C" fn($($Type),*) -> c_int;
        static NEXT: AtomicPtr<core::ffi::c_void> = AtomicPtr::new(null_mut());
        // SAFETY: the name has one NUL, at its end, and `Next` is the signature of the function with that name.
        unsafe {
            if NEXT.load(Ordering::Acquire).is_null() {
                let name = core::ffi::CStr::from_bytes_with_nul_unchecked(concat!(stringify!($name), "\0").as_bytes());
                NEXT.store(crate::next(name), Ordering::Release);
            }
            match core::mem::transmute::<Pointer, Option<Next>>(NEXT.load(Ordering::Acquire)) {
                Some(next) => next($($argument),*),
                None => -1,
            }
        }
    }};
}
use call_next;

/// Defines functions that convert their deadline, which stands between the semicolons, and call the C library's
/// function. If the condition after `unless` holds, that argument is no deadline but a length.
macro_rules! with_real_deadline {
    ($($name:ident($($before:ident: $Before:ty),*; $Deadline:ty; $($after:ident: $After:ty),*) $(unless $is_length:expr)?;)*) => {$(
        #[unsafe(no_mangle)]
        unsafe extern "C" fn $name($($before: $Before,)* deadline: Option<&$Deadline>, $($after: $After),*) -> c_int {
            let real = deadline.map(|it| {
                $(if $is_length {
                    return *it;
                })?
                it.real()
            });
            call_next!($name($($before => $Before,)* real.as_ref() => Option<&$Deadline>, $($after => $After),*))
        }
    )*};
}

with_real_deadline! {
    cnd_timedwait(condition: Pointer, mutex: Pointer; Time;);
    mtx_timedlock(mutex: Pointer; Time;);
    pthread_clockjoin_np(thread: Pointer, result: Pointer, clock: c_int; Time;);
    pthread_cond_clockwait(condition: Pointer, mutex: Pointer, clock: c_int; Time;);
    pthread_cond_timedwait(condition: Pointer, mutex: Pointer; Time;);
    pthread_mutex_clocklock(mutex: Pointer, clock: c_int; Time;);
    pthread_mutex_timedlock(mutex: Pointer; Time;);
    pthread_rwlock_clockrdlock(lock: Pointer, clock: c_int; Time;);
    pthread_rwlock_clockwrlock(lock: Pointer, clock: c_int; Time;);
    pthread_rwlock_timedrdlock(lock: Pointer; Time;);
    pthread_rwlock_timedwrlock(lock: Pointer; Time;);
    pthread_timedjoin_np(thread: Pointer, result: Pointer; Time;);
    sem_clockwait(semaphore: Pointer, clock: c_int; Time;);
    sem_timedwait(semaphore: Pointer; Time;);
    timerfd_settime(timer: c_int, flags: c_int; Timer; old: Pointer) unless flags & ABSOLUTE == 0;
}

/// AddressSanitizer refuses to start behind another library, which might hide its allocator. This one does not.
#[unsafe(no_mangle)]
extern "C" fn __asan_default_options() -> *const c_char {
    c"verify_asan_link_order=0".as_ptr()
}

/// Never called: nothing here can panic.
#[cfg(preload)]
#[panic_handler]
fn panic(_: &core::panic::PanicInfo<'_>) -> ! {
    loop {}
}

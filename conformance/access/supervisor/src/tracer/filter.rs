//! The system calls that read the wall clock or wait for it: which ones stop, and what the tracer does with them.

use std::io;
use std::time::{SystemTime, UNIX_EPOCH};

use super::thread::{Thread, scratch};
use crate::sys::trace::{self, FilterStep, Registers};

/// REALTIME, REALTIME_COARSE, REALTIME_ALARM and TAI.
pub(super) const WALL_CLOCKS: [u32; 4] = [0, 5, 8, 11];
/// The kernel's vDSO may fall back on the system call, whose result must not get the offset twice. Our vDSO therefore
/// asks for the time at an address with this bit, which no aligned `timespec` has.
pub(super) const UNFILTERED_ADDRESS_BIT: u32 = 4;

const SECOND_NS: i128 = 1_000_000_000;
/// As in the preloaded library, a later deadline is on the wall clock.
const WALL_CLOCK_S_MIN: i128 = 1_000_000_000;

const GETTIMEOFDAY: u32 = 96;
const TIME: u32 = 201;
const FUTEX: u32 = 202;
const TIMER_SETTIME: u32 = 223;
const CLOCK_GETTIME: u32 = 228;
const CLOCK_NANOSLEEP: u32 = 230;
const TIMERFD_SETTIME: u32 = 286;

const ARCHITECTURE_X86_64: u32 = 0xc000_003e;
const TIMER_ABSTIME: u32 = 1;
const FUTEX_PRIVATE: u32 = 128;
/// LOCK_PI, and with FUTEX_CLOCK_REALTIME: WAIT_BITSET, WAIT_REQUEUE_PI and LOCK_PI2.
const FUTEX_WALL_CLOCK_WAITS: [u32; 4] = [6, 256 | 9, 256 | 11, 256 | 13];

/// A condition on 32 bits of `struct seccomp_data`, which are given by their position.
enum Condition {
    /// The bits under the mask equal one of the values.
    OneOf {
        at: u32,
        mask: u32,
        values: Vec<u32>,
    },
    NotZero {
        at: u32,
    },
}

fn one_of(at: u32, mask: u32, values: &[u32]) -> Condition {
    Condition::OneOf { at, mask, values: values.to_vec() }
}

/// A call stops if it meets all conditions of one rule.
fn rules() -> Vec<Vec<Condition>> {
    let call = |numbers: &[u32]| one_of(0, u32::MAX, numbers);
    let argument = |index: u32| 16 + 8 * index;
    let is_wall_clock = || one_of(argument(0), u32::MAX, &WALL_CLOCKS);
    let is_absolute = || one_of(argument(1), TIMER_ABSTIME, &[TIMER_ABSTIME]);
    // Most waits have no deadline. A pointer is not null if either half is not 0.
    let futex = |at| {
        vec![call(&[FUTEX]), one_of(argument(1), !FUTEX_PRIVATE, &FUTEX_WALL_CLOCK_WAITS), Condition::NotZero { at }]
    };
    vec![
        vec![call(&[TIME, GETTIMEOFDAY])],
        vec![call(&[CLOCK_GETTIME]), is_wall_clock(), one_of(argument(1), UNFILTERED_ADDRESS_BIT, &[0])],
        vec![call(&[CLOCK_NANOSLEEP]), is_wall_clock(), is_absolute()],
        vec![call(&[TIMER_SETTIME, TIMERFD_SETTIME]), is_absolute()],
        futex(argument(3)),
        futex(argument(3) + 4),
    ]
}

/// The rules as a program of classic BPF.
pub(super) fn steps() -> Vec<FilterStep> {
    let step = |code, operand| FilterStep { code, skip_if_true: 0, skip_if_false: 0, operand };
    let (load, and, finish) = (|at| step(0x20, at), |mask| step(0x54, mask), |action| step(0x06, action));
    let if_equal = |value, if_true: usize, if_false: usize| FilterStep {
        skip_if_true: if_true as u8,
        skip_if_false: if_false as u8,
        ..step(0x15, value)
    };
    let (allow, stop) = (finish(0x7fff_0000), finish(0x7ff0_0000));
    let mut program = vec![load(4), if_equal(ARCHITECTURE_X86_64, 1, 0), allow];
    for rule in rules() {
        // Built from its end, because a condition that is not met skips the rest of the rule.
        let mut rest = vec![stop];
        for condition in rule.into_iter().rev() {
            let steps = match condition {
                Condition::NotZero { at } => vec![load(at), if_equal(0, rest.len(), 0)],
                Condition::OneOf { at, mask, values } => {
                    let tests = values.iter().enumerate().rev();
                    let tests =
                        tests.map(|(later, value)| if_equal(*value, later, if later == 0 { rest.len() } else { 0 }));
                    [load(at), and(mask)].into_iter().chain(tests).collect()
                }
            };
            rest = [steps, rest].concat();
        }
        program.extend(rest);
    }
    program.push(allow);
    program
}

/// The register that points at the deadline of a wait.
pub(super) fn deadline_argument(registers: &mut Registers) -> &mut u64 {
    match registers.orig_rax as u32 {
        FUTEX => &mut registers.r10,
        _ => &mut registers.rdx,
    }
}

/// Answers a reading, or gives the kernel a deadline in real time. In that case it returns the address of the thread's
/// own deadline, which has to be put back after the call.
pub(super) fn adjust_call(thread: &mut Thread, offset_ns: i64) -> io::Result<Option<u64>> {
    let mut registers = trace::registers(thread.pid)?;
    let original = match registers.orig_rax as u32 {
        TIME | GETTIMEOFDAY | CLOCK_GETTIME => answer_reading(thread, &mut registers, offset_ns).map(|()| None),
        FUTEX | CLOCK_NANOSLEEP => convert_deadline(thread, &mut registers, 0, offset_ns),
        // The deadline follows an interval.
        TIMER_SETTIME | TIMERFD_SETTIME => convert_deadline(thread, &mut registers, 2, offset_ns),
        // The service has a filter of its own.
        _ => Ok(None),
    }?;
    trace::set_registers(thread.pid, &registers)?;
    Ok(original)
}

fn seconds_and_fraction(time_ns: i128) -> [u64; 2] {
    [(time_ns / SECOND_NS) as u64, (time_ns % SECOND_NS) as u64]
}

fn answer_reading(thread: &mut Thread, registers: &mut Registers, offset_ns: i64) -> io::Result<()> {
    let real = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let [seconds, fraction_ns] = seconds_and_fraction(real.as_nanos().cast_signed() + i128::from(offset_ns));
    let (result, outputs) = match registers.orig_rax as u32 {
        TIME => (seconds, vec![(registers.rdi, vec![seconds])]),
        GETTIMEOFDAY => (0, vec![(registers.rdi, vec![seconds, fraction_ns / 1_000]), (registers.rsi, vec![0])]),
        _ => (0, vec![(registers.rsi, vec![seconds, fraction_ns])]),
    };
    for (address, words) in outputs.into_iter().filter(|(address, _)| *address != 0) {
        thread.write_words(address, &words)?;
    }
    // The kernel skips a call with this number.
    (registers.orig_rax, registers.rax) = (u64::MAX, result);
    Ok(())
}

/// Passes a converted copy, because other threads may read the original. An invalid deadline stays invalid.
fn convert_deadline(
    thread: &mut Thread,
    registers: &mut Registers,
    words_before: u64,
    offset_ns: i64,
) -> io::Result<Option<u64>> {
    let original = *deadline_argument(registers);
    let mut read = |index: u64| thread.read(original.wrapping_add(8 * index));
    let [seconds, fraction_ns] = [read(words_before)?, read(words_before + 1)?].map(|it| i128::from(it.cast_signed()));
    if seconds < WALL_CLOCK_S_MIN || !(0..SECOND_NS).contains(&fraction_ns) {
        return Ok(None);
    }
    let mut copy = (0..words_before).map(read).collect::<io::Result<Vec<u64>>>()?;
    // A deadline of 0 would disarm a timer.
    copy.extend(seconds_and_fraction((seconds * SECOND_NS + fraction_ns - i128::from(offset_ns)).max(1)));
    let copy_at = scratch(registers, 8 * copy.len());
    thread.write_words(copy_at, &copy)?;
    *deadline_argument(registers) = copy_at;
    Ok(Some(original))
}

//! A stopped thread, and system calls in its name.

use std::io;
use std::os::unix::process::ExitStatusExt as _;
use std::process::ExitStatus;

use super::memory::Memory;
use crate::sys::trace::{self, Registers, Resume};
use crate::sys::{self, Pid};

/// The signal of a stop at the entry or the exit of a system call.
pub(super) const SYSTEM_CALL_STOP: i32 = super::SIGTRAP | 0x80;
/// The result register at the entry of a system call: `-ENOSYS`.
pub(super) const NOT_YET_RUN: u64 = (-38_i64).cast_unsigned();
/// A function may keep data in this many bytes below the stack pointer.
const RED_ZONE_BYTES: u64 = 128;
const ESRCH: i32 = 3;
const EIO: i32 = 5;

pub(super) struct Thread {
    pub pid: Pid,
    memory: Memory,
    end: Option<ExitStatus>,
}

/// An address on the thread's stack at which this many bytes are unused.
pub(super) fn scratch(registers: &Registers, bytes: usize) -> u64 {
    registers.rsp.wrapping_sub(RED_ZONE_BYTES + bytes as u64) & !15
}

impl Thread {
    pub fn new(pid: Pid, memory: Memory) -> Self {
        Self { pid, memory, end: None }
    }

    /// The thread's status, if it ended while it was made to run.
    pub fn end(self) -> Option<ExitStatus> {
        self.end
    }

    /// Whether the thread has been killed, which explains any error.
    pub fn is_gone(&self) -> bool {
        self.end.is_some() || trace::registers(self.pid).is_err_and(|it| it.raw_os_error() == Some(ESRCH))
    }

    /// Whether an error only says that the thread has passed an invalid address, which the kernel will tell it. Its
    /// stack can be read then.
    pub fn has_passed_invalid_address(&mut self, error: &io::Error) -> bool {
        (error.raw_os_error() == Some(EIO) || error.kind() == io::ErrorKind::InvalidInput)
            && trace::registers(self.pid).is_ok_and(|it| self.read(it.rsp).is_ok())
    }

    pub fn read(&mut self, address: u64) -> io::Result<u64> {
        let mut word = [0; 8];
        self.read_bytes(address, &mut word)?;
        Ok(u64::from_ne_bytes(word))
    }

    pub fn read_bytes(&mut self, address: u64, bytes: &mut [u8]) -> io::Result<()> {
        self.memory.read(self.pid, address, bytes)
    }

    pub fn write(&mut self, address: u64, bytes: &[u8]) -> io::Result<()> {
        self.memory.write(self.pid, address, bytes)
    }

    pub fn write_words(&mut self, address: u64, words: &[u64]) -> io::Result<()> {
        self.write(address, &Vec::from_iter(words.iter().flat_map(|it| it.to_ne_bytes())))
    }

    /// Lets the thread run until it next enters or leaves a system call.
    pub fn run_to_system_call(&mut self) -> io::Result<()> {
        loop {
            trace::resume(self.pid, Resume::ToSystemCall, 0)?;
            let (_, status) = sys::wait(self.pid)?;
            match status.stopped_signal() {
                Some(SYSTEM_CALL_STOP) => return Ok(()),
                Some(_) => {}
                None => {
                    self.end = Some(status);
                    return Err(io::Error::from_raw_os_error(ESRCH));
                }
            }
        }
    }

    /// Makes a system call. `at` has to point at a `syscall` instruction.
    pub fn call(&mut self, at: &Registers, number: u64, arguments: [u64; 5]) -> io::Result<u64> {
        let mut registers = *at;
        [registers.rdi, registers.rsi, registers.rdx, registers.r10, registers.r8] = arguments;
        (registers.rax, registers.r9) = (number, 0);
        trace::set_registers(self.pid, &registers)?;
        self.run_to_system_call()?;
        self.run_to_system_call()?;
        let result = trace::registers(self.pid)?.rax;
        match result.cast_signed() {
            error @ -4095..0 => Err(io::Error::from_raw_os_error(-error as i32)),
            _ => Ok(result),
        }
    }
}

//! Moves the wall clock of programs that a preloaded library does not reach: static ones, and those written in Go.
//!
//! Programs read the time from the *vDSO*, a library that the kernel maps into each process. After every `exec`, the
//! tracer [substitutes](exec) one of [its own](vdso), which adds the offset, so a reading never leaves the process. A
//! [filter] stops the few system calls that remain: readings, and deadlines on the wall clock.

mod elf;
mod exec;
mod filter;
mod go;
mod memory;
mod thread;
mod vdso;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::File;
use std::io::{self, Read as _, Write as _};
use std::os::unix::fs::FileExt as _;
use std::os::unix::process::{CommandExt as _, ExitStatusExt as _};
use std::path::PathBuf;
use std::process::{Command, ExitStatus, Stdio};

use crate::sys::trace::{self, Resume};
use crate::sys::{self, Pid};
use memory::Memory;
use thread::Thread;

/// The mode in which this program waits to be traced, and then becomes the service.
pub(crate) const TRACED: &str = "traced";
/// The service also inherits the offset file, because it cannot open its path after a change of user or root.
const OFFSET_DESCRIPTOR: i32 = 199;

const SIGTRAP: i32 = 5;
const EVENT_EXEC: i32 = 4;
const EVENT_FILTER: i32 = 7;
const EVENT_STOP: i32 = 128;

/// The file in which Lookback keeps the clock's offset, and the tracer its notes: see `clock.rs` of `lookback-launch`.
struct OffsetFile {
    path: PathBuf,
    file: File,
}

impl OffsetFile {
    const SLOT_NUMBER_AT: u64 = 16;
    const IS_GO_AT: u64 = 17;
    const ERROR_AT: u64 = 40;

    /// Tells Lookback that the service has a Go program, whose monotonic clock moves too.
    fn note_go(&self) -> io::Result<()> {
        self.file.write_all_at(&[1], Self::IS_GO_AT)
    }

    /// Tells Lookback of the first error, after which it judges nothing by this clock.
    fn note_error(&self, text: &str) -> io::Result<()> {
        match self.file.metadata()?.len() > Self::ERROR_AT {
            true => Ok(()),
            false => self.file.write_all_at(text.as_bytes(), Self::ERROR_AT),
        }
    }

    fn offset_ns(&self) -> io::Result<i64> {
        let (mut slot, mut offset) = ([0], [0; 8]);
        self.file.read_exact_at(&mut slot, Self::SLOT_NUMBER_AT)?;
        self.file.read_exact_at(&mut offset, 8 * u64::from(slot[0] & 1))?;
        Ok(i64::from_ne_bytes(offset))
    }
}

struct Tracer {
    offset_file: OffsetFile,
    /// Where `clock_gettime` lies in the kernel's vDSO.
    kernel_function_at: Option<u64>,
    /// For each thread that waits for a converted deadline, the address of its own.
    original_deadlines: BTreeMap<Pid, u64>,
    /// The address space of each thread.
    memories: BTreeMap<Pid, Memory>,
}

/// Runs a command and all its descendants on the clock of the offset file.
pub(crate) fn run(offset_file: &OsString, command: &[OsString]) -> io::Result<()> {
    let mut tracer = Tracer {
        offset_file: OffsetFile {
            path: offset_file.into(),
            file: File::options().read(true).write(true).open(offset_file)?,
        },
        kernel_function_at: vdso::kernel_function_at(),
        original_deadlines: BTreeMap::new(),
        memories: BTreeMap::new(),
    };
    let signals = sys::catch_signals()?;
    let mut traced = Command::new("/proc/self/exe");
    traced.arg(TRACED).arg(offset_file).args(command);
    let mut first = crate::spawn(traced.stdin(Stdio::piped()), true)?;
    let pid = first.id().cast_signed();
    if let Err(error) = trace::seize(pid) {
        first.kill().and_then(|()| first.wait())?;
        return Err(io::Error::other(format!("tracing is not allowed here (ptrace: {error})")));
    }
    if let Some(mut input) = first.stdin.take() {
        input.write_all(b"\n")?;
    }
    let service = crate::Service { group: pid, has_all_descendants: true };
    crate::supervise(service, signals, |pid, status| tracer.on_status(pid, status));
    Ok(())
}

/// Waits until this process is traced, and replaces it by the service.
pub(crate) fn become_service(offset_file: &OsString, program: &OsString, arguments: &[OsString]) -> io::Error {
    // A low limit of descriptors only takes the fallback away.
    let _ = File::open(offset_file).and_then(|file| trace::bequeath(&file, OFFSET_DESCRIPTOR));
    let filtered = io::stdin().read_exact(&mut [0]).and_then(|()| trace::install_filter(&filter::steps()));
    if let Err(error) = filtered {
        return io::Error::other(format!("tracing is not allowed here (seccomp: {error})"));
    }
    let error = Command::new(program).args(arguments).stdin(Stdio::null()).exec();
    crate::cannot_run(program, &error)
}

impl Tracer {
    /// Resumes a thread that has stopped. Returns its status if it has ended.
    fn on_status(&mut self, pid: Pid, status: ExitStatus) -> Option<ExitStatus> {
        let end = match status.stopped_signal() {
            Some(signal) => self.on_stop(pid, status.into_raw() >> 16, signal),
            None => Some(status),
        };
        if end.is_some() {
            self.memories.remove(&pid);
            self.original_deadlines.remove(&pid);
        }
        end
    }

    fn on_stop(&mut self, pid: Pid, event: i32, signal: i32) -> Option<ExitStatus> {
        if event == EVENT_EXEC {
            self.memories.insert(pid, Memory::open(pid));
            self.original_deadlines.remove(&pid);
        }
        let mut thread = Thread::new(pid, self.memory(pid));
        let (resume, delivered) = match (event, signal) {
            (EVENT_EXEC, _) => {
                if let Err(error) = exec::substitute_vdso(&mut thread, &self.offset_file, self.kernel_function_at) {
                    self.report(&thread, &error);
                    // Its code may be half changed.
                    if !thread.is_gone() {
                        sys::signal(pid, sys::SIGKILL);
                    }
                }
                (Ok(Resume::Freely), 0)
            }
            (EVENT_FILTER, _) => (self.on_filtered_call(&mut thread), 0),
            (0, thread::SYSTEM_CALL_STOP) => (self.on_end_of_wait(&thread), 0),
            (EVENT_STOP, signal) if signal != SIGTRAP => (Ok(Resume::WhenContinued), 0),
            (0, signal) => (Ok(Resume::Freely), signal),
            _ => (Ok(Resume::Freely), 0),
        };
        let resume = resume.unwrap_or_else(|error| {
            if !thread.has_passed_invalid_address(&error) {
                self.report(&thread, &error);
            }
            Resume::Freely
        });
        if let Err(error) = trace::resume(pid, resume, delivered) {
            self.report(&thread, &error);
        }
        thread.end()
    }

    /// A new thread or process stops before its first instruction, so it cannot have changed its user when this first
    /// sees it.
    fn memory(&mut self, pid: Pid) -> Memory {
        if let Some(memory) = self.memories.get(&pid) {
            return memory.clone();
        }
        let shared = memory::process_of(pid).and_then(|it| self.memories.get(&it).cloned());
        let memory = shared.unwrap_or_else(|| Memory::open(pid));
        self.memories.insert(pid, memory.clone());
        memory
    }

    fn report(&self, thread: &Thread, error: &io::Error) {
        if thread.is_gone() {
            return;
        }
        let text = format!("process {} cannot be put on the moved clock: {error}", thread.pid);
        note!("{text}");
        if let Err(error) = self.offset_file.note_error(&text) {
            // The service must not be judged on two clocks. The kernel ends it together with its tracer.
            note!("the tracer cannot report that: {error}");
            std::process::exit(127);
        }
    }

    fn on_filtered_call(&mut self, thread: &mut Thread) -> io::Result<Resume> {
        let original = filter::adjust_call(thread, self.offset_file.offset_ns()?)?;
        self.original_deadlines.extend(original.map(|address| (thread.pid, address)));
        Ok(original.map_or(Resume::Freely, |_| Resume::ToSystemCall))
    }

    fn on_end_of_wait(&mut self, thread: &Thread) -> io::Result<Resume> {
        let mut registers = trace::registers(thread.pid)?;
        // gVisor, like Linux before 4.8, stops at the entry of the call after the filter.
        if registers.rax == thread::NOT_YET_RUN {
            return Ok(Resume::ToSystemCall);
        }
        if let Some(address) = self.original_deadlines.remove(&thread.pid) {
            *filter::deadline_argument(&mut registers) = address;
            trace::set_registers(thread.pid, &registers)?;
        }
        Ok(Resume::Freely)
    }
}

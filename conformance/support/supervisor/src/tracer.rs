//! Moves the wall clock of programs that a preloaded library does not reach: static ones, and those written in Go.
//!
//! Programs read the time from the *vDSO*, a library that the kernel maps into each process. After every `exec`, the tracer
//! [substitutes](exec) one of [its own](vdso), which adds the offset, so a reading never leaves the process. A [filter] stops
//! the few system calls that remain: readings, and deadlines on the wall clock.

mod elf;
mod exec;
mod filter;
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

use crate::sys::Pid;
use crate::sys::trace::{self, Resume};
use thread::Thread;

/// The mode in which this program waits to be traced, and then becomes the service.
pub(crate) const TRACED: &str = "traced";
/// The service also inherits the offset file, because it cannot open its path after a change of user or root.
const OFFSET_DESCRIPTOR: i32 = 199;

const SIGTRAP: i32 = 5;
const EVENT_EXEC: i32 = 4;
const EVENT_FILTER: i32 = 7;
const EVENT_STOP: i32 = 128;

/// The file in which Lookback keeps the clock's offset: see `lookback-clock-preload`.
struct OffsetFile {
    path: PathBuf,
    file: File,
}

impl OffsetFile {
    const SLOT_NUMBER_AT: u64 = 16;

    fn offset_ns(&self) -> io::Result<i64> {
        let (mut slot, mut offset) = ([0], [0; 8]);
        self.file.read_exact_at(&mut slot, Self::SLOT_NUMBER_AT)?;
        self.file
            .read_exact_at(&mut offset, 8 * u64::from(slot[0] & 1))?;
        Ok(i64::from_ne_bytes(offset))
    }
}

struct Tracer {
    offset_file: OffsetFile,
    /// Where `clock_gettime` lies in the kernel's vDSO.
    kernel_function_at: Option<u64>,
    /// For each thread that waits for a converted deadline, the address of its own.
    original_deadlines: BTreeMap<Pid, u64>,
}

/// Runs a command and all its descendants on the clock of the offset file.
pub(crate) fn run(offset_file: &OsString, command: &[OsString]) -> io::Result<()> {
    let mut tracer = Tracer {
        offset_file: OffsetFile {
            path: offset_file.into(),
            file: File::open(offset_file)?,
        },
        kernel_function_at: vdso::kernel_function_at(),
        original_deadlines: BTreeMap::new(),
    };
    let mut traced = Command::new("/proc/self/exe");
    traced.arg(TRACED).arg(offset_file).args(command);
    let mut first = crate::spawn(traced.stdin(Stdio::piped()))?;
    let pid = first.id().cast_signed();
    if let Err(error) = trace::seize(pid) {
        first.kill().and_then(|()| first.wait())?;
        return Err(io::Error::other(format!(
            "tracing is not allowed here (ptrace: {error})"
        )));
    }
    if let Some(mut input) = first.stdin.take() {
        input.write_all(b"\n")?;
    }
    crate::supervise(pid, |pid, status| tracer.on_stop(pid, status));
    Ok(())
}

/// Waits until this process is traced, and replaces it by the service.
pub(crate) fn become_service(
    offset_file: &OsString,
    program: &OsString,
    arguments: &[OsString],
) -> io::Error {
    // A low limit of descriptors only takes the fallback away.
    let _ = File::open(offset_file).and_then(|file| trace::bequeath(&file, OFFSET_DESCRIPTOR));
    let filtered = io::stdin()
        .read_exact(&mut [0])
        .and_then(|()| trace::install_filter(&filter::steps()));
    if let Err(error) = filtered {
        return io::Error::other(format!("tracing is not allowed here (seccomp: {error})"));
    }
    let error = Command::new(program)
        .args(arguments)
        .stdin(Stdio::null())
        .exec();
    crate::cannot_run(program, &error)
}

impl Tracer {
    /// Handles a stop and resumes the thread. Returns its status if it has ended meanwhile.
    fn on_stop(&mut self, pid: Pid, status: ExitStatus) -> Option<ExitStatus> {
        let (event, signal) = (status.into_raw() >> 16, status.stopped_signal()?);
        let mut thread = Thread::new(pid);
        let (resume, delivered) = match (event, signal) {
            (EVENT_EXEC, _) => {
                self.original_deadlines.remove(&pid);
                if let Err(error) =
                    exec::substitute_vdso(&mut thread, &self.offset_file, self.kernel_function_at)
                {
                    thread.abandon(&error);
                }
                (Ok(Resume::Freely), 0)
            }
            (EVENT_FILTER, _) => (self.on_filtered_call(&mut thread), 0),
            (0, thread::SYSTEM_CALL_STOP) => (self.on_end_of_wait(&thread), 0),
            (EVENT_STOP, signal) if signal != SIGTRAP => (Ok(Resume::WhenContinued), 0),
            (0, signal) => (Ok(Resume::Freely), signal),
            _ => (Ok(Resume::Freely), 0),
        };
        // After an error, the thread has been killed, or has passed an invalid address, which the kernel will tell it.
        let _ = trace::resume(pid, resume.unwrap_or(Resume::Freely), delivered);
        thread.end()
    }

    fn on_filtered_call(&mut self, thread: &mut Thread) -> io::Result<Resume> {
        let original = filter::adjust_call(thread, self.offset_file.offset_ns()?)?;
        self.original_deadlines
            .extend(original.map(|address| (thread.pid, address)));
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

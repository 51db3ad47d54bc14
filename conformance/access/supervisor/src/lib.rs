//! The parent of a service that Lookback starts. On Linux it adopts the service's orphans, so that it can end every
//! process, also a daemon. Elsewhere, the service is the process group of its command.
//!
//! ```text
//! supervisor run PROGRAM ARGUMENT...
//! supervisor group PROGRAM ARGUMENT...                 does without what only Linux has
//! supervisor trace OFFSET_FILE PROGRAM ARGUMENT...     also moves the wall clock of all these processes
//! ```
//!
//! The service's output goes to standard output. When standard input closes, which happens however Lookback exits, the
//! service is [stopped](Service::stop). So it is when this program gets a signal that would end it. A line on that
//! input also stops the service, and says how many seconds it has after SIGTERM; with 0, it is killed at once. The
//! service has ended when none of its processes is left, or when the first one fails.

#![cfg(unix)]

/// Adds a line to the service's output. That file may be on a full disk, where `println!` would panic and leave the
/// service running.
macro_rules! note {
    ($($argument:tt)*) => {{
        use std::io::Write as _;
        let _ = writeln!(std::io::stdout(), $($argument)*);
    }};
}

mod descendants;
mod processes;
mod sys;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod tracer;

use std::ffi::OsString;
use std::io::{self, Read as _};
use std::os::fd::AsFd as _;
use std::os::unix::process::CommandExt as _;
use std::process::{Command, ExitStatus, Stdio};
use std::time::Duration;

use descendants::Service;
use sys::Pid;

/// How long a service has between SIGTERM and SIGKILL.
const GRACE: Duration = Duration::from_secs(5);

/// The entry point of the program.
pub fn main() {
    let arguments: Vec<OsString> = std::env::args_os().skip(1).collect();
    let outcome = match arguments.as_slice() {
        [mode, program, arguments @ ..] if mode == "run" => run(program, arguments, cfg!(target_os = "linux")),
        [mode, program, arguments @ ..] if mode == "group" => run(program, arguments, false),
        #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
        [mode, offset_file, command @ ..] if mode == "trace" => tracer::run(offset_file, command),
        #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
        [mode, offset_file, program, arguments @ ..] if mode == tracer::TRACED => {
            Err(tracer::become_service(offset_file, program, arguments))
        }
        _ => Err(io::Error::other("the supervisor got invalid arguments")),
    };
    if let Err(error) = outcome {
        note!("{error}");
        std::process::exit(127);
    }
    descendants::exit();
}

fn run(program: &OsString, arguments: &[OsString], adopts_orphans: bool) -> io::Result<()> {
    let signals = sys::catch_signals()?;
    let mut command = Command::new(program);
    let first = spawn(command.args(arguments).stdin(Stdio::null()), adopts_orphans)
        .map_err(|error| cannot_run(program, &error))?;
    let service = Service { group: first.id().cast_signed(), has_all_descendants: adopts_orphans };
    supervise(service, signals, |_, status| Some(status));
    Ok(())
}

fn cannot_run(program: &OsString, error: &io::Error) -> io::Error {
    io::Error::other(format!("cannot run {}: {error}", program.display()))
}

/// Starts the first process in a group of its own, so that its `kill 0` does not reach this one.
fn spawn(command: &mut Command, adopts_orphans: bool) -> io::Result<std::process::Child> {
    if adopts_orphans {
        #[cfg(target_os = "linux")]
        sys::adopt_orphans()?;
    }
    #[cfg(target_os = "linux")]
    sys::terminate_with_parent(command);
    let output = io::stdout().as_fd().try_clone_to_owned()?;
    command.stderr(output).process_group(0).spawn()
}

/// Waits until no process is left. `on_status` resumes a traced thread that has stopped, and returns the status of one
/// that has ended.
fn supervise(
    service: Service,
    mut signals: io::PipeReader,
    mut on_status: impl FnMut(Pid, ExitStatus) -> Option<ExitStatus>,
) {
    std::thread::spawn(move || {
        for line in io::stdin().lines().map_while(Result::ok) {
            let grace = line.parse().map_or(GRACE, Duration::from_secs);
            std::thread::spawn(move || service.stop(grace));
        }
        service.stop(GRACE);
    });
    std::thread::spawn(move || {
        if signals.read_exact(&mut [0]).is_ok() {
            note!("(its supervisor got a signal)");
            service.stop(GRACE);
        }
    });
    let mut first = Some(service.group);
    while let Ok((pid, status)) = sys::wait(sys::ANY_CHILD) {
        let Some(status) = on_status(pid, status) else {
            continue;
        };
        let is_abort = descendants::note_end(status);
        if first.take_if(|first| *first == pid).is_some() || is_abort {
            match status.code() {
                Some(code) => note!("(exit status {code})"),
                None => note!("({status})"),
            }
            if !status.success() {
                std::thread::spawn(move || service.stop_unless_stopping(GRACE));
            }
        }
    }
    service.wait_for_group();
}

//! Ends all processes of the service.
//!
//! Many services take a second SIGTERM for an order to skip their clean-up, and launchers such as `npm start` pass the
//! signal on. So a process gets SIGTERM from here only when it has no parent in the service: the first one at once, and
//! another when its parent has gone.

use std::collections::BTreeSet;
use std::os::unix::process::ExitStatusExt as _;
use std::process::ExitStatus;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::sleep;
use std::time::Duration;

use crate::processes::{Process, descendants, members};
use crate::sys::{self, Pid};

/// The exit status which tells Lookback that the service did not stop in time.
const KILLED_AFTER_GRACE: i32 = 3;
/// The exit status which tells Lookback that a process has aborted after SIGTERM.
const ABORTED: i32 = 4;
/// A process may fork while the others are killed, so the killing is repeated.
const KILL_ROUNDS: u32 = 100;
/// The pause between two rounds of signals.
const SIGNAL_INTERVAL: Duration = Duration::from_millis(50);
const POLL_INTERVAL: Duration = Duration::from_millis(5);

static IS_STOPPING: AtomicBool = AtomicBool::new(false);
/// Set from SIGTERM until SIGKILL. A process that aborts because another was killed is not to blame.
static IS_IN_GRACE: AtomicBool = AtomicBool::new(false);
static HAS_ABORTED: AtomicBool = AtomicBool::new(false);
static HAS_OUTLASTED_GRACE: AtomicBool = AtomicBool::new(false);

/// The processes of a service.
#[derive(Clone, Copy)]
pub(crate) struct Service {
    /// The id of its first process, which leads a group.
    pub group: Pid,
    /// Whether those that leave the group stay descendants of this process.
    pub has_all_descendants: bool,
}

impl Service {
    /// Sends SIGTERM, and after `grace` SIGKILL. Of several calls, the earliest end of a grace counts. The main thread
    /// exits as soon as no process is left.
    pub fn stop(self, grace: Duration) {
        let was_stopping = IS_STOPPING.swap(true, Ordering::Relaxed);
        if !grace.is_zero() {
            if !was_stopping {
                IS_IN_GRACE.store(true, Ordering::Relaxed);
                std::thread::spawn(move || self.terminate());
            }
            sleep(grace);
            HAS_OUTLASTED_GRACE.store(true, Ordering::Relaxed);
        }
        IS_IN_GRACE.store(false, Ordering::Relaxed);
        for _ in 0..KILL_ROUNDS {
            self.kill();
            sleep(SIGNAL_INTERVAL);
        }
        for Process { pid, name, .. } in descendants() {
            note!("warning: process {pid} ({name:?}) of the service could not be killed, and still runs");
        }
        exit();
    }

    /// Like [`Self::stop`], but leaves a stop that has begun its own grace.
    pub fn stop_unless_stopping(self, grace: Duration) {
        if !IS_STOPPING.load(Ordering::Relaxed) {
            self.stop(grace);
        }
    }

    /// Waits for the members of the group that have another parent by now.
    pub fn wait_for_group(self) {
        while !self.has_all_descendants && sys::signal(-self.group, 0) {
            sleep(POLL_INTERVAL);
        }
    }

    /// Sends each process one SIGTERM, as soon as it has no parent in the service.
    fn terminate(self) {
        sys::signal(self.group, sys::SIGTERM);
        let mut signalled = BTreeSet::from([self.group]);
        loop {
            let processes = match self.has_all_descendants {
                true => descendants(),
                false => members(self.group),
            };
            if processes.is_empty() && signalled.len() == 1 && !sys::signal(self.group, 0) {
                // The system does not list processes, so the rest of the group gets the signal together.
                sys::signal(-self.group, sys::SIGTERM);
                return;
            }
            for process in &processes {
                let has_parent = processes.iter().any(|it| it.pid == process.parent);
                if !has_parent && signalled.insert(process.pid) {
                    sys::signal(process.pid, sys::SIGTERM);
                }
            }
            sleep(SIGNAL_INTERVAL);
        }
    }

    fn kill(self) {
        let known = match self.has_all_descendants {
            true => descendants(),
            false => Vec::new(),
        };
        if known.is_empty() {
            sys::signal(-self.group, sys::SIGKILL);
        }
        for process in known {
            sys::signal(process.pid, sys::SIGKILL);
        }
    }
}

/// Notes how a process has ended, and returns whether it has aborted after SIGTERM. Programs differ in their exit code
/// for SIGTERM, so only a fatal signal counts, or the code by which a shell or a container's client passes one on.
pub(crate) fn note_end(status: ExitStatus) -> bool {
    let signal = status.signal().or(status.code().map(|code| code - 128));
    let is_abort = IS_IN_GRACE.load(Ordering::Relaxed) && signal.is_some_and(|it| sys::FATAL_SIGNALS.contains(&it));
    HAS_ABORTED.fetch_or(is_abort, Ordering::Relaxed);
    is_abort
}

pub(crate) fn exit() -> ! {
    if HAS_ABORTED.load(Ordering::Relaxed) {
        std::process::exit(ABORTED);
    }
    match HAS_OUTLASTED_GRACE.load(Ordering::Relaxed) {
        true => std::process::exit(KILLED_AFTER_GRACE),
        false => std::process::exit(0),
    }
}

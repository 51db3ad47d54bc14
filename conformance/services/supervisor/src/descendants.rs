//! Ends all processes of the service.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::sleep;
use std::time::Duration;

use crate::sys::{self, Pid};

/// The exit status which tells Lookback that the service did not stop in time.
const KILLED_AFTER_GRACE: i32 = 3;
/// A process may fork while the others are killed, so the killing is repeated.
const KILL_ROUNDS: u32 = 100;
const KILL_INTERVAL: Duration = Duration::from_millis(50);
const POLL_INTERVAL: Duration = Duration::from_millis(5);

static HAS_OUTLASTED_GRACE: AtomicBool = AtomicBool::new(false);

struct Process {
    pid: Pid,
    parent: Pid,
    name: String,
}

/// The processes of a service.
#[derive(Clone, Copy)]
pub(crate) struct Service {
    /// The id of its first process, which leads a group.
    pub group: Pid,
    /// Whether those that leave the group stay descendants of this process.
    pub has_all_descendants: bool,
}

impl Service {
    /// Sends SIGTERM, and after `grace` SIGKILL. The main thread exits as soon as no process is left.
    pub fn stop(self, grace: Duration) {
        if !grace.is_zero() {
            // Many services take a second SIGTERM for an order to skip their clean-up.
            static IS_STOPPING: AtomicBool = AtomicBool::new(false);
            if IS_STOPPING.swap(true, Ordering::Relaxed) {
                return;
            }
            self.signal(sys::SIGTERM);
            sleep(grace);
            HAS_OUTLASTED_GRACE.store(true, Ordering::Relaxed);
        }
        for _ in 0..KILL_ROUNDS {
            self.signal(sys::SIGKILL);
            sleep(KILL_INTERVAL);
        }
        // Lookback may be gone, so this goes to its standard error directly.
        for Process { pid, name, .. } in descendants() {
            eprintln!(
                "warning: process {pid} ({name:?}) of the service could not be killed, and still runs"
            );
        }
        exit();
    }

    /// Waits for the members of the group that have another parent by now.
    pub fn wait_for_group(self) {
        while !self.has_all_descendants && sys::signal(-self.group, 0) {
            sleep(POLL_INTERVAL);
        }
    }

    fn signal(self, signal: i32) {
        let known = self.has_all_descendants.then(descendants);
        // There may be no /proc.
        match known.filter(|it| !it.is_empty()) {
            Some(all) => all.iter().for_each(|it| _ = sys::signal(it.pid, signal)),
            None => _ = sys::signal(-self.group, signal),
        }
    }
}

pub(crate) fn exit() -> ! {
    match HAS_OUTLASTED_GRACE.load(Ordering::Relaxed) {
        true => std::process::exit(KILLED_AFTER_GRACE),
        false => std::process::exit(0),
    }
}

/// Parents come before their children, so that none restarts a child that has just ended.
fn descendants() -> Vec<Process> {
    let entries = std::fs::read_dir("/proc").into_iter().flatten().flatten();
    let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    let mut others: Vec<Process> = pids.filter_map(read_process).collect();
    let (mut found, mut parents) = (Vec::new(), vec![std::process::id().cast_signed()]);
    while let Some(parent) = parents.pop() {
        for child in others.extract_if(.., |it| it.parent == parent) {
            parents.push(child.pid);
            found.push(child);
        }
    }
    found
}

/// Parses `PID (NAME) STATE PARENT ...`, where the name may hold any byte.
fn read_process(pid: Pid) -> Option<Process> {
    let stat = std::fs::read(format!("/proc/{pid}/stat")).ok()?;
    let stat = String::from_utf8_lossy(&stat);
    let (name, rest) = stat.split_once('(')?.1.rsplit_once(')')?;
    Some(Process {
        pid,
        parent: rest.split_whitespace().nth(1)?.parse().ok()?,
        name: name.to_owned(),
    })
}

//! Reads the CPU time, memory and thread states of a service's processes from Linux's `/proc`.

use procfs::WithCurrentSystemInfo as _;
use procfs::process::Stat;
use rustix::process::Signal;

use super::{Process, Usage};

/// All processes below this one.
fn descendants(process: &procfs::process::Process) -> Vec<procfs::process::Process> {
    let tasks = process.tasks().into_iter().flatten().flatten();
    let ids = tasks.flat_map(|task| task.children().unwrap_or_default());
    let children = ids.filter_map(|id| procfs::process::Process::new(id.cast_signed()).ok());
    let families = children.flat_map(|child| descendants(&child).into_iter().chain([child]));
    families.collect()
}

impl Process {
    /// The processes of the service, without its supervisor.
    fn members(&self) -> Vec<procfs::process::Process> {
        let supervisor = procfs::process::Process::new(self.id().cast_signed());
        supervisor.map(|it| descendants(&it)).unwrap_or_default()
    }

    /// What the service has used so far.
    pub fn usage(&self) -> Option<Usage> {
        let supervisor = procfs::process::Process::new(self.id().cast_signed()).ok()?;
        // The time of a process that has ended goes to the one that waits for it, and the supervisor waits for orphans.
        let of_ended = |stat: &Stat| (stat.cutime + stat.cstime).unsigned_abs();
        let (mut ticks, mut resident_bytes) = (of_ended(&supervisor.stat().ok()?), 0);
        let mut is_complete = true;
        for stat in descendants(&supervisor).iter().filter_map(|it| it.stat().ok()) {
            ticks += stat.utime + stat.stime + of_ended(&stat);
            resident_bytes += stat.rss_bytes().get();
            // If a process ignores SIGCHLD, the CPU time of its ended children is lost.
            is_complete &= stat.sigignore & (1 << (Signal::CHILD.as_raw() - 1)) == 0;
        }
        (resident_bytes > 0).then(|| Usage {
            cpu_ms: is_complete.then(|| ticks * 1_000 / procfs::ticks_per_second().max(1)),
            resident_bytes,
        })
    }

    /// Whether a thread of the service runs at this instant, or waits for a processor.
    pub(crate) fn is_computing(&self) -> bool {
        let members = self.members();
        let mut tasks = members.iter().flat_map(|it| it.tasks()).flatten().flatten();
        tasks.any(|task| task.stat().is_ok_and(|it| it.state == 'R'))
    }
}

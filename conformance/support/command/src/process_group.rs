//! Ends a child process together with everything that it has spawned. Outside Unix there are no groups, and this does
//! nothing.

use std::process::Command;

/// How the processes of a group are ended.
#[derive(Clone, Copy, Debug)]
pub enum GroupSignal {
    /// SIGTERM, which lets them clean up.
    Terminate,
    /// SIGKILL.
    Kill,
}

/// The process group that a child leads. Dropping it sends the group a signal.
#[derive(Debug)]
pub struct ProcessGroup {
    leader: Option<u32>,
    on_drop: GroupSignal,
}

#[cfg_attr(not(unix), allow(unused_variables, reason = "there are no groups"))]
impl ProcessGroup {
    /// Makes the child of this command lead a group of its own, which a terminal's Ctrl-C does not reach.
    pub fn separate(command: &mut Command) {
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(command, 0);
    }

    /// Guards the group of a child that was started after [`Self::separate`].
    pub fn new(leader: Option<u32>, on_drop: GroupSignal) -> Self {
        Self { leader, on_drop }
    }

    /// Sends a signal to whichever processes are left in the group.
    pub fn signal(&self, signal: GroupSignal) {
        #[cfg(unix)]
        if let Some(leader) = self.leader {
            use rustix::process::{Pid, Signal, kill_process_group};
            let signal = match signal {
                GroupSignal::Terminate => Signal::TERM,
                GroupSignal::Kill => Signal::KILL,
            };
            let _ = Pid::from_raw(leader.cast_signed()).map(|id| kill_process_group(id, signal));
        }
    }

    /// Leaves the group's processes running.
    pub fn release(&mut self) {
        self.leader = None;
    }
}

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        self.signal(self.on_drop);
    }
}

//! Finds the descendants of a command that have left its process group, as under `timeout` or `setsid`, by a variable
//! that they inherit. Only Linux shows the environment of other processes.

/// Kills the processes of one run when it is dropped.
pub(crate) struct Strays {
    /// The entry of their environment that no other process on this machine has.
    #[cfg_attr(not(target_os = "linux"), allow(dead_code))]
    mark: String,
}

impl Strays {
    pub fn with_mark(mark: &str) -> Self {
        Self { mark: mark.to_owned() }
    }
}

#[cfg(target_os = "linux")]
impl Drop for Strays {
    fn drop(&mut self) {
        use rustix::process::{Pid, Signal, kill_process};
        /// A process may fork while the others are being killed.
        const PASSES_MAX: usize = 5;
        /// A process shows no environment while it starts a program.
        const PAUSE: std::time::Duration = std::time::Duration::from_millis(50);

        let marked = |entry: std::fs::DirEntry| {
            let id = Pid::from_raw(entry.file_name().to_str()?.parse().ok()?)?;
            let environment = std::fs::read(entry.path().join("environ")).ok()?;
            let mut variables = environment.split(|byte| *byte == 0);
            variables.any(|it| it == self.mark.as_bytes()).then_some(id)
        };
        for _ in 0..PASSES_MAX {
            let processes = std::fs::read_dir("/proc").into_iter().flatten().flatten();
            let killed = processes.filter_map(marked).filter(|id| kill_process(*id, Signal::KILL).is_ok());
            if killed.count() == 0 {
                return;
            }
            std::thread::sleep(PAUSE);
        }
    }
}

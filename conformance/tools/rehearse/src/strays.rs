//! Finds the descendants of a command that have left its process group, as under `timeout` or `setsid`, by a variable that they
//! inherit. Only Linux shows the environment of other processes.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

use tokio::process::Command;

const VARIABLE: &str = "LOOKBACK_REHEARSAL_RUN";

/// Kills the processes of one run when it is dropped.
pub(crate) struct Strays {
    /// The value of [`VARIABLE`], which no other run on this machine has.
    #[cfg_attr(not(target_os = "linux"), allow(dead_code))]
    run: String,
}

impl Strays {
    /// Marks the command and all that it will start.
    pub fn mark(command: &mut Command) -> Self {
        static RUNS: AtomicU64 = AtomicU64::new(0);
        let now = SystemTime::now().duration_since(UNIX_EPOCH);
        let (id, number) = (std::process::id(), RUNS.fetch_add(1, Ordering::Relaxed));
        let run = format!("{id}-{number}-{}", now.unwrap_or_default().as_nanos());
        command.env(VARIABLE, &run);
        Self { run }
    }
}

#[cfg(target_os = "linux")]
impl Drop for Strays {
    fn drop(&mut self) {
        use rustix::process::{Pid, Signal, kill_process};
        /// A process may fork while the others are being killed.
        const PASSES_MAX: usize = 5;

        let mark = format!("{VARIABLE}={}", self.run);
        let marked = |entry: std::fs::DirEntry| {
            let id = Pid::from_raw(entry.file_name().to_str()?.parse().ok()?)?;
            let environment = std::fs::read(entry.path().join("environ")).ok()?;
            let mut variables = environment.split(|byte| *byte == 0);
            variables.any(|it| it == mark.as_bytes()).then_some(id)
        };
        for _ in 0..PASSES_MAX {
            let processes = std::fs::read_dir("/proc").into_iter().flatten().flatten();
            let killed = processes
                .filter_map(marked)
                .filter(|id| kill_process(*id, Signal::KILL).is_ok());
            if killed.count() == 0 {
                return;
            }
        }
    }
}

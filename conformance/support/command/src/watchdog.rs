//! Ends a child and its descendants if this process dies first, even by SIGKILL. That takes `sh`, and does nothing
//! outside Unix.

use std::io::{self, Write as _};
use std::process::{Child, Command, Output, Stdio};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

use crate::ProcessGroup;

/// The child and its descendants inherit this variable. On Linux it shows those that have left the process group.
const VARIABLE: &str = "LOOKBACK_CHILD";

/// The watchdog's script. Its argument is the *mark*, the `NAME=VALUE` entry of [`VARIABLE`]. It reads the child's
/// process group from its input, and then waits for that input to close, which happens when this process dies. It kills
/// three times, because a process may fork meanwhile, and shows no environment during an `exec`.
const SCRIPT: &str = r#"read -r group; read -r _
kill -s TERM -- "-$group" && sleep 2
for _ in 1 2 3; do
  kill -s KILL -- "-$group"
  for file in $(grep -lsxzF -e "$1" /proc/[0-9]*/environ); do
    file=${file#/proc/}
    kill -s KILL "${file%/*}"
  done
  sleep 1
done"#;

/// A process that waits for the death of this one. Dropping it ends the watch, and leaves the child alone.
#[derive(Debug)]
pub struct Watchdog {
    shell: Option<Child>,
    mark: String,
}

impl Watchdog {
    /// Begins the watch before `command` is spawned, and makes its child lead a process group.
    pub fn new(command: &mut Command) -> Self {
        static COUNT: AtomicU64 = AtomicU64::new(0);
        let now = SystemTime::now().duration_since(UNIX_EPOCH);
        let (id, number) = (std::process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
        let value = format!("{id}-{number}-{}", now.unwrap_or_default().as_nanos());
        let mark = format!("{VARIABLE}={value}");
        ProcessGroup::separate(command.env(VARIABLE, value));
        let mut shell = Command::new("/bin/sh");
        shell
            .args(["-c", SCRIPT, "lookback-watchdog", &mark])
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        ProcessGroup::separate(&mut shell);
        Self { shell: cfg!(unix).then(|| shell.spawn().ok()).flatten(), mark }
    }

    /// Names the child, once it is spawned.
    pub fn watch(&mut self, child_id: Option<u32>) {
        let input = self.shell.as_mut().and_then(|it| it.stdin.as_mut());
        if let Some((input, id)) = input.zip(child_id) {
            // If the shell has been killed, there is nobody else to tell.
            let _ = input.write_all(format!("{id}\n").as_bytes());
        }
    }

    /// The entry `NAME=VALUE` that only the child and its descendants have in their environment.
    pub fn mark(&self) -> &str {
        &self.mark
    }

    /// Runs a command to its end under a watchdog, without input, and captures its standard output.
    ///
    /// # Errors
    /// It cannot be started.
    pub fn output_of(command: &mut Command) -> io::Result<Output> {
        let mut watchdog = Self::new(command);
        let child = command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn()?;
        watchdog.watch(Some(child.id()));
        child.wait_with_output()
    }
}

impl Drop for Watchdog {
    fn drop(&mut self) {
        if let Some(shell) = &mut self.shell {
            let _ = shell.kill();
            let _ = shell.wait();
        }
    }
}

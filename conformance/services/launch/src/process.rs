//! Starts services as child processes that never outlive this program.

mod spec;
mod supervisor;

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Write};
use std::net::TcpListener;
use std::process::{Child, Stdio};
use std::sync::{Arc, Mutex, Once, PoisonError};
use std::time::Instant;

use lookback_command::ProcessGroup;

use crate::memory_file::MemoryFile;
pub use spec::LaunchSpec;
use supervisor::Supervisor;

/// How much of the end of a service's output is read.
const OUTPUT_BYTES_MAX: u64 = 4096;
/// How much of it is read for an excerpt.
const EXCERPT_BYTES_MAX: u64 = 64 << 10;
const REMARK_CHARS_MAX: usize = 300;
/// How many lines of a service's output an error shows.
const OUTPUT_LINES_MAX: usize = 10;

/// A free loopback port that no earlier call has returned: a service that is still starting has not bound its port yet.
///
/// # Errors
/// No port is free.
pub fn free_port() -> io::Result<u16> {
    static TAKEN: Mutex<BTreeSet<u16>> = Mutex::new(BTreeSet::new());
    let mut taken = TAKEN.lock().unwrap_or_else(PoisonError::into_inner);
    // Rejected ports stay bound, so that the next one differs.
    let mut rejected = Vec::new();
    loop {
        let listener = TcpListener::bind(("127.0.0.1", 0))?;
        let port = listener.local_addr()?.port();
        if taken.insert(port) {
            return Ok(port);
        }
        rejected.push(listener);
    }
}

/// A running service, stopped on drop.
#[derive(Debug)]
pub struct Process {
    supervisor: Child,
    name: String,
    output: File,
    _supervisor_file: Option<Arc<tempfile::TempPath>>,
}

impl Process {
    /// Starts the service on this port of the loopback address.
    ///
    /// # Errors
    /// The process cannot be spawned.
    pub fn start(spec: &LaunchSpec, port: u16) -> io::Result<Self> {
        Self::start_under(Supervisor::new(&["run"])?, spec, port)
    }

    /// Like [`Self::start`], on the clock of this offset file.
    pub(crate) fn start_traced(
        spec: &LaunchSpec,
        port: u16,
        offset_path: &str,
    ) -> io::Result<Self> {
        Self::start_under(Supervisor::tracing(offset_path)?, spec, port)
    }

    fn start_under(supervisor: Supervisor, spec: &LaunchSpec, port: u16) -> io::Result<Self> {
        let (mut supervisor, file) = (supervisor.command, supervisor.file);
        let spec = spec.clone().with_port("{port}", port);
        // An image may have no temporary folder.
        let output = tempfile::tempfile()
            .or_else(|error| MemoryFile::new(b"").map(|it| it.file).or(Err(error)))?;
        supervisor
            .args(spec.command)
            .envs(spec.environment)
            .stdin(Stdio::piped())
            .stdout(output.try_clone()?)
            // Whoever reads this program's output would otherwise wait until the service has stopped.
            .stderr(output.try_clone()?);
        if let Some(folder) = &spec.folder {
            supervisor.current_dir(folder);
        }
        ProcessGroup::separate(&mut supervisor);
        Ok(Self {
            supervisor: supervisor.spawn()?,
            name: spec.name,
            output,
            _supervisor_file: file,
        })
    }

    /// The process id of the service's supervisor.
    pub fn id(&self) -> u32 {
        self.supervisor.id()
    }

    /// Whether the process has exited.
    pub fn has_ended(&mut self) -> bool {
        !matches!(self.supervisor.try_wait(), Ok(None))
    }

    /// The last lines of the service's standard output and standard error.
    pub fn output_tail(&mut self) -> String {
        let text = self.output_end(0, OUTPUT_BYTES_MAX);
        let lines: Vec<&str> = text.lines().collect();
        let from = lines.len().saturating_sub(OUTPUT_LINES_MAX);
        lines.get(from..).unwrap_or_default().join("\n")
    }

    /// How many bytes the service has printed.
    pub(crate) fn output_bytes(&self) -> u64 {
        self.output.metadata().map_or(0, |it| it.len())
    }

    /// The first and the last `edge_lines` of what the service has printed after its first `skipped_bytes`.
    pub(crate) fn output_excerpt(&mut self, skipped_bytes: u64, edge_lines: usize) -> Vec<String> {
        let text = self.output_end(skipped_bytes, EXCERPT_BYTES_MAX);
        let mut lines = Vec::from_iter(text.lines().filter(|it| !it.trim().is_empty()));
        if lines.len() > 2 * edge_lines + 1 {
            lines.splice(edge_lines..lines.len() - edge_lines, ["..."]);
        }
        lines.into_iter().map(str::to_owned).collect()
    }

    /// The last `lines_max` of what the service has printed after its first `skipped_bytes`, without its log of HTTP requests.
    pub(crate) fn remarks(&mut self, skipped_bytes: u64, lines_max: usize) -> Vec<String> {
        let text = self.output_end(skipped_bytes, EXCERPT_BYTES_MAX);
        let is_remark = |line: &&str| !line.trim().is_empty() && !line.contains(" HTTP/1.");
        let lines = Vec::from_iter(text.lines().filter(is_remark));
        let last = lines.iter().skip(lines.len().saturating_sub(lines_max));
        last.map(|line| lookback_client::shortened(line, REMARK_CHARS_MAX))
            .collect()
    }

    /// What the service has printed after its first `skipped_bytes`, or the last `bytes_max` of that.
    fn output_end(&mut self, skipped_bytes: u64, bytes_max: u64) -> String {
        let end = self.output_bytes();
        let from = end.saturating_sub(bytes_max).max(skipped_bytes);
        let mut text = vec![0; usize::try_from(end.saturating_sub(from)).unwrap_or_default()];
        // The service writes through the same file position, which a seek would move.
        #[cfg(unix)]
        let read = std::os::unix::fs::FileExt::read_at(&self.output, &mut text, from);
        #[cfg(windows)]
        let read = std::os::windows::fs::FileExt::seek_read(&self.output, &mut text, from);
        text.truncate(read.unwrap_or_default());
        String::from_utf8_lossy(&text).into_owned()
    }

    /// The earlier name of [`Self::output_tail`].
    #[deprecated(note = "use `output_tail`")]
    pub fn said(&mut self) -> String {
        self.output_tail()
    }

    /// Ends the service at once, as a crash does.
    #[doc(hidden)]
    pub fn kill(&mut self) {
        self.stop_within(0);
    }

    /// Sends SIGTERM, and after `grace_s` SIGKILL. Returns whether the service has ended before that.
    pub(crate) fn stop_within(&mut self, grace_s: u64) -> bool {
        let started = Instant::now();
        if let Some(mut input) = self.supervisor.stdin.take() {
            drop(input.write_all(format!("{grace_s}\n").as_bytes()));
        }
        drop(self.supervisor.wait());
        started.elapsed().as_secs() < grace_s
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // This closes the supervisor's input first, which makes it stop the service.
        let status = self.supervisor.wait().ok().and_then(|it| it.code());
        if status == Some(supervisor::KILLED_AFTER_GRACE) {
            static WARNING: Once = Once::new();
            WARNING.call_once(|| {
                tracing::warn!(
                    "{} did not stop within 5 s of SIGTERM, and was killed",
                    self.name
                )
            });
        }
    }
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use std::path::Path;
    use std::time::Duration;

    use super::*;

    /// Starts a script in a folder under each kind of supervisor.
    fn with_each_supervisor(script: &str, test: impl Fn(Process, &Path) + Sync) {
        // Side by side, because a stubborn service takes its whole grace period.
        std::thread::scope(|scope| {
            for supervisor in [Supervisor::new(&["run"]), Supervisor::on_disk(&["group"])] {
                scope.spawn(|| with_supervisor(supervisor.unwrap(), script, &test));
            }
        });
    }

    fn with_supervisor(supervisor: Supervisor, script: &str, test: impl Fn(Process, &Path)) {
        let folder = tempfile::tempdir().unwrap();
        let spec = LaunchSpec {
            environment: [("PORT".to_owned(), "{port}".to_owned())].into(),
            folder: Some(folder.path().to_owned()),
            ..LaunchSpec::of_shell_command(script)
        };
        test(
            Process::start_under(supervisor, &spec, 7).unwrap(),
            folder.path(),
        );
    }

    fn wait_until(mut holds: impl FnMut() -> bool) {
        while !holds() {
            std::thread::sleep(Duration::from_millis(5));
        }
    }

    /// Checks that the process, which writes to the file `alive` for as long as it lives, is ended by `end`.
    fn assert_ended_by(end: impl Fn(Process)) -> impl Fn(Process, &Path) {
        move |process, folder| {
            let length = || {
                std::fs::metadata(folder.join("alive"))
                    .map(|it| it.len())
                    .ok()
            };
            wait_until(|| length().is_some());
            end(process);
            std::thread::sleep(Duration::from_millis(50));
            let before = length();
            std::thread::sleep(Duration::from_millis(100));
            assert_eq!(length(), before);
        }
    }

    const STUBBORN: &str = "trap \"\" TERM; while :; do date >> alive; sleep 0.01; done";

    #[test]
    fn a_service_gets_its_port_and_its_output_is_captured() {
        with_each_supervisor(
            "echo on $PORT; echo {port} >&2; exit 3",
            |mut process, _| {
                wait_until(|| process.has_ended());
                assert_eq!(process.output_tail(), "on 7\n7\n(exit status 3)");
            },
        );
    }

    #[test]
    fn dropping_a_process_stops_its_descendants() {
        with_each_supervisor(&format!("({STUBBORN}) & wait"), assert_ended_by(drop));
    }

    #[test]
    fn a_kill_leaves_no_descendant() {
        with_each_supervisor(
            &format!("({STUBBORN}) & wait"),
            assert_ended_by(|mut process| process.kill()),
        );
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn a_daemon_is_part_of_the_service() {
        let end = |mut process: Process| {
            wait_until(|| process.output_tail() == "(exit status 0)");
            assert!(!process.has_ended());
        };
        let script = format!("(env -i setsid /bin/sh -c '{STUBBORN}' &)");
        with_supervisor(
            Supervisor::new(&["run"]).unwrap(),
            &script,
            assert_ended_by(end),
        );
    }

    #[test]
    fn a_clean_stop_says_whether_the_service_had_to_be_killed() {
        for (trap, grace_s, is_clean) in [("exit", 600, true), ("", 1, false)] {
            let script = format!("trap '{trap}' TERM; : > ready; while :; do sleep 0.01; done");
            with_each_supervisor(&script, |mut process, folder| {
                wait_until(|| folder.join("ready").exists());
                assert_eq!(process.stop_within(grace_s), is_clean);
            });
        }
    }

    #[test]
    fn a_crash_is_the_end_of_a_service_even_if_a_child_survives_it() {
        with_each_supervisor("sleep 600 & exit 7", |mut process, _| {
            wait_until(|| process.has_ended());
            assert_eq!(process.output_tail(), "(exit status 7)");
        });
    }

    /// The outer shell dies of SIGTERM at once, and with it goes the last writer of the output.
    #[test]
    fn a_service_behind_a_shell_gets_time_to_stop() {
        let script = "sh -c 'trap \"sleep 0.3; : > stopped; exit\" TERM; : > ready; while :; do sleep 0.01; done' > log 2>&1; true";
        with_each_supervisor(script, |process, folder| {
            wait_until(|| folder.join("ready").exists());
            drop(process);
            assert!(folder.join("stopped").exists());
        });
    }
}

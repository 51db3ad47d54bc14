//! Starts services as child processes that never outlive this program.
//!
//! A `ProcessTree` holds all processes of one service: on Unix by a supervisor, and on Windows by a job object.

#[cfg(windows)]
mod job;
mod spec;
#[cfg(unix)]
mod supervisor;
#[cfg(target_os = "linux")]
mod usage;

use std::io;
use std::process::ChildStdin;
use std::sync::Once;

#[cfg(windows)]
use job::ProcessTree;
use lookback_protocol::wire::OPERATION_NAMES;
use lookback_reporting::incidents::{Incident, IncidentKind};
pub use spec::LaunchSpec;
#[cfg(unix)]
use supervisor::ProcessTree;

/// How much of the end of a service's output is read.
const OUTPUT_BYTES_MAX: u64 = 4096;
/// How much of a service's output is read for an excerpt.
const EXCERPT_BYTES_MAX: u64 = 64 << 10;
const REMARK_CHARS_MAX: usize = 300;
/// How many lines of a service's output an error shows.
const OUTPUT_LINES_MAX: usize = 10;

/// A running service, stopped on drop.
#[derive(Debug)]
pub struct Process {
    tree: ProcessTree,
    name: String,
}

/// What all processes of a service have used.
#[derive(Clone, Copy, Debug, Default)]
pub struct Usage {
    /// The CPU time, including that of ended processes. `None` if the system does not count those.
    pub cpu_ms: Option<u64>,
    pub resident_bytes: u64,
}

#[cfg(not(target_os = "linux"))]
impl Process {
    /// Always `None`: usage is measured only on Linux.
    pub fn usage(&self) -> Option<Usage> {
        None
    }

    pub(crate) fn is_computing(&self) -> bool {
        false
    }
}

impl Process {
    /// Starts the service on this port of the loopback address.
    ///
    /// # Errors
    /// The process cannot be spawned.
    pub fn start(spec: &LaunchSpec, port: u16) -> io::Result<Self> {
        Self::start_by(ProcessTree::start, spec, port)
    }

    /// Like [`Self::start`], but under the tracer, which shifts the service's clock by the offset in this file.
    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
    pub(crate) fn start_traced(spec: &LaunchSpec, port: u16, offset_path: &str) -> io::Result<Self> {
        let supervisor = supervisor::Supervisor::new(&["trace", offset_path])?;
        Self::start_by(|spec| supervisor.start(spec), spec, port)
    }

    #[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
    pub(crate) fn start_traced(_: &LaunchSpec, _: u16, _: &str) -> io::Result<Self> {
        Err(io::Error::other("tracing needs Linux on x86-64"))
    }

    fn start_by(
        start: impl FnOnce(&LaunchSpec) -> io::Result<ProcessTree>,
        spec: &LaunchSpec,
        port: u16,
    ) -> io::Result<Self> {
        let spec = spec.clone().with_port("{port}", port);
        Ok(Self { tree: start(&spec)?, name: spec.name })
    }

    /// The process id of the service's supervisor, or on Windows that of its first process.
    pub fn id(&self) -> u32 {
        self.tree.id()
    }

    /// Whether the process has exited.
    pub fn has_ended(&mut self) -> bool {
        self.tree.has_ended()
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
        self.tree.output.metadata().map_or(0, |it| it.len())
    }

    /// The first and the last `edge_lines` of what the service has printed after its first `skipped_bytes`.
    pub(crate) fn output_excerpt(&mut self, skipped_bytes: u64, edge_lines: usize) -> Vec<String> {
        // A backtrace can be longer than what is read, and the cause of a panic comes before it.
        let start = self.output_from(skipped_bytes, EXCERPT_BYTES_MAX);
        let end = self.output_end(skipped_bytes + EXCERPT_BYTES_MAX, EXCERPT_BYTES_MAX);
        let lines = start.lines().chain(end.lines());
        let mut lines = Vec::from_iter(lines.filter(|it| !it.trim().is_empty()));
        if lines.len() > 2 * edge_lines + 1 {
            lines.splice(edge_lines..lines.len() - edge_lines, ["..."]);
        }
        lines.into_iter().map(str::to_owned).collect()
    }

    /// The last `lines_max` of what the service has printed after its first `skipped_bytes`, without its log of HTTP
    /// requests.
    pub(crate) fn remarks(&mut self, skipped_bytes: u64, lines_max: usize) -> Vec<String> {
        let text = self.output_end(skipped_bytes, EXCERPT_BYTES_MAX);
        let is_remark = |line: &&str| !line.trim().is_empty() && !line.contains(" HTTP/1.");
        let lines = Vec::from_iter(text.lines().filter(is_remark));
        let last = lines.iter().skip(lines.len().saturating_sub(lines_max));
        last.map(|line| lookback_client::shortened(line, REMARK_CHARS_MAX)).collect()
    }

    /// What the service has printed after its first `skipped_bytes`, or the last `bytes_max` of that.
    fn output_end(&mut self, skipped_bytes: u64, bytes_max: u64) -> String {
        let from = self.output_bytes().saturating_sub(bytes_max);
        self.output_from(from.max(skipped_bytes), bytes_max)
    }

    /// Up to `bytes_max` of what the service has printed after its first `from` bytes.
    fn output_from(&mut self, from: u64, bytes_max: u64) -> String {
        let length = self.output_bytes().saturating_sub(from).min(bytes_max);
        let mut text = vec![0; usize::try_from(length).unwrap_or_default()];
        let read = self.tree.read_output_at(&mut text, from);
        text.truncate(read.unwrap_or_default());
        // Hide secrets first: once a line is shortened in the middle of a secret, the secret is no longer recognised.
        let text = String::from_utf8_lossy(&text);
        lookback_command::hide_secrets_in_log(&text, &OPERATION_NAMES).into_owned()
    }

    /// Ends the service at once, as a crash does.
    pub fn kill(&mut self) {
        drop(self.begin_stop(0));
        self.wait_for_end();
    }

    /// Sends SIGTERM, and SIGKILL after `grace_s`. The caller must keep the returned pipe open: dropping it cuts the
    /// rest of the grace period to 5 s. Windows has no signals, so there the service is killed at once.
    pub(crate) fn begin_stop(&mut self, grace_s: u64) -> Option<ChildStdin> {
        self.tree.begin_stop(grace_s)
    }

    /// Waits for a service that is stopping. Returns whether it has ended within its grace.
    pub(crate) fn wait_for_end(&mut self) -> bool {
        self.tree.wait_for_end()
    }

    /// Stops the service, and waits for its end. Returns an incident if it has aborted at SIGTERM.
    pub fn stop(&mut self) -> Option<Incident> {
        if !self.tree.stop() {
            static WARNING: Once = Once::new();
            WARNING.call_once(|| tracing::warn!("{} did not stop within 5 s of SIGTERM, and was killed", self.name));
        }
        self.tree.has_aborted().then(|| Incident {
            printed: self.remarks(0, OUTPUT_LINES_MAX),
            ..Incident::new(IncidentKind::AbortAtStop, "the service aborted when it was stopped")
        })
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.stop();
    }
}

#[cfg(test)]
#[cfg(unix)]
mod tests;

//! Starts services as child processes that never outlive this program.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{Read as _, Seek as _};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use serde::Deserialize;

// Former names, kept for compatibility.
#[allow(deprecated)]
pub use crate::compat::Recipe;

/// Runs the service, and kills its process group when standard input closes, which happens however this program exits. If the
/// service exits by itself, so does the shell.
const SUPERVISOR_SCRIPT: &str =
    r#"{ "$@" </dev/null; kill -TERM 0; } & cat >/dev/null; trap "" TERM; kill -TERM 0; wait"#;
/// The time between SIGTERM and SIGKILL.
const TERMINATION_TIMEOUT: Duration = Duration::from_secs(5);
/// How many lines of a service's output an error shows.
const OUTPUT_LINES_MAX: usize = 10;

/// How a service is started; `{port}` stands for the port that it is to listen on.
#[derive(Clone, Debug, Deserialize)]
pub struct LaunchSpec {
    /// The service's name in reports.
    pub name: String,
    /// The program and its arguments.
    pub command: Vec<String>,
    /// Additional environment variables.
    #[serde(default)]
    pub environment: BTreeMap<String, String>,
    /// The working directory.
    #[serde(default)]
    pub folder: Option<PathBuf>,
}

/// A running service, stopped on drop.
#[derive(Debug)]
pub struct Process {
    child: Child,
    output: File,
}

impl Process {
    /// Starts the service on this port of the loopback address.
    ///
    /// # Errors
    /// The process cannot be spawned.
    pub fn start(spec: &LaunchSpec, port: u16) -> std::io::Result<Self> {
        let substitute_port = |text: &String| text.replace("{port}", &port.to_string());
        let output = tempfile::tempfile()?;
        let mut command = Command::new("sh");
        command
            .args(["-c", SUPERVISOR_SCRIPT, "sh"])
            .args(spec.command.iter().map(substitute_port))
            .envs(
                spec.environment
                    .iter()
                    .map(|(name, value)| (name, substitute_port(value))),
            )
            .stdin(Stdio::piped())
            .stdout(output.try_clone()?)
            .stderr(output.try_clone()?);
        if let Some(folder) = &spec.folder {
            command.current_dir(folder);
        }
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        Ok(Self {
            child: command.spawn()?,
            output,
        })
    }

    /// The process id of the supervising shell.
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// Whether the process has exited.
    pub fn has_ended(&mut self) -> bool {
        !matches!(self.child.try_wait(), Ok(None))
    }

    /// The last lines of the service's standard output and standard error.
    pub fn output_tail(&mut self) -> String {
        let mut text = Vec::new();
        let _ = self.output.rewind();
        let _ = self.output.read_to_end(&mut text);
        let text = String::from_utf8_lossy(&text);
        let lines: Vec<&str> = text.lines().collect();
        let from = lines.len().saturating_sub(OUTPUT_LINES_MAX);
        lines.get(from..).unwrap_or_default().join("\n")
    }

    fn kill(&mut self) {
        #[cfg(unix)]
        if let Some(group) = rustix::process::Pid::from_raw(self.child.id().cast_signed()) {
            let _ = rustix::process::kill_process_group(group, rustix::process::Signal::KILL);
        }
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // Closing its input makes the shell terminate the group.
        drop(self.child.stdin.take());
        let started = Instant::now();
        while !self.has_ended() && started.elapsed() < TERMINATION_TIMEOUT {
            std::thread::sleep(Duration::from_millis(5));
        }
        // Some processes of the group may have ignored SIGTERM.
        self.kill();
    }
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    fn launch_spec(script: &str) -> LaunchSpec {
        LaunchSpec {
            name: "test".to_owned(),
            command: ["sh", "-c", script].map(str::to_owned).to_vec(),
            environment: [("PORT".to_owned(), "{port}".to_owned())].into(),
            folder: None,
        }
    }

    #[test]
    fn a_service_gets_its_port_and_its_output_is_captured() {
        let mut process = Process::start(&launch_spec("echo on $PORT {port}; exit 3"), 7).unwrap();
        while !process.has_ended() {
            std::thread::sleep(Duration::from_millis(5));
        }
        assert_eq!(process.output_tail(), "on 7 7");
    }

    #[test]
    fn dropping_a_process_stops_its_descendants() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("alive");
        // A grandchild process that writes for as long as it lives.
        let script = format!(
            "while :; do date >> '{}'; sleep 0.01; done & wait",
            file.display()
        );
        let process = Process::start(&launch_spec(&script), 0).unwrap();
        while !file.exists() {
            std::thread::sleep(Duration::from_millis(5));
        }
        drop(process);
        let length = std::fs::metadata(&file).unwrap().len();
        std::thread::sleep(Duration::from_millis(100));
        assert_eq!(std::fs::metadata(&file).unwrap().len(), length);
    }
}

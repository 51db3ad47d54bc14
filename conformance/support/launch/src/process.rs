//! Starts services as child processes that never outlive this program.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{Read as _, Seek as _, SeekFrom};
use std::net::TcpListener;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::{Mutex, PoisonError};

use lookback_command::{GroupSignal, ProcessGroup};
use serde::Deserialize;

/// Runs the service, and ends its process group when standard input closes, which happens however this program exits: first by
/// SIGTERM, and after 5 s by SIGKILL. If the service exits by itself, the group is killed at once.
const SUPERVISOR_SCRIPT: &str = r#"{ trap : TERM; "$@" </dev/null; echo "(exit status $?)"; kill -KILL 0; } &
cat >/dev/null; trap "" TERM; kill -TERM 0; sleep 5; kill -KILL 0"#;
/// How much of the end of a service's output is read.
const OUTPUT_BYTES_MAX: u64 = 4096;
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

impl LaunchSpec {
    /// Runs a command line through the shell. The service is named after its program.
    #[doc(hidden)]
    pub fn of_shell_command(command: &str) -> Self {
        let last_command = command.rsplit("&&").next().unwrap_or(command);
        let mut words = last_command.split_whitespace();
        let program = words.find(|word| !word.contains('=') && !["env", "exec"].contains(word));
        let program = program.unwrap_or("sh").trim_matches(['"', '\'']);
        Self {
            name: program.rsplit('/').next().unwrap_or(program).to_owned(),
            command: ["sh", "-c", command].map(str::to_owned).to_vec(),
            environment: BTreeMap::new(),
            folder: None,
        }
    }
}

/// A free loopback port that no earlier call has returned: a service that is still starting has not bound its port yet.
///
/// # Errors
/// No port is free.
pub fn free_port() -> std::io::Result<u16> {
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
        ProcessGroup::separate(&mut command);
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
        let length = self.output.metadata().map_or(0, |it| it.len());
        let _ = self
            .output
            .seek(SeekFrom::Start(length.saturating_sub(OUTPUT_BYTES_MAX)));
        let _ = self.output.read_to_end(&mut text);
        let text = String::from_utf8_lossy(&text);
        let lines: Vec<&str> = text.lines().collect();
        let from = lines.len().saturating_sub(OUTPUT_LINES_MAX);
        lines.get(from..).unwrap_or_default().join("\n")
    }

    /// The earlier name of [`Self::output_tail`].
    #[deprecated(note = "use `output_tail`")]
    pub fn said(&mut self) -> String {
        self.output_tail()
    }

    /// Ends the service at once, as a crash does.
    #[doc(hidden)]
    pub fn kill(&mut self) {
        // After the shell has ended, its id may belong to another process.
        let leader = (!self.has_ended()).then(|| self.child.id());
        drop(ProcessGroup::new(leader, GroupSignal::Kill));
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // This closes the shell's input first, which makes it end the group.
        let _ = self.child.wait();
    }
}

#[cfg(all(test, unix))]
mod tests {
    use std::time::Duration;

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
        assert_eq!(process.output_tail(), "on 7 7\n(exit status 3)");
    }

    #[test]
    fn a_shell_command_is_named_after_its_program() {
        for command in [
            "moto -p {port}",
            "PORT={port} bin/moto",
            "cd a && exec './moto' {port}",
        ] {
            assert_eq!(LaunchSpec::of_shell_command(command).name, "moto");
        }
    }

    #[test]
    fn dropping_a_process_stops_its_descendants() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("alive");
        // A grandchild process that ignores SIGTERM, and writes for as long as it lives.
        let script = format!(
            "(trap '' TERM; while :; do date >> '{}'; sleep 0.01; done) & wait",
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

//! Runs `lookback` as a child process with dummy credentials, sends it signals and captures its output.

use std::ffi::OsStr;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use serde_json::Value;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader, Lines};
use tokio::process::{Child, ChildStderr, Command};

use crate::all::stand_in::service::StandIn;
use crate::closed_port;
use crate::hang::HANG_LIMIT;

/// A command that is about to be started.
pub struct Lookback {
    command: Command,
    report: Option<PathBuf>,
}

/// `lookback` with these arguments, directed at the local substitute for DynamoDB.
pub fn lookback(service: &StandIn, args: &[&str]) -> Lookback {
    let mut command = isolated_lookback(args);
    command.args(&["--aws", "--region", "us-east-1", "--endpoint", &service.url()]);
    command
}

/// `lookback` with only these arguments, isolated from the developer's AWS profile, from instance roles and from AWS.
pub fn isolated_lookback(args: &[&str]) -> Lookback {
    let mut command = Command::from(crate::program::program());
    command
        .args(args)
        .env("AWS_EC2_METADATA_SERVICE_ENDPOINT", closed_port::url())
        .env_remove("AWS_CA_BUNDLE")
        .env_remove("AWS_WEB_IDENTITY_TOKEN_FILE")
        .env_remove("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")
        .env_remove("AWS_CONTAINER_CREDENTIALS_FULL_URI")
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .kill_on_drop(true);
    for name in ["AWS_REGION", "AWS_DEFAULT_REGION", "http_proxy", "https_proxy", "no_proxy"] {
        command.env_remove(name).env_remove(name.to_uppercase());
    }
    Lookback { command, report: None }
}

/// The output and the exit status of a command.
pub struct CommandOutput {
    /// The exit status; -1 where a signal ended it.
    pub status: i32,
    /// Standard error, then standard output.
    pub text: String,
    /// The report written by --json, or null.
    pub report: Value,
}

impl CommandOutput {
    /// Asserts the exit status, and that the output contains each text.
    #[track_caller]
    pub fn assert_exit(&self, status: i32, printed: &[&str]) {
        assert_eq!(self.status, status, "{}", self.text);
        for text in printed {
            assert!(self.text.contains(text), "{text}: {}", self.text);
        }
    }
}

impl Lookback {
    pub fn arg(&mut self, arg: impl AsRef<OsStr>) -> &mut Self {
        self.command.arg(arg);
        self
    }

    pub fn args(&mut self, args: &[&str]) -> &mut Self {
        self.command.args(args);
        self
    }

    pub fn env(&mut self, name: &str, value: impl AsRef<OsStr>) -> &mut Self {
        self.command.env(name, value);
        self
    }

    pub fn without_credentials(mut self) -> Self {
        self.command.env_remove("AWS_ACCESS_KEY_ID").env_remove("AWS_SECRET_ACCESS_KEY");
        self
    }

    /// Also writes its report as JSON, for [`CommandOutput::report`].
    pub fn with_json_report(mut self, name: &str) -> Self {
        let path = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("{name}.json"));
        self.command.arg("--json").arg(&path);
        self.report = Some(path);
        self
    }

    pub fn start(mut self) -> Running {
        let mut child = self.command.spawn().unwrap();
        let stderr_lines = BufReader::new(child.stderr.take().unwrap()).lines();
        Running { child, stderr_lines, printed: String::new(), report: self.report }
    }

    /// Starts the command and waits for it to exit.
    pub async fn wait_for_exit(self) -> CommandOutput {
        self.start().wait_for_exit().await
    }
}

/// A command that is running.
pub struct Running {
    child: Child,
    stderr_lines: Lines<BufReader<ChildStderr>>,
    /// The standard error read so far.
    printed: String,
    report: Option<PathBuf>,
}

fn send_signal(process_id: Option<u32>, name: &str) {
    let id = process_id.expect("the process has already exited");
    // Use the shell builtin: not every machine has a `kill` program.
    let args = format!("kill -s {name} {id}");
    let sent = std::process::Command::new("sh").args(["-c", &args]).status();
    assert!(sent.unwrap().success());
}

impl Running {
    pub fn has_exited(&mut self) -> bool {
        self.child.try_wait().unwrap().is_some()
    }

    /// Sends a signal, such as `INT`.
    pub fn signal(&self, name: &str) {
        send_signal(self.child.id(), name);
    }

    /// Waits until a line of standard error holds this text.
    pub async fn wait_for_stderr(&mut self, text: &str) {
        let waiting = async {
            while let Some(line) = self.stderr_lines.next_line().await.unwrap() {
                self.printed.push_str(&line);
                self.printed.push('\n');
                if line.contains(text) {
                    return;
                }
            }
            panic!("standard error never contained {text}: {}", self.printed);
        };
        tokio::time::timeout(HANG_LIMIT, waiting).await.unwrap();
    }

    /// Closes the process's output, as a `tee` does that Ctrl-C has ended. Then sends `signal`, if any, calls
    /// `release`, and returns the exit status.
    pub async fn exit_status_unheard(mut self, signal: Option<&str>, release: impl FnOnce()) -> Option<i32> {
        let id = self.child.id();
        drop((self.child.stdout.take(), self.stderr_lines));
        signal.inspect(|name| send_signal(id, name));
        release();
        let status = tokio::time::timeout(HANG_LIMIT, self.child.wait()).await;
        status.unwrap().unwrap().code()
    }

    pub async fn wait_for_exit(mut self) -> CommandOutput {
        let mut stdout_pipe = self.child.stdout.take().unwrap();
        let mut output = String::new();
        let wait_for_process = async {
            let read_stderr = async {
                while let Some(line) = self.stderr_lines.next_line().await.unwrap() {
                    self.printed.push_str(&line);
                    self.printed.push('\n');
                }
            };
            let (_, read) = tokio::join!(read_stderr, stdout_pipe.read_to_string(&mut output));
            read.unwrap();
            self.child.wait().await.unwrap()
        };
        let status = tokio::time::timeout(HANG_LIMIT, wait_for_process).await;
        let text = format!("{}{output}", self.printed);
        let status = status.unwrap_or_else(|_| panic!("the process did not exit in time: {text}"));
        let report = self.report.and_then(|path| std::fs::read(path).ok());
        CommandOutput {
            status: status.code().unwrap_or(-1),
            text,
            report: report.map_or(Value::Null, |bytes| serde_json::from_slice(&bytes).unwrap()),
        }
    }
}

/// A table name as generated by a run that started `seconds` ago. The name holds the start time in base 36.
pub fn table_name_with_age(seconds: f64) -> String {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
    let mut start_ms = (now - Duration::from_secs_f64(seconds)).as_millis();
    let mut id = String::new();
    while start_ms > 0 {
        id.insert(0, char::from_digit((start_ms % 36) as u32, 36).unwrap());
        start_ms /= 36;
    }
    // Without its ending, an id such as my465797 could be a word, which a sweep leaves alone.
    format!("lb-{id}0q-3-music")
}

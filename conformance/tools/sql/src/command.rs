//! Runs a profile's shell commands and parses their output. They get these variables:
//!
//! | variable | what it holds |
//! |---|---|
//! | `LB_DIR` | a folder for the whole run |
//! | `LB_OUT` | a folder for this backup and restore |
//! | `LB_NAME` | a unique name for this backup and restore, such as `lookback_12` |
//! | `LB_ISOLATE` | options for `pg_ctl start -o` that separate a restored copy from its source |
//! | `LB_CLEANUP` | a file of commands that run at the end, however the run ends |
//! | `LB_URL`, `LB_URL_2`, ... | the addresses of the databases under test |
//! | `LB_TIME`, `LB_TIME_US` | the time to restore to: `2026-12-22 14:05:00.123456+00`, and in microseconds since 1970 |

use std::ffi::OsString;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use lookback_command::{GroupSignal, ProcessGroup};
use serde::Deserialize;
use tokio::process::Command;

use crate::connection::secrets::redact_for;
use crate::failure::Failure;

/// The file that holds the process group of a running command, for [`crate::guard`].
pub(crate) const PROCESS_GROUP_FILE: &str = ".running";
/// Messages of the shell and of PostgreSQL's programs that blame the profile or the machine, not the backup.
const SETUP_ERRORS: [&str; 11] = [
    "parameter not set",
    "unbound variable",
    ": Syntax error: ",
    "syntax error near unexpected token",
    "cannot be run as root",
    "no password supplied",
    "authentication failed",
    "too many clients",
    "remaining connection slots",
    "Address already in use",
    "No space left on device",
];

/// How long a command may take.
const TIMEOUT: Duration = Duration::from_secs(600);
/// How many lines of a failed command's output are quoted.
const QUOTED_LINES_MAX: usize = 5;

/// The environment of a run's commands.
#[derive(Clone, Debug)]
pub struct Shell {
    /// The working directory.
    pub folder: PathBuf,
    /// The value of PATH.
    pub path: OsString,
    /// The user and group ids to run as. `None` keeps the current ones.
    pub owner: Option<(u32, u32)>,
    /// Additional environment variables.
    pub variables: Vec<(String, String)>,
}

/// The JSON object on the last line of a command's output.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CommandOutput {
    /// The addresses of the started server or the restored copy, one for each database under test.
    #[serde(default)]
    pub url: Urls,
    /// The backup's anchor on the server's clock, in microseconds since the Unix epoch.
    #[serde(default)]
    pub anchor_us: Option<i64>,
}

/// One address or several.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(untagged)]
pub enum Urls {
    /// For a single database.
    One(String),
    /// For several databases, in the order of `LB_URL`, `LB_URL_2`, ...
    Several(Vec<String>),
}

impl Default for Urls {
    fn default() -> Self {
        Self::Several(Vec::new())
    }
}

impl Urls {
    /// The addresses as a list.
    pub fn into_vec(self) -> Vec<String> {
        match self {
            Self::One(url) => vec![url],
            Self::Several(urls) => urls,
        }
    }
}

/// A command failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{what}: {why}")]
pub struct CommandError {
    /// The name of the command, such as `start of the server`.
    pub what: String,
    /// What went wrong.
    pub why: String,
}

impl Shell {
    /// A copy with more variables.
    pub fn with(&self, more: impl IntoIterator<Item = (String, String)>) -> Self {
        let mut shell = self.clone();
        shell.variables.extend(more);
        shell
    }

    /// Makes a folder that the commands can write to.
    ///
    /// # Errors
    /// It cannot be created, or its owner cannot be changed.
    pub(crate) fn make_folder(&self, folder: &Path) -> std::io::Result<()> {
        std::fs::create_dir_all(folder)?;
        #[cfg(unix)]
        if let Some((user, group)) = self.owner {
            std::os::unix::fs::chown(folder, Some(user), Some(group))?;
        }
        Ok(())
    }

    /// Sets a process's working directory, user and environment.
    pub(crate) fn prepare(&self, command: &mut Command) {
        command
            .current_dir(&self.folder)
            .env("PATH", &self.path)
            .envs(self.variables.iter().map(|(name, value)| (name, value)));
        #[cfg(unix)]
        if let Some((user, group)) = self.owner {
            command.uid(user).gid(group);
        }
    }

    /// Runs `script` and returns the last line of its output, if that is JSON. The output is captured in
    /// `output_folder`. `command_name` appears in errors.
    ///
    /// # Errors
    /// The script cannot be started, times out or fails, or its last line starts with `{` but is no valid
    /// [`CommandOutput`].
    pub async fn run(
        &self,
        command_name: &str,
        script: &str,
        output_folder: &Path,
    ) -> Result<Option<CommandOutput>, CommandError> {
        self.execute(script, output_folder)
            .await
            .map_err(|failure| CommandError { what: command_name.to_owned(), why: failure.to_string() })
    }

    /// Like [`Self::run`], but says whether a failure counts against the database. Dropping the future terminates the
    /// command's processes.
    pub(crate) async fn execute(&self, script: &str, output_folder: &Path) -> Result<Option<CommandOutput>, Failure> {
        let inconclusive = Failure::Inconclusive;
        // Files instead of pipes: a server that the command starts would keep a pipe open.
        let (stdout, errors) = (output_folder.join("said"), output_folder.join("errors"));
        let file = |path: &Path| File::create(path).map_err(|error| inconclusive(error.to_string()));
        let mut command = Command::new("sh");
        self.prepare(&mut command);
        command
            .args(["-euc", script])
            .stdin(Stdio::null())
            .stdout(file(&stdout)?)
            .stderr(file(&errors)?)
            .kill_on_drop(true);
        // A terminal sends Ctrl-C to the whole foreground group: it would look like a failed restore, and abort the
        // clean-up.
        ProcessGroup::separate(command.as_std_mut());
        let mut running = command
            .spawn()
            .map_err(|error| inconclusive(format!("cannot run sh in {}: {error}", self.folder.display())))?;
        let _note = running.id().map(|id| GroupNote::write(id, output_folder));
        let mut group = ProcessGroup::new(running.id(), GroupSignal::Terminate);
        let status = match tokio::time::timeout(TIMEOUT, running.wait()).await {
            Ok(status) => status.map_err(|error| inconclusive(error.to_string()))?,
            Err(_) => {
                return Err(inconclusive(format!("did not end within {} s", TIMEOUT.as_secs())));
            }
        };
        // A server that the command left running is stopped later, by the profile's `drop` or `stop` command.
        group.release();
        let text = |path: &Path| {
            let bytes = std::fs::read(path).unwrap_or_default();
            String::from_utf8_lossy(&bytes).trim_end().to_owned()
        };
        let stdout = text(&stdout);
        if !status.success() {
            let errors = text(&errors);
            let output = if errors.is_empty() { &stdout } else { &errors };
            let why = format!("{status}: {}", last_lines(&self.redact(output)));
            return Err(match is_setup_failure(status, &last_lines(output)) {
                true => inconclusive(why),
                false => Failure::Violation(why),
            });
        }
        let last = stdout.lines().next_back().unwrap_or_default();
        if !last.starts_with('{') {
            return Ok(None);
        }
        serde_json::from_str(last).map(Some).map_err(|error| {
            let why = self.redact(&format!("{error}: {last}"));
            inconclusive(format!(
                "its last line is invalid: {why}; end with a line like {{\"url\": \"postgresql://...\"}}"
            ))
        })
    }

    fn redact(&self, text: &str) -> String {
        let urls = self.variables.iter().filter(|(name, _)| name.starts_with("LB_URL"));
        redact_for(text, urls.map(|(_, url)| url.as_str()))
    }
}

/// Whether a failure is due to the setup rather than the backup. The shell exits with 126 or 127 if a program cannot be
/// run; 130, 143 or no status mean an external signal.
fn is_setup_failure(status: ExitStatus, output: &str) -> bool {
    let is_interrupted = matches!(status.code(), None | Some(130 | 143));
    is_interrupted || matches!(status.code(), Some(126 | 127)) || SETUP_ERRORS.iter().any(|it| output.contains(it))
}

/// The file that names a running command's process group, so that [`crate::guard`] can terminate it if this process is
/// killed.
struct GroupNote(PathBuf);

impl GroupNote {
    fn write(id: u32, output_folder: &Path) -> Self {
        let file = output_folder.join(PROCESS_GROUP_FILE);
        // A write error is ignored: only the watchdog needs the file.
        let _ = std::fs::write(&file, id.to_string());
        Self(file)
    }
}

impl Drop for GroupNote {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.0);
    }
}

fn last_lines(text: &str) -> String {
    let lines: Vec<&str> = text.lines().collect();
    let first = lines.len().saturating_sub(QUOTED_LINES_MAX);
    lines.get(first..).unwrap_or_default().join(" | ")
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use super::*;

    async fn run(script: &str) -> Result<Option<CommandOutput>, CommandError> {
        let folder = tempfile::tempdir().unwrap();
        let shell = Shell {
            folder: folder.path().to_owned(),
            path: std::env::var_os("PATH").unwrap(),
            owner: None,
            variables: vec![("LB_TIME".to_owned(), "it's now".to_owned())],
        };
        shell.run("restore", script, folder.path()).await
    }

    #[tokio::test]
    async fn the_last_output_line_is_parsed_for_the_address() {
        let output = run(r#"echo begun; printf '{"url": "%s"}\n' "$LB_TIME""#).await;
        let output = output.unwrap().unwrap();
        assert_eq!(output.url.into_vec(), ["it's now"]);
        assert_eq!(run("echo done").await.unwrap(), None);
        let several = run(r#"echo '{"url": ["a", "b"], "anchor_us": 5}'"#).await;
        assert_eq!(several.unwrap().unwrap().url.into_vec().len(), 2);
    }

    #[tokio::test]
    async fn a_failure_quotes_the_last_output() {
        let output = run("echo of no use >&2; false; echo '{}'").await;
        let output = output.unwrap_err().to_string();
        assert!(output.starts_with("restore: exit status: 1: of no use"), "{output}");
        let output = run(r#"echo '{"ulr": "x"}'"#).await.unwrap_err().to_string();
        assert!(output.contains("ulr") && output.contains("end with a line"), "{output}");
    }

    #[tokio::test]
    async fn background_processes_are_not_awaited() {
        // The process ends only when the folder does, which is after the command has returned.
        let folder = tempfile::tempdir().unwrap();
        let lasting = format!("while [ -d '{}' ]; do sleep 0.1; done", folder.path().display());
        run(&format!("{lasting} & echo '{{}}'")).await.unwrap();
    }
}

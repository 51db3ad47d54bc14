//! Runs the program `lookback` and captures its output.

use std::process::{Command, Output};
use std::sync::LazyLock;

use tempfile::TempDir;

use crate::closed_port;

/// The exit status and the output of a process.
pub struct CommandOutput {
    pub status: Option<i32>,
    /// Standard output.
    pub out: String,
    /// Standard error.
    pub err: String,
}

/// Runs `lookback` with these arguments.
pub fn lookback(args: &[&str]) -> CommandOutput {
    run_to_end(program().args(args))
}

/// A `lookback` command with dummy credentials, a region, no AWS profile, and an unreachable default endpoint. It runs
/// outside the checkout, as a user's does, and so starts faster with its built-in corpus.
pub fn program() -> Command {
    static FOLDER: LazyLock<TempDir> = LazyLock::new(|| tempfile::tempdir().unwrap());
    let mut command = Command::new(env!("CARGO_BIN_EXE_lookback"));
    command
        .current_dir(FOLDER.path())
        .env("AWS_ACCESS_KEY_ID", "111122223333")
        .env("AWS_SECRET_ACCESS_KEY", "lookback")
        .env("AWS_CONFIG_FILE", "/nonexistent")
        .env("AWS_SHARED_CREDENTIALS_FILE", "/nonexistent")
        .env("AWS_EC2_METADATA_DISABLED", "true")
        .env("AWS_DEFAULT_REGION", "us-east-1")
        .env_remove("AWS_REGION")
        .env_remove("AWS_PROFILE")
        .env_remove("AWS_SESSION_TOKEN")
        .env("AWS_ENDPOINT_URL", closed_port::url())
        .env_remove("AWS_ENDPOINT_URL_S3");
    // In CI, a report wraps its lines and adds to the job's summary.
    for name in ["CI", "GITHUB_ACTIONS", "GITHUB_STEP_SUMMARY"] {
        command.env_remove(name);
    }
    command
}

/// Runs a command to completion and captures its output.
pub fn run_to_end(command: &mut Command) -> CommandOutput {
    CommandOutput::from(command.output().unwrap())
}

impl From<Output> for CommandOutput {
    fn from(output: Output) -> Self {
        let text = |bytes| String::from_utf8(bytes).unwrap();
        Self { status: output.status.code(), out: text(output.stdout), err: text(output.stderr) }
    }
}

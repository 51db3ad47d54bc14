//! Restarts the target in the middle of a run.

use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::process::Command;

use crate::caller::Caller;

#[allow(deprecated)]
pub use crate::compat::restart_within;

/// How long the command may always take.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(60);
/// How long the target may take to answer again.
const STARTUP_TIMEOUT: Duration = Duration::from_secs(60);

/// A command that kills the target and starts it again.
#[derive(Clone, Debug)]
pub struct Restart {
    command: String,
    timeout: Duration,
}

impl Restart {
    /// `command` is run by `sh -c`.
    pub fn new(command: &str) -> Self {
        Self {
            command: command.to_owned(),
            timeout: COMMAND_TIMEOUT,
        }
    }

    /// Extends the command's time limit to `timeout_s`, if that is longer.
    pub(crate) fn with_timeout_s(self, timeout_s: f64) -> Self {
        let timeout = Duration::try_from_secs_f64(timeout_s).unwrap_or_default();
        Self {
            timeout: self.timeout.max(timeout),
            ..self
        }
    }

    /// Runs the command and describes how it ended. That description is the error unless the command succeeded.
    async fn run(&self) -> Result<String, String> {
        // No pipes: a server that the command starts in the background would keep them open.
        let child = Command::new("sh")
            .args(["-c", &self.command])
            .stdin(std::process::Stdio::null())
            .stdout(std::process::Stdio::null())
            .stderr(std::process::Stdio::null())
            .kill_on_drop(true)
            .spawn();
        let mut child = match child {
            Ok(child) => child,
            Err(error) => return Err(format!("{}: {error}", self.command)),
        };
        match tokio::time::timeout(self.timeout, child.wait()).await {
            Ok(Ok(status)) if status.success() => Ok(format!("{}: {status}", self.command)),
            Ok(Ok(status)) => Err(format!("{}: {status}", self.command)),
            Ok(Err(error)) => Err(format!("{}: {error}", self.command)),
            Err(_) => Err(format!(
                "{}: not done within {} s",
                self.command,
                self.timeout.as_secs()
            )),
        }
    }
}

/// Restarts the target and waits until it answers again, or until a timeout. The outcome is recorded in the history.
///
/// # Errors
/// The command did not succeed, so the target may not have been restarted. The text says how it ended.
pub async fn restart_and_wait(caller: &Caller, restart: &Restart) -> Result<(), String> {
    // `away` tells the other tasks that the target is restarting.
    caller.away.store(true, Ordering::Relaxed);
    caller
        .recorder
        .fault("restarted", None, Some(restart.command.clone()));
    let result = restart.run().await;
    let (Ok(outcome) | Err(outcome)) = &result;
    let recovered = tokio::time::timeout(STARTUP_TIMEOUT, async {
        let body = serde_json::json!({ "Limit": 1 });
        while caller.call_unrecorded("ListTables", &body).await.is_err() {}
    });
    let status = if recovered.await.is_ok() {
        "answers again"
    } else {
        "does not answer"
    };
    caller.away.store(false, Ordering::Relaxed);
    caller.recorder.fault(
        "restarted",
        None,
        Some(format!("{outcome}; the target {status}")),
    );
    result.map(drop)
}

//! Restarts the target during a run.

use std::process::ExitStatus;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use lookback_client::Target;
use lookback_client::fault::Shutdown;
use lookback_command::{GroupSignal, ProcessGroup, Watchdog};
use lookback_launch::serving::{START_TIMEOUT, comes_back, until_away};
use lookback_launch::started::Instance;
use tokio::process::Command;

use crate::caller::Caller;

/// The time limit of the restart command, unless a longer one is set.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(60);
/// How long after the command's end the target may still be up, in case the command works in the background.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// A command that kills the target and starts it again.
#[derive(Clone, Debug)]
pub struct Restart {
    command: String,
    timeout: Duration,
    /// If set, this process is restarted directly, and `command` is only a description.
    instance: Option<Arc<Instance>>,
}

impl Restart {
    /// `command` is run by `sh -c`.
    pub fn new(command: &str) -> Self {
        Self { command: command.to_owned(), timeout: COMMAND_TIMEOUT, instance: None }
    }

    pub(crate) fn of_instance(instance: Arc<Instance>) -> Self {
        let command = match instance.shutdown() {
            Shutdown::Clean => "SIGTERM, then --start-cmd",
            Shutdown::Kill => "SIGKILL, then --start-cmd",
        };
        Self { instance: Some(instance), ..Self::new(command) }
    }

    /// Extends the command's time limit to `timeout_s`, if that is longer.
    pub(crate) fn with_timeout_s(self, timeout_s: f64) -> Self {
        let timeout = Duration::try_from_secs_f64(timeout_s).unwrap_or_default();
        Self { timeout: self.timeout.max(timeout), ..self }
    }

    pub(crate) fn has_met_outage(&self) -> bool {
        self.instance.iter().any(|it| it.outage_after(0).is_some())
    }

    /// Restarts the target. The error says why that may not have happened, as a phrase that follows the command.
    async fn run(&self, target: &dyn Target) -> Result<(), String> {
        if let Some(instance) = &self.instance {
            return instance.crash_and_restart().await.map_err(|error| format!("failed: {}", error.0));
        }
        let mut away = std::pin::pin!(until_away(target));
        let mut command = std::pin::pin!(self.run_command());
        tokio::select! {
            () = &mut away => command.await,
            ended = &mut command => {
                ended?;
                let sign = tokio::time::timeout(STOP_TIMEOUT, &mut away).await;
                sign.map_err(|_| "has ended, but the service was never away, so no restart took place".to_owned())
            }
        }
    }

    async fn run_command(&self) -> Result<(), String> {
        // No pipes: a server that the command starts in the background would keep them open.
        let mut command = Command::new("sh");
        let mut watchdog = Watchdog::new(command.as_std_mut());
        let child = command
            .args(["-c", &self.command])
            .stdin(std::process::Stdio::null())
            .stdout(std::process::Stdio::null())
            .stderr(std::process::Stdio::null())
            .kill_on_drop(true)
            .spawn();
        let mut child = child.map_err(|error| format!("could not be started: {error}"))?;
        watchdog.watch(child.id());
        let mut group = ProcessGroup::new(child.id(), GroupSignal::Terminate);
        let ended = tokio::time::timeout(self.timeout, child.wait()).await;
        if ended.is_ok() {
            // Whatever the command leaves running is the user's service, and must not be killed.
            group.release();
        }
        match ended {
            Ok(Ok(status)) if status.success() => Ok(()),
            Ok(Ok(status)) => Err(describe_exit(status)),
            Ok(Err(error)) => Err(format!("could not be awaited: {error}")),
            Err(_) => Err(format!("did not finish within {} s", self.timeout.as_secs())),
        }
    }
}

fn describe_exit(status: ExitStatus) -> String {
    match status.code() {
        Some(code) => format!("exited with status {code}"),
        None => format!("was ended by {status}"),
    }
}

/// Runs the command of a restart, and waits for the target. Returns whether the target is back.
pub(crate) async fn restart_and_watch(caller: &Caller, restart: &Restart) -> Result<bool, String> {
    caller.away.store(true, Ordering::Relaxed);
    let command = &lookback_command::service_name(&restart.command);
    // Recorded first, because calls fail from now on, and the run may be killed before the command ends.
    caller.recorder.fault("restart-begun", None, None);
    let result = restart.run(caller.target.as_ref()).await;
    let result = result.map_err(|failure| format!("`{command}` {failure}"));
    // A failed command is a fault too: it may have killed the target.
    let (kind, note) = match &result {
        Ok(()) => ("restarted", command),
        Err(failure) => ("restart-failed", failure),
    };
    caller.recorder.fault(kind, None, Some(note.clone()));
    let is_back = match &restart.instance {
        Some(instance) => !instance.has_ended(),
        None => comes_back(caller.target.as_ref()).await,
    };
    if !is_back {
        let note = format!("no response within {} s of the restart", START_TIMEOUT.as_secs());
        caller.recorder.fault("unreachable", None, Some(note));
    }
    caller.away.store(false, Ordering::Relaxed);
    result.map(|()| is_back)
}

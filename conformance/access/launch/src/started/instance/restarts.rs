//! Restarts a service that claims to keep its data on disk, to test that it does.
//!
//! A restart is either a step of a test case, or automatic. For example, `check --persistent` restarts the service
//! between CreateBackup and RestoreTableFromBackup, so a backup that was only in memory fails the case.
//!
//! [`UnprovedChanges`] chooses the requests that get an automatic restart. There is none while the service reports work
//! in progress, and none in a case with restart steps, which compares the states before and after its own restarts.

use std::sync::atomic::Ordering;
use std::time::Duration;

use lookback_client::fault::Shutdown;
use lookback_client::{Request, Target as _, Unreachable};
use lookback_command::CommandError;

use super::{Instance, lock};
use crate::unproved::UnprovedChanges;

/// Which stops the service's data survives according to the user, and whether restarts are automatic.
#[derive(Clone, Copy, Debug, Default)]
pub struct Durability {
    /// The harshest stop that the data survives; `None` if the service keeps nothing.
    pub shutdown: Option<Shutdown>,
    /// Whether it is restarted before the requests that rely on its storage.
    pub is_automatic: bool,
}

impl Durability {
    pub(super) fn survives(self, shutdown: Shutdown) -> bool {
        (self.shutdown).is_some_and(|it| it == shutdown || it == Shutdown::Kill)
    }
}

impl Instance {
    pub(in crate::started) fn set_durability(&self, durability: Durability) {
        *lock(&self.durability) = durability;
    }

    /// Whether restarts are automatic. Concurrent cases cannot share such an instance.
    pub fn is_persistent(&self) -> bool {
        lock(&self.durability).is_automatic
    }

    /// The harshest stop that the service claims to survive, and by default a kill.
    pub fn shutdown(&self) -> Shutdown {
        lock(&self.durability).shutdown.unwrap_or(Shutdown::Kill)
    }

    /// The operation before which it was first restarted since the last call of this method.
    pub fn take_first_restart(&self) -> Option<String> {
        lock(&self.first_restart).take()
    }

    /// Whether it was restarted since the last call of [`Self::take_first_restart`].
    pub fn was_restarted(&self) -> bool {
        lock(&self.first_restart).is_some()
    }

    /// Records whether the next case has restart steps, which turns the automatic restarts off.
    pub fn set_own_restarts(&self, has_any: bool) {
        self.has_own_restarts.store(has_any, Ordering::Relaxed);
    }

    pub(in crate::started) fn may_be_restarted(&self) -> bool {
        lock(&self.durability).shutdown.is_some()
    }

    /// Stops the service in the way that [`Self::shutdown`] returns, and starts it again.
    ///
    /// # Errors
    /// The service has outlived its command, as a container outlives its client, or it does not start.
    pub async fn crash_and_restart(&self) -> Result<(), CommandError> {
        self.restart_by(self.shutdown()).await
    }

    pub(in crate::started) async fn restart_by(&self, shutdown: Shutdown) -> Result<(), CommandError> {
        let broken = |error: Unreachable| CommandError(error.to_string());
        // A restart would hide the crash.
        if self.has_ended() {
            return Err(CommandError(format!("{} has ended", self.description.name)));
        }
        // Every stop is a kill on Windows, so a service that saves only at a clean stop would be blamed for its loss.
        if cfg!(windows) && self.shutdown() == Shutdown::Clean {
            return Err(CommandError(
                "--clean-stops needs SIGTERM, which Windows does not have; run Lookback in WSL".to_owned(),
            ));
        }
        let before_s = self.now().await.map_err(broken)?;
        self.replace_process(shutdown).await?;
        // A service with a clock of its own may have reset it, so advance it again by the time that it has lost.
        if let Ok(lost) = Duration::try_from_secs_f64(before_s - self.now().await.map_err(broken)?) {
            self.endpoint.wait(lost).await.map_err(broken)?;
        }
        Ok(())
    }

    fn is_restart_due(&self, operation: &str) -> bool {
        let unproved = *lock(&self.unproved);
        unproved.need_restart_before(operation, self.was_restarted())
    }

    /// Restarts the service if this request relies on something that it may so far hold only in memory.
    pub(super) async fn restart_before(&self, request: &Request) -> Result<(), Unreachable> {
        let operation = request.operation.name();
        let _alone = match self.is_restart_due(operation) {
            true => Some(self.calls.write().await),
            false => None,
        };
        // Another segment of a parallel Scan may have had the restart meanwhile.
        if self.is_restart_due(operation) && self.is_idle().await? {
            self.crash_and_restart().await.map_err(|error| Unreachable::Broken(error.0))?;
            *lock(&self.unproved) = UnprovedChanges::default();
            lock(&self.first_restart).get_or_insert_with(|| operation.to_owned());
        }
        lock(&self.unproved).note_call(operation);
        Ok(())
    }

    /// Whether no work, such as an export, is in progress. Nothing promises that such work survives a crash.
    async fn is_idle(&self) -> Result<bool, Unreachable> {
        let polls = || lock(&self.jumps).polls(Duration::MAX);
        for poll in polls() {
            let answer = self.endpoint.call(&poll).await?;
            lock(&self.jumps).note_call(&poll, &answer);
        }
        Ok(polls().is_empty())
    }
}

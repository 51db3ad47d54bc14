//! Ctrl-C and SIGTERM. Commands clean up after the first signal and stop immediately after the second.

use crate::CommandError;

/// The signals that end a run.
#[derive(Debug)]
pub struct Signals {
    #[cfg(unix)]
    interrupt: tokio::signal::unix::Signal,
    #[cfg(unix)]
    terminate: tokio::signal::unix::Signal,
}

impl Signals {
    /// Installs handlers, so that the signals no longer terminate the process.
    ///
    /// # Errors
    /// A handler cannot be installed.
    #[cfg(unix)]
    pub fn new() -> std::io::Result<Self> {
        use tokio::signal::unix::{SignalKind, signal};
        Ok(Self {
            interrupt: signal(SignalKind::interrupt())?,
            terminate: signal(SignalKind::terminate())?,
        })
    }

    /// Waits for the next signal.
    #[cfg(unix)]
    pub async fn next(&mut self) {
        tokio::select! {
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
        }
    }

    /// Creates a listener. The handler is installed by the first call to [`Signals::next`].
    ///
    /// # Errors
    /// Never fails on this platform.
    #[cfg(not(unix))]
    pub fn new() -> std::io::Result<Self> {
        Ok(Self {})
    }

    /// Waits for the next signal.
    #[cfg(not(unix))]
    pub async fn next(&mut self) {
        if tokio::signal::ctrl_c().await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

/// Installs the signal handlers. Call this before the first request, so that an interrupted run can delete its resources.
///
/// # Errors
/// A handler cannot be installed. The command should not start, because it could not clean up.
pub fn listen() -> Result<Signals, CommandError> {
    Signals::new().map_err(|error| CommandError(format!("cannot listen for Ctrl-C: {error}")))
}

//! Ctrl-C, SIGTERM, SIGQUIT and SIGHUP. Commands clean up after the first signal and stop immediately after the second.

use std::sync::Once;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::CommandError;

static IS_INTERRUPTED: AtomicBool = AtomicBool::new(false);

/// The signals that end a run.
#[derive(Debug)]
pub struct Signals {
    #[cfg(unix)]
    interrupt: tokio::signal::unix::Signal,
    #[cfg(unix)]
    terminate: tokio::signal::unix::Signal,
    #[cfg(unix)]
    quit: tokio::signal::unix::Signal,
    /// `None` under `nohup`.
    #[cfg(unix)]
    hang_up: Option<tokio::signal::unix::Signal>,
    #[cfg(unix)]
    has_fired: bool,
}

/// Whether the process was started to outlive its terminal, as by `nohup`. A handler would undo that.
#[cfg(unix)]
fn ignores_hang_up() -> bool {
    use std::io::IsTerminal as _;
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    match ignored.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok()) {
        Some(mask) => mask & 1 == 1,
        // Without /proc the disposition is unknown, but `nohup` leaves no output on a terminal.
        None => !std::io::stdout().is_terminal() && !std::io::stderr().is_terminal(),
    }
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
            quit: signal(SignalKind::quit())?,
            hang_up: (!ignores_hang_up()).then(|| signal(SignalKind::hangup())).transpose()?,
            has_fired: false,
        })
    }

    /// Waits for the next signal.
    #[cfg(unix)]
    pub async fn next(&mut self) {
        // A closed terminal sends SIGHUP more than once, and nobody is there who could want the clean-up to stop.
        let hang_up = self.hang_up.as_mut().filter(|_| !self.has_fired);
        tokio::select! {
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
            _ = self.quit.recv() => {}
            Some(()) = async { hang_up?.recv().await } => {}
        }
        self.has_fired = true;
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

/// Installs the signal handlers. Call this before the first request, so that an interrupted run can delete its
/// resources.
///
/// # Errors
/// A handler cannot be installed. The command should not start, because it could not clean up.
pub fn listen() -> Result<Signals, CommandError> {
    static WATCH: Once = Once::new();
    let new = || Signals::new().map_err(|error| CommandError(format!("cannot listen for Ctrl-C: {error}")));
    let mut watched = new()?;
    if let Ok(runtime) = tokio::runtime::Handle::try_current() {
        WATCH.call_once(|| {
            runtime.spawn(async move {
                watched.next().await;
                IS_INTERRUPTED.store(true, Ordering::Relaxed);
            });
        });
    }
    new()
}

/// Whether a signal has come since the first call of [`listen`].
pub fn is_interrupted() -> bool {
    IS_INTERRUPTED.load(Ordering::Relaxed)
}

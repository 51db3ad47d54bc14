//! One run of the user's command against a fresh local server that can inject faults.

use std::ffi::OsString;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use lookback_command::CommandError;
use lookback_launch::PreloadedClock;
use lookback_reference_server::scenario::{Activity, Session};
use lookback_reference_server::server::clock::ClockKind;
use tokio::process::Command;
use tokio::sync::watch;

use crate::{Ending, environment, process};

/// Runs the user's command. Clones are interrupted together.
#[derive(Clone, Debug)]
pub struct Runner {
    argv: Vec<OsString>,
    timeout: Duration,
    pub(crate) clock: ClockKind,
    pub(crate) captures_output: bool,
    interrupted: watch::Sender<bool>,
}

/// The result of one run.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Run {
    /// How the command ended.
    pub ending: Ending,
    /// The last bytes of its standard output and standard error.
    pub output: [String; 2],
    /// The calls that the server received and the faults that it injected.
    pub activity: Activity,
    /// The kind of clock that the server used.
    pub clock: ClockKind,
}

impl Run {
    pub(crate) fn succeeded(&self) -> bool {
        matches!(self.ending, Ending::Exited(status) if status.success())
    }

    /// Whether the command succeeded and called the server. Without a call, nothing was tested.
    pub(crate) fn passed(&self) -> bool {
        self.succeeded() && self.activity.calls > 0
    }

    /// Whether the command seems to have taken a time from this machine's clock, which was behind the server's.
    pub(crate) fn is_on_machine_clock(&self) -> bool {
        self.clock != ClockKind::Real && self.activity.sent_machine_time && !self.activity.used_server_clock
    }
}

impl Runner {
    /// A runner for a program and its arguments, with a time limit for each run.
    pub fn new(argv: Vec<OsString>, timeout: Duration, clock: ClockKind) -> Self {
        Self { argv, timeout, clock, captures_output: true, interrupted: watch::Sender::new(false) }
    }

    /// Cancels the current runs and all later ones.
    pub fn interrupt(&self) {
        self.interrupted.send_replace(true);
    }

    pub(crate) fn is_interrupted(&self) -> bool {
        *self.interrupted.borrow()
    }

    /// Runs the command once. `session` selects the faults that the server injects, and records the calls.
    pub(crate) async fn run(&self, session: Arc<Session>) -> Result<Run, CommandError> {
        let (program, arguments) = self.argv.split_first().ok_or_else(|| {
            CommandError("no command to run; add it after `--`, as in `-- python restore_orders.py`".to_owned())
        })?;
        let server = session.serve(self.clock).await.map_err(|error| CommandError(error.to_string()))?;
        let mut command = Command::new(program);
        command.args(arguments);
        environment::isolate(&mut command, &server.url());
        command.envs(session.activity().scenario.time_zone().map(|zone| ("TZ", zone)));
        // Without the clock library, sleeps are real, and the session notices that.
        let library = (self.clock == ClockKind::Auto).then(PreloadedClock::new);
        if let Some(Ok(mut library)) = library {
            let variables = library.environment();
            // A clock that stays behind is noticed by the times that the command sends.
            let show_lead = move |lead_us| drop(library.show_offset(lead_us));
            if let Ok(file) = session.share_clock(show_lead) {
                command.envs(variables).env("LOOKBACK_SLEEPS_FILE", file);
            }
        }
        if self.captures_output {
            command.stdout(Stdio::piped()).stderr(Stdio::piped());
        }
        let mut interrupted = self.interrupted.subscribe();
        let cancelled = async move { drop(interrupted.wait_for(|is_set| *is_set).await) };
        let (ending, output) = process::run(command, self.timeout, || session.polling_time(), cancelled).await.map_err(|error| {
            CommandError(format!("cannot run {program:?}: {error}; give a program and its arguments as separate words, or use `sh -c`"))
        })?;
        Ok(Run { ending, output, activity: session.activity(), clock: self.clock })
    }
}

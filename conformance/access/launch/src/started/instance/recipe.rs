//! Makes one attempt to start the process of an instance, and waits until the service responds to ListTables.
//!
//! A [`Recipe`] holds what every start of one instance reuses: the command, the ports and the clock. `start.rs` decides
//! whether a failed attempt is repeated.

use std::net::TcpStream;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use lookback_client::endpoint::Endpoint;
use lookback_client::{ChildLink, ConnectError, ConnectOptions};
use lookback_command::CommandError;

use super::{History, Outage, POLL_INTERVAL, lock};
use crate::serving::lists_tables;
use crate::started::{Launcher, Mover};
use crate::{LaunchSpec, Port, PreloadedClock, Process};

const S3_PORT: &str = "{s3-port}";
/// After this time, the user is told what the start is waiting for.
const START_NOTICE_AFTER: Duration = Duration::from_secs(15);
/// For this long, a server error from a new service is taken to mean that it is still loading. After that, the error
/// counts as a defect of ListTables, which is for the test cases to report.
const FIRST_LOADING_MAX: Duration = Duration::from_secs(10);
/// How long a port may stay open after the last process of the command has ended, as that of a container does.
const PORT_CLOSING_TIMEOUT: Duration = Duration::from_secs(2);
/// How many lines a failed start shows from each end of the output.
pub(super) const OUTPUT_EDGE_LINES: usize = 6;

/// What stays the same when the process is started again.
pub(super) struct Recipe {
    pub spec: LaunchSpec,
    pub port: Port,
    s3_port: Option<Port>,
    pub clock: Option<(Mover, Mutex<PreloadedClock>)>,
    pub link: Arc<ChildLink>,
}

/// A started process. Fields are dropped in order, so the port is checked after the process has stopped.
pub(super) struct Running {
    pub process: Process,
    /// Set once the end of the process is logged.
    pub crash: Option<Outage>,
    port_check: PortCheck,
}

/// On drop, warns if something still listens on the port, such as a detached container.
struct PortCheck {
    name: String,
    port: u16,
    /// Set if the service ended during its start, so that whatever listens on the port is another program.
    is_expected_open: bool,
}

impl Drop for PortCheck {
    fn drop(&mut self) {
        let Self { name, port, is_expected_open } = self;
        let started = Instant::now();
        while !*is_expected_open && TcpStream::connect(("127.0.0.1", *port)).is_ok() {
            if started.elapsed() > PORT_CLOSING_TIMEOUT {
                return tracing::warn!(
                    "{name} has ended, but something still listens on its port {port}; stop that yourself. A container needs \
                     `run --rm --init`, without `-d`"
                );
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }
}

/// The connection to the first process of an instance.
pub(super) struct Connection {
    pub endpoint: Endpoint,
    pub options: ConnectOptions,
    /// Whether the process serves ListTables.
    pub lists_tables: bool,
}

/// A start that has failed.
pub(in crate::started) struct Failure {
    pub kind: FailureKind,
    /// What the process has done instead of serving; `None` if the start has failed for another reason.
    pub problem: Option<String>,
    /// The first and the last lines that the process has printed.
    pub output: Vec<String>,
    pub error: CommandError,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::started) enum FailureKind {
    /// The process has ended, or is no DynamoDB.
    Failed,
    /// Like `Failed`, and another program has bound one of the instance's ports.
    TakenPort,
    TimedOut,
    /// The run has stopped waiting for it.
    Abandoned,
}

impl Failure {
    pub fn abandoned(why: &str) -> Self {
        Self { kind: FailureKind::Abandoned, ..CommandError(why.to_owned()).into() }
    }
}

impl From<CommandError> for Failure {
    fn from(error: CommandError) -> Self {
        Self { kind: FailureKind::Failed, problem: None, output: Vec::new(), error }
    }
}

fn start_error(error: std::io::Error) -> CommandError {
    CommandError(format!("--start-cmd: {error}"))
}

impl Recipe {
    /// Reserves new ports, and creates a new clock if the launcher moves clocks.
    pub fn new(launcher: &Launcher) -> Result<Self, CommandError> {
        let spec = launcher.spec.clone();
        let s3_port = spec.mentions(S3_PORT).then(Port::reserve);
        let s3_port = s3_port.transpose().map_err(start_error)?;
        let clock = launcher.mover.map(|mover| PreloadedClock::new().map(|clock| (mover, Mutex::new(clock))));
        Ok(Self {
            spec: spec.with_port(S3_PORT, s3_port.as_ref().map_or(0, Port::number)),
            port: Port::reserve().map_err(start_error)?,
            s3_port,
            clock: clock.transpose().map_err(start_error)?,
            link: Arc::default(),
        })
    }

    pub fn spawn(&self) -> Result<Running, CommandError> {
        let port = self.port.number();
        let process = match &self.clock {
            Some((Mover::Tracer, clock)) => Process::start_traced(&self.spec, port, lock(clock).offset_path()),
            Some((Mover::Library, clock)) => {
                let mut spec = self.spec.clone();
                spec.environment.extend(lock(clock).environment());
                Process::start(&spec, port)
            }
            None => Process::start(&self.spec, port),
        };
        let name = self.spec.name.clone();
        Ok(Running {
            process: process.map_err(start_error)?,
            crash: None,
            port_check: PortCheck { name, port, is_expected_open: false },
        })
    }

    /// Whether some program has bound one of its ports.
    pub fn has_taken_port(&self) -> bool {
        self.port.is_taken() || self.s3_port.as_ref().is_some_and(Port::is_taken)
    }

    /// Ends the process of a failed start, and then finds out whether another program has its port.
    pub async fn discard(&self, running: Running, mut failure: Failure, history: &History) -> Failure {
        let Running { mut process, mut port_check, .. } = running;
        port_check.is_expected_open = process.has_ended();
        self.link.close_connections();
        let _ = tokio::task::spawn_blocking(move || drop((process, port_check))).await;
        match failure.kind {
            FailureKind::Failed if self.has_taken_port() => failure.kind = FailureKind::TakenPort,
            FailureKind::TimedOut => history.has_timed_out.store(true, Ordering::Relaxed),
            _ => {}
        }
        failure
    }

    /// Waits until `look` finds something. The error says what the service has done instead.
    pub async fn wait_for<T, F: Future<Output = Option<T>>>(
        &self,
        process: &mut Process,
        timeout: Duration,
        look: impl Fn() -> F,
    ) -> Result<T, (FailureKind, String)> {
        let (name, started, mut has_noticed) = (&self.spec.name, Instant::now(), false);
        loop {
            if let Some(found) = look().await {
                return Ok(found);
            } else if process.has_ended() {
                return Err((FailureKind::Failed, "ended before it answered".to_owned()));
            } else if started.elapsed() > timeout {
                let problem = format!("did not answer within {} s", timeout.as_secs());
                return Err((FailureKind::TimedOut, problem));
            } else if started.elapsed() > START_NOTICE_AFTER && !std::mem::replace(&mut has_noticed, true) {
                let output = process.output_tail();
                let last_line = output.lines().last().unwrap_or("nothing");
                tracing::warn!(
                    "still waiting for {name} to answer at 127.0.0.1:{}; it last printed: {last_line}",
                    self.port.number()
                );
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// The URL of DynamoDB and that of a separate S3, if both respond.
    pub async fn urls(&self) -> Option<(String, Option<String>)> {
        let url = self.link.find_url(self.port.number()).await?;
        match &self.s3_port {
            Some(port) => Some((url, Some(self.link.find_url(port.number()).await?))),
            None => Some((url, None)),
        }
    }

    /// The error of a start, with the output. A usage text pushes its cause out of the last lines, so the first ones
    /// are kept too.
    fn failure(&self, process: &mut Process, kind: FailureKind, problem: String) -> Failure {
        let output = process.output_excerpt(0, OUTPUT_EDGE_LINES);
        let error =
            CommandError(format!("--start-cmd: {} {problem}. It printed:\n{}", self.spec.name, output.join("\n")));
        Failure { kind, problem: Some(problem), output, error }
    }

    /// Connects to the first process of an instance.
    pub async fn connect(&self, process: &mut Process, launcher: &Launcher) -> Result<Connection, Failure> {
        let limit = launcher.history.start_timeout();
        let urls = self.wait_for(process, limit, || self.urls()).await;
        let (url, s3_url) = urls.map_err(|(kind, problem)| {
            let s3 = self.s3_port.as_ref().map_or("", |_| " and 127.0.0.1:{s3-port}");
            let need = format!("it has to keep running, and listen on 127.0.0.1:{{port}}{s3}");
            self.failure(process, kind, format!("{problem}; {need}"))
        })?;
        let mut options = launcher.options.clone();
        options.s3_endpoint = s3_url.or(options.s3_endpoint);
        let (started, never_lists) = (Instant::now(), &launcher.history.never_lists_tables);
        let mut was_loading = false;
        loop {
            let endpoint = options.connect_over(Some(&self.link), &url, &self.spec.name);
            let endpoint = (endpoint.await).map_err(|error| self.connect_error(process, error))?;
            let listed = lists_tables(&endpoint).await;
            let is_late = started.elapsed() > FIRST_LOADING_MAX || process.has_ended();
            let is_loading = listed.is_none() && !never_lists.fetch_or(is_late, Ordering::Relaxed);
            // Connecting also probes the service, and probes made while it was loading are unreliable. So connect once
            // more after the loading has ended.
            if !std::mem::replace(&mut was_loading, is_loading) && !is_loading {
                return Ok(Connection { endpoint, options, lists_tables: listed == Some(true) });
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    fn connect_error(&self, process: &mut Process, error: ConnectError) -> Failure {
        let problem = match error {
            ConnectError::Unreachable(_, why) => format!("does not answer ListTables ({why})"),
            ConnectError::NotDynamoDb(_, why) => {
                format!("answers, but not as a DynamoDB does ({why})")
            }
            ConnectError::KeysRejected(_, why) => {
                let error = ConnectError::KeysRejected(self.spec.name.clone(), why);
                return CommandError::from(error).into();
            }
            other => return CommandError::from(other).into(),
        };
        self.failure(process, FailureKind::Failed, problem)
    }
}

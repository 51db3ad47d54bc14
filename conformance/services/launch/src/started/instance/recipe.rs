//! Starts the process of an instance. A start has ended when the service serves ListTables.

use std::net::TcpStream;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use lookback_client::endpoint::Endpoint;
use lookback_client::{ChildLink, ConnectError, ConnectOptions};
use lookback_command::CommandError;

use super::{POLL_INTERVAL, lock};
use crate::serving::{START_TIMEOUT, lists_tables};
use crate::started::{Launcher, Mover};
use crate::{LaunchSpec, PreloadedClock, Process, free_port};

const S3_PORT: &str = "{s3-port}";
/// After this time, the user is told what the start is waiting for.
const START_NOTICE_AFTER: Duration = Duration::from_secs(15);
/// For so long, a server error of a new service means that it is loading. It may also be a defect of ListTables, which cases report.
const FIRST_LOADING_MAX: Duration = Duration::from_secs(10);
/// How long a port may stay open after the last process of the command has ended, as that of a container does.
const PORT_CLOSING_TIMEOUT: Duration = Duration::from_secs(2);
/// How many lines a failed start shows from each end of the output.
pub(super) const OUTPUT_EDGE_LINES: usize = 6;

/// What stays the same when the process is started again.
pub(super) struct Recipe {
    pub spec: LaunchSpec,
    pub port: u16,
    s3_port: Option<u16>,
    pub clock: Option<(Mover, Mutex<PreloadedClock>)>,
    pub link: Arc<ChildLink>,
}

/// A process, and after it the check that nothing of it is left. Fields are dropped in their order.
pub(super) struct Running {
    pub process: Process,
    _port: PortCheck,
}

struct PortCheck {
    name: String,
    port: u16,
}

impl Drop for PortCheck {
    fn drop(&mut self) {
        let (started, Self { name, port }) = (Instant::now(), self);
        while TcpStream::connect(("127.0.0.1", *port)).is_ok() {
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

fn start_error(error: std::io::Error) -> CommandError {
    CommandError(format!("--start-cmd: {error}"))
}

impl Recipe {
    /// With new ports, and a clock of its own.
    pub fn new(launcher: &Launcher) -> Result<Self, CommandError> {
        let spec = launcher.spec.clone();
        let s3_port = spec.mentions(S3_PORT).then(free_port);
        let s3_port = s3_port.transpose().map_err(start_error)?;
        let clock = launcher
            .mover
            .map(|mover| PreloadedClock::new().map(|clock| (mover, Mutex::new(clock))));
        Ok(Self {
            spec: spec.with_port(S3_PORT, s3_port.unwrap_or_default()),
            port: free_port().map_err(start_error)?,
            s3_port,
            clock: clock.transpose().map_err(start_error)?,
            link: Arc::default(),
        })
    }

    pub fn spawn(&self) -> Result<Running, CommandError> {
        let process = match &self.clock {
            Some((Mover::Tracer, clock)) => {
                Process::start_traced(&self.spec, self.port, lock(clock).offset_path())
            }
            Some((Mover::Library, clock)) => {
                let mut spec = self.spec.clone();
                spec.environment.extend(lock(clock).environment());
                Process::start(&spec, self.port)
            }
            None => Process::start(&self.spec, self.port),
        };
        let (name, port) = (self.spec.name.clone(), self.port);
        Ok(Running {
            process: process.map_err(start_error)?,
            _port: PortCheck { name, port },
        })
    }

    /// Waits until `look` finds something. The error says what the service has done instead.
    pub async fn wait_for<T, F: Future<Output = Option<T>>>(
        &self,
        process: &mut Process,
        timeout: Duration,
        look: impl Fn() -> F,
    ) -> Result<T, String> {
        let (name, started, mut has_noticed) = (&self.spec.name, Instant::now(), false);
        loop {
            if let Some(found) = look().await {
                return Ok(found);
            } else if process.has_ended() {
                return Err("ended before it answered".to_owned());
            } else if started.elapsed() > timeout {
                return Err(format!("did not answer within {} s", timeout.as_secs()));
            } else if started.elapsed() > START_NOTICE_AFTER
                && !std::mem::replace(&mut has_noticed, true)
            {
                let output = process.output_tail();
                let last_line = output.lines().last().unwrap_or("nothing");
                tracing::warn!(
                    "still waiting for {name} to answer at 127.0.0.1:{}; it last printed: {last_line}",
                    self.port
                );
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// The URL of DynamoDB and that of a separate S3, if both respond.
    pub async fn urls(&self) -> Option<(String, Option<String>)> {
        let url = self.link.find_url(self.port).await?;
        match self.s3_port {
            Some(port) => Some((url, Some(self.link.find_url(port).await?))),
            None => Some((url, None)),
        }
    }

    /// The error of a start, with the output. A usage text pushes its cause out of the last lines, so the first ones are kept too.
    fn failure(&self, process: &mut Process, problem: &str) -> CommandError {
        let output = process.output_excerpt(0, OUTPUT_EDGE_LINES).join("\n");
        CommandError(format!(
            "--start-cmd: {} {problem}. It printed:\n{output}",
            self.spec.name
        ))
    }

    /// Connects to the first process of an instance. Also returns the options of that connection, and whether it lists tables.
    pub async fn connect(
        &self,
        process: &mut Process,
        launcher: &Launcher,
    ) -> Result<(Endpoint, ConnectOptions, bool), CommandError> {
        let urls = self.wait_for(process, START_TIMEOUT, || self.urls()).await;
        let (url, s3_url) = urls.map_err(|problem| {
            let s3 = self.s3_port.map_or("", |_| " and 127.0.0.1:{s3-port}");
            let need = format!("it has to keep running, and listen on 127.0.0.1:{{port}}{s3}");
            self.failure(process, &format!("{problem}; {need}"))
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
            // What a connection has found out while the service was loading does not hold.
            if !std::mem::replace(&mut was_loading, is_loading) && !is_loading {
                return Ok((endpoint, options, listed == Some(true)));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    fn connect_error(&self, process: &mut Process, error: ConnectError) -> CommandError {
        let problem = match error {
            ConnectError::Unreachable(_, why) => format!("does not answer ListTables ({why})"),
            ConnectError::NotDynamoDb(_, why) => {
                format!("answers, but not as a DynamoDB does ({why})")
            }
            ConnectError::KeysRejected(_, why) => {
                return ConnectError::KeysRejected(self.spec.name.clone(), why).into();
            }
            other => return other.into(),
        };
        self.failure(process, &problem)
    }
}

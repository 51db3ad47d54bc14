//! A service that Lookback starts itself (`--start-cmd`), and its clock.
//!
//! The clock is the service's own if it offers the [clock protocol](lookback_client::clock). Otherwise it is a preloaded one, if the
//! service's timestamps prove that it works, and else the real one.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, UNIX_EPOCH};

use futures::future::BoxFuture;
use lookback_client::ConnectOptions;
use lookback_command::CommandError;
use serde_json::json;

use lookback_client::endpoint::Endpoint;
use lookback_client::{Description, Need, Request, Target, Unreachable};

use crate::{LaunchSpec, PreloadedClock, Process, free_port, one_clock};

/// How long a service may take from its start to its first response.
const START_TIMEOUT: Duration = Duration::from_secs(180);
/// After this time, the user is told what the start is waiting for.
const START_NOTICE_AFTER: Duration = Duration::from_secs(15);
const START_POLL_INTERVAL: Duration = Duration::from_millis(25);
/// An instance whose clock is further ahead is not used for another case: a service need not work after 2038.
const OFFSET_MAX: Duration = Duration::from_secs(5 * 365 * 86_400);

/// Starts instances of one service.
#[derive(Clone, Debug)]
pub struct Launcher {
    spec: LaunchSpec,
    options: ConnectOptions,
    lacks: Vec<Need>,
    preloads_clock: bool,
}

/// One running process of a service, which is stopped on drop.
pub struct Instance {
    endpoint: Endpoint,
    description: Description,
    /// Absent if the service has a clock of its own, or runs on the real one.
    clock: Option<Mutex<PreloadedClock>>,
    /// Keeps a preloaded library loadable, although its clock is not used.
    _unused_clock: Option<PreloadedClock>,
    spec: LaunchSpec,
    port: u16,
    process: Mutex<Option<Process>>,
}

impl Launcher {
    /// Starts the first instance, and finds out which clock it can have. `command` is run by the shell, with a port in place of
    /// `{port}`. If only the real clock is left, a warning says why.
    ///
    /// # Errors
    /// The service does not start, or is no DynamoDB.
    pub async fn start_first(
        command: &str,
        options: ConnectOptions,
        lacks: Vec<Need>,
    ) -> Result<(Self, Arc<Instance>), CommandError> {
        let wants_clock = !lacks.contains(&Need::MovableClock);
        let unavailable = PreloadedClock::new().err();
        let mut launcher = Self {
            spec: LaunchSpec::of_shell_command(command),
            options,
            lacks,
            preloads_clock: wants_clock && unavailable.is_none(),
        };
        let mut instance = launcher.start().await?;
        let problem = match &instance.clock {
            Some(_) => one_clock::prove(instance.as_ref())
                .await
                .err()
                .map(|error| error.to_string()),
            None if instance.description.movable_clock || !wants_clock => None,
            None => unavailable.map(|error| error.to_string()),
        };
        launcher.preloads_clock &= instance.clock.is_some() && problem.is_none();
        if let Some(problem) = problem {
            let words = command.split(|it: char| !it.is_alphanumeric());
            let advice = match words
                .into_iter()
                .any(|it| ["docker", "podman", "nerdctl"].contains(&it))
            {
                true => {
                    "A preloaded library does not reach into a container: run Lookback inside it"
                }
                false => {
                    "A preloaded library needs Linux, and does not reach a static or Go program: link it dynamically"
                }
            };
            tracing::warn!(
                "the clock of {} cannot be moved, so the run uses the real one: {problem}. {advice}, or offer the clock protocol \
                 (`The clock` in docs/server.md)",
                launcher.spec.name
            );
            if instance.clock.is_some() {
                // Some of its parts may have followed the clock. It ends first, because it may hold a lock on its files.
                instance.kill();
                instance = launcher.start().await?;
            }
        }
        Ok((launcher, instance))
    }

    /// Starts another instance.
    ///
    /// # Errors
    /// The service does not start, or is no DynamoDB.
    pub async fn start(&self) -> Result<Arc<Instance>, CommandError> {
        let to_error = |error: std::io::Error| CommandError(format!("--start-cmd: {error}"));
        let clock = self
            .preloads_clock
            .then(PreloadedClock::new)
            .transpose()
            .map_err(to_error)?;
        let mut spec = self.spec.clone();
        spec.environment
            .extend(clock.iter().flat_map(PreloadedClock::environment));
        let port = free_port().map_err(to_error)?;
        let process = start_process(&spec, port).await?;
        let endpoint = self.options.connect(&url(port), &spec.name).await?;
        let endpoint = endpoint.without(self.lacks.iter().copied());
        let mut description = endpoint.describe().clone();
        let (clock, unused_clock) = match description.movable_clock {
            true => (None, clock),
            false => (clock, None),
        };
        if clock.is_some() {
            description.movable_clock = true;
            description.lacks.remove(&Need::MovableClock);
        }
        Ok(Arc::new(Instance {
            endpoint,
            description,
            clock: clock.map(Mutex::new),
            _unused_clock: unused_clock,
            spec,
            port,
            process: Mutex::new(Some(process)),
        }))
    }
}

fn url(port: u16) -> String {
    format!("http://127.0.0.1:{port}")
}

/// Starts the process, and waits until it responds to a request. A port may be open long before that, as with containers.
async fn start_process(spec: &LaunchSpec, port: u16) -> Result<Process, CommandError> {
    let process = Process::start(spec, port);
    let mut process =
        process.map_err(|error| CommandError(format!("--start-cmd: cannot run sh: {error}")))?;
    let probe = Endpoint::connect(&url(port), "", Default::default(), None).await;
    let probe = probe.map_err(|error| CommandError(error.to_string()))?;
    let request = Request::of("ListTables", &json!({ "Limit": 1 }));
    let (started, mut has_noticed) = (Instant::now(), false);
    loop {
        let answer = probe.call(&request).await;
        let problem = match answer {
            Ok(answer) if !(502..=504).contains(&answer.status) => return Ok(process),
            _ if process.has_ended() => {
                "ended before it answered; it has to stay in the foreground".to_owned()
            }
            _ if started.elapsed() > START_TIMEOUT => {
                format!("did not answer within {} s", START_TIMEOUT.as_secs())
            }
            _ => {
                if started.elapsed() > START_NOTICE_AFTER
                    && !std::mem::replace(&mut has_noticed, true)
                {
                    tracing::warn!("still waiting for {} to answer at {}", spec.name, url(port));
                }
                tokio::time::sleep(START_POLL_INTERVAL).await;
                continue;
            }
        };
        return Err(CommandError(format!(
            "--start-cmd: {} {problem}, and listen on 127.0.0.1:{{port}}. Its output ends with:\n{}",
            spec.name,
            process.output_tail()
        )));
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Instance {
    /// Whether the process has ended by itself.
    pub fn has_ended(&self) -> bool {
        lock(&self.process).as_mut().is_some_and(Process::has_ended)
    }

    /// The last lines that the process has printed.
    pub fn output_tail(&self) -> String {
        lock(&self.process)
            .as_mut()
            .map(Process::output_tail)
            .unwrap_or_default()
    }

    /// Whether its clock has been moved so far that a new instance should take over.
    pub fn is_too_far_ahead(&self) -> bool {
        self.clock
            .as_ref()
            .is_some_and(|clock| lock(clock).offset() > OFFSET_MAX)
    }

    /// Ends the process at once, as a crash does.
    pub fn kill(&self) {
        if let Some(mut process) = lock(&self.process).take() {
            process.kill();
        }
    }

    /// From now on, restarts the process whenever it ends by itself.
    pub fn keep_running(self: &Arc<Self>) {
        let weak = Arc::downgrade(self);
        tokio::spawn(async move {
            while let Some(instance) = weak.upgrade() {
                if instance.has_ended() {
                    let (name, output) = (&instance.spec.name, instance.output_tail());
                    tracing::warn!(
                        "{name} has ended, and is started again. Its output ends with:\n{output}"
                    );
                    if let Err(error) = instance.restart().await {
                        return tracing::warn!("{}", error.0);
                    }
                }
                drop(instance);
                tokio::time::sleep(START_POLL_INTERVAL).await;
            }
        });
    }

    /// Kills the process and starts it again, on the same port and the same preloaded clock.
    ///
    /// # Errors
    /// The service does not start.
    pub async fn restart(&self) -> Result<(), CommandError> {
        self.kill();
        let process = start_process(&self.spec, self.port).await?;
        *lock(&self.process) = Some(process);
        Ok(())
    }
}

impl Drop for Instance {
    fn drop(&mut self) {
        // A service may take seconds to stop, which must not delay the cases on other instances. The runtime waits for it.
        let process = lock(&self.process).take();
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            runtime.spawn_blocking(move || drop(process));
        }
    }
}

impl std::fmt::Debug for Instance {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.description.fmt(formatter)
    }
}

impl lookback_client::wrapper::Wrapper for Instance {
    fn inner(&self) -> &dyn Target {
        &self.endpoint
    }

    fn describe(&self) -> &Description {
        &self.description
    }

    fn wait(&self, time: Duration) -> BoxFuture<'_, Result<(), Unreachable>> {
        let Some(clock) = &self.clock else {
            return self.endpoint.wait(time);
        };
        Box::pin(async move {
            let advanced = lock(clock).advance(time);
            advanced.map_err(|error| {
                Unreachable::Clock(format!("the clock cannot be advanced: {error}"))
            })
        })
    }

    fn now(&self) -> BoxFuture<'_, Result<f64, Unreachable>> {
        let Some(clock) = &self.clock else {
            return self.endpoint.now();
        };
        Box::pin(async move {
            let since_epoch = lock(clock).now().duration_since(UNIX_EPOCH);
            Ok(since_epoch.unwrap_or_default().as_millis() as f64 / 1000.0)
        })
    }
}

lookback_client::target_from_wrapper!(Instance);

//! A service that Lookback starts itself (`--start-cmd`), and the choice of its clock.
//!
//! Tests skip waits by making the service's clock jump. A service that offers the [clock
//! protocol](lookback_client::clock) does that itself. For any other, Lookback tries each [`Mover`], and keeps the
//! first one that passes the *proof*: after a jump, the service's own timestamps have jumped too. If no mover works,
//! the service runs on the real clock.
//!
//! The library and the tracer shift the wall clock of the service and all its children, and requests are signed with
//! the moved time. Sleeps, time-outs, monotonic clocks and file times stay real, except that a Go program's monotonic
//! clock moves too, because `time.Since` reads it. Deadlines of `io_uring`, `futex_waitv` and message queues are not
//! converted, nor monotonic ones in the C parts of a Go program, so such waits last too long. Without `CAP_SYS_PTRACE`,
//! as in Docker, the tracer cannot write to a process that the service forks after changing its user, unless that
//! starts a new program.

mod instance;
mod jumps;
mod proof;
mod sharing;

use std::sync::Arc;

use lookback_client::fault::Shutdown;
use lookback_client::time_limit::TimeLimit;
use lookback_client::{ConnectOptions, Need, Target as _};
use lookback_command::{CommandError, print_diagnostic};
use lookback_reporting::incidents::IncidentLog;

use crate::{LaunchSpec, PreloadedClock};
pub use instance::{BrokenRequest, Care, Instance, Monotonic, Outage, OutageKind};
use instance::{Durability, FailureKind};
pub use jumps::Doubts;
use proof::Unproved;

/// How many lines of a service's output an error shows: the end of a traceback.
const PRINTED_LINES_MAX: usize = 20;

/// A way to move the clock of a service from outside.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mover {
    /// A library in `LD_PRELOAD`. It is tried first, because a traced process cannot use a debugger, LeakSanitizer or
    /// `sudo`.
    Library,
    /// The supervisor traces the service with `ptrace`, which also reaches programs that load no C library.
    Tracer,
}

impl Mover {
    fn name(self) -> &'static str {
        match self {
            Self::Library => "a preloaded library",
            Self::Tracer => "a tracer",
        }
    }
}

/// Starts *instances* of one service: copies that run side by side, each with its own ports and clock.
#[derive(Clone, Debug)]
pub struct Launcher {
    spec: LaunchSpec,
    options: ConnectOptions,
    lacks: Vec<Need>,
    mover: Option<Mover>,
    /// By how much the service's timestamps were behind its clock in the proof.
    lag_s: f64,
    durability: Durability,
    history: Arc<instance::History>,
}

impl Launcher {
    /// Whether the clock of a service without a clock endpoint is moved from outside.
    pub fn moves_clock(&self) -> bool {
        self.mover.is_some()
    }

    /// Starts the first instance, and finds out which clock it can have. `command` is run by the shell, with a port in
    /// place of `{port}`, and another for S3 in place of `{s3-port}`. The outages of all instances go to `incidents`.
    ///
    /// # Errors
    /// The service does not start, is no DynamoDB, or creates no table.
    pub async fn start_first(
        command: &str,
        options: ConnectOptions,
        lacks: Vec<Need>,
        incidents: IncidentLog,
    ) -> Result<(Self, Arc<Instance>), CommandError> {
        let spec = LaunchSpec::of_command_line(command);
        let mut launcher = Self {
            spec: spec.map_err(|why| CommandError(format!("--start-cmd: {why}")))?,
            // A service that verifies signatures may know only one account and region.
            options: ConnectOptions { probe_identities: true, ..options },
            lacks,
            mover: None,
            lag_s: 0.0,
            durability: Durability::default(),
            history: Arc::new(instance::History::new(incidents)),
        };
        let mut why_not = None;
        if !launcher.lacks.contains(&Need::MovableClock) {
            match launcher.start_with_movable_clock().await? {
                Ok(instance) => return Ok(launcher.announce(instance)),
                Err(why) => why_not = Some(why),
            }
        }
        launcher.mover = None;
        let instance = launcher.with_tables(launcher.start().await?).await?;
        let Some(why) = why_not.filter(|_| !instance.describe().movable_clock) else {
            return Ok(launcher.announce(instance));
        };
        let mut words = command.split(|it: char| !it.is_alphanumeric());
        let remedy = match words.any(|it| ["docker", "podman", "nerdctl"].contains(&it)) {
            true => "Nothing reaches into a container, so run Lookback inside it (docs/action-and-container.md)",
            false => "Any service can offer the clock protocol instead (docs/server.md)",
        };
        tracing::warn!("{} runs on the real clock: {why}. {remedy}", launcher.spec.name);
        Ok((launcher, instance))
    }

    /// Tries each mover. The inner error says why none works.
    async fn start_with_movable_clock(&mut self) -> Result<Result<Arc<Instance>, String>, CommandError> {
        if let Err(error) = PreloadedClock::new() {
            return Ok(Err(error.to_string()));
        }
        let mut failures: Vec<String> = Vec::new();
        for mover in [Mover::Library, Mover::Tracer] {
            self.mover = Some(mover);
            let first_incident = self.incidents().next_position();
            let instance = match Instance::start(self).await {
                Ok(instance) => self.history.register(instance),
                Err(failure) => {
                    // The library makes a program fail when it is loaded, and never makes it hang.
                    let hangs_by_itself = failure.kind == FailureKind::TimedOut && mover == Mover::Library;
                    if hangs_by_itself || failure.kind == FailureKind::Abandoned {
                        return Err(failure.error);
                    }
                    let CommandError(why) = failure.error;
                    let cause = why.lines().rfind(|line| !line.starts_with("(exit status"));
                    failures.push(format!("it does not start under {} ({})", mover.name(), cause.unwrap_or_default()));
                    continue;
                }
            };
            if !instance.has_moved_clock() {
                self.mover = None;
                return self.with_tables(instance).await.map(Ok);
            }
            let proved = proof::prove(instance.as_ref()).await;
            let tracer_error = instance.tracer_error().map(Unproved::NotFollowed);
            let unproved = match tracer_error.map_or(proved, Err) {
                Ok(lag_s) => {
                    self.lag_s = lag_s;
                    instance.note_proof(lag_s);
                    return Ok(Ok(instance));
                }
                Err(unproved) => unproved,
            };
            // Do not reuse the instance: some of its processes may have followed the clock. Stop it before the next one
            // starts, because it may hold a lock on its files.
            instance.stop().await;
            // A mover that does not work may also be what has crashed the service.
            self.incidents().withdraw_from(first_incident);
            match unproved {
                Unproved::NoTimestamp(why) => {
                    return Ok(Err(format!("no other can be proved, because {why}")));
                }
                Unproved::NotFollowed(why) => failures.push(format!("under {}, {why}", mover.name())),
            }
        }
        Ok(Err(failures.join("; ")))
    }

    /// Checks that the service can create a table. Returns `instance`, or a new one if `instance` has ended meanwhile.
    async fn with_tables(&self, instance: Arc<Instance>) -> Result<Arc<Instance>, CommandError> {
        let output_bytes = instance.output_bytes();
        if let Some(problem) = proof::why_no_table(instance.as_ref()).await {
            let printed = match instance.remarks(output_bytes, PRINTED_LINES_MAX).join("\n") {
                remarks if remarks.is_empty() => instance.output_tail(),
                remarks => remarks,
            };
            let name = &self.spec.name;
            return Err(CommandError(format!("--start-cmd: {name} {problem}. It printed:\n{printed}")));
        }
        match instance.has_ended() {
            true => self.start().await,
            false => Ok(instance),
        }
    }

    /// Prints which clock the service has: always if that limits what can be tested, and otherwise only for
    /// `--verbose`.
    fn announce(self, instance: Arc<Instance>) -> (Self, Arc<Instance>) {
        let name = &self.spec.name;
        match self.mover.map(Mover::name) {
            Some(mover) if instance.monotonic() == Monotonic::Real => print_diagnostic(&format!(
                "clock of {name}: moved by {mover}; its monotonic clock stays real, so a token or limit that lasts too long is \
                 not judged"
            )),
            Some(mover) => tracing::info!("clock of {name}: moved by {mover}"),
            None if instance.describe().movable_clock => {
                tracing::info!("clock of {name}: its own, moved through the clock protocol");
            }
            None => print_diagnostic(&format!("clock of {name}: the real one")),
        }
        (self, instance)
    }

    /// From now on, `first` and every further instance are killed and started again before they return what they have
    /// stored.
    pub fn expect_persistence(&mut self, first: &Instance) {
        self.durability.is_automatic = true;
        let shutdown = *self.durability.shutdown.get_or_insert(Shutdown::Kill);
        first.set_durability(self.durability);
        let how = match shutdown {
            Shutdown::Clean => "stopped",
            Shutdown::Kill => "killed",
        };
        print_diagnostic(&format!(
            "{} is {how} and started again before each restore and export, and before items, backups and settings are read",
            self.spec.name
        ));
    }

    /// Lets a run restart `first` and every further instance: with `has_clean_stops` only by SIGTERM, and else by
    /// SIGKILL too.
    pub fn allow_restarts(&mut self, first: &Instance, has_clean_stops: bool) {
        self.durability.shutdown = Some(match has_clean_stops {
            true => Shutdown::Clean,
            false => Shutdown::Kill,
        });
        first.set_durability(self.durability);
    }

    /// Makes the starts and stops of all instances keep to the time limit of a run.
    pub fn set_time_limit(&self, limit: TimeLimit) {
        *instance::lock(&self.history.time_limit) = limit;
    }

    /// Whether that time limit has ended the run.
    pub fn has_given_up(&self) -> bool {
        instance::lock(&self.history.time_limit).has_given_up()
    }

    /// Starts another instance, if need be on other ports than at the first try.
    ///
    /// # Errors
    /// The service does not start, or is no DynamoDB.
    pub async fn start(&self) -> Result<Arc<Instance>, CommandError> {
        let instance = Instance::start(self).await.map_err(|it| it.error)?;
        Ok(self.history.register(instance))
    }

    /// The log of the service's crashes and failed restarts.
    pub fn incidents(&self) -> &IncidentLog {
        &self.history.incidents
    }

    /// Stops every instance, and waits until all have ended. Only then are the [incidents](Self::incidents) complete.
    pub async fn stop_all(&self) {
        self.history.stop_all().await;
    }

    /// Logs the crashes that no request has noticed, such as that of an idle instance.
    pub async fn look_for_crashes(&self) {
        for instance in self.history.instances() {
            instance.look_for_crash().await;
        }
    }
}

//! Starts the process of an instance, with retries, so that bad luck is not reported as a defect of the service.
//!
//! | what has happened | a new instance | a restart, whose ports may name the service's files |
//! | --- | --- | --- |
//! | a port is taken | other ports | waits for the port; nobody is blamed |
//! | the process fails, and its ports are free by now | other ports, once | once more; if that works, the whole restart is repeated |
//! | the process keeps running, and does not answer | an error | the service is blamed |
//! | Ctrl-C, or the time of the run is up | an error | nobody is blamed |

use std::sync::atomic::Ordering;
use std::time::Duration;

use lookback_client::fault::Shutdown;
use lookback_client::time_limit::GIVEN_UP;
use lookback_client::wait::Wait;
use lookback_command::{CommandError, is_interrupted};
use tokio::io::AsyncReadExt as _;
use tokio::time::{sleep, timeout};

use super::recipe::{Failure, FailureKind, OUTPUT_EDGE_LINES, Recipe};
use super::{History, Instance, OutageKind, POLL_INTERVAL, lock};
use crate::serving::{START_TIMEOUT, lists_tables};
use crate::started::Launcher;

/// How often a start is tried whose ports are found taken each time.
const TRIES_MAX: usize = 5;
/// How long a restart waits for another program to release its port.
const TAKEN_PORT_TIMEOUT: Duration = Duration::from_secs(60);
/// How long the start command may take to end something that still holds the port, such as the previous container.
const TAKEOVER_TIMEOUT: Duration = Duration::from_secs(5);
/// The shorter time limit for starts after one has timed out, since shrinking a failed test repeats the hang many
/// times.
const REPEATED_START_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a start or a stop goes on after Ctrl-C. A service that comes back in that time still gets its clean-up.
const TIME_AFTER_INTERRUPT: Duration = Duration::from_secs(5);

impl History {
    /// How long the next start may take.
    pub(super) fn start_timeout(&self) -> Duration {
        match self.has_timed_out.load(Ordering::Relaxed) {
            true => REPEATED_START_TIMEOUT,
            false => START_TIMEOUT,
        }
    }

    /// Completes, with the reason, when the run no longer waits for a start or a stop.
    pub(super) async fn until_abandoned(&self) -> &'static str {
        while !is_interrupted() {
            if lock(&self.time_limit).ends_work() {
                return GIVEN_UP;
            }
            sleep(4 * POLL_INTERVAL).await;
        }
        sleep(TIME_AFTER_INTERRUPT).await;
        "interrupted"
    }
}

impl Instance {
    /// Starts a new instance.
    pub(in crate::started) async fn start(launcher: &Launcher) -> Result<Self, Failure> {
        let mut earlier_failures: Vec<Failure> = Vec::new();
        loop {
            let failure = match Self::start_on_new_ports(launcher).await {
                Ok(instance) => {
                    if let Some(failure) = earlier_failures.first() {
                        warn_of_unlucky_start(&instance.description.name, failure);
                    }
                    return Ok(instance);
                }
                Err(failure) => failure,
            };
            let tries_max = match failure.kind {
                FailureKind::TakenPort => TRIES_MAX,
                FailureKind::Failed => 2,
                FailureKind::TimedOut | FailureKind::Abandoned => 1,
            };
            if earlier_failures.len() + 1 >= tries_max {
                return Err(failure);
            }
            earlier_failures.push(failure);
        }
    }

    async fn start_on_new_ports(launcher: &Launcher) -> Result<Self, Failure> {
        let recipe = Recipe::new(launcher)?;
        let mut running = recipe.spawn()?;
        let connected = tokio::select! {
            connected = Box::pin(recipe.connect(&mut running.process, launcher)) => connected,
            why = launcher.history.until_abandoned() => Err(Failure::abandoned(why)),
        };
        match connected {
            Ok(connection) => Ok(Self::new(launcher, recipe, running, connection)),
            Err(failure) => Err(recipe.discard(running, failure, &launcher.history).await),
        }
    }

    /// Starts the service again on the same ports. If it was stopped in a way that it claims to survive, `survived` is
    /// that way, and a failure is an outage.
    pub(in crate::started) async fn start_again(&self, survived: Option<Shutdown>) -> Result<(), CommandError> {
        let Err(failure) = self.start_until_certain(survived).await else {
            return Ok(());
        };
        let is_own_fault = matches!(failure.kind, FailureKind::Failed | FailureKind::TimedOut);
        if let Some(problem) = failure.problem.filter(|_| is_own_fault && survived.is_some()) {
            let outage = self.log_outage(OutageKind::FailedRestart(problem), failure.output);
            lock(&self.outages).push(outage);
        }
        let _ = self.failed_start.set(failure.error.0.clone());
        Err(failure.error)
    }

    /// Retries a failed start once. If the retry works, repeats the stop and the start to see whether the failure
    /// recurs.
    async fn start_until_certain(&self, survived: Option<Shutdown>) -> Result<(), Failure> {
        let first_failure = match self.start_when_ports_are_free().await {
            Err(failure) if failure.kind == FailureKind::Failed && failure.problem.is_some() => failure,
            result => return result,
        };
        self.start_when_ports_are_free().await?;
        // A service may need two starts after every stop, as when the first one removes a stale lock. That is no bad
        // luck.
        if let Some(shutdown) = survived
            && self.stop_by(shutdown).await
        {
            self.start_when_ports_are_free().await?;
        } else if survived.is_some() {
            return Err(first_failure);
        }
        warn_of_unlucky_start(&self.description.name, &first_failure);
        Ok(())
    }

    async fn start_when_ports_are_free(&self) -> Result<(), Failure> {
        let mut wait = Wait::new(TAKEN_PORT_TIMEOUT);
        loop {
            let failure = match self.start_on_same_ports().await {
                Err(failure) if failure.kind == FailureKind::TakenPort => failure,
                result => return result,
            };
            let released = async {
                wait.sleep().await?;
                while self.recipe.has_taken_port() {
                    wait.sleep().await?;
                }
                Ok::<_, lookback_client::wait::TimedOut>(())
            };
            tokio::select! {
                released = released => released.map_err(|_| failure)?,
                why = self.history.until_abandoned() => return Err(Failure::abandoned(why)),
            }
        }
    }

    async fn start_on_same_ports(&self) -> Result<(), Failure> {
        let name = &self.description.name;
        let survivor = self.witness().await;
        let mut running = self.recipe.spawn()?;
        if let Some(mut connection) = survivor
            && (timeout(TAKEOVER_TIMEOUT, connection.read_to_end(&mut Vec::new())).await).is_err()
        {
            return Err(Failure::from(CommandError(format!(
                "--persistent: {name} has kept serving after its command was stopped, so no restart took place. Let --start-cmd run the \
                 service itself, or begin it with what kills a container, such as `docker rm -f db-{{port}};`"
            ))));
        }
        let serves = || async {
            self.recipe.urls().await?;
            (!self.lists_tables || lists_tables(&self.endpoint).await?).then_some(())
        };
        let limit = self.history.start_timeout();
        let waited = tokio::select! {
            waited = self.recipe.wait_for(&mut running.process, limit, serves) => Ok(waited),
            why = self.history.until_abandoned() => Err(why),
        };
        let failure = match waited {
            Ok(Ok(())) => {
                *lock(&self.running) = Some(running);
                return Ok(());
            }
            Ok(Err((kind, problem))) => {
                let output = running.process.output_excerpt(0, OUTPUT_EDGE_LINES);
                let error = CommandError(format!(
                    "--start-cmd: after a restart, {name} {problem}. It printed:\n{}",
                    output.join("\n")
                ));
                Failure { kind, problem: Some(problem), output, error }
            }
            Err(why) => Failure::abandoned(why),
        };
        Err(self.recipe.discard(running, failure, &self.history).await)
    }
}

fn warn_of_unlucky_start(name: &str, failure: &Failure) {
    let mut lines = failure.output.iter();
    let last_line = lines.rfind(|line| !line.starts_with("(exit status"));
    tracing::warn!(
        "{name} has started only at a further try; before that, it last printed: {}",
        last_line.map_or("nothing", String::as_str)
    );
}

//! Detects and logs *outages*, which are crashes and failed restarts, and replaces the process of an instance.
//!
//! A stop is complete when the service's supervisor exits, which it does once no process of the service is left. All
//! connections are closed first, because a server may wait for them before it exits.

use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use lookback_client::fault::Shutdown;
use lookback_client::time_limit::TimeLimit;
use lookback_command::{CommandError, is_interrupted};
use lookback_reporting::incidents::{Incident, IncidentKind, IncidentLog};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::{Instance, POLL_INTERVAL, lock};

/// How long a service has to save its state after SIGTERM.
const CLEAN_STOP_S_MAX: u64 = 60;
/// How long the other processes of a service may outlast the one that has closed its port. The supervisor gives them 5
/// s.
const ENDING_TIMEOUT: Duration = Duration::from_secs(6);
const CRASH_OUTPUT_LINES_MAX: usize = 20;

/// A time at which a service was down although nobody had stopped it.
#[derive(Clone, Debug)]
pub struct Outage {
    pub kind: OutageKind,
    /// What the process has last printed.
    pub output: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OutageKind {
    Crash,
    /// The service has not come back from a restart. The text says what its process has done instead.
    FailedRestart(String),
}

impl std::fmt::Display for OutageKind {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Crash => out.write_str("the service crashed"),
            Self::FailedRestart(problem) => write!(out, "after a restart, the service {problem}"),
        }
    }
}

/// What the instances of a service share: what they have shown so far, and the time limit of their run.
#[derive(Debug, Default)]
pub(in crate::started) struct History {
    pub incidents: IncidentLog,
    instances: Mutex<Vec<Weak<Instance>>>,
    /// The stops of instances that were dropped.
    pub(super) stops: Mutex<Vec<tokio::task::JoinHandle<()>>>,
    last_warning: Mutex<Option<Vec<String>>>,
    pub has_timed_out: AtomicBool,
    pub time_limit: Mutex<TimeLimit>,
    pub never_lists_tables: AtomicBool,
}

impl History {
    pub fn new(incidents: IncidentLog) -> Self {
        Self { incidents, ..Self::default() }
    }

    /// Remembers a new instance for as long as it is in use.
    pub fn register(&self, instance: Instance) -> Arc<Instance> {
        let instance = Arc::new(instance);
        instance.stop_if_silent_after_interrupt();
        let mut instances = lock(&self.instances);
        instances.retain(|it| it.strong_count() > 0);
        instances.push(Arc::downgrade(&instance));
        instance
    }

    pub fn instances(&self) -> Vec<Arc<Instance>> {
        let instances = lock(&self.instances);
        instances.iter().filter_map(Weak::upgrade).collect()
    }
}

impl Instance {
    /// The number of recorded outages. A crash counts only once the crashed process has been cleared away.
    pub fn outage_count(&self) -> usize {
        lock(&self.outages).len()
    }

    /// Its first outage after `count` earlier ones.
    pub fn outage_after(&self, count: usize) -> Option<Outage> {
        // A crash moves into the list under this lock.
        let outages = lock(&self.outages);
        outages.get(count).cloned().or_else(|| self.crash())
    }

    /// The crash of its current process, if that has ended. The first call that sees it logs it.
    pub(super) fn crash(&self) -> Option<Outage> {
        let mut running = lock(&self.running);
        let running = running.as_mut()?;
        if running.crash.is_none() && running.process.has_ended() {
            let output = running.process.remarks(0, CRASH_OUTPUT_LINES_MAX);
            running.crash = Some(self.log_outage(OutageKind::Crash, output));
        }
        running.crash.clone()
    }

    /// Logs a crash that nobody has seen yet, before a stop would hide it.
    pub(super) fn log_crash(&self) {
        drop(self.crash());
    }

    /// Like [`Self::log_crash`], and waits for a process that has closed its port and is about to end.
    pub(in crate::started) async fn look_for_crash(&self) {
        if self.process_id().is_some() {
            self.outage_behind_silence(self.outage_count()).await;
        }
    }

    pub(super) fn log_outage(&self, kind: OutageKind, output: Vec<String>) -> Outage {
        let incident_kind = match kind {
            OutageKind::Crash => IncidentKind::Crash,
            OutageKind::FailedRestart(_) => IncidentKind::FailedRestart,
        };
        let operation = lock(&self.unanswered_operation).take();
        let incident = Incident {
            operation: operation.filter(|_| kind == OutageKind::Crash),
            printed: output.clone(),
            ..Incident::new(incident_kind, kind.to_string())
        };
        // Whoever interrupts Lookback, such as a CI system, may signal the service too.
        if !is_interrupted() {
            *lock(&self.last_incident) = Some(self.history.incidents.add(incident));
        }
        Outage { kind, output }
    }

    /// Notes in the log that its latest outage has ended this case.
    pub fn note_case_of_outage(&self, case_id: &str) {
        if let Some(position) = *lock(&self.last_incident) {
            self.history.incidents.add_case(position, case_id);
        }
    }

    /// Waits for [`Self::outage_after`].
    pub async fn next_outage(&self, count: usize) -> Outage {
        loop {
            if let Some(outage) = self.outage_after(count) {
                return outage;
            }
            tokio::time::sleep(4 * POLL_INTERVAL).await;
        }
    }

    /// Like [`Self::outage_after`], for use after a request has got no response. If the port is closed, this waits for
    /// the process to end, because a crashing process closes its port a moment earlier.
    pub async fn outage_behind_silence(&self, count: usize) -> Option<Outage> {
        match self.failed_start.get().is_some() || self.witness().await.is_some() {
            true => self.outage_after(count),
            false => timeout(ENDING_TIMEOUT, self.next_outage(count)).await.ok(),
        }
    }

    /// Starts the service again if it has crashed. Returns whether it is up.
    pub async fn revive(&self) -> bool {
        let _replacing = self.replacing.lock().await;
        if let Some(Outage { output, .. }) = self.crash() {
            // Shrinking a failed test repeats its crash many times, so warn only if the output has changed. Compare the
            // second half, because the first lines may name the port.
            let end = Vec::from_iter(output.iter().skip(output.len() / 2).cloned());
            if lock(&self.history.last_warning).replace(end.clone()) != Some(end) {
                let (name, output) = (&self.description.name, output.join("\n"));
                tracing::warn!("{name} has ended, and is started again. Its output ends with:\n{output}");
            }
            self.stop_by(Shutdown::Kill).await;
            // Only a service that claims to survive a kill has to start on the files that a crash has left.
            let survived = Some(Shutdown::Kill).filter(|it| lock(&self.durability).survives(*it));
            if let Err(CommandError(why)) = self.start_again(survived).await {
                tracing::warn!("{why}");
            }
        }
        !self.has_ended()
    }

    /// From now on, restarts the process whenever it ends by itself.
    pub fn keep_running(self: &Arc<Self>) {
        let weak = Arc::downgrade(self);
        tokio::spawn(async move {
            while let Some(instance) = weak.upgrade()
                && instance.revive().await
            {
                drop(instance);
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        });
    }

    /// Stops the process, and starts it again on the same ports and the same moved clock.
    pub(super) async fn replace_process(&self, shutdown: Shutdown) -> Result<(), CommandError> {
        let _replacing = self.replacing.lock().await;
        if let Some(why) = self.failed_start.get() {
            return Err(CommandError(why.clone()));
        }
        let is_as_asked = self.stop_by(shutdown).await;
        self.start_again(is_as_asked.then_some(shutdown)).await?;
        if !is_as_asked {
            return Err(CommandError(format!(
                "{} did not stop within {CLEAN_STOP_S_MAX} s of SIGTERM and was killed, so this was no clean stop",
                self.description.name
            )));
        }
        Ok(())
    }

    /// Stops the process. Returns false if a clean stop was requested and not achieved.
    pub(in crate::started) async fn stop_by(&self, shutdown: Shutdown) -> bool {
        let running = {
            let (mut outages, crash) = (lock(&self.outages), self.crash());
            outages.extend(crash);
            lock(&self.running).take()
        };
        self.recipe.link.close_connections();
        let Some(mut running) = running else {
            return shutdown == Shutdown::Kill;
        };
        let full_grace = running.process.begin_stop(match shutdown {
            Shutdown::Clean => CLEAN_STOP_S_MAX,
            Shutdown::Kill => 0,
        });
        let incidents = self.history.incidents.clone();
        let mut end = tokio::task::spawn_blocking(move || {
            let is_clean = running.process.wait_for_end();
            running.stop(&incidents);
            is_clean
        });
        let is_clean = tokio::select! {
            is_clean = &mut end => is_clean,
            _ = self.history.until_abandoned() => {
                drop(full_grace);
                end.await
            }
        };
        is_clean.unwrap_or(false) || shutdown == Shutdown::Kill
    }

    /// A connection to whatever listens on its port.
    pub(super) async fn witness(&self) -> Option<TcpStream> {
        let port = self.recipe.port.number();
        TcpStream::connect(("127.0.0.1", port)).await.ok()
    }
}

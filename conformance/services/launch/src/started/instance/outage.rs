//! The only place where the process of an instance is replaced, and so where a crash or a failed restart is noticed.
//!
//! The supervisor proves a stop: it ends when no process of the service is left. No connection is open meanwhile, because a server
//! may wait for it.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use lookback_client::fault::Shutdown;
use lookback_command::CommandError;
use tokio::io::AsyncReadExt as _;
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::recipe::OUTPUT_EDGE_LINES;
use super::{Instance, POLL_INTERVAL, lock};
use crate::serving::{START_TIMEOUT, lists_tables};

/// How long a service has to save its state after SIGTERM.
const CLEAN_STOP_S_MAX: u64 = 60;
/// How long the next command may take to end what has outlived the last, such as a container.
const TAKEOVER_TIMEOUT: Duration = Duration::from_secs(5);
/// How long the other processes of a service may outlast the one that has closed its port. The supervisor gives them 5 s.
const ENDING_TIMEOUT: Duration = Duration::from_secs(6);
/// The time for a restart, once another has used up all of its own. Shrinking meets such a defect again and again.
const REPEATED_START_TIMEOUT: Duration = Duration::from_secs(30);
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
    /// It has not come back from a restart. The text says what its process has done instead.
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

/// What the instances of a service have shown so far.
#[derive(Debug, Default)]
pub(in crate::started) struct History {
    crash_count: AtomicUsize,
    last_warning: Mutex<Option<Vec<String>>>,
    has_timed_out: AtomicBool,
    pub has_failed_restart: AtomicBool,
    pub never_lists_tables: AtomicBool,
}

impl Instance {
    /// How often a process of this service was found to have crashed, in any of its instances.
    pub fn crash_count(&self) -> usize {
        self.history.crash_count.load(Ordering::Relaxed)
    }

    /// The number of its outages that are over, or will never be.
    pub fn outage_count(&self) -> usize {
        lock(&self.outages).len()
    }

    /// Its first outage after `count` earlier ones.
    pub fn outage_after(&self, count: usize) -> Option<Outage> {
        // A crash moves into the list under this lock.
        let outages = lock(&self.outages);
        outages.get(count).cloned().or_else(|| self.crash())
    }

    fn crash(&self) -> Option<Outage> {
        self.with_process(|process| {
            process.has_ended().then(|| Outage {
                kind: OutageKind::Crash,
                output: process.remarks(0, CRASH_OUTPUT_LINES_MAX),
            })
        })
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

    /// Like [`Self::outage_after`], after a request has got no response. A process closes its port a moment before it has ended.
    pub async fn outage_behind_silence(&self, count: usize) -> Option<Outage> {
        match self.witness().await {
            Some(_) => self.outage_after(count),
            None => timeout(ENDING_TIMEOUT, self.next_outage(count)).await.ok(),
        }
    }

    /// Starts the service again if it has crashed. Returns whether it is up.
    pub async fn revive(&self) -> bool {
        let _replacing = self.replacing.lock().await;
        if let Some(Outage { output, .. }) = self.crash() {
            // Shrinking repeats a crash many times, and needs only one warning. The first lines may name the port.
            let end = Vec::from_iter(output.iter().skip(output.len() / 2).cloned());
            if lock(&self.history.last_warning).replace(end.clone()) != Some(end) {
                let (name, output) = (&self.description.name, output.join("\n"));
                tracing::warn!(
                    "{name} has ended, and is started again. Its output ends with:\n{output}"
                );
            }
            self.stop_by(Shutdown::Kill).await;
            if let Err(CommandError(why)) = self.start_again(true).await {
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
        self.start_again(is_as_asked).await?;
        is_as_asked.then_some(()).ok_or_else(|| {
            CommandError(format!(
                "{} did not stop within {CLEAN_STOP_S_MAX} s of SIGTERM and was killed, so this was no clean stop",
                self.description.name
            ))
        })
    }

    /// Returns whether that has sufficed.
    pub(in crate::started) async fn stop_by(&self, shutdown: Shutdown) -> bool {
        let running = {
            let (mut outages, crash) = (lock(&self.outages), self.crash());
            (self.history.crash_count).fetch_add(crash.is_some().into(), Ordering::Relaxed);
            outages.extend(crash);
            lock(&self.running).take()
        };
        self.recipe.link.close_connections();
        let grace_s = match shutdown {
            Shutdown::Clean => CLEAN_STOP_S_MAX,
            Shutdown::Kill => 0,
        };
        let stop = move || running.is_some_and(|mut it| it.process.stop_within(grace_s));
        let is_clean = tokio::task::spawn_blocking(stop).await.is_ok_and(|it| it);
        is_clean || shutdown == Shutdown::Kill
    }

    /// A connection to whatever listens on its port.
    async fn witness(&self) -> Option<TcpStream> {
        TcpStream::connect(("127.0.0.1", self.recipe.port))
            .await
            .ok()
    }

    /// A failure is an outage if the service `is_to_blame`, because it was stopped in a way that it claims to survive.
    pub(in crate::started) async fn start_again(
        &self,
        is_to_blame: bool,
    ) -> Result<(), CommandError> {
        let started = self.try_start(is_to_blame).await;
        started.inspect_err(|it| drop(self.failed_start.set(it.0.clone())))
    }

    async fn try_start(&self, is_to_blame: bool) -> Result<(), CommandError> {
        let (name, history) = (&self.description.name, &self.history);
        let survivor = self.witness().await;
        let mut running = self.recipe.spawn()?;
        if let Some(mut connection) = survivor
            && (timeout(TAKEOVER_TIMEOUT, connection.read_to_end(&mut Vec::new())).await).is_err()
        {
            return Err(CommandError(format!(
                "--persistent: {name} has kept serving after its command was stopped, so no restart took place. Let --start-cmd run the \
                 service itself, or begin it with what kills a container, such as `docker rm -f db-{{port}};`"
            )));
        }
        let serves = || async {
            self.recipe.urls().await?;
            (!self.lists_tables || lists_tables(&self.endpoint).await?).then_some(())
        };
        let limit = match history.has_timed_out.load(Ordering::Relaxed) {
            true => REPEATED_START_TIMEOUT,
            false => START_TIMEOUT,
        };
        let process = &mut running.process;
        let Err(problem) = self.recipe.wait_for(process, limit, serves).await else {
            *lock(&self.running) = Some(running);
            return Ok(());
        };
        (history.has_timed_out).fetch_or(!process.has_ended(), Ordering::Relaxed);
        let output = process.output_excerpt(0, OUTPUT_EDGE_LINES);
        let error = format!(
            "--start-cmd: after a restart, {name} {problem}. It printed:\n{}",
            output.join("\n")
        );
        let _ = tokio::task::spawn_blocking(move || running.process.kill()).await;
        if is_to_blame {
            let kind = OutageKind::FailedRestart(problem);
            lock(&self.outages).push(Outage { kind, output });
            history.has_failed_restart.store(true, Ordering::Relaxed);
        }
        Err(CommandError(error))
    }
}

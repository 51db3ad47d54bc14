//! Runs recovery programs on a service, as test cases.
//!
//! [`Explorer`] holds the state for recovery programs. This file only creates it. `run/recovery.rs` adds the methods
//! that run programs, and `search` and `shrink` add those that build on them.

pub(crate) mod recovery;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Instant;

use lookback_client::time_limit::TimeLimit;
use lookback_command::CommandError;
use lookback_engine::Explanation;
use lookback_engine::pool::Pool;
pub use lookback_engine::pool::TargetFactory;
pub(crate) use lookback_engine::pool::core_count;
use lookback_findings::finding::RecoveryPath;
pub(crate) use lookback_findings::sync::lock;
use lookback_gate::baseline::Scope;
use lookback_launch::started::{Instance, Launcher};

use crate::settings::Settings;

/// The default number of processes is this many for each core, up to `PROCESSES_MAX`.
const PROCESSES_PER_CORE: usize = 4;
const PROCESSES_MAX: usize = 16;

/// Unwraps the result of a task, and resumes its panic if it had one. A panic is a bug in Lookback, so it must end the
/// run instead of being reported as a result of the service.
pub(crate) fn joined<T>(result: Result<T, tokio::task::JoinError>) -> T {
    result.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()))
}

/// Runs, shrinks and replays recovery programs on one service.
pub struct Explorer {
    /// The processes of the service, on which programs run.
    pub(crate) pool: Arc<Pool>,
    pub(crate) settings: Settings,
    /// Whether Lookback can advance the service's clock, so that waits take no real time.
    pub(crate) has_movable_clock: bool,
    /// Makes the table names of each batch unique.
    batch_count: AtomicU64,
    /// The program steps that have finished, for a progress display.
    pub progress: AtomicU64,
    /// The ways to recover items (*paths*), such as backups, that have been judged, for a progress display.
    pub(crate) judged_paths: Mutex<BTreeSet<RecoveryPath>>,
    /// For how many features it is still unknown whether the service offers them, for a progress display.
    pub(crate) untested_count: AtomicUsize,
    /// What second runs have shown about the causes (symptoms, such as `backup: missing items`) whose failures stand.
    pub(crate) explained: Mutex<BTreeMap<String, Explanation>>,
    /// The causes that have come and gone at a step that used to pass. They are not suspected of a new defect again.
    pub(crate) unsteady: Mutex<BTreeSet<String>>,
    /// If set, collects the programs as they start. `cli::one_by_one` uses that to list the programs of a run for
    /// tests.
    #[cfg(feature = "test-support")]
    pub(crate) started_programs: Option<Mutex<Vec<crate::generate::Planned>>>,
}

impl Explorer {
    /// Creates an explorer. The factory `target` is called for each program.
    pub fn new(target: TargetFactory, settings: Settings) -> Self {
        let pool = Pool::of_target(target, settings.jobs).keeping_ports();
        Self::with_pool(Arc::new(pool), settings)
    }

    fn with_pool(pool: Arc<Pool>, mut settings: Settings) -> Self {
        if pool.has_movable_clock {
            // Concurrent programs would advance each other's clock.
            settings.jobs = 1;
        }
        Self {
            has_movable_clock: pool.has_movable_clock,
            pool,
            settings,
            batch_count: AtomicU64::new(0),
            progress: AtomicU64::new(0),
            judged_paths: Mutex::default(),
            untested_count: AtomicUsize::new(0),
            explained: Mutex::default(),
            unsteady: Mutex::default(),
            #[cfg(feature = "test-support")]
            started_programs: None,
        }
    }

    /// An explorer of a service that Lookback has started. If the service has a movable clock or can be restarted, the
    /// explorer starts further processes of it with `launcher`, up to `jobs` in all. `first` is the process that is
    /// already running.
    pub fn started(launcher: Launcher, first: Arc<Instance>, jobs: Option<usize>, settings: Settings) -> Self {
        launcher.set_time_limit(settings.shared.time_limit.clone());
        let count_max = jobs.unwrap_or((PROCESSES_PER_CORE * core_count()).min(PROCESSES_MAX));
        // Item programs use the first process without a lease.
        let pool = Pool::started(launcher, first, settings.jobs, count_max).keeping_ports();
        Self::with_pool(Arc::new(pool), settings)
    }

    /// An explorer of a fresh process of the service. It uses the current process if Lookback cannot start an
    /// independent one.
    pub(crate) async fn renewed(&self, scope: Scope) -> Result<Self, CommandError> {
        let pool = self.pool.renewed(scope).await?;
        Ok(Self::with_pool(pool, self.settings.clone()))
    }

    pub(crate) fn settings(&self) -> &Settings {
        &self.settings
    }

    /// The limit on how far the run may overrun its allotted time.
    pub(crate) fn time_limit(&self) -> &TimeLimit {
        &self.settings.shared.time_limit
    }

    pub(crate) fn is_interrupted(&self) -> bool {
        self.settings.shared.interrupted.load(Ordering::Relaxed)
    }

    /// Whether the time of the whole run is up.
    pub(crate) fn is_late(&self) -> bool {
        self.settings.ends_at.is_some_and(|end| Instant::now() >= end)
    }

    /// An error message if a process that Lookback started no longer follows the clock that Lookback moves. No result
    /// is then reliable.
    pub(crate) async fn clock_error(&self) -> Option<String> {
        self.pool.clock_error().await
    }
}

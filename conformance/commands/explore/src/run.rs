//! Runs programs on a service: recovery programs as cases, and item programs call by call on a [`side::Side`].

mod batch;
pub(crate) mod instances;
mod pages;
pub(crate) mod recovery;
pub mod side;

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Instant;

use lookback_cases::finding::RecoveryPath;
use lookback_cases::target::Target;
use lookback_client::time_limit::TimeLimit;
use lookback_command::CommandError;
use lookback_gate::baseline::Scope;
use lookback_launch::started::{Instance, Launcher};

use crate::settings::Settings;
use instances::Instances;

/// Creates the target that one program runs on: a fresh model, or an endpoint that all programs share.
pub type TargetFactory = Arc<dyn Fn() -> Arc<dyn Target> + Send + Sync>;

/// The result of a task. Its panic is a broken invariant of Lookback, which has to end the run and must not look like a result.
pub(crate) fn joined<T>(result: Result<T, tokio::task::JoinError>) -> T {
    result.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()))
}

pub(crate) fn core_count() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// Runs, shrinks and replays recovery programs on one service.
pub struct Explorer {
    pub(crate) instances: Arc<Instances>,
    pub(crate) settings: Settings,
    /// Whether the target has a movable clock that a run can advance.
    pub(crate) has_movable_clock: bool,
    /// Makes the table names of each batch unique.
    batch_count: AtomicU64,
    /// The program steps that have finished, for a progress display.
    pub progress: AtomicU64,
    /// The paths on which a recovery has been judged, for a progress display.
    pub(crate) judged_paths: Mutex<BTreeSet<RecoveryPath>>,
    /// How many features still wait for their probes, for a progress display.
    pub(crate) untested_count: AtomicUsize,
    /// The causes whose cases have failed a second time, and so need no further confirmation.
    pub(crate) confirmed: Mutex<BTreeSet<String>>,
}

impl Explorer {
    /// Creates an explorer. The factory `target` is called for each program.
    pub fn new(target: TargetFactory, mut settings: Settings) -> Self {
        let has_movable_clock = target().describe().movable_clock;
        if has_movable_clock {
            // Concurrent programs would advance each other's clock.
            settings.jobs = 1;
        } else {
            // Waits take real time here, so the programs of expectations are kept shorter.
            settings.programs.wait_s_max = settings.wait_s_max;
            settings.programs.length /= 3;
        }
        Self::on(
            Arc::new(Instances::of_target(target)),
            settings,
            has_movable_clock,
        )
    }

    fn on(instances: Arc<Instances>, settings: Settings, has_movable_clock: bool) -> Self {
        Self {
            instances,
            settings,
            has_movable_clock,
            batch_count: AtomicU64::new(0),
            progress: AtomicU64::new(0),
            judged_paths: Mutex::default(),
            untested_count: AtomicUsize::new(0),
            confirmed: Mutex::default(),
        }
    }

    /// An explorer of a service that Lookback has started. On a movable clock it starts further processes, up to `jobs`.
    #[doc(hidden)]
    pub fn started(
        launcher: Launcher,
        first: Arc<Instance>,
        jobs: Option<usize>,
        settings: Settings,
    ) -> Self {
        launcher.set_time_limit(settings.shared.time_limit.clone());
        Self {
            instances: Arc::new(Instances::started(launcher, first.clone(), jobs)),
            ..Self::new(Arc::new(move || first.clone()), settings)
        }
    }

    /// An explorer of a new process of the service, if Lookback starts it.
    pub(crate) async fn renewed(&self, scope: Scope) -> Result<Self, CommandError> {
        let instances = self.instances.renewed(scope).await?;
        Ok(Self::on(
            instances,
            self.settings.clone(),
            self.has_movable_clock,
        ))
    }

    pub(crate) fn settings(&self) -> &Settings {
        &self.settings
    }

    /// On how many paths a recovery has been judged, and how many there are.
    #[doc(hidden)]
    pub fn judged_paths(&self) -> (usize, usize) {
        let count = self.judged_paths.lock().map_or(0, |it| it.len());
        (count, RecoveryPath::ALL.len())
    }

    /// How far the run may exceed its time.
    pub(crate) fn time_limit(&self) -> &TimeLimit {
        &self.settings.shared.time_limit
    }

    pub(crate) fn is_interrupted(&self) -> bool {
        self.settings.shared.interrupted.load(Ordering::Relaxed)
    }

    /// Whether the time of the whole run is up.
    pub(crate) fn is_late(&self) -> bool {
        self.settings.ends_at.is_some_and(|it| Instant::now() >= it)
    }

    /// Why nothing can be judged, if a process that Lookback has started has stopped following its moved clock.
    #[doc(hidden)]
    pub async fn clock_error(&self) -> Option<String> {
        self.instances.clock_error().await
    }
}

//! Runs cases against a target (the service under test) and returns verdicts.
//!
//! ```text
//! schedule ── steps ──┬── observe                 sends requests, and scans source tables
//!                     ├── lookback_judge::judge   finds what differs from the case
//!                     └── lookback_judge::blame   finds the operation that caused a wrong item
//! ```
//!
//! These terms recur in all submodules:
//!
//! - A *program* is the parsed form of a case, whether it comes from a file or was generated.
//! - The steps append all that happens to a *journal*, from which the result is computed. A step ends its case early by
//!   returning a `Stop`. Time-outs and broken connections never fail a case.
//! - A *recovery path* is a way to get items back: a backup, a point-in-time restore, an export or an import. A *live
//!   table* was made by CreateTable, and a *copy* by a restore or an import.
//! - *Blame* decides whether a wrong item is the fault of a recovery path, or was already wrong in the live table.
//! - A *job* is work that continues after the response to its request, such as a restore.
//! - A *movable clock* is a clock of the service that Lookback can advance, so that waits take no real time.
//! - A *baseline* is another build of the service, with which the build under test is compared.

pub mod answer;
pub(crate) mod observe;
mod policy;
mod schedule;
mod steps;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

pub use answer::Answer;
pub use lookback_findings::verdict::{CaseResult, Observed, TargetReport, Verdict};
pub(crate) use observe::identity::Identity;
pub use observe::lacks::UnsupportedCapabilities;
pub use observe::poll::estimated_idle_s;
pub use observe::printed::PRINTED_LINES_MAX;
pub use observe::propagation::temporary_error_s;
pub use observe::refusals::PartialRefusal;
pub use observe::service_clock::{time_of_day_s, wait_for_time_of_day};
pub use observe::transient::relies_on_transient_status;
pub use policy::Policy;
pub(crate) use schedule::attempt::run_alone;
pub use schedule::case::{judge_case, judge_program};
pub use schedule::outage::PROCESS_ENDED;
pub use schedule::seat::{Seat, TargetLost, Unrecorded, judge_in};
pub use schedule::slots::{Slot, Slots};
pub use steps::call::CALL_WITHIN_S;
pub use steps::export::EXPORT_WITHIN_S;
pub use steps::generated::source::generated_objects;
pub use steps::table::TABLE_WITHIN_S;
pub use steps::teardown::delete_created;

pub use lookback_stored_files::resume::created::CreatedResources;
pub(crate) use steps::suspend::format_timestamp;
pub use steps::suspend::is_gone;

use lookback_account::names;
use lookback_client::retry::Backoff;

use lookback_findings::sync::lock;
use lookback_stored_files::recording::Recorder;
use lookback_stored_files::resume::ResumeStore;

/// How cases are run.
#[derive(Clone, Debug)]
pub struct Options {
    /// The prefix of this run's resource names: letters, digits and `-`.
    pub prefix: String,
    /// The longest wait of a case in real time, in seconds. It does not apply if the target's clock is simulated and
    /// can be moved forward.
    pub wait_s_max: f64,
    /// The time limit of a poll, if it differs from `wait_s_max`.
    pub poll_s_max: Option<f64>,
    /// The initial pause before reconnecting. It doubles each time, and an unreachable target is given up after five
    /// pauses (15.5 s in all by default). The backoff after HTTP 500 and throttles scales with this value.
    pub reconnect_pause: Duration,
    /// State that all cases of a run share.
    pub shared: Arc<Shared>,
    /// The state file of `--resume`. If set, cases that wait longer than `wait_s_max` are suspended and saved there.
    pub keeper: Option<Arc<ResumeStore>>,
    pub policy: Policy,
    /// From this time on, cases stop at their next step with what they have found, as after an interruption.
    pub stops_at: Option<tokio::time::Instant>,
    /// The positions of the steps to skip, such as `steps/3`.
    pub omitted: Vec<String>,
}

/// State that all cases of a run share.
#[derive(Debug, Default)]
pub struct Shared {
    /// Set to end the run early: cases stop at their next step and clean up.
    pub interrupted: AtomicBool,
    /// Ends the cases in the same way, when the run has exceeded its time too far.
    pub time_limit: lookback_client::time_limit::TimeLimit,
    /// Set if the target never reports that backups are available, so that later cases do not wait for that.
    skips_backup_wait: AtomicBool,
    /// The caller's partition, region and account, once they are known.
    identity: tokio::sync::OnceCell<Identity>,
    /// By how much the target's clock is ahead of this machine's, in seconds.
    clock_ahead_s: tokio::sync::OnceCell<f64>,
    /// The number of polls that got extra time because a resource was still in progress, and timed out anyway.
    stuck_polls: AtomicUsize,
    /// For each running case: since when it is at its current step, and what that step is.
    current_steps: Mutex<BTreeMap<String, (Instant, String)>>,
    /// The case that is being run a second time, alone.
    second_run: Mutex<Option<String>>,
    /// The number of unexpected throttles.
    throttles: AtomicUsize,
    throttled_cases: Mutex<observe::throttling::ThrottledCases>,
    /// For which kinds of response it has helped to wait in real time.
    graces: lookback_client::wait::grace::Graces,
    jobs: observe::stuck::JobHistory,
    expiry: steps::catch_up::ExpirySeen,
    /// The capabilities that the target is declared not to offer.
    lacks: UnsupportedCapabilities,
    recorder: Option<Arc<Recorder>>,
    /// The service's incidents, to which the runner adds jobs that never end.
    pub incidents: lookback_reporting::incidents::IncidentLog,
    /// The record of what the service has lost. Each attempt at a case appends to it.
    pub losses: lookback_reporting::losses::LossRecord,
    /// Whether Lookback has started the service. Nothing is then left over, and clean-up does not wait in real time.
    pub service_ends_with_run: bool,
    /// If set, a prefix that overrides [`Options::prefix`], and the counter that numbers the cases.
    prefix_override: Option<(String, AtomicUsize)>,
}

impl Shared {
    /// The shared state for a target that is declared not to offer these capabilities.
    pub fn with_unsupported(lacks: UnsupportedCapabilities) -> Self {
        Self { lacks, ..Self::default() }
    }

    /// Lets later polls have extra time again. Call it if the polls that have timed out so far were too short to show
    /// that the service never finishes its work.
    pub fn forget_stuck_polls(&self) {
        self.stuck_polls.store(0, Ordering::Relaxed);
    }

    /// Records the runs of cases with `recorder`, for a later replay.
    #[must_use]
    pub fn with_recorder(self, recorder: Option<Arc<Recorder>>) -> Self {
        Self { recorder, ..self }
    }

    pub fn recorder(&self) -> Option<&Recorder> {
        self.recorder.as_deref()
    }

    /// Names the resources of all cases with this prefix and a shared counter, instead of [`Options::prefix`], so that
    /// one clean-up by prefix covers many batches.
    #[must_use]
    pub fn with_prefix(self, prefix: &str) -> Self {
        Self { prefix_override: Some((prefix.to_owned(), AtomicUsize::new(1))), ..self }
    }

    /// The capabilities that the target is declared not to offer.
    pub fn lacks(&self) -> &UnsupportedCapabilities {
        &self.lacks
    }

    /// The running step that has lasted longest: for how long, and its case and description.
    pub fn longest_step(&self) -> Option<(Duration, String)> {
        let steps = lock(&self.current_steps);
        let (id, (since, step)) = steps.iter().min_by_key(|(_, (since, _))| *since)?;
        Some((since.elapsed(), format!("{id}, {step}")))
    }

    pub fn second_run(&self) -> Option<String> {
        lock(&self.second_run).clone()
    }

    pub fn note_second_run(&self, id: Option<&str>) {
        *lock(&self.second_run) = id.map(str::to_owned);
    }

    /// Says whether the next run of a throttled case paces its calls.
    pub fn set_paced(&self, id: &str, is_paced: bool) {
        let paced = &mut lock(&self.throttled_cases).paced;
        match is_paced {
            true => paced.insert(id.to_owned()),
            false => paced.remove(id),
        };
    }
}

const RECONNECT_PAUSE: Duration = Duration::from_millis(500);

impl Options {
    /// Options with a fresh name prefix and the default wait limit of 90 s.
    pub fn new() -> Self {
        Self {
            prefix: names::new_prefix(),
            wait_s_max: 90.0,
            poll_s_max: None,
            reconnect_pause: RECONNECT_PAUSE,
            shared: Arc::default(),
            keeper: None,
            policy: Policy::default(),
            stops_at: None,
            omitted: Vec::new(),
        }
    }

    /// The prefix of the resource names of one attempt.
    fn case_prefix(&self, number: usize) -> String {
        match &self.shared.prefix_override {
            Some((prefix, next)) => format!("{prefix}-{}", next.fetch_add(1, Ordering::Relaxed)),
            None => format!("{}-{number}", self.prefix),
        }
    }

    /// The retry policy of a case.
    pub fn backoff(&self) -> Backoff {
        Backoff::new(self.reconnect_pause / 50)
    }

    /// Whether a case was resumed from the file of `--resume`.
    pub fn has_resumed(&self, id: &str) -> bool {
        self.keeper.as_ref().is_some_and(|it| it.was_continued(id))
    }

    pub fn is_interrupted(&self) -> bool {
        self.shared.interrupted.load(Ordering::Relaxed)
    }

    fn has_to_stop(&self) -> bool {
        self.is_interrupted() || (self.stops_at).is_some_and(|it| tokio::time::Instant::now() >= it)
    }

    fn poll_s_max(&self) -> f64 {
        self.poll_s_max.unwrap_or(self.wait_s_max)
    }

    /// Options for a resumable run. The distinct prefix keeps a plain `lookback sweep` from deleting its resources as
    /// leftovers.
    pub fn resumable(store: Arc<ResumeStore>, wait_s_max: f64) -> Self {
        Self { prefix: names::new_resumable_prefix(), wait_s_max, keeper: Some(store), ..Self::new() }
    }
}

impl Default for Options {
    fn default() -> Self {
        Self::new()
    }
}

#[cfg(test)]
mod tests;

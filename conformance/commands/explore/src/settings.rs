//! The settings of a run, which `cli` derives from the options and all other modules read.
//!
//! - [`Settings`] is for recovery programs, which back up, restore, export and import tables.
//! - [`ItemSettings`] and [`CampaignControl`] are for item programs, which read and write items. A run of those is a
//!   *campaign*.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use lookback_client::time_limit::TimeLimit;
use lookback_command::Shard;
use lookback_reporting::incidents::IncidentLog;
use lookback_runner::run::{Policy, Shared};
pub use lookback_stored_files::expectations::FailingCauses;
use lookback_traffic::program;
use lookback_traffic::program::tree::ValueTree as _;
use serde::{Deserialize, Serialize};

/// The endpoint name that selects the in-process model.
pub const MODEL: &str = "model";

/// The settings of the recovery programs of a run. The defaults are those of the command line.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Settings {
    /// The seed of the programs.
    pub seed: u64,
    /// The minimum number of program steps in all shards together.
    pub steps: u64,
    /// The share of the programs that this job runs.
    pub shard: Shard,
    /// How many programs may send requests at once; waiting ones do not count. Forced to 1 if the service has a movable
    /// clock.
    pub jobs: usize,
    /// Whether to continue after a new finding.
    pub keeps_going: bool,
    /// If the service has no movable clock: the limit, in seconds, on a program's total waiting time and on each poll.
    pub wait_s_max: u64,
    /// Whether every table has only a few items.
    pub has_small_data: bool,
    /// The features that random programs avoid although their probes may pass, by their names. With the seed, they make
    /// a run generate the programs of an earlier one, even if some of these features have been repaired since.
    pub avoided: BTreeMap<String, Support>,
    /// Decides which differences fail the run.
    pub gate: FailingCauses,
    /// State that all cases share: the capabilities declared missing, and the interrupt flag.
    pub shared: Arc<Shared>,
    pub policy: Policy,
    /// Whether the service is AWS, where programs provision no capacity: that would be most of their cost.
    pub is_billed: bool,
    /// Set if this is the dry run that estimates the cost of a run on AWS. The search tells the estimate whenever a
    /// batch of programs has ended, so that it knows which programs run at the same time.
    pub(crate) estimate: Option<lookback_account::cost::Estimate>,
    /// Whether programs get second runs. Beside a baseline the trial repeats them instead, and on AWS they would cost
    /// money.
    pub confirms: bool,
    /// The kinds of failure to inject, such as a restart. Each random program gets one of them, in turn.
    pub faults: Vec<lookback_case_format::case::fault::Fault>,
    /// The time at which the search ends (`--minutes`). Two kinds of program run even after it, because the verdict
    /// needs them: the short test (*probe*) of each way to recover items, and the first program with each kind of
    /// fault.
    pub searches_until: Option<Instant>,
    /// No attempt to shrink starts after this time.
    pub ends_at: Option<Instant>,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            seed: 0,
            steps: 1_000,
            shard: Shard::default(),
            jobs: 16,
            keeps_going: false,
            wait_s_max: 75,
            has_small_data: false,
            avoided: BTreeMap::new(),
            gate: FailingCauses::default(),
            shared: Arc::default(),
            policy: Policy { compares_fields: true, ..Policy::default() },
            is_billed: false,
            estimate: None,
            confirms: true,
            faults: Vec::new(),
            searches_until: None,
            ends_at: None,
        }
    }
}

/// What a *probe*, the short program that tests one feature, has shown of it. The variants are ordered from best to
/// worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Support {
    Works,
    Broken,
    Missing,
}

/// The settings of the item programs of a run.
#[derive(Clone, Debug)]
pub struct ItemSettings {
    /// The seed of the programs.
    pub seed: u64,
    /// The minimum number of calls to compare.
    pub steps: u64,
    /// The number of concurrent programs.
    pub jobs: usize,
    /// Whether to continue after a new difference, which is one that fails the run.
    pub keeps_going: bool,
    /// The settings of the program generator.
    pub programs: program::Programs,
}

impl ItemSettings {
    /// The program with this number, before any shrinking.
    pub(crate) fn program(&self, number: u64) -> program::Program {
        // The generator returns a tree of ever simpler programs, as proptest does. Its current value is at first the
        // whole program.
        program::program(self.programs, self.seed, number).current()
    }
}

/// The progress, the stop flag and the limits of the item programs of a run.
#[derive(Debug, Default)]
pub struct CampaignControl {
    /// Calls that were compared so far.
    pub steps: AtomicU64,
    /// Set this to start no further program. Running ones finish.
    pub ended: AtomicBool,
    /// The limit of each wait in real time (`--max-wait`).
    pub wait_max: Option<Duration>,
    /// No program starts after this time (`--minutes`).
    pub searches_until: Option<Instant>,
    /// The time limit of the whole run. A program that starts close to it gets less than `wait_max` for each wait, so
    /// that a hanging service cannot delay the end for long.
    pub time_limit: TimeLimit,
    /// See [`Settings::confirms`].
    pub confirms: bool,
    /// The run's log of incidents. Item programs add the tables that never become ACTIVE, and the differences that
    /// cannot be judged.
    pub incidents: IncidentLog,
}

impl CampaignControl {
    /// Whether the time is up. That is never so before some calls have been compared, so that even the shortest run has
    /// a result.
    pub(crate) fn is_late(&self) -> bool {
        let is_past_deadline = self.searches_until.is_some_and(|it| Instant::now() >= it);
        let has_compared_calls = self.steps.load(Ordering::Relaxed) > 0;
        is_past_deadline && has_compared_calls
    }
}

//! Runs recovery programs against a service.
//!
//! Each program runs as a test case that asserts only guaranteed behaviour, so a failing one can be saved unchanged. A failure
//! counts only if the reference model passes the same case.

mod campaign;
mod execute;
mod regressions;
mod shrink;
mod summary;

use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use lookback_cases::run::Shared;
use lookback_command::Shard;
use lookback_traffic::recovery::Programs;

use crate::campaign::TargetFactory;
use crate::expectations::Gate;
pub use regressions::load_regressions;
pub use shrink::Reproduction;
pub use summary::{Finding, Summary};

/// The settings of a run.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Settings {
    /// The seed of the programs.
    pub seed: u64,
    /// The minimum number of program steps in all shards together.
    pub steps: u64,
    /// The share of the programs that this job runs.
    pub shard: Shard,
    /// How many programs may send requests at once; waiting ones do not count. Forced to 1 if the service has a movable clock.
    pub jobs: usize,
    /// Whether to continue after a new finding.
    pub keeps_going: bool,
    /// If the service has no movable clock: the limit, in seconds, on a program's total waiting time and on each poll.
    pub wait_s_max: u64,
    /// The settings of the program generator.
    pub programs: Programs,
    /// Decides which differences fail the run.
    pub gate: Gate,
    /// State that all cases share: the capabilities declared missing, and the interrupt flag.
    pub shared: Arc<Shared>,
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
            programs: Programs::default(),
            gate: Gate::default(),
            shared: Arc::default(),
        }
    }
}

/// Runs, shrinks and replays recovery programs on one service.
pub struct Explorer {
    target: TargetFactory,
    settings: Settings,
    /// Whether the target has a movable clock that a run can advance.
    has_movable_clock: bool,
    /// Makes the table names of each batch unique.
    batch_count: AtomicU64,
    /// The program steps that have finished, for a progress display.
    pub progress: AtomicU64,
}

impl Explorer {
    /// Creates an explorer. The factory `target` is called for each program.
    pub fn new(target: TargetFactory, mut settings: Settings) -> Self {
        let has_movable_clock = target().describe().movable_clock;
        if has_movable_clock {
            // Concurrent programs would advance each other's clock.
            settings.jobs = 1;
        } else {
            // Waits take real time here, so programs are kept shorter.
            settings.programs.wait_s_max = settings.wait_s_max;
            settings.programs.length /= 3;
        }
        Self {
            target,
            settings,
            has_movable_clock,
            batch_count: AtomicU64::new(0),
            progress: AtomicU64::new(0),
        }
    }
}

//! Runs cases against a target and gives verdicts.
//!
//! ```text
//! many ── case ──┬── prepare    the tables that stand ready
//!                ├── suspend    where it is put aside for days, and continued (crate::resume)
//!                ├── step ──┬── call, pages ── send ── judge ── moment   what the service needs a little time for
//!                │          ├── table, items, export ── poll
//!                │          ├── put, objects, object ── files   the target's S3
//!                │          └── wait, let, each
//!                └── teardown   whatever the case has made
//! ```
//!
//! Cases have [`slots`], which they give up while they only wait; what may come from their neighbours is looked at
//! [`again`]. A step that ends a case does so with a [`Stop`]. What is no behaviour (a throttle, a time-out, a broken
//! connection) never becomes a *fail*. Nor does an accident: see [`attempt`], [`transient`], [`health`] and [`lacks`].

mod again;
pub mod answer;
mod attempt;
mod call;
mod case;
mod each;
mod export;
mod files;
mod generated;
mod health;
mod identity;
mod items;
pub mod judge;
mod lacks;
mod listed;
mod many;
mod mismatch;
mod moment;
mod omitted_indexes;
mod pages;
mod poll;
mod prepare;
mod send;
mod service_clock;
mod session;
mod slots;
mod step;
mod suspend;
mod table;
mod teardown;
mod transient;
mod values;
pub mod verdict;
mod wait;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

pub use again::Expecting;
pub use answer::Answer;
pub use case::run_case;
pub use lacks::Lacks;
pub use many::{Lost, run_many};
pub use verdict::{CaseRun, Failure, Observed, Verdict};

pub use suspend::{instant, is_gone};
pub use teardown::Made;

use crate::resume::Keeper;
use identity::Identity;

/// How cases are run.
#[derive(Clone, Debug)]
pub struct Options {
    /// What names of this run start with: letters, digits and `-`.
    pub prefix: String,
    /// The longest real wait of a case; waits on a movable clock take no time and have no bound.
    pub wait_s_max: f64,
    /// The longest that a case asks again until something holds, where that is not `wait_s_max`, too.
    pub poll_s_max: Option<f64>,
    /// The first of five pauses, each twice the one before it, after which an unreachable target is given up: 15.5 s in all.
    /// The pauses after HTTP 500 and after throttles are in proportion to it.
    pub reconnect_pause: Duration,
    /// What the cases of one run find out for each other.
    pub shared: Arc<Shared>,
    /// Keeps cases whose waits are longer than that for a later run.
    pub keeper: Option<Arc<Keeper>>,
    /// Which verdicts were expected, where that is known: any other is looked at again.
    pub expecting: Option<Expecting>,
}

/// What the cases of one run find out for each other.
#[derive(Debug, Default)]
pub struct Shared {
    /// Set to end the run early: cases stop at their next step and clean up.
    pub interrupted: AtomicBool,
    /// Waiting until backups can be taken leads nowhere here.
    settle_is_hopeless: AtomicBool,
    identity: tokio::sync::OnceCell<Identity>,
    /// By how much the target's clock is ahead of this machine's, in seconds.
    clock_ahead_s: tokio::sync::OnceCell<f64>,
    /// How many polls got more time for a pending status, and still did not see it end.
    stuck_polls: AtomicUsize,
    lacks: Lacks,
}

impl Shared {
    /// For a target that does not offer these capabilities.
    pub fn lacking(lacks: Lacks) -> Self {
        Self {
            lacks,
            ..Self::default()
        }
    }

    /// What the target does not offer.
    pub fn lacks(&self) -> &Lacks {
        &self.lacks
    }
}

const RECONNECT_PAUSE: Duration = Duration::from_millis(500);

impl Options {
    /// A run with a prefix of its own and the default bound of 90 s.
    pub fn new() -> Self {
        Self {
            prefix: format!("lb-{}", run_id()),
            wait_s_max: 90.0,
            poll_s_max: None,
            reconnect_pause: RECONNECT_PAUSE,
            shared: Arc::default(),
            keeper: None,
            expecting: None,
        }
    }

    fn is_interrupted(&self) -> bool {
        self.shared.interrupted.load(Ordering::Relaxed)
    }

    fn poll_s_max(&self) -> f64 {
        self.poll_s_max.unwrap_or(self.wait_s_max)
    }

    /// A run whose cases may be continued by later ones: its names say so, and no sweep takes them unasked.
    pub fn resumable(keeper: Arc<Keeper>, wait_s_max: f64) -> Self {
        Self {
            prefix: format!("lb-r{}", run_id()),
            wait_s_max,
            keeper: Some(keeper),
            ..Self::new()
        }
    }
}

impl Default for Options {
    fn default() -> Self {
        Self::new()
    }
}

/// Milliseconds of this machine's clock in base 36: short, and in the order of the runs.
fn run_id() -> String {
    let mut rest = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or(Duration::ZERO)
        .as_millis();
    let mut digits = Vec::new();
    while rest > 0 {
        digits.push(char::from_digit((rest % 36) as u32, 36).unwrap_or('0'));
        rest /= 36;
    }
    digits.iter().rev().collect()
}

#[cfg(test)]
mod tests;

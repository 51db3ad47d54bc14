//! Compares two builds of a service, the *change* and its *baseline*, by running the same random programs on both. `cli/baseline.rs` drives
//! the comparison and prints it. It searches twice: with *recovery programs*, which back up, restore, export and import tables, and with
//! *item programs*, which read and write items. The names in parentheses below are submodules.
//!
//! 1. Each *sample*, that is, a program or a saved case, runs on the change and then on the baseline (`build`, `compare`).
//! 2. A *check* is one judged result, such as a response. If only one build gets it wrong, that is a *discrepancy* (`findings`).
//! 3. A discrepancy in which the change is the wrong one is a *suspect* (`suspect`, `state`), unless `--accept` lets it pass (`accept`).
//! 4. While the search continues, suspects are rerun on both builds until they are confirmed or put down to chance (`repeat`).
//! 5. The confirmed ones, the *regressions*, are shrunk and saved (`shrink`).
//!
//! The run is inconclusive if only one build leaves a program without a verdict, or if nothing was compared.

mod accept;
mod build;
mod compare;
mod findings;
mod repeat;
mod shrink;
mod state;
mod suspect;

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use lookback_cases::baseline::table_probe;
use lookback_cases::finding::Tier;
use lookback_cases::run::CaseResult;
use lookback_client::time_limit::GIVEN_UP;
use lookback_command::CommandError;
use lookback_gate::baseline::{Entry, Standing};
use lookback_gate::evidence::Evidence;
use tokio::sync::{Notify, watch};

use crate::judge::recovery::Summary;
use crate::settings::{CampaignControl, Plan};
pub use build::Build;
use build::{Run, Sample};
pub use shrink::Saved;
use state::State;

/// Two builds, and what is known of the difference between them.
pub struct Builds<'a> {
    pub(crate) change: &'a Build,
    baseline: &'a Build,
    /// The lowest severity that counts.
    tier: Tier,
    plan: &'a Plan,
    control: &'a CampaignControl,
    state: Mutex<State>,
    /// Wakes the task that repeats suspects, when there is a new one or the search has ended.
    wake_repeater: Notify,
    has_search_ended: AtomicBool,
    /// True while a suspect is likely to be confirmed and end the run. New programs would only take CPU time from its reruns.
    is_search_paused: watch::Sender<bool>,
}

impl<'a> Builds<'a> {
    /// Only defects of `tier` or a more severe one count. `plan` is that of the item programs.
    pub fn new(
        change: &'a Build,
        baseline: &'a Build,
        tier: Tier,
        plan: &'a Plan,
        control: &'a CampaignControl,
    ) -> Self {
        Self {
            change,
            baseline,
            tier,
            plan,
            control,
            state: Mutex::default(),
            wake_repeater: Notify::new(),
            has_search_ended: AtomicBool::new(false),
            is_search_paused: watch::Sender::new(false),
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether the search must stop: it was interrupted, ran out of time, or has confirmed a regression without `--keep-going`.
    pub(crate) fn must_stop_search(&self) -> bool {
        self.is_interrupted()
            || self.has_given_up()
            || (!self.plan.keeps_going && self.has_regression())
    }

    fn is_interrupted(&self) -> bool {
        self.control.ended.load(Ordering::Relaxed)
    }

    pub(crate) fn has_regression(&self) -> bool {
        !self.state().regressions.is_empty()
    }

    /// Whether the time limit has cut short some work on either build.
    fn has_given_up(&self) -> bool {
        let builds = [self.change, self.baseline];
        builds
            .iter()
            .any(|it| it.explorer.time_limit().has_given_up())
    }

    /// Whether either build has failed to start and has no running process left.
    fn has_failed_start(&self) -> bool {
        let builds = [self.change, self.baseline];
        builds
            .iter()
            .any(|it| it.explorer.instances.failed_start().is_some())
    }

    /// Waits while the search is paused, and returns whether a program may start.
    pub(crate) async fn may_search(&self) -> bool {
        let mut is_paused = self.is_search_paused.subscribe();
        is_paused.wait_for(|is_paused| !is_paused).await.is_ok() && !self.must_stop_search()
    }

    /// Runs `search`, which compares the builds, and concurrently reruns the suspects that it finds until each is decided.
    ///
    /// # Errors
    /// A build cannot be started or reached.
    pub async fn search_and_confirm<T>(
        &self,
        search: impl Future<Output = Result<T, CommandError>>,
    ) -> Result<T, CommandError> {
        // This is called once for the recovery programs and once for the item programs, and each search numbers its samples anew. So forget
        // the samples of the last search (`recipes`), and which of their checks were put down to chance (`acquitted`).
        self.has_search_ended.store(false, Ordering::Relaxed);
        self.state().recipes.clear();
        self.state().acquitted.clear();
        let search = async {
            let found = search.await;
            self.has_search_ended.store(true, Ordering::Relaxed);
            self.wake_repeater.notify_one();
            found
        };
        // `take_turns` is the task that reruns the suspects. It ends once the search has ended and every suspect is decided.
        let (found, ()) = futures::try_join!(search, self.take_turns())?;
        Ok(found)
    }

    /// If nothing was compared, tests whether the baseline can create a table at all. Returns the run of that test if it cannot. Returns
    /// `None` if it can, or if the test was not run.
    ///
    /// # Errors
    /// The baseline cannot be reached.
    pub(crate) async fn failed_table_probe(&self) -> Result<Option<CaseResult>, CommandError> {
        let has_compared = self.state().has_compared();
        if has_compared || self.is_interrupted() || self.has_given_up() {
            return Ok(None);
        }
        let Some(probe) = table_probe() else {
            return Ok(None);
        };
        match self
            .baseline
            .run(&Sample::saved(probe.program().clone()))
            .await?
        {
            Run::Case(examined) if !examined.run.trail.has_created_table() => {
                Ok(Some(examined.run))
            }
            _ => Ok(None),
        }
    }

    /// The coverage of the run: which ways of recovering items, injected faults and item programs were judged. Both arguments describe the
    /// runs on the change.
    pub fn evidence(summary: &Summary, item_program_count: u64) -> Evidence {
        crate::judge::exploration::coverage(summary, item_program_count)
    }

    /// The entries of the comparison report. Each has a [`Standing`], such as `Worse` for a regression. `has_recovery` says whether any
    /// recovery program has run, and `has_items` whether the user has asked for item programs.
    pub async fn entries(&self, has_recovery: bool, has_items: bool) -> Vec<Entry> {
        let mut clock_errors = Vec::new();
        for build in [self.change, self.baseline] {
            clock_errors.extend(build.explorer.clock_error().await);
        }
        let mut entries = self.state().informative_entries();
        if !clock_errors.is_empty() {
            // If a service's clock no longer advances as told, correct items look wrong, so no regression can be trusted.
            entries.retain(|it| it.standing != Standing::Worse);
        }
        for error in clock_errors {
            entries.push(Entry::new(Standing::Undecided, error));
        }
        if let Some(why) = self.why_incomplete(has_recovery, has_items) {
            entries.push(Entry::new(Standing::Undecided, why));
        }
        entries
    }

    /// Why the run cannot vouch for the change, if it has stopped early or has not compared what it was asked to.
    fn why_incomplete(&self, has_recovery: bool, has_items: bool) -> Option<&'static str> {
        if self.is_interrupted() {
            return Some("the run was interrupted");
        }
        if self.has_given_up() {
            return Some(GIVEN_UP);
        }
        // A regression is a result, however little was compared.
        if self.has_regression() {
            return None;
        }
        let state = self.state();
        // Recoveries must have been compared if recovery programs ran, and also if no item programs were asked for: the run would otherwise
        // pass without comparing anything.
        let needs_recoveries = has_recovery || !has_items;
        if needs_recoveries && state.compared_recoveries == 0 {
            return Some("no restore, export or import was compared");
        }
        if has_items && state.compared_calls == 0 {
            return Some("no call on items was compared");
        }
        None
    }
}

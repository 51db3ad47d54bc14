//! Compares two builds of a service, the *change* and its *baseline*, by running the same random programs on both. `cli/baseline.rs`
//! drives the comparison and prints it.
//!
//! - A *sample* is one program or saved case.
//! - A *loss* is a check that one build gets wrong and the other does not. It need not be a loss of data.
//! - A *suspect* is a loss of the change that has not been confirmed yet.
//! - The *trial* decides from reruns whether a suspect is a regression, or is *acquitted* as chance.
//! - A *turn* is one round of those reruns, on both builds.
//! - A *tier* is a severity: data, behaviour or wording.
//!
//! Every sample runs on the change and then on the baseline. Suspects are rerun while the search continues, and confirmed regressions
//! are shrunk at the end. While a suspect keeps failing on the change only, it gets every turn, and no new recovery program starts
//! unless `--keep-going` is set.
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
use lookback_cases::run::CaseResult;
use lookback_cases::tier::Tier;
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
    news: Notify,
    has_searched: AtomicBool,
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
            news: Notify::new(),
            has_searched: AtomicBool::new(false),
            is_search_paused: watch::Sender::new(false),
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether the search must stop: it was interrupted, ran out of time, or has confirmed a regression without `--keep-going`.
    pub(crate) fn has_enough(&self) -> bool {
        self.control.ended.load(Ordering::Relaxed)
            || self.has_given_up()
            || (!self.plan.keeps_going && !self.state().worse.is_empty())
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
        is_paused.wait_for(|is_paused| !is_paused).await.is_ok() && !self.has_enough()
    }

    /// Runs `search`, which compares the builds, and concurrently reruns the suspects that it finds until each is decided.
    ///
    /// # Errors
    /// A build cannot be started or reached.
    pub async fn decide<T>(
        &self,
        search: impl Future<Output = Result<T, CommandError>>,
    ) -> Result<T, CommandError> {
        self.has_searched.store(false, Ordering::Relaxed);
        self.state().sent.clear();
        self.state().acquitted.clear();
        let search = async {
            let found = search.await;
            self.has_searched.store(true, Ordering::Relaxed);
            self.news.notify_one();
            found
        };
        let (found, ()) = futures::try_join!(search, self.take_turns())?;
        Ok(found)
    }

    /// If nothing was compared, tests whether the baseline can create a table at all. Returns the run of that test if it cannot.
    ///
    /// # Errors
    /// The baseline cannot be reached.
    pub async fn failed_table_probe(&self) -> Result<Option<CaseResult>, CommandError> {
        let has_compared = self.state().has_compared();
        if has_compared || self.control.ended.load(Ordering::Relaxed) || self.has_given_up() {
            return Ok(None);
        }
        let Some(probe) = table_probe() else {
            return Ok(None);
        };
        match self.baseline.run(&Sample::saved(probe.program())).await? {
            Run::Case(examined) if !examined.run.trail.has_created_table() => {
                Ok(Some(examined.run))
            }
            _ => Ok(None),
        }
    }

    /// The coverage of the run: which paths, faults and item programs were judged. Both arguments describe the runs on the change.
    pub fn evidence(summary: &Summary, item_program_count: u64) -> Evidence {
        crate::judge::exploration::coverage(summary, item_program_count)
    }

    /// The entries of the comparison report. An undecided entry is added if no recovery was compared although `has_recovery` is set, or
    /// no item call although `has_items` is set.
    pub async fn entries(&self, has_recovery: bool, has_items: bool) -> Vec<Entry> {
        let mut reasons = Vec::new();
        for build in [self.change, self.baseline] {
            reasons.extend(build.explorer.clock_error().await);
        }
        let state = self.state();
        let mut entries: Vec<Entry> = state.entries.values().cloned().collect();
        if !reasons.is_empty() {
            // If a service's clock no longer advances as told, correct items look wrong, so no regression can be trusted.
            entries.retain(|it| it.standing != Standing::Worse);
        }
        // Once a cause is proven to be worse, its undecided or unsteady examples add nothing.
        entries.retain(|entry| {
            matches!(entry.standing, Standing::Worse | Standing::Better)
                || !state.has(Standing::Worse, &entry.title)
        });
        let lacks_evidence = |count| count == 0 && state.worse.is_empty();
        if self.control.ended.load(Ordering::Relaxed) {
            reasons.push("the run was interrupted".to_owned());
        } else if self.has_given_up() {
            reasons.push(GIVEN_UP.to_owned());
        } else if lacks_evidence(state.compared_recoveries) && (has_recovery || !has_items) {
            reasons.push("no restore, export or import was compared".to_owned());
        } else if lacks_evidence(state.compared_calls) && has_items {
            reasons.push("no call on items was compared".to_owned());
        }
        entries.extend(
            reasons
                .into_iter()
                .map(|reason| Entry::new(Standing::Undecided, reason)),
        );
        entries
    }
}

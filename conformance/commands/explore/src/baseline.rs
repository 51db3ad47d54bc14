//! The gate of a change against its baseline, which sends both builds the same random programs.
//!
//! Every program runs on the change and then on the baseline, and each result that is worse is a [suspect](suspect). Meanwhile
//! suspects are repeated on both builds, and those that are worse are shrunk. While one recurs on the change alone, it gets all
//! turns, and no further recovery program starts, unless the run is to keep going.
//!
//! The run is not judged if only one build leaves a program without a verdict, or if nothing was compared.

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
    /// Whether a suspect is about to end the run, so that further programs would only take its processors.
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

    /// Whether no further program is to start.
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

    /// Whether no process of some build is left.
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

    /// Runs `search`, which compares the builds in some programs, and decides about the suspects that it raises.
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

    /// If nothing was compared because the baseline cannot create a table, the run that shows it.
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

    /// What was asked for and judged. `summary` and `item_program_count` are those of the change.
    pub fn evidence(summary: &Summary, item_program_count: u64) -> Evidence {
        crate::judge::exploration::coverage(summary, item_program_count)
    }

    /// The entries of the comparison. It needed to compare recoveries if `has_recovery`, and calls on items if `has_items`.
    pub async fn entries(&self, has_recovery: bool, has_items: bool) -> Vec<Entry> {
        let mut reasons = Vec::new();
        for build in [self.change, self.baseline] {
            reasons.extend(build.explorer.clock_error().await);
        }
        let state = self.state();
        let mut entries: Vec<Entry> = state.entries.values().cloned().collect();
        if !reasons.is_empty() {
            // A clock that has stopped makes right items look wrong.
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

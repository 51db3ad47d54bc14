//! The gate of a change against its baseline, which sends both builds the same random programs.
//!
//! Programs run on the change. Those that do not pass there run on the baseline too, and whatever the baseline gets right in
//! them is a [suspect](suspect). Meanwhile suspects are repeated on both builds in turns, and those that are worse are shrunk.
//! While a suspect recurs in every turn, no further recovery program starts, unless the run is to keep going.
//!
//! A suspect is repeated at most 60 times. The run is not judged if wrong data stays undecided, if only the change leaves a
//! program without a verdict, or if nothing was compared.

mod build;
mod findings;
pub(crate) mod parts;
mod shrink;
mod suspect;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use futures::StreamExt as _;
use lookback_cases::case::Case;
use lookback_cases::tier::Tier;
use lookback_command::{CommandError, Shard};
use lookback_gate::baseline::{Entry, Standing};
use lookback_traffic::program::program;
use lookback_traffic::program::tree::ValueTree as _;
use tokio::sync::{Notify, watch};

use crate::campaign::{CampaignControl, CampaignResult, Plan};
use crate::recovery::{Execution, Summary, model_failure};
pub use build::Build;
use build::{Run, Sample};
pub use shrink::Saved;
use suspect::Suspect;

/// Two builds, and what is known of the difference between them.
pub struct Builds<'a> {
    change: &'a Build,
    baseline: &'a Build,
    tier: Tier,
    plan: &'a Plan,
    control: &'a CampaignControl,
    state: Mutex<State>,
    /// Tells of a new suspect, and of the end of the search.
    news: Notify,
    has_searched: AtomicBool,
    /// Whether a suspect is about to end the run, so that further programs would only take its processors.
    is_search_paused: watch::Sender<bool>,
}

#[derive(Default)]
struct State {
    /// The suspects that have had no turn yet.
    waiting: Vec<Suspect>,
    /// What is decided, by standing, tier and title.
    entries: BTreeMap<(Standing, Tier, String), Entry>,
    /// The causes that the baseline has shown in a turn.
    shown_by_both: BTreeSet<String>,
    /// The suspects that are worse.
    worse: Vec<Suspect>,
    /// How many recoveries or calls passed on the change, or were judged on both builds.
    compared_recoveries: u64,
    compared_calls: u64,
}

impl State {
    fn add(&mut self, tier: Tier, entry: Entry) {
        let key = (entry.standing, tier, entry.title.clone());
        self.entries.entry(key).or_insert(entry);
    }

    fn has(&self, standing: Standing, title: &str) -> bool {
        let mut keys = self.entries.keys();
        keys.any(|(it, _, own)| *it == standing && own == title)
    }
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
            || (!self.plan.keeps_going && !self.state().worse.is_empty())
    }

    /// Waits while the search is paused, and returns whether a program may start.
    pub(crate) async fn may_search(&self) -> bool {
        let mut is_paused = self.is_search_paused.subscribe();
        is_paused.wait_for(|it| !it).await.is_ok() && !self.has_enough()
    }

    /// Runs `search`, which calls the methods below, and decides about the suspects that it raises.
    ///
    /// # Errors
    /// A build cannot be started or reached.
    pub async fn decide<T>(
        &self,
        search: impl Future<Output = Result<T, CommandError>>,
    ) -> Result<T, CommandError> {
        self.has_searched.store(false, Ordering::Relaxed);
        let search = async {
            let found = search.await;
            self.has_searched.store(true, Ordering::Relaxed);
            self.news.notify_one();
            found
        };
        Ok(futures::try_join!(search, self.take_turns())?.0)
    }

    /// Compares the builds in saved cases.
    ///
    /// # Errors
    /// A build cannot be reached.
    pub async fn replay(&self, cases: &[Case], summary: &mut Summary) -> Result<(), CommandError> {
        let samples = Vec::from_iter(cases.iter().map(|it| Sample::saved(it.clone())));
        let runs = self.change.run(&samples).await?;
        summary.replayed += runs.len() as u64;
        self.compare(samples.into_iter().zip(runs).collect(), None)
            .await
    }

    /// Compares the builds in recovery programs.
    ///
    /// # Errors
    /// A build cannot be reached.
    pub async fn explore_recovery(&self, summary: &mut Summary) -> Result<(), CommandError> {
        self.change
            .explorer
            .explore_beside(summary, Some(self))
            .await;
        summary.lost.clone().map(CommandError).map_or(Ok(()), Err)
    }

    /// Takes over programs that have run on the change with this limit of their waits.
    pub(crate) async fn follow(
        &self,
        executions: &[Execution],
        wait_s_max: u64,
    ) -> Result<(), CommandError> {
        let runs = executions
            .iter()
            .map(|it| (Sample::of(it), Run::of_case(it.run.clone())));
        self.compare(runs.collect(), Some(wait_s_max)).await
    }

    /// Compares the builds in item programs, and returns what the change alone has shown.
    ///
    /// # Errors
    /// A build cannot be reached.
    pub async fn explore_items(&self, shard: Shard) -> Result<CampaignResult, CommandError> {
        let (plan, control) = (self.plan, self.control);
        let (mut result, is_done) = (CampaignResult::default(), AtomicBool::new(false));
        let goes_on =
            || !is_done.load(Ordering::Relaxed) && !self.has_enough() && !control.is_late();
        let mut programs = futures::stream::iter(shard.numbers())
            .take_while(|_| std::future::ready(goes_on()))
            .map(|number| async move {
                let program = program(plan.programs, plan.seed, number).current();
                let on_change = self.change.run_items(&program).await?;
                let run = Run::Items(Box::new(on_change.clone()));
                self.compare(vec![(Sample::Items { program, number }, run)], None)
                    .await?;
                Ok::<_, CommandError>((number, on_change))
            })
            .buffered(self.change.item_jobs(plan));
        while let Some(ended) = programs.next().await {
            let (number, on_change) = ended?;
            // Every further program would wait as long.
            let has_timed_out = on_change.timed_out.is_some();
            result.add(&self.change.pair, number, on_change);
            control.steps.store(result.steps, Ordering::Relaxed);
            if has_timed_out || result.steps >= shard.share(plan.steps) {
                is_done.store(true, Ordering::Relaxed);
            }
            // A service in this process never waits, so no suspect would get its turn.
            tokio::task::yield_now().await;
        }
        Ok(result)
    }

    /// Sends the baseline what has not passed on the change, and notes the suspects.
    async fn compare(
        &self,
        runs: Vec<(Sample, Run)>,
        wait_s_max: Option<u64>,
    ) -> Result<(), CommandError> {
        let (passed, open): (Vec<_>, Vec<_>) =
            runs.into_iter().partition(|(_, run)| run.passes(self.tier));
        for (sample, run) in &passed {
            self.count(sample, run, run);
        }
        let (samples, on_change): (Vec<_>, Vec<_>) = open.into_iter().unzip();
        let on_baseline = self.baseline.run_within(&samples, wait_s_max).await?;
        for ((sample, change), baseline) in samples.iter().zip(on_change).zip(on_baseline) {
            self.count(sample, &change, &baseline);
            for (tier, title) in change.newly_visible(&baseline, self.tier) {
                self.state()
                    .add(tier, Entry::new(Standing::NewlyVisible, title));
            }
            let suspects = Suspect::all_of(sample, &change, baseline, self.tier);
            let why_invalid = match sample {
                Sample::Case { case, program, .. } if program.is_some() && !suspects.is_empty() => {
                    model_failure(case).await
                }
                _ => None,
            };
            if let Some(why) = why_invalid {
                let title =
                    "a program that the reference model fails too, which is a defect of Lookback";
                let entry = Entry::new(Standing::Undecided, title).with("why", why);
                self.state().add(Tier::Data, entry);
            } else if !suspects.is_empty() {
                self.state().waiting.extend(suspects);
                self.news.notify_one();
            }
        }
        Ok(())
    }

    fn count(&self, sample: &Sample, change: &Run, baseline: &Run) {
        let count = change.compared_with(baseline, sample);
        match sample {
            Sample::Case { .. } => self.state().compared_recoveries += count,
            Sample::Items { .. } => self.state().compared_calls += count,
        }
    }

    fn is_late(&self) -> bool {
        self.change.explorer.is_late()
    }

    /// The entries of the comparison. It needed to compare recoveries if `has_recovery`, and calls on items if `has_items`.
    pub async fn entries(&self, has_recovery: bool, has_items: bool) -> Vec<Entry> {
        let mut reasons = Vec::new();
        for build in [self.change, self.baseline] {
            reasons.extend(build.explorer.clock_error().await);
        }
        let state = self.state();
        let mut entries = Vec::from_iter(state.entries.values().cloned());
        if !reasons.is_empty() {
            // A clock that stands makes right items look wrong.
            entries.retain(|it| it.standing != Standing::Worse);
        }
        // One example that the baseline never reached says nothing once the cause is decided.
        entries.retain(|it| {
            it.standing < Standing::Unsteady || !state.has(Standing::Worse, &it.title)
        });
        let has_none = |count| count == 0 && state.worse.is_empty();
        if self.control.ended.load(Ordering::Relaxed) {
            reasons.push("the run was interrupted".to_owned());
        } else if has_none(state.compared_recoveries) && (has_recovery || !has_items) {
            reasons.push("no restore, export or import was compared".to_owned());
        } else if has_none(state.compared_calls) && has_items {
            reasons.push("no call on items was compared".to_owned());
        }
        entries.extend((reasons.into_iter()).map(|it| Entry::new(Standing::Undecided, it)));
        entries
    }
}

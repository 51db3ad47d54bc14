//! The gate of a change against its baseline, which sends both builds the same random programs.
//!
//! Every program runs on the change and then on the baseline, and each result that is worse is a [suspect](suspect). Meanwhile
//! suspects are repeated on both builds, and those that are worse are shrunk. While one recurs on the change alone, it gets all
//! turns, and no further recovery program starts, unless the run is to keep going.
//!
//! The run is not judged if only one build leaves a program without a verdict, or if nothing was compared.

mod accept;
mod build;
mod findings;
mod shrink;
mod suspect;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures::StreamExt as _;
use lookback_cases::baseline::{CheckId, table_probe};
use lookback_cases::case::Case;
use lookback_cases::run::CaseResult;
use lookback_cases::tier::Tier;
use lookback_cases::verdict::reason::Prerequisite;
use lookback_client::time_limit::GIVEN_UP;
use lookback_command::{CommandError, Shard};
use lookback_gate::baseline::{Entry, Standing, Trial};
use lookback_gate::evidence::Evidence;
use lookback_traffic::program::program;
use lookback_traffic::program::tree::ValueTree as _;
use tokio::sync::{Notify, watch};

use crate::judge::items::results::CampaignResult;
use crate::judge::recovery::Summary;
use crate::run::recovery::{Execution, model_failure};
use crate::settings::{CampaignControl, Plan};
pub use build::Build;
use build::{Run, Sample};
pub use shrink::Saved;
use suspect::{Recipe, Sent, Suspect};

/// How often a program runs again in which a time-out or a throttle has left the baseline without a verdict.
const RETRIES: usize = 2;

/// Whether the change has wrong data where such a cause has kept the baseline from a result.
fn is_unanswered(baseline: &Run, change: &Run) -> bool {
    baseline.is_indeterminate()
        && (change.losses(baseline, Tier::Data).iter()).any(|it| !it.is_compared)
}

/// Two builds, and what is known of the difference between them.
pub struct Builds<'a> {
    pub(crate) change: &'a Build,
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
    /// The samples of the present search, in the order of their results.
    sent: Vec<Recipe>,
    trial: Trial<usize>,
    /// The suspects that the trial does not know yet.
    waiting: Vec<Suspect>,
    /// Those that it has not decided, by their keys there.
    open: BTreeMap<usize, Suspect>,
    suspect_count: usize,
    /// The names of the regressions that pass.
    accepted: BTreeSet<String>,
    /// The results that are unsteady, each with the position of its sample in `sent`.
    acquitted: BTreeSet<(usize, Option<CheckId>)>,
    /// What is decided, by standing, tier and title.
    entries: BTreeMap<(Standing, Tier, String), Entry>,
    /// The suspects that are worse, each with whether only the whole run shows it.
    worse: Vec<(Suspect, bool)>,
    /// How many recoveries or calls were judged on both builds.
    compared_recoveries: u64,
    compared_calls: u64,
}

impl State {
    fn add(&mut self, tier: Tier, entry: Entry) {
        let key = (entry.standing, tier, entry.title.clone());
        self.entries.entry(key).or_insert(entry);
    }

    fn add_undecided(&mut self, title: &str, why: String) {
        let entry = Entry::new(Standing::Undecided, title).with("why", why);
        self.add(Tier::Data, entry);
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
        self.state().sent.clear();
        self.state().acquitted.clear();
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
        let samples = Vec::from_iter(cases.iter().map(|it| Sample::saved(it.program())));
        let runs = self.change.run(&samples).await?;
        let reason = Some(Prerequisite::Restarts.reason());
        summary
            .lacked_restarts
            .extend(runs.iter().filter_map(|it| match it {
                Run::Case(it) if it.run.reason == reason => Some(it.run.id.clone()),
                _ => None,
            }));
        summary.replayed += (runs.len() - summary.lacked_restarts.len()) as u64;
        let runs = samples.into_iter().zip(runs).map(|(sample, run)| {
            let saved = sample.clone();
            (sample, run, Recipe::new(None, move || Some(saved.clone())))
        });
        self.compare(runs.collect()).await
    }

    /// Takes over programs that have run on the change with this limit of their waits.
    pub(crate) async fn follow(
        &self,
        executions: &[&Execution],
        wait_s_max: u64,
    ) -> Result<(), CommandError> {
        let runs = executions.iter().map(|it| {
            // The baseline gets no more of a program than the change had time for.
            let findings = it.run.failure.iter().flat_map(|it| it.counted());
            let steps = findings
                .filter(|it| it.tier().is_some())
                .map(|it| it.step.index);
            let last_step = steps.max().flatten().filter(|_| it.is_cut_off);
            let cut = move |sample: Sample| match last_step {
                Some(_) => sample.up_to(last_step),
                None => sample,
            };
            let redraw = it.redraw.clone();
            let draw = move || Some(cut(Sample::drawn(redraw())));
            let recipe = Recipe::new(Some(wait_s_max), draw);
            (cut(Sample::of(it)), Run::of_case(it.run.clone()), recipe)
        });
        self.compare(runs.collect()).await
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
                let (programs, seed) = (plan.programs, plan.seed);
                let draw = move || program(programs, seed, number).current();
                let program = draw();
                let recipe = Recipe::new(None, move || Some(Sample::Items { program: draw() }));
                let on_change = self.change.run_items(&program).await?;
                let run = Run::Items(Box::new(on_change.clone()));
                self.compare(vec![(Sample::Items { program }, run, recipe)])
                    .await?;
                Ok::<_, CommandError>((number, on_change))
            })
            .buffered(self.change.item_jobs(plan));
        while let Some(ended) = programs.next().await {
            let (number, on_change) = match ended {
                Err(error) if self.has_failed_start() => {
                    let title = "a build has not started again, so the item programs ended early";
                    self.state().add_undecided(title, error.0);
                    is_done.store(true, Ordering::Relaxed);
                    continue;
                }
                ended => ended?,
            };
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

    /// Sends the baseline what has run on the change, and notes the differences.
    async fn compare(&self, runs: Vec<(Sample, Run, Recipe)>) -> Result<(), CommandError> {
        let samples = Vec::from_iter(runs.iter().map(|(sample, _, it)| (sample, it.wait_s_max)));
        let on_baseline = self.baseline.run_all(&samples).await?;
        for ((sample, change, recipe), mut baseline) in runs.into_iter().zip(on_baseline) {
            for _ in 0..RETRIES {
                if is_unanswered(&baseline, &change) {
                    let samples = [(&sample, recipe.wait_s_max)];
                    let again = self.baseline.run_all(&samples).await?.pop();
                    baseline = again.unwrap_or(baseline);
                }
            }
            self.count(&sample, &change, &baseline);
            let runs = [baseline, change];
            self.note(Arc::new(Sent { sample, runs }), recipe).await;
        }
        Ok(())
    }

    async fn note(&self, sent: Arc<Sent>, recipe: Recipe) {
        let (sample, [baseline, change]) = (&sent.sample, &sent.runs);
        let losses = self.state().losses(change, baseline, self.tier).into_iter();
        let (worse, others): (Vec<_>, Vec<_>) =
            losses.partition(|it| it.standing == Standing::Worse);
        let why_invalid = match sample {
            Sample::Case { case, program, .. } if program.is_some() && !worse.is_empty() => {
                model_failure(case, Default::default()).await
            }
            _ => None,
        };
        let mut state = self.state();
        for loss in others {
            state.add(loss.tier, loss.entry(loss.standing, sample));
        }
        for loss in baseline.losses(change, self.tier) {
            if loss.standing == Standing::Worse && loss.check.is_some() {
                state.add(loss.tier, loss.entry(Standing::Better, sample));
            }
        }
        if is_unanswered(baseline, change) {
            let title = "the baseline has no verdict where the change has wrong data";
            let why = baseline.why_behind(change).unwrap_or_default();
            state.add_undecided(title, why);
        }
        if let Some(why) = why_invalid {
            let title =
                "a program that the reference model fails too, which is a defect of Lookback";
            return state.add_undecided(title, why);
        }
        let number = state.sent.len();
        state.sent.push(recipe);
        if !worse.is_empty() {
            let suspects = worse
                .into_iter()
                .map(|it| Suspect::new(it, number, sent.clone()));
            state.waiting.extend(suspects);
            self.news.notify_one();
        }
    }

    /// If nothing was compared because the baseline cannot create a table, the run that shows it.
    ///
    /// # Errors
    /// The baseline cannot be reached.
    pub async fn failed_table_probe(&self) -> Result<Option<CaseResult>, CommandError> {
        let has_compared = {
            let state = self.state();
            state.compared_calls + state.compared_recoveries > 0
        };
        let is_needed =
            !has_compared && !self.control.ended.load(Ordering::Relaxed) && !self.has_given_up();
        let probe = table_probe().filter(|_| is_needed);
        let samples = Vec::from_iter(probe.map(|it| Sample::saved(it.program())));
        Ok(match self.baseline.run(&samples).await?.pop() {
            Some(Run::Case(it)) if !it.run.trail.has_created_table() => Some(it.run),
            _ => None,
        })
    }

    fn count(&self, sample: &Sample, change: &Run, baseline: &Run) {
        let count = change.compared_with(baseline, sample);
        match sample {
            Sample::Case { .. } => self.state().compared_recoveries += count,
            Sample::Items { .. } => self.state().compared_calls += count,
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
        let mut entries = Vec::from_iter(state.entries.values().cloned());
        if !reasons.is_empty() {
            // A clock that stands makes right items look wrong.
            entries.retain(|it| it.standing != Standing::Worse);
        }
        // Further examples say nothing once their cause is worse.
        entries.retain(|it| {
            matches!(it.standing, Standing::Worse | Standing::Better)
                || !state.has(Standing::Worse, &it.title)
        });
        let has_none = |count| count == 0 && state.worse.is_empty();
        if self.control.ended.load(Ordering::Relaxed) {
            reasons.push("the run was interrupted".to_owned());
        } else if self.has_given_up() {
            reasons.push(GIVEN_UP.to_owned());
        } else if has_none(state.compared_recoveries) && (has_recovery || !has_items) {
            reasons.push("no restore, export or import was compared".to_owned());
        } else if has_none(state.compared_calls) && has_items {
            reasons.push("no call on items was compared".to_owned());
        }
        entries.extend((reasons.into_iter()).map(|it| Entry::new(Standing::Undecided, it)));
        entries
    }
}

//! Compares two builds of a service, the *change* and its *baseline*, by running the same random programs on both.
//! `cli/baseline.rs` drives the comparison and prints it. It searches twice, with recovery programs and with item
//! programs. The names in parentheses are submodules.
//!
//! 1. Each *sample*, that is, a program or a saved case, runs on the change and then on the baseline (`build`,
//!    `compare`).
//! 2. The engine's [`Driver`] gets both runs. While the search continues, it has what is worse on the change rerun on
//!    both builds (`repeat`), unless `--accept` lets it pass (`accept`).
//! 3. Each difference becomes an entry of the report (`findings`).
//! 4. The confirmed ones, the *regressions*, are shrunk and saved (`shrink`).
//!
//! `services` uses the same steps in both directions, to compare two services of which neither is the baseline.
//!
//! The run is inconclusive if only one build leaves a program without a verdict, or if nothing was compared.

mod accept;
mod build;
mod compare;
mod findings;
mod repeat;
mod service_difference;
mod services;
mod shrink;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard};

use lookback_client::time_limit::GIVEN_UP;
use lookback_command::CommandError;
use lookback_engine::baseline::{Driver, Listing, Logs, LossRecords, Repeater as _, Rules, RunPair, Suspects};
use lookback_findings::finding::Tier;
use lookback_gate::baseline::{BaselineStanding, Entry};
use lookback_gate::evidence::Evidence;
use lookback_judge::baseline::table_probe;
use lookback_reporting::incidents::Incidents;
use lookback_reporting::losses::Losses;
use lookback_runner::run::CaseResult;

use crate::judge::recovery::RecoverySummary;
use crate::judge::services::Service;
use crate::run::lock;
use crate::settings::{CampaignControl, ItemSettings};
pub use build::Build;
use build::{Sample, SampleResult};
use repeat::Recipe;
pub use shrink::Saved;

/// Two builds, and what is known of the difference between them.
pub struct Builds<'a> {
    pub(crate) change: &'a Build,
    baseline: &'a Build,
    pub(crate) plan: &'a ItemSettings,
    pub(crate) control: &'a CampaignControl,
    driver: Driver<'static, SampleResult>,
    state: Mutex<State>,
    /// If two services are compared: the one that takes the place of the change.
    service: Option<Service>,
    /// The same comparison with the services exchanged. It runs no search, and gets each pair from this one.
    reverse: Option<Box<Self>>,
    is_reverse: bool,
}

#[derive(Default)]
struct State {
    /// How to generate each sample again, in the order in which their results arrived.
    recipes: Vec<Recipe>,
    /// The position in `recipes` at which the present search began.
    search_start: usize,
    /// The entries of the report so far, one for each standing, tier and title.
    entries: BTreeMap<(BaselineStanding, Tier, String), Entry>,
    /// Takes the place of the entries of differences if two services are compared.
    tally: services::Tally,
    /// How many recoveries were judged on both builds.
    compared_recoveries: u64,
    /// How many calls of item programs were judged on both builds.
    compared_calls: u64,
}

impl State {
    fn add(&mut self, tier: Tier, entry: Entry) {
        let key = (entry.standing, tier, entry.title.clone());
        self.entries.entry(key).or_insert(entry);
    }

    /// Adds an entry for something that could not be decided, with the reason.
    fn add_undecided(&mut self, title: &str, why: String) {
        let entry = Entry::new(BaselineStanding::Undecided, title).with("why", why);
        // The most severe tier puts it first among the undecided entries.
        self.add(Tier::Data, entry);
    }

    /// The entries for the report. Once a title is proven to be worse, its undecided or unsteady examples add nothing,
    /// and are left out.
    fn informative_entries(&self) -> Vec<Entry> {
        let worse = self.entries.values().filter(|it| it.standing == BaselineStanding::Worse);
        let worse_titles = BTreeSet::from_iter(worse.map(|it| &it.title));
        let is_informative = |entry: &&Entry| {
            matches!(entry.standing, BaselineStanding::Worse | BaselineStanding::Better)
                || !worse_titles.contains(&entry.title)
        };
        self.entries.values().filter(is_informative).cloned().collect()
    }
}

impl<'a> Builds<'a> {
    /// Only defects of `tier` or a more severe one count, and of those only the harmful ones unless the run
    /// `is_strict`. `plan` is that of the item programs.
    pub fn new(
        change: &'a Build,
        baseline: &'a Build,
        tier: Tier,
        is_strict: bool,
        plan: &'a ItemSettings,
        control: &'a CampaignControl,
    ) -> Self {
        let listing = if plan.keeps_going { Listing::EachCause } else { Listing::First };
        let rules = Rules {
            tier,
            accepted: BTreeSet::new(),
            name_of: &findings::name_of,
            does_harm: match is_strict {
                true => &|_, _| true,
                false => &findings::does_harm,
            },
            listing,
        };
        Self {
            change,
            baseline,
            plan,
            control,
            driver: Driver::new(rules),
            state: Mutex::default(),
            service: None,
            reverse: None,
            is_reverse: false,
        }
    }

    /// This comparison, and then its reverse if it has one.
    fn directions(&self) -> impl Iterator<Item = &Self> {
        std::iter::once(self).chain(self.reverse.as_deref())
    }

    fn has_regression(&self) -> bool {
        self.directions().any(|it| it.driver.has_regression())
    }

    /// A result in the form in which it is compared.
    fn comparable(&self, result: SampleResult) -> SampleResult {
        match self.service {
            Some(_) => result.by_symptoms(),
            None => result,
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        lock(&self.state)
    }

    /// Whether the search must stop: it was interrupted, ran out of time, or has confirmed a regression without
    /// `--keep-going`.
    pub(crate) fn must_stop_search(&self) -> bool {
        self.is_interrupted() || self.has_given_up() || (!self.plan.keeps_going && self.has_regression())
    }

    /// Whether the time limit has cut short some work on either build.
    pub(crate) fn has_given_up(&self) -> bool {
        let builds = [self.change, self.baseline];
        builds.iter().any(|it| it.explorer.time_limit().has_given_up())
    }

    /// Whether either build has failed to start and has no running process left.
    fn has_failed_start(&self) -> bool {
        let builds = [self.change, self.baseline];
        builds.iter().any(|it| it.explorer.pool.failed_start().is_some())
    }

    /// Waits while the search is paused, and returns whether a program may start.
    pub(crate) async fn may_search(&self) -> bool {
        for direction in self.directions() {
            direction.driver.until_search_may_go_on().await;
        }
        !self.must_stop_search()
    }

    /// What is being repeated, for a progress display.
    pub(crate) fn progress(&self) -> Option<String> {
        let progress = self.directions().find_map(|it| it.driver.progress());
        // The driver speaks of a change and its baseline.
        match self.service {
            Some(_) => progress.map(|_| "repeating what differs".to_owned()),
            None => progress,
        }
    }

    /// Runs `search`, which compares the builds, and concurrently reruns the suspects that it finds until each is
    /// decided.
    ///
    /// # Errors
    /// A build cannot be started or reached.
    pub async fn search_and_confirm<T>(
        &self,
        search: impl Future<Output = Result<T, CommandError>>,
    ) -> Result<T, CommandError> {
        // There is one search for recovery programs and one for item programs. A rerun of the second leaves out the
        // first.
        for direction in self.directions() {
            let state = &mut direction.state();
            state.search_start = state.recipes.len();
        }
        let search = async {
            match self.reverse.as_deref() {
                Some(reverse) => Box::pin(reverse.driver.decide_beside(reverse, search)).await,
                None => search.await,
            }
        };
        self.driver.decide_beside(self, Box::pin(search)).await
    }

    /// Stops the builds unless there is a regression to shrink, and finds out whether the incidents of the change are
    /// chance.
    pub(crate) async fn decide_incidents(&self, logs: Logs<'_>) -> Result<(), CommandError> {
        if let Some(reverse) = self.reverse.as_deref() {
            let logs = services::exchanged(logs);
            reverse.driver.decide_incidents(reverse, logs).await?;
        }
        self.driver.decide_incidents(self, logs).await
    }

    pub(crate) fn incidents(&self, logs: Logs<'_>) -> Incidents {
        self.driver.suspects().incidents(logs)
    }

    /// If nothing was compared, tests whether the baseline can create a table at all. Returns the run of that test if
    /// it cannot. Returns `None` if it can, or if the test was not run.
    ///
    /// # Errors
    /// The baseline cannot be reached.
    pub(crate) async fn failed_table_probe(&self) -> Result<Option<CaseResult>, CommandError> {
        let has_compared = {
            let state = self.state();
            state.compared_calls > 0 || state.compared_recoveries > 0
        };
        if has_compared || self.is_interrupted() || self.has_given_up() {
            return Ok(None);
        }
        let Some(probe) = table_probe() else {
            return Ok(None);
        };
        let sample = Sample::saved(probe.program().clone());
        let result = self.baseline.run(&sample).await?.into_case_result();
        Ok(result.filter(|it| !it.check_log.has_created_table()))
    }

    /// The coverage of the run: which ways of recovering items, injected faults and item programs were judged. Both
    /// arguments describe the runs on the change.
    pub fn evidence(summary: &RecoverySummary, item_program_count: u64) -> Evidence {
        crate::judge::exploration::coverage(summary, item_program_count)
    }

    /// The entries of the comparison report. Each has a [`BaselineStanding`], such as `Worse` for a regression.
    /// `has_recovery` says whether any recovery program has run, and `has_items` whether the user has asked for item
    /// programs.
    pub async fn entries(&self, has_recovery: bool, has_items: bool) -> Vec<Entry> {
        let clock_errors = self.clock_errors().await;
        self.report_tried_samples();
        let mut entries = self.state().informative_entries();
        if !clock_errors.is_empty() {
            // If a service's clock no longer advances as told, correct items look wrong, so no regression can be
            // trusted.
            entries.retain(|it| it.standing != BaselineStanding::Worse);
        }
        for error in clock_errors {
            entries.push(Entry::new(BaselineStanding::Undecided, error));
        }
        if let Some(why) = self.why_incomplete(has_recovery, has_items) {
            entries.push(Entry::new(BaselineStanding::Undecided, why));
        }
        entries
    }

    async fn clock_errors(&self) -> Vec<String> {
        let mut errors = Vec::new();
        for build in [self.change, self.baseline] {
            errors.extend(build.explorer.clock_error().await);
        }
        errors
    }

    /// The losses of the change, with their excuses. Those that none of the `entries` stands for get one.
    pub fn conclude_losses(&self, entries: &mut Vec<Entry>) -> Losses {
        let records = LossRecords {
            baseline: &self.baseline.explorer.settings().shared.losses,
            change: &self.change.explorer.settings().shared.losses,
        };
        let listed_count = entries.len();
        let losses = self.driver.suspects().conclude_losses(records, entries);
        // The id of a random program means nothing to `--case`.
        entries.iter_mut().skip(listed_count).for_each(|it| it.cases.clear());
        losses
    }

    /// Adds the entries of the samples that had suspects. All others were reported as they ended.
    fn report_tried_samples(&self) {
        let suspects = self.driver.suspects();
        for first in suspects.samples().filter_map(<[_]>::first) {
            self.report_sample(&suspects, first);
        }
    }

    /// Adds the differences in the sample of this `first` pair to the report.
    fn report_sample(&self, suspects: &Suspects<'_, SampleResult>, first: &RunPair<SampleResult>) {
        if let Some(service) = self.service {
            return self.tally_sample(service, suspects, first);
        }
        for (tier, entry) in findings::entries_of(suspects, first) {
            self.state().add(tier, entry);
        }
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
        // Recoveries must have been compared if recovery programs ran, and also if no item programs were asked for: the
        // run would otherwise pass without comparing anything.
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

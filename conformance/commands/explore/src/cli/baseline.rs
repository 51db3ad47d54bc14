//! Runs `lookback explore` with a baseline: opens both builds, compares them with [`crate::baseline`], and writes the
//! reports.
//!
//! The *change* is the build under test, and the *baseline* is the build that it must not be worse than. Both run the
//! saved cases and two kinds of random program. A *recovery program* tests backups, restores, exports and imports. An
//! *item program* sends item and table requests, and takes its expected responses from the model, the *reference*.

use std::sync::atomic::Ordering;
use std::time::Instant;

use lookback_case_format::case::Case;
use lookback_case_format::corpus::Corpus;
use lookback_command::{
    CommandError, INTERRUPTED, Signals, columns, counted, listen, print, print_diagnostic, print_verbatim,
};
use lookback_differential_items::ServicePair;
use lookback_differential_items::results::CampaignResult;
use lookback_engine::baseline::Logs;
use lookback_gate::baseline::{BaselineStanding, Comparison, Entry, Files};
use lookback_reporting::failure_report::{FailureReport, Severity};
use lookback_reporting::incidents::Incidents;
use lookback_setup::baseline::{creates_no_table, of_baseline};
use lookback_setup::owned::supervise;

use super::args::{ExploreArgs, Focus, MODEL};
use super::monitor::{Monitor, recovery_progress};
use super::services::OpenedService;
use super::{ExploreCommand, Inputs};
use crate::baseline::{Build, Builds, Saved};
use crate::judge::exploration::Exploration;
use crate::judge::recovery::RecoverySummary;
use crate::report::{ItemReport, ItemRunInfo, deciders};
use crate::save::{ShrinkProgress, origin};

pub(super) struct Services {
    change: OpenedService,
    baseline: OpenedService,
    /// What the item programs of both builds are compared with.
    reference: OpenedService,
}

/// The results of the search on the change: of saved cases and recovery programs, and of item programs.
pub(super) struct Searched {
    pub recovery: RecoverySummary,
    pub items: CampaignResult,
    pub items_took_s: f64,
}

impl ExploreCommand<'_> {
    /// Compares the two builds, and returns the exit status. Afterwards it deletes the run's resources from the
    /// services that keep running.
    pub(super) async fn explore_against_baseline(&self, inputs: Inputs) -> Result<u8, CommandError> {
        let services = self.open_services(inputs.seed).await?;
        let all = [&services.change, &services.baseline];
        let owned: Vec<_> = all.iter().filter_map(|it| it.owned.as_ref()).collect();
        for run in &owned {
            run.check_clock().await?;
        }
        print_diagnostic(&format!("seed {}", inputs.seed));
        // The first Ctrl-C reaches the search, which stops in good order. The supervisor acts on the second, and ends
        // everything.
        let signals = listen()?;
        let supervisor_signals = listen()?;
        let work = self.compare(&services, inputs, signals);
        let (result, completion) = supervise(&owned, supervisor_signals, work).await?;
        // There is no result if a second signal has ended the work.
        let status = result.unwrap_or(Ok(INTERRUPTED))?;
        Ok(completion.status(status))
    }

    pub(super) fn logs(&self) -> Logs<'_> {
        Logs { baseline: &self.baseline_incidents, change: &self.incidents }
    }

    /// Starts or connects to both builds at once, and then to the reference.
    pub(super) async fn open_services(&self, seed: u64) -> Result<Services, CommandError> {
        let args = self.args;
        // The baseline is reached like the change, except that its own start command or endpoint is put in.
        let (command, at) = args.baseline.in_place_of(&args.start_cmd, &args.at)?;
        let baseline = async {
            let service = OpenedService::open(command.as_deref(), at, args, seed, &self.baseline_incidents).await;
            service.map_err(of_baseline)
        };
        let change = OpenedService::open(args.start_cmd.as_deref(), args.at.clone(), args, seed, &self.incidents);
        // Wait for both starts even if one fails, and report the baseline's error first. That the change does not start
        // counts against it only if the baseline does.
        let (baseline, change) = tokio::join!(baseline, change);
        let baseline = baseline?;
        let change = change?;
        if baseline.has_movable_clock() != change.has_movable_clock() {
            return Err(CommandError(
                "only one build has a clock that moves, so they cannot run the same programs; add --lacks movable-clock"
                    .to_owned(),
            ));
        }
        let reference = OpenedService::model(&args.at, &change.prefix).await?;
        Ok(Services { change, baseline, reference })
    }

    /// Wraps a service as one of the two builds. The build gets a copy of `pair` in which it is the target, so that the
    /// item programs of both builds are compared with the same reference.
    pub(super) fn build(
        &self,
        name: &'static str,
        service: &OpenedService,
        pair: &ServicePair,
        seed: u64,
    ) -> Result<Build, CommandError> {
        let mut settings = self.recovery_settings(seed, service)?;
        // Keep judging after the first wrong data, so that a defect of both builds cannot hide a later one that only
        // the change has.
        settings.gate.judges_whole_programs = true;
        let pair = ServicePair {
            target: service.item_factory(),
            prefix: service.item_prefix(),
            tears_down: !service.is_in_process(),
            ..pair.clone()
        };
        Ok(Build { name, explorer: service.explorer(self.args, settings), pair })
    }

    /// Searches, prints the comparison, shrinks what is worse, and writes the reports.
    async fn compare(&self, services: &Services, inputs: Inputs, signals: Signals) -> Result<u8, CommandError> {
        let args = self.args;
        let seed = inputs.seed;
        let (pair, mut plan) = self.plan_item_programs(&services.change, &services.reference, inputs.matchers, seed)?;
        // `--minutes` does not imply `--keep-going` here. Once a regression has failed the run, the time is better
        // spent on shrinking.
        plan.keeps_going = args.keep_going;
        let change = self.build("the change", &services.change, &pair, seed)?;
        let baseline = self.build("the baseline", &services.baseline, &pair, seed)?;
        let settings = self.recovery_settings(seed, &services.change)?;
        let control = self.item_control(&settings, &services.change);
        // The monitor shows progress, and passes a signal on to the item programs (`control`) and to both builds
        // (`shared`).
        let shared = [&change, &baseline].map(|build| build.explorer.settings().shared.clone());
        let mut monitor = Monitor::new(signals, &control, shared.into(), settings.ends_at);
        let builds = Builds::new(&change, &baseline, args.tier, args.strict, &plan, &control);

        let searched = self.search_both(&builds, &inputs.saved_cases, &mut monitor).await?;
        // If nothing could be compared, find out whether the baseline can create a table at all, and fail with that
        // reason if it cannot.
        if let Some(probe) = builds.failed_table_probe().await? {
            return Err(creates_no_table(probe));
        }
        let mut comparison = self.comparison(&builds, &searched, seed, &mut monitor).await?;
        print_verbatim(&comparison.text(columns()));

        let saved = self.shrink_regressions(&builds, seed, &mut monitor).await;
        // The reports are written even if a case could not be saved.
        self.add_saved(&mut comparison, saved.as_deref().unwrap_or_default());
        // The service may have crashed during shrinking. That cannot change the status: shrinking runs only after a
        // regression.
        let incidents = builds.incidents(self.logs());
        let status = self.write_reports(comparison, incidents, services, searched, seed)?;
        saved?;
        // `ended` means that the run was interrupted.
        if control.ended.load(Ordering::Relaxed) {
            return Ok(INTERRUPTED);
        }
        Ok(status)
    }

    /// Runs the saved cases and the programs of the focus on both builds, until each of their differences is decided.
    pub(super) async fn search_both(
        &self,
        builds: &Builds<'_>,
        saved_cases: &[Case],
        monitor: &mut Monitor,
    ) -> Result<Searched, CommandError> {
        let args = self.args;
        let recovery = self.compare_recovery(builds, saved_cases, monitor).await?;
        let started = Instant::now();
        let mut items = CampaignResult::default();
        if args.focus()? != Focus::Recovery {
            let total = args.shard.share(builds.plan.steps);
            let search = builds.search_and_confirm(builds.explore_items(args.shard));
            items = monitor.watch_count("item steps", &builds.control.steps, total, search).await?;
        }
        Ok(Searched { recovery, items, items_took_s: started.elapsed().as_secs_f64() })
    }

    /// Shrinks the programs in which the change is worse, and saves them as cases.
    async fn shrink_regressions(
        &self,
        builds: &Builds<'_>,
        seed: u64,
        monitor: &mut Monitor,
    ) -> Result<Vec<Saved>, CommandError> {
        let options = self.args.save_options();
        let origin = origin(seed);
        let progress = ShrinkProgress::default();
        let saving = builds.save(&self.corpus_source, &options, &origin, &progress);
        monitor.watch(|| format!("shrinking, {}", progress.text()), saving).await
    }

    /// Compares the builds in the saved cases and in recovery programs, and returns what has run on the change.
    async fn compare_recovery(
        &self,
        builds: &Builds<'_>,
        saved_cases: &[Case],
        monitor: &mut Monitor,
    ) -> Result<RecoverySummary, CommandError> {
        let args = self.args;
        let mut summary = RecoverySummary::default();
        // Start by marking every way to recover items (*path*) as left out by `--focus`. If recovery programs run, they
        // overwrite that.
        summary.leave_out_paths("--focus");
        // `search_and_confirm` runs this search, and beside it the reruns that tell a regression from chance.
        let search = builds.search_and_confirm(async {
            // `--accept` names regressions that must not fail the run, directly or by a built-in case that shows them.
            builds.accept(&args.accept, self.accepted_cases()?).await?;
            builds.replay(saved_cases, &mut summary).await?;
            if args.focus()? != Focus::Items {
                builds.explore_recovery(&mut summary).await?;
            }
            Ok(())
        });
        let explorer = &builds.change.explorer;
        let total = args.shard.share(explorer.settings().steps);
        let progress = || {
            let of_search = recovery_progress(explorer, total);
            match builds.progress() {
                Some(of_reruns) => format!("{of_search}, {of_reruns}"),
                None => of_search,
            }
        };
        monitor.watch(progress, search).await?;
        summary.has_left_no_time_for_items = builds.has_given_up() && args.focus()? != Focus::Recovery;
        Ok(summary)
    }

    /// The built-in cases that `--accept` names.
    fn accepted_cases(&self) -> Result<Vec<Case>, CommandError> {
        let is_named = |id: &str| self.args.accept.iter().any(|it| it == id);
        if self.args.accept.is_empty() {
            return Ok(Vec::new());
        }
        let corpus = Corpus::load_selected(&self.corpus_source, &is_named)?;
        Ok(corpus.cases.into_iter().filter(|it| is_named(&it.id)).collect())
    }

    /// The result of the search. Each of its entries has a [`BaselineStanding`], which says how the change compares
    /// with the baseline in one respect, such as worse or better.
    async fn comparison(
        &self,
        builds: &Builds<'_>,
        searched: &Searched,
        seed: u64,
        monitor: &mut Monitor,
    ) -> Result<Comparison, CommandError> {
        let args = self.args;
        // A service may offer no way to recover items. As in a run without a baseline, the item programs alone then
        // judge it.
        let has_recovery = searched.recovery.programs > 0;
        let has_item_programs = args.focus()? != Focus::Recovery;
        let mut entries = builds.entries(has_recovery, has_item_programs).await;
        let deciding = builds.decide_incidents(self.logs());
        let progress = || "repeating what may have crashed the service".to_owned();
        monitor.watch(progress, deciding).await?;
        let losses = builds.conclude_losses(&mut entries);
        let total_s = self.started.elapsed().as_secs_f64();
        let [baseline, change] = args.names.of(&args.baseline, args.start_cmd.as_ref(), &args.at);
        let comparison = Comparison {
            baseline,
            change,
            decided_by: deciders(&searched.recovery, searched.items.programs, MODEL)
                .map(|it| format!("{it}; the baseline for whether a defect counts")),
            is_verbose: args.verbose,
            extent: format!("{} of seed {seed} in {total_s:.0} s", searched.extent()),
            entries,
            ..Comparison::default()
        };
        // The evidence says what was judged, and lists incidents such as crashes. `resting_on` adds entries for those
        // incidents and for whatever was asked for but not judged, so that a run which has compared too little cannot
        // pass.
        let mut evidence = Builds::evidence(&searched.recovery, searched.items.programs);
        evidence.add_incidents(builds.incidents(self.logs()));
        evidence.add_losses(&losses);
        let mut comparison = comparison.resting_on(evidence);
        // Standings are ordered worst first, so this selects the entries that prevent a pass.
        for entry in &mut comparison.entries {
            if entry.standing <= BaselineStanding::Undecided {
                entry.repeat = Some(args.repeat_command(seed));
            }
        }
        Ok(comparison)
    }

    /// Prints each saved case with the commands that run it. Adds the same to the regression's entry in `comparison`,
    /// from which the JUnit, HTML and JSON reports are written.
    fn add_saved(&self, comparison: &mut Comparison, saved: &[Saved]) {
        for case in saved {
            print(&format!("\nsaved: {}", self.args.report_of_saved(case).text(columns())));
            let is_its_entry =
                |entry: &&mut Entry| entry.standing == BaselineStanding::Worse && entry.title == case.title;
            if let Some(entry) = comparison.entries.iter_mut().find(is_its_entry) {
                self.add_saved_to_entry(entry, case);
            }
        }
        // Repeat the result after the saved cases, because CI systems show the end of the log.
        if !saved.is_empty() {
            print(&format!("\nresult         {}\n", comparison.conclusion()));
        }
    }

    fn add_saved_to_entry(&self, entry: &mut Entry, saved: &Saved) {
        if let Some((shrunk, test_path)) = &saved.test {
            let calls = counted(shrunk.call_count(), "call");
            let unindented = shrunk.outline().replace("\n    ", "\n");
            let shrunk_to = format!("{calls}, saved as {}\n{}", saved.path.display(), unindented.trim());
            entry.facts.push(("shrunk to".to_owned(), shrunk_to));
            entry.facts.push(("test".to_owned(), self.args.pytest_command(test_path)));
        }
        entry.repeat = Some(self.args.check_command(&saved.path));
    }

    /// Writes JUnit, HTML and JSON as the options ask, and returns the exit status.
    fn write_reports(
        &self,
        comparison: Comparison,
        incidents: Incidents,
        services: &Services,
        searched: Searched,
        seed: u64,
    ) -> Result<u8, CommandError> {
        let args = self.args;
        let files = Files { junit: args.junit.as_ref(), html: args.html.as_ref() };
        self.has_report.store(true, Ordering::Relaxed);
        let status = comparison.write("explore", files, self.started.elapsed().as_secs_f64())?;
        if let Some(path) = &args.json {
            let info = ItemRunInfo {
                target: &services.change.name,
                against: &services.reference.name,
                seed,
                took_s: searched.items_took_s,
                command: &args.repeat_command(seed),
            };
            let mut run = Exploration::new(ItemReport::new(info, searched.items), searched.recovery);
            run.incidents = incidents;
            run.against_baseline = Some(comparison);
            lookback_command::write_report(path, &run.json())?;
        }
        Ok(status)
    }
}

impl ExploreArgs {
    /// How the terminal describes a saved case: its calls if it was shrunk, and the commands that run it.
    pub(super) fn report_of_saved(&self, saved: &Saved) -> FailureReport {
        let mut failure_report = FailureReport::new(Severity::default(), &saved.title);
        if let Some((shrunk, test_path)) = &saved.test {
            // No clause is cited: the failure is that the other build does better.
            let clause = None;
            failure_report = shrunk.failure_report(clause);
            failure_report.command("test", &self.pytest_command(test_path));
        }
        failure_report.command("repeat", &self.check_command(&saved.path));
        failure_report
    }
}

impl Searched {
    /// Such as "2 saved cases and 40 recovery programs".
    pub fn extent(&self) -> String {
        let mut parts = Vec::new();
        for (count, noun) in [
            (self.recovery.replayed, "saved case"),
            (self.recovery.programs, "recovery program"),
            (self.items.programs, "item program"),
        ] {
            if count > 0 {
                parts.push(counted(count, noun));
            }
        }
        if parts.is_empty() {
            return "no program".to_owned();
        }
        parts.join(" and ")
    }
}

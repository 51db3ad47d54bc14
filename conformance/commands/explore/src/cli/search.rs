//! `lookback explore` on one service: replays saved cases, runs recovery programs and item programs, reports, and
//! shrinks.
//!
//! `cli.rs` and `cli/aws.rs` call this when there is neither a baseline nor another service.

use std::cell::RefCell;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use lookback_case_format::case::Case;
use lookback_client::time_limit::GIVEN_UP;
use lookback_command::{CommandError, EXIT_ERROR, INTERRUPTED, Signals, listen, print_diagnostic};
use lookback_differential_items::ServicePair;
use lookback_differential_items::results::CampaignResult;
use lookback_gate::outcome::NOT_JUDGED;
use lookback_setup::owned::supervise;

use super::args::Focus;
use super::monitor::{Monitor, recovery_progress};
use super::saved::Failures;
use super::services::OpenedService;
use super::{ExploreCommand, Inputs};
use crate::judge::exploration::Exploration;
use crate::judge::recovery::RecoverySummary;
use crate::judge::sdk::SdkCheck;
use crate::report::{ItemReport, ItemRunInfo};
use crate::run::Explorer;
use crate::save::{self, Drafts, Saver};
use crate::search::items::explore_saving;
use crate::settings::{CampaignControl, ItemSettings, Settings};

/// What has run the programs of the search, and runs them again while they are shrunk.
struct Runners {
    explorer: Explorer,
    pair: ServicePair,
    plan: ItemSettings,
    control: Arc<CampaignControl>,
    monitor: Monitor,
}

impl ExploreCommand<'_> {
    /// Explores, and then deletes what is left in the services that outlive the run. Returns the exit status.
    pub(super) async fn explore_and_clean_up(
        &mut self,
        target: OpenedService,
        inputs: Inputs,
    ) -> Result<u8, CommandError> {
        // The first Ctrl-C reaches the search, which stops in good order. The supervisor acts on the second, and ends
        // everything.
        let signals = listen()?;
        let supervisor_signals = listen()?;
        let reference = OpenedService::model(&self.args.at, &target.prefix).await?;
        // A service has `owned` if it outlives the run. That records what the run creates there, for `supervise` to
        // delete at the end.
        let owned: Vec<_> = target.owned.iter().collect();
        if let Some(run) = &target.owned {
            run.check_clock().await?;
        }
        let work = async {
            // The first two branches complete only if the run cannot go on, and then cancel the exploration.
            tokio::select! {
                biased;
                () = target.until_credentials_expire() => Ok(EXIT_ERROR),
                problem = target.until_no_table_is_created() => Err(CommandError(problem)),
                status = self.explore_service(&target, &reference, inputs, signals) => status,
            }
        };
        let (result, completion) = supervise(&owned, supervisor_signals, work).await?;
        // There is no result if a second signal has ended the work.
        let status = result.unwrap_or(Ok(INTERRUPTED))?;
        Ok(completion.status(status))
    }

    /// Runs the phases in turn: recovery programs, item programs, the first part of the report, shrinking, and the rest
    /// of the report.
    async fn explore_service(
        &mut self,
        target: &OpenedService,
        reference: &OpenedService,
        inputs: Inputs,
        signals: Signals,
    ) -> Result<u8, CommandError> {
        let args = self.args;
        let seed = inputs.seed;
        // `pair` runs an item program on both services, and `plan` says which programs to run.
        let (pair, plan) = self.plan_item_programs(target, reference, inputs.matchers, seed)?;
        let settings = self.recovery_settings(seed, target)?;
        let save_options = self.options_with_drafts(seed);
        let drafts = save_options.drafts.as_deref();
        let sdk = SdkCheck::default();
        let explorer = self.explorer(target, &sdk, settings.clone())?;
        // `control` has the limits and the progress of the item programs, and the flag `ended`, which Ctrl-C sets.
        let control = self.item_control(&settings, target);
        let mut monitor = Monitor::new(signals, &control, vec![Arc::clone(&settings.shared)], settings.ends_at);

        let recovery = self.search_recovery(&explorer, &inputs.saved_cases, drafts, &sdk);
        let total = args.shard.share(settings.steps);
        let summary = monitor.watch(|| recovery_progress(&explorer, total), recovery).await?;

        let started = Instant::now();
        let mut item_results = CampaignResult::default();
        if args.focus()? != Focus::Recovery && may_continue(&explorer, &summary) {
            let items = explore_saving(&pair, &plan, args.shard, &control, drafts);
            let total = args.shard.share(plan.steps);
            item_results = monitor.watch_count("item steps", &control.steps, total, items).await;
        }
        let run_info = ItemRunInfo {
            target: args.target.as_deref().unwrap_or(&target.name),
            against: &reference.name,
            seed,
            took_s: started.elapsed().as_secs_f64(),
            command: &args.repeat_command(seed),
        };
        let mut run = Exploration::new(ItemReport::new(run_info, item_results), summary);
        let location = target.owned.as_ref().and_then(|it| it.location.as_ref());
        target.setup.look_for_crashes().await;
        run.incidents = self.incidents_of(&run);
        self.report(&mut run, location)?;

        let runners = Runners { explorer, pair, plan, control, monitor };
        self.shrink_and_conclude(&run, target, &save_options, runners).await
    }

    /// Shrinks and saves the failures of `run`, stops the service, and prints the rest of the report. Returns the exit
    /// status.
    async fn shrink_and_conclude(
        &mut self,
        run: &Exploration,
        target: &OpenedService,
        save_options: &save::SaveOptions,
        mut runners: Runners,
    ) -> Result<u8, CommandError> {
        let Runners { explorer, pair, plan, control, monitor } = &mut runners;
        let location = target.owned.as_ref().and_then(|it| it.location.as_ref());
        let saver = Saver::new(save_options, &self.corpus_source, run);
        let failures = RefCell::new(Failures::of(run));
        let mut save_result = Ok(());
        if !run.items.interrupted {
            let saving = saver.save(explorer, pair, plan, &control.ended, |event| {
                failures.borrow_mut().note(event);
            });
            save_result = monitor.watch(|| saver.progress(), saving).await;
        }
        let clock_error = clock_error(target, explorer).await;
        // The service may also have crashed during shrinking, or during the test of its clock just now, or may abort at
        // its stop. If so, the results that `report` has published are out of date, and are replaced.
        target.setup.stop().await;
        let mut run = run.clone();
        let incidents = self.incidents_of(&run);
        if incidents != run.incidents {
            run.incidents = incidents;
            self.publish(&run, location)?;
        }
        // Print the failures even if one of them could not be saved.
        self.conclude(&run, failures.into_inner(), Some(&saver), location)?;
        save_result?;

        Ok(self.final_status(clock_error, control, &run))
    }

    /// The exit status of `run`, unless the service's clock has failed or the user has interrupted.
    fn final_status(&mut self, clock_error: Option<String>, control: &CampaignControl, run: &Exploration) -> u8 {
        // A broken clock makes all other results unreliable, but a crash of the service still fails the run.
        let has_crashed = run.incidents.outage_count() > 0 && run.incidents.fail_run();
        if let Some(why) = clock_error.filter(|_| !has_crashed) {
            print_diagnostic(&format!("not judged, whatever the report says: {why}"));
            self.gate_files.set_incomplete(&format!("the clock: {why}"));
            return NOT_JUDGED;
        }
        if control.ended.load(Ordering::Relaxed) {
            return INTERRUPTED;
        }
        run.exit_status()
    }

    /// The options for saving. With `--regressions`, each finding is saved at once as a *draft*, a case that is not
    /// shrunk yet.
    fn options_with_drafts(&self, seed: u64) -> save::SaveOptions {
        let mut options = self.args.save_options();
        if let Some(folder) = &self.args.regressions {
            let drafts = Drafts::new(folder.clone(), self.args.target.as_deref(), save::origin(seed));
            options.drafts = Some(Arc::new(drafts));
        }
        options
    }

    /// The explorer of the recovery programs. With `--sdk`, it sends their requests through `sdk`.
    fn explorer(&self, target: &OpenedService, sdk: &SdkCheck, settings: Settings) -> Result<Explorer, CommandError> {
        if !self.args.sdk {
            return Ok(target.explorer(self.args, settings));
        }
        let Some(factory) = sdk.wrap(target.factory.clone()) else {
            let build = "cargo build --locked --bin lookback --features sdk";
            return Err(CommandError(format!(
                "this build has no AWS SDK; in a checkout, `{build}` puts one that has it into target/debug"
            )));
        };
        Ok(Explorer::new(factory, settings))
    }

    /// Replays the saved cases, and then runs the recovery programs.
    async fn search_recovery(
        &self,
        explorer: &Explorer,
        saved_cases: &[Case],
        drafts: Option<&Drafts>,
        sdk: &SdkCheck,
    ) -> Result<RecoverySummary, CommandError> {
        let mut summary = RecoverySummary::default();
        // The report says why a way to recover items (a *path*) was not tested. Give `--focus` as the reason for all of
        // them now. If the recovery programs do run, they overwrite that.
        summary.leave_out_paths("--focus");
        explorer.replay_noting(saved_cases, &mut summary, drafts).await;
        if self.args.focus()? != Focus::Items && may_continue(explorer, &summary) {
            explorer.explore_saving(&mut summary, drafts).await;
        }
        let settings = explorer.settings();
        // A search that ends at its first finding has dropped the programs that were still running, so that its report
        // is repeatable.
        if settings.keeps_going || !summary.has_new_findings() {
            summary.add_untold_losses(&settings.shared.losses, &settings.gate);
        }
        if explorer.time_limit().has_given_up() {
            summary.not_compared.push(GIVEN_UP.to_owned());
            summary.has_left_no_time_for_items = self.args.focus()? != Focus::Recovery;
        }
        sdk.report(&mut summary, &explorer.settings().gate);
        // On AWS, the programs that test for features end before their restores finish, so their tables are not really
        // left over. The final clean-up waits for them, and reports anything that it cannot delete.
        if self.args.aws.aws {
            summary.leftovers.clear();
        }
        // Findings whose causes have shrunk to the same saved case are merged into one.
        if let Some(drafts) = drafts {
            drafts.merge_findings(&mut summary);
        }
        Ok(summary)
    }
}

/// Whether the run goes on to its next kind of program.
fn may_continue(explorer: &Explorer, summary: &RecoverySummary) -> bool {
    // `lost` is the reason why the run has ended early, such as an unreachable service.
    if summary.lost.is_some() || explorer.time_limit().has_given_up() {
        return false;
    }
    explorer.settings().keeps_going || !summary.ends_search()
}

/// Returns an error message if the clock of any process of the service no longer advances as told. No result can be
/// trusted then.
async fn clock_error(target: &OpenedService, explorer: &Explorer) -> Option<String> {
    let of_first_process = match target.instance() {
        Some(instance) => instance.prove_clock_again().await.err(),
        None => None,
    };
    of_first_process.or(explorer.clock_error().await)
}

//! `lookback explore` on one service: replays saved cases, runs recovery programs and item programs, reports, and shrinks.
//!
//! `cli.rs` and `cli/aws.rs` call this when there is no baseline. A *path* is a way to recover items, and a *probe* is a short program
//! that tests whether the service offers a feature. A *draft* is a failing case that is saved before it is shrunk.

use std::cell::RefCell;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use lookback_cases::case::Case;
use lookback_client::time_limit::GIVEN_UP;
use lookback_command::{CommandError, EXIT_ERROR, INTERRUPTED, Signals, listen, print_diagnostic};
use lookback_gate::outcome::NOT_JUDGED;
use lookback_service::owned::supervise;

use super::args::Focus;
use super::monitor::{Monitor, recovery_progress};
use super::saved::Failures;
use super::services::Service;
use super::{Inputs, Session};
use crate::judge::exploration::Exploration;
use crate::judge::items::results::CampaignResult;
use crate::judge::recovery::Summary;
use crate::judge::sdk::SdkCheck;
use crate::report::{Report, RunInfo};
use crate::run::Explorer;
use crate::save::{self, Drafts, Saver};
use crate::search::items::explore_saving;
use crate::settings::Settings;

impl Session<'_> {
    /// Explores, and then deletes what is left in the services that outlive the run.
    pub(super) async fn explore_and_clean_up(
        &mut self,
        target: Service,
        inputs: Inputs,
    ) -> Result<u8, CommandError> {
        let signals = listen()?;
        let supervisor_signals = listen()?;
        let reference = self.connect_reference(&target).await?;
        let owned: Vec<_> = target.owned.iter().chain(&reference.owned).collect();
        // Each of these futures returns `None` if it does not apply to the service, which disables its `select!` branch.
        let expired = async { Some(target.owned.as_ref()?.until_expired().await) };
        let no_tables =
            async |service: &Service| Some(service.table_watch.as_ref()?.problem().await);
        if let Some(run) = &target.owned {
            run.check_clock().await?;
        }
        let work = async {
            tokio::select! {
                biased;
                Some(_) = expired => Ok(EXIT_ERROR),
                Some(problem) = no_tables(&target) => Err(CommandError(problem)),
                Some(problem) = no_tables(&reference) => Err(CommandError(problem)),
                status = self.explore_service(&target, &reference, inputs, signals) => status,
            }
        };
        let (status, completion) = supervise(&owned, supervisor_signals, work).await;
        Ok(completion.status(status.unwrap_or(Ok(INTERRUPTED))?))
    }

    async fn explore_service(
        &mut self,
        target: &Service,
        reference: &Service,
        inputs: Inputs,
        signals: Signals,
    ) -> Result<u8, CommandError> {
        let args = self.args;
        let seed = inputs.seed;
        let (pair, plan) = self.plan_item_programs(target, reference, inputs.matchers, seed)?;
        let settings = self.recovery_settings(seed, target)?;
        let options = self.options_with_drafts(seed);
        let drafts = options.drafts.as_deref();
        let sdk = SdkCheck::default();
        let explorer = self.explorer(target, &sdk, settings.clone())?;
        let control = self.control(&settings, target);
        let mut monitor = Monitor::new(
            signals,
            &control,
            vec![Arc::clone(&settings.shared)],
            settings.ends_at,
        );

        let recovery = self.search_recovery(&explorer, &inputs.saved_cases, drafts, &sdk);
        let total = args.shard.share(settings.steps);
        let summary = monitor
            .watch(|| recovery_progress(&explorer, total), recovery)
            .await?;

        let started = Instant::now();
        let mut item_results = CampaignResult::default();
        if args.focus()? != Focus::Recovery && may_continue(&explorer, &summary) {
            let items = explore_saving(&pair, &plan, args.shard, &control, drafts);
            let total = args.shard.share(plan.steps);
            item_results = monitor
                .run("item steps", &control.steps, total, items)
                .await;
        }
        let run_info = RunInfo {
            target: args.target.as_deref().unwrap_or(&target.name),
            against: &reference.name,
            seed,
            took_s: started.elapsed().as_secs_f64(),
            command: &args.repeat_command(seed),
        };
        let mut run = Exploration::new(Report::new(run_info, item_results), summary);
        let location = target.owned.as_ref().and_then(|it| it.location.as_ref());
        self.report(&mut run, location)?;

        let saver = Saver::new(&options, &self.corpus_source, &run);
        let failures = RefCell::new(Failures::of(&run));
        let mut saved = Ok(());
        if !run.items.interrupted {
            self.begin_time_of_shrinking(&explorer);
            let saving = saver.save(&explorer, &pair, &plan, &control.ended, |event| {
                failures.borrow_mut().note(event);
            });
            saved = monitor.watch(|| saver.progress(), saving).await;
        }
        // Print the failures even if one of them could not be saved.
        self.conclude(&run, failures.into_inner(), Some(&saver), location)?;
        saved?;

        if let Some(why) = clock_error(target, &explorer).await {
            print_diagnostic(&format!("not judged, whatever the report says: {why}"));
            self.gate.set_incomplete(&format!("the clock: {why}"));
            return Ok(NOT_JUDGED);
        }
        if control.ended.load(Ordering::Relaxed) {
            return Ok(INTERRUPTED);
        }
        Ok(run.exit_status())
    }

    /// With `--regressions`, each finding is saved as soon as it is found.
    fn options_with_drafts(&self, seed: u64) -> save::Options {
        let mut options = self.args.save_options();
        if let Some(folder) = &self.args.regressions {
            let drafts = Drafts::new(
                folder.clone(),
                self.args.target.as_deref(),
                save::origin(seed),
            );
            options.drafts = Some(Arc::new(drafts));
        }
        options
    }

    /// The explorer of the recovery programs. With `--sdk`, it sends their requests through `sdk`.
    fn explorer(
        &self,
        target: &Service,
        sdk: &SdkCheck,
        settings: Settings,
    ) -> Result<Explorer, CommandError> {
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
    ) -> Result<Summary, CommandError> {
        let mut summary = Summary::default();
        // The default, for when no recovery program runs. The recovery search overwrites it with the real coverage of each path.
        summary.leave_out_paths("--focus");
        explorer
            .replay_noting(saved_cases, &mut summary, drafts)
            .await;
        if self.args.focus()? != Focus::Items && may_continue(explorer, &summary) {
            explorer.explore_saving(&mut summary, drafts).await;
        }
        if explorer.time_limit().has_given_up() {
            summary.not_compared.push(GIVEN_UP.to_owned());
        }
        sdk.report(&mut summary, &explorer.settings().gate);
        // On AWS, a probe ends before its restores finish, so its tables are not really left over. The final clean-up waits for them,
        // and reports anything that it cannot delete.
        if self.args.aws.aws {
            summary.leftovers.clear();
        }
        // Do not merge findings when there are expectations. That file must list every cause, because a later run may not have the
        // folder of `--regressions`.
        if let Some(drafts) = drafts
            && self.args.expectations.is_none()
        {
            drafts.merge_findings(&mut summary);
        }
        Ok(summary)
    }
}

/// Whether the run goes on to its next kind of program.
fn may_continue(explorer: &Explorer, summary: &Summary) -> bool {
    summary.lost.is_none()
        && !explorer.time_limit().has_given_up()
        && (explorer.settings().keeps_going || !summary.ends_search())
}

/// Returns an error message if the clock of any process of the service no longer advances as told. No result can be trusted then.
async fn clock_error(target: &Service, explorer: &Explorer) -> Option<String> {
    let of_first = match target.instance() {
        Some(instance) => instance.prove_clock_again().await.err(),
        None => None,
    };
    of_first.or(explorer.clock_error().await)
}

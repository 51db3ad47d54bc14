//! `lookback explore`: runs random programs on a service and on a reference, and compares the responses.
//! Item programs read and write items; recovery programs back up, restore, export and import tables.

pub mod args;
mod baseline;
mod monitor;
mod saved;
mod services;

use std::cell::RefCell;
use std::panic::AssertUnwindSafe;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use futures::FutureExt as _;
use futures::future::OptionFuture;
use lookback_cases::aws::names::now_ms;
use lookback_cases::case::Case;
use lookback_cases::corpus::Source;
use lookback_client::time_limit::GIVEN_UP;
use lookback_command::{CommandError, EXIT_ERROR, INTERRUPTED, Signals, listen, print};
use lookback_gate::causes;
use lookback_gate::causes::Gate;
use lookback_launch::started::Monotonic;
use lookback_service::aws::{Location, MODEL_IS_SUSPECT};
use lookback_service::connection::At;
use lookback_service::owned::supervise;
use lookback_traffic::program::Programs;

use crate::judge::expectations::Expectations;
use crate::judge::exploration::Exploration;
use crate::judge::items::Pair;
use crate::judge::items::known::{KnownCauses, Matchers};
use crate::judge::items::message::EquivalentMessages;
use crate::judge::items::results::CampaignResult;
use crate::judge::recovery::Summary;
use crate::judge::sdk::SdkCheck;
use crate::report::{Report, RunInfo, corpus, table};
use crate::run::Explorer;
use crate::save::{Drafts, Saver};
use crate::search::items::explore_saving;
use crate::search::regressions::load_regressions;
use crate::settings::{CampaignControl, Plan, Settings};
use args::{ExploreArgs, Focus};
use monitor::{Monitor, recovery_progress};
use saved::Failures;
use services::Service;

/// Words the table of paths as `check` does.
pub type TableOfPaths = fn(&Summary) -> String;

/// Runs the command, and returns its exit status: 0 no new difference, 1 a new difference, 3 not everything was compared,
/// 130 interrupted.
///
/// # Errors
/// An option, a file or a service is unusable.
pub async fn run(args: &ExploreArgs, table_of_paths: TableOfPaths) -> Result<u8, CommandError> {
    let corpus_source = Source::find(args.corpus.as_deref())?;
    if args.known {
        return print_known(&corpus_source, args.into.as_deref()).map(|()| 0);
    }
    if !args.agree.is_empty() {
        return print_agreements(&corpus_source, &args.agree).map(|()| 0);
    }
    // The known differences of the target, and the compiled patterns that recognise them.
    let (known, matchers) = corpus::load(&corpus_source, args.target.as_deref())?;
    let options = causes::Options {
        command: "explore",
        expectations: args.expectations.as_ref(),
        update_expectations: args.update_expectations,
        junit: args.junit.as_ref(),
    };
    let gate = Gate::open(options, &[&args.json, &args.html])?;
    let expectations = gate
        .file_to_read()?
        .map(Expectations::read)
        .transpose()?
        .unwrap_or_default();
    // Only unexpected differences that are at least as severe as `--tier` fail the run.
    let matchers = matchers.with_gate(args.gate(&expectations));
    let mut session = Session {
        args,
        corpus_source,
        known,
        expectations,
        gate,
        table_of_paths,
        started: tokio::time::Instant::now().into_std(),
    };
    let ended = match &args.report {
        Some(path) => Exploration::read(path).and_then(|mut run| {
            run.classify(&matchers);
            let (status, notes) = session.report(&mut run, None)?;
            session.conclude(&run, Failures::of(&run), None, &notes)?;
            Ok(status)
        }),
        None => session.explore(matchers).await,
    };
    match ended {
        // The comparison has written its own reports.
        Ok(status) if args.baseline.name().is_some() => Ok(status),
        ended => session.gate.close(ended),
    }
}

/// One invocation of `lookback explore`: its options, and the contents of the files that they name.
struct Session<'a> {
    args: &'a ExploreArgs,
    corpus_source: Source,
    /// The differences that the corpus has already classified for `--target`.
    known: KnownCauses,
    /// The differences that the file of `--expectations` lists as expected.
    expectations: Expectations,
    gate: Gate<'a>,
    table_of_paths: TableOfPaths,
    started: Instant,
}

impl Session<'_> {
    async fn explore(&mut self, matchers: Matchers) -> Result<u8, CommandError> {
        let args = self.args;
        // Rejects contradictory options early.
        args.focus()?;
        lookback_service::setup::require_address(
            args.target.as_deref(),
            args.at.endpoint.is_some() || args.aws.aws || args.start_cmd.is_some(),
        )?;
        let regression_cases = args
            .regressions
            .as_deref()
            .map(load_regressions)
            .transpose()?
            .unwrap_or_default();
        let seed = args
            .seed
            .or(self.expectations.seed)
            .unwrap_or_else(|| now_ms() % 1_000_000);
        let explored = Box::pin(self.explore_seed(matchers, seed, &regression_cases));
        let ended = AssertUnwindSafe(explored).catch_unwind().await;
        ended.unwrap_or_else(|_| Err(CommandError::internal(Some(seed))))
    }

    async fn explore_seed(
        &mut self,
        matchers: Matchers,
        seed: u64,
        regression_cases: &[Case],
    ) -> Result<u8, CommandError> {
        let args = self.args;
        if args.aws.aws {
            return self.explore_aws(matchers, seed, regression_cases).await;
        }
        if args.baseline.name().is_some() {
            return Box::pin(self.explore_against_baseline(matchers, seed, regression_cases)).await;
        }
        let target = Service::open(args.start_cmd.as_deref(), args.at.clone(), args, seed).await?;
        self.explore_and_clean_up(target, matchers, seed, regression_cases)
            .await
    }

    /// The service that item programs are compared with.
    async fn connect_reference(&self, target: &Service) -> Result<Service, CommandError> {
        let address = At {
            endpoint: Some(self.args.against.clone()),
            clock_url: None,
            s3_endpoint: None,
            ..self.args.at.clone()
        };
        Service::reference(address, &target.prefix).await
    }

    fn recovery_settings(&self, seed: u64, target: &Service) -> Result<Settings, CommandError> {
        let args = self.args;
        let mut settings =
            args.recovery_settings(seed, target.has_movable_clock(), Some(&target.prefix))?;
        settings.gate = self.expectations.gate(args.tier);
        settings.gate.judges_whole_programs |= args.update_expectations;
        settings.gate.omits_probes &= !args.update_expectations;
        settings.programs.has_situations =
            args.update_expectations || !self.expectations.predates_situations();
        settings.programs.has_every_state =
            args.update_expectations || !self.expectations.predates_every_state();
        settings.is_guided = args.expectations.is_none();
        if let Some(budget) = args.budget_of_time() {
            settings.searches_until = Some(self.started + budget.for_recovery);
            settings.ends_at = Some(self.started + budget.whole);
            let is_up_at = (self.started + budget.whole).into();
            settings.shared.time_limit.set(is_up_at, budget.excess_max);
        }
        Ok(settings)
    }

    /// Gives shrinking its own share of `--minutes`, however late the search has ended.
    fn begin_time_of_shrinking(&self, explorer: &Explorer) {
        let time = self.args.save_options().duration_max;
        if let (Some(budget), Some(time)) = (self.args.budget_of_time(), time) {
            let is_up_at = tokio::time::Instant::now() + time + explorer.confirmation_time();
            explorer.time_limit().set(is_up_at, budget.excess_max);
        }
    }

    /// The progress and the limits of the item programs.
    fn control(&self, settings: &Settings, target: &Service) -> Arc<CampaignControl> {
        let budget = self.args.budget_of_time();
        let mut instances = target.setup.started.iter().map(|it| &it.1);
        Arc::new(CampaignControl {
            wait_max: Some(Duration::from_secs(settings.wait_s_max)),
            searches_until: budget.map(|it| self.started + it.for_search),
            time_limit: settings.shared.time_limit.clone(),
            confirms: settings.confirms,
            closes_gaps: settings.is_guided,
            has_unmoved_timers: instances
                .any(|it| it.has_moved_clock() && it.monotonic() != Monotonic::Moved),
            ..CampaignControl::default()
        })
    }

    /// Explores, and then deletes what is left in the services that outlive the run.
    async fn explore_and_clean_up(
        &mut self,
        target: Service,
        matchers: Matchers,
        seed: u64,
        regression_cases: &[Case],
    ) -> Result<u8, CommandError> {
        let (signals, supervisor_signals) = (listen()?, listen()?);
        let reference = self.connect_reference(&target).await?;
        let owned = Vec::from_iter(target.owned.iter().chain(&reference.owned));
        let expired = async { Some(target.owned.as_ref()?.until_expired().await) };
        let no_tables = async |it: &Service| Some(it.table_watch.as_ref()?.problem().await);
        if let Some(run) = &target.owned {
            run.check_clock().await?;
        }
        let work = async {
            tokio::select! {
                biased;
                Some(_) = expired => Ok(EXIT_ERROR),
                Some(problem) = no_tables(&target) => Err(CommandError(problem)),
                Some(problem) = no_tables(&reference) => Err(CommandError(problem)),
                status = self.explore_service(&target, &reference, matchers, seed, regression_cases, signals) => status,
            }
        };
        let (status, completion) = supervise(&owned, supervisor_signals, work).await;
        Ok(completion.status(status.unwrap_or(Ok(INTERRUPTED))?))
    }

    /// Replays the saved cases, runs recovery programs and then item programs, reports, and shrinks new findings.
    async fn explore_service(
        &mut self,
        target: &Service,
        reference: &Service,
        matchers: Matchers,
        seed: u64,
        regression_cases: &[Case],
        signals: Signals,
    ) -> Result<u8, CommandError> {
        let (args, focus) = (self.args, self.args.focus()?);
        let (pair, plan) = self.plan_item_programs(target, reference, matchers, seed)?;
        let (settings, mut options) = (self.recovery_settings(seed, target)?, args.save_options());
        let folder = args.regressions.clone();
        let drafts =
            folder.map(|it| Drafts::new(it, args.target.as_deref(), crate::save::origin(seed)));
        options.drafts = drafts.map(Arc::new);
        let drafts = options.drafts.as_deref();
        let sdk = SdkCheck::default();
        let explorer = if args.sdk {
            let factory = sdk.wrap(target.factory.clone()).ok_or_else(|| {
                let build = "cargo build --locked --bin lookback --features sdk";
                CommandError(format!("this build has no AWS SDK; in a checkout, `{build}` puts one that has it into target/debug"))
            })?;
            Explorer::new(factory, settings.clone())
        } else {
            target.explorer(args, settings.clone())
        };
        let control = self.control(&settings, target);
        let shared = vec![Arc::clone(&settings.shared)];
        let mut monitor = Monitor::new(signals, &control, shared, settings.ends_at);

        let mut summary = Summary::default();
        summary.leave_out_paths("--focus");
        let should_continue = |summary: &Summary| {
            summary.lost.is_none()
                && !explorer.time_limit().has_given_up()
                && (plan.keeps_going || !summary.ends_search())
        };
        let recovery_phase = async {
            explorer
                .replay_noting(regression_cases, &mut summary, drafts)
                .await;
            if focus != Focus::Items && should_continue(&summary) {
                explorer.explore_saving(&mut summary, drafts).await;
            }
        };
        let total = args.shard.share(settings.steps);
        monitor
            .watch(|| recovery_progress(&explorer, total), recovery_phase)
            .await;
        if explorer.time_limit().has_given_up() {
            summary.not_compared.push(GIVEN_UP.to_owned());
        }
        sdk.report(&mut summary, &settings.gate);
        // A probe ends before its restores do. The final clean-up waits for them, and names what it leaves.
        if args.aws.aws {
            summary.leftovers.clear();
        }
        // Expectations have to list every cause, whether or not a later run has this folder.
        if let (Some(drafts), None) = (drafts, &args.expectations) {
            drafts.merge_findings(&mut summary);
        }

        let started = Instant::now();
        let item_results = if focus != Focus::Recovery && should_continue(&summary) {
            monitor
                .run(
                    "item steps",
                    &control.steps,
                    args.shard.share(plan.steps),
                    explore_saving(&pair, &plan, args.shard, &control, drafts),
                )
                .await
        } else {
            CampaignResult::default()
        };
        let run_info = RunInfo {
            target: args.target.as_deref().unwrap_or(&target.name),
            against: &reference.name,
            seed,
            took_s: started.elapsed().as_secs_f64(),
            command: &args.repeat_command(seed),
        };
        let mut run = Exploration::new(Report::new(run_info, item_results), summary);
        let owned = target.owned.as_ref();
        let (status, notes) = self.report(&mut run, owned.and_then(|it| it.location.as_ref()))?;
        let saver = Saver::new(&options, &self.corpus_source, &run);
        let (failures, mut saved) = (RefCell::new(Failures::of(&run)), Ok(()));
        if !run.items.interrupted {
            self.begin_time_of_shrinking(&explorer);
            let saving = saver.save(&explorer, &pair, &plan, &control.ended, |it| {
                failures.borrow_mut().note(it)
            });
            saved = monitor.watch(|| saver.progress(), saving).await;
        }
        self.conclude(&run, failures.into_inner(), Some(&saver), &notes)?;
        saved?;
        let first = target
            .setup
            .started
            .as_ref()
            .map(|(_, it)| it.prove_clock_again());
        let first_error = OptionFuture::from(first).await.and_then(Result::err);
        if let Some(why) = first_error.or(explorer.clock_error().await) {
            lookback_command::print_diagnostic(&format!(
                "not judged, whatever the report says: {why}"
            ));
            self.gate.set_incomplete(&format!("the clock: {why}"));
            return Ok(lookback_gate::outcome::NOT_JUDGED);
        }
        Ok(if control.ended.load(Ordering::Relaxed) {
            INTERRUPTED
        } else {
            status
        })
    }

    /// The two services to compare and the plan for the item programs.
    fn plan_item_programs(
        &self,
        target: &Service,
        reference: &Service,
        matchers: Matchers,
        seed: u64,
    ) -> Result<(Pair, Plan), CommandError> {
        let shares_movable_clock = [target, reference]
            .iter()
            .any(|it| it.has_movable_clock() && !it.is_in_process());
        let pair = Pair {
            target: target.item_factory(),
            reference: reference.factory.clone(),
            permitted: Arc::new(EquivalentMessages::load(&self.corpus_source)?),
            matchers: Arc::new(matchers),
            // Programs of backups and restores are numbered from 1.
            prefix: format!("{}-0", target.prefix),
            tears_down: !(target.is_in_process() && reference.is_in_process()),
        };
        let plan = Plan {
            seed,
            steps: self.args.item_steps(),
            jobs: self
                .args
                .jobs
                .map_or(if shares_movable_clock { 1 } else { 8 }, usize::from),
            keeps_going: self.args.keeps_going(),
            programs: Programs {
                // Programs contain waits only if both clocks can be advanced.
                gaps: target.has_movable_clock() && reference.has_movable_clock(),
                ..Programs::default()
            },
        };
        Ok((pair, plan))
    }

    /// Prints the failures and the verdict.
    fn conclude(
        &self,
        run: &Exploration,
        failures: Failures,
        saver: Option<&Saver<'_>>,
        notes: &str,
    ) -> Result<(), CommandError> {
        let corpus = crate::save::clauses(&self.corpus_source)?;
        let stories = failures.text(self.args, &corpus, saver, &run.items.command);
        print(&(stories + &run.closing() + notes));
        Ok(())
    }

    /// Prints what has run, and writes the files that the options name. Returns the exit status, and the notes below the verdict.
    fn report(
        &mut self,
        run: &mut Exploration,
        location: Option<&Location>,
    ) -> Result<(u8, String), CommandError> {
        let args = self.args;
        let is_complete =
            !run.items.interrupted && run.items.lost.is_none() && run.recovery.lost.is_none();
        if args.update_expectations && is_complete {
            let updated = self.expectations.updated(run);
            self.gate.set_update(updated.text(), updated.cause_count());
            let (_, matchers) = corpus::load(&self.corpus_source, args.target.as_deref())?;
            run.classify(&matchers.with_gate(updated.gate(args.tier)));
        }
        self.gate.set_unseen(self.expectations.unseen(run));
        run.add_to(&mut self.gate);
        let has_ended_early = run.exit_status() == EXIT_ERROR || run.items.interrupted;
        if run.against_baseline.is_none() && !has_ended_early {
            (self.gate).set_last_lines(run.evidence().last_lines(lookback_command::columns()));
        }
        let mut notes = Vec::new();
        if self.expectations.predates_whole_programs()
            && !args.update_expectations
            && run.recovery.programs > 0
        {
            let omitted = match self.expectations.predates_situations() {
                true => "situations",
                false if self.expectations.predates_every_state() => {
                    "the states before and after situations"
                }
                false => "the steps after an expected loss of data",
            };
            notes.push(format!("{omitted} were left out, because the expectations were written without them: run once with --update-expectations\n"));
        }
        if args.expectations.is_some() && args.report.is_none() && run.recovery.programs > 0 {
            notes.push("note: --expectations runs simpler recovery programs, which find fewer defects; to run the full ones in CI, compare with your main branch by --baseline-cmd\n".to_owned());
        }
        if self.expectations.gate(args.tier).omits_probes
            && !args.update_expectations
            && notes.is_empty()
            && run.recovery.programs > 0
        {
            notes.push("what the tests of features find was left out, because the expectations were written without it: run once with --update-expectations\n".to_owned());
        }
        if location.is_some() && run.exit_status() == 1 {
            notes.push(format!("{MODEL_IS_SUSPECT}\nThe check command of a saved case writes a recording; please send us that with the case.\n"));
        }
        notes.extend(location.map(|it| format!("ran in {it}\n")));
        let opening = run.opening(args.verbose.then_some(&self.known));
        print(&((self.table_of_paths)(&run.recovery) + &opening));
        if let Some(path) = &args.json {
            lookback_command::write(path, &Location::add_to_json(location, run.json()))?;
        }
        // The counts of an interrupted run replace those in the corpus only if its report is passed explicitly with `--report`.
        if args.update
            && run.items.programs > 0
            && (!run.items.interrupted || args.report.is_some())
        {
            corpus::update(
                &self.corpus_source,
                &mut self.known,
                &run.items,
                &args.target_version,
            )?;
        }
        Ok((run.exit_status(), notes.concat()))
    }
}

/// `--known`: prints the known differences of all targets as Markdown, or writes them into the file `into`.
fn print_known(corpus_source: &Source, into: Option<&Path>) -> Result<(), CommandError> {
    let section = table::markdown(&KnownCauses::all(corpus_source)?);
    match into {
        Some(path) => corpus::write_section(path, &section)?,
        None => print(&section),
    }
    Ok(())
}

/// `--agree`: prints the responses on which several targets agree with each other but not with the model.
fn print_agreements(corpus_source: &Source, report_files: &[PathBuf]) -> Result<(), CommandError> {
    let reports = report_files
        .iter()
        .map(|path| Exploration::read(path).map(|run| run.items))
        .collect::<Result<_, _>>()?;
    print(&corpus::describe_agreements(corpus_source, reports)?);
    Ok(())
}

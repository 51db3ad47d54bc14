//! Runs `lookback explore --against URL`: opens both services, compares them in both directions with
//! [`crate::baseline`], and writes the reports. The search is that of a run with a baseline.

use std::sync::atomic::Ordering;

use lookback_command::{CommandError, INTERRUPTED, Signals, columns, listen, print, print_diagnostic};
use lookback_engine::baseline::Logs;
use lookback_setup::owned::supervise;

use super::args::{Focus, MODEL};
use super::baseline::Searched;
use super::monitor::Monitor;
use super::services::OpenedService;
use super::{ExploreCommand, Inputs};
use crate::baseline::{Builds, Saved};
use crate::judge::exploration::Exploration;
use crate::judge::services::{Service, ServiceComparison};
use crate::report::{ItemReport, ItemRunInfo, deciders};
use crate::save::{ShrinkProgress, origin};

struct Services {
    endpoint: OpenedService,
    against: OpenedService,
    model: OpenedService,
}

impl Services {
    fn get(&self, service: Service) -> &OpenedService {
        match service {
            Service::Endpoint => &self.endpoint,
            Service::Against => &self.against,
        }
    }

    /// The service for which the programs are generated. Those for a real clock run on a movable one too, but not the
    /// other way round.
    fn leader(&self) -> Service {
        if self.endpoint.has_movable_clock() && !self.against.has_movable_clock() {
            Service::Against
        } else {
            Service::Endpoint
        }
    }

    fn logs(&self) -> Logs<'_> {
        Logs {
            change: &self.get(self.leader()).setup.incidents,
            baseline: &self.get(self.leader().other()).setup.incidents,
        }
    }
}

impl ExploreCommand<'_> {
    /// Compares the two services, and returns the exit status. Afterwards it deletes the run's resources from those
    /// that keep running.
    pub(super) async fn explore_against_service(&mut self, inputs: Inputs) -> Result<u8, CommandError> {
        let services = self.open_both(inputs.seed).await?;
        let both = [&services.endpoint, &services.against];
        let owned: Vec<_> = both.iter().filter_map(|it| it.owned.as_ref()).collect();
        for run in &owned {
            run.check_clock().await?;
        }
        print_diagnostic(&format!("seed {}", inputs.seed));
        // The first Ctrl-C reaches the search, which stops in good order. The supervisor acts on the second, and ends
        // everything.
        let signals = listen()?;
        let supervisor_signals = listen()?;
        let work = async {
            tokio::select! {
                biased;
                problem = services.endpoint.until_no_table_is_created() => Err(CommandError(problem)),
                problem = services.against.until_no_table_is_created() => Err(of_against(CommandError(problem))),
                status = Box::pin(self.compare_services(&services, inputs, signals)) => status,
            }
        };
        let (result, completion) = supervise(&owned, supervisor_signals, work).await?;
        // There is no result if a second signal has ended the work.
        let status = result.unwrap_or(Ok(INTERRUPTED))?;
        Ok(completion.status(status))
    }

    async fn open_both(&self, seed: u64) -> Result<Services, CommandError> {
        let args = self.args;
        let (command, at) = (args.start_cmd.as_deref(), args.at.clone());
        let endpoint = OpenedService::open(command, at, args, seed, &self.incidents).await?;
        let at = args.of_service(Service::Against).at;
        let against = OpenedService::open(None, at, args, seed, &self.baseline_incidents).await;
        Ok(Services {
            model: OpenedService::model(&args.at, &endpoint.prefix).await?,
            endpoint,
            against: against.map_err(of_against)?,
        })
    }

    /// Searches, prints the comparison, shrinks the differences, and writes the reports.
    async fn compare_services(
        &mut self,
        services: &Services,
        inputs: Inputs,
        signals: Signals,
    ) -> Result<u8, CommandError> {
        let (args, seed, leader) = (self.args, inputs.seed, services.leader());
        let (pair, plan) = self.plan_item_programs(services.get(leader), &services.model, inputs.matchers, seed)?;
        let build = |service| {
            let name = match service {
                Service::Endpoint => "the explored service",
                Service::Against => "the service of --against",
            };
            self.build(name, services.get(service), &pair, seed)
        };
        let both = [&build(leader)?, &build(leader.other())?];
        let settings = self.recovery_settings(seed, services.get(leader))?;
        let control = self.item_control(&settings, services.get(leader));
        let shared = both.map(|build| build.explorer.settings().shared.clone());
        let mut monitor = Monitor::new(signals, &control, shared.into(), settings.ends_at);
        let builds = Builds::of_services(both, leader, args.tier, args.strict, &plan, &control);

        let searched = self.search_both(&builds, &inputs.saved_cases, &mut monitor).await?;
        let deciding = builds.decide_incidents(services.logs());
        let progress = || "repeating what may have crashed a service".to_owned();
        monitor.watch(progress, deciding).await?;
        let mut comparison = self.service_comparison(&builds, services, &searched, seed).await?;
        print(&comparison.opening(columns(), args.verbose));

        let (options, origin) = (args.save_options(), origin(seed));
        let progress = ShrinkProgress::default();
        let source = &self.corpus_source;
        let differences = &comparison.differences;
        let saving = builds.save_differences(differences, source, &options, &origin, &progress);
        let progress_text = || format!("shrinking, {}", progress.text());
        let saved = monitor.watch(progress_text, saving).await;
        // The reports are written even if a case could not be saved.
        for (service, case) in saved.as_deref().unwrap_or_default() {
            self.add_saved_difference(&mut comparison, *service, case);
        }
        let mut run = self.run_of_comparison(comparison, searched, seed);
        let is_interrupted = control.ended.load(Ordering::Relaxed);
        run.items.interrupted |= is_interrupted;
        self.conclude_comparison(&run)?;
        saved?;
        Ok(match is_interrupted {
            true => INTERRUPTED,
            false => run.exit_status(),
        })
    }

    async fn service_comparison(
        &self,
        builds: &Builds<'_>,
        services: &Services,
        searched: &Searched,
        seed: u64,
    ) -> Result<ServiceComparison, CommandError> {
        let total_s = self.started.elapsed().as_secs_f64();
        let mut comparison = ServiceComparison {
            endpoint: services.endpoint.name.clone(),
            against: services.against.name.clone(),
            extent: format!("{} of seed {seed} in {total_s:.0} s", searched.extent()),
            decided_by: deciders(&searched.recovery, searched.items.programs, MODEL)
                .map(|it| format!("{it}; the other service for whether a defect counts"))
                .unwrap_or_default(),
            ..ServiceComparison::default()
        };
        if services.endpoint.has_movable_clock() != services.against.has_movable_clock() {
            let why = "long waits, because only one service has a clock that moves";
            comparison.left_out.insert(why.to_owned());
        }
        let has_recovery = searched.recovery.programs > 0;
        let has_items = self.args.focus()? != Focus::Recovery;
        builds.conclude_services(&mut comparison, has_recovery, has_items, services.logs()).await;
        // A difference may have ended the search, so that whatever is missing is no news.
        if comparison.differences.is_empty() {
            let evidence = Builds::evidence(&searched.recovery, searched.items.programs);
            let missing = evidence.missing().map(|it| it.join(": "));
            let not_judged = &mut comparison.not_judged;
            not_judged.extend(missing);
            not_judged.extend(searched.recovery.not_compared.iter().cloned());
            not_judged.extend(searched.items.timed_out.clone());
            let exclusions = evidence.exclusions();
            let exclusions = exclusions.lines().map(str::to_owned);
            comparison.left_out.extend(exclusions);
        }
        Ok(comparison)
    }

    /// Prints a case that `service` fails, and gives its difference the commands that run it there.
    fn add_saved_difference(&self, comparison: &mut ServiceComparison, service: Service, saved: &Saved) {
        let args = self.args.of_service(service);
        let failure_report = args.report_of_saved(saved).text(columns());
        let name = comparison.name_of(service);
        print(&format!("\nsaved, and fails on {name}: {failure_report}"));
        let mut differences = comparison.differences.iter_mut();
        if let Some(it) = differences.find(|it| it.seen_on == service && it.cause == saved.title) {
            it.repeat = Some(args.check_command(&saved.path));
            it.test = (saved.test.as_ref()).map(|(_, path)| args.pytest_command(path));
        }
    }

    fn run_of_comparison(&self, comparison: ServiceComparison, mut searched: Searched, seed: u64) -> Exploration {
        let info = ItemRunInfo {
            target: &comparison.endpoint,
            against: &comparison.against,
            seed,
            took_s: searched.items_took_s,
            command: &self.args.repeat_command(seed),
        };
        let mut items = ItemReport::new(info, searched.items);
        // These are the differences of one service from the model, which readers would take for those between the
        // services.
        items.causes.clear();
        items.differences = 0;
        searched.recovery.findings.clear();
        let mut run = Exploration::new(items, searched.recovery);
        run.against_service = Some(comparison);
        run
    }

    /// Prints the verdict of a run that has compared two services, and writes the files that the options name.
    pub(super) fn conclude_comparison(&mut self, run: &Exploration) -> Result<(), CommandError> {
        let Some(comparison) = &run.against_service else {
            return Ok(());
        };
        let command = &run.items.command;
        print(&comparison.closing(command));
        let location = None;
        self.publish(run, location)?;
        if let Some(path) = &self.args.html {
            lookback_command::write_report(path, &comparison.page(command))?;
        }
        Ok(())
    }
}

fn of_against(error: CommandError) -> CommandError {
    CommandError(format!("the service of --against: {error}"))
}

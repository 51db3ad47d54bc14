//! Starts a service, and records one run on it.

use std::time::Instant;

use lookback_checker::Contract;
use lookback_checker::history::{Header, VERSION};
use lookback_client::Request;
use lookback_command::{CommandError, Signals, counted, listen, print_diagnostic};
use lookback_launch::started::{Launcher, Outage};
use lookback_launch::unfinished::{self, Examination};
use lookback_reporting::incidents::{IncidentLog, Incidents};
use lookback_setup::aws::Location;
use lookback_setup::owned::{Completion, supervise};
use lookback_workload::run::Progress;
use lookback_workload::{MissingCapabilities, Options, Plan, Recorded, Report, soak_with};

use crate::args::SoakArgs;
use crate::target::SoakTarget;
use crate::{LoadSettings, command};

/// A service that is ready for a run.
pub struct Started {
    soak_target: SoakTarget,
    options: Options,
    signals: [Signals; 2],
    /// The log of all runs on this service, and the position at which the incidents of this one begin.
    incidents: IncidentLog,
    first_incident: usize,
}

/// A run after its clean-up.
pub struct Recording {
    pub run: Result<Run, Unrecorded>,
    pub completion: Completion,
    pub soak_target: SoakTarget,
}

/// Why there is nothing to judge.
pub enum Unrecorded {
    /// A second signal, such as Ctrl-C, ended the run at once.
    Abandoned,
    /// The service has stopped following the moved clock.
    Clock(String),
}

/// A history that is not judged yet. Judging takes every core, so it waits until no load is running.
pub struct Run {
    recorded: Recorded,
    about: String,
    command: String,
    took_s: f64,
    outage: Option<Outage>,
    incidents: Incidents,
}

impl Run {
    pub fn judge(self, contract: &Contract, search_steps_max: u64) -> Report {
        let mut report = Report::judge(self.recorded, contract, search_steps_max);
        (report.about, report.command) = (self.about, self.command);
        report.took_s = self.took_s;
        report.outage = self.outage;
        report.incidents = self.incidents;
        report
    }
}

impl Started {
    /// `launcher` is kept from an earlier start of the same service, if there was one.
    pub(super) async fn new(
        args: &SoakArgs,
        load: &LoadSettings,
        launcher: &mut Option<Launcher>,
        incidents: &IncidentLog,
    ) -> Result<Self, CommandError> {
        let mut options = Options::default();
        options.lacks =
            MissingCapabilities::declare(&args.lacks).map_err(|error| CommandError(format!("--lacks: {error}")))?;
        let signals = [listen()?, listen()?];
        let first_incident = incidents.next_position();
        let soak_target = SoakTarget::start(args, load, launcher, incidents).await?;
        options.needs_real_time = !soak_target.is_embedded;
        options.takes_every_path = load.profile_name == "drawn";
        let instance = soak_target.instance.clone();
        options.restarts = instance.filter(|_| args.persistent && load.faults);
        Ok(Self { soak_target, options, signals, incidents: incidents.clone(), first_incident })
    }

    /// Whether the run will move the service's clock.
    pub fn moves_clock(&self, args: &SoakArgs) -> bool {
        let is_declined = args.lacks.iter().any(|name| name == "movable-clock");
        self.soak_target.target.describe().movable_clock && !is_declined
    }

    /// Runs the load, and cleans up.
    pub(super) async fn record(
        mut self,
        args: &SoakArgs,
        load: &LoadSettings,
        contract: &Contract,
        progress: &Progress,
    ) -> Result<Recording, CommandError> {
        self.options.contract = Some(contract.clone());
        let moves_clock = self.moves_clock(args);
        let (soak_target, [mut signals, supervisor_signals]) = (self.soak_target, self.signals);
        let command = command::repeat_command(args, load, contract);
        let plan = Plan {
            seed: load.seed,
            profile: load.profile.clone(),
            clients: load.clients,
            seconds: load.seconds,
            wait_s_max: args.max_wait,
            prefix: soak_target
                .owned
                .as_ref()
                .map_or_else(|| lookback_runner::run::Options::new().prefix, |run| run.prefix.clone()),
            restart: args.restart_cmd.clone(),
            header: Header {
                version: VERSION,
                lookback: Some(env!("CARGO_PKG_VERSION").to_owned()),
                target: Some(soak_target.name.clone()),
                seed: Some(load.seed),
                contract: Some(contract.name.clone()),
                command: Some(command.clone()),
            },
            file: args.history.clone(),
        };
        if args.at.endpoint.is_some() && !args.aws.aws {
            print_diagnostic(&format!("every name of this run starts with {}", plan.prefix));
        }
        let started = Instant::now();
        let work = async {
            let recorded = run_plan(&plan, &self.options, &soak_target, progress, &mut signals);
            let recorded = recorded.await;
            let took_s = started.elapsed().as_secs_f64();
            if let Ok(recorded) = &recorded
                && moves_clock
                && !recorded.interrupted
            {
                log_unfinished_work(recorded, &soak_target, &self.incidents).await;
            }
            (recorded, took_s)
        };
        let owned = Vec::from_iter(&soak_target.owned);
        let (result, completion) = supervise(&owned, supervisor_signals, work).await?;
        let run = match result {
            None => Err(Unrecorded::Abandoned),
            Some((recorded, took_s)) => match inspect_service(&soak_target).await {
                Err(why) => Err(Unrecorded::Clock(why)),
                Ok(outage) => Ok(Run {
                    recorded: recorded?,
                    about: description(load, &soak_target),
                    command,
                    took_s,
                    outage,
                    incidents: self.incidents.incidents_from(self.first_incident),
                }),
            },
        };
        Ok(Recording { run, completion, soak_target })
    }
}

/// Tests whether the jobs whose polls timed out ever end, and logs those that do not. This advances the clock by days,
/// so the history has to be complete.
async fn log_unfinished_work(recorded: &Recorded, soak_target: &SoakTarget, log: &IncidentLog) {
    for (operation, input) in &recorded.notes.expired_polls {
        let poll = Request::of(operation, input);
        let examination = unfinished::examine(soak_target.target.as_ref(), &poll);
        if let Examination::NeverEnds(incident) = examination.await {
            log.add(incident);
        }
    }
}

/// Stops a started service, and returns its outage, if it has had one. The error says why its clock can no longer be
/// trusted.
async fn inspect_service(soak_target: &SoakTarget) -> Result<Option<Outage>, String> {
    let Some(instance) = &soak_target.instance else {
        return Ok(None);
    };
    let outage = match instance.prove_clock_again().await {
        Ok(()) => Ok(instance.outage_behind_silence(0).await),
        Err(why) => Err(why),
    };
    instance.stop().await;
    outage
}

/// The run in one line.
fn description(load: &LoadSettings, soak_target: &SoakTarget) -> String {
    let about = format!(
        "{}, seed {}: {} on {} for {} s{}",
        soak_target.name,
        load.seed,
        counted(load.clients, "client"),
        counted(load.profile.tables.len(), "table"),
        load.seconds,
        if load.faults { ", with faults" } else { "" }
    );
    let owned = soak_target.owned.as_ref();
    Location::add_to_text(owned.and_then(|it| it.location.as_ref()), &about)
}

/// Runs the plan. The first signal, the end of a started service, or the expiry of the AWS credentials ends it early.
async fn run_plan(
    plan: &Plan,
    options: &Options,
    soak_target: &SoakTarget,
    progress: &Progress,
    signals: &mut Signals,
) -> Result<Recorded, CommandError> {
    let fault_proxy = soak_target.fault_proxy.as_ref().map(|(target, proxy)| (target.clone(), proxy));
    let credentials_expired = async { Some(soak_target.owned.as_ref()?.until_expired().await) };
    let service_ended = async { Some(soak_target.instance.as_ref()?.next_outage(0).await) };
    let stop = async {
        tokio::select! {
            () = signals.next() => {}
            Some(_) = service_ended => {}
            Some(_) = credentials_expired => {}
        }
    };
    let soak_run = soak_with(plan, options, soak_target.target.clone(), fault_proxy, progress, stop);
    soak_run.await.map_err(|error| CommandError(error.to_string()))
}

//! `lookback soak` with a baseline: runs the same load on a *baseline* build and a changed build (the *change*) side by
//! side. A defect that only the change shows is a *suspect*. Both builds then run again, in *turns*, until chance is
//! ruled out for each suspect.

use std::time::Instant;

use lookback_checker::Contract;
use lookback_command::{CommandError, INTERRUPTED, columns, print_diagnostic};
use lookback_gate::baseline::{BaselineStanding, Comparison, Entry, Files, Scope};
use lookback_gate::files::write_report;
use lookback_launch::started::Launcher;
use lookback_reporting::incidents::IncidentLog;
use lookback_setup::baseline::of_baseline;
use lookback_workload::Report;
use lookback_workload::baseline::{Shown, Subject, Suspects};
use lookback_workload::run::Progress;
use serde_json::json;

use crate::args::SoakArgs;
use crate::progress::with_progress;
use crate::record::{Started, Unrecorded};
use crate::{FAULTS, LoadSettings, chosen_contract, command, report};

/// The load of the first turn on a movable clock, in seconds. On such a clock, every recovery path is checked exactly
/// after any load, so only a race needs a longer one.
const SHORT_TURN_S: f64 = 30.0;

/// The baseline and the change, in this order.
struct Builds {
    args: [SoakArgs; 2],
    launchers: [Option<Launcher>; 2],
    logs: [IncidentLog; 2],
    contract: Contract,
    moves_clocks: bool,
}

/// One run of each build.
struct Pair {
    shown: [Shown; 2],
    of_change: Option<Report>,
    is_interrupted: bool,
}

impl Builds {
    /// Runs `load` on both builds, each in a new process if Lookback starts them. The first call sets `load.seconds`,
    /// which depends on their clocks. The inner error means that a build did not start.
    async fn run(
        &mut self,
        load: &mut LoadSettings,
        is_first: bool,
    ) -> Result<Result<Pair, CommandError>, CommandError> {
        let [baseline_args, args] = &self.args;
        let [baseline_launcher, launcher] = &mut self.launchers;
        let [baseline_log, log] = &self.logs;
        let (baseline, change) = tokio::join!(
            Box::pin(Started::new(baseline_args, load, baseline_launcher, baseline_log)),
            Box::pin(Started::new(args, load, launcher, log))
        );
        let (baseline, change) = match (baseline.map_err(of_baseline), change) {
            (Ok(baseline), Ok(change)) => (baseline, change),
            (Err(error), _) | (_, Err(error)) => return Ok(Err(error)),
        };
        if is_first {
            self.moves_clocks = baseline.moves_clock(args) && change.moves_clock(args);
            load.seconds = args.load_s(self.moves_clocks);
        }
        let (contract, [hidden_progress, progress]) = (&self.contract, <[Progress; 2]>::default());
        let both = async {
            tokio::join!(
                Box::pin(baseline.record(baseline_args, load, contract, &hidden_progress)),
                Box::pin(change.record(args, load, contract, &progress))
            )
        };
        let (baseline, change) = with_progress(load.seconds, args.max_wait, &progress, both).await;
        let recordings = [baseline.map_err(of_baseline)?, change?];
        let mut is_interrupted = false;
        let [baseline, change] = recordings.map(|recording| {
            is_interrupted |= !recording.completion.is_complete();
            match recording.run {
                Ok(run) => {
                    let mut report = run.judge(contract, args.search_steps);
                    is_interrupted |= report.recorded.interrupted && report.outage.is_none();
                    report.judge_remaining_paths(args.search_steps);
                    (report.shown(), Some(report))
                }
                Err(Unrecorded::Clock(why)) => (Shown::nothing(format!("the clock: {why}")), None),
                Err(Unrecorded::Abandoned) => (Shown::default(), None),
            }
        });
        Ok(Ok(Pair { shown: [baseline.0, change.0], of_change: change.1, is_interrupted }))
    }
}

/// Compares the builds, and returns the exit status. The incidents of each build go to its log.
pub async fn run(args: &SoakArgs, seed: u64, [baseline_log, log]: [&IncidentLog; 2]) -> Result<u8, CommandError> {
    let begun = Instant::now();
    let (start_cmd, at) = args.baseline.in_place_of(&args.start_cmd, &args.at)?;
    let baseline_args = SoakArgs { start_cmd, at, history: None, ..args.clone() };
    let mut builds = Builds {
        args: [baseline_args, args.clone()],
        launchers: [None, None],
        logs: [baseline_log.clone(), log.clone()],
        contract: chosen_contract(args)?,
        moves_clocks: false,
    };
    let mut load = LoadSettings::requested(args, seed)?;
    let first = builds.run(&mut load, true).await??;
    let (mut suspects, mut is_interrupted) = (Suspects::new(first.shown), first.is_interrupted);
    builds.args.iter_mut().for_each(|it| it.history = None);
    // A turn keeps the tables and the mix of operations, on which a suspect may depend.
    let mut short = load.clone();
    if builds.moves_clocks {
        short.seconds = load.seconds.min(SHORT_TURN_S);
    }
    for number in 1.. {
        let Some(turn) = suspects.next_turn().filter(|_| !is_interrupted) else {
            break;
        };
        if suspects.needs_longer(&turn) {
            short.seconds = load.seconds.min(2.0 * short.seconds);
        }
        short.seed = seed.wrapping_add(number);
        let (mut turn_load, needless, work) = match turn.scope {
            Scope::Alone => (short.clone(), suspects.needless_features(), "the load"),
            Scope::WholeRun => (load.clone(), Vec::new(), "the whole run"),
        };
        for build_args in &mut builds.args {
            build_args.lacks = [&args.lacks[..], &needless].concat();
        }
        let titles = Vec::from_iter(turn.suspects.iter().map(Subject::title)).join("; ");
        print_diagnostic(&format!("progress: repetition {number}, of {work}, for {titles}"));
        let pair = match builds.run(&mut turn_load, false).await? {
            Ok(pair) => pair,
            Err(error) => {
                lookback_command::warn(&format!("a repetition is not judged: {error}"));
                is_interrupted = lookback_command::is_interrupted();
                suspects.note_unjudged_turn(&turn);
                continue;
            }
        };
        is_interrupted = pair.is_interrupted;
        if !is_interrupted {
            suspects.note_turn(&turn, &pair.shown);
        }
    }
    let mut entries = suspects.entries();
    let repeat = command::repeat_command(args, &load, &builds.contract);
    for entry in entries.iter_mut().filter(|it| it.sides.is_some()) {
        entry.repeat = Some(repeat.clone());
    }
    if is_interrupted {
        entries.insert(0, Entry::new(BaselineStanding::Undecided, "the run was interrupted"));
    }
    let mut evidence = suspects.evidence();
    if let Some(report) = first.of_change.as_ref().filter(|_| load.faults) {
        evidence.add(FAULTS, report.coverage_of_faults());
    }
    evidence.add_incidents(suspects.incidents(log.incidents(), &baseline_log.incidents()));
    let took_s = begun.elapsed().as_secs_f64();
    let [baseline, change] = args.names.of(&args.baseline, args.start_cmd.as_ref(), &args.at);
    let comparison = Comparison {
        baseline,
        change,
        is_verbose: args.verbose,
        extent: format!("{}; seed {seed}, {took_s:.0} s", suspects.extent()),
        entries,
        ..Comparison::default()
    }
    .resting_on(evidence);
    let status = publish(args, &comparison, (first.of_change, &load), took_s)?;
    Ok(if is_interrupted { INTERRUPTED } else { status })
}

/// Prints the comparison and writes its files. The HTML and JSON also show the change's first run, if it was judged.
fn publish(
    args: &SoakArgs,
    comparison: &Comparison,
    (report, load): (Option<Report>, &LoadSettings),
    took_s: f64,
) -> Result<u8, CommandError> {
    let files = Files { junit: args.junit.as_ref(), html: args.html.as_ref().filter(|_| report.is_none()) };
    let status = comparison.publish("soak", files, columns(), took_s)?;
    if let Some(path) = &args.json {
        let json = match &report {
            Some(report) => report::json(report, &json!(load.profile), Some(comparison)),
            None => format!("{:#}\n", json!({ "version": 1, "against_baseline": comparison })),
        };
        write_report(path, &comparison.evidence.incidents().add_to_json(json))?;
    }
    if let Some((path, report)) = args.html.as_ref().zip(report) {
        let history_file = args.history.as_ref().map(|it| it.display().to_string());
        write_report(path, &report.html_below(comparison, history_file.as_deref()))?;
    }
    Ok(status)
}

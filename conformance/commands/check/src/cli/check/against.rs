//! Compares a changed build of a service with its baseline. Both run the selected cases, and then *turns*: repetitions of the cases that
//! were worse on the change, until the engine's [`Driver`] knows whether that was chance.

mod build;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use futures::FutureExt as _;
use futures::future::join_all;
use lookback_cases::baseline::{CheckId, CheckedRun, table_probe};
use lookback_cases::case::Case;
use lookback_cases::finding::Tier;
use lookback_cases::run::CaseResult;
use lookback_command::{
    Bar, CommandError, INTERRUPTED, Signals, counted, listen, print_diagnostic,
};
use lookback_engine::baseline::{Driver, Job, Listing, Logs, Repeater, Rules, RunPair, try_starts};
use lookback_gate::baseline::{BaselineStanding, Comparison};
use lookback_reporting::incidents::{IncidentLog, Incidents};
use lookback_service::baseline::{creates_no_table, of_baseline};
use tokio::sync::{OnceCell, oneshot};

use super::CheckCommand;
use crate::cli::args::CheckArgs;
use crate::report::against::{CaseSighting, CaseSuspects, conclude, name_of_cause};
use crate::report::{CaseReport, Outcome, Report};
use build::Build;

/// The results of some cases on the baseline, and those on the change.
type BothResults = [Vec<CaseResult>; 2];

/// Up to this many seconds, the cases of a turn run on one process.
const SHORT_TURN_S: f64 = 10.0;

struct Builds<'a> {
    baseline: Build<'a>,
    change: Build<'a>,
    cases: Vec<&'a Case>,
    /// What each case has taken in the first run of the change.
    took_s: BTreeMap<String, f64>,
    turns_max: OnceCell<usize>,
    signals: RefCell<Signals>,
    started: Instant,
}

/// The result of a gate.
struct Compared {
    comparison: Comparison,
    /// That of the change.
    report: Report,
    outcome: Outcome,
}

/// Runs both builds side by side, so that they have the same load. Neither is abandoned, so that both clean up.
async fn both<T>(
    baseline: impl Future<Output = Result<T, CommandError>>,
    change: impl Future<Output = Result<T, CommandError>>,
) -> Result<[T; 2], CommandError> {
    let (baseline, change) = tokio::join!(baseline, change);
    Ok([baseline.map_err(of_baseline)?, change?])
}

/// The checks in which the first run is worse than the second, and those in which it is better.
fn differing_checks(runs: [&CaseResult; 2]) -> [Vec<CheckId>; 2] {
    let [one, other] = &runs.map(|it| CheckedRun::new(it.clone()).results);
    [(one, other), (other, one)].map(|(own, other)| {
        let differences = own.worse_than(other, Tier::Wording);
        differences.iter().map(|it| it.id.clone()).collect()
    })
}

fn is_repetition(first: &CaseResult, second: &CaseResult) -> bool {
    let [first, second] = [first, second].map(|it| CheckedRun::new(it.clone()).results);
    first.is_wrong_like(&second)
}

/// Pairs the results of each case. A case may have run several times.
fn paired([baseline, change]: BothResults) -> Vec<RunPair<CheckedRun>> {
    let mut of_baseline = BTreeMap::<String, Vec<CaseResult>>::new();
    for result in baseline {
        of_baseline
            .entry(result.id.clone())
            .or_default()
            .push(result);
    }
    let pairs = change.into_iter().filter_map(|result| {
        Some(RunPair {
            sample: result.id.clone(),
            baseline: CheckedRun::new(of_baseline.get_mut(&result.id)?.pop()?),
            change: CheckedRun::new(result),
        })
    });
    pairs.collect()
}

impl Builds<'_> {
    /// The runs of a repetition, or `None` if a build has not started for it. The results so far still count then.
    fn unless_start_failed(
        &self,
        runs: Result<BothResults, CommandError>,
    ) -> Result<Option<BothResults>, CommandError> {
        match runs {
            Ok(runs) => Ok(Some(runs)),
            Err(error)
                if self.baseline.has_failed_start.get() || self.change.has_failed_start.get() =>
            {
                lookback_command::warn(&format!("a repetition is not judged: {error}"));
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }

    async fn first_runs(&mut self) -> Result<BothResults, CommandError> {
        let (has_ended, end) = oneshot::channel::<()>();
        let baseline = self
            .baseline
            .first_run(&self.cases, false)
            .inspect(|_| drop(has_ended));
        let change = async {
            let run = self.change.first_run(&self.cases, true).await;
            let bar = Bar::new(1, "runs", "waiting for the baseline");
            let _ = end.await;
            bar.finish();
            run
        };
        let runs = both(baseline, change).await?;
        self.took_s = runs[1]
            .iter()
            .map(|it| (it.id.clone(), it.took_s))
            .collect();
        Ok(runs)
    }

    /// Finds out whose fault wrong bulk data is, which takes another run, only where the builds differ.
    async fn complete_blame(
        &self,
        [baseline, change]: &mut BothResults,
    ) -> Result<(), CommandError> {
        let spare = |spares| [&self.baseline, &self.change].map(|it| it.spares_blame.set(spares));
        spare(false);
        for (before, now) in baseline.iter_mut().zip(change) {
            if let Some([of_baseline, of_change]) = self.results_with_blame(before, now).await? {
                *before = of_baseline;
                *now = of_change;
            }
        }
        spare(true);
        Ok(())
    }

    /// Runs a case with bulk data again on both builds, if they differ and a result lacks its controls. `None` if the first results
    /// stay.
    async fn results_with_blame(
        &self,
        before: &CaseResult,
        now: &CaseResult,
    ) -> Result<Option<[CaseResult; 2]>, CommandError> {
        if !before.lacks_controls() && !now.lacks_controls() {
            return Ok(None);
        }
        let mut cases = self.cases.iter();
        let is_bulk = cases.any(|case| case.id == now.id && case.has_bulk_data());
        if !is_bulk || self.change.is_interrupted.get() {
            return Ok(None);
        }
        let differing = differing_checks([before, now]);
        if differing.iter().all(Vec::is_empty) {
            return Ok(None);
        }
        let Some(runs) = self.unless_start_failed(self.turn(&[&now.id]).await)? else {
            return Ok(None);
        };
        let results = runs.map(|mut run| run.pop());
        let [Some(of_baseline), Some(of_change)] = results else {
            return Ok(None);
        };
        // A defect that comes and goes stays a suspect. The blame alone may end a difference too.
        let has_recurred = is_repetition(before, &of_baseline) && is_repetition(now, &of_change);
        if !has_recurred && differing_checks([&of_baseline, &of_change]) != differing {
            return Ok(None);
        }
        Ok(Some([of_baseline, of_change]))
    }

    /// Rejects a baseline that cannot create a table, beside which every change would pass.
    async fn require_tables(&self, of_baseline: &[CaseResult]) -> Result<(), CommandError> {
        let has_table = of_baseline.iter().any(|it| it.trail.has_created_table());
        let Some(probe) = table_probe().filter(|_| !has_table) else {
            return Ok(());
        };
        // The change gets the probe too, so that both have had the same work.
        let cases = [&probe];
        let [run, _] = both(
            self.baseline.turn(&cases, true),
            self.change.turn(&cases, true),
        )
        .await?;
        let failed = run.into_iter().find(|it| !it.trail.has_created_table());
        failed.map_or(Ok(()), |it| Err(creates_no_table(it)))
    }

    async fn turn(&self, ids: &[impl AsRef<str>]) -> Result<BothResults, CommandError> {
        let case = |id: &str| self.cases.iter().copied().find(|it| it.id == id);
        let cases = Vec::from_iter(ids.iter().filter_map(|id| case(id.as_ref())));
        let took_s: f64 = cases.iter().filter_map(|it| self.took_s.get(&it.id)).sum();
        let is_short = took_s <= SHORT_TURN_S;
        both(
            self.baseline.turn(&cases, is_short),
            self.change.turn(&cases, is_short),
        )
        .await
    }
}

impl Repeater<CheckedRun> for Builds<'_> {
    async fn turns_max(&self) -> usize {
        let find_out = async || {
            let (one, other) = tokio::join!(self.baseline.turns_max(), self.change.turns_max());
            one.min(other)
        };
        *self.turns_max.get_or_init(find_out).await
    }

    /// Shows its progress, because turns with large tables take minutes, and CI systems kill a job that is silent for too long.
    async fn repeat(
        &self,
        turns: &[Vec<Job>],
    ) -> Result<Vec<Vec<RunPair<CheckedRun>>>, CommandError> {
        const WHERE: &str = "on each build";
        let ids = BTreeSet::from_iter(turns.iter().flatten().map(|it| &it.sample));
        print_diagnostic(&format!(
            "progress: {} of {} {WHERE}, {} s",
            counted(turns.len(), "repetition"),
            counted(ids.len(), "case"),
            self.started.elapsed().as_secs()
        ));
        let bar = &Bar::new(turns.len() as u64, "repetitions", WHERE);
        let running = turns.iter().map(|jobs| async move {
            let ids = Vec::from_iter(jobs.iter().map(|it| &it.sample));
            let results = self.turn(&ids).await;
            bar.advance(1, WHERE.to_owned());
            let results = self.unless_start_failed(results)?;
            Ok(results.map(paired).unwrap_or_default())
        });
        let pairs: Vec<Result<_, CommandError>> = join_all(running).await;
        bar.finish();
        pairs.into_iter().collect()
    }

    /// Any case may have led to a failure, because their order varies.
    async fn repeat_whole_run(
        &self,
        _suspected: &[&str],
        on_pair: impl FnMut(RunPair<CheckedRun>),
    ) -> Result<bool, CommandError> {
        print_diagnostic(&format!(
            "progress: the whole run again, for what did not recur alone, {} s",
            self.started.elapsed().as_secs()
        ));
        let results = both(
            self.baseline.whole_run(&self.cases, false),
            self.change.whole_run(&self.cases, true),
        );
        let Some(results) = self.unless_start_failed(results.await)? else {
            return Ok(false);
        };
        paired(results).into_iter().for_each(on_pair);
        Ok(true)
    }

    async fn stop(&self) {
        tokio::join!(self.baseline.stop(), self.change.stop());
    }

    fn is_interrupted(&self) -> bool {
        let has_signal = self.signals.borrow_mut().next().now_or_never().is_some();
        self.change.is_interrupted.update(|it| it || has_signal);
        self.change.is_interrupted.get() || self.baseline.is_interrupted.get()
    }
}

impl<'a> CheckCommand<'a> {
    /// Runs the gate, reports it, and returns the exit status.
    pub(super) async fn run_against_baseline(&self) -> Result<u8, CommandError> {
        let baseline_log = IncidentLog::default();
        let compared = match Box::pin(self.compare(&baseline_log)).await {
            Ok(Some(compared)) => compared,
            Ok(None) => return Ok(INTERRUPTED),
            Err(error) => {
                let incidents = Box::pin(self.try_starts(&baseline_log)).await?;
                return self.end_early(error, incidents);
            }
        };
        let Compared {
            comparison,
            report,
            outcome,
        } = &compared;
        self.output
            .publish(comparison, report, outcome, self.corpus)?;
        let mut entries = comparison.entries.iter();
        if entries.any(|it| it.standing == BaselineStanding::Worse) {
            print_diagnostic(
                "hint: to merge a regression anyway, add the option in its line `accept` (docs/ci.md)",
            );
        }
        Ok(outcome.status)
    }

    /// The names of `--accept`.
    fn accepted(&self) -> BTreeSet<String> {
        self.args.accept.iter().cloned().collect()
    }

    /// Starts or connects to the baseline and the change.
    async fn connect_both(
        &self,
        baseline_log: &IncidentLog,
    ) -> Result<[Build<'a>; 2], CommandError> {
        let args = self.args;
        let (start_cmd, at) = args.against.in_place_of(&args.start_cmd, &args.at)?;
        let of_baseline = CheckArgs {
            start_cmd,
            at,
            ..args.clone()
        };
        both(
            Build::connect(of_baseline, self, baseline_log),
            Build::connect(args.clone(), self, &self.incidents),
        )
        .await
    }

    /// The incidents of a gate that has ended without results.
    async fn try_starts(&self, baseline_log: &IncidentLog) -> Result<Incidents, CommandError> {
        let logs = Logs {
            baseline: baseline_log,
            change: &self.incidents,
        };
        let start = async || drop(Box::pin(self.connect_both(baseline_log)).await);
        try_starts(logs, self.accepted(), start).await
    }

    /// Connects to both builds, or starts them. `None` after a signal.
    async fn connect_builds(
        &self,
        baseline_log: &IncidentLog,
    ) -> Result<Option<Builds<'a>>, CommandError> {
        let (args, started) = (self.args, Instant::now());
        let mut signals = listen()?;
        if let Some(level) = self.selection.level.filter(|it| it.soak) {
            return Err(CommandError(format!(
                "--level {} needs a soak; run `lookback check` without it, and `lookback soak --faults`, each with the baseline",
                level.name
            )));
        }
        let [baseline, change] = tokio::select! {
            builds = self.connect_both(baseline_log) => builds?,
            () = signals.next() => return Ok(None),
        };
        // A change that has lost its clock is not judged where the baseline is.
        let has_clock =
            baseline.setup.description.movable_clock || change.setup.description.movable_clock;
        let mut cases = self.cases.clone();
        self.selection
            .drop_slow_cases(&mut cases, |case| args.has_time_for(case, has_clock))?;
        Ok(Some(Builds {
            baseline,
            change,
            cases,
            took_s: BTreeMap::new(),
            turns_max: OnceCell::new(),
            signals: RefCell::new(signals),
            started,
        }))
    }

    /// Runs both builds until they are compared. `None` after a signal.
    async fn compare(&self, baseline_log: &IncidentLog) -> Result<Option<Compared>, CommandError> {
        let Some(mut builds) = self.connect_builds(baseline_log).await? else {
            return Ok(None);
        };
        let mut results = builds.first_runs().await?;
        if !builds.is_interrupted() {
            builds.require_tables(&results[0]).await?;
            Box::pin(builds.complete_blame(&mut results)).await?;
        }
        let corpus = self.corpus;
        let name_of = |it: &CaseSighting<'_>| name_of_cause(corpus, it);
        let driver = Driver::new(Rules {
            tier: self.args.tier(),
            accepted: self.accepted(),
            name_of: &name_of,
            listing: Listing::All,
        });
        for pair in paired(results.clone()) {
            driver.add(pair);
        }
        let logs = Logs {
            baseline: baseline_log,
            change: &self.incidents,
        };
        let no_search = std::future::ready(Ok(()));
        Box::pin(driver.decide_beside(&builds, no_search)).await?;
        Box::pin(driver.decide_incidents(&builds, logs)).await?;
        if builds.is_interrupted() {
            print_diagnostic("interrupted: the builds are not compared");
            return Ok(None);
        }
        let compared = self.conclude(&builds, &results, &driver.suspects(), logs);
        Ok(Some(compared))
    }

    /// Words what the first runs and the turns have shown.
    fn conclude(
        &self,
        builds: &Builds<'_>,
        results: &BothResults,
        suspects: &CaseSuspects<'_>,
        logs: Logs<'_>,
    ) -> Compared {
        let args = self.args;
        let took_s = builds.started.elapsed().as_secs_f64();
        let change = args.start_cmd.as_ref().or(args.at.endpoint.as_ref());
        let mut comparison = Comparison {
            baseline: args.against.name().unwrap_or_default(),
            change: change
                .map(|it| lookback_command::service_name(it))
                .unwrap_or_default(),
            extent: format!("{} in {took_s:.0} s", counted(builds.cases.len(), "case")),
            ..Comparison::default()
        };
        let setup = Some(&builds.change.setup);
        let reports = results
            .each_ref()
            .map(|it| self.report_of(it, setup, took_s));
        let evidence = |report: &Report| {
            let mut evidence = args.evidence(self.selection, self.corpus, report, &results[1]);
            evidence.add_judged("cases", report.cases.iter().any(CaseReport::is_judged));
            evidence
        };
        let command = super::rerun::whole_command(args);
        let (report, outcome) = conclude(
            suspects,
            self.corpus,
            reports,
            &command,
            suspects.incidents(logs),
            &mut comparison,
            evidence,
        );
        self.warn_of_needless_accepts(suspects);
        Compared {
            comparison,
            report,
            outcome,
        }
    }

    /// A name may come from a commit that cannot be changed any more, so it is no error.
    fn warn_of_needless_accepts(&self, suspects: &CaseSuspects<'_>) {
        let sightings = suspects.sightings();
        for id in &self.args.accept {
            let is_worse = sightings.iter().any(|it| {
                it.standing == BaselineStanding::Accepted
                    && suspects.accepting_names(it).contains(&id)
            });
            let why = match suspects.pairs_of(id).first() {
                _ if is_worse || suspects.early_end(id).is_some() => continue,
                Some(first) if first.baseline.is_indeterminate() => continue,
                Some(_) => "that case has not got worse",
                None => {
                    "no such case has run, and no entry has that name; give it as the report prints it"
                }
            };
            lookback_command::warn(&format!("--accept {id}: {why}"));
        }
    }
}

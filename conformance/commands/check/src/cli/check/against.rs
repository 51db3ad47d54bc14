//! `check` beside a baseline: runs the selection on both builds, and then the turns that their trial asks for.

mod build;

use std::collections::BTreeMap;
use std::time::Instant;

use futures::FutureExt as _;
use futures::future::join_all;
use lookback_cases::baseline::{CheckId, Examined};
use lookback_cases::case::Case;
use lookback_cases::finding::Tier;
use lookback_cases::run::{CaseResult, Verdict};
use lookback_command::{
    Bar, CommandError, INTERRUPTED, Signals, counted, listen, print_diagnostic,
};
use lookback_gate::baseline::{Comparison, Scope, Standing};
use lookback_reporting::incidents::{Excuse, IncidentLog, Incidents};
use lookback_service::baseline::{creates_no_table, of_baseline};
use tokio::sync::oneshot;

use super::Check;
use crate::check::Sighting;
use crate::check::{BuildRun, Suspects, table_probe};
use crate::cli::args::CheckArgs;
use crate::report::against::conclude;
use crate::report::against::name_of_cause;
use crate::report::{Judged, Outcome};
use build::Build;

/// How often a case runs again in which a time-out or a throttle has left the baseline without a verdict.
const RETRIES: usize = 2;
/// Up to this many seconds, the cases of a turn run on one process.
const SHORT_TURN_S: f64 = 10.0;

struct Builds<'a> {
    baseline: Build<'a>,
    change: Build<'a>,
    cases: Vec<&'a Case>,
    /// What each case has taken in the first run of the change.
    took_s: BTreeMap<String, f64>,
    signals: Signals,
    started: Instant,
}

/// The result of a gate.
struct Compared {
    comparison: Comparison,
    /// That of the change.
    report: Judged,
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
    let [one, other] = &runs.map(|it| Examined::new(it.clone()).results);
    [(one, other), (other, one)].map(|(own, other)| {
        Vec::from_iter(
            own.worse_than(other, Tier::Wording)
                .iter()
                .map(|it| it.id.clone()),
        )
    })
}

impl Builds<'_> {
    fn is_interrupted(&mut self) -> bool {
        let has_signal = self.signals.next().now_or_never().is_some();
        self.change.is_interrupted.update(|it| it || has_signal);
        self.change.is_interrupted.get() || self.baseline.is_interrupted.get()
    }

    /// The runs of a repetition, or `None` if a build has not started for it. The results so far still count then.
    fn unless_start_failed(
        &self,
        runs: Result<[BuildRun; 2], CommandError>,
    ) -> Result<Option<[BuildRun; 2]>, CommandError> {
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

    async fn first_runs(&mut self) -> Result<[BuildRun; 2], CommandError> {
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
            .results
            .iter()
            .map(|it| (it.id.clone(), it.took_s))
            .collect();
        Ok(runs)
    }

    /// Finds out whose fault wrong bulk data is, which takes another run, only where the builds differ.
    async fn complete_blame(
        &self,
        [baseline, change]: &mut [BuildRun; 2],
    ) -> Result<(), CommandError> {
        let spare = |spares| [&self.baseline, &self.change].map(|it| it.spares_blame.set(spares));
        spare(false);
        for (before, now) in baseline.results.iter_mut().zip(&mut change.results) {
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
        let results = runs.map(|mut run| run.results.pop());
        let [Some(of_baseline), Some(of_change)] = results else {
            return Ok(None);
        };
        // A defect that comes and goes stays a suspect.
        if differing_checks([&of_baseline, &of_change]) != differing {
            return Ok(None);
        }
        Ok(Some([of_baseline, of_change]))
    }

    /// Rejects a baseline that cannot create a table, beside which every change would pass.
    async fn require_tables(&self, of_baseline: &BuildRun) -> Result<(), CommandError> {
        let has_table = |run: &BuildRun| run.results.iter().any(|it| it.trail.has_created_table());
        let Some(probe) = table_probe().filter(|_| !has_table(of_baseline)) else {
            return Ok(());
        };
        // The change gets the probe too, so that both have had the same work.
        let cases = [&probe];
        let [run, _] = both(
            self.baseline.turn(&cases, true),
            self.change.turn(&cases, true),
        )
        .await?;
        let failed = run
            .results
            .into_iter()
            .find(|it| !it.trail.has_created_table());
        failed.map_or(Ok(()), |it| Err(creates_no_table(it)))
    }

    async fn turn(&self, ids: &[impl AsRef<str>]) -> Result<[BuildRun; 2], CommandError> {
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

    /// Runs turns side by side. With large tables they take minutes, and CI systems kill a job that is silent for too long.
    async fn turns(
        &self,
        ids: &[Vec<impl AsRef<str>>],
    ) -> Vec<Result<[BuildRun; 2], CommandError>> {
        const WHERE: &str = "on each build";
        let bar = Bar::new(ids.len() as u64, "repetitions", WHERE);
        let counted = ids
            .iter()
            .map(|it| self.turn(it).inspect(|_| bar.advance(1, WHERE.to_owned())));
        let runs = join_all(counted).await;
        bar.finish();
        runs
    }

    fn tell(&self, work: &str) {
        print_diagnostic(&format!(
            "progress: {work}, {} s",
            self.started.elapsed().as_secs()
        ));
    }

    /// Repeats cases until every suspect has its standing.
    async fn decide(&mut self, suspects: &mut Suspects<'_>) -> Result<(), CommandError> {
        for _ in 0..RETRIES {
            let ids = suspects.unanswered_ids();
            if !ids.is_empty() && !self.is_interrupted() {
                self.tell(&format!(
                    "again {} without a verdict on the baseline",
                    counted(ids.len(), "case")
                ));
                for runs in self.turns(&[ids]).await {
                    if let Some(runs) = self.unless_start_failed(runs)? {
                        suspects.note_answers(runs);
                    }
                }
            }
        }
        if suspects.trial.next_turns(1, true).is_empty() || self.is_interrupted() {
            return Ok(());
        }
        let (one, other) = tokio::join!(self.baseline.turns_max(), self.change.turns_max());
        while let turns @ [first, ..] = &suspects.trial.next_turns(one.min(other), true)[..]
            && !self.is_interrupted()
        {
            let count = counted(first.suspects.len(), "difference");
            let runs = match first.scope {
                Scope::Alone => {
                    self.tell(&format!(
                        "{} of {count} on each build",
                        counted(turns.len(), "repetition")
                    ));
                    let ids = Vec::from_iter(turns.iter().map(|it| suspects.ids_of(it)));
                    self.turns(&ids).await
                }
                Scope::WholeRun => {
                    self.tell(&format!(
                        "the whole run again, for {count} that did not recur alone"
                    ));
                    let cases = &self.cases;
                    vec![
                        both(
                            self.baseline.whole_run(cases, false),
                            self.change.whole_run(cases, true),
                        )
                        .await,
                    ]
                }
            };
            for (turn, runs) in turns.iter().zip(runs) {
                let Some(runs) = self.unless_start_failed(runs)? else {
                    for suspect in &turn.suspects {
                        suspects.trial.note(suspect, turn.scope, None);
                    }
                    continue;
                };
                suspects.note_turn(turn, runs);
            }
        }
        Ok(())
    }
}

impl Check<'_> {
    /// Runs the gate, reports it, and returns the exit status.
    pub(super) async fn run_against_baseline(&self) -> Result<u8, CommandError> {
        let baseline_log = IncidentLog::default();
        let compared = match Box::pin(self.compare(&baseline_log)).await {
            Ok(Some(compared)) => compared,
            Ok(None) => return Ok(INTERRUPTED),
            Err(error) => return self.end_early(error, self.incidents_beside(&baseline_log)),
        };
        let Compared {
            comparison,
            report,
            outcome,
        } = &compared;
        self.output
            .publish(comparison, report, outcome, self.corpus)?;
        let mut entries = comparison.entries.iter();
        if entries.any(|it| it.standing == Standing::Worse) {
            print_diagnostic(
                "hint: to merge a regression anyway, add the option in its line `accept` (docs/ci.md)",
            );
        }
        Ok(outcome.status)
    }

    /// The incidents of the change, excused by those of the baseline and by `--accept`.
    fn incidents_beside(&self, baseline_log: &IncidentLog) -> Incidents {
        let incidents = self.incidents.incidents().beside(&baseline_log.incidents());
        incidents.excused(Excuse::Accepted, |incident| {
            self.args
                .accept
                .iter()
                .any(|id| incident.cases.contains(id))
        })
    }

    /// Runs both builds until they are compared. `None` after a signal.
    async fn compare(&self, baseline_log: &IncidentLog) -> Result<Option<Compared>, CommandError> {
        let (args, started, mut signals) = (self.args, Instant::now(), listen()?);
        if let Some(level) = self.selection.level.filter(|it| it.soak) {
            return Err(CommandError(format!(
                "--level {} needs a soak; run `lookback check` without it, and `lookback soak --faults`, each with the baseline",
                level.name
            )));
        }
        let (start_cmd, at) = args.against.in_place_of(&args.start_cmd, &args.at)?;
        let of_main = CheckArgs {
            start_cmd,
            at,
            ..args.clone()
        };
        let connected = both(
            Build::connect(of_main, self, baseline_log),
            Build::connect(args.clone(), self, &self.incidents),
        );
        let [baseline, change] = tokio::select! {
            builds = connected => builds?,
            () = signals.next() => return Ok(None),
        };
        // A change that has lost its clock is not judged where the baseline is.
        let has_clock = [&baseline, &change]
            .iter()
            .any(|it| it.setup.description.movable_clock);
        let mut cases = self.cases.clone();
        self.selection
            .drop_slow_cases(&mut cases, |case| args.has_time_for(case, has_clock))?;
        let mut builds = Builds {
            baseline,
            change,
            cases,
            took_s: BTreeMap::new(),
            signals,
            started,
        };
        let mut runs = builds.first_runs().await?;
        if !builds.is_interrupted() {
            builds.require_tables(&runs[0]).await?;
            Box::pin(builds.complete_blame(&mut runs)).await?;
        }
        let results = runs.each_ref().map(|it| it.results.clone());
        let name_of = |it: &Sighting<'_>| name_of_cause(self.corpus, it);
        let mut suspects = Suspects::new(args.tier(), &args.accept, &name_of, runs);
        Box::pin(builds.decide(&mut suspects)).await?;
        if builds.is_interrupted() {
            print_diagnostic("interrupted: the builds are not compared");
            return Ok(None);
        }

        tokio::join!(builds.baseline.setup.stop(), builds.change.setup.stop());
        let took_s = started.elapsed().as_secs_f64();
        let change = args.start_cmd.as_ref().or(args.at.endpoint.as_ref());
        let mut comparison = Comparison {
            baseline: args.against.name().unwrap_or_default().to_owned(),
            change: change.cloned().unwrap_or_default(),
            extent: format!("{} in {took_s:.0} s", counted(builds.cases.len(), "case")),
            ..Comparison::default()
        };
        let setup = Some(&builds.change.setup);
        let reports = (results.each_ref()).map(|it| self.report_of(it, setup, took_s));
        let incidents = self.incidents_beside(baseline_log);
        let incidents = suspects.with_accepted_causes(incidents);
        let evidence = |report: &Judged| {
            let mut evidence = args.evidence(self.selection, self.corpus, report, &results[1]);
            let mut verdicts = report.cases.iter().map(|it| it.verdict);
            evidence.add_judged(
                "cases",
                verdicts.any(|it| matches!(it, Verdict::Pass | Verdict::Fail)),
            );
            evidence
        };
        let command = super::rerun::whole_command(args);
        let (report, outcome) = conclude(
            &suspects,
            self.corpus,
            reports,
            &command,
            incidents,
            &mut comparison,
            evidence,
        );
        self.warn_of_needless_accepts(&suspects);
        Ok(Some(Compared {
            comparison,
            report,
            outcome,
        }))
    }

    /// A name may come from a commit that cannot be changed any more, so it is no error.
    fn warn_of_needless_accepts(&self, suspects: &Suspects<'_>) {
        let sightings = suspects.sightings();
        for id in &self.args.accept {
            let is_worse = sightings.iter().any(|it| {
                it.standing == Standing::Accepted && suspects.accepting_names(it).contains(&id)
            });
            let mut firsts = suspects.cases().filter_map(<[_]>::first);
            let why = match firsts.find(|[_, change]| change.run.id == *id) {
                _ if is_worse => continue,
                Some([baseline, change])
                    if change.is_behind(baseline) || baseline.is_indeterminate() =>
                {
                    continue;
                }
                Some(_) => "that case has not got worse",
                None => {
                    "no such case has run, and no entry has that name; give it as the report prints it"
                }
            };
            lookback_command::warn(&format!("--accept {id}: {why}"));
        }
    }
}

//! Runs a *gate*: compares a changed build of a service (the *change*) with its *baseline*, usually the main branch.
//! Both builds run the selected cases, and then *turns*: repetitions of the cases that were worse on the change (the
//! *suspects*), until the engine's [`Driver`] knows whether that was chance.

mod build;
mod builds;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use lookback_case_format::case::Case;
use lookback_case_format::corpus::Corpus;
use lookback_command::{CommandError, INTERRUPTED, listen, print_diagnostic};
use lookback_engine::baseline::{Driver, Listing, Logs, LossRecords, Repeater as _, Rules, name_of_loss, try_starts};
use lookback_findings::verdict::Throttles;
use lookback_gate::baseline::{BaselineStanding, Comparison};
use lookback_judge::baseline::RunDefect;
use lookback_reporting::incidents::{IncidentLog, Incidents};
use lookback_reporting::losses::{Excuse, LossRecord};
use lookback_runner::run::CaseResult;
use tokio::sync::OnceCell;

use super::{CheckCommand, generated};
use crate::cli::args::CheckArgs;
use crate::report::against::{CaseSighting, CaseSuspects, Troubles, conclude, is_harmful, name_of_cause};
use crate::report::{CaseReport, Outcome, Report, promises};
use build::Build;
use builds::{BothResults, Builds, both, paired};

/// The result of a gate.
struct Compared {
    comparison: Comparison,
    /// The report of the changed build.
    report: Report,
    outcome: Outcome,
    /// The generated programs of either build.
    generated: Vec<Case>,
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
        let Compared { comparison, report, outcome, generated } = compared;
        let corpus = generated::added_to(self.corpus, generated);
        self.output.publish(&comparison, &report, &outcome, &corpus)?;
        let mut entries = comparison.entries.iter();
        if entries.any(|it| it.standing == BaselineStanding::Worse) {
            print_diagnostic("hint: to merge a regression anyway, add the option in its line `accept` (docs/ci.md)");
        }
        Ok(outcome.status)
    }

    fn accepted(&self) -> BTreeSet<String> {
        self.args.accept.iter().cloned().collect()
    }

    /// Starts or connects to the baseline and the change.
    async fn connect_both(&self, baseline_log: &IncidentLog) -> Result<[Build<'a>; 2], CommandError> {
        let args = self.args;
        let (start_cmd, at) = args.against.in_place_of(&args.start_cmd, &args.at)?;
        let of_baseline = CheckArgs { start_cmd, at, ..args.clone() };
        both(
            Build::connect(of_baseline, self, baseline_log, LossRecord::default()),
            Build::connect(args.clone(), self, &self.incidents, self.losses.clone()),
        )
        .await
    }

    /// The incidents of a gate that has ended without results. May start both builds again, to see if a start fails.
    async fn try_starts(&self, baseline_log: &IncidentLog) -> Result<Incidents, CommandError> {
        let logs = Logs { baseline: baseline_log, change: &self.incidents };
        let start = async || drop(Box::pin(self.connect_both(baseline_log)).await);
        try_starts(logs, self.accepted(), start).await
    }

    /// Connects to both builds, or starts them. `None` after a signal.
    async fn connect_builds(&self, baseline_log: &IncidentLog) -> Result<Option<Builds<'a>>, CommandError> {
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
        // Either build's clock counts, so that a change that has lost its movable clock shows up as no longer judged.
        let has_clock = baseline.setup.description.movable_clock || change.setup.description.movable_clock;
        let mut cases = self.cases.clone();
        self.selection.drop_slow_cases(&mut cases, |case| args.has_time_for(case, has_clock))?;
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
        let Some(builds) = self.connect_builds(baseline_log).await? else {
            return Ok(None);
        };
        let [mut of_baseline, mut of_change] = builds.first_runs(self).await?;
        let mut generated = std::mem::take(&mut of_baseline.generated);
        generated.extend_from_slice(&of_change.generated);
        let corpus = &*generated::added_to(self.corpus, generated.clone());
        let mut builds = Builds { cases: builds.cases.iter().copied().chain(&of_change.generated).collect(), ..builds };
        let mut results = [of_baseline.results, std::mem::take(&mut of_change.results)];
        builds.took_s = results[1].iter().map(|it| (it.id.clone(), it.took_s)).collect();
        if !builds.is_interrupted() {
            builds.require_tables(&results[0]).await?;
            Box::pin(builds.complete_baseline(&mut results)).await?;
            Box::pin(builds.complete_blame(&mut results)).await?;
        }
        let name_of = |it: &CaseSighting<'_>| name_of_cause(corpus, it);
        let criteria = self.args.criteria(corpus, &self.expectation_file, None);
        let does_harm = |it: &CaseSighting<'_>, defect: &RunDefect| {
            self.args.strict || is_harmful(corpus, &criteria, it.sample, defect)
        };
        let driver = Driver::new(Rules {
            tier: self.args.tier(),
            accepted: self.accepted(),
            name_of: &name_of,
            does_harm: &does_harm,
            listing: Listing::All,
        });
        for pair in paired(results.clone()) {
            driver.add(pair);
        }
        let logs = Logs { baseline: baseline_log, change: &self.incidents };
        let no_search = std::future::ready(Ok(()));
        Box::pin(driver.decide_beside(&builds, no_search)).await?;
        Box::pin(driver.decide_incidents(&builds, logs)).await?;
        if builds.is_interrupted() {
            print_diagnostic("interrupted: the builds are not compared");
            return Ok(None);
        }
        let throttles = [&of_baseline.throttles, &of_change.throttles];
        let reports = self.reports_of_builds(corpus, &builds, &results, throttles);
        let compared = self.conclude(corpus, &builds, reports, &results[1], &driver.suspects(), logs);
        Ok(Some(Compared { generated, ..compared }))
    }

    /// The report of the baseline and that of the change. `corpus` has the generated programs too.
    fn reports_of_builds(
        &self,
        corpus: &Corpus,
        builds: &Builds<'_>,
        results: &BothResults,
        throttles: [&Throttles; 2],
    ) -> [Report; 2] {
        let took_s = builds.started.elapsed().as_secs_f64();
        let report = |build: &Build<'_>, runs, throttles| {
            let mut report = self.report_in(corpus, runs, &build.losses, Some(&build.setup), took_s);
            promises::add_throttles(&mut report.promises, throttles);
            report
        };
        [report(&builds.baseline, &results[0], throttles[0]), report(&builds.change, &results[1], throttles[1])]
    }

    /// Builds the comparison, the report and the outcome from the first runs and the turns.
    fn conclude(
        &self,
        corpus: &Corpus,
        builds: &Builds<'_>,
        reports: [Report; 2],
        of_change: &[CaseResult],
        suspects: &CaseSuspects<'_>,
        logs: Logs<'_>,
    ) -> Compared {
        let args = self.args;
        let took_s = builds.started.elapsed().as_secs_f64();
        let [baseline, change] = args.names.of(&args.against, args.start_cmd.as_ref(), &args.at);
        let mut comparison = Comparison {
            baseline,
            change,
            is_verbose: args.verbose,
            extent: format!("{} in {took_s:.0} s", promises::extent(&reports[1])),
            ..Comparison::default()
        };
        let evidence = |report: &Report| {
            let mut evidence = args.evidence(self.selection, corpus, report, of_change);
            evidence.add_judged("cases", report.cases.iter().any(CaseReport::is_judged));
            evidence
        };
        let troubles = Troubles {
            incidents: suspects.incidents(logs),
            losses: LossRecords { baseline: &builds.baseline.losses, change: &builds.change.losses },
        };
        let command = super::rerun::whole_command(args);
        let (report, outcome) = conclude(suspects, corpus, reports, &command, troubles, &mut comparison, evidence);
        self.warn_of_needless_accepts(suspects, &report);
        Compared { comparison, report, outcome, generated: Vec::new() }
    }

    /// A needless `--accept` is only a warning, because it may come from a commit that cannot be changed any more.
    fn warn_of_needless_accepts(&self, suspects: &CaseSuspects<'_>, report: &Report) {
        let sightings = suspects.sightings();
        for id in &self.args.accept {
            let is_worse = sightings
                .iter()
                .any(|it| it.standing == BaselineStanding::Accepted && suspects.accepting_names(it).contains(&id));
            let names_loss = report
                .losses
                .iter()
                .any(|it| it.excuse == Some(Excuse::Accepted) && (it.case == *id || name_of_loss(&it.cause) == *id));
            let names_promise = report.promises.iter().any(|it| it.id == id);
            let why = match suspects.pairs_of(id).first() {
                _ if is_worse || names_loss || names_promise || suspects.early_end(id).is_some() => {
                    continue;
                }
                Some(first) if first.baseline.is_indeterminate() => continue,
                Some(_) => "that case has not got worse",
                None => "no such case has run, and no entry has that name; give it as the report prints it",
            };
            lookback_command::warn(&format!("--accept {id}: {why}"));
        }
    }
}

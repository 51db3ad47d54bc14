//! `check` beside a baseline: runs what does not pass on the baseline too, and repeats the suspects on both builds.

use std::sync::Arc;
use std::time::Instant;

use lookback_command::{counted, print_diagnostic};
use lookback_gate::baseline::Comparison;
use lookback_runner::check::Trial;
use lookback_runner::report::against::conclude;

use tokio::sync::oneshot;

use super::Check;
use super::execute::{self, Watch};
use crate::case::Case;
use crate::cli::args::CheckArgs;
use crate::cli::baseline::of_baseline;
use crate::cli::owned::Completion;
use crate::cli::progress::{Bar, Progress};
use crate::cli::setup::TargetSetup;
use crate::cli::{CommandError, INTERRUPTED, listen};
use crate::corpus::Corpus;
use crate::run::{CaseResult, Summons};

/// The change or the baseline.
struct Build<'a> {
    args: CheckArgs,
    corpus: &'a Corpus,
    setup: TargetSetup,
    completion: Completion,
}

impl<'a> Build<'a> {
    async fn connect(args: CheckArgs, check: &Check<'a>) -> Result<Self, CommandError> {
        let setup = args
            .set_up_target(check.declared_unsupported.needs())
            .await?;
        setup.check_shared_clock(&args.at).await?;
        Ok(Self {
            args,
            corpus: check.corpus,
            setup,
            completion: Completion::default(),
        })
    }

    /// Runs the cases, or those of them that `summons` asks for, and cleans up. `on_result` comes with a display of the progress.
    async fn run(
        &mut self,
        cases: &[&Case],
        summons: Option<Arc<Summons>>,
        on_result: Option<&dyn Fn(&CaseResult)>,
    ) -> Result<Vec<CaseResult>, CommandError> {
        let (args, setup, signals) = (&self.args, &self.setup, (listen()?, listen()?));
        let options = args.options_without_reruns(self.corpus, setup, summons)?;
        let mut watch = Watch::of(Progress::of(
            on_result.map(|_| "cases"),
            cases.len(),
            &options,
        ));
        watch.on_result = on_result.unwrap_or(watch.on_result);
        let (runs, completion) =
            execute::run_cases(args, setup, cases, &options, watch, signals).await?;
        self.completion.interrupted |= completion.interrupted;
        if let Some((_, instance)) = &self.setup.started {
            instance.stop().await;
        }
        Ok(runs)
    }

    /// Runs the cases of a turn. A started build gets a new process, because some defects last as long as one, such as those
    /// that depend on the seed of a hash. It gets only one, so that each build has seen the same before each case.
    async fn take_turn(&mut self, cases: &[&Case]) -> Result<Vec<CaseResult>, CommandError> {
        if let Some((launcher, instance)) = &mut self.setup.started {
            *instance = launcher.start().await?;
            if self.setup.description.movable_clock {
                self.args.jobs = Some(1);
            }
        }
        self.run(cases, None, None).await
    }
}

/// Runs all cases on the change, and beside it each on the baseline as soon as its result is doubtful.
async fn first_runs(
    baseline: &mut Build<'_>,
    change: &mut Build<'_>,
    cases: &[&Case],
    is_doubtful: &dyn Fn(&CaseResult) -> bool,
) -> Result<(Vec<CaseResult>, Vec<CaseResult>), CommandError> {
    let (summons, (has_ended, end)) = (Arc::new(Summons::default()), oneshot::channel());
    let on_result = |run: &CaseResult| {
        if is_doubtful(run) {
            summons.ask_for(&run.id);
        }
    };
    let of_baseline_build = async {
        let runs = baseline.run(cases, Some(summons.clone()), None).await;
        let _ = has_ended.send(());
        runs
    };
    let of_change = async {
        let runs = change.run(cases, None, Some(&on_result)).await;
        summons.close();
        let bar = Bar::new(1, "runs", "waiting for the baseline");
        let _ = end.await;
        bar.finish();
        runs
    };
    // Neither is abandoned, so that both clean up.
    let (first, runs) = tokio::join!(of_baseline_build, of_change);
    Ok((first.map_err(of_baseline)?, runs?))
}

impl Check<'_> {
    /// Runs the gate, reports it, and returns the exit status.
    pub(super) async fn run_against_baseline(&self) -> Result<u8, CommandError> {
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
        let connected = async {
            let baseline = async { Build::connect(of_main, self).await.map_err(of_baseline) };
            tokio::try_join!(baseline, Build::connect(args.clone(), self))
        };
        let (mut baseline, mut change) = tokio::select! {
            builds = connected => builds?,
            () = signals.next() => return Ok(INTERRUPTED),
        };
        // A change that has lost its clock is not judged where the baseline is.
        let has_clock = [&baseline, &change]
            .iter()
            .any(|it| it.setup.description.movable_clock);
        let mut cases = self.cases.clone();
        self.selection
            .drop_slow_cases(&mut cases, |case| args.has_time_for(case, has_clock))?;
        let case_of = |id: &String| cases.iter().copied().find(|it| it.id == *id);

        let is_doubtful =
            |run: &CaseResult| case_of(&run.id).is_some_and(|it| Trial::is_doubtful(it, run));
        let (mut first, runs) =
            first_runs(&mut baseline, &mut change, &cases, &is_doubtful).await?;
        let doubtful = Vec::from_iter(runs.iter().filter(|it| is_doubtful(it)).cloned());
        // A case that was throttled has its verdict only at the end.
        let late = doubtful
            .iter()
            .filter(|run| first.iter().all(|it| it.id != run.id));
        let late = Vec::from_iter(late.filter_map(|it| case_of(&it.id)));
        if !late.is_empty() && !change.completion.interrupted {
            first.extend(baseline.take_turn(&late).await.map_err(of_baseline)?);
        }
        let mut trial = Trial::new(args.tier(), first, doubtful);
        while !(baseline.completion.interrupted || change.completion.interrupted)
            && let Some(turn) = trial.next_turn()
        {
            let repeated = Vec::from_iter(turn.ids.iter().filter_map(case_of));
            print_diagnostic(&format!(
                "progress: repetition {}, {} on each build, {} s",
                trial.turn_count() + 1,
                counted(repeated.len(), "run"),
                started.elapsed().as_secs()
            ));
            // Side by side, both have the same load.
            let mut signals = listen()?;
            let both = tokio::join!(baseline.take_turn(&repeated), change.take_turn(&repeated));
            change.completion.interrupted |=
                futures::FutureExt::now_or_never(signals.next()).is_some();
            trial.note(turn, both.0.map_err(of_baseline)?, both.1?);
        }
        if baseline.completion.interrupted || change.completion.interrupted {
            print_diagnostic("interrupted: the builds are not compared");
            return Ok(INTERRUPTED);
        }

        let took_s = started.elapsed().as_secs_f64();
        let mut comparison = Comparison {
            baseline: args.against.name().unwrap_or_default().to_owned(),
            change: args
                .start_cmd
                .clone()
                .or(args.at.endpoint.clone())
                .unwrap_or_default(),
            extent: format!(
                "{} in {took_s:.0} s, {} of them on the baseline too",
                counted(runs.len(), "case"),
                trial.case_count()
            ),
            entries: Vec::new(),
        };
        let report = self.report_of(&runs, Some(&change.setup), took_s);
        let (report, outcome) = conclude(&trial, report, &mut comparison);
        self.output
            .publish(&comparison, &report, &outcome, self.corpus)?;
        Ok(outcome.status)
    }
}

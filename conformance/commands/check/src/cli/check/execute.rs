//! Hands the cases to the engine, with a progress display and signal handling.

use std::cell::RefCell;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use lookback_case_format::case::Case;
use lookback_client::{RateLimitedTarget, Target};
use lookback_command::{CommandError, INTERRUPTED, Signals, print_diagnostic};
use lookback_engine::RerunPolicy;
use lookback_engine::pool::{Pool, TargetFactory};
use lookback_launch::no_tables::TableWatch;
use lookback_runner::run::{CaseResult, Options, TargetLost, Verdict};
use lookback_setup::owned::{Completion, supervise};
use lookback_setup::setup::TargetSetup;

use super::generated::Generation;
use super::schedule::Run;
use crate::check::Sparing;
use crate::cli::args::CheckArgs;
use crate::cli::progress::Progress;

/// Everything that reacts to results as they arrive: the progress bar, reruns, skipped cases and generated programs.
pub struct Steering<'a> {
    pub progress: RefCell<Progress>,
    pub reruns: RerunPolicy,
    pub sparing: Sparing<'a>,
    pub generation: Option<Generation<'a>>,
}

enum RunEnd {
    Whole,
    Interrupted,
    /// The target has become unreachable, for this reason.
    Lost(String),
}

/// Runs the cases and cleans up. After a signal the cases stop; a second signal ends the process.
pub async fn run_cases(
    args: &CheckArgs,
    setup: &TargetSetup,
    cases: &[&Case],
    options: &Options,
    steering: Steering<'_>,
    (signals, supervisor_signals): (Signals, Signals),
) -> Result<(Vec<CaseResult>, Completion), CommandError> {
    let owned = setup.own(&args.aws, &args.at, &options.prefix);
    let owned = owned.map(|it| it.resuming(options.keeper.clone()).announced());
    let guarded = owned.as_ref().map(|it| it.target.clone() as Arc<dyn Target>);
    let run = Run { args, setup, cases, options, steering: &steering, so_far: RefCell::default() };
    let work = async {
        let ended = match &setup.aws {
            Some(aws) => run.on_aws(aws, guarded, signals).await,
            None => run.until_signal(guarded, signals).await,
        };
        steering.progress.borrow().finish();
        ended
    };
    let (ended, mut completion) = supervise(&Vec::from_iter(&owned), supervisor_signals, Box::pin(work)).await?;
    let Some((mut runs, run_end)) = ended else {
        std::process::exit(INTERRUPTED.into());
    };
    completion.interrupted |= matches!(run_end, RunEnd::Interrupted);
    if owned.is_some() && completion.is_known_clean {
        // The final clean-up has deleted what individual cases could not.
        runs.iter_mut().for_each(|run| run.leftovers.clear());
    }
    match run_end {
        RunEnd::Lost(_) if completion.has_expired => {}
        // The verdicts so far are still reported, because they may have taken hours.
        RunEnd::Lost(why) if runs.iter().any(|it| it.verdict != Verdict::Indeterminate) => {
            print_diagnostic(&format!("ended early: {why}"));
            completion.has_lost_service = true;
        }
        RunEnd::Lost(why) => return Err(CommandError(why)),
        RunEnd::Whole | RunEnd::Interrupted => {}
    }
    Ok((runs, completion))
}

/// The pool of service processes for `case_count` cases. If given, requests go through `guarded`, a wrapper that
/// protects the resources which the run has not created.
pub fn pool(args: &CheckArgs, setup: &TargetSetup, guarded: Option<Arc<dyn Target>>, case_count: usize) -> Pool {
    let jobs = args.job_count(setup.description.movable_clock);
    if let Some((launcher, first)) = setup.started.clone() {
        return args.timed(Pool::started(launcher, first, jobs, jobs.min(case_count)));
    }
    let factory: TargetFactory = match guarded {
        Some(guarded) => Arc::new(move || guarded.clone()),
        None => setup.factory.clone(),
    };
    args.timed(Pool::of_target(factory, jobs))
}

impl Run<'_> {
    /// Abandons the running cases at a signal, or when the credentials expire, and keeps the results so far.
    async fn on_aws(
        &self,
        aws: &RateLimitedTarget,
        guarded: Option<Arc<dyn Target>>,
        mut signals: Signals,
    ) -> (Vec<CaseResult>, RunEnd) {
        let lost = |why: &str| RunEnd::Lost(format!("{why}; check whether the service can be reached"));
        aws.set_patient(true);
        let (results, run_end) = tokio::select! {
            biased;
            why = aws.until_expired() => (None, lost(why)),
            results = self.results(guarded) => match results {
                Ok(results) => (Some(results), RunEnd::Whole),
                Err(error) => (None, lost(&error.to_string())),
            },
            () = signals.next() => (None, RunEnd::Interrupted),
        };
        // The clean-up has its own retry limits.
        aws.set_patient(false);
        (results.unwrap_or_else(|| self.results_so_far()), run_end)
    }

    /// After a signal, the cases stop at their next step.
    async fn until_signal(&self, guarded: Option<Arc<dyn Target>>, mut signals: Signals) -> (Vec<CaseResult>, RunEnd) {
        let shared = self.options.shared.clone();
        let interrupt = tokio::spawn(async move {
            signals.next().await;
            shared.interrupted.store(true, Ordering::Relaxed);
        });
        let lost = |error: TargetLost| {
            let why = format!("{error}; check that the service still runs");
            (self.results_so_far(), why)
        };
        let results = match guarded {
            Some(guarded) => {
                let tables = Arc::new(TableWatch::new(guarded, &self.options.prefix));
                tokio::select! {
                    biased;
                    // No verdict says anything about a service that creates no table.
                    problem = tables.problem() => Err((Vec::new(), problem)),
                    results = self.results(Some(tables.clone())) => results.map_err(lost),
                }
            }
            None => self.results(None).await.map_err(lost),
        };
        interrupt.abort();
        match results {
            Err((results, why)) => (results, RunEnd::Lost(why)),
            Ok(results) if self.options.is_interrupted() => (results, RunEnd::Interrupted),
            Ok(results) => (results, RunEnd::Whole),
        }
    }
}

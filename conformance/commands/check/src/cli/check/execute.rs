//! Calls the runner with a progress display and signal handling.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use lookback_cases::aws::guard::{RunEnd, run_through};
use lookback_cases::case::Case;
use lookback_cases::run::{CaseResult, Options, PathQuestion, judge_many, run_on_instances};
use lookback_client::Target;
use lookback_command::{CommandError, INTERRUPTED, Signals};
use lookback_launch::no_tables::TableWatch;
use lookback_service::owned::{Completion, supervise};
use lookback_service::setup::TargetSetup;

use crate::check::judge_on_two_servers;
use crate::cli::args::CheckArgs;
use crate::cli::progress::Progress;

/// Who follows the results as they come.
pub struct Watch<'a> {
    pub progress: Progress,
    /// Spares the cases that cannot change its answer.
    pub question: Option<&'a dyn PathQuestion>,
}

impl Watch<'_> {
    pub fn of(progress: Progress) -> Self {
        Self {
            progress,
            question: None,
        }
    }
}

/// Runs the cases and cleans up. After a signal the cases stop; a second signal ends the process.
pub async fn run_cases(
    args: &CheckArgs,
    setup: &TargetSetup,
    cases: &[&Case],
    options: &Options,
    watch: Watch<'_>,
    (signals, supervisor_signals): (Signals, Signals),
) -> Result<(Vec<CaseResult>, Completion), CommandError> {
    let owned = setup.own(&args.aws, &args.at, &options.prefix);
    let owned = owned.map(|it| it.resuming(options.keeper.clone()).announced());
    let guarded = owned
        .as_ref()
        .map(|it| it.target.clone() as Arc<dyn Target>);
    let work = run_until_signal(args, setup, guarded, cases, options, watch, signals);
    let (result, mut completion) =
        supervise(&Vec::from_iter(&owned), supervisor_signals, work).await;
    let Some((mut runs, run_end)) = result else {
        std::process::exit(INTERRUPTED.into());
    };
    completion.interrupted |= run_end == RunEnd::Interrupted;
    if owned.is_some() && completion.is_known_clean {
        // The final clean-up has deleted what individual cases could not.
        runs.iter_mut().for_each(|run| run.leftovers.clear());
    }
    match run_end {
        // If the credentials expired, the verdicts so far are still reported, because they may have taken hours.
        RunEnd::Lost(why) if !completion.has_expired => Err(CommandError(why)),
        _ => Ok((runs, completion)),
    }
}

/// Runs the cases, through `guarded` if that is given.
async fn run_until_signal(
    args: &CheckArgs,
    setup: &TargetSetup,
    guarded: Option<Arc<dyn Target>>,
    cases: &[&Case],
    options: &Options,
    Watch {
        mut progress,
        question,
    }: Watch<'_>,
    mut signals: Signals,
) -> (Vec<CaseResult>, RunEnd) {
    let target = || guarded.clone().unwrap_or_else(|| setup.target());
    // All cases on one process share its movable clock, so concurrent ones would advance it under each other.
    let jobs = if setup.description.movable_clock && setup.started.is_none() {
        1
    } else {
        args.job_count(setup.description.movable_clock)
    };
    let on_case_done = |run: &CaseResult| progress.record_finished_case(run);
    if let Some(aws) = &setup.aws {
        let (runs, mut run_end) = run_through(
            target(),
            aws,
            cases,
            jobs,
            options,
            &mut signals,
            on_case_done,
        )
        .await;
        progress.finish();
        if let RunEnd::Lost(why) = &mut run_end {
            *why += "; check whether the service can be reached";
        }
        return (runs, run_end);
    }
    // The state that all cases share, which includes the interrupt flag.
    let shared = options.shared.clone();
    let interrupt = tokio::spawn(async move {
        signals.next().await;
        shared.interrupted.store(true, Ordering::Relaxed);
    });
    let runs = if let Some((launcher, first)) = &setup.started {
        run_on_instances(
            launcher,
            first.clone(),
            cases,
            question,
            jobs,
            options,
            on_case_done,
        )
        .await
    } else if setup.embedded_server.is_some() && cases.len() > 1 {
        // The target is the embedded reference server, so start a second one and split the cases between the two.
        judge_on_two_servers(
            target(),
            args.model_settings(),
            cases,
            options,
            on_case_done,
        )
        .await
    } else if let Some(guarded) = &guarded {
        let watch = Arc::new(TableWatch::new(guarded.clone(), &options.prefix));
        tokio::select! {
            biased;
            problem = watch.problem() => {
                progress.finish();
                interrupt.abort();
                return (Vec::new(), RunEnd::Lost(problem));
            }
            runs = judge_many(|| watch.clone() as Arc<dyn Target>, cases, jobs, options, on_case_done) => runs,
        }
    } else {
        judge_many(target, cases, jobs, options, on_case_done).await
    };
    progress.finish();
    interrupt.abort();
    match runs {
        Err(error) if setup.started.is_some() => (Vec::new(), RunEnd::Lost(error.to_string())),
        Err(error) => (
            Vec::new(),
            RunEnd::Lost(format!("{error}; check that the service still runs")),
        ),
        Ok(runs) if options.shared.interrupted.load(Ordering::Relaxed) => {
            (runs, RunEnd::Interrupted)
        }
        Ok(runs) => (runs, RunEnd::Whole),
    }
}

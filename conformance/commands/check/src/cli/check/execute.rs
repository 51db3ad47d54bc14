//! Hands the cases to the engine, with a progress display and signal handling.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use lookback_cases::case::Case;
use lookback_cases::run::{CaseResult, Options, TargetLost};
use lookback_client::{RateLimitedTarget, Target};
use lookback_command::{CommandError, INTERRUPTED, Signals};
use lookback_engine::pool::{Pool, TargetFactory};
use lookback_engine::{Engine, RerunPolicy};
use lookback_in_process::model::Model;
use lookback_launch::no_tables::TableWatch;
use lookback_service::owned::{Completion, supervise};
use lookback_service::setup::TargetSetup;

use super::generated::{self, Generation};
use crate::check::{Catalogue, Sparing, judge_on_two_servers};
use crate::cli::args::CheckArgs;
use crate::cli::progress::Progress;

/// What the results of a run lead to as they come: they are shown, and decide which cases run again or are left out.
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
    let guarded = owned
        .as_ref()
        .map(|it| it.target.clone() as Arc<dyn Target>);
    let run = Run {
        args,
        setup,
        cases,
        options,
        steering: &steering,
    };
    let work = async {
        let ended = match &setup.aws {
            Some(aws) => run.on_aws(aws, guarded, signals).await,
            None => run.until_signal(guarded, signals).await,
        };
        steering.progress.borrow().finish();
        ended
    };
    let (ended, mut completion) =
        supervise(&Vec::from_iter(&owned), supervisor_signals, Box::pin(work)).await;
    let Some((mut runs, run_end)) = ended else {
        std::process::exit(INTERRUPTED.into());
    };
    completion.interrupted |= matches!(run_end, RunEnd::Interrupted);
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

/// The processes of a service, of which `case_count` cases may each get one. Requests go through `guarded` if that is given.
pub fn pool(
    args: &CheckArgs,
    setup: &TargetSetup,
    guarded: Option<Arc<dyn Target>>,
    case_count: usize,
) -> Pool {
    let jobs = args.job_count(setup.description.movable_clock);
    if let Some((launcher, first)) = setup.started.clone() {
        return Pool::started(launcher, first, jobs, jobs.min(case_count));
    }
    let factory: TargetFactory = match guarded {
        Some(guarded) => Arc::new(move || guarded.clone()),
        None => setup.factory.clone(),
    };
    Pool::of_target(factory, jobs)
}

struct Run<'a> {
    args: &'a CheckArgs,
    setup: &'a TargetSetup,
    cases: &'a [&'a Case],
    options: &'a Options,
    steering: &'a Steering<'a>,
}

impl Run<'_> {
    fn pool(&self, guarded: Option<Arc<dyn Target>>) -> Arc<Pool> {
        Arc::new(pool(self.args, self.setup, guarded, self.cases.len()))
    }

    /// Abandons the running cases at a signal, or when the credentials expire, and keeps the results so far.
    async fn on_aws(
        &self,
        aws: &RateLimitedTarget,
        guarded: Option<Arc<dyn Target>>,
        mut signals: Signals,
    ) -> (Vec<CaseResult>, RunEnd) {
        let so_far = RefCell::new(Vec::new());
        let on_result = |result: &CaseResult| {
            // This target retries throttles itself, so no case has seen them.
            if aws.throttles() > 0 {
                self.options.note_throttle_of_others();
            }
            so_far.borrow_mut().push(result.clone());
        };
        let lost =
            |why: &str| RunEnd::Lost(format!("{why}; check whether the service can be reached"));
        let run_end = tokio::select! {
            biased;
            why = aws.until_expired() => lost(why),
            results = self.results(guarded, on_result) => match results {
                Ok(results) => return (results, RunEnd::Whole),
                Err(error) => lost(&error.to_string()),
            },
            () = signals.next() => RunEnd::Interrupted,
        };
        let mut so_far = so_far.into_inner();
        let ended = BTreeSet::from_iter(so_far.iter().map(|it| it.id.clone()));
        let unfinished = self.cases.iter().filter(|case| !ended.contains(&case.id));
        so_far.extend(unfinished.map(|case| CaseResult::unfinished(&case.id)));
        so_far.sort_by(|one, other| one.id.cmp(&other.id));
        (so_far, run_end)
    }

    /// After a signal, the cases stop at their next step.
    async fn until_signal(
        &self,
        guarded: Option<Arc<dyn Target>>,
        mut signals: Signals,
    ) -> (Vec<CaseResult>, RunEnd) {
        let shared = self.options.shared.clone();
        let interrupt = tokio::spawn(async move {
            signals.next().await;
            shared.interrupted.store(true, Ordering::Relaxed);
        });
        let lost = |error: TargetLost| format!("{error}; check that the service still runs");
        let results = match guarded {
            Some(guarded) => {
                let tables = Arc::new(TableWatch::new(guarded, &self.options.prefix));
                tokio::select! {
                    biased;
                    problem = tables.problem() => Err(problem),
                    results = self.results(Some(tables.clone()), |_| {}) => results.map_err(lost),
                }
            }
            None => self.results(None, |_| {}).await.map_err(lost),
        };
        interrupt.abort();
        match results {
            Err(why) => (Vec::new(), RunEnd::Lost(why)),
            Ok(results) if self.options.is_interrupted() => (results, RunEnd::Interrupted),
            Ok(results) => (results, RunEnd::Whole),
        }
    }

    /// Runs the cases and the generated programs, and tells `on_result` of each first result.
    async fn results(
        &self,
        guarded: Option<Arc<dyn Target>>,
        on_result: impl Fn(&CaseResult),
    ) -> Result<Vec<CaseResult>, TargetLost> {
        let (pool, steering) = (self.pool(guarded), self.steering);
        let on_result = |result: &CaseResult| {
            steering.progress.borrow_mut().record_finished_case(result);
            on_result(result);
        };
        let of_cases = self.run_listed(&pool, &on_result);
        let run_generated =
            async |cases: &[&Case]| Box::pin(self.run_generated(cases, &pool, &on_result)).await;
        let results = match &steering.generation {
            Some(generation) => Box::pin(generation.results(of_cases, run_generated)).await,
            None => of_cases.await,
        };
        self.setup.look_for_crashes().await;
        results
    }

    async fn run_listed(
        &self,
        pool: &Arc<Pool>,
        on_result: impl Fn(&CaseResult),
    ) -> Result<Vec<CaseResult>, TargetLost> {
        let (setup, cases, options) = (self.setup, self.cases, self.options);
        let reruns = &self.steering.reruns;
        if setup.embedded_server.is_some() && cases.len() > 1 {
            let model = self.args.model_settings();
            return judge_on_two_servers(setup.target(), model, cases, options, reruns, on_result)
                .await;
        }
        let engine = Engine::new(pool.clone(), options.clone(), reruns.clone());
        if !pool.is_started() {
            return engine.results(cases, on_result).await;
        }
        let catalogue = Catalogue::new(cases, &self.steering.sparing, pool);
        engine.results(&catalogue, on_result).await
    }

    async fn run_generated(
        &self,
        cases: &[&Case],
        pool: &Arc<Pool>,
        on_result: impl Fn(&CaseResult),
    ) -> Result<Vec<CaseResult>, TargetLost> {
        self.steering.progress.borrow().add_cases(cases.len());
        generated::register(cases, self.options);
        let mut options = self.options.clone();
        // A service that never deletes expired items would otherwise cost minutes, for what is no promise.
        options.policy.skips_real_timers = true;
        // Shrinking explains the failure of a generated program better than a second run does.
        let reruns = RerunPolicy {
            expectations: None,
            ..self.steering.reruns.clone()
        };
        let pool = self.pool_without_http().unwrap_or_else(|| pool.clone());
        Engine::new(pool, options, reruns)
            .results(cases, on_result)
            .await
    }

    /// The model behind the embedded server, which takes less than half the time without HTTP. A recording is of one target.
    fn pool_without_http(&self) -> Option<Arc<Pool>> {
        if self.setup.embedded_server.is_none() || self.options.shared.recorder().is_some() {
            return None;
        }
        let settings = self.args.model_settings();
        let identities = self.setup.description.identities.clone();
        let factory: TargetFactory = Arc::new(move || {
            Arc::new(Model::new(settings.clone()).with_identities(identities.clone()))
        });
        Some(Arc::new(Pool::of_target(factory, 1)))
    }
}

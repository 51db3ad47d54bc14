//! The order in which the cases and the generated programs of a run begin, and their results so far.
//!
//! A *load* is a case that sends calls at the full documented rate, or in a burst. It would disturb the other cases,
//! and a service that leaks the slots of a quota stays broken after it. On AWS and in a run of the promises, the loads
//! and the generated rate programs therefore run separately:
//!
//! | service | they run |
//! | --- | --- |
//! | AWS | first, while the account is quiet; its quotas are not tried, because each wave of jobs would take a quarter of an hour |
//! | with a movable clock | last |
//! | on a real clock | during the waits of the others, and the jobs in a row last |

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

use lookback_case_format::case::Case;
use lookback_case_format::case::rates::sends_load;
use lookback_client::Target;
use lookback_engine::pool::{Pool, TargetFactory};
use lookback_engine::{Engine, RerunPolicy};
use lookback_generator::RateKind;
use lookback_in_process::model::Model;
use lookback_runner::run::{CaseResult, Options, TargetLost, Verdict};
use lookback_setup::setup::TargetSetup;

use super::execute::{Steering, pool};
use super::generated;
use crate::check::promises::rates;
use crate::check::{Catalogue, judge_on_two_servers};
use crate::cli::args::CheckArgs;

type Results = Result<Vec<CaseResult>, TargetLost>;

pub(super) struct Run<'a> {
    pub args: &'a CheckArgs,
    pub setup: &'a TargetSetup,
    pub cases: &'a [&'a Case],
    pub options: &'a Options,
    pub steering: &'a Steering<'a>,
    /// The latest result of each case and of each program that was generated, in case the run ends early.
    pub so_far: RefCell<BTreeMap<String, CaseResult>>,
}

impl Run<'_> {
    /// Runs the cases and the generated programs. Requests go through `guarded` if that is given.
    pub async fn results(&self, guarded: Option<Arc<dyn Target>>) -> Results {
        let (steering, is_on_aws) = (self.steering, self.setup.aws.is_some());
        let has_movable_clock = self.setup.description.movable_clock;
        let pool = &Arc::new(pool(self.args, self.setup, guarded, self.cases.len()));
        // One engine gives the resources of all its batches different names.
        let engine = &Engine::new(pool.clone(), self.options.clone(), steering.reruns.clone());
        let sets_loads_apart = is_on_aws || steering.generation.is_some();
        let (loads, others): (Vec<&Case>, Vec<&Case>) =
            (self.cases.iter()).partition(|it| sets_loads_apart && sends_load(it));
        let (early_kinds, late_kinds): (&[_], &[_]) = match (is_on_aws, has_movable_clock) {
            (true, _) => (&[RateKind::Patterns], &[]),
            (false, true) => (&RateKind::ALL, &[]),
            (false, false) => (&[RateKind::Patterns], &[RateKind::Restores, RateKind::Exports]),
        };
        self.note_unfinished(self.cases);

        let of_others = Box::pin(async {
            let cases = self.run_listed(&others, pool, engine);
            let run = async |cases: &[&Case]| Box::pin(self.run_generated(cases, pool)).await;
            match &steering.generation {
                Some(generation) => generation.results(cases, run).await,
                None => cases.await,
            }
        });
        let of_rates = Box::pin(async {
            let mut results = Vec::new();
            for load in loads.chunks(1) {
                results.extend(match steering.generation {
                    Some(_) => self.run_unexplained(load, pool).await?,
                    None => self.run_listed(load, pool, engine).await?,
                });
            }
            results.extend(self.run_generated_rates(early_kinds, pool).await?);
            Ok(results)
        });
        let (mut results, more) = match (is_on_aws, has_movable_clock) {
            (true, _) => (of_rates.await?, of_others.await?),
            (false, true) => (of_others.await?, of_rates.await?),
            (false, false) => tokio::try_join!(of_others, of_rates)?,
        };
        results.extend(more);
        results.extend(Box::pin(self.run_generated_rates(late_kinds, pool)).await?);
        self.setup.look_for_crashes().await;
        results.sort_by(|one, other| one.id.cmp(&other.id));
        Ok(results)
    }

    /// The results of a run that ends early. A throttled pass counts as unfinished, because it needs a paced rerun.
    pub fn results_so_far(&self) -> Vec<CaseResult> {
        let results = self.so_far.take().into_values().map(|result| {
            let lacks_paced_run = self.options.shared.is_throttled(&result.id);
            match result.verdict {
                Verdict::Pass if lacks_paced_run => CaseResult::unfinished(&result.id),
                _ => result,
            }
        });
        results.collect()
    }

    async fn run_listed(&self, cases: &[&Case], pool: &Arc<Pool>, engine: &Engine) -> Results {
        let (setup, steering) = (self.setup, self.steering);
        let on_result = |it: &CaseResult| self.note_first(it);
        let results = if setup.embedded_server.is_some() && cases.len() > 1 {
            let (target, model) = (setup.target(), self.args.model_settings());
            judge_on_two_servers(target, model, cases, self.options, &steering.reruns, on_result).await?
        } else if pool.is_started() {
            let catalogue = Catalogue::new(cases, &steering.sparing, pool);
            engine.results(&catalogue, on_result).await?
        } else {
            engine.results(cases, on_result).await?
        };
        results.iter().for_each(|it| self.note(it));
        Ok(results)
    }

    async fn run_generated(&self, cases: &[&Case], pool: &Arc<Pool>) -> Results {
        let planned_count = self.steering.generation.as_ref().map_or(0, |it| it.search.take_planned_count());
        self.steering.progress.borrow().add_cases(planned_count);
        generated::register(cases, self.options);
        self.note_unfinished(cases);
        self.run_unexplained(cases, pool).await
    }

    /// Runs cases without the reruns that explain a failure. Shrinking explains a generated history better, and a load
    /// explains itself.
    async fn run_unexplained(&self, cases: &[&Case], pool: &Arc<Pool>) -> Results {
        let mut options = self.options.clone();
        // A service that never deletes expired items would otherwise cost minutes, although no promise covers that.
        options.policy.skips_real_timers = true;
        let reruns = RerunPolicy { expectations: None, ..self.steering.reruns.clone() };
        let pool = self.pool_without_http().unwrap_or_else(|| pool.clone());
        let engine = Engine::new(pool, options, reruns);
        let results = engine.results(cases, |it| self.note_first(it)).await?;
        results.iter().for_each(|it| self.note(it));
        Ok(results)
    }

    /// Runs the generated programs of these kinds, if the results so far leave the rates to be judged.
    async fn run_generated_rates(&self, kinds: &[RateKind], pool: &Arc<Pool>) -> Results {
        let is_open = !self.options.throttles().may_be_of_others && !self.options.is_interrupted();
        let Some(generation) = self.steering.generation.as_ref().filter(|_| is_open) else {
            return Ok(Vec::new());
        };
        let results = Vec::from_iter(self.so_far.borrow().values().cloned());
        let features = rates::features(self.cases, &results);
        let run = async |cases: &[&Case]| Box::pin(self.run_generated(cases, pool)).await;
        generation.search.run_rates(kinds, &features, &run).await
    }

    /// Direct access to a model like the embedded server's, which takes less than half the time of HTTP. `None` while
    /// recording, because a recording has a single target.
    fn pool_without_http(&self) -> Option<Arc<Pool>> {
        if self.setup.embedded_server.is_none() || self.options.shared.recorder().is_some() {
            return None;
        }
        let settings = self.args.model_settings();
        let identities = self.setup.description.identities.clone();
        let factory: TargetFactory =
            Arc::new(move || Arc::new(Model::new(settings.clone()).with_identities(identities.clone())));
        Some(Arc::new(Pool::of_target(factory, 1)))
    }

    fn note_unfinished(&self, cases: &[&Case]) {
        for case in cases {
            self.note(&CaseResult::unfinished(&case.id));
        }
    }

    fn note_first(&self, result: &CaseResult) {
        let progress = &self.steering.progress;
        progress.borrow_mut().record_finished_case(result);
        self.note(result);
    }

    fn note(&self, result: &CaseResult) {
        let mut so_far = self.so_far.borrow_mut();
        so_far.insert(result.id.clone(), result.clone());
    }
}

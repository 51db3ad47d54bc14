//! Runs test cases on a mutant.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use lookback_case_format::case::Case;
use lookback_check::cli::{CheckArgs, Profile};
use lookback_client::{Identities, Need, Target};
use lookback_engine::judge_many;
use lookback_in_process::model::Model as ModelTarget;
use lookback_in_process::reference;
use lookback_reference::Settings;
use lookback_runner::run::{CaseResult, Options, Policy, Verdict};
use tokio::runtime::{Builder, Runtime};

use crate::hooks::modified_target::ModifiedTarget;
use crate::model::{Behaviour, Mutation, mutated_backend, stacked_backend, target, unmodified};
use crate::mutant::{Layer, Mutant};

/// Runs cases on the mutant that `layer` defines. Each case gets a new service, except over HTTP, where they share one.
pub fn run(layer: &Layer, cases: &[&Case]) -> Vec<CaseResult> {
    let options = options();
    match layer {
        Layer::Model(_) | Layer::ExportFiles(_) | Layer::ImportSources(_) => {
            judge_each(|| Arc::new(target(layer)), cases, &options)
        }
        Layer::Http(_) => {
            let runtime = Builder::new_current_thread().enable_all().build().unwrap();
            let started = reference::start(Settings::default(), Identities::default());
            let started = runtime.block_on(started).unwrap();
            let endpoint = Arc::new(started.endpoint);
            let target: Arc<dyn Target> = Arc::new(Mutation::of(layer).around(endpoint, layer));
            let runs = judge_many(move || Arc::clone(&target), cases, 1, &options, |_| {});
            let runs = runtime.block_on(runs).unwrap();
            runtime.block_on(started.running.shutdown());
            runs
        }
    }
}

/// Runs cases as `check --profile quick` does on a service whose clock cannot be advanced. Waits are simulated, but
/// count towards the time limits.
pub fn run_quick_profile(behaviour: &Behaviour, cases: &[Case]) -> Vec<CaseResult> {
    let quick = CheckArgs { profile: Profile::Quick, ..CheckArgs::default() };
    // `false`: the clock cannot be advanced.
    let fits_profile = |case: &&Case| quick.has_time_for(case, false);
    let cases: Vec<&Case> = cases.iter().filter(fits_profile).collect();
    let options = Options { wait_s_max: quick.wait_s_max(), poll_s_max: quick.poll_s_max(), ..options() };
    let real_clock_target = || {
        modified_target(model(behaviour), |target| {
            target.description.movable_clock = false;
            target.description.lacks = [Need::MovableClock].into();
        })
    };
    judge_each(real_clock_target, &cases, &options)
}

/// Runs one case on a mutant of the model, and interrupts the run as soon as the case has its first result.
pub fn run_and_interrupt(layer: &Layer, case: &Case) -> CaseResult {
    let Layer::Model(behaviour) = layer else {
        panic!("not a mutant of the model");
    };
    let (options, cases) = (options(), [case]);
    let interrupt = |_: &CaseResult| options.shared.interrupted.store(true, Ordering::Relaxed);
    let target = model(behaviour);
    let runs = judge_many(move || target.clone(), &cases, 1, &options, interrupt);
    runtime().block_on(runs).unwrap().remove(0)
}

/// Runs cases, each on a new target.
pub fn judge(target: impl Fn() -> Arc<dyn Target>, cases: &[&Case]) -> Vec<CaseResult> {
    judge_each(target, cases, &options())
}

/// Runs one case on a mutant of the model, as a smoke run without expectations does.
pub fn judge_at_first_look(mutant: &Mutant, case: &Case) -> CaseResult {
    let Layer::Model(behaviour) = &mutant.layer else {
        panic!("not a mutant of the model");
    };
    let options = Options { policy: Policy { repeats_unexplained_loss: true, ..Policy::default() }, ..options() };
    judge_each(|| model(behaviour), &[case], &options).remove(0)
}

/// Runs one case as the gate does, under new names, on a model with all these behaviours.
pub fn judge_beside_baseline(behaviours: &[Behaviour], case: &Case) -> CaseResult {
    let options = Options { policy: Policy { makes_every_check: true, ..Policy::default() }, ..Options::new() };
    let target = || Arc::new(ModelTarget::with(Box::new(stacked_backend(&unmodified(), behaviours)))) as _;
    judge_each(target, &[case], &options).remove(0)
}

/// Runs one case on a target.
pub fn run_on(target: Arc<dyn Target>, case: &Case) -> CaseResult {
    judge_each(|| Arc::clone(&target), &[case], &options()).remove(0)
}

/// The ids of the cases that fail.
pub fn failures(runs: &[CaseResult]) -> Vec<String> {
    let failed = runs.iter().filter(|run| run.verdict == Verdict::Fail);
    failed.map(|run| run.id.clone()).collect()
}

/// Runs the cases one after the other. `target` is called to get the service for each.
fn judge_each(target: impl Fn() -> Arc<dyn Target>, cases: &[&Case], options: &Options) -> Vec<CaseResult> {
    let (runtime, mut results) = (runtime(), Vec::new());
    for case in cases.chunks(1) {
        let target = target();
        let result = judge_many(move || target.clone(), case, 1, options, |_| {});
        results.extend(runtime.block_on(result).unwrap());
    }
    results.sort_by(|one, other| one.id.cmp(&other.id));
    results
}

pub fn model(behaviour: &Behaviour) -> Arc<dyn Target> {
    Arc::new(ModelTarget::with(Box::new(mutated_backend(behaviour))))
}

fn modified_target(inner: Arc<dyn Target>, change: impl FnOnce(&mut ModifiedTarget)) -> Arc<dyn Target> {
    let mut target = ModifiedTarget::new(inner);
    change(&mut target);
    Arc::new(target)
}

/// A model in this process has its own clock, so the runner's pauses in real time are skipped.
pub fn runtime() -> Runtime {
    let mut builder = Builder::new_current_thread();
    builder.enable_time().start_paused(true).build().unwrap()
}

fn options() -> Options {
    Options { prefix: "mutant".to_owned(), ..Options::new() }
}

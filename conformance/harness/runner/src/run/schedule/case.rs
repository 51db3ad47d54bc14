//! Runs one attempt at a case: checks its requirements, prepares its tables, runs its steps, and cleans up.

use std::time::Instant;

use lookback_case_format::case::{Case, Expectation, Raw};
use lookback_case_format::program::{Action, Program};
use lookback_client::{Need, Operation, Target};
use lookback_findings::finding::StepId;
use lookback_findings::verdict::reason::{Prerequisite, Reason};
use lookback_findings::verdict::{CaseResult, Verdict};
use lookback_judge::journal::{Fact, Stop};
use lookback_launch::started::Outage;
use lookback_stored_files::recording::JournalWriter;

use super::attempt::{self, AttemptPlan};
use super::outage::{PROCESS_ENDED, Watch};
use crate::run::observe::env::Env;
use crate::run::observe::passed_over::judge_passed_over;
use crate::run::observe::session::Session;
use crate::run::observe::source_scan::check_sources;
use crate::run::steps::notes::note_outcome;
use crate::run::steps::prepare::prepare;
use crate::run::steps::step::run_steps;
use crate::run::steps::suspend;
use crate::run::steps::teardown::clean_up;
use crate::run::{CreatedResources, Options, TargetLost};

/// Runs a case. `number` makes its resource names unique within the run.
///
/// # Errors
/// The target has become unreachable.
pub async fn judge_case(
    target: &dyn Target,
    case: &Case,
    number: usize,
    options: &Options,
) -> Result<CaseResult, TargetLost> {
    judge_program(target, case.program(), number, options).await
}

pub async fn judge_program(
    target: &dyn Target,
    program: &Program,
    number: usize,
    options: &Options,
) -> Result<CaseResult, TargetLost> {
    attempt::run_alone(target, program, number, options, &JournalWriter::default()).await
}

/// Returns the result, and the plan of a further attempt if that could give a more reliable one.
pub async fn run_attempt(
    env: Env<'_>,
    number: usize,
    plan: AttemptPlan,
) -> Result<(CaseResult, Option<AttemptPlan>), TargetLost> {
    let Env { program, options, .. } = env;
    let started = Instant::now();
    let timed = |run| CaseResult { took_s: (started.elapsed().as_secs_f64() * 1000.0).round() / 1000.0, ..run };
    let store = options.keeper.as_deref();
    if let Some(why) = unmet_requirement(env.target, program, options) {
        let run = CaseResult::ended(&program.id, Verdict::Unsupported, why);
        if let Some(store) = store {
            store.record_verdict(&run, &CreatedResources::default());
        }
        return Ok((run, None));
    }
    let mut session = Session::new(env, number, plan);
    let watch = Watch::begin(env);
    let process_ended = || Err(Stop::Indeterminate(PROCESS_ENDED.into()));
    let outcome = match store.and_then(|store| Some((store, store.waiting(&program.id)?))) {
        None => {
            let steps = Box::pin(prepare_and_run_steps(&mut session));
            watch.over(steps).await.unwrap_or_else(process_ended)
        }
        Some((store, suspended)) => {
            let (_, _, waiting) = &suspended;
            let pending = suspend::pending(&program.id, waiting);
            match suspend::resume(&mut session, store, suspended).await {
                Ok(Some(())) => run_remaining_steps(&mut session).await,
                // The case is not due yet.
                Ok(None) => return Ok((timed(pending), None)),
                Err(stop) => Err(stop),
            }
        }
    };
    let outage = Box::pin(watch.after_steps(&session, &outcome)).await;
    let outcome = match (outcome, store) {
        _ if outage.is_some() => process_ended(),
        (Err(Stop::TargetLost(why)), _) => return Err(TargetLost(why)),
        // Suspend only if no write may have been applied twice: the invocation that resumes the case would not know
        // about it.
        (Err(Stop::Suspend(suspension)), Some(store)) if session.attempt.ambiguous_write.is_none() => {
            match suspend::suspend(&mut session, store, suspension).await {
                Ok(run) => return Ok((timed(run), None)),
                Err(stop) => Err(stop),
            }
        }
        (Err(Stop::Fail(mut failure)), _) => {
            let output = &mut session.observers.output;
            output.show(env, &session.at, &mut failure);
            Err(Stop::Fail(failure))
        }
        (outcome, _) => outcome,
    };
    session.note(Fact::Omitted(session.resources.omitted_indexes.features()));
    session.note(Fact::Ended(outcome));
    let run = timed(env.journal.current().result(program));
    Ok(Box::pin(finish_attempt(session, watch, outage, run)).await)
}

/// Completes the result of an attempt whose steps have ended, and cleans up. `outage` says at which step the service
/// went down.
async fn finish_attempt(
    mut session: Session<'_>,
    watch: Watch<'_>,
    mut outage: Option<(Outage, StepId)>,
    run: CaseResult,
) -> (CaseResult, Option<AttemptPlan>) {
    let env = session.env;
    let can_scan_sources = session.tracker().is_some();
    let attempt = &mut session.attempt;
    let mut run = match outage {
        Some(_) => run,
        None => attempt.conclude(env, can_scan_sources, run),
    };
    let keeps_variables = env.policy().keeps_variables && run.check_log.calls.is_complete;
    run.check_log.variables = keeps_variables.then(|| session.bindings.values().clone());
    run.check_log.was_restarted = env.instance.is_some_and(|it| it.was_restarted() || env.program.has_restarts());
    let mut run = attempt.with_unrepeated(env.journal, run);
    let next_plan = attempt.next_plan.take();
    env.journal.note(Fact::CleanUp);
    if env.journal.is_replay() {
        return (run, None);
    }
    if outage.is_none() {
        let cleaned_up = Box::pin(save_verdict_and_clean_up(session, run.clone()));
        if let Some(run) = watch.over(env.slot.lend_if_slow(cleaned_up)).await {
            return (run, next_plan);
        }
        let step = StepId::of_any_call("steps/any", Operation::Other("clean-up"));
        outage = watch.outage().map(|it| (it, step));
    }
    if let Some((outage, step)) = outage {
        watch.note(&mut run, outage, &step);
    }
    (run, None)
}

/// Deletes the case's resources. With `--resume`, the verdict is saved first, because it may have taken days to reach,
/// and a case that can be resumed again keeps its resources.
async fn save_verdict_and_clean_up(session: Session<'_>, run: CaseResult) -> CaseResult {
    let Env { target, options, .. } = session.env;
    let id = &session.env.program.id;
    let Some(store) = options.keeper.as_deref() else {
        let leftovers = clean_up(session.resources.created, target, options).await;
        return CaseResult { leftovers, ..run };
    };
    let has_verdict = run.verdict != Verdict::Indeterminate;
    let is_interrupted = options.is_interrupted();
    if !has_verdict && !run.is_late() && store.waiting(id).is_some() {
        // Nothing has changed since the case was suspended, so it can be resumed again.
        return run;
    }
    // If this invocation ends before the paced run, the next one has to run the case again.
    let needs_paced_run =
        run.verdict != Verdict::Fail && options.shared.is_throttled(id) && !session.calls.pacer.runs_alone();
    if !needs_paced_run && (has_verdict || !(is_interrupted || store.was_continued(id))) {
        store.record_verdict(&run, &CreatedResources::of(&session.resources.created));
    }
    let leftovers = clean_up(session.resources.created, target, options).await;
    let run = CaseResult { leftovers, ..run };
    if !has_verdict && (is_interrupted || store.was_continued(id)) {
        store.reopen(id);
    } else if run.leftovers.is_empty() {
        store.record_cleanup(id);
    }
    run
}

async fn prepare_and_run_steps(session: &mut Session<'_>) -> Result<(), Stop> {
    session.calls.pacer.begin(session.env);
    session.observers.output.skip(session.env);
    let outcome = prepare(session).await;
    note_outcome(session, &outcome);
    judge_passed_over(session, &outcome);
    outcome?;
    run_remaining_steps(session).await
}

/// Runs the steps from the first one, or from the resume point of a suspended case.
async fn run_remaining_steps(session: &mut Session<'_>) -> Result<(), Stop> {
    session.at.location.push("steps".to_owned());
    session.observers.output.skip(session.env);
    let program = session.env.program;
    let outcome = run_steps(session, &program.steps).await;
    if matches!(outcome, Ok(()) | Err(Stop::Blocked)) && !session.calls.meanwhile.has_ended_amid_writes(&session.at) {
        check_sources(session).await;
    }
    outcome?;
    // A case that tests a write has not passed if that write was unsupported, and a detour has replaced it.
    match session.calls.detours.unsupported.take() {
        Some(why)
            if !program.has_generated_data()
                && !program.takes_detours
                && session.env.journal.current().failures().next().is_none() =>
        {
            Err(Stop::Unsupported(why))
        }
        _ => Ok(()),
    }
}

/// The reason why the target cannot run the case, if that is known without a request.
fn unmet_requirement(target: &dyn Target, program: &Program, options: &Options) -> Option<Reason> {
    let description = target.describe();
    let is_lacking = |need: &&Need| description.lacks.contains(need);
    if let Some(need) = program.needs.iter().find(is_lacking) {
        return Some(match need {
            Need::MovableClock => Prerequisite::MovableClock.reason(),
            Need::TwoAccounts => Prerequisite::TwoAccounts.reason(),
            Need::TwoRegions => Prerequisite::TwoRegions.reason(),
        });
    }
    if !program.buckets.is_empty() && target.buckets().is_none() {
        return Some(Prerequisite::S3.reason());
    }
    let mut shutdowns = program.faults().filter_map(|it| it.shutdown());
    if shutdowns.any(|it| target.stop_and_start(it).is_none()) {
        return Some(Prerequisite::Restarts.reason());
    }
    let can_wait = description.movable_clock || options.keeper.is_some();
    if !can_wait && program.waits_s_without_lag() > options.wait_s_max {
        return Some(Prerequisite::MovableClock.reason());
    }
    (!description.http && program.steps.iter().any(needs_http)).then(|| Prerequisite::Http.reason())
}

/// Whether a step sets or checks the HTTP method, path or headers.
fn needs_http(step: &Action) -> bool {
    let looks_at_http = |it: &Option<Expectation>| it.iter().any(Expectation::looks_at_http);
    let is_http = |header: &String| !header.eq_ignore_ascii_case("x-amz-target");
    let overrides = |it: &Raw| it.method.is_some() || it.path.is_some() || it.headers.keys().any(is_http);
    match step {
        Action::Call(call) => {
            let expectations = [&call.expect, &call.until, &call.always];
            call.raw.iter().any(overrides) || expectations.into_iter().any(looks_at_http)
        }
        Action::Pages(pages) => looks_at_http(&pages.expect),
        Action::Each(each) => each.steps.iter().any(needs_http),
        _ => false,
    }
}

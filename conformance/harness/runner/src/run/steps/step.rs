//! Runs a list of steps in order.

use std::time::Instant;

use futures::future::BoxFuture;
use lookback_case_format::case::{CallStep, WaitStep};
use lookback_case_format::program::Action;
use lookback_findings::sync::lock;
use lookback_judge::journal::{Fact, FindingRole, Stop};
use lookback_judge::judge::response;
use lookback_judge::tracker::evidence::TableEvidence;

use super::aftermath;
use super::call::run_call;
use super::each::run_each;
use super::export::run_export;
use super::files::{run_object, run_objects, run_put};
use super::generated::write::run_write;
use super::items::run_items;
use super::mismatch::handle_step_failure;
use super::notes::{note_job, note_outcome};
use super::pages::run_pages;
use super::suspend::next_resume_index;
use super::table::run_table;
use super::values::run_let;
use super::wait::run_wait;
use crate::run::observe::detour::past_write;
use crate::run::observe::faults::run_restart;
use crate::run::observe::passed_over::judge_passed_over;
use crate::run::observe::session::Session;
use crate::run::observe::source_scan::before_step;
use crate::run::observe::throttling::load::{is_load, run_load};

/// Runs the steps. If one ends the case, the cursor still points to it.
pub fn run_steps<'s>(session: &'s mut Session<'_>, steps: &'s [Action]) -> BoxFuture<'s, Result<(), Stop>> {
    Box::pin(async move {
        let first_index = next_resume_index(&mut session.at).unwrap_or(0);
        for (index, step) in steps.iter().enumerate().skip(first_index) {
            session.env.check_interrupted()?;
            session.at.enter(index.to_string(), index);
            let position = session.at.id().position;
            if session.attempt.plan.omitted.contains(&position) {
                session.at.leave();
                continue;
            }
            let remaining = steps.get(index..).unwrap_or_default();
            run_and_judge(session, step, remaining).await?;
            session.at.leave();
        }
        Ok(())
    })
}

/// Runs `step`, the first of the `remaining` ones, and notes its outcome. Returns `Ok` if the case can go on.
async fn run_and_judge(session: &mut Session<'_>, step: &Action, remaining: &[Action]) -> Result<(), Stop> {
    let env = session.env;
    session.at.begin(step);
    if !step.writes_items() {
        session.note(TableEvidence::Held);
    }
    let description = match step {
        Action::Wait(WaitStep { why: Some(why), .. }) => format!("{} ({why})", session.at.label),
        Action::Round(_) => "generated writes".to_owned(),
        _ => session.at.label.clone(),
    };
    let current_steps = &env.shared().current_steps;
    lock(current_steps).insert(env.program.id.clone(), (Instant::now(), description));
    before_step(session, remaining).await;
    let meanwhile = &mut session.calls.meanwhile;
    meanwhile.plan(env, &session.at, &session.bindings, remaining);
    let before = aftermath::tables_before(session, step).await;
    let is_beside_job = session.observers.source_scans.is_beside_job;
    let output = &mut session.observers.output;
    output.skip_before(env, step, is_beside_job);
    session.calls.fault = step.call().and_then(|it| it.fault);

    let mut outcome = run_step(session, step).await;

    session.observers.source_scans.after_step(step);
    lock(current_steps).remove(&env.program.id);
    note_outcome(session, &outcome);
    judge_passed_over(session, &outcome);
    if env.policy().makes_every_check {
        note_job(session, step);
    }
    if let Err(stop) = outcome {
        outcome = past_write(session, step, stop.clone()).await;
        if let (Ok(()), Stop::Fail(findings)) = (&outcome, stop) {
            session.note(Fact::Wrong(FindingRole::BesideBaseline, findings));
        }
    }
    match outcome {
        Err(Stop::Fail(findings)) => Box::pin(handle_step_failure(session, step, findings, before)).await?,
        outcome => outcome?,
    }
    if step.writes_items() {
        session.observers.output.skip(env);
    }
    Ok(())
}

async fn run_step(session: &mut Session<'_>, step: &Action) -> Result<(), Stop> {
    match step {
        Action::Call(step) if is_load(step) => Box::pin(run_load(session, step)).await,
        Action::Call(step) => run_call_past_invariant_failure(session, step).await,
        Action::Round(step) => run_write(session, step).await,
        Action::Restart(step) => Box::pin(run_restart(session, step)).await,
        Action::Wait(step) => {
            session.note_time().await;
            let outcome = run_wait(session, step).await;
            session.note_time().await;
            outcome
        }
        Action::Table(step) => run_table(session, step).await,
        Action::Items(step) => run_items(session, step).await,
        Action::Pages(step) => run_pages(session, step).await,
        Action::Put(step) => run_put(session, step).await,
        Action::Objects(step) => run_objects(session, step).await,
        Action::Object(step) => run_object(session, step).await,
        Action::Export(step) => run_export(session, step).await,
        Action::Let(step) => run_let(session, step).await,
        Action::Each(step) => run_each(session, step).await,
    }
}

/// Runs a `call` step. If an intermediate response of its poll violates the invariant in `always`, that is recorded and
/// the poll continues without the invariant, because later steps need the awaited state.
async fn run_call_past_invariant_failure(session: &mut Session<'_>, step: &CallStep) -> Result<(), Stop> {
    let outcome = run_call(session, step).await;
    // A program loses nothing if the service does not offer a read that it only observes.
    let is_optional = step.observe && step.bind.is_empty() && step.call.access().is_read();
    if is_optional && session.env.program.takes_detours && matches!(outcome, Err(Stop::Unsupported(_))) {
        return Ok(());
    }
    let (Err(Stop::Fail(failure)), Some(_), None) = (&outcome, &step.always, &session.env.program.unspecified) else {
        return outcome;
    };
    // A write is handled by `past_write` instead, which replaces it by plain writes.
    if step.call.writes_items() && session.env.program.takes_detours {
        return outcome;
    }
    let always = session.expectation(&step.always).await?.unwrap_or_default();
    let answer = session.calls.last_answer();
    // Return any failure that the invariant did not cause.
    let mut of_invariant = failure.clone();
    of_invariant.0.iter_mut().for_each(|it| it.plainer = None);
    if answer.is_none_or(|it| session.findings(response::findings(&always, it)) != of_invariant) {
        return outcome;
    }
    session.record_mismatch(failure.clone());
    let mut step = step.clone();
    step.always = None;
    run_call(session, &step).await
}

//! A case continues past a mismatch that later steps do not depend on, so that a small defect does not hide a loss of
//! data.
//!
//! The case ends once the service is no longer in the state that later steps assume: a write had an unexpected outcome,
//! an awaited state was not reached, or a write needs a value that the service did not return.

use lookback_case_format::program::Action;
use lookback_case_format::recovery_paths;
use lookback_case_format::recovery_paths::compares_data;
use lookback_client::Operation::{ListBackups, RestoreTableFromBackup};
use lookback_findings::finding::{Finding, Findings};
use lookback_findings::words;
use lookback_judge::journal::mismatches::blocks_recovery;
use lookback_judge::journal::{Fact, Gap, Stop};
use lookback_judge::judge::insight;

use super::aftermath;
use super::continuation::{can_continue_after, is_read, lists_backup, requested_backups};
use super::failed_import::explain_by_import;
use crate::run::Answer;
use crate::run::observe::session::Session;
use crate::run::observe::twins::repeat_read;
use crate::run::observe::variables::nothing_to_bind;

/// Blames and records the failure of a step. Returns `Ok` if the case can continue.
pub async fn handle_step_failure(
    session: &mut Session<'_>,
    step: &Action,
    mut failure: Findings,
    before: Option<aftermath::Tables>,
) -> Result<(), Stop> {
    let program = session.env.program;
    let index = session.at.index();
    repeat_read(session, step, &mut failure).await;
    lookback_judge::blame::name_path(program, index.unwrap_or(0), step, &mut failure);
    lookback_judge::blame::follow_table(step, session.env.journal.current().failures(), &mut failure);
    // A case whose right response is unknown does not continue after a mismatch.
    if program.unspecified.is_some() {
        return Err(Stop::Fail(failure));
    }
    if let Some(first) = failure.0.first_mut().filter(|it| it.insight.is_none()) {
        first.insight = insight::of_rejection(program, step, first);
    }
    explain_by_import(session, step, &mut failure).await;
    // A step that lacks a value from an earlier, failed step is skipped instead of failing too.
    let missing = session.at.missing_variable.take();
    if let Some(name) = &missing
        && session.env.journal.current().is_unbound(name)
    {
        return skip_dependent_step(session, step);
    }
    let answer = session.calls.last_answer().cloned();
    let findings = failure.counted();
    // Wrong items after an injected fault end the case. Blame may replay a table's writes on a new table (its *twin*),
    // but without the faults, so it could not distinguish later consequences from a new defect.
    let mut earlier = program.steps.iter().take(index.unwrap_or(0));
    let has_had_fault = earlier.any(|it| it.fault().is_some());
    let continues = can_continue_after(step, &findings, answer.as_ref())
        && !(has_had_fault && failure.has_wrong_items())
        && !has_waited_in_vain(session, step);
    let blocking_cause =
        findings.iter().find(|it| blocks_recovery(program, index, step, it)).map(|it| words::cause(it));
    let items_not_read = compares_data(step) && findings.iter().any(|it| it.is_wrong_status_or_error());
    let is_invalid = step.wants_error() || findings.iter().any(|it| it.is_wrong_acceptance());
    let is_sent_once = matches!(step, Action::Call(_) | Action::Round(_)) && !step.polls();
    let is_unrejected = !continues && is_sent_once && is_invalid && step.bound().next().is_none();
    if is_unrejected || (continues && missing.is_none()) {
        session.note_checked();
    }
    if continues {
        let exchange = session.calls.last_exchange.as_ref();
        let requested = exchange.and_then(requested_backups);
        let has_only_others =
            answer.as_ref().is_some_and(lists_backup) && requested.as_ref().is_some_and(|it| !lists_backup(it));
        if has_only_others {
            step.bound().for_each(|(name, _)| unbind(session, name));
        } else {
            let usable = requested.filter(lists_backup).or(answer);
            bind_usable_values(session, step, usable.as_ref(), &mut failure);
        }
    }
    session.record_mismatch(failure);
    if !continues || items_not_read {
        session.note(Fact::NotCompared(Gap { blocking_cause, continues }));
    }
    if continues || (is_unrejected && aftermath::look_and_undo(session, step, before).await) {
        return Ok(());
    }
    if is_unrejected {
        let can_be_watched = aftermath::can_watch(program, step);
        session.note(Fact::NotRejected { can_be_watched });
    }
    Err(Stop::Blocked)
}

/// Whether a random program or a fixed scenario has spent real time polling for a backup that was never listed. It
/// would wait as long for each further backup.
fn has_waited_in_vain(session: &Session<'_>, step: &Action) -> bool {
    let exchange = session.calls.last_exchange.as_ref();
    session.env.program.takes_detours
        && !session.env.has_movable_clock()
        && step.polls()
        && step.operation() == Some(ListBackups)
        && !(exchange.and_then(requested_backups)).is_some_and(|it| lists_backup(&it))
}

/// Skips a step that needs a value from a failed one. Ends the case unless the step is read-only and is not a polled
/// call.
fn skip_dependent_step(session: &mut Session<'_>, step: &Action) -> Result<(), Stop> {
    let continues = is_read(step) && !step.polls();
    if !continues || compares_data(step) {
        let is_restore = step.operation() == Some(RestoreTableFromBackup);
        let starts_recovery = recovery_paths::started_by(session.env.program, step).is_some();
        session.note(Fact::NotCompared(Gap {
            blocking_cause: (is_restore && starts_recovery).then(|| "there is no backup to restore".to_owned()),
            continues,
        }));
    }
    step.defined_variables().for_each(|it| unbind(session, it));
    if continues { Ok(()) } else { Err(Stop::Blocked) }
}

fn unbind(session: &mut Session<'_>, name: &str) {
    session.bindings.take(name);
    session.note(Fact::Unbound(name.to_owned()));
}

/// Binds the values that are still usable in the response of a failed step.
fn bind_usable_values(session: &mut Session<'_>, step: &Action, answer: Option<&Answer>, failure: &mut Findings) {
    for (name, pointer) in step.bound() {
        let affects_value =
            |it: &Finding| it.is_wrong_status_or_error() || it.pointer().is_some_and(|it| pointer.starts_with(it));
        let differs = failure.counted().into_iter().any(affects_value);
        match answer.and_then(|answer| answer.at(pointer)) {
            // A mismatching value is kept unless it is a number: an ARN in an unexpected format still works, but a
            // wrong timestamp would make later steps expect the wrong items.
            Some(value) if !differs || !value.is_number() => session.bindings.set(name, value.clone()),
            _ => {
                unbind(session, name);
                if !differs && matches!(step, Action::Call(_)) {
                    let missing = nothing_to_bind(name, pointer);
                    failure.0.push(Finding { step: session.at.id(), ..missing });
                }
            }
        }
    }
}

//! The `call` step: sends one request exactly as written, and checks, polls or records the response.

use lookback_case_format::case::step::OtherCaller;
use lookback_case_format::case::{CallStep, Expectation};
use lookback_client::pagination::short_page::ShortPage;
use lookback_client::{Caller, Request};
use lookback_findings::finding::Finding;
use lookback_judge::journal::Stop;
use lookback_judge::judge::response;
use serde_json::Value;

use super::continuation::{lists_backup, requested_backups};
use super::early_expiry::{note_early_expiries, stop_after_early_expiry};
use super::expiry_control::judge_unmet_precondition;
use super::generated::invalid_case;
use super::shared_prefix::separate_export;
use crate::run::Answer;
use crate::run::observe::detour::past_rejected_lookup;
use crate::run::observe::poll::Poll;
use crate::run::observe::propagation::{temporary_error_s, wait_for_propagation};
use crate::run::observe::session::Session;
use crate::run::observe::short_page::{FULL_PAGE_TRIES, fill_page, is_about_page_size, lacks_only_capacity};
use crate::run::observe::throttling::is_caused_by_job;
use crate::run::observe::transient::{
    TransientStatus, ignoring_backup_progress, run_control_attempt, verify_status_held,
};

/// The default time limit of a polling step (`within_s`), in seconds.
pub const CALL_WITHIN_S: f64 = 60.0;

pub async fn run_call(session: &mut Session<'_>, step: &CallStep) -> Result<(), Stop> {
    // Only a case that was never validated has such a call.
    if step.call.is_of_runner() {
        return Err(invalid_case(session, "this step is malformed"));
    }
    let request = build_request(session, step).await?;
    separate_export(session, &request).await?;
    let transient = session.attempt.transient_status.take();
    let transient = transient.map(|it| it.before_step(step));
    let is_sighting = transient.is_none() && TransientStatus::is_sighted_by(step);
    let sent_at_s = match TransientStatus::may_be_triggered_by(&request) || is_sighting {
        true => session.env.clock_s().await?,
        false => 0.0,
    };
    let transient = match is_sighting {
        true => TransientStatus::sighted(&request, sent_at_s),
        false => transient,
    };
    let answer = match &step.until {
        Some(_) => poll_until(session, step, &request, transient.as_ref()).await,
        None => call_once(session, step, &request, transient.as_ref()).await,
    };
    // Track a short-lived status, such as CREATING, even after a mismatch, because the case may continue.
    let last_answer = session.calls.last_answer();
    let has_to_succeed = !step.observe && !step.expects_error() && step.raw.is_none();
    if has_to_succeed && last_answer.is_some_and(|it| it.not_implemented().is_some()) {
        let env = session.env;
        env.lacks().note_refused(env.program, &request);
    }
    let triggered = last_answer.and_then(|answer| TransientStatus::triggered_by(&request, answer, sent_at_s));
    session.attempt.transient_status = triggered.or(transient).and_then(|transient| transient.after_step(step));
    let answer = answer?;
    if answer.is_ok() {
        session.resources.timed.note(&request);
        note_early_expiries(session, &answer);
    }
    if let Some(Value::String(arn)) = answer.at("/ExportDescription/ExportArn") {
        session.resources.exports.note(arn, &request);
    }
    if step.observe || session.env.program.unspecified.is_some() {
        session.observe(&answer);
    }
    // A fixed scenario is about items, and leaves the filters of a listing to other cases.
    let requested = match &session.calls.last_exchange {
        Some(exchange) if session.env.program.takes_detours => requested_backups(exchange),
        _ => None,
    };
    let answer = requested.filter(lists_backup).unwrap_or(answer);
    session.bind(&step.bind, &answer, step.observe)
}

/// Sends the request of a step. A throttle, a quota error or an HTTP 5xx is returned without a retry if the step
/// expects it.
async fn send_step_request(
    session: &mut Session<'_>,
    step: &CallStep,
    request: &Request,
    expectation: &Expectation,
) -> Result<Answer, Stop> {
    let program = session.env.program;
    let is_expected = |answer: &Answer| {
        let is_limit = answer.is_throttle() || answer.error() == Some("LimitExceededException");
        if !is_limit {
            return answer.is_server_error() && response::findings(expectation, answer).is_empty();
        }
        let is_allowed = answer.error().is_some_and(|it| expectation.allows_error(it));
        // A step that expects a cancelled transaction means another reason than a throttle.
        is_caused_by_job(program, request, answer) || (is_allowed && !answer.is_throttled_transaction())
    };
    let mut answer = session.exchange(request, Some(&is_expected)).await?;
    if !is_about_page_size(step) {
        let answer = past_rejected_lookup(session, request, answer).await?;
        return fill_page(session, request, answer).await;
    }
    for _ in 1..FULL_PAGE_TRIES {
        let may_be_short =
            ShortPage::of(request, &answer).is_some() && !response::findings(expectation, &answer).is_empty();
        if !session.env.journal.flag("asks_for_full_page", may_be_short) {
            break;
        }
        answer = session.exchange(request, Some(&is_expected)).await?;
    }
    Ok(answer)
}

async fn call_once(
    session: &mut Session<'_>,
    step: &CallStep,
    request: &Request,
    transient: Option<&TransientStatus>,
) -> Result<Answer, Stop> {
    let expectation = session.expectation(&step.expect).await?.unwrap_or_default();
    let mut unverified_status = transient.filter(|transient| transient.affects_answer(step, &expectation));
    if let Some(transient) = unverified_status {
        run_control_attempt(session, transient, step).await?;
    }
    let mut propagation_poll = None;
    loop {
        let answer = send_step_request(session, step, request, &expectation).await?;
        if step.observe {
            session.check_supported(request, &answer)?;
            if temporary_error_s(step.call, &answer).is_some()
                && wait_for_propagation(session, &expectation, &mut propagation_poll).await?
            {
                continue;
            }
            return Ok(answer);
        }
        // A step that accepts any error must not pass merely because the operation is not implemented.
        if expectation.error.is_none() && step.raw.is_none() {
            session.check_supported(request, &answer)?;
        }
        let differences = ignoring_backup_progress(step.call, response::findings(&expectation, &answer));
        if differences.is_empty() {
            if let Some(transient) = unverified_status.filter(|it| it.may_have_ended_before(&answer)) {
                verify_status_held(session, transient, step, request, &answer).await?;
            }
            return Ok(answer);
        }
        session.check_supported(request, &answer)?;
        if lacks_only_capacity(&answer, &differences) {
            let why = "the service has ended a page early, so the capacity of a full one is unknown";
            return Err(Stop::state_not_reached(why));
        }
        stop_after_early_expiry(session, request, &answer).await?;
        // The mismatch may only mean that the short-lived status ended before the request arrived, so check that. A
        // persistent HTTP 500 needs no check: it is a failure whatever the resource's status is.
        if let Some(transient) = unverified_status.take()
            && !answer.is_server_error()
        {
            verify_status_held(session, transient, step, request, &answer).await?;
        }
        let should_retry = wait_for_propagation(session, &expectation, &mut propagation_poll).await;
        if !matches!(should_retry, Ok(true)) && !answer.is_ok() && !expectation.wants_error() {
            session.env.note_rejected(request, &answer);
        }
        if !should_retry? {
            if step.else_unspecified.is_some() {
                judge_unmet_precondition(session, request, &answer, &differences).await;
            }
            return Err(unmet_expectation(session, step, &answer, differences));
        }
    }
}

/// An unmet expectation is a failure, unless the step only checks a precondition of the test (`else_unspecified`), or
/// checks behaviour that AWS does not guarantee (`not_promised`).
fn unmet_expectation(session: &mut Session<'_>, step: &CallStep, answer: &Answer, differences: Vec<Finding>) -> Stop {
    let stop = match (&step.else_unspecified, &step.not_promised) {
        (Some(reason), _) => Stop::state_not_reached(reason),
        (None, Some(reason)) => Stop::NotPromised(reason.clone().into()),
        (None, None) => return session.fail(differences),
    };
    session.observe(answer);
    stop
}

async fn poll_until(
    session: &mut Session<'_>,
    step: &CallStep,
    request: &Request,
    transient: Option<&TransientStatus>,
) -> Result<Answer, Stop> {
    let expectation = session.expectation(&step.until).await?.unwrap_or_default();
    let always = session.expectation(&step.always).await?;
    let within_s = session.limit(&step.within_s, CALL_WITHIN_S).await?;
    let every_s = session.quantity(&step.every_s).await?;
    let mut poll = Poll::new(session, within_s, every_s);
    // A step that only checks a precondition, or behaviour that AWS does not guarantee, does not fail when its poll
    // times out, so more time would not produce a verdict.
    let cannot_fail = step.else_unspecified.is_some() || step.not_promised.is_some();
    if cannot_fail {
        poll = poll.without_failure_on_timeout();
    }
    // A case that ends with this poll tests its invariant (`always`), and has not passed unless a response came during
    // the transient status.
    let is_last = session.at.path == [session.env.program.steps.len().saturating_sub(1)];
    let mut unseen = transient.filter(|it| is_last && it.is_watched_by(step));
    loop {
        let answer = send_step_request(session, step, request, &expectation).await?;
        let differences = response::findings(&expectation, &answer);
        if differences.is_empty() {
            return unseen.map_or(Ok(answer), |it| Err(it.missed_status_stop(step)));
        }
        unseen = None;
        session.check_supported(request, &answer)?;
        stop_after_early_expiry(session, request, &answer).await?;
        let mut broken = Vec::from_iter(always.iter().flat_map(|it| response::findings(it, &answer)));
        if let Some(first) = broken.first_mut() {
            let rejection = differences.iter().find(|it| it.is_wrong_rejection());
            first.plainer = rejection.cloned().map(Into::into);
            return Err(session.fail(broken));
        }
        if !poll.pause(session).await? {
            let timed_out = poll.timed_out(session.fail(differences.clone()));
            if !answer.is_ok() && !expectation.wants_error() {
                session.env.note_rejected(request, &answer);
            }
            let is_unmet =
                matches!(timed_out, Stop::Fail(_)) || (cannot_fail && matches!(timed_out, Stop::Indeterminate(_)));
            if is_unmet {
                return Err(unmet_expectation(session, step, &answer, differences));
            }
            return Err(timed_out);
        }
    }
}

async fn build_request(session: &mut Session<'_>, step: &CallStep) -> Result<Request, Stop> {
    let raw = step.raw.clone().unwrap_or_default();
    let mut request = Request::of(step.call, &Value::Null);
    request.body = match &raw.body {
        Some(text) => session.text(text).await?.into_bytes().into(),
        None => {
            let mut body = session.value(&step.input).await?;
            session.resources.omitted_indexes.remove_from(&mut body);
            body.to_string().into()
        }
    };
    request.caller = match step.caller {
        None => Caller::Own,
        Some(OtherCaller::OtherAccount) => Caller::OtherAccount,
        Some(OtherCaller::OtherRegion) => Caller::OtherRegion,
    };

    if let Some(target) = &raw.target {
        request.target = session.optional_text(target).await?;
    }
    request.method = session.optional_text(&raw.method).await?;
    request.path = session.optional_text(&raw.path).await?;
    for (name, value) in &raw.headers {
        let value = session.optional_text(value).await?;
        if name.eq_ignore_ascii_case("x-amz-target") {
            request.target = value;
        } else {
            request.headers.push((name.clone(), value));
        }
    }
    Ok(request)
}

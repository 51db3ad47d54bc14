//! Skips a call that the service does not offer and that changes no items, such as TagResource, so that the program can
//! still test its backup, restore or export.
//!
//! Only programs that allow [detours](super::detour) do this. A later step may rely on the skipped call, as an export
//! relies on UpdateContinuousBackups. So from then on only wrong items count, and any other failure ends the program as
//! unsupported.

use lookback_case_format::bind::mentions;
use lookback_case_format::program::Action;
use lookback_case_format::recovery_paths;
use lookback_client::Operation::{
    self, CreateBackup, DeleteBackup, DeleteResourcePolicy, DisableKinesisStreamingDestination,
    EnableKinesisStreamingDestination, PutResourcePolicy, TagResource, UntagResource, UpdateContinuousBackups,
    UpdateContributorInsights, UpdateKinesisStreamingDestination, UpdateTable,
};
use lookback_client::{Access, Request};
use lookback_findings::json::Json;
use lookback_findings::verdict::reason::ReasonKind;
use lookback_judge::journal::Stop;
use lookback_judge::tracker::evidence::TableEvidence;
use serde_json::json;

use super::env::Env;
use super::session::Session;
use crate::run::Answer;
use crate::run::steps::files::into_answer;

/// The operations besides reads after which each table and each copy has the same items as without them.
const LEAVE_ITEMS_ALONE: [Operation; 12] = [
    CreateBackup,
    DeleteBackup,
    DeleteResourcePolicy,
    DisableKinesisStreamingDestination,
    EnableKinesisStreamingDestination,
    PutResourcePolicy,
    TagResource,
    UntagResource,
    UpdateContinuousBackups,
    UpdateContributorInsights,
    UpdateKinesisStreamingDestination,
    UpdateTable,
];

/// Lets a program go on after `step` has ended with `stop`, if it can do without that step. Turns a failure that may
/// only follow from an earlier such step into the verdict unsupported.
pub async fn past_unoffered(session: &mut Session<'_>, step: &Action, stop: Stop) -> Result<(), Stop> {
    let why = match (&stop, &session.calls.detours.relied_on) {
        (Stop::Fail(failure), Some(why)) if !failure.has_wrong_items() => {
            return Err(Stop::Unsupported(why.clone()));
        }
        (Stop::Unsupported(why), _) => why.clone(),
        _ => return Err(stop),
    };
    let env = session.env;
    let &[index] = session.at.path.as_slice() else {
        return Err(stop);
    };
    let later = || env.program.steps.iter().enumerate().skip(index + 1);
    let dependents = Vec::from_iter(later().filter(|(_, it)| uses_result(it, step)));
    let can_skip = env.program.takes_detours
        && matches!(why.kind, ReasonKind::Declared | ReasonKind::Refused(_))
        && leaves_items_alone(step)
        && dependents.iter().all(|(_, it)| is_dispensable(it));
    if !can_skip {
        return Err(stop);
    }
    let next_recovery = later().find(|(_, it)| recovery_paths::started_by(env.program, it).is_some());
    if let Some(operation) = next_recovery.and_then(|(_, it)| it.operation())
        && !is_offered(env, operation).await
    {
        return Err(stop);
    }
    let positions = dependents.iter().map(|(index, _)| format!("steps/{index}"));
    session.attempt.plan.omitted.extend(positions);
    let is_observed = step.call().is_some_and(|it| it.observe);
    if step.polls() || !(is_read(step) || is_observed) {
        session.calls.detours.relied_on.get_or_insert(why);
    }
    assume_recovery(session, step).await
}

/// A service without a switch for point-in-time recovery may always have it. So the runner goes on as if that call had
/// succeeded, and makes the source scans without which a wrong export could not be blamed.
async fn assume_recovery(session: &mut Session<'_>, step: &Action) -> Result<(), Stop> {
    if let Some((operation @ UpdateContinuousBackups, input)) = step.request() {
        let request = Request::of(operation, &session.value(input).await?);
        session.resources.timed.note(&request);
        let call = Box::new((request, into_answer(json!({}))));
        session.note(TableEvidence::Answered(call, None));
    }
    Ok(())
}

fn uses_result(step: &Action, earlier: &Action) -> bool {
    earlier.defined_variables().any(|name| {
        let templates = step.templates();
        mentions(&json!([templates.texts, templates.values]), name)
    })
}

fn is_read(step: &Action) -> bool {
    step.access().is_some_and(Access::is_read)
}

fn leaves_items_alone(step: &Action) -> bool {
    step.request().is_some_and(|(operation, input)| {
        let changes_indexes = input.has("GlobalSecondaryIndexUpdates");
        is_read(step) || (LEAVE_ITEMS_ALONE.contains(&operation) && !changes_indexes)
    })
}

/// Whether a step can be left out without leaving out further ones.
fn is_dispensable(step: &Action) -> bool {
    leaves_items_alone(step) && step.defined_variables().next().is_none()
}

/// Whether the service has the operation that starts a recovery, without which the writes and waits before it are in
/// vain. An empty request shows that, and changes nothing.
async fn is_offered(env: Env<'_>, operation: Operation) -> bool {
    let request = Request::of(operation, &json!({}));
    if env.check_offered(&request).is_err() {
        return false;
    }
    let answer = env.target.call(&request).await.map(Answer::new);
    !answer.is_ok_and(|it| it.not_implemented().is_some())
}

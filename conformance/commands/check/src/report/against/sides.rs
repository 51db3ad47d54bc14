//! Words one difference between two builds for the report of `check`: the request, and what each build has returned.
//!
//! A [`CaseSighting`] is such a difference, with the runs of both builds. One of them has the defect, of which a [`Finding`] is an example.

use std::collections::BTreeSet;

use lookback_cases::baseline::CheckedRun;
use lookback_cases::finding::{Aspect, Finding, Kind, Place, Shown, StepKind, mask_volatile};
use lookback_cases::pattern::difference::shortened;
use lookback_cases::verdict::trail::{Trail, TrailExchange};
use lookback_cases::words;
use lookback_command::counted;
use serde_json::Value;

use super::CaseSighting;

/// The length limit of a request or a response, in characters.
pub(super) const SHOWN_CHARS_MAX: usize = 420;

fn request_text(exchange: &TrailExchange) -> String {
    format!("{} {}", exchange.operation, exchange.request)
}

/// The request to show for a finding.
pub(super) fn request(sighting: &CaseSighting<'_>, finding: &Finding) -> Option<String> {
    let trail = &sighting.wrong.run.trail;
    let request = request_that_started_job(trail, finding)
        .or_else(|| finding.request.clone())
        .or_else(|| request_of_step(trail, &finding.step.position))?;
    Some(shortened(&request, SHOWN_CHARS_MAX))
}

/// If a finding is about the items of a restore or an import, the request that has started that job. It says more than the Scan by
/// which the items were read.
fn request_that_started_job(trail: &Trail, finding: &Finding) -> Option<String> {
    if finding.is_of_call() || !finding.is_of_scan() {
        return None;
    }
    let job = trail
        .jobs
        .iter()
        .find(|job| job.steps.contains(&finding.step.position))?;
    request_of_step(trail, job.steps.first()?)
}

fn request_of_step(trail: &Trail, position: &str) -> Option<String> {
    trail.exchanges.get(position).map(request_text)
}

/// What the build with the defect has returned, and in how many more items or places only this build is wrong.
pub(super) fn wrong(sighting: &CaseSighting<'_>, finding: &Finding) -> String {
    if let Some(error) = lookback_cases::story::error_of_creation(finding) {
        return error;
    }
    let defects = &sighting.difference.defects;
    let wrong_keys: BTreeSet<_> = defects.iter().filter_map(|defect| defect.key()).collect();
    let more = match wrong_keys.len() {
        0 if defects.len() <= 1 => return words::got(finding),
        0 => counted(defects.len() - 1, "more wrong place"),
        1 => return words::got_alone(finding),
        item_count => counted(item_count - 1, "more wrong item"),
    };
    format!("{} (and {more})", words::got_alone(finding))
}

/// What the other build has returned in the same place.
pub(super) fn other(sighting: &CaseSighting<'_>, finding: &Finding) -> String {
    let other_run = sighting.other;
    let Some(other_result) = sighting.difference.other else {
        if other_run
            .results
            .checks
            .contains_key(sighting.difference.id)
        {
            return "it got another request, because of its own defects".to_owned();
        }
        return format!("not reached: {}", other_run.why_ended());
    };
    // The same value may be right in one of the allowed responses, and wrong in another.
    if !finding.variants.is_empty() && finding.pointer().is_some() && !other_result.is_wrong() {
        return "one of the allowed responses".to_owned();
    }
    if is_about_one_response(finding)
        && let Some(exchange) = exchange_with_request_of(other_run, finding)
        && let Some(response) = response_text(exchange, finding)
    {
        // Here the defect is that a request has damaged an item, which the other build has left intact.
        if finding.aspect == Aspect::Aftermath {
            return format!("it is kept, after {response}");
        }
        return response;
    }
    let other_defects = other_result.defects();
    let Some(first_defect) = other_defects.first() else {
        return "as expected".to_owned();
    };
    let is_wrong_as_a_whole = other_result.at(&[]).is_some();
    if is_wrong_as_a_whole {
        return words::got(&first_defect.example());
    }
    format!(
        "as expected here, and wrong in {}",
        counted(other_defects.len(), "other place")
    )
}

/// Whether a finding is about the status or body of a single response, so that the other build's response can be quoted beside it.
fn is_about_one_response(finding: &Finding) -> bool {
    finding.parts.is_empty()
        && finding.kind == Kind::Differs
        && !matches!(finding.place, Place::Header(_))
}

/// The exchange in which `run` was sent the request that a finding of another run is about.
fn exchange_with_request_of<'r>(
    run: &'r CheckedRun,
    finding: &Finding,
) -> Option<&'r TrailExchange> {
    let exchanges = &run.run.trail.exchanges;
    let step = &finding.step;
    let has_one_request = matches!(step.kind, StepKind::Call(_) | StepKind::Table);
    if has_one_request && step.index.is_some() {
        return exchanges.get(&step.position);
    }
    // Find it by its text, without the names and times that differ between runs.
    let request = mask_volatile(finding.request.as_ref()?);
    exchanges
        .values()
        .find(|it| mask_volatile(&request_text(it)) == request)
}

/// The field of a successful response that a finding is about, or else the whole response. `None` if there was no response.
fn response_text(exchange: &TrailExchange, finding: &Finding) -> Option<String> {
    let (status, raw_body) = exchange.response.as_ref()?;
    let json = exchange.json();
    if *status == 200
        && let Some(json) = &json
        && let Some(pointer) = finding.pointer()
        && !pointer.is_empty()
    {
        return Some(match value_at(json, pointer) {
            Some(value) => Shown::of(value).json,
            None => "nothing".to_owned(),
        });
    }
    let error = json.as_ref().and_then(error_text);
    let body = error.as_ref().unwrap_or(raw_body);
    Some(shortened(&format!("HTTP {status} {body}"), SHOWN_CHARS_MAX))
}

/// The type and message of an error response, without the namespace before the `#` of the type.
fn error_text(body: &Value) -> Option<String> {
    let text = |name: &str| body.get(name).and_then(Value::as_str);
    let error = text("__type")?.rsplit('#').next()?;
    let message = text("message").or(text("Message"))?;
    Some(format!("{error}: {message}"))
}

/// Follows a JSON pointer that comes from another run, and so may have that run's table names.
fn value_at<'v>(body: &'v Value, pointer: &str) -> Option<&'v Value> {
    let mut value = body;
    for segment in pointer.split('/').skip(1) {
        value = match value.pointer(&format!("/{segment}")) {
            Some(child) => child,
            None => field_with_similar_name(value, segment)?,
        };
    }
    Some(value)
}

/// The field whose name differs from `name` only in the parts that vary between runs.
fn field_with_similar_name<'v>(object: &'v Value, name: &str) -> Option<&'v Value> {
    let masked_name = mask_volatile(name);
    for (other_name, value) in object.as_object()? {
        if mask_volatile(other_name) == masked_name {
            return Some(value);
        }
    }
    None
}

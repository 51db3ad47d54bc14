//! Words the request of a difference, and what each build has answered.

use std::collections::BTreeSet;

use lookback_cases::baseline::Examined;
use lookback_command::counted;
use serde_json::Value;

use crate::check::Sighting;
use crate::finding::{Aspect, Finding, Kind, Place, Shown, StepKind, mask_volatile};
use crate::pattern::difference::shortened;
use crate::verdict::trail::Exchange;
use crate::words;

/// The length limit of a request or a response, in characters.
pub(super) const SHOWN_CHARS_MAX: usize = 420;

fn request_text(exchange: &Exchange) -> String {
    format!("{} {}", exchange.operation, exchange.request)
}

/// For wrong items of a job, this is the request that has started it.
pub(super) fn request(sighting: &Sighting<'_>, finding: &Finding) -> Option<String> {
    let (trail, position) = (&sighting.sides()[0].run.trail, &finding.step.position);
    let of_step = |position| trail.exchanges.get(position).map(request_text);
    let job = trail.jobs.iter().find(|it| it.steps.contains(position));
    let start = job
        .filter(|_| !finding.is_of_call() && finding.is_of_scan())
        .and_then(|it| of_step(it.steps.first()?));
    let request = start
        .or(finding.request.clone())
        .or_else(|| of_step(position))?;
    Some(shortened(&request, SHOWN_CHARS_MAX))
}

/// What the build with the defect has returned. Counts are of the places at which the other build is right.
pub(super) fn wrong(sighting: &Sighting<'_>, finding: &Finding) -> String {
    let defects = sighting.difference.defects.iter();
    let keys = BTreeSet::from_iter(defects.clone().filter_map(|it| it.key()));
    let more = match (keys.len(), defects.count()) {
        (0, 0 | 1) => return words::got(finding),
        (0, count) => counted(count - 1, "more wrong place"),
        (1, _) => return words::got_alone(finding),
        (count, _) => counted(count - 1, "more wrong item"),
    };
    format!("{} (and {more})", words::got_alone(finding))
}

/// What the other build has returned in the same place.
pub(super) fn other(sighting: &Sighting<'_>, finding: &Finding) -> String {
    let [_, other] = sighting.sides();
    let Some(result) = sighting.difference.other else {
        return format!("not reached: {}", other.why_ended());
    };
    let is_of_response = finding.parts.is_empty()
        && finding.kind == Kind::Differs
        && !matches!(finding.place, Place::Header(_));
    let response = counterpart(other, finding)
        .filter(|_| is_of_response)
        .and_then(|it| response(it, finding));
    match (response, result.defects().as_slice()) {
        (Some(response), _) if finding.aspect == Aspect::Aftermath => {
            format!("it is kept, after {response}")
        }
        (Some(response), _) => response,
        (_, [defect, ..]) if result.at(&[]).is_some() => words::got(&defect.example()),
        (_, []) => "as expected".to_owned(),
        (_, defects) => format!(
            "as expected here, and wrong in {}",
            counted(defects.len(), "other place")
        ),
    }
}

/// The exchange in which a run was sent the request of a finding.
fn counterpart<'r>(run: &'r Examined, finding: &Finding) -> Option<&'r Exchange> {
    let exchanges = &run.run.trail.exchanges;
    match (&finding.step.kind, finding.step.index) {
        (StepKind::Call(_) | StepKind::Table, Some(_)) => exchanges.get(&finding.step.position),
        _ => {
            let request = mask_volatile(finding.request.as_ref()?);
            exchanges
                .values()
                .find(|it| mask_volatile(&request_text(it)) == request)
        }
    }
}

fn response(exchange: &Exchange, finding: &Finding) -> Option<String> {
    let ((status, body), json) = (exchange.response.as_ref()?, exchange.json());
    if let (200, Some(json), Some(pointer)) =
        (status, &json, finding.pointer().filter(|it| !it.is_empty()))
    {
        return Some(value_at(json, pointer).map_or("nothing".to_owned(), |it| Shown::of(it).json));
    }
    let text = |name| json.as_ref()?.get(name)?.as_str();
    let error = text("__type").and_then(|it| it.rsplit('#').next());
    let body = match error.zip(text("message").or(text("Message"))) {
        Some((error, message)) => format!("{error}: {message}"),
        None => body.clone(),
    };
    Some(shortened(&format!("HTTP {status} {body}"), SHOWN_CHARS_MAX))
}

/// Follows a pointer that may have the table names of another run.
fn value_at<'v>(body: &'v Value, pointer: &str) -> Option<&'v Value> {
    pointer.split('/').skip(1).try_fold(body, |value, part| {
        let namesake = || {
            value
                .as_object()?
                .iter()
                .find(|it| mask_volatile(it.0) == mask_volatile(part))
        };
        value
            .pointer(&format!("/{part}"))
            .or_else(|| Some(namesake()?.1))
    })
}

//! Describes one difference between two builds in the report of `check`: the request, and what each build has returned.
//!
//! A [`CaseSighting`] is such a difference, with the runs of both builds. One of them has the defect, of which a
//! [`Finding`] is an example.

use std::collections::BTreeSet;

use lookback_case_format::pattern::difference::shortened;
use lookback_command::counted;
use lookback_findings::finding::{Aspect, Finding};
use lookback_findings::verdict::check_log::{CheckLog, LoggedExchange};
use lookback_findings::words;

use super::CaseSighting;

/// The length limit of a request or a response, in characters.
pub(super) const SHOWN_CHARS_MAX: usize = 420;

/// The request to show for a finding.
pub(super) fn request(sighting: &CaseSighting<'_>, finding: &Finding) -> Option<String> {
    let check_log = &sighting.wrong.run.check_log;
    let request = request_that_started_job(check_log, finding)
        .or_else(|| finding.request.clone())
        .or_else(|| request_of_step(check_log, &finding.step.position))?;
    Some(shortened(&request, SHOWN_CHARS_MAX))
}

/// If a finding is about the items of a restore or an import, the request that has started that job. It says more than
/// the Scan by which the items were read.
fn request_that_started_job(check_log: &CheckLog, finding: &Finding) -> Option<String> {
    if finding.is_of_call() || !finding.is_of_scan() {
        return None;
    }
    let job = check_log.jobs.iter().find(|job| job.steps.contains(&finding.step.position))?;
    request_of_step(check_log, job.steps.first()?)
}

fn request_of_step(check_log: &CheckLog, position: &str) -> Option<String> {
    check_log.exchanges.get(position).map(LoggedExchange::request_text)
}

/// What the build with the defect has returned, and in how many more items or places only this build is wrong.
pub(super) fn wrong(sighting: &CaseSighting<'_>, finding: &Finding) -> String {
    if let Some(error) = lookback_findings::failure_report::error_of_creation(finding) {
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
        if other_run.results.checks.contains_key(sighting.difference.id) {
            return "it got another request, because of its own defects".to_owned();
        }
        return format!("not reached: {}", other_run.why_ended());
    };
    // The same value may be right in one of the allowed responses, and wrong in another.
    if !finding.variants.is_empty() && finding.pointer().is_some() && !other_result.is_wrong() {
        return "one of the allowed responses".to_owned();
    }
    if let Some(response) = other_run.response_beside(sighting.wrong, finding) {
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
    format!("as expected here, and wrong in {}", counted(other_defects.len(), "other place"))
}

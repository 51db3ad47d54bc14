//! Removes assertions from steps, so that a shrunk case can fail for only one reason. The modules `start` and
//! `shrink::first` call it. The step that has failed goes through [`asserting_only`], and the steps before it through
//! [`without_assertions`].
//!
//! A [`Finding`] is one difference between what the failed step has expected and what it has got. For example, if a
//! step expects the status and the item count of a table, and the finding is about the count, the step will expect only
//! the count.

use lookback_case_format::case::Expectation;
use lookback_case_format::program::build;
use lookback_findings::finding::{Finding, Harm, Insight, Kind, Place, Wanted};
use lookback_sequence::json::{operator, segments};
use lookback_sequence::step::{self, Action, Step};
use serde_json::Value;

/// A step that demands only what the finding is about.
pub fn asserting_only(mut step: Step, finding: &Finding) -> Step {
    narrow_restart(&mut step, finding);
    if step.is_export() {
        narrow_export(&mut step, finding);
    }
    // If the service has rejected a valid change, success is all that the step needs to demand. A step that repeats its
    // request while it gets certain errors is left as it is, because `remove_checks` would remove that repetition too.
    let is_change_sent_once = !step.is_read() && step.retried_errors().is_none();
    if finding.is_wrong_rejection() && is_change_sent_once {
        step.remove_checks();
    }
    if !needs_whole_expectation(&step, finding)
        && let Some(Some(expectation)) = step.expectation_mut()
    {
        narrow_expectation(expectation, finding);
    }
    step
}

/// A restart step lists requests, such as a DescribeTable, whose responses must be the same before and after it. Keeps
/// only the request whose response has changed, or none if the finding is about something else.
fn narrow_restart(step: &mut Step, finding: &Finding) {
    let Action::Restart(restart) = &mut step.action else {
        return;
    };
    let Some(descriptions) = restart.input.keeps.take() else {
        return;
    };
    if let Some(Harm::ChangedDescription { position, .. }) = finding.harm() {
        let changed = descriptions.into_iter().nth(*position);
        restart.input.keeps = Some(Vec::from_iter(changed));
    }
}

/// An `export` step has lists of expected items, and a pattern for the export's manifests. If the finding is a
/// difference from the pattern, only the pattern stays. Otherwise only the lists do.
fn narrow_export(step: &mut Step, finding: &Finding) {
    // Every `export` step demands that the export completes and that its files can be read, also without a pattern.
    let is_always_checked = matches!(finding.wanted, Wanted::ReadableFiles | Wanted::Status(_));
    let is_of_pattern = finding.kind == Kind::Differs && !is_always_checked;
    if is_of_pattern {
        step.remove_lists();
    } else {
        step.set_expectation(None);
    }
}

/// Whether the expectation of the step must not be narrowed to the part that the finding points to.
fn needs_whole_expectation(step: &Step, finding: &Finding) -> bool {
    // If an export or an import has failed, later runs can recognise that only by the status FAILED. Narrowing to any
    // other field would remove the assertion of the status.
    let job_has_failed = matches!(finding.insight, Some(Insight::Failure { .. }));
    let points_to_failed_status = finding.got.string().is_some_and(|got| got == "FAILED");
    // If a step has several expectations, the finding does not say which of them it is about.
    let has_several_expectations = step.always().is_some() || step.has_alternatives();
    (job_has_failed && !points_to_failed_status) || has_several_expectations
}

/// Keeps only the part of an expectation that the finding points to: the message, one absent field, or one path through
/// the body.
fn narrow_expectation(expectation: &mut Expectation, finding: &Finding) {
    if finding.place != Place::Message {
        expectation.message = None;
    }
    let Some(pointer) = finding.pointer() else {
        if finding.is_wrong_acceptance() {
            expectation.body = None;
        }
        return;
    };
    if expectation.absent.iter().any(|absent| absent == pointer) {
        expectation.absent = vec![pointer.to_owned()];
        expectation.body = None;
        return;
    }
    expectation.absent.clear();
    if let Some(pattern) = &mut expectation.body {
        keep_only_path(pattern, &segments(pointer));
    }
}

/// Removes the other fields along a path. With the path `a`, `b`, the pattern `{"a": {"b": 1, "c": 2}, "d": 3}` becomes
/// `{"a": {"b": 1}}`. It stops at an operator, such as `$contains`.
fn keep_only_path(pattern: &mut Value, path: &[String]) {
    if operator(pattern).is_none()
        && let Some((name, rest)) = path.split_first()
        && let Value::Object(fields) = pattern
        && let Some(inner) = fields.get_mut(name)
    {
        keep_only_path(inner, rest);
        fields.retain(|other, _| other == name);
    }
}

/// A step with the same requests, which fails only if later steps cannot work. `None` for a read that the case did not
/// ask for, such as a GetItem with which the runner follows up a Scan.
pub fn without_assertions(step: &Step) -> Option<Step> {
    if step.marks.read.is_some() {
        return None;
    }
    let mut loose = step.clone();
    match &mut loose.action {
        Action::Restart(restart) => restart.input.keeps = None,
        Action::Items(items) => return Some(step::scan(items)),
        Action::Export(_) => {
            loose.remove_lists();
            loose.remove_checks();
        }
        // A step with an excuse ends the case as inconclusive if its expectation is not met. Keep that expectation:
        // without it, the case would continue from a state in which the right behaviour is unknown.
        _ if step.excuse().is_some() => {}
        _ => {
            if let Some(expectation) = step.expected_once() {
                loose.set_expectation(outcome_only(expectation));
            }
        }
    }
    Some(loose)
}

/// Reduces an expectation to its outcome.
///
/// | the expectation demands | the result demands |
/// | --- | --- |
/// | success | success, as `None`: that is what a step without an expectation demands |
/// | an error by its name | any rejection, or the same error if it is a throttle or a limit |
/// | the HTTP status of an error, or one of several alternatives | the same |
fn outcome_only(expectation: &Expectation) -> Option<Expectation> {
    if let Some(errors) = &expectation.error
        && expectation.status.is_none()
    {
        // The runner retries throttling and limit errors unless the step expects them by name, so keep the names.
        let is_retried_by_runner = |error: &str| error.contains("Exceeded") || error.contains("Throttling");
        if errors.texts().any(is_retried_by_runner) {
            return Some(build::error(errors.clone()));
        }
        return Some(build::status(400));
    }
    let wants_success = !expectation.wants_error() && expectation.any_of.is_empty();
    if wants_success {
        return None;
    }
    Some(expectation.clone())
}

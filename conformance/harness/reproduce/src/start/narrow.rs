//! Removes assertions from steps, for `start` and `shrink::first`. `narrowed` keeps only the assertion that a finding is about, and
//! `unchecked` only what later steps depend on.

use lookback_cases::case::Expectation;
use lookback_cases::finding::{Finding, Harm, Insight, Kind, Place, Wanted};
use lookback_cases::program::build;
use serde_json::Value;

use crate::json::{operator, segments};
use crate::step::{self, Action, Step};

/// A step that demands only what the finding is about.
pub fn narrowed(mut step: Step, finding: &Finding) -> Step {
    // Of the descriptions that a restart has to keep, only the changed one stays.
    if let Action::Restart(restart) = &mut step.action
        && let Some(reads) = restart.input.keeps.take()
        && let Some(Harm::ChangedDescription { position, .. }) = finding.harm()
    {
        restart.input.keeps = Some(Vec::from_iter(reads.into_iter().nth(*position)));
    }
    if step.is_export() {
        let is_of_pattern = finding.kind == Kind::Differs
            && !matches!(finding.wanted, Wanted::ReadableFiles | Wanted::Status(_));
        if is_of_pattern {
            step.remove_lists();
        } else {
            step.set_expectation(None);
        }
    }
    if finding.is_wrong_rejection() && !step.is_read() && step.retried_errors().is_none() {
        step.remove_checks();
    }
    // A failed job is recognised as the same failure only by its status. So if the finding is about another field, keep the whole
    // expectation, which includes the status.
    let is_other_field_of_failed_job = matches!(finding.insight, Some(Insight::Failure { .. }))
        && finding.got.string().is_none_or(|got| got != "FAILED");
    if is_other_field_of_failed_job || step.always().is_some() || step.has_alternatives() {
        return step;
    }
    if let Some(Some(expectation)) = step.expectation_mut() {
        narrow_expectation(expectation, finding);
    }
    step
}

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

/// Removes the other fields along a path, as far as the pattern consists of plain objects.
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

/// A step with the same requests, which fails only if later steps cannot work. `None` for a read that only the runner has added.
pub fn unchecked(step: &Step) -> Option<Step> {
    if step.marks.read.is_some() {
        return None;
    }
    let mut plain = step.clone();
    match &mut plain.action {
        Action::Restart(restart) => restart.input.keeps = None,
        Action::Items(items) => return Some(step::scan(items)),
        Action::Export(_) => {
            plain.remove_lists();
            plain.remove_checks();
        }
        // Keep this expectation: without it, the case would continue where DynamoDB's behaviour is unspecified.
        _ if step.excuse().is_some() => {}
        _ => {
            if let Some(expectation) = step.expected_once() {
                plain.set_expectation(loosened(expectation));
            }
        }
    }
    Some(plain)
}

/// Demands only the outcome: success, or any rejection.
fn loosened(expectation: &Expectation) -> Option<Expectation> {
    if let Some(errors) = &expectation.error
        && expectation.status.is_none()
    {
        // The runner retries throttling and limit errors unless the step expects them by name, so keep the names.
        let is_waited_out =
            |error: &str| error.contains("Exceeded") || error.contains("Throttling");
        if errors.texts().any(is_waited_out) {
            return Some(build::error(errors.clone()));
        }
        return Some(build::status(400));
    }
    let wants_success = !expectation.wants_error() && expectation.any_of.is_empty();
    (!wants_success).then(|| expectation.clone())
}

//! Describes a failure that has not been shrunk as a [`FailureReport`]: the title, requests, and expected and actual
//! results that a report prints. A [`FailureGroup`] is a failure of a recovery program, and a [`CauseReport`] is one of
//! item programs. Each stands for all failures with one symptom, their *cause*. In item programs, `expected` is the
//! reference's response and `found` is the target's.

mod differences;

use std::collections::BTreeSet;

use lookback_case_format::knowledge::rule_of_finding;
use lookback_differential_items::difference::{DifferenceKind, READ_BACK_PREFIX};
use lookback_differential_items::places::{ANY, OMITTED_SEGMENTS, differing_places, generic_path};
use lookback_findings::failure_report;
use lookback_findings::json::Json as _;
use lookback_machine::Goal;
use lookback_reporting::failure_report::{FailureReport, Severity, plain};
use lookback_reproduce::Trigger;
use serde_json::Value;

use super::CauseReport;
use crate::judge::recovery::FailureGroup;
use differences::without_common_parts;

/// The minimum number of requests with one cause before the title names what they have in common. With fewer, that may
/// be chance.
const EXAMPLES_MIN: usize = 3;
/// The maximum length of an error message in a title.
const MESSAGE_CHARS_MAX: usize = 110;

impl FailureGroup {
    /// The id of the rule that the finding breaks; `None` if the unshrunk failure does not show which one that is.
    pub(crate) fn rule(&self) -> Option<&str> {
        rule_of_finding(self.example()?, &[&self.clause])
    }

    pub(crate) fn failure_report(&self) -> FailureReport {
        let mut failure_report = match self.example() {
            Some(example) => failure_report::of(example),
            None => {
                let mut failure_report = FailureReport::new(self.severity(), &self.cause);
                failure_report.fact("seen", &plain::text(&self.detail));
                failure_report
            }
        };
        failure_report.severity = self.severity();
        // A `Refusal` goal is a request that the service must reject. It prints as "OPERATION with OBSTACLE", so
        // putting it in place of the operation's name makes the title say why a rejection was expected.
        if let Some(goal @ Goal::Refusal(operation, _)) = &self.goal_of_step() {
            failure_report.title = failure_report.title.replacen(operation.name(), &goal.to_string(), 1);
        }
        // A finding with a heading of its own, such as the title of a saved case, keeps it. `fault` is the injected
        // fault, if any, without which the failure does not occur.
        if let Some(heading) = &self.heading {
            failure_report.title.clone_from(heading);
        } else if let Some(needed) = &self.fault {
            failure_report.title += &format!(" after a {}", needed.fault.noun());
        }
        if self.is_flaky {
            failure_report.fact("flaky", "it did not happen again");
        }
        if !self.other_programs.is_empty() {
            let others = lookback_command::counted(self.other_programs.len(), "other program");
            failure_report.fact("beside", &format!("it passes alone, and fails with {others}, which its case keeps"));
        }
        failure_report
    }

    /// What the program set out to test by the request in the failing step, if anything.
    fn goal_of_step(&self) -> Option<Goal> {
        let step = self.step?;
        // `whole` is the unshrunk program. Each of its goals comes with the range of steps that pursue it.
        let mut goals = self.whole.as_ref()?.script.goals();
        goals.find(|(_, steps)| *steps.start() == step).map(|(goal, _)| goal)
    }
}

/// Parses the JSON body out of a response that the report stores as text. `None` if there is no body, or it was
/// truncated.
fn body(response: &str) -> Option<Value> {
    let start = response.find('{')?;
    response.get(start..)?.parse().ok()
}

/// The error of a response with its message, or "success".
fn outcome(response: &str) -> String {
    let body = body(response).unwrap_or_default();
    // Keep only the name from a type such as `com.amazonaws.dynamodb.v20120810#ResourceNotFoundException`.
    if let Some(error) = body.text("__type").and_then(|it| it.rsplit('#').next()) {
        let message = body.text("message").or(body.text("Message"));
        return format!("{error}: {}", message.unwrap_or_default());
    }
    // These are the two ways in which `Outcome::shown` begins an accepted response.
    if response.starts_with("HTTP 200") || response.starts_with("all pages") {
        return "success".to_owned();
    }
    response.to_owned()
}

/// Short forms of the reference's response (`expected`) and of the target's (`got`).
struct ShownResponses {
    expected: String,
    got: String,
}

pub(crate) fn report_of_cause(report: &CauseReport) -> FailureReport {
    let cause = &report.cause;
    let ShownResponses { expected, got } = shown_responses(report);
    let shorten = |error: &str| plain::cut(&plain::names(error), MESSAGE_CHARS_MAX).to_string();
    // Wrong rejections, or wrong acceptances, of one operation differ only in the error message, so the title
    // includes it.
    let message = match cause.severity() {
        Severity::Rejection => format!(": {}", shorten(&got)),
        Severity::Acceptance => format!(" ({})", shorten(&expected)),
        _ => String::new(),
    };
    let symptom = cause.swapped_errors().unwrap_or_else(|| cause.symptom());
    let title = format!("{}{} {symptom}{message}", cause.operation, common_triggers(report));
    let mut failure_report = FailureReport::new(cause.severity(), title);
    failure_report.events = cause.events(report.first_request());
    failure_report.sides(&expected, &[("got", &got)]);
    if report.is_flaky && report.examples.len() == 1 {
        failure_report.fact("flaky", "it did not happen again");
    }
    failure_report
}

/// A phrase for the features that all requests with this cause share, such as " with Limit". It follows the
/// operation's name in the title, and may be empty.
fn common_triggers(report: &CauseReport) -> String {
    if report.examples.len() < EXAMPLES_MIN {
        return String::new();
    }
    let mut common = triggers(report.first_request());
    for example in &report.examples {
        let of_example = triggers(&example.request);
        common.retain(|it| of_example.contains(it));
    }
    Trigger::phrase(&common)
}

fn shown_responses(report: &CauseReport) -> ShownResponses {
    // Unless the difference is within the bodies, the error or the success of each response says it all.
    if report.cause.kind != DifferenceKind::Body {
        return ShownResponses { expected: outcome(&report.expected), got: outcome(&report.found) };
    }
    // Show as little as identifies the difference: one value, else the parts that differ, else the whole responses.
    values_at_place(report).or_else(|| differing_parts(report)).unwrap_or_else(|| ShownResponses {
        expected: report.expected.replace("HTTP 200 ", ""),
        got: report.found.replace("HTTP 200 ", ""),
    })
}

/// Both bodies without what they have in common.
fn differing_parts(report: &CauseReport) -> Option<ShownResponses> {
    let expected = body(&report.expected)?;
    let found = body(&report.found)?;
    let shown = |own: &Value, other: &Value| match without_common_parts(own, other) {
        part if part == *own => part.to_string(),
        part => format!("{part} (only what differs)"),
    };
    Some(ShownResponses { expected: shown(&expected, &found), got: shown(&found, &expected) })
}

/// The expected and the actual value at the first location where the bodies differ in the way that this cause
/// describes.
fn values_at_place(report: &CauseReport) -> Option<ShownResponses> {
    let expected = body(&report.expected)?;
    let found = body(&report.found)?;
    // The prefix marks a difference that was found by reading an updated item back, and is no part of the path.
    let at = report.cause.at.trim_start_matches(READ_BACK_PREFIX);
    let pointer = pointer_to_difference(&expected, &found, at)?;
    let shown = |body: &Value| body.pointer(&pointer).map_or("nothing".into(), Value::to_string);
    Some(ShownResponses { expected: format!("{pointer}: {}", shown(&expected)), got: shown(&found) })
}

/// The features of a request that may provoke a defect. A request that is not JSON has none.
fn triggers(request: &str) -> BTreeSet<Trigger> {
    let json: Value = request.parse().unwrap_or_default();
    Trigger::all_of(&json)
}

/// A JSON pointer to the first place where the bodies differ whose *generic path* is `at`. A generic path omits the
/// names of tables and attributes, so for `/Item/../S` the result may be `/Item/colour`.
fn pointer_to_difference(expected: &Value, found: &Value, at: &str) -> Option<String> {
    for mut place in differing_places(expected, found) {
        if generic_path(&place.path) != at {
            continue;
        }
        // A path with omitted names ends in a type tag, or in a member of a cancellation reason. Show the enclosing
        // object, so that a value appears with its tag.
        if at.contains(OMITTED_SEGMENTS) {
            place.path.pop();
        }
        let pointer = format!("/{}", place.path.join("/"));
        // The path does not say which element of a list differs, so no pointer can address that.
        if !pointer.contains(ANY) {
            return Some(pointer);
        }
    }
    None
}

//! Finds out what a sequence returns on the reference model, for `oracle::completed`.
//!
//! [`recording_copy`] makes a copy of the sequence that stores results in variables instead of asserting them. The
//! caller runs that on the model. [`with_recorded_results`] then turns the variables into the sequence's new
//! expectations: the outcome of each write, and the items that the last step (the [check](Sequence::check)) finds.
//!
//! A *template* is a string with variables, such as `${case}-t`, whose value differs in each run. Suppose that it is
//! `run1-t` on the model, and that the model returns an item with this text. The new expectation must then say
//! `${case}-t` and not `run1-t`, or it would hold in no other run. So the copy also records the value of each template.

use std::collections::{BTreeMap, BTreeSet};

use lookback_case_format::knowledge::flaws_of;
use lookback_case_format::program::build;
use lookback_client::Operation::GetItem;
use lookback_sequence::json::{Json, Strings, template};
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::{self, Step};
use serde_json::{Value, json};

use super::expected::{self, FROM_MODEL};
use super::{Completed, OracleError, Rejections};
use crate::tidy;

/// The variable in which the copy leaves what its final check has found.
const FOUND: &str = "the result";
/// The variable in which the copy leaves the values of its templates.
const TEMPLATES: &str = "the templates";

/// The variable in which the copy leaves the error of the write at a position, or null.
fn error_of(position: usize) -> String {
    format!("error {position}")
}

/// The templates whose values may appear in a response.
pub fn templates(sequence: &Sequence) -> Vec<String> {
    let mut templates = BTreeSet::new();
    // `FROM_MODEL` is a placeholder in a check of one response field, such as an ARN or a time. That field may have the
    // value of any variable. If the final check is about items, only the variables in which a GetItem has stored what
    // it read can matter.
    let checks_field = sequence.mentions(FROM_MODEL);
    for step in sequence.setup() {
        if checks_field || step.calls(GetItem) {
            templates.extend(step.defined_variables().map(|name| template(name)));
        }
    }
    // Any template in a request, or in the lines of an upload to S3, may come back in a response.
    for sent in sequence.iter().flat_map(Step::sent) {
        sent.each_string(&mut |text| {
            if text.contains("${") {
                templates.insert(text.to_owned());
            }
        });
    }
    // An uploaded line of text is one string, so the loop above has missed the templates of the single values in it.
    // Take those from the items that the final check expects. This takes only templates that need no step's variable,
    // such as `${repeat:x:3}`.
    sequence.check().each_string(&mut |text| {
        if text.contains("${") && step::variables(&Value::from(text)).is_empty() {
            templates.insert(text.to_owned());
        }
    });
    templates.into_iter().collect()
}

/// A copy of the sequence that stores three things in variables, and asserts none of them: the outcome of each write,
/// the result of the last step, and the values of `templates`. A write keeps its expectations if it stores a part of
/// its response in a variable of its own, or if more than one outcome is correct.
pub fn recording_copy(sequence: &Sequence, templates: &[String]) -> Sequence {
    let mut steps = sequence.setup().to_vec();
    for (position, step) in steps.iter_mut().enumerate() {
        let asks_for_outcome = step.writes_items() && !step.binds() && !has_open_outcome(step);
        // The model takes concurrent calls one after the other anyway.
        step.leave_group();
        if asks_for_outcome {
            step.remove_checks();
            // A fault does not change the outcome, and is allowed only on a call that must succeed.
            step.remove_fault();
            step.change_call(|call| {
                // Accept any response, and store the type of its error.
                call.observe = true;
                call.bind.insert(error_of(position), "/__type".into());
            });
        }
    }
    steps.push(expected::read_of(sequence.check(), FOUND));
    steps.push(build::define(TEMPLATES, json!(templates)).into());
    sequence.with_steps(steps)
}

/// Whether several outcomes of a write are correct, so that the model's must not become the only expected one.
fn has_open_outcome(write: &Step) -> bool {
    // Whether a concurrent write succeeds may depend on which of its group arrives first, unless the case demands plain
    // success of it.
    let may_lose_race = write.group().is_some() && !write.wants_only_success();
    // The case lists several allowed responses (`any_of`) for a write that is sent once, and not repeated until it gets
    // a certain one.
    let allows_several_responses = write.has_alternatives() && !write.polls();
    may_lose_race || allows_several_responses
}

/// Makes a sequence expect what the model has returned, and removes the writes that have become invalid. `variables`
/// are those with which the [`recording_copy`] has ended on the model, and `has_failed_job` says whether an import has
/// ended as FAILED there.
///
/// `None` if the pattern of the final check no longer fits the model's response, for example because the one item that
/// it expects is gone.
pub fn with_recorded_results(
    mut sequence: Sequence,
    templates: &[String],
    variables: &BTreeMap<String, Value>,
    has_failed_job: bool,
) -> Result<Option<Completed>, OracleError> {
    let tables = sequence.tables();
    let invalid_writes = expect_outcomes(&mut sequence, variables);
    let values = variables.get(TEMPLATES).and_then(Value::as_array);
    let (Some(values), Some(check)) = (values, sequence.steps.last_mut()) else {
        return Err(OracleError(format!("the model has not computed {TEMPLATES}")));
    };
    let found = variables.get(FOUND).unwrap_or(&Value::Null);
    let expansions = Vec::from_iter(templates.iter().zip(values));
    let still_fits = expected::update(check, found, &expansions)?;
    if !still_fits {
        return Ok(None);
    }
    // If the model has rejected the final check, `found` is the body of the error. DynamoDB spells its message field in
    // both ways.
    let message = found.text("message").or(found.text("Message"));
    let rejections = Rejections {
        message_of_check: message.map(str::to_owned),
        flaws_of_check: match check.operation().filter(|_| message.is_some()) {
            Some(operation) => flaws_of(operation, check.input()),
            None => Vec::new(),
        },
        has_failed_job,
    };
    let Some(valid) = sequence.without(&invalid_writes) else {
        return Ok(None);
    };
    Ok(Some(Completed { sequence: tidy::tidied(valid, &tables), rejections }))
}

/// Makes each recorded write expect the outcome that it had on the model. Returns the positions of the writes that had
/// to succeed, and that the model now rejects: an edit has made those invalid.
fn expect_outcomes(sequence: &mut Sequence, variables: &BTreeMap<String, Value>) -> BTreeSet<usize> {
    let mut invalid = BTreeSet::new();
    for (position, write) in sequence.iter_mut().enumerate() {
        let Some(error) = variables.get(&error_of(position)) else {
            continue;
        };
        let has_succeeded = !error.is_string();
        let may_be_rejected = write.wants_error() || write.accepts_any_response();
        if has_succeeded {
            write.expect_success();
        } else if may_be_rejected {
            write.expect_only(build::status(400));
        } else {
            invalid.insert(position);
        }
    }
    invalid
}

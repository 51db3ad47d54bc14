//! Turns a wrong response field into an explicit assertion that can be shrunk and saved.
//!
//! The runner finds such fields by comparing responses with the reference model's, so no step of the case asserts them. This module
//! builds a *check*, a last step that does. The *origin* of a step is the index of the step in the original case from which it was
//! derived.

use std::collections::BTreeMap;
use std::sync::Arc;

use lookback_cases::case::Case;
use lookback_cases::finding::{Assertion, FROM_MODEL, Source};
use lookback_cases::program::build;
use serde_json::{Value, json};

use crate::json::{Json, map_strings, substituted, template};
use crate::literal;
use crate::sequence::Sequence;
use crate::start::{Ending, poll_of};
use crate::step::{self, Action, FieldCheck, Step};
use crate::symptom::Failure;

/// The position of the first literal step that comes from this step of the original case, or from a later one.
fn position_of(steps: &[Step], origin: usize) -> Option<usize> {
    steps.iter().position(|it| it.marks.origin >= Some(origin))
}

/// The call that a step makes of an operation, without its checks.
fn plain_call(step: &Step, operation: &str) -> Step {
    if let Some(poll) = poll_of(step, operation) {
        return poll;
    }
    let input = match step.scanned_table() {
        Some(table) => json!({ "TableName": table }),
        None => step.input().clone(),
    };
    step::call_by_name(operation, input)
}

/// Inserts a step, and gives it the time and the origin of the step before it.
fn insert(steps: &mut Vec<Step>, position: usize, mut step: Step) {
    if let Some(neighbour) = steps.get(position.saturating_sub(1)) {
        step.marks.at_s = neighbour.marks.at_s;
        step.marks.origin = neighbour.marks.origin;
    }
    steps.insert(position, step);
}

/// Makes the steps bind the variables that an assertion takes from responses. Returns what has to replace its other variables:
/// parts of requests, and variables that the case already has.
fn bind_variables(steps: &mut Vec<Step>, assertion: &Assertion) -> Option<BTreeMap<String, Value>> {
    let mut replacements = BTreeMap::new();
    for (name, source) in &assertion.variables {
        match source {
            Source::Request(origin, pointer) => {
                let step = steps.get(position_of(steps, *origin)?)?;
                replacements.insert(name.clone(), step.input().at(pointer).clone());
            }
            Source::Response(origin, operation, pointer) => {
                let position = position_of(steps, *origin)?;
                let step = steps.get_mut(position)?;
                let existing = step.bound().find(|(_, bound)| *bound == pointer);
                let existing = existing.map(|(variable, _)| template(variable));
                if step.call().is_none_or(|call| call.call != *operation) {
                    // The step makes that call only internally, for example while polling. Add an explicit call to bind the variable.
                    let call = plain_call(step, operation).binding(name, pointer);
                    insert(steps, position + 1, call);
                } else if let Some(existing) = existing {
                    replacements.insert(name.clone(), existing.into());
                } else {
                    step.change_bindings(|bindings| {
                        bindings.insert(name.clone(), pointer.clone());
                    });
                }
            }
            Source::Before(..) => {}
        }
    }
    Some(replacements)
}

/// Where the check goes: in place of the step that has got the wrong field, or after it if that waits for a job.
fn position_of_check(steps: &[Step], assertion: &Assertion, failed: &Step) -> Option<usize> {
    let first = position_of(steps, assertion.step)?;
    let is_own = |step: &&Step| step.marks.origin == Some(assertion.step);
    let own_count = steps.iter().skip(first).take_while(is_own).count();
    let waits_for_job = if assertion.is_of_files {
        own_count > 1
    } else {
        failed.awaits_work() || (failed.polls() && failed.is_read())
    };
    Some(if waits_for_job {
        first + own_count
    } else {
        first
    })
}

/// The sequence with the variables that an assertion needs, and the check with which it has to end.
pub fn ending(
    whole: &Sequence,
    assertion: &Assertion,
    operation: &str,
) -> Option<(Sequence, Ending)> {
    let mut steps = whole.steps.clone();
    let failed = steps.get(position_of(&steps, assertion.step)?)?.clone();
    let replacements = bind_variables(&mut steps, assertion)?;
    let value_of = |name: &str| replacements.get(name).cloned();
    let resolved = |value| map_strings(value, &|text| substituted(text, &value_of));

    let mut just_before_check = Vec::new();
    for (name, source) in &assertion.variables {
        let Source::Before(origin, expression) = source else {
            continue;
        };
        let definition = Step::from(build::define(name, resolved(expression)));
        if *origin == assertion.step {
            just_before_check.push(definition);
        } else {
            let position = position_of(&steps, *origin)?;
            insert(&mut steps, position, definition);
        }
    }
    let mut position = position_of_check(&steps, assertion, &failed)?;
    for definition in just_before_check {
        insert(&mut steps, position, definition);
        position += 1;
    }

    let read = match &failed.action {
        Action::Export(it) if assertion.is_of_files => step::export(&it.export, None),
        _ => plain_call(&failed, operation),
    };
    let pattern = resolved(&assertion.pattern);
    let mut check = read.expecting(pattern.clone());
    let title = assertion.title.clone();
    check.marks.field = Some(FieldCheck { title, pattern });
    Some((
        whole.with_steps(steps),
        Ending::with_new_check(position, check),
    ))
}

/// For a failure in a response field, returns a case file that ends with a check of that field, and the failure adjusted to refer to that
/// check.
pub fn with_check(case: &Case, failure: &Failure) -> Option<(Value, Failure)> {
    let finding = failure.finding();
    let assertion = finding.assertion.as_ref()?;
    let whole = literal::sequence(case, None)?;
    let (whole, ending) = ending(&whole, assertion, finding.operation())?;
    let mut sequence = ending.of(&whole, finding);
    let FieldCheck { pattern, .. } = sequence.check().marks.field.clone()?;
    let body = map_strings(&pattern, &|text| match text {
        FROM_MODEL => assertion.value.clone(),
        _ => text.into(),
    });
    sequence.steps.last_mut()?.expect_only(build::body(body));
    let mut failure = failure.clone();
    failure.0.assertion = Some(Arc::new(Assertion {
        step: sequence.check_position(),
        pattern,
        variables: Vec::new(),
        ..Assertion::clone(assertion)
    }));
    Some((sequence.file(), failure))
}

//! Turns a wrong response field into a step that asserts it, so that the failure can be shrunk and saved. Used by
//! `shrink` and `explore`.
//!
//! The runner finds such fields by comparing responses with the reference model's, so no step of the case asserts them.
//! It reports an
//! [`Assertion`]: a pattern for the response, and the sources of the pattern's variables. For example, an export's
//! `TableArn` has to equal the `TableArn` that CreateTable returned. This module makes CreateTable bind that variable,
//! and ends the sequence with a new last step (the [check](Sequence::check)) that expects the pattern.
//!
//! An assertion counts the steps of the original case. One of those may have become several steps of the sequence, and
//! each of them has its index as `marks.origin`.

use std::collections::BTreeMap;
use std::sync::Arc;

use lookback_case_format::program::{Program, build};
use lookback_client::Operation;
use lookback_findings::finding::{Assertion, FROM_MODEL, VariableSource};
use lookback_sequence::json::{Json, map_strings, substituted, template};
use lookback_sequence::literal;
use lookback_sequence::sequence::Sequence;
use lookback_sequence::step::{self, Action, FieldCheck, Step};
use lookback_sequence::symptom::TrackedFailure;
use serde_json::{Value, json};

use crate::start::{FinalCheck, poll_of};

/// The position of the first step that comes from the step with index `origin` in the original case. If that has left
/// no step in the sequence, the result is the position of the next step, and `None` only if there is none.
fn position_of(steps: &[Step], origin: usize) -> Option<usize> {
    // A step without an origin never matches, because `None` is less than any `Some`.
    steps.iter().position(|it| it.marks.origin >= Some(origin))
}

/// The call of `operation` that a step makes, without its checks. The step may make it only internally, to poll or to
/// scan.
fn unchecked_call(step: &Step, operation: Operation) -> Step {
    if let Some(poll) = poll_of(step, operation) {
        return poll;
    }
    let input = match step.scanned_table() {
        Some(table) => json!({ "TableName": table }),
        None => step.input().clone(),
    };
    step::call(operation, input)
}

/// Inserts a step, and gives it the time and the origin of the step before it.
fn insert(steps: &mut Vec<Step>, position: usize, mut step: Step) {
    if let Some(neighbour) = steps.get(position.saturating_sub(1)) {
        step.marks.at_s = neighbour.marks.at_s;
        step.marks.origin = neighbour.marks.origin;
    }
    steps.insert(position, step);
}

/// Makes the steps bind the variables that an assertion takes from responses. Returns what has to replace its other
/// variables: parts of requests, and variables that the case already has. `None` if the sequence lacks a step that the
/// assertion refers to.
fn bind_variables(steps: &mut Vec<Step>, assertion: &Assertion) -> Option<BTreeMap<String, Value>> {
    let mut replacements = BTreeMap::new();
    for (name, source) in &assertion.variables {
        match source {
            VariableSource::Request(origin, pointer) => {
                let step = steps.get(position_of(steps, *origin)?)?;
                replacements.insert(name.clone(), step.input().at(pointer).clone());
            }
            VariableSource::Response(origin, operation, pointer) => {
                let position = position_of(steps, *origin)?;
                let step = steps.get_mut(position)?;
                let is_that_call = step.call().is_some_and(|call| call.call.name() == operation);
                if !is_that_call {
                    // The step makes that call only internally, for example while polling. Add an explicit call to bind
                    // the variable.
                    let call = unchecked_call(step, operation.into()).binding(name, pointer);
                    insert(steps, position + 1, call);
                } else if let Some(existing) = template_bound_to(step, pointer) {
                    replacements.insert(name.clone(), existing.into());
                } else {
                    step.change_bindings(|bindings| {
                        bindings.insert(name.clone(), pointer.clone());
                    });
                }
            }
            // `ending` defines these, once the replacements are known.
            VariableSource::Before(..) => {}
        }
    }
    Some(replacements)
}

/// `${name}`, if the step already binds a variable `name` to this part of its response.
fn template_bound_to(step: &Step, pointer: &str) -> Option<String> {
    let (variable, _) = step.bound().find(|(_, bound)| *bound == pointer)?;
    Some(template(variable))
}

/// The position of the final check, which replaces all steps from there on. It is normally that of the step that has
/// got the wrong field. If that step waits for a job, it stays and the final check follows it, because the field may be
/// wrong only once the job has ended.
fn position_of_check(steps: &[Step], assertion: &Assertion, failed: &Step) -> Option<usize> {
    let first = position_of(steps, assertion.step)?;
    let has_same_origin = |step: &&Step| step.marks.origin == Some(assertion.step);
    let derived_count = steps.iter().skip(first).take_while(has_same_origin).count();
    let goes_after = if assertion.is_of_files {
        // The final check of an export's files is an `export` step, which waits for the export by itself. So it can
        // replace a single step, but has to follow the steps if the original one has become several.
        derived_count > 1
    } else {
        failed.awaits_work() || (failed.polls() && failed.is_read())
    };
    if goes_after {
        return Some(first + derived_count);
    }
    Some(first)
}

/// If `failed` follows a listing through its pages, and `pattern` is about one entry of a page, returns the part of the
/// pattern that applies to the list of entries. The final check then has to read all pages too, because that entry need
/// not be on the first one.
fn pattern_of_entries(failed: &Step, pattern: &Value) -> Option<Value> {
    let Action::Pages(listing) = &failed.action else {
        return None;
    };
    let of_entries = pattern.pointer(&listing.collect)?;
    let is_about_one_entry = of_entries.has("$contains") || of_entries.has("$lacks");
    is_about_one_entry.then(|| of_entries.clone())
}

/// The step that repeats the read of `failed`, and expects `pattern`.
fn new_check(failed: &Step, assertion: &Assertion, operation: Operation, pattern: Value) -> Step {
    let pattern_of_entries = pattern_of_entries(failed, &pattern);
    let read = match &failed.action {
        Action::Pages(_) if pattern_of_entries.is_some() => failed.clone(),
        Action::Export(it) if assertion.is_of_files => step::export(&it.export, None),
        _ => unchecked_call(failed, operation),
    };
    let pattern = pattern_of_entries.unwrap_or(pattern);
    let mut check = read.expecting(pattern.clone());
    let title = assertion.title.clone();
    check.marks.field = Some(FieldCheck { title, pattern });
    check
}

/// Prepares `whole`, the sequence of all steps of a case, for the final check of a wrong field in the response to
/// `operation`.
///
/// Returns a copy of it that defines the variables which `assertion` needs, and the [`FinalCheck`]: the new check with
/// its position. `None` if the sequence lacks a step that the assertion refers to.
pub fn ending(whole: &Sequence, assertion: &Assertion, operation: Operation) -> Option<(Sequence, FinalCheck)> {
    let mut steps = whole.steps.clone();
    let failed = steps.get(position_of(&steps, assertion.step)?)?.clone();
    let replacements = bind_variables(&mut steps, assertion)?;
    let value_of = |name: &str| replacements.get(name).cloned();
    let resolved = |value| map_strings(value, &|text| substituted(text, &value_of));

    // A computed variable, such as the time before a call, is defined just before its step. The final check stands in
    // for the failed step, so the definitions for that one wait until the position of the final check is known.
    let mut just_before_check = Vec::new();
    for (name, source) in &assertion.variables {
        let VariableSource::Before(origin, expression) = source else {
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

    let check = new_check(&failed, assertion, operation, resolved(&assertion.pattern));
    Some((whole.with_steps(steps), FinalCheck::with_new_check(position, check)))
}

/// For a failure in a response field, returns a program that ends with a check of that field, and the failure adjusted
/// to refer to that check.
pub fn with_check(program: &Program, failure: &TrackedFailure) -> Option<(Program, TrackedFailure)> {
    let finding = failure.finding();
    let assertion = finding.assertion.as_ref()?;
    // Whether the case was written by hand matters only to the edits of the shrinker, and none are made here.
    let is_handwritten = false;
    let whole = literal::of_program(program, None, is_handwritten)?;
    let (whole, ending) = ending(&whole, assertion, finding.operation())?;
    let mut sequence = ending.applied_to(&whole, finding);
    let FieldCheck { pattern, .. } = sequence.check().marks.field.clone()?;
    // The pattern has the placeholder `FROM_MODEL` for whatever the model returns. A case file needs the actual value
    // there.
    let body = map_strings(&pattern, &|text| match text {
        FROM_MODEL => assertion.value.clone(),
        _ => text.into(),
    });
    sequence.steps.last_mut()?.expect_only(build::body(body));
    // The steps now define the variables themselves, and the failing step is the new check. The assertion keeps the
    // placeholder, so that the shrinker can ask the model again after each edit.
    let mut failure = failure.clone();
    failure.finding.assertion = Some(Arc::new(Assertion {
        step: sequence.check_position(),
        pattern,
        variables: Vec::new(),
        ..Assertion::clone(assertion)
    }));
    Some((sequence.program(None)?, failure))
}

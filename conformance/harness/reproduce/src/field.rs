//! Turns a wrong field, which the runner has found beside the reference model, into an ordinary check.

use std::collections::BTreeMap;
use std::sync::Arc;

use lookback_cases::case::Case;
use lookback_cases::finding::{Assertion, FROM_MODEL, Source};
use lookback_cases::program::build;
use serde_json::{Value, json};

use crate::json::{Json, map_strings};
use crate::literal::{self, substituted};
use crate::sequence::Sequence;
use crate::start::{Ending, poll_of};
use crate::step::{self, Action, Step};
use crate::symptom::Failure;

fn position(steps: &[Step], origin: usize) -> Option<usize> {
    steps.iter().position(|it| it.marks.origin >= Some(origin))
}

/// The call that a step makes of an operation, without its checks.
fn plain_call(step: &Step, operation: &str) -> Step {
    let input = match step.scanned() {
        Some((table, _)) => json!({ "TableName": table }),
        None => step.input().clone(),
    };
    poll_of(step, operation).unwrap_or_else(|| step::call(operation, input))
}

/// Inserts a step that belongs to the one before it.
fn insert(steps: &mut Vec<Step>, position: usize, mut step: Step) {
    if let Some(neighbour) = steps.get(position.saturating_sub(1)) {
        (step.marks.at_s, step.marks.origin) = (neighbour.marks.at_s, neighbour.marks.origin);
    }
    steps.insert(position, step);
}

/// The sequence with the variables that an assertion needs, and the check with which it has to end.
pub fn ending(
    whole: &Sequence,
    assertion: &Assertion,
    operation: &str,
) -> Option<(Sequence, Ending)> {
    let (mut steps, mut values) = (whole.steps.clone(), BTreeMap::new());
    let failed = steps.get(position(&steps, assertion.step)?)?.clone();
    for (name, source) in &assertion.variables {
        match source {
            Source::Request(origin, pointer) => {
                let step = steps.get(position(&steps, *origin)?)?;
                values.insert(name, step.input().at(pointer).clone());
            }
            Source::Response(origin, operation, pointer) => {
                let position = position(&steps, *origin)?;
                let step = steps.get_mut(position)?;
                let bound = step
                    .bound()
                    .find(|it| it.1 == pointer)
                    .map(|it| it.0.clone());
                if step.call().is_none() || !step.calls(operation) {
                    let call = plain_call(step, operation).binding(name, pointer);
                    insert(&mut steps, position + 1, call);
                } else if let Some(bound) = bound {
                    values.insert(name, format!("${{{bound}}}").into());
                } else {
                    step.change_bindings(|it| drop(it.insert(name.clone(), pointer.clone())));
                }
            }
            Source::Before(..) => {}
        }
    }
    let value_of = |name: &str| values.get(&name.to_owned()).cloned();
    let resolved = |value| map_strings(value, &|it| substituted(it, &value_of));
    let mut last_steps = Vec::new();
    for (name, source) in &assertion.variables {
        if let Source::Before(origin, expression) = source {
            let step = build::define(name, resolved(expression)).into();
            // A step that waits for a job is followed by the check, and so is what has to precede that.
            match *origin == assertion.step {
                true => last_steps.push(step),
                false => {
                    let position = position(&steps, *origin)?;
                    insert(&mut steps, position, step)
                }
            }
        }
    }
    let first = position(&steps, assertion.step)?;
    let own = steps
        .iter()
        .skip(first)
        .take_while(|it| it.marks.origin == Some(assertion.step));
    let own_count = own.count();
    let is_poll = match assertion.is_of_files {
        true => own_count > 1,
        false => failed.awaits_work() || (failed.polls() && failed.is_read()),
    };
    let mut position = first + if is_poll { own_count } else { 0 };
    for step in last_steps {
        insert(&mut steps, position, step);
        position += 1;
    }
    let check = match &failed.action {
        Action::Export(it) if assertion.is_of_files => step::export(&it.export, None),
        _ => plain_call(&failed, operation),
    };
    let pattern = resolved(&assertion.pattern);
    let mut check = check.expecting(pattern.clone());
    check.marks.field = Some((assertion.title.clone(), pattern));
    let ending = Ending {
        position,
        check,
        is_original: false,
    };
    Some((whole.with_steps(steps), ending))
}

/// For the failure of a field: the calls of a case file that ends with its check, and the failure in terms of that file.
pub fn with_check(case: &Case, failure: &Failure) -> Option<(Value, Failure)> {
    let (assertion, mut failure) = (failure.0.assertion.as_ref()?, failure.clone());
    let (whole, ending) = ending(
        &literal::sequence(case, None)?,
        assertion,
        failure.0.operation(),
    )?;
    let mut sequence = ending.of(&whole, &failure.0);
    let (_, pattern) = sequence.check().marks.field.clone()?;
    let body = map_strings(&pattern, &|text| match text {
        FROM_MODEL => assertion.value.clone(),
        _ => text.into(),
    });
    sequence.steps.last_mut()?.expect_only(build::body(body));
    failure.0.assertion = Some(Arc::new(Assertion {
        step: sequence.setup().len(),
        pattern,
        variables: Vec::new(),
        ..Assertion::clone(assertion)
    }));
    Some((sequence.file(), failure))
}

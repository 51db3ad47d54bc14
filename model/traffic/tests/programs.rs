//! Properties of generated item programs and of their shrinking.
//!
//! A *program* is a random sequence of API calls. It refers to its tables by the placeholders `${t}` and `${u}`.
#![cfg(test)]

use std::collections::BTreeSet;

use lookback_traffic::program::tree::ValueTree;
use lookback_traffic::program::{Body, Program, ProgramValueTree, Programs, program};
use serde_json::{Value, json};

fn generate(seed: u64, number: u64) -> Program {
    program(Programs::default(), seed, number).current()
}

/// The smallest program that still satisfies the predicate.
fn shrunk(mut tree: ProgramValueTree, predicate: impl Fn(&Program) -> bool) -> Program {
    assert!(predicate(&tree.current()));
    let mut best = tree.current();
    let mut has_candidate = tree.simplify();
    while has_candidate {
        let candidate = tree.current();
        has_candidate = if predicate(&candidate) {
            best = candidate;
            tree.simplify()
        } else {
            tree.complicate()
        };
    }
    best
}

fn bodies(program: &Program) -> impl Iterator<Item = &Value> {
    program.steps.iter().filter_map(|step| match &step.body {
        Body::Json(body) => Some(body),
        Body::Raw(_) => None,
    })
}

#[test]
fn seed_and_number_determine_the_program() {
    for number in 0..20 {
        assert_eq!(generate(7, number), generate(7, number));
    }
}

#[test]
fn different_seeds_or_numbers_give_different_programs() {
    let texts: BTreeSet<String> = (0..40).map(|number| format!("{:?}", generate(number % 2, number / 2))).collect();
    assert_eq!(texts.len(), 40);
}

#[test]
fn every_table_name_is_a_placeholder_or_deliberately_invalid() {
    for number in 0..100 {
        for body in bodies(&generate(3, number)) {
            let text = body.to_string();
            let name_count = text.matches("\"TableName\":\"").count();
            let placeholder_count =
                text.matches("\"TableName\":\"${t}").count() + text.matches("\"TableName\":\"${u}").count();
            let invalid_names =
                ["\"TableName\":\"\"", "\"TableName\":\"a", "\"TableName\":\"no such", "\"TableName\":\"x"];
            let invalid_name_count: usize = invalid_names.iter().map(|name| text.matches(name).count()).sum();
            assert!(placeholder_count + invalid_name_count >= name_count, "{text}");
        }
    }
}

#[test]
fn all_21_operations_are_generated() {
    let mut operations = BTreeSet::new();
    for number in 0..300 {
        operations.extend(generate(1, number).steps.into_iter().map(|step| step.operation));
    }
    assert_eq!(operations.len(), 21, "{operations:?}");
}

#[test]
fn waits_are_generated_only_when_enabled() {
    let has_waits = |gaps: bool| {
        let programs = Programs { gaps, ..Programs::default() };
        (0..50).any(|number| program(programs, 1, number).current().steps.iter().any(|step| step.gap_s > 0))
    };
    assert!(has_waits(true) && !has_waits(false));
}

#[test]
fn a_failure_in_one_step_shrinks_to_that_step() {
    let is_query = |program: &Program| program.steps.iter().any(|step| step.operation == "Query");
    let number = (0..).find(|number| is_query(&generate(5, *number))).unwrap();
    let minimal = shrunk(program(Programs::default(), 5, number), is_query);
    assert_eq!(minimal.steps.len(), 1);
    assert_eq!(minimal.steps[0].body, Body::Json(json!({})));
    assert_eq!(minimal.tables.len(), 1);
}

#[test]
fn a_shrunk_expression_keeps_the_failing_part_and_its_placeholders() {
    let predicate = |program: &Program| {
        bodies(program).any(|body| {
            let text = body.get("ConditionExpression").and_then(Value::as_str);
            text.is_some_and(|text| text.contains("BETWEEN")) && body.get("ExpressionAttributeValues").is_some()
        })
    };
    let number = (0..).find(|number| predicate(&generate(9, *number))).unwrap();
    let minimal = shrunk(program(Programs::default(), 9, number), predicate);
    assert_eq!(minimal.steps.len(), 1);
    let body = bodies(&minimal).next().unwrap();
    let placeholders = body["ExpressionAttributeValues"].as_object().unwrap();
    assert!(placeholders.len() <= 2, "{body}");
}

#[test]
fn an_irreducible_program_is_unchanged() {
    let original = generate(2, 2);
    assert_eq!(shrunk(ProgramValueTree::new(original.clone()), |candidate| *candidate == original), original);
}

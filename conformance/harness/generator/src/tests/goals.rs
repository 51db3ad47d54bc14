//! Programs reach every [`Goal`], and prefer the *open* ones, which no earlier program has reached. A run generates one
//! program in each *turn*.

use std::collections::BTreeSet;

use lookback_case_format::case::fault::Fault;
use lookback_case_format::program::Action;
use lookback_machine::{Api, Feature, Goal, GoalGroup};
use serde_json::Value;

use super::{FULL_DATA, SEED, SMALL_DATA};
use crate::ProgramPlan;

const FAULTS: [Fault; 6] =
    [Fault::CleanStop, Fault::Kill, Fault::LostResponse, Fault::Disconnect, Fault::Duplicate, Fault::LostRequest];

/// The goals for a service that has every feature.
fn all_goals() -> BTreeSet<Goal> {
    Goal::all(&FAULTS, |_feature| true)
}

/// The goals that the aimed programs of a run leave open, on a service that passes them.
fn open_after(turn_count: u64) -> Vec<String> {
    let all = all_goals();
    let mut open = all.clone();
    for turn in 0..turn_count {
        let mut plan = ProgramPlan::of_turn(SEED, turn, SMALL_DATA, &FAULTS);
        let aims_at_open_goal = open.iter().any(|goal| Some(goal.group()) == plan.group());
        if !aims_at_open_goal {
            continue;
        }
        let reached = all.difference(&open).cloned().collect();
        plan.prefer_others(&reached);
        for (goal, _steps) in plan.script().goals() {
            assert!(all.contains(&goal), "{goal} is no goal");
            open.remove(&goal);
        }
    }
    open.iter().map(Goal::to_string).collect()
}

/// The fields that cannot be reached are no goals: `NEVER_SENT` names each with its reason, and another test holds it
/// to that.
#[test]
fn every_goal_is_reached() {
    let open = open_after(200);
    assert!(open.is_empty(), "never reached: {open:#?}");
}

#[test]
fn a_program_takes_the_only_open_goal() {
    let kill = Goal::During(Fault::Kill, Api::ExportTableToPointInTime);
    let mut taken = all_goals();
    assert!(taken.remove(&kill));
    for seed in 0..3 {
        let mut plan = ProgramPlan::new(seed, 1, SMALL_DATA).with_one_of(&[Fault::Kill]);
        plan.length = 4;
        plan.prefer_others(&taken);
        assert!(plan.script().goals().any(|(goal, _)| goal == kill));
    }
}

#[test]
fn the_first_full_program_of_each_restart_sends_every_kind_of_token_again() {
    for seed in 0..2 {
        let plans = (0..).map(|turn| ProgramPlan::of_turn(seed, turn, SMALL_DATA, &FAULTS));
        let mut reached = BTreeSet::new();
        for plan in plans.skip_while(ProgramPlan::is_first).take(2) {
            reached.extend(plan.script().goals().map(|(goal, _)| goal));
        }
        let mut retries = all_goals();
        retries.retain(Goal::is_retry_after_restart);
        assert_eq!(retries.len(), 6);
        assert!(reached.is_superset(&retries), "seed {seed}");
    }
}

#[test]
fn a_goal_whose_result_is_never_read_stays_open() {
    let whole = ProgramPlan::of_turn(SEED, 0, SMALL_DATA, &[Fault::LostResponse]).script();
    let (goal, steps) = whole.goals().find(|(goal, _)| matches!(goal, Goal::During(..))).unwrap();
    let without_read = whole.ending_at(*steps.end() - 1);
    assert!(!without_read.goals().any(|(other, _)| other == goal));
}

#[test]
fn each_fault_has_a_short_first_program_that_needs_no_feature() {
    let plans = (0..).map(|turn| ProgramPlan::of_turn(SEED, turn, FULL_DATA, &FAULTS));
    let mut groups = BTreeSet::new();
    for plan in plans.take_while(ProgramPlan::is_first) {
        let script = plan.script();
        assert!(plan.features.is_empty() && script.program.steps.len() < 100);
        groups.extend(script.goals().map(|(goal, _)| goal.group()));
    }
    assert!(groups.is_superset(&GoalGroup::of_faults(&FAULTS).into_iter().collect()));
}

#[test]
fn a_service_has_no_goal_for_what_it_lacks() {
    let goals = Goal::all(&FAULTS, |it| it != Feature::Exports);
    assert!(!goals.iter().any(|it| it.to_string().contains("Export")));
}

/// The numbers of all fields such as ReadCapacityUnits, at any depth.
fn capacities(value: &Value) -> Vec<u64> {
    match value {
        Value::Array(elements) => elements.iter().flat_map(capacities).collect(),
        Value::Object(fields) => {
            let mut numbers = Vec::new();
            for (name, field) in fields {
                match field.as_u64() {
                    Some(number) if name.ends_with("Units") => numbers.push(number),
                    _ => numbers.extend(capacities(field)),
                }
            }
            numbers
        }
        _ => Vec::new(),
    }
}

#[test]
fn no_two_capacities_of_a_request_are_equal() {
    let mut has_seen_index_capacity = false;
    // These turns aim at the fields of requests, and so send many capacities.
    for turn in [8, 14, 20] {
        let steps = ProgramPlan::of_turn(SEED, turn, SMALL_DATA, &[]).script().program.steps;
        for (operation, input) in steps.iter().filter_map(Action::request) {
            let numbers = capacities(input);
            let distinct: BTreeSet<&u64> = numbers.iter().collect();
            assert_eq!(distinct.len(), numbers.len(), "{operation} {input}");
            // The table itself has two numbers, for reads and for writes.
            has_seen_index_capacity |= numbers.len() > 2;
        }
    }
    assert!(has_seen_index_capacity);
}

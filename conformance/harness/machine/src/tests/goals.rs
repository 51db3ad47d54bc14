//! Programs reach every goal, and prefer the open ones.

use std::collections::BTreeSet;

use lookback_cases::case::fault::Fault;
use lookback_cases::json::{Json, anywhere};
use serde_json::Value;

use crate::{Feature, Goal, Group, Plan};

const FAULTS: [Fault; 6] = [
    Fault::CleanStop,
    Fault::Kill,
    Fault::LostResponse,
    Fault::Disconnect,
    Fault::Duplicate,
    Fault::LostRequest,
];

/// The goals that the aimed programs of a run leave open, on a service that passes them.
fn open_after(turns: u64, seed: u64, faults: &[Fault]) -> Vec<String> {
    let mut open = Goal::all(faults, |_| true);
    let all = open.clone();
    for turn in 0..turns {
        let mut plan = Plan::of_turn(seed, turn, true, faults);
        if open.iter().any(|it| Some(it.group()) == plan.group()) {
            plan.prefer_others(&all.difference(&open).cloned().collect());
            for (goal, _) in plan.script().goals() {
                assert!(all.contains(&goal), "{goal} is no goal");
                open.remove(&goal);
            }
        }
    }
    open.iter().map(Goal::to_string).collect()
}

/// The fields that cannot be reached are no goals: `NEVER_SENT` names each with its reason, and another test holds it to that.
#[test]
fn every_goal_is_reached() {
    assert_eq!(open_after(200, 7, &FAULTS), [""; 0]);
}

#[test]
fn a_program_takes_the_only_open_goal() {
    let kill = Goal::During(Fault::Kill, "ExportTableToPointInTime");
    let mut taken = Goal::all(&FAULTS, |_| true);
    assert!(taken.remove(&kill));
    for seed in 0..3 {
        let mut plan = Plan::new(seed, 1, true).with_one_of(&[Fault::Kill]);
        plan.length = 4;
        plan.prefer_others(&taken);
        assert!(plan.script().goals().any(|it| it.0 == kill));
    }
}

#[test]
fn a_goal_whose_result_is_never_read_stays_open() {
    let whole = Plan::of_turn(7, 0, true, &[Fault::LostResponse]).script();
    let (goal, steps) = whole
        .goals()
        .find(|it| matches!(it.0, Goal::During(..)))
        .unwrap();
    assert!(
        !whole
            .ending_at(*steps.end() - 1)
            .goals()
            .any(|it| it.0 == goal)
    );
}

#[test]
fn each_fault_has_a_short_first_program_that_needs_no_feature() {
    let plans = (0..).map(|it| Plan::of_turn(7, it, false, &FAULTS));
    let mut groups = BTreeSet::new();
    for plan in plans.take_while(Plan::is_first) {
        let script = plan.script();
        assert!(plan.features.is_empty() && script.program.steps.len() < 100);
        groups.extend(script.goals().map(|it| it.0.group()));
    }
    assert!(groups.is_superset(&Group::of_faults(&FAULTS).into_iter().collect()));
}

#[test]
fn a_service_has_no_goal_for_what_it_lacks() {
    let goals = Goal::all(&FAULTS, |it| it != Feature::Exports);
    assert!(!goals.iter().any(|it| it.to_string().contains("Export")));
}

#[test]
fn no_two_capacities_of_a_request_are_equal() {
    let mut count = 0;
    for turn in [8, 14, 20] {
        for step in Plan::of_turn(7, turn, true, &[]).script().program.steps {
            let units = std::cell::RefCell::new(Vec::new());
            anywhere(step.request().map_or(&Value::Null, |it| it.1), &|it| {
                let own = it.fields("").filter(|it| it.0.ends_with("Units"));
                units.borrow_mut().extend(own.map(|it| it.1.as_u64()));
                false
            });
            let units = units.into_inner();
            assert_eq!(BTreeSet::from_iter(&units).len(), units.len(), "{step:?}");
            count += usize::from(units.len() > 2);
        }
    }
    assert!(count > 0);
}

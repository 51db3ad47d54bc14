use lookback_traffic::AdminOperationKind;

use super::*;
use crate::fault::{Fault, ScheduledFault};
use crate::plan::{Action, AdminStep, Lane, Profile, Step};

/// Sixty steps of three clients on two tables, a second apart, and ten faults.
fn plan() -> Plan {
    let steps = (0..60).map(|number: u32| Step {
        at_us: i64::from(number) * 1_000_000,
        by: Lane::Client(number % 3),
        // An admin operation (`Deed`) whose random parameter, `draw`, holds the step's number.
        doing: Action::Deed(AdminStep {
            kind: AdminOperationKind::Backup,
            table: format!("sim-{}", number % 2),
            draw: u64::from(number),
        }),
    });
    let step_list =
        StepList { tables: vec!["sim-0".to_owned(), "sim-1".to_owned()], steps: steps.collect(), read_at_end: true };
    let faults = (0..10).map(|number: u32| ScheduledFault {
        at_us: i64::from(number) * 6_000_000,
        lasts_us: 2_000_000,
        fault: Fault::Crash(number),
    });
    let mut profile = Profile::quick(1);
    profile.load_us = 60_000_000;
    Plan { faults: faults.collect(), ..Plan::new(1, profile).with_steps(step_list) }
}

fn step_numbers(plan: &Plan) -> Vec<u64> {
    let Steps::Listed(step_list) = &plan.steps else {
        return Vec::new();
    };
    let numbers = step_list.steps.iter().map(|step| match &step.doing {
        Action::Deed(admin_step) => admin_step.draw,
        Action::Call(_) => 0,
    });
    numbers.collect()
}

/// A fake failure that occurs if the plan has steps 10 and 22 and the crash of node 3.
fn has_finding(plan: &Plan) -> bool {
    let step_numbers = step_numbers(plan);
    let crash = plan.faults.iter().any(|it| it.fault == Fault::Crash(3));
    crash && step_numbers.contains(&10) && step_numbers.contains(&22)
}

fn shrink_test_plan(mut reproduces: impl FnMut(&Plan) -> bool, runs_max: u32) -> Option<ShrinkResult> {
    let budget = Budget { runs_max, go_on: &mut |_, _| true };
    shrink_by(plan(), &mut reproduces, budget)
}

#[test]
fn only_necessary_steps_and_faults_remain() {
    let shrunk = shrink_test_plan(has_finding, 1_000).unwrap();
    assert_eq!(step_numbers(&shrunk.plan), [10, 22]);
    assert_eq!(shrunk.plan.faults.len(), 1);
    assert!(shrunk.finished && has_finding(&shrunk.plan));
    let Steps::Listed(step_list) = &shrunk.plan.steps else {
        panic!("the shrunk plan must list its steps");
    };
    assert_eq!(step_list.tables, ["sim-0"]);
    assert!(!step_list.read_at_end);
    assert_eq!((shrunk.plan.profile.nodes, shrunk.plan.profile.routers), (3, 1));
    assert!(shrunk.after.load_us <= 1_010_000, "{:?}", shrunk.after);
}

#[test]
fn gap_needed_for_the_finding_is_not_shortened() {
    let far_apart = |plan: &Plan| {
        let Steps::Listed(step_list) = &plan.steps else {
            return false;
        };
        let time_of = |step_number| {
            let steps = step_list.steps.iter();
            let mut found =
                steps.filter(|it| matches!(&it.doing, Action::Deed(admin_step) if admin_step.draw == step_number));
            found.next().map(|it| it.at_us)
        };
        matches!((time_of(10), time_of(22)), (Some(a), Some(b)) if b - a >= 5_000_000)
    };
    let shrunk = shrink_test_plan(far_apart, 1_000).unwrap();
    assert_eq!(step_numbers(&shrunk.plan), [10, 22]);
    assert!(far_apart(&shrunk.plan));
}

#[test]
fn an_exhausted_budget_returns_the_smallest_plan_so_far() {
    let shrunk = shrink_test_plan(has_finding, 20).unwrap();
    assert!(!shrunk.finished && shrunk.runs == 20);
    assert!(has_finding(&shrunk.plan));
    assert!(shrunk.after.steps < shrunk.before.steps);
}

#[test]
fn a_plan_without_the_finding_is_rejected() {
    assert!(shrink_test_plan(|_| false, 100).is_none());
}

#[test]
fn a_timing_dependent_finding_is_reproduced_with_another_seed() {
    // Plans of more than 30 steps fail only with odd seeds, shorter plans only with even seeds.
    let shrunk = shrink_test_plan(
        |plan| has_finding(plan) && plan.seed.is_multiple_of(2) != (step_numbers(plan).len() > 30),
        2_000,
    );
    assert_eq!(step_numbers(&shrunk.unwrap().plan), [10, 22]);
}

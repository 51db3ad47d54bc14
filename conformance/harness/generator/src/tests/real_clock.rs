//! On a real clock, a program keeps within its time, and demands no more than it has waited for.

use lookback_machine::Feature;
use lookback_machine::operation::Operation::{self, Await, SaveInstant, Wait};
use lookback_machine::operation::RestoreSource;
use lookback_machine::sample::{TABLE, key, put};
use lookback_machine::state::MachineState;
use lookback_machine::time::{INSTANT_S, LAG_WAIT_S, NO_LAG_WAIT_S};
use serde_json::json;

use super::{SEED, SMALL_DATA, machine_after};
use crate::ProgramPlan;

const FIRST_INSTANT: RestoreSource = RestoreSource::Instant { table: TABLE, instant: 0 };

#[test]
fn an_operation_that_needs_more_time_than_is_left_is_not_possible() {
    let can_restore = |wait_s_max, feature: Option<Feature>| {
        let state = MachineState::new(feature).on_real_clock(wait_s_max);
        let earlier = [Operation::enable_recovery(TABLE), Wait(INSTANT_S), SaveInstant];
        machine_after(state, earlier).attempt(&Operation::restore(FIRST_INSTANT))
    };
    // The program waits before it saves the instant, and then until that is restorable.
    let with_lag_s = INSTANT_S + LAG_WAIT_S;
    assert!(!can_restore(with_lag_s - 1, None));
    assert!(can_restore(with_lag_s, None));
    let without_lag_s = INSTANT_S + NO_LAG_WAIT_S;
    assert!(!can_restore(without_lag_s - 1, Some(Feature::NoLag)));
    assert!(can_restore(without_lag_s, Some(Feature::NoLag)));
}

#[test]
fn a_restore_after_the_latest_restorable_time_may_be_older_but_not_newer() {
    // The time suffices for the three waits below, but not for waiting until the instant is restorable.
    let state = MachineState::new([Feature::RecentRestores]).on_real_clock(15);
    let operations = [
        put(key("before the window")),
        Wait(5),
        Operation::enable_recovery(TABLE),
        put(key("in the window")),
        Wait(5),
        SaveInstant,
        Wait(5),
        put(key("later")),
        Operation::restore(FIRST_INSTANT),
        Await,
    ];
    let script = machine_after(state, operations).into_script();
    let position = script.origins.iter().position(|it| it.compares_items);
    let scan = script.program.steps[position.unwrap()].file();
    assert_eq!(scan["contain"], json!([key("before the window")]));
    assert_eq!(scan["lack"], json!([key("later")]));
}

#[test]
fn no_program_waits_longer_than_a_real_clock_allows() {
    let limits_s = [1, 20, 75, 75, 75, 200, 800, 1_200, 2_000];
    for (number, wait_s_max) in limits_s.into_iter().enumerate() {
        let mut plan = ProgramPlan::new(SEED, number as u64, SMALL_DATA).on_real_clock(wait_s_max);
        let without_lag_s = plan.script().named(String::new()).waits_s_without_lag();
        plan.features.remove(&Feature::NoLag);
        let with_lag_s = plan.script().named(String::new()).waits_s();
        assert!(without_lag_s.max(with_lag_s) <= wait_s_max as f64, "program {number}");
    }
}

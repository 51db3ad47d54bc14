//! The tests of the machine, by subject, and what they share.

mod expectations;
mod fields;
mod goals;
mod ordinary;
mod programs;
mod real_clock;
mod refusals;

use lookback_case_format::program::Action;
use lookback_machine::machine::Purpose;
use lookback_machine::operation::Operation;
use lookback_machine::sample::create_table;
use lookback_machine::state::MachineState;
use lookback_machine::{Feature, Machine};
use serde_json::Value;

/// An arbitrary seed, for tests that need any random program.
const SEED: u64 = 7;
/// Values for the parameter `has_small_data` of a plan. Small data makes a program quick to generate.
const SMALL_DATA: bool = true;
const FULL_DATA: bool = false;

/// A machine in this state that has created the sample table, and then performed these operations.
fn machine_after(state: MachineState, operations: impl IntoIterator<Item = Operation>) -> Machine {
    let mut machine = Machine::new(Purpose::Fixed, state);
    for operation in std::iter::once(create_table()).chain(operations) {
        assert!(machine.attempt_and_count(&operation), "{operation:?} is not possible");
    }
    machine
}

/// The steps of some operations on the sample table, as a case file has them.
fn steps(operations: impl IntoIterator<Item = Operation>) -> Vec<Value> {
    let state = MachineState::new([Feature::PointInTime, Feature::SystemBackups]);
    let script = machine_after(state, operations).into_script();
    script.program.steps.iter().map(Action::file).collect()
}

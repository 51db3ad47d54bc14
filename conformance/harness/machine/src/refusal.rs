//! Generates a *refusal*: a request that is invalid for exactly one reason, its [`Obstacle`], and that the service must
//! reject. `Draw::try_apply` calls it just before it adds a valid operation.
//!
//! Take a valid CreateBackup of the table `t`, and the obstacle "a missing table". The program then:
//!
//! 1. sends the same request for the table `t-missing`, and expects TableNotFoundException;
//! 2. checks that no table, setting or backup has changed;
//! 3. sends the valid request. Its success shows that nothing else was wrong, and that the rejected one used up no name
//!    or token.

mod edits;
mod obstacle;
mod table;

use lookback_case_format::program::Action;
use lookback_client::Input;
use lookback_client::tokens::token_field;
pub use obstacle::Obstacle;
use serde_json::Value;
pub use table::{REFUSALS, Refusal};

use crate::operation::{Name, Operation};
use crate::step::{call, call_on_table, define, error, no_such_table, status, variable};
use crate::time::BAND_S;
use crate::{Api, Machine};

/// The wish to send an invalid variant of the next request of `operation`. The state of `table` has been prepared for
/// the obstacle.
#[derive(Clone, Copy)]
pub struct PlannedRefusal {
    pub table: Name,
    pub operation: Api,
    pub obstacle: Obstacle,
}

impl Machine {
    /// If the operation `valid` sends the planned kind of request, sends an invalid version of it and checks that
    /// nothing has changed. Returns whether it did. It does not perform `valid` itself.
    pub fn refuse(&mut self, valid: &Operation, planned: PlannedRefusal) -> bool {
        let Some(refusal) = Refusal::of(planned.obstacle, planned.operation) else {
            return false;
        };
        if self.obstructed_input(valid, planned).is_none() {
            return false;
        }
        // A running job or a table that has just changed would be a second obstacle.
        self.await_jobs();
        self.await_fresh_descriptions();
        self.clear_way_for(valid);
        // So would the name of a table that is only just gone, which a restore may still find taken (record 12.10).
        if planned.operation == Api::RestoreTableFromBackup {
            let deleted_s = self.state.tables.iter().filter_map(|it| it.deleted_s).max();
            if !self.state.can_wait_after(deleted_s, BAND_S) {
                return false;
            }
            self.wait_after(deleted_s, BAND_S);
        }
        // Those waits may have changed the request, or removed the obstacle.
        let Some(mut input) = self.obstructed_input(valid, planned) else {
            return false;
        };
        take_other_token(planned.operation, &mut input);
        self.define_computed_times(&mut input);

        let new_table = Input::of(&input).created_table(planned.operation).map(str::to_owned);
        let expected = refusal.error.map_or_else(|| status(400), error);
        self.label_next_steps(&planned.obstacle.subject(), refusal.clause);
        self.send(call(planned.operation, input).expect(expected));

        // A rejected request must not create its table. If the name was taken, that table exists anyway.
        if let Some(new_table) = new_table
            && planned.obstacle != Obstacle::TakenName
        {
            self.label_next_steps("table of a rejected request", "ERRORS-022");
            self.send(call_on_table(Api::DescribeTable, &new_table).expect(no_such_table()));
        }
        self.describe_recoveries();
        self.check_all_settings();
        self.check_live_tables();
        true
    }

    /// The body of the planned request, with its obstacle. `None` if `valid` has no such request, or that has no place
    /// for the obstacle.
    fn obstructed_input(&mut self, valid: &Operation, planned: PlannedRefusal) -> Option<Value> {
        // Perform the operation on a copy of the machine, to see which requests it would send.
        let mut trial = self.copy_without_steps();
        trial.attempt(valid);
        let input = first_input_of(planned.operation, &trial.program.steps)?;
        edits::obstruct(input, planned, &self.state)
    }

    /// An edit may leave a time as an expression, such as `{"$add": ["${now}", 86400]}`. The runner evaluates
    /// expressions only where it defines a variable, so this moves each into such a step.
    fn define_computed_times(&mut self, input: &mut Value) {
        for pointer in [edits::PERIOD_END, edits::RESTORE_TIME, edits::EXPORT_TIME] {
            if let Some(time) = input.pointer_mut(pointer)
                && time.is_object()
            {
                let number = self.next_number();
                let expression = std::mem::replace(time, variable("time", number).into());
                self.push(define("time", number, expression));
            }
        }
    }
}

/// The body of the first request of `operation` among the steps of a trial.
fn first_input_of(operation: Api, steps: &[Action]) -> Option<Value> {
    for step in steps {
        // A later request may use the variable that this step defines, which the real program does not have yet.
        if matches!(step, Action::Let(_)) {
            return None;
        }
        if step.operation() == Some(operation) {
            return Some(step.call()?.input.clone());
        }
    }
    None
}

/// Changes the token of a request that will be rejected, so that it differs from that of the valid request. An export
/// keeps its token, because only for exports is it known that a rejected request does not use it up (EXPORT-API-004).
fn take_other_token(operation: Api, input: &mut Value) {
    if operation != Api::ExportTableToPointInTime
        && let Some(field) = token_field(operation)
        && let Some(Value::String(token)) = input.get_mut(field)
    {
        token.push('r');
    }
}

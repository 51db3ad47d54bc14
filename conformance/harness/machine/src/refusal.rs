//! Sends a request that breaks exactly one precondition, and so has to be rejected.
//!
//! The request of a valid operation is edited in one place, and sent before that operation. That the operation then succeeds shows
//! that nothing else was wrong with the request, and that it has used up neither a name nor a token. In between, nothing may have
//! changed.
//!
//! `Draw::apply` calls it. The *obstacle* is what makes the request invalid, such as a missing table.

mod edits;
mod obstacle;
mod table;

use lookback_cases::case::fault::token_field;
use lookback_cases::json::Json;
use lookback_cases::program::Action;
use lookback_client::ledger::created_table_pointer;
pub use obstacle::Obstacle;
use serde_json::Value;
pub(crate) use table::{REFUSALS, Refusal};

use crate::operation::{Name, Operation};
use crate::step::{call, call_on_table, define, error, no_such_table, variable};
use crate::{Api, Known, Machine};

/// An obstacle for the next request of an operation on a table.
#[derive(Clone, Copy)]
pub(crate) struct PlannedRefusal {
    pub table: Name,
    pub operation: Api,
    pub obstacle: Obstacle,
}

impl Machine {
    /// If the operation `valid` sends the planned kind of request, sends an invalid version of it and checks that nothing has changed.
    /// Returns whether it did. It does not perform `valid` itself.
    pub fn refuse(&mut self, valid: &Operation, planned: PlannedRefusal) -> bool {
        let Some(refusal) = Refusal::of(planned.obstacle, planned.operation) else {
            return false;
        };
        if self.obstructed_input(valid, planned).is_none() {
            return false;
        }
        // A running job or a table that has just changed would be a second obstacle.
        self.await_jobs();
        self.settle();
        self.clear_way_for(valid);
        // Those waits may have changed the request, or removed the obstacle.
        let Some(mut input) = self.obstructed_input(valid, planned) else {
            return false;
        };
        take_other_token(planned.operation, &mut input);
        self.define_computed_times(&mut input);

        let target_pointer = created_table_pointer(planned.operation.name());
        let target = target_pointer
            .and_then(|it| input.text(it))
            .map(str::to_owned);
        let expected = error(refusal.error.known("the error of an edited request"));
        self.about(&planned.obstacle.subject(), refusal.clause);
        self.send(call(planned.operation, input).expect(expected));

        if let Some(target) = target
            && planned.obstacle != Obstacle::TakenName
        {
            self.about("table of a rejected request", "ERRORS-022");
            self.send(call_on_table(Api::DescribeTable, &target).expect(no_such_table()));
        }
        self.describe_recoveries();
        self.check_all_settings();
        self.check_live_tables();
        true
    }

    /// The body of the planned request, with its obstacle. `None` if `valid` has no such request, or that has no place for the obstacle.
    fn obstructed_input(&mut self, valid: &Operation, planned: PlannedRefusal) -> Option<Value> {
        let mut trial = self.copy_without_steps();
        trial.attempt(valid);
        // Stop at the first step that defines a variable. Later requests may use it, and it exists only in the trial copy.
        let steps = trial.program.steps.iter();
        let mut usable = steps.take_while(|step| !matches!(step, Action::Let(_)));
        let request = usable.find(|step| step.operation() == Some(planned.operation.name()))?;
        let mut input = request.call()?.input.clone();
        edits::obstruct(&mut input, planned, &self.state)?;
        Some(input)
    }

    /// Replaces each time that an edit has left as an expression by a variable, since a request cannot compute.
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

/// Changes the token of a request that will be rejected, so that it differs from that of the valid request. An export keeps its token,
/// because only for exports is it known that a rejected request does not use it up (EXPORT-API-004).
fn take_other_token(operation: Api, input: &mut Value) {
    if operation != Api::ExportTableToPointInTime
        && let Some(field) = token_field(operation.name())
        && let Some(Value::String(token)) = input.get_mut(field)
    {
        token.push('r');
    }
}

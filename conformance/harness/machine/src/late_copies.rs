//! Removes the disconnects that could make a correct service fail.
//!
//! A *disconnect* is an injected fault that drops the connection during a request. The client then sends the request
//! again, but the first copy may still arrive at any later time. For example, a late copy of a DeleteTable would delete
//! a table that the program has created again since. So a call keeps this fault only if the rest of its program does
//! nothing that a late copy could spoil.
//!
//! `Machine::into_script` calls this module.

use lookback_case_format::case::fault::Fault;
use lookback_case_format::program::{Action, Call};
use lookback_findings::json::Json;
use lookback_findings::margins::LAG_WAIT_S;

use crate::Api;

/// The limit on the total of later waits. The token of an export or an import lasts 8 hours, and the rest is left for
/// polling.
const JOB_TOKEN_WAITS_S_MAX: f64 = 3600.0;

pub fn remove_harmful_disconnects(mut steps: &mut [Action]) {
    while let [step, later_steps @ ..] = steps {
        if let Action::Call(call) = step
            && call.fault == Some(Fault::Disconnect)
            && (may_disturb_table(call, later_steps) || may_outlive_token(call, later_steps))
        {
            call.fault = None;
        }
        steps = later_steps;
    }
}

/// What a call does to a table.
#[derive(Clone, Copy, PartialEq)]
enum TableEffect {
    Creates,
    Deletes,
    Reshapes,
    /// While a backup is made, the table cannot be changed.
    Occupies,
}

impl TableEffect {
    /// The effect of a call, and the name of the table that it has it on.
    fn of(call: &Call) -> Option<(Self, &str)> {
        let (effect, pointer) = match call.call {
            Api::CreateTable => (Self::Creates, "/TableName"),
            Api::ImportTable => (Self::Creates, "/TableCreationParameters/TableName"),
            Api::RestoreTableFromBackup | Api::RestoreTableToPointInTime => (Self::Creates, "/TargetTableName"),
            Api::DeleteTable => (Self::Deletes, "/TableName"),
            Api::UpdateTable => (Self::Reshapes, "/TableName"),
            Api::CreateBackup => (Self::Occupies, "/TableName"),
            _ => return None,
        };
        Some((effect, call.input.text(pointer)?))
    }

    /// Whether a late copy with this effect could undo or obstruct a later call on the same table.
    fn conflicts_with(self, later: Self) -> bool {
        match self {
            Self::Creates => later == Self::Deletes,
            Self::Deletes => later == Self::Creates,
            Self::Reshapes | Self::Occupies => later != Self::Occupies,
        }
    }
}

/// Whether a late copy of a call could undo or obstruct what a later step does to its table.
fn may_disturb_table(call: &Call, later_steps: &[Action]) -> bool {
    let Some((effect, table)) = TableEffect::of(call) else {
        return false;
    };
    for later_call in later_steps.iter().filter_map(Action::call) {
        if let Some((later_effect, later_table)) = TableEffect::of(later_call)
            && may_be_same_table(table, later_table)
            && effect.conflicts_with(later_effect)
        {
            return true;
        }
    }
    false
}

fn may_be_same_table(one: &str, other: &str) -> bool {
    // An ARN is a variable, and may stand for any table.
    let is_arn = |name: &str| name.starts_with("${arn");
    one == other || is_arn(one) || is_arn(other)
}

/// Whether a late copy could arrive when the service has forgotten its token, and so take effect again.
fn may_outlive_token(call: &Call, later_steps: &[Action]) -> bool {
    match call.call {
        // The token of a transaction lasts only 10 minutes, which any wait or poll may take.
        Api::TransactWriteItems => later_steps.iter().any(waits_or_polls),
        Api::ExportTableToPointInTime | Api::ImportTable => {
            later_steps.iter().map(wait_s).sum::<f64>() > JOB_TOKEN_WAITS_S_MAX
        }
        _ => false,
    }
}

fn waits_or_polls(step: &Action) -> bool {
    match step {
        Action::Call(call) => call.until.is_some(),
        Action::Wait(_) | Action::Table(_) | Action::Export(_) => true,
        _ => false,
    }
}

fn wait_s(step: &Action) -> f64 {
    match step {
        Action::Wait(wait) => wait.length_s(LAG_WAIT_S),
        _ => 0.0,
    }
}

#[cfg(test)]
mod tests {
    use lookback_case_format::program::build::wait;

    use super::*;
    use crate::Api::{CreateBackup, CreateTable, DeleteTable, ImportTable, Scan, TransactWriteItems, UpdateTable};
    use crate::step::call_on_table;

    /// Whether a call on the table `a` keeps its disconnect before another step.
    fn stays(operation: Api, later: Action) -> bool {
        let mut first = call_on_table(operation, "a");
        first.fault = Some(Fault::Disconnect);
        let mut steps = [Action::Call(first), later];
        remove_harmful_disconnects(&mut steps);
        steps[0].fault().is_some()
    }

    fn step(operation: Api, table: &str) -> Action {
        Action::Call(call_on_table(operation, table))
    }

    #[test]
    fn a_disconnect_stays_only_where_a_late_copy_is_harmless() {
        assert!(!stays(DeleteTable, step(CreateTable, "a")));
        assert!(stays(DeleteTable, step(CreateTable, "b")));
        assert!(!stays(CreateTable, step(DeleteTable, "a")));
        assert!(stays(CreateTable, step(UpdateTable, "a")));
        assert!(!stays(UpdateTable, step(UpdateTable, "a")));
        assert!(!stays(CreateBackup, step(DeleteTable, "a")));
        assert!(stays(CreateBackup, step(CreateBackup, "a")));
        assert!(!stays(TransactWriteItems, wait(1.0)));
        assert!(stays(TransactWriteItems, step(Scan, "a")));
        assert!(!stays(ImportTable, wait(86_400.0)));
        assert!(stays(ImportTable, wait(60.0)));
    }
}

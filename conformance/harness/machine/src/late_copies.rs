//! After a disconnect, the first copy of a request may arrive at any later time. A call therefore keeps that fault only if the rest
//! of its program does nothing that such a copy could spoil.

use lookback_cases::case::fault::Fault;
use lookback_cases::json::Json;
use lookback_cases::program::{Action, Call};

/// The token of an export or an import lasts 8 hours. This leaves the rest of them to polls.
const JOB_TOKEN_WAITS_S_MAX: f64 = 3600.0;

#[derive(Clone, Copy, PartialEq)]
enum Effect {
    Creates,
    Deletes,
    Reshapes,
    /// While a backup is made, the table cannot be changed.
    Occupies,
}

/// What a call does to which table.
fn effect(call: &Call) -> Option<(Effect, &str)> {
    let (effect, name) = match call.call.as_str() {
        "CreateTable" => (Effect::Creates, "/TableName"),
        "ImportTable" => (Effect::Creates, "/TableCreationParameters/TableName"),
        "RestoreTableFromBackup" | "RestoreTableToPointInTime" => {
            (Effect::Creates, "/TargetTableName")
        }
        "DeleteTable" => (Effect::Deletes, "/TableName"),
        "UpdateTable" => (Effect::Reshapes, "/TableName"),
        "CreateBackup" => (Effect::Occupies, "/TableName"),
        _ => return None,
    };
    Some((effect, call.input.text(name)?))
}

fn may_spoil(copy: &Call, rest: &[Action]) -> bool {
    // An ARN is a variable, and may stand for any table.
    let is_arn = |name: &str| name.starts_with("${arn");
    let conflicts = effect(copy).is_some_and(|(own, table)| {
        let later = rest.iter().filter_map(|it| effect(it.call()?));
        let mut later = later.filter(|it| it.1 == table || is_arn(it.1) || is_arn(table));
        later.any(|(other, _)| match own {
            Effect::Creates => other == Effect::Deletes,
            Effect::Deletes => other == Effect::Creates,
            Effect::Reshapes | Effect::Occupies => other != Effect::Occupies,
        })
    });
    let outlives_token = match copy.call.as_str() {
        // Its token lasts 10 minutes, for which any job may be polled.
        "TransactWriteItems" => rest.iter().any(|it| match it {
            Action::Call(call) => call.until.is_some(),
            Action::Wait(_) | Action::Table(_) | Action::Export(_) => true,
            _ => false,
        }),
        "ExportTableToPointInTime" | "ImportTable" => {
            let waits = rest.iter().map(|it| match it {
                Action::Wait(wait) => wait.length_s(crate::state::LAG_S as f64),
                _ => 0.0,
            });
            waits.sum::<f64>() > JOB_TOKEN_WAITS_S_MAX
        }
        _ => false,
    };
    conflicts || outlives_token
}

pub(super) fn remove_harmful_disconnects(mut steps: &mut [Action]) {
    while let [step, rest @ ..] = steps {
        if let Action::Call(call) = step
            && call.fault == Some(Fault::Disconnect)
            && may_spoil(call, rest)
        {
            call.fault = None;
        }
        steps = rest;
    }
}

#[cfg(test)]
mod tests {
    use lookback_cases::program::build;
    use serde_json::json;

    use super::*;

    #[test]
    fn a_disconnect_stays_only_where_a_late_copy_is_harmless() {
        let call = |operation, table| Call::new(operation, json!({ "TableName": table }));
        let later = |operation, table| Action::Call(call(operation, table));
        for (operation, later, stays) in [
            ("DeleteTable", later("CreateTable", "a"), false),
            ("DeleteTable", later("CreateTable", "b"), true),
            ("CreateTable", later("DeleteTable", "a"), false),
            ("CreateTable", later("UpdateTable", "a"), true),
            ("UpdateTable", later("UpdateTable", "a"), false),
            ("CreateBackup", later("DeleteTable", "a"), false),
            ("CreateBackup", later("CreateBackup", "a"), true),
            ("TransactWriteItems", build::wait(1.0), false),
            ("TransactWriteItems", later("Scan", "a"), true),
            ("ImportTable", build::wait(86_400.0), false),
            ("ImportTable", build::wait(60.0), true),
        ] {
            let mut first = call(operation, "a");
            first.fault = Some(Fault::Disconnect);
            let mut steps = [Action::Call(first), later];
            remove_harmful_disconnects(&mut steps);
            assert_eq!(steps[0].fault().is_some(), stays, "{steps:?}");
        }
    }
}

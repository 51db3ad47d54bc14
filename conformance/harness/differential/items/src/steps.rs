//! Builds the extra requests that an item program needs, which create its tables and read back what it has updated.
//! Also tells writes from reads.

use lookback_client::Operation;
use lookback_findings::json::Json as _;
use lookback_traffic::program::{Body, ProgramStep, Reading};
use serde_json::{Value, json};

use crate::side::operation_of;

/// A step that no wait precedes, and whose whole response is compared.
pub(super) fn immediate_step(operation: Operation, body: Value) -> ProgramStep {
    ProgramStep { gap_s: 0, operation: operation.to_string(), body: Body::Json(body), reading: Reading::Whole }
}

/// The step that creates one of the tables of a program.
pub fn creation(table: &Value) -> ProgramStep {
    immediate_step(Operation::CreateTable, table.clone())
}

/// GetItem requests for the items that a step updates. They are sent right after the step, so that a wrongly stored
/// item is blamed on the update, and not on a later step that happens to read it.
pub fn read_backs(step: &ProgramStep) -> Vec<ProgramStep> {
    let Body::Json(body) = &step.body else {
        return Vec::new();
    };
    let updates: Vec<&Value> = match operation_of(step) {
        Operation::UpdateItem => vec![body],
        Operation::TransactWriteItems => {
            let actions = body.list("TransactItems").iter();
            actions.filter_map(|action| action.get("Update")).collect()
        }
        _ => Vec::new(),
    };
    let mut reads = Vec::new();
    for update in updates {
        // A deliberately malformed request may lack either member.
        let (Some(table), Some(key)) = (update.get("TableName"), update.get("Key")) else {
            continue;
        };
        let read = json!({ "TableName": table, "Key": key, "ConsistentRead": true });
        reads.push(immediate_step(Operation::GetItem, read));
    }
    reads
}

/// Whether a step may change an item or a table. Every operation that is not known to be a read counts as a write.
pub fn is_write(step: &ProgramStep) -> bool {
    !operation_of(step).is_read()
}

//! Injected faults in a case: the field `fault` of a call, such as `"fault": "lost-response"`, and the step `$restart`.
//!
//! The runner handles a fault as a real client does: it retries until it has a response. So after the step, a correct
//! service is in the same state as without the fault, and no other step needs to know of the fault.

use lookback_client::Operation::{
    self, BatchWriteItem, CreateBackup, CreateTable, DeleteBackup, DeleteItem, DeleteTable, ExportTableToPointInTime,
    ImportTable, PutItem, RestoreTableFromBackup, RestoreTableToPointInTime, TransactWriteItems,
    UpdateContinuousBackups, UpdateTable, UpdateTimeToLive,
};
pub use lookback_client::fault::Shutdown;
use lookback_client::tokens::token_field;
use lookback_findings::json::{Json, only_field};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::CallStep;
use super::walk::{Problem, deserialize_at};

/// The name of the JSON field in a step.
pub(crate) const FAULT: &str = "fault";
/// The call that only stops and starts the service.
pub const RESTART: Operation = Operation::Other("$restart");
/// An import of this many lines lasts long enough for its progress to be seen, so the restart waits for some progress.
/// A smaller import is interrupted at once.
const LARGE_IMPORT_LINES: usize = 1_000;

/// How many items an import of `line_count` lines should process before the restart. At the first item, a service has
/// almost no unfinished work to store. Near the last, the import may end while the service is still stopping.
pub fn items_before_restart(line_count: usize) -> usize {
    match line_count {
        LARGE_IMPORT_LINES.. => line_count / 5,
        _ => 0,
    }
}

/// What goes wrong during a call. The client then tries again, so the call has to take effect once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Fault {
    /// The client ignores the response.
    LostResponse,
    /// The connection closes in the middle of the request.
    LostRequest,
    /// Two copies of the request arrive at once.
    Duplicate,
    /// The client closes the connection after the request.
    Disconnect,
    /// The service gets SIGTERM while the job of the call is in progress, and is started again.
    CleanStop,
    /// The same with SIGKILL.
    Kill,
}

/// The `in` of [`RESTART`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RestartInput {
    /// Requests such as `{"DescribeTable": {...}}`, whose responses have to be the same before and after.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keeps: Option<Vec<Value>>,
    /// Clients write new items until the service stops.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub load: Option<Load>,
}

/// The writes that clients send until the service stops. Each holds the name of an empty table.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Load {
    PutItem(String),
    /// Each transaction puts two items.
    TransactWriteItems(String),
}

/// The operations that start work which a restart can interrupt, apart from those that create a table.
const JOBS: [Operation; 4] = [CreateBackup, DeleteTable, ExportTableToPointInTime, UpdateTable];

/// The errors by which a service may say that an earlier copy of a request has taken effect.
pub fn errors_of_repetition(operation: Operation) -> &'static [&'static str] {
    const IN_USE: &str = "ResourceInUseException";
    const NOT_FOUND: &str = "ResourceNotFoundException";
    match operation {
        CreateTable | ImportTable => &[IN_USE],
        RestoreTableFromBackup | RestoreTableToPointInTime => {
            &["TableAlreadyExistsException", "TableInUseException", "BackupInUseException"]
        }
        DeleteTable => &[IN_USE, NOT_FOUND],
        DeleteBackup => &["BackupNotFoundException", "BackupInUseException"],
        UpdateTable => &[IN_USE, NOT_FOUND, "LimitExceededException", "ValidationException"],
        UpdateTimeToLive => &["ValidationException"],
        _ => &[],
    }
}

/// The errors which say that an earlier copy of the request is still in progress, so that the retry has to wait.
pub fn errors_of_overlap(operation: Operation) -> &'static [&'static str] {
    match operation {
        CreateBackup => &["TableInUseException", "BackupInUseException"],
        TransactWriteItems => &["TransactionInProgressException"],
        _ => &[],
    }
}

impl Fault {
    pub const OF_NETWORK: [Self; 4] = [Self::LostResponse, Self::Disconnect, Self::Duplicate, Self::LostRequest];

    /// How it stops the service, if it does.
    pub fn shutdown(self) -> Option<Shutdown> {
        match self {
            Self::CleanStop => Some(Shutdown::Clean),
            Self::Kill => Some(Shutdown::Kill),
            _ => None,
        }
    }

    /// Its name in a report, without an article.
    pub fn noun(self) -> &'static str {
        match self {
            Self::LostResponse => "lost response",
            Self::LostRequest => "lost request",
            Self::Duplicate => "duplicated request",
            Self::Disconnect => "disconnect",
            Self::CleanStop => "clean stop",
            Self::Kill => "kill",
        }
    }

    /// Whether this fault may be injected into the call. It may only if the state after the retry is predictable: a
    /// repeated PutItem is harmless, but a repeated conditional PutItem may be rejected.
    pub fn fits(self, step: &CallStep) -> bool {
        let (operation, input) = (step.call, &step.input);
        if step.expects_error() || step.observe || step.raw.is_some() || step.caller.is_some() {
            return false;
        }
        if operation == UpdateTable && input.get("GlobalSecondaryIndexUpdates").is_none() {
            return false;
        }
        let is_job = operation.creates_table() || JOBS.contains(&operation);
        match (self, operation) {
            (Self::CleanStop | Self::Kill, _) => is_job || operation == RESTART,
            (Self::LostRequest, _) => !operation.is_of_runner(),
            _ if let Some(token) = token_field(operation) => input.get(token).is_some(),
            // The abandoned request may take effect late, and would then overwrite a later write or setting.
            (Self::Disconnect, _) => is_job || operation == DeleteBackup,
            (_, PutItem | DeleteItem | BatchWriteItem) => !is_conditional(input),
            (_, UpdateContinuousBackups) => true,
            _ => is_job || !errors_of_repetition(operation).is_empty(),
        }
    }
}

/// Whether the response to a write depends on the item that it finds.
fn is_conditional(input: &Value) -> bool {
    ["ConditionExpression", "Expected", "ReturnValues"].iter().any(|it| input.get(it).is_some())
}

/// Deserialises a `call` step and its fault.
pub(super) fn call_at(pointer: &str, value: &Value) -> Result<(CallStep, Option<Fault>), Problem> {
    let Some(fault) = value.get(FAULT) else {
        if value.is("call", RESTART.name()) {
            let message = "`$restart` does not say how to stop the service";
            let help = "add \"fault\": \"clean-stop\" or \"fault\": \"kill\"";
            return Err(Problem::new(pointer, message, help));
        }
        return Ok((deserialize_at(pointer, value)?, None));
    };
    let at = format!("{pointer}/{FAULT}");
    let fault: Fault = deserialize_at(&at, fault)?;
    let mut others = value.clone();
    others.unset(FAULT);
    let step: CallStep = deserialize_at(pointer, others)?;
    if !fault.fits(&step) {
        let noun = fault.noun();
        let message = format!("nothing says what this call leaves behind after a {noun}");
        let help = "use a call that has to succeed: for a stop one that starts a job, and else one that can be repeated, with its token";
        return Err(Problem::new(at, message, help));
    }
    if step.call == RESTART {
        check_restart(&format!("{pointer}/in"), &step)?;
    }
    Ok((step, Some(fault)))
}

fn check_restart(pointer: &str, step: &CallStep) -> Result<(), Problem> {
    let restart: RestartInput = deserialize_at(pointer, &step.input)?;
    let is_one_read = |it| only_field(it).is_some_and(|(name, _)| Operation::from(name).is_read());
    let mut kept = restart.keeps.iter().flatten();
    if let Some(position) = kept.position(|it| !is_one_read(it)) {
        return Err(Problem::new(
            format!("{pointer}/keeps/{position}"),
            "this is not one read",
            "write it like {\"DescribeTable\": {\"TableName\": \"${music}\"}}",
        ));
    }
    let polls = step.always.is_some() || step.within_s.is_some() || step.every_s.is_some();
    if step.final_expectation().is_some() || polls || !step.bind.is_empty() {
        let help = "give it only `fault`, `in` and `note`";
        return Err(Problem::new(pointer, "`$restart` has no response", help));
    }
    Ok(())
}

/// Adds the field `fault` to the schema of a call.
pub(super) fn add_to_schema(schema: &mut schemars::Schema) {
    let mut field = schemars::schema_for!(Fault);
    for unneeded in ["$schema", "title"] {
        field.remove(unneeded);
    }
    let call = schema.pointer_mut("/$defs/CallStep/properties");
    call.into_iter().for_each(|it| it.set(FAULT, field.clone()));
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_fault_is_rejected_where_its_effect_is_unknown() {
        let problem_at = |step: Value| call_at("", &step).err().map(|it| it.pointer);
        let at_fault = Some("/fault");
        let token = json!({ "ClientRequestToken": "a" });
        let keeps_a_change = json!({ "keeps": [{ "DeleteTable": {} }] });
        let load = json!({ "load": { "PutItem": "t" } });
        for (call, input, fault, pointer) in [
            ("TransactWriteItems", token, "lost-response", None),
            ("TransactWriteItems", json!({}), "lost-response", at_fault),
            ("UpdateItem", json!({}), "duplicate", at_fault),
            ("PutItem", json!({}), "disconnect", at_fault),
            ("PutItem", json!({}), "kill", at_fault),
            ("CreateTable", json!({}), "kill", None),
            ("CreateTable", json!({}), "crash", at_fault),
            (RESTART.name(), json!({}), "lost-request", at_fault),
            (RESTART.name(), keeps_a_change, "kill", Some("/in/keeps/0")),
            (RESTART.name(), load, "kill", None),
        ] {
            let step = json!({ "call": call, "in": input, "fault": fault });
            assert_eq!(problem_at(step).as_deref(), pointer, "{call} {fault}");
        }
        assert_eq!(problem_at(json!({ "call": RESTART })).as_deref(), Some(""));
    }
}

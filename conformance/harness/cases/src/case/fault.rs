//! Faults in a case: the field `fault` of a call, and the step `$restart`.
//!
//! A client deals with a fault as real ones do: it tries again until it has an answer. So after its step, a correct service is in
//! the same state as without the fault, and no other step needs to know of it.

pub use lookback_client::fault::Shutdown;
use lookback_client::ledger::created_table_pointer;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::CallStep;
use super::walk::{Problem, deserialize_at};
use crate::json::Json;

/// The field of a step.
pub(crate) const FAULT: &str = "fault";
/// The call that only stops and starts the service.
pub const RESTART: &str = "$restart";
/// An import of so many lines lasts long enough to be seen at work, so its restart waits for that. Any other comes at once.
pub(crate) const LARGE_IMPORT_LINES: usize = 1_000;

/// How many items of a source with so many lines are processed before the restart. At the first item, a service has next to no
/// unfinished work to store. Near the last, the import may end while the service is still stopping.
pub fn items_before_restart(line_count: usize) -> usize {
    match line_count {
        LARGE_IMPORT_LINES.. => line_count / 5,
        _ => 0,
    }
}

/// What goes wrong during a call. The client then tries again, so the call has to take effect once.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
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

/// With the name of an empty table.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Load {
    PutItem(String),
    /// Each transaction puts two items.
    TransactWriteItems(String),
}

/// The operations that start work which a restart can interrupt, apart from those that create a table.
const JOBS: [&str; 4] = [
    "CreateBackup",
    "DeleteTable",
    "ExportTableToPointInTime",
    "UpdateTable",
];

/// The field with the token of an operation.
pub fn token_field(operation: &str) -> Option<&'static str> {
    match operation {
        "TransactWriteItems" => Some("ClientRequestToken"),
        "ExportTableToPointInTime" | "ImportTable" => Some("ClientToken"),
        _ => None,
    }
}

/// The errors by which a service may say that an earlier copy of a request has taken effect.
pub fn errors_of_repetition(operation: &str) -> &'static [&'static str] {
    const IN_USE: &str = "ResourceInUseException";
    const NOT_FOUND: &str = "ResourceNotFoundException";
    match operation {
        "CreateTable" | "ImportTable" => &[IN_USE],
        "RestoreTableFromBackup" | "RestoreTableToPointInTime" => &[
            "TableAlreadyExistsException",
            "TableInUseException",
            "BackupInUseException",
        ],
        "DeleteTable" => &[IN_USE, NOT_FOUND],
        "DeleteBackup" => &["BackupNotFoundException", "BackupInUseException"],
        "UpdateTable" => &[
            IN_USE,
            NOT_FOUND,
            "LimitExceededException",
            "ValidationException",
        ],
        "UpdateTimeToLive" => &["ValidationException"],
        _ => &[],
    }
}

/// The errors with which a retry has to wait for an earlier copy of its request.
pub fn errors_of_overlap(operation: &str) -> &'static [&'static str] {
    match operation {
        "CreateBackup" => &["TableInUseException", "BackupInUseException"],
        "TransactWriteItems" => &["TransactionInProgressException"],
        _ => &[],
    }
}

impl Fault {
    pub const OF_NETWORK: [Self; 4] = [
        Self::LostResponse,
        Self::Disconnect,
        Self::Duplicate,
        Self::LostRequest,
    ];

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

    /// Whether it is known what a call leaves behind after this fault.
    pub fn fits(self, step: &CallStep) -> bool {
        let (operation, input) = (step.call.as_str(), &step.input);
        let is_plain = !step.expects_error()
            && !step.observe
            && step.raw.is_none()
            && step.caller.is_none()
            && (operation != "UpdateTable" || input.get("GlobalSecondaryIndexUpdates").is_some());
        let is_job = created_table_pointer(operation).is_some() || JOBS.contains(&operation);
        let has_token = token_field(operation).map(|it| input.get(it).is_some());
        is_plain
            && match (self, operation) {
                (Self::CleanStop | Self::Kill, _) => is_job || operation == RESTART,
                (Self::LostRequest, _) => !operation.starts_with('$'),
                _ if let Some(has_token) = has_token => has_token,
                // A copy that nobody waits for may arrive after the next write or setting.
                (Self::Disconnect, _) => is_job || operation == "DeleteBackup",
                (_, "PutItem" | "DeleteItem" | "BatchWriteItem") => !is_conditional(input),
                (_, "UpdateContinuousBackups") => true,
                _ => is_job || !errors_of_repetition(operation).is_empty(),
            }
    }
}

/// Whether the response to a write depends on the item that it finds.
fn is_conditional(input: &Value) -> bool {
    ["ConditionExpression", "Expected", "ReturnValues"]
        .iter()
        .any(|it| input.get(it).is_some())
}

/// Deserialises a `call` step and its fault.
pub(super) fn call_at(pointer: &str, value: &Value) -> Result<(CallStep, Option<Fault>), Problem> {
    let Some(fault) = value.get(FAULT) else {
        return match value.is("call", RESTART) {
            true => Err(Problem::new(
                pointer,
                "`$restart` does not say how to stop the service",
                "add \"fault\": \"clean-stop\" or \"fault\": \"kill\"",
            )),
            false => Ok((deserialize_at(pointer, value)?, None)),
        };
    };
    let at = format!("{pointer}/{FAULT}");
    let fault: Fault = deserialize_at(&at, fault)?;
    let mut others = value.clone();
    others.unset(FAULT);
    let step: CallStep = deserialize_at(pointer, others)?;
    if !fault.fits(&step) {
        return Err(Problem::new(
            at,
            format!(
                "nothing says what this call leaves behind after a {}",
                fault.noun()
            ),
            "use a call that has to succeed: for a stop one that starts a job, and else one that can be repeated, with its token",
        ));
    }
    if step.call == RESTART {
        check_restart(&format!("{pointer}/in"), &step)?;
    }
    Ok((step, Some(fault)))
}

fn check_restart(pointer: &str, step: &CallStep) -> Result<(), Problem> {
    let restart: RestartInput = deserialize_at(pointer, &step.input)?;
    let is_read = |it: &String| super::operations::Access::of(it).is_read();
    let is_odd = |it: &Value| it.fields("").count() != 1 || !it.fields("").all(|it| is_read(it.0));
    if let Some(position) = restart.keeps.iter().flatten().position(is_odd) {
        return Err(Problem::new(
            format!("{pointer}/keeps/{position}"),
            "this is not one read",
            "write it like {\"DescribeTable\": {\"TableName\": \"${music}\"}}",
        ));
    }
    let polls = step.always.is_some() || step.within_s.is_some() || step.every_s.is_some();
    match step.final_expectation().is_some() || polls || !step.bind.is_empty() {
        true => Err(Problem::new(
            pointer,
            "`$restart` has no response",
            "give it only `fault`, `in` and `note`",
        )),
        false => Ok(()),
    }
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
        let transaction =
            |input| json!({ "call": "TransactWriteItems", "in": input, "fault": "lost-response" });
        for (step, problem) in [
            (transaction(json!({ "ClientRequestToken": "a" })), None),
            (transaction(json!({})), Some("/fault")),
            (
                json!({ "call": "UpdateItem", "fault": "duplicate" }),
                Some("/fault"),
            ),
            (
                json!({ "call": "PutItem", "fault": "disconnect" }),
                Some("/fault"),
            ),
            (
                json!({ "call": "PutItem", "fault": "kill" }),
                Some("/fault"),
            ),
            (json!({ "call": "CreateTable", "fault": "kill" }), None),
            (
                json!({ "call": "CreateTable", "fault": "crash" }),
                Some("/fault"),
            ),
            (json!({ "call": RESTART }), Some("")),
            (
                json!({ "call": RESTART, "fault": "lost-request" }),
                Some("/fault"),
            ),
            (
                json!({ "call": RESTART, "fault": "kill", "in": { "keeps": [{ "DeleteTable": {} }] } }),
                Some("/in/keeps/0"),
            ),
            (
                json!({ "call": RESTART, "fault": "kill", "in": { "load": { "PutItem": "t" } } }),
                None,
            ),
        ] {
            let found = call_at("", &step).err();
            assert_eq!(found.as_ref().map(|it| &*it.pointer), problem, "{step}");
        }
    }
}

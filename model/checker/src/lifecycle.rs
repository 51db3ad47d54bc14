//! Rules about how long backups exist and when calls are throttled.
//!
//! Most of them apply only under [`Contract::dynamodb_exclusive`]: a client that was not recorded
//! could have deleted a backup or used up a rate limit.

mod rates;
mod retention;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use serde_json::value::RawValue;

use crate::contract::{Contract, Grade};
use crate::history::{Entry, Return};
use crate::trace::Trace;
use crate::verdict::{Fact, Role, Rule, Source, Violation, Witness};
use crate::witness::format_time;

/// The name of the contract which assumes that the history records every client of the account.
pub(crate) const EXCLUSIVE_CONTRACT_NAME: &str = "dynamodb-exclusive";

impl Contract {
    /// DynamoDB as documented, for a history of every request ever sent to one account and region, retries included.
    /// Rate limits and the lifetime of backups are checked, too. The contract's name selects these rules.
    pub fn dynamodb_exclusive() -> Self {
        Self {
            name: EXCLUSIVE_CONTRACT_NAME.to_owned(),
            about: "DynamoDB as documented, with no client but the recorded ones".to_owned(),
            ..Self::dynamodb()
        }
    }
}

/// The control-plane calls of a history (those about backups and tables), by id.
#[derive(Debug, Default)]
pub(crate) struct ControlCalls {
    calls: BTreeMap<u64, ControlCall>,
}

/// A control-plane call, such as CreateBackup or ListTables, with its outcome.
#[derive(Debug)]
struct ControlCall {
    id: u64,
    client: u32,
    operation: String,
    sent_us: i64,
    /// `i64::MAX` without a response.
    returned_us: i64,
    input: Value,
    outcome: Outcome,
    /// Whether an injected fault delivered the request twice.
    duplicated: bool,
}

#[derive(Debug, PartialEq)]
enum Outcome {
    Succeeded(Value),
    Throttled,
    BackupNotFound,
    /// Refused without effect, because the backup is in use or the request is malformed.
    Rejected,
    /// No response, or an error after which the call may have taken effect.
    Unknown,
}

impl ControlCalls {
    pub fn push(&mut self, entry: &Entry) {
        match entry {
            Entry::Call(call) if is_relevant(&call.op) => {
                let call = ControlCall {
                    id: call.id,
                    client: call.client,
                    operation: call.op.clone(),
                    sent_us: call.at_us,
                    returned_us: i64::MAX,
                    input: parse(&call.input),
                    outcome: Outcome::Unknown,
                    duplicated: false,
                };
                self.calls.insert(call.id, call);
            }
            Entry::Return(returned) if returned.uncertain.is_none() => {
                if let Some(call) = self.calls.get_mut(&returned.id) {
                    call.returned_us = returned.at_us;
                    call.outcome = outcome(returned);
                }
            }
            Entry::Fault(fault) if fault.kind == "duplicated" => {
                if let Some(call) = fault.call.and_then(|id| self.calls.get_mut(&id)) {
                    call.duplicated = true;
                }
            }
            _ => {}
        }
    }

    fn by_operation<'a>(&'a self, operation: &'a str) -> impl Iterator<Item = &'a ControlCall> {
        let calls = self.calls.values();
        calls.filter(move |call| call.operation == operation)
    }
}

/// Whether the retention and rate-limit rules need the calls of this operation.
fn is_relevant(operation: &str) -> bool {
    matches!(
        operation,
        "DescribeBackup"
            | "ListBackups"
            | "RestoreTableFromBackup"
            | "CreateBackup"
            | "DeleteBackup"
            | "DescribeContinuousBackups"
            | "CreateTable"
            | "ImportTable"
            | "RestoreTableToPointInTime"
            | "ListTables"
    )
}

fn parse(body: &RawValue) -> Value {
    serde_json::from_str(body.get()).unwrap_or_default()
}

/// Drops the table descriptions, which would take most of the memory in a long history.
fn relevant_output(body: &RawValue) -> Value {
    let mut output = parse(body);
    if let Some(description) = output.get_mut("BackupDescription") {
        output = description.take();
    }
    if let Value::Object(members) = &mut output {
        let relevant_members = [
            "BackupDetails",
            "BackupSummaries",
            "LastEvaluatedBackupArn",
            "TableNames",
        ];
        members.retain(|name, _| relevant_members.contains(&name.as_str()));
    }
    output
}

fn outcome(returned: &Return) -> Outcome {
    let error = returned.error.as_deref();
    match error.and_then(|error| error.rsplit('#').next()) {
        None => Outcome::Succeeded(
            returned
                .output
                .as_deref()
                .map(relevant_output)
                .unwrap_or_default(),
        ),
        Some("ThrottlingException") => Outcome::Throttled,
        Some("BackupNotFoundException") => Outcome::BackupNotFound,
        Some("BackupInUseException" | "ValidationException") => Outcome::Rejected,
        Some(_) => Outcome::Unknown,
    }
}

fn string_member<'a>(object: &'a Value, member: &str) -> Option<&'a str> {
    object.get(member)?.as_str()
}

impl ControlCall {
    fn output(&self) -> Option<&Value> {
        match &self.outcome {
            Outcome::Succeeded(output) => Some(output),
            _ => None,
        }
    }

    /// How many times the call may have taken effect.
    fn effects_max(&self) -> usize {
        let original_may_apply = matches!(self.outcome, Outcome::Succeeded(_) | Outcome::Unknown);
        usize::from(original_may_apply) + usize::from(self.duplicated)
    }

    /// The `BackupDetails` or `BackupSummaries` of the response, which share the members that are read here.
    fn backups(&self) -> &[Value] {
        let Some(output) = self.output() else {
            return &[];
        };
        if let Some(Value::Array(summaries)) = output.get("BackupSummaries") {
            return summaries;
        }
        let details = output.get("BackupDetails");
        details.map_or(&[], std::slice::from_ref)
    }

    /// Describes this call and its outcome as an event of a counterexample.
    fn fact(&self, outcome: &str) -> Fact {
        // In a report, `words` is the event's sentence, `lane` its row of the timeline and `what` its label. `shown_us` is
        // the interval of the call, and `allowed_us` says when it may have taken effect.
        let client_name = format!("client {}", self.client);
        let label = format!("{} {outcome}", self.operation);
        let interval_us = (self.sent_us, self.returned_us);
        Fact {
            words: format!(
                "{client_name}: {label} at {}.",
                format_time(self.returned_us)
            ),
            lane: client_name,
            what: label,
            shown_us: interval_us,
            allowed_us: vec![interval_us],
            ..Fact::of(Role::Read, Source::Call(self.id))
        }
    }
}

/// A violation of the requirement with the id `clause`. All are filed under [`Rule::ItemOrder`], because adding a variant
/// to [`Rule`] would break the API.
fn violation(clause: &str, grade: Grade, summary: String, facts: Vec<Fact>) -> Violation {
    Violation {
        rule: Rule::ItemOrder,
        grade,
        clauses: vec![clause.to_owned()],
        // The number of further items with the same violation.
        also: 0,
        witness: Witness {
            summary,
            facts,
            context: Vec::new(),
        },
    }
}

/// The first violation of each retention and rate-limit requirement. Only DynamoDB's contracts give these guarantees; they
/// are recognised by citing a `SYSTEM-BACKUP-*` requirement for SYSTEM backups.
pub(crate) fn judge(trace: &Trace, contract: &Contract) -> Vec<Violation> {
    let system_backup_guarantee = contract.promise("system-backup");
    let mut clauses = system_backup_guarantee
        .iter()
        .flat_map(|guarantee| &guarantee.clauses);
    if !clauses.any(|clause| clause.starts_with("SYSTEM-BACKUP-")) {
        return Vec::new();
    }
    let mut violations = retention::judge(trace, contract);
    if contract.name == EXCLUSIVE_CONTRACT_NAME {
        violations.extend(rates::judge(&trace.control_calls));
    }
    let mut reported = BTreeSet::new();
    violations.retain(|violation| reported.insert(violation.clauses.clone()));
    violations
}

//! Counts the operations, parameters and errors that item programs (random lists of item and table requests) exercise.
//! A call is *accepted* if the reference service responds without an error, whatever the service under test does.
//!
//! The report uses the counts to find *gaps* in coverage, such as a parameter that was never sent. A gap makes a run
//! inconclusive.

use std::collections::{BTreeMap, BTreeSet};

use lookback_client::Operation;
use lookback_command::counted;
use lookback_protocol::shape::{Kind, api};
use lookback_traffic::program::{Body, ProgramStep};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::side::CallOutcome;

/// The operations that the random programs call.
pub const OPERATIONS: [Operation; 21] = [
    Operation::BatchGetItem,
    Operation::BatchWriteItem,
    Operation::CreateTable,
    Operation::DeleteItem,
    Operation::DeleteTable,
    Operation::DescribeLimits,
    Operation::DescribeTable,
    Operation::DescribeTimeToLive,
    Operation::GetItem,
    Operation::ListTables,
    Operation::ListTagsOfResource,
    Operation::PutItem,
    Operation::Query,
    Operation::Scan,
    Operation::TagResource,
    Operation::TransactGetItems,
    Operation::TransactWriteItems,
    Operation::UntagResource,
    Operation::UpdateItem,
    Operation::UpdateTable,
    Operation::UpdateTimeToLive,
];

/// Parameters that need not be covered. Other services lack replicas, vectors, policies and these capacity settings,
/// and `NextToken` is never needed, because a table cannot have enough tags for a second page. `Unknown` is not part of
/// the API: the generator adds it to deliberately malformed requests. No SDK has `TableThroughputMode`.
const EXCLUDED_PARAMETERS: [&str; 16] = [
    "DisassociationProtectionEnabled",
    "GlobalTableSettingsReplicationMode",
    "GlobalTableSourceArn",
    "GlobalTableWitnessUpdates",
    "MultiRegionConsistency",
    "NextToken",
    "OnDemandThroughput",
    "ReplicaUpdates",
    "ResourcePolicy",
    "SSESpecification",
    "StreamSpecification",
    "TableThroughputMode",
    "VectorIndexUpdates",
    "VectorIndexes",
    "WarmThroughput",
    "Unknown",
];

/// The minimum share of accepted calls. Below it, a run mostly tests validation.
pub const ACCEPTED_PERCENT_MIN: u64 = 25;
/// Runs with at least this many calls must have no gaps. A shorter run may miss a parameter by chance.
pub const STEPS_JUDGED_MIN: u64 = 10_000;

/// The numbers of sent and accepted calls.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CallCounts {
    /// Calls that were made.
    pub sent: u64,
    /// Calls that the reference service accepted.
    pub accepted: u64,
}

impl CallCounts {
    fn add(&mut self, other: Self) {
        self.sent += other.sent;
        self.accepted += other.accepted;
    }
}

/// Call counts by operation, parameter and error.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct CallCoverage {
    /// By operation.
    pub operations: BTreeMap<String, CallCounts>,
    /// By operation and parameter, such as `PutItem.Item`.
    pub parameters: BTreeMap<String, CallCounts>,
    /// By operation and error, such as `PutItem ValidationException`.
    pub errors: BTreeMap<String, u64>,
}

impl CallCoverage {
    /// Counts one call. `outcome` is the reference service's response to it.
    pub fn add(&mut self, step: &ProgramStep, outcome: &CallOutcome) {
        let one_call = CallCounts { sent: 1, accepted: u64::from(outcome.is_ok()) };
        if let Some(error) = outcome.error() {
            let name = format!("{} {error}", step.operation);
            *self.errors.entry(name).or_default() += 1;
        }
        if let Body::Json(Value::Object(members)) = &step.body {
            for name in members.keys() {
                let parameter = format!("{}.{name}", step.operation);
                self.parameters.entry(parameter).or_default().add(one_call);
            }
        }
        self.operations.entry(step.operation.clone()).or_default().add(one_call);
    }

    /// Adds the counts of another part of the run.
    pub fn merge(&mut self, other: Self) {
        for (name, counts) in other.operations {
            self.operations.entry(name).or_default().add(counts);
        }
        for (name, counts) in other.parameters {
            self.parameters.entry(name).or_default().add(counts);
        }
        for (name, count) in other.errors {
            *self.errors.entry(name).or_default() += count;
        }
    }

    /// How many different parameters of `operation` were sent.
    pub fn parameter_count(&self, operation: Operation) -> usize {
        let names = self.parameters.keys();
        names.filter(|it| it.split('.').next() == Some(operation.name())).count()
    }

    /// The types of the errors that `operation` has returned.
    pub fn errors_of(&self, operation: Operation) -> Vec<&str> {
        let prefix = format!("{operation} ");
        self.errors.keys().filter_map(|it| it.strip_prefix(&prefix)).collect()
    }

    /// The sum over all operations.
    pub fn total(&self) -> CallCounts {
        let mut total = CallCounts::default();
        for counts in self.operations.values() {
            total.add(*counts);
        }
        total
    }

    /// Describes the gaps in coverage, ignoring the `missing` operations, which the target does not have. A run of
    /// fewer than [`STEPS_JUDGED_MIN`] calls is not checked.
    pub fn gaps(&self, missing: &BTreeSet<String>) -> Vec<String> {
        let total = self.total();
        if total.sent < STEPS_JUDGED_MIN {
            return Vec::new();
        }
        let mut gaps = Vec::new();
        if total.accepted * 100 < total.sent * ACCEPTED_PERCENT_MIN {
            gaps.push(format!("only {} of {} calls were accepted", total.accepted, total.sent));
        }
        for operation in OPERATIONS {
            if !missing.contains(operation.name()) {
                gaps.extend(self.gaps_in_parameters(operation));
            }
        }
        gaps
    }

    /// Describes each parameter of `operation` that was never sent, or never accepted.
    fn gaps_in_parameters(&self, operation: Operation) -> Vec<String> {
        // Programs only ever delete tables that do not exist, so no DeleteTable is accepted.
        let must_be_accepted = operation != Operation::DeleteTable;
        let mut gaps = Vec::new();
        for name in parameters_to_cover(operation) {
            let counts = self.parameters.get(&name).copied().unwrap_or_default();
            if counts.sent == 0 {
                gaps.push(format!("{name} never occurs"));
            } else if counts.accepted == 0 && must_be_accepted {
                let times = counted(counts.sent, "time");
                gaps.push(format!("{name} occurs {times} and is never accepted"));
            }
        }
        gaps
    }
}

/// The parameters of an operation that a run must cover, such as `PutItem.Item`. They come from the built-in model of
/// DynamoDB's API. The list is empty if that model cannot be read, or lacks the operation.
fn parameters_to_cover(operation: Operation) -> Vec<String> {
    let Some(definition) = api().ok().and_then(|api| api.operations.get(operation.name())) else {
        return Vec::new();
    };
    let Kind::Structure(members) = &definition.input.kind else {
        return Vec::new();
    };
    let included = members.iter().filter(|member| !EXCLUDED_PARAMETERS.contains(&member.name.as_str()));
    included.map(|member| format!("{operation}.{}", member.name)).collect()
}

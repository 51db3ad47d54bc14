//! Counts the operations, parameters and errors that item programs reach.

use std::collections::{BTreeMap, BTreeSet};

use lookback_protocol::shape::{Kind, api};
use lookback_traffic::program::{Body, ProgramStep};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::side::Outcome;

#[allow(deprecated)]
pub use crate::compat::Counted;

/// The operations that item programs call.
pub const OPERATIONS: [&str; 21] = [
    "BatchGetItem",
    "BatchWriteItem",
    "CreateTable",
    "DeleteItem",
    "DeleteTable",
    "DescribeLimits",
    "DescribeTable",
    "DescribeTimeToLive",
    "GetItem",
    "ListTables",
    "ListTagsOfResource",
    "PutItem",
    "Query",
    "Scan",
    "TagResource",
    "TransactGetItems",
    "TransactWriteItems",
    "UntagResource",
    "UpdateItem",
    "UpdateTable",
    "UpdateTimeToLive",
];

/// Parameters that are left out on purpose: they are about replicas, vectors, policies and capacity, none of which other
/// services have; a page of tags needs more tags than a table may have.
const LEFT_OUT: [&str; 15] = [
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
    "VectorIndexUpdates",
    "VectorIndexes",
    "WarmThroughput",
    "Unknown",
];

/// The least share of accepted calls. Below it, a run mostly tests validation.
pub const ACCEPTED_PERCENT_MIN: u64 = 25;
/// The number of steps from which a run has to reach everything.
pub const STEPS_JUDGED_MIN: u64 = 10_000;

/// The numbers of sent and accepted calls.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CallCounts {
    /// Calls that were made.
    pub sent: u64,
    /// Calls that the reference side accepted.
    pub accepted: u64,
}

/// What a run reached.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Coverage {
    /// By operation.
    pub operations: BTreeMap<String, CallCounts>,
    /// By operation and parameter, `PutItem.Item`.
    pub parameters: BTreeMap<String, CallCounts>,
    /// By operation and error, `PutItem ValidationException`: how often.
    pub errors: BTreeMap<String, u64>,
}

impl Coverage {
    /// Counts one call.
    pub fn add(&mut self, step: &ProgramStep, outcome: &Outcome) {
        let accepted = u64::from(outcome.is_ok());
        let count = |counted: &mut CallCounts| {
            counted.sent += 1;
            counted.accepted += accepted;
        };
        if let Some(error) = outcome.error() {
            *self
                .errors
                .entry(format!("{} {error}", step.operation))
                .or_default() += 1;
        }
        if let Body::Json(Value::Object(members)) = &step.body {
            for name in members.keys() {
                count(
                    self.parameters
                        .entry(format!("{}.{name}", step.operation))
                        .or_default(),
                );
            }
        }
        match self.operations.get_mut(&step.operation) {
            Some(counted) => count(counted),
            None => count(self.operations.entry(step.operation.clone()).or_default()),
        }
    }

    /// Adds the counts of another part of the run.
    pub fn merge(&mut self, other: Self) {
        let pairs = [
            (&mut self.operations, other.operations),
            (&mut self.parameters, other.parameters),
        ];
        for (mine, others) in pairs {
            for (name, counted) in others {
                let mine = mine.entry(name).or_default();
                mine.sent += counted.sent;
                mine.accepted += counted.accepted;
            }
        }
        for (name, count) in other.errors {
            *self.errors.entry(name).or_default() += count;
        }
    }

    /// Calls altogether.
    pub fn total(&self) -> CallCounts {
        let mut total = CallCounts::default();
        for counted in self.operations.values() {
            total.sent += counted.sent;
            total.accepted += counted.accepted;
        }
        total
    }

    /// Describes what the run did not reach, except for the `missing` operations. A short run has no gaps.
    pub fn gaps(&self, missing: &BTreeSet<String>) -> Vec<String> {
        let total = self.total();
        if total.sent < STEPS_JUDGED_MIN {
            return Vec::new();
        }
        let mut gaps = Vec::new();
        if total.accepted * 100 < total.sent * ACCEPTED_PERCENT_MIN {
            gaps.push(format!(
                "only {} of {} calls were accepted",
                total.accepted, total.sent
            ));
        }
        for operation in OPERATIONS.iter().filter(|name| !missing.contains(**name)) {
            for name in parameters(operation) {
                let counted = self.parameters.get(&name).copied().unwrap_or_default();
                if counted.sent == 0 {
                    gaps.push(format!("{name} never occurs"));
                } else if counted.accepted == 0 && *operation != "DeleteTable" {
                    gaps.push(format!(
                        "{name} occurs {} times and is never accepted",
                        counted.sent
                    ));
                }
            }
        }
        gaps
    }
}

/// The parameters of an operation that a run must reach.
fn parameters(operation: &str) -> Vec<String> {
    let Some(known) = api().ok().and_then(|api| api.operations.get(operation)) else {
        return Vec::new();
    };
    let Kind::Structure(members) = &known.input.kind else {
        return Vec::new();
    };
    let wanted = members
        .iter()
        .filter(|member| !LEFT_OUT.contains(&member.name.as_str()));
    wanted
        .map(|member| format!("{operation}.{}", member.name))
        .collect()
}

//! *Marks*: the metadata that the shrinker and the test writer attach to a step. They survive every edit, and are never written to a
//! file.
//!
//! - The *check* is the step that fails, which is the last step of a shrunk case.
//! - *Full waits* allow for DynamoDB's delays. On an emulator, a test shortens them by default.

use lookback_cases::finding::Read;
use serde::{Deserialize, Serialize};
use serde_json::Value;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Marks {
    /// The index of the step of the original case from which this one is derived.
    pub origin: Option<usize>,
    /// The seconds that the original case had waited by then.
    pub at_s: Option<f64>,

    /// On a write that races with others: the variable that gets the winner's value.
    pub winner: Option<String>,
    /// On a read that the runner adds to a Scan: how a finding names that read.
    pub read: Option<Read>,
    /// On a `put` whose lines are items: the InputFormat in which they are written. JSON then has only ASCII.
    pub format: Option<String>,
    /// On a `put` of CSV: the order of the columns.
    pub columns: Vec<String>,
    /// On a `put`: its last line has no line feed.
    pub has_open_end: bool,
    /// On the check of a wrong field.
    pub field: Option<FieldCheck>,

    /// In a test: this is the step that has failed.
    pub is_check: bool,
    /// In a test: this step follows the check.
    pub is_sequel: bool,
    pub timing: Timing,
    /// In a test: what has to be verified before this step.
    pub guards: Vec<Guard>,
}

/// The check of a response field that the runner found to differ from the reference model's.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FieldCheck {
    pub title: String,
    /// The expected body, before the model has filled in its values.
    pub pattern: Value,
}

/// A resource that a step would change, and whose name lacks the test's prefix. The test first verifies that it is not someone else's.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Guard {
    Table(String),
    NewTable(String),
    Backup(String),
    Bucket(String),
    /// The body of a request that could name any table.
    Request(Value),
}

/// How a test waits.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Timing {
    /// On a wait: its length in seconds when waits are shortened.
    pub short_s: Option<f64>,
    /// The service's latest restorable time is not known to move, so a test must not poll for it. A restore or an export with this
    /// mark gets a fixed wait before it.
    pub is_stuck: bool,
    /// On a wait: the tables whose latest restorable time it waits for.
    pub awaited: Vec<String>,
    /// On an incremental export: short waits make its period shorter than DynamoDB allows, which the service accepts.
    pub has_short_period: bool,
}

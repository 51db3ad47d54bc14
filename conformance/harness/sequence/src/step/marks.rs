//! [`Marks`]: the notes that the shrinker and the test writer attach to a step. They survive every edit, and are not
//! part of a case file. Most marks apply to one kind of step only, and have their default on all others.
//!
//! A mark that says "In a test" is set only for the steps of a generated pytest file.

use lookback_findings::finding::Read;
use serde::{Deserialize, Serialize};
use serde_json::Value;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Marks {
    /// The index of the step of the original case from which this one is derived.
    pub origin: Option<usize>,
    /// The seconds that the original case had waited before this step.
    pub at_s: Option<f64>,

    /// On a write that races with others: the variable in which a later read stores the value of the write that has
    /// won.
    pub winner: Option<String>,
    /// The runner follows a Scan with other reads of the same items, such as GetItem. On such a read: which one it is.
    pub read: Option<Read>,
    /// On an upload to S3 whose lines have been decoded into items, so that the shrinker can edit them: the InputFormat
    /// in which to encode them again. With `DYNAMODB_JSON`, the lines have only ASCII characters, unlike those of an
    /// upload without this mark.
    pub format: Option<String>,
    /// On an upload of CSV: the order of the columns.
    pub columns: Vec<String>,
    /// On an upload: its last line has no line feed.
    pub has_open_end: bool,
    /// On the failing step, if the failure is one wrong field of its response.
    pub field: Option<FieldCheck>,

    /// In a test: this is the step that has failed.
    pub is_check: bool,
    /// In a test: this step was added after the failing one, so that a fix which merely reports success does not pass.
    pub is_sequel: bool,
    /// In a test: how this step waits.
    pub timing: Timing,
    /// In a test: the resources that must be verified not to be someone else's before this step runs.
    pub guards: Vec<Guard>,
}

/// The final check of a response field that the runner found to differ from the reference model's.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FieldCheck {
    /// The title of the failure, which names the operation or the file, and the field.
    pub title: String,
    /// The expected body. It has the placeholder `FROM_MODEL` wherever the reference model is to fill in its own value.
    pub pattern: Value,
}

/// A resource that a step would change, and whose name lacks the test's prefix. The test first verifies that it is not
/// someone else's.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Guard {
    /// A table that the step uses, by name.
    Table(String),
    /// A table that the step creates, by name.
    NewTable(String),
    /// A backup, by ARN.
    Backup(String),
    /// A bucket, by name. It must not exist.
    Bucket(String),
    /// The body of a request that could name any table.
    Request(Value),
}

/// How a generated test waits. Its full waits allow for DynamoDB's delays, and on an emulator it shortens them by
/// default. [`crate::timing::mark`] fills this in.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Timing {
    /// On a wait: its length in seconds when waits are shortened.
    pub short_s: Option<f64>,
    /// The service's LatestRestorableDateTime is not known to advance, so a test must not poll for it. A restore or an
    /// export with this mark gets a fixed wait before it instead.
    pub is_stuck: bool,
    /// On a wait: the tables whose latest restorable time it waits for.
    pub awaited: Vec<String>,
    /// On an incremental export: when waits are shortened, its period is shorter than DynamoDB allows, but the service
    /// under test accepts that.
    pub has_short_period: bool,
}

//! What is known about a step beyond its fields. It stays with the step through every edit, and is never written to a file.

use lookback_cases::finding::Read;
use serde::{Deserialize, Serialize};
use serde_json::Value;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Marks {
    /// The index of the original step.
    pub origin: Option<usize>,
    /// The seconds that the original case had waited by then.
    pub at_s: Option<f64>,

    /// On a write that races with others: the variable that gets the winner's value.
    pub winner: Option<String>,
    /// On a read that the runner adds to a Scan: how a finding names it.
    pub read: Option<Read>,
    /// On a `put` whose lines are items: the InputFormat in which they are written. JSON then has only ASCII.
    pub format: Option<String>,
    /// The order of the columns of CSV.
    pub columns: Vec<String>,
    /// On a `put`: its last line has no line feed.
    pub has_open_end: bool,
    /// On the check of a field: its title, and its pattern before the model has filled that in.
    pub field: Option<(String, Value)>,
    /// In a test: it follows the check.
    pub is_sequel: bool,
    pub timing: Timing,
    /// In a test: the kind and the subject of each guard before it.
    pub guards: Vec<(String, Value)>,
}

/// How a test waits.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Timing {
    /// On a wait: the seconds that are enough without DynamoDB's tolerances.
    pub short_s: Option<f64>,
    /// On a wait for the lag: the service's latest restorable time is not known to move, so a test must not wait for it.
    /// On a restore or an export: the same, for a wait that only the test makes before it.
    pub is_stuck: bool,
    /// On a wait: the tables whose latest restorable time it is for.
    pub awaited: Vec<String>,
    /// On an incremental export: short waits make its period shorter than DynamoDB allows, which the service accepts.
    pub has_short_period: bool,
}

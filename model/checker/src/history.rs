//! A recorded history: all calls, their responses, and the content of each artefact.
//!
//! The *target* is the service under test, and the *recorder* is the process that calls it and writes the history. A
//! history is a sequence of [`Entry`]s in the order in which one recorder saw them. On disk it is JSON Lines, with one
//! entry per line: an object with one member that names the kind.
//!
//! ```text
//! {"history":{"version":1,"target":"moto 5.2.5","contract":"dynamodb","seed":7}}
//! {"table":{"name":"music","key_schema":[...],"attribute_definitions":[...],"at_us":1000}}
//! {"call":{"id":1,"at_us":2000,"client":0,"op":"PutItem","in":{"TableName":"music","Item":{...}}}}
//! {"return":{"id":1,"at_us":2500,"out":{}}}
//! {"artefact":{"id":1,"kind":"on-demand-backup","table":"music","call":7,"anchor_us":61000000,"items":[...]}}
//! {"end":{"at_us":90000000}}
//! ```
//!
//! Times are microseconds on the recorder's clock, which also jumps when the recorder advances the target's clock.
//! Anchors are microseconds since the Unix epoch on the target's clock. [`Estimate`]s
//! relate the two clocks.

mod filter;
mod kinds;
mod parse;
mod stats;
mod tables;
mod write;

use serde::{Deserialize, Deserializer, Serialize};
use serde_json::value::RawValue;

pub use filter::Filter;
pub use kinds::Kinds;
pub use parse::{HistoryError, Location, Problem, Reader, Truncation, read};
pub use stats::{Latency, OperationStats, Stats, Tally};
pub use write::{append_line, to_lines};

/// The version of the format that is written. Older versions stay readable.
pub const VERSION: u32 = 1;

/// The client under which a soak records what it polls and lists, for all its other clients.
pub const POLLING_CLIENT: u32 = 9_999;

/// Everything that one recorder saw.
#[derive(Clone, Debug, Default)]
pub struct History {
    /// Metadata of the recording.
    pub header: Header,
    /// The entries after the header, in the order in which they were recorded.
    pub entries: Vec<Entry>,
    /// Set if the file ends in the middle of a line, as it does when the recorder is killed. All earlier lines were
    /// read.
    pub truncated: Option<Truncation>,
}

impl History {
    /// Appends an entry from a [`Reader`].
    pub fn push(&mut self, entry: Entry) {
        match entry {
            Entry::History(header) => self.header = header,
            entry => self.entries.push(entry),
        }
    }
}

/// One line of a history.
///
/// The header comes first, and the other lines follow in order of time or at most 10 s late. A line may refer only to
/// an earlier call, and a call returns once. Unknown members are ignored, but unknown kinds are rejected. Half a line
/// at the end, as a killed recorder leaves it, is ignored with a note.
///
/// A Scan or Query shows that an item was absent only if one client reads all its pages. The segments of a parallel
/// Scan may each have their own client, but if such Scans overlap, or repeat or omit a segment, the verdict is at best
/// unknown.
///
/// A restore that has no `artefact` line needs its origin:
///
/// - of an on-demand backup: CreateBackup, with `BackupArn` and `BackupCreationDateTime` in its response;
/// - of a SYSTEM backup: DeleteTable, and a ListBackups that shows the backup with the same `TableId`;
/// - to a point in time: `RestoreDateTime` in the request or in `RestoreSummary`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum Entry {
    /// The first line.
    History(Header),
    /// A table that exists before the first call on it, with its items.
    Table(Table),
    /// A request is sent.
    Call(Call),
    /// A response arrives, or the client gives up.
    Return(Return),
    /// The content of a backup, restore or export.
    Artefact(Artefact),
    /// A fault was injected into the target or the connection.
    Fault(Fault),
    /// The recorder moved the target's clock.
    Clock(ClockMove),
    /// How far the target's clock is from the recorder's.
    Estimate(Estimate),
    /// The regular end: all clients have stopped, and no write follows.
    End(End),
}

/// Metadata of a recording.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Header {
    /// The version of the format.
    pub version: u32,
    /// The version of Lookback that recorded it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lookback: Option<String>,
    /// The name and version of the recorded service.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<String>,
    /// The seed of the workload.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seed: Option<u64>,
    /// The name of the contract that the recorder checked against, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub contract: Option<String>,
    /// The command that records such a history again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
}

/// A table that exists before the first call on it.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Table {
    /// Its name.
    pub name: String,
    /// When it is known to exist, in microseconds.
    pub at_us: i64,
    /// As in CreateTable: `[{"AttributeName": "pk", "KeyType": "HASH"}]`.
    pub key_schema: Box<RawValue>,
    /// As in CreateTable: `[{"AttributeName": "pk", "AttributeType": "S"}]`.
    pub attribute_definitions: Box<RawValue>,
    /// The items that it holds, in DynamoDB JSON.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub items: Vec<Box<RawValue>>,
}

/// A request.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Call {
    /// Unique within the history.
    pub id: u64,
    /// When, in microseconds.
    pub at_us: i64,
    /// The calling client. A client makes one call at a time.
    #[serde(default)]
    pub client: u32,
    /// The operation's name.
    pub op: String,
    /// The body of the request.
    #[serde(rename = "in")]
    pub input: Box<RawValue>,
}

/// How a call ended: with `out`, `error` or `uncertain`. An error with a body has both `error` and `out`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Return {
    /// The call's id.
    pub id: u64,
    /// When, in microseconds.
    pub at_us: i64,
    /// The body of the response.
    #[serde(default, rename = "out", deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    pub output: Option<Box<RawValue>>,
    /// The error's name, such as `ConditionalCheckFailedException`: the call had no effect, unless the error says
    /// otherwise (InternalServerError).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// Why it is unknown whether the call took effect: a time-out, a broken connection.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub uncertain: Option<String>,
    /// The position of the write in the target's log, where the target returns it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub position: Option<u64>,
}

/// Deserialises `null` as a body, not as a missing member.
fn present<'de, D: Deserializer<'de>>(input: D) -> Result<Option<Box<RawValue>>, D::Error> {
    Box::<RawValue>::deserialize(input).map(Some)
}

/// The content of a backup, restore or export: a scan of the restored table, or the items in the exported files.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Artefact {
    /// Unique among the artefacts of the history.
    pub id: u64,
    /// The kind, as the contract names it: `on-demand-backup`, `point-in-time-restore`, `system-backup`, `export`,
    /// `export-at`, `snapshot`, ...
    pub kind: String,
    /// A name for reports, such as an ARN or a file name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The source table.
    pub table: String,
    /// The call that requested it: CreateBackup, RestoreTableToPointInTime, DeleteTable, ...
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub call: Option<u64>,
    /// The anchor: the time that the artefact represents, in microseconds since the Unix epoch on the target's clock.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub anchor_us: Option<i64>,
    /// The anchor as a position in the target's log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub position: Option<u64>,
    /// Artefacts with the same group were taken together, from several tables of one database.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<u64>,
    /// All items, in DynamoDB JSON.
    pub items: Vec<Box<RawValue>>,
    /// What the secondary indexes of the restored table held.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub indexes: Vec<IndexContents>,
}

/// The content of an index of a restored table.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct IndexContents {
    /// The index's name.
    pub name: String,
    /// Whether the index is global. Global indexes may lag behind the table; local ones may not.
    pub global: bool,
    /// Whether the index had time to catch up, or was polled until it stopped changing.
    pub settled: bool,
    /// As in CreateTable: the index's key.
    pub key_schema: Box<RawValue>,
    /// As in CreateTable: the types of the index's key attributes.
    pub attribute_definitions: Box<RawValue>,
    /// As in CreateTable: `{"ProjectionType": "ALL"}`.
    pub projection: Box<RawValue>,
    /// The entries of the index.
    pub items: Vec<Box<RawValue>>,
}

/// A fault that was injected into the target or the connection.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Fault {
    /// When, in microseconds.
    pub at_us: i64,
    /// The kind of fault: `duplicated`, `answer-dropped`, `delayed`, `reset`, `restarted`, ...
    pub kind: String,
    /// The affected call, if any. A *duplicated* call may take effect a second time, at any later time. With
    /// `restore-interrupted`, it is the `call` that the artefact of a restore would have had, if a restart had not
    /// ended it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub call: Option<u64>,
    /// A free-text description.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
}

/// The recorder advanced the target's clock and its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ClockMove {
    /// When, in microseconds, before the move.
    pub at_us: i64,
    /// By how much, in microseconds.
    pub moved_us: i64,
}

/// Bounds on the clock offset: the target's time minus the recorder's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Estimate {
    /// When it was estimated, in microseconds.
    pub at_us: i64,
    /// The lower bound, in microseconds.
    pub offset_us_min: i64,
    /// The upper bound, in microseconds.
    pub offset_us_max: i64,
}

/// The regular end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct End {
    /// When, in microseconds.
    pub at_us: i64,
}

//! The steps of a recovery program: a test that writes to tables, and backs up, restores, exports and imports them.

use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value, json};

use super::situation::Pair;
use crate::dataset::{Activity, Dataset};

/// The operations that start a *job*: work that goes on after the response.
pub const JOB_OPERATIONS: [&str; 6] = [
    "UpdateTable",
    "CreateBackup",
    "RestoreTableFromBackup",
    "RestoreTableToPointInTime",
    "ExportTableToPointInTime",
    "ImportTable",
];

/// Identifies a table, a backup, an export or a saved time within its program. A re-created table has a new id.
pub type Id = u32;

/// A table that a step creates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct NewTable {
    /// The id by which later steps refer to it.
    pub id: Id,
    /// The number in its name: its own id, or the number of a deleted table whose name it reuses.
    pub name: Id,
}

/// One step. Programs also include restores and exports that the service must reject.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub enum Step {
    /// Creates an empty table with the keys of `data`.
    CreateTable { target: NewTable, data: Dataset, has_indexes: bool },
    /// Sends the next round of writes from the table's dataset.
    Write { table: Id },
    /// Puts items whose expiry time has passed. They stay in the table until a later step enables time to live.
    WriteExpiring { table: Id },
    /// Reads a table again.
    Read { table: Id },
    /// Lets time pass.
    Wait { duration_s: u64 },
    /// Saves the current time under the id `mark`, so that later restores and exports can refer to it.
    Mark { mark: Id },
    /// Enables point-in-time recovery or changes its period; `None` disables it.
    SetRecovery { table: Id, period_days: Option<u8> },
    /// Takes an on-demand backup.
    CreateBackup { table: Id, backup: Id },
    /// Deletes an on-demand backup.
    DeleteBackup { backup: Id },
    /// Deletes a table. With `system_backup`, it then looks up the table's SYSTEM backup.
    DeleteTable { table: Id, system_backup: Option<Id> },
    /// Restores a backup of either type, and reads the copy.
    RestoreBackup { backup: Id, target: NewTable, overrides: Overrides },
    /// Restores to the saved time with the id `mark`, or else to the latest restorable time, and reads the copy.
    RestoreToTime { table: Id, mark: Option<Id>, target: NewTable, overrides: Overrides },
    /// Exports a table, and reads the files.
    Export { table: Id, export: Id, format: Format, scope: Scope },
    /// Reads the files of an export again.
    ReadExport { export: Id },
    /// Imports the files of a full export, and reads the table.
    ImportExport { export: Id, target: NewTable },
    /// Imports the initial items of `data` from `objects` S3 objects, and reads the table.
    ImportFiles {
        data: Dataset,
        format: Format,
        #[serde(deserialize_with = "compression")]
        compression: Compression,
        objects: u16,
        target: NewTable,
    },
    /// Changes a setting of a table.
    Change { table: Id, change: Change },
    /// Lists the on-demand backups of a table, even of a deleted table.
    ListBackups { table: Id },
    /// Lists the exports of a table.
    ListExports { table: Id },
    /// Sends more calls at once than the documented rate allows in a second.
    Burst { table: Id, burst: Burst },
    /// Sends a round of [`Activity::Plain`] in any notation, [`Activity::Churn`] or [`Activity::Replay`].
    WriteAs { table: Id, activity: Activity },
    /// Saves the time that lies exactly `duration_s` after the saved time `since`, and waits until it has passed.
    MarkAfter { mark: Id, since: Id, duration_s: u64 },
    /// Waits until the present is restorable.
    WaitForLag,
    /// Creates, writes to and deletes a table of the same name in another place.
    Twin { table: Id, place: Place },
    /// Starts the job of the first step, runs the second step meanwhile, and then completes the first.
    Together(Box<[Step; 2]>),
    /// Runs a restore, an export or an import whose request is sent twice.
    Repeated(Box<Step>),
    /// Does nothing. It states that the last `steps` steps have recovered the table or export `result` in a situation.
    Crossed { pair: Pair, result: Id, steps: u16 },
}

/// Where a table of the same name is another table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Place {
    /// Another region of the account.
    OtherRegion,
    /// Another account in the region.
    OtherAccount,
}

impl Place {
    /// The operations and inputs of a [`Step::Twin`]. Its item has the key of an item of the original.
    pub fn requests(name: &str, data: &Dataset, has_recovery: bool) -> Vec<(&'static str, Value)> {
        let mut item = data.lasting_key();
        item.insert("twin".to_owned(), json!({ "BOOL": true }));
        let recovery = json!({ "PointInTimeRecoverySpecification": { "PointInTimeRecoveryEnabled": true } });
        let requests = [
            Some(("CreateTable", data.schema().definition(|_| false).into())),
            has_recovery.then_some(("UpdateContinuousBackups", recovery)),
            Some(("PutItem", json!({ "Item": item }))),
            Some(("DeleteTable", json!({}))),
        ];
        let named = |(operation, mut input): (_, Value)| {
            input.as_object_mut()?.insert("TableName".to_owned(), json!(name));
            Some((operation, input))
        };
        requests.into_iter().flatten().filter_map(named).collect()
    }
}

/// `GZIP`, `ZSTD` or no compression. Without the alias, serde's derive would see the `&str` and borrow it from the
/// input.
type Compression = Option<&'static str>;

fn compression<'de, D: Deserializer<'de>>(input: D) -> Result<Compression, D::Error> {
    const NAMES: &[&str] = &["GZIP", "ZSTD"];
    let known = |name: String| {
        NAMES.iter().copied().find(|it| *it == name).ok_or_else(|| serde::de::Error::unknown_variant(&name, NAMES))
    };
    Option::deserialize(input)?.map(known).transpose()
}

/// The settings that a restore overrides.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub enum Overrides {
    /// Nothing is overridden.
    None,
    /// The copy has no global index.
    WithoutGlobalIndexes,
    /// The copy has no index, and provisioned capacity.
    Provisioned,
}

impl Overrides {
    /// The members that these overrides add to a restore request.
    pub fn members(self) -> Map<String, Value> {
        let members = match self {
            Self::None => json!({}),
            Self::WithoutGlobalIndexes => json!({ "GlobalSecondaryIndexOverride": [] }),
            Self::Provisioned => json!({
                "GlobalSecondaryIndexOverride": [],
                "LocalSecondaryIndexOverride": [],
                "BillingModeOverride": "PROVISIONED",
                "ProvisionedThroughputOverride": { "ReadCapacityUnits": 100, "WriteCapacityUnits": 100 },
            }),
        };
        members.as_object().cloned().unwrap_or_default()
    }
}

/// The format of exported or imported files.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
#[strum(serialize_all = "SCREAMING_SNAKE_CASE")]
pub enum Format {
    /// DynamoDB JSON.
    #[strum(serialize = "DYNAMODB_JSON")]
    Json,
    /// Amazon Ion.
    Ion,
    /// CSV, for imports only.
    Csv,
}

impl Format {
    /// The name in requests.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// What an export holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub enum Scope {
    /// All items at the saved time with the id `mark`, or else at present.
    Full { mark: Option<Id> },
    /// The current items that have the attribute `rank`.
    Filtered,
    /// The changes between two saved times. With `new_image_only`, the records omit each item's old version.
    Incremental { from: Id, to: Id, new_image_only: bool },
}

/// A change of a table's settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub enum Change {
    /// Creates or deletes the global index at this position of the dataset's schema.
    ToggleIndex(usize),
    /// Enables or disables time to live. Where items expire as a result, the step waits until they are deleted.
    ToggleTimeToLive,
    /// Enables or disables the stream.
    ToggleStream,
    /// Switches a table without indexes to provisioned capacity, with a single read unit.
    Provision,
}

impl Change {
    /// The members of the UpdateTable request of [`Self::Provision`].
    pub fn provisioning() -> Value {
        json!({ "BillingMode": "PROVISIONED", "ProvisionedThroughput": { "ReadCapacityUnits": 1, "WriteCapacityUnits": 100 } })
    }
}

/// The operation that is called faster than its rate limit allows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub enum Burst {
    /// Limited to 50 calls a second (RATE-001).
    CreateBackup,
    /// Limited to 5 calls a second (RATE-004).
    ListBackups,
    /// Limited to 10 calls a second (RATE-006).
    DescribeContinuousBackups,
}

impl Burst {
    /// The number of calls in a burst, which is slightly above the limit for one second.
    pub fn calls(self) -> usize {
        match self {
            Self::CreateBackup => 55,
            Self::ListBackups => 8,
            Self::DescribeContinuousBackups => 14,
        }
    }
}

impl Step {
    /// The steps that this one consists of: itself, unless it is `Together` or `Repeated`.
    pub(super) fn parts(&self) -> &[Self] {
        match self {
            Self::Together(steps) => &**steps,
            Self::Repeated(step) => std::slice::from_ref(step),
            _ => std::slice::from_ref(self),
        }
    }
}

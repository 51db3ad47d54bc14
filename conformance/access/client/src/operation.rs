//! The operation of a request. Its name is read once, and everything else matches on the variants:
//!
//! ```
//! use lookback_client::Operation;
//!
//! assert_eq!(Operation::from("Scan"), Operation::Scan);
//! assert!(Operation::Scan.is_read());
//! assert_eq!(Operation::from("Scna"), Operation::Other("Scna"));
//! ```

use std::borrow::Cow;
use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::fmt;
use std::sync::{Mutex, PoisonError};

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

macro_rules! operations {
    ($($name:ident)*) => {
        /// An operation of DynamoDB, whether or not the reference model serves it. Files have its name.
        #[derive(Clone, Copy, PartialEq, Eq, Hash)]
        pub enum Operation {
            $($name,)*
            /// An operation of S3 or AWS Backup, a call that the runner performs such as `$write`, or a wrong name.
            Other(&'static str),
        }

        impl Operation {
            /// Every operation of DynamoDB.
            pub const ALL: &[Self] = &[$(Self::$name,)*];

            /// The name on the wire.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$name => stringify!($name),)*
                    Self::Other(name) => name,
                }
            }
        }

        impl From<&str> for Operation {
            fn from(name: &str) -> Self {
                match name {
                    $(stringify!($name) => Self::$name,)*
                    _ => Self::Other(interned(name)),
                }
            }
        }
    };
}

operations! {
    BatchExecuteStatement BatchGetItem BatchWriteItem CancelBulkOperation CreateBackup CreateGlobalTable CreateTable
    DeleteBackup DeleteItem DeleteResourcePolicy DeleteTable DescribeBackup DescribeBulkOperation
    DescribeContinuousBackups DescribeContributorInsights DescribeEndpoints DescribeExport DescribeGlobalTable
    DescribeGlobalTableSettings DescribeImport DescribeKinesisStreamingDestination DescribeLimits DescribeTable
    DescribeTableReplicaAutoScaling DescribeTimeToLive DisableKinesisStreamingDestination
    EnableKinesisStreamingDestination ExecuteStatement ExecuteTransaction ExportTableToPointInTime GetItem
    GetResourcePolicy ImportTable ListBackups ListBulkOperations ListContributorInsights ListExports ListGlobalTables
    ListImports ListTables ListTagsOfResource PutItem PutResourcePolicy Query RestoreTableFromBackup
    RestoreTableToPointInTime Scan SearchVectors StartBulkPutItems TagResource TransactGetItems TransactWriteItems
    UntagResource UpdateContinuousBackups UpdateContributorInsights UpdateGlobalTable UpdateGlobalTableSettings
    UpdateItem UpdateKinesisStreamingDestination UpdateTable UpdateTableReplicaAutoScaling UpdateTimeToLive
}

/// What an operation does with a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    ItemWrite,
    /// PartiQL, which may write items.
    Statement,
    ItemRead,
    Listing,
    Description,
    /// Any other operation, known or not, may change something.
    Change,
}

impl Access {
    pub fn writes_items(self) -> bool {
        matches!(self, Self::ItemWrite | Self::Statement)
    }

    /// Whether it changes nothing, and so is safe to repeat.
    pub fn is_read(self) -> bool {
        matches!(self, Self::ItemRead | Self::Listing | Self::Description)
    }
}

impl Operation {
    pub fn access(self) -> Access {
        use Operation::*;
        match self {
            PutItem | UpdateItem | DeleteItem | BatchWriteItem | TransactWriteItems => Access::ItemWrite,
            ExecuteStatement | BatchExecuteStatement | ExecuteTransaction => Access::Statement,
            GetItem | BatchGetItem | TransactGetItems | Query | Scan => Access::ItemRead,
            _ if self.is_describe() || self.name().starts_with("Get") => Access::Description,
            _ if self.is_listing() => Access::Listing,
            _ => Access::Change,
        }
    }

    /// Whether DynamoDB has this operation.
    pub fn is_known(self) -> bool {
        !matches!(self, Self::Other(_))
    }

    /// Whether it changes nothing, and so is safe to repeat.
    pub fn is_read(self) -> bool {
        self.access().is_read()
    }

    pub fn writes_items(self) -> bool {
        self.access().writes_items()
    }

    /// Whether it reads or writes items, other than through PartiQL.
    pub fn is_about_items(self) -> bool {
        matches!(self.access(), Access::ItemRead | Access::ItemWrite)
    }

    /// DescribeTable, DescribeBackup and so on.
    pub fn is_describe(self) -> bool {
        self.name().starts_with("Describe")
    }

    /// ListTables, ListBackups and so on.
    pub fn is_listing(self) -> bool {
        self.name().starts_with("List")
    }

    pub fn is_restore(self) -> bool {
        matches!(self, Self::RestoreTableFromBackup | Self::RestoreTableToPointInTime)
    }

    pub fn is_about_exports(self) -> bool {
        matches!(self, Self::ExportTableToPointInTime | Self::DescribeExport | Self::ListExports)
    }

    pub fn is_about_imports(self) -> bool {
        matches!(self, Self::ImportTable | Self::DescribeImport | Self::ListImports)
    }

    pub fn creates_table(self) -> bool {
        self.is_restore() || matches!(self, Self::CreateTable | Self::ImportTable)
    }

    /// Whether it is a call that the runner performs itself, such as `$write`.
    pub fn is_of_runner(self) -> bool {
        self.name().starts_with('$')
    }

    /// Whether it is a request to S3, as a journal names one.
    pub fn is_of_s3(self) -> bool {
        self.name().starts_with("s3:")
    }
}

/// Keeps one copy of each other name for the rest of the process, so that an [`Operation`] can be `Copy`.
fn interned(name: &str) -> &'static str {
    static NAMES: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = names.get(name) {
        return known;
    }
    let new = name.to_owned().leak();
    names.insert(new);
    new
}

impl From<&String> for Operation {
    fn from(name: &String) -> Self {
        name.as_str().into()
    }
}

impl Default for Operation {
    fn default() -> Self {
        Self::Other("")
    }
}

/// Alphabetical, as reports list operations.
impl Ord for Operation {
    fn cmp(&self, other: &Self) -> Ordering {
        self.name().cmp(other.name())
    }
}

impl PartialOrd for Operation {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// As its name would be. The file name of a saved item program has a checksum of this text.
impl fmt::Debug for Operation {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.name().fmt(out)
    }
}

impl fmt::Display for Operation {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.pad(self.name())
    }
}

impl Serialize for Operation {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        out.serialize_str(self.name())
    }
}

impl<'de> Deserialize<'de> for Operation {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        Ok(Self::from(&String::deserialize(from)?))
    }
}

impl JsonSchema for Operation {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        String::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        String::json_schema(generator)
    }
}

#[cfg(test)]
mod tests {
    use lookback_protocol::wire::OPERATION_NAMES;

    use super::*;

    #[test]
    fn the_variants_are_the_operations_of_the_api_model() {
        let names = BTreeSet::from_iter(Operation::ALL.iter().map(|it| it.name()));
        assert_eq!(names, BTreeSet::from(OPERATION_NAMES));
    }

    #[test]
    fn no_operation_on_items_and_no_read_counts_as_another_change() {
        // StartBulkPutItems starts a job, and has no items in its request.
        for operation in Operation::ALL.iter().filter(|it| **it != Operation::StartBulkPutItems) {
            let is_special = ["Item", "Execute", "Get"].iter().any(|it| operation.name().contains(it));
            assert!(!is_special || operation.access() != Access::Change, "{operation}");
        }
    }

    #[test]
    fn any_name_survives_a_file() {
        for name in ["Scan", "scan", "s3:PutObject", ""] {
            let operation: Operation = serde_json::from_value(name.into()).unwrap();
            assert_eq!(operation, Operation::from(name));
            assert_eq!(serde_json::to_value(operation).unwrap(), name);
        }
    }
}

//! The goals that are fields of requests: a run should send each optional field, and each value of an enumeration, at
//! least once. `goal` lists the [`possible`] ones, and `reached` finds those that a request has [`sent`]. Both walk the
//! API model, which describes the requests of DynamoDB.
//!
//! A field is named by its *path*: a JSON pointer without the positions in lists, such as
//! `/GlobalSecondaryIndexes/OnDemandThroughput` or `/InputCompressionType=ZSTD`.

use lookback_findings::json::Json;
use lookback_protocol::shape::{self, Kind, Shape};
use serde_json::Value;

use super::Goal;
use crate::time::RETENTION_DAYS;
use crate::{Api, Feature, Known};

/// The feature that a field needs if its path contains this text.
const FEATURES: [(&str, Feature); 18] = [
    ("/GlobalSecondaryIndex", Feature::GlobalIndexes),
    ("/LocalSecondaryIndex", Feature::LocalIndexes),
    ("Override", Feature::Overrides),
    ("/Stream", Feature::Streams),
    ("/Provisioned", Feature::CapacityChanges),
    // An update of a global index changes its capacity.
    ("/Update/", Feature::CapacityChanges),
    // This feature stands for all optional settings of a table.
    ("/DeletionProtection", Feature::DeletionProtection),
    ("/TableClass", Feature::DeletionProtection),
    ("/Tag", Feature::DeletionProtection),
    ("/SSE", Feature::DeletionProtection),
    ("/OnDemand", Feature::DeletionProtection),
    // A filter by type needs backups of both types.
    ("/BackupType", Feature::SystemBackups),
    ("/RecoveryPeriod", Feature::RecoveryPeriods),
    ("/FilterSpecification", Feature::FilteredExports),
    ("/Incremental", Feature::IncrementalExports),
    ("/S3Sse", Feature::ExportOptions),
    ("/Csv", Feature::CsvImports),
    ("=ZSTD", Feature::ZstdImports),
];

/// Path suffixes of the fields that no program sends. They are excluded from the goals.
pub const NEVER_SENT: [&str; 22] = [
    // No SDK has this twin of BillingMode (record 23.9).
    "/TableThroughputMode",
    // The reference model has no vector indexes.
    "/VectorIndexOverride",
    "/VectorIndexes",
    "/VectorIndexUpdates",
    // The reference model has no global tables.
    "/ReplicaUpdates",
    "/MultiRegionConsistency",
    "/GlobalTableWitnessUpdates",
    "/GlobalTableSourceArn",
    "/GlobalTableSettingsReplicationMode",
    "/DisassociationProtectionEnabled",
    // AWS bills it, and imports and restores reject it (IMPORT-056, RESTORE-039).
    "/WarmThroughput",
    // A policy could keep the run from deleting its table.
    "/ResourcePolicy",
    // The API reference calls KMS the only type.
    "/SSEType=AES256",
    // No program uses AWS Backup.
    "/BackupType=AWS_BACKUP",
    // The separate random tests of item operations, in `lookback_traffic`, send these legacy parameters.
    "/AttributesToGet",
    "/KeyConditions",
    "/QueryFilter",
    "/ScanFilter",
    "/ConditionalOperator",
    // Those tests also add up the results of segments and pages.
    "/Segment",
    "/TotalSegments",
    "/Select=COUNT",
];

/// The settings that have to survive a restart, each with the operation that makes it. A store may keep what a table
/// was created with, and lose a later change, or the other way round.
#[rustfmt::skip]
pub(super) const KEPT_SETTINGS: [(Api, &str); 19] = [
    (Api::CreateTable, "/SSESpecification"),
    (Api::CreateTable, "/Tags"),
    (Api::CreateTable, "/TableClass"),
    (Api::CreateTable, "/DeletionProtectionEnabled"),
    (Api::CreateTable, "/StreamSpecification"),
    (Api::CreateTable, "/OnDemandThroughput"),
    (Api::CreateTable, "/ProvisionedThroughput"),
    (Api::CreateTable, "/GlobalSecondaryIndexes"),
    (Api::CreateTable, "/LocalSecondaryIndexes"),
    (Api::UpdateTable, "/SSESpecification"),
    (Api::UpdateTable, "/TableClass"),
    (Api::UpdateTable, "/DeletionProtectionEnabled"),
    (Api::UpdateTable, "/StreamSpecification"),
    (Api::UpdateTable, "/OnDemandThroughput"),
    (Api::UpdateTable, "/ProvisionedThroughput"),
    (Api::UpdateTable, "/GlobalSecondaryIndexUpdates"),
    (Api::UpdateContinuousBackups, "/PointInTimeRecoverySpecification/RecoveryPeriodInDays"),
    (Api::TagResource, "/Tags"),
    (Api::UntagResource, "/TagKeys"),
];

/// The idempotency tokens, which have to survive a restart too.
pub(super) const KEPT_TOKENS: [(Api, &str); 3] = [
    (Api::TransactWriteItems, "/ClientRequestToken"),
    (Api::ExportTableToPointInTime, "/ClientToken"),
    (Api::ImportTable, "/ClientToken"),
];

/// The text that each of these fields stands for if a request leaves it out.
const DEFAULT_TEXTS: [(&str, &str); 10] = [
    ("/BackupType", "USER"),
    ("/BillingMode", "PROVISIONED"),
    ("/Delimiter", ","),
    ("/ExportFormat", "DYNAMODB_JSON"),
    ("/ExportType", "FULL_EXPORT"),
    ("/ExportViewType", "NEW_AND_OLD_IMAGES"),
    ("/InputCompressionType", "NONE"),
    ("/ReturnConsumedCapacity", "NONE"),
    ("/S3SseAlgorithm", "AES256"),
    ("/TableClass", "STANDARD"),
];

/// Whether a value of the field at `path` asks for what a service does anyway, so that ignoring the field would go
/// unnoticed.
pub(super) fn is_default(path: &str, value: &Value) -> bool {
    match value {
        // Only this flag defaults to `true`.
        Value::Bool(flag) => *flag == path.ends_with("/ScanIndexForward"),
        // No other number counts as a default.
        Value::Number(_) => path.ends_with("/RecoveryPeriodInDays") && *value == RETENTION_DAYS,
        Value::String(text) => DEFAULT_TEXTS.iter().any(|(end, default)| path.ends_with(end) && text == default),
        // A structure that turns its setting off, such as the SSESpecification `{"Enabled": false}`.
        _ => value.at("Enabled") == false || value.at("StreamEnabled") == false,
    }
}

pub fn is_never_sent(path: &str) -> bool {
    NEVER_SENT.iter().any(|end| path.ends_with(end))
}

/// The features that a field needs, beside that of its operation.
pub(super) fn features_of(path: &str) -> impl Iterator<Item = Feature> {
    let matching = FEATURES.into_iter().filter(|(part, _)| path.contains(part));
    matching.map(|(_, feature)| feature)
}

/// The goals of all fields that an operation can have.
pub(super) fn possible(operation: Api) -> Vec<Goal> {
    goals(operation, FieldOwner::Model)
}

/// The goals of the fields that one request has. A field with its default counts only for the goal of that value.
pub(super) fn sent(operation: Api, input: &Value) -> Vec<Goal> {
    goals(operation, FieldOwner::Request(input))
}

/// Whose fields are collected.
#[derive(Clone, Copy)]
enum FieldOwner<'a> {
    /// All that the API model allows.
    Model,
    /// Those that this part of a request has.
    Request(&'a Value),
}

fn goals(operation: Api, source: FieldOwner<'_>) -> Vec<Goal> {
    // The random tests of item operations, in `lookback_traffic`, cover the fields of writes.
    if operation.access().writes_items() {
        return Vec::new();
    }
    let model = shape::api().ok().known("the API model");
    let shapes = model.operations.get(operation.name()).known("an operation");
    let mut paths = Vec::new();
    collect_paths("", &shapes.input, source, &mut paths);
    let goals = paths.into_iter().map(|path| Goal::Field(operation, path));
    goals.collect()
}

/// Appends to `paths` the optional fields and enumeration values inside the field at `path`, whose type is `shape`.
fn collect_paths(path: &str, shape: &Shape, source: FieldOwner<'_>, paths: &mut Vec<String>) {
    match &shape.kind {
        Kind::Structure(members) => {
            for member in members {
                let member_path = format!("{path}/{}", member.name);
                let Some(member_source) = source.member(&member.name) else {
                    continue;
                };
                if is_never_sent(&member_path) {
                    continue;
                }
                collect_paths(&member_path, &member.shape, member_source, paths);
                // A required or default field is no goal itself, but the fields and values inside it may be.
                if !member.required && !member_source.has_only_default(&member_path) {
                    paths.push(member_path);
                }
            }
        }
        Kind::List { element, .. } => {
            for element_source in source.elements() {
                collect_paths(path, element, element_source, paths);
            }
        }
        // Only an enumeration lists values.
        Kind::String { values, .. } => {
            for value in values {
                let value_path = format!("{path}={value}");
                if source.has_text(value) && !is_never_sent(&value_path) {
                    paths.push(value_path);
                }
            }
        }
        _ => {}
    }
}

impl FieldOwner<'_> {
    /// The source for a field of this structure. `None` if the request lacks the field.
    fn member(self, name: &str) -> Option<Self> {
        match self {
            Self::Model => Some(Self::Model),
            Self::Request(structure) => structure.get(name).map(Self::Request),
        }
    }

    /// The sources for the elements of this list. In the model, all elements have the same shape, so one is enough.
    fn elements(self) -> Vec<Self> {
        match self {
            Self::Model => vec![Self::Model],
            Self::Request(list) => list.list("").iter().map(Self::Request).collect(),
        }
    }

    /// Whether the field at `path` has its default value. The model stands for all values, so it also has another.
    fn has_only_default(self, path: &str) -> bool {
        match self {
            Self::Model => false,
            Self::Request(value) => is_default(path, value),
        }
    }

    /// Whether this enumeration has the value `text`. The model has every value.
    fn has_text(self, text: &str) -> bool {
        match self {
            Self::Model => true,
            Self::Request(value) => value == text,
        }
    }
}

//! Lookup tables from operations and request fields to clauses, used by `promise`.
//!
//! A *clause* is a rule of DynamoDB with an id such as RESTORE-012, and its *group* is that id without the number.

use lookback_protocol::wire::Operation::{
    self, BatchGetItem, BatchWriteItem, CreateBackup, CreateTable, DeleteBackup, DeleteItem,
    DeleteTable, DescribeBackup, DescribeContinuousBackups, DescribeExport, DescribeImport,
    DescribeTable, DescribeTimeToLive, ExportTableToPointInTime, GetItem, ImportTable, ListBackups,
    ListExports, ListImports, ListTables, ListTagsOfResource, PutItem, Query,
    RestoreTableFromBackup, RestoreTableToPointInTime, Scan, TagResource, TransactWriteItems,
    UntagResource, UpdateContinuousBackups, UpdateItem, UpdateTable, UpdateTimeToLive,
};

use crate::json::Json;
use crate::step::{Access, Step};

/// The fields and operations that have a clause of their own, each with that clause, the most specific first.
pub const FEATURES: [(&str, &str); 18] = [
    ("UpdateTimeToLive", "TTL-005"),
    ("ClientRequestToken", "ITEM-019"),
    ("ConditionalCheckFailedException", "ITEM-014"),
    ("FilterExpression", "ITEM-042"),
    ("QueryFilter", "ITEM-042"),
    ("ScanFilter", "ITEM-042"),
    ("ProjectionExpression", "ITEM-048"),
    ("AttributesToGet", "ITEM-048"),
    ("Statement", "ITEM-045"),
    ("UpdateItem", "ITEM-015"),
    ("UpdateExpression", "ITEM-015"),
    ("ConditionExpression", "ITEM-046"),
    ("Expected", "ITEM-046"),
    ("TransactWriteItems", "ITEM-018"),
    ("BatchGetItem", "ITEM-017"),
    ("Limit", "ITEM-022"),
    ("Query", "ITEM-020"),
    ("TotalSegments", "ITEM-021"),
];

/// The groups of clauses that say nothing about recovered items.
pub const LIVE_GROUPS: [&str; 2] = ["ITEM", "TABLE"];

/// A clause with one of these words says that some request is rejected.
pub const REJECTIONS: [&str; 8] = [
    "ValidationException",
    "never",
    "unique",
    "refused",
    "rejected",
    "fail",
    "must",
    "cannot",
];

/// The operations that a group of clauses is about. `None` if it is about no particular ones.
pub fn operations_of_group(group: &str) -> Option<&'static [Operation]> {
    Some(match group {
        "BACKUP-CREATE" => &[CreateBackup],
        "BACKUP-DELETE" => &[DeleteBackup],
        "BACKUP-DESCRIBE" => &[DescribeBackup],
        "LIST-BACKUPS" => &[ListBackups],
        "SYSTEM-BACKUP" => &[DeleteTable, DeleteBackup, RestoreTableFromBackup],
        "RESTORE" | "RESTORED-SETTINGS" => &[RestoreTableFromBackup, RestoreTableToPointInTime],
        "PITR-RESTORE" => &[RestoreTableToPointInTime],
        "PITR-CFG" => &[UpdateContinuousBackups, DescribeContinuousBackups],
        "EXPORT-API" | "EXPORT-FORMAT" | "EXPORT-FULL" | "EXPORT-INCR" => {
            &[ExportTableToPointInTime, DescribeExport, ListExports]
        }
        "IMPORT" => &[ImportTable, DescribeImport, ListImports],
        "TABLE" => &[
            CreateTable,
            DescribeTable,
            UpdateTable,
            DeleteTable,
            ListTables,
        ],
        "TAG" => &[TagResource, UntagResource, ListTagsOfResource],
        "TTL" => &[UpdateTimeToLive, DescribeTimeToLive],
        _ => return None,
    })
}

/// The clause by which a valid call of an operation succeeds, and which describes its response. `check` makes that call.
pub fn general_clause(operation: &str, check: &Step) -> Option<&'static str> {
    if Access::of(operation) == Access::Statement {
        return Some("ITEM-045");
    }
    Some(match Operation::from_name(operation)? {
        CreateTable => "TABLE-001",
        UpdateTable => "TABLE-009",
        DeleteTable => "TABLE-012",
        ListTables => "TABLE-017",
        CreateBackup => "BACKUP-CREATE-002",
        DescribeBackup => "BACKUP-DESCRIBE-001",
        DeleteBackup => "BACKUP-DELETE-001",
        ListBackups if check.input().is("BackupType", "SYSTEM") => "SYSTEM-BACKUP-001",
        ListBackups => "LIST-BACKUPS-001",
        RestoreTableFromBackup | RestoreTableToPointInTime => "RESTORE-002",
        UpdateContinuousBackups => "PITR-CFG-005",
        DescribeContinuousBackups => "PITR-CFG-004",
        ExportTableToPointInTime => "EXPORT-FULL-003",
        DescribeExport => "EXPORT-API-008",
        ListExports => "EXPORT-API-010",
        ImportTable => "IMPORT-004",
        UpdateTimeToLive | DescribeTimeToLive => "TTL-001",
        TagResource | UntagResource => "TAG-001",
        PutItem => "ITEM-003",
        DeleteItem => "ITEM-012",
        UpdateItem => "ITEM-015",
        BatchWriteItem => "ITEM-016",
        BatchGetItem => "ITEM-017",
        TransactWriteItems => "ITEM-018",
        Query => "ITEM-020",
        Scan => "ITEM-021",
        GetItem => "ITEM-024",
        _ => return None,
    })
}

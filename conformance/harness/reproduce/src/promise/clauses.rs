//! Which clauses are about which operations.

use crate::json::Json;
use crate::sequence::Sequence;

/// The fields and operations that have a clause of their own, the most specific first.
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

const RESTORES: &[&str] = &["RestoreTableFromBackup", "RestoreTableToPointInTime"];

/// The groups of clauses that are about particular operations, with those operations.
pub const GROUPS: [(&[&str], &[&str]); 14] = [
    (&["BACKUP-CREATE"], &["CreateBackup"]),
    (&["BACKUP-DELETE"], &["DeleteBackup"]),
    (&["BACKUP-DESCRIBE"], &["DescribeBackup"]),
    (&["LIST-BACKUPS"], &["ListBackups"]),
    (
        &["SYSTEM-BACKUP"],
        &["DeleteTable", "DeleteBackup", "RestoreTableFromBackup"],
    ),
    (&["RESTORE", "RESTORED-SETTINGS"], RESTORES),
    (&["PITR-RESTORE"], &["RestoreTableToPointInTime"]),
    (
        &["PITR-CFG"],
        &["UpdateContinuousBackups", "DescribeContinuousBackups"],
    ),
    (
        &["EXPORT-API", "EXPORT-FORMAT", "EXPORT-FULL", "EXPORT-INCR"],
        &["ExportTableToPointInTime", "DescribeExport", "ListExports"],
    ),
    (
        &["IMPORT"],
        &["ImportTable", "DescribeImport", "ListImports"],
    ),
    (
        &["TABLE"],
        &[
            "CreateTable",
            "DescribeTable",
            "UpdateTable",
            "DeleteTable",
            "ListTables",
        ],
    ),
    (
        &["TAG"],
        &["TagResource", "UntagResource", "ListTagsOfResource"],
    ),
    (&["TTL"], &["UpdateTimeToLive", "DescribeTimeToLive"]),
    (&["ITEM"], &[]),
];

/// The clause by which a valid call of an operation succeeds, and which describes its response.
pub fn general_clause(operation: &str, sequence: &Sequence) -> Option<&'static str> {
    Some(match operation {
        "CreateTable" => "TABLE-001",
        "UpdateTable" => "TABLE-009",
        "DeleteTable" => "TABLE-012",
        "ListTables" => "TABLE-017",
        "CreateBackup" => "BACKUP-CREATE-002",
        "DescribeBackup" => "BACKUP-DESCRIBE-001",
        "DeleteBackup" => "BACKUP-DELETE-001",
        "ListBackups" if sequence.check().input().is("BackupType", "SYSTEM") => "SYSTEM-BACKUP-001",
        "ListBackups" => "LIST-BACKUPS-001",
        "RestoreTableFromBackup" | "RestoreTableToPointInTime" => "RESTORE-002",
        "UpdateContinuousBackups" => "PITR-CFG-005",
        "DescribeContinuousBackups" => "PITR-CFG-004",
        "ExportTableToPointInTime" => "EXPORT-FULL-003",
        "DescribeExport" => "EXPORT-API-008",
        "ListExports" => "EXPORT-API-010",
        "ImportTable" => "IMPORT-004",
        "UpdateTimeToLive" | "DescribeTimeToLive" => "TTL-001",
        "TagResource" | "UntagResource" => "TAG-001",
        "PutItem" => "ITEM-003",
        "DeleteItem" => "ITEM-012",
        "UpdateItem" => "ITEM-015",
        "BatchWriteItem" => "ITEM-016",
        "BatchGetItem" => "ITEM-017",
        "TransactWriteItems" => "ITEM-018",
        "Query" => "ITEM-020",
        "Scan" => "ITEM-021",
        "GetItem" => "ITEM-024",
        "ExecuteStatement" | "BatchExecuteStatement" | "ExecuteTransaction" => "ITEM-045",
        _ => return None,
    })
}

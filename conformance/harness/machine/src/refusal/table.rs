//! The table of *refusals*: which operation can meet which [`Obstacle`], such as a missing table, and the error that
//! the service then has to return. `refusal` takes the expected errors from it, and `goal` makes a goal of each
//! operation in each row.

use super::Obstacle;
use crate::{Api, Origin};

pub struct Refusal {
    pub obstacle: Obstacle,
    pub operations: &'static [Api],
    /// `None` if any error will do, because the catalogue checks which one it is.
    pub error: Option<&'static str>,
    /// The id of the rule of DynamoDB that demands the rejection.
    pub clause: &'static str,
}

impl Refusal {
    /// The row for an operation that meets an obstacle.
    pub fn of(obstacle: Obstacle, operation: Api) -> Option<&'static Self> {
        Self::of_operation(operation).find(|refusal| refusal.obstacle == obstacle)
    }

    /// The row of a step that expects an error, if it has one. The step's `origin` has the clause and the subject that
    /// it was labelled with.
    pub fn of_step(operation: Api, origin: &Origin) -> Option<&'static Self> {
        Self::of_operation(operation).find(|refusal| refusal.matches(origin))
    }

    fn matches(&self, origin: &Origin) -> bool {
        if self.clause != origin.clause {
            return false;
        }
        // The rows with a specific error may share a clause, so their steps are told apart by the subject, which names
        // the obstacle.
        self.error.is_none() || origin.subject == self.obstacle.subject()
    }

    fn of_operation(operation: Api) -> impl Iterator<Item = &'static Self> {
        let rows = REFUSALS.iter();
        rows.filter(move |refusal| refusal.operations.contains(&operation))
    }
}

pub const REFUSALS: &[Refusal] = &[
    Refusal {
        obstacle: Obstacle::MissingTable,
        operations: &[
            Api::CreateBackup,
            Api::UpdateContinuousBackups,
            Api::RestoreTableToPointInTime,
            Api::ExportTableToPointInTime,
        ],
        error: Some("TableNotFoundException"),
        clause: "ERRORS-001",
    },
    Refusal {
        obstacle: Obstacle::MissingTable,
        operations: &[
            Api::DeleteTable,
            Api::UpdateTable,
            Api::UpdateTimeToLive,
            Api::PutItem,
            Api::UpdateItem,
            Api::DeleteItem,
            Api::BatchWriteItem,
            Api::TransactWriteItems,
        ],
        error: Some("ResourceNotFoundException"),
        clause: "ERRORS-001",
    },
    Refusal {
        obstacle: Obstacle::TakenName,
        operations: &[Api::CreateTable],
        error: Some("ResourceInUseException"),
        clause: "TABLE-003",
    },
    Refusal {
        obstacle: Obstacle::TakenName,
        operations: &[Api::ImportTable],
        error: Some("ResourceInUseException"),
        clause: "ERRORS-014",
    },
    Refusal {
        obstacle: Obstacle::TakenName,
        operations: &[Api::RestoreTableFromBackup, Api::RestoreTableToPointInTime],
        error: Some("TableAlreadyExistsException"),
        clause: "ERRORS-005",
    },
    Refusal {
        obstacle: Obstacle::UnknownBackup,
        operations: &[Api::RestoreTableFromBackup, Api::DeleteBackup],
        error: Some("BackupNotFoundException"),
        clause: "ERRORS-003",
    },
    Refusal {
        obstacle: Obstacle::DeletedBackup,
        operations: &[Api::RestoreTableFromBackup, Api::DeleteBackup],
        error: Some("BackupNotFoundException"),
        clause: "BACKUP-DELETE-002",
    },
    Refusal {
        obstacle: Obstacle::ExpiredBackup,
        operations: &[Api::RestoreTableFromBackup],
        error: Some("BackupNotFoundException"),
        clause: "SYSTEM-BACKUP-006",
    },
    Refusal {
        obstacle: Obstacle::SystemBackup,
        operations: &[Api::DeleteBackup],
        error: Some("ValidationException"),
        clause: "ERRORS-019",
    },
    Refusal {
        obstacle: Obstacle::NoRecovery,
        operations: &[Api::RestoreTableToPointInTime, Api::ExportTableToPointInTime],
        error: Some("PointInTimeRecoveryUnavailableException"),
        clause: "ERRORS-008",
    },
    Refusal {
        obstacle: Obstacle::BeforeWindow,
        operations: &[Api::RestoreTableToPointInTime],
        error: Some("InvalidRestoreTimeException"),
        clause: "PITR-RESTORE-004",
    },
    Refusal {
        obstacle: Obstacle::BeforeWindow,
        operations: &[Api::ExportTableToPointInTime],
        error: Some("InvalidExportTimeException"),
        clause: "EXPORT-FULL-007",
    },
    Refusal {
        obstacle: Obstacle::Future,
        operations: &[Api::RestoreTableToPointInTime],
        error: Some("InvalidRestoreTimeException"),
        clause: "PITR-RESTORE-004",
    },
    Refusal {
        obstacle: Obstacle::Future,
        operations: &[Api::ExportTableToPointInTime],
        error: Some("InvalidExportTimeException"),
        clause: "EXPORT-FULL-007",
    },
    Refusal {
        obstacle: Obstacle::ShortPeriod,
        operations: &[Api::ExportTableToPointInTime],
        error: Some("InvalidExportTimeException"),
        clause: "EXPORT-INCR-006",
    },
    Refusal {
        obstacle: Obstacle::LongPeriod,
        operations: &[Api::ExportTableToPointInTime],
        error: None,
        clause: "EXPORT-INCR-007",
    },
    Refusal {
        obstacle: Obstacle::LongRecoveryPeriod,
        operations: &[Api::UpdateContinuousBackups],
        error: Some("ValidationException"),
        clause: "VALIDATION-012",
    },
    Refusal {
        obstacle: Obstacle::PeriodWithoutRecovery,
        operations: &[Api::UpdateContinuousBackups],
        error: Some("ValidationException"),
        clause: "PITR-CFG-011",
    },
    Refusal {
        obstacle: Obstacle::SameTimeToLive,
        operations: &[Api::UpdateTimeToLive],
        error: Some("ValidationException"),
        clause: "TTL-003",
    },
    Refusal {
        obstacle: Obstacle::OtherTimeToLive,
        operations: &[Api::UpdateTimeToLive],
        error: Some("ValidationException"),
        clause: "TTL-003",
    },
    Refusal {
        obstacle: Obstacle::SecondStream,
        operations: &[Api::UpdateTable],
        error: Some("ValidationException"),
        clause: "TABLE-024",
    },
    Refusal {
        obstacle: Obstacle::NewIndex,
        operations: &[Api::RestoreTableFromBackup, Api::RestoreTableToPointInTime],
        error: Some("ValidationException"),
        clause: "RESTORE-020",
    },
    Refusal {
        obstacle: Obstacle::RepeatedKey,
        operations: &[Api::BatchWriteItem],
        error: Some("ValidationException"),
        clause: "ITEM-016",
    },
    Refusal {
        obstacle: Obstacle::RepeatedKey,
        operations: &[Api::TransactWriteItems],
        error: Some("ValidationException"),
        clause: "ITEM-018",
    },
    Refusal { obstacle: Obstacle::Protection, operations: &[Api::DeleteTable], error: None, clause: "TABLE-014" },
    Refusal { obstacle: Obstacle::UsedToken, operations: &[Api::TransactWriteItems], error: None, clause: "ITEM-019" },
    Refusal {
        obstacle: Obstacle::UsedToken,
        operations: &[Api::ExportTableToPointInTime],
        error: None,
        clause: "EXPORT-API-002",
    },
    Refusal { obstacle: Obstacle::UsedToken, operations: &[Api::ImportTable], error: None, clause: "ERRORS-013" },
    Refusal {
        obstacle: Obstacle::FalseCondition,
        operations: &[Api::PutItem, Api::UpdateItem, Api::DeleteItem, Api::TransactWriteItems],
        error: None,
        clause: "ITEM-014",
    },
    Refusal {
        obstacle: Obstacle::InvalidWrite,
        operations: &[Api::PutItem, Api::BatchWriteItem],
        error: None,
        clause: "ITEM-004",
    },
    Refusal {
        obstacle: Obstacle::InvalidWrite,
        operations: &[Api::UpdateItem, Api::TransactWriteItems],
        error: None,
        clause: "ITEM-015",
    },
];

//! The recovery paths as subjects of evidence.

use lookback_client::Operation::{
    self, CreateBackup, ExportTableToPointInTime, ImportTable, ListBackups, RestoreTableFromBackup,
    RestoreTableToPointInTime, UpdateContinuousBackups,
};

use super::Coverage;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Path {
    pub name: &'static str,
    /// What `--lacks` calls it.
    pub feature: &'static str,
    /// A service that refuses one of these does not offer the path. If it refuses another, Lookback only cannot judge
    /// it.
    pub operations: &'static [Operation],
}

pub const BACKUP: Path =
    Path { name: "backup", feature: "backups", operations: &[CreateBackup, RestoreTableFromBackup] };
pub const SYSTEM_BACKUP: Path = Path {
    name: "SYSTEM backup",
    feature: "system-backups",
    operations: &[CreateBackup, ListBackups, RestoreTableFromBackup, UpdateContinuousBackups],
};
pub const POINT_IN_TIME: Path =
    Path { name: "point in time", feature: "pitr", operations: &[RestoreTableToPointInTime, UpdateContinuousBackups] };
pub const EXPORT: Path =
    Path { name: "full export", feature: "exports", operations: &[ExportTableToPointInTime, UpdateContinuousBackups] };
pub const INCREMENTAL_EXPORT: Path = Path { name: "incremental export", feature: "incremental-exports", ..EXPORT };
pub const IMPORT: Path = Path { name: "import", feature: "imports", operations: &[ImportTable] };

impl Path {
    /// Its coverage if a try has ended because the service does not implement `operation`.
    pub fn without(self, operation: Operation) -> Coverage {
        match self.operations.contains(&operation) {
            true => Coverage::NotOffered,
            false => self
                .missing(format!("its test needs {operation}, which the service does not implement"), "implement that"),
        }
    }

    /// It is not judged. The user can follow `advice`, or leave it out.
    pub fn missing(self, why: impl Into<String>, advice: &str) -> Coverage {
        Coverage::missing(why, format!("{advice}, or add --lacks {}", self.feature))
    }
}

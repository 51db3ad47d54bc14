//! The *recovery paths*: the ways to get items back, such as a backup or an export. A run has to say of each whether it
//! was judged, is not offered by the service, or is missing from the results (see [`Coverage`]).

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
    /// A service that does not implement one of these does not offer the recovery path. If it lacks another operation
    /// that the test needs, the recovery path may exist, but Lookback cannot judge it.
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
    /// The coverage of this recovery path if its test has ended because the service does not implement `operation`.
    pub fn without(self, operation: Operation) -> Coverage {
        match self.operations.contains(&operation) {
            true => Coverage::NotOffered,
            false => self
                .missing(format!("its test needs {operation}, which the service does not implement"), "implement that"),
        }
    }

    /// The coverage of this recovery path if it was not judged. The user can follow `advice`, or leave it out.
    pub fn missing(self, why: impl Into<String>, advice: &str) -> Coverage {
        Coverage::missing(why, format!("{advice}, or add --lacks {}", self.feature))
    }
}

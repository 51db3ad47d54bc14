//! The *recovery paths*: the ways in which a service brings stored items back, such as the restore of a backup.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A mechanism through which stored data comes back: a kind of backup, export or import.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema, strum::IntoStaticStr,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum RecoveryPath {
    Backup,
    SystemBackup,
    PointInTime,
    Export,
    Incremental,
    Import,
}

impl RecoveryPath {
    pub const ALL: [Self; 6] =
        [Self::Backup, Self::SystemBackup, Self::PointInTime, Self::Export, Self::Incremental, Self::Import];

    /// Its name on the command line and in files.
    pub fn name(self) -> &'static str {
        self.into()
    }

    pub fn display_name(self) -> &'static str {
        match self {
            Self::Backup => "backup",
            Self::SystemBackup => "SYSTEM backup",
            Self::PointInTime => "point in time",
            Self::Export => "full export",
            Self::Incremental => "incremental export",
            Self::Import => "import",
        }
    }

    /// The group of cases (the first part of their ids) that sends edge-case data through this path.
    pub fn group(self) -> &'static str {
        match self {
            Self::Backup => "data-backup",
            Self::SystemBackup => "data-system-backup",
            Self::PointInTime => "data-pitr",
            Self::Export => "data-export",
            Self::Incremental => "data-incremental",
            Self::Import => "data-import",
        }
    }

    /// The id of the clause which guarantees that this path returns the right items.
    pub fn guarantee_clause(self) -> &'static str {
        match self {
            Self::Backup => "CONSISTENCY-001",
            Self::SystemBackup => "SYSTEM-BACKUP-007",
            Self::PointInTime => "PITR-RESTORE-011",
            Self::Export => "EXPORT-FULL-010",
            Self::Incremental => "EXPORT-INCR-011",
            Self::Import => "IMPORT-016",
        }
    }
}
